"""The LOAD and RELOAD commands: read zone files and report the results."""

import glob
import os
from collections import deque
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Annotated, Any, Final, Literal, get_args

import msgspec
from msgspec import structs

from dns_node.diagnostics.errors import InputError, NeedsForce, NeedsReplace, StoreError
from dns_node.diagnostics.messages import warning_line
from dns_node.diagnostics.refusal_codes import Code
from dns_node.diagnostics.stored_messages import Note
from dns_node.dns.zone.sent_files import NOT_SENT, FileRequest, SentFiles
from dns_node.features.configuration.acceptance import prepare_reload
from dns_node.features.delegations.state import offer_delegation
from dns_node.features.zone_files.loader import Atomicity
from dns_node.features.zone_files.managed_files import ManagedFiles
from dns_node.features.zone_files.report import LoadReport
from dns_node.service.access.rules import Need
from dns_node.service.actions import messages, results
from dns_node.service.actions.action import action
from dns_node.service.actions.arguments import View, file_names
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError, items_of
from dns_node.service.actions.grammar import Kind, Remainder, form
from dns_node.service.actions.options import (
    bad_line,
)
from dns_node.service.actions.replies import (
    DONE,
    REFUSED,
    OkLine,
    VerbReply,
    describe_extent,
    reply_to,
    worst,
)
from dns_node.service.actions.results import (
    Result,
    changed,
    options_of,
)
from dns_node.service.actions.rights import in_some_zone
from dns_node.service.actions.tokens import Word, raw_text
from dns_node.service.actions.verb import Invocation, Topic, Verb
from dns_node.service.reports.answer import Answer, Done
from dns_node.service.requests.request import FORCE, NO_OPTIONS, Options
from dns_node.service.slices import Slices
from dns_node.system.threads import run_in_pool

_PATH_CHARACTERS_MAX: Final = 4096

_POINTERS: dict[type, str] = {NeedsForce: "/force", NeedsReplace: "/replace"}
"""In JSON, a problem points to the option that overrides it."""


@dataclass(frozen=True, slots=True)
class Load:
    """The arguments of ``LOAD file... [merge|replace] [view=name] [separately]``. If *path* has
    several *words*, they are the names of several files, unless *path* itself exists."""

    path: str
    mode: str | None
    view_name: str = ""
    is_separate: bool = False
    words: Sequence[str] = field(default=(), compare=False)


class Loaded(msgspec.Struct):
    """The changes that LOAD or RELOAD made. *problems* explain anything that was not loaded, and
    *extent* is the combined size of the changes."""

    changes: list[messages.Changed]
    notes: list[str]
    problems: list[messages.ProblemItem]
    extent: messages.Extent | None = None


@dataclass(frozen=True, slots=True)
class LoadResult(Result):
    """The result of LOAD or RELOAD."""

    report: LoadReport
    sent: SentFiles = NOT_SENT
    has_missing_word: bool = False
    """Whether the line had several file names, of which one does not exist."""

    def has_found(self, path: str) -> bool:
        """Return whether the node or the client has the file at *path*."""
        return _exists(path, self.sent)

    def document(self) -> Loaded:
        """Return the API result. Raises ActionError if the configuration is invalid, or if there
        were problems and nothing was loaded."""
        report = self.report
        changes, problems, codes = [], [], set()
        for problem in (*report.configuration_problems, *report.problems):
            problems += items_of([problem], _POINTERS.get(type(problem), ""))
        for answer in report.answers:
            try:
                changes.append(changed(answer))
            except ActionError as error:
                problems += error.problems
                codes.add(error.code)
        if report.configuration_problems or (problems and not changes):
            if changes:
                problems.append(messages.ProblemItem("The changed zone files were loaded."))
            retryable = (code for code in (Code.OUTCOME_UNKNOWN, Code.UNAVAILABLE) if code in codes)
            raise ActionError(next(retryable, Code.CONFLICT), *problems)
        notes = [*report.settings, *map(str, report.warnings)]
        return Loaded(changes, notes, problems, results.describe_extent(report.extent))


