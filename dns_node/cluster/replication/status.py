"""The replication status of a node, for the STATUS command and the metrics."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final

from dns_node import __version__
from dns_node.cluster.replication.log_compaction import LIVE_S, REACH_S
from dns_node.cluster.replication.member_progress import ProgressTracker
from dns_node.cluster.replication.parts import Parts
from dns_node.cluster.replication.peer_permissions import PeerPermissions
from dns_node.cluster.replication.round_trips import RoundTrips
from dns_node.cluster.replication.storage_health import Cause
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.store.layout import STORE_SCHEMA

NEAR_ENTRIES: Final = 64
"""Maximum number of committed but unapplied entries for a node to count as caught up."""
DELAY_S_MAX: Final = 3.0
"""Maximum round trip to the leader for a node to count as caught up. Frames that wait in a queue
can't tell it how many entries it lacks."""


@dataclass(frozen=True, slots=True)
class MemberRelease:
    """The release that a member runs: its *version*, and the newest schema that it *reads*."""

    version: str
    reads: int


@dataclass(frozen=True, slots=True)
class MemberProgress:
    """One member: its role, applied index, and the seconds since the leader last heard from it.
    *release* is from its latest connection to this node; None if there was none."""

    node: str
    role: str
    applied_index: int
    silence_s: float
    is_connected: bool
    release: MemberRelease | None = None


@dataclass(frozen=True, slots=True)
class ReplicaStatus:
    """The replication status of one node.

    - *role* is ``leader``, ``follower``, ``learner``, ``edge``, ``waiting`` (no cluster yet) or
      ``stopped`` (*why* gives the reason).
    - *leader* is None unless this node is connected to the leader and a majority is reachable.
    - *reachable* counts the voters that this node or the leader can reach.
    - *obstacle* is a sentence explaining why a change submitted to this node would fail now, or ''.
    - *log_entries* excludes the base of the log.
    - *alarms* maps subjects to problems that need attention.
    - *leader_applied_index* is the leader's last reported applied index; 0 on the leader itself.
    - *leader_delay_s* is the latest round trip to the leader, including queues.
    """

    node: str
    role: str
    why: str = ""
    leader: str | None = None
    obstacle: str = ""
    voters: int = 0
    reachable: int = 0
    term: int = 0
    commit_index: int = 0
    applied_index: int = 0
    durable_applied_index: int = 0
    log_entries: int = 0
    log_octets: int = 0
    checkpoint: int = 0
    revision: int = 0
    members: tuple[MemberProgress, ...] = ()
    alarms: Mapping[str, str] = field(default_factory=dict)
    leader_applied_index: int = 0
    leader_delay_s: float = 0.0

    @property
    def cluster_index(self) -> int:
        """The highest index that this node knows to be committed in the cluster. It can exceed
        *commit_index*, which is capped at the end of the local log."""
        return max(self.commit_index, self.leader_applied_index)

    @property
    def lag(self) -> int:
        """How many committed entries this node has yet to apply."""
        return max(0, self.cluster_index - self.applied_index)

    @property
    def has_majority(self) -> bool:
        """Whether enough voters are connected to make changes."""
        return self.reachable * 2 > self.voters


