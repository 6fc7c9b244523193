"""People: passwords, sessions, one-time passwords, links, and what other web sites can't do."""

import base64
import json
from http.cookies import SimpleCookie

import pytest
from cryptography.hazmat.primitives.hashes import SHA1
from cryptography.hazmat.primitives.twofactor.totp import TOTP
from twisted.internet.defer import ensureDeferred

from dns_node.cluster.replication.store_machine import StoreMachine
from dns_node.features.accounts.login_limits import NETWORK_FREE
from tests.cluster.operations.keyrings import first_keyring
from tests.interfaces.fake_node import NOW_MS
from tests.interfaces.http.conftest import Client
from tests.system_clock import YEAR_S

PASSWORD = "correct horse battery"


class Browser:
    """Sends the cookie that it was given, as a page of *origin* does."""

    def __init__(self, client, origin="http://node:8080"):
        self.client, self.origin, self.cookie, self.key = client, origin, "", ""

    def ask(self, method, target, body=None, **headers):
        """Return the status and the JSON of the reply."""
        given = {"authorization": "", "host": "node:8080", "cookie": self.cookie, **headers}
        given["x_session_key"] = self.key
        if method != "GET":
            given["origin"] = self.origin
        octets = b"" if body is None else json.dumps(body).encode()
        reply = self.client.raw(method, target, octets, **given)
        for cookie in SimpleCookie(dict(reply.headers).get("Set-Cookie", "")).values():
            self.cookie = f"{cookie.key}={cookie.value}"
        found = json.loads(reply.octets)
        self.key = found.get("key") or self.key
        return reply.status, found

    def log_in(self, password=PASSWORD, name="anna", code=""):
        """Return the status of a login."""
        asked = {"name": name, "password": password, "code": code}
        return self.ask("POST", "/v1/session", asked)[0]


@pytest.fixture
def client(node):
    """A client that may do everything, at a node where Anna has a password."""
    node.store.keys = lambda: first_keyring()[1]
    client = Client(node, "allow all")
    anna = {"rules": ["allow read, update"], "token": False, "password": PASSWORD}
    assert client.ask("PUT", "/v1/accounts/anna", anna)[1]["token"] is None
    return client


def test_a_session_stands_for_its_account_until_it_ends(client):
    browser, other = Browser(client), Browser(client)
    assert browser.ask("GET", "/v1/zones")[0] == 401
    assert browser.log_in("wrong") == 401 and browser.log_in() == 200 and other.log_in() == 200
    assert browser.ask("GET", "/v1/session")[1]["name"] == "anna"
    record = {"records": ["192.0.2.1"]}
    client.ask("PUT", "/v1/rrsets/a.example/TXT", {"records": ['"x"']})
    assert browser.ask("PUT", "/v1/rrsets/www.a.example/A", record)[0] == 200
    assert browser.ask("PUT", "/v1/rrsets/a.example/NS", {"records": ["x."]})[0] == 403
    _, history = client.ask("GET", "/v1/history?limit=1")
    assert history["revisions"][0]["actor"] == "anna"
    old = browser.cookie
    assert browser.ask("DELETE", "/v1/session")[0] == 200
    browser.cookie = old
    assert browser.ask("GET", "/v1/session")[0] == 401
    assert other.ask("GET", "/v1/session")[0] == 200


def test_a_session_does_not_last_until_the_date_of_a_clock_that_was_ahead(client, node):
    after, during = Browser(client), Browser(client)
    node.replica.progress.now_ms = lambda: NOW_MS + YEAR_S * 1000
    assert during.log_in() == 200
    node.replica.progress.now_ms = lambda: NOW_MS
    assert during.ask("GET", "/v1/session")[0] == 401
    assert after.log_in() == 200
    node.replica.progress.now_ms = lambda: NOW_MS - 60_000
    assert after.ask("GET", "/v1/session")[0] == 200


def test_a_new_password_ends_the_other_sessions(client):
    browser, other = Browser(client), Browser(client)
    assert browser.log_in() == other.log_in() == 200
    wrong = {"current": "wrong", "new": "another one entirely"}
    assert browser.ask("PUT", "/v1/session/password", wrong)[0] == 401
    assert browser.ask("PUT", "/v1/session/password", wrong | {"current": PASSWORD})[0] == 200
    assert browser.ask("GET", "/v1/session")[0] == 200
    assert other.ask("GET", "/v1/session")[0] == 401
    assert other.log_in() == 401 and other.log_in("another one entirely") == 200


def test_pages_of_other_sites_can_change_nothing(client):
    browser = Browser(client)
    assert browser.log_in() == 200
    client.ask("PUT", "/v1/rrsets/a.example/TXT", {"records": ['"x"']})
    put = ("PUT", "/v1/rrsets/www.a.example/A", {"records": ["192.0.2.1"]})
    for origin in ("http://evil.example", "http://node:3000", "null"):
        browser.origin = origin
        assert browser.ask(*put)[0] == 403
    browser.origin = "http://node:8080"
    assert browser.ask(*put, sec_fetch_site="cross-site")[0] == 403
    assert browser.ask(*put, sec_fetch_site="same-origin")[0] == 200


