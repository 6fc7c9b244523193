"""CoreDNS serves the zones of a real node from its zone files, and answers as the node does."""

from collections.abc import Iterator
from itertools import product
from pathlib import Path

import dns.message
import dns.query
import pytest

from dns_node.integrations.backends.store_source import StoreSource
from dns_node.integrations.backends.zone_file_server import ZoneFileServer
from tests.end_to_end.cluster import Cluster
from tests.integrations.backends.servers import Coredns, section_of
from tests.integrations.backends.test_feeding import CHECK_S, RARE, Clock, do, feed
from tests.worlds import WORLD

pytestmark = pytest.mark.needs("coredns")

ZONE = """$TTL 300
@ SOA ns h 1 3600 600 86400 300
@ NS ns
@ MX 10 mail
ns A 192.0.2.1
mail A 192.0.2.2
four A 192.0.2.4
*.wild TXT "anything else"
*.wild MX 5 mail
deep.below.empty A 192.0.2.5
here CNAME mail
away CNAME www.elsewhere.test.
sub NS ns.sub
ns.sub A 192.0.2.3
"""
NAMES = (
    "@", "mail", "four", "x.wild", "wild", "below.empty", "missing", "here", "away", "sub",
    "www.sub", "rare",
)  # fmt: skip
TYPES = "A", "AAAA", "MX", "TXT", "CNAME", "SOA", "NS", "HTTPS", "TYPE262"


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    """One node with a plain zone and a signed one."""
    folder = tmp_path_factory.mktemp("node")
    (folder / "zones").mkdir()
    for name in ("plain", "signed"):
        (folder / "zones" / f"{name}.example.zone").write_text(ZONE)
    cluster = Cluster(folder, nodes=1, settings={"zone_files": [f"{folder}/zones/*.zone"]})
    try:
        cluster.start_all(zones=False)
        do(cluster, "DNSSEC signed.example. on")
        for zone, data in product(("plain", "signed"), RARE):
            if not data.startswith("ALIAS"):  # it would have the node resolve its target
                do(cluster, f"ADD: rare.{zone}.example. 60 {data}")
        yield cluster
    finally:
        cluster.stop()


@pytest.fixture
def server(tmp_path: Path) -> Iterator[Coredns]:
    """CoreDNS."""
    server = Coredns(tmp_path)
    server.start()
    yield server
    server.stop()


def ask(port: int, name: str, rrtype: str, *, dnssec: bool) -> tuple[object, ...]:
    """Return what the reply says: its code, whether it is a referral, and its answer."""
    query = dns.message.make_query(name, rrtype, want_dnssec=dnssec, flags=0)
    reply = dns.query.udp(query, "127.0.0.1", 5, port)
    answer = {(rrset.name, rrset.rdtype, rrset.covers, record) for rrset in reply.answer
              for record in rrset}  # fmt: skip
    return reply.rcode(), answer, bool(reply.flags & dns.flags.AA)


def test_it_answers_as_the_node_does(node: Cluster, server: Coredns) -> None:
    source = StoreSource(node.data_dir(0), ["*.example"])
    place = section_of(server.backend()), server.included.parent, server.control
    clock = Clock()
    feeder = feed(source, ZoneFileServer(*place, source.cluster, world=WORLD), clock)
    feeder.turn()
    assert (feeder.state.zones, feeder.state.pending) == (2, 0), feeder.state
    for zone, label, rrtype in product(("plain", "signed"), NAMES, TYPES):
        name = f"{zone}.example." if label == "@" else f"{label}.{zone}.example."
        dnssec = zone == "signed"
        expected = ask(node.ports[0], name, rrtype, dnssec=dnssec)
        assert ask(server.port, name, rrtype, dnssec=dnssec) == expected, (name, rrtype)

    do(node, "ADD: www.new.example. 60 A 192.0.2.1")
    feeder.turn()
    assert server.serial("new.example.")
    do(node, "ADD: www.plain.example. 60 A 192.0.2.1")
    do(node, "DROP new.example.")
    feeder.turn()
    assert server.serial("new.example.") is None
    _, answer, _ = ask(server.port, "www.plain.example.", "A", dnssec=False)
    assert "192.0.2.1" in str(answer)


def test_what_others_have_changed_is_repaired_though_the_serial_stays(
    node: Cluster, server: Coredns
) -> None:
    source = StoreSource(node.data_dir(0), ["plain.example"])
    place = section_of(server.backend()), server.included.parent, server.control
    clock = Clock()
    feeder = feed(source, ZoneFileServer(*place, source.cluster, world=WORLD), clock)
    feeder.turn()
    file = server.included.parent / "zones" / "plain.example.zone"
    file.write_text(file.read_text().replace("192.0.2.2", "203.0.113.9"))
    server.stop()
    server.start()
    clock.now_s += CHECK_S
    feeder.turn()
    _, answer, _ = ask(server.port, "mail.plain.example.", "A", dnssec=False)
    assert "192.0.2.2" in str(answer) and feeder.state.repaired == 1


def test_zones_that_it_cant_serve_are_named(node: Cluster, server: Coredns) -> None:
    do(node, "DNSSEC signed.example. nsec3")
    source = StoreSource(node.data_dir(0), ["*.example"])
    place = section_of(server.backend()), server.included.parent, server.control
    feeder = feed(source, ZoneFileServer(*place, source.cluster, world=WORLD), Clock())
    feeder.turn()
    assert feeder.state.refused == 1 and "NSEC3" in feeder.state.last_error, feeder.state
    assert server.serial("plain.example.")
