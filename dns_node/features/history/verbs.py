"""HISTORY and UNDO: list the changes, and reverse them."""

from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime
from functools import partial
from itertools import islice
from typing import Annotated, Final

from dns_node.diagnostics.errors import InputError
from dns_node.features.backups.as_of import parse_moment
from dns_node.features.blocking.restored_rules import submit_undo
from dns_node.features.history.actions import HistoryQuery, list_history
from dns_node.features.history.search import HistoryFilter, search_history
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
from dns_node.service.actions.grammar import Completing, Kind, Remainder, form
from dns_node.service.actions.options import NAMES, VIEW, bad_line
from dns_node.service.actions.replies import VerbReply
from dns_node.service.actions.results import submit
from dns_node.service.actions.tokens import Word
from dns_node.service.actions.verb import Invocation, Topic, Verb
from dns_node.service.reports.answer import Answer
from dns_node.service.requests.request import FORCE, BringBack, Undo
from dns_node.service.slices import run_step
from dns_node.wire.names import ParseError, name_text, parse_name
from dns_node.wire.rrset import WireName

HISTORY_ROWS = 20
HISTORY_ROWS_MAX = 10_000
HISTORY_LINES_MAX = 5000
REVISION_DIGITS_MAX = 18


@dataclass(frozen=True, slots=True)
class ShowHistory:
    """Arguments of HISTORY. *apex* is matched as a zone or as a record name; *name* is matched only
    as a record name, even if it is a zone apex. *entry* names an entry of the settings."""

    apex: WireName | None
    limit: int
    name: WireName | None = None
    has_automatic: bool = True
    entry: str | None = None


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


def _read_moment(words: Sequence[Word]) -> int | datetime:
    if any(word.text.lower().startswith(f"{VIEW}=") for word in words):
        what = "UNDO takes no view: it reverts a zone with all its views."
        raise bad_line(what, "To reverse one change of a view, name only its revision in HISTORY.")
    return parse_moment(" ".join(word.text for word in words), "UNDO")


def _recent_revisions(context: Completing) -> Iterable[str]:
    last = context.snapshot.revision()
    return map(str, range(last, max(0, last - HISTORY_ROWS), -1))


Limit = Annotated[int, Kind("N", _read_limit)]
Subject = Annotated[str, Kind("NAME", _read_subject, owner_names)]
Switch = Annotated[bool, Kind("yes|no", _read_switch, lambda _: ("yes", "no"))]
Revision = Annotated[int, Kind("REVISION", _read_revision, _recent_revisions)]
PastZone = Annotated[WireName, Kind("ZONE", _read_zone, zone_names)]
Moment = Annotated[int | datetime, Remainder(_read_moment, usage="REVISION|TIME")]

HISTORY: Final = Verb(
    "HISTORY",
    "list the changes, newest first",
    f"The default limit is {HISTORY_ROWS}. automatic=no leaves out the node's own changes for "
    "pools, signing and ALIAS records. name=example.com lists only the records at that name, "
    "although it is also a zone. A name may also be a local, blocked or allowed name, a service, "
    "a device or a view.",
    rank=270,
    topic=Topic.HISTORY,
)
UNDO: Final = Verb(
    "UNDO",
    "reverse a change, or bring a zone back to an earlier time",
    "HISTORY lists the revisions. Undoing one is refused, with the conflicts, if its data has "
    "changed since. Times are in UTC. dry-run shows what would be removed and added.",
    rank=280,
    topic=Topic.HISTORY,
    may_lag=True,
)


@form(
    HISTORY,
    "[DOMAIN]",
    "list all changes, or those of a zone, a name or a device",
    example="HISTORY example.com limit=5",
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
) -> Invocation:
    if (count and limit) or (domain and zone):
        raise bad_line(f"the {'limit' if count and limit else 'zone'} is given twice.")
    if domain:
        with suppress(ParseError):  # The name of a device need not be a domain name.
            zone = parse_name(domain)
    entry = None if name else domain
    wanted = ShowHistory(zone, limit or count or HISTORY_ROWS, name, automatic, entry)
    return Invocation(history, query=wanted, for_json=Invocation(list_wanted, query=wanted))


@action(right=Access.FILTERED)
async def history(call: Call[ShowHistory]) -> VerbReply:
    """List revisions, newest first."""
    value = call.query
    lines: list[str] = []
    reactor, found = call.api.reactor, 0
    selection = HistoryFilter(
        value.apex, value.name, value.has_automatic, may_be_name=True, entry=value.entry
    )
    with call.api.store.snapshot() as snapshot:
        async for step in search_history(reactor, snapshot, selection, call.read_filter()):
            if (row := step.part) is None:
                continue
            more = islice(history_lines(row), HISTORY_LINES_MAX + 1 - len(lines))
            await run_step(partial(lines.extend, more), reactor, is_slow=is_slow_to_describe(row))
            if len(lines) > HISTORY_LINES_MAX:
                what = f"the rest is left out after {HISTORY_LINES_MAX} lines"
                lines.append(f"… {what}; HISTORY zone lists the changes of one zone")
                break
            found += 1
            if found == value.limit:
                break
    name = value.name or value.apex
    subject = name_text(name) if name else value.entry
    if not lines and subject:
        return VerbReply((f"no changes of {subject}; HISTORY alone lists all changes",))
    return VerbReply(tuple(lines or ["no changes yet"]))


@action(right=Access.FILTERED)
async def list_wanted(call: Call[ShowHistory]) -> messages.Revisions:
    """Return the revisions that HISTORY selects, for JSON output."""
    wanted = call.query
    zone, name = (None if each is None else name_text(each) for each in (wanted.apex, wanted.name))
    query = HistoryQuery(
        zone, limit=wanted.limit, name=name, automatic=wanted.has_automatic, entry=wanted.entry
    )
    return await list_history(Call(call.api, call.actor, query=query), may_be_name=True)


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
    return Invocation(undo, body=BringBack(zone, moment), subject=f"UNDO {name_text(zone)}")


@form(UNDO, "WORD", writes=(*NAMES, FORCE))
def undo_other(word: PastZone) -> Invocation:
    """Explain a line such as ``UNDO all``, which is rarely a zone without its time."""
    raise _not_a_revision(name_text(word).removesuffix("."))


@action(right=Access.BY_CHANGE)
async def undo(call: Call[object, Undo | BringBack]) -> Answer:
    """Reverse one revision unless its data has changed since, or restore an earlier zone
    version."""
    if isinstance(call.body, Undo):
        return await submit_undo(call, call.body)
    return await submit(call, call.body)
