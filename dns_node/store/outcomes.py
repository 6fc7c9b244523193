"""Retention of command outcomes. The last million are kept, so that a retried command returns its
original result instead of being applied twice.

Table `recorded` has a row for each log entry that recorded outcomes. Outcomes at or before the
horizon (a log index) become invisible immediately; `garbage` deletes them later.
"""

from typing import Final

from dns_node.store import rows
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
    horizon = before = transaction.meta().operations_horizon
    while total > OUTCOMES_MAX:
        entry, recorded = transaction.recorded_after(horizon)
        if total - recorded.total < OUTCOMES_MAX:
            break
        horizon = entry
    if horizon > before:
        transaction.put_operations_horizon(horizon)
