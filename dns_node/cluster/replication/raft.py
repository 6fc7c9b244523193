"""The Raft core: a typed wrapper of pysyncobj 0.3.17.  No other module imports pysyncobj.

Only its log is used.  The replicated method does nothing, and the store thread reads committed
entries from the journal, so an exception, a repeat or a skip in the core's own apply can't affect
the store.

The installed files are not modified, but this module depends on the following internals.  That is
why the version is pinned, and checked on import.

Private attributes of `SyncObj` (``_SyncObj__NAME``):

* read: ``raftCommitIndex``, ``raftCurrentTerm``, ``raftLastApplied``, ``raftLog``, ``raftState``;
* read and written: ``raftElectionDeadline``, ``raftLeader``;
* replaced with the classes of `core_tables`: ``otherNodes``, ``raftMatchIndex``, ``raftNextIndex``.

Private methods of `SyncObj`:

* overridden: ``setCurrentTerm``;
* overridden and called: ``sendAppendEntries``;
* called: ``doChangeCluster``, ``setState``.

Methods of `Transport` that are meant for its subclasses: ``_onMessageReceived``,
``_onNodeConnected``, ``_onNodeDisconnected``, ``_onReadonlyNodeConnected``,
``_onReadonlyNodeDisconnected``.

Module globals, for the whole process:

* `pysyncobj.syncobj`: ``_RAFT_STATE`` is read; ``PIPE_NOTIFIER_ENABLED``, ``createJournal``,
  ``createPoller``, ``monotonicTime`` and ``random`` are replaced.
* `pysyncobj.pickle`: ``dump``, ``dumps``, ``load`` and ``loads`` are replaced.

Other modules depend on its undocumented formats: `raft_messages` on the messages,
`operations.codec` on the log entries, and `journal` on the methods of a journal.  `_deserialize`
returns the layout of a dump.
"""

import _socket
import logging
import math
import socket
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pysyncobj.pickle as core_pickle
import pysyncobj.syncobj as core_module
import pysyncobj.version
from pysyncobj import FAIL_REASON, SyncObj, SyncObjConf, replicated
from pysyncobj.node import Node as CoreNode
from pysyncobj.transport import Transport

from dns_node.cluster.operations.codec import Codec, parse_membership
from dns_node.cluster.replication.core_tables import Indexes, Voters
from dns_node.cluster.replication.guard import RaftState
from dns_node.cluster.replication.journal import Journal
from dns_node.cluster.replication.raft_messages import (
    Ack,
    AppendEntries,
    RaftMessage,
    TimeoutNow,
    from_core,
    to_core,
)
from dns_node.store.private_files import write_file

# Importing pysyncobj replaces this function with one that works only on Windows.
socket.inet_ntop = _socket.inet_ntop

VERSION = "0.3.17"
HEARTBEAT_S = 0.09
"""A tick sends a heartbeat unless the followers have had a message within this time."""
ELECTION_MIN_S, ELECTION_MAX_S = 1.0, 2.0
IDLE_HEARTBEAT_S = 0.5
IDLE_ELECTION_MIN_S = 1.25
"""Minimum election timeout while the cluster is idle. It tolerates a heartbeat that is 0.75 s
late."""
FALLBACK_S = 3.0
SLACK_ROUND_TRIPS, SLACK_S_MAX = 4, 4.0
"""The timeouts above grow by this many round trips, up to a limit, because TCP needs a few of them
to repair a loss."""
APPEND_OCTETS_MAX = 1 << 20
TERMS_SINCE_S = 1_767_225_600
"""Terms count the seconds since the beginning of 2026 (Unix time)."""
TERM_BY_TIME_MAX = 1 << 31
"""Upper limit for a term derived from the time, so that a clock far ahead can't produce a term that
other nodes reject."""
_AT_ONCE = 0.0
"""The election deadline with which the core stands for election in its next tick. The core sets it
itself for a leadership transfer."""
_LEADER = core_module._RAFT_STATE.LEADER

assert pysyncobj.version.VERSION == VERSION, (
    f"pysyncobj is {pysyncobj.version.VERSION}; this release of dns-node requires {VERSION}"
)


