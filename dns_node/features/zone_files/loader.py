"""Loads managed zone files: reads them in a thread, plans on a snapshot, and proposes commands."""

import enum
from collections import deque
from collections.abc import Awaitable, Callable, Coroutine, Iterable, Sequence
from dataclasses import replace
from functools import partial
from itertools import batched, islice
from typing import Any

from msgspec import structs
from twisted.internet.defer import (
    Deferred,
    DeferredLock,
    DeferredSemaphore,
    ensureDeferred,
    gatherResults,
)

from dns_node.cluster.operations.command import OPERATION_ID_OCTETS
from dns_node.cluster.operations.comments import AT_ONCE_MAX, PutComments
from dns_node.cluster.operations.staging import PublishRows, StageRows
from dns_node.cluster.operations.zone_files import Import
from dns_node.config.nodes import ZoneFile
from dns_node.diagnostics.errors import NeedsForce, Problem
from dns_node.diagnostics.messages import Hint
from dns_node.diagnostics.printable import counted
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.apex import template
from dns_node.dns.zone.sent_files import NOT_SENT, SentFiles
from dns_node.features.zone_files.found_files import WaitingFile, find_files
from dns_node.features.zone_files.grouping import group_zones
from dns_node.features.zone_files.import_plan import STAGED_NAMES_MIN
from dns_node.features.zone_files.listing import Listing
from dns_node.features.zone_files.load_run import FindForbidden, LoadRun, ZonePush
from dns_node.features.zone_files.one_revision import describe_excess, join_edits
from dns_node.features.zone_files.reader import MakeTemplate, ReadZone, ZoneFileReader
from dns_node.features.zone_files.readings import FileReadings
from dns_node.features.zone_files.report import Findings, LoadReport
from dns_node.service.jobs import ProgressCallback, ignore_progress
from dns_node.service.reports.answer import Answer, Done, Refused
from dns_node.service.requests.mass_removal import HINT, NO_LOSS
from dns_node.service.requests.request import Edits
from dns_node.service.slices import Slices
from dns_node.store.reader import LmdbReader
from dns_node.system.threads import run_in_pool
from dns_node.system.world import World
from dns_node.wire.names import name_text

PROPOSALS_MAX = 32
"""Maximum number of single-zone imports in flight per load."""
PREVIEWS_MAX = 4
"""The same for a dry run, whose imports wait for a thread that takes only a few at once."""

LARGE_PROPOSALS_MAX = 20
"""Maximum number of multi-zone imports in flight. Each waits for the earlier ones, and must still
finish within the command timeout."""
STORE_AHEAD = 3
"""Number of multi-zone imports left in flight while the next files are read, to keep the store
busy."""
TRIES_MAX = 3
"""Maximum attempts per zone. An import is planned again if another node changed the zone first."""
PROPOSING_S = 0.001
"""Time spent preparing commands before yielding to the reactor."""
ANSWERED_EACH_MAX = 1000
"""Number of zones per load whose results are reported individually. Beyond that, the zones of one
command are reported together."""
FORGOTTEN_AT_ONCE = 500
"""Maximum number of zone files withdrawn in one command."""
SLICE_OCTETS_MAX = 128 * 1024
SLICES_AHEAD = 2
"""Number of chunks of a large zone in flight, so that replication overlaps with disk writes."""


Propose = Callable[[Edits], Coroutine[Any, Any, Answer]]
"""Makes a change (`ReplicatedStore.change`); never raises."""

Discard = Callable[[bytes], Awaitable[None]]
"""Deletes the chunks of a large zone already uploaded under the given id; never raises."""


class Atomicity(enum.Enum):
    """Whether a load makes one revision for all its zones, or none."""

    NONE = enum.auto()
    """Each zone is loaded or refused by itself."""
    IF_POSSIBLE = enum.auto()
    """A load that is too large for one revision is treated as with `NONE`, with a warning."""
    REQUIRED = enum.auto()
    """A load that is too large for one revision is refused."""


_Found = list[tuple[str, list[ReadZone]]]
"""The paths of files, each with its zones."""


