"""A zone is delegated, and takes the records that it hides, in one change."""

import asyncio

import dns.update
import pytest

from dns_node.cluster.operations.zone_files import Import, hand_over
from dns_node.cluster.operations.zones import DropZone
from dns_node.dns.zone.owner import RELEASED, Panel, Secondary, compose_owner
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.features.delegations.moving import MOVED_MAX
from dns_node.service.reports.answer import Done
from dns_node.service.requests.request import Actor, Edits, Update
from dns_node.wire.codes import NOTZONE
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import A
from tests.features.delegations.conftest import CHILD, PARENT, SERVER, VIEWS
from tests.interfaces.fake_node import ME
from tests.interfaces.http.conftest import Client

DELEGATE, PATH = f"DELEGATE {CHILD}", f"/v1/zones/{CHILD}/delegation"
FILE = "$TTL 60\n@ SOA ns h 1 1 1 1 1\n@ NS ns\nns A 192.0.2.54\n"


def create(node, query="", **more):
    """Create the child over HTTP; return the status and the reply."""
    return Client(node, "allow all").ask("POST", f"/v1/zones{query}", {"name": CHILD, **more})


def hand_to(node, zone, owner):
    """Make *zone* a copy that *owner* manages."""
    rows = tuple((name, each) for name, at in node.nodes(zone).items() for each in at.values())
    source = SourceKey("", compose_owner(owner), parse_name(zone))
    asyncio.run(node.apply(Import(source, "copy", rows, (), b"")))


@pytest.mark.parametrize("is_signed", [False, True])
@pytest.mark.parametrize("is_over_http", [False, True])
def test_everything_below_the_cut_moves_in_one_change_that_undo_reverses(
    node, is_signed, is_over_http
):
    client = Client(node, "allow all")
    disabled = {"name": f"old.{CHILD}", "type": "A", "records": [], "disabled": ["192.0.2.9"]}
    assert client.ask("POST", "/v1/changes", {"changes": [{"do": "replace", **disabled}]})[0] == 200
    node.do(
        VIEWS % "",
        f"ADD: {CHILD} MX 10 Www.{CHILD}.",
        f"COMMENT db.{CHILD} A the database",
        f"ADD: view=lan secret.{CHILD} A 10.0.0.1",
        f"HIDE db.{CHILD} view=lan",
        f"POOL www.{CHILD} 192.0.2.11 192.0.2.12",
        f"ADD: away.{CHILD} NS ns.away.{CHILD}.",
        f"ADD: zone={PARENT} ns.away.{CHILD} A 192.0.2.99",
        f"ADD: lab2.{PARENT} A 192.0.2.8",
        *[f"DNSSEC {PARENT} on"] * is_signed,
    )
    before, revision = node.contents(), node.revision()
    preview = node.do(f"{DELEGATE} dry-run")
    assert not any(line.startswith("warning") for line in preview), preview
    if is_over_http:
        status, reply = client.ask("POST", "/v1/zones", {"name": CHILD, "delegate": True})
        assert status == 200, reply
        notes = reply["notes"]
    else:
        notes = node.do(DELEGATE)
    assert node.revision() == revision + 1
    assert not any(line.startswith("warning") for line in notes), notes
    assert node.below() == ({"@ NS", "@ DS"} if is_signed else {"@ NS"})
    assert node.records(PARENT, CHILD, "NS") == node.records(CHILD, CHILD, "NS") == [SERVER]
    keys, records = node.contents()
    apex = parse_name(CHILD)
    for (_, *place), rrset in before[1].items():
        if place[1].endswith(apex) and rrset.rrtype != 47:  # NSEC
            assert records[apex, *place] == rrset
    assert {at[1] for at in records if at[0] != apex} == {""}
    assert client.ask("GET", f"/v1/rrsets/db.{CHILD}/A")[1]["comment"] == "the database"
    old = client.ask("GET", f"/v1/rrsets/old.{CHILD}/A?disabled=true")[1]
    assert old["disabled"] == ["192.0.2.9"] and len(keys) == len(before[0]) + 1
    node.do(DELEGATE)
    assert node.revision() == revision + 1
    assert client.ask("GET", "/v1/history")[1]["revisions"][0]["undoable"]
    node.do(f"UNDO {revision + 1}")
    assert node.contents() == before


