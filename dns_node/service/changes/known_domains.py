"""Checks through this node's resolver which domains exist and which routes work, with short
timeouts."""

from collections.abc import Callable, Collection, Coroutine, Mapping
from typing import Any, Final

from msgspec import convert
from twisted.internet.defer import ensureDeferred, gatherResults

from dns_node.control.worker_requests import CheckExistence, RouteResult, TryRoute
from dns_node.service.changes.domain_guard import Existence, Known
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

TIMEOUT_S: Final = 1.0
"""A domain that does not resolve within this time counts as unknown."""
WORKER_S: Final = 5.0
"""Timeout for a worker's reply. A newly started worker has to load its resolver first."""
PAUSE_S: Final = 10.0
"""Lookups are suspended for this long after one times out, since the network may be down."""
CREDIT_S: Final = 5.0
SHARE: Final = 0.1
"""Fraction of time that optional lookups may use in the long run, in bursts of up to `CREDIT_S`
seconds. This keeps them from slowing down the creation of thousands of zones."""
ASKED_MAX: Final = 100
"""Maximum number of domains looked up for one change."""

AskWorkers = Callable[
    [CheckExistence | TryRoute, float, int], Coroutine[Any, Any, Mapping[int, dict[str, Any]]]
]
"""Sends a request to workers and returns their replies (`NodeApi.ask_workers`)."""


class KnownDomains:
    """Looks up domains through *ask_workers*. *now_s* is a monotonic clock."""

    def __init__(self, ask_workers: AskWorkers, now_s: Callable[[], float]):
        self._ask_workers, self._now_s = ask_workers, now_s
        self._silent_until_s = float("-inf")
        self._credit_s, self._credited_s = CREDIT_S, now_s()

    async def find(self, apexes: Collection[WireName], *, is_needed: bool) -> Known:
        """Return the *apexes* that exist. *is_needed* means that a decision depends on the result,
        so the time budget for optional lookups does not apply."""
        began_s = self._earn_credit()
        if not apexes or began_s < self._silent_until_s or not (is_needed or self._credit_s > 0):
            return {}
        asked = list(apexes)[:ASKED_MAX]
        replies = await gatherResults([ensureDeferred(self._ask(apex)) for apex in asked])
        ended_s = self._now_s()
        if not is_needed:
            self._credit_s -= ended_s - began_s
        if None in replies and ended_s >= began_s + TIMEOUT_S:
            self._silent_until_s = ended_s + PAUSE_S
        return {apex: Existence(reply) for apex, reply in zip(asked, replies, strict=True) if reply}

    async def try_routes(self, trials: Collection[TryRoute]) -> dict[TryRoute, RouteResult]:
        """Return the results of those *trials* that the time budget and the workers allow."""
        began_s = self._earn_credit()
        if self._credit_s <= 0:
            return {}
        asked = [ensureDeferred(self._ask_workers(each, WORKER_S, 0)) for each in trials]
        replies = zip(trials, await gatherResults(asked), strict=True)
        self._credit_s -= self._now_s() - began_s
        return {
            each: convert(one, RouteResult) for each, by_id in replies for one in by_id.values()
        }

    def _earn_credit(self) -> float:
        """Add the credit for the time since the last call, and return the current time."""
        now_s = self._now_s()
        earned_s = (now_s - self._credited_s) * SHARE
        self._credit_s, self._credited_s = min(CREDIT_S, self._credit_s + earned_s), now_s
        return now_s

    async def _ask(self, apex: WireName) -> str | None:
        """Return the `Existence` value for *apex*, '' if it does not exist, or None on timeout."""
        request = CheckExistence(name_text(apex), TIMEOUT_S)
        replies = await self._ask_workers(request, WORKER_S, 0)
        return next((reply.get("found", "") for reply in replies.values()), None)
