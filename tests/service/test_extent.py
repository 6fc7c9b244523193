"""What a change does is told alike before it is made and afterwards, and it is what happens."""

import asyncio
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.cluster.operations.staging import PublishRows, StageRows
from dns_node.dns.zone.node_row import rows_digest
from dns_node.features.backups.as_of import parse_moment
from dns_node.features.history.verbs import EarlierZone
from dns_node.service.access.rules import parse_rule
from dns_node.service.actions.results import Change
from dns_node.service.reports.answer import Answer, Done
from dns_node.service.reports.extent import FIRST_MAX, Extent
from dns_node.service.requests.request import Actor, BringBack, Edits, Options, Request, Undo
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rdata import parse_rdata
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import NS, SOA, A
from tests.interfaces.fake_node import ME, VERBS, FakeNode

ZONE = parse_name("example.")


@pytest.fixture
def node(tmp_path: Path) -> Iterator[FakeNode]:
    """A node with an empty store."""
    found = FakeNode(tmp_path)
    yield found
    found.close()


def records(node: FakeNode, zone: WireName | None = None) -> set[str]:
    """Return all records, or those of one *zone*, but the SOA."""
    with node.store.snapshot() as snapshot:
        return {
            f"{name_text(owner)} {rrset.ttl_s} {rrset.rrtype} {rdata.hex()}"
            for apex, header in snapshot.zones()
            if zone in (None, apex)
            for owner, rrsets in snapshot.walk(header.zone_id)
            for rrset in rrsets.values()
            for rdata in rrset.rdatas
            if rrset.rrtype != SOA
        }


def request_of(line: str) -> Request:
    """Return what a console line asks for."""
    found = VERBS.parse(line)
    assert found is not None
    if isinstance(found.invocation.body, Change):
        return Edits((found.invocation.body.edit,))
    if isinstance(earlier := found.invocation.body, EarlierZone):
        return BringBack(earlier.apex, parse_moment(earlier.moment, "", datetime.now(UTC)))
    assert isinstance(found.invocation.body, Undo)
    return found.invocation.body


def ask_line(node: FakeNode, line: str) -> Answer:
    """Return the answer to a console line, which is forced."""
    return asyncio.run(node.store.change(ME, request_of(line), Options(is_forced=True)))


def change(node: FakeNode, request: Request) -> Extent | None:
    """Try *request* out, then make it; return its extent."""
    tried = asyncio.run(node.store.change(ME, request, Options(is_dry_run=True, is_forced=True)))
    made = asyncio.run(node.store.change(ME, request, Options(is_measured=True, is_forced=True)))
    if not isinstance(tried, Done) or not isinstance(made, Done) or not made.has_changed:
        assert type(tried) is type(made)
        return None
    assert tried.extent == made.extent
    return made.extent


names = st.sampled_from(["z.test", "a.z.test", "b.z.test", "www.b.test"])
data = st.sampled_from(["A 192.0.2.1", "A 192.0.2.2", "TXT x"])
verbs, ttls = st.sampled_from(["ADD", "REPLACE"]), st.sampled_from([60, 300])
lines = st.builds("{} {} {} {}".format, verbs, names, ttls, data)
lines |= st.builds("REMOVE {} ANY".format, names)
steps = (
    lines
    | st.sampled_from(["DROP example", "DROP b.other"])
    | st.integers(1, 8).map("UNDO {}".format)
)


@given(st.lists(steps, min_size=1, max_size=12))
def test_what_goes_and_comes_is_what_a_change_does(tmp_path_factory, wanted: list[str]) -> None:
    node = FakeNode(tmp_path_factory.mktemp("node"))
    try:
        for step in wanted:
            before = records(node)
            extent = change(node, request_of(step))
            after = records(node)
            if extent is None:
                assert after == before
                continue
            soas = extent.zones_deleted, extent.zones_created
            assert extent.records_removed - soas[0] == len(before - after)
            assert extent.records_added + extent.records_created - soas[1] == len(after - before)
            assert sum(line[0] == "-" for line in extent.first) == len(before - after)
            assert sum(line[0] == "+" for line in extent.first) == len(after - before)
    finally:
        node.close()


def publish(node: FakeNode, *hosts: int) -> Extent | None:
    """Replace the zone as a whole, as a large file does."""
    soa = parse_rdata(SOA, "ns.example. h.example. 1 2 3 4 5")
    rows: list[tuple[WireName, tuple[RRset, ...]]] = [
        (ZONE, (RRset(SOA, 60, (soa,)), RRset(NS, 60, (parse_name("ns.example."),))))
    ]
    address = parse_rdata(A, "192.0.2.1")
    rows += [(parse_name(f"h{n:03}.example."), (RRset(A, 60, (address,)),)) for n in hosts]
    stage = bytes([len(hosts)])
    staged = Edits((StageRows.of(stage, rows, is_single=True),))
    assert isinstance(asyncio.run(node.store.change(ME, staged)), Done)
    digest = rows_digest([(owner, {each.rrtype: each for each in found}) for owner, found in rows])
    return change(node, Edits((PublishRows(stage, ZONE, "copy", digest),)))


def test_records_beyond_the_first_are_counted_too(node: FakeNode) -> None:
    publish(node, *range(100))
    found = publish(node, *range(30, 150))
    assert found is not None and (found.records_removed, found.records_added) == (30, 50)
    assert [line[0] for line in found.first] == ["-"] * FIRST_MAX + ["+"] * FIRST_MAX


def test_a_zone_that_is_replaced_as_a_whole_tells_only_what_differs(node: FakeNode) -> None:
    created = publish(node, *range(100))
    assert created is not None and created.records_created == 102
    assert len(created.first) == FIRST_MAX and created.has_more
    expected = Extent(0, 0, 1, 2, 0, 0, (
        "- h007.example. 60 A 192.0.2.1", "- h050.example. 60 A 192.0.2.1",
        "+ h200.example. 60 A 192.0.2.1",
    ))  # fmt: skip
    assert publish(node, *({*range(100), 200} - {7, 50})) == expected
    with node.store.snapshot() as snapshot:
        last = snapshot.revision()
    undone = change(node, Undo(last))
    assert undone is not None
    assert (undone.records_removed, undone.records_added) == (1, 2)


def test_extents_add_up_and_keep_showing_both_what_goes_and_what_comes() -> None:
    many = Extent(0, 0, 0, 30, 0, 0, ("- x",) * FIRST_MAX)
    total = many + many + Extent(1, 0, 2, 0, 0, 3, ("+ y", "+ z"))
    assert total == Extent(1, 0, 2, 60, 0, 3, ("- x",) * FIRST_MAX + ("+ y", "+ z"))


def test_who_deletes_a_zone_sees_its_records_only_with_the_right_to_read_it(node: FakeNode) -> None:
    ask_line(node, "ADD www.z.test A 192.0.2.1")
    for rule, is_shown in (("allow drop", False), ("allow drop, read on z.test", True)):
        actor, options = Actor("http", "x", (parse_rule(rule),)), Options(is_dry_run=True)
        answer = asyncio.run(node.store.change(actor, request_of("DROP z.test"), options))
        assert isinstance(answer, Done) and answer.extent is not None
        assert (answer.extent.records_removed, bool(answer.extent.first)) == (3, is_shown)
