"""The actions that export, plan and apply a folder of zone files. The files always come from the
client and go to it, so these actions never touch the node's disk."""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from functools import partial
from typing import Annotated, Final

from msgspec import Meta, Struct, structs

from dns_node.cluster.operations.settings import zone_limits
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import warning_line
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.reading_limits import ReadBudget
from dns_node.dns.zone.sent_files import SentFiles
from dns_node.dns.zone.table_file import TableDefaults
from dns_node.features.plans.comparison import APPLY_REASON, Comparison, Plan, list_some
from dns_node.features.plans.edits import compose_edits, put_comments
from dns_node.features.plans.export import ZoneFiles, export_page
from dns_node.features.plans.folder import Folder, FolderReader
from dns_node.features.plans.presentation import ZonePlan, describe_plan
from dns_node.features.schedule.pending import SetChange
from dns_node.features.schedule.scheduling import schedule_sets
from dns_node.features.zone_files.view_file import file_limits
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError, from_answer
from dns_node.service.actions.messages import Changed, TimedOptions
from dns_node.service.actions.paging import read_name
from dns_node.service.actions.replies import remarks_on
from dns_node.service.actions.results import Result, changed, options_of
from dns_node.service.actions.rights import in_some_zone
from dns_node.service.reports.answer import Answer, Done, Refused
from dns_node.service.requests.request import Edits, Options
from dns_node.service.requests.zone_templates import file_template
from dns_node.store.reader import LmdbReader
from dns_node.system.file_patterns import Omission
from dns_node.system.threads import run_in_pool
from dns_node.system.zone_folders import is_zone_file

TO_READ: Final = in_some_zone("read")


class ZoneFilesQuery(Struct, forbid_unknown_fields=True):
    """*after* is the `next` value of the previous page."""

    after: str | None = None


class PlanRequest(Struct, forbid_unknown_fields=True):
    """A folder of zone files. *files* has their texts by relative path, and those of the files that
    they include. With *prune*, zones and views without a file lose their records."""

    files: dict[Annotated[str, Meta(max_length=1024)], str]
    prune: bool = False


class ApplyRequest(PlanRequest):
    """A folder of zone files to apply. With *plan*, it is refused unless its plan has that id."""

    plan: str | None = None


class AppliedPlan(Struct):
    """The *plan* that was carried out, and the resulting *change*."""

    change: Changed
    plan: ZonePlan | None


@dataclass(frozen=True, slots=True)
class Applied(Result):
    """The *answer* to an apply. *plan* is None if a retry has only returned the earlier outcome."""

    answer: Done
    plan: ZonePlan | None

    def document(self) -> AppliedPlan:
        """Return the API result."""
        return AppliedPlan(changed(self.answer), self.plan)


@action(
    "GET /v1/zone-files", ZoneFiles, right=Access.FILTERED, query=ZoneFilesQuery, is_search=True
)
async def list_zone_files(call: Call[ZoneFilesQuery]) -> ZoneFiles:
    """Export the zones that the account may read as a folder of zone files, with their views. The
    records that DHCP servers, ACME clients and the cluster maintain are left out."""
    store, after = call.api.store, read_name(call.query.after)
    given = call.api.settings, store.keys(), call.read_filter(), after
    return await store.plan(call.actor.name, lambda snapshot: export_page(snapshot, *given))


@action("POST /v1/plan", ZonePlan, right=TO_READ, body=PlanRequest, is_search=True)
async def plan_files(call: Call[object, PlanRequest]) -> ZonePlan:
    """List every difference between a folder of zone files and the zones. Changes nothing."""
    sent = await run_in_pool(call.api.reactor, _as_sent, call.body.files)
    return await preview(call, sent, prunes=call.body.prune)


@action(
    "POST /v1/apply",
    AppliedPlan,
    right=TO_READ,
    query=TimedOptions,
    body=ApplyRequest,
    is_long=True,
)
async def apply_files(call: Call[TimedOptions, ApplyRequest]) -> Applied:
    """Make the zones equal a folder of zone files, in one revision or not at all."""
    body, options = call.body, options_of(call, call.query)
    sent = await run_in_pool(call.api.reactor, _as_sent, body.files)
    return await apply(call, sent, options, body.plan, prunes=body.prune)


def _as_sent(files: Mapping[str, str]) -> SentFiles:
    resolve = SentFiles(is_exclusive=True).resolve
    contents = {resolve(path): text.encode() for path, text in files.items()}
    sizes = {path[1:]: len(octets) for path, octets in contents.items() if is_zone_file(path)}
    has_includes = any("$include" in text.lower() for text in files.values())
    others = (path[1:] for path in contents if path[1:] not in sizes)
    omitted = {} if has_includes else dict.fromkeys(others, Omission("skipped"))
    return SentFiles(sizes, contents, omitted=omitted, is_exclusive=True)


