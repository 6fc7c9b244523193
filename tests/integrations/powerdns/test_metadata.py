"""TSIG keys and metadata: what the API shows is what DNS clients may do."""

import asyncio
import json
from contextlib import closing
from itertools import count

import dns.update
import pytest

from dns_node.cluster.operations.key_values import PutKey
from dns_node.cluster.operations.needs import Need
from dns_node.cluster.operations.note_keys import zone_key
from dns_node.features.transfers.forwarded_updates import update
from dns_node.features.transfers.processes.clients import find_actor
from dns_node.service.requests.request import Edits
from dns_node.service.requests.zone_grants import with_zone_rules
from dns_node.wire.messages import parse
from dns_node.wire.names import parse_name
from tests.cluster.operations.keyrings import first_keyring
from tests.interfaces.fake_node import ME, FakeNode, ask, session_at
from tests.interfaces.programs import ZONES, Program

KEYS = "/api/v1/servers/localhost/tsigkeys"
A, B = "a.example", "b.example"
INSIDE, OUTSIDE, NETWORK = "192.0.2.7", "198.51.100.7", "192.0.2.0/24"
AXFR_FROM, AXFR_KEYS = "ALLOW-AXFR-FROM", "TSIG-ALLOW-AXFR"
UPDATE_FROM, UPDATE_KEYS = "ALLOW-DNSUPDATE-FROM", "TSIG-ALLOW-DNSUPDATE"
CLIENTS = [(key, address) for key in ("", "one", "two") for address in (INSIDE, OUTSIDE)]
ONE = {("one", INSIDE), ("one", OUTSIDE)}
NUMBERS = count()


class Panel(Program):
    def create(self, zone, **more):
        body = {"name": f"{zone}.", "kind": "Master", "nameservers": ["ns.example."], **more}
        return self.ask("POST", ZONES, body)[0]

    def add_key(self, name, **more):
        return self.ask("POST", KEYS, {"name": name, "algorithm": "hmac-sha256", **more})[0]

    def put(self, kind, *values, zone=A):
        return self.ask("PUT", f"{ZONES}/{zone}./metadata/{kind}", {"metadata": values})[0]

    def shown(self, zone=A):
        found = self.ask("GET", f"{ZONES}/{zone}./metadata")[1]
        return {each["kind"]: each["metadata"] for each in found if each["kind"] != "SOA-EDIT-API"}

    def say(self, line):
        reply = ask(session_at(self.node), line)
        assert reply.exit_status == 0, reply
        return "\n".join(reply.lines)

    def revision(self):
        return self.node.store.shared_snapshot().revision()

    def client(self, key, address):
        with self.node.store.snapshot() as snapshot:
            rules = json.loads(snapshot.setting("transfers.rules") or "[]")
            return find_actor(snapshot, parse_name(key) if key else None, address, rules)

    def transferring(self, zone=A):
        actors, need = {each: self.client(*each) for each in CLIENTS}, Need("transfer", zone)
        with self.node.store.snapshot() as snapshot:
            apex = parse_name(zone)
            return {c for c in CLIENTS if with_zone_rules(snapshot, actors[c], apex).may(need, 0)}

    def updating(self, zone=A):
        def is_applied(client):
            message = dns.update.UpdateMessage(zone)
            message.add(f"pc{next(NUMBERS)}", 60, "TXT", "x")
            octets, actor = message.to_wire(), self.client(*client)
            made = update(self.node.store, actor, octets, parse(octets), "node")
            return not asyncio.run(made).rcode

        return set(filter(is_applied, CLIENTS))


@pytest.fixture
def panel(tmp_path):
    with closing(FakeNode(tmp_path, data_dir=str(tmp_path))) as node:
        node.store.keys = lambda: first_keyring()[1]
        made = Panel(node, "allow all")
        assert {made.create(A), made.create(B), made.add_key("one"), made.add_key("Two.")} == {201}
        yield made


def test_a_transfer_needs_an_address_or_a_key(panel):
    assert not panel.transferring()
    assert panel.put(AXFR_FROM, f"{INSIDE}/32") == panel.put(AXFR_KEYS, "One.") == 200
    assert panel.shown() == {AXFR_FROM: [f"{INSIDE}/32"], AXFR_KEYS: ["One."]}
    assert panel.transferring() == ONE | {("", INSIDE)}
    assert not panel.transferring(B) and not panel.updating()
    revision = panel.revision()
    assert panel.put(AXFR_KEYS, "One.") == 200 and panel.revision() == revision
    panel.say(f"UNDO {revision}")
    assert (list(panel.shown()), panel.transferring()) == ([AXFR_FROM], {("", INSIDE)})


