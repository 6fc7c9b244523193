"""New zones that take names away from others: which need to be forced, and what else helps."""

import asyncio

import msgspec
import pytest

from dns_node.cluster.operations.command import OPERATION_ID_OCTETS
from dns_node.cluster.operations.records import Add, Remove, Replace
from dns_node.cluster.operations.staging import PublishRows, StageRows
from dns_node.cluster.operations.zone_files import Import
from dns_node.cluster.operations.zones import DropZone
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.owner import Secondary, compose_owner
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.service.reports.answer import Done, Refused
from dns_node.service.reports.consequences import (
    HiddenRecords,
    NamesBelowHidden,
    NamesHidden,
    Obstacle,
    RecordsHidden,
    RecordsUnanswered,
)
from dns_node.service.requests.request import FORCE, NAME_ONLY, Actor, Edits, Options, Undo
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rdata import make_rrset
from dns_node.wire.rrtypes import CNAME, MX, NS, SOA, A
from tests.interfaces.fake_node import FakeNode, ask, session_at

ADDRESS = bytes((192, 0, 2, 1))
DOMAIN = parse_name("corp.example.")
PRINTER = parse_name("printer.corp.example.")


@pytest.fixture
def node(tmp_path):
    """A node whose resolver finds the zone corp.example and the name host.lan."""
    made = FakeNode(tmp_path)
    made.workers.domains |= {"corp.example.": "zone", "host.lan.": "name"}
    yield made
    made.close()


def change(node, *operations, **options):
    """Return the answer to one change."""
    return request(node, Edits(operations), **options)


def request(node, wanted, **options):
    return asyncio.run(node.store.change(Actor("api"), wanted, Options(**options)))


def zones(node):
    with node.store.snapshot() as snapshot:
        return {name_text(apex) for apex, _ in snapshot.zones()}


def new_zone(name, origin="http", mode="new"):
    """Return the import of a zone with nothing but its apex."""
    apex, server = parse_name(name), parse_name("ns.elsewhere.net.")
    numbers = b"".join(number.to_bytes(4) for number in (1, 2, 3, 4, 5))
    rows = make_rrset(SOA, 60, [server + server + numbers]), make_rrset(NS, 60, [server])
    key = SourceKey("", origin, apex)
    return Import(key, mode, tuple((apex, rrset) for rrset in rows), (), b"", True)


def add(name, rrtype=A, rdata=ADDRESS):
    return Add(parse_name(name), rrtype, None, (rdata,))


@pytest.mark.parametrize("name", [".", "com.", "co.uk."])
def test_a_zone_for_everybodys_domains_has_to_be_forced_once(node, name):
    answer = change(node, new_zone(name))
    assert (
        isinstance(answer, Refused)
        and answer.code is Code.NEEDS_FORCE
        and name in answer.reasons[0]
    )
    assert change(node, new_zone(name), is_dry_run=True) == answer
    assert not zones(node)
    assert isinstance(change(node, new_zone(name), is_forced=True), Done)
    assert isinstance(change(node, new_zone(name, mode="replace")), Done)
    dropped = change(node, DropZone(parse_name(name)))
    assert isinstance(request(node, Undo(dropped.revision)), Done)


@pytest.mark.parametrize("name", ["example.com.", "lan.", "internal.", "home.arpa."])
def test_other_zones_need_no_force(node, name):
    assert isinstance(change(node, new_zone(name)), Done)


def test_a_catalog_can_not_make_a_zone_for_everybodys_domains_but_the_settings_can(node):
    by_catalog = new_zone("com.", compose_owner(Secondary(parse_name("catalog.example."))), "copy")
    answer = change(node, by_catalog)
    assert isinstance(answer, Refused) and "transfers.secondaries" in answer.reasons[0]
    assert isinstance(change(node, new_zone("com.", compose_owner(Secondary()), "copy")), Done)


