"""ExternalDNS publishes services, with the URL and the arguments of the manual."""

import json
import re
import shlex

import pytest

from tests.end_to_end.pages.machine import NEEDS
from tests.end_to_end.pages.reader import Reader

PROGRAMS = "curl", "dig", "etcd", "external-dns", "jq", "kube-apiserver", "kubectl"
pytestmark = [pytest.mark.long, pytest.mark.needs(*NEEDS, *PROGRAMS)]

BEGIN = """
echo 192.0.2.1 dns-node.example.net >>/etc/hosts
openssl req -x509 -newkey rsa:2048 -nodes -keyout node.key -out node.crt -days 9 -subj /CN=test \
    -addext subjectAltName=DNS:dns-node.example.net
export SSL_CERT_FILE=$PWD/node.crt
configure '.nodes."0".http_loc = "192.0.2.1:8443"'
configure '.http = {certificate: "/root/reader/node.crt", key: "/root/reader/node.key"}'
systemctl restart dns-node
start_kubernetes
"""


def add_service(reader: Reader, name: str, host: str, balancer: dict[str, str]) -> None:
    """Add a service that wants the name *host* for its *balancer*."""
    status = shlex.quote(json.dumps({"status": {"loadBalancer": {"ingress": [balancer]}}}))
    reader.do(f"soon kubectl create service loadbalancer {name} --tcp=80")
    reader.do(f"kubectl annotate service {name} external-dns.alpha.kubernetes.io/hostname={host}")
    reader.do(f"kubectl patch service {name} --subresource=status --patch {status}")


def test_externaldns_publishes_services_and_removes_only_its_own_records() -> None:
    with Reader("guides/powerdns-api.md") as reader:
        reader.do(BEGIN)
        reader.follow(reader.find("$ ctl ACCOUNT add external-dns"))
        url = reader.find("kubectl").text.partition("=url=")[2].strip()
        container = reader.find("args:").text
        (variable,) = re.findall(r"- name: (\w+)", container)
        arguments = shlex.join(re.findall(r"- (--\S+)", container))
        once = f"{variable}={url} external-dns {arguments} --kubeconfig=$KUBECONFIG --once"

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
        reader.do("kubectl delete service shop taken")
        reader.do(once)
        assert published("shop.example.com") == ""
        assert published("www.example.com") == "192.0.2.7"
