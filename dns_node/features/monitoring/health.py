"""Health check and metrics endpoints for load balancers, containers and monitoring."""

import logging
from collections import defaultdict
from collections.abc import Awaitable, Callable
from typing import Final

import msgspec
from twisted.internet.defer import Deferred, ensureDeferred
from twisted.internet.task import deferLater

from dns_node.diagnostics import sd_notify
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.pools.state import PoolStates
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.content_negotiation import prefers_openmetrics
from dns_node.service.actions.endpoint import Call, Text, WithHeaders
from dns_node.service.actions.errors import ActionError
from dns_node.service.alarms import REMOVAL
from dns_node.service.lifecycle import NodeEvent, on
from dns_node.service.missing_addresses import is_unreachable
from dns_node.service.node import NodeApi
from dns_node.service.single_flight import SingleFlight
from dns_node.service.workers import Workers
from dns_node.system.threads import run_in_pool
from dns_node.system.world import Clock
lazy from dns_node.features.monitoring.metrics_page import (
    CLASSIC,
    OPENMETRICS,
    list_rows,
    prepare_metrics,
)

OK = Text(b"ok\n")

LISTS_WAIT_S: Final = 60.0
"""Maximum time that a starting node waits for its block lists. systemd allows a start 90 s."""
LISTS_POLL_S: Final = 0.2

_log = logging.getLogger("dns_node")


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
    """Tells load balancers, systemd and the console whether this node is ready for queries."""

    def __init__(self, api: NodeApi, workers: Workers):
        self._api, self._workers = api, workers
        self._lacks_data = False
        self._loading: Callable[[], Awaitable[list[str]]] | None = None
        self._lists_deadline_s: float | None = None
        self._announcing: Deferred[None] | None = None

    def wait_for_lists(self, loading: Callable[[], Awaitable[list[str]]]) -> None:
        """Make the start wait until *loading* returns no more names of lists."""
        self._loading = loading

    @on(NodeEvent.STORE_OPENED)
    def check_store(self) -> None:
        """Note whether the store is empty. After a restart, workers answer even from that."""
        self._lacks_data = not self._api.store.is_formed()

    @on(NodeEvent.CAUGHT_UP)
    def note_caught_up(self) -> None:
        """Note that the node has the data of its cluster."""
        self._lacks_data = False

    @on(NodeEvent.SERVE)
    def announce(self) -> Deferred[None]:
        """Tell systemd once the workers answer and filter; the result fires then. Safe to call more
        than once."""
        if self._announcing is None:
            self._announcing = ensureDeferred(self._announce())
        return self._announcing

    async def _announce(self) -> None:
        await self._workers.answering
        shown: list[str] = []
        while names := await self._awaited_lists():
            if names != shown:
                shown, text = names, f"waiting for block lists to load: {', '.join(names)}"
                _log.info("%s", text)
                sd_notify.notify(f"STATUS={text}")
            await deferLater(self._api.reactor, LISTS_POLL_S)
        does = "answering DNS" if len(self._workers) else "voting"
        sd_notify.notify(f"READY=1\nSTATUS={does}")

    async def _awaited_lists(self) -> list[str]:
        """Return the lists that the start waits for. Once the result is empty, it stays empty."""
        names = await self._loading() if self._loading else []
        if self._loading is None:  # Another caller may have ended the wait meanwhile.
            return []
        now_s = self._api.clock.monotonic()
        if self._lists_deadline_s is None:
            self._lists_deadline_s = now_s + LISTS_WAIT_S
        if names and now_s >= self._lists_deadline_s:
            _log.warning("starting without block lists that still load: %s", ", ".join(names))
            names = []
        if not names:
            self._loading = None
        return names

    @action("GET /health/ready", Text, right=Access.ANYBODY)
    async def ready(self, call: Call) -> Text:
        """Readiness check: succeeds if this node has the data of a cluster and answers DNS queries,
        regardless of other nodes. A starting node also waits up to 60 s for its block lists."""
        if call.api.alarms.is_on(REMOVAL):
            raise ActionError.of(Code.UNAVAILABLE, "This node was removed from its cluster.")
        if not call.api.is_answering():
            raise ActionError.of(Code.UNAVAILABLE, "No worker answers DNS.")
        if self._lacks_data:
            raise ActionError.of(Code.UNAVAILABLE, "This node has no data from a cluster yet.")
        if is_unreachable(call.api.launch.node):
            raise ActionError.of(Code.UNAVAILABLE, "The machine lacks the addresses for DNS.")
        if await self._awaited_lists():  # Anybody may ask, so the lists are not named.
            raise ActionError.of(Code.UNAVAILABLE, "This node is still loading its block lists.")
        return OK


@action("GET /health/write", Text, right=Access.ANYBODY)
async def write(call: Call) -> Text:
    """Write check: succeeds if a change would be accepted, which requires a leader and a
    majority."""
    if why := call.api.find_obstacle():
        raise ActionError.of(Code.UNAVAILABLE, why)
    return OK
