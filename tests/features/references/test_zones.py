"""Rules and settings follow a split or a merge of zones, and nobody gains access by one."""

import asyncio
import json

import pytest

from dns_node.cluster.operations.zone_files import ForgetSource
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.service.access.rules import Need
from dns_node.service.reports.answer import Refused
from dns_node.service.requests.request import Edits, principal_actor
from dns_node.wire.names import parse_name
from tests.features.delegations.conftest import CHILD, PARENT, VIEWS, ParentNode
from tests.integrations.powerdns.test_metadata import Panel
from tests.interfaces.fake_node import ME
from tests.interfaces.http.conftest import Client

DELEGATE, RECORD = f"DELEGATE {CHILD}", f"/v1/rrsets/db.{CHILD}/A"
DENIED = f"deny read, update on {PARENT}", "allow read, update"
OPERATOR = "allow read, update, apex, create, drop"


def may_write(client):
    return client.ask("PUT", f"{RECORD}?dry_run=true", {"records": ["192.0.2.66"]})[0] == 200


def stored(node):
    with node.store.snapshot() as snapshot:
        rules = {name: row.rules for name, row in snapshot.accounts()}
        return rules | {name: json.loads(text) for name, text in snapshot.settings()}


@pytest.mark.parametrize("way", ["delegate", "signed", "load", "http", "undo"])
def test_a_denial_follows_however_the_child_is_created(node, tmp_path, way):
    node.do(
        *{"undo": [DELEGATE, f"DROP {CHILD}"], "signed": [f"DNSSEC {PARENT} on"]}.get(
            way, ["STATUS"]
        )
    )
    undo = f"UNDO {node.revision()}"
    boss, client = Client(node, "allow all", name="boss"), Client(node, *DENIED)
    (tmp_path / "zone").write_text(f"$ORIGIN {CHILD}.\n@ 60 SOA ns. h. 1 1 1 1 1\n@ 60 NS ns.\n")
    before = node.revision()
    if way == "http":
        reply = boss.ask("POST", "/v1/zones?force=true", {"name": CHILD})
    else:
        reply = node.do({"load": f"LOAD {tmp_path}/zone force", "undo": undo}.get(way, DELEGATE))
    assert node.revision() == before + 1 and may_write(boss) and not may_write(client)
    assert "tester" in str(reply)


def test_permissions_and_transfers_follow_a_delegation_and_its_undo(node):
    client = Client(node, f"allow read, update on other.example, {PARENT}")
    node.do(
        f"ACCOUNT machines allow update on {PARENT} names self principals host/*@EXAMPLE.COM",
        f"ACCOUNT web allow update on {PARENT} names www.{PARENT}",
        f'SETTINGS transfers.rules ["allow transfer on {PARENT} from 192.0.2.9"]',
        f'SETTINGS transfers.notify ["192.0.2.9 on {PARENT}"]',
        f'SETTINGS openid.groups {{"staff": "zone {PARENT}", "guests": "viewer"}}',
    )
    before = stored(node)
    assert "machines" in str(node.do(f"{DELEGATE} dry-run")) and stored(node) == before
    node.do(DELEGATE)
    after = stored(node)
    assert may_write(client)
    assert {name for name in after if CHILD not in str(after[name])} == {"web"}
    with node.store.snapshot() as snapshot:
        machine = principal_actor(f"host/db.{CHILD}@EXAMPLE.COM", dict(snapshot.accounts()), "")
    assert [machine.may(Need("update", CHILD, f"{n}.{CHILD}"), 0) for n in ("db", "x")] == [
        True,
        False,
    ]
    node.do(f"UNDO {node.revision()}")
    assert stored(node) == before
    node.do(f"UNDO {node.revision()}")
    assert stored(node) == after


def test_the_zone_of_another_tenant_inherits_no_permissions(node):
    owner = Client(node, f"allow update on {PARENT}", name="landlord")
    tenant = Client(node, f"deny all on {PARENT}", f"allow all on *.{PARENT}")
    status, reply = tenant.ask("POST", "/v1/zones?force=true", {"name": CHILD})
    assert status == 200 and "landlord" not in str(reply)
    assert may_write(tenant) and not may_write(owner)


def test_the_zone_of_another_tenant_inherits_nothing_even_if_an_administrator_creates_it(node):
    boss = Panel(node, "allow all", name="boss")
    assert boss.put("ALSO-NOTIFY", "192.0.2.8", zone=PARENT) == 200
    node.do(
        f"ACCOUNT landlord allow update on {PARENT}",
        f'SETTINGS transfers.rules ["allow transfer on {PARENT} from 192.0.2.9"]',
        f'SETTINGS transfers.notify ["192.0.2.9 on {PARENT}"]',
        f'SETTINGS openid.groups {{"staff": "zone {PARENT}"}}',
    )
    before = stored(node)
    assert boss.create(CHILD) == 201
    assert stored(node) == before and not boss.shown(CHILD)


