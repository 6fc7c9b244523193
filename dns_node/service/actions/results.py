"""Converts action results to JSON documents, and submits changes on behalf of actions."""

import abc
from functools import lru_cache
from typing import Any, Final

import msgspec
from msgspec import UNSET, structs

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.overlays import uses_default_ttl, with_default_ttl
from dns_node.service.actions import messages
from dns_node.service.actions.cname_hints import with_cname_hints
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import from_answer
from dns_node.service.actions.messages import Changed, ChangeOptions, ZoneSerial
from dns_node.service.actions.replies import describe_replaced, remarks_on
from dns_node.service.reports.answer import Answer, Done, Refused, Unknown
from dns_node.service.reports.extent import Extent
from dns_node.service.requests.read_set import ReadSet, run_optimistically
from dns_node.service.requests.request import Edits, Options, Request
from dns_node.wire.names import name_text

SCHEDULED: Final = "scheduled"
"""The code of the note that has the id of a new pending change."""

_apex_text = lru_cache(maxsize=1024)(name_text)


class Result(abc.ABC):
    """An action result that holds more data than its JSON document, for use in the console
    output."""

    @abc.abstractmethod
    def document(self) -> Any:
        """Return the JSON document; may raise ActionError."""


def document_of(result: Any) -> Any:
    """Return the JSON document for the *result* of an action. Raises ActionError if the result is a
    refused change, or one whose outcome is unknown."""
    if isinstance(result, Done | Refused | Unknown):
        return changed(result)
    return result.document() if isinstance(result, Result) else result


class Change(msgspec.Struct, frozen=True):
    """One edit parsed from a console line. Replies refer to the edit as *subject*."""

    edit: Operation
    subject: str
    legacy: str = ""
    """The resource record as text, for console replies such as "Read line into resource
    record ..."; '' if the operation has no such reply."""


async def submit(call: Call, request: Request) -> Answer:
    """Submit *request* to the write path with the options of *call*, and return the answer."""
    options = options_of(call, call.query if isinstance(call.query, ChangeOptions) else None)
    answer = await call.api.store.change(call.actor, request, options, call.progress, call.turn)
    return with_cname_hints(call.api, request, answer)


async def submit_change(call: Call[object, Change]) -> Answer:
    """Submit the single edit in the body of *call* to the write path, and return the result."""
    return await submit_typed(call, (call.body.edit,))


async def submit_typed(call: Call, operations: tuple[Operation, ...]) -> Answer:
    """Like `submit`, for *operations* from console lines: records without a TTL get the default
    that is in force when the change is decided."""
    if not any(map(uses_default_ttl, operations)):
        return await submit(call, Edits(operations))

    async def run(read_set: ReadSet) -> Answer:
        watched = structs.replace(call, actor=call.actor.with_reads(read_set))
        ttl_s = watched.default_ttl_s()
        return await submit(watched, Edits(tuple(with_default_ttl(o, ttl_s) for o in operations)))

    return await run_optimistically(run, call.api.store.catch_up)


async def make(call: Call, request: Request, wanted: ChangeOptions) -> Changed:
    """Apply the change *request* with the options *wanted* (see `options_of`), and return the API
    reply. Raises ActionError if the change is refused or its outcome is unknown."""
    answer = await call.api.store.change(call.actor, request, options_of(call, wanted))
    return changed(with_cname_hints(call.api, request, answer))


def options_of(call: Call, wanted: ChangeOptions | None = None) -> Options:
    """Return the options (dry run, force, etc.) for a change: those typed on the console if *call*
    came from there, otherwise *wanted*, which come from the HTTP request."""
    if call.options is not None:
        return call.options
    wanted = wanted or ChangeOptions()
    options = Options(
        wait=wanted.wait,
        if_revision=wanted.if_revision,
        is_dry_run=wanted.dry_run,
        is_forced=wanted.force,
        is_name_only=wanted.name_only,
        reason=wanted.note,
        operation=call.operation,
    )
    if isinstance(wanted, messages.TimedOptions):
        times = {"at": wanted.at, "until": wanted.until, "duration_s": wanted.duration_s}
        return structs.replace(options, **times)
    return options


def changed(answer: Answer) -> Changed:
    """Convert the *answer* of a successful change to the API reply. Raises ActionError if the
    change was refused or its outcome is unknown."""
    if not isinstance(answer, Done):
        raise from_answer(answer)
    zones = []
    for apex, serial in answer.zones:
        zones.append(ZoneSerial(_apex_text(apex), None if serial < 0 else serial))
    found = Changed(answer.revision, answer.has_changed, zones)
    found.add(*remarks_on(answer))
    for note in answer.notes:
        if note.code == SCHEDULED:
            found.scheduled = note.values["id"]
    found.extent = describe_extent(answer.extent)
    found.replaced = describe_replaced(answer) or UNSET
    if (seen := answer.visibility) is not None:
        found.visible_on, found.not_visible_on = list(seen.on), list(seen.not_on)
        found.unreachable = list(seen.unreachable)
        found.answers_changed = bool(answer.has_changed_answers)
    return found


def describe_extent(extent: Extent | None) -> messages.Extent | None:
    """Return the API representation of the size of a change."""
    if extent is None:
        return None
    fields = msgspec.to_builtins(extent)  # `asdict` takes long to copy many lines.
    del fields["is_complete"]
    for name in ("hidden", "unhidden", "pools"):
        fields[name] = fields[name] or UNSET
    return messages.Extent(**fields)
