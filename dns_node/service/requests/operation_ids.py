"""Operation ids, which make it safe to retry a request.

Each id has exactly one outcome. If that outcome does not finish the request, the request continues
under an id derived from the first, so every retry on every node arrives at the same ids.
"""

from hashlib import sha256
from itertools import count
from typing import Final

from dns_node.cluster.operations.command import (
    Applied,
    Outcome,
    Rejected,
    derived_id,
    made_at,
    new_operation_id,
    parse_outcome,
)
from dns_node.cluster.operations.evaluate import TOO_OLD
from dns_node.diagnostics.stored_messages import Reason
from dns_node.service.requests.request import Actor, Update
from dns_node.store.rows import StoreSnapshot

UPDATE_PERIOD_MS: Final = 300_000
"""Length of the periods used to detect retransmitted UPDATE messages. An identical message that
arrives a few periods later counts as a new update."""
_LAST_INDEX: Final = (1 << 48) - 1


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


def resolve_update_id(snapshot: StoreSnapshot, actor: Actor, update: Update) -> bytes | Applied:
    """Return the outcome of *update* if the same message was applied recently, otherwise the
    operation id under which to propose it."""
    # The clock of the client may be ahead by as long as a signature is valid.
    for period in range(update.period - 2, update.period + 1):
        for attempt in count():
            operation_id = compose_update_id(actor, update.octets, period, attempt)
            outcome = _find_outcome(snapshot, operation_id)
            if isinstance(outcome, Applied):
                return outcome
            if outcome is None:
                break
    return operation_id


def compose_update_id(actor: Actor, octets: bytes, period: int, attempt: int = 0) -> bytes:
    """Derive an operation id from the UPDATE message *octets*, so that every node recognizes a
    retransmission within the same time *period*."""
    digest = sha256(f"{actor.name}\0{period}\0{attempt}\0".encode() + octets).digest()
    # The period determines when this id expires, not the log index as for other ids.
    return new_operation_id(_LAST_INDEX, digest)


def _is_serial_conflict(outcome: Outcome) -> bool:
    reasons = outcome.reasons if isinstance(outcome, Rejected) else ()
    return any(map(Reason.SERIAL_CONFLICT.parse, reasons))


def _find_outcome(snapshot: StoreSnapshot, operation_id: bytes) -> Outcome | None:
    row = snapshot.operation(operation_id)
    return None if row is None else parse_outcome(row)
