"""An index of the zones that may refer to a view or a device: those with overlays, with notes of a
view, or with the filter rules of a list. It is kept in memory, and follows the history."""

import threading
from bisect import bisect
from collections.abc import Generator, Iterator
from typing import Final
from weakref import WeakKeyDictionary

from dns_node.cluster.operations.note_keys import zone_key
from dns_node.dns.zone.node_row import owner_key, parse_owner_key
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.service.changed_zones import ChangedZones
from dns_node.store.layout import compose_name_key
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.reader import LmdbReader
from dns_node.store.rows import KEY_OCTETS_MAX
from dns_node.wire.rrset import WireName


class _Index:
    def __init__(self) -> None:
        self.changes, self.lock = ChangedZones(), threading.Lock()
        self.keys: set[bytes] = set()
        """The owner keys of the zones. None is removed, so that older snapshots can use them."""


_indexes: Final = WeakKeyDictionary[object, _Index]()
"""The index of each open store, by the damage report that its snapshots share."""


def follow_view_zones(snapshot: LmdbSnapshot) -> Generator[None, None, set[bytes]]:
    """Update the index in short steps, and return its keys. Any thread may call this."""
    is_committed = isinstance(snapshot, LmdbReader)
    index = _indexes.setdefault(snapshot.damage, _Index()) if is_committed else _Index()
    while True:
        with index.lock:
            is_ahead = index.changes.revision > snapshot.revision()
            if not is_ahead:
                apexes = index.changes.next_zones(snapshot)
                index.keys.update(owner_key(each) for each in apexes if _may_refer(snapshot, each))
                index.changes.finish()
            if not index.changes.has_more:
                return index.keys
        if is_ahead:  # This snapshot is too old to complete the shared index.
            index = _Index()
        yield None


def search_view_zones(
    snapshot: LmdbSnapshot, after: WireName | None = None
) -> Iterator[tuple[WireName, ZoneHeader] | None]:
    """Yield the indexed zones following *after*, in canonical order. While the index is catching
    up, yield None, so that the caller can pause."""
    keys = sorted((yield from follow_view_zones(snapshot)))
    for apex in map(parse_owner_key, keys[bisect(keys, owner_key(after)) :] if after else keys):
        if header := snapshot.zone(apex):
            yield apex, header


def _may_refer(snapshot: LmdbSnapshot, apex: WireName) -> bool:
    if (header := snapshot.zone(apex)) is None:
        return False
    notes = f"{zone_key(apex)}."[:KEY_OCTETS_MAX]
    rules = (compose_name_key(header.zone_id, apex) + b"rpz-filter\0")[:KEY_OCTETS_MAX]
    has_rules = any(snapshot.rows_of("names", rules, rules))
    return has_rules or bool(header.overlays) or any(snapshot.values(notes))
