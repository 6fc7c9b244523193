"""Tracks the health of each set of servers that many questions depend on: the root servers, the
forwarders, and the servers of each route.

A failed question proves little, because its domain may be broken, so it only triggers a background
probe (`root_probe`). If the probe fails, it reports a cause, and the set is marked as *lost* until
a probe succeeds. To catch faults that the probe misses, each set also keeps the results for the
most recently queried domains.
"""

import math
import zlib
from collections.abc import Iterable, Iterator
from typing import Final

import msgspec

from dns_node.config.route_names import route_text
from dns_node.diagnostics.printable import first_few
from dns_node.resolver.failure_causes import (
    EXPLANATIONS,
    REMEDIES,
    UNREACHABLE,
    Cause,
    time_text,
)
from dns_node.resolver.question import Question
from dns_node.resolver.upstreams.delegation import Delegation
from dns_node.wire.names import ROOT, ancestors, labels
from dns_node.wire.rrset import WireName

EVERY_S: Final = 2.0
"""Interval between probes while questions are failing."""
AFTER_REPLY_S: Final = 10.0
"""Minimum interval between a successful probe and the next probe."""
IDLE_EVERY_S: Final = 30.0
"""Interval between probes of failing servers when no question has failed for `IDLE_S`."""
IDLE_S: Final = 60.0
RESERVE_EVERY_S: Final = 5.0
"""The same for upstreams with a reserve, which keeps questions from failing."""
SHOWN_MAX: Final = 3
FORGOTTEN_S: Final = 900.0
"""Servers are no longer reported as failing once no question has failed for this long."""
DOMAINS_MAX: Final = 20
"""The number of domains whose latest result is kept."""


class Finding(msgspec.Struct, frozen=True):
    """The result of a probe: the *cause* of its failure, or None if it succeeded, and a *detail*
    message."""

    cause: Cause | None = None
    detail: str = ""


