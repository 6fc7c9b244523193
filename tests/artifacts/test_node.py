"""The wheel, the Debian package and the image each run a node.

A node has its own user, a read-only root, only the declared dependencies, and a network without a
way out.
"""

import json
import os
import re
import shutil
import ssl
from contextlib import closing
from datetime import UTC, datetime, timedelta
from http.client import HTTPSConnection
from pathlib import Path

import dns.message
import dns.query
import dns.rdatatype
import dns.rrset
import pytest

from dns_node.version import describe_version
from tests.artifacts import import_everything
from tests.artifacts.dockerfile import Installation
from tests.artifacts.installations import (
    build_release,
    install_debian_package,
    install_image,
    install_wheel,
)
from tests.artifacts.system import run
from tests.end_to_end import dns_client
from tests.end_to_end.cluster import ROOT
from tests.end_to_end.hierarchy.namespace import Namespace
from tests.end_to_end.processes import NodeProcess
from tests.end_to_end.waiting import eventually
from tests.resolver.pipeline.test_upstream_tls import TlsUpstream
from tests.resolver.pipeline.upstream import Upstream

pytestmark = [
    pytest.mark.long,
    pytest.mark.needs("root", "mounts", "netns", "gssapi", "native"),
    pytest.mark.needs("adduser", "dpkg", "git", "openssl"),
]

INSTALLERS = {"wheel": install_wheel, "debian": install_debian_package, "image": install_image}
PYTHON = "/opt/dns-node/bin/python"
DEADLINE_S = 120