def test_master_key_ids_are_the_keys_that_may_transfer(panel):
    zone, target = "c.example", f"{ZONES}/c.example."
    assert panel.create(zone, master_tsig_key_ids=["none."]) == 422
    assert panel.create(zone, master_tsig_key_ids=["one."]) == 201
    assert panel.ask("GET", target)[1]["master_tsig_key_ids"] == ["one."]
    limited = Panel(panel.node, f"allow all on {zone}", name="limited")
    assert limited.ask("PUT", target, limited.ask("GET", f"{target}?rrsets=false")[1])[0] == 204
    assert limited.ask("PUT", target, {"master_tsig_key_ids": ["two."]})[0] == 403
    assert panel.transferring(zone) == ONE
    assert panel.ask("PUT", target, {"master_tsig_key_ids": []})[0] == 204
    assert not panel.transferring(zone)


def test_an_update_needs_an_address_and_a_listed_key(panel):
    panel.put(UPDATE_KEYS, "one")
    assert not panel.updating()
    panel.put(UPDATE_FROM, "0.0.0.0/0", f"!{OUTSIDE}")
    assert panel.updating() == {("one", INSIDE)}
    assert not panel.updating(B) and not panel.transferring()
    assert panel.ask("DELETE", f"{ZONES}/{A}./metadata/{UPDATE_KEYS}")[0] == 204
    assert panel.updating() == {("", INSIDE)}


def test_a_deleted_key_passes_its_rights_to_nobody(panel):
    assert panel.put(UPDATE_KEYS, "one") == panel.put(AXFR_KEYS, "one") == 200
    assert panel.ask("DELETE", f"{KEYS}/one.")[0] == 204
    assert panel.ask("GET", f"{KEYS}/one.")[0] == 404
    assert (panel.add_key("one"), panel.put(UPDATE_FROM, NETWORK)) == (201, 200)
    assert panel.shown() == {UPDATE_FROM: [NETWORK]}
    assert not panel.updating() and not panel.transferring()


def test_grants_go_with_their_zone_and_come_back_only_by_undo(panel):
    panel.put(AXFR_KEYS, "one")
    panel.say(f"DROP {A} force")
    panel.say(f"UNDO {panel.revision()}")
    assert panel.transferring() == ONE
    limited = Panel(panel.node, f"allow read, drop on {A}", name="limited")
    assert limited.ask("DELETE", f"{ZONES}/{A}.")[0] == 204
    assert panel.create(A) == 201
    assert not panel.shown() and not panel.transferring()


def test_a_delegation_hands_no_records_to_the_clients_of_the_child(panel):
    panel.say(f"ADD: db.lab.{A} A {INSIDE}")
    assert (panel.create(f"lab.{A}"), panel.put(AXFR_KEYS, "one", zone=f"lab.{A}")) == (201, 200)
    assert ask(session_at(panel.node), f"DELEGATE lab.{A}").exit_status
    panel.put(AXFR_KEYS, "one")
    panel.say(f"DELEGATE lab.{A}")


def test_the_history_names_the_zone_and_the_grant(panel):
    panel.put(AXFR_FROM, NETWORK)
    listed = panel.raw("GET", "/v1/history", authorization=f"Bearer {panel.token}")
    for text in (panel.say(f"HISTORY {panel.revision()}"), listed.octets.decode()):
        assert A in text and NETWORK in text


def test_rules_that_name_the_zone_are_shown_and_revoked(panel):
    panel.say(f"ACCOUNT set one allow transfer on {A}, {B}")
    panel.say(f'SETTINGS transfers.rules ["allow transfer on {A} from {INSIDE}, {OUTSIDE}"]')
    panel.say(f'SETTINGS transfers.notify ["{INSIDE}:53 on {A}"]')
    expected = {AXFR_FROM: [INSIDE, OUTSIDE], AXFR_KEYS: ["one"], "ALSO-NOTIFY": [INSIDE]}
    assert panel.shown() == expected
    assert panel.put(AXFR_KEYS) == panel.put(AXFR_FROM, INSIDE) == panel.put("ALSO-NOTIFY") == 200
    assert (panel.shown(), panel.transferring()) == ({AXFR_FROM: [INSIDE]}, {("", INSIDE)})
    assert panel.transferring(B) == ONE


