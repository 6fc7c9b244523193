"""Updates (RFC 2136): what they change, in which zone, and when they meet or come again."""

import asyncio

import dns.rrset
import dns.update
import pytest
from twisted.internet.defer import ensureDeferred

from dns_node.cluster.operations.command import Applied
from dns_node.cluster.operations.records import Add
from dns_node.cluster.operations.zone_files import Import
from dns_node.dns.zone.record_line import rrset_lines
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.features.accounts.accounts import SECRET_OCTETS, NewAccount, make_account
from dns_node.features.transfers.forwarded_updates import update
from dns_node.service.changes.update_message import read_update
from dns_node.service.changes.update_retries import UPDATE_PERIOD_MS, resolve_update_id
from dns_node.service.reports.answer import Done, Refused
from dns_node.service.requests.request import Edits, Undo, Update, actor_of
from dns_node.wire.codes import (
    FORMERR,
    NOERROR,
    NOTZONE,
    NXDOMAIN,
    NXRRSET,
    REFUSED,
    UPDATE,
    YXDOMAIN,
    YXRRSET,
)
from dns_node.wire.messages import BULK_LIMITS, Message, Question, Record, compose, parse
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import SOA, TXT, A
from tests.interfaces.fake_node import ME, NOW_MS, FakeNode, ask, session_at
from tests.interfaces.held_log import HeldLog
from tests.interfaces.http.conftest import Client
from tests.interfaces.programs import Program, rrset
from tests.resolver.signed_zone import UnsignedZone
from tests.worlds import WORLD


@pytest.fixture
def node(tmp_path):
    made = FakeNode(tmp_path)
    change = Add(parse_name("www.example.com"), A, 60, (bytes(4),))
    asyncio.run(made.store.change(ME, Edits((change,))))
    yield made
    made.close()


def send(node, octets, actor=ME):
    """Return the rcode for an update."""
    return asyncio.run(update(node.store, actor, octets, parse(octets, BULK_LIMITS), "node")).rcode


def values(node, name, rrtype):
    with node.store.snapshot() as snapshot:
        found = snapshot.enclosing_zone(parse_name(name))
        return snapshot.node(found[1].zone_id, parse_name(name)).get(rrtype)


def test_an_update_is_made_once_even_if_its_signature_comes_from_a_fast_clock(node, monkeypatch):
    message = dns.update.UpdateMessage("example.com")
    message.absent("www", "TXT")
    message.add("www", 60, "TXT", "x")
    octets = message.to_wire()
    start_ms = node.store.now_ms() // UPDATE_PERIOD_MS * UPDATE_PERIOD_MS + UPDATE_PERIOD_MS - 1
    monkeypatch.setattr(node.replica.progress, "now_ms", lambda: start_ms)
    assert send(node, octets) == NOERROR
    monkeypatch.setattr(node.replica.progress, "now_ms", lambda: start_ms + UPDATE_PERIOD_MS + 2)
    assert send(node, octets) == NOERROR
    assert values(node, "www.example.com", TXT)


@pytest.mark.parametrize("is_same_node", [True, False])
def test_a_node_that_is_behind_gets_only_its_own_outcome_again(node, is_same_node):
    message = dns.update.UpdateMessage("example.com")
    message.add("www", 60, "TXT", "x")
    period, revision = (
        node.store.now_ms() // UPDATE_PERIOD_MS,
        node.store.shared_snapshot().revision(),
    )
    late = Update(parse_name("example.com"), message.to_wire(), "", period, revision)
    assert send(node, late.octets) == change(node, ("delete", "www", "TXT")) == NOERROR
    receiver = node.replica.node if is_same_node else "other"
    found = resolve_update_id(node.store.shared_snapshot(), ME, late, receiver)
    assert isinstance(found, Applied) == is_same_node


def claim(name):
    """Return an update that wants *name* to be new, as DHCP servers send it."""
    message = dns.update.UpdateMessage("example.com")
    message.absent(name)
    message.add(name, 60, "A", "192.0.2.9")
    return parse(message.to_wire(), BULK_LIMITS)


def test_who_claims_a_name_does_not_mind_changes_of_others_but_of_that_name(node):
    with node.store.snapshot() as snapshot:
        first, second, same = (read_update(snapshot, claim(name)) for name in ("a", "b", "a"))
    answers = [asyncio.run(node.store.change(ME, each)) for each in (first, second, same)]
    assert [type(answer) for answer in answers] == [Done, Done, Refused]


def change(node, *lines, zone="example.com", actor=ME):
    """Return the rcode for an update; each of *lines* is a method of the message and its values."""
    message = dns.update.UpdateMessage(zone)
    for method, *arguments in lines:
        getattr(message, method)(*arguments)
    return send(node, message.to_wire(), actor)


