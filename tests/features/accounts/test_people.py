"""Ordinary names, invitations, reset links, and the last administrator."""

import base64
import unicodedata
from urllib.parse import quote

import pytest
from cryptography.hazmat.primitives.hashes import SHA1
from cryptography.hazmat.primitives.twofactor.totp import TOTP
from hypothesis import given
from hypothesis import strategies as st

from dns_node.features.accounts.login_limits import NETWORK_FREE
from dns_node.wire.account_names import account_name, display_name
from dns_node.wire.key_names import key_text
from dns_node.wire.names import from_labels
from tests.features.accounts import test_sessions
from tests.features.accounts.test_sessions import PASSWORD, Browser
from tests.interfaces.fake_node import NOW_MS, ask, session_at
from tests.interfaces.http.conftest import Client

client = test_sessions.client

NEW = "another one entirely"
RESET, DAYS = "reset_password=true", "valid_s=259200"


def put(caller, name, *rules, **more):
    return caller.ask("PUT", f"/v1/accounts/{quote(name)}", {"rules": rules, **more})


def issue(client, query="", name="anna"):
    status, found = client.ask("POST", f"/v1/accounts/{quote(name)}/login-link?{query}")
    assert status == 200, found
    return found["link"]


def follow(browser, link, **more):
    return browser.ask("POST", "/v1/session/link", {"link": link, **more})[0]


def logged_in(client, name="anna"):
    browser = Browser(client)
    assert follow(browser, issue(client, name=name)) == 200
    return browser


@pytest.mark.parametrize(
    "name",
    [
        "Anna+dns_1@Example.org",
        "a" * 64 + "@example.org",
        "Sean O'Brien",
        "Jörg",
        "Jörg Müller",
        "jörg.b@müller.example",
    ],
)
def test_a_name_works_however_it_is_typed_and_is_shown_plainly(client, name):
    status, made = put(client, f"{name} ", "allow all", password=PASSWORD)
    assert status == 200, made
    typed = unicodedata.normalize("NFD", f" {name.upper()} ").replace("'", "\u2019")
    assert Browser(client).log_in(name=typed) == Browser(client).log_in(name=made["name"]) == 200
    me = logged_in(client, name).ask("GET", "/v1/session")[1]
    assert (me["name"], me["display_name"]) == (made["name"], name.lower())
    assert client.ask("GET", "/v1/session", authorization=f"Bearer {made['token']}")[0] == 200
    last = client.ask("GET", "/v1/history")[1]["revisions"][0]
    assert (last["actor"], last["display_actor"]) == (made["name"], name.lower())
    assert name.lower() in last["description"][0]
    for line in ("HISTORY", "ACCOUNT list", f'ACCOUNT remove "{typed}"'):
        said = "\n".join(ask(session_at(client.node), line).lines)
        assert name.lower() in said and made["name"] not in said


def test_names_that_earlier_releases_stored_keep_their_paths_and_keys(client):
    Client(client.node, "allow read", name=r"anna\032")
    assert client.ask("DELETE", "/v1/accounts/anna%5C%20")[0] == 200
    assert Browser(client).log_in() == 200
    key = put(client, "anna@example.org", "allow read", tsig="")[1]["tsig"]
    assert key.split(":")[1] == r"anna\064example.org"


@given(st.lists(st.text(min_size=1, max_size=8).map(str.encode), min_size=1, max_size=3))
def test_every_stored_name_is_found_by_the_text_that_is_shown(labels):
    name = key_text(from_labels(labels))
    assert account_name(display_name(name)) == account_name(name) == name


def test_a_reset_link_works_once_and_ends_the_other_logins_and_links(client, tmp_path):
    thief, anna = logged_in(client), Browser(client)
    others = issue(client), issue(client, DAYS)
    replaced, link = issue(client, RESET), issue(client, RESET)
    files = [each.read_bytes() for each in tmp_path.rglob("data.mdb")]
    assert files and not any(link[-48:].encode() in each for each in files)
    assert follow(anna, replaced, password=NEW) == 401
    assert follow(anna, link) == follow(anna, link, password=NEW[:5]) == 422
    assert follow(anna, link, password=NEW) == anna.ask("GET", "/v1/session")[0] == 200
    assert thief.ask("GET", "/v1/session")[0] == follow(thief, link, password=PASSWORD) == 401
    assert [follow(thief, each) for each in others] == [401, 401]
    assert (anna.log_in(), anna.log_in(NEW)) == (401, 200)


