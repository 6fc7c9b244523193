"""Changes of keys alone have a share of the history for themselves.

Programs write keys all the time, and on a node's machine anybody may: that must not push the
changes of zones out.  Each node deletes the oldest of them when it has time.
"""

import msgspec

from dns_node.store.history import HistoryRow, parse_history, parse_outline

SHARE = 4
"""Changes of keys get a quarter of the history."""
NEWEST_KEPT = 10
_PAGE_OCTETS = 4096


class KeyHistory(msgspec.Struct, frozen=True, array_like=True):
    """The changes of keys alone in the history: how much they take, and how many there are.  Those
    before the revision *kept_from* were deleted."""

    kept_from: int = 0
    octets: int = 0
    rows: int = 0

    def is_within(self, limits: tuple[int, int]) -> bool:
        """Return whether they take no more than *limits* (octets, rows)."""
        return self.octets <= limits[0] and self.rows <= limits[1]

    def with_row(self, value: bytes, sign: int = 1) -> "KeyHistory":
        """Return the numbers with the row *value* (*sign* -1: without it)."""
        octets = max(0, self.octets + sign * space_of(value))
        return KeyHistory(self.kept_from, octets, max(0, self.rows + sign))


def space_of(value: bytes) -> int:
    """Return about what a row takes: pages with small rows are half full."""
    size = len(value)
    return 2 * size if size < _PAGE_OCTETS // 2 else (size // _PAGE_OCTETS + 1) * _PAGE_OCTETS


def is_key_change(row: HistoryRow) -> bool:
    """Return whether a revision changed nothing but keys."""
    return bool(row.keys) and not (row.zones or row.settings or row.others)


def holds_key_change(value: bytes) -> bool:
    """Return whether the row *value* of the history is one of a change of keys alone."""
    return not parse_outline(value).zones and is_key_change(parse_history(value))


def parse_key_history(value: bytes) -> KeyHistory:
    """Return what `compose_key_history` wrote."""
    return _decoder.decode(value)


def compose_key_history(numbers: KeyHistory) -> bytes:
    """Return the value of the row `keys` of table `meta`."""
    return msgspec.msgpack.encode(numbers)


_decoder = msgspec.msgpack.Decoder(KeyHistory)
