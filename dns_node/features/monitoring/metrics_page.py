"""Renders the metrics of one node in the classic Prometheus text format or in OpenMetrics. Both
formats have the same series."""

import contextlib
import ipaddress
import os
import re
import struct
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Final

from prometheus_client import exposition, openmetrics
from prometheus_client.metrics_core import Metric
from prometheus_client.registry import Collector, CollectorRegistry

from dns_node.config.address import Address
from dns_node.config.nodes import NodeSettings
from dns_node.diagnostics.errors import StoreError
from dns_node.diagnostics.metric_families import by_label, family, histogram, info, single
from dns_node.diagnostics.metrics import (
    COUNTERS,
    LABELLED,
    LATENCY_BOUNDS_US,
    STAGE_BOUNDS_US,
    STAGES,
)
from dns_node.features.pools.metrics import pool_families
from dns_node.features.pools.state import PoolStates
from dns_node.service.node import NodeApi
from dns_node.service.slices import in_slices
from dns_node.service.status import MemberStatus, NodeStatus, StoreStatus
from dns_node.transfers.backend_state import BackendState
from dns_node.transports.stage_times import stage_rows
from dns_node.wire.names import name_text

_TABLES: Final = ("/proc/self/net/udp", "/proc/self/net/udp6")
_SERIES: Final = re.compile(r'(\w+)(?:{(\w+)="(\w+)"})?')
"""Matches a series: a metric name, optionally with one label and its value."""

_DIFFERENCES: Final = ("decoder", "zone_manager")
"""Query processing stages whose message count is not exported. It is the difference of two counters
and can briefly decrease, which Prometheus would interpret as a restart."""


def worker_families(counters: Mapping[str, int]) -> Iterator[Metric]:
    """Yield the metric families for *counters*, the totals of all workers."""
    labelled: dict[tuple[str, str], dict[str, int]] = {}
    for counter in COUNTERS.values():
        if match := _SERIES.fullmatch(counter.metric):
            name, label, value = match.groups()
            if label is None:
                meaning = counter.meaning[0].upper() + counter.meaning[1:]
                yield single(name, meaning, counters[counter.name])
            else:
                labelled.setdefault((name, label), {})[value] = counters[counter.name]
    for (name, label), numbers in labelled.items():
        yield by_label(name, LABELLED[name], label, numbers)
    buckets = [counters[f"latency_{bound_us}us"] for bound_us in LATENCY_BOUNDS_US]
    yield histogram(
        "reply_latency_seconds",
        "Time from the receipt of a query to its reply",
        LATENCY_BOUNDS_US,
        [((), [*buckets, counters["latency_over"]], counters["latency_sum_us"])],
    )
    yield from _stage_families(counters)


def _stage_families(counters: Mapping[str, int]) -> Iterator[Metric]:
    rows = list(zip(STAGES, stage_rows(counters).values(), strict=True))
    for name, documentation, part in (
        ("stage_in_flight", "Messages in a stage now", "in flight"),
        ("stage_waiting", "Messages that wait before a stage", "waiting"),
        ("stage_failed_total", "Messages that failed in a stage", "failed"),
    ):
        yield family(name, documentation, [((stage,), row[part]) for stage, row in rows], ["stage"])
    done = [((stage,), row["done"]) for stage, row in rows if stage not in _DIFFERENCES]
    yield family("stage_done_total", "Messages that went through a stage", done, ["stage"])
    yield histogram(
        "stage_duration_seconds",
        "Time in a stage, where it is measured",
        STAGE_BOUNDS_US,
        [((stage,), *_durations(counters, stage)) for stage in STAGES],
        ["stage"],
    )


def _durations(counters: Mapping[str, int], stage: str) -> tuple[list[int], int]:
    """Return the histogram of the time spent in the query processing *stage*: its bucket counts,
    and the total time in microseconds."""
    bounds = [*(f"{bound_us}us" for bound_us in STAGE_BOUNDS_US), "over"]
    buckets = [counters[f"stage_{stage}_{bound}"] for bound in bounds]
    return buckets, counters[f"stage_{stage}_sum_us"]


@dataclass(frozen=True, slots=True)
class HostReadings:
    """Kernel statistics about a node's sockets and disk.

    *udp_drops* counts the datagrams dropped because of full socket buffers, by listening address.
    The sizes refer to the data directory's file system, and are None if unknown."""

    udp_drops: Mapping[str, int] = field(default_factory=dict)
    disk_size_octets: int | None = None
    disk_free_octets: int | None = None


def parse_udp_drops(table: str) -> Counter[Address]:
    """Return how many datagrams were dropped at each local address in *table*, which has the form
    of /proc/net/udp or udp6.  Sockets with the same address are added up."""
    drops: Counter[Address] = Counter()
    for line in table.splitlines()[1:]:
        columns = line.split()
        host, _, port = columns[1].partition(":")
        drops[Address(_parse_host(host), int(port, 16))] += int(columns[-1])
    return drops


