"""Reads managed zone files and plans their imports. Runs in a thread."""

from collections import deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from hashlib import sha256
from typing import Final

import msgspec

from dns_node.cluster.operations.conditions import Precondition, ZoneIs
from dns_node.cluster.operations.guarded_snapshot import FAULTS
from dns_node.cluster.operations.operation import RECORDS_MIN
from dns_node.cluster.operations.settings import zone_limits
from dns_node.cluster.operations.zone_files import Import
from dns_node.diagnostics.errors import InputError, NeedsForce, Problem
from dns_node.diagnostics.messages import Hint
from dns_node.diagnostics.printable import printable
from dns_node.diagnostics.utf8 import describe_invalid_utf8
from dns_node.dns.zone.check import DEFAULT_LIMITS
from dns_node.dns.zone.chunks import encode
from dns_node.dns.zone.comment_lines import read_comments
from dns_node.dns.zone.contents import ZoneContents, read_text
from dns_node.dns.zone.file_formats import read_zone_file
from dns_node.dns.zone.owner import (
    BlockList,
    Panel,
    belonging,
    compose_owner,
    is_foreign,
    is_secondary,
    owner_of,
)
from dns_node.dns.zone.reading_limits import FileLimits, PostponedError, ReadBudget
from dns_node.dns.zone.record_template import ZoneTemplate
from dns_node.dns.zone.snapshot import SourceHeader, SourceKey
from dns_node.dns.zone.table_file import TableDefaults
from dns_node.dns.zone.zone_name import NeedsOrigin
from dns_node.features.zone_files.found_files import FoundFiles, WaitingFile, note_loaded
from dns_node.features.zone_files.import_plan import (
    ImportPlan,
    find_base,
    find_difference,
    is_same,
    plan_import,
)
from dns_node.features.zone_files.load_run import LoadRun, ZonePush
from dns_node.features.zone_files.readings import FileReading, FileReadings, origins_text
from dns_node.features.zone_files.withdrawal import Withdrawal, plan_withdrawal
from dns_node.native_module import find_module
from dns_node.resolver.validator.whole_zone import verify_zone
from dns_node.service.requests.mass_removal import NO_LOSS, Loss, count_lost, records_beyond
from dns_node.store.reader import LmdbReader
from dns_node.system import gc_pauses
from dns_node.system.world import Clock
from dns_node.wire.names import ParseError, name_text, parse_name
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import AAAA, ALIAS, NSEC, NSEC3, SOA, A
from dns_node.wire.soa import soa_serial

TURN_S: Final = 0.5
BATCH_FILES: Final = 1000
"""Limits on one batch of reading, in seconds and in files. After a batch, its zones are proposed
and other loads may read."""

TIMEOUT_S: Final = 0.25
OCTETS_PER_S_MIN: Final = 1_000_000
"""A file that takes longer than `TIMEOUT_S` plus its size at this rate is postponed and reread in
the thread for slow files. Each postponement multiplies its time limit by `GROWTH`."""
GROWTH: Final = 8

_INCLUDE: Final = "$INCLUDE"


class ReadZone(msgspec.Struct, frozen=True, gc=False):
    """One zone read from the file at *path*, with its import plan."""

    path: str
    key: SourceKey
    contents: ZoneContents
    digest: bytes
    plan: ImportPlan
    loss: Loss = NO_LOSS
    """The records that the plan removes from the zone."""
    conditions: tuple[Precondition, ...] = ()


MakeTemplate = Callable[[LmdbReader, WireName], ZoneTemplate]
"""Returns the SOA and NS records for a zone whose file has none."""