class Node(str, CoreNode):
    """A pysyncobj node that is also a `str`. The core compares and hashes nodes dozens of times per
    change, and `str` does both in C."""

    __init__ = object.__init__
    id: Any = property(str.__str__)


_codec = Codec(Node)
core_pickle.dumps, core_pickle.loads = _codec.dumps, _codec.loads
core_pickle.dump, core_pickle.load = _codec.dump, _codec.load


class _CoreRandom:
    """Stands in for the module `random` in pysyncobj, so that each Raft core in this process uses
    its own source of random numbers."""

    def __init__(self) -> None:
        self.random: Callable[[], float] = lambda: 0.5


def _no_clock() -> float:
    raise AssertionError("pysyncobj reads the time outside `_Entered`")


_rng = _CoreRandom()
core_module.random = _rng
core_module.monotonicTime = _no_clock
core_module.createPoller = lambda kind: _NoPoller()
core_module.createJournal = lambda journal: journal
# The pipe would wake a poller that only the core's own transport uses.
core_module.PIPE_NOTIFIER_ENABLED = False


class _Entered:
    """A reentrant context manager that makes pysyncobj use one node's clock and random numbers."""

    def __init__(self, seconds: Callable[[], float], rng: Callable[[], float]):
        self._own = seconds, rng
        self._before: list[tuple[Callable[[], float], Callable[[], float]]] = []

    def __enter__(self) -> None:
        self._before.append((core_module.monotonicTime, _rng.random))
        core_module.monotonicTime, _rng.random = self._own

    def __exit__(self, *_: object) -> None:
        core_module.monotonicTime, _rng.random = self._before.pop()


class _NoPoller:
    """A no-op replacement for pysyncobj's socket poller, which would make a system call in each
    tick although it has no sockets here."""

    def poll(self, timeout_s: float) -> None:
        """Do nothing: there are no sockets to poll."""


class _CoreLog(logging.Handler):
    """A log handler that keeps pysyncobj's last message. pysyncobj logs exceptions instead of
    raising them, so that message explains a failure."""

    last = ""

    def emit(self, record: logging.LogRecord) -> None:
        _CoreLog.last = record.getMessage()


logging.getLogger("pysyncobj").addHandler(_CoreLog())
logging.getLogger("pysyncobj").propagate = False


