"""A prefix from a router moves the hosts behind it, and no others."""

import pytest

from tests.integrations.test_dyndns import CLIENT, HOME, router

__all__ = ["router"]

APEX = "hostname=example.com"
HOSTED = "2001:db8:aaaa::80"


@pytest.fixture(autouse=True)
def allow_all_names(router):
    router.prepare('ACCOUNT set program "allow update, apex"')


def add(router, addresses):
    for host, address in addresses.items():
        name = f"{host}.example.com".removeprefix("@.")
        router.prepare(f"ADD: {name} AAAA {address}")


def ipv6(router, *hosts):
    return [address for host in hosts for address in router.shown(host) if ":" in address]


def report(router, name, number, *, is_inside=False, length=64):
    """Send a prefix, with an address inside it or, as a FRITZ!Box does, outside it."""
    address = f"2001:db8:{number}::1" if is_inside else f"2001:db8:ffff:{number}::1"
    query = f"{name}&myip={CLIENT},{address}&ip6lanprefix=2001:db8:{number}::/{length}"
    return router.send(query).split()[0]


@pytest.mark.parametrize("length", [56, 64])
def test_the_hosts_in_the_network_that_the_router_left_move(router, length):
    add(router, {"@": "2001:db8:1::1", "mail": "2001:db8:1::25", "www": HOSTED})
    router.prepare("ADD: example.com MX 10 mail.example.com.")
    for number, reply in ((1, "good"), (2, "good"), (2, "nochg"), (3, "good")):
        assert report(router, APEX, number, is_inside=True, length=length) == reply
        assert ipv6(router, "mail", "www") == [f"2001:db8:{number}::25", HOSTED]


@pytest.mark.parametrize("before", ["2001:db8:1::1", HOSTED])
def test_a_hosted_server_stays_although_it_is_the_only_host(router, before):
    add(router, {"@": before, "www": HOSTED})
    for number, reply in ((2, "good"), (2, "nochg"), (3, "good")):
        assert report(router, APEX, number, is_inside=True) == reply
        assert ipv6(router, "www") == [HOSTED]


@pytest.mark.parametrize(
    ("address", "record"),
    [
        (HOSTED, "example.com NS www.example.com."),
        (HOSTED, "example.com MX 10 www.example.com."),
        (HOSTED, "www.example.com A 203.0.113.80"),
        ("3fff::80", "www.example.com TXT other-provider"),
    ],
)
def test_a_first_prefix_for_the_apex_leaves_hosted_servers_alone(router, address, record):
    add(router, {"www": address})
    router.prepare(f"ADD: {record}")
    assert report(router, APEX, 2) == "dnserr"
    add(router, {"nas": "2001:db8:1::7"})
    assert report(router, APEX, 2) == "good"
    assert ipv6(router, "nas", "www") == ["2001:db8:2::7", address]


@pytest.mark.parametrize("is_inside", [True, False])
def test_the_last_prefix_is_remembered_for_each_scope(router, is_inside):
    add(router, {"nas.home": "2001:db8:1::7", "tv.home": "fd00:1::8"})
    assert report(router, HOME, 2, is_inside=is_inside) == "good"
    add(router, {"www.home": HOSTED})
    assert router.send(f"{HOME}&myip=fd00:2::/64").startswith("good")
    assert [report(router, HOME, 3, is_inside=is_inside) for _ in range(2)] == ["good", "nochg"]
    assert ipv6(router, "nas.home", "tv.home", "www.home") == ["2001:db8:3::7", "fd00:2::8", HOSTED]


@pytest.mark.parametrize("myip", ["2001:db8:2::99", "2001:db8:2::/64"])
def test_a_host_that_reports_first_shows_the_old_prefix(router, myip):
    add(router, {"nas.home": "2001:db8:1::7", "pc.home": "2001:db8:1::8", "www.home": HOSTED})
    assert report(router, HOME, 2) == "dnserr"
    router.send(f"hostname=pc.home.example.com&myip={myip}")
    for number in (2, 2, 3):
        assert report(router, HOME, number) in ("good", "nochg")
        assert ipv6(router, "nas.home", "www.home") == [f"2001:db8:{number}::7", HOSTED]


def test_a_host_with_another_provider_does_not_make_the_old_prefix_unclear(router):
    add(router, {"nas.home": "2001:db8:1::7", "vps.home": "3fff:1::2"})
    assert report(router, HOME, 2) == "good"
    assert ipv6(router, "nas.home", "vps.home") == ["2001:db8:2::7", "3fff:1::2"]


def test_no_other_network_moves_if_all_hosts_have_reported_first(router):
    add(router, {"pc.home": "2001:db8:1::8", "www.home": HOSTED})
    router.send("hostname=pc.home.example.com&myip=2001:db8:2::8")
    assert report(router, HOME, 2) == "good"
    assert ipv6(router, "www.home") == [HOSTED]


def test_the_prefix_may_follow_the_address_and_be_repeated_after_undo(router):
    add(router, {"home": "2001:db8:1::1", "nas.home": "2001:db8:1::7", "www.home": HOSTED})
    router.send(f"{HOME}&myip=2001:db8:2::1")
    for _ in range(2):
        assert router.send(f"{HOME}&myip=2001:db8:2::/64").startswith("good")
        assert ipv6(router, "nas.home", "www.home") == ["2001:db8:2::7", HOSTED]
        router.prepare(f"UNDO {router.revision()}")


@pytest.mark.parametrize(
    ("myip", "addresses"),
    [
        ("2001:db8:2::99/64", ["2001:db8:2::99", "2001:db8:2::7"]),
        ("2001:db8:2::99/128", ["2001:db8:2::99", "2001:db8:1::7"]),
        ("2001:db8:f::99/64&ip6lanprefix=2001:db8:2::/64", ["2001:db8:f::99", "2001:db8:2::7"]),
        ("2001:db8:f::99,2001:db8:2::1/64", ["2001:db8:f::99", "2001:db8:2::7"]),
        ("2001:db8:2:3::/56", ["2001:db8:2::1", "2001:db8:2::7"]),
    ],
)
def test_an_address_with_a_length_is_served_as_it_was_sent(router, myip, addresses):
    add(router, {"home": "2001:db8:1::1", "nas.home": "2001:db8:1::7"})
    assert router.send(f"{HOME}&myip={myip}").startswith("good")
    assert ipv6(router, "home", "nas.home") == addresses
