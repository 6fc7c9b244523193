"""Logins through an identity provider.  `tests/page/test_keycloak.py` has a real one."""

import base64
import json
import logging
from functools import cache

import pytest
from joserfc import jws, jwt
from joserfc.jwk import OctKey
from twisted.internet.defer import ensureDeferred
from twisted.python.failure import Failure

from dns_node.config.shared_settings import in_force
from dns_node.features.accounts.accounts import check_account
from dns_node.features.accounts.openid.errors import ProviderError
from dns_node.features.accounts.openid.flow import ALARM, ATTEMPT_S
from dns_node.features.accounts.openid.people import account_name
from dns_node.features.accounts.passwords import SALT_OCTETS, hash_password
from tests.cluster.operations.keyrings import first_keyring
from tests.features.accounts.identity_provider import CLIENT, SECRET, IdentityProvider, new_key
from tests.features.accounts.test_sessions import PASSWORD, Browser
from tests.interfaces.fake_node import NOW_MS, ask, session_at
from tests.interfaces.http.conftest import Client
from tests.service.background import run_tasks
from tests.worlds import InlineReactor

PATH = "/v1/session/openid"
NOW_S = NOW_MS // 1000
GROUPS = {"admins": "administrator", "shop": ["zone-viewer shop.test", "allow read on b.test"]}
BEN = {"sub": "1", "preferred_username": "Ben", "groups": ["shop", "others"]}
BENS_RULES = ["allow read on shop.test", "allow read on b.test"]


def put(client, name, value):
    """Change a setting, and put it in force; return the status."""
    change = {"do": "set-setting", "name": name, "value": value}
    status, node = client.ask("POST", "/v1/changes", {"changes": [change]})[0], client.node
    with node.store.snapshot() as snapshot:
        node.settings = in_force(node.settings, dict(snapshot.settings()))
    return status


@cache
def hash_of(password):
    return hash_password(password, bytes(SALT_OCTETS))


def hash_once(on_result, work, *arguments):
    """Run a job of the thread pool at once. All tests share the hash of a password."""
    job = (hash_of, arguments[0]) if work is hash_password else (work, *arguments)
    InlineReactor().callInThreadWithCallback(on_result, *job)


@pytest.fixture
def provider():
    """A provider that behaves."""
    made = IdentityProvider(NOW_S)
    yield made
    made.stop()


@pytest.fixture
def client(node, provider):
    """An administrator at a node that knows the provider, and where Anna has a password."""
    node.reactor.callInThreadWithCallback = hash_once
    node.store.keys = lambda: first_keyring()[1]
    client = Client(node, "allow all")
    anna = {"rules": ["allow all"], "token": False, "password": PASSWORD}
    assert client.ask("PUT", "/v1/accounts/anna", anna)[0] == 200
    assert put(client, "openid.provider", known(provider)) == 200
    assert put(client, "openid.groups", GROUPS) == 200
    return client


def known(provider, **more):
    return {"issuer": provider.issuer, "client_id": CLIENT, "password": SECRET, **more}


def visit(browser, provider, **claims):
    """Return what the page sends when the browser is back from the provider."""
    status, found = browser.ask("POST", PATH, {"origin": browser.origin})
    assert status == 200, found
    return {"ticket": found["ticket"], **provider.log_in(found["url"], **BEN | claims)}


def log_in(browser, provider, **claims):
    return browser.ask("PUT", PATH, visit(browser, provider, **claims))


def accounts(client):
    return {each["name"]: each for each in client.ask("GET", "/v1/accounts")[1]["accounts"]}


def test_a_person_gets_the_rules_of_their_groups_and_history_names_them(client, provider):
    browser = Browser(client)
    assert browser.ask("GET", PATH)[1] == {"label": "127.0.0.1"}
    _, me = log_in(browser, provider)
    assert (me["name"], me["rules"], me["has_provider"]) == ("ben", BENS_RULES, True)
    record = {"records": ["192.0.2.1"]}
    assert browser.ask("PUT", "/v1/rrsets/www.shop.test/A", record)[0] == 403
    assert log_in(browser, provider, groups="admins")[1]["rules"] == ["allow all"]
    assert browser.ask("PUT", "/v1/rrsets/www.shop.test/A", record)[0] == 200
    assert client.ask("GET", "/v1/history?limit=1")[1]["revisions"][0]["actor"] == "ben"


