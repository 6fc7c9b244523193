"""The addresses of an ALIAS record change in the same transaction as the record."""

import asyncio
import json
from functools import partial

import dns.update
import pytest
from twisted.internet.defer import ensureDeferred

from dns_node.cluster.operations.records import Add
from dns_node.config.nodes import ZoneFile
from dns_node.features.aliases.hooks import find_inputs
from dns_node.features.zone_files.loader import STAGED_NAMES_MIN, Loader
from dns_node.service.access.rules import known_rules
from dns_node.service.reports.answer import Done
from dns_node.service.requests.request import Actor, Undo, Update
from dns_node.service.signing import zone_signing
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import ALIAS, TXT, A
from tests.features.aliases.conftest import WWW, ZONE
from tests.interfaces.fake_node import ME
from tests.worlds import WORLD

HEAD = f"$ORIGIN {ZONE}.\n$TTL 300\n@ SOA ns.test. h.test. 1 3600 600 604800 300\n@ NS ns.test.\n"
LINE = "www ALIAS lb.test.\n"


@pytest.fixture(params=["unsigned", "signed"])
def shop(request, leader):
    if request.param == "signed":
        leader.do(f"DNSSEC {ZONE} on")
    leader.do(f"ADD: {WWW} 300 ALIAS lb.test.")
    leader.refresh()
    assert leader.served() == [(300, 7)]
    return leader


@pytest.fixture
def load(leader, tmp_path):
    loader = Loader("0", leader.machine.writer.reader, world=WORLD, reactor=leader.reactor)

    def load(records, mode=None):
        (path := tmp_path / f"{ZONE}.zone").write_text(HEAD + records)
        files, propose = [ZoneFile(str(path), None)], partial(leader.store.change, ME)
        report = ensureDeferred(loader.load(files, None, mode, propose)).result
        assert not report.problems

    return load


def test_addresses_go_with_the_record_and_come_back_by_undo(shop):
    shop.do(f"REMOVE: {WWW} ALIAS")
    assert shop.served() == shop.marks() == []
    shop.do(f"UNDO {shop.last_revision()}")
    assert shop.served() == [(300, 7)] and shop.marks() == ["lb.test."]


def test_a_new_target_and_ttl_leave_no_gap_and_can_be_undone(shop):
    shop.do(f"REPLACE: {WWW} 60 ALIAS new.test.")
    revision = shop.last_revision()
    assert shop.served() == [(60, 7)]
    shop.refresh()
    assert shop.served() == [(60, 8)] and shop.marks() == ["new.test."]
    shop.do(f"UNDO {revision}")
    shop.refresh()
    assert shop.served() == [(300, 7)]


@pytest.mark.parametrize("own", [[], [(900, 1)]])
def test_undo_of_a_new_record_restores_the_addresses_that_were_entered(leader, own):
    if own:
        leader.do(f"ADD: {WWW} 900 A 192.0.2.1")
    leader.do(f"ADD: {WWW} 900 ALIAS lb.test.")
    revision = leader.last_revision()
    leader.refresh()
    leader.do(f"UNDO {revision}")
    assert leader.served() == own and not leader.marks()


def test_an_edit_of_the_addresses_is_refused(shop):
    for line in (f"ADD: {WWW} A 192.0.2.1", f"REMOVE: {WWW} A"):
        assert shop.refuses(line) and shop.refuses(f"{line} force")
        assert shop.served() == [(300, 7)] and shop.marks() == ["lb.test."]


def test_zone_files_keep_retime_and_remove_the_addresses(shop, load):
    load(LINE, "replace")
    assert shop.served() == [(300, 7)] and shop.marks() == ["lb.test."]
    load("www 60 ALIAS lb.test.\n")
    assert shop.served() == [(60, 7)]
    load("www CNAME lb.test.\n")
    assert shop.served() == shop.marks() == []


def test_a_file_large_enough_to_be_staged_keeps_the_addresses(leader, load):
    load(LINE, "replace")
    leader.refresh()
    load(LINE + "".join(f"h{n} A 192.0.2.1\n" for n in range(STAGED_NAMES_MIN)), "replace")
    assert len(leader.rdatas(WWW, "A")) == 1 and leader.marks() == ["lb.test."]


def test_a_change_that_is_signed_in_advance_removes_the_addresses(leader, load, monkeypatch):
    load(LINE + "fixed ALIAS lb.test.\nkept ALIAS lb.test.\n", "replace")
    leader.do(f"DNSSEC {ZONE} on")
    leader.refresh()
    monkeypatch.setattr(zone_signing, "CONCERNED_AT_ONCE", 1)
    load("fixed A 192.0.2.7\nkept 60 ALIAS lb.test.\n")
    served = [leader.served(f"{name}.{ZONE}") for name in ("www", "fixed", "kept")]
    assert served == [[], [(300, 7)], [(60, 7)]] and leader.marks() == ["lb.test."]


