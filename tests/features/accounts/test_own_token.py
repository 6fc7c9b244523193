"""An account replaces its own token, without the right `accounts`."""

import pytest

from dns_node.features.accounts.accounts import find_actor
from dns_node.features.accounts.login_limits import NETWORK_FREE
from dns_node.interfaces.console.conversation import Conversation
from dns_node.interfaces.console.session import Session
from tests.features.accounts.test_sessions import PASSWORD, Browser
from tests.interfaces.fake_node import ask, session_at
from tests.interfaces.http.conftest import Client

RULE, RENEW = "allow update on a.example", "/v1/accounts/team/token"


def works(client, token):
    return client.ask("GET", "/v1/session", authorization=f"Bearer {token}")[0] == 200


def test_the_new_token_replaces_the_old_one_and_has_the_same_rules(node):
    team, other = Client(node, RULE, name="team"), Client(node, RULE, name="other")
    assert other.ask("POST", RENEW)[0] == 403
    status, made = team.ask("POST", RENEW)
    assert (status, works(team, team.token), works(team, made["token"])) == (200, False, True)
    assert node.store.shared_snapshot().account("team").rules == (RULE,)


@pytest.mark.parametrize("limit", ["from 192.0.2.0/24", "until 2001-01-01", "through dns"])
def test_a_token_that_may_do_nothing_here_cannot_lock_out_its_owner(node, limit):
    team = Client(node, RULE, name="team")
    node.store.now_ms = lambda: 0
    assert ask(session_at(node), f"ACCOUNT set team {RULE} {limit}").exit_status == 0
    del node.store.now_ms
    assert (team.ask("POST", RENEW)[0], works(team, team.token)) == (403, True)


def test_the_console_replaces_it_too_but_not_in_a_dry_run(node):
    team = Client(node, RULE, name="team")
    actor = find_actor(node.store.shared_snapshot(), team.token, "http", "127.0.0.1")
    session = Session(Conversation(node, node.features, actor, interface="ctl"))
    assert "team_" not in ask(session, "ACCOUNT set team token dry-run").lines[0]
    assert works(team, team.token)
    token = ask(session, "ACCOUNT set team token").lines[0]
    assert ask(session, "ACCOUNT set team token").exit_status == 1, "the old token is revoked"
    assert works(team, token)


@pytest.mark.parametrize("has_token", [True, False])
def test_a_login_needs_the_password_and_gets_no_first_token(node, has_token):
    admin = Client(node, "allow all")
    account = {"rules": [RULE], "token": has_token, "password": PASSWORD}
    assert admin.ask("PUT", "/v1/accounts/team", account)[0] == 200
    browser = Browser(admin)
    assert browser.log_in(name="team") == 200
    assert browser.ask("GET", "/v1/ctl", upgrade="dns-node-ctl")[0] == 403
    assert browser.ask("POST", RENEW, {"password": PASSWORD})[0] == (200 if has_token else 403)
    statuses = [browser.ask("POST", RENEW)[0] for _ in range(NETWORK_FREE + 1)]
    assert statuses == [403] * NETWORK_FREE + [429]
