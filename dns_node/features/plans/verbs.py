"""The console verbs EXPORT all, PLAN and APPLY. The folder is on the machine that runs ``ctl``."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, replace
from typing import Annotated, Final

from msgspec import Struct, structs

from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.printable import counted
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.contents import read_text
from dns_node.dns.zone.reading_limits import ReadBudget
from dns_node.dns.zone.sent_files import FileRequest, SentFiles
from dns_node.features.plans import actions
from dns_node.features.plans.actions import TO_READ, Applied, ZoneFilesQuery
from dns_node.features.plans.comparison import ID_DIGITS, list_some
from dns_node.features.plans.presentation import ZonePlan, plan_lines, summarize
from dns_node.features.records.record_verbs import EXPORT
from dns_node.features.zone_files.verbs import FileName
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.grammar import Kind, form
from dns_node.service.actions.options import DRY_RUN, NAMES, TIMES
from dns_node.service.actions.replies import DIFFERS, DONE, VerbReply, reply_to
from dns_node.service.actions.results import options_of
from dns_node.service.actions.verb import Invocation, Topic, Verb
from dns_node.service.requests.request import FORCE
from dns_node.system.threads import run_in_pool

_ID: Final = rf"[0-9a-f]{{{ID_DIGITS}}}"
_SAVED_ID: Final = re.compile(
    rf'\A\s*\{{\s*"id":\s*"({_ID})"|^(?:DIFFERS|OK) .* plan=({_ID})\s*\Z', re.MULTILINE
)
"""Finds the id in the saved output of PLAN, as JSON or as text."""

SavedPlan = Annotated[str, Kind("FILE|ID")]

PLAN: Final = Verb(
    "PLAN",
    "compare a folder of zone files with the zones",
    "Prints every record that APPLY would remove or add, and who caused each drift. The exit "
    "status is 0 if nothing differs, and 4 if something does.\n\n"
    "With prune, zones and views that have no file lose their records.",
    rank=142,
    topic=Topic.ZONES,
)
APPLY: Final = Verb(
    "APPLY",
    "make the zones equal a folder of zone files",
    "All zones change in one revision, or none does. What DHCP servers, ACME clients and the "
    "cluster maintain is left alone. With prune, zones and views that have no file lose their "
    "records.\n\n"
    "plan= takes the saved output of PLAN, or its id, and refuses any other change than that. "
    "With at, for or until, the change is made later, or for a while.",
    rank=144,
    topic=Topic.ZONES,
)


@dataclass(frozen=True, slots=True)
class FolderLine:
    """The arguments of PLAN and APPLY."""

    folder: str
    prunes: bool
    saved_plan: str | None = None


class ExportedFolder(Struct):
    """The number of *files* that an export has written, and *notes* on what it has not."""

    files: int
    notes: list[str]


@form(
    EXPORT, "all FOLDER", "write all zones and their views into a folder, for PLAN and APPLY",
    example="EXPORT all zones", writes=(DRY_RUN,),
)  # fmt: skip
def export_all(folder: FileName) -> Invocation:
    return Invocation(export_folder, body=folder, render=_render_export)


@form(PLAN, "FOLDER", "print what differs", example=("PLAN zones", "PLAN zones prune"))
def plan_line(folder: FileName, *, prune: bool = False) -> Invocation:
    return Invocation(plan_folder, body=FolderLine(folder, prune), render=_render_plan)


@form(
    APPLY, "FOLDER", "make all changes in one revision",
    example=("APPLY zones", "APPLY zones plan=plan.txt"), writes=(*NAMES, FORCE, *TIMES),
)  # fmt: skip
def apply_line(
    folder: FileName, *, prune: bool = False, plan: SavedPlan | None = None
) -> Invocation:
    return Invocation(apply_folder, body=FolderLine(folder, prune, plan), render=_render_apply)


@action(right=TO_READ)
async def export_folder(call: Call[object, str]) -> ExportedFolder:
    """Have the client write all zones that the account may read into a folder."""
    written, left_out, present = set[str](), list[str](), set[str]()
    query = ZoneFilesQuery()
    while True:
        page = await actions.list_zone_files(Call(call.api, call.actor, query=query))
        if not options_of(call).is_dry_run:
            present = set((await _ask_for_folder(call, call.body, page.files)).sizes)
            if not present.issuperset(page.files):
                raise ActionError.of(Code.CONFLICT, "The client has not written all files.")
        written.update(page.files)
        left_out += page.left_out
        if page.next is None:
            break
        query = ZoneFilesQuery(page.next)
    notes = []
    if names := list_some(left_out):
        why = "another server or program manages them, or you may read only a part"
        notes.append(f"note: left out, because {why}: {names}")
    if names := list_some(sorted(present - written)):
        notes.append(
            f"warning: these files are not from this export, but APPLY reads them: {names}"
        )
    return ExportedFolder(len(written), notes)


@action(right=TO_READ)
async def plan_folder(call: Call[object, FolderLine]) -> ZonePlan:
    """Compare a folder of the client with the zones."""
    sent = await _ask_for_folder(call, call.body.folder)
    return await actions.preview(call, sent, prunes=call.body.prunes)


@action(right=TO_READ)
async def apply_folder(call: Call[object, FolderLine]) -> Applied:
    """Make the zones equal a folder of the client."""
    line = call.body
    plan_id = None if line.saved_plan is None else await _read_plan_id(call, line.saved_plan)
    sent = await _ask_for_folder(call, line.folder)
    return await actions.apply(call, sent, options_of(call), plan_id, prunes=line.prunes)


async def _ask(call: Call, request: FileRequest) -> SentFiles:
    if call.fetch_files is None:
        hint = "Run this command in a shell, with dns-node ctl."
        raise ActionError.of(Code.CONFLICT, "This console can't reach your files.", hint)
    return replace(await call.fetch_files(request), is_exclusive=True)


def _octets_max(call: Call) -> int:
    return call.api.settings.limits.zone_file_mib << 20


async def _ask_for_folder(
    call: Call, folder: str, to_write: Mapping[str, str] | None = None
) -> SentFiles:
    sent = await _ask(call, FileRequest([folder], _octets_max(call), True, True, to_write))
    if failure := sent.omitted.get("."):
        what = f"The folder {folder} can't be {'read' if to_write is None else 'written'}"
        raise ActionError.of(Code.INVALID, f"{what}: {failure.reason}.")
    return sent


async def _read_plan_id(call: Call, saved: str) -> str:
    """Return the id of the plan *saved*, which is an id or the name of a file of the client."""
    if re.fullmatch(_ID, saved):
        return saved
    sent = await _ask(call, FileRequest([saved], _octets_max(call), is_exclusive=True))

    def read() -> str:
        found = _SAVED_ID.search(read_text(next(iter(sent.sizes), saved), ReadBudget(sent=sent)))
        if found is None:
            hint = "Save one with: dns-node ctl PLAN FOLDER >FILE"
            raise ActionError.of(Code.INVALID, f"{saved} is not a complete plan.", hint)
        return found[1] or found[2]

    try:
        return await run_in_pool(call.api.reactor, read)
    except InputError as error:
        raise ActionError(Code.INVALID, *error.problems) from None


def _render_export(exported: ExportedFolder, call: Call[object, str]) -> VerbReply:
    more = " (dry run: nothing was written)" if options_of(call).is_dry_run else ""
    return VerbReply(
        (*exported.notes, f"OK {counted(exported.files, 'file')} in {call.body}{more}")
    )


async def _render_plan(plan: ZonePlan, call: Call) -> VerbReply:
    def render() -> VerbReply:
        verdict = f"DIFFERS in {summarize(plan)}" if plan.differs else "OK nothing to change"
        lines = (*plan_lines(plan), f"{verdict}; plan={plan.id}")
        return VerbReply(lines, DIFFERS if plan.differs else DONE)

    return await run_in_pool(call.api.reactor, render)


async def _render_apply(applied: Applied, call: Call) -> VerbReply:
    plan, reply = applied.plan, reply_to(applied.answer, APPLY.name, options_of(call))
    lines = await run_in_pool(call.api.reactor, lambda: tuple(plan_lines(plan)) if plan else ())
    return structs.replace(reply, lines=(*lines, *reply.lines))
