"""`cluster`: the keys for the connections between nodes."""

from dataclasses import dataclass

from dns_node.config.typed_values import setting, whole


@dataclass(frozen=True, slots=True)
class Cluster:
    """`cluster`: the connections between nodes."""

    command_timeout_s: int = setting(whole(1, 300, "seconds"), 5, needs_restart=True)
    """How long a change may take before the answer is `UNKNOWN`, and how long a read waits for the
    leader."""
    log_size_max_mib: int = setting(whole(1, 1_048_576, "MiB"), 256, needs_restart=True)
    """How much of the Raft log is kept for a member that is offline. A member that has missed more
    gets a snapshot."""
    log_age_max_h: int = setting(whole(1, 8760, "hours"), 24, needs_restart=True)
    """How long the Raft log is kept for a member that is offline."""
    snapshot_rate_mib_s: int = setting(whole(0, 65_536, "MiB per second"), 64)
    """How fast a node sends snapshots to other members, after compression; 0 means no limit."""
