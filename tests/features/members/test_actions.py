"""What accounts with few rights see of settings and keys."""

from pathlib import Path

from dns_node.features.members.removal import Removal
from dns_node.service.alarms import REMOVAL, Alarms
from dns_node.service.workers import Workers
from tests.interfaces.fake_node import FakeNode
from tests.interfaces.http.conftest import Client
from tests.worlds import WORLD

HOOK = "https://hooks.example/secret"


def webhook(client: Client) -> object:
    _, found = client.ask("GET", "/v1/settings")
    return next(each["value"] for each in found["settings"] if each["name"] == "alarms.webhook")


def test_only_who_may_change_settings_sees_their_secrets(node: FakeNode, client: Client) -> None:
    viewer = Client(node, "allow read", name="viewer")
    assert webhook(viewer) is None
    status, _ = client.ask("PUT", "/v1/settings/alarms.webhook", {"value": HOOK})
    assert status == 200 and webhook(client) == HOOK
    assert webhook(viewer) == "(hidden)"


def test_rules_for_keys_tell_upper_from_lower_case(node: FakeNode, client: Client) -> None:
    for key in ("App.own", "app.foreign"):
        assert client.ask("PUT", f"/v1/keys/{key}", {"value": "1"})[0] == 200
    app = Client(node, "allow read, keys names App.*", name="app")
    assert app.ask("GET", "/v1/keys/App.own")[0] == 200
    assert app.ask("GET", "/v1/keys/app.foreign")[0] == 403


def test_a_removed_node_knows_it_after_a_restart_until_it_is_a_member(tmp_path: Path) -> None:
    Removal(WORLD, str(tmp_path), Alarms(WORLD.clock), Workers([])).begin("REMOVED")
    alarms = Alarms(WORLD.clock)
    removal = Removal(WORLD, str(tmp_path), alarms, Workers([]))
    removal.recall()
    assert alarms.by_subject() == {REMOVAL: "REMOVED"}
    removal.end()
    assert not alarms.by_subject()
    Removal(WORLD, str(tmp_path), alarms, Workers([])).recall()
    assert not alarms.by_subject()
