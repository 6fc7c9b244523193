"""PTR records follow addresses. `tests/end_to_end/test_reverse.py` uses all interfaces."""

import asyncio
import json
from ipaddress import ip_address

import pytest

from dns_node.cluster.members.local_keys import write_keys
from dns_node.cluster.operations.records import Add, Remove
from dns_node.cluster.operations.zone_files import Import
from dns_node.dns.zone.apex import template
from dns_node.dns.zone.differences import hidden_types
from dns_node.dns.zone.owner import Secondary, compose_owner
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.features.reverse import hooks, plan
from dns_node.features.reverse.repair import ReverseRepair
from dns_node.service.reports.answer import Done
from dns_node.service.requests.request import Edits
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rdata import make_rrset
from dns_node.wire.rrtypes import NS, PTR, SOA, A
from tests.features.backups import places
from tests.interfaces.fake_node import ME
from tests.interfaces.http.conftest import Client
from tests.service.background import run_tasks
from tests.service.signed_node import SignedNode, are_done, compete

REVERSE = "2.0.192.in-addr.arpa"
ONE = f"1.{REVERSE}"
WWW, MAIL, APP = "www.example.com.", "mail.example.com.", "app.example.com."


class Node(SignedNode):
    """A node whose zone example.com has reverse records, and one address."""

    def create(self, *zones):
        for zone in zones:
            made = template(parse_name(zone), name_servers=["ns.example.net"])
            self.load(zone, {made.apex: {SOA: made.soa, NS: made.ns}}, "new")

    def pointers(self, zone=REVERSE):
        """Return the targets of the zone's PTR records, by the first label of their names."""
        return {
            name_text(owner).partition(".")[0]: " ".join(map(name_text, node[PTR].rdatas))
            for owner, node in self.nodes(zone).items()
            if PTR in node
        }

    def reasons(self, zone="example.com"):
        state = self.client.ask("GET", f"/v1/zones/{zone}/reverse-records")[1]
        return {each["name"]: each["code"] for each in state["first_missing"]}

    def revision(self):
        return self.store.shared_snapshot().revision()

    def views(self, **zones):
        views = [
            {"name": name, "networks": [f"10.{n}.0.0/16"], "zones": listed}
            for n, (name, listed) in enumerate(zones.items())
        ]
        reply = self.client.ask("PUT", "/v1/settings/views?force=true", {"value": views})
        assert reply[0] == 200, reply

    def repair(self):
        """Run the background task as a node does that has just started."""
        run_tasks(self, ReverseRepair(lambda: self.now_s, self))

    def is_hidden(self, view):
        snapshot = self.store.shared_snapshot()
        overlay = snapshot.zone(parse_name(REVERSE)).overlay(view)
        own = overlay and snapshot.node(overlay.zone_id, parse_name(ONE))
        return PTR in hidden_types(own or {})


@pytest.fixture
def node(tmp_path, monkeypatch):
    made = Node(tmp_path, monkeypatch, data_dir=str(tmp_path))
    made.client, made.folder = Client(made, "allow all"), tmp_path
    made.create("example.com", REVERSE)
    made.do(f"ADD: {WWW} 300 A 192.0.2.1", "REVERSE example.com on")
    yield made
    made.close()


def test_records_follow_in_the_same_revision_with_the_same_ttl(node):
    node.create("8.b.d.0.1.0.0.2.ip6.arpa")
    before = node.revision()
    node.do(f"REPLACE: {WWW} 60 A 192.0.2.2", f"ADD: {WWW} AAAA 2001:db8::5")
    assert node.revision() == before + 2
    assert (node.pointers(), node.pointers("8.b.d.0.1.0.0.2.ip6.arpa")) == ({"2": WWW}, {"5": WWW})
    node.do(f"REPLACE: {WWW} 90 A 192.0.2.2")
    assert node.nodes(REVERSE)[parse_name(f"2.{REVERSE}")][PTR].ttl_s == 90
    node.do("DROP example.com")
    assert node.pointers() == {}
    node.do(f"UNDO {node.revision()}")
    assert node.pointers() == {"2": WWW}


@pytest.mark.parametrize("quick_names", [0, 5000])
def test_the_first_name_keeps_an_address_and_then_hands_it_on(node, monkeypatch, quick_names):
    monkeypatch.setattr(plan, "QUICK_NAMES_MAX", quick_names)
    node.do(f"ADD: {MAIL} A 192.0.2.1", f"ADD: {APP} A 192.0.2.1")
    assert (node.pointers(), node.reasons()) == ({"1": WWW}, {MAIL: "taken", APP: "taken"})
    node.do(f"REMOVE: {WWW} A")
    assert node.pointers() == {"1": APP}
    node.do(f"UNDO {node.revision()}")
    assert node.pointers() == {"1": WWW}


