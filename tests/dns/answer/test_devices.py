"""Which view and name a device gets, and what an id or a router's options can't open."""

import json

import dns.edns
import dns.message
import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.config.cluster_settings import parse_setting
from dns_node.config.shared_settings import LIVE, read_shared
from dns_node.config.unserved_clients import find_unmatched_devices
from dns_node.config.worker_settings import Access, WorkerSettings
from dns_node.diagnostics.errors import InputError
from dns_node.dns.answer.client import Client
from dns_node.dns.answer.respond import identify
from dns_node.dns.answer.settings import answer_settings
from dns_node.store.item_edits import complete_edits, renames
from dns_node.transports.server_name import join_records, parse_server_name
from dns_node.wire.router_options import parse_client_address, parse_client_mac

ROUTER, AT_HOME, GUEST, OUTSIDE = "10.0.0.1", "10.0.0.9", "10.1.0.9", "198.51.100.9"
MAC, SECRET, WORK_SECRET = "00:00:5e:00:53:fb", "k3q9x7m2w8z4r6t1", "w3q9x7m2w8z4r6t1"
DEVICES = [
    {"name": "Tablet", "addresses": ["10.0.0.7"], "macs": ["00-00-5E-00-53-FB"], "ids": ["TAB"]},
    {"name": "Phone", "ids": [SECRET], "roaming": True},
    {"name": "Laptop", "ids": [WORK_SECRET], "roaming": True},
]
VIEWS = [
    {"name": "home", "networks": ["10.0.0.0/24"], "devices": ["laptop"], "zones": ["home.arpa"]},
    {"name": "kids", "devices": ["tablet", "Phone", "console", "2001:DB8::7"], "recursion": True},
]


def read(name, value):
    return read_shared(name, parse_setting(LIVE[name], json.dumps(value)))


SETTINGS = answer_settings(
    WorkerSettings(
        access=Access(recursion=("10.0.0.0/8",), routers=(ROUTER,)),
        views=read("views", VIEWS),
        devices=read("devices", DEVICES),
    )
)


def who(address, *options, claimed_id=""):
    query = dns.message.make_query("example.", "A", use_edns=0, options=list(options))
    client = identify(query.to_wire(), Client(address, 4000, claimed_id=claimed_id), SETTINGS)
    return client.view_name, client.device, SETTINGS.may_recurse(client)


def mac_option(data=b"\0\0\x5e\0\x53\xfb", code=65001):
    return dns.edns.GenericOption(code, data)


def test_a_device_goes_before_the_networks_of_earlier_views():
    assert who("10.0.0.7") == who("::ffff:10.0.0.7") == ("kids", "Tablet", True)
    assert who("2001:db8::7") == ("kids", "", True)
    assert who(AT_HOME) == ("home", "", True)


@pytest.mark.parametrize("option", [dns.edns.ECSOption("10.0.0.7", 32), mac_option()])
def test_only_a_listed_router_can_name_its_client(option):
    assert who(ROUTER, option) == ("kids", "Tablet", True)
    assert who(AT_HOME, option) == ("home", "", True)
    assert who(OUTSIDE, option) == ("", "", False)


def test_a_client_behind_a_router_does_not_inherit_its_view():
    assert who(ROUTER, dns.edns.ECSOption(GUEST, 32)) == ("", "", True)


def test_a_prefix_or_two_different_macs_name_nobody():
    assert who(ROUTER, dns.edns.ECSOption("10.1.0.0", 24)) == who(ROUTER)
    assert who(ROUTER, mac_option(), mac_option(b"00:00:5e:00:53:00", 65073)) == who(ROUTER)


def test_an_id_opens_the_resolver_only_for_a_roaming_device():
    assert who(GUEST, claimed_id="tab") == ("kids", "Tablet", True)
    assert who(GUEST, claimed_id="console") == ("kids", "", True)
    assert who(OUTSIDE, claimed_id="tab") == ("", "", False)
    assert who(OUTSIDE, claimed_id=SECRET) == ("kids", "Phone", True)
    assert who(OUTSIDE, claimed_id="phone") == ("", "", False)


def test_an_id_never_adds_a_private_zone():
    assert who(AT_HOME, claimed_id=WORK_SECRET) == ("home", "Laptop", True)
    assert who(GUEST, claimed_id=WORK_SECRET) == ("", "", True)
    assert who(OUTSIDE, claimed_id=WORK_SECRET) == ("", "", False)


@given(st.dictionaries(st.sampled_from([8, 65001, 65073]), st.binary(max_size=24)), st.binary())
def test_any_options_and_any_hello_can_be_parsed(options, hello):
    assert len(parse_client_mac(options)) in (0, 17)
    parse_client_address(options)
    parse_server_name(join_records(b"\x16" + hello))


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("access.routers", ["any"]),
        ("devices", [{"name": "TV"}]),
        ("devices", [{"name": "TV", "addresses": ["10.0.0.0/24"]}]),
        ("devices", [{"name": "10.0.0.2", "ids": ["tv"]}]),
        ("devices", [{"name": "TV", "ids": ["tv"], "roaming": True}]),
        ("devices", [{"name": "TV", "ids": ["a"]}, {"name": "tv", "ids": ["b"]}]),
        ("devices", [{"name": "A", "macs": [MAC]}, {"name": "B", "macs": ["0000.5e00.53fb"]}]),
    ],
)
def test_unsafe_or_ambiguous_settings_are_refused(name, value):
    with pytest.raises(InputError):
        read(name, value)


@pytest.mark.parametrize(
    ("item", "is_warned"),
    [("Tablet", False), ("tv", False), ("Old TV", True), (MAC[:-1] + "0", False)],
)
def test_a_listed_device_that_cannot_match_gets_a_warning(item, is_warned):
    views = read("views", [{"name": "kids", "devices": [item]}])
    assert any(find_unmatched_devices(Access(), read("devices", DEVICES), views)) == is_warned


def test_a_view_with_other_devices_is_not_a_renamed_one():
    before, same, other = (
        json.dumps([{"name": name, "devices": [item]}]) for name, item in ("aa", "ba", "bb")
    )
    found = [renames(complete_edits("views", before, each)) for each in (same, other)]
    assert found == [{"a": "b"}, {}]
