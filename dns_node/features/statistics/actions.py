"""Requests for the statistics of all members, and for the alarms of this node."""

from typing import Any

from msgspec import Struct

from dns_node.config.devices_section import Devices, Sender
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.answer.views import Views
from dns_node.features.devices.names import DeviceNames
from dns_node.features.devices.seen_addresses import SeenAddresses
from dns_node.features.statistics.cluster_statistics import NO_ANSWER, MemberReadings
from dns_node.features.statistics.history import Report, SpanName
from dns_node.features.statistics.messages import Question
from dns_node.features.statistics.readings import Readings, add_readings
from dns_node.features.statistics.recent_blocks import Block, merge_blocks
from dns_node.features.statistics.summary import SHOWN, History, summarize
from dns_node.features.statistics.traffic import TrafficStatistics
from dns_node.query_log.privacy import LogPrivacy
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.exceptions_right import unless_excepted
from dns_node.service.alarms import Place

NOT_CONNECTED = "the node that was asked is not connected to it"
BLOCKS_SHOWN = 50


class Figures(Struct):
    """The statistics of one node or of the whole cluster.

    *counters* are totals since the workers started. *rates* (per second), latencies and CPU usage
    cover the last ten seconds; 100 percent is one core."""

    counters: dict[str, int]
    rates: dict[str, float]
    latency_p50_us: int | None
    latency_p99_us: int | None
    memory_octets: int
    cpu_percent: float


class MemberFigures(Struct):
    """The statistics of one node. If it is unreachable, *figures* is null and *problem* says
    why."""

    id: str
    figures: Figures | None
    problem: str = ""


class Statistics(Struct):
    """The statistics of each cluster node, and the *total* over all reachable nodes."""

    members: list[MemberFigures]
    total: Figures


class RecentBlock(Struct):
    """A *name* that was last blocked at about *at_s* (Unix time) for the client at *address*, which
    is null if a MAC address or an id has identified the client. *device* is the client's name, and
    *is_named* says that it comes from the setting `devices`. *view* is the client's view. With
    `logging.without_clients`, *address*, *device* and *view* are null."""

    name: str
    at_s: int
    address: str | None
    device: str | None
    is_named: bool
    view: str | None


class RecentBlocks(Struct):
    """A sample of the names that were blocked in the last 15 minutes. *has_names* is false if the
    nodes keep no names."""

    blocks: list[RecentBlock]
    has_names: bool


class Traffic(Statistics):
    """The current statistics of all nodes, and the requested *history*."""

    history: History


class TrafficQuery(Struct, forbid_unknown_fields=True):
    """Selects the time *span*, which ends now, and one *node*; the default is all nodes."""

    span: SpanName = "1h"
    node: str | None = None


class Alarm(Struct):
    """An active problem with *subject*, and how to fix it. It began at *since_ms* (Unix time).

    *text* is worded for the console and the log; *summary* is the same message without console
    commands. *place* identifies where to fix the problem, if the HTTP interface can do that.
    """

    subject: str
    text: str
    since_ms: int
    summary: str
    place: Place | None


class AlarmList(Struct):
    """The alarms of the node that received the request, most important first."""

    alarms: list[Alarm]