def test_a_new_name_does_not_hide_the_domain_that_it_lies_in(node):
    for edit in (add("printer.corp.example."), Replace(PRINTER, A, 60, (ADDRESS,))):
        for is_dry_run in (False, True):
            answer = change(node, edit, is_dry_run=is_dry_run)
            assert isinstance(answer, Refused) and answer.code is Code.NEEDS_FORCE
            assert "corp.example." in answer.reasons[0]
            assert [way.option for way in answer.ways] == [NAME_ONLY, FORCE]
    assert not zones(node)


def test_the_lines_that_are_offered_do_what_they_say(node):
    console = session_at(node)
    for rdata in ("A 192.0.2.1", "60 MX 10 mail.example.net.", "CNAME www.example.net."):
        for number, found in enumerate(({"printer.corp.example."}, {"corp.example."})):
            refused = ask(console, f"ADD: printer.corp.example {rdata}")
            lines = [line.strip() for line in refused.lines if line.startswith("  ADD: ")]
            assert refused.exit_status == 1 and ask(console, lines[number]).exit_status == 0
            assert zones(node) == found
            ask(console, f"DROP {next(iter(found))}")


def test_a_zone_for_a_single_name_takes_further_records_and_no_other_names(node):
    answer = change(node, add("printer.corp.example."), is_name_only=True)
    assert answer.consequences == (NamesBelowHidden(PRINTER),), "nobody looks for its servers"
    mail = add("printer.corp.example.", MX, b"\0\1" + PRINTER)
    assert isinstance(change(node, mail), Done)
    assert isinstance(change(node, add("scanner.corp.example.")), Refused)
    assert zones(node) == {"printer.corp.example."}


@pytest.mark.parametrize(
    "edit",
    [add("corp.example."), add("*.corp.example."), add("x.corp.example.", CNAME, PRINTER),
     add("com.")],
)  # fmt: skip
def test_what_can_not_be_held_alone_is_refused(node, edit):
    assert isinstance(change(node, edit, is_name_only=True), Refused)
    assert not zones(node)


def test_the_name_of_a_host_may_be_taken_over_and_that_of_a_domain_has_to_be_forced(node):
    assert isinstance(change(node, add("host.lan.")), Done)
    answer = change(node, add("corp.example."))
    assert [way.option for way in answer.ways] == [FORCE]
    assert isinstance(change(node, add("corp.example."), is_forced=True), Done)


def test_new_domains_and_those_for_examples_are_made_as_ever(node):
    node.workers.domains["example.com."] = "zone"
    answer = change(node, add("www.example.com."), add("www.new.example."))
    assert isinstance(answer, Done)
    assert answer.consequences[0].code == "local_name_server"


def test_without_clients_of_a_resolver_nothing_is_hidden(tmp_path):
    node = FakeNode(tmp_path / "closed", access={"recursion": []})
    node.workers.domains["corp.example."] = "zone"
    assert isinstance(change(node, add("printer.corp.example.")), Done)
    node.close()


def test_a_zone_that_is_made_by_its_name_says_what_it_hides(node):
    answer = change(node, new_zone("corp.example."))
    assert isinstance(answer, Done) and answer.consequences == (NamesHidden((DOMAIN,)),)
    assert change(node, new_zone("other.example.")).consequences == ()
    assert change(node, new_zone("corp.example.", mode="replace")).consequences == ()


def test_names_of_several_domains_are_judged_together(node):
    node.workers.domains["shop.example."] = "zone"
    edits = add("a.corp.example."), add("b.shop.example."), add("c.new.example.")
    answer = change(node, *edits)
    assert len(answer.problems) == 2 and not any(way.line for way in answer.ways)
    assert isinstance(change(node, *edits, is_name_only=True), Done)
    assert zones(node) == {"a.corp.example.", "b.shop.example.", "c.new.example."}