@pytest.mark.parametrize("line", [f"ADD: {ONE} PTR {MAIL}", f"REPLACE: {ONE} PTR {WWW}"])
def test_a_record_that_somebody_sets_stays_until_it_is_removed(node, line):
    node.do(line, f"REMOVE: {WWW} A", f"ADD: {APP} A 192.0.2.1")
    assert node.pointers() == {"1": line.split()[-1]}
    assert node.reasons() == {APP: "set_by_somebody"}
    node.do(f"REMOVE: {ONE} PTR")
    assert node.pointers() == {"1": APP}


def test_removing_a_followed_record_changes_nothing_but_disabling_it_does(node):
    before = node.revision()
    assert WWW in node.do(f"REMOVE: {ONE} PTR")[-2]
    assert (node.revision(), node.pointers()) == (before, {"1": WWW})
    for name, rrtype, data in (ONE, "PTR", WWW), (APP, "A", "192.0.2.7"):
        edit = {"do": "replace", "name": name, "type": rrtype, "records": [], "disabled": [data]}
        assert node.client.ask("POST", "/v1/changes", {"changes": [edit]})[0] == 200
    assert node.pointers() == {}


def test_turning_off_removes_or_releases_only_followed_records(node):
    node.do(f"ADD: 9.{REVERSE} PTR {APP}", f"ADD: {APP} A 192.0.2.9", "REVERSE example.com off")
    assert node.pointers() == {"9": APP}
    node.do(f"UNDO {node.revision()}", "REVERSE example.com off keep", "REVERSE example.com on")
    node.do(f"REMOVE: {WWW} A")
    assert node.pointers() == {"1": WWW, "9": APP}


def test_some_addresses_get_no_record_and_the_reply_says_so(node):
    node.do("REVERSE example.com on 192.0.2.0/25 198.51.100.0/24", "ADD: sub.example.com NS a.net")
    expected = {
        "*.example.com.": ("192.0.2.2", "wildcard"),
        "ns.sub.example.com.": ("192.0.2.3", "other_zone"),
        APP: ("192.0.2.200", "other_network"),
        MAIL: ("198.51.100.1", "no_reverse_zone"),
    }
    for name, (address, _) in expected.items():
        lines = node.do(f"ADD: {name} A {address} force")
        assert any(line.startswith("no PTR") and address in line for line in lines)
    node.do(f"POOL {WWW} 192.0.2.1 192.0.2.4")
    assert node.reasons() == {WWW: "pool"} | {name: each[1] for name, each in expected.items()}
    assert node.pointers() == {}
    node.do("REMOVE: sub.example.com NS")
    assert node.pointers() == {"3": "ns.sub.example.com."}


def test_a_reverse_zone_that_comes_later_or_is_reloaded_gets_its_records(node):
    node.do(f"ADD: {APP} A 192.0.2.1", f"ADD: {MAIL} A 192.0.2.2")
    apex, two = parse_name(REVERSE), parse_name(f"2.{REVERSE}")
    file = {apex: node.nodes(REVERSE)[apex], two: {PTR: make_rrset(PTR, 60, [parse_name(APP)])}}
    node.load(REVERSE, file)
    assert node.pointers() == {"1": WWW, "2": APP}
    node.do(f"DROP {REVERSE}")
    node.load(REVERSE, {apex: file[apex]}, "merge")
    assert node.pointers() == {"1": APP, "2": MAIL}


def test_a_secondary_reverse_zone_is_left_alone(node):
    apex = parse_name(REVERSE)
    rows = tuple((apex, rrset) for rrset in node.nodes(REVERSE)[apex].values())
    copy = Import(SourceKey("", compose_owner(Secondary()), apex), "copy", rows, (), b"")
    assert isinstance(asyncio.run(node.store.change(ME, Edits((copy,)))), Done)
    node.do(f"ADD: {APP} A 192.0.2.2")
    assert (node.pointers(), set(node.reasons().values())) == ({}, {"secondary"})