class StatisticsActions:
    """API actions that collect statistics from all members."""

    def __init__(
        self,
        readings: MemberReadings,
        traffic: TrafficStatistics,
        names: DeviceNames,
        seen: SeenAddresses,
    ):
        self._readings = readings
        self._traffic = traffic
        self._names = names
        self._seen = seen

    @action("GET /v1/stats", Statistics, right=Need("read"), is_survey=True, may_lag=True)
    async def show_statistics(self, call: Call) -> Statistics:
        """Return the counters, rates and latencies of every node, and their sum."""
        api = call.api
        members = {member.node: member.is_connected for member in api.members()}
        others = [node for node, is_here in members.items() if is_here and node != api.node_id]
        answers: dict[str, Any] = {
            **dict.fromkeys(members, NOT_CONNECTED),
            **dict.fromkeys(others, NO_ANSWER),
            **await self._readings.ask(others),
            api.node_id: self._readings.own(),
        }
        found = [answer for answer in answers.values() if isinstance(answer, Readings)]
        return Statistics(
            [_member(node, answer) for node, answer in answers.items()],
            _figures(add_readings(found)),
        )

    @action(
        "GET /v1/statistics",
        Traffic,
        right=Need("read"),
        query=TrafficQuery,
        is_survey=True,
        may_lag=True,
    )
    async def show_traffic(self, call: Call[TrafficQuery], *, shown: int = SHOWN) -> Traffic:
        """Return the traffic of up to 30 days, and its top clients, names and upstream servers.

        The top lists are included only if the account has the right `resolver`, which reading the
        query log's files also requires.
        """
        api, wanted = call.api, call.query.node
        members = {member.node: member.is_connected for member in api.members()} | {
            api.node_id: True
        }
        if wanted is not None:
            if wanted not in members:
                raise ActionError.of(
                    Code.NOT_FOUND, f"There is no node {wanted[:64]!r} in this cluster."
                )
            members = {wanted: members[wanted]}
        present = await self.show_statistics(call)
        question = Question(call.query.span, api.store.now_ms() // 1000)
        found = await self._traffic.ask(filter(members.get, members), question)
        answers = {node: found.get(node, NOT_CONNECTED) for node in members}
        macs = self._seen.macs_of(Devices(api.settings.devices))
        history = summarize(
            question.span, question.now_s, answers, api.settings.devices, macs, shown
        )
        history.privacy = LogPrivacy.of(api.settings.logging)
        if not call.may(Need("resolver")):
            history.top = None
        clients = history.top.clients if history.top else []
        names = await self._names.find(call, (Sender.parse(entry.key) for entry in clients))
        for entry in clients:
            entry.device = names.get(Sender.parse(entry.key))
        return Traffic(present.members, present.total, history)

    @action(
        "GET /v1/statistics/blocks",
        RecentBlocks,
        right=lambda call: unless_excepted(call, "read", "resolver"),
        is_survey=True,
        may_lag=True,
    )
    async def list_recent_blocks(self, call: Call) -> RecentBlocks:
        """List recently blocked names with their clients."""
        api = call.api
        nodes = {api.node_id, *(each.node for each in api.members() if each.is_connected)}
        question = Question("1h", api.store.now_ms() // 1000, wants_blocks=True)
        found = await self._traffic.ask(nodes, question)
        reports = [each for each in found.values() if isinstance(each, Report)]
        blocks = merge_blocks((one for each in reports for one in each.blocks), question.now_s)
        described = await self._describe_blocks(call, blocks[:BLOCKS_SHOWN])
        return RecentBlocks(described, any(each.has_names for each in reports))

    async def _describe_blocks(self, call: Call, blocks: list[Block]) -> list[RecentBlock]:
        devices = Devices(call.api.settings.devices)
        macs = self._seen.macs_of(devices)
        senders = [
            Sender(each.client, macs[each.client], "")
            if each.client in macs
            else Sender.parse(each.client)
            for each in blocks
        ]
        names = await self._names.find(call, senders)
        views = Views(call.api.settings.views, devices=devices)
        return [
            RecentBlock(
                block.name,
                int(block.last_s),
                sender.address or None,
                names.get(sender),
                bool(devices.find(sender)),
                (views.rules_of(sender).view_name or None) if block.client else None,
            )
            for block, sender in zip(blocks, senders, strict=True)
        ]


def _member(node: str, answer: Readings | str) -> MemberFigures:
    if isinstance(answer, str):
        return MemberFigures(node, None, answer)
    return MemberFigures(node, _figures(answer))


def _figures(readings: Readings) -> Figures:
    return Figures(
        dict(readings.counters), dict(readings.rates), readings.latency_us(0.5),
        readings.latency_us(0.99), readings.memory_octets, readings.cpu_percent,
    )  # fmt: skip


@action("GET /v1/alarms", AlarmList, right=Need("read"), may_lag=True)
async def list_alarms(call: Call) -> AlarmList:
    """List the alarms of this node."""
    return AlarmList([
        Alarm(alarm.subject, alarm.text, alarm.since_ms, alarm.summary, alarm.place)
        for alarm in call.api.alarms.listed()
    ])  # fmt: skip
