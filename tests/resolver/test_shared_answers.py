"""No worker of a node serves a stale answer after another has heard a newer one."""

import pytest

from tests.resolver.rrset_cache.caches import new_block
from tests.resolver.test_resolution import small_world
from tests.resolver.world import Zone, question

pytestmark = pytest.mark.usefixtures("both_paths")

MANY = [f"203.0.113.{number}" for number in range(100, 180)]
"""More addresses than a slot holds."""


class Node:
    """Two workers that share an answer table, and the one server of example."""

    def __init__(self):
        self.world, self.block = small_world(), new_block()
        self.first, self.second = (self.world.resolver("192.0.2.1") for _ in range(2))
        for resolver in (self.first, self.second):
            resolver.cache.share_answers(self.block, b"", 0.0, needs_validated=False)

    def hear(self, resolver, ttl_s, addresses):
        """Have one worker resolve the name to *addresses*, and let that expire."""
        records = "".join(f"www.example. {ttl_s} A {address}\n" for address in addresses)
        zone = Zone("example.", "example. NS ns.example.\n" + records)
        self.world.hosts["192.0.2.2"].zones[0] = zone
        self.world.play(resolver, question("www.example."))
        self.world.now_s += 3600

    def stale(self):
        """Return what the first worker answers while the server is silent."""
        self.world.hosts["192.0.2.2"].behave = lambda query, reply: None
        played = self.world.play(self.first, question("www.example."))
        return played.rcode, sorted(played.addresses)


@pytest.mark.parametrize(
    ("old", "ttl_s", "new", "expected"),
    [
        (["203.0.113.1"], 60, ["203.0.113.2"], ("NOERROR", ["203.0.113.2"])),
        (["203.0.113.1"], 0, ["203.0.113.2"], ("SERVFAIL", [])),
        (["203.0.113.1"], 60, [], ("NXDOMAIN", [])),
        ([], 0, ["203.0.113.2"], ("SERVFAIL", [])),
        (MANY, 60, MANY, ("NOERROR", MANY)),
        (MANY, 60, MANY[1:], ("SERVFAIL", [])),
    ],
)
def test_the_stale_answer_is_the_latest_of_any_worker(old, ttl_s, new, expected):
    node = Node()
    node.hear(node.first, 60, old)
    node.hear(node.second, ttl_s, new)
    assert node.stale() == expected


@pytest.mark.parametrize("is_flushed", [False, True])
def test_a_half_written_slot_and_one_from_before_a_flush_are_ignored(is_flushed):
    node = Node()
    node.hear(node.first, 60, ["203.0.113.1"])
    node.hear(node.second, 60, ["203.0.113.2"])
    if is_flushed:
        node.first.cache.ignore_shared_before(node.world.now_s)
    else:
        table = node.block.shared_answers
        table[bytes(table).index(bytes((203, 0, 113, 2)))] ^= 1
    assert node.stale() == ("NOERROR", ["203.0.113.1"])
