"""Loads a zone file as one view's complete version of a zone."""

from functools import partial

from dns_node.cluster.operations.settings import zone_limits
from dns_node.config.nodes import ZoneFile
from dns_node.config.schema import Settings
from dns_node.diagnostics.errors import InputError
from dns_node.dns.zone.contents import ZoneContents
from dns_node.dns.zone.file_formats import read_zone_file
from dns_node.dns.zone.reading_limits import FileLimits, ReadBudget
from dns_node.dns.zone.sent_files import NOT_SENT, SentFiles
from dns_node.features.views.changes import load_view
from dns_node.features.zone_files.report import Findings, LoadReport
from dns_node.native_module import find_module
from dns_node.service.changes.replicated_store import ReplicatedStore
from dns_node.service.jobs import ProgressCallback, ignore_progress
from dns_node.service.requests.request import Actor, Options
from dns_node.store.reader import LmdbReader
from dns_node.system.world import Clock
from dns_node.wire.names import parse_name


async def load_view_file(
    store: ReplicatedStore, settings: Settings, actor: Actor, options: Options,
    file: ZoneFile, zone_dir: str | None, view_name: str, clock: Clock,
    note_progress: ProgressCallback = ignore_progress, sent: SentFiles = NOT_SENT,
) -> LoadReport:  # fmt: skip
    """Replace the records that the view *view_name* sees in a zone with those in *file*, whose
    includes are in *zone_dir*. The file is not tracked for reloading. Raises StoreError while the
    store is closed."""
    read = partial(_read, settings, file, zone_dir, sent, clock)
    try:
        zone = await store.plan(actor.name, read)
    except InputError as error:
        return LoadReport(problems=tuple(error.problems))
    findings = Findings(list(zone.warnings), warned=zone.warned)
    answer = await load_view(
        store, settings, actor, options, zone.origin, view_name, zone.nodes, note_progress
    )
    findings.add_answer(file.file, answer)
    return findings.report()


def _read(
    settings: Settings,
    file: ZoneFile,
    zone_dir: str | None,
    sent: SentFiles,
    clock: Clock,
    snapshot: LmdbReader,
) -> ZoneContents:
    limits, native = settings.limits, find_module()
    allowed = FileLimits(limits.zone_file_records, limits.zone_file_mib << 20, limits.zone_file_s)
    (zone,) = read_zone_file(
        file.file,
        parse_name(file.origin) if file.origin else None,
        zone_dir,
        limits=zone_limits(snapshot),
        allowance=ReadBudget(allowed, clock.thread_time, sent=sent),
        may_be_legacy=False,
        records=None if native is None else native.ZoneRecords(),
    )
    return zone