class ZoneFileReader:
    """Reads zone files for the node *node_id* and compares them with the store through *reader*.

    Only one thread may call it at a time. With *for_slow* it reads only slow files, and otherwise
    only quick ones (`WaitingFile.is_quick`). *held* are the paths that other loads must not read,
    because their changes are in flight or they were postponed. *readings* caches earlier results.

    *make_template* supplies the SOA and NS records that a legacy file lacks. Setting `is_stopping`
    aborts the current read.
    """

    def __init__(
        self,
        node_id: str,
        reader: LmdbReader,
        held: set[str],
        readings: FileReadings,
        make_template: MakeTemplate,
        clock: Clock,
        *,
        for_slow: bool = False,
    ):
        self._node_id = node_id
        self._reader = reader
        # The snapshot is renewed for each use; an idle one would pin freed pages.
        reader.reset()
        self._make_template, self._clock = make_template, clock
        self.limits = FileLimits()
        self.tables = TableDefaults(reader)
        self._zone_limits = DEFAULT_LIMITS
        """The cluster's limits for zone data, as of the batch that is being read."""
        self.held, self._is_for_slow = held, for_slow
        self.is_stopping = False
        self._readings = readings
        self._importers: set[str] | None = None
        """The nodes that have imported files, also former members. Finding them takes a scan."""

    def skip_loaded(self, files: FoundFiles, load: LoadRun, start: bytes) -> bytes:
        """Skip the unchanged *files* that are already loaded, and queue the other unchanged ones.

        Works in steps: call it with *start* b'', then with each return value until that is b''.
        """
        self._reader.renew()
        try:
            start = note_loaded(
                self._reader, self._node_id, files.unchanged, self._readings, load, start
            )
        finally:
            self._reader.reset()
        if not start:
            files.give_up(self._readings, load)
            for _, warnings in sorted([item for item in files.unchanged.items() if item[1]]):
                load.findings.warnings += warnings or ()
            load.unchanged = files.unchanged
        return start

    def read(
        self, files: deque[WaitingFile], load: LoadRun, is_awaited: Callable[[], bool]
    ) -> list[tuple[str, list[ReadZone]]]:
        """Read and plan files from the front of *files* for about `TURN_S`; return each path's
        zones.

        The files read are moved from *files* to `held`. A file that takes too long while others are
        waiting, in *files* or according to *is_awaited*, is marked as slow and moved to the end.
        Errors in files are recorded in *load*.
        """
        for _ in range(len(files)):
            if self.may_read(files[0]):
                break
            files.rotate(-1)
        else:
            return []
        found: list[tuple[str, list[ReadZone]]] = []
        end_s = self._clock.monotonic() + TURN_S
        self._reader.renew()
        try:
            self._zone_limits = zone_limits(self._reader)
            with gc_pauses.without_collection():
                while files and self.may_read(files[0]):
                    is_over = len(found) >= BATCH_FILES or self._clock.monotonic() > end_s
                    if found and (self._is_for_slow or is_over):
                        break
                    file = files.popleft()
                    try:
                        zones = self._read_file(file, load, lambda: bool(files) or is_awaited())
                    except PostponedError:
                        file.timeout *= GROWTH
                        files.append(file)
                        self.held.add(file.path)
                        break
                    found.append((file.path, zones))
        finally:
            self._reader.reset()
        self.held.update(path for path, _ in found)
        return found

    def may_read(self, file: WaitingFile) -> bool:
        """Return whether *file* belongs to this reader (quick or slow) and no other load holds
        it."""
        if file.is_quick == self._is_for_slow:
            return False
        # This load holds the files it postponed.
        return file.timeout > 1 or file.path not in self.held

    def _read_file(
        self, file: WaitingFile, load: LoadRun, is_awaited: Callable[[], bool]
    ) -> list[ReadZone]:
        path, report = file.path, load.findings
        load.read[path] = ()
        if load.is_asked:
            report.files[path] = ""
        stamp, before = file.stamp, None
        if load.mode is None and not load.sent.is_exclusive:
            before = self._readings.get(path)
        if before and stamp == before.stamp is not None and self._is_loaded(path, before, load):
            return []

        def is_postponed(used_s: float, octets: int) -> bool:
            may_take_s = file.timeout * (TIMEOUT_S + octets / OCTETS_PER_S_MIN)
            return self.is_stopping or (used_s > may_take_s and is_awaited())

        if why := describe_invalid_utf8(path):
            what = f"the file's name can't be stored: {why}."
            report.add_problems(path, Problem(printable(path), what, "Rename it."))
            return []

        def new_allowance() -> ReadBudget:
            return ReadBudget(self.limits, self._clock.thread_time, is_postponed, load.sent)

        try:
            text = read_text(path, allowance := new_allowance())
        except (InputError, *FAULTS) as error:
            report.add_problems(path, *_problems_of(error, path, None))
            return []
        # The cache is about the node's own files.
        cause = b"" if load.sent.is_exclusive else _input_hash(file, text)
        if before and cause == before.cause != b"" and self._is_loaded(path, before, load):
            self._readings.put(path, msgspec.structs.replace(before, stamp=stamp))
            return []
        zones: dict[WireName, ZoneContents] = {}
        failures: dict[str | None, Sequence[Problem]] = {}
        for origin in file.origins:
            try:
                for contents in self._read_zones(path, origin, text, load, allowance):
                    zones.setdefault(contents.origin, contents)
            except (ParseError, InputError, *FAULTS) as error:
                failures[origin] = _problems_of(error, path, origin)
            allowance = new_allowance()
        if any(file.origins) and any(isinstance(p, NeedsOrigin) for p in failures.get(None, ())):
            del failures[None]  # Other entries name the zones of this file.
        if failures:
            report.add_problems(path, *_combine_failures(failures, is_shared=bool(zones)))
        if not zones:
            return []
        warnings = tuple(dict.fromkeys(each for one in zones.values() for each in one.warnings))
        report.warned.update(*(contents.warned for contents in zones.values()))
        report.warnings += warnings
        load.read[path] = tuple(zones)
        found = [self._plan(path, contents, load) for contents in zones.values()]
        if len(file.origins) > 1 and any(read.plan.problem or read.plan.warning for read in found):
            what = f"LOAD acts on all zones of this file, which has {len(zones)}."
            report.warnings.append(Problem(path, what))
        was_shared = len(file.origins) > 1 or self._readings.was_shared(path)
        # A zone without a serial depends on the settings.
        if cause and not failures and all(contents.has_serial for contents in zones.values()):
            digests = tuple((read.key.origin, read.digest) for read in found)
            self._readings.put(path, FileReading(stamp, cause, digests, warnings, was_shared))
        elif was_shared and not load.sent.is_exclusive:
            self._readings.put(path, FileReading(None, b"", (), (), was_shared))
        return found

    def _read_zones(
        self, path: str, origin: str | None, text: str, load: LoadRun, allowance: ReadBudget
    ) -> list[ZoneContents]:
        native, limits = find_module(), self._zone_limits
        is_from_panel = load.sending is not None and isinstance(load.sending.owner, Panel)
        zones = read_zone_file(
            path,
            parse_name(origin) if origin else None,
            load.zone_dir,
            limits=replace(limits, is_lenient=True) if is_from_panel else limits,
            make_template=lambda apex: self._make_template(self._reader, apex),
            allowance=allowance,
            text=text,
            may_be_legacy=load.sending is None,
            records=None if native is None else native.ZoneRecords(),
            was_loaded=lambda zone: (
                self._reader.source(SourceKey(self._node_id, path, zone)) is not None
            ),
            tables=self._tables_for(load),
        )
        for contents in zones:
            verify_zone(contents.origin, contents.nodes, path)
            if not load.is_asked:
                contents.comments.clear()
        if load.is_asked and len(zones) == 1:
            zones[0].comments |= read_comments(text, zones[0].origin)
        return zones

    def _tables_for(self, load: LoadRun) -> TableDefaults | None:
        """Return the defaults for tables, which come only from zones that the user may load."""
        if (find_forbidden := load.find_forbidden) is not None:
            return replace(self.tables, may_read=lambda at: not find_forbidden(self._reader, at))
        return self.tables if load.sending is None else None

    def _is_unlisted(self, key: SourceKey, load: LoadRun) -> bool:
        """Return whether the zone of *key*, which its listed file no longer gives, was taken out of
        the configuration. An edit of the file, such as a wrong $ORIGIN, must not delete a zone.
        Neither does a new origin in the only entry of a file."""
        if not self._readings.was_shared(key.path):
            return False
        origins = load.origins(key.path)
        with suppress(ParseError, InputError, *FAULTS):
            if key.origin in [parse_name(each) for each in origins if each]:
                return False
            if None in origins:  # This raises unless the file still fits the zone.
                allowance = ReadBudget(self.limits, self._clock.thread_time)
                read_zone_file(
                    key.path, key.origin, load.zone_dir, allowance=allowance, may_be_legacy=False
                )
            return True
        return False

    def _is_loaded(self, path: str, reading: FileReading, load: LoadRun) -> bool:
        """Return whether all zones of the cached *reading* are loaded, so that the file can be
        skipped. If so, its warnings and zones are recorded in *load*."""
        is_listed = load.listing.covers(path)
        for origin, digest in reading.zones:
            known = self._reader.source(SourceKey(self._node_id, path, origin))
            if known is None or known.undone or known.digest != digest:
                return False
            if known.is_listed < is_listed or not self._reader.has_zone(origin):
                return False
            others = self._other_imports(SourceKey(self._node_id, path, origin))
            if any(each.revision > known.revision and each.digest != digest for each in others):
                return False
        load.findings.warnings += reading.warnings
        load.read[path] = tuple(origin for origin, _ in reading.zones)
        return True

    def plan_again(self, read: ReadZone, load: LoadRun) -> ReadZone:
        """Recompute the import plan of the zone *read* against the current store."""
        self._reader.renew()
        try:
            with gc_pauses.without_collection():
                return self._plan(read.path, read.contents, load)
        finally:
            self._reader.reset()

    def plan_withdrawal(self, load: LoadRun) -> Withdrawal:
        """Return the zones to withdraw after *load*, which must have covered all listed files."""
        self._reader.renew()
        self._importers = None
        try:
            is_unlisted = partial(self._is_unlisted, load=load)
            return plan_withdrawal(
                self._reader, self._node_id, load, is_unlisted, self._other_imports
            )
        finally:
            self._reader.reset()

    def _plan(self, path: str, contents: ZoneContents, load: LoadRun) -> ReadZone:
        key = SourceKey(self._node_id, path, contents.origin)
        digest = contents.nodes.digest()
        if load.find_forbidden and (forbidden := load.find_forbidden(self._reader, key.origin)):
            refusal = msgspec.structs.replace(forbidden[0], where=path)
            return ReadZone(path, key, contents, digest, ImportPlan(None, refusal))
        if load.sending is not None:
            key = SourceKey("", compose_owner(load.sending.owner), contents.origin)
            if self._is_outdated(load.sending, contents, digest):
                what = "a later version of the zone arrived meanwhile; this one was discarded."
                return ReadZone(path, key, contents, digest, ImportPlan(None, Problem("", what)))
        elif problem := self._check_owner(key, load):
            return ReadZone(path, key, contents, digest, ImportPlan(None, problem))
        if load.mode == "replace" and (first := load.replaced.setdefault(key.origin, path)) != path:
            what = f"{first} holds {name_text(key.origin)} too, so this file was not loaded."
            problem = Problem(path, what, "Load the right file by itself.")
            return ReadZone(path, key, contents, digest, ImportPlan(None, problem))
        is_listed = load.listing.covers(path)
        others = [] if load.mode else list(self._other_imports(key))
        if not contents.has_serial:  # Each node supplies a SOA record by its own settings.
            apex, read = key.origin, self._reader.node
            soa = contents.nodes[apex].get(SOA)
            others = [each for each in others if (read(each.zone_id, apex) or {}).get(SOA) == soa]
        known = self._reader.source(key)
        plan = plan_import(
            self._reader, key, contents.nodes, digest, load.mode, is_asked=load.is_asked,
            is_listed=is_listed, is_undone=bool(known and _is_undone([known, *others], digest)),
            may_stage=load.may_stage, others=others, is_forced=load.is_asked and load.is_forced,
        )  # fmt: skip
        loss = NO_LOSS
        is_list = load.sending is not None and load.sending.owner == BlockList()
        if is_list:
            loss = self._count_shrinkage(contents)
        else:
            loss = self._count_loss(key, contents, plan.operation)
        if plan.operation is not None:
            # A block list's serial is just today's date.
            has_serial = contents.has_serial and not is_list
            operation = msgspec.structs.replace(
                plan.operation, has_serial=has_serial, is_listed=is_listed
            )
            plan = msgspec.structs.replace(plan, operation=operation)
        is_tied = plan.is_tied or load.sending is not None
        conditions = (self._unchanged_condition(key.origin),) if is_tied else ()
        return ReadZone(path, key, contents, digest, plan, loss, conditions)

    def _check_owner(self, key: SourceKey, load: LoadRun) -> Problem | None:
        """Return a problem if the file's zone has another owner and may not be replaced, else
        None."""
        zone = self._reader.zone(key.origin)
        if zone is None or not is_foreign(owner_of(zone)):
            return None
        owned = belonging(key.origin, owner_of(zone))
        what = owned.replace(template=f"nothing was loaded. {owned.template}")
        if is_secondary(zone):
            goal = "To make it a zone of this cluster"
            hint = Hint(f"{goal}, run ZONE primaries ZONE none.", f"{goal}, remove its primaries.")
            return Problem(key.path, what, hint)
        how = "add force" if load.mode else f"run LOAD {key.path} replace force"
        hint = Hint(
            f"To take it over, {how}, or run ZONE remove {name_text(key.origin)} first.",
            page="To take it over, delete the zone first.",
        )
        return None if load.is_forced else NeedsForce(key.path, what, hint)

    def _unchanged_condition(self, apex: WireName) -> ZoneIs:
        """Return the precondition that the zone at *apex* still has its current id and serial, or
        still does not exist."""
        zone = self._reader.zone(apex)
        return ZoneIs(apex, None) if zone is None else ZoneIs(apex, zone.zone_id, zone.serial)

    def _is_outdated(self, sending: ZonePush, contents: ZoneContents, digest: bytes) -> bool:
        """Return whether a later version of the zone arrived meanwhile. Identical contents loaded
        by another node don't count."""
        apex = contents.origin
        zone, serial = self._reader.zone(apex), soa_serial(contents.nodes[apex][SOA].rdatas[0])
        if zone is None or not sending.is_outdated((zone.zone_id, zone.serial), serial):
            return False
        return not is_same(self._reader, zone, apex, contents.nodes, digest)

    def _other_imports(self, key: SourceKey) -> Iterator[SourceHeader]:
        """Yield the other nodes' imports of the path and zone in *key*, if the zone exists."""
        if not self._reader.has_zone(key.origin):
            return
        importers = self._importers
        if importers is None:
            importers = self._importers = {row.node for _, row in self._reader.imported_files()}
        importers.update(member.node for member in self._reader.members())
        for node in sorted(importers - {key.node}):
            if header := self._reader.source(SourceKey(node, key.path, key.origin)):
                yield header

    def _count_shrinkage(self, contents: ZoneContents) -> Loss:
        """Return by how many records the new *contents* of a block list are shorter than the stored
        zone. Only the net loss counts: the listed names may change freely, but a much shorter list
        was probably truncated."""
        zone = self._reader.zone(contents.origin)
        before = 0 if zone is None else zone.records
        return Loss(records=((contents.origin, max(0, before - len(contents.nodes)), before),))

    def _count_loss(self, key: SourceKey, contents: ZoneContents, operation: Import | None) -> Loss:
        if operation is None or operation.mode == "new" or operation.is_noted:
            return NO_LOSS
        zone = self._reader.zone(key.origin)
        if zone is None or zone.records < RECORDS_MIN:
            return NO_LOSS
        removes, adds, records = operation.removes, operation.adds, zone.records
        if operation.mode == "replace":
            removes, adds, _ = find_difference(self._reader, zone.zone_id, contents.nodes)
            if not removes:
                return NO_LOSS
            nodes = self._reader.walk(zone.zone_id)
            records = sum(_count_records(node.values()) for _, node in nodes)
        removed = [
            record
            for owner, rrset in removes
            if rrset.rrtype not in (NSEC, NSEC3)
            # An ALIAS record keeps its addresses.
            if rrset.rrtype not in (A, AAAA) or ALIAS not in contents.nodes.get(owner, ())
            for record in records_beyond(owner, rrset, None)
        ]
        if len(removed) < RECORDS_MIN:
            return NO_LOSS
        added = []
        for owner, rrset in adds:  # An RRset with a new TTL is listed with its old records too.
            stored = self._reader.node(zone.zone_id, owner) or {}
            added += records_beyond(owner, rrset, stored.get(rrset.rrtype))
        return Loss(records=((key.origin, count_lost(removed, added), records),))


