"""The `limits` section: limits on connections, disk space, deletions and zone files."""

from dataclasses import dataclass

from dns_node.config.typed_values import setting, whole


@dataclass(frozen=True, slots=True)
class ResourceLimits:
    """`limits`: resource limits.  Those for connections apply to all workers of a node together."""

    tcp_connections: int = setting(
        whole(1, 1_000_000),
        "TCP connections that a node has open at once. At the limit, a new one replaces the one "
        "that has been idle longest in the network with the most connections.",
        1000,
        is_live=True,
    )
    tcp_connections_per_address: int = setting(
        whole(1, 1_000_000),
        "TCP connections from one IPv4 address or IPv6 /64 at once. At the limit, a new one "
        "replaces the one that has been idle longest.",
        100,
        is_live=True,
    )
    tcp_idle_s: int = setting(
        whole(1, 3600, "seconds"), "A TCP connection without a query for this long is closed.", 10,
        is_live=True,
    )  # fmt: skip
    disk_reserve_mib: int = setting(
        whole(0, 1_048_576, "MiB"),
        "A node with less free disk space than this accepts no changes and lets another node lead. "
        "If a tenth of the file system is less than this, the tenth applies. 0: no limit.",
        256,
        is_live=True,
    )
    mass_delete_percent: int = setting(
        whole(1, 100, "percent"),
        "A change needs `force` if it removes at least 100 records and more than this percentage "
        "of a zone, or at least 3 zones and more than this percentage of all zones. 100: `force` "
        "is never needed.",
        50,
        is_live=True,
    )
    zone_file_records: int = setting(
        whole(1, 1_000_000_000),
        "Records in one zone file, including generated and included ones. A larger file is "
        "refused.",
        5_000_000,
        is_live=True,
    )
    zone_file_mib: int = setting(
        whole(1, 1_048_576, "MiB"),
        "Size of one zone file, including the files that it includes. A larger file is refused.",
        512,
        is_live=True,
    )  # fmt: skip
    zone_file_s: int = setting(
        whole(1, 86_400, "seconds"),
        "Processor time for reading one zone file. A file that takes longer is refused.", 300,
        is_live=True,
    )  # fmt: skip