@pytest.mark.parametrize("groups", [["others"], [], None, 7])
def test_without_a_group_one_is_refused_and_loses_earlier_sessions(client, provider, groups):
    earlier = Browser(client)
    assert log_in(earlier, provider, groups=groups)[0] == 403
    assert "ben" not in accounts(client)
    assert log_in(earlier, provider)[0] == 200
    assert log_in(Browser(client), provider, groups=groups)[0] == 403
    assert earlier.ask("GET", "/v1/session")[0] == 401
    assert log_in(earlier, provider)[1]["rules"] == BENS_RULES


@pytest.mark.parametrize("name", ["Anna", "admin", "ben", "…"])
def test_nobody_gets_the_account_of_somebody_else(client, provider, name):
    assert log_in(Browser(client), provider)[0] == 200
    before = accounts(client)
    other = {"sub": "2", "preferred_username": name, "groups": ["admins"]}
    assert log_in(Browser(client), provider, **other)[0] == 403
    assert accounts(client) == before


def test_a_person_who_is_renamed_keeps_the_account(client, provider):
    log_in(Browser(client), provider)
    assert log_in(Browser(client), provider, preferred_username="anna")[1]["name"] == "ben"


@pytest.mark.parametrize("text", ["Zoë@example.com", "a..b", "DOM\\x y", "x" * 62 + ".yy", "_a;b"])
def test_names_become_those_of_accounts(text):
    check_account(account_name(text), ["allow read"])


def test_an_account_of_the_provider_gets_no_other_way_in(client, provider):
    browser, console = Browser(client), session_at(client.node)
    log_in(browser, provider)
    before = accounts(client)
    assert browser.ask("PUT", "/v1/session/password", {"new": PASSWORD})[0] == 422
    assert client.ask("POST", "/v1/accounts/ben/login-link")[0] == 422
    for line in ("LOGIN ben", "ACCOUNT ben token", "ACCOUNT ben tsig", "ACCOUNT ben viewer"):
        assert ask(console, line).exit_status != 0
    assert accounts(client) == before
    assert client.ask("DELETE", "/v1/accounts/ben")[0] == 200
    assert browser.ask("GET", "/v1/session")[0] == 401


@pytest.mark.parametrize(
    "claims",
    [
        {"iss": "https://other.test"}, {"aud": "other"}, {"aud": None}, {"nonce": "other"},
        {"nonce": None}, {"exp": NOW_S - 100}, {"exp": None}, {"iat": NOW_S + 1000}, {"sub": None},
        {"sub": ""}, {"aud": [CLIENT, "other"], "azp": "other"}, {"exp": "never"},
    ],
    ids=str,
)  # fmt: skip
def test_an_id_token_must_be_for_this_login(client, provider, claims):
    assert log_in(Browser(client), provider, **claims)[0] == 503
    assert "ben" not in accounts(client)


def unsigned(claims):
    parts = (json.dumps(part).encode() for part in ({"alg": "none"}, claims))
    return "".join(base64.urlsafe_b64encode(part).decode().rstrip("=") + "." for part in parts)


def test_only_the_keys_that_the_provider_publishes_now_count(client, provider):
    browser, old = Browser(client), provider.key
    assert log_in(browser, provider)[0] == 200
    provider.key = new_key()
    assert log_in(browser, provider)[0] == 200
    for provider.sign in (  # noqa: B020
        lambda claims: jwt.encode({"alg": "ES256", "kid": old.kid}, claims, old),
        lambda claims: jwt.encode({"alg": "ES256", "kid": provider.key.kid}, claims, old),
        lambda claims: jwt.encode({"alg": "HS256"}, claims, OctKey.import_key(SECRET * 3)),
        lambda claims: "no token",
        unsigned,
    ):
        assert log_in(browser, provider)[0] == 503


def test_a_code_works_once_in_time_and_only_with_its_own_ticket(client, provider):
    browser = Browser(client)
    mine, theirs, late = (visit(browser, provider) for _ in range(3))
    for key, value in (*theirs.items(), ("ticket", "")):
        assert browser.ask("PUT", PATH, mine | {key: value})[0] == 403
    assert browser.ask("PUT", PATH, mine)[0] == 200
    assert browser.ask("PUT", PATH, mine)[0] == 403
    client.node.replica.progress.now_ms = lambda: NOW_MS + ATTEMPT_S * 1000
    assert browser.ask("PUT", PATH, late)[0] == 403


