"""Collects statistics from the other members, with limited concurrency and a short timeout."""

from collections.abc import Awaitable, Callable, Iterable
from typing import Any, Final

from msgspec.structs import replace
from twisted.internet.defer import Deferred, DeferredList, DeferredSemaphore, ensureDeferred

from dns_node.cluster.members.local_member import LocalMember
from dns_node.cluster.members.side_channel import ChannelClosedError
from dns_node.diagnostics.errors import WireError
from dns_node.features.statistics.readings import (
    OwnStatistics,
    Readings,
    compose_readings,
    parse_readings,
)
from dns_node.service.features import Features
from dns_node.service.status import ReportedFields

WAIT_S: Final = 2.0
FRESH_S: Final = 1.0
"""Readings younger than this are reused for the next request."""
ASKED_AT_ONCE: Final = 8

MemberAnswer = Readings | str
"""The readings of a member, or an error message."""

NO_ANSWER: Final = "it has not answered in time"


class MemberStatistics[Found]:
    """Queries other members concurrently, and briefly caches their answers.

    *ask(node)* returns a member's reply as octets or raises ChannelClosedError. *parse* decodes the
    reply or raises WireError.
    """

    def __init__(
        self, reactor: Any, ask: Callable[[str], Awaitable[bytes]], parse: Callable[[bytes], Found]
    ):
        self._reactor, self._ask, self._parse = reactor, ask, parse
        self._places = DeferredSemaphore(ASKED_AT_ONCE)
        self._answers: dict[str, tuple[float, Found | str]] = {}
        self._asked: dict[str, Deferred[None]] = {}

    async def gather(self, nodes: Iterable[str]) -> dict[str, Found | str]:
        """Return the answer of each of *nodes*, or an error message in its place. Waits at most
        `WAIT_S`, and never raises."""
        nodes = tuple(nodes)
        since_s = self._reactor.seconds() - 2 * WAIT_S  # A concurrent call may need these.
        self._answers = {
            node: answer
            for node, answer in self._answers.items()
            if node in nodes or answer[0] > since_s
        }
        for node in nodes:
            if node not in self._asked and not self._is_fresh(node):
                self._answers.pop(node, None)
                self._asked[node] = Deferred()
                self._places.run(self._ask_one, node)
        await self._wait([self._asked[node] for node in nodes if node in self._asked])
        return {node: self._answers.get(node, (0.0, NO_ANSWER))[1] for node in nodes}

    def _is_fresh(self, node: str) -> bool:
        at_s, _ = self._answers.get(node, (float("-inf"), ""))
        return self._reactor.seconds() - at_s < FRESH_S

    async def _wait(self, asked: list[Deferred[None]]) -> None:
        """Wait until all members have answered or the timeout expires; late requests keep
        running."""
        done: Deferred[None] = Deferred()

        def end(_: object = None) -> None:
            if not done.called:
                done.callback(None)

        timer = self._reactor.callLater(WAIT_S, end)
        DeferredList(asked).addCallback(end)
        await done
        if timer.active():
            timer.cancel()

    def _ask_one(self, node: str) -> Deferred[None]:
        return ensureDeferred(self._take(node))

    async def _take(self, node: str) -> None:
        answer: Found | str = NO_ANSWER
        try:
            answer = self._parse(await self._ask(node))
        except (ChannelClosedError, WireError) as error:
            answer = str(error)
        finally:
            self._answers[node] = (self._reactor.seconds(), answer)
            self._asked.pop(node).callback(None)


class MemberReadings:
    """Exchanges current statistics with the other members. *features* supply some of the fields."""

    def __init__(self, reactor: Any, member: LocalMember, own: OwnStatistics, features: Features):
        self._own, self._reported = own, ReportedFields(features, Readings)
        exchange = member.serve_statistics(lambda: compose_readings(self.own()))
        self._others = MemberStatistics(reactor, exchange.ask, parse_readings)

    def own(self) -> Readings:
        """Return this node's current readings."""
        return replace(self._own.readings(), **self._reported.read())

    async def ask(self, nodes: Iterable[str]) -> dict[str, MemberAnswer]:
        """Return the readings of the other members *nodes*, with an error message for each
        failure."""
        return await self._others.gather(nodes)
