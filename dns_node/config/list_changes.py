"""Finds the part of a long list that has changed, so that the rest needs no work."""

from collections.abc import Sequence
from typing import Any, Final

_STEPS: Final = (256, 16, 1)
"""Numbers of items to compare at once. Comparing slices is much faster than a loop over items."""


def common_ends(old: Sequence[Any], new: Sequence[Any]) -> tuple[int, int]:
    """Return how many items at the start, and how many further items at the end, are equal in
    *old* and *new*, which have the same type."""
    head = _common_start(old, new)
    return head, _common_start(old[head:][::-1], new[head:][::-1])


def _common_start(old: Sequence[Any], new: Sequence[Any]) -> int:
    length, most = 0, min(len(old), len(new))
    for step in _STEPS:
        while (end := length + step) <= most and old[length:end] == new[length:end]:
            length = end
    return length