def test_groups_may_be_nested_in_the_user_information(client, provider):
    put(client, "openid.provider", known(provider, groups_claim="realm.roles"))
    provider.metadata["token_endpoint_auth_methods_supported"] = ["client_secret_post"]
    provider.userinfo = {"realm": {"roles": ["admins"]}}
    assert log_in(Browser(client), provider)[1]["rules"] == ["allow all"]
    provider.userinfo["sub"] = "2"
    assert log_in(Browser(client), provider)[0] == 503


@pytest.mark.parametrize(
    "metadata",
    [{"issuer": "https://other.test"}, {"jwks_uri": None}, {"authorization_endpoint": "data:,"}],
    ids=str,
)
def test_a_provider_that_does_not_fit_is_logged(client, provider, metadata, caplog):
    provider.metadata |= metadata
    browser = Browser(client)
    assert browser.ask("POST", PATH, {"origin": browser.origin})[0] == 503
    assert [each.levelno for each in caplog.records] == [logging.WARNING]


def test_a_provider_that_stays_away_is_an_alarm_until_it_is_back(client, provider):
    browser, node = Browser(client), client.node
    provider.is_away = True
    assert browser.ask("POST", PATH, {"origin": browser.origin})[0] == 503
    assert browser.log_in() == 200 and not node.alarms.is_on(ALARM)
    run_tasks(node, node.openid)
    assert node.alarms.is_on(ALARM)
    provider.is_away = False
    run_tasks(node, node.openid)
    assert not node.alarms.is_on(ALARM)


def test_a_wrong_client_secret_is_an_alarm_until_it_is_changed(client, provider):
    node = client.node
    put(client, "openid.provider", known(provider, password="wrong"))
    assert log_in(Browser(client), provider)[0] == 503
    run_tasks(node, node.openid)
    assert node.alarms.is_on(ALARM)
    put(client, "openid.provider", known(provider))
    run_tasks(node, node.openid)
    assert not node.alarms.is_on(ALARM)


@pytest.mark.parametrize("header", [{}, {"kid": "other"}, {"x5c": ["A" * 2000]}], ids=range(3))
def test_rfc7517_5_other_keys_and_headers_stop_no_login(client, provider, header):
    provider.other_keys = [
        {"kty": "EC", "crv": "BP-256", "x": "AA", "y": "AA"}, {"kty": "AKP"}, {"kty": "RSA"}, None,
        {"kty": "oct", "k": "AAAA"}, new_key().as_dict(private=False) | {"kid": provider.key.kid},
    ]  # fmt: skip
    registry = jws.JWSRegistry(algorithms=["ES256"])
    provider.sign = lambda claims: jwt.encode(
        {"alg": "ES256", **header}, claims, provider.key, registry=registry
    )
    assert log_in(Browser(client), provider)[0] == 200


def test_a_key_for_encryption_confirms_no_token(client, provider):
    other = new_key()
    provider.other_keys = [other.as_dict(private=False) | {"use": "enc"}]
    provider.sign = lambda claims: jwt.encode({"alg": "ES256"}, claims, other)
    assert log_in(Browser(client), provider)[0] == 503


@pytest.mark.parametrize("is_signed", [False, True])
def test_the_user_information_is_read_with_any_access_token(client, provider, is_signed):
    provider.access_token, provider.signs_userinfo = "a!b:c|d%", is_signed
    provider.userinfo = {"groups": ["admins"]}
    assert log_in(Browser(client), provider, groups=None)[1]["rules"] == ["allow all"]


def test_the_secret_is_posted_if_the_client_may_not_use_basic(client, provider):
    methods = ["client_secret_basic", "client_secret_post"]
    provider.metadata["token_endpoint_auth_methods_supported"] = methods
    assert log_in(Browser(client), provider)[0] == 200


def test_a_slash_behind_the_issuer_names_the_same_person(client, provider):
    assert log_in(Browser(client), provider)[0] == 200
    put(client, "openid.provider", known(provider, issuer=f"{provider.issuer}/"))
    assert log_in(Browser(client), provider, iss=f"{provider.issuer}/")[1]["name"] == "ben"


@pytest.mark.parametrize(
    ("claim", "claims", "status"),
    [
        ("access.dns.example.roles", {"access": {"dns.example": {"roles": ["admins"]}}}, 200),
        ("urn:roles", {"urn:roles": {"admins": {"1": "example.com"}}}, 200),
        ("roles", {"roles": {"admins": False}}, 403),
        ("groups", {"groups": "others,admins"}, 403),
        ("email", {"email": "admins", "email_verified": True}, 200),
        ("email", {"email": "admins", "email_verified": False}, 403),
    ],
)
def test_groups_come_in_the_forms_of_real_providers(client, provider, claim, claims, status):
    put(client, "openid.provider", known(provider, groups_claim=claim))
    assert log_in(Browser(client), provider, **claims)[0] == status