def shown(node, name, zone="example.com"):
    """Return the records at *name* in *zone* as a zone file has them, but for the SOA."""
    with node.store.snapshot() as snapshot:
        found = snapshot.node(snapshot.zone(parse_name(zone)).zone_id, parse_name(name)) or {}
    rrsets = (each for each in found.values() if each.rrtype != SOA)
    return sorted(line for each in rrsets for line in rrset_lines(parse_name(name), each))


def account(node, *rules):
    made = asyncio.run(
        make_account(node.store, ME, "client", rules, bytes(SECRET_OCTETS), rng=WORLD.rng)
    )
    assert isinstance(made, NewAccount)
    with node.store.snapshot() as snapshot:
        return actor_of("client", snapshot.account("client"), "dns", "127.0.0.1")


@pytest.fixture
def parent(node):
    """The node, with a delegation to a zone that it has too."""
    lines = ("add", "sub", 60, "NS", "ns.sub"), ("add", "ns.sub", 60, "A", "192.0.2.1")
    assert change(node, *lines) == NOERROR
    apex = parse_name("sub.example.com")
    nodes = UnsignedZone("sub.example.com.").nodes
    rows = tuple((owner, rrset) for owner, node in nodes.items() for rrset in node.values())
    load = Import(SourceKey("0", "/file", apex), "new", rows, (), b"")
    assert isinstance(asyncio.run(node.store.change(ME, Edits((load,)))), Done)
    return node


def version(node, zone):
    with node.store.snapshot() as snapshot:
        return snapshot.zone(parse_name(zone))


def test_rfc2136_3_4_2_3_a_zone_that_a_name_has_made_stays_without_its_last_name(node):
    assert change(node, ("delete", "www")) == NOERROR
    assert change(node, ("add", "pc", 60, "A", "192.0.2.2")) == NOERROR
    assert ask(session_at(node), "REMOVE: pc.example.com A").exit_status == 0
    assert version(node, "example.com") is not None


def test_rfc2136_3_4_1_3_the_zone_section_decides_below_a_delegation(parent):
    child = version(parent, "sub.example.com")
    assert (
        change(
            parent,
            ("present", "ns.sub", "A", "192.0.2.1"),
            ("replace", "sub", 60, "NS", "b.sub"),
            ("delete", "ns.sub"),
            ("add", "b.sub", 60, "A", "192.0.2.2"),
        )
        == NOERROR
    )
    assert shown(parent, "sub.example.com") == ["sub.example.com. 60 IN NS b.sub.example.com."]
    assert shown(parent, "b.sub.example.com") and not shown(parent, "ns.sub.example.com")
    assert version(parent, "sub.example.com") == child


def test_http_changes_a_delegation_in_the_zone_that_is_named(parent):
    child, client = version(parent, "sub.example.com"), Client(parent, "allow all")
    where = {"zone": "example.com", "name": "sub.example.com", "type": "NS"}
    body = {
        "changes": [{"do": "replace", **where, "records": ["b.example.net."]}],
        "preconditions": [{"if": "records", **where, "records": ["ns.sub.example.com."]}],
    }
    assert [client.ask("POST", "/v1/changes", body)[0] for _ in range(2)] == [200, 409]
    assert shown(parent, "sub.example.com") == ["sub.example.com. 60 IN NS b.example.net."]
    assert version(parent, "sub.example.com") == child


def test_a_zone_stays_for_clients_of_the_powerdns_api_too(node):
    Program(node, "allow all").patch("example.com.", rrset("www.example.com.", "A"))
    assert not shown(node, "www.example.com")


def test_a_ds_record_is_no_part_of_the_zone_below(parent):
    add = "add", "sub.example.com.", 60, "DS", f"1 13 2 {'00' * 32}"
    before = version(parent, "sub.example.com"), version(parent, "example.com")
    assert change(parent, add, zone="sub.example.com") == NOERROR
    assert (version(parent, "sub.example.com"), version(parent, "example.com")) == before
    assert change(parent, add) == NOERROR
    assert len(shown(parent, "sub.example.com")) == 2


@pytest.mark.parametrize(
    ("rule", "rcode"),
    [
        ("allow update on example.com types NS, A", NOERROR),
        ("allow update on example.com types A", REFUSED),
        ("allow update, apex on sub.example.com", REFUSED),
    ],
)
def test_a_delegation_needs_rights_in_the_parent(parent, rule, rcode):
    child = version(parent, "sub.example.com")
    lines = ("delete", "sub"), ("delete", "ns.sub")
    assert change(parent, *lines, actor=account(parent, rule)) == rcode
    assert bool(shown(parent, "sub.example.com")) == (rcode == REFUSED)
    assert version(parent, "sub.example.com") == child


