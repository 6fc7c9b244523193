"""A separate history quota for key-only changes: revisions that change only the key-value store.

Programs write keys all the time, and any local user may do so. These changes must not push zone
changes out of the history, so each node deletes the oldest of them in the background.
"""

import msgspec

from dns_node.store.history import HistoryRow, parse_history, parse_outline
from dns_node.store.suspension import suspensions_in

SHARE = 4
"""Key-only changes may use 1/`SHARE` of the history limits."""
NEWEST_KEPT = 10
_PAGE_OCTETS = 4096


class KeyHistory(msgspec.Struct, frozen=True, array_like=True):
    """The total size and number of the history rows that change only the key-value store. Rows of
    this kind before the revision *kept_from* have been deleted."""

    kept_from: int = 0
    octets: int = 0
    rows: int = 0

    def is_within(self, limits: tuple[int, int]) -> bool:
        """Return whether these totals are within *limits* (octets, rows)."""
        return self.octets <= limits[0] and self.rows <= limits[1]

    def with_row(self, value: bytes, sign: int = 1) -> KeyHistory:
        """Return these totals with the row *value* added, or subtracted if *sign* is -1."""
        octets = max(0, self.octets + sign * space_of(value))
        return KeyHistory(self.kept_from, octets, max(0, self.rows + sign))


def space_of(value: bytes) -> int:
    """Estimate the disk space that the row *value* uses, assuming that pages with small rows are
    half full."""
    size = len(value)
    return 2 * size if size < _PAGE_OCTETS // 2 else (size // _PAGE_OCTETS + 1) * _PAGE_OCTETS


def is_key_change(row: HistoryRow) -> bool:
    """Return whether a revision changed only the key-value store."""
    return bool(row.keys) and not (
        row.zones or row.settings or row.others or any(suspensions_in(row))
    )


def holds_key_change(value: bytes) -> bool:
    """Return whether the encoded history row *value* changed only the key-value store."""
    return not parse_outline(value).zones and is_key_change(parse_history(value))


def parse_key_history(value: bytes) -> KeyHistory:
    """Decode the totals that `compose_key_history` encoded."""
    return _decoder.decode(value)


def compose_key_history(numbers: KeyHistory) -> bytes:
    """Encode the totals *numbers* as the value of the row `keys` in the table `meta`."""
    return msgspec.msgpack.encode(numbers)


_decoder = msgspec.msgpack.Decoder(KeyHistory)
