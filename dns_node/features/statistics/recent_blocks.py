"""The names that were blocked in the last minutes, so that people can find what broke a site.

They come from the sample for the top lists, so they need no query log. They are never saved.
"""

from collections.abc import Iterable
from typing import Final

from msgspec import Struct

AGE_S_MAX: Final = 900
BLOCKS_MAX: Final = 200


class Block(Struct, frozen=True):
    """A *name* that was blocked for a *client* from *first_s* to *last_s* (Unix time). The client
    is identified as in the top lists, or empty if clients are not recorded."""

    name: str
    client: str
    first_s: float
    last_s: float


def merge_blocks(blocks: Iterable[Block], now_s: float) -> list[Block]:
    """Return one entry for each name and client of the recent *blocks*, the latest minute first.

    Within a minute, new entries come first. Otherwise the trackers that devices ask for all day
    would hide the site that somebody has just opened.
    """
    merged: dict[tuple[str, str], Block] = {}
    for block in blocks:
        if abs(now_s - block.last_s) <= AGE_S_MAX:
            key = block.name, block.client
            known = merged.get(key, block)
            first_s, last_s = min(known.first_s, block.first_s), max(known.last_s, block.last_s)
            merged[key] = Block(*key, first_s, last_s)

    def rank(block: Block) -> tuple[float, float]:
        return abs(now_s - block.last_s) // 60, -block.first_s

    return sorted(merged.values(), key=rank)[:BLOCKS_MAX]
