"""The LOAD and RELOAD commands: read zone files and report the results."""

import os
import re
from collections import deque
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial

import msgspec
from msgspec import structs

from dns_node.diagnostics.errors import NeedsForce, NeedsReplace, StoreError
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.delegations.state import offer_delegation
from dns_node.features.zone_files.managed_files import ManagedFiles
from dns_node.features.zone_files.report import LoadReport
from dns_node.service.access.rules import Need
from dns_node.service.actions import messages, results
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError, items_of
from dns_node.service.actions.options import (
    VIEW,
    bad_line,
    split_scope,
)
from dns_node.service.actions.replies import (
    DONE,
    REFUSED,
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
from dns_node.service.actions.verb import Invocation, Verb
from dns_node.service.changes.answer import Answer, Done
from dns_node.service.changes.request import FORCE, NO_OPTIONS, Options
from dns_node.service.slices import Slices

_POINTERS: dict[type, str] = {NeedsForce: "/force", NeedsReplace: "/replace"}
"""In JSON, a problem points to the option that overrides it."""


@dataclass(frozen=True, slots=True)
class Load:
    """The arguments of ``LOAD file [merge|replace] [view=name]``."""

    path: str
    mode: str | None
    view_name: str = ""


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

    def document(self) -> Loaded:
        """Return the API result. Raises ActionError if there were problems and nothing was
        loaded."""
        report = self.report
        changes, problems, codes = [], [], set()
        for problem in report.problems:
            problems += items_of([problem], _POINTERS.get(type(problem), ""))
        for answer in report.answers:
            try:
                changes.append(changed(answer))
            except ActionError as error:
                problems += error.problems
                codes.add(error.code)
        if problems and not changes:
            retryable = (code for code in (Code.OUTCOME_UNKNOWN, Code.UNAVAILABLE) if code in codes)
            raise ActionError(next(retryable, Code.CONFLICT), *problems)
        notes = [*report.settings, *map(str, report.warnings)]
        return Loaded(changes, notes, problems, results.describe_extent(report.extent))


def read_load(text: str, default_ttl_s: int) -> Invocation:
    """Parse ``file [merge|replace]``. The file name may contain spaces, with or without quotes."""
    usage = "LOAD file [merge|replace]"
    scope, text = split_scope(text, VIEW)
    path, mode = text.strip(), None
    match = re.fullmatch(r"(.*\S)\s+(merge|replace)", path, re.IGNORECASE | re.DOTALL)
    if match:
        path, mode = match[1], match[2].lower()
    if scope and mode == "merge":
        raise bad_line(
            "a file can't be merged into a view; it replaces the view's records in that zone."
        )
    wanted = Load(_path(path, usage), mode, scope.get(VIEW, ""))
    return Invocation(body=wanted, render=partial(_render_load, f"LOAD {wanted.path}"))


def read_reload(text: str, default_ttl_s: int) -> Invocation:
    """Parse ``[file]`` of RELOAD. The path, or None without one, becomes the body of the
    request."""
    return Invocation(body=_path(text.strip(), "RELOAD [file]") if text.strip() else None)


def _path(text: str, usage: str) -> str:
    if len(text) >= 2 and text[0] == text[-1] and text[0] in "\"'":
        text = text[1:-1]
    if not text or "\0" in text:
        raise bad_line(f"usage: {usage}.")
    return text


async def _render(subject: str, result: LoadResult, call: Call) -> VerbReply:
    return await reply_to_load(result.report, subject, options_of(call))


async def _render_load(subject: str, result: LoadResult, call: Call) -> VerbReply:
    """Return the reply to LOAD. For a single zone that lacks a delegation, it offers one."""
    reply, answers = await _render(subject, result, call), result.report.answers
    done = answers[0] if len(answers) == 1 and not options_of(call).is_dry_run else None
    if not isinstance(done, Done) or len(done.zones) != 1:
        return reply
    store, offer = call.api.store, []
    with suppress(StoreError), store.snapshot() as snapshot:  # The change is already made.
        offer = list(offer_delegation(snapshot, done.zones[0][0], call.api.settings, store.keys()))
    return structs.replace(reply, lines=(*reply.lines[:-1], *offer, *reply.lines[-1:]))


class FileVerbs:
    """The actions that read files on the node's machine."""

    def __init__(self, files: ManagedFiles):
        self._files = files

    @action(
        right=Need("all"),
        verb=Verb(
            "LOAD file [merge|replace]",
            "load a zone file",
            "A file for a zone that does not exist yet creates it. For one that exists: merge "
            "adds\nthe file's records to it, replace makes the zone exactly the file.\n"
            "With view=NAME, the view gets exactly the file; only its differences are stored.",
            rank=90,
            read=read_load,
            is_write=True,
            options=("wait", "if-revision", "dry-run", "reason", FORCE),
            scope=(VIEW,),
            may_lag=True,
            places="file merge|replace",
        ),
    )
    async def load(self, call: Call) -> LoadResult:
        """Load one zone file."""
        wanted: Load = call.body
        path, options = _resolve(call, wanted.path), _measuring(call)
        if wanted.view_name:
            report = await self._files.load_view(path, wanted.view_name, options, call.actor)
        else:
            report = await self._files.load(path, wanted.mode, options, call.actor, call.progress)
        return LoadResult(report)

    @action(
        right=Need("all"),
        verb=Verb(
            "RELOAD [file]",
            "read the configuration and its zone files again",
            "Proposes exactly what changed in each file since it was last read, removed lines too.",
            rank=100,
            read=read_reload,
            render=partial(_render, "RELOAD"),
            is_write=True,
            options=("wait", "dry-run", "reason", FORCE),
            may_lag=True,
        ),
    )
    async def reload(self, call: Call) -> LoadResult:
        """Read one of the managed zone files again, or all of them."""
        path = None if call.body is None else _resolve(call, call.body)
        return LoadResult(
            await self._files.reload(path, _measuring(call), call.actor, call.progress)
        )


def _resolve(call: Call, path: str) -> str:
    return os.path.abspath(os.path.join(call.working_dir, os.path.expanduser(path)))


def _measuring(call: Call) -> Options:
    return structs.replace(options_of(call), is_measured=True)


async def reply_to_load(
    report: LoadReport, subject: str, options: Options = NO_OPTIONS
) -> VerbReply:
    """Return the reply to LOAD or RELOAD: warnings and problems, then one answer for each change.

    The command counts as refused if any file or zone was not loaded.
    """
    replies, slices = [], Slices()
    # The answers may cover 100,000 zones, and freeing them all at once would block the reactor.
    answers, report = deque(report.answers), replace(report, answers=())
    while answers:
        await slices.rest()
        answer = answers.popleft()
        if isinstance(answer, Done):
            answer = msgspec.structs.replace(answer, extent=None)  # The report has the total.
        replies.append(_reply_to_import(answer, subject, options))
    lines = [
        *report.settings,
        *(f"warning: {warning}" for warning in report.warnings),
        *map(str, report.problems),
        *describe_extent(report.extent),
        *(line for reply in replies for line in reply.lines),
    ]
    statuses = [reply.exit_status for reply in replies]
    if report.problems:
        changed = "only some zones were loaded" if DONE in statuses else "nothing changed"
        lines.append(f"REFUSED {subject}: {changed}. The reasons are above.")
        statuses.append(REFUSED)
    elif not replies:
        what = "no zone file has changed" if report.settings else "nothing to change"
        lines.append(f"OK {what}")
    return VerbReply(tuple(lines), worst(statuses))


def _reply_to_import(answer: Answer, subject: str, options: Options) -> VerbReply:
    """Return the reply to one change of a load. A change may only update the stored record of the
    file, and leave the zone as it is."""
    if not isinstance(answer, Done) or answer.zones or not answer.has_changed:
        return reply_to(answer, subject, options)
    more = " (dry run: nothing was changed)" if options.is_dry_run else ""
    what = f"revision {answer.revision} records the new contents of the file"
    return VerbReply((*answer.notes, f"OK nothing to change in the zone; {what}{more}"))