def test_the_console_changes_a_delegation_with_the_line_that_it_suggests(parent):
    console = session_at(parent)
    hint = next(
        line for line in ask(console, "REPLACE: sub.example.com NS b.example.net").lines
        if "zone=" in line
    )  # fmt: skip
    assert shown(parent, "sub.example.com") == ["sub.example.com. 60 IN NS ns.sub.example.com."]
    reply = ask(console, hint[hint.index("REPLACE") :])
    assert shown(parent, "sub.example.com") == ["sub.example.com. 60 IN NS b.example.net."]
    assert not any("warning" in line for line in reply.lines)


@pytest.mark.parametrize(
    "line",
    [
        "REPLACE: zone=example.com sub.example.com CNAME example.net",
        "ADD: zone=example.org www.example.org A 192.0.2.1",
        "ADD: zone=sub.example.com www.example.com A 192.0.2.1",
        f"ADD: zone=sub.example.com sub.example.com DS 1 13 2 {'00' * 32}",
        "REMOVE: zone=example.com example.com NS",
        "REMOVE: zone=example.com example.com SOA",
    ],
)
def test_naming_the_zone_skips_no_check(parent, line):
    with parent.store.snapshot() as snapshot:
        before = snapshot.revision()
    reply = ask(session_at(parent), line)
    assert reply.exit_status == 1 and any(each.startswith("REFUSED") for each in reply.lines)
    with parent.store.snapshot() as snapshot:
        assert snapshot.revision() == before


def test_rfc6672_5_2_a_second_dname_replaces_the_first(node):
    for target in ("one.test.", "two.test."):
        assert change(node, ("add", "d", 60, "DNAME", target)) == NOERROR
    assert shown(node, "d.example.com") == ["d.example.com. 60 IN DNAME two.test."]


def test_rfc2136_3_4_2_2_services_of_one_address_and_protocol_are_replaced(node):
    for data in ("192.0.2.1 6 25", "192.0.2.1 17 53", "192.0.2.1 6 80"):
        assert change(node, ("add", "w", 60, "WKS", data)) == NOERROR
    assert [line.split()[-1] for line in shown(node, "w.example.com")] == ["53", "80"]


def test_most_of_a_zone_is_deleted_and_undo_brings_it_back(node):
    names = [f"h{n}" for n in range(120)]
    assert change(node, *(("add", name, 60, "A", "192.0.2.1") for name in names)) == NOERROR
    full = version(node, "example.com").records
    assert change(node, *(("delete", name) for name in names)) == NOERROR
    assert version(node, "example.com").records == full - len(names)
    with node.store.snapshot() as snapshot:
        revision = snapshot.revision()
    asyncio.run(node.store.change(ME, Undo(revision)))
    assert version(node, "example.com").records == full


def test_rfc2136_3_6_a_serial_that_the_client_sets_is_not_raised(node, monkeypatch):
    serial = version(node, "example.com").serial + 5
    monkeypatch.setattr(node.replica.progress, "now_ms", lambda: NOW_MS + 30 * 86_400_000)
    assert change(node, ("add", "@", 60, "SOA", f"ns h {serial} 1 2 3 4")) == NOERROR
    assert version(node, "example.com").serial == serial


def test_rfc2136_3_2_prerequisites_are_judged_in_their_order_and_before_the_changes(node):
    outside = ("absent", "other.test."), ("add", "other.test.", 60, "A", "192.0.2.1")
    for line in outside:
        assert change(node, ("absent", "www"), line) == YXDOMAIN
        assert change(node, line) == NOTZONE


@pytest.mark.parametrize(("rrclass", "rcode"), [(1, NOERROR), (254, FORMERR)])
def test_a_ttl_with_the_highest_bit_is_zero_only_for_a_new_record(node, rrclass, rcode):
    record = Record(parse_name("www.example.com"), A, rrclass, 1 << 31, bytes(4))
    question = Question(parse_name("example.com"), SOA, 1)
    assert send(node, compose(Message(1, UPDATE, 0, 0, question, (), (record,)))) == rcode
    assert values(node, "www.example.com", A).ttl_s == (0 if rcode == NOERROR else 60)


def test_rfc4343_letter_case_is_kept_and_not_compared(node):
    name = "_ipp._tcp.example.com"
    assert change(node, ("add", "_IPP._tcp", 60, "PTR", "Office.Test.")) == NOERROR
    assert shown(node, name) == ["_IPP._tcp.example.com. 60 IN PTR Office.Test."]
    assert change(node, ("add", "_Ipp._tcp", 60, "PTR", "OFFICE.test.")) == NOERROR
    assert shown(node, name) == ["_Ipp._tcp.example.com. 60 IN PTR OFFICE.test."]
    record = "_ipp._TCP", "PTR", "office.TEST."
    assert change(node, ("present", *record), ("delete", *record)) == NOERROR
    assert not shown(node, name)