def next_election_term(term: int, now_ms: int) -> int:
    """Return the term for an election after *term*, at the time *now_ms* (Unix time).

    The term is derived from the time (rule M5 in `memory`). If it were simply incremented, a voter
    whose disk had rolled back could help to elect two leaders in the same term, and their entries
    would be indistinguishable.
    """
    return max(term + 1, min(now_ms // 1000 - TERMS_SINCE_S, TERM_BY_TIME_MAX))


class _RaftCore(SyncObj):
    now_ms: Callable[[], int] = staticmethod(lambda: 0)
    told_index = told_commit_index = 0
    """The last log index and the commit index at the time of this leader's last AppendEntries."""
    is_append_due = False

    def _SyncObj__sendAppendEntries(self) -> None:  # noqa: N802
        # A heartbeat waits for the end of the tick, so that one message has the new entries too.
        self.is_append_due = True

    def send_append(self) -> None:
        """Send all followers the entries that they lack, and the commit index."""
        self.is_append_due = False
        self.told_index = self._SyncObj__raftLog.last_index
        self.told_commit_index = self._SyncObj__raftCommitIndex
        super()._SyncObj__sendAppendEntries()

    def _SyncObj__setCurrentTerm(self, term: int, voted_for: str | None) -> None:  # noqa: N802
        if voted_for == self.selfNode.id:  # This node stands for election.
            term = next_election_term(term - 1, self.now_ms())
        super()._SyncObj__setCurrentTerm(term, voted_for)

    @replicated
    def cmd(self, payload: bytes) -> None:
        """The only replicated method.  It does nothing: the store thread reads the payload."""


class _Port(Transport):
    """The pysyncobj `Transport` through which the Raft core sends and receives messages."""

    def __init__(self, on_send: Callable[[str, RaftMessage], bool]):
        super().__init__(None, None, [])
        self._on_send = on_send

    def send(self, node: Node, message: dict[str, Any]) -> bool:
        typed = from_core(message)
        return typed is not None and self._on_send(node.id, typed)

    def addNode(self, node: Node) -> None:  # noqa: N802
        """Do nothing: connections follow the member table."""

    def dropNode(self, node: Node) -> None:  # noqa: N802
        """Do nothing: connections follow the member table."""


class RaftCore:
    """Wraps pysyncobj for the node *node* on *journal*. With *is_voter* false, it only follows
    (learner, edge).

    All methods run in the reactor and may call *on_send*. A non-voter never stands for election,
    because no connections are reported to its core. It does answer a candidate that regards it as a
    voter, since the candidate's log may be newer (Raft section 6).
    """

    def __init__(
        self,
        node: str,
        is_voter: bool,
        journal: Journal,
        directory: Path,
        on_send: Callable[[str, RaftMessage], bool],
        seconds: Callable[[], float],
        rng: Callable[[], float],
        now_ms: Callable[[], int] = lambda: 0,
    ):
        self.node, self.is_voter = node, is_voter
        self._may_campaign = True
        self._slack_s = 0.0
        self._journal, self._seconds, self._rng = journal, seconds, rng
        self._entered = _Entered(seconds, rng)
        self._up: dict[str, bool] = {}  # connected node -> may follow without a vote
        self._reported: set[str] = set()
        self._reported_readonly: set[str] = set()
        self._promoting: set[str] = set()
        self._told: object = None  # the inputs of the last `_report`
        self.has_work = True
        """Whether the next tick has something to do."""
        self._port = _Port(on_send)
        self._manifest = directory / "raft.manifest"
        self._load_error: BaseException | None = None
        # The core reads its manifest in the first tick and then starts at the journal's base; a log
        # that still has its first entry is replayed from there instead.  The file is empty, so that
        # it fits on a full disk.
        self._manifest.unlink(missing_ok=True)
        if journal.first_index > 1:
            write_file(self._manifest, b"")
        others = [Node(voter) for voter in sorted(journal.voters()) if voter != node]
        with self._entered:
            self._core = _RaftCore(
                Node(node),
                others,
                self._conf(),
                nodeClass=Node,
                transport=self._port,
            )
            assert self._core._SyncObj__raftLog is journal, "pysyncobj does not use our journal"
            core = self._core
            core.now_ms = now_ms
            core._SyncObj__raftNextIndex = Indexes(
                core._SyncObj__raftNextIndex, lambda: journal.last_index + 1
            )
            core._SyncObj__raftMatchIndex = Indexes(core._SyncObj__raftMatchIndex, lambda: 0)
            self._core.doTick()
            if self._load_error is not None:
                raise self._load_error  # The core only logs it.
            while self._core.raftLastApplied < self._core.raftCommitIndex:
                before = self._core.raftLastApplied
                self._core.doTick()
                assert self._core.raftLastApplied > before, f"replay stops: {_CoreLog.last}"
            self._others = core._SyncObj__otherNodes = Voters(core._SyncObj__otherNodes)
            self._sync_voters()
        if is_voter and not self._others:
            # There is no other voter to wait for.
            self._core._SyncObj__raftElectionDeadline = _AT_ONCE
        if journal.violation:
            raise RuntimeError(f"the raft core did not start: {_CoreLog.last} {journal.violation}")
        write_file(self._manifest, b"")

    def _conf(self) -> SyncObjConf:
        return SyncObjConf(
            autoTick=False,
            appendEntriesUseBatch=True,  # `tick` and `broadcast_append` decide when to send.
            appendEntriesPeriod=HEARTBEAT_S,
            raftMinTimeout=ELECTION_MIN_S,
            raftMaxTimeout=ELECTION_MAX_S,
            leaderFallbackTimeout=FALLBACK_S,
            connectionTimeout=6,
            commandsWaitLeader=False,
            commandsQueueSize=1024,
            appendEntriesBatchSizeBytes=APPEND_OCTETS_MAX,
            logCompactionMinEntries=10**9,
            logCompactionMinTime=10**9,
            fullDumpFile=str(self._manifest),
            serializer=self._serialize,
            deserializer=self._deserialize,
            dynamicMembershipChange=True,
            journalFile=self._journal,
        )

    def _serialize(self, name: str, data: Any) -> None:
        raise AssertionError("the log is shortened by the checkpoint, not by the core")

    def _deserialize(self, name: str) -> tuple[Any, ...]:
        """Stand in for pysyncobj's loading of a dump: return the journal's first two entries and
        its voters, so that the core keeps the existing log."""
        try:
            base = self._journal[0:2]
            return base[1], base[0], [Node(voter) for voter in sorted(self._journal.voters())]
        except BaseException as error:
            self._load_error = error
            raise

    def facts(self) -> RaftState:
        """Return the current Raft state: term, commit and applied indexes, role and voters."""
        core, voters = self._core, self._others.ids
        return RaftState(
            self._seconds(),
            core._SyncObj__raftCurrentTerm,
            core._SyncObj__raftCommitIndex,
            core._SyncObj__raftLastApplied,
            core._SyncObj__raftState == _LEADER,
            self.is_voter,
            voters,
            voters | self._reported_readonly if self._reported_readonly else voters,
        )

    @property
    def term(self) -> int:
        """The current term."""
        return self._core._SyncObj__raftCurrentTerm

    @property
    def commit_index(self) -> int:
        """The last entry that is known to be committed."""
        return self._core._SyncObj__raftCommitIndex

    @property
    def is_leader(self) -> bool:
        """Whether the core believes that it leads."""
        return self._core._SyncObj__raftState == _LEADER

    @property
    def election_s(self) -> float:
        """The election deadline: the time at which this follower starts an election unless it hears
        from the leader."""
        return float(self._core._SyncObj__raftElectionDeadline)

    def leader(self) -> str | None:
        """Return the current leader according to the core."""
        leader = self._core._SyncObj__raftLeader
        return None if leader is None else leader.id

    def match_index(self, node: str) -> int:
        """Return the index up to which the log of *node* is known to match (0: unknown)."""
        return int(self._core._SyncObj__raftMatchIndex.get(Node(node), 0))

    def confirmed_index(self, node: str) -> int:
        """Return the last committed entry that the voter *node* has confirmed to this leader on its
        present connection."""
        return min(self.commit_index, self.match_index(node))

    def wake(self) -> None:
        """Let the next tick run, because a timer of the core may be due."""
        self.has_work = True

    def tick(self) -> None:
        """If the core `has_work`, run its elections, commit and queued commands. A leader then
        tells its followers what is new, or sends a heartbeat."""
        if not self.has_work:
            return
        core = self._core
        with self._entered:
            self._tick_core()
            if core._SyncObj__raftState == _LEADER and (
                core.is_append_due
                or core.told_index < self._journal.last_index
                or core.told_commit_index < core._SyncObj__raftCommitIndex
            ):
                core.send_append()
            self._sync_voters()
        self.has_work = self._is_behind()
        self._report()

    def _tick_core(self) -> None:
        """Tick the core, but keep it from standing for election merely because of a timeout."""
        core = self._core
        if core._SyncObj__raftElectionDeadline == _AT_ONCE and self.is_leader:
            self._restart_election_timer()  # Late votes have elected it during its next pre-vote.
        deadline_s = core._SyncObj__raftElectionDeadline
        if deadline_s == _AT_ONCE or not self._others:
            core.doTick()
            return
        core._SyncObj__raftElectionDeadline = math.inf
        try:
            core.doTick()
        finally:
            core._SyncObj__raftElectionDeadline = deadline_s

    def take_election_timeout(self) -> bool:
        """Return whether this node could stand for election and its timeout has passed. If so,
        restart the timer. The election begins only with `campaign`."""
        if self.is_leader or not self._reported or not _AT_ONCE < self.election_s < self._seconds():
            return False
        self._restart_election_timer()
        return True

    def postpone_election(self, delay_s: float) -> None:
        """Let the election timeout end no sooner than in *delay_s*."""
        if self.election_s == _AT_ONCE:
            # Otherwise two winners of a pre-vote could give way to each other forever.
            self._restart_election_timer()
        self._core._SyncObj__raftElectionDeadline = max(self.election_s, self._seconds() + delay_s)

    def campaign(self) -> None:
        """Stand for election in the next tick."""
        self._core._SyncObj__raftElectionDeadline = _AT_ONCE
        self.has_work = True

    def _is_behind(self) -> bool:
        """Return whether the next tick will apply entries. A sole voter also commits them in that
        tick."""
        core = self._core
        known = core._SyncObj__raftCommitIndex if self._others else self._journal.last_index
        return known > core._SyncObj__raftLastApplied

    def deliver(self, node: str, message: RaftMessage, is_rollback: bool = False) -> None:
        """Pass a Raft message from *node* to pysyncobj, once `Guard` has validated it."""
        is_new = self._core._SyncObj__raftLeader != node or isinstance(message, TimeoutNow)
        if self._reported_readonly and isinstance(message, AppendEntries):
            self._withdraw_readonly(message, is_rollback)
        self._journal.is_whole = is_rollback
        try:
            with self._entered:
                self._port._onMessageReceived(Node(node), to_core(message))
                self._sync_voters()
        finally:
            self._journal.is_whole = False
        if isinstance(message, Ack) and not message.reset:
            is_new = message.next_index > self.commit_index + 1  # else it is committed already
        self.has_work = self.has_work or is_new or self._is_behind()
        self._report()

    def set_voter(self, is_voter: bool) -> None:
        """Note whether this node is a voter in the current membership."""
        self.is_voter = is_voter
        self._report()

    def allow_campaigning(self, may_campaign: bool) -> None:
        """Set whether this node may stand for election. It may not while its log lacks an entry
        that is known to be committed (rule M2 in the module `memory`)."""
        if may_campaign != self._may_campaign:
            self._may_campaign = may_campaign
            self._report()

    def set_timeouts(self, slack_s: float, *, is_resting: bool) -> None:
        """Select the election timeout for an idle cluster, where heartbeats come only every
        `IDLE_HEARTBEAT_S`, or for an active one. All timeouts are *slack_s* longer."""
        conf, self._slack_s = self._core.conf, slack_s
        conf.raftMinTimeout = (IDLE_ELECTION_MIN_S if is_resting else ELECTION_MIN_S) + slack_s
        conf.raftMaxTimeout = ELECTION_MAX_S + slack_s
        conf.leaderFallbackTimeout = FALLBACK_S + slack_s

    def submit(self, payload: bytes) -> None:
        """Queue *payload* as a log entry, which the next tick appends if this node still leads."""
        self.has_work = True
        self._core.cmd(payload)  # The store thread answers, by operation id.

    def change_voter(self, node: str, is_added: bool, on_end: Callable[[str], None]) -> None:
        """Queue the addition or removal of a voter.  ``on_end("")`` is called when it is committed.
        Otherwise *on_end* gets the reason why it was not made, or was lost with the leadership."""

        def on_result(_result: object, reason: int) -> None:
            self._promoting.discard(node)
            on_end("" if reason == FAIL_REASON.SUCCESS else _reason_text(reason))

        self.has_work = True
        if is_added:
            self._promoting.add(node)
            self._report()
            self._core.addNodeToCluster(Node(node), callback=on_result)
        else:
            self._core.removeNodeFromCluster(Node(node), callback=on_result)

    def find_lags(self) -> dict[str, int]:
        """Return for each connected voter how many entries it has not confirmed to this leader."""
        voters = self._reported if self.is_leader else ()
        return {node: self._journal.last_index - self.match_index(node) for node in voters}

    def transfer(self, node: str) -> bool:
        """Ask *node* to take over as leader, provided that it has acknowledged the whole log.
        Return whether the request was sent."""
        results: list[int] = []
        with self._entered:
            self._core.transferLeadership(Node(node), lambda _, reason: results.append(reason))
        if results != [FAIL_REASON.SUCCESS]:
            return False
        # A leader's election timer expired long ago. Without a restart, this node would campaign
        # against the transfer target as soon as it saw the new term.
        self._restart_election_timer()
        return True

    def step_down(self) -> None:
        """Become a follower in the same term, as a leader does that has lost its majority."""
        self._core._SyncObj__setState(core_module._RAFT_STATE.FOLLOWER)
        self._core._SyncObj__raftLeader = None
        self._restart_election_timer()
        self._report()

    def _restart_election_timer(self) -> None:
        timeout_s = ELECTION_MIN_S + self._rng() * (ELECTION_MAX_S - ELECTION_MIN_S)
        self._core._SyncObj__raftElectionDeadline = self._seconds() + timeout_s + self._slack_s

    def set_up(self, node: str, is_readonly: bool) -> None:
        """Note that *node* is connected; *is_readonly* means that it may follow as a non-voter.
        If this node leads, its next tick sends a heartbeat."""
        self._up[node] = is_readonly
        self._core.is_append_due = self.has_work = True
        self._report()

    def set_down(self, node: str) -> None:
        """Record that *node* is no longer connected. Its acknowledgements stop counting, because
        its disk may roll back before it reconnects (rule M4 in the module `memory`)."""
        self._up.pop(node, None)
        self._core._SyncObj__raftMatchIndex.pop(Node(node), None)
        self._report()

    def destroy(self) -> None:
        """End the core; the journal stays open."""
        self._core.destroy()

    def _sync_voters(self) -> None:
        """Set the core's voters to those in the whole log (Raft section 6).

        The core also changes them when it applies an entry.  After a restart, or on a slow
        follower, that would undo a later change for the same node that the log already contains.
        """
        wanted, known = self._journal.voters() - {self.node}, self._others.ids
        if wanted == known:
            return
        for node in sorted(wanted - known):
            self._core._SyncObj__doChangeCluster(("add", node))
        for node in sorted(known - wanted):
            self._core._SyncObj__doChangeCluster(("rem", node))

    def _report(self) -> None:
        """Report the connected nodes to the core, but only while they form a majority. This keeps a
        node that can't win from campaigning and raising its term."""
        voters = self._others.ids
        may_win = self.is_voter and (self._may_campaign or self.is_leader)
        basis = voters, may_win, self.is_voter, tuple(self._up.items()), frozenset(self._promoting)
        if basis == self._told:
            return
        self._told = basis
        up = set(voters & self._up.keys())
        has_quorum = may_win and (len(up) + 1) * 2 > len(voters) + 1
        readonly = {n for n, is_readonly in self._up.items() if is_readonly} - voters
        readonly -= self._promoting
        if not has_quorum:
            readonly = set()  # The core would stand for election even if it only reached these.
        wanted = up if has_quorum else set()
        if wanted and not self._reported:
            # Its election timer ran out while it was cut off: give an existing leader time to be
            # heard.
            self._restart_election_timer()
        with self._entered:
            for node in self._reported_readonly - readonly:
                if node not in voters:
                    self._port._onReadonlyNodeDisconnected(Node(node))
            for node in self._reported - wanted:
                self._port._onNodeDisconnected(Node(node))
            for node in wanted - self._reported:
                self._port._onNodeConnected(Node(node))
            for node in readonly - self._reported_readonly:
                self._port._onReadonlyNodeConnected(Node(node))
        self._reported, self._reported_readonly = wanted, readonly

    def _withdraw_readonly(self, append: AppendEntries, is_rollback: bool) -> None:
        """Unregister from the core any non-voting follower whose membership is about to be changed
        by the entries in *append*, or by the rollback that they cause."""
        commands = [command for command, _, _ in append.entries]
        if is_rollback:
            commands += self._journal.changes_after(append.previous_index)
        for command in commands:
            change = parse_membership(command)
            if change is not None and change[1] in self._reported_readonly:
                self._port._onReadonlyNodeDisconnected(Node(change[1]))
                self._reported_readonly.discard(change[1])
                self._told = None


def _reason_text(reason: int) -> str:
    names = {value: name for name, value in vars(FAIL_REASON).items() if isinstance(value, int)}
    return names.get(reason, str(reason)).lower().replace("_", " ")
