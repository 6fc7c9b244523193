"""Who gives way when something runs short."""

from hypothesis import given
from hypothesis import strategies as st

from dns_node.interfaces.http.shares import eviction_order

HELD = st.dictionaries(
    st.integers(), st.tuples(st.sampled_from("abcd"), st.integers(1, 100)), max_size=20
)


@given(HELD)
def test_next_is_always_the_largest_holder_of_the_owner_who_has_most(held):
    left = dict(held)
    for holder in eviction_order(held):
        owner, amount = left[holder]
        sums = {each: 0 for each, _ in left.values()}
        for each, other in left.values():
            sums[each] += other
        assert sums[owner] == max(sums.values())
        assert amount == max(other for each, other in left.values() if each == owner)
        del left[holder]
    assert left == {}


def test_of_equal_ones_the_oldest_gives_way():
    assert list(eviction_order({1: ("a", 5), 2: ("a", 5), 3: ("b", 5)})) == [1, 2, 3]