def _parse_host(digits: str) -> str:
    """Return the IP address in *digits*: its 32-bit words in hexadecimal, in host byte order."""
    words = [int(digits[at : at + 8], 16) for at in range(0, len(digits), 8)]
    return str(ipaddress.ip_address(struct.pack(f"={len(words)}I", *words)))


def read_host(node: NodeSettings) -> HostReadings:
    """Read the UDP drop counters and the disk space of *node*, omitting unavailable values."""
    drops: Counter[Address] = Counter()
    for table in _TABLES:
        with contextlib.suppress(OSError):
            drops.update(parse_udp_drops(Path(table).read_text(encoding="ascii")))
    here = {str(address): drops[address] for address in node.query_loc if address in drops}
    try:
        disk = os.statvfs(node.data_dir)
    except OSError:
        return HostReadings(here)
    return HostReadings(here, disk.f_blocks * disk.f_frsize, disk.f_bavail * disk.f_frsize)


@dataclass(frozen=True, slots=True)
class Format:
    """An exposition format: its *content_type*, and the function that serializes metric
    families."""

    content_type: str
    write: Callable[[Collector], bytes]


CLASSIC: Final = Format(exposition.CONTENT_TYPE_PLAIN_0_0_4, exposition.generate_latest)
OPENMETRICS: Final = Format(
    openmetrics.exposition.CONTENT_TYPE_LATEST, openmetrics.exposition.generate_latest
)

ROLES: Final = ("leader", "follower", "learner", "edge", "waiting", "stopped")

ZoneRow = tuple[str, int, int]
"""The name of a zone, the number of its records, and its serial."""


class _Page(Collector):
    """Adapts a list of metric families to the Collector interface of prometheus_client."""

    def __init__(self, families: Iterable[Metric]):
        self._families = families

    def collect(self) -> Iterable[Metric]:
        return self._families


async def list_rows(node: NodeApi) -> list[ZoneRow]:
    """Return the name, record count and serial of each zone; empty while the store is closed."""
    with suppress(StoreError), node.store.snapshot() as snapshot:
        zones = in_slices(snapshot.zones(), node.reactor)
        return [(name_text(apex), header.records, header.serial) async for apex, header in zones]
    return []


def prepare_metrics(
    node: NodeApi, pools: PoolStates, zones: Iterable[ZoneRow] = (), form: Format = OPENMETRICS
) -> Callable[[], bytes]:
    """Capture the current state of *node*, and return a function that renders the metrics page.

    Each of *zones* adds two series. If zones are given, call the function in a thread: 10,000 zones
    take half a second.
    """
    host = read_host(node.launch.node)
    alarms, of_pools = node.alarms.by_subject(), list(pool_families(pools))
    now_ms = node.clock.time_ns() // 1_000_000
    return partial(compose_metrics, node.status(), alarms, now_ms, host, zones, form, of_pools)


def compose_metrics(
    status: NodeStatus,
    alarms: Collection[str],
    now_ms: int,
    host: HostReadings | None = None,
    zones: Iterable[ZoneRow] = (),
    form: Format = OPENMETRICS,
    pools: Iterable[Metric] = (),
) -> bytes:
    """Render the metrics page of a node.

    *alarms* holds the subjects of the active alarms; a mapping by subject also works. Alarm texts
    are not used as labels, because they change during an alarm and each text would start a new
    series.
    """
    registry = CollectorRegistry()
    families = _families(status, alarms, now_ms, host or HostReadings(), list(zones))
    registry.register(_Page([*families, *pools]))
    return form.write(registry)


def _families(
    status: NodeStatus,
    alarms: Collection[str],
    now_ms: int,
    host: HostReadings,
    zones: Collection[ZoneRow],
) -> Iterator[Metric]:
    labels = {"version": status.version, "node": status.node}
    yield info("build", "The release that runs, and the id of the node", labels)
    yield info("data_path", "How queries are answered", {"data_path": status.data_path})
    yield single("uptime_seconds", "Time since the node process started", status.uptime_s)
    yield single("healthy", "Whether STATUS says healthy", not status.alarms)
    yield by_label("alarm", "Active alarms", "subject", dict.fromkeys(alarms, 1))
    yield from _cluster_families(status)
    yield from _member_families(status.members)
    yield single("store_open", "Whether the store is open", status.store is not None)
    if status.store is not None:
        yield from _store_families(status.store)
    yield from _process_families(status)
    yield from _backend_families(status.backends, now_ms)
    yield from worker_families(status.counters)
    asked = "Transfers, updates, notices and bad signatures of other servers and clients"
    yield by_label("exchange_requests_total", asked, "kind", status.exchanged)
    refused = "Requests refused because of a wrong login or a missing right"
    yield by_label("access_refused_total", refused, "door", status.refused)
    yield from _host_families(host)
    if zones:
        records = {name: number for name, number, _ in zones}
        yield by_label("zone_records", "Records of a zone", "zone", records)
        yield by_label("zone_serial", "Serial of a zone", "zone", {name: n for name, _, n in zones})


