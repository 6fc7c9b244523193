"""Formats the results of changes as console text, with the exit statuses of ``dns-node ctl``."""

from collections.abc import Iterable, Iterator
from itertools import takewhile
from typing import Self

import msgspec

from dns_node.diagnostics.errors import CUT_SHORT, DnsNodeError
from dns_node.diagnostics.messages import Message
from dns_node.diagnostics.printable import counted
from dns_node.service.reports.answer import Answer, Done, OverrideHint, Refused, Unknown, Visibility
from dns_node.service.reports.consequences import Hiding, NewMistake
from dns_node.service.reports.extent import Extent
from dns_node.service.reports.hiding_warnings import describe_hiding
from dns_node.service.requests.request import NO_OPTIONS, Options
from dns_node.wire.names import name_text

DONE, REFUSED, UNKNOWN, NO_NODE, DIFFERS = 0, 1, 2, 3, 4
"""Exit statuses of ``dns-node ctl``."""

PARSE_ERROR = "Some error prevented parsing line: "
ZONES_SHOWN = 20


STALE = "MAY BE BEHIND: this node can't confirm that it has the latest changes; STATUS says why."


class Detail(str):
    """A line that says what a change replaced or broke; see `fold_details`."""

    __slots__ = ()


class Verbatim(str):
    """A line of stored data, which a terminal gets whole so that it can be copied."""

    __slots__ = ()


class ScriptOnly(str):
    """A line of bulk data, which a script gets and a terminal does not."""

    __slots__ = ()


class OkLine(str):
    """The last line of a change that was made. *head* ends with the revision, and *tail* begins
    with it."""

    head: str
    tail: str

    def __new__(cls, what: str, revision: int, more: str = "") -> Self:
        """Return the line that says *what* was changed in *revision*, followed by *more*."""
        head = f"OK {what} revision {revision}" if what else f"OK revision {revision}"
        line = super().__new__(cls, head + more)
        line.head, line.tail = head, f"revision {revision}{more}"
        return line


class VerbReply(msgspec.Struct, frozen=True):
    """The reply to one console command. *is_quit* asks the console to end the session. *is_stale*
    means that the *lines* were read from a store that may lack recent changes. With
    *needs_confirmation*, the lines are a warning, and the command is repeated if the user agrees.
    """

    lines: tuple[str, ...] = ()
    exit_status: int = DONE
    is_quit: bool = False
    is_stale: bool = False
    needs_confirmation: bool = False


def parse_error(error: DnsNodeError) -> VerbReply:
    """Return the one-line reply to a command that could not be parsed."""
    return VerbReply((PARSE_ERROR + " ".join(str(error).split("\n")),), REFUSED)


def refused(subject: str, *reasons: str, more: str = "") -> VerbReply:
    """Return a REFUSED reply for *subject*. Multiple *reasons* are printed on separate lines before
    the final line; *more* is appended to the final line."""
    head = f"REFUSED {subject}: nothing changed."
    if len(reasons) == 1:
        return VerbReply((f"{head} {_sentence(reasons[0])}{more}",), REFUSED)
    lines = tuple(f"  {_sentence(reason)}" for reason in reasons)
    count = f"first {len(reasons) - 1}" if str(CUT_SHORT) in reasons else len(reasons)
    return VerbReply((*lines, f"{head} The {count} reasons are above.{more}"), REFUSED)


def _sentence(text: str) -> str:
    return text if text.endswith((".", "!", "?")) else text + "."


def reply_to(answer: Answer, subject: str, options: Options = NO_OPTIONS) -> VerbReply:
    """Return the console reply for *answer*, the result of a change to *subject* that was requested
    with *options*. The last line begins with OK, REFUSED or UNKNOWN."""
    match answer:
        case Done():
            more = " (dry run: nothing was changed)" if options.is_dry_run else ""
            ok = OkLine(_done_text(answer), answer.revision, _visibility(answer.visibility) + more)
            if not (answer.extent or answer.replaced or answer.notes or answer.consequences):
                return VerbReply((ok,))
            extent = describe_extent(answer.extent) if options.is_dry_run else ()
            details = (
                *describe_replaced(answer),
                *(answer.replaced.added if answer.replaced else ()),
            )
            lines = (*extent, *map(Detail, details), *map(line_of, remarks_on(answer)))
            return VerbReply((*sorted(lines, key=lambda line: isinstance(line, Detail)), ok), DONE)
        case Refused():
            more = " (dry run)" if options.is_dry_run else ""
            if not answer.ways:
                return refused(subject, *answer.reasons, more=more)
            ways = (line for way in answer.ways for line in _describe_override(way))
            last = f"REFUSED {subject}: nothing changed. The reason is above.{more}"
            return VerbReply((*map(_sentence, answer.reasons), *ways, last), REFUSED)
        case Unknown(operation_id, why):
            identity = operation_id.hex()
            text = (
                f"UNKNOWN {subject} operation {identity}: {_sentence(why)} It may have taken"
                f" effect, or still may. To retry safely, add operation={identity} to the line."
            )
            return VerbReply((text,), UNKNOWN)