def test_force_does_not_strip_a_reverse_zone_that_is_signed_elsewhere(node, tmp_path, monkeypatch):
    (tmp_path / "other").mkdir()
    other = Node(tmp_path / "other", monkeypatch)
    other.create(REVERSE)
    other.do(f"DNSSEC {REVERSE} on")
    node.do(f"DROP {REVERSE}")
    node.load(REVERSE, signed := other.nodes(REVERSE), "new")
    other.close()
    node.do(f"ADD: {APP} A 192.0.2.2 force")
    assert (node.nodes(REVERSE), node.reasons()[APP]) == (signed, "signed_elsewhere")


@pytest.mark.needs("ldns-verify-zone")
def test_signed_zones_stay_valid(node):
    node.do("DNSSEC example.com on", f"DNSSEC {REVERSE} on", f"REPLACE: {WWW} A 192.0.2.2")
    node.do(f"UNDO {node.revision()}", f"ADD: {APP} A 192.0.2.3", f"DROP {REVERSE}")
    dropped = node.revision()
    node.do(f"REPLACE: {APP} A 192.0.2.4", f"UNDO {dropped}")
    node.repair()
    assert node.pointers() == {"1": WWW, "4": APP}
    node.verify(REVERSE, ["ldns-verify-zone"])


def test_the_leader_signs_for_a_node_without_keys_or_raises_an_alarm(node):
    node.do(f"DNSSEC {REVERSE} on")
    keys, node.store.keys = node.store.keys, dict
    node.do(f"ADD: {APP} A 192.0.2.2")
    node.repair()
    assert node.reasons() == {APP: "pending"} and node.alarms.texts()
    node.store.keys = keys
    node.repair()
    assert node.pointers() == {"1": WWW, "2": APP} and not node.alarms.texts()


def test_the_leader_finishes_a_large_change(node, monkeypatch):
    monkeypatch.setattr(hooks, "STEPS_MAX", 2)
    addresses = tuple(bytes((192, 0, 2, n)) for n in range(2, 7))
    asyncio.run(node.store.change(ME, Edits((Add(parse_name(APP), A, 60, addresses),))))
    assert len(node.pointers()) == 3
    node.repair()
    assert len(node.pointers()) == 6
    node.do("REVERSE example.com off")
    assert len(node.pointers()) == 4
    node.repair()
    assert node.pointers() == {}


def test_a_running_task_notices_postponed_records(node, monkeypatch):
    monkeypatch.setattr(hooks, "STEPS_MAX", 1)
    node.do(f"ADD: {APP} A 192.0.2.2", f"ADD: {APP} A 192.0.2.3")
    run_tasks(node, repair := ReverseRepair(lambda: node.now_s, node))
    for switch, count in ("off", 0), ("on", 3):
        node.do(f"REVERSE example.com {switch}")
        run_tasks(node, repair)
        assert len(node.pointers()) == count


@pytest.mark.parametrize("is_signed", [False, True])
def test_a_zone_that_becomes_private_loses_all_records_at_once(node, monkeypatch, is_signed):
    node.do(*(f"ADD: {APP} A 192.0.2.{n}" for n in (2, 3)), *[f"DNSSEC {REVERSE} on"] * is_signed)
    monkeypatch.setattr(hooks, "STEPS_MAX", 1)
    node.views(office=["example.com"])
    assert node.pointers() == {}


@pytest.mark.parametrize("is_signed", [False, True])
def test_a_hidden_name_has_no_record_in_that_view_only(node, is_signed):
    node.views(guests=[], office=[])
    node.do(*[f"DNSSEC {REVERSE} on"] * is_signed, f"HIDE {WWW} view=guests")
    hidden = node.revision()
    assert node.is_hidden("guests") and not node.is_hidden("office")
    assert node.pointers() == {"1": WWW}
    tenant = Client(node, "allow read, update on example.com", name="tenant")
    assert tenant.ask("POST", f"/v1/history/{hidden}/undo")[0] == 200
    assert not node.is_hidden("guests")
    node.do(f"HIDE {WWW} A view=guests", f"REMOVE: {ONE} PTR view=guests")
    assert node.is_hidden("guests")
    node.do(f"HIDE {ONE} PTR view=office", f"ADD: {APP} A 192.0.2.1", f"REMOVE: {WWW} A")
    assert node.is_hidden("office") and not node.is_hidden("guests")


def test_hiding_follows_a_renamed_view_and_outlasts_off_keep(node):
    node.views(guests=[])
    node.do(f"HIDE {WWW} view=guests", "VIEW rename guests visitors")
    assert node.is_hidden("visitors") and not node.is_hidden("guests")
    node.do(f"REMOVE: {WWW} ANY view=visitors")
    assert not node.is_hidden("visitors")
    node.do(f"HIDE {WWW} view=visitors", "REVERSE example.com off keep")
    assert node.is_hidden("visitors")


