"""HISTORY and UNDO: list the changes, and reverse them."""

from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime
from functools import partial
from itertools import islice
from typing import Annotated, Final

from dns_node.config.times import looks_like_time
from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.backups.as_of import parse_moment
from dns_node.features.blocking.restored_rules import submit_undo
from dns_node.features.history.actions import HistoryQuery, list_history
from dns_node.features.history.export import Format, compose_export
from dns_node.features.history.search import search_history
from dns_node.features.history.selection import read_selection
from dns_node.features.history.wording import history_lines, is_slow_to_describe
from dns_node.service.actions import messages
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.arguments import (
    Name,
    Zone,
    owner_names,
    read_name,
    read_number,
    refuse_address,
    zone_names,
)
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.grammar import Completing, Kind, Remainder, form
from dns_node.service.actions.options import NAMES, VIEW, bad_line
from dns_node.service.actions.replies import Verbatim, VerbReply
from dns_node.service.actions.results import submit
from dns_node.service.actions.times import PastTime, local_now
from dns_node.service.actions.tokens import Word
from dns_node.service.actions.verb import Invocation, Topic, Verb
from dns_node.service.reports.answer import Answer
from dns_node.service.requests.request import FORCE, BringBack, Undo
from dns_node.service.slices import run_step
from dns_node.service.uploaded_lists import find_changed_lists
from dns_node.wire.names import ParseError, name_text, parse_name
from dns_node.wire.rrset import WireName

HISTORY_ROWS = 20
HISTORY_ROWS_MAX = 10_000
HISTORY_LINES_MAX = 5000
REVISION_DIGITS_MAX = 18
EXPORT_OCTETS_MAX = 128 << 20
"""The reply to a command is held in memory."""


class ShowHistory(HistoryQuery, kw_only=True):
    """Arguments of HISTORY. *zone* is matched as a zone or as a record name; *name* is matched only
    as a record name, even if it is a zone apex. *format* is that of an export."""

    format: Format = "csv"


@dataclass(frozen=True, slots=True)
class EarlierZone:
    """Arguments of UNDO for the zone at *apex*. *moment* is a revision or a time, as typed."""

    apex: WireName
    moment: str


def _read_limit(text: str) -> int:
    if not 1 <= (limit := read_number(text)) <= HISTORY_ROWS_MAX:
        raise bad_line(f"the limit must be a number from 1 to {HISTORY_ROWS_MAX}, not {limit}.")
    return limit


def _read_subject(text: str) -> str:
    if text.isdigit():
        raise bad_line(f'"{text[:40]}" is neither a name nor a limit from 1 to {HISTORY_ROWS_MAX}.')
    refuse_address(text, "")
    return text


def _read_switch(text: str) -> bool:
    if text.lower() not in ("yes", "no", "true", "false"):
        raise bad_line(
            f'"{text[:40]}" is neither yes nor no.',
            "Write automatic=no to leave automatic changes out.",
        )
    return text.lower() in ("yes", "true")


def _read_revision(text: str) -> int:
    if not text.isascii() or not text.isdigit() or len(text) > REVISION_DIGITS_MAX:
        raise _not_a_revision(text)
    return int(text)


def _not_a_revision(text: str) -> InputError:
    hint = "HISTORY lists them. After a zone, name the revision or time to bring it back to."
    return bad_line(f'"{text[:40]}" is not a revision.', hint)


def _read_zone(text: str) -> WireName:
    if text.isdigit():
        raise bad_line("UNDO takes one revision.")
    return read_name(text)


def _read_moment(words: Sequence[Word]) -> str:
    if any(word.text.lower().startswith(f"{VIEW}=") for word in words):
        what = "UNDO takes no view: it reverts a zone with all its views."
        raise bad_line(what, "To reverse one change of a view, name only its revision in HISTORY.")
    text = " ".join(word.text for word in words)
    if not looks_like_time(text):  # Anything but a revision is then refused.
        parse_moment(text, "UNDO", datetime.fromtimestamp(0, UTC))
    return text


