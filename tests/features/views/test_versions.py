"""Each view's version of a zone obeys the rules for a base zone, whichever of the two changes."""

import asyncio
from contextlib import closing

import pytest

from dns_node.cluster.operations.overlays import InView
from dns_node.cluster.operations.staging import PublishRows, StageRows
from dns_node.cluster.operations.zone_files import Import
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.service.reports.answer import Refused
from dns_node.service.requests.request import Edits
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import A
from tests.cluster.operations.commands import add
from tests.service.overlay_node import APEX, ZONE, OverlayNode

OLD, BELOW = f"old.{ZONE}", f"a.b.old.{ZONE}"
DNAME, ADDRESS, SERVER = f"{OLD} DNAME example.net.", f"{BELOW} A 10.0.0.1", f"{OLD} NS ns.example."


@pytest.fixture(params=["off", "on"])
def node(tmp_path, monkeypatch, request):
    with closing(OverlayNode(tmp_path, monkeypatch)) as made:
        made.do(f"ADD: www.{ZONE} A 192.0.2.1")
        made.say(f"DNSSEC {ZONE} {request.param}")
        yield made


@pytest.mark.parametrize("places", [("", "view=office"), ("view=office", ""), ("view=office",) * 2])
@pytest.mark.parametrize(
    "pair", [(DNAME, ADDRESS), (ADDRESS, DNAME), (DNAME, SERVER), (SERVER, DNAME)]
)
def test_records_that_clash_in_a_view_are_refused_in_any_order(node, pair, places):
    node.do(f"ADD: {pair[0]} {places[0]}")
    before = node.seen("office")
    for option in ("", "force", "dry-run"):
        assert node.say(f"ADD: {pair[1]} {places[1]} {option}").exit_status == 1
    assert node.seen("office") == before


def test_records_of_different_views_and_hidden_ones_do_not_clash(node):
    node.do(f"ADD: {DNAME} view=office", f"ADD: {ADDRESS} view=lab")
    node.do(f"HIDE {BELOW} ANY view=office", f"ADD: {ADDRESS}")
    assert node.say(f"REMOVE: {BELOW} ANY view=office").exit_status == 1


def test_the_limit_on_types_counts_those_of_the_base_zone_and_of_the_view(node):
    node.do("SETTINGS limits.types_per_name 8")
    node.do(*(f"ADD: {OLD} TYPE{1000 + n} \\# 0 view=office" for n in range(8)))
    assert node.say(f"ADD: {OLD} A 192.0.2.1").exit_status == 1


def test_a_file_that_clashes_with_a_view_is_refused(node):
    node.do(f"ADD: {DNAME} view=office")
    at_apex = [(APEX, node.nodes(ZONE)[APEX][t].with_signatures(())) for t in (2, 6)]
    rows = (*at_apex, (parse_name(BELOW), RRset(A, 60, (bytes(4),))))
    load = Import(SourceKey("0", "/file", APEX), "replace", rows, (), b"")
    answer = node.ask(Edits((load,)), is_forced=True)
    assert isinstance(answer, Refused) and "office" in answer.reasons[0]


def test_a_staged_file_that_clashes_with_a_view_is_refused(node):
    node.do(f"ADD: {DNAME} view=office")
    at_apex = tuple(node.nodes(ZONE)[APEX][t].with_signatures(()) for t in (2, 6))
    below = parse_name(BELOW), (RRset(A, 60, (bytes(4),)),)
    node.make(StageRows.of(b"file", [(APEX, at_apex), below]))
    load = PublishRows(b"file", APEX, "replace", b"", "0", "/file")
    answer = node.ask(Edits((load,)), is_forced=True)
    assert isinstance(answer, Refused) and "office" in answer.reasons[0]


def test_a_clash_that_an_earlier_release_accepted_blocks_no_other_change(tmp_path, monkeypatch):
    with closing(OverlayNode(tmp_path, monkeypatch)) as node:
        node.do(f"ADD: {DNAME}")
        assert asyncio.run(node.apply(InView("office", add(ADDRESS)))).changed
        node.do(f"ADD: {OLD} TXT text", f"ADD: www.{ZONE} A 10.0.0.2 view=office")
        node.do(f"REMOVE: {BELOW} A view=office")
