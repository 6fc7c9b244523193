"""`If-Match` keeps a request from acting on an account that somebody else has changed."""

import pytest

from tests.cluster.operations.keyrings import first_keyring
from tests.features.accounts.test_sessions import PASSWORD, Browser
from tests.interfaces.follower import Follower
from tests.interfaces.http.conftest import Client

ANNA = "/v1/accounts/anna"
ALL = {"rules": ["allow all"]}
REQUESTS = {
    "rules": ("PUT", ANNA, ALL),
    "token": ("PUT", ANNA, ALL | {"token": True}),
    "password": ("PUT", ANNA, ALL | {"password": PASSWORD, "reset_totp": True}),
    "key": ("PUT", ANNA, ALL | {"tsig": ""}),
    "link": ("POST", f"{ANNA}/login-link", None),
    "invitation": ("POST", f"{ANNA}/login-link?valid_s=86400", None),
    "reset link": ("POST", f"{ANNA}/login-link?reset_password=true", None),
    "removal": ("DELETE", ANNA, None),
}
CHANGES = {
    "rules": [("PUT", ANNA, {"rules": ["allow read"]})],
    "token": [REQUESTS["token"]],
    "password": [REQUESTS["password"]],
    "key": [REQUESTS["key"]],
    "new account": [REQUESTS["removal"], ("PUT", ANNA, ALL | {"token": False})],
}


@pytest.fixture
def client(node):
    """A client that may only manage accounts, at a node where Anna is an administrator."""
    node.store.keys = lambda: first_keyring()[1]
    client = Client(node, "allow accounts")
    assert client.ask("PUT", ANNA, ALL | {"token": False})[0] == 200
    return client


def version(client, name="anna"):
    accounts = client.ask("GET", "/v1/accounts")[1]["accounts"]
    return next((f'"{each["version"]}"' for each in accounts if each["name"] == name), None)


@pytest.mark.parametrize("change", CHANGES)
def test_nothing_is_done_to_an_account_that_has_changed(client, node, change):
    read = version(client)
    for request in CHANGES[change]:
        assert client.ask(*request)[0] == 200
    revision = node.store.shared_snapshot().revision()
    for request in REQUESTS.values():
        assert client.ask(*request, if_match=read)[0] == 412
    assert node.store.shared_snapshot().revision() == revision


def test_each_request_works_with_the_version_that_the_previous_one_returned(client):
    current = version(client)
    for request in REQUESTS.values():
        status, reply = client.ask(*request, if_match=f'"other", {current}')
        assert status == 200
        current = f'"{reply["version"]}"' if "version" in reply else current
    assert version(client) is None


def test_a_removed_account_does_not_come_back(client):
    read = version(client)
    assert client.ask("PUT", ANNA, ALL, if_match="*")[0] == 200
    client.ask("DELETE", ANNA)
    for tag in read, "*":
        for kind in "rules", "key":
            assert client.ask(*REQUESTS[kind], if_match=tag)[0] == 412
    assert version(client) is None


def test_a_login_keeps_the_version_and_a_new_account_has_another_identity(client):
    browser, identities = Browser(client), set()
    for _ in range(2):
        client.ask(*REQUESTS["password"])
        read = version(client)
        assert browser.log_in() == 200
        identities.add(browser.ask("GET", "/v1/session")[1]["identity"])
        assert client.ask("DELETE", ANNA, if_match=read)[0] == 200
    assert len(identities) == 2


def test_the_longest_name_can_be_saved_with_its_version(client):
    path = f"/v1/accounts/{'.'.join(['a' * 62] * 4)}"
    saved = client.ask("PUT", path, ALL)[1]["version"]
    assert client.ask("PUT", path, {"rules": ["allow read"]}, if_match=f'"{saved}"')[0] == 200


@pytest.mark.parametrize("kind", ["rules", "link", "invitation", "removal"])
def test_a_follower_that_is_behind_refuses_an_outdated_version(client, node, tmp_path, kind):
    follower = Follower(tmp_path / "follower", node)
    elsewhere = Client(follower, "allow accounts", name="other")
    read = version(elsewhere)
    client.ask(*CHANGES["rules"][0])
    assert elsewhere.ask(*REQUESTS[kind], if_match=read)[0] == 412
    follower.close()