def test_comments_neither_remove_nor_make_the_mark(node):
    node.do(f"COMMENT {ONE} PTR rack 4", f"ADD: 2.{REVERSE} PTR {WWW}", f"ADD: {WWW} A 192.0.2.2")
    node.do(f'COMMENT 2.{REVERSE} PTR "follows {WWW} (automatic)"')
    found = json.dumps(node.client.ask("GET", f"/v1/zones/{REVERSE}/rrsets?search=automatic")[1])
    assert found.count("(automatic)") == 1 and "rack 4" in found
    node.do(f"REMOVE: {WWW} A")
    assert node.pointers() == {"2": WWW}
    assert not list(node.store.shared_snapshot().values("powerdns "))


@pytest.mark.parametrize("is_undone", [False, True])
def test_adopt_takes_only_records_that_match(node, is_undone):
    for n, name in (2, APP), (3, MAIL), (4, APP), (4, MAIL), (200, APP):
        node.do(f"ADD: {n}.{REVERSE} PTR {name}", f"ADD: {APP} A 192.0.2.{n}")
    assert node.client.ask("GET", "/v1/zones/example.com/reverse-records")[1]["adoptable"] == 2
    node.do("REVERSE example.com on 192.0.2.0/25 adopt")
    node.do(*[f"UNDO {node.revision()}"] * is_undone, f"REMOVE: {APP} A")
    assert set(node.pointers()) == {"1", "3", "4", "200", *["2"] * is_undone}


@pytest.mark.parametrize(("line", "expected"), [
    (f"REPLACE: {WWW} A 192.0.2.2", {"2": WWW}), ("REVERSE example.com off", {}),
])  # fmt: skip
def test_rolling_a_reverse_zone_back_brings_no_stale_records(node, line, expected):
    before = node.revision()
    node.do(line, f"UNDO {REVERSE} {before}")
    assert node.pointers() == expected


def test_a_switch_among_many_is_a_small_change_of_the_released_setting(node):
    path, others = "/v1/settings/reverse_records", [{"zone": f"z{n}.test"} for n in range(4000)]
    assert node.client.ask("PUT", path, {"value": [{"zone": "Example.COM."}, *others]})[0] == 200
    node.do("REVERSE example.com off")
    off = node.revision()
    assert len(repr(node.replica.commands[-1])) < 5000
    shown = {s["name"]: s["value"] for s in node.client.ask("GET", "/v1/settings")[1]["settings"]}
    assert (node.pointers(), shown["reverse_records"]) == ({}, others)
    node.do("REVERSE z7.test off", f"UNDO {off}")
    assert node.pointers() == {"1": WWW}


def test_rfc2317_a_classless_zone_is_found_by_its_name_or_through_aliases(node):
    node.create("64-127.100.51.198.in-addr.arpa", child := f"shop.{REVERSE}")
    node.do(f"ADD: {APP} A 198.51.100.70", f"ADD: {MAIL} A 198.51.100.7")
    assert node.pointers("64-127.100.51.198.in-addr.arpa") == {"70": APP}
    node.do(f"ADD: {APP} A 192.0.2.1", f"ADD: {ONE} CNAME 1.{child}")
    assert (node.pointers(), node.pointers(child)) == ({}, {"1": WWW})
    node.do(f"REPLACE: {ONE} CNAME 1.example.com")
    assert node.pointers() == node.pointers(child) == node.pointers("example.com") == {}
    node.do(f"REMOVE: {ONE} CNAME")
    assert len(node.pointers()) == 1


def test_private_addresses_get_records_only_in_zones_with_no_other_clients(node):
    node.create("10.in-addr.arpa")
    node.views(office=["10.in-addr.arpa"], lab=[])
    for view, name, address in [
        ("office", APP, "192.0.2.2"), ("office", APP, "10.0.0.2"), ("lab", MAIL, "10.0.0.3"),
    ]:  # fmt: skip
        node.do(f"ADD: view={view} {name} A {address}")
    assert (node.pointers(), node.pointers("10.in-addr.arpa")) == ({"1": WWW}, {"2": APP})
    node.views(office=["10.in-addr.arpa", "example.com"], lab=[])
    assert (node.pointers(), node.pointers("10.in-addr.arpa")) == ({}, {"2": APP})
    node.views(office=["example.com"], lab=[])
    assert node.pointers("10.in-addr.arpa") == {}


