"""No worker of a node serves a stale answer after another has heard a newer one."""

import pytest

from tests.resolver.rrset_cache.caches import new_shared
from tests.resolver.test_resolution import small_world
from tests.resolver.world import Zone, question

pytestmark = pytest.mark.usefixtures("both_paths")

MANY = [f"203.0.113.{number}" for number in range(100, 180)]


class Node:
    """Two workers that share their cache, and the one server of example."""

    def __init__(self):
        self.world, shared = small_world(), new_shared()
        self.first, self.second = (
            self.world.resolver("192.0.2.1", shared=shared) for _ in range(2)
        )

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
        (MANY, 60, MANY[1:], ("NOERROR", MANY[1:])),
    ],
)
def test_the_stale_answer_is_the_latest_of_any_worker(old, ttl_s, new, expected):
    node = Node()
    node.hear(node.first, 60, old)
    node.hear(node.second, ttl_s, new)
    assert node.stale() == expected
