"""The order and the limits of the recently blocked names."""

from dns_node.features.statistics.recent_blocks import AGE_S_MAX, BLOCKS_MAX, Block, merge_blocks


def block(name: str, at_s: float, client: str = "192.0.2.1") -> Block:
    return Block(name, client, at_s, at_s)


def test_a_new_name_comes_before_one_that_is_blocked_all_the_time() -> None:
    blocks = [block("ads.", 0), block("old.", 100), block("shop.", 280), block("ads.", 300)]
    assert [each.name for each in merge_blocks(blocks, 300)] == ["shop.", "ads.", "old."]


def test_blocks_are_limited_in_number_and_age() -> None:
    blocks = [block("ads.", 0, f"2001:db8::{n}") for n in range(BLOCKS_MAX + 1)]
    assert len(merge_blocks(blocks, 0)) == BLOCKS_MAX
    assert not merge_blocks(blocks, AGE_S_MAX + 1)
