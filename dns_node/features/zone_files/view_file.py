"""Loads zone files as one view's complete versions of their zones."""

from collections.abc import Sequence
from functools import partial

from dns_node.cluster.operations.settings import zone_limits
from dns_node.config.nodes import ZoneFile
from dns_node.config.schema import Settings
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.zone.contents import ZoneContents
from dns_node.dns.zone.file_formats import read_zone_file
from dns_node.dns.zone.reading_limits import FileLimits, ReadBudget
from dns_node.dns.zone.sent_files import NOT_SENT, SentFiles
from dns_node.features.views.changes import load_view
from dns_node.features.views.contents import Nodes
from dns_node.features.zone_files.one_revision import describe_excess
from dns_node.features.zone_files.report import Findings, LoadReport
from dns_node.native_module import find_module
from dns_node.service.changes.replicated_store import ReplicatedStore
from dns_node.service.jobs import ProgressCallback, ignore_progress
from dns_node.service.requests.request import Actor, Options
from dns_node.store.reader import LmdbReader
from dns_node.system.world import Clock
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import WireName


def file_limits(settings: Settings) -> FileLimits:
    """Return the limits for reading a zone file."""
    limits = settings.limits
    return FileLimits(limits.zone_file_records, limits.zone_file_mib << 20, limits.zone_file_s)


async def load_view_files(
    store: ReplicatedStore, settings: Settings, actor: Actor, options: Options,
    files: Sequence[ZoneFile], zone_dir: str | None, view_name: str, clock: Clock,
    note_progress: ProgressCallback = ignore_progress, sent: SentFiles = NOT_SENT,
) -> LoadReport:  # fmt: skip
    """Replace the records that the view *view_name* sees in zones with those in *files*, in one
    revision. Includes are in *zone_dir*. The files are not tracked for reloading. Raises StoreError
    while the store is closed."""
    findings, wanted = Findings(), dict[WireName, Nodes]()
    if excess := describe_excess(len(files), 0):
        return LoadReport(problems=(Problem("", f"{excess}.", "Load fewer files."),))
    for file in files:
        try:
            zone = await store.plan(
                actor.name, partial(_read, settings, file, zone_dir, sent, clock)
            )
        except InputError as error:
            findings.problems += error.problems
            continue
        findings.warnings += zone.warnings
        findings.warned |= zone.warned
        if wanted.setdefault(zone.origin, zone.nodes) is not zone.nodes:
            what = f"an earlier file holds {name_text(zone.origin)} too."
            findings.problems.append(Problem(file.file, what))
    if not findings.problems:
        answer = await load_view(store, settings, actor, options, view_name, wanted, note_progress)
        findings.add_answer(files[0].file, answer)
    return findings.report()


def _read(
    settings: Settings,
    file: ZoneFile,
    zone_dir: str | None,
    sent: SentFiles,
    clock: Clock,
    snapshot: LmdbReader,
) -> ZoneContents:
    native = find_module()
    (zone,) = read_zone_file(
        file.file,
        parse_name(file.origin) if file.origin else None,
        zone_dir,
        limits=zone_limits(snapshot),
        allowance=ReadBudget(file_limits(settings), clock.thread_time, sent=sent),
        may_be_legacy=False,
        records=None if native is None else native.ZoneRecords(),
    )
    return zone
