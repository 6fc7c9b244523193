"""A table of single names that has grown has the same rules as a new one."""

from hypothesis import given
from hypothesis import strategies as st

from dns_node.config.device_rules import DeviceRules
from dns_node.resolver.feeds.generated_zones import BLOCKED, zones_of_names
from dns_node.resolver.policy.list_rules import keys_for
from dns_node.wire.names import parse_name

NAMES = ["a.test", "*.a.test", "b.a.test", "*.b.a.test", "c.b.a.test"]
OTHERS = tuple(f"n{number}.example" for number in range(126))
"""With two more names, the hash table has to grow."""
SOME = st.lists(st.sampled_from(NAMES), max_size=5).map(tuple)


def actions(blocked, allowed):
    rules = DeviceRules("tablet", blocked_names=blocked, allowed_names=allowed)
    table = zones_of_names(rules, 0)[BLOCKED].table
    names = map(parse_name, (*NAMES, OTHERS[0]))
    return [table.find(key) for name in names for key in keys_for(name, has_below=True)]


@given(SOME, SOME)
def test_names_that_are_added_to_a_long_list_act_as_in_a_short_one(blocked, allowed):
    for count in range(len(blocked) + 1):
        added = blocked[:count]
        assert actions(OTHERS + added, allowed) == actions(OTHERS[:1] + added, allowed)
