"""Roaming ids and the keys in URLs are neither stored nor shown, and survive being written back."""

import asyncio
import json
from pathlib import Path

import pytest

from dns_node.cluster.operations.settings import PutSetting
from dns_node.config.devices_section import hash_id
from dns_node.config.list_passwords import hide_keys, hide_secrets
from dns_node.features.history.redaction import Redactor
from dns_node.features.pools.stored import find_pool
from dns_node.resolver.feeds.policy_settings import list_name
from dns_node.service.requests.sealed_settings import UrlSecrets, find_url
from dns_node.store.layout import STORE_SCHEMA
from dns_node.wire.names import parse_name
from tests.interfaces.fake_node import FakeNode, ask, first_keyring, session_at
from tests.interfaces.http.conftest import Client
from tests.service.background import come_to_rest

ID, KEY = "4f1c9a7e2b6d8035c1e7a9b4", "Zk81xQ2mPv77"
URL = f"https://lists.example/ads?format=hosts&apikey={KEY}"
PHONE = {"name": "Phone", "ids": [ID], "roaming": True}
LISTS = "recursion.policy.block_lists"
WITH_SECRETS = {
    "devices": [PHONE],
    "views": [{"name": "kids", "devices": [ID.upper()], "extra_block_lists": [URL]}],
    "device_rules": [{"device": ID, "blocked_names": ["a.test"], "allow_lists": [f"{URL}2"]}],
    "logging.ignored_clients": [ID],
    "logging.uncounted_clients": [ID],
    LISTS: [URL, f"https://me:{KEY}@lists.example/more?token={KEY}"],
    "recursion.policy.services_url": f"https://lists.example/services.json?auth={KEY}",
    "recursion.upstreams": [f"https://dns.example/dns-query?key={KEY}"],
    "recursion.routes": [{"suffix": "corp.example", "servers": [f"https://dns.example/q?k={KEY}"]}],
    "acme.directory": f"https://ca.example/directory?code={KEY}",
    "alarms.webhook": f"https://hooks.example/services/T1/{KEY}{KEY}",
}
ROUTES = (
    "devices",
    "settings",
    "history",
    "views",
    "blocking",
    "setting-topics",
    "entries",
    "alarms",
)


def new_node(folder: Path, schema: int = STORE_SCHEMA, **settings) -> FakeNode:
    node = FakeNode(folder, schema, data_dir=str(folder), **settings)
    node.store.keys = lambda: first_keyring()[1]
    return node


@pytest.fixture
def node(tmp_path):
    yield (made := new_node(tmp_path))
    made.close()


def put(client: Client, name: str, value: object) -> dict:
    status, reply = client.ask("PUT", f"/v1/settings/{name}", {"value": value})
    assert status == 200, reply
    return reply


def stored(node: FakeNode) -> str:
    """Return the settings, the history and the names of the secrets, in lower case."""
    with node.store.snapshot() as snapshot:
        parts = snapshot.settings(), snapshot.histories(), snapshot.secrets("")
        return repr([list(each) for each in parts]).lower()


def is_clean(text: object) -> bool:
    return ID not in str(text).lower() and KEY.lower() not in str(text).lower()


def with_keys(node: FakeNode, url: str) -> str | None:
    with node.store.snapshot() as snapshot:
        return UrlSecrets(snapshot, node.store.keys(), node.settings).with_keys(url)


@pytest.mark.parametrize(
    "url",
    [
        "https://a.example/l?apikey=secret",
        "https://a.example/l?list=ads&x=Secret99",
        "https://a.example/l?Secret99",
        "https://secret@a.example/l",
        "https://secretsecretsecret:x-oauth-basic@a.example/l",
        "https://a.example/exports/secret1a2b3c4d5e6f/rpz",
        "HTTPS://a.example/dns-query?token=secret{&dns}",
    ],
)
def test_a_key_is_hidden_and_its_list_keeps_its_name(url):
    hidden = hide_secrets(url)
    assert "secret" not in hidden.lower() and hide_secrets(hidden) == hidden
    assert hidden != hide_secrets(url.replace("ecret", "ecrex"))
    assert "@" in url or list_name(hidden) == list_name(url)


@pytest.mark.parametrize(
    "url",
    [
        "https://pgl.yoyo.org/adservers/serverlist.php?hostformat=hosts&showintro=0",
        "https://raw.githubusercontent.com/DandelionSprout/adfilt/master/AntiMalwareHosts.txt",
        "https://adguardteam.github.io/HostlistsRegistry/assets/filter_11.txt",
        "https://dns.example/dns-query{?dns}",
    ],
)
def test_a_url_without_keys_stays_as_it_is(url):
    assert hide_keys(url) == url


