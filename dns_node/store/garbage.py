"""Incremental garbage collection of rows that no reader needs any more: the contents of deleted or
replaced zones, trimmed history, and expired outcomes of operations.

Neither the store's digest nor the result of any command depends on these rows, so each node deletes
them at its own pace.
"""

from msgspec import structs

from dns_node.dns.dnssec.nsec3 import LIST_BIT
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.store import layout, rows
from dns_node.store.key_history import NEWEST_KEPT, KeyHistory, holds_key_change, space_of
from dns_node.store.transaction import WriteTransaction


def delete_garbage(
    transaction: WriteTransaction, max_rows: int, key_history_max: tuple[int, int]
) -> int:
    """Delete up to about *max_rows* rows; return how many, 0 when nothing is left.

    *key_history_max* is the limit (octets, rows) for history rows that change only the key-value
    store.
    """
    meta = transaction.meta()
    done = _dead(transaction, meta.history_horizon, max_rows)
    done += _history(transaction, meta.history_horizon, max_rows - done)
    done += _key_changes(transaction, key_history_max, max_rows - done)
    done += _operations(transaction, transaction.count_horizon(), max_rows - done)
    return done


def discard_zone(
    transaction: WriteTransaction, zone_id: int, header: ZoneHeader, revision: int
) -> None:
    """Turn the withdrawn zone contents under *zone_id*, and their overlays, into garbage."""
    transaction.put_dead(zone_id, rows.DeadZone(revision))
    for overlay in header.overlays:
        transaction.put_dead(overlay.zone_id, rows.DeadZone(revision))
        transaction.put_dead(overlay.published_id, rows.DeadZone(revision))


def _dead(transaction: WriteTransaction, horizon: int, max_rows: int) -> int:
    done = 0
    dead = [
        (key, row)
        for key, value in transaction.rows_of("dead")
        if (row := rows.parse_dead(value)).header is None or row.revision < horizon
    ]
    for key, row in dead:
        if done >= max_rows:
            break
        zone_ids = [int.from_bytes(key, "big")]
        for overlay in () if row.header is None else row.header.overlays:
            zone_ids += (overlay.zone_id, overlay.published_id)
        for each in (zone_id | bit for zone_id in zone_ids for bit in (0, LIST_BIT)):
            prefix = layout.zone_id_prefix(each)
            done += delete_range(transaction, "names", prefix, max_rows - done)
        if done < max_rows:
            done += _delete(transaction, "dead", [key])
    return done


def _history(transaction: WriteTransaction, horizon: int, max_rows: int) -> int:
    found: list[bytes] = []
    kept = before = transaction.key_history()
    for key, value in transaction.rows_of("history"):
        if len(found) >= max_rows or rows.parse_u64(key) >= horizon:
            break
        found.append(key)
        if holds_key_change(value):
            kept = kept.with_row(value, -1)
    if kept != before:
        transaction.put_key_history(kept)
    return _delete(transaction, "history", found)


def _key_changes(transaction: WriteTransaction, limits: tuple[int, int], max_rows: int) -> int:
    """Delete the oldest history rows that change only the key-value store, until the remaining ones
    are within *limits* (octets, rows). Return how many rows were examined."""
    kept_from, octets, count = structs.astuple(transaction.key_history())
    looked_at, (octets_max, count_max) = 0, limits
    newest = rows.compose_u64(max(0, transaction.revision() + 1 - NEWEST_KEPT))
    found: list[bytes] = []
    last = b""
    for key, value in transaction.rows_of("history", rows.compose_u64(kept_from)):
        if (octets <= octets_max and count <= count_max) or looked_at >= max_rows or key >= newest:
            break
        looked_at, last = looked_at + 1, key
        if holds_key_change(value):
            found.append(key)
            octets, count = octets - space_of(value), count - 1
    if looked_at:
        kept = KeyHistory(rows.parse_u64(last) + 1, max(0, octets), max(0, count))
        transaction.put_key_history(kept)
    _delete(transaction, "history", found)
    return looked_at


def _operations(transaction: WriteTransaction, horizon: int, max_rows: int) -> int:
    entries: list[bytes] = []
    operation_ids: list[bytes] = []
    for key, value in transaction.rows_of("recorded"):
        if len(entries) + len(operation_ids) >= max_rows or rows.parse_u64(key) > horizon:
            break
        entries.append(key)
        operation_ids += rows.parse_recorded(value).operation_ids
    old = []
    for operation_id in operation_ids:
        row = transaction.operation_row(operation_id)
        if row is not None and row.index <= horizon:  # otherwise the id has been used again
            old.append(operation_id)
    return _delete(transaction, "operations", old) + _delete(transaction, "recorded", entries)


def delete_range(transaction: WriteTransaction, table: str, prefix: bytes, max_rows: int) -> int:
    """Delete up to *max_rows* rows whose keys begin with *prefix*; return how many."""
    found: list[bytes] = []
    for key, _ in transaction.rows_of(table, prefix, prefix):
        if len(found) >= max_rows:
            break
        found.append(key)
    return _delete(transaction, table, found)


def _delete(transaction: WriteTransaction, table: str, keys: list[bytes]) -> int:
    transaction.delete_rows(table, keys)
    return len(keys)
