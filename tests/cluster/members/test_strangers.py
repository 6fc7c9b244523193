"""Which connections stay open among those that have not proved an identity yet."""

import random

from hypothesis import given
from hypothesis import strategies as st

from dns_node.cluster.members.unauthenticated_peers import (
    HANDSHAKES_PER_S,
    PLACES,
    SLOTS_PER_NETWORK,
    UnauthenticatedPeers,
    address_of,
    network_of,
)


def test_a_network_is_a_24_or_a_64():
    assert network_of("192.0.2.77") == network_of("::ffff:192.0.2.1") != network_of("192.0.3.1")
    near, far = network_of("2001:db8::9"), network_of("2001:db8:0:1::9")
    assert network_of("2001:db8::1:2:3:4") == near != far
    assert network_of("ns.example") != network_of("ns2.example")
    assert network_of("192.0.2.0") != address_of("192.0.2.0")


def test_no_flood_from_elsewhere_pushes_a_member_out():
    strangers = UnauthenticatedPeers(random.Random(1).randrange)
    strangers.homes = frozenset({address_of("192.0.2.7"), network_of("192.0.2.7")})
    assert strangers.add(0, "192.0.2.7") is None
    for number in range(1, 5000):
        near, far = "192.0.2.1", f"10.{number // 250 % 250}.{number % 250}.1"
        assert strangers.add(number, (near, far)[number % 2]) != 0


def test_in_a_flood_from_its_own_address_a_member_has_time_to_shake_hands():
    lasting = 0
    for seed in range(100):
        strangers = UnauthenticatedPeers(random.Random(seed).randrange)
        strangers.homes = frozenset({address_of("192.0.2.7")})
        for number in range(2 * PLACES):
            strangers.add(number, "192.0.2.7")
        strangers.add(-1, "192.0.2.7")
        lasting += -1 not in [strangers.add(1000 + n, "192.0.2.7") for n in range(PLACES // 4)]
    assert lasting > 60


def test_a_network_begins_some_handshakes_a_second():
    strangers = UnauthenticatedPeers(random.Random(1).randrange)
    for number in range(HANDSHAKES_PER_S):
        strangers.add(number, "192.0.2.1")
        strangers.may_start_handshake(number)
        strangers.remove(number)
    strangers.add(99, "192.0.2.2")
    assert not strangers.may_start_handshake(99)
    strangers.add(100, "203.0.113.1")
    assert strangers.may_start_handshake(100)
    strangers.tick()
    assert strangers.may_start_handshake(99)


hosts = st.sampled_from([f"192.0.{net}.{host}" for net in range(9) for host in range(1, 9)])


@given(st.lists(hosts, max_size=300), st.randoms(use_true_random=False))
def test_places_are_never_exceeded_and_the_newest_never_goes(arrivals, rng):
    strangers = UnauthenticatedPeers(rng.randrange)
    waiting = {}
    for number, host in enumerate(arrivals):
        goes = strangers.add(number, host)
        waiting[number] = network_of(host)
        if goes is not None:
            assert goes != number
            del waiting[goes]
        assert len(waiting) <= PLACES
        assert all(
            list(waiting.values()).count(network) <= SLOTS_PER_NETWORK
            for network in waiting.values()
        )