def test_a_program_that_does_not_ask_leaves_the_parent_alone(node):
    before = node.nodes(PARENT)
    assert create(node)[0] == 409, "the empty zone would hide the parent's records"
    assert create(node, "?force=true")[0] == 200
    node.do(f"DNSSEC {CHILD} on")
    node.wait(86_400)
    node.do(f"DROP {CHILD}")
    assert node.nodes(PARENT) == before


def test_the_offer_counts_the_hidden_records_and_a_dry_run_changes_nothing(node):
    found = Client(node, "allow all").ask("GET", PATH)[1]
    assert (found["parent"], found["hidden"], found["managed"]) == (f"{PARENT}.", 1, False)
    before = node.contents()
    node.do(f"{DELEGATE} dry-run")
    assert node.contents() == before


def test_load_offers_the_delegation(node, tmp_path):
    Client(node, "allow all")  # It gives the node a loader.
    (tmp_path / "zone").write_text(f"$ORIGIN {CHILD}.\n{FILE}")
    assert any(line.endswith(f"{DELEGATE}.") for line in node.do(f"LOAD {tmp_path}/zone"))
    node.do(DELEGATE)
    assert node.below() == {"@ NS", "ns. A"}


@pytest.mark.parametrize("names", [0, pytest.param(6000, marks=pytest.mark.long)])
def test_a_zone_from_a_file_gets_glue(node, names):
    file = FILE + "".join(f"h{n} A 192.0.2.1\n" for n in range(names))
    status, reply = create(node, file=file, delegate=True)
    assert status == 200, reply
    assert node.below() == {"@ NS", "ns. A"}
    assert node.records(CHILD, f"db.{CHILD}", "A") == ["192.0.2.7"]


def test_the_address_of_a_name_server_moves_and_stays_as_glue(node):
    node.do(f"ADD: ns9.{CHILD} A 192.0.2.59", f"ADD: {PARENT} NS ns9.{CHILD}.")
    assert create(node, delegate=True, name_servers=[f"db.{CHILD}"])[0] == 200
    assert node.below() == {"@ NS", "db. A", "ns9. A"} <= node.below(CHILD)
    node.do(f"DROP {CHILD}")
    assert node.below() == {"ns9. A"}


def test_a_name_server_without_an_address_is_refused_and_no_zone_is_made(node):
    before = node.contents()
    assert create(node, delegate=True, name_servers=[f"nobody.{CHILD}"])[0] == 409
    assert node.contents() == before


def test_a_new_address_of_a_name_server_raises_an_alarm_about_the_glue(node):
    create(node, file=FILE, delegate=True)
    node.wait()
    node.do(f"ADD: ns.{CHILD} A 192.0.2.99")
    node.wait()
    assert list(node.alarms.by_subject()) == [f"delegation {CHILD}."]


@pytest.mark.parametrize("record", [f"{CHILD} NS ns.example.net.", f"ns.{CHILD} AAAA 2001:db8::1"])
def test_the_reply_to_an_edit_that_outdates_the_delegation_names_the_command(node, record):
    def is_named(line):
        return DELEGATE in " ".join(node.do(line))

    create(node, file=FILE, delegate=True)
    assert is_named(f"ADD: {record} dry-run") and is_named(f"ADD: {record}")
    assert not is_named(f"ADD: www.{CHILD} A 192.0.2.1")
    assert not is_named(f"REMOVE: {record}")
    node.do(f"{DELEGATE} manual")
    assert not is_named(f"ADD: {record}")


def test_new_name_servers_raise_an_alarm_until_the_command_is_repeated(node):
    create(node, file=FILE, delegate=True)
    node.do(
        f"ADD: ns2.{CHILD} AAAA 2001:db8::53",
        f"REPLACE: {CHILD} NS ns2.{CHILD}.",
        f"REMOVE: ns.{CHILD} A",
    )
    node.wait()
    assert list(node.alarms.by_subject()) == [f"delegation {CHILD}."]
    node.do(DELEGATE)
    node.wait()
    assert node.below() == {"@ NS", "ns2. AAAA"} and "ns. A" not in node.below(CHILD)
    assert not node.alarms.by_subject()


