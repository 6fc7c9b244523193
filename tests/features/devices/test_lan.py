"""The list of the LAN's clients, `connected` in access lists, and the characters of names."""

from contextlib import closing

import pytest

from tests.end_to_end.hierarchy.namespace import Namespace
from tests.interfaces.fake_node import FakeNode, ask, session_at
from tests.interfaces.http.conftest import Client
from tests.transports.test_lan import LAPTOP, TABLET, add, entered, ip

NAMES = ["Kim\xa0iPad", "TV \U0001f468\u200d\U0001f469\u200d\U0001f467", "Mia\u202f\U0001fa77"]


@pytest.fixture
def node(tmp_path):
    with closing(FakeNode(tmp_path, data_dir=str(tmp_path))) as made:
        yield made


@pytest.fixture
def machine():
    with Namespace() as namespace, entered(namespace):
        ip(namespace, "link add lan up type veth peer other")
        add(namespace, "10.1.0.1")
        yield namespace


def do(node, line):
    reply = ask(session_at(node), line)
    assert reply.exit_status == 0, reply
    return "\n".join(reply.lines)


@pytest.mark.needs("root", "netns", "ipv6")
def test_clients_are_listed_by_mac_with_their_names(node, machine):
    seen = {"fe80::7": TABLET, "10.1.0.7": TABLET, "10.1.0.8": LAPTOP}
    ip(machine, *(f"neighbour add {one} lladdr {mac} dev lan" for one, mac in seen.items()))
    do(node, "VIEW add kids")
    do(node, f"DEVICE add Tablet {TABLET} view=kids")
    do(node, "ADD: laptop.home.example A 10.1.0.8 force")
    found = Client(node, "allow all").ask("GET", "/v1/lan")[1]
    assert [each["network"] for each in found["networks"]] == ["10.1.0.0/16"]
    assert [tuple(each.values()) for each in found["clients"]] == [
        (TABLET, ["10.1.0.7", "fe80::7"], "Tablet", "Tablet", "kids"),
        (LAPTOP, ["10.1.0.8"], "laptop.home.example", None, None),
    ]
    assert LAPTOP in do(node, "LAN")


@pytest.mark.needs("root", "netns")
def test_connected_warns_of_public_ipv4_networks_only(node, machine):
    add(machine, "11.1.0.1")
    for ending in (" --dry-run", ""):
        reply = do(node, f"SETTINGS access.recursion add connected{ending}")
        assert "11.1.0.0/16" in reply
        assert "10.1.0.0/16" not in reply


@pytest.mark.parametrize("name", NAMES)
def test_a_name_may_have_other_spaces_and_joined_emoji(node, name):
    do(node, "VIEW add kids")
    do(node, f'DEVICE add "{name}" {TABLET} view=kids')
    (device,) = Client(node, "allow all").ask("GET", "/v1/devices")[1]["devices"]
    assert (device["name"], device["view"]) == (name, "kids")
    assert name in do(node, "DEVICE list")


@pytest.mark.parametrize("name", ["a\u202eb", "a\nb", "\xa0\u200d", "Tab\u200dlet"])
def test_a_name_has_no_hidden_or_control_characters(node, name):
    do(node, f"DEVICE add x {TABLET}")
    body = {"name": name}
    assert Client(node, "allow all").ask("PUT", "/v1/devices/x", body)[0] == 422