async def leave(stage: bytes) -> None:
    """Leave the partial upload *stage* in place; the cluster deletes it after an hour anyway."""


class Loader:
    """Loads zone files for the node *node_id*. *new_reader()* returns a new reader of its store.

    *discard* deletes the staged rows of a refused change. *readings* caches the results of earlier
    reads. Slow files are read in a separate thread so that they don't delay others, so settings
    must be applied to both `readers`.
    """

    def __init__(
        self,
        node_id: str,
        new_reader: Callable[[], LmdbReader],
        discard: Discard = leave,
        readings: FileReadings | None = None,
        make_template: MakeTemplate = lambda _, apex: template(apex),
        *,
        world: World,
        reactor: Any,
    ):
        self._world, self._reactor = world, reactor
        self._discard = discard
        self._readings = readings = readings or FileReadings()
        held: set[str] = set()
        shared = held, readings, make_template, world.clock
        self.reader = ZoneFileReader(node_id, new_reader(), *shared)
        self.readers = self.reader, ZoneFileReader(node_id, new_reader(), *shared, for_slow=True)
        self._thread, self._slow_thread = DeferredLock(), DeferredLock()
        self._finding = DeferredLock()
        """Held while scanning for files, because concurrent scans only slow each other down."""
        self._released: Deferred[None] = Deferred()

    async def load(
        self,
        files: Sequence[ZoneFile],
        zone_dir: str | None,
        mode: str | None,
        propose: Propose,
        *,
        listed: Sequence[ZoneFile] = (),
        is_asked: bool = True,
        may_stage: bool = True,
        note_progress: ProgressCallback = ignore_progress,
        sending: ZonePush | None = None,
        is_forced: bool = False,
        sent: SentFiles = NOT_SENT,
        atomicity: Atomicity = Atomicity.NONE,
        find_forbidden: FindForbidden | None = None,
    ) -> LoadReport:
        """Load *files* (globs are expanded), *propose* the differences, and return a report.

        A bad file never raises; *atomicity* says whether it affects other files. Concurrent loads
        are interleaved, but loads of the same file run one after the other.

        - *listed*: the files in the configuration.
        - *is_asked*: the user named *files* explicitly. If false, zones whose files were once
          listed but are no longer in *files* are withdrawn.
        - *may_stage*: false for a dry run, in which no rows are staged.
        - *note_progress*: receives the number of files read or, for a single large zone, of names
          written.
        - *sending*: set if the zone was pushed by a server.
        - *is_forced*: a file may replace a zone that has another owner.
        - *sent*: the client's files for the *files* that the node can't or may not read.
        - *find_forbidden*: checks the user's right to each zone before it is compared.
        """
        listing, managed = Listing(listed), Listing(files)
        load = LoadRun(
            zone_dir, mode, may_stage, listing, managed, is_asked, note_progress, sending,
            is_forced, sent, find_forbidden,
        )  # fmt: skip
        waiting = await self._find(files, load)
        if (files_found := len(waiting)) > 1:
            load.note_progress = ignore_progress
        single, slices = DeferredSemaphore(PROPOSALS_MAX), Slices(self._reactor, PROPOSING_S)
        large = DeferredSemaphore(LARGE_PROPOSALS_MAX)
        if not may_stage:
            single, large = DeferredSemaphore(PREVIEWS_MAX), DeferredSemaphore(PREVIEWS_MAX)
        under_way: list[Deferred[None]] = []
        of_many: list[Deferred[None]] = []
        ahead: _Found = []
        if atomicity is not Atomicity.NONE:
            ahead = await self._load_atomically(waiting, load, propose, atomicity)
        while ahead or (waiting and not self.reader.is_stopping):
            # Two busy threads, this one's and the store's, would leave the reactor too little time.
            await gatherResults(of_many[:-STORE_AHEAD])
            of_many.clear()
            found, ahead = ahead or await self._read(waiting, load), []
            if files_found > 1:
                note_progress(files_found - len(waiting), files_found)
            left = {path: len(zones) for path, zones in found}
            self._release(path for path, zones in found if not zones)
            for together in group_zones(read for _, zones in found for read in zones):
                slots = single if len(together) == 1 else large
                await slots.acquire()
                await slices.rest()
                importing = self._import_batch(together, load, propose)
                under_way.append(ensureDeferred(self._finish(importing, together, left, slots)))
                of_many += under_way[-1:] if slots is large else ()
        await gatherResults(under_way)
        if waiting and is_asked:
            what = f"the node is stopping, and has left {counted(len(waiting), 'file')} unread."
            load.findings.problems.append(Problem("", what, "Try again when the node is back."))
        if not is_asked and not self.reader.is_stopping:
            await self._withdraw(load, propose)
        await self._in_thread(self._save_readings, load)
        return load.findings.report()

    async def _load_atomically(
        self, waiting: deque[WaitingFile], load: LoadRun, propose: Propose, atomicity: Atomicity
    ) -> _Found:
        """Load the *waiting* files as one revision, or refuse them all.

        If only one zone changes, or the load is too large and need not be atomic, return the files
        that have been read instead. The caller loads them, and those that are still waiting.
        """
        found: _Found = []
        size, report = _Size(), load.findings
        while waiting and not self.reader.is_stopping and not size.describe_excess():
            some = await self._read(waiting, load)
            found += some
            size.add((read for _, zones in some for read in zones), load.mode)
            if waiting:  # Two loads must not wait for each other's files.
                self._release(path for path, _ in some)
        reads = [read for _, zones in found for read in zones]
        if (excess := size.describe_excess()) and atomicity is Atomicity.IF_POSSIBLE:
            what = f"{excess}, so each zone is loaded or refused by itself, in several revisions."
            report.warnings.append(Problem("", what))
            return found
        if excess:
            hint = "Load fewer files, or leave out if-revision and operation."
            report.problems.append(Problem("", f"{excess}.", hint))
            self._release(file.path for file in waiting if file.timeout > 1)
            waiting.clear()
        for read in reads:
            _note_plan(read, load)
        if not report.problems and not waiting and size.zones <= 1:
            return [(path, [r for r in zones if _has_edits(r)]) for path, zones in found]
        try:
            if not waiting:
                await self._import_all(reads, load, propose)
        finally:
            self._release(path for path, _ in found)
        if not report.loaded:  # The good files were not loaded either.
            report.files = {path: why for path, why in report.files.items() if why}
        return []

    async def _import_all(self, reads: Sequence[ReadZone], load: LoadRun, propose: Propose) -> None:
        """Propose the plans of all *reads* as one change, unless the load has a problem. They are
        planned again if another node changed a zone first."""
        for tries_left in reversed(range(TRIES_MAX)):
            reads = list(filter(_has_edits, reads))
            if load.findings.problems or not reads:
                return
            reason = f"zone file {reads[0].key.path} and {len(reads) - 1} more"
            answer = await propose(join_edits([_edits_of(read) for read in reads], reason))
            if not isinstance(answer, Refused) or answer.is_temporary:
                load.findings.add_answer(reads[0].path, answer)
                return
            again = await self._in_thread(self._plan_all_again, reads, load)
            is_same = all(
                (a.plan, a.conditions) == (r.plan, r.conditions)
                for a, r in zip(again, reads, strict=True)
            )
            if not tries_left or is_same or any(read.plan.is_staged for read in again):
                _note_joint_refusal(reads, answer, load.findings)
                return
            reads = again
            for read in reads:
                _note_plan(read, load)

    def _plan_all_again(self, reads: Sequence[ReadZone], load: LoadRun) -> list[ReadZone]:
        return [self.reader.plan_again(read, load) for read in reads]

    def _save_readings(self, load: LoadRun) -> None:
        has_all = not load.is_asked and not self.reader.is_stopping
        self._readings.save(load.has_seen if has_all else None)
        load.forget_files()

    async def _find(self, files: Sequence[ZoneFile], load: LoadRun) -> deque[WaitingFile]:
        """Expand *files*, and return those that need to be read."""
        find = partial(find_files, files, load, self._world.clock)
        if load.is_asked or load.mode is not None:
            return (await run_in_pool(self._reactor, find)).waiting
        found = await self._finding.run(run_in_pool, self._reactor, find, self._readings)
        start = b""
        while found.unchanged and not self.reader.is_stopping:
            start = await self._in_thread(self.reader.skip_loaded, found, load, start)
            if not start:
                break
        return found.waiting

    async def _read(self, waiting: deque[WaitingFile], load: LoadRun) -> _Found:
        """Read the next batch of *waiting* files, or wait until another load releases one."""
        for reader, thread in zip(self.readers, (self._thread, self._slow_thread), strict=True):
            if any(map(reader.may_read, waiting)):
                read = partial(reader.read, waiting, load, partial(bool, thread.waiting))
                try:
                    return await thread.run(run_in_pool, self._reactor, read)
                except BaseException:
                    self._release(load.read)  # Others may wait for them.
                    raise
        await self._released
        return []

    def stop(self) -> None:
        """Stop reading files, and abandon any that is being read."""
        for reader in self.readers:
            reader.is_stopping = True

    async def _withdraw(self, load: LoadRun, propose: Propose) -> None:
        """Withdraw the zones whose files are no longer listed."""
        plan, report = await self._in_thread(self.reader.plan_withdrawal, load), load.findings
        report.warnings += plan.warnings
        for path, problem in plan.missing.items():
            report.add_problems(path, problem)
        loss = plan.loss
        for operations in batched(plan.operations, FORGOTTEN_AT_ONCE):
            found = (plan.conditions.get(each.source.origin) for each in operations)
            conditions = tuple(dict.fromkeys(filter(None, found)))
            answer = await propose(Edits(operations, conditions, "no longer in zone_files", loss))
            if isinstance(answer, Refused) and answer.code is Code.NEEDS_FORCE:
                what = f"files were taken out: {answer.problems[0].what}"
                hint = Hint(
                    "They are still served; RELOAD force ends that.", page="They are still served."
                )
                report.add_problems("zone_files", Problem("zone_files", what, hint))
                return
            report.add_answer("zone_files", answer)
            loss = NO_LOSS  # The first command was checked against the total loss.

    def _in_thread[T](self, function: Callable[..., T], *arguments: Any) -> Deferred[T]:
        return self._thread.run(run_in_pool, self._reactor, function, *arguments)

    async def _finish(
        self, importing: Coroutine[Any, Any, None], together: Sequence[ReadZone],
        left: dict[str, int], slots: DeferredSemaphore,
    ) -> None:  # fmt: skip
        """Await the proposal *importing* for the zones in *together*, and free its slot in *slots*.
        *left* counts the unfinished zones of each file; a file with none left is released, so that
        other loads may read it."""
        try:
            await importing
        finally:
            slots.release()
            for read in together:
                left[read.path] -= 1
            self._release(read.path for read in together if not left[read.path])

    def _release(self, paths: Iterable[str]) -> None:
        self.reader.held.difference_update(paths)
        released, self._released = self._released, Deferred()
        released.callback(None)

    async def _import_batch(
        self, together: Sequence[ReadZone], load: LoadRun, propose: Propose
    ) -> None:
        """Propose a batch of zone imports as one change, or individually if that is refused."""
        if len(together) == 1 or not await self._import_together(together, load, propose):
            for read in together:
                await self._import_one(read, load, propose)

    async def _import_together(
        self, together: Sequence[ReadZone], load: LoadRun, propose: Propose
    ) -> bool:
        """Propose all plans as one change. Return False if they have to be proposed
        individually."""
        if any(read.contents.comments for read in together):
            return False
        operations = tuple(read.plan.operation for read in together if read.plan.operation)
        reason = f"zone file {together[0].key.path} and {len(together) - 1} more"
        answer = await propose(Edits(operations, reason=reason, loss=NO_LOSS))
        if isinstance(answer, Refused) and not answer.is_temporary:
            return False
        if isinstance(answer, Done):
            load.findings.add_extent(answer)  # The extent covers the whole batch.
            answer = structs.replace(answer, extent=None)
        if isinstance(answer, Done) and load.findings.loaded >= ANSWERED_EACH_MAX:
            load.findings.answers.append(answer)
            load.findings.loaded += len(together)
            return True
        serials = dict(answer.zones) if isinstance(answer, Done) else {}
        for read in together:
            part, origin = answer, read.key.origin
            if isinstance(part, Done):
                zones = ((origin, serials[origin]),) if origin in serials else ()
                part = structs.replace(part, zones=zones)
            load.findings.add_answer(read.key.path, part)
            if isinstance(answer, Done):
                answer = structs.replace(answer, notes=(), consequences=())  # Once per batch.
        return True

    async def _import_one(self, read: ReadZone, load: LoadRun, propose: Propose) -> None:
        """Propose one zone's plan, planning again if another node changed the zone first."""
        report, path = load.findings, read.key.path
        try:
            for tries_left in reversed(range(TRIES_MAX)):
                if not _note_plan(read, load) or not _has_edits(read):
                    return
                if read.plan.operation is None:
                    report.add_answer(path, await propose(_edits_of(read)))
                    return
                answer = await self._propose_import(
                    read, read.plan.operation, propose, load.note_progress
                )
                if isinstance(answer, Refused) and answer.code is Code.NEEDS_FORCE:
                    guarded = _with_force_hint(read, read.plan.operation, answer.problems[0])
                    report.add_problems(path, guarded)
                    return
                again = None
                if isinstance(answer, Refused) and tries_left:
                    again = await self._in_thread(self.reader.plan_again, read, load)
                if again is None or (again.plan, again.conditions) == (read.plan, read.conditions):
                    if isinstance(answer, Refused):
                        report.add_refusal(path, answer)
                    else:
                        report.add_answer(path, answer)
                    return
                read = again
        finally:
            nodes = read.contents.nodes
            if len(nodes) >= STAGED_NAMES_MIN:
                await run_in_pool(self._reactor, nodes.clear)

    async def _propose_import(
        self, read: ReadZone, operation: Import, propose: Propose, note_progress: ProgressCallback
    ) -> Answer:
        edits = _edits_of(read)
        if not read.plan.is_staged:
            return await propose(edits)
        stage, key = self._world.rng.randbytes(OPERATION_ID_OCTETS), read.key
        answer = await _stage_rows(stage, read, edits, propose, note_progress)
        if answer is None:
            publish = PublishRows(
                stage, key.origin, operation.mode, read.digest, key.node, key.path,
                operation.has_serial, operation.is_listed,
            )  # fmt: skip
            answer = await propose(replace(edits, operations=(publish, *edits.operations[1:])))
        if isinstance(answer, Refused):
            await self._discard(stage)
        return answer


