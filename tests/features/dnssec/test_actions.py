"""Signing a zone over HTTP."""

import base64
import json

import dns.dnssec
import dns.rdata
import pytest

from dns_node.dns.dnssec.keys import ED25519
from dns_node.dns.dnssec.signing import make_key
from dns_node.features.dnssec import commands as signing_orders
from dns_node.features.dnssec.validity_watch import ValidityCheck
from dns_node.service.keys.parent_ds import ParentDs
from tests.cluster.operations.keyrings import first_keyring
from tests.interfaces.fake_node import ask
from tests.service.background import run_tasks
from tests.worlds import WORLD

PATH = "/v1/zones/example.com/dnssec"
WWW = {"do": "add", "name": "www.example.com", "type": "A", "records": ["192.0.2.1"]}


def test_a_zone_is_signed_with_given_keys_and_these_are_replaced_step_by_step(client, node):
    node.store.keys = lambda: first_keyring()[1]
    assert client.ask("POST", "/v1/changes", {"changes": [WWW]})[0] == 200
    key = f"ED25519:{base64.b64encode(make_key(WORLD.rng, ED25519).private).decode()}"
    for order in (
        {"order": "on", "private_keys": [key]},
        {"order": "manual"},
        {"order": "roll", "keys": "separate"},
    ):
        status, reply = client.ask("POST", PATH, order)
        assert status == 200, reply
    status, shown = client.ask("GET", PATH)
    assert shown["signed"] == "here" and " 15 2 " in shown["ds"]
    assert shown["manual"] and not shown["waiting"] and shown["since_ms"] == node.store.now_ms()
    status, problem = client.ask("POST", PATH, {"order": "step"})
    assert status == 409 and "not safe yet" in str(problem)


def test_the_ds_comes_with_the_time_from_which_it_is_safe_and_goes_with_off(
    client, node, monkeypatch
):
    async def ask_parent(api, apex):
        return ParentDs(frozenset({bytes(36)}))

    monkeypatch.setattr(signing_orders, "ask_about_ds", ask_parent)
    node.store.keys = lambda: first_keyring()[1]
    client.ask("POST", "/v1/changes", {"changes": [WWW]})
    client.ask("POST", PATH, {"order": "on"})
    _, shown = client.ask("GET", PATH)
    assert shown["ds"] and shown["ds_early"] and not shown["step"]
    key = dns.rdata.from_text("IN", "DNSKEY", shown["dnskey"])
    assert shown["ds"].lower().endswith(str(dns.dnssec.make_ds("example.com.", key, "SHA256")))
    assert client.ask("GET", "/v1/zones")[1]["zones"][0]["signed"]
    assert shown["ds_from_ms"] > node.store.now_ms() + 3_600_000
    assert client.ask("POST", PATH, {"order": "off"})[0] == 200
    _, shown = client.ask("GET", PATH)
    assert (shown["signed"], shown["ending"], shown["ds"]) == ("here", True, None)


def test_a_lifetime_is_set_and_shown_with_the_next_date(client, node):
    node.store.keys = lambda: first_keyring()[1]
    client.ask("POST", "/v1/changes", {"changes": [WWW]})
    client.ask("POST", PATH, {"order": "on", "keys": "separate"})
    order = {"order": "lifetime", "lifetime_s": 86_400, "only": "zsk"}
    for wrong in (
        {"lifetime_s": None},
        {"lifetime_s": -1},
        {"order": "roll"},
        {"keys": "combined"},
    ):
        assert client.ask("POST", PATH, order | wrong)[0] in (400, 409, 422), wrong
    assert "schedule" not in client.ask("GET", PATH)[1]
    assert client.ask("POST", PATH, order)[0] == 200
    [shown] = client.ask("GET", PATH)[1]["schedule"]
    assert shown == {
        "key": "zsk",
        "lifetime_s": 86_400,
        "next_ms": node.store.now_ms() + 86_400_000,
    }


@pytest.mark.parametrize("has_ds", [False, True])
def test_off_asks_nobody_about_a_private_zone(client, node, console, has_ds):
    async def ask_workers(*request):
        pytest.fail(f"A lookup was started: {request}")

    node.store.keys = lambda: first_keyring()[1]
    zone = "corp.example.com"
    view = {"name": "office", "networks": ["10.0.0.0/8"], "zones": [zone]}
    for line in (
        "ADD: www.example.com A 192.0.2.1",
        f"ADD: www.{zone} A 192.0.2.2",
        f"DELEGATE {zone}",
        *[f"ADD: {zone} DS 1 13 2 {'ab' * 32}"] * has_ds,
        f"SETTINGS views {json.dumps([view])}",
        f"DNSSEC {zone} on",
    ):
        assert (reply := ask(console, line)).exit_status == 0, reply
    node.ask_workers = ask_workers
    assert ask(console, f"DNSSEC {zone} off").exit_status == 0
    shown = client.ask("GET", f"/v1/zones/{zone}/dnssec")[1]
    assert (shown["signed"], shown["ending"]) == ("here" if has_ds else "no", has_ds)


def test_keys_where_none_are_wanted_are_refused(client):
    for order in ({"order": "off", "keys": "separate"}, {"order": "on", "only": "zsk"}):
        assert client.ask("POST", PATH, order)[0] in (400, 409, 422), order


def test_a_zone_that_does_not_validate_has_a_fault_without_console_commands(client, node):
    node.store.keys = lambda: first_keyring()[1]
    client.ask("POST", "/v1/changes", {"changes": [WWW]})
    client.ask("POST", PATH, {"order": "on"})
    run_tasks(node, ValidityCheck)
    _, valid = client.ask("GET", PATH)
    later_ms = node.store.now_ms() + 200 * 86_400_000
    node.replica.progress.now_ms = lambda: later_ms
    run_tasks(node, ValidityCheck)
    (summary,) = node.alarms.summaries().values()
    assert "fault" not in valid and client.ask("GET", PATH)[1] == valid | {"fault": summary}