async def _render(subject: str, result: LoadResult, call: Call) -> VerbReply:
    return await reply_to_load(result.report, subject, options_of(call), reactor=call.api.reactor)


async def _render_load(subject: str, result: LoadResult, call: Call[object, Load]) -> VerbReply:
    """Return the reply to LOAD. For a single zone that lacks a delegation, it offers one."""
    reply, answers = await _render(subject, result, call), result.report.answers
    if result.report.problems and result.has_missing_word:
        hint = "Each word was read as a file name. Write LOAD FILE... [merge|replace] [view=NAME]."
        return structs.replace(reply, lines=(*reply.lines[:-1], hint, reply.lines[-1]))
    done = answers[0] if len(answers) == 1 and not options_of(call).is_dry_run else None
    # The offer names the parent zone.
    if not isinstance(done, Done) or len(done.zones) != 1 or not call.read_filter().may_read_all:
        return reply
    store, offer = call.api.store, []
    with suppress(StoreError), store.snapshot() as snapshot:  # The change is already made.
        offer = list(offer_delegation(snapshot, done.zones[0][0], call.api.settings, store.keys()))
    return structs.replace(reply, lines=(*reply.lines[:-1], *offer, *reply.lines[-1:]))


async def _render_reload(result: LoadResult, call: Call[object, str | None]) -> VerbReply:
    reply = await _render("RELOAD", result, call)
    if not (call.body and result.report.problems) or result.has_found(_resolve(call, call.body)):
        return reply
    hint = "RELOAD takes the name of a file. ZONE show ZONE names the file of a zone."
    return structs.replace(reply, lines=(*reply.lines[:-1], hint, reply.lines[-1]))


class FileVerbs:
    """The actions that read zone files. Those of an account always come from its client."""

    def __init__(self, files: ManagedFiles):
        self._files = files

    @action(right=in_some_zone("update"))
    async def load(self, call: Call[object, Load]) -> LoadResult:
        """Load zone files."""
        wanted, options = call.body, _measuring(call)
        is_guarded = options.if_revision is not None or options.operation is not None
        if wanted.is_separate and is_guarded:
            raise bad_line("separate loads can't share if-revision or operation.")
        names, sent = await _fetch_named(call, wanted)
        paths = await run_in_pool(call.api.reactor, lambda: [_resolve(call, n) for n in names])
        options = structs.replace(options, is_itemized=not wanted.is_separate)
        how = options, call.actor, call.progress, sent
        if wanted.view_name:
            report = await self._files.load_view(paths, wanted.view_name, *how)
        else:
            atomicity = Atomicity.REQUIRED if is_guarded else Atomicity.IF_POSSIBLE
            report = await self._files.load(
                paths[0], wanted.mode, *how, others=paths[1:],
                atomicity=Atomicity.NONE if wanted.is_separate else atomicity,
            )  # fmt: skip
        last = paths[-1]  # A mistyped mode or option stands at the end.
        is_there = sent.sizes.get(last) or (not sent.is_exclusive and os.path.exists(last))
        return LoadResult(report, sent, has_missing_word=len(paths) > 1 and not is_there)

    @action(right=Need("all"))
    async def reload(self, call: Call[object, str | None]) -> LoadResult:
        """Read one of the managed zone files again, or all of them."""
        if call.body is None and options_of(call).is_dry_run:
            return LoadResult(await self._preview(call))
        path = None if call.body is None else _resolve(call, call.body)
        sent = NOT_SENT if call.body is None else await fetch_files(call, [call.body])
        report = await self._files.reload(path, _measuring(call), call.actor, call.progress, sent)
        return LoadResult(report, sent)

    async def _preview(self, call: Call) -> LoadReport:
        """Return the effects that reading the configuration and its zone files again would have."""
        how = _measuring(call), call.actor, call.progress
        try:
            launch, changes, warnings = prepare_reload(call.api.launch)
        except InputError as error:
            report = await self._files.load_listed(*how)
            return replace(report, configuration_problems=tuple(error.problems))
        if launch.node.zone_files == call.api.launch.node.zone_files:
            report = await self._files.load_listed(*how)
        else:
            report = await self._files.preview(launch, *how)
        live = (f"would change: {each}" for each in changes.live)
        restart = (f"takes a restart: {each}" for each in changes.restart)
        return replace(report, settings=(*live, *restart, *map(warning_line, warnings)))


