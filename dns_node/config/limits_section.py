"""The `limits` section: limits on connections, disk space, deletions and zone files."""

from dataclasses import dataclass

from dns_node.config.typed_values import setting, whole


@dataclass(frozen=True, slots=True)
class ResourceLimits:
    """`limits`: resource limits.  Those for connections apply to all workers of a node together."""

    tcp_connections: int = setting(whole(1, 1_000_000), 1000)
    """How many TCP connections a node keeps open. At the limit, a new one replaces the longest idle
    one of the network with the most connections."""
    tcp_connections_per_address: int = setting(whole(1, 1_000_000), 100)
    """How many TCP connections one IPv4 address or IPv6 /64 may have. At the limit, a new one
    replaces the longest idle one."""
    tcp_idle_s: int = setting(whole(1, 3600, "seconds"), 10)
    """A TCP connection without a query for this long is closed."""
    disk_reserve_mib: int = setting(whole(0, 1_048_576, "MiB"), 256)
    """A node with less free disk space accepts no changes and lets another node lead. The reserve
    is at most a tenth of the file system. 0 means none."""
    mass_delete_percent: int = setting(whole(1, 100, "percent"), 50)
    """A change needs confirmation (`force`) if it removes more than this share of a zone (at least
    100 records) or of all zones (at least 3). 100 turns this off."""
    zone_file_records: int = setting(whole(1, 1_000_000_000), 5_000_000)
    """A zone file with more records is refused. Generated and included records count."""
    zone_file_mib: int = setting(whole(1, 1_048_576, "MiB"), 512)
    """A larger zone file is refused. Included files count."""
    zone_file_s: int = setting(whole(1, 86_400, "seconds"), 300)
    """A zone file that takes more processor time to read is refused."""
