"""A zone that is created again has neither the keys, the access nor the past of the former one."""

import asyncio
import json

import pytest

from dns_node.cluster.operations.members import NEWEST_KEPT, Trim
from dns_node.cluster.operations.zone_files import ForgetSource, Import
from dns_node.dns.zone.apex import template
from dns_node.dns.zone.owner import Secondary, compose_owner
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.service.access.rules import NO_RIGHT
from dns_node.service.reports.answer import Done
from dns_node.service.requests.request import Actor, Edits, Options
from dns_node.wire.names import parse_name
from tests.features.records.test_comments import change as change_records
from tests.features.records.test_comments import comment
from tests.features.references.test_zones import stored
from tests.integrations.powerdns.test_metadata import Panel
from tests.interfaces.http.conftest import Client

ZONE = "shop.example"
APEX, RECORD = parse_name(ZONE), f"/v1/rrsets/www.{ZONE}/TXT"
OWNER = f"allow read, update, apex, create, drop on {ZONE}"
CREATE, DROP = f"ADD: new.{ZONE} A 192.0.2.2", f"DROP {ZONE} force"
FILE = SourceKey("0", "/zones/shop", APEX)


@pytest.fixture
def shop(node):
    node.do(f'ADD: www.{ZONE} TXT "former-secret"', f"DNSSEC {ZONE} on")
    return node


def may_write(client):
    return client.ask("PUT", f"{RECORD}?dry_run=true", {"records": ["x"]})[0] == 200


def keys(node):
    return set(node.rdatas(ZONE, "DNSKEY"))


def change(node, interface, operation):
    actor, edits = Actor.of_node(interface, "0"), Edits((operation,))
    assert isinstance(asyncio.run(node.store.change(actor, edits, Options(is_forced=True))), Done)


def load(node, interface="file", source=FILE, mode="new"):
    made = template(APEX, name_servers=["ns.example.net"])
    change(node, interface, Import(source, mode, ((APEX, made.soa), (APEX, made.ns)), (), b""))


def create(node, way, folder):
    if way == "record":
        node.do(CREATE)
    elif way == "load":
        (folder / "zone").write_text(f"$ORIGIN {ZONE}.\n@ 60 SOA ns. h. 1 1 1 1 1\n@ 60 NS ns.\n")
        node.do(f"LOAD {folder}/zone")
    elif way == "http":
        body = {"name": ZONE, "name_servers": ["ns.example.net"]}
        operator = Client(node, "allow read, update, apex, create", name="operator")
        status, reply = operator.ask("POST", "/v1/zones", body)
        assert status == 200 and "customer" not in str(reply)
    elif way == "powerdns":
        assert Panel(node, "allow all", name="boss").create(ZONE) == 201
    elif way == "catalog":
        owner = Secondary(catalog=parse_name("catalog.invalid"))
        load(node, "transfer", SourceKey("", compose_owner(owner), APEX), "copy")
    else:
        load(node)


@pytest.mark.parametrize("way", ["record", "load", "http", "powerdns", "file", "catalog"])
def test_a_new_zone_has_neither_the_former_keys_nor_the_former_access(shop, tmp_path, way):
    customer, former = Client(shop, OWNER, name="customer"), keys(shop)
    shop.do(DROP)
    create(shop, way, tmp_path)
    shop.do(f"DNSSEC {ZONE} on")
    assert not may_write(customer) and customer.ask("GET", f"/v1/zones/{ZONE}")[0] == 403
    assert keys(shop) and keys(shop).isdisjoint(former)


@pytest.mark.parametrize(("before", "after"), [
    (f"allow read, update on {ZONE}", NO_RIGHT),
    (f"allow update on a.example, {ZONE.upper()}. types A", "allow update on a.example types A"),
    (f"allow update names home.{ZONE}", NO_RIGHT),
    (f"allow update on * names *.{ZONE}, a.test", "allow update on * names a.test"),
    (f"allow update on {ZONE}, a.example names x.{ZONE}", NO_RIGHT),
    (f"allow update on {ZONE} names self principals host/*@EXAMPLE.COM", NO_RIGHT),
    (f"deny read on {ZONE}; allow all on {ZONE}; allow read", f"deny read on {ZONE}; allow read"),
    (f"allow all; allow read on {ZONE}", "allow all"),
    ("allow read on *.example", None),
    (f"allow read on my{ZONE}, lab.{ZONE}", None),
    (f"allow update names *{ZONE}", None),
    (f"allow notify on {ZONE}", None),
])  # fmt: skip
def test_only_the_grants_that_name_the_zone_end_and_come_back(shop, before, after):
    shop.do(f"ACCOUNT other {before}", DROP)
    deletion, rules = shop.revision(), stored(shop)
    shop.do(CREATE)
    assert "; ".join(stored(shop)["other"]) == (after or before)
    shop.do(f"UNDO {shop.revision()}", f"UNDO {deletion}")
    assert stored(shop) == rules


def test_settings_lose_the_former_clients_and_keep_the_new_ones(shop):
    old, new = (f"allow transfer on {ZONE} from 192.0.2.{n}" for n in (1, 2))
    groups = {"old": f"zone {ZONE}"}
    shop.do(f"SETTINGS transfers.rules {json.dumps([old])}")
    shop.do(f"SETTINGS openid.groups {json.dumps(groups)}", DROP)
    shop.do(f"SETTINGS transfers.rules {json.dumps([old, new])}")
    shop.do(f"SETTINGS openid.groups {json.dumps(groups | {'new': f'zone {ZONE}'})}", CREATE)
    found = stored(shop)
    assert found["transfers.rules"] == [new]
    assert [ZONE in str(found["openid.groups"][each]) for each in ("old", "new")] == [False, True]


