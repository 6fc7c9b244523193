"""Finds the zones whose secondary servers may need a NOTIFY, from the history."""

from collections.abc import Iterator
from itertools import islice
from typing import Final

from dns_node.store.history import parse_history, parse_outline
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.rows import compose_u64
from dns_node.store.setting_entries import ACCESS_PREFIX, access_apex
from dns_node.store.suspension import parse_suspensions
from dns_node.wire.rrset import WireName

REVISIONS_MAX: Final = 1000
"""If the notifier is more than this many revisions behind, it checks the serials of all zones."""


def find_changed(snapshot: LmdbSnapshot, since: int, revision: int) -> set[WireName] | None:
    """Return the zones that changed after revision *since* up to *revision*, None if that is
    unknown."""
    if since == revision:
        return set()
    is_known = max(snapshot.meta().history_horizon - 1, 0) <= since < revision
    if not is_known or revision - since > REVISIONS_MAX:
        return None
    rows = islice(snapshot.rows_of("history", compose_u64(since + 1)), revision - since)
    return {apex for _, value in rows for apex in _changed_in(value)}


def _changed_in(row: bytes) -> Iterator[WireName]:
    """Yield the zones whose records, suspension or access lists the history *row* changes."""
    yield from (zone.apex for zone in parse_outline(row).zones)
    yield from parse_suspensions(row)
    for setting in parse_history(row).settings if ACCESS_PREFIX.encode() in row else ():
        if setting.key.startswith(ACCESS_PREFIX):
            yield access_apex(setting.key)
