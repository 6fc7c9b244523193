"""Decides when DNSRecordSets and DNSEndpoints are reconciled.

There may be thousands of them, so they have no kopf handlers, which cost a timer and several
requests for each resource.  Watches fill a cache, and each cluster has a queue that is worked off
in batches.  All resources are queued again periodically, to repair records changed elsewhere.
"""

import asyncio
import logging
from collections.abc import Iterable
from itertools import islice
from typing import Any

from dns_node_operator.handling import AGAIN_S, SOON_S
from dns_node_operator.record_batch import KINDS, Batch
from dns_node_operator.record_cache import RecordCache, Resource
from dns_node_operator.watching import Watch

BATCH = 200
GATHER_S = 0.2
"""How long a batch that is not full waits for more resources."""
STOP_S = 20
"""How long running batches may take to finish when the operator stops."""
QUICK_RETRIES = 3
"""A resource that was refused more often than this waits for the periodic check."""

_log = logging.getLogger(__name__)


class Queue:
    """Resources in order of arrival, each once.  Changed ones overtake retries and checks."""

    def __init__(self) -> None:
        self._changed: dict[Resource, None] = {}
        self._all: dict[Resource, None] = {}

    def __len__(self) -> int:
        return len(self._all)

    def add(self, resource: Resource, is_changed: bool) -> None:
        """Add a resource unless it is waiting already."""
        self._all[resource] = None
        if is_changed:
            self._changed[resource] = None

    def take(self) -> list[Resource]:
        """Remove and return the next batch."""
        batch = [*islice(self._changed, BATCH)]
        for resource in batch:
            del self._changed[resource], self._all[resource]
        others = [*islice(self._all, BATCH - len(batch))]
        for resource in others:
            del self._all[resource]
        return batch + others


class RecordController:
    """Starts its tasks in the running event loop, and works until `stop`."""

    def __init__(self) -> None:
        self._cache = RecordCache()
        self._queues: dict[tuple[str, str], Queue] = {}
        self._workers: dict[tuple[str, str], asyncio.Task[None]] = {}
        self._retries: set[Resource] = set()
        self._is_stopping = False
        self._watches = [Watch(kind, self._update, self._forget) for kind in KINDS.values()]
        loops = self._check_all(), self._retry_failed(), *(each.run() for each in self._watches)
        self._tasks = [asyncio.create_task(each) for each in loops]

    async def stop(self) -> None:
        """Let running batches finish, so that the resources say which records are published."""
        self._is_stopping = True
        for task in self._tasks:
            task.cancel()
        await asyncio.wait([*self._tasks, *self._workers.values()], timeout=STOP_S)

    def _update(self, body: dict[str, Any]) -> None:
        self._enqueue(self._cache.update(body), is_changed=True)

    def _forget(self, uid: str) -> None:
        self._enqueue(self._cache.forget(uid), is_changed=True)

    def _retry(self, resource: Resource) -> None:
        if resource.refusals <= QUICK_RETRIES:
            self._retries.add(resource)

    async def _check_all(self) -> None:
        while True:
            await asyncio.sleep(AGAIN_S)
            self._enqueue(self._cache.resources.values(), is_changed=False)

    async def _retry_failed(self) -> None:
        while True:
            await asyncio.sleep(SOON_S)
            self._enqueue(self._retries, is_changed=False)
            self._retries.clear()

    def _enqueue(self, resources: Iterable[Resource], is_changed: bool) -> None:
        for resource in resources:
            target = resource.namespace, resource.cluster
            if target not in self._queues:
                self._queues[target] = Queue()
                self._workers[target] = asyncio.create_task(self._work(target))
            self._queues[target].add(resource, is_changed)

    async def _work(self, target: tuple[str, str]) -> None:
        for watch in self._watches:
            await watch.listed.wait()  # Until then, the owner of an RRset is not known.
        queue = self._queues[target]
        while queue and not self._is_stopping:
            if len(queue) < BATCH:
                await asyncio.sleep(GATHER_S)
            resources = queue.take()
            try:
                await Batch(self._cache, *target, self._retry).run(resources)
            except Exception:
                _log.exception("Cannot reconcile the records in the namespace %s", target[0])
                self._retries.update(resources)
        del self._queues[target], self._workers[target]