def test_editing_the_metadata_of_a_rule_keeps_its_restrictions(panel):
    panel.say(f"ACCOUNT set one allow update on {A} types A")
    assert {panel.put(kind, *values) for kind, values in panel.shown().items()} == {200}
    assert panel.put(UPDATE_FROM, NETWORK) == panel.put(UPDATE_KEYS) == 422
    assert not panel.updating()
    panel.say(f"ACCOUNT set one allow update on {A}")
    assert panel.put(UPDATE_FROM, NETWORK) == 200
    assert panel.updating() == {("one", INSIDE)}
    assert panel.put(UPDATE_KEYS) == 200
    assert not panel.updating() and not panel.shown()


def test_no_key_is_shown_as_required_while_unsigned_updates_pass(panel):
    panel.put(UPDATE_FROM, NETWORK)
    panel.say(f"ACCOUNT set one allow update on {A} from {NETWORK}")
    assert (panel.shown(), panel.put(UPDATE_KEYS, "one")) == ({UPDATE_FROM: [NETWORK]}, 422)


def test_deny_rules_override_the_metadata(panel):
    assert panel.put(AXFR_KEYS, "one") == panel.put(AXFR_FROM, INSIDE) == 200
    panel.say("ACCOUNT set one deny transfer; allow notify")
    panel.say(f'SETTINGS transfers.rules ["deny transfer from {NETWORK}", "allow transfer on {B}"]')
    assert not panel.shown() and not panel.transferring()
    assert panel.put(AXFR_KEYS, "one") == panel.put(AXFR_FROM, INSIDE) == 422


@pytest.mark.parametrize("rule", [f"allow all on {A}", "allow read, update, transfer, settings"])
def test_a_limited_account_grants_nothing_and_reads_no_key(panel, rule):
    panel.put(AXFR_KEYS, "one")
    limited, revision = Panel(panel.node, rule, name="limited"), panel.revision()
    statuses = {limited.put(kind, INSIDE) for kind in (AXFR_FROM, UPDATE_FROM, "ALSO-NOTIFY")}
    statuses |= {limited.put(AXFR_KEYS), limited.put(UPDATE_KEYS, "none"), limited.add_key("x")}
    statuses |= {limited.ask(method, f"{KEYS}/one.", {})[0] for method in ("GET", "PUT", "DELETE")}
    assert (statuses, panel.revision()) == ({403}, revision)
    assert limited.ask("GET", KEYS) == (200, [])
    assert bool(limited.shown()) == ("settings" in rule)


def test_keys_keep_their_rights_and_leave_other_accounts_alone(panel):
    panel.put(AXFR_KEYS, "one")
    wanted = {"algorithm": "hmac-sha512", "key": "c2VjcmV0c2VjcmV0"}
    assert panel.ask("PUT", f"{KEYS}/one.", wanted)[1].items() >= wanted.items()
    assert panel.transferring() == ONE
    assert [(k["id"], k["key"]) for k in panel.ask("GET", KEYS)[1]] == [("one.", ""), ("two.", "")]
    assert panel.add_key("ONE") == panel.add_key("program") == 409
    assert {panel.add_key(name) for name in ("", "a..b", "x" * 900, 7)} == {422}
    assert panel.add_key("x", key="?") == panel.add_key("x", algorithm="crc") == 422
    panel.say("ACCOUNT program tsig")
    assert panel.ask("GET", f"{KEYS}/program.")[1]["key"] == ""
    assert panel.ask("DELETE", f"{KEYS}/program.")[0] == 422


def test_metadata_is_refused_unless_it_has_its_effect_or_is_private(panel):
    for kind, value in (
        (AXFR_FROM, "AUTO-NS"), (AXFR_FROM, f"{INSIDE} on {B}"), (AXFR_FROM, f"!{INSIDE}"),
        (AXFR_KEYS, "none"), (UPDATE_KEYS, ""), ("ALSO-NOTIFY", f"{INSIDE} key one"), ("IXFR", "0"),
        ("FORWARD-DNSUPDATE", ""), ("AXFR-SOURCE", INSIDE), ("X-A", 1), ("X-A", "x" * 70_000),
    ):  # fmt: skip
        assert panel.put(kind, value) == 422, (kind, value)
    assert panel.put("X-A", "1") == panel.put("IXFR", "1") == 200
    panel.ask("POST", f"{ZONES}/{A}./metadata", {"kind": "X-A", "metadata": ["2", "1"]})
    assert panel.shown() == {"IXFR": ["1"], "X-A": ["1", "2"]}


