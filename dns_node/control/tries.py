"""The operation ids of a request that brings its own id, and is tried several times.  Pure.

A change of a signed zone is refused if another node's change came first, and that uses up its id.
The next try gets an id that follows from this one, so a repeated request finds the same ids.  An id
is used only after the one before it was refused: at most one of the tries is made.
"""

from hashlib import sha256

from dns_node.cluster.operations.command import Rejected, derived_id, parse_outcome
from dns_node.cluster.operations.conditions import OTHER_SERIAL
from dns_node.store.rows import StateView


def find_next_try(view: StateView, operation_id: bytes) -> bytes | None:
    """Return the id that may follow *operation_id*; None unless another change came before it."""
    row = view.operation(operation_id)
    outcome = None if row is None else parse_outcome(row)
    if not isinstance(outcome, Rejected) or not any(OTHER_SERIAL in why for why in outcome.reasons):
        return None
    return derived_id(operation_id, sha256(b"next try\0" + operation_id).digest())


def find_last_try(view: StateView, operation_id: bytes) -> bytes:
    """Return the id of the last try that has an outcome; *operation_id* if none has."""
    while (later := find_next_try(view, operation_id)) and view.operation(later) is not None:
        operation_id = later
    return operation_id