def _cluster_families(status: NodeStatus) -> Iterator[Metric]:
    replica = status.replica
    roles = {role: role == status.role for role in ROLES}
    yield by_label("role", "1 for the role that the node has now", "role", roles)
    for name, documentation, number in (
        ("has_leader", "Whether the node is connected to the leader", replica.leader is not None),
        ("has_majority", "Whether enough voters are connected to make changes",
         replica.has_majority),
        ("voters", "Voters of the cluster", replica.voters),
        ("voters_reachable", "Voters that the node or the leader can reach", replica.reachable),
        ("raft_term", "Current Raft term", replica.term),
        ("raft_commit_index", "Last log entry known to be committed", replica.commit_index),
        ("raft_applied_index", "Last log entry applied to the store", replica.applied_index),
        ("raft_durable_index", "Last log entry whose effect is on disk",
         replica.durable_applied_index),
        ("raft_log_entries", "Entries in the Raft log", replica.log_entries),
        ("raft_log_size_bytes", "Size of the Raft log", replica.log_octets),
    ):  # fmt: skip
        yield single(name, documentation, number)
    kept_out = "Times that traffic on the raft port was rejected"
    yield by_label("raft_port_rejected_total", kept_out, "reason", status.kept_out)


def _member_families(members: Collection[MemberStatus]) -> Iterator[Metric]:
    roles = [((member.node, member.role), 1.0) for member in members]
    yield family("member_role", "1 for each member and its role", roles, ["member", "role"])
    lags = {member.node: member.lag for member in members}
    yield by_label("member_lag_entries", "Committed entries not yet applied", "member", lags)
    silences = {member.node: member.silence_s for member in members}
    yield by_label("member_silence_seconds", "Time since the last message", "member", silences)
    connected = {member.node: member.is_connected for member in members}
    yield by_label(
        "member_connected", "Whether this node is connected to a member", "member", connected
    )
    versions = [((member.node, member.version or "unknown"), 1.0) for member in members]
    about = "1 for each member and its version, as last seen if it is not connected"
    yield family("member_version", about, versions, ["member", "version"])


def _store_families(store: StoreStatus) -> Iterator[Metric]:
    for name, documentation, number in (
        ("store_schema", "Version of the storage format", store.schema),
        ("store_revision", "Number of the last change", store.revision),
        ("store_history_revisions", "Changes that HISTORY and UNDO still know", store.history),
        ("zones", "Zones served", store.zones),
        ("records", "Records in all zones", store.records),
        ("cluster_key_exported", "Whether the cluster key has been exported", store.is_key_saved),
    ):
        yield single(name, documentation, number)


def _process_families(status: NodeStatus) -> Iterator[Metric]:
    resources = status.resources
    yield single("memory_bytes", "Memory of all processes of the node", resources.memory_octets)
    yield single(
        "memory_limit_bytes", "Memory that the node may use", resources.memory_limit_octets
    )
    running = {str(worker.number): worker.pid is not None for worker in status.workers}
    yield by_label("worker_up", "Whether a worker runs", "worker", running)
    queries = {
        str(worker.number): worker.counters["queries_udp"] + worker.counters["queries_tcp"]
        for worker in status.workers
    }
    yield by_label("worker_queries_total", "Messages that a worker received", "worker", queries)
    if pauses := status.pauses:
        for name, documentation, number in (
            ("pause_recent_seconds", "Longest pause of the node process in the last 10 seconds",
             pauses["recent pause ms"] / 1000),
            ("pause_recent_cpu_seconds", "Most CPU time in one pause in the last 10 seconds",
             pauses["recent own ms"] / 1000),
            ("pauses_total", "Pauses of the node process over 50 ms", pauses["over 50 ms"]),
            ("pauses_busy_total", "Pauses in which the node process used the CPU for over 50 ms",
             pauses["own over 50 ms"]),
        ):  # fmt: skip
            yield single(name, documentation, number)


def _backend_families(backends: Collection[BackendState], now_ms: int) -> Iterator[Metric]:
    for name, documentation, value in (
        ("backend_zones", "Zones that a backend has", lambda one: one.zones),
        ("backend_pending_zones", "Zones of a backend that are not up to date",
         lambda one: one.pending),
        ("backend_refused_zones", "Zones that a backend refuses", lambda one: one.refused),
        ("backend_lag_seconds", "For how long a backend has been behind",
         lambda one: one.lag_s(now_ms)),
        ("backend_written_zones_total", "Zones written to a backend", lambda one: one.written),
        ("backend_repaired_zones_total", "Zones that somebody else had changed in a backend",
         lambda one: one.repaired),
    ):  # fmt: skip
        numbers = {one.name: value(one) for one in backends if value(one) is not None}
        yield by_label(name, documentation, "backend", numbers)


def _host_families(host: HostReadings) -> Iterator[Metric]:
    drops = "Queries that the kernel dropped because the node's sockets were full"
    yield by_label("kernel_drops_total", drops, "address", host.udp_drops)
    if host.disk_size_octets is not None and host.disk_free_octets is not None:
        where = "the file system with the data directory"
        yield single("disk_size_bytes", f"Size of {where}", host.disk_size_octets)
        yield single("disk_free_bytes", f"Free space on {where}", host.disk_free_octets)
