"""The replica: this node's copy of the log and the store, and its part in the cluster.

It opens the journal and the store, wires up the components, and schedules `steps` and
`housekeeping`. Everything here runs in the reactor. Journal and store each have an executor for
their disk I/O.
"""

from collections.abc import Callable
from contextlib import ExitStack
from math import inf
from pathlib import Path
from typing import Any

from msgspec import structs
from twisted.internet.defer import Deferred
from twisted.logger import Logger

from dns_node.cluster.event import Event
from dns_node.cluster.operations.command import Command, Outcome, ProposalOutcome
from dns_node.cluster.operations.members import LEAVING
from dns_node.cluster.replication.activity import Activity
from dns_node.cluster.replication.applier import AppliedProgress, Applier, StateMachine
from dns_node.cluster.replication.consensus import NOT_LEADING, QUORUM_CONTACT_S, Consensus
from dns_node.cluster.replication.deadline_clock import DeadlineClock
from dns_node.cluster.replication.disk_watch import DiskWatch
from dns_node.cluster.replication.executor import Executor
from dns_node.cluster.replication.housekeeping import Housekeeping, ReplicaSettings
from dns_node.cluster.replication.incoming import Incoming
from dns_node.cluster.replication.journal import Journal
from dns_node.cluster.replication.journal_disk import JournalDamageError
from dns_node.cluster.replication.journal_reconciliation import reconcile_journal
from dns_node.cluster.replication.journal_repair import JOURNAL, repair_journal
from dns_node.cluster.replication.leader_access import LeaderAccess
from dns_node.cluster.replication.leadership import Leadership
from dns_node.cluster.replication.leadership_transfer import LeadershipTransfer
from dns_node.cluster.replication.log_compaction import REACH_S
from dns_node.cluster.replication.member_progress import ProgressTracker, Visible
from dns_node.cluster.replication.memory import LostRevisions, VoterMemory
from dns_node.cluster.replication.pace import Pace
from dns_node.cluster.replication.participants import Participants
from dns_node.cluster.replication.parts import Parts
from dns_node.cluster.replication.peer_faults import PeerFaults
from dns_node.cluster.replication.peer_permissions import IdentifiedPeer, PeerPermissions
from dns_node.cluster.replication.proposer import DEADLINE_S, Proposer, StoreQueries
from dns_node.cluster.replication.raft import IDLE_HEARTBEAT_S, RaftCore
from dns_node.cluster.replication.raft_messages import (
    AppendEntries,
    Envelope,
    RaftMessage,
    compose_raft_frame,
    compress_body,
)
from dns_node.cluster.replication.reachability import Reachability
from dns_node.cluster.replication.reports import Reports
from dns_node.cluster.replication.round_trips import RoundTrips
from dns_node.cluster.replication.slice_window import SliceWindow
from dns_node.cluster.replication.status import ReplicaStatus, describe
from dns_node.cluster.replication.steps import Steps
from dns_node.cluster.replication.storage_health import FIT
from dns_node.cluster.replication.storage_monitor import StorageMonitor
from dns_node.cluster.replication.ticker import PAST_S, Ticker, until_next
from dns_node.diagnostics.errors import DamageError, StoreError
from dns_node.system.world import World

WAITING_S = 0.025
"""The interval of steps while changes wait for their batch."""
RETRY_S_MAX = 30.0

log = Logger()