def test_no_record_of_the_child_is_overwritten_and_none_of_the_parent_is_lost(node):
    node.do(f"ADD: www.{CHILD} A 192.0.2.1", f"ADD: db.{CHILD} TXT moves")
    node.do(f"COMMENT db.{CHILD} A stays")
    file = f"{FILE}db A 192.0.2.8\nwww CNAME db\n"
    assert create(node, file=file, delegate=True)[0] == 409
    notes = create(node, "?force=true", file=file, delegate=True)[1]["notes"]
    assert any(line.startswith("warning") for line in notes)
    assert node.below() == {"@ NS", "ns. A", "db. A", "www. A"}
    assert node.records(CHILD, f"db.{CHILD}", "A") == ["192.0.2.8"]
    assert "db. TXT" in node.below(CHILD)
    assert "stays" in node.do(f"SHOW db.{CHILD} zone={PARENT}")[0]


def test_a_delegation_to_other_servers_is_replaced_only_with_force(node):
    node.do(f"ADD: {CHILD} NS ns.example.net. force")
    assert node.refuses(DELEGATE)
    node.do(f"{DELEGATE} force")
    assert node.records(PARENT, CHILD, "NS") == [SERVER]


@pytest.mark.parametrize("line", [
    f"DELEGATE {PARENT}", "DELEGATE .", "DELEGATE", "DELEGATE a..b", f"{DELEGATE} now",
    f"DELEGATE alias.{PARENT}", f"DELEGATE x.away.{PARENT}", f"DELEGATE x.moved.{PARENT}",
])  # fmt: skip
def test_what_can_not_be_delegated_is_refused(node, line):
    node.do(
        f"ADD: alias.{PARENT} CNAME example.net.",
        f"ADD: away.{PARENT} NS ns.example.net.",
        f"ADD: moved.{PARENT} DNAME example.net.",
    )
    assert node.refuses(f"{line} force")


@pytest.mark.parametrize("private", [CHILD, PARENT])
def test_nothing_passes_between_a_private_and_a_public_zone(node, private):
    if private == PARENT:
        assert create(node, "?force=true")[0] == 200  # A later one would be private too.
        node.do(f"REPLACE: {CHILD} NS {SERVER}")
    node.do(VIEWS % f'"{private}"' + " force")
    assert node.refuses(f"{DELEGATE} force")
    assert create(node, delegate=True)[0] == 409
    node.do(VIEWS % f'"{PARENT}", "{CHILD}"', DELEGATE)


@pytest.mark.parametrize("owner", [Secondary(), Panel("panel", "host")])
def test_a_parent_that_is_managed_elsewhere_is_not_changed(node, owner):
    hand_to(node, PARENT, owner)
    assert node.refuses(f"{DELEGATE} force")


def test_a_secondary_zone_is_delegated_without_taking_records_and_stays_so(node):
    assert create(node, "?force=true", file=FILE)[0] == 200
    hand_to(node, CHILD, Secondary())
    node.do(DELEGATE)
    apex = parse_name(CHILD)
    unlisting = Edits((hand_over(apex, RELEASED), DropZone(apex)))
    assert isinstance(asyncio.run(node.store.change(ME, unlisting)), Done)
    assert node.below() == {"@ NS", "ns. A", "db. A"}


def test_a_file_that_replaces_the_parent_raises_an_alarm(node):
    file = node.nodes(PARENT)
    node.load(PARENT, file)
    assert any(line.startswith("warning") for line in node.do(DELEGATE))
    node.load(PARENT, file)
    node.wait()
    assert list(node.alarms.by_subject()) == [f"delegation {CHILD}."]
    node.do(f"{DELEGATE} manual")
    node.wait()
    assert not node.alarms.by_subject()


@pytest.mark.long
def test_as_many_records_as_the_limit_move_and_no_more(node):
    rrsets = {A: RRset(A, 60, (bytes(4),))}
    many = {parse_name(f"h{n}.{CHILD}"): rrsets for n in range(MOVED_MAX)}
    node.load(PARENT, node.nodes(PARENT) | many)
    assert node.refuses(DELEGATE)
    node.do(f"REMOVE: db.{CHILD} A")
    before = node.contents()
    node.do(DELEGATE)
    node.do(f"UNDO {node.revision()}")
    assert node.contents() == before


def test_a_zone_in_between_takes_over_the_managed_delegation(node):
    node.do(f"DELEGATE x.{CHILD}", DELEGATE, f"DROP x.{CHILD}")
    assert node.below(CHILD) == {"@ SOA", "@ NS", "db. A"}


ON_CHILD = f"allow read, create, apex, update, drop on {CHILD}"


