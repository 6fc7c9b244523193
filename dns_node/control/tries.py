"""The operation ids of a request that brings its own id, and is tried several times.  Pure.

A change of a signed zone is refused if another node's change came first, and that uses up its id.
The next try gets an id that follows from this one, so a repeated request finds the same ids.  An id
is used only after the one before it was refused: at most one of the tries is made.
"""

from hashlib import sha256

from msgspec import structs

from dns_node.cluster.operations.command import (
    Applied,
    Outcome,
    Rejected,
    derived_id,
    parse_outcome,
)
from dns_node.cluster.operations.conditions import find_collisions
from dns_node.control.request import Options
from dns_node.store.rows import StateView


def find_next_try(view: StateView, operation_id: bytes) -> bytes | None:
    """Return the id that may follow *operation_id*; None unless another change came before it."""
    outcome = _find_outcome(view, operation_id)
    if not isinstance(outcome, Rejected) or not find_collisions(outcome.reasons):
        return None
    return derived_id(operation_id, sha256(b"next try\0" + operation_id).digest())


def find_last_try(view: StateView, operation_id: bytes) -> bytes:
    """Return the id of the last try that has an outcome; *operation_id* if none has."""
    while (later := find_next_try(view, operation_id)) and view.operation(later) is not None:
        operation_id = later
    return operation_id


def find_final_outcome(view: StateView, options: Options) -> Outcome | None:
    """Return the outcome of the change with *options*; None if it has none, or another try left."""
    if (last := options.operation) is None:
        return None
    if options.has_later_tries and find_next_try(view, last := find_last_try(view, last)):
        return None
    return _find_outcome(view, last)


def find_next_options(view: StateView, options: Options) -> Options | None:
    """Return the options for another try of a refused change; None if it has no id for one."""
    if options.operation is None:
        return options
    later = None
    if options.find_unused_id is not None:
        later = options.find_unused_id(view)
    elif view.operation(options.operation) is None:
        later = options.operation  # It has not reached the log.
    elif options.has_later_tries:
        last = find_last_try(view, options.operation)
        is_made = isinstance(_find_outcome(view, last), Applied)  # By a repetition of the request.
        later = last if is_made else find_next_try(view, last)
    return None if later is None else structs.replace(options, operation=later)


def _find_outcome(view: StateView, operation_id: bytes) -> Outcome | None:
    row = view.operation(operation_id)
    return None if row is None else parse_outcome(row)