def test_a_record_that_a_route_keeps_from_the_clients_of_the_resolver_says_so(tmp_path):
    routes = [{"suffix": "ad.corp.example", "servers": ["192.0.2.53"]}]
    node = FakeNode(tmp_path / "routed", recursion={"routes": routes})
    suffix = parse_name("ad.corp.example.")
    owner = parse_name("dc1.ad.corp.example.")
    hidden = RecordsUnanswered(DOMAIN, Obstacle.ROUTE, suffix, "", 1, (owner, A))
    assert hidden in change(node, add("dc1.ad.corp.example.")).consequences
    assert change(node, add("www.corp.example.")).consequences == ()
    assert change(node, Remove(owner, A)).consequences == ()
    change(node, DropZone(DOMAIN))
    answer = change(node, add("dc1.ad.corp.example."), is_name_only=True)
    assert answer.consequences == (NamesBelowHidden(owner),)
    node.close()


def zone_with(name, *records):
    """Return the import of a zone with *records*: (owner, type, rdatas) below its apex."""
    made = new_zone(name)
    rows = ((parse_name(owner), make_rrset(rrtype, 60, data)) for owner, rrtype, data in records)
    return msgspec.structs.replace(made, adds=(*made.adds, *rows))


OTHER = bytes((192, 0, 2, 2))
DEPT = parse_name("dept.own.example.")
WWW = "www.dept.own.example."


@pytest.fixture
def split(node):
    """A node with the zone own.example, which has records for a department."""
    records = (
        ("dept.own.example.", A, [ADDRESS]), (WWW, A, [ADDRESS, OTHER]), (WWW, MX, [b"\0\0\0"]),
        ("www.own.example.", A, [ADDRESS]), ("xdept.own.example.", A, [ADDRESS]),
    )  # fmt: skip
    assert isinstance(change(node, zone_with("own.example.", *records)), Done)
    return node


@pytest.mark.parametrize("is_forced", [False, True])
def test_a_new_zone_says_which_records_of_the_zone_above_it_hides(split, is_forced):
    new = zone_with("dept.own.example.", ("dept.own.example.", A, [ADDRESS]), (WWW, A, [OTHER]))
    hidden = HiddenRecords(DEPT, parse_name("own.example."), 2, parse_name(WWW), A)
    for is_dry_run in (True, False):
        answer = change(split, new, is_dry_run=is_dry_run, is_forced=is_forced)
        assert isinstance(answer, Done) and answer.consequences == (RecordsHidden((hidden,)),)
    again = msgspec.structs.replace(new, mode="replace")
    assert change(split, again).consequences == (), "it was told when the zone was made"


def test_a_large_zone_that_was_written_ahead_says_it_too(split):
    rows = zone_with("dept.own.example.", ("dept.own.example.", A, [ADDRESS]), (WWW, A, [OTHER]))
    nodes = {}
    for owner, rrset in rows.adds:
        nodes.setdefault(owner, []).append(rrset)
    stage = b"s" * OPERATION_ID_OCTETS
    staged = StageRows.of(stage, [(owner, tuple(each)) for owner, each in nodes.items()])
    assert isinstance(change(split, staged), Done)
    answer = change(split, PublishRows(stage, DEPT, "new", b"", "0", "dept.zone"))
    hidden = HiddenRecords(DEPT, parse_name("own.example."), 2, parse_name(WWW), A)
    assert answer.consequences == (RecordsHidden((hidden,)),)


def test_a_zone_that_is_split_off_with_all_its_records_hides_nothing(split):
    records = (
        ("dept.own.example.", A, [ADDRESS]), (WWW, A, [ADDRESS, OTHER]), (WWW, MX, [b"\0\0\0"]),
    )  # fmt: skip
    assert change(split, zone_with("dept.own.example.", *records)).consequences == ()


def test_a_zone_at_or_below_a_delegation_hides_nothing(split):
    change(split, Add(DEPT, NS, None, (PRINTER,)))
    assert change(split, new_zone("www.dept.own.example.")).consequences == ()
    assert change(split, new_zone("dept.own.example.")).consequences == ()