def test_each_cause_of_missing_rights_has_its_own_reason(client, provider):
    causes = [
        {"groups": None}, {"groups": []}, {"groups": [{"name": "admins"}]}, {"groups": ["others"]},
        {"groups": None, "_claim_names": {"groups": "src1"}},
    ]  # fmt: skip
    reasons = [log_in(Browser(client), provider, **each)[1]["detail"] for each in causes]
    assert len(set(reasons)) == len(causes)
    assert (
        log_in(Browser(client), provider, groups=None, hasgroups=True)[1]["detail"] == reasons[-1]
    )


@pytest.mark.parametrize(
    "keys",
    [
        {"issuer": "https://login.microsoftonline.com/common/v2.0"}, {"client_id": "dns "},
        {"issuer": "https://id.test/realms/a/protocol/openid-connect/auth"},
        {"scopes": ["profile,groups"]}, {"name_claim": "{{ .email }}"},
        {"groups_claim": "$.realm_access.roles[*]"},
    ],
    ids=str,
)  # fmt: skip
def test_spellings_of_other_programs_are_refused(client, provider, keys):
    assert put(client, "openid.provider", known(provider, **keys)) in (409, 422)


def test_a_provider_that_hangs_takes_one_thread(client):
    threads = []
    client.node.reactor.callInThreadWithCallback = lambda on_result, *_: threads.append(on_result)
    request = client.request("POST", PATH, b'{"origin": "https://dns.test"}')
    replies = [ensureDeferred(client.router.answer(request)) for _ in range(50)]
    while threads:
        assert len(threads) == 1
        threads.pop()(False, Failure(ProviderError("it does not answer")))
    assert {reply.result.status for reply in replies} == {503}


def test_without_a_majority_only_those_get_in_whose_rights_are_stored(client, provider):
    assert log_in(Browser(client), provider, groups=["admins"])[0] == 200
    client.node.replica.is_lost = True
    browser = Browser(client)
    assert log_in(browser, provider)[0] == 503
    assert log_in(browser, provider, groups=["admins"])[0] == 200
    assert browser.ask("GET", "/v1/zones")[0] == 200


def test_the_client_secret_is_sealed_and_stays_with_its_provider(client, provider):
    assert SECRET not in repr(client.node.replica.commands)
    same = {"issuer": provider.issuer, "client_id": CLIENT, "label": "Staff"}
    assert put(client, "openid.provider", same | {"issuer": f"{provider.issuer}2"}) == 409
    assert put(client, "openid.provider", same) == 200
    assert log_in(Browser(client), provider)[0] == 200
    assert put(client, "openid.provider", same | {"password": "wrong"}) == 200
    assert log_in(Browser(client), provider)[0] == 503
    assert put(client, "openid.provider", None) == 200
    assert Browser(client).ask("GET", PATH)[1] == {"label": None}


@pytest.mark.parametrize(
    "line",
    [
        'openid.groups {"a": "boss"}',
        'openid.groups {"a": "zone"}',
        'openid.groups {"a": []}',
        'openid.groups {"*": "viewer"}',
        'openid.provider {"issuer": "http://id.test", "client_id": "a", "password": "b"}',
    ],
)
def test_settings_that_cannot_work_are_refused(client, line):
    assert ask(session_at(client.node), f"SETTINGS {line}").exit_status != 0


def test_only_those_who_may_grant_rights_change_these_settings(client):
    other = Client(client.node, "allow read, settings", name="other")
    assert put(other, "openid.groups", {"mine": "administrator"}) == 403
    assert put(other, "openid.provider", None) == 403


def test_the_last_administrator_can_not_remove_the_provider_that_lets_them_in(client, provider):
    ben = Browser(client)
    assert log_in(ben, provider, groups="admins")[0] == 200
    assert ben.ask("DELETE", "/v1/accounts/anna")[0] == 200
    for name, value, status in (
        ("provider", None, 409),
        ("groups", {"admins": "viewer"}, 409),
        ("groups", {"admins": "administrator"}, 200),
    ):
        assert ben.ask("PUT", f"/v1/settings/openid.{name}", {"value": value})[0] == status