class _Size:
    """Counts what the files of a load change, to tell whether that fits into one revision."""

    def __init__(self) -> None:
        self.zones = self._rrsets = 0
        self._apexes: set[bytes] = set()
        self._obstacle = ""

    def add(self, reads: Iterable[ReadZone], mode: str | None) -> None:
        """Count *reads*, which are loaded in *mode*."""
        for read in filter(_has_edits, reads):
            operation, apex = read.plan.operation, read.key.origin
            self.zones += 1
            self._rrsets += len(read.contents.comments)
            if operation is None:
                continue
            self._rrsets += len(operation.adds) + len(operation.removes)
            # A dry run stages nothing, but has to predict the real load.
            names = min(len(read.contents.nodes), len(operation.adds))
            if read.plan.is_staged or names >= STAGED_NAMES_MIN:
                self._obstacle = f"the large zone {name_text(apex)} needs a revision of its own"
            elif apex in self._apexes and (mode == "merge" or operation.mode != "new"):
                self._obstacle = f"one revision can take only one file for {name_text(apex)}"
            self._apexes.add(apex)

    def describe_excess(self) -> str:
        """Return why the changes don't fit into one revision, or ''."""
        return (
            (self._obstacle or describe_excess(self.zones, self._rrsets)) if self.zones > 1 else ""
        )


