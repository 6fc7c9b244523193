"""Validating resolvers in two views of a signed zone each get the answers of their view."""

from collections.abc import Iterator
from contextlib import ExitStack
from pathlib import Path

import dns.exception
import dns.flags
import dns.message
import dns.query
import pytest

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.dns_client import rcode_text, values
from tests.end_to_end.ports import free_ports
from tests.end_to_end.secondaries import Server
from tests.end_to_end.waiting import eventually

ZONE = """$TTL 300
$ORIGIN v.example.
@ SOA ns h 1 3600 600 86400 300
@ NS ns
ns A 127.0.0.1
www A 192.0.2.1
www TXT "public"
shop.eu A 192.0.2.2
*.wild A 192.0.2.3
to-pool CNAME pool
"""
OFFICE, OUTSIDE = "127.0.0.2", "127.0.0.3"
EXPECTED = {
    ("www", "A"): ("10.0.0.1", "192.0.2.1"),
    ("www", "TXT"): ("NOERROR", '"public"'),
    ("wiki.lan", "A"): ("10.0.0.2", "NXDOMAIN"),
    ("wiki.lan", "TXT"): ("NOERROR", "NXDOMAIN"),
    ("lan", "A"): ("NOERROR", "NXDOMAIN"),
    ("shop.eu", "A"): ("NXDOMAIN", "192.0.2.2"),
    ("eu", "A"): ("NXDOMAIN", "NOERROR"),
    ("x.wild", "A"): ("192.0.2.3", "192.0.2.3"),
    ("own.wild", "A"): ("10.0.0.3", "192.0.2.3"),
    ("x.own.wild", "A"): ("NXDOMAIN", "192.0.2.3"),
    ("none", "A"): ("NXDOMAIN", "NXDOMAIN"),
}
"""What the office gets, and what others get."""
MEMBERS = {"192.0.2.11", "192.0.2.12"}

pytestmark = pytest.mark.needs("unbound")


class Unbound(Server):
    """Unbound, which asks the node at *port* from the address *source*, validates by *anchor*, and
    keeps no answer."""

    def __init__(self, folder: Path, source: str, port: int, anchor: str):
        super().__init__(folder)
        [self.port] = free_ports(1)
        (folder / "unbound.conf").write_text(
            f'server:\n interface: 127.0.0.1@{self.port}\n directory: "{folder}"\n chroot: ""\n'
            ' username: ""\n pidfile: ""\n do-not-query-localhost: no\n use-syslog: no\n'
            f' outgoing-interface: {source}\n do-ip6: no\n trust-anchor: "{anchor}"\n'
            ' module-config: "validator iterator"\n cache-max-ttl: 0\n val-log-level: 2\n'
            f'stub-zone:\n name: "."\n stub-addr: 127.0.0.1@{port}\n'
            f"stub-zone:\n name: v.example\n stub-addr: 127.0.0.1@{port}\n"
        )

    def command(self) -> list[str]:
        return ["unbound", "-d", "-c", str(self.folder / "unbound.conf")]

    def is_up(self) -> bool:
        try:
            return self.ask("ns", "A", 0.5) == "127.0.0.1"
        except OSError, dns.exception.DNSException:
            return False

    def ask(self, name: str, rrtype: str, timeout_s: float = 10) -> str:
        """Return the data of the validated answer, or its rcode if it has none."""
        query = dns.message.make_query(f"{name}.v.example", rrtype, want_dnssec=True)
        reply = dns.query.udp(query, "127.0.0.1", timeout_s, self.port)
        if not reply.flags & dns.flags.AD:
            return f"{rcode_text(reply)}, not validated"
        return " ".join(values(reply, rrtype)) or rcode_text(reply)


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """A node with a signed zone that has a view and a pool with weights."""
    settings = {"views": [{"name": "office", "networks": [OFFICE]}]}
    cluster = Cluster(tmp_path_factory.mktemp("signed-views"), nodes=1, settings=settings)
    try:
        cluster.start_all()
        (cluster.folder / "zone").write_text(ZONE)
        cluster.done(0, "LOAD", str(cluster.folder / "zone"))
        cluster.done(0, "ADD:", "www.v.example", "A", "10.0.0.1", "view=office")
        cluster.done(0, "HIDE", "shop.eu.v.example", "view=office")
        cluster.done_with_keys(0, "DNSSEC", "v.example", "on")
        cluster.done(0, "ADD:", "wiki.lan.v.example", "A", "10.0.0.2", "view=office")
        cluster.done(0, "ADD:", "own.wild.v.example", "A", "10.0.0.3", "view=office")
        cluster.done(0, "HIDE", "www.v.example", "TXT", "view=office")
        weighted = [word for address in sorted(MEMBERS) for word in (address, "weight=1")]
        cluster.done(0, "POOL", "pool.v.example", *weighted)
        yield cluster
    finally:
        cluster.stop()


@pytest.mark.parametrize("denial", ["nsec", "nsec3"])
def test_unbound_validates_what_each_view_gets(
    cluster: Cluster, tmp_path: Path, denial: str
) -> None:
    cluster.done(0, "DNSSEC", "v.example", denial)
    anchor = cluster.done(0, "DNSSEC", "v.example").lines[1]
    resolvers = [Unbound(tmp_path / a, a, cluster.ports[0], anchor) for a in (OFFICE, OUTSIDE)]
    with ExitStack() as running:
        for resolver in resolvers:
            resolver.start()
            running.callback(resolver.stop)
        found = {asked: tuple(each.ask(*asked) for each in resolvers) for asked in EXPECTED}
        assert found == EXPECTED
        for resolver, name in zip(resolvers, ("pool", "to-pool"), strict=True):
            assert answers_of_pool(resolver, name) == MEMBERS


def answers_of_pool(resolver: Unbound, name: str) -> set[str]:
    """Return the first two different answers for *name*."""
    found: set[str] = set()
    eventually(lambda: found.add(resolver.ask(name, "A")) or len(found) > 1, 60, "two answers")
    return found