def test_data_that_an_older_release_could_store_grants_nothing(panel):
    note = PutKey(zone_key(parse_name(A)), json.dumps({"metadata": {AXFR_FROM: [NETWORK]}}))
    key = PutKey(f"zone_access {A}.", json.dumps({"transfer_from": [NETWORK]}))
    assert asyncio.run(panel.node.store.change(ME, Edits((note, key)))).has_changed
    assert not panel.shown() and not panel.transferring()


@pytest.mark.long
def test_zones_have_more_grants_than_an_account_or_the_settings_could_hold(panel):
    networks = [f"2001:db8:1:{n + 1}::/64" for n in range(60)]
    zones = [f"{'x' * 60}.{'y' * 60}.z{n}.example" for n in range(35)]
    for zone in zones:
        panel.create(zone)
        assert panel.put(AXFR_KEYS, "one", zone=zone) == 200
        assert panel.put(AXFR_FROM, *networks, zone=zone) == 200
    assert panel.transferring(zones[0]) == panel.transferring(zones[-1]) == ONE


def test_a_zone_shows_its_grants_only_to_readers_of_everything(panel):
    def grants(who):
        reply = who.raw("GET", f"/v1/zones/{A}", authorization=f"Bearer {who.token}")
        assert reply.status == 200
        return json.loads(reply.octets).get("grants")

    assert grants(panel) is None
    assert panel.put(AXFR_FROM, NETWORK) == panel.put(UPDATE_KEYS, "two") == 200
    assert (grants(panel)["transfer_from"], grants(panel)["update_keys"]) == ([NETWORK], ["two"])
    assert all(each in panel.say(f"ZONE show {A}") for each in (NETWORK, "two"))
    assert grants(Panel(panel.node, f"allow all on {A}", name="limited")) is None
    panel.ask("DELETE", f"{KEYS}/two.")
    assert (grants(panel)["update_keys"], grants(panel)["update_needs_key"]) == ([], True)


def test_a_limited_account_brings_no_grant_back_by_undo(panel):
    limited = Panel(panel.node, "allow read, settings", f"allow all on {A}", name="limited")
    assert panel.put(AXFR_KEYS, "one") == panel.put(AXFR_KEYS) == 200
    target = f"/v1/history/{panel.revision()}/undo"
    assert limited.raw("POST", target, authorization=f"Bearer {limited.token}").status == 403
    assert not panel.transferring()


def test_a_delegated_zone_inherits_the_grants_and_another_new_zone_does_not(panel):
    panel.say(f"ADD: db.lab.{A} A {INSIDE}")
    panel.put(AXFR_KEYS, "one")
    panel.put(UPDATE_FROM, NETWORK)
    panel.put("ALSO-NOTIFY", INSIDE)
    panel.say(f"DELEGATE lab.{A}")
    assert panel.shown(f"lab.{A}") == panel.shown()
    panel.say(f"UNDO {panel.revision()}")
    panel.say(f"UNDO {panel.revision()}")
    assert (panel.transferring(f"lab.{A}"), panel.updating(f"lab.{A}")) == (ONE, {("", INSIDE)})
    assert panel.create(f"other.{A}") == 201 and not panel.shown(f"other.{A}")


def test_an_account_that_may_not_grant_is_warned_when_it_delegates(panel):
    panel.put(AXFR_KEYS, "one")
    operator = Program(panel.node, "allow read, update, apex, create", name="operator")
    headers = {"authorization": f"Bearer {operator.token}", "content-type": "application/json"}
    reply = operator.raw("PUT", f"/v1/zones/lab.{A}/delegation", {}, **headers)
    assert reply.status == 200 and b"PowerDNS" in reply.octets, reply
    assert not panel.transferring(f"lab.{A}")


SECONDARY = {"kind": "Slave", "masters": [OUTSIDE]}
C = "c.example"


def test_a_secondary_zone_takes_grants_before_its_first_transfer(panel):
    assert panel.create(C, **SECONDARY, master_tsig_key_ids=["one."]) == 201
    assert panel.put(AXFR_FROM, NETWORK, zone=C) == 200
    assert panel.ask("DELETE", f"{ZONES}/{C}.")[0] == 204
    assert not panel.transferring(C)
    panel.say(f"UNDO {panel.revision()}")
    assert panel.transferring(C) == ONE | {("", INSIDE)}
    assert panel.ask("PUT", f"{ZONES}/{C}.", {"master_tsig_key_ids": []})[0] == 204
    assert panel.transferring(C) == {("", INSIDE)}
    panel.say("SETTINGS transfers.secondaries []")
    assert panel.create(C) == 201 and not panel.transferring(C)
