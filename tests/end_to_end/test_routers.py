"""ddclient, inadyn and Ansible change the records of a node in a network namespace."""

import os
import subprocess

import pytest

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.hierarchy.namespace import Namespace
from tests.needs import need

pytestmark = pytest.mark.long

ADDRESS = "192.0.2.1"
SERVER = f"{ADDRESS}:8443"
RULE = "allow update on example.com types A, AAAA"


class Site:
    """A node with the zone example.com, and the token of a router."""

    def __init__(self, namespace, cluster, certificate):
        self.namespace, self.cluster, self.certificate = namespace, cluster, certificate
        cluster.done(0, "ADD: example.com NS ns1.example.net")
        self.token = cluster.done(0, f"ACCOUNT add router {RULE}").lines[0]

    def run(self, *words):
        """Run a client, without the proxies of the environment; return its output."""
        env = {name: value for name, value in os.environ.items() if "proxy" not in name.lower()}
        env |= {"HOME": str(self.cluster.folder), "LC_ALL": "C.UTF-8"}
        command = [*self.namespace.prefix, *map(str, words)]
        done = subprocess.run(
            command, input="", capture_output=True, text=True, env=env, timeout=60
        )
        return done.stdout + done.stderr

    def served(self, host, rrtype="A"):
        return self.run("dig", "+short", f"@{ADDRESS}", f"{host}.example.com", rrtype).split()


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    need("root", "netns", "openssl", "dig")
    folder = tmp_path_factory.mktemp("routers")
    certificate, key = str(folder / "certificate.pem"), str(folder / "key.pem")
    request = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=node"
    with Namespace((ADDRESS,)) as namespace:
        names = f"subjectAltName=IP:{ADDRESS}"
        namespace.run(*request.split(), "-addext", names, "-out", certificate, "-keyout", key)
        settings = {"http": {"certificate": certificate, "key": key}}
        places = {"query_loc": f"{ADDRESS}:53", "http_loc": SERVER}
        cluster = Cluster(folder, 1, settings=settings, node_settings={0: places})
        cluster.wrapper = list(namespace.prefix)
        try:
            cluster.start(0, zones=[])
            cluster.wait_ready(0)
            yield Site(namespace, cluster, certificate)
        finally:
            cluster.stop()


@pytest.mark.needs("ddclient")
def test_ddclient_updates_two_names_but_only_over_tls(site, tmp_path):
    def update(address, ssl="yes"):
        (file := tmp_path / "ddclient.conf").touch(0o600)
        file.write_text(
            f"ssl={ssl}\nssl_ca_file={site.certificate}\nuse=ip, ip={address}\nprotocol=dyndns2\n"
            f"server={SERVER}\nlogin=router\npassword={site.token}\na.example.com,b.example.com\n"
        )
        return site.run("ddclient", "-daemon=0", "-force", "-file", file, "-cache", tmp_path / "c")

    said = update("198.51.100.7")
    assert said.count("SUCCESS") == 2, said
    assert update("198.51.100.7").count("nochg") == 2
    assert update("2001:db8::7").count("SUCCESS") == 2
    assert "SUCCESS" not in update("198.51.100.8", ssl="no")
    assert site.served("a") == site.served("b") == ["198.51.100.7"]
    assert site.served("a", "AAAA") == ["2001:db8::7"]


@pytest.mark.needs("inadyn")
@pytest.mark.parametrize(("rrtype", "address"), [("A", "198.51.100.9"), ("AAAA", "2001:db8::9")])
def test_inadyn_updates_a_name(site, tmp_path, rrtype, address):
    (file := tmp_path / "inadyn.conf").write_text(f"""
        ca-trust-file = "{site.certificate}"
        allow-ipv6 = true
        verify-address = false
        custom node {{
            username = router
            password = {site.token}
            checkip-command = "echo {address}"
            ddns-server = "{SERVER}"
            ddns-path = "/nic/update?hostname=%h&myip=%i"
            hostname = c.example.com
        }}
    """)
    options = "--once", "--foreground", "--no-pidfile", f"--cache-dir={tmp_path}"
    said = site.run("inadyn", *options, "-f", file)
    assert site.served("c", rrtype) == [address], said
    assert [each.read_text() for each in tmp_path.glob("*.cache")] == [address], "it saw success"


@pytest.mark.soak
@pytest.mark.needs("ansible")
def test_the_defaults_of_ansible_work_with_an_md5_key(site):
    def update(algorithm):
        made = site.cluster.done_with_keys(0, f"ACCOUNT ansible tsig {algorithm} {RULE}")
        key = f"key_name=ansible key_secret={made.lines[1].rpartition(':')[2]}"
        arguments = f"server={ADDRESS} {key} record=d.example.com. value=198.51.100.4"
        return site.run("ansible", "localhost", "-m", "community.general.nsupdate", "-a", arguments)

    assert "FAILED" in update("")
    said = update("hmac-md5")
    assert "CHANGED" in said and site.served("d") == ["198.51.100.4"], said
    assert '"changed": false' in (said := update("hmac-md5")) and "SUCCESS" in said, said