@pytest.mark.parametrize("rule", ["allow read", "allow all"])
def test_a_stolen_login_resets_no_password(client, rule):
    put(client, "anna", rule)
    thief = Browser(client)
    for link in (issue(client), issue(client, DAYS)):
        assert follow(thief, link, password=NEW) == 403
        assert follow(thief, link) == 200
    assert thief.ask("PUT", "/v1/session/password", {"new": NEW})[0] == 401
    assert put(thief, "Anna ", rule, password=NEW)[0] == 403
    for query in (RESET, DAYS):
        assert thief.ask("POST", f"/v1/accounts/ANNA./login-link?{query}")[0] == 403


def test_a_reset_needs_the_second_factor_unless_it_resets_that_too(client):
    anna = logged_in(client)
    secret = anna.ask("POST", "/v1/session/totp")[1]["secret"]
    totp = TOTP(base64.b32decode(secret), 6, SHA1(), 30)
    first, second = (totp.generate(NOW_MS // 1000 + each).decode() for each in (0, 30))
    assert anna.ask("PUT", "/v1/session/totp", {"secret": secret, "code": first})[0] == 200
    assert follow(anna, issue(client, RESET), password=NEW, code=second) == 200
    link = issue(client, RESET)
    guesses = [follow(anna, link, password=NEW, code=second) for _ in range(NETWORK_FREE + 1)]
    assert guesses == [401] * NETWORK_FREE + [429]
    assert follow(anna, issue(client, f"{RESET}&reset_totp=true"), password=NEW) == 200
    assert not anna.ask("GET", "/v1/session")[1]["has_totp"]


def test_an_invitation_works_once_until_its_end(client, node):
    link = issue(client, DAYS)
    for hours, status in ((73, 401), (71, 200), (71, 401)):
        node.replica.progress.now_ms = lambda hours=hours: NOW_MS + hours * 3_600_000
        assert follow(Browser(client), link) == status


def test_the_last_administrator_who_can_log_in_can_not_step_down(client):
    put(client, "anna", "allow all")
    put(client, "ben", "allow all until 2999-01-01", password=PASSWORD)
    anna = logged_in(client)
    assert anna.ask("DELETE", "/v1/accounts/anna")[0] == 409
    for rules in (
        ["allow read"],
        ["deny accounts", "allow all"],
        ["allow all until 2999-01-01"],
        ["allow all through dns"],
        ["allow all from 192.0.2.0/24"],
    ):
        assert put(anna, "anna", *rules)[0] == put(anna, "anna", *rules, tsig="")[0] == 409
    assert logged_in(client, "tester").ask("DELETE", "/v1/accounts/anna")[0] == 409
    assert put(anna, "anna", "allow read, accounts")[0] == put(anna, "ben", "allow all")[0] == 200
    assert anna.ask("DELETE", "/v1/accounts/anna")[0] == 200
    assert client.ask("DELETE", "/v1/accounts/ben")[0] == 200, "programs may do it"
    assert logged_in(client, "tester").ask("DELETE", "/v1/accounts/tester")[0] == 409


def test_a_rule_for_a_missing_zone_gets_a_warning(client):
    client.ask("PUT", "/v1/rrsets/shop.example/TXT", {"records": ['"x"']})
    assert not put(client, "ben", "allow read on shop.example")[1]["warnings"]
    assert "shop.example" in put(client, "ben", "allow read on shpo.example")[1]["warnings"][0]
    assert put(client, "ben", "allow transfer on shop.test", tsig="")[1]["messages"]
    blind = Client(client.node, "allow accounts", name="blind")
    assert not put(blind, "ben", "allow read on shpo.example")[1]["warnings"]
