"""The account whose token comes from a file."""

import asyncio

import pytest

from dns_node.diagnostics.errors import InputError
from dns_node.features.accounts.automation_token import FILE, AutomationToken

FIRST, SECOND = (f"robot_{digit * 48}" for digit in "12")


@pytest.fixture
def file(tmp_path, monkeypatch):
    monkeypatch.setenv(FILE, str(tmp_path / "token"))
    return tmp_path / "token"


def status(client, token, path="/v1/accounts"):
    return client.ask("GET", path, authorization=f"Bearer {token}")[0]


def test_the_account_follows_a_file_that_appears_and_changes(node, client, file):
    part = AutomationToken(node)
    asyncio.run(part.follow())
    for valid, invalid in (FIRST, SECOND), (SECOND, FIRST):
        file.write_text(valid)
        asyncio.run(part.follow())
        assert (status(client, valid), status(client, invalid)) == (200, 401)


def test_a_restart_restores_the_token_but_keeps_narrowed_rules(node, client, file):
    file.write_text(FIRST)
    part = AutomationToken(node)
    asyncio.run(part.follow())
    client.ask("PUT", "/v1/accounts/robot", {"rules": ["allow read"], "token": True})
    asyncio.run(part.follow())
    assert status(client, FIRST) == 401
    asyncio.run(AutomationToken(node).follow())
    assert (status(client, FIRST, "/v1/zones"), status(client, FIRST)) == (200, 403)


def test_a_lost_change_is_repeated(node, client, file):
    file.write_text(FIRST)
    part = AutomationToken(node)
    for node.replica.is_lost in True, False:
        asyncio.run(part.follow())
    assert status(client, FIRST) == 200


@pytest.mark.parametrize("token", ["robot_1234", "1" * 48, f"two words_{'1' * 48}"])
def test_a_weak_or_malformed_token_is_refused_and_not_shown(node, file, token):
    file.write_text(token)
    with pytest.raises(InputError) as refusal:
        asyncio.run(AutomationToken(node).follow())
    assert token not in str(refusal.value)
