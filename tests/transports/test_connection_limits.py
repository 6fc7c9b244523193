"""The connections of all workers of a node, counted together, and which one makes room."""

import itertools

from hypothesis import given
from hypothesis import strategies as st

from dns_node.config.limits_section import ResourceLimits
from dns_node.diagnostics.metrics import Counters
from dns_node.dns.answer.access import Networks
from dns_node.dns.answer.block_layout import block_size_octets, compose_head
from dns_node.dns.answer.shared_block import SharedBlock
from dns_node.transports.clients import Proxies
from dns_node.transports.connection_limits import ConnectionLimits

WORKERS = 3
CLOCK = itertools.count()
ADDRESSES = ("192.0.2.1", "192.0.2.2", "2001:db8::1")


class Held:
    """A connection that records its end."""

    def __init__(self, limits, address, *, is_in_use=False):
        self.address, self.is_in_use, self.is_open = address, is_in_use, True
        self._limits = limits
        self.active_s = next(CLOCK)
        self.is_admitted = limits.admit(self, address)

    def ask(self):
        self.active_s = next(CLOCK)
        self.neighbours.move_to_end(self)

    def evict_now(self):
        self.is_open = False
        self._limits.forget(self)


def new_buffer():
    buffer = bytearray(block_size_octets(WORKERS))
    buffer[:24] = compose_head(b"sixteen octets..")
    return buffer


def worker(number=0, buffer=None, **limits):
    made = ConnectionLimits(SharedBlock(buffer or new_buffer(), number), Counters())
    made.limits = ResourceLimits(**{f"tcp_{name}": most for name, most in limits.items()})
    return made


def still_open(*groups):
    return [sum(held.is_open for held in group) for group in groups]


@given(st.lists(st.tuples(st.integers(0, WORKERS - 1), st.sampled_from(ADDRESSES))))
def test_every_worker_counts_what_all_have(changes):
    buffer = new_buffer()
    workers = [worker(number, buffer) for number in range(WORKERS)]
    open_ones = []
    for number, address in changes:
        same = [held for at, held in open_ones if (at, held.address) == (number, address)]
        if same and len(open_ones) % 2:
            open_ones.remove((number, same[0]))
            workers[number].forget(same[0])
        else:
            open_ones.append((number, Held(workers[number], address)))
        for limits in workers:
            assert limits.connections() == len(open_ones)
            for one in ADDRESSES:
                wanted = sum(held.address == one for _, held in open_ones)
                assert limits.connections_of(one) == wanted


def test_a_worker_that_begins_again_has_none_and_the_others_keep_theirs():
    buffer = new_buffer()
    for number in (0, 1):
        Held(worker(number, buffer), "192.0.2.1")
    again = worker(0, buffer)
    assert again.connections() == again.connections_of("192.0.2.1") == 1


def test_more_connections_than_a_table_can_say_are_no_fault():
    buffer = new_buffer()
    bounds = {"connections": 100_000, "connections_per_address": 100_000}
    limits, other = worker(0, buffer, **bounds), worker(1, buffer)
    held = [Held(limits, "192.0.2.1") for _ in range(66_000)]
    assert other.connections_of("192.0.2.1") == 0xFFFF
    for one in held:
        limits.forget(one)
    assert other.connections_of("192.0.2.1") == other.connections() == 0


def test_the_addresses_of_one_ipv6_64_are_one_client():
    limits = worker(connections_per_address=5)
    same = [Held(limits, f"2001:db8::{number + 1:x}") for number in range(8)]
    assert still_open(same) == [5] and not same[0].is_open
    assert limits.connections_of("2001:db8::ffff") == 5
    assert limits.connections_of("2001:db8:0:1::1") == 0


def test_when_all_places_are_taken_the_idlest_of_the_netblock_with_most_makes_room():
    limits = worker(connections=10, connections_per_address=3)
    few = [Held(limits, f"192.0.2.{number}") for number in range(3)]
    many = [Held(limits, f"198.51.100.{number}") for number in range(7)]
    many[0].ask()
    newcomer = Held(limits, "203.0.113.1")
    assert newcomer.is_admitted and still_open(few, many) == [3, 6]
    assert many[0].is_open and not many[1].is_open
    # One more of those that have most takes a place from its own.
    assert Held(limits, "198.51.100.99").is_admitted
    assert still_open(few, many, [newcomer]) == [3, 5, 1]
    assert limits.connections() == 10


def test_a_netblock_of_ipv6_is_a_56():
    limits = worker(connections=6)
    many = [Held(limits, f"2001:db8:0:12{number:02x}::1") for number in range(4)]
    few = [Held(limits, "2001:db8:0:1300::1"), Held(limits, "2001:db8:0:1400::1")]
    Held(limits, "192.0.2.1")
    assert still_open(many, few) == [3, 2]


def test_of_netblocks_with_as_many_the_idlest_connection_makes_room():
    limits = worker(connections=4)
    held = [Held(limits, f"192.0.{number}.1") for number in range(4)]
    held[0].ask()
    Held(limits, "203.0.113.1")
    assert [one.is_open for one in held] == [True, False, True, True]


def test_a_netblock_gets_no_more_places_than_others_at_their_cost():
    limits = worker(connections=4)
    held = [Held(limits, f"192.0.{number // 2}.{number + 1}") for number in range(4)]
    assert Held(limits, "192.0.1.9").is_admitted
    assert [one.is_open for one in held] == [True, True, False, True]


def test_a_connection_whose_query_is_being_answered_is_not_idle():
    limits = worker(connections=3, connections_per_address=2)
    busy = [Held(limits, "192.0.2.1", is_in_use=True) for _ in range(2)]
    assert not Held(limits, "192.0.2.1").is_admitted
    idle = Held(limits, "198.51.100.1")
    assert Held(limits, "203.0.113.1").is_admitted
    assert still_open(busy, [idle]) == [2, 0]


def test_a_worker_without_connections_takes_one_when_the_others_hold_all_places():
    buffer = new_buffer()
    full, empty = (worker(number, buffer, connections=4) for number in (0, 1))
    for _ in range(4):
        Held(full, "192.0.2.1", is_in_use=True)
    first = Held(empty, "198.51.100.1")
    assert first.is_admitted
    assert Held(empty, "203.0.113.1").is_admitted and not first.is_open
    assert not Held(full, "203.0.113.1").is_admitted


def test_a_proxys_connections_count_as_those_of_its_clients():
    limits = worker(connections=100, connections_per_address=2)
    limits.proxies = Proxies(Networks(("192.0.2.1",)))
    held = [Held(limits, "192.0.2.1") for _ in range(6)]
    assert still_open(held) == [6]
    for number, one in enumerate(held):
        assert limits.identify(one, "198.51.100.1" if number < 3 else f"203.0.113.{number}")
    assert [one.is_open for one in held] == [False, True, True, True, True, True]
    assert limits.connections_of("192.0.2.1") == 0
    assert limits.connections_of("198.51.100.1") == 2


def test_a_worker_with_few_descriptors_closes_its_idlest_connections():
    limits = ConnectionLimits(SharedBlock(new_buffer(), 0), Counters(), own_max=2)
    held = [Held(limits, f"192.0.2.{number}") for number in range(4)]
    assert [each.is_open for each in held] == [False, False, True, True]