async def fetch_files(call: Call, names: Sequence[str]) -> SentFiles:
    """Return the client's files for the *names* or patterns that the node can't read. An account
    has no right to the node's files, so its client has to send all."""
    is_exclusive = call.actor.rules is not None
    if call.fetch_files is None:
        if is_exclusive:
            raise call.forbidden("read files on the node", lambda at_ms: False)
        return NOT_SENT
    octets_max = call.api.settings.limits.zone_file_mib << 20
    sent = await call.fetch_files(FileRequest(names, octets_max, is_exclusive))
    return replace(sent, is_exclusive=is_exclusive)  # Also if the transfer broke off.


async def _fetch_named(call: Call, wanted: Load) -> tuple[Sequence[str], SentFiles]:
    """Return the names of the files that LOAD is to read, and those that the client has sent."""
    is_one = len(wanted.words) <= 1
    if is_one or len(wanted.path) <= _PATH_CHARACTERS_MAX:
        sent = await fetch_files(call, [wanted.path])
        if is_one or await run_in_pool(
            call.api.reactor, _exists, _resolve(call, wanted.path), sent
        ):
            return [wanted.path], sent
    return wanted.words, await fetch_files(call, wanted.words)


def _exists(path: str, sent: SentFiles) -> bool:
    """Return whether the client has *sent* the file or pattern *path*, or the node has it."""
    if any(sent.sizes.values()):
        return True
    return not sent.is_exclusive and (os.path.exists(path) or any(glob.iglob(path)))


def _read_path(text: str) -> str:
    if len(text) >= 2 and text[0] == text[-1] and text[0] in "\"'":
        text = text[1:-1]
    if not text or "\0" in text:
        raise bad_line("the file name is empty or invalid.")
    return text


Mode = Literal["merge", "replace"]
FileName = Annotated[str, Kind("FILE", _read_path, file_names)]
Unquoted = Annotated[Sequence[Word], Remainder(tuple)]
"""A file name with spaces, which needs no quotes, or the names of several files."""

_RELOADING: Final = ("wait", "dry-run", "reason", FORCE)
_LOADING: Final = (*_RELOADING, "if-revision")

LOAD: Final = Verb(
    "LOAD",
    "load zone files or tables",
    "A file for a zone that does not exist yet creates it. For one that exists, merge adds the "
    "file's records to it, and replace makes the zone exactly the file.\n\n"
    "Several files make one revision, or none if one has a mistake. With separately, or if they "
    "are too many for one revision, each is loaded by itself.\n\n"
    "With view=NAME, the view gets exactly the file; only its differences are stored.",
    rank=90,
    topic=Topic.ZONES,
    may_lag=True,
)
RELOAD: Final = Verb(
    "RELOAD",
    "read the configuration and its zone files again",
    "Applies exactly what changed in each file since it was last read, including removed lines. "
    "A file with mistakes changes nothing.",
    rank=100,
    topic=Topic.ZONES,
    may_lag=True,
)


@form(
    LOAD, "FILE [MODE]", "load a zone file, a table, or several of them",
    example=("LOAD example.com.zone", "LOAD example.com.zone replace"), writes=_LOADING,
)  # fmt: skip
def load_file(
    file: FileName, mode: Mode | None = None, *, view: View = "", separately: bool = False
) -> Invocation:
    return _invoke_load(Load(file, mode, view, separately))


def _invoke_load(wanted: Load) -> Invocation:
    if wanted.view_name and wanted.mode == "merge":
        raise bad_line(
            "a file can't be merged into a view; it replaces the view's records in that zone."
        )
    words = wanted.words
    subject = f"{words[0]} and {len(words) - 1} more" if words[3:] else wanted.path
    return Invocation(FileVerbs.load, body=wanted, render=partial(_render_load, f"LOAD {subject}"))