def _recent_revisions(context: Completing) -> Iterable[str]:
    last = context.snapshot.revision()
    return map(str, range(last, max(0, last - HISTORY_ROWS), -1))


Limit = Annotated[int, Kind("N", _read_limit)]
Subject = Annotated[str, Kind("NAME", _read_subject, owner_names)]
Author = Annotated[str, Kind("NAME")]
Switch = Annotated[bool, Kind("yes|no", _read_switch, lambda _: ("yes", "no"))]
Revision = Annotated[int, Kind("REVISION", _read_revision, _recent_revisions)]
PastZone = Annotated[WireName, Kind("ZONE", _read_zone, zone_names)]
Moment = Annotated[str, Remainder(_read_moment, usage="REVISION|TIME")]

HISTORY: Final = Verb(
    "HISTORY",
    "list the changes, newest first",
    f"Without since, the default limit is {HISTORY_ROWS}. "
    "Large changes are abridged, unless you give since, "
    "until, account or revision. A time is like 2h ago, yesterday or 2027-01-31 14:30. "
    "automatic=no leaves out DNS UPDATE, and the node's own changes for pools, signing and ALIAS "
    "records. name=example.com lists only the records at that name, although it is also a zone. "
    "A name may also be a local, blocked or allowed name, a service, a device or a view.\n\n"
    "With format, all matching changes are exported, with their old and new values.",
    rank=270,
    topic=Topic.HISTORY,
)
UNDO: Final = Verb(
    "UNDO",
    "reverse a change, or bring a zone back to an earlier time",
    "HISTORY lists the revisions. Undoing one is refused, with the conflicts, if its data has "
    "changed since. A time is like 2h ago, yesterday 18:00, or as HISTORY shows it, in UTC. "
    "dry-run shows what would be removed and added.",
    rank=280,
    topic=Topic.HISTORY,
    may_lag=True,
)


@form(
    HISTORY,
    "[DOMAIN]",
    "list all changes, or those of a zone, a name or a device",
    example=("HISTORY example.com limit=5", "HISTORY since=yesterday account=anna format=csv"),
    also=("[DOMAIN] COUNT", "list [DOMAIN] [COUNT]"),
)
def list_changes(
    domain: Subject | None = None,
    count: Limit | None = None,
    *,
    limit: Limit | None = None,
    zone: Zone | None = None,
    name: Name | None = None,
    automatic: Switch = True,
    since: PastTime | None = None,
    until: PastTime | None = None,
    account: Author | None = None,
    revision: Revision | None = None,
    before: Revision | None = None,
    format_: Format | None = None,
) -> Invocation:
    if (count and limit) or (domain and zone):
        raise bad_line(f"the {'limit' if count and limit else 'zone'} is given twice.")
    if "" in (since, until, account):
        raise bad_line("a value is missing after an equals sign.")
    if format_ and (count or limit):
        raise bad_line("an export has no limit.", "Select changes with since= and until=.")
    if domain:
        with suppress(ParseError):  # The name of a device need not be a domain name.
            zone = parse_name(domain)
    wanted = ShowHistory(
        zone=name_text(zone) if zone else None, name=name_text(name) if name else None,
        entry=None if name else domain, since=since, until=until, account=account,
        revision=revision, before=before, automatic=automatic, format=format_ or "csv",
        limit=limit or count or (HISTORY_ROWS_MAX if since else HISTORY_ROWS),
    )  # fmt: skip
    if format_:
        return Invocation(export_history, query=wanted)
    return Invocation(history, query=wanted, for_json=Invocation(list_wanted, query=wanted))


