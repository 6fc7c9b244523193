"""The single write path: every change to the cluster's data goes through `ReplicatedStore`.

The leader serializes all requests. It decides small ones itself (`leader_service`); for the others
it grants this node a lock (`locked_changes`). No answer is based on a possibly stale store.
Arguments and results are structured values; only the interfaces format them as text.
"""

from collections.abc import Awaitable, Callable, Collection, Mapping
from contextlib import AbstractContextManager, suppress
from dataclasses import dataclass, field, replace
from typing import Any, Final, Protocol

from msgspec import structs
from twisted.internet.defer import Deferred, ensureDeferred
from twisted.internet.task import deferLater
from twisted.python.failure import Failure

from dns_node.cluster.operations import command as log
from dns_node.cluster.operations.command import OPERATION_ID_OCTETS, Command, new_operation_id
from dns_node.cluster.operations.settings import changed_settings
from dns_node.cluster.operations.undo import is_undone
from dns_node.cluster.replication.replica import Replica
from dns_node.cluster.replication.store_machine import StoreMachine
from dns_node.config.schema import Settings
from dns_node.config.setting_origin import Overrides
from dns_node.diagnostics.errors import InputError, Problem, StoreError
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.dnssec.signing import BadSignatureError
from dns_node.dns.dnssec.validity import SigningTime
from dns_node.service.access.message_filter import MessageFilter
from dns_node.service.changes.deciding import Decider
from dns_node.service.changes.domain_guard import (
    Known,
    find_new_zones,
    may_make_zones,
    refuse_hiding,
)
from dns_node.service.changes.hidden_records import find_hidden_records, may_hide_records
from dns_node.service.changes.large_signing import LargeSigning
from dns_node.service.changes.large_work import LargeWork
from dns_node.service.changes.leader_client import LeaderClient
from dns_node.service.changes.leader_service import LeaderService
from dns_node.service.changes.lock_table import LockTable
from dns_node.service.changes.locked_changes import Plan, not_made
from dns_node.service.changes.pipeline import Pipeline, Turn
from dns_node.service.changes.preparation import NO_CLUSTER, ChangeContext
from dns_node.service.changes.reporting import Reports
from dns_node.service.changes.validation import Validation
from dns_node.service.jobs import ProgressCallback, ignore_progress
from dns_node.service.reports.answer import Answer, Done, Refused, Unknown, Visibility
from dns_node.service.reports.consequences import Consequence, NamesHidden, RecordsHidden
from dns_node.service.reports.failing_routes import (
    ROUTE_SETTINGS,
    TryRoutes,
    evaluate_trials,
    find_trials,
)
from dns_node.service.reports.pending_upgrade import name_members, needed_schema_of
from dns_node.service.reports.readable_answer import filter_answer
from dns_node.service.requests.host import Host
from dns_node.service.requests.read_set import OutdatedError
from dns_node.service.requests.request import NO_OPTIONS, Actor, Edits, Options, Request, Undo
from dns_node.service.requests.resources import Resource
from dns_node.store.layout import PREVIOUS_SCHEMA
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.reader import LmdbReader
from dns_node.system.world import World
from dns_node.wire.rrset import WireName

STARTUP_WAIT_S: Final = 5.0
"""Maximum wait for the cluster to form, to upgrade an old store, and for voters to receive its
keys. This is enough if all nodes are running."""
POLL_S: Final = 0.05
_NOT_MIGRATED: Final = (
    "NOT YET: the data of an older release is migrated once a majority of the voters runs this "
    "one. The change was not made; try again."
)

IDS_AT_ONCE: Final = 64
ServingWait = Callable[[int, list[str], float], Awaitable[list[str]]]
"""Takes a revision, the members that have stored it, and a timeout in seconds. Returns the members
on which the revision has not taken effect by then."""


@dataclass(slots=True)
class _EntryWait:
    """A wait, until *end_s* at most, for members to store one log entry."""

    end_s: float
    result: Visibility | Failure | None = None
    waiters: list[Deferred[None]] = field(default_factory=list)

    def finish(self, result: Visibility | Failure) -> None:
        """Let the waiters continue with *result*."""
        self.result = result
        for each in self.waiters:
            each.callback(None)