@form(LOAD, "FILE", writes=_LOADING)
def load_unquoted(file: Unquoted, *, view: View = "", separately: bool = False) -> Invocation:
    mode = next((each for each in get_args(Mode) if each == file[-1].raw.lower()), None)
    words = file[:-1] if mode else file
    path, names = _read_path(raw_text(words)), [_read_path(word.text) for word in words]
    return _invoke_load(Load(path, mode, view, separately, names))


@form(
    RELOAD, "[FILE]", "read all files again, or only one zone file",
    example=("RELOAD", "RELOAD example.com.zone"), writes=_RELOADING,
)  # fmt: skip
def reload_files(file: FileName | None = None) -> Invocation:
    return Invocation(FileVerbs.reload, body=file, render=_render_reload)


@form(RELOAD, "FILE", writes=_RELOADING)
def reload_unquoted(file: Unquoted) -> Invocation:
    return reload_files(_read_path(raw_text(file)))


def _resolve(call: Call, path: str) -> str:
    if call.actor.rules is not None:  # An account must not learn the paths of this machine.
        return os.path.normpath(os.path.join("/", call.working_dir, path))
    return os.path.abspath(os.path.join(call.working_dir, os.path.expanduser(path)))


def _measuring(call: Call) -> Options:
    return structs.replace(options_of(call), is_measured=True)


async def reply_to_load(
    report: LoadReport,
    subject: str,
    options: Options = NO_OPTIONS,
    *,
    reactor: Any,
) -> VerbReply:
    """Return the reply to LOAD or RELOAD: warnings and problems, then one answer for each change.

    The command counts as refused if any file or zone was not loaded.
    """
    replies, slices = [], Slices(reactor)
    # The answers may cover 100,000 zones, and freeing them all at once would block the reactor.
    answers, report = deque(report.answers), replace(report, answers=())
    while answers:
        await slices.rest()
        answer = answers.popleft()
        if isinstance(answer, Done):
            answer = msgspec.structs.replace(answer, extent=None)  # The report has the total.
        replies.append(_reply_to_import(answer, subject, options))
    lines = [
        *(f"the configuration stays as it was: {each}" for each in report.configuration_problems),
        *report.settings,
        *(warning_line(warning) for warning in report.warnings),
        *map(str, report.problems),
        *describe_extent(report.extent),
        *(line for reply in replies for line in reply.lines),
    ]
    statuses = [reply.exit_status for reply in replies]
    if report.problems or report.configuration_problems:
        outcome = _partial_outcome(report, DONE in statuses, options)
        lines.append(f"REFUSED {subject}: {outcome}. The reasons are above.")
        statuses.append(REFUSED)
    elif not replies:
        what = "no zone file has changed" if report.settings else "nothing to change"
        lines.append(f"OK {what}")
    return VerbReply(tuple(lines), worst(statuses))


def _partial_outcome(report: LoadReport, has_loaded: bool, options: Options) -> str:
    if options.is_dry_run:
        return "nothing changed"
    if has_loaded:
        return "only some zones were loaded" if report.problems else "only zone files were loaded"
    return "only the configuration was loaded" if report.settings else "nothing changed"


def _reply_to_import(answer: Answer, subject: str, options: Options) -> VerbReply:
    """Return the reply to one change of a load. A change may only update the stored record of the
    file, and leave the zone as it is."""
    if not isinstance(answer, Done) or answer.zones or not answer.has_changed:
        return reply_to(answer, subject, options)
    more = " (dry run: nothing was changed)" if options.is_dry_run else ""
    if any(each.code in (Note.FILE_UNLISTED.code, Note.FILE_LISTED.code) for each in answer.notes):
        return reply_to(answer, subject, options)
    ok = OkLine(
        "nothing to change in the zone;",
        answer.revision,
        f" records the new contents of the file{more}",
    )
    return VerbReply((*map(str, answer.notes), ok))