@action(right=Access.FILTERED)
async def history(call: Call[ShowHistory]) -> VerbReply:
    """List revisions, newest first."""
    value = call.query
    lines: list[str] = []
    reactor, found = call.api.reactor, 0
    wanted = read_selection(call, value, may_be_name=True)
    with call.api.store.snapshot() as snapshot:
        async for step in search_history(reactor, snapshot, wanted, call.read_filter()):
            if (row := step.part) is None:
                continue
            if found == value.limit:
                lines.append("… there are older changes; raise limit=, or add format=csv for all")
                break
            lists = find_changed_lists(snapshot, row)
            text = history_lines(row, is_whole=wanted.is_narrow, lists=lists)
            more = islice(text, HISTORY_LINES_MAX + 1 - len(lines))
            await run_step(partial(lines.extend, more), reactor, is_slow=is_slow_to_describe(row))
            if len(lines) > HISTORY_LINES_MAX:
                what = f"the rest is left out after {HISTORY_LINES_MAX} lines"
                lines.append(f"… {what}; format=csv or format=json exports everything")
                break
            found += 1
            if found == value.limit and not wanted.is_narrow:
                break
    if lines or wanted.is_narrow:
        return VerbReply(tuple(lines or ["no changes match"]))
    if subject := value.name or value.zone or value.entry:
        return VerbReply((f"no changes of {subject}; HISTORY alone lists all changes",))
    return VerbReply(("no changes yet",))


@action(right=Access.FILTERED)
async def list_wanted(call: Call[ShowHistory]) -> messages.Revisions:
    """Return the revisions that HISTORY selects, for JSON output."""
    return await list_history(call, may_be_name=True)


@action(right=Access.FILTERED)
async def export_history(call: Call[ShowHistory]) -> VerbReply:
    """Print all changes that HISTORY selects, as CSV or JSON."""
    wanted = read_selection(call, call.query, may_be_name=True)
    lines, size_octets = list[str](), 0
    async for part in compose_export(call, wanted, call.query.format):
        lines += (Verbatim(line.decode()) for line in part.splitlines() if line)
        if (size_octets := size_octets + len(part)) > EXPORT_OCTETS_MAX:
            what = f"The export would have more than {EXPORT_OCTETS_MAX >> 20} MiB."
            hint = f"Divide it with since= and until=, or get /v1/history/{call.query.format}."
            raise ActionError.of(Code.TOO_LARGE, what, hint)
    return VerbReply(tuple(lines))


@form(
    UNDO,
    "",
    "reverse the last change made at this console; repeat it to go further back",
    example="UNDO",
    writes=(*NAMES, FORCE),
)
def undo_last() -> Invocation:
    """Leave the action to the console session, which knows its changes."""
    return Invocation()


@form(UNDO, "REVISION", "reverse one change", example="UNDO 42", writes=(*NAMES, FORCE))
def undo_revision(revision: Revision) -> Invocation:
    return Invocation(undo, body=Undo(revision), subject=f"UNDO {revision}")


@form(
    UNDO,
    "ZONE MOMENT",
    "make a zone what it was at a revision or time",
    example="UNDO example.com 2026-11-21 04:30:00",
    writes=(*NAMES, FORCE),
)
def bring_back(zone: PastZone, moment: Moment) -> Invocation:
    return Invocation(undo, body=EarlierZone(zone, moment), subject=f"UNDO {name_text(zone)}")


@form(UNDO, "WORD", writes=(*NAMES, FORCE))
def undo_other(word: PastZone) -> Invocation:
    """Explain a line such as ``UNDO all``, which is rarely a zone without its time."""
    raise _not_a_revision(name_text(word).removesuffix("."))


@action(right=Access.BY_CHANGE)
async def undo(call: Call[object, Undo | EarlierZone]) -> Answer:
    """Reverse one revision unless its data has changed since, or restore an earlier zone
    version."""
    if isinstance(call.body, Undo):
        return await submit_undo(call, call.body)
    moment = parse_moment(call.body.moment, "UNDO", local_now(call))
    return await submit(call, BringBack(call.body.apex, moment))