def test_rfc2136_3_7_updates_at_the_same_time_are_made_one_after_the_other(node):
    log, running = HeldLog(node), []
    for n in range(40):
        message = dns.update.UpdateMessage("example.com")
        message.present("www", "A")
        message.replace("www", 60, "A", f"192.0.2.{n}")
        message.replace("pc", 60, "A", f"192.0.2.{n}")
        octets = message.to_wire()
        made = update(node.store, ME, octets, parse(octets, BULK_LIMITS), "node")
        running.append(ensureDeferred(made))
    log.finish()
    assert {each.result.rcode for each in running} == {NOERROR}
    assert values(node, "pc.example.com", A) == values(node, "www.example.com", A)


def test_replacements_of_records_that_are_not_there_yet_do_not_add_up(node):
    messages = [dns.update.UpdateMessage("example.com") for _ in range(2)]
    for n, message in enumerate(messages):
        message.replace("pc", 60, "A", f"192.0.2.{n}")
    with node.store.snapshot() as snapshot:
        edits = [read_update(snapshot, parse(each.to_wire(), BULK_LIMITS)) for each in messages]
    for each in edits:
        asyncio.run(node.store.change(ME, each))
    assert len(shown(node, "pc.example.com")) == 1


@pytest.mark.parametrize(("prerequisite", "rcode"), [
    (("present", "www"), NOERROR), (("present", "new"), NXDOMAIN),
    (("absent", "new"), NOERROR), (("absent", "www"), YXDOMAIN),
    (("present", "www", "A"), NOERROR), (("present", "www", "TXT"), NXRRSET),
    (("absent", "www", "TXT"), NOERROR), (("absent", "www", "A"), YXRRSET),
    (("present", "www", "A", "0.0.0.0"), NOERROR), (("present", "www", "A", "192.0.2.1"), NXRRSET),
])  # fmt: skip
def test_rfc2136_3_2_an_update_is_made_only_if_its_prerequisite_holds(node, prerequisite, rcode):
    assert change(node, prerequisite, ("add", "pc", 60, "TXT", "x")) == rcode
    assert bool(shown(node, "pc.example.com")) == (rcode == NOERROR)


@pytest.mark.parametrize(("section", "rrclass", "ttl_s"), [
    ("prerequisite", "CH", 0), ("prerequisite", "ANY", 0), ("prerequisite", "IN", 60),
    ("update", "CH", 60), ("update", "ANY", 0), ("update", "NONE", 60),
])  # fmt: skip
def test_rfc2136_data_with_the_wrong_class_or_ttl_is_a_format_error(node, section, rrclass, ttl_s):
    message = dns.update.UpdateMessage("example.com")
    record = dns.rrset.from_text("www.example.com.", ttl_s, rrclass, "TXT", "x")
    getattr(message, section).append(record)
    assert send(node, message.to_wire()) == FORMERR


def test_rfc2136_3_4_2_4_only_the_last_name_server_survives_its_deletion(node):
    assert ask(session_at(node), "REPLACE: example.com 60 NS a.example.").exit_status == 0
    assert change(node, ("add", "@", 60, "NS", "b.example.")) == NOERROR
    for server in ("a.example.", "b.example."):
        assert change(node, ("delete", "@", "NS", server)) == NOERROR
        assert shown(node, "example.com") == ["example.com. 60 IN NS b.example."]


@pytest.mark.parametrize(("lines", "rival"), [
    ([("absent", "pc"), ("add", "pc", 60, "HINFO", "a b")], ("add", "pc", 60, "HINFO", "c d")),
    ([("present", "old"), ("add", "pc", 60, "TXT", "x")], ("delete", "old")),
])  # fmt: skip
def test_a_prerequisite_on_a_name_also_covers_rare_types(node, lines, rival):
    assert change(node, ("add", "old", 60, "HINFO", "a b")) == NOERROR
    message = dns.update.UpdateMessage("example.com")
    for method, *arguments in lines:
        getattr(message, method)(*arguments)
    edits = read_update(node.store.shared_snapshot(), parse(message.to_wire(), BULK_LIMITS))
    assert change(node, rival) == NOERROR
    assert isinstance(asyncio.run(node.store.change(ME, edits)), Refused)


def test_rfc2136_3_4_2_2_an_address_beside_a_cname_is_ignored(node):
    assert change(node, ("add", "pc", 60, "CNAME", "www")) == NOERROR
    assert change(node, ("add", "pc", 60, "A", "192.0.2.2")) == NOERROR
    assert values(node, "pc.example.com", A) is None
