"""Carry out dynamic updates (RFC 2136): each once, and as if one came after the other."""

import hashlib
from functools import partial
from itertools import count
from typing import Final

from dns_node.cluster.operations.command import Applied, new_operation_id, parse_outcome
from dns_node.control.answer import Answer, Done, Refused, Unknown
from dns_node.control.replicated_store import ReplicatedStore
from dns_node.control.request import Actor, Edits, Options
from dns_node.dns.wire.codes import NOERROR, REFUSED, SERVFAIL
from dns_node.dns.wire.edns_codes import OTHER_ERROR, PROHIBITED
from dns_node.dns.wire.messages import Message
from dns_node.doors.update_message import NotDoneError, read_update
from dns_node.store.reader import LmdbReader
from dns_node.store.rows import StateView
from dns_node.transfers.service.messages import ExchangeOutcome

TRIES_MAX: Final = 20
REPEATED_MS: Final = 300_000
"""A client that gets no reply sends the same octets again; later they are a new update."""
_LAST_INDEX: Final = (1 << 48) - 1
_ALWAYS_CHANGED: Final = Refused.because(
    "the zone changes all the time; try again", is_temporary=True
)


async def update(
    store: ReplicatedStore,
    actor: Actor,
    octets: bytes,
    message: Message,
    wait: str,
    view_name: str = "",
) -> ExchangeOutcome:
    """Carry out the UPDATE *message* (its octets are *octets*) for *actor*, once, however often it
    comes within five minutes.  *wait* is as in `Options`, *view_name* as in `read_update`."""
    epoch = store.now_ms() // REPEATED_MS
    # The clock of the client may be ahead by as long as a signature is valid.
    with store.view() as view:
        if any(_find_unused(view, actor, octets, at) is None for at in (epoch - 2, epoch - 1)):
            return ExchangeOutcome(NOERROR)

    find_unused = partial(_find_unused, actor=actor, octets=octets, epoch=epoch)

    async def try_once() -> Answer | None:
        """Return the answer; None if other changes are in the way."""
        with store.view() as view:
            revision, operation = view.revision(), find_unused(view)
            edits = Edits(()) if operation is None else read_update(view, message, view_name)
            if not edits.operations:
                return Done(revision, has_changed=False)
        options = Options(operation=operation, find_unused_id=find_unused)
        answer = await store.change(actor, edits, options)
        if not isinstance(answer, Refused) or answer.is_forbidden:
            return answer
        with store.view() as view:
            if view.revision() == revision:
                return answer
            is_final = not answer.is_temporary and _is_same(view, message, view_name, edits)
            return answer if is_final else None

    try:
        answer = await try_once()
        if answer is None:
            assert message.question is not None
            async with store.find_turn(message.question.qname):
                for _ in range(TRIES_MAX):
                    if answer := await try_once():
                        break
    except NotDoneError as refusal:
        return refusal.outcome
    if isinstance(answer, Done) and answer.has_changed:
        await store.wait_visible(answer.revision, wait)
    return _outcome_of(answer or _ALWAYS_CHANGED)


def _find_unused(view: StateView, actor: Actor, octets: bytes, epoch: int) -> bytes | None:
    """Return the id under which an update can be tried in *epoch*, None when it was done under one.
    An id that was refused is used up."""
    for attempt in count():
        operation = _operation(actor, octets, epoch, attempt)
        outcome = view.operation(operation)
        if outcome is None:
            return operation
        if isinstance(parse_outcome(outcome), Applied):
            return None
    raise AssertionError("there are more ids")


def _operation(actor: Actor, octets: bytes, epoch: int, attempt: int) -> bytes:
    """Return the id of the operation for an update: the same on every node."""
    parts = (actor.name, str(epoch), str(attempt))
    digest = hashlib.sha256("\0".join(parts).encode() + b"\0" + octets).digest()
    # The epoch says when it is over; the index, by which others are told too old, must not.
    return new_operation_id(_LAST_INDEX, digest)


def _is_same(view: LmdbReader, message: Message, view_name: str, edits: Edits) -> bool:
    """Return whether the update still comes to *edits*, so that trying again is no use."""
    try:
        return read_update(view, message, view_name) == edits
    except NotDoneError:
        return False


def _outcome_of(answer: Answer) -> ExchangeOutcome:
    match answer:
        case Done():
            return ExchangeOutcome(NOERROR)
        case Refused(is_temporary=True):
            return ExchangeOutcome(SERVFAIL, " ".join(answer.reasons))
        case Refused():
            info = PROHIBITED if answer.is_forbidden else OTHER_ERROR
            return ExchangeOutcome(REFUSED, " ".join(answer.reasons), info)
        case Unknown():
            why = "it is not known whether the update was made; send the same message again"
            return ExchangeOutcome(SERVFAIL, why)