def test_an_account_needs_no_right_to_the_reverse_zone_and_learns_no_names(node):
    node.create("example.org")
    node.do("REVERSE example.com on 192.0.2.0/28")
    node.do("REVERSE example.org on", "ADD: secret.example.org A 192.0.2.1")
    tenant = Client(node, "allow read, update on example.com", name="tenant")
    edit = {"do": "replace", "name": WWW, "type": "A", "records": ["192.0.2.2"]}
    status, reply = tenant.ask("POST", "/v1/changes", {"changes": [edit]})
    assert (status, node.pointers()) == (200, {"1": "secret.example.org.", "2": WWW})
    history = tenant.ask("GET", "/v1/history")[1]
    assert history["revisions"][0]["revision"] == reply["revision"]
    assert "secret" not in json.dumps([reply, history])
    assert tenant.ask("POST", f"/v1/history/{reply['revision']}/undo")[0] == 200
    assert node.pointers() == {"1": "secret.example.org."}
    edit = {"do": "replace", "name": ONE, "type": "PTR", "records": [WWW]}
    assert tenant.ask("POST", "/v1/changes", {"changes": [edit]})[0] == 403


@pytest.mark.parametrize(("more", "status"), [
    ("allow read", 403),
    (f"allow update on example.com, {REVERSE}", 403),
    (f"deny update on {REVERSE}; allow update", 403),
    ("allow update types PTR", 200),
])  # fmt: skip
def test_changing_the_setting_needs_the_right_to_all_ptr_records(node, more, status):
    node.do("REVERSE example.com off")
    off = node.revision()
    client = Client(node, *f"allow read, settings; {more}".split("; "), name="other")
    for request in [
        ("PUT", "/v1/zones/example.com/reverse-records", {"enabled": True}),
        ("PUT", "/v1/settings/reverse_records", {"value": [{"zone": "example.com"}]}),
        *[("POST", f"/v1/history/{off}/undo")] * (status == 403),
    ]:
        assert client.ask(*request)[0] == status
    assert node.pointers() == ({"1": WWW} if status == 200 else {})


def test_undo_spares_a_record_that_somebody_has_set_since(node):
    node.do(f"ADD: {APP} A 192.0.2.2")
    added = node.revision()
    node.do(f"REPLACE: 2.{REVERSE} PTR {MAIL}", f"UNDO {added}")
    assert node.pointers() == {"1": WWW, "2": MAIL}


def test_a_restored_backup_tells_followed_records_from_others(node, tmp_path_factory, monkeypatch):
    node.do(f"ADD: 2.{REVERSE} PTR {WWW}", f"ADD: {WWW} A 192.0.2.2")
    node.close()
    folder = tmp_path_factory.mktemp("restored")
    write_keys(node.folder, places.KEYS)
    places.restore(
        places.backup_of(node.folder, folder / "backup"), places.place(folder / "new"), None
    )
    restored = Node(folder / "new", monkeypatch)
    restored.do(f"REMOVE: {WWW} A")
    assert restored.pointers() == {"2": WWW}
    restored.close()


def test_a_dry_run_shows_the_records_and_changes_nothing(node):
    assert any(f"2.{REVERSE}" in line for line in node.do(f"ADD: {APP} A 192.0.2.2 dry-run"))
    assert node.pointers() == {"1": WWW}


@pytest.mark.parametrize("lost_locks", [0, 1])
def test_a_locked_change_does_not_hand_an_address_to_a_name_that_lost_it(
    node, monkeypatch, lost_locks
):
    node.create("example.org")
    node.do("REVERSE example.org on", "ADD: example.org A 192.0.2.1")
    rival = Remove(parse_name("example.org"), A, (ip_address("192.0.2.1").packed,))
    rivals = compete(
        node, monkeypatch, lambda _: not rivals, lambda _: rival, lost_locks=lost_locks
    )
    node.do("DROP example.com")
    assert are_done(rivals) and node.pointers() == {}


@pytest.mark.parametrize("line", [
    "REVERSE example.net on", f"REVERSE {REVERSE} on", "REVERSE example.com on 192.0.2.1/24",
    "REVERSE example.com maybe", "REVERSE 192.0.2.1 on",
    'SETTINGS reverse_records [{"zone": "a.example"}, {"zone": "A.example."}]',
])  # fmt: skip
def test_bad_input_changes_nothing(node, line):
    before = node.revision()
    assert node.say(line).exit_status == 1 and node.revision() == before
