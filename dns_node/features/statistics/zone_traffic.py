"""The queries of the last day for each hosted zone, estimated from the sample of the top lists."""

from collections import Counter
from math import inf
from typing import Final

from msgspec import Struct

from dns_node.features.statistics.history import Report
from dns_node.features.statistics.messages import Question
from dns_node.features.statistics.traffic import TrafficStatistics
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.endpoint import Call
from dns_node.service.node import NodeApi
from dns_node.service.slices import in_slices
from dns_node.wire.names import parse_name

REUSED_S: Final = 5.0
"""How long a result is reused, so that a series of requests asks the other members only once."""


class ZoneEstimates(Struct):
    """The *estimated_queries* of about the last 24 hours, by zone. They come from a sample, so a
    zone with little traffic may be absent. The field is null if no node keeps top lists. The
    queries that the *missing_nodes* have answered are not included."""

    estimated_queries: dict[str, int] | None
    missing_nodes: list[str]


class ZoneTraffic:
    """Adds up the members' estimates for each zone."""

    def __init__(self, api: NodeApi, traffic: TrafficStatistics):
        self._api, self._traffic = api, traffic
        self._latest, self._latest_s = ZoneEstimates(None, []), -inf

    async def estimate(self) -> ZoneEstimates:
        """Return the estimates for all zones, whoever may read them."""
        api = self._api
        if api.clock.monotonic() - self._latest_s >= REUSED_S:
            members = {each.node: each.is_connected for each in api.members()} | {api.node_id: True}
            question = Question("24h", api.store.now_ms() // 1000, wants_zones=True)
            answers = await self._traffic.ask(filter(members.get, members), question)
            total, missing = Counter[str](), set(members)
            for node, report in answers.items():
                if isinstance(report, Report) and report.zones is not None:
                    total.update(report.zones)
                    missing.remove(node)
            queries = dict(total) if len(missing) < len(members) else None
            self._latest = ZoneEstimates(queries, sorted(missing))
            self._latest_s = api.clock.monotonic()
        return self._latest

    @action("GET /v1/statistics/zones", ZoneEstimates, right=Access.FILTERED, is_search=True)
    async def list_zone_traffic(self, call: Call) -> ZoneEstimates:
        """Return the estimated traffic of the zones that the account may read in full."""
        found, shown = await self.estimate(), call.read_filter()
        if shown.may_read_all:
            return found
        if found.estimated_queries is None:
            return ZoneEstimates(None, [])
        zones = in_slices(found.estimated_queries.items(), call.api.reactor)
        readable = {zone: n async for zone, n in zones if shown.may_read_zone(parse_name(zone))}
        return ZoneEstimates(readable, [])
