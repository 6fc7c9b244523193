"""Requests health check reports from other nodes, with bounded concurrency and a short timeout."""

from collections import Counter
from collections.abc import Awaitable, Callable, Sequence
from typing import Any, Final

import msgspec
from twisted.internet.defer import Deferred, DeferredSemaphore, ensureDeferred

from dns_node.cluster.members.side_channel import ChannelClosedError
from dns_node.diagnostics.errors import WireError
from dns_node.features.pools.votes import Question, Report, parse_report
from dns_node.features.statistics.cluster_statistics import ASKED_AT_ONCE, NO_ANSWER, WAIT_S

OPEN_MAX: Final = 3
"""Maximum number of outstanding requests per node."""


class PoolQuestions:
    """Requests health check reports from other nodes. *ask(node, octets)* sends one request and
    returns the reply, or raises ChannelClosedError."""

    def __init__(self, reactor: Any, ask: Callable[[str, bytes], Awaitable[bytes]]):
        self._reactor, self._ask = reactor, ask
        self._open: Counter[str] = Counter()

    async def gather(self, nodes: Sequence[str], question: Question) -> dict[str, Report | str]:
        """Return each node's report, or the reason why it sent none.  Waits at most `WAIT_S`."""
        if not nodes:
            return {}
        octets, places = msgspec.msgpack.encode(question), DeferredSemaphore(ASKED_AT_ONCE)
        found: dict[str, Report | str] = {}
        done: Deferred[None] = Deferred()

        async def take(node: str) -> None:
            async with places:
                found[node] = NO_ANSWER if done.called else await self._ask_one(node, octets)
            if len(found) == len(nodes) and not done.called:
                timer.cancel()
                done.callback(None)

        timer = self._reactor.callLater(WAIT_S, done.callback, None)
        for node in nodes:
            ensureDeferred(take(node))
        await done
        return {node: found.get(node, NO_ANSWER) for node in nodes}

    async def _ask_one(self, node: str, octets: bytes) -> Report | str:
        if self._open[node] >= OPEN_MAX:
            return NO_ANSWER
        self._open[node] += 1
        try:
            return parse_report(await self._ask(node, octets))
        except (ChannelClosedError, WireError) as error:
            return str(error)
        finally:
            self._open -= Counter([node])