class Replica:
    """Replicates the store in *data_directory*. *send(node, octets) -> bool* sends a frame over the
    peer links. *rng()* returns a random number below 1, for timeouts.

    The links must call `peer_connected`, `peer_changed`, `peer_disconnected`, `frame_arriving` and
    `frame_received`. The replica calls these callbacks in the reactor:

    - *on_behind(node)*: this node needs a snapshot from *node*, because it is behind or its store
      is damaged. It is repeated about every heartbeat until a snapshot is installed.
    - *on_frame(node, kind, body)*: a frame has arrived that *node* sent with `send`.
    - *on_expel(node, why)*: *node* has violated the protocol and must be disconnected.
    - *exclusion()*: returns why the other members refuse this machine, or ''.
    """

    # These exist once the replica `is_open`.  After a failure it opens its disks again.
    machine: StateMachine
    journal: Journal
    applier: Applier
    consensus: Consensus
    memory: VoterMemory
    reports: Reports
    leadership: Leadership
    participants: Participants
    monitor: StorageMonitor

    def __init__(
        self,
        world: World,
        node: str,
        data_directory: Path,
        send: Callable[[str, bytes], bool],
        reactor: Any,
        open_machine: Callable[[Path], StateMachine],
        settings: ReplicaSettings | None,
        rng: Callable[[], float],
        new_executor: Callable[[str], Executor],
        *,
        store: StoreQueries,
        on_behind: Callable[[str], None],
        on_frame: Callable[[str, str, bytes], None],
        on_expel: Callable[[str, str], None],
        exclusion: Callable[[], str] = lambda: "",
    ):
        self._world, self.node, self._exclusion = world, node, exclusion
        self._directory = Path(data_directory)
        self._reactor, self._open_machine = reactor, open_machine
        self._settings = settings or ReplicaSettings()
        self._send_octets, self._rng, self._new_executor = send, rng, new_executor
        self._seconds: Callable[[], float] = reactor.seconds
        self.leader_changed: Event[[str | None, int]] = Event()
        """Emitted with the leader (None if unknown) and the term when either changes."""
        self.applied: Event[[int, int]] = Event()
        """Emitted with the store's applied index and revision after entries were applied."""
        self.settings_changed: Event[[]] = Event()
        """Emitted when the cluster's settings or secrets may have changed."""
        self.failure_changed: Event[[str]] = Event()
        """Emitted with the reason when replication has failed, and with '' when it has resumed."""
        self._on_behind, self._on_frame, self._on_expel = on_behind, on_frame, on_expel
        self.followers: list[Ticker] = []
        """Other tickers that `activity` wakes."""
        self.activity = Activity(self._seconds, self.followers)
        self.failure = ""
        self.losses: tuple[LostRevisions, ...] = ()
        """Changes that this node had applied and the cluster has lost; see `set_losses`."""
        self.permissions = PeerPermissions(node)
        self.progress = ProgressTracker(
            node, self._seconds, lambda: world.clock.time_ns() // 1_000_000
        )
        self.storage = self.progress.storage
        self.storage.changed.add_listener(self.activity.wake)
        self.store_unusable: Event[[DamageError]] = Event()
        """Emitted when damage to the store keeps replication from running at all."""
        self.journal_damage: JournalDamageError | None = None
        """Known damage to the journal, which is repaired when it is next opened."""
        self.faults = PeerFaults(reactor)
        self._round_trips, self._deadlines = RoundTrips(self._seconds), DeadlineClock(self._seconds)
        self.proposer = Proposer(
            node,
            self._deadlines.seconds,
            self._forward,
            self._find_outcome,
            self._reach,
            self._wake,
            store,
            SliceWindow(
                self._seconds,
                lambda: self.consensus.round_trip_s,
                lambda: self.progress.own_applied,
                self.progress.voters_applied,
            ),
        )
        self.access = LeaderAccess(
            node,
            reactor,
            self._deadlines.seconds,
            self.proposer,
            lambda: self._parts if self.is_open and not self.failure else None,
            lambda: self.is_forked,
            self.send,
            self._kick,
            rng,
        )
        self._opening: object = None
        self._is_step_due = self._is_handling = self._is_stopped = False
        self._installing: Deferred[None] | None = None
        self._retry_s = 1.0
        self._is_disk_full = False
        self._pace = Pace(reactor, self._tick, self._has_work, self._pause_s_max)
        self.leader_changed.add_listener(lambda leader, term: self._pace.wake())

    # Starting and stopping

    def start(self) -> None:
        """Open the journal and the store, and start replicating. Raises StoreError with a hint."""
        try:
            self._open()
        except OSError as error:  # The store stays readable even with a full disk.
            if not self.is_open:
                raise
            self._fail(error)
        self._pace.ticker.start()

    def stop(self) -> None:
        """Finish pending writes and close everything; pending proposals get an answer."""
        self._is_stopped = True
        self._pace.ticker.stop()
        self.proposer.stop("STOPPING: this node is shutting down.")
        self.access.on_leader()
        self._close()

    @property
    def is_open(self) -> bool:
        """Whether journal and store are open."""
        return self._opening is not None

    def _open(self) -> None:
        opening = object()

        def call_in_reactor(call: Callable[..., None], *arguments: Any) -> None:
            self._reactor.callFromThread(self._take_result, opening, call, arguments)

        with ExitStack() as opened:
            machine = self._open_machine(self._directory)
            opened.callback(machine.close)
            log_disk = self._open_sound_journal(machine, call_in_reactor)
            opened.callback(self.journal.close)
            store_disk = DiskWatch(self._new_executor("store"), machine.flushes)
            self.applier = Applier(
                machine,
                self.journal,
                store_disk,
                call_in_reactor,
                self._applied,
                self._fail,
            )
            opened.pop_all()
        self.machine = machine
        self._assemble(log_disk, store_disk)
        self.forked_from: str | None = None
        """The leader whose history differs from this node's applied entries; None if there is no
        fork."""
        self.progress.own_applied = self.progress.own_durable = self.applier.applied_index
        self.progress.clocks.start_from(machine.changed_at_ms())
        self._opening = opening
        self.participants.read_table()
        if self.journal.voters():
            self._begin()

    def _take_result(
        self, opening: object, call: Callable[..., None], arguments: tuple[Any, ...]
    ) -> None:
        """Make a call on behalf of a disk's thread, unless that disk has been closed since."""
        try:
            if self._opening is opening:
                self._handle(call, *arguments)
        except (DamageError, JournalDamageError) as error:
            self._fail(error)

    def _open_sound_journal(
        self, machine: StateMachine, call_in_reactor: Callable[..., None]
    ) -> DiskWatch:
        """Open `journal`, after a repair if it needs one. Return its executor."""
        if self.journal_damage is None:
            try:
                return self._open_journal(machine, call_in_reactor)
            except JournalDamageError as error:
                self.journal_damage = error
        repair_journal(self._directory, self.node, machine, self.journal_damage, self._world.rng)
        self.journal_damage = None
        return self._open_journal(machine, call_in_reactor)

    def _open_journal(
        self, machine: StateMachine, call_in_reactor: Callable[..., None]
    ) -> DiskWatch:
        with ExitStack() as opened:
            disk = DiskWatch(self._new_executor("journal"), lambda: self.journal.flushes())
            opened.callback(disk.stop)
            path = self._directory / JOURNAL
            self.journal = Journal(
                path, self._world.rng, disk, call_in_reactor, self._step_soon, self._fail
            )
            opened.callback(self.journal.close)
            reconcile_journal(self.journal, machine)
            opened.pop_all()
        return disk

    def _assemble(self, log_disk: DiskWatch, store_disk: DiskWatch) -> None:
        self.consensus = Consensus(
            self.node,
            self._directory,
            self.journal,
            self._send_message,
            self._seconds,
            self._rng,
            self._halt,
            self._needs_snapshot,
            self._on_expel,
            self._forked,
            self.progress.now_ms,
            self._round_trips,
        )
        self.memory = VoterMemory(
            self.node, self.journal.marks, self.journal.getCurrentTerm(), self._seconds()
        )
        self.memory.losses[self.node] = self.losses
        self.leadership = Leadership(self.node)
        self.reports = Reports(
            self.send,
            self.permissions,
            self.progress,
            self.memory,
            self.leadership,
            self._seconds,
        )
        self._parts = Parts(
            machine=self.machine,
            journal=self.journal,
            applier=self.applier,
            consensus=self.consensus,
            memory=self.memory,
            reports=self.reports,
            leadership=self.leadership,
            permissions=self.permissions,
            progress=self.progress,
        )
        self.participants = Participants(self._parts)
        self.monitor = StorageMonitor(
            self._parts,
            log_disk,
            store_disk,
            self.proposer,
            self.access,
            self._deadlines,
            self._seconds,
            self.transfer_leadership,
            self._on_behind,
        )
        self._steps = Steps(
            self._parts,
            self.participants,
            self.proposer,
            self.access,
            self._seconds,
            self.leader_changed.emit,
            self.monitor.may_campaign,
            LeadershipTransfer(self._round_trips.shortest_s),
        )
        self._housekeeping = Housekeeping(self._parts, self._settings)
        self._incoming = Incoming(
            self._parts,
            self.participants,
            self.proposer,
            self.faults,
            self._seconds,
            self._round_trips,
            self._deadlines,
            self.send,
            self._take_other,
            self._on_expel,
            self._forked,
        )

    def _begin(self) -> None:
        """Start the Raft core with the membership recorded in the journal."""
        self.reports.digests.restart(self.machine.digests())
        self.consensus.begin(self.node in self.journal.voters())
        self.participants.begin()
        self._wake()

    def _close(self) -> None:
        if self.is_open:
            self._opening = None
            self.consensus.end()
            self.applier.close()
            self.journal.close()
        installing, self._installing = self._installing, None
        if installing is not None:
            why = self.failure or "this node is stopping"
            installing.errback(StoreError(f"the snapshot was not installed: {why}"))

    def _fail(self, error: Exception) -> None:
        if isinstance(error, JournalDamageError):
            self.journal_damage = error
            self._halt(f"the journal is damaged: {error.what}.")
            return
        if isinstance(error, DamageError):
            self.store_unusable.emit(error)
        self._halt(str(error) or repr(error))

    def _halt(self, why: str) -> None:
        """Stop replicating immediately, and schedule a restart from disk. The node keeps answering
        queries."""
        if self.failure or self._is_stopped:
            return
        self.failure = why
        self._pace.wake()
        if self.is_open:
            self.consensus.end()
        self._reactor.callLater(0, self._halted)

    def _halted(self) -> None:
        self.proposer.stop(f"REPLICATION STOPPED: {self.failure}")
        self.access.on_leader()
        self._close()
        self.permissions.up.clear()
        self.storage.clear()  # No reports arrive now, and `failure` describes this node.
        self.failure_changed.emit(self.failure)
        self._reactor.callLater(self._retry_s, self._restart)
        self._retry_s = min(RETRY_S_MAX, self._retry_s * 2)

    def set_disk_full(self, is_full: bool) -> None:
        """Set whether the disk is full. A failed replica is not restarted while the disk is full,
        and is restarted as soon as there is space again."""
        was_full, self._is_disk_full = self._is_disk_full, is_full
        if was_full and self.failure:
            self._restart()

    def _restart(self) -> None:
        if self._is_stopped or self._is_disk_full or self.is_open:
            return
        self.failure = self.proposer.stopped = self.proposer.paused = ""
        self.proposer.on_leader(None, 0)
        try:
            self._open()
        except Exception as error:
            self._fail(error)
        else:
            self.failure_changed.emit("")

    # The cluster

    def form(self, voters: frozenset[str]) -> None:
        """Start with an empty log in the cluster of *voters*; a node that is not among them follows
        without a vote."""
        assert self.journal.last_index <= 1, "this node has a log already"
        self.journal.set_base_voters(voters)
        self.participants.read_table()
        self._begin()

    @property
    def is_formed(self) -> bool:
        """Whether this node takes part in a cluster."""
        return self.is_open and bool(self.journal.voters())

    @property
    def is_forked(self) -> bool:
        """Whether this node's applied entries differ from its leader's, so that it is waiting for a
        snapshot."""
        return self.is_open and self.forked_from is not None

    @property
    def is_repairing(self) -> bool:
        """Whether this node is fetching a snapshot to replace its damaged store."""
        return self.is_open and self.monitor.source is not None

    def has_sound_peer(self) -> bool:
        """Return whether another voter is connected whose store is known to be sound."""
        return self.is_open and self.monitor.has_sound_peer()

    @property
    def members(self) -> dict[str, tuple[str, str]]:
        """The member table {node: (fingerprint, role)}; empty before the cluster is formed."""
        return self.permissions.members

    def install(
        self, swap: Callable[[], tuple[int, int]], voters: frozenset[str]
    ) -> Deferred[None]:
        """Replace the store with a verified snapshot, and continue from there.  *swap* runs in the
        store's executor, puts the snapshot in place durably, and returns its (applied index, term),
        which must be newer unless this node `is_forked`.  *voters* are the voters at that index
        (`voters_at`).  Fails with StoreError when replication stops meanwhile."""
        applier = self.applier
        done: Deferred[None] = Deferred()
        self._installing = done
        self.consensus.end()
        if self.is_forked:
            self.progress.revisions.clear()
            self.memory.give_up((applier.applied_term, applier.applied_index))

        def installed() -> None:
            # The log of a forked node ends with entries that the cluster does not have.
            continue_log = self.journal.adopt if self.forked_from is None else self.journal.reset
            continue_log(applier.applied_index, applier.applied_term, voters)
            self.forked_from = None
            self.participants.read_table()
            self._begin()
            self.proposer.look_up()
            self.progress.revisions.append((applier.revision, applier.applied_index))
            self.activity.wake()
            self.settings_changed.emit()
            self.applied.emit(applier.applied_index, applier.revision)
            self._installing = None
            done.callback(None)

        # Record the voters first: the node may die before the journal starts again.
        self.journal.announce(
            voters, lambda: applier.install(swap, installed), is_given_up=self.is_forked
        )
        return done

    def voters_at(self, index: int) -> frozenset[str]:
        """Return the voters at entry *index*."""
        return self.journal.voters(index)

    def pin(self, name: str, index: int | None) -> None:
        """Prevent compaction of the log from *index* on, while the snapshot *name* is being sent.
        An *index* of None releases the pin."""
        if index is None:
            self.progress.pins.pop(name, None)
        else:
            self.progress.pins[name] = index

    def set_losses(self, losses: tuple[LostRevisions, ...]) -> None:
        """Announce to all peers the revisions that this node applied but the cluster has lost."""
        self.losses = losses
        if self.is_open:
            self.memory.losses[self.node] = losses

    def change_voter(self, node: str, is_added: bool) -> Deferred[str]:
        """On the leader: add or remove one voter; only one change may be pending. The result is ''
        once the change is committed, otherwise the reason for the failure."""
        ended: Deferred[str] = Deferred()
        if self.is_open:
            self.consensus.change_voter(node, is_added, ended.callback)
            self._wake()
        else:
            ended.callback(NOT_LEADING)
        return ended

    def transfer_leadership(self, node: str | None = None) -> bool:
        """Transfer leadership to *node* (None: the most up-to-date voter); return whether the
        transfer has started."""
        core, unfit = self._core(), self.storage.unfit_nodes()
        if core is None or not self._steps.hand_over.begin(core, node, self._seconds(), unfit):
            return False
        self._wake()
        return True

    def lag(self, node: str) -> int | None:
        """On the leader: return how many entries *node*'s log is behind; None when unknown."""
        core = self._core()
        match_index = core.match_index(node) if core is not None else 0
        return self.journal.last_index - match_index if match_index else None

    @property
    def is_leading(self) -> bool:
        """Whether this node leads and has applied an entry of its own term."""
        core = self._core()
        if core is None or self.failure or not core.is_leader:
            return False
        return self.journal.term_at(self.applier.applied_index) == core.term

    def _core(self) -> RaftCore | None:
        return self.consensus.core if self.is_open else None

    # Changes

    def propose(
        self, command: Command, deadline_s: float = DEADLINE_S, *, is_new: bool = False
    ) -> Deferred[ProposalOutcome]:
        """Propose *command* in this member's name and return a Deferred of its outcome.

        After Unknown, the command may still be applied. *deadline_s* applies to each log entry.
        *is_new* means that the command was never proposed before.
        """
        command = structs.replace(command, node=self.node)
        self._pace.wake()
        return self.proposer.propose(command, deadline_s, is_new=is_new)

    def wait_visible(self, revision: int, mode: str, deadline_s: float) -> Deferred[Visible]:
        """Wait until *revision* is applied on ``all`` live members or on a ``quorum``, depending on
        *mode*, or for at most *deadline_s*. The result lists the members as (visible, not yet
        visible, unreachable)."""
        waiting: Deferred[Visible] = Deferred()
        index = self.progress.find_entry(revision)
        self._pace.note_change()
        self.progress.wait(index, mode, deadline_s, waiting.callback)
        if self.is_open:
            self.reports.ask()
        return waiting

    def _find_outcome(self, operation_id: bytes) -> Outcome | None:
        return self.machine.find_outcome(operation_id) if self.is_open else None

    def _reach(self) -> Reachability:
        voters = self.journal.voters() if self.is_open else frozenset()
        others = sorted(voters - {self.node})
        missing = tuple(node for node in others if not self.progress.is_heard(node, REACH_S))
        return Reachability(self.node, missing, len(voters), self._exclusion())

    def _forward(self, node: str, kind: str, body: bytes) -> bool:
        # Don't forward to a silent leader: it may be partitioned, and the outcome would be unknown.
        is_heard = kind != "forward" or self.progress.is_heard(node, QUORUM_CONTACT_S)
        return is_heard and self.send(node, kind, body)

    # The other members

    def peer_connected(self, peer: IdentifiedPeer) -> None:
        """Note that *peer* has connected."""
        self.permissions.peers[peer.node] = peer
        self._peer_changed(peer.node)

    def peer_changed(self, peer: IdentifiedPeer) -> None:
        """Update the description of a connected *peer*, for example after its role has changed."""
        self.peer_connected(peer)

    def peer_disconnected(self, peer: IdentifiedPeer) -> None:
        """Note that *peer* has disconnected."""
        self.permissions.disconnect(peer.node)
        self._round_trips.forget(peer.node)
        self.storage.note(peer.node, FIT, self._seconds())
        self._peer_changed(peer.node)
        self.proposer.on_disconnected(peer.node)
        self.access.calls.on_disconnected(peer.node)

    def _peer_changed(self, node: str) -> None:
        self.activity.wake()
        if self.is_open:
            self.participants.evaluate(node)
            self._wake()

    # Frames

    def send(self, node: str, kind: str, body: bytes) -> bool:
        """Send a frame of *kind*, which `on_frame` receives on the other node; return False when it
        was dropped."""
        if self._opening is None:
            return False
        core = self.consensus.core
        is_telling = kind == "status" and core is not None and core.is_leader
        # Large log entries are compressed already.
        compressed = None if kind == "raft" else compress_body(body)
        sent_ms, echo_ms = self._round_trips.stamp(node)
        envelope = Envelope(
            core.term if core is not None else 0,
            self.applier.applied_index,
            self.applier.durable_index,
            self.progress.table() if is_telling else None,
            kind,
            compressed or body,
            max(0, self.progress.clocks.read_ms()),
            self.applier.applied_term,
            sent_ms,
            echo_ms,
            compressed is not None,
        )
        return self._send_octets(node, compose_raft_frame(envelope))

    def _send_message(self, node: str, message: RaftMessage) -> bool:
        is_sent = self.send(node, "raft", compose_raft_frame(message))
        return is_sent or not isinstance(message, AppendEntries)

    def _needs_snapshot(self, node: str) -> None:
        self.send(node, "behind", b"")

    def frame_received(self, peer: IdentifiedPeer, octets: bytes) -> None:
        """Handle a frame from a connected peer."""
        if not self.is_open:
            return
        try:
            self._handle(self._take_frame, peer.node, octets)
        except Exception as error:
            self._fault(error)

    def _take_frame(self, node: str, octets: bytes) -> None:
        if self._incoming.take(node, octets):
            self._kick()

    def frame_arriving(self, peer: IdentifiedPeer) -> None:
        """Note that a part of a frame from a connected peer has arrived."""
        if not self.is_open:
            return
        try:
            self._incoming.take_part(peer.node)
        except Exception as error:
            self._fault(error)

    def _take_other(self, node: str, kind: str, body: bytes) -> None:
        if kind == "behind":
            self._on_behind(node)
        elif kind in self.access.receivers:
            self.access.receivers[kind](node, body)
        else:
            self._on_frame(node, kind, body)

    def _forked(self, leader: str) -> None:
        """Record that this node's log has diverged from the leader's, and request a snapshot."""
        if self.forked_from is None:
            what = "this node has applied changes that its leader, node {leader}, does not have"
            log.error(what, leader=leader)
        self.forked_from = leader
        self._on_behind(leader)

    # Steps

    def _wake(self) -> None:
        """Schedule a step, and make the replica busy, because the work may have to wait."""
        self._pace.wake()
        self._step_soon()

    def _kick(self) -> None:
        """Schedule a step, because a change can go on."""
        self._pace.note_change()
        self._step_soon()

    def _handle(self, call: Callable[..., None], *arguments: Any) -> None:
        """Call the handler of an event. If it schedules a step, take that step without a timer."""
        if self._is_handling or self._is_step_due:
            call(*arguments)
            return
        self._is_handling = True
        try:
            call(*arguments)
        finally:
            self._is_handling = False
            if self._is_step_due:
                self._step()

    def _tick(self, now_s: float, is_housekeeping_due: bool) -> None:
        if is_housekeeping_due:
            if self.is_open and not self.failure:
                try:
                    self.monitor.look()
                    self._housekeeping.run(now_s, is_resting=not self._pace.is_busy)
                except StoreError as error:
                    self._fail(error)
            self.proposer.tick()
            self.access.sequencer.tick()
        if self._pace.is_resting:
            self.activity.note_resting()
        else:
            self.activity.note_busy(self._settled_state())
        if (core := self._core()) is None:
            return
        self.consensus.set_timeouts(is_resting=self._pace.is_resting)
        core.wake()
        if self._pace.is_busy or self._is_step_due:
            self._step_soon()  # After a pause, read pending frames before any timeout fires.
        else:
            self._step()

    def _settled_state(self) -> object:
        """Return a value that changes with the leadership and the voters. It is None while this
        node follows no leader, or a member is joining or leaving."""
        if self._core() is None or self.leadership.leader is None or self.forked_from is not None:
            return None
        if not {"learner", LEAVING}.isdisjoint(self.progress.members.values()):
            return None
        terms = self.leadership.term, self.applier.applied_term
        return self._opening, terms, self.permissions.raft_voters

    def _pause_s_max(self, now_s: float) -> float:
        """Return the time until an idle leader's heartbeat, or a follower's election timeout."""
        if (core := self._core()) is None:
            return inf
        if core.is_leader:
            return until_next(now_s, IDLE_HEARTBEAT_S) if self.permissions.up else inf
        return core.election_s - now_s + PAST_S if now_s <= core.election_s else inf

    def _has_work(self) -> bool:
        """Return whether the leader is in doubt, or anything has begun that has not ended."""
        core = self._core()
        if core is None or self.failure or self.leadership.leader is None:
            return True
        if self.proposer.has_pending or self.access.sequencer.has_work or self.progress.has_waits:
            return True
        if self.monitor.has_work or self.applier.has_garbage_backlog:
            return True
        if core.has_work or self.journal.last_index != self.applier.applied_index:
            return True
        if not core.is_leader:
            return core.election_s < self._seconds()
        is_followed = self.consensus.may_propose(QUORUM_CONTACT_S)
        return not is_followed or self.progress.is_any_behind(self.permissions.up)

    def _step_soon(self) -> None:
        if not self._is_step_due and not self._is_stopped:
            self._is_step_due = True
            if not self._is_handling:
                self._reactor.callLater(0, self._step)

    def _step(self) -> None:
        self._is_step_due = False
        if self.is_open and not self.failure:
            try:
                if self._steps.step():
                    self._pace.wake()
                    self._pace.ticker.run_within(WAITING_S)
            except Exception as error:
                self._fault(error)

    def _fault(self, error: Exception) -> None:
        if isinstance(error, StoreError):
            self._fail(error)
            return
        log.failure("the raft core failed")
        self._halt(f"internal error: {error!r}")

    def _applied(self, applied: AppliedProgress) -> None:
        self._pace.note_change()
        self.progress.own_applied = self.permissions.applied_index = applied.index
        self.permissions.applied_term = applied.term
        self.reports.applied(applied.index, applied.digests)
        if applied.concerns_cluster:
            self._pace.wake()
            self.participants.read_table()
        self.reports.report_to_leader()
        if self.reports.is_due and not self.leadership.is_leading:
            self._pace.wake()  # A tick sends the report.
        if self.proposer.waiting or self.access.sequencer.is_waiting:
            self._kick()
        self.progress.note_revision(applied.revision, applied.index)
        self._retry_s = 1.0
        if applied.concerns_cluster:
            self.settings_changed.emit()
        self.applied.emit(applied.index, applied.revision)
        self.proposer.on_outcomes(applied.outcomes)
        self.access.sequencer.on_outcomes(applied.outcomes)
        self.access.calls.on_applied()

    # The status

    def status(self) -> ReplicaStatus:
        """Return the replication status, for the STATUS command and the metrics."""
        if not self.is_open:
            return ReplicaStatus(self.node, "stopped", self.failure, obstacle=self.proposer.stopped)
        return describe(
            self._parts,
            self.failure,
            self.proposer.find_obstacle(),
            self.forked_from,
            self._round_trips,
            self._seconds(),
        )