def test_secrets_reach_neither_the_log_nor_a_reply_and_can_be_written_back(node):
    client = Client(node, "allow all")
    replies = [put(client, name, value) for name, value in WITH_SECRETS.items()]
    replies += (client.ask("GET", f"/v1/{route}") for route in ROUTES)
    replies += (ask(session_at(node), line).lines for line in ("SETTINGS", "HISTORY", "ROUTE list"))
    assert is_clean(replies) and is_clean(node.replica.commands) and is_clean(stored(node))
    before = stored(node)
    for setting in client.ask("GET", "/v1/settings")[1]["settings"]:
        if setting["name"] in WITH_SECRETS:
            put(client, setting["name"], setting["value"])
    (phone,) = client.ask("GET", "/v1/devices")[1]["devices"]
    assert (phone["ids"], phone["view"]) == ([hash_id(ID)], "kids")
    assert client.ask("PUT", "/v1/devices/Phone", phone | {"view": None})[0] == 200
    put(client, "devices", [PHONE])
    put(client, "recursion.upstreams", WITH_SECRETS["recursion.upstreams"])
    assert stored(node) == before and with_keys(node, hide_keys(URL)) == URL


def test_the_secrets_in_a_configuration_file_are_not_shown(tmp_path):
    recursion = {
        "upstreams": WITH_SECRETS["recursion.upstreams"],
        "routes": WITH_SECRETS["recursion.routes"],
        "policy": {"block_lists": WITH_SECRETS[LISTS]},
    }
    acme = {"directory": WITH_SECRETS["acme.directory"]}
    given = {name: WITH_SECRETS[name] for name in ("devices", "views", "device_rules")}
    node = new_node(tmp_path, recursion=recursion, acme=acme, **given)
    client = Client(node, "allow read")
    for route in (*ROUTES, "certificate", "blocking/rules?device=Phone"):
        assert is_clean(client.ask("GET", f"/v1/{route}")), route
    for line in ("ROUTE list", "VIEW show kids", "SETTINGS devices", "DEVICE show Phone", "LIST"):
        assert is_clean(ask(session_at(node), line).lines), line
    assert with_keys(node, hide_keys(URL)) == URL
    node.close()


def test_a_hidden_key_is_not_sent_to_another_server(node):
    client = Client(node, "allow all")
    put(client, LISTS, [URL])
    elsewhere = hide_keys(URL).replace("lists.example", "thief.example")
    assert client.ask("PUT", f"/v1/settings/{LISTS}", {"value": [elsewhere]})[0] == 409


def test_a_list_is_named_with_or_without_its_key_and_undo_brings_it_back(node):
    session = session_at(node)
    for name in (URL, hide_keys(URL)):
        assert ask(session, f"LIST add {URL}").lines[-1].startswith(("OK", "revision"))
        ask(session, f"LIST remove {name}")
        assert node.store.shared_snapshot().setting(LISTS) is None
    ask(session, f"UNDO {node.store.shared_snapshot().revision()}")
    (url,) = json.loads(node.store.shared_snapshot().setting(LISTS))
    assert with_keys(node, url) == URL


def test_a_roaming_id_is_no_name(node):
    assert Client(node, "allow all").ask("PUT", f"/v1/devices/{ID}", PHONE | {"name": ID})[0] == 409


def test_an_id_leaves_the_history_when_its_device_becomes_roaming(node):
    session = session_at(node)
    ask(session, f'SETTINGS views [{{"name": "kids", "devices": ["{ID}"]}}]')
    ask(session, f"DEVICE add Phone id={ID}")
    asyncio.run(come_to_rest(node, Redactor))
    assert not is_clean(stored(node))
    ask(session, "DEVICE set Phone roaming")
    asyncio.run(come_to_rest(node, Redactor))
    assert is_clean(stored(node)) and hash_id(ID) in node.store.shared_snapshot().setting("views")


def test_what_an_older_release_has_stored_is_hidden(node):
    for name, value in WITH_SECRETS.items():
        asyncio.run(node.apply(PutSetting(name, json.dumps(value, separators=(",", ":")))))
    asyncio.run(node.apply(PutSetting("devices", None), PutSetting("views", None)))
    asyncio.run(node.apply(PutSetting("device_rules", None)))
    asyncio.run(
        node.apply(*(PutSetting(f"logging.{x}_clients", None) for x in ("ignored", "uncounted")))
    )
    asyncio.run(come_to_rest(node, Redactor))
    assert is_clean(stored(node)) and with_keys(node, hide_keys(URL)) == URL


def test_the_key_of_a_check_belongs_to_its_pool(node):
    session, url = session_at(node), f"http://www.example.com/health?token={KEY}"
    ask(session, "ADD: example.com. 60 TXT zone")
    ask(session, f"POOL add www.example.com 192.0.2.1 check={url}")
    ask(session, "POOL set www.example.com interval=20")
    ask(session, f"POOL add thief.example.com 192.0.2.66 check={hide_keys(url)}")
    snapshot = node.store.shared_snapshot()
    check = find_pool(snapshot, parse_name("www.example.com.")).pool.check
    assert check.interval_s == 20 and is_clean(stored(node))
    assert find_url(snapshot, check.url, node.store.keys(), "www.example.com.") == url
    assert find_pool(snapshot, parse_name("thief.example.com.")) is None
