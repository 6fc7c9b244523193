"""Health check and metrics endpoints for load balancers, containers and monitoring."""

from collections import defaultdict

import msgspec

from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.pools.state import PoolStates
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.content_negotiation import prefers_openmetrics
from dns_node.service.actions.endpoint import Call, Text, WithHeaders
from dns_node.service.actions.errors import ActionError
from dns_node.service.lifecycle import NodeEvent, on
from dns_node.service.missing_addresses import is_unreachable
from dns_node.service.node import NodeApi
from dns_node.service.single_flight import SingleFlight
from dns_node.system.threads import run_in_pool
from dns_node.system.world import Clock

OK = Text(b"ok\n")


class MetricsQuery(msgspec.Struct, forbid_unknown_fields=True):
    """Set *zones* to include per-zone series."""

    zones: bool = False


class MetricsActions:
    """Serves the metrics of this node."""

    def __init__(self, pools: PoolStates, clock: Clock):
        self._pools = pools
        self._with_zones: dict[str, SingleFlight[bytes]] = defaultdict(
            lambda: SingleFlight(clock.monotonic)
        )
        """Deduplicates concurrent requests for per-zone metrics, by content type."""

    @action(
        "GET /metrics",
        Text,
        right=Need("read"),
        query=MetricsQuery,
        on_request="application/openmetrics-text",
        may_lag=True,
    )
    async def metrics(self, call: Call[MetricsQuery]) -> WithHeaders:
        """Return the metrics of the node, for Prometheus and others that read its formats."""
        # The library takes a tenth of a second to load, and many nodes are never asked for metrics.
        from dns_node.features.monitoring.metrics_page import (
            CLASSIC,
            OPENMETRICS,
            list_rows,
            prepare_metrics,
        )

        form = OPENMETRICS if prefers_openmetrics(call.headers.get("accept", "")) else CLASSIC

        async def compose() -> bytes:
            render = prepare_metrics(call.api, self._pools, await list_rows(call.api), form)
            return await run_in_pool(call.api.reactor, render)

        if call.query.zones:
            octets = await self._with_zones[form.content_type].result(compose)
        else:
            octets = prepare_metrics(call.api, self._pools, form=form)()
        return WithHeaders(Text(octets, form.content_type), (("Vary", "Accept"),))


@action("GET /health/live", Text, right=Access.ANYBODY)
async def live(call: Call) -> Text:
    """Liveness check: succeeds as long as the node process is responsive."""
    return OK


class Readiness:
    """Tells load balancers whether to send queries to this node."""

    def __init__(self, api: NodeApi):
        self._api = api
        self._lacks_data = False

    @on(NodeEvent.STORE_OPENED)
    def check_store(self) -> None:
        """Note whether the store is empty. After a restart, workers answer even from that."""
        self._lacks_data = not self._api.store.is_formed()

    @on(NodeEvent.CAUGHT_UP)
    def note_caught_up(self) -> None:
        """Note that the node has the data of its cluster."""
        self._lacks_data = False

    @action("GET /health/ready", Text, right=Access.ANYBODY)
    async def ready(self, call: Call) -> Text:
        """Readiness check: succeeds if this node has the data of a cluster and answers DNS queries,
        regardless of other nodes."""
        if not call.api.is_answering():
            raise ActionError.of(Code.UNAVAILABLE, "No worker answers DNS.")
        if self._lacks_data:
            raise ActionError.of(Code.UNAVAILABLE, "This node has no data from a cluster yet.")
        if is_unreachable(call.api.launch.node):
            raise ActionError.of(Code.UNAVAILABLE, "The machine lacks the addresses for DNS.")
        return OK


@action("GET /health/write", Text, right=Access.ANYBODY)
async def write(call: Call) -> Text:
    """Write check: succeeds if a change would be accepted, which requires a leader and a
    majority."""
    if why := call.api.find_obstacle():
        raise ActionError.of(Code.UNAVAILABLE, why)
    return OK
