"""Formats the results of changes as console text, with the exit statuses of ``dns-node ctl``."""

import re
from collections.abc import Iterable, Iterator
from itertools import takewhile

import msgspec

from dns_node.diagnostics.errors import DnsNodeError
from dns_node.diagnostics.printable import counted
from dns_node.service.changes.answer import Answer, Done, OverrideHint, Refused, Unknown, Visibility
from dns_node.service.changes.consequences import (
    Consequence,
    Hiding,
    IneffectiveSetting,
    ItemsGone,
    KeyMoved,
    LocalNameServer,
    NameServersFound,
    NamesInherited,
    NamesReleased,
    NewMistake,
    NoServerAddress,
    NoUpstreams,
    UnknownKey,
    ViewHasRecords,
    ZoneUnseen,
)
from dns_node.service.changes.extent import Extent
from dns_node.service.changes.hiding_warnings import ZONES_NAMED, describe_hiding, list_zones
from dns_node.service.changes.name_servers import SETTING, suggest_server
from dns_node.service.changes.request import NO_OPTIONS, Options
from dns_node.wire.names import name_text

DONE, REFUSED, UNKNOWN, NO_NODE = 0, 1, 2, 3
"""Exit statuses of ``dns-node ctl``."""

PARSE_ERROR = "Some error prevented parsing line: "
ZONES_SHOWN = 20
ITEMS_NAMED = 10


STALE = "MAY BE BEHIND: this node can't confirm that it has the latest changes; STATUS says why."


class Detail(str):
    """A line that says what a change replaced or broke; see `fold_details`."""

    __slots__ = ()


class VerbReply(msgspec.Struct, frozen=True):
    """The reply to one console command. *is_quit* asks the console to end the session. *is_stale*
    means that the *lines* were read from a store that may lack recent changes."""

    lines: tuple[str, ...] = ()
    exit_status: int = DONE
    is_quit: bool = False
    is_stale: bool = False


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
    return VerbReply((*lines, f"{head} The {len(reasons)} reasons are above.{more}"), REFUSED)


def _sentence(text: str) -> str:
    return text if text.endswith((".", "!", "?")) else text + "."


def reply_to(answer: Answer, subject: str, options: Options = NO_OPTIONS) -> VerbReply:
    """Return the console reply for *answer*, the result of a change to *subject* that was requested
    with *options*. The last line begins with OK, REFUSED or UNKNOWN."""
    match answer:
        case Done():
            more = " (dry run: nothing was changed)" if options.is_dry_run else ""
            ok = f"OK {_done_text(answer)}{_visibility(answer.visibility)}{more}"
            extent = describe_extent(answer.extent) if options.is_dry_run else ()
            lines = (*extent, *map(Detail, describe_replaced(answer)), *remarks_on(answer))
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
    parts = re.fullmatch(r"(OK .*?)(revision \d+)(.*)", first)
    head, tail = (parts[1] + parts[2], [parts[2] + parts[3]]) if parts else (first, [])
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


def remarks_on(done: Done) -> list[str]:
    """Return the notes and warnings about a completed change, as lines."""
    lines = (line for each in done.consequences for line in describe_consequence(each))
    notes = (
        f"{note} with this value" if note.startswith("exists already: setting ") else note
        for note in done.notes
    )
    return [*notes, *lines]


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
        return f"nothing to change, revision {done.revision}"
    zones = [
        f"{name_text(apex)} serial {serial}" if serial >= 0 else f"{name_text(apex)} withdrawn"
        for apex, serial in done.zones[:ZONES_SHOWN]
    ]
    if len(done.zones) > ZONES_SHOWN:
        zones.append(f"{len(done.zones) - ZONES_SHOWN} more zones")
    return f"{', '.join(zones)} revision {done.revision}".lstrip()


def _visibility(found: Visibility | None) -> str:
    if found is None:
        return ""
    unreachable = ", ".join(found.unreachable)
    more = f"; unreachable: {unreachable}" if unreachable else ""
    if found.not_on:
        return f" committed; not yet visible on: {', '.join(found.not_on)}{more}"
    return f" visible on {len(found.on)} of {len(found.on) + len(found.unreachable)}{more}"


def describe_consequence(consequence: Consequence) -> Iterator[str]:
    """Yield the lines that describe *consequence*, a side effect of a change, to the user."""
    if isinstance(consequence, Hiding):
        yield from (f"warning: {line}" for line in describe_hiding(consequence))
    match consequence:
        case NamesReleased(apexes, are_resolved):
            how = "resolved" if are_resolved else "refused"
            yield f"names in {list_zones(apexes)} are now {how} like any others"
        case NamesInherited(zones):
            for apex, heir in zones[:ZONES_NAMED]:
                yield f"names in {name_text(apex)} now belong to zone {name_text(heir)}"
        case LocalNameServer(apexes, server):
            yield (
                f"warning: the name server of {list_zones(apexes)} is {name_text(server)}, which "
                f"no other machine can use. For new zones, change the setting {SETTING}; for this "
                f"one, write REPLACE: {name_text(apexes[0])[:-1]} NS {suggest_server(apexes[0])}"
            )
        case NameServersFound(apexes, servers):
            yield (
                f"{list_zones(apexes)} got NS records for {', '.join(map(name_text, servers))} "
                f"To choose others for new zones, change the setting {SETTING}."
            )
        case NoServerAddress(server):
            yield (
                f"warning: the name server {name_text(server)} has no address yet, so other "
                f"servers refuse the zone. Write ADD: {name_text(server)[:-1]} A ADDRESS"
            )
        case ZoneUnseen(apex, view_name):
            yield (
                f"warning: clients of the view {view_name} don't get these records: the zone "
                f"{name_text(apex)} is private to other views"
            )
        case NewMistake():
            yield Detail(f"warning: {consequence}")
        case IneffectiveSetting(text):
            yield f"warning: {text}"
        case ItemsGone(setting, items):
            rest = f" and {len(items) - ITEMS_NAMED} more" if len(items) > ITEMS_NAMED else ""
            yield f"{setting} no longer has {', '.join(items[:ITEMS_NAMED])}{rest}"
        case ViewHasRecords(view_name, apexes):
            yield (
                f"warning: the view {view_name} is gone, but still has records in "
                f"{list_zones(apexes)}; no client gets them until it is back"
            )
        case KeyMoved():
            yield f"warning: {consequence.effect}"
        case UnknownKey(key, view_name):
            yield (
                f"warning: the view {view_name} lists the key {key}, but there is no such account; "
                "updates with a key that no view lists change the public base zones"
            )
        case NoUpstreams(mode):
            yield (
                f"warning: the mode {mode} needs upstreams, and there are none; until then names "
                "are resolved from the root servers. Write SETTINGS recursion.upstreams 9.9.9.9"
            )


def worst(statuses: Iterable[int]) -> int:
    """Return the worst of several exit statuses: UNKNOWN, then REFUSED, then DONE."""
    return max(statuses, default=DONE)