@pytest.mark.parametrize("way", ["console", "http"])
def test_a_delegated_zone_without_records_of_the_parent_inherits_no_permissions(node, way):
    boss, landlord = Client(node, "allow all", name="boss"), Client(node, f"allow all on {PARENT}")
    node.do(f"REMOVE: db.{CHILD} A", f'SETTINGS transfers.rules ["allow transfer on {PARENT}"]')
    before = stored(node)
    if way == "http":
        assert boss.ask("POST", "/v1/zones", {"name": CHILD, "delegate": True})[0] == 200
    else:
        node.do(DELEGATE)
    assert stored(node) == before and not may_write(landlord)


@pytest.mark.parametrize("rules", [
    f"allow read on *.{PARENT}",
    f"allow transfer on {CHILD}",
    f"allow update on {PARENT} types TXT; allow update on {CHILD}",
    f"allow update on {CHILD}; deny update on {PARENT}; allow update",
    f"allow update on {PARENT}; allow update on {CHILD} principals *@EXAMPLE.COM",
])  # fmt: skip
def test_records_do_not_move_to_where_an_account_may_do_more(node, rules):
    node.do(f"ACCOUNT other {rules}")
    assert node.refuses(f"{DELEGATE} force")


@pytest.mark.parametrize("rules", [f"allow read on {CHILD}", "; ".join(DENIED)])
def test_records_do_not_move_into_an_existing_zone_with_other_users(node, rules):
    body = {"name": CHILD, "name_servers": ["ns.example.net"]}
    assert Client(node, "allow all").ask("POST", "/v1/zones?force=true", body)[0] == 200
    node.do(f"ACCOUNT other {rules}")
    assert node.refuses(f"{DELEGATE} force")
    before = stored(node)
    node.do(f"REMOVE: zone={PARENT} db.{CHILD} A", DELEGATE)
    assert stored(node) == before


def test_an_operator_neither_changes_nor_learns_of_other_accounts(node):
    operator, path = Client(node, OPERATOR), f"/v1/zones/{CHILD}/delegation"
    Client(node, *DENIED, name="contractor")
    status, reply = operator.ask("PUT", path, {})
    assert status == 409 and "contractor" not in str(reply)
    Client(node, f"allow update on {PARENT}", name="contractor")
    before, (status, reply) = stored(node), operator.ask("PUT", path, {})
    assert status == 200 and "warning" in str(reply) and "contractor" not in str(reply)
    assert stored(node) == before


def test_a_denial_in_the_configuration_file_prevents_the_split(tmp_path, monkeypatch):
    rules = [f"deny transfer on {PARENT}", "allow transfer from 192.0.2.9"]
    node = ParentNode(tmp_path, monkeypatch, transfers={"rules": rules})
    assert node.refuses(DELEGATE)
    node.close()


def test_a_merge_ends_no_denial_and_publishes_nothing_private(node):
    node.do(DELEGATE)
    undo = f"UNDO {node.revision()} force"
    Client(node, f"deny update on {CHILD}", "allow update")
    assert node.refuses(undo) and node.refuses(f"DROP {CHILD}")
    Client(node, f"allow update on {CHILD}")
    node.do(VIEWS % f'"{CHILD}"')
    assert node.refuses(undo)
    reply = str(node.do(f"DROP {CHILD}"))
    assert "tester" in reply and "views" in reply


def test_forgetting_the_last_file_of_a_zone_is_a_merge_too(node):
    node.do(DELEGATE)
    node.load(CHILD, node.nodes(CHILD))
    Client(node, f"deny update on {CHILD}", "allow update")
    forget = ForgetSource(SourceKey("0", "/file", parse_name(CHILD)))
    answer = asyncio.run(node.store.change(ME, Edits((forget,))))
    assert isinstance(answer, Refused) and "tester" in answer.reasons[0]


def test_deleting_an_account_names_the_settings_that_use_its_key(node):
    node.do("ACCOUNT ns2 tsig allow transfer", 'SETTINGS transfers.notify ["192.0.2.9 key ns2."]')
    boss = Client(node, "allow all")
    assert "transfers.notify" in str(boss.ask("DELETE", "/v1/accounts/ns2"))
    node.do("ACCOUNT ns2 tsig allow transfer")
    assert "transfers.notify" in str(node.do("ACCOUNT remove ns2"))


def test_a_split_that_a_backend_would_miss_needs_force(node):
    backend = {
        "name": "b",
        "type": "bind",
        "node": "0",
        "host": "::1",
        "port": 53,
        "zones": [PARENT],
    }
    node.do(f"SETTINGS backends.servers {json.dumps([backend])}")
    assert node.refuses(DELEGATE)
    node.do(f"{DELEGATE} force")
