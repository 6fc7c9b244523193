"""Retention of command outcomes. Up to a million are kept, so that a retried command returns its
original result instead of being applied twice.

Table `recorded` has a row for each log entry that recorded outcomes. Outcomes at or before the
count horizon (a log index) become invisible immediately; `garbage` deletes them later.

Outcomes also expire by age, up to the operations horizon. That is safe for an id that begins with
the log index at which it was made, because a retry is then refused as too old. The id for an
Idempotency-Key has no such index, so its outcome expires only by count.
"""

from collections.abc import Callable
from itertools import takewhile
from typing import Final

from dns_node.store import rows
from dns_node.store.layout import EXPIRY_SINCE
from dns_node.store.transaction import WriteTransaction

OUTCOMES_MAX: Final = 1_000_000
"""Number of outcomes that are kept. They use about 150 MB."""


def record(transaction: WriteTransaction, index: int, operation_ids: list[bytes]) -> None:
    """Record that the log entry *index* produced the outcomes of *operation_ids*, and expire the
    oldest outcomes beyond `OUTCOMES_MAX`.

    On average, no more rows expire than there are new operations, so the work is bounded.
    """
    if not operation_ids:
        return
    total = transaction.operations_recorded() + len(operation_ids)
    transaction.put_recorded(index, rows.Recorded(total, tuple(operation_ids)))
    if total <= OUTCOMES_MAX:
        return
    horizon = before = transaction.count_horizon()
    while True:
        entry, recorded = transaction.recorded_after(horizon)
        if total - recorded.total < OUTCOMES_MAX:
            break
        horizon = entry
    if horizon > before:
        meta = transaction.meta()
        transaction.put_operations_horizon(max(horizon, meta.operations_horizon))
        if meta.schema >= EXPIRY_SINCE:
            transaction.put_count_horizon(horizon)


def expire(transaction: WriteTransaction, index: int, made_at: Callable[[bytes], int]) -> None:
    """Delete the outcomes up to the log entry *index* that no retry needs. *made_at* returns the
    log index in an operation id."""
    horizon = transaction.meta().operations_horizon
    if index <= horizon:
        return
    transaction.put_count_horizon(transaction.count_horizon())
    transaction.put_operations_horizon(index)
    later = transaction.rows_of("recorded", rows.compose_u64(horizon + 1))
    for key, value in list(takewhile(lambda row: rows.parse_u64(row[0]) <= index, later)):
        entry, recorded, kept = rows.parse_u64(key), rows.parse_recorded(value), []
        for operation_id in recorded.operation_ids:
            row = transaction.operation_row(operation_id)
            if row is None or row.index != entry:
                continue  # The id was recorded twice.
            # The id of a DNS UPDATE is used for some minutes only.
            if row.is_update or made_at(operation_id) < index:
                transaction.delete_rows("operations", [operation_id])
            else:
                kept.append(operation_id)
        transaction.reduce_recorded(entry, rows.Recorded(recorded.total, tuple(kept)))