def _is_undone(imports: Iterable[SourceHeader], digest: bytes) -> bool:
    """Return whether UNDO took back the last of the *imports* of the contents with *digest*."""
    last = find_base(each for each in imports if digest in (each.digest, each.undone))
    return last is not None and last.undone == digest


def _problems_of(error: Exception, path: str, origin: str | None) -> Sequence[Problem]:
    """Return the problems behind an *error* from reading the file at *path* with *origin*."""
    if isinstance(error, ParseError):
        return [Problem(path, f"origin {origin}: {error}")]
    if isinstance(error, InputError):
        return error.problems
    # An unexpected error in one file must not block the others.
    what = f"it can't be read ({type(error).__name__}: {error}); please report this."
    return [Problem(path, what)]


def _combine_failures(
    failures: Mapping[str | None, Sequence[Problem]], *, is_shared: bool
) -> list[Problem]:
    """Return the problems that a file has for its origins, each once. If the file *is_shared* with
    zones that it does fit, each problem names its origin."""
    found = [
        msgspec.structs.replace(each, where=f"{each.where} for {origin}")
        if is_shared and origin
        else each
        for origin, problems in failures.items()
        for each in problems
    ]
    return list(dict.fromkeys(found))


def _count_records(rrsets: Iterable[RRset]) -> int:
    """Return the number of records, excluding NSEC and NSEC3, which re-signing may replace."""
    return sum(len(rrset.rdatas) for rrset in rrsets if rrset.rrtype not in (NSEC, NSEC3))


def _input_hash(file: WaitingFile, text: str) -> bytes:
    """Return a hash of the inputs that determine the contents of *file*: its origins and *text*.
    Returns b'' if it uses $INCLUDE, because the included files may change."""
    at = text.find("$")
    while at >= 0:
        if text[at : at + len(_INCLUDE)].upper() == _INCLUDE:
            return b""
        at = text.find("$", at + 1)
    cause = sha256(f"{origins_text(file.origins)}\n".encode(errors="surrogateescape"))
    for octets in encode(text):
        cause.update(octets)
    return cause.digest()
