"""Data classes for the status of a node, its store, its workers and the cluster's members."""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any, Final

from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.service.features import Features, declare
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.zone_totals import count_zones
from dns_node.transfers.backend_state import BackendState
from dns_node.transfers.secondary_state import SecondaryState
lazy from dns_node.cluster.replication.status import MemberRelease, ReplicaStatus

AWAY_S: Final = 60.0
LAG_MAX: Final = 1000
"""Maximum number of unapplied log entries for a member to count as healthy."""


@dataclass(frozen=True, slots=True)
class StoreStatus:
    """A summary of this node's store.  *is_key_saved*: the cluster key was exported, or there is
    none yet.  *history* counts the revisions whose changes are kept."""

    schema: int
    revision: int
    digest: str
    zones: int
    records: int
    is_key_saved: bool
    history: int = 0


@dataclass(frozen=True, slots=True)
class MemberStatus:
    """The state of one member, as known to this node. *lag* counts the committed log entries that
    it has not applied, and *silence_s* is the time since its last message. *release* is the one
    that it runs or, if it is not connected, ran when this node last saw it; None if unknown."""

    node: str
    role: str
    applied_index: int
    lag: int
    silence_s: float
    is_connected: bool
    release: MemberRelease | None = None

    @property
    def version(self) -> str | None:
        """The version of the member's *release*; None if unknown."""
        return None if self.release is None else self.release.version


@dataclass(frozen=True, slots=True)
class WorkerStatus:
    """The status of one worker process. *pid* is None while it is not running; *counters* are
    defined in `dns_node.diagnostics.metrics`."""

    number: int
    pid: int | None
    counters: Mapping[str, int]


@dataclass(frozen=True, slots=True)
class ResourceStatus:
    """The memory that a node's processes use and may use. *limited* says where the machine's limits
    have lowered a default or a setting."""

    memory_octets: int = 0
    memory_limit_octets: int = 0
    limited: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class NodeStatus:
    """The complete status of a node.

    - *alarms* lists the problems, most important first; empty if the node is healthy.
    - *store* is None while the store is closed, and *store_problem* says why.
    - *kept_out* counts rejections at the raft port, by kind.
    - *counters* are the totals of all workers; *pauses* are delays of the node process.
    - *backends* are the backends that this node updates, *copies* counts its secondary zones, and
      *secondaries* the servers that it notifies.
    - *exchanged* counts requests from other servers and update clients, by kind.
    - *refused* counts failed logins and denied requests, by interface.
    - *server_reminder* names zones whose name server no other machine can use.
    - *refused_clients* names the local networks whose clients are being refused.
    - *page_problem* says why the web page could not be built.
    """

    node: str
    version: str
    replica: ReplicaStatus
    uptime_s: int
    alarms: tuple[str, ...] = ()
    store: StoreStatus | None = None
    store_problem: str = ""
    kept_out: Mapping[str, int] = field(default_factory=dict)
    data_path: str = ""
    pauses: Mapping[str, int] = field(default_factory=dict)
    counters: Mapping[str, int] = field(default_factory=dict)
    workers: tuple[WorkerStatus, ...] = ()
    backends: tuple[BackendState, ...] = ()
    copies: str = ""
    secondaries: tuple[SecondaryState, ...] = ()
    exchanged: Mapping[str, int] = field(default_factory=dict)
    refused: Mapping[str, int] = field(default_factory=dict)
    server_reminder: str = ""
    refused_clients: str = ""
    page_problem: str = ""
    resources: ResourceStatus = field(default_factory=ResourceStatus)

    @property
    def role(self) -> str:
        """This node's Raft role. A leader that has lost its majority counts as a follower."""
        # pysyncobj takes half a minute to notice that a leader has lost its followers.
        is_alone = self.replica.role == "leader" and self.replica.leader is None
        return "follower" if is_alone else self.replica.role

    @property
    def members(self) -> tuple[MemberStatus, ...]:
        """The members of the cluster."""
        return find_members(self.replica)


@dataclass(frozen=True, slots=True)
class Reported:
    """Marks a method as the source of *field* in the status class *record*; see `reports`."""

    record: type
    field: str


def reports[Function: Callable[..., Any]](
    record: type, field: str
) -> Callable[[Function], Function]:
    """Decorate a feature's method that supplies the value of *field* in the status class *record*,
    such as `NodeStatus`. The method takes no parameters."""
    return declare(Reported(record, field))


class ReportedFields:
    """Collects the field values that *features* supply for the status class *record*."""

    def __init__(self, features: Features, record: type):
        self._features, self._record = features, record

    @cached_property
    def _sources(self) -> dict[str, Callable[[], Any]]:
        found = self._features.find(Reported)
        return {each.field: source for each, source in found if each.record is self._record}

    def read(self) -> dict[str, Any]:
        """Return the current value of each field that a feature supplies, by field name."""
        return {name: source() for name, source in self._sources.items()}


def find_members(replica: ReplicaStatus) -> tuple[MemberStatus, ...]:
    """Return the status of each member, as known to *replica*."""
    return tuple(
        MemberStatus(
            member.node,
            member.role,
            member.applied_index,
            max(0, replica.cluster_index - member.applied_index),
            max(0.0, member.silence_s),
            member.is_connected,
            member.release,
        )
        for member in replica.members
    )


def is_behind(replica: ReplicaStatus, start_index: int) -> bool:
    """Return whether *replica* lags more than ongoing writes can explain.

    *start_index* is the cluster's last log index when this node started. Until the replica has
    applied that entry, any lag counts; afterwards, only a lag of more than `LAG_MAX` entries does.
    """
    return replica.lag > (0 if replica.applied_index < start_index else LAG_MAX)


def describe_lag(lag: int) -> str:
    """Return the alarm text for a node that has yet to apply *lag* committed log entries."""
    return AlarmText.labelled(
        "CATCHING UP",
        f"this node is behind the cluster (lag {lag}), so its answers may be out of date. If the "
        "lag does not fall, check its log, its disk and the network to the leader.",
    )


def describe_delay(delay_s: float) -> str:
    """Return the alarm text for a node whose round trip to the leader takes *delay_s*."""
    return AlarmText.labelled(
        "CATCHING UP",
        f"data from the leader takes about {delay_s:.0f} s to arrive, so this node's answers may "
        "be out of date. If that does not end after a large change, check the network.",
    )


def describe_copying(progress: str) -> str:
    """Return the status message for a node that copies the store; *progress* describes its snapshot
    transfer, and is '' if none is running."""
    text = "Copying the records of the cluster"
    return f"{text}: {progress}." if progress else f"{text}."


def find_outdated(members: Iterable[MemberStatus]) -> list[str]:
    """Return the members whose workers may serve records that were replaced minutes ago: they are
    silent or far behind."""
    return [each.node for each in members if each.silence_s > AWAY_S or each.lag > LAG_MAX]


def describe_store(snapshot: LmdbSnapshot) -> StoreStatus:
    """Return a summary of the store's contents in *snapshot*."""
    totals, keyring, meta = count_zones(snapshot), snapshot.keyring(), snapshot.meta()
    return StoreStatus(
        meta.schema,
        snapshot.revision(),
        meta.digest.hex(),
        totals.zones,
        totals.records,
        keyring is None or keyring.is_exported,
        meta.revision + 1 - max(meta.history_horizon, 1),
    )