@pytest.mark.parametrize("rules", [
    (ON_CHILD,),
    (ON_CHILD, f"allow read on {PARENT}"),
    (ON_CHILD, f"allow update on {PARENT}"),
    (ON_CHILD, f"allow read on {PARENT}", f"allow update on {PARENT} types NS, DS"),
    (f"allow read, update on {PARENT}", f"allow read, apex, update on {CHILD}"),
])  # fmt: skip
def test_it_needs_rights_in_both_zones(node, rules):
    client, before = Client(node, *rules), node.contents()
    assert client.ask("PUT", PATH, {})[0] == 403
    assert client.ask("POST", "/v1/zones", {"name": CHILD, "delegate": True})[0] == 403
    assert node.contents() == before


def test_rights_in_both_zones_are_enough_also_for_undo(node):
    client = Client(node, ON_CHILD, f"allow read, update on {PARENT}")
    before, (status, reply) = node.contents(), client.ask("PUT", PATH, {})
    assert status == 200, reply
    assert client.ask("POST", f"/v1/history/{reply['revision']}/undo")[0] == 200
    assert node.contents() == before


def test_the_owner_of_the_child_alone_neither_sees_nor_changes_the_parent(node):
    node.do(DELEGATE)
    client = Client(node, ON_CHILD, "allow keys")
    assert client.ask("GET", PATH)[1]["parent"] is None
    assert client.ask("PUT", PATH, {"managed": False})[0] == 403
    note = {"do": "delete-key", "key": next(iter(node.contents()[0]))}
    assert client.ask("POST", "/v1/changes", {"changes": [note]})[0] == 403
    status, reply = client.ask("DELETE", f"/v1/zones/{CHILD}")
    assert status == 200 and any(line.startswith("warning") for line in reply["notes"])
    node.wait()
    assert node.below() == {"@ NS"} and node.alarms.by_subject()
    node.do(f"REMOVE: zone={PARENT} {CHILD} ANY")
    node.wait()
    assert not node.alarms.by_subject() and not node.contents()[0]


def test_drop_takes_the_delegation_along_and_undo_brings_it_back(node):
    create(node, file=FILE, delegate=True)
    node.do(f"DNSSEC {PARENT} on", f"DNSSEC {CHILD} on")
    node.wait(86_400)
    before = node.contents()
    assert node.below() == {"@ NS", "@ DS", "ns. A"}
    node.do(f"DROP {CHILD}")
    assert not node.below() and not node.contents()[0]
    node.do(f"UNDO {node.revision()}")
    assert node.contents() == before


@pytest.mark.parametrize(
    "line", [f"{DELEGATE} manual", f"REPLACE: zone={PARENT} {CHILD} NS ns.example.net."]
)
def test_drop_keeps_the_delegation_of_a_zone_that_has_moved_away(node, line):
    node.do(DELEGATE, line, f"DROP {CHILD}")
    node.wait()
    assert node.below() == {"@ NS"} and not node.alarms.by_subject()


def test_a_deleted_parent_leaves_no_managed_delegation(node):
    node.do(DELEGATE, f"DROP {PARENT}")
    assert not node.contents()[0]


def test_a_delegation_that_only_lacks_a_server_is_repaired_without_force(node):
    node.do(f"DELEGATE {CHILD}", f"ADD: zone={CHILD} {CHILD} NS ns.example.net")
    node.do(f"DELEGATE {CHILD}", f"REMOVE: zone={PARENT} {CHILD} NS ns.example.net")
    node.do(f"DELEGATE {CHILD}")
    assert set(node.records(PARENT, CHILD, "NS")) == {SERVER, "ns.example.net."}


@pytest.mark.parametrize(
    ("zone", "host", "rcode"), [(PARENT, "db", NOTZONE), (PARENT, "ns", 0), (CHILD, "db", 0)]
)
def test_an_update_of_the_parent_may_add_only_glue_below_the_delegation(node, zone, host, rcode):
    create(node, file=FILE, delegate=True)
    message = dns.update.UpdateMessage(zone)
    message.replace(f"{host}.{CHILD}.", 60, "A", "192.0.2.32")
    update = Update(parse_name(zone), message.to_wire(), "", 0)
    answer = asyncio.run(node.store.change(Actor("dns"), update))
    assert (0 if isinstance(answer, Done) else answer.rcode) == rcode