def test_the_addresses_in_an_old_export_count_only_without_the_record(shop, load):
    load(LINE + "www A 192.0.2.1\n", "replace")
    assert shop.served() == [(300, 7)]
    load("www A 192.0.2.1\n")
    assert shop.served() == [(300, 1)] and not shop.marks()


def test_addresses_that_a_file_lacks_are_no_mass_deletion(leader, load):
    records = "".join(f"a{n} ALIAS lb.test.\n" for n in range(150))
    load(records + "".join(f"a{n} A 192.0.2.{k}\n" for n in range(150) for k in (1, 2)), "replace")
    load(records, "replace")
    assert leader.served(f"a0.{ZONE}") == [(300, 1), (300, 2)]


@pytest.mark.parametrize(("rrtype", "data"), [("A", "192.0.2.1"), ("CNAME", "lb.test.")])
def test_one_update_replaces_the_record_by_another(shop, rrtype, data):
    message = dns.update.UpdateMessage(ZONE)
    message.delete("www", "ALIAS")
    message.add("www", 60, rrtype, data)
    update = Update(parse_name(ZONE), message.to_wire(), "", 0)
    assert isinstance(asyncio.run(shop.store.change(ME, update)), Done)
    assert len(shop.rdatas(WWW, rrtype)) == 1 and not shop.marks()
    assert shop.served() == ([(60, 1)] if rrtype == "A" else [])


def test_the_addresses_move_into_a_delegated_zone_and_follow_there(shop):
    shop.do(f"DELEGATE {WWW}")
    assert shop.served(zone=WWW) == [(300, 7)] and not shop.served()
    shop.targets["lb.test."] = 9
    shop.refresh(60)
    assert shop.served(zone=WWW) == [(300, 9)] and shop.marks() == ["lb.test."]


def test_the_addresses_go_when_their_target_becomes_private(shop):
    views = [{"name": "office", "networks": ["10.0.0.0/8"], "zones": ["lb.test"]}]
    shop.do("ADD: lb.test A 192.0.2.7", f"SETTINGS views {json.dumps(views)}")
    assert not shop.served()


def test_unmarked_addresses_of_an_older_release_go_with_the_record(leader):
    owner = parse_name(WWW)
    asyncio.run(leader.apply(Add(owner, ALIAS, 60, (b"\1x\0",)), Add(owner, A, 60, (bytes(4),))))
    leader.do(f"REMOVE: {WWW} ALIAS")
    assert not leader.served()


def test_an_automatic_zone_goes_with_its_only_record(leader):
    leader.do("ADD: www.other.example ALIAS lb.test.")
    leader.refresh()
    leader.do("REMOVE: www.other.example ALIAS")
    with leader.store.snapshot() as snapshot:
        assert snapshot.zone(parse_name("other.example")) is None


def test_a_view_with_other_records_at_the_name_loses_the_addresses_too(shop):
    views = [{"name": "office", "networks": ["10.0.0.0/8"]}]
    shop.do(f"SETTINGS views {json.dumps(views)}", f"ADD: view=office {WWW} TXT inside")
    assert "192.0.2.7" in " ".join(shop.do(f"SHOW {WWW} view=office"))
    shop.do(f"REMOVE: {WWW} ALIAS")
    assert "192.0.2.7" not in " ".join(shop.do(f"SHOW {WWW} view=office"))


def test_a_rollback_restores_the_record_with_its_addresses(shop):
    revision = shop.last_revision()
    shop.do(f"REMOVE: {WWW} ALIAS", f"ADD: {WWW} A 192.0.2.1", f"UNDO {ZONE} {revision}")
    assert shop.served() == [(300, 7)] and shop.marks() == ["lb.test."]


def test_other_changes_of_the_zone_need_no_derivation(shop):
    edits = Add(parse_name(ZONE), A, 60, (bytes(4),)), Add(parse_name(WWW), TXT, 60, (b"\1x",))
    with shop.store.snapshot() as snapshot:
        assert not find_inputs(snapshot).are_changed_by(edits)


def test_undo_restores_no_addresses_that_the_account_may_not_write(leader):
    actor = Actor("http", rules=known_rules(("deny update types A", "allow all")))
    leader.do(f"ADD: {WWW} A 192.0.2.1")
    leader.do(f"ADD: {WWW} ALIAS lb.test.")
    revision = leader.last_revision()
    leader.refresh()
    answer = asyncio.run(leader.store.change(actor, Undo(revision)))
    assert isinstance(answer, Done), answer
    assert leader.served() == leader.marks() == []