class VisibilityWaits:
    """Waits for the members of *replica*, for at most *timeout_s()* on the clock *seconds*.
    *is_mute(node)* returns whether a member is known not to serve DNS."""

    def __init__(
        self,
        replica: Replica,
        is_mute: Callable[[str], bool],
        timeout_s: Callable[[], float],
        seconds: Callable[[], float],
    ):
        self._replica, self._is_mute = replica, is_mute
        self._timeout_s, self._seconds = timeout_s, seconds
        self.serving_waits: list[ServingWait] = []
        self._begun: dict[tuple[int, str], _EntryWait] = {}
        """The waits of this reactor iteration, by log entry and mode. A batch shares one."""

    async def wait(self, revision: int, mode: str) -> Visibility:
        """Wait for ``all`` members or a ``quorum``, and return which members serve *revision*."""
        key = self._replica.progress.find_entry(revision), mode
        if (shared := self._begun.get(key)) is None:
            shared = self._begun[key] = _EntryWait(self._seconds() + self._timeout_s())
            self._replica.access.calls.call_soon(self._begun.clear)
            ensureDeferred(self._wait_until_stored(revision, mode)).addBoth(shared.finish)
        while (found := shared.result) is None:
            shared.waiters.append(Deferred())
            await shared.waiters[-1]
        if isinstance(found, Failure):
            found.raiseException()
        for wait in self.serving_waits:
            if behind := await wait(revision, list(found.on), shared.end_s - self._seconds()):
                on = tuple(node for node in found.on if node not in behind)
                found = Visibility(on, tuple(sorted((*found.not_on, *behind))), found.unreachable)
        return found

    async def _wait_until_stored(self, revision: int, mode: str) -> Visibility:
        stored, late, silent = await self._replica.wait_visible(revision, mode, self._timeout_s())
        mute = [node for node in stored if self._is_mute(node)]
        served = tuple(node for node in stored if node not in mute)
        return Visibility(served, late, tuple(sorted((*silent, *mute))))


class FindKnown(Protocol):
    """A lookup of which domains exist in the DNS; see `KnownDomains.find`."""

    async def __call__(self, apexes: Collection[WireName], *, is_needed: bool) -> Known:
        """Return the domains that exist."""
        ...


async def _no_known_domains(apexes: Collection[WireName], *, is_needed: bool) -> Known:
    return {}


