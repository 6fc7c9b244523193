"""Operation ids, which make it safe to retry a request.

Each id has exactly one outcome. If that outcome does not finish the request, the request continues
under an id derived from the first, so every retry on every node arrives at the same ids.
"""

from hashlib import sha256

from dns_node.cluster.operations.command import (
    Outcome,
    Rejected,
    derived_id,
    made_at,
    parse_outcome,
)
from dns_node.cluster.operations.evaluate import TOO_OLD
from dns_node.diagnostics.stored_messages import Reason
from dns_node.store.rows import StoreSnapshot


def resolve_id(snapshot: StoreSnapshot, operation_id: bytes) -> bytes | Outcome:
    """Return the outcome of the request with *operation_id*, or the id to use if it has none yet.

    A command rejected because it was signed for an outdated serial does not count as an outcome:
    the request is signed again. This happens if a lock is lost, or if some members run an older
    release.
    """
    while (outcome := _find_outcome(snapshot, operation_id)) is not None:
        if not _is_serial_conflict(outcome):
            return outcome
        operation_id = derived_id(operation_id, sha256(b"next try\0" + operation_id).digest())
    return TOO_OLD if made_at(operation_id) < snapshot.meta().operations_horizon else operation_id


def _is_serial_conflict(outcome: Outcome) -> bool:
    reasons = outcome.reasons if isinstance(outcome, Rejected) else ()
    return any(map(Reason.SERIAL_CONFLICT.parse, reasons))


def _find_outcome(snapshot: StoreSnapshot, operation_id: bytes) -> Outcome | None:
    row = snapshot.operation(operation_id)
    return None if row is None else parse_outcome(row)