class Result(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """The result of the latest question for one domain, identified by the checksum *domain*. *at_s*
    is when the question ended. *error* is its extended error code (RFC 8914), or None if it was
    answered."""

    domain: int
    at_s: float
    error: int | None


class SetReport(msgspec.Struct, frozen=True):
    """The health report for one set of servers.

    - *route*: the suffix of the servers' route, or '' for the default servers.
    - *are_forwarders*: the servers are resolvers, not authoritative servers.
    - *view*: the view that configures these servers as its own route or upstreams, if any.
    - *unanswered*: number of questions that failed since the last successful probe.
    - *cause*, *detail*, *since_s*: why the servers are failing, and since when (Unix time).
    - *is_reserve*: these are the reserve upstreams. *is_replaced*: the reserve stands in for them.
    """

    route: str
    are_forwarders: bool
    servers: tuple[str, ...]
    since_s: float
    unanswered: int
    view: str = ""
    cause: Cause | None = Cause.SILENT
    detail: str = ""
    results: tuple[Result, ...] = ()
    is_reserve: bool = False
    is_replaced: bool = False

    @property
    def who(self) -> str:
        """A description of the servers for messages, in the singular and with their addresses, such
        as ``root server (198.41.0.4, …)``."""
        if self.route:
            who = f"server of the route for {self.route}"
        elif self.is_reserve:
            who = "reserve upstream"
        elif self.are_forwarders:
            who = "upstream" if self.view else "resolver in recursion.upstreams"
        else:
            who = "root server"
        who += f" of the view {self.view}" * bool(self.view)
        names = first_few(self.servers, SHOWN_MAX)
        return f"{who} ({names})"

    @property
    def explanation(self) -> str:
        """A description of why the servers are failing."""
        assert self.cause is not None, "the set is lost"
        return EXPLANATIONS[self.cause]

    @property
    def remedy(self) -> str:
        """Advice to the operator on how to fix the cause."""
        assert self.cause is not None, "the set is lost"
        section = f"views.{self.view}" if self.view else "recursion"
        upstreams = "reserve_upstreams" if self.is_reserve else "upstreams"
        key = f"{section}.{'routes' if self.route else upstreams}"
        is_root = not self.route and not self.are_forwarders
        return REMEDIES[self.cause].format(
            key="recursion.root_hints" if is_root and self.cause in UNREACHABLE else key
        )

    def __str__(self) -> str:
        verb = "answered" if self.cause in UNREACHABLE else "given a usable answer"
        text = f"no {self.who} has {verb} since {time_text(self.since_s)}"
        if self.cause is not Cause.SILENT:
            text += f": {self.explanation}"
        return f"{text} ({self.detail})" if self.detail else text


class ServerSet:
    """One worker's health state for the servers of *delegation*. *is_root*: they are the root
    servers. *answered* is the last question that they answered. *is_replaced*: they are lost,
    and the set *reserve* gets their questions."""

    __slots__ = (
        "_asked_s", "_domain_labels", "_is_probing", "_next_probe_s", "_results", "answered",
        "delegation", "finding", "is_reserve", "is_root", "reserve", "since_s", "unanswered",
        "is_replaced", "route",
    )  # fmt: skip

    def __init__(
        self,
        delegation: Delegation,
        *,
        is_root: bool = False,
        is_reserve: bool = False,
        reserve: Delegation | None = None,
        route: WireName | None = None,
    ):
        self.route = route or delegation.apex
        self.is_reserve = is_reserve
        self.is_replaced = False
        self.reserve: ServerSet | None = (
            None if reserve is None else ServerSet(reserve, is_reserve=True)
        )
        self.delegation, self.is_root = delegation, is_root
        self.finding = Finding()
        self.answered: Question | None = None
        self.unanswered = 0
        self.since_s = 0.0
        self._is_probing = False
        self._asked_s = self._next_probe_s = -math.inf
        self._results: dict[int, Result] = {}
        self._domain_labels = max(2, len(labels(delegation.apex)) + 1)

    @property
    def is_lost(self) -> bool:
        """Whether the last conclusive probe failed."""
        return self.finding.cause is not None

    @property
    def is_down(self) -> bool:
        """Whether the last probe got only silence or errors, as when the line is down."""
        return self.finding.cause in UNREACHABLE | {Cause.ERRORS, Cause.REFUSED}

    @property
    def active(self) -> ServerSet:
        """The set that gets the questions now: this one, or its reserve."""
        return self.reserve if self.reserve is not None and self.is_replaced else self

    def forget_failures(self) -> None:
        """End the backoff of the servers."""
        self.delegation.note_answer()
        self.delegation.load.forget_failures()
        for server in self.delegation.servers:
            server.forget_failures()

    def note_failure(self, question: Question, error: int, now_s: float) -> None:
        """Record a question that failed with the info code *error*."""
        self.unanswered += 1
        self._asked_s = now_s
        self._record_result(question, now_s, error)

    def note_answer(self, question: Question, now_s: float) -> None:
        """Record a question that the servers answered."""
        self.answered = question
        if self.unanswered and not self.is_lost:
            self.unanswered -= 1  # No probe is needed while most questions are answered.
        self._record_result(question, now_s, None)

    def _record_result(self, question: Question, now_s: float, error: int | None) -> None:
        # A domain counts once, however many of its names are asked for.
        domain = zlib.crc32(ancestors(question.qname)[-self._domain_labels - 1 :][0])
        results = self._results
        if results.pop(domain, None) is None and len(results) >= DOMAINS_MAX:
            del results[next(iter(results))]
        results[domain] = Result(domain, now_s, error)

    def is_due(self, now_s: float) -> bool:
        """Return whether to probe the servers now."""
        if self._is_probing or now_s < self._next_probe_s:
            return False
        return self.is_lost or self.unanswered > 0

    def begin_probe(self) -> None:
        """Record that a probe has started."""
        self._is_probing = True

    def end_probe(self, now_s: float, finding: Finding | None) -> None:
        """Record that a probe has ended with the result *finding*, which is None if the probe was
        inconclusive."""
        self._is_probing = False
        self.conclude(now_s, finding)

    def conclude(self, now_s: float, finding: Finding | None) -> None:
        """Update the state of the set with the probe result *finding* (None: inconclusive), and
        schedule the next probe."""
        is_good = finding is not None and finding.cause is None
        if is_good or (self.reserve is None and now_s > self._asked_s + FORGOTTEN_S):
            if self.is_lost:
                self._results.clear()  # The recorded failures no longer apply.
            self.finding, self.unanswered, self.is_replaced = Finding(), 0, False
            self._next_probe_s = now_s + AFTER_REPLY_S
            return
        if finding is not None:
            self.since_s = self.since_s if self.is_lost else now_s
            self.finding = finding
            # Silence may be the fault of the line (`reserve_upstreams`), but bad replies are not.
            self.is_replaced |= self.reserve is not None and finding.cause not in UNREACHABLE
        is_idle = now_s > self._asked_s + IDLE_S
        idle_every_s = IDLE_EVERY_S if self.reserve is None else RESERVE_EVERY_S
        self._next_probe_s = now_s + (idle_every_s if is_idle else EVERY_S)

    def report(self, now_s: float) -> SetReport:
        """Return the health report for this set."""
        delegation = self.delegation
        return SetReport(
            route_text(self.route),
            delegation.is_forwarder,
            tuple(known.server.label for known in delegation.servers),
            self.since_s,
            self.unanswered,
            cause=self.finding.cause,
            detail=self.finding.detail,
            is_reserve=self.is_reserve,
            is_replaced=self.is_lost and self.reserve is not None and not self.reserve.is_down,
            results=tuple(one for one in self._results.values() if now_s - one.at_s <= FORGOTTEN_S),
        )


class ServerSets:
    """All server sets of one worker. *root* is the set of root servers, or None if names are never
    resolved iteratively from the root. *with_reserve* is the set of upstreams, if they have a
    *reserve*. If only routes need the root servers, they are reported under *root_route*."""

    def __init__(
        self,
        root: Delegation | None,
        configured: Iterable[Delegation],
        reserve: Delegation | None = None,
        root_route: WireName = ROOT,
    ):
        self.root = None if root is None else ServerSet(root, is_root=True, route=root_route)
        self._unused = {each.apex: each for each in configured if each.servers}
        """The routes that have had no question yet, which periodic checks need not visit."""
        self._configured: dict[WireName, ServerSet] = {}
        if upstreams := self._unused.pop(ROOT, None):
            self._configured[ROOT] = ServerSet(upstreams, reserve=reserve)
        self.with_reserve = None if reserve is None else self._configured[ROOT]

    def __iter__(self) -> Iterator[ServerSet]:
        if self.root is not None:
            yield self.root
        yield from tuple(self._configured.values())
        if (upstreams := self.with_reserve) and upstreams.reserve and upstreams.is_lost:
            yield upstreams.reserve

    def of_route(self, route: WireName) -> ServerSet | None:
        """Return the servers configured for the suffix *route*, or else the root servers."""
        if delegation := self._unused.pop(route, None):
            self._configured[route] = ServerSet(delegation)
        found = self._configured.get(route)
        return self.root if found is None else found.active