class ReplicatedStore:
    """The cluster's data: read from this node's store, and changed through the Raft log.

    Use it only on the reactor thread. *machine()* returns the currently open store, or None, and
    *settings()* the effective settings. *validation* holds the features' guards. *keys()* returns
    the cluster keys that this node has, by id, and *awaits_keys()* whether missing keys are about
    to arrive. *find_known* checks which domains exist for clients of the resolver, and
    *try_routes* tests new routes. *is_mute(node)* returns whether a member is known not to serve
    DNS. *host* describes this node's machine.
    """

    def __init__(
        self,
        replica: Replica,
        machine: Callable[[], StoreMachine | None],
        settings: Callable[[], Settings],
        validation: Validation,
        *,
        world: World,
        reactor: Any,
        keys: Callable[[], Mapping[str, bytes]] = dict,
        awaits_keys: Callable[[], bool] = lambda: False,
        find_known: FindKnown = _no_known_domains,
        try_routes: TryRoutes | None = None,
        is_mute: Callable[[str], bool] = lambda node: False,
        host: Host = Host(),  # noqa: B008 - It is immutable.
        overrides: Callable[[], Overrides | None] = lambda: None,
    ):
        self.keys, self.host, self._overrides = keys, host, overrides
        self._world, self._reactor = world, reactor
        self._awaits_keys, self._find_known = awaits_keys, find_known
        self._replica, self._machine, self._settings = replica, machine, settings
        self._validation, self._try_routes = validation, try_routes
        self._reports = Reports(
            self.open_machine,
            settings,
            self.now_ms,
            validation,
            lambda: self.host,
            world,
            reactor,
        )
        self._visibility = VisibilityWaits(
            replica, is_mute, lambda: settings().cluster.command_timeout_s, reactor.seconds
        )
        self._large_work = LargeWork(reactor)
        locks = LockTable(reactor)
        self._service = LeaderService(replica, locks, self.change_context, self.shared_snapshot)
        self._leader = LeaderClient(
            replica.access, lambda: settings().cluster.command_timeout_s, reactor, world.rng
        )
        self._decider = Decider(self, self._leader, replica, reactor.seconds)
        self.large_signing = LargeSigning(self, world, reactor)
        self._random_octets = b""
        self._has_begun = self._is_upgraded = False

    def open_machine(self) -> StoreMachine:
        """Return the store; raises StoreError while it is closed."""
        machine = self._machine()
        if machine is None and self._replica.failure:
            raise StoreError(self._replica.failure)
        if machine is None:
            raise StoreError(
                Hint(
                    "the store is closed at the moment; STATUS says why.",
                    page="the store is closed at the moment.",
                )
            )
        return machine

    def snapshot(self) -> AbstractContextManager[LmdbReader]:
        """Return a context manager for a snapshot of the latest revision. Exit it promptly, because
        it pins LMDB pages. Raises StoreError while the store is closed."""
        return self.open_machine().writer.reader()

    def shared_snapshot(self) -> LmdbReader:
        """Return a snapshot of the latest revision that is valid until the next ``await``
        (`StoreMachine.shared_snapshot`). Raises StoreError while the store is closed."""
        return self.open_machine().shared_snapshot()

    def snapshot_at(self, revision: int | None) -> LmdbSnapshot:
        """Return a snapshot with the zones as of the *revision* of an answer, if it has one; see
        `RecentHistory.snapshot_at`. It is valid until the next call or ``await``. Raises
        StoreError."""
        return self.shared_snapshot() if revision is None else self._reports.snapshot_at(revision)

    def clear_idle_caches(self) -> None:
        """Free the memory that speeds up a series of changes, once it has ended. Call regularly."""
        self._reports.clear_idle_caches()

    def is_formed(self) -> bool:
        """Return whether the cluster has formed, according to this node's store."""
        with self.snapshot() as snapshot:
            return bool(snapshot.cluster_uuid())

    def is_upgraded(self) -> bool:
        """Return whether the store has at least `PREVIOUS_SCHEMA`, which every change needs."""
        with suppress(StoreError):
            self._is_upgraded = self._is_upgraded or self._schema() >= PREVIOUS_SCHEMA
        return self._is_upgraded

    def _schema(self) -> int:
        return self.shared_snapshot().meta().schema

    async def begin(self, *, with_keys: bool = True) -> None:
        """Wait until the cluster has formed, its store `is_upgraded` and, if *with_keys*, this node
        has the cluster keys, so that requests just after startup don't fail.

        Returns after at most `STARTUP_WAIT_S`; the request is then refused with the reason.
        Raises StoreError while the store is closed.
        """
        until_s = self._reactor.seconds() + STARTUP_WAIT_S
        while self._is_starting(with_keys) and self._reactor.seconds() < until_s:
            await deferLater(self._reactor, POLL_S)

    def _is_starting(self, with_keys: bool) -> bool:
        self._has_begun = self._has_begun or self.is_formed()
        return not (self._has_begun and self.is_upgraded()) or (with_keys and self._awaits_keys())

    def now_ms(self) -> int:
        """Return the time of the cluster (Unix, milliseconds)."""
        return self._replica.progress.now_ms()

    def signing_time(self) -> SigningTime:
        """Return the time of the cluster, and how far it can be trusted."""
        return self._replica.progress.read_time()

    def environment(self) -> str:
        """Return the path of the open LMDB environment. Raises StoreError while the store is
        closed."""
        return str(self.open_machine().writer.path)

    async def catch_up(self) -> None:
        """Return when this node's store has every change that was acknowledged before this call,
        on any node.  Raises StoreError with the reason if no leader confirms that."""
        await self._leader.catch_up()

    async def is_current(self) -> bool:
        """Catch up with the leader before a read. Return False if that fails: the store may be
        stale."""
        return await self._leader.is_current()

    async def refuse_if_behind(self) -> Refused | None:
        """Catch up with the leader before reading the inputs of a change. Return a refusal on
        failure."""
        try:
            await self._require_cluster()
            await self.catch_up()
        except StoreError as error:
            return not_made(error)
        return None

    async def verify_reads(self, actor: Actor) -> None:
        """Catch up, if *actor* has open reads, so that its request may act on them without the
        leader. Raises OutdatedError if they are outdated, and StoreError without a leader."""
        if read_set := actor.open_reads:
            read_set.has_asked_leader = True
            await self.catch_up()
            read_set.verify(self.shared_snapshot())

    async def _require_cluster(self) -> None:
        if failure := self._replica.failure:  # The store can still be read, but it may be behind.
            raise StoreError(self._replica.status().obstacle or f"REPLICATION STOPPED: {failure}")
        await self.begin(with_keys=False)
        if not self._has_begun:
            raise StoreError(NO_CLUSTER)

    async def change(
        self,
        actor: Actor,
        request: Request,
        options: Options = NO_OPTIONS,
        note_progress: ProgressCallback = ignore_progress,
        turn: Turn | None = None,
    ) -> Answer:
        """Apply one atomic change and return the answer; a dry run changes nothing.

        Returns once the change is applied on this node, or later if ``options.wait`` says so. A
        mass deletion is refused unless it is forced. An invalid request results in a refusal, never
        an exception. *note_progress* receives the progress of signing large zones. With a *turn*,
        the change keeps its place in a `Pipeline`.

        Raises OutdatedError if *actor* has open reads that are outdated; see `run_optimistically`.
        """
        deciding = self._decide(actor, request, options, turn=turn)
        answer = await self._complete(actor, deciding, options, note_progress)
        if isinstance(request, Undo) and isinstance(answer, Refused):
            answer = await self._explain_undo(actor, request.revision, answer)
        return self.readable(actor, answer)

    def new_pipeline(self) -> Pipeline:
        """Return a pipeline, for changes that overlap but must be decided in order."""
        return Pipeline(self._leader.batches)

    async def change_as_planned(
        self,
        actor: Actor,
        resources: Collection[Resource],
        plan: Plan,
        options: Options = NO_OPTIONS,
        note_progress: ProgressCallback = ignore_progress,
    ) -> Answer:
        """Like `change`, for edits that depend on the store's contents. *plan* runs after this node
        has caught up, with *resources* locked. Exceptions from *plan* propagate, except StoreError,
        which becomes a temporary refusal.

        If *actor* has open reads, *plan* first runs at once and without a lock. It must then read
        the store only through `ReadSet.watch`.
        """
        deciding = self._decide(actor, plan, options, resources)
        return self.readable(actor, await self._complete(actor, deciding, options, note_progress))

    def readable(self, actor: Actor, answer: Answer) -> Answer:
        """Return the part of *answer* that *actor* may see."""
        if actor.rules is None or isinstance(answer, Unknown):
            return answer
        if actor.interface == "dns" and isinstance(answer, Done) and not answer.consequences:
            return structs.replace(answer, zones=(), notes=())  # An UPDATE's reply has neither.
        if (shown := actor.read_filter(self.now_ms())).may_read_all:
            return answer
        return filter_answer(answer, shown, self._snapshot_if_open(answer.revision))

    def message_filter(self, actor: Actor) -> MessageFilter:
        """Return the filter for messages to *actor*. It is valid until the next ``await``."""
        return MessageFilter(actor.read_filter(self.now_ms()), self._snapshot_if_open())

    def _snapshot_if_open(self, revision: int | None = None) -> LmdbSnapshot | None:
        with suppress(StoreError):
            return self.snapshot_at(revision)
        return None

    async def _decide(
        self,
        actor: Actor,
        source: Request | Plan,
        options: Options,
        resources: Collection[Resource] = (),
        turn: Turn | None = None,
    ) -> Answer | Edits:
        read_set, operation_id = actor.read_set, turn.operation_id if turn else options.operation
        if read_set is not None:
            read_set.has_asked_leader = True
            operation_id, read_set.unused_id = operation_id or read_set.unused_id, None
        await self._require_cluster()
        if not self.is_upgraded():
            return Refused.because(Code.UNAVAILABLE, _NOT_MIGRATED)
        operation_id = operation_id or self.new_id()
        try:
            return await self._decider.decide(actor, source, options, operation_id, resources, turn)
        except OutdatedError:
            if read_set is not None:
                read_set.unused_id = operation_id
            raise

    async def _complete(
        self,
        actor: Actor,
        deciding: Awaitable[Answer | Edits],
        options: Options,
        note_progress: ProgressCallback,
    ) -> Answer:
        """Await the result of a change (*deciding*), then finish without a lock: sign large zones,
        add warnings and details, and wait for other nodes."""
        try:
            answer = await deciding
        except (StoreError, BadSignatureError) as error:
            return not_made(error)
        except InputError as error:
            if any(map(needed_schema_of, error.problems)):
                error.problems = self._name_members(error.problems)
            error.problems = tuple(map(self.message_filter(actor).filter_problem, error.problems))
            raise
        if isinstance(answer, Refused) and any(map(needed_schema_of, answer.problems)):
            return replace(answer, problems=self._name_members(answer.problems))
        if isinstance(answer, Edits):
            return await self.large_signing.change(actor, answer, options, note_progress)
        if not isinstance(answer, Done) or options.is_dry_run:
            return answer
        answer = await self._reports.complete(actor, answer, options)
        if visibility := await self.wait_visible(answer.revision, options.wait):
            return structs.replace(answer, visibility=visibility)
        return answer

    def _name_members(self, problems: tuple[Problem, ...]) -> tuple[Problem, ...]:
        """Return *problems* with the members that each ``NOT YET`` waits for."""
        with suppress(StoreError):
            return name_members(problems, self._schema(), self._replica.status())
        return problems

    async def _explain_undo(self, actor: Actor, revision: int, answer: Refused) -> Refused:
        """Improve the refusal *answer* of an UNDO: if *revision* is already undone, say so."""
        if answer.code in (Code.FORBIDDEN, Code.UNAVAILABLE):
            return answer
        with suppress(StoreError):
            if await self.plan(actor.name, lambda snapshot: is_undone(snapshot, revision)):
                return Refused.because(Code.CONFLICT, f"revision {revision} is undone already.")
        return answer

    def add_serving_wait(self, wait: ServingWait) -> None:
        """Make `wait_visible` also *wait* for data that takes effect after it is stored."""
        self._visibility.serving_waits.append(wait)

    async def wait_visible(self, revision: int, wait: str) -> Visibility | None:
        """Wait for *revision* according to *wait* (see `Options.wait`) and return which members
        serve it. Returns None if *wait* is ``node``."""
        return None if wait == "node" else await self._visibility.wait(revision, wait)

    async def find_hidden(
        self, actor: Actor, request: Request, prepared: Command | Answer | Edits, options: Options
    ) -> Refused | tuple[Consequence, ...]:
        """Return warnings if the new zones in *request* hide records of their parent zones, or hide
        existing domains from clients of the resolver. Return a refusal instead if an automatically
        created zone would hide an existing domain, or if the names of a new route would fail."""
        is_done = isinstance(prepared, Done) and prepared.has_changed  # A dry run.
        if not isinstance(request, Edits) or not (is_done or isinstance(prepared, Command)):
            return ()  # UNDO only restores an earlier state.
        if not options.is_forced and (failing := await self._test_routes(actor, request)):
            return failing
        if isinstance(prepared, Command) and not may_make_zones(prepared):
            return ()
        operations, found = request.operations, list[Consequence]()
        with self.snapshot() as snapshot:
            may_hide = may_hide_records(snapshot, operations)
        if may_hide:
            records = await self.plan(
                actor.name, lambda snapshot: tuple(find_hidden_records(snapshot, operations))
            )
            found += [RecordsHidden(records)] if records else []
        if options.is_forced or not self._settings().is_resolving:
            return tuple(found)
        with self.snapshot() as snapshot:
            new = find_new_zones(snapshot, request.operations, is_name_only=options.is_name_only)
        known = await self._find_known(new.added, is_needed=True)
        if refusal := refuse_hiding(new, known, request.operations):
            return refusal
        if domains := tuple(await self._find_known(new.named, is_needed=False)):
            found.append(NamesHidden(domains))
        return tuple(found)

    def new_id(self) -> bytes:
        """Return a new operation id. Random octets are fetched in batches, because each system call
        releases the GIL and this thread then has to wait to get it back."""
        if not self._random_octets:
            self._random_octets = self._world.rng.randbytes(OPERATION_ID_OCTETS * IDS_AT_ONCE)
        found = new_operation_id(self._replica.progress.own_applied, self._random_octets)
        self._random_octets = self._random_octets[OPERATION_ID_OCTETS:]
        return found

    def new_batch_id(self) -> bytes:
        """Like `new_id`, for any thread. Return b"" until a request has found the cluster formed,
        because an earlier id could count as too old."""
        octets = self._world.rng.randbytes(OPERATION_ID_OCTETS)
        return (
            new_operation_id(self._replica.progress.own_applied, octets) if self._has_begun else b""
        )

    async def plan[Planned](self, name: str, work: Callable[[LmdbReader], Planned]) -> Planned:
        """Run the slow function *work* on a snapshot in another thread and return its result.
        *name* identifies the actor, for fair queuing."""

        def look() -> Planned:
            with self.open_machine().writer.lend(self._world) as snapshot:
                return work(snapshot)

        return await self._large_work.run(name, look)

    def change_context(self) -> ChangeContext:
        """Return the settings, time and keys with which this node prepares changes."""
        return ChangeContext(
            self._settings(),
            self.signing_time(),
            self.keys(),
            self.host,
            self._validation,
            self._world.clock,
            self._world.rng,
            overrides=self._overrides(),
        )

    def find_consequences(
        self, command: Command, done: log.Applied, options: Options
    ) -> tuple[Consequence, ...]:
        """Return the side effects of *command* to report to the user; *done* is its outcome."""
        return self._reports.find_consequences(command, done, options)

    async def _test_routes(self, actor: Actor, edits: Edits) -> Refused | tuple[Message, ...]:
        """Test the new routes in *edits*, unless other settings change, which may be the remedy."""
        written = changed_settings(edits.operations)
        if self._try_routes is None or not written or not written.keys() <= ROUTE_SETTINGS:
            return ()
        trials = await self.plan(actor.name, lambda snapshot: find_trials(snapshot, written))
        return evaluate_trials(await self._try_routes(trials)) if trials else ()
