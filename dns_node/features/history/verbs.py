"""HISTORY and UNDO: list the changes, and reverse them."""

from collections.abc import Iterator
from dataclasses import dataclass

from msgspec import structs

from dns_node.features.backups.as_of import parse_moment
from dns_node.features.history.actions import HistoryQuery, list_history
from dns_node.features.history.search import HistoryFilter, search_history
from dns_node.features.history.wording import history_lines
from dns_node.service.access.rules import Need
from dns_node.service.actions import messages
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.options import NAMES, VIEW, bad_line
from dns_node.service.actions.replies import VerbReply
from dns_node.service.actions.results import submit
from dns_node.service.actions.verb import Invocation, Verb
from dns_node.service.actions.words import read_name, read_words
from dns_node.service.changes.answer import Answer
from dns_node.service.changes.request import FORCE, BringBack, Undo
from dns_node.service.slices import Slices
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

HISTORY_USAGE = "HISTORY [zone|name] [count] [automatic=no]"
HISTORY_ROWS = 20
HISTORY_ROWS_MAX = 10_000
HISTORY_LINES_MAX = 5000
UNDO_USAGE = "UNDO revision | zone time"
REVISION_DIGITS_MAX = 18


@dataclass(frozen=True, slots=True)
class ShowHistory:
    """Arguments of HISTORY. *apex* is matched as a zone or as a record name; *name* is matched only
    as a record name, even if it is a zone apex."""

    apex: WireName | None
    limit: int
    name: WireName | None = None
    has_automatic: bool = True


def read_history(text: str, default_ttl_s: int) -> Invocation:
    """Parse the arguments of HISTORY: ``[zone or name] [count]``, with the options ``name=`` and
    ``automatic=`` in any position."""
    words, options = [], {}
    for word in read_words(text, 0, 4, HISTORY_USAGE):
        key, is_option, value = word.partition("=")
        if not is_option:
            words.append(word)
        elif key.lower() not in ("name", "automatic") or key.lower() in options or not value:
            raise bad_line(f"usage: {HISTORY_USAGE}.")
        else:
            options[key.lower()] = value
    automatic = options.get("automatic", "yes").lower()
    if automatic not in ("yes", "no", "true", "false"):
        raise bad_line("write automatic=no to leave automatic changes out.")
    limit = HISTORY_ROWS
    if words and words[-1].isascii() and words[-1].isdigit():
        limit = int(words.pop()[:9])
        if not 1 <= limit <= HISTORY_ROWS_MAX:
            raise bad_line(f"the count must be a number from 1 to {HISTORY_ROWS_MAX}.")
    if len(words) > 1:
        raise bad_line(f"HISTORY takes a zone or a name, and a count: {HISTORY_USAGE}.")
    name = read_name(options["name"]) if "name" in options else None
    apex = read_name(words[0]) if words else None
    wanted = ShowHistory(apex, limit, name, has_automatic=automatic in ("yes", "true"))
    return Invocation(query=wanted, for_json=Invocation(list_wanted, query=wanted))


@action(
    right=Need("read"),
    verb=Verb(
        HISTORY_USAGE,
        "list the changes, newest first",
        f"The last {HISTORY_ROWS} unless a count is given. automatic=no leaves out the\n"
        "node's own changes for pools, signing and ALIAS records. name=example.com lists only\n"
        "the records at that name, although it is also a zone.",
        rank=270,
        read=read_history,
        places="zone",
    ),
)
async def history(call: Call) -> VerbReply:
    """List revisions, newest first."""
    value: ShowHistory = call.query
    lines: list[str] = []
    slices = Slices()
    with call.api.store.snapshot() as snapshot:
        for line in _find_lines(snapshot, value):
            await slices.rest()
            if line:
                lines.append(line)
            if len(lines) > HISTORY_LINES_MAX:
                what = f"the rest is left out after {HISTORY_LINES_MAX} lines"
                lines.append(f"… {what}; HISTORY zone lists the changes of one zone")
                break
    if not lines and (subject := value.name or value.apex) is not None:
        return VerbReply((f"no changes of {name_text(subject)}; HISTORY alone lists all changes",))
    return VerbReply(tuple(lines or ["no changes yet"]))


def _find_lines(snapshot: LmdbSnapshot, wanted: ShowHistory) -> Iterator[str]:
    """Yield the lines of the matching rows, and '' for skipped rows so that the caller can
    pause."""
    selection = HistoryFilter(wanted.apex, wanted.name, wanted.has_automatic, may_be_name=True)
    found = 0
    for step in search_history(snapshot, selection):
        if step is None or step.part is None:
            yield ""
            continue
        yield from history_lines(step.part)
        found += 1
        if found == wanted.limit:
            return


@action(right=Access.FILTERED)
async def list_wanted(call: Call) -> messages.Revisions:
    """Return the revisions that HISTORY selects, for JSON output."""
    wanted: ShowHistory = call.query
    zone, name = (None if each is None else name_text(each) for each in (wanted.apex, wanted.name))
    query = HistoryQuery(zone, limit=wanted.limit, name=name, automatic=wanted.has_automatic)
    return await list_history(structs.replace(call, query=query), may_be_name=True)


def read_undo(text: str, default_ttl_s: int) -> Invocation:
    """Parse the arguments of UNDO: either a revision, or a zone followed by a revision or time."""
    if any(word.lower().startswith(f"{VIEW}=") for word in text.split()):
        what = "UNDO takes no view: it reverts a zone with all its views."
        raise bad_line(what, "To reverse one change of a view, name only its revision in HISTORY.")
    word, *moment = read_words(text, 1, 4, UNDO_USAGE)
    if moment and word.isdigit():
        raise bad_line("UNDO takes one revision.", f"Usage: {UNDO_USAGE}.")
    if moment:
        wanted = BringBack(read_name(word), parse_moment(" ".join(moment), "UNDO"))
        return Invocation(body=wanted, subject=f"UNDO {name_text(wanted.apex)}")
    if not word.isascii() or not word.isdigit() or len(word) > REVISION_DIGITS_MAX:
        hint = "HISTORY lists them. After a zone, name the revision or time to bring it back to."
        raise bad_line(f'"{word[:40]}" is not a revision.', hint)
    return Invocation(body=Undo(int(word)), subject=f"UNDO {int(word)}")


@action(
    right=Access.BY_CHANGE,
    verb=Verb(
        UNDO_USAGE,
        "reverse a change, or bring a zone back to an earlier time",
        "Undoing a revision is refused, with the conflicts, if its data changed since. A zone\n"
        "becomes what it was at a revision or time, such as 2026-11-21 04:30:00 (UTC); dry-run\n"
        "shows what would be removed and added.",
        rank=280,
        read=read_undo,
        is_write=True,
        options=(*NAMES, FORCE),
        may_lag=True,
        places="zone",
    ),
)
async def undo(call: Call) -> Answer:
    """Reverse one revision unless its data has changed since, or restore an earlier zone
    version."""
    return await submit(call, call.body)