def test_a_page_behind_a_proxy_that_rewrites_the_host_can_log_in(client):
    browser = Browser(client, "http://dns.example:81")
    login = "POST", "/v1/session", {"name": "anna", "password": PASSWORD}
    assert browser.ask(*login)[0] == 403
    assert browser.ask(*login, sec_fetch_site="same-site")[0] == 403
    assert browser.ask(*login, x_forwarded_host="dns.example")[0] == 403
    assert browser.ask(*login, x_forwarded_host="dns.example:81")[0] == 200
    assert browser.ask(*login, sec_fetch_site="same-origin")[0] == 200


def test_a_one_time_password_works_once(client):
    browser = Browser(client)
    browser.log_in()
    _, offered = browser.ask("POST", "/v1/session/totp")
    totp = TOTP(base64.b32decode(offered["secret"]), 6, SHA1(), 30)
    first, second, third = (totp.generate(NOW_MS // 1000 + s).decode() for s in (-30, 0, 30))
    wrong = {"secret": offered["secret"], "code": "000000" if first != "000000" else "111111"}
    assert browser.ask("PUT", "/v1/session/totp", wrong)[0] == 422
    assert browser.ask("PUT", "/v1/session/totp", wrong | {"code": first})[0] == 200
    assert browser.log_in() == browser.log_in(code=first) == 401
    assert browser.log_in(code=second) == 200 and browser.log_in(code=second) == 401
    assert offered["secret"].encode() not in client.raw("GET", "/v1/history").octets
    assert browser.ask("DELETE", f"/v1/session/totp?code={second}")[0] == 401
    assert browser.ask("DELETE", f"/v1/session/totp?code={third}")[0] == 200
    assert browser.log_in() == 200


def test_guessing_is_slowed_even_with_the_right_password_at_last(client):
    browser = Browser(client)
    replies = [browser.log_in(f"guess {n}") for n in range(NETWORK_FREE + 2)]
    assert replies == [401] * NETWORK_FREE + [429] * 2
    assert browser.log_in() == 429
    assert client.ask("GET", "/v1/zones")[0] == 200


def test_a_link_lets_one_browser_in_once(client):
    code = client.ask("POST", "/v1/accounts/anna/login-link")[1]["link"]
    browser = Browser(client)
    assert browser.ask("POST", "/v1/session/link", {"link": code})[0] == 200
    assert browser.ask("GET", "/v1/session")[1]["name"] == "anna"
    assert Browser(client).ask("POST", "/v1/session/link", {"link": code})[0] == 401
    code = client.ask("POST", "/v1/accounts/anna/login-link")[1]["link"]
    client.ask("DELETE", "/v1/accounts/anna")
    client.ask("PUT", "/v1/accounts/anna", {"rules": ["allow all"]})
    assert Browser(client).ask("POST", "/v1/session/link", {"link": code})[0] == 401


def test_a_page_on_another_port_gets_the_cookie_and_can_do_nothing_with_it(client):
    browser, thief = Browser(client), Browser(client)
    browser.log_in()
    thief.cookie = browser.cookie
    assert thief.ask("GET", "/v1/zones")[0] == 401
    name = browser.cookie.partition("=")[0]
    browser.cookie = f'x={{"a":1}}; {name}=theirs; {browser.cookie}'
    assert browser.ask("GET", "/v1/zones")[0] == 200, "cookies of others don't matter"


def test_a_token_can_not_make_itself_a_password(client):
    new = {"new": "another one entirely"}
    assert client.ask("PUT", "/v1/session/password", new)[0] == 403
    assert client.ask("DELETE", "/v1/session")[0] == 403


def test_an_old_password_is_worth_nothing_once_it_is_changed(client):
    def change_first(on_result, function, *arguments):
        result = function(*arguments)
        del client.node.reactor.callInThreadWithCallback
        anna = {"rules": ["allow read"], "token": False, "password": "another one entirely"}
        request = client.request("PUT", "/v1/accounts/anna", json.dumps(anna).encode())
        changes.append(ensureDeferred(client.router.answer(request)).result.status)
        on_result(True, result)

    changes = []
    client.node.reactor.callInThreadWithCallback = change_first
    assert Browser(client).log_in() == 401 and changes == [200]


def test_without_a_majority_a_login_holds_on_this_node(client):
    browser = Browser(client)
    client.node.replica.is_lost = True
    assert browser.log_in() == 200 and browser.ask("GET", "/v1/zones")[0] == 200
    client.node.replica.is_lost = False
    anna = {"rules": ["allow read"], "token": False, "password": "another one entirely"}
    assert client.ask("PUT", "/v1/accounts/anna", anna)[0] == 200
    assert browser.ask("GET", "/v1/zones")[0] == 401


def test_a_node_without_its_snapshot_refuses_nobody_for_good(client, tmp_path):
    node, browser, stranger = client.node, Browser(client), Browser(client)
    assert browser.log_in() == 200
    known, node.machine = node.machine, StoreMachine(tmp_path / "joining")
    reply = client.raw("GET", "/v1/zones")
    assert (reply.status, reply.headers) == (503, (("Retry-After", "1"),))
    assert browser.ask("GET", "/v1/session")[0] == stranger.log_in() == 503
    assert stranger.ask("GET", "/v1/session")[0] == 401
    node.machine.close()
    node.machine = known
    assert client.ask("GET", "/v1/zones")[0] == browser.ask("GET", "/v1/session")[0] == 200