class Node:
    """The node of an installation, in *network*."""

    def __init__(self, installed: Installation, network: Namespace):
        self.installed, self.network = installed, network
        self.program = installed.entry_point[0]
        self.start()

    def start(self):
        """Start the node without waiting for it."""
        command = self._command(*self.installed.entry_point)
        self.process = NodeProcess(command, Path("/"), dict(os.environ))
        self.process.close_stdin()

    def wait_until_ready(self):
        """Wait until the node answers queries and takes changes."""
        self.wait_for("localhost", ["127.0.0.1"])
        eventually(lambda: self.get("/health/write"), DEADLINE_S, "readiness", 0.2,
                   (OSError, AssertionError))  # fmt: skip

    def _command(self, *words):
        installed = self.installed
        return [*self.network.prefix, *installed.system.command(installed.process, *words)]

    def run(self, *words):
        """Return the output of a command that runs under the same conditions as the node."""
        return run(*self._command(*words))

    def ctl(self, *words):
        """Return the reply to a console command."""
        return self.run(self.program, "ctl", *words)

    def wait_for(self, name, addresses):
        """Wait until the node answers with *addresses*."""

        def has_them():
            assert self.process.is_running()
            query = dns.message.make_query(name, "A")
            reply = self.network.inside(lambda: dns.query.udp(query, "127.0.0.1", 2))
            return dns_client.values(reply) == addresses

        eventually(has_them, DEADLINE_S, f"{name} {addresses}", 0.2, dns_client.NOT_YET)

    def get(self, path):
        """Return the body of a page."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        with closing(HTTPSConnection("127.0.0.1", 8080, timeout=60, context=context)) as connection:
            self.network.inside(connection.connect)
            connection.request("GET", path)
            reply = connection.getresponse()
            assert reply.status == 200
            return reply.read()


class Primary(TlsUpstream):
    """Serves any zone, with an address at its apex."""

    def reply_to(self, query, is_tcp=False):
        reply, (question,) = super().reply_to(query, is_tcp), query.question
        records = {"SOA": "ns.test. . 1 3600 600 86400 60", "NS": "ns.test.", "A": "203.0.113.9"}
        types = ["SOA"] if question.rdtype == dns.rdatatype.SOA else [*records, "SOA"]
        reply.answer = [dns.rrset.from_text(question.name, 60, "IN", t, records[t]) for t in types]
        reply.authority = []
        return reply


@pytest.fixture(scope="module")
def release(tmp_path_factory):
    """The artifacts of the last commit."""
    folder = tmp_path_factory.mktemp("release")
    yield build_release(folder)
    shutil.rmtree(folder)


@pytest.fixture(scope="module")
def certificates(tmp_path_factory):
    """A folder with an authority that states no key usage, and its certificate for ns.test."""
    folder = tmp_path_factory.mktemp("certificates")
    new = "openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2"
    for options in (
        "-subj /CN=authority -keyout ca.key -out ca.pem",
        "-subj /CN=ns -CA ca.pem -CAkey ca.key -keyout ns.pem -out ns.pem "
        "-addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:ns.test",
    ):
        run(*new.split(), *options.split(), cwd=folder)
    return folder


@pytest.fixture(scope="module", params=INSTALLERS)
def node(request, release, python, certificates, tmp_path_factory):
    """A running node that forwards queries to a mock."""
    artifact, folder = request.param, tmp_path_factory.mktemp("installed")
    installed = INSTALLERS[artifact](release, folder / "root", python)
    installed.system.write("/etc/authority.pem", (certificates / "ca.pem").read_text())
    with Namespace() as network, network.inside(Upstream) as upstream:
        if artifact == "image":  # Docker does the same.
            network.run("sh", "-c", "echo 0 >/proc/sys/net/ipv4/ip_unprivileged_port_start")
        else:
            installed.process.variables["DNS_NODE_HTTP_LOC"] = "0.0.0.0:8080"
        installed.process.variables |= {
            "SSL_CERT_FILE": "/etc/authority.pem",
            "DNS_NODE_WORKERS": "1",
            "DNS_NODE_RECURSION_MODE": "forwarding",
            "DNS_NODE_RECURSION_UPSTREAMS": f"127.0.0.1:{upstream.port}",
            "DNS_NODE_RECURSION_VALIDATION": "false",
        }
        node = Node(installed, network)
        try:
            node.wait_until_ready()
            yield node
        finally:
            node.process.end()
            print(*node.process.out.since(), *node.process.err.since(), sep="\n")
    shutil.rmtree(folder)


def test_it_runs_without_root_on_a_read_only_file_system(node):
    process = Path(f"/proc/{node.process.pid_of('worker')}")
    assert re.search(r"^Uid:\s+[1-9]", (process / "status").read_text(), re.MULTILINE)
    assert os.statvfs(process / "root/opt/dns-node").f_flag & os.ST_RDONLY


def test_its_modules_are_compiled_because_the_node_could_not_save_them(node):
    assert any(
        node.installed.system.root.glob("opt/**/site-packages/dns_node/wire/__pycache__/*.pyc")
    )


def test_it_has_the_version_of_the_commit(node):
    assert describe_version() in node.run(node.program, "--version")


def test_it_has_every_module_and_only_the_wheel_lacks_kerberos(node):
    (package,) = {
        p.resolve() for p in node.installed.system.root.glob("opt/**/site-packages/dns_node")
    }
    files = run("git", "ls-tree", "-r", "--name-only", "HEAD", cwd=ROOT / "dns_node").splitlines()
    needed = [name for name in files if not name.endswith((".pyi", "DESIGN.md"))]
    assert [name for name in needed if not (package / name).exists()] == []
    program = Path(import_everything.__file__).read_text()
    is_bundled = node.installed.system.path("/opt/dns-node/python").exists()
    assert node.run(PYTHON, "-c", program, "dns_node").split() == ([] if is_bundled else ["gssapi"])


def test_its_python_trusts_the_authorities_of_the_system(node):
    if node.installed.system.path("/opt/dns-node/python").exists():
        node.installed.system.write("/etc/ssl/certs/ca-certificates.crt", "the system's")
        program = "import ssl; print(open(ssl.get_default_verify_paths().openssl_cafile).read())"
        assert node.run(PYTHON, "-c", program) == "the system's\n"


def test_it_answers_natively_with_an_added_record(node):
    node.ctl("ADD:", "www.example.com", "A", "203.0.113.7")
    node.wait_for("www.example.com", ["203.0.113.7"])
    assert re.search("^data path: native", node.ctl("STATUS", "full"), re.MULTILINE)


def test_it_passes_its_health_check(node):
    node.run(*node.installed.health_check or (node.program, "health"))


def test_it_resolves_through_an_upstream(node):
    node.wait_for("www.example.net", ["192.0.2.1"])


def test_it_serves_the_web_page(node):
    (script,) = re.findall(r'src="\.?/?([^"]+)"', node.get("/").decode())
    assert node.get(f"/{script}") == (ROOT / "dns_node/page/page.js").read_bytes()


def test_it_serves_the_manual(node):
    assert b'id="ports"' in node.get("/manual/reference/security.html")


def test_a_schedule_follows_a_time_zone_by_the_old_name_that_browsers_report(node):
    node.wait_for("games.example.net", ["192.0.2.1"])
    start = datetime.now(UTC) + timedelta(hours=4.5)  # In India, this was an hour ago.
    hours = f"{start:%H:%M}-{start + timedelta(hours=2):%H:%M}"
    node.ctl("SETTINGS", "recursion.policy.time_zone", "Asia/Calcutta")
    node.ctl("VIEW", "add", "kids", "127.0.0.0/8")
    node.ctl("BLOCKING", "schedule", "add", hours, "name=games.example.net", "view=kids")
    node.wait_for("games.example.net", [])


def test_it_transfers_a_zone_from_a_server_with_a_plain_private_authority(node, certificates):
    with node.network.inside(lambda: Primary(certificates / "ns.pem")) as primary:
        zone = {"zone": "example.org", "primaries": [f"127.0.0.1:{primary.port}"], "tls": "ns.test"}
        node.ctl("SETTINGS", "transfers.secondaries", json.dumps([zone]))
        node.wait_for("example.org", ["203.0.113.9"])


def test_redis_verifies_certificates_like_the_other_clients(node):
    program = """if True:
        from redis.asyncio import Redis
        from dns_node.transports.client_tls import client_context, redis_options
        connection = Redis(**redis_options(None)).connection_pool.make_connection()
        for each in connection.ssl_context.get(), client_context():
            print(each.verify_flags, each.verify_mode, each.check_hostname)
    """
    of_redis, of_others = node.run(PYTHON, "-c", program).splitlines()
    assert of_redis == of_others


def test_it_stops_cleanly_and_has_its_records_after_a_restart(node):
    node.ctl("ADD:", "kept.example.com", "A", "203.0.113.8")
    stopped = node.process
    complaints = stopped.end(DEADLINE_S)
    node.start()
    node.wait_until_ready()
    node.wait_for("kept.example.com", ["203.0.113.8"])
    assert (complaints, stopped.wait()) == ([], 0)
    assert not re.search(r"Traceback|\wWarning", "\n".join(stopped.err.since()))
