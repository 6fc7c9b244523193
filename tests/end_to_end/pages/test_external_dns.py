"""ExternalDNS publishes services, with the URL and the arguments of the manual."""

import json
import re
import shlex

import pytest

from tests.end_to_end.pages.machine import NEEDS
from tests.end_to_end.pages.reader import Reader

pytestmark = [pytest.mark.long, pytest.mark.needs(*NEEDS, "curl", "dig", "external-dns", "jq")]

KUBERNETES = "http://127.0.0.1:6443"
SERVICES = f"{KUBERNETES}/api/v1/namespaces/default/services"
BEGIN = f"""
echo 192.0.2.1 dns-node.example.net >>/etc/hosts
openssl req -x509 -newkey rsa:2048 -nodes -keyout node.key -out node.crt -days 9 -subj /CN=test \
    -addext subjectAltName=DNS:dns-node.example.net
export SSL_CERT_FILE=$PWD/node.crt
configure '.nodes."0".http_loc = "192.0.2.1:8443"'
configure '.http = {{certificate: "/root/reader/node.crt", key: "/root/reader/node.key"}}'
systemctl restart dns-node
tests_python -m tests.deploy.fake_kubernetes 6443 >kubernetes.log 2>&1 &
cat >kubeconfig <<END
clusters: [{{name: here, cluster: {{server: "{KUBERNETES}"}}}}]
contexts: [{{name: here, context: {{cluster: here}}}}]
current-context: here
END
soon curl -s {KUBERNETES}/version
"""


def add_service(reader: Reader, name: str, host: str, balancer: dict[str, str]) -> None:
    """Add a service that wants the name *host* for its *balancer*."""
    wish = {"external-dns.alpha.kubernetes.io/hostname": host}
    service = {
        "apiVersion": "v1", "kind": "Service",
        "metadata": {"name": name, "namespace": "default", "annotations": wish},
        "spec": {"type": "LoadBalancer"}, "status": {"loadBalancer": {"ingress": [balancer]}},
    }  # fmt: skip
    reader.do(f"curl -sf {SERVICES} -d {shlex.quote(json.dumps(service))}")


def test_externaldns_publishes_services_and_removes_only_its_own_records() -> None:
    with Reader("powerdns-api.md") as reader:
        reader.do(BEGIN)
        reader.follow(reader.find("$ ctl ACCOUNT add external-dns"))
        url = reader.find("kubectl").text.partition("=url=")[2].strip()
        container = reader.find("args:").text
        (variable,) = re.findall(r"- name: (\w+)", container)
        arguments = shlex.join(re.findall(r"- (--\S+)", container))
        once = f"{variable}={url} external-dns {arguments} --kubeconfig=kubeconfig --once"

        def published(name: str) -> str:
            return reader.do(f"dig {name} +short").strip()

        add_service(reader, "apex", "example.com", {"ip": "192.0.2.40"})
        add_service(reader, "shop", "shop.example.com", {"hostname": "lb.provider.example"})
        add_service(reader, "taken", "www.example.com", {"ip": "192.0.2.41"})
        reader.do(once)
        assert published("example.com") == "192.0.2.40"
        assert published("shop.example.com") == "lb.provider.example."
        before = published("example.com SOA")
        reader.do(once)
        assert published("example.com SOA") == before
        reader.do(f"curl -sf -X DELETE {SERVICES}/shop {SERVICES}/taken")
        reader.do(once)
        assert published("shop.example.com") == ""
        assert published("www.example.com") == "192.0.2.7"
