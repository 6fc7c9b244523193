"""Logins that last for months, their list, and ending them."""

import asyncio

import pytest

from dns_node.cluster.operations.secrets import SESSIONS_MAX
from dns_node.features.accounts.open_sessions import OpenSessions
from dns_node.service.access.rules import DAY_S
from tests.features.accounts import test_sessions
from tests.features.accounts.test_people import NEW, follow, issue, logged_in, put
from tests.features.accounts.test_sessions import PASSWORD, Browser
from tests.interfaces.fake_node import NOW_MS, ask, session_at
from tests.service.background import come_to_rest

client = test_sessions.client

IPHONE = "Mozilla/5.0 (iPhone; CPU iPhone OS 18_0 like Mac OS X) AppleWebKit/605.1.15 Safari/604.1"


def stay(client):
    """Return a phone whose user wants to stay logged in, and the lifetime of its login."""
    phone, asked = Browser(client), {"name": "anna", "password": PASSWORD, "stay": True}
    return phone, phone.ask("POST", "/v1/session", asked, user_agent=IPHONE)[1]["lifetime_s"]


def is_in(browser):
    return browser.ask("GET", "/v1/session")[0] == 200


def set_clock(client, later_s):
    client.node.replica.progress.now_ms = lambda: NOW_MS + later_s * 1000


def stored(client):
    """Return Anna's sessions as another node would find them, after this one has saved its own."""
    asyncio.run(come_to_rest(client.node, OpenSessions))
    return client.node.store.shared_snapshot().account("anna").sessions


def test_only_a_login_that_asks_for_it_lasts_for_months(client):
    (phone, lifetime_s), invited = stay(client), Browser(client)
    assert follow(invited, issue(client), stay=True) == 200
    for _ in range(SESSIONS_MAX):
        short = logged_in(client)
    assert lifetime_s == 180 * DAY_S and len(stored(client)) == SESSIONS_MAX
    assert phone.key not in str(stored(client))
    set_clock(client, 179 * DAY_S)
    assert is_in(phone) and is_in(invited) and not is_in(short)
    assert phone.ask("PUT", "/v1/session/password", {"current": PASSWORD, "new": NEW})[0] == 200
    assert not is_in(invited)
    set_clock(client, 358 * DAY_S)
    assert is_in(phone)
    set_clock(client, 360 * DAY_S)
    assert not is_in(phone)


def test_people_see_and_end_their_own_logins_and_administrators_all(client):
    put(client, "ben", "allow pause")
    phone, laptop, ben = stay(client)[0], logged_in(client), logged_in(client, "ben")
    logins = {each["is_current"]: each for each in laptop.ask("GET", "/v1/logins")[1]["logins"]}
    assert (logins[False]["browser"], logins[False]["address"]) == ("Safari on iPhone", "127.0.0.1")
    assert [each["account"] for each in ben.ask("GET", "/v1/logins")[1]["logins"]] == ["ben"]
    assert len(client.ask("GET", "/v1/logins")[1]["logins"]) == 3
    target = f"/v1/accounts/anna/logins/{logins[False]['id']}"
    assert ben.ask("DELETE", target)[0] == 403 and is_in(phone)
    assert laptop.ask("DELETE", target)[0] == 200 and laptop.ask("DELETE", target)[0] == 404
    assert not is_in(phone) and is_in(laptop) and len(stored(client)) == 1
    console = session_at(client.node)
    assert logins[True]["id"] in "".join(ask(console, "LOGINS list anna").lines)
    assert ask(console, "LOGINS end anna all dry-run").exit_status == 0 and is_in(laptop)
    assert ask(console, "LOGINS end anna all").exit_status == 0
    assert not is_in(laptop) and is_in(ben) and not stored(client)


@pytest.mark.parametrize(("later_s", "saved_s"), [(3599, 0), (3600, 3600)])
def test_the_last_use_is_saved_once_an_hour_and_leaves_no_history(client, later_s, saved_s):
    phone, _ = stay(client)
    revision = client.node.store.shared_snapshot().revision()
    set_clock(client, later_s)
    assert phone.ask("GET", "/v1/logins")[1]["logins"][0]["used_ms"] == NOW_MS + later_s * 1000
    assert stored(client)[0].used_ms == NOW_MS + saved_s * 1000
    assert client.node.store.shared_snapshot().revision() == revision


def test_without_a_majority_logins_are_short_and_reach_the_cluster_later(client):
    old, _ = stay(client)
    client.node.replica.is_lost = True
    new, lifetime_s = stay(client)
    assert lifetime_s == 12 * 3600 and is_in(new)
    assert old.ask("DELETE", "/v1/session")[0] == 503 and not is_in(old)
    client.node.replica.is_lost = False
    assert [each.until_ms for each in stored(client)] == [NOW_MS + lifetime_s * 1000]
    assert is_in(new) and not is_in(old)


def test_without_a_majority_a_login_ends_here_at_once_and_everywhere_later(client):
    phone, _ = stay(client)
    name = phone.ask("GET", "/v1/session")[1]["name"]
    client.node.replica.is_lost = True
    status, reply = phone.ask("DELETE", f"/v1/accounts/{name}/logins/all")
    assert status == 200 and reply["revision"] == 0 and not is_in(phone), reply
    client.node.replica.is_lost = False
    assert not stored(client)