def test_rules_may_be_written_before_the_zone_exists(shop):
    Client(shop, OWNER, name="former")
    shop.do(DROP)
    former = Client(shop, OWNER, "allow read on other.example", name="former")
    successor = Client(shop, OWNER)
    shop.do(CREATE)
    assert may_write(successor) and not may_write(former)
    shop.do(DROP, CREATE)
    assert not may_write(successor)


def test_an_account_keeps_a_zone_that_it_creates_again(shop):
    owner, other = Client(shop, OWNER), Client(shop, OWNER, name="other")
    assert owner.ask("DELETE", f"/v1/zones/{ZONE}?force=true")[0] == 200
    assert owner.ask("POST", "/v1/zones", {"name": ZONE, "name_servers": ["ns.test"]})[0] == 200
    assert may_write(owner) and not may_write(other)


@pytest.mark.parametrize("path", [FILE.path, "/zones/other"])
def test_only_the_same_file_continues_a_zone_that_was_unlisted(node, path):
    load(node)
    customer = Client(node, OWNER)
    node.do(f"DNSSEC {ZONE} on")
    former = keys(node)
    change(node, "file", ForgetSource(FILE))
    load(node, source=SourceKey("0", path, APEX))
    node.do(f"DNSSEC {ZONE} on")
    assert may_write(customer) == (keys(node) == former) == (path == FILE.path)


def test_keys_that_are_made_in_advance_are_new_too(shop):
    former = keys(shop)
    shop.do(DROP)
    deletion = shop.revision()
    shop.do(f"DNSSEC {ZONE} on", CREATE)
    shop.wait(5)
    assert keys(shop) and keys(shop).isdisjoint(former)
    shop.do(DROP, f"UNDO {deletion}")
    assert keys(shop) == former and shop.say(f"ADD: x.{ZONE} A 192.0.2.1").exit_status == 0


@pytest.mark.parametrize("days", [0, 40])
@pytest.mark.parametrize("way", ["at once", "after another owner", "over another owner"])
def test_a_restored_zone_has_its_keys_and_its_access(shop, way, days):
    customer, former, before = Client(shop, OWNER, name="customer"), keys(shop), shop.revision()
    shop.do(DROP)
    if way != "at once":
        shop.do(CREATE, f"DNSSEC {ZONE} on")
        successor = Client(shop, OWNER)
        customer = Client(shop, "allow read on other.example", name="customer")
    if way == "after another owner":
        shop.do(DROP)
    shop.now_s += days * 86_400
    shop.do(f"UNDO {ZONE} {before} force", f"ADD: x.{ZONE} A 192.0.2.1")
    assert keys(shop) == former and may_write(customer)
    assert shop.nodes(ZONE)[parse_name(f"x.{ZONE}")][1].signatures
    assert way == "at once" or not may_write(successor)


def test_a_zone_that_must_be_signed_again_gets_back_its_own_keys(shop):
    former, before = keys(shop), shop.revision()
    shop.do(f"ADD: x.{ZONE} A 192.0.2.1", DROP, CREATE, f"DNSSEC {ZONE} on")
    shop.do(f"UNDO {ZONE} {before} force", f"ADD: y.{ZONE} A 192.0.2.1")
    assert keys(shop) == former and shop.nodes(ZONE)[parse_name(f"y.{ZONE}")][1].signatures


@pytest.mark.parametrize("is_created", [False, True])
def test_the_new_owner_can_neither_read_nor_restore_the_former_zone(shop, is_created):
    boss = Client(shop, "allow all", name="boss")
    shop.do(f'REPLACE: www.{ZONE} TXT "x"')
    edit = shop.revision()
    assert change_records(boss, comment("former-note", f"www.{ZONE}", "TXT"))[0] == 200
    shop.do(DROP)
    deletion, successor = shop.revision(), Client(shop, OWNER)
    if is_created:
        shop.do(CREATE)
    for path in (
        "history", f"history?zone={ZONE}", f"history?name=www.{ZONE}",
        f"zones/{ZONE}/file?at={edit - 1}", f"zones/{ZONE}/differences?from={edit - 1}",
    ):  # fmt: skip
        shown = [client.raw("GET", f"/v1/{path}").octets for client in (boss, successor)]
        assert [b"former-" in each for each in shown] == [True, False], path
    assert not successor.ask("GET", "/v1/deleted-zones")[1]["zones"]
    for path in (
        f"history/{edit}/undo?", f"history/{deletion}/undo?", f"zones/{ZONE}/restore?at={edit}&",
        *([] if is_created else [f"zones/{ZONE}/restore?"]),
    ):  # fmt: skip
        assert successor.ask("POST", f"/v1/{path}force=true")[0] == 403, path
    assert ("192.0.2.2" in str(successor.ask("GET", "/v1/history"))) == is_created


def test_the_secrets_of_former_owners_go_with_the_history(shop):
    Client(shop, OWNER)
    shop.do(DROP, CREATE, DROP)
    assert shop.store.shared_snapshot().secrets("former ")
    shop.do(*(f"ADD: h{n}.example.com A 192.0.2.1" for n in range(NEWEST_KEPT)))
    asyncio.run(shop.apply(Trim(shop.revision())))
    shop.do(CREATE)
    assert not shop.store.shared_snapshot().secrets("former ")