def describe(
    parts: Parts,
    failure: str,
    obstacle: str,
    forked_from: str | None,
    round_trips: RoundTrips,
    now_s: float,
) -> ReplicaStatus:
    """Return the status of a replica whose journal and store are open. *failure* is the reason why
    it has stopped, and *obstacle* the reason why it accepts no changes; both may be ''."""
    node, journal, applier = parts.leadership.node, parts.journal, parts.applier
    permissions, progress, core = parts.permissions, parts.progress, parts.consensus.core
    role, leader, term, commit_index = "waiting", None, 0, 0
    voters = journal.voters()
    reached: frozenset[str] = frozenset()
    if core is not None:
        facts, leader = core.facts(), core.leader()
        term, commit_index = facts.term, facts.commit_index
        role = "leader" if facts.is_leader else "follower" if core.is_voter else "learner"
        if role == "learner" and progress.members.get(node) == "edge":
            role = "edge"
        counted = voters - parts.memory.rolled_back_nodes()
        reached = find_reached(counted, permissions, progress, leader)
        is_here = facts.is_leader if leader == node else leader == parts.leadership.heard
        if not is_here or len(reached) * 2 <= len(voters):
            leader = None
    is_without = core is not None and core.is_voter and leader is None
    is_short = is_without and parts.memory.is_lost(journal, permissions.up)
    is_leading = parts.consensus.may_propose(REACH_S)
    return ReplicaStatus(
        node,
        "stopped" if failure else role,
        why=failure,
        leader=leader,
        obstacle=obstacle or find_obstacle(progress, leader, commit_index, is_leading),
        voters=len(voters),
        reachable=len(reached),
        term=term,
        commit_index=commit_index,
        applied_index=applier.applied_index,
        durable_applied_index=applier.durable_index,
        log_entries=max(0, journal.last_index - max(journal.first_index + 1, 1)),
        log_octets=journal.octets,
        checkpoint=progress.checkpoint,
        revision=applier.revision,
        members=tuple(
            MemberProgress(
                member.node,
                member.role,
                member.applied_index,
                now_s - member.heard_s,
                member.node == node or member.node in permissions.peers,
                _find_release(member.node, node, permissions),
            )
            for member in progress.all()
        ),
        alarms={
            **({"disk": progress.disk_alarm} if progress.disk_alarm else {}),
            **{f"store of {other}": w for other, w in parts.reports.digests.alarms.items()},
            **parts.memory.find_alarms(),
            **(describe_fork(node, forked_from) if forked_from else {}),
            **(describe_shortage(parts.memory.known[1]) if is_short else {}),
        },
        leader_applied_index=0 if leader == node else progress.applied_by(leader),
        leader_delay_s=0.0 if leader is None else round_trips.latest_s(leader),
    )


def _find_release(member: str, own: str, permissions: PeerPermissions) -> MemberRelease | None:
    if member == own:
        return MemberRelease(__version__, STORE_SCHEMA)
    peer = permissions.last_seen(member)
    return None if peer is None else MemberRelease(peer.version, peer.reads)


def find_reached(
    voters: frozenset[str],
    permissions: PeerPermissions,
    progress: ProgressTracker,
    leader: str | None,
) -> frozenset[str]:
    """Return the subset of *voters* that this node can reach, or that the *leader* can reach if it
    is connected."""
    reached = {node for node in permissions.up if progress.is_heard(node, REACH_S)}
    if leader in permissions.peers:
        reached |= {node for node in voters if progress.is_heard(node, LIVE_S)}
    return voters & (reached | {progress.node})


def find_obstacle(
    progress: ProgressTracker, leader: str | None, commit_index: int, is_leading: bool
) -> str:
    """Return a sentence explaining why a change submitted to this node would not be committed soon,
    or ''. *is_leading* means that this node is the leader and has recently heard from a
    majority."""
    if leader is None:
        return "There is no leader that reaches a majority."
    voters = [node for node, role in progress.members.items() if role == "voter"]
    stalled = [node for node in voters if progress.storage.of(node).cause == Cause.STALLED]
    if stalled and len(stalled) * 2 >= len(voters):
        return f"The disks of too many voters don't finish writes: {', '.join(stalled)}."
    if (storage := progress.storage.of(leader)).is_stuck:
        return f"Node {leader} is the leader, and {storage.phrase}."
    if leader == progress.node:
        # A leader that has lost its majority steps down only after a delay.
        return "" if is_leading else "This node is the leader, but can't reach a majority."
    if not progress.is_heard(leader, REACH_S):
        return f"The leader, node {leader}, is not responding."
    if leader in progress.low_on_disk:
        return f"Node {leader} is the leader, and its disk is nearly full."
    if max(commit_index, progress.applied_by(leader)) - progress.own_applied > NEAR_ENTRIES:
        return "This node has yet to catch up with the cluster."
    return ""


def describe_fork(node: str, leader: str) -> dict[str, str]:
    """Return the alarm for a *node* whose applied changes differ from those of its *leader*."""
    text = (
        f"node {node} has applied changes that the cluster does not have: a disk of another voter "
        f"went back in time. It keeps them in a backup, and then copies the data of node {leader}. "
        "Until then it answers from its own data."
    )
    return {"fork": text}


def describe_shortage(index: int) -> dict[str, str]:
    """Return the alarm that there is no leader because no connected voter has the changes up to
    entry *index*, which were acknowledged."""
    text = AlarmText.labelled(
        "CHANGES ARE MISSING",
        f"no connected voter has all changes that were acknowledged (up to entry {index}), so none "
        "can lead. Start the nodes that are not connected. If they are gone for good, the changes "
        "are lost: see dns-node recover.",
    )
    return {"missing changes": text}
