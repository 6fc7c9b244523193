"""`cluster`: the keys for the connections between nodes."""

from dataclasses import dataclass

from dns_node.config.typed_values import setting, whole


@dataclass(frozen=True, slots=True)
class Cluster:
    """`cluster`: the connections between nodes."""

    command_timeout_s: int = setting(
        whole(1, 300, "seconds"),
        "How long a change may take before the answer is `UNKNOWN`, and how long a read waits for "
        "the leader.",
        5,
    )
    log_size_max_mib: int = setting(
        whole(1, 1_048_576, "MiB"),
        "How much of the Raft log is kept for a member that is offline. A member that has missed "
        "more gets a snapshot.",
        256,
    )
    log_age_max_h: int = setting(
        whole(1, 8760, "hours"), "How long the Raft log is kept for a member that is offline.", 24
    )
    snapshot_rate_mib_s: int = setting(
        whole(0, 65_536, "MiB per second"),
        "How fast a node sends snapshots to other members, after compression; 0 means no limit.",
        64,
        is_live=True,
    )
