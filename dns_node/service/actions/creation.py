"""Support for `If-None-Match: *`, which makes a request create-only (RFC 9110 section 13.1.2)."""

from collections.abc import Iterator
from contextlib import contextmanager

from dns_node.cluster.operations.conditions import Precondition, find_unmet
from dns_node.diagnostics.refusal_codes import Code
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError


@contextmanager
def only_new(
    call: Call, what: str, *conditions: Precondition
) -> Iterator[tuple[Precondition, ...]]:
    """Context manager that implements `If-None-Match: *`. Yields the preconditions to attach to the
    change: *conditions*, which assert that the object *what* does not exist, if *call* has that
    header, and otherwise none.

    Preconditions are evaluated when the change is applied, so if two clients create the same object
    concurrently, one is rejected. That rejection is converted to `PRECONDITION_FAILED`.
    """
    if not call.is_new_only:
        yield ()
        return
    try:
        yield conditions
    except ActionError as error:
        # Only on a conflict: an unauthorized caller must not learn what exists.
        if error.code in (Code.CONFLICT, Code.ALREADY_EXISTS, Code.NEEDS_FORCE):
            with call.api.store.snapshot() as snapshot:
                if find_unmet(snapshot, conditions):
                    hint = "Choose another name, or edit the existing one."
                    raise ActionError.of(
                        Code.PRECONDITION_FAILED, f"{what} exists already.", hint
                    ) from None
        raise
