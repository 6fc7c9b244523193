"""The state of a node and its cluster."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from msgspec import Struct
from msgspec.structs import asdict

from dns_node.features.monitoring.status_lines import detail_lines, status_lines
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.grammar import form
from dns_node.service.actions.replies import DONE, REFUSED, VerbReply
from dns_node.service.actions.results import Result
from dns_node.service.actions.verb import Invocation, Topic, Verb
from dns_node.service.status import NodeStatus, WorkerStatus


class Status(Struct):
    """The state of this node and its cluster. *alarms* lists current problems, and is empty if the
    node is healthy. *dns* lists the addresses on which it serves DNS. *data_path* is
    `native`, or `Python` with the reason. *page_problem* is empty unless the web page could not be
    built. *memory_octets* is the memory of all its processes, out of *memory_limit_octets*.
    *limited* says where the machine's limits have lowered a default or a setting."""

    node: str
    version: str
    role: str
    leader: str | None
    healthy: bool
    alarms: list[str]
    revision: int
    digest: str
    zones: int
    records: int
    uptime_s: int
    dns: list[str]
    data_path: str
    page_problem: str
    memory_octets: int
    memory_limit_octets: int
    limited: list[str]


class FullStatus(Status, kw_only=True):
    """The result of STATUS full: the status plus counters, in total and per worker."""

    counters: Mapping[str, int]
    workers: tuple[WorkerStatus, ...]


@dataclass(frozen=True, slots=True)
class StatusReport(Result):
    """The result of the status action: the node's *state* and its DNS listening addresses."""

    state: NodeStatus
    dns: list[str]
    is_full: bool

    def document(self) -> Status:
        """Return the summary, with the counters if the report *is_full*."""
        state, store = self.state, self.state.store
        summary = Status(
            node=state.node,
            version=state.version,
            role=state.role,
            leader=state.replica.leader,
            healthy=not state.alarms,
            alarms=list(state.alarms),
            revision=store.revision if store else 0,
            digest=store.digest if store else "",
            zones=store.zones if store else 0,
            records=store.records if store else 0,
            uptime_s=state.uptime_s,
            dns=self.dns,
            data_path=state.data_path,
            page_problem=state.page_problem,
            memory_octets=state.resources.memory_octets,
            memory_limit_octets=state.resources.memory_limit_octets,
            limited=list(state.resources.limited),
        )
        if not self.is_full:
            return summary
        return FullStatus(**asdict(summary), counters=state.counters, workers=state.workers)


def _render_status(report: StatusReport, call: Call) -> VerbReply:
    now_ms = call.api.clock.time_ns() // 1_000_000
    state, node, settings = report.state, call.api.launch.node, call.api.settings
    lines = list(status_lines(state, node, settings, now_ms))
    if report.is_full:
        lines += detail_lines(state, settings)
    return VerbReply(tuple(lines), REFUSED if report.state.alarms else DONE)


STATUS: Final = Verb(
    "STATUS",
    "show whether all is well, and the state of node and cluster",
    "The first line is healthy, or what is wrong and what to do about it. Exit status of "
    "ctl: 0 healthy, 1 needs attention, 3 no node answers.",
    rank=190,
    topic=Topic.CLUSTER,
    may_lag=True,
)


@form(STATUS, "[full]", "show the state; full adds counters and workers", example="STATUS full")
def show_status(full: bool = False) -> Invocation:
    return Invocation(status, body=full, render=_render_status)


@action("GET /v1/status", Status, right=Need("read"), may_lag=True)
async def status(call: Call[object, bool | None]) -> StatusReport:
    """Return the status of the node that receives the request."""
    dns = list(map(str, call.api.launch.node.query_loc))
    return StatusReport(call.api.status(), dns, is_full=bool(call.body))