def _note_plan(read: ReadZone, load: LoadRun) -> bool:
    """Report the warning and the problem of *read*. Return whether the zone may be loaded."""
    report, path, problem = load.findings, read.key.path, read.plan.problem
    if len(read.contents.comments) > AT_ONCE_MAX and not load.is_forced:
        what = f"only {AT_ONCE_MAX:,} comments can be loaded at once; nothing was loaded."
        hint = Hint("With force, the other comments are left out.", page="Remove some.")
        problem = NeedsForce(path, what, hint)
    if read.plan.warning and read.plan.warning not in report.warnings:
        report.warnings.append(read.plan.warning)
    if problem is not None:
        report.add_problems(path, problem)
    return problem is None


def _note_joint_refusal(reads: Sequence[ReadZone], refusal: Refused, report: Findings) -> None:
    """Report the *refusal* of the joint change of *reads*, with files in place of edit numbers."""
    paths = [read.path for read in reads for _ in _edits_of(read).operations]
    report.refusal = refusal
    for each in refusal.problems:
        path = paths[each.change - 1] if 0 < each.change <= len(paths) else each.where
        if refusal.code is Code.NEEDS_FORCE:
            report.problems.append(NeedsForce(path, each.what, HINT))
        else:
            report.problems.append(Problem(path, each.what, each.hint))


