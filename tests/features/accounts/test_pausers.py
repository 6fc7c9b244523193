"""The right `pause`. `tests.features.test_rights` tries it on all other actions."""

import pytest

from dns_node.service.access.rules import expand_role, parse_rule
from tests.features.blocking import test_layers
from tests.features.blocking.test_layers import BEDTIME, EVERYBODY, blocked_for
from tests.interfaces.fake_node import FakeNode, ask, session_at
from tests.interfaces.http.conftest import Client

home, _family = test_layers.home, test_layers._family

OWN_TABLET = "allow pause devices tablet"


def post(client, target, **body):
    return client.ask("POST", f"/v1/blocking/{target}", body if "pause" in target else None)[0]


def rules_of(home, name):
    return home.node.store.shared_snapshot().account(name).rules


def test_a_child_lifts_only_the_rules_for_everybody_and_only_on_its_device(home):
    home.do("BLOCK ad.example", "BLOCK adult.example view=young", "BLOCK own.example device=Tablet")
    child = Client(home.node, OWN_TABLET, name="kim")
    assert post(child, "pause?device=10.7.0.1", duration_s=60) == 200
    assert blocked_for(home, "ad.example") == ["Phone", "Laptop"]
    assert blocked_for(home, "ad.example", later_s=62) == EVERYBODY
    assert "Tablet" in blocked_for(home, "adult.example")
    assert blocked_for(home, "own.example") == ["Tablet"]
    family = child.ask("GET", "/v1/blocking/family")[1]
    assert [(each["device"], bool(each["paused_until"])) for each in family["clients"]] == [
        ("Tablet", True)
    ]
    assert not family["everybody"]["may_pause"] and "young" not in str(family)
    assert post(child, "resume?device=Tablet") == 200
    assert blocked_for(home, "ad.example") == EVERYBODY


@pytest.mark.parametrize("owner", ["view=young", "device=Tablet"])
def test_a_bedtime_yields_to_the_pause_of_a_parent_but_not_of_a_child(home, owner):
    home.do(f"{BEDTIME} {owner}")
    child = Client(home.node, "allow pause", name="kim")
    parent = Client(home.node, "allow exceptions", name="ben")
    for client, is_lifted in ((child, False), (parent, True), (home.client, True)):
        assert post(client, "pause?device=Tablet") == 200
        assert ("Tablet" not in blocked_for(home, "news.example")) == is_lifted
    assert post(child, "pause?device=Tablet") == post(child, "resume?device=Tablet") == 403
    assert "Tablet" not in blocked_for(home, "news.example")
    home.do("BLOCKING resume device=Tablet", "BLOCKING more-time device=Tablet")
    for client in child, parent:
        assert post(client, "pause?device=Tablet") == post(client, "resume?device=Tablet") == 200
        assert "Tablet" not in blocked_for(home, "news.example"), "the extra time stays"


def test_a_parent_sees_that_the_internet_is_off(home):
    home.do(f"{BEDTIME} device=Tablet", "BLOCK add all for 1h device=Tablet")
    parent = Client(home.node, "allow exceptions", name="ben")

    def offline():
        clients = parent.ask("GET", "/v1/blocking/family")[1]["clients"]
        return [each["device"] for each in clients if each["is_offline"]]

    assert offline() == ["Tablet"]
    reply = parent.ask("POST", "/v1/blocking/more-time?device=Tablet", {})[1]
    assert "all_blocked" in [each["code"] for each in reply["messages"]]
    assert post(parent, "pause?device=Tablet") == 200 and offline() == []


def test_a_pause_for_everybody_names_no_clients(home):
    home.do("BLOCK ad.example", f"{BEDTIME} view=young", "BLOCK own.example device=Tablet")
    status, reply = Client(home.node, "allow pause", name="kim").ask(
        "POST", "/v1/blocking/pause", {}
    )
    assert status == 200 and "young" not in str(reply) and "Tablet" not in str(reply)
    assert blocked_for(home, "ad.example") == ["Tablet", "Phone"]


def test_requests_beyond_the_right_change_nothing(home):
    before = home.stored()
    for rules, target, body in (
        *(([OWN_TABLET], f"{kind}{clients}", {}) for kind in ("pause", "resume")
          for clients in ("", "?device=Phone", "?device=Unknown", "?view=young")),
        (["allow pause"], "pause?view=young", {}),
        (["allow pause"], "pause?device=192.0.2.99", {}),
        (["allow pause"], "pause?device=Tablet", {"keep_own_rules": False}),
        (["allow exceptions"], "pause", {"keep_own_rules": False}),
        (["allow exceptions"], "pause", {"duration_s": 86_401}),
        (["allow exceptions"], "pause?force=true", {}),
        (["allow exceptions"], "pause?device=Laptop&view=young", {}),
        (["deny pause", "allow exceptions"], "pause", {}),
        (["deny settings", "allow all"], "pause", {}),
        (["allow all names *"], "pause?device=Tablet", {}),
    ):  # fmt: skip
        assert post(Client(home.node, *rules, name="kim"), target, **body) == 403, (rules, target)
    assert home.stored() == before


def test_the_right_follows_a_rename_and_ends_with_the_device(home):
    child = Client(home.node, OWN_TABLET, name="kim")
    home.do("DEVICE rename Tablet Pad")
    home.do(f"UNDO {home.node.store.shared_snapshot().revision()}")
    assert post(child, "pause?device=Tablet") == 200
    home.do('DEVICE rename Tablet "Kim, 100%"', "DEVICE rename Phone Tablet")
    assert post(child, "pause?device=Tablet") == 403
    assert post(child, "pause?device=10.7.0.1") == 200
    home.do('ACCOUNT add lee device-pauser "Kim, 100%"')
    assert rules_of(home, "lee") == rules_of(home, "kim")
    home.do('DEVICE remove "Kim, 100%"', 'DEVICE add "Kim, 100%" 10.7.0.9')
    assert post(child, "pause?device=10.7.0.9") == 403


@pytest.mark.parametrize("name", ["on", "Devices", "principals", "a;b", 'Zoë "%41"\xa0pad'])
def test_any_name_of_a_device_fits_into_a_rule(name):
    [rule] = expand_role(f"device-pauser {name}")
    assert parse_rule(rule).devices == (name.lower(),)


def test_only_a_rule_that_allows_nothing_but_pauses_names_devices(home):
    for rule in ("allow read, pause devices Tablet", "deny pause devices Tablet"):
        assert home.client.ask("PUT", "/v1/accounts/kim", {"rules": [rule, "allow read"]})[0] == 422
    assert parse_rule("allow read on devices").zones == ("devices",)
    assert home.client.ask("PUT", "/v1/accounts/kim", {"rules": [f"{OWN_TABLET}t"]})[1]["warnings"]


def test_the_right_waits_for_the_upgrade_of_all_members(tmp_path):
    (tmp_path / "old").mkdir()
    node = FakeNode(tmp_path / "old", 18)
    assert ask(session_at(node), "ACCOUNT add kim pauser").exit_status != 0
    assert ask(session_at(node), "ACCOUNT add ben parent").exit_status == 0
    node.close()
