"""A secondary zone keeps the mistakes that other secondary servers copy."""

import asyncio
from itertools import groupby

import pytest

from dns_node.cluster.operations.settings import PutSetting
from dns_node.cluster.operations.staged_rows import encode_rows
from dns_node.cluster.operations.zone_files import Import
from dns_node.dns.zone.owner import Secondary, compose_owner
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.features.transfers.processes.handover import Handover, write_handover
from dns_node.features.transfers.secondary_zone_changes import SecondaryZoneWriter
from dns_node.service.reports.answer import Refused
from dns_node.service.requests.request import Actor, Edits
from dns_node.store.layout import STORE_SCHEMA
from dns_node.wire.names import parse_name
from dns_node.wire.rdata import make_rrset
from dns_node.wire.rrtypes import CNAME, DNAME, MX, NS, SOA, A
from tests.interfaces.fake_node import FakeNode

APEX, SUB = parse_name("example.com."), parse_name("sub.example.com.")
HOST, NUMERIC = parse_name("ns.example.net."), parse_name("192.0.2.25.")
BASE = (
    (APEX, make_rrset(SOA, 60, [HOST + HOST + bytes((0, 0, 0, 1)) * 5])),
    (APEX, make_rrset(NS, 60, [HOST])),
)
LISTED = '[{"zone": "example.com", "primaries": ["192.0.2.1"]}]'
ODD = {
    "MX to an address": ((APEX, make_rrset(MX, 60, [b"\0\1" + NUMERIC])),),
    "CNAME to an address": ((SUB, make_rrset(CNAME, 60, [NUMERIC])),),
    "NS beside DNAME": ((SUB, make_rrset(NS, 60, [HOST])), (SUB, make_rrset(DNAME, 60, [HOST]))),
    "below a DNAME": (
        (SUB, make_rrset(DNAME, 60, [HOST])),
        (b"\1a" + SUB, make_rrset(A, 60, [bytes(4)])),
    ),
}


@pytest.fixture
def node(request, tmp_path):
    made = FakeNode(tmp_path, getattr(request, "param", STORE_SCHEMA))
    asyncio.run(made.apply(PutSetting("transfers.secondaries", LISTED)))
    yield made
    made.close()


def take(log, path, rows, *, is_staged=False):
    """Return why *log* does not take the zone with *rows*."""
    if is_staged:
        nodes = [(o, tuple(r for _, r in own)) for o, own in groupby(rows, lambda row: row[0])]
        handover = Handover(APEX, compose_owner(Secondary()), 1, None, "copy", names=len(nodes))
        write_handover(path, [handover], [encode_rows(nodes)])
    else:
        write_handover(path, [Handover(APEX, compose_owner(Secondary()), 1, None, "copy", rows)])
    return asyncio.run(log.take(path))


@pytest.mark.parametrize("is_staged", [False, True])
@pytest.mark.parametrize("kind", ODD)
def test_odd_data_of_a_primary_server_are_stored(node, tmp_path, kind, is_staged):
    assert (
        take(SecondaryZoneWriter(node), tmp_path / "zone", BASE + ODD[kind], is_staged=is_staged)
        == ""
    )
    with node.store.snapshot() as snapshot:
        zone_id = snapshot.zone(APEX).zone_id
        assert all(rrset.rrtype in snapshot.node(zone_id, owner) for owner, rrset in ODD[kind])


@pytest.mark.parametrize("node", [3], indirect=True)
@pytest.mark.parametrize("kind", ODD)
def test_at_the_schema_of_an_earlier_release_they_are_refused_as_there(node, tmp_path, kind):
    assert take(SecondaryZoneWriter(node), tmp_path / "zone", BASE + ODD[kind])
    assert take(SecondaryZoneWriter(node), tmp_path / "zone", BASE) == ""


@pytest.mark.parametrize("kind", ODD)
def test_they_are_refused_in_a_zone_of_the_cluster(node, kind):
    own = Import(SourceKey("0", "/zone", APEX), "file", BASE + ODD[kind], (), b"")
    assert isinstance(asyncio.run(node.store.change(Actor("file"), Edits((own,)))), Refused)


@pytest.mark.parametrize("is_staged", [False, True])
def test_a_zone_deleted_during_its_first_transfer_is_not_created(node, tmp_path, is_staged):
    asyncio.run(node.apply(PutSetting("transfers.secondaries", None)))
    assert take(SecondaryZoneWriter(node), tmp_path / "zone", BASE, is_staged=is_staged)
    with node.store.snapshot() as snapshot:
        assert snapshot.zone(APEX) is None


@pytest.mark.parametrize("node", [18, STORE_SCHEMA], indirect=True)
def test_a_zone_with_the_longest_name_is_created(node, tmp_path):
    name = ".".join(["x" * 63] * 3 + ["x" * 61])
    asyncio.run(
        node.apply(PutSetting("transfers.secondaries", LISTED.replace("example.com", name)))
    )
    apex = parse_name(name)
    rows = tuple((apex, rrset) for _, rrset in BASE)
    handover = Handover(apex, compose_owner(Secondary()), 1, None, "copy", rows)
    write_handover(tmp_path / "zone", [handover])
    assert asyncio.run(SecondaryZoneWriter(node).take(tmp_path / "zone")) == ""
