"""Where the node answers itself."""

import pytest

from dns_node.resolver.upstreams.own_addresses import OwnAddresses
from tests.worlds import WORLD


@pytest.mark.parametrize(
    ("listening", "place", "is_own"),
    [
        (("192.0.2.53", 53), ("192.0.2.53", 53), True),
        (("192.0.2.53", 53), ("::ffff:192.0.2.53", 53), True),
        (("192.0.2.53", 53), ("192.0.2.53", 5300), False),
        (("192.0.2.53", 53), ("192.0.2.54", 53), False),
        (("2001:db8::53", 53), ("2001:db8:0::53", 53), True),
        (("0.0.0.0", 53), ("127.0.0.1", 53), True),
        (("0.0.0.0", 53), ("127.0.0.1", 5300), False),
        (("0.0.0.0", 53), ("203.0.113.53", 53), False),
        (("0.0.0.0", 53), ("::1", 53), False),
        (("::", 53), ("2001:db8::53", 53), False),
    ],
)
def test_a_node_knows_the_places_at_which_it_answers(listening, place, is_own):
    own = OwnAddresses([listening], WORLD.clock)
    assert (place in own) == is_own
    assert (place in own) == is_own
    assert place not in OwnAddresses([], WORLD.clock)
