"""Distributes cache flushes and negative trust anchors from one node to the workers of all
nodes."""

from collections.abc import Iterable, Mapping
from typing import Any

from msgspec.structs import replace

from dns_node.cluster.event import Event
from dns_node.cluster.operations.command import Unknown
from dns_node.cluster.operations.settings import PutSetting
from dns_node.control.worker_requests import FlushCache, ManageAnchors
from dns_node.diagnostics.errors import StoreError
from dns_node.features.resolver.order_rows import (
    Order,
    find_news,
    find_outdated,
    flush_times_ms,
    orders_in,
    row_name,
    row_value,
)
from dns_node.resolver.cache.shared_cache_messages import is_misdated
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Answer, Refused
from dns_node.service.requests.request import Actor, Edits
from dns_node.service.workers import Workers

Replies = Mapping[int, dict[str, Any]]


class ResolverOrders:
    """Replicates flushes and negative trust anchors, and passes them to this node's workers."""

    def __init__(self, api: NodeApi, workers: Workers):
        self._store, self._ask = api.store, api.ask_workers
        self._workers = workers
        workers.ready.add_listener(self._send_anchors)
        self._orders: dict[str, Order] | None = None
        self._flushes_ms: set[int] = set()
        self.flushing: Event[[]] = Event()
        """Emitted when `flushed_ms` has changed, before the flush is sent to the workers."""

    @property
    def flushed_ms(self) -> int:
        """Cluster time of the last flush, apart from those that are dated in the future."""
        now_ms = self._store.now_ms()
        return max(
            (at_ms for at_ms in self._flushes_ms if not is_misdated(at_ms, now_ms)), default=0
        )

    async def give(self, actor: Actor, order: Order) -> tuple[Replies, str]:
        """Apply a cache flush or negative trust anchor change locally, and replicate it. Return the
        local workers' replies, and the reason if replication failed ('' otherwise)."""
        if isinstance(order, FlushCache):
            now_ms = self._store.now_ms()
            order = replace(order, at_ms=now_ms)
            self._note_flushes([now_ms])
        replies = await self._ask(order)
        if any("error" in reply or "is_off" in reply for reply in replies.values()):
            return replies, ""
        try:
            answer = await self._propose(actor, order)
        except StoreError as error:
            return replies, str(error)
        if isinstance(answer, Unknown):
            return replies, answer.why
        return replies, " ".join(answer.reasons) if isinstance(answer, Refused) else ""

    async def _propose(self, actor: Actor, order: Order) -> Answer:
        name = row_name(order)
        with self._store.snapshot() as snapshot:
            orders = orders_in(snapshot.settings())
        old = set(find_outdated(orders, self._store.now_ms())) - {name}
        edits = (
            PutSetting(name, row_value(order)),
            *(PutSetting(one, None) for one in sorted(old)),
        )
        return await self._store.change(actor, Edits(edits))

    def follow(self, rows: Iterable[tuple[str, str]]) -> None:
        """Send the workers any new cache flushes and negative trust anchor changes in the settings
        *rows*. The first call only records the current state."""
        after = orders_in(rows)
        before, self._orders = self._orders, after
        self._note_flushes(flush_times_ms(after).values())
        if before is not None and before != after:
            for order in find_news(before, after):
                self._workers.order(order)

    def _send_anchors(self, worker: int) -> None:
        """Send the active negative trust anchors to a newly started *worker*."""
        for order in (self._orders or {}).values():
            if isinstance(order, ManageAnchors):
                self._workers.order_one(worker, order)

    def _note_flushes(self, times_ms: Iterable[int]) -> None:
        before_ms = self.flushed_ms
        self._flushes_ms = {before_ms, *times_ms}
        if self.flushed_ms != before_ms:
            self.flushing.emit()
