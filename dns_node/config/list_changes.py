"""Finds the part of a long list that has changed, so that the rest needs no work."""

from collections import deque
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import Any, Final

_STEPS: Final = (4096, 256, 16, 1)
"""Numbers of items to compare at once. Comparing slices is much faster than a loop over items."""
_REMEMBERED_ENTRIES_MIN: Final = 64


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


def changed_parts[Entry](
    old: Sequence[Entry], new: Sequence[Entry]
) -> tuple[Sequence[Entry], Sequence[Entry]]:
    """Return *old* and *new* without their `common_ends`."""
    head, tail = common_ends(old, new)
    return old[head : len(old) - tail], new[head : len(new) - tail]


class ListIndex[Entry, Key]:
    """Groups the entries of lists by the keys that *keys_of* returns for each. It derives the index
    of a list from that of a similar, recent list. Any thread may use it."""

    def __init__(self, keys_of: Callable[[Entry], Iterable[Key]]):
        self._keys_of = keys_of
        self._recent = deque[tuple[tuple[Entry, ...], dict[Key, list[Entry]]]](maxlen=6)

    def __call__(self, entries: tuple[Entry, ...]) -> Mapping[Key, Sequence[Entry]]:
        """Return the *entries* that have each key, in their order."""
        if len(entries) < _REMEMBERED_ENTRIES_MIN:
            return self._group(entries)
        recent = list(self._recent.copy())
        for old, index in recent:
            if old is entries:
                return index
        similar = [each for each in recent if each[0][0] == entries[0]] or recent
        similar.sort(key=lambda each: each[0][0] is entries[0])  # Identical entries compare faster.
        found = (similar and self._derive(*similar[-1], entries)) or self._group(entries)
        self._recent.append((entries, found))
        return found

    def _group(self, entries: Iterable[Entry]) -> dict[Key, list[Entry]]:
        index: dict[Key, list[Entry]] = {}
        for entry in entries:
            for key in set(self._keys_of(entry)):
                index.setdefault(key, []).append(entry)
        return index

    def _derive(
        self, old: Sequence[Entry], index: dict[Key, list[Entry]], new: Sequence[Entry]
    ) -> dict[Key, list[Entry]] | None:
        """Return the index of *new*, or None if the *index* of *old* is of no help."""
        head, tail = common_ends(old, new)
        if 2 * (head + tail) < len(old):
            return None
        gone = self._group(old[head : len(old) - tail])
        added = self._group(new[head : len(new) - tail])
        index = index.copy()
        for key in gone | added:
            group = index.get(key, [])
            removed = gone.get(key, [])
            start = len(group) - len(removed)
            if start and tail:  # The other entries with this key may come before or after these.
                places = [at for at, each in enumerate(group) if removed and each is removed[0]]
                if len(places) != 1:
                    return None
                start = places[0]
            index[key] = group[:start] + added.get(key, []) + group[start + len(removed) :]
            if not index[key]:
                del index[key]
        return index