async def read_folder(call: Call, sent: SentFiles) -> Folder:
    """Parse the folder that the client has *sent*. Raises ActionError with its mistakes."""
    assert sent.is_exclusive
    api, settings, shown = call.api, call.api.settings, call.read_filter()

    def read(snapshot: LmdbReader) -> Folder:
        allowance = ReadBudget(file_limits(settings), api.clock.thread_time, sent=sent)
        tables = TableDefaults(snapshot, settings.default_ttl_s, shown.may_read_zone)
        make_template = partial(file_template, snapshot, settings=settings, host=api.store.host)
        reader = FolderReader("", allowance, zone_limits(snapshot), tables, make_template)
        return reader.read(sorted(sent.sizes))

    try:
        return await api.store.plan(call.actor.name, read)
    except InputError as error:
        raise ActionError(Code.INVALID, *error.problems, pointer="/files") from None


@dataclass(frozen=True, slots=True)
class Planned:
    """A *plan* with its *document*, and the *edits* that carry it out."""

    plan: Plan
    document: ZonePlan
    edits: Edits


async def make_plan(call: Call, sent: SentFiles, folder: Folder, *, prunes: bool) -> Planned:
    """Compare the *folder* read from *sent* with this node's store. Raises ActionError if it can't
    be applied."""
    store, keys = call.api.store, call.api.store.keys()
    given = call.api.settings, keys, call.read_filter(), folder

    def compare(snapshot: LmdbReader) -> Planned:
        plan = Comparison(snapshot, *given, prunes=prunes).plan()
        if names := list_some(sent.omitted):
            plan.notes.append(
                f"note: not read, because they are not named like zone files: {names}"
            )
        edits = compose_edits(snapshot, plan, call.actor.interface, keys)
        return Planned(plan, describe_plan(plan), edits)

    return await store.plan(call.actor.name, compare)


async def preview(call: Call, sent: SentFiles, *, prunes: bool) -> ZonePlan:
    """Return the plan for the folder *sent*, with the notes and warnings of a dry run. An account
    that may only read gets the plan too. Raises ActionError if nobody could apply it."""
    planned = await make_plan(call, sent, await read_folder(call, sent), prunes=prunes)
    document = planned.document
    if not document.differs:
        return document
    answer = await call.api.store.change(call.actor, planned.edits, Options(is_dry_run=True))
    answer = _without_numbers(answer)
    if isinstance(answer, Done):
        document.notes += map(str, remarks_on(answer))
    elif isinstance(answer, Refused) and answer.code is Code.NEEDS_FORCE:
        document.notes += (warning_line(f"APPLY needs force: {p.what}") for p in answer.problems)
    elif isinstance(answer, Refused) and answer.code is Code.FORBIDDEN:
        document.notes.append(f"note: this account could not apply it: {answer.problems[0]}")
    else:
        raise from_answer(answer)
    return document


async def apply(
    call: Call, sent: SentFiles, options: Options, plan_id: str | None, *, prunes: bool
) -> Applied:
    """Apply the folder *sent*, but only if its plan has *plan_id*, where that is given. Raises
    ActionError unless the change is made."""
    folder, document = await read_folder(call, sent), None

    async def plan() -> Edits | Answer:
        nonlocal document
        planned = await make_plan(call, sent, folder, prunes=prunes)
        document = planned.document
        if plan_id not in (None, document.id):
            what = "The zones or the files have changed since the plan was made, or prune differs."
            return Refused(Code.CONFLICT, (Problem("", what, "Make a new plan, and review it."),))
        if not document.differs:
            return Done(document.revision, has_changed=False)
        return await _schedule(call, planned.plan, options) if options.is_timed else planned.edits

    reason = f"{APPLY_REASON}: {options.reason}" if options.reason else APPLY_REASON
    options = structs.replace(options, reason=reason)
    store = call.api.store
    if options.is_timed:
        answer = await store.refuse_if_behind() or await plan()
        assert not isinstance(answer, Edits)
    else:
        answer = await store.change_as_planned(call.actor, (), plan, options, call.progress)
    if not isinstance(answer := _without_numbers(answer), Done):
        raise from_answer(answer)
    return Applied(structs.replace(answer, extent=None, replaced=None), document)


async def _schedule(call: Call, plan: Plan, options: Options) -> Answer:
    if not plan.has_only_record_changes:
        what = "A plan that creates, deletes or replaces whole zones can't be scheduled."
        raise ActionError.of(Code.INVALID, what, "Apply that part now, and schedule the rest.")
    sets = [SetChange(*each) for each in plan.changes]
    return await schedule_sets(call, sets, options, put_comments(plan))


def _without_numbers(answer: Answer) -> Answer:
    """Return *answer* without the numbers of edits, which the user has never seen."""
    if isinstance(answer, Done):
        return structs.replace(answer, notes=tuple(n.replace(change=0) for n in answer.notes))
    if isinstance(answer, Refused):
        return replace(
            answer, problems=tuple(structs.replace(p, change=0) for p in answer.problems)
        )
    return answer