def _has_edits(read: ReadZone) -> bool:
    return read.plan.problem is None and bool(read.plan.operation or read.contents.comments)


def _edits_of(read: ReadZone) -> Edits:
    """Return the change that loads *read*; a staged zone's rows are missing from it."""
    operation, reason = read.plan.operation, f"zone file {read.key.path}"
    if operation is None:
        return Edits(_comments_of(read), reason=reason, loss=NO_LOSS)
    return Edits((operation, *_comments_of(read)), read.conditions, reason, read.loss)


def _comments_of(read: ReadZone) -> tuple[PutComments, ...]:
    found = islice(read.contents.comments.items(), AT_ONCE_MAX)
    comments = tuple((*subject, text) for subject, text in found)
    return (PutComments(comments, read.key.origin, is_of_file=True),) if comments else ()


def _with_force_hint(read: ReadZone, operation: Import, problem: Problem) -> Problem:
    """Return *problem*, a refusal that the option ``force`` would override, with a hint that gives
    the command to load the file with that option."""
    path = read.key.path
    advice = "Nothing was loaded"
    match operation.mode:
        case "new":
            advice += ". If the file is for another zone, correct $ORIGIN or the name before SOA"
            command = f"LOAD {path} force loads it as it is."
        case "replace":
            command = f"LOAD {path} replace force loads it."
        case _:
            command = f"RELOAD {path} force loads it."
    return NeedsForce(path, problem.what, Hint(f"{advice}; {command}", page=f"{advice}."))


async def _stage_rows(
    stage: bytes, read: ReadZone, edits: Edits, propose: Propose, note: ProgressCallback
) -> Answer | None:
    """Replicate a large zone in chunks to the staging area *stage*, with the preconditions and
    reason of *edits*. Return the first answer that is not Done, or None on success."""
    contents = read.contents
    is_single = not read.key.node  # Only a node's own files get a second copy for later diffs.
    slices = contents.nodes.slices(SLICE_OCTETS_MAX)
    under_way: deque[tuple[int, Deferred[Answer]]] = deque()
    done = 0
    failed: Answer | None = None
    while True:
        while failed is None and len(under_way) < SLICES_AHEAD and (some := next(slices, None)):
            staged = replace(edits, operations=(StageRows(stage, some[1], is_single),))
            under_way.append((some[0], ensureDeferred(propose(staged))))
        if not under_way:
            return failed
        names, answering = under_way.popleft()
        answer = await answering
        done += names
        note(done, len(contents.nodes))
        if failed is None and not isinstance(answer, Done):
            failed = answer