def fold_details(reply: VerbReply) -> VerbReply:
    """Return *reply* for a script, with the details that would begin it moved into its OK line.

    Scripts read the first word of an answer, count its OK lines, and take the revision from either
    end of that line. The line therefore has the revision before and after the details.
    """
    details = [*takewhile(lambda line: isinstance(line, Detail), reply.lines)]
    if not details:
        return reply
    first, *rest = reply.lines[len(details) :]
    head, tail = (first.head, [first.tail]) if isinstance(first, OkLine) else (first, [])
    folded = " | ".join((head, *map(str.strip, details), *tail))
    return msgspec.structs.replace(reply, lines=(folded, *rest))


def describe_replaced(done: Done) -> list[str]:
    """Return the lines that say what a change removed or replaced."""
    replaced = done.replaced
    return [*describe_extent(replaced.records), *replaced.others] if replaced else []


def _describe_override(way: OverrideHint) -> Iterator[str]:
    if way.line:
        yield f"To {way.effect}, write:"
        yield f"  {way.line}"
    else:
        yield f"To {way.effect}, add {way.option}."


def remarks_on(done: Done) -> Iterator[Message]:
    """Yield the notes and warnings about a completed change."""
    yield from done.notes
    for each in done.consequences:
        if isinstance(each, Hiding):
            yield from describe_hiding(each)
        else:
            yield each.message if isinstance(each, NewMistake) else each


def line_of(message: Message) -> str:
    """Return the line of a reply that shows *message*."""
    return Detail(message) if message.is_detail else str(message)


def describe_extent(extent: Extent | None) -> Iterator[str]:
    """Yield a summary of the size of a change, then the first removed and added records. Yields
    nothing if no records are affected."""
    if extent is None or not (extent.first or extent.zones_created or extent.zones_deleted):
        return
    parts = []
    if extent.zones_created:
        zones = counted(extent.zones_created, "zone")
        parts.append(f"{zones} created with {counted(extent.records_created, 'record')}")
    if extent.zones_deleted:
        parts.append(f"{counted(extent.zones_deleted, 'zone')} deleted")
    changed = extent.records_changed
    for records, what in (
        (extent.records_removed - changed, "removed"),
        (extent.records_added - changed, "added"),
        (changed, "changed"),
    ):
        if records:
            parts.append(f"{counted(records, 'record')} {what}")
    if extent.hidden:
        parts.append(f"{extent.hidden} hidden")
    if extent.unhidden:
        parts.append(f"{extent.unhidden} no longer hidden")
    if extent.pools:
        parts.append(f"{counted(extent.pools, 'pool')} affected")
    yield f"{', '.join(parts)}:"
    yield from (f"  {line}" for line in extent.first)
    if extent.has_more:
        yield "  …"


def _done_text(done: Done) -> str:
    if not done.has_changed:
        return "nothing to change,"
    zones = [
        f"{name_text(apex)} serial {serial}" if serial >= 0 else f"{name_text(apex)} withdrawn"
        for apex, serial in done.zones[:ZONES_SHOWN]
    ]
    if len(done.zones) > ZONES_SHOWN:
        zones.append(f"{len(done.zones) - ZONES_SHOWN} more zones")
    return ", ".join(zones)


def _visibility(found: Visibility | None) -> str:
    if found is None:
        return ""
    unreachable = ", ".join(found.unreachable)
    more = f"; unreachable: {unreachable}" if unreachable else ""
    if found.not_on:
        return f" committed; not yet visible on: {', '.join(found.not_on)}{more}"
    return f" visible on {len(found.on)} of {len(found.on) + len(found.unreachable)}{more}"


def worst(statuses: Iterable[int]) -> int:
    """Return the worst of several exit statuses: UNKNOWN, then REFUSED, then DONE."""
    return max(statuses, default=DONE)
