"""The state that the subtasks of one resolution share.

Subtasks are generators. A subtask sends queries (`send`), yields, and is resumed with the event for
one of those queries. The resolution logic therefore reads sequentially and never touches a socket.
"""

import math
from collections.abc import Callable, Container, Generator, Iterable, Sequence
from copy import copy

from msgspec.structs import replace

from dns_node.diagnostics.messages import Message
from dns_node.resolver.budget import Budget
from dns_node.resolver.iterator.handover import Exchange, Handover
from dns_node.resolver.iterator.lookup_result import LookupResult
from dns_node.resolver.iterator.resolver_state import FALLBACK_S, ResolverState
from dns_node.resolver.own_zones import OwnZones
from dns_node.resolver.question import (
    Ask,
    Event,
    ExtendedError,
    Forget,
    Outcome,
    Question,
    Recall,
    Replied,
    Step,
)
from dns_node.resolver.responsibility import Responsible
from dns_node.resolver.trace import trace_line
from dns_node.resolver.upstreams.address_table import Addresses
from dns_node.resolver.upstreams.attempt import Attempt
from dns_node.resolver.upstreams.capabilities import CASE
from dns_node.resolver.upstreams.name_servers import NameServer
from dns_node.wire.names import ROOT
from dns_node.wire.rrset import WireName

type Subtask[T] = Generator[None, Event, T]
"""A subtask of a resolution that returns a T."""

FindAddresses = Callable[["ResolutionState", Question, int, bool], Subtask[Addresses | None]]
"""A function that resolves a name server's address (`own_lookups.find_addresses`)."""


class ResolutionState:
    """The mutable state of resolving one question, shared by all steps of the resolution.

    - *client*: the client's netblock, empty for this node's own lookups.
    - *sought*: the question being resolved now: first the client's, then each alias target.
    - *actions*: actions not yet returned to the driver. *outstanding*: queries that await a reply.
    - *background*: queries that no step waits for. *early*: those that a later step may take over.
    - *received*: replies that had arrived before a step took over their queries.
    - *timer_s*: the time at which the task is resumed without an event.
    - *errors*: extended errors for the outcome. *steps*: the `WHY` trace, or None if not requested.
    - *in_progress*: the stack of address and key lookups, used to detect loops.
    - *minimised*: number of minimised queries so far (RFC 9156).
    - *address_lookups*: the name servers that were looked up, as pairs of zone and name.
      *failed_lookups*: the lookups that failed. *postponed*: those that were interrupted after too
      many timeouts. *is_limited*: a lookup was left out because of a limit.
    - *rejected*: the server, zone and question of each lame response.
    - *edns_checked*: the downgraded servers that were tried with EDNS again.
    - *timeouts*: number of queries that timed out. The current lookup ends at *timeouts_max*.
    - *answered_by*: the server that sent the last response. *is_spoof_proof*: that response is
      protected by a handshake or a cookie.
    - *upstream*: the server that gave the last answer about the client's name or its aliases.
    - *heard*: the results from servers for the names of the alias chain, cacheable or not.
    - *has_stale*: the cache holds expired data for a name that was queried. *is_renewing*: that
      name is *sought*. *stale_target*: its target, if the expired data is an alias.
    - *has_due*: a cache entry was used that is about to expire.
    - *may_ask*: if false, no queries are sent and only cached and local data is used.
    - *given_to_validator*: the DS and DNSKEY questions whose records the validator has received.
      *skips_copies*: it has rejected some records, so only real servers are asked.
    - *is_known_failure*: the failure came from the cache.
    - *has_checked_upstreams*: the upstreams were already compared with their reserve.
    - *has_retried_parent*: a parent zone was already asked for a fresh referral.
    - *is_recalling*: the task is waiting for the result of a `Recall`, and for no server.
    - *handover*: the work of the native core, while it is being replayed after a fallback.
    - *until_s*: the deadline of the current strategy, such as forwarding. It is earlier than the
      budget's deadline if a fallback remains.
    """

    __slots__ = (
        "_responsible",
        "actions",
        "address_lookups",
        "answered_by",
        "background",
        "began_s",
        "budget",
        "client",
        "delegations",
        "early",
        "edns_checked",
        "errors",
        "failed_lookups",
        "find_addresses",
        "given_to_validator",
        "handover",
        "has_checked_upstreams",
        "has_due",
        "has_retried_parent",
        "has_stale",
        "heard",
        "in_progress",
        "is_bogus",
        "is_cd",
        "is_known_failure",
        "is_limited",
        "is_prefetch",
        "is_recalling",
        "is_refresh",
        "is_renewing",
        "is_spoof_proof",
        "may_ask",
        "minimised",
        "next_number",
        "now_s",
        "outstanding",
        "own_zones",
        "postponed",
        "question",
        "received",
        "rejected",
        "resolver",
        "skips_copies",
        "sought",
        "stale_target",
        "steps",
        "timeouts",
        "timeouts_max",
        "timer_s",
        "until_s",
        "upstream",
        "validates",
    )

    def __init__(
        self,
        resolver: ResolverState,
        question: Question,
        now_s: float,
        find_addresses: FindAddresses,
        *,
        is_cd: bool = False,
        is_refresh: bool = False,
        is_prefetch: bool = False,
        wants_steps: bool = False,
        own_zones: OwnZones | None = None,
        budget: Budget | None = None,
        client: bytes = b"",
    ):
        self.resolver = resolver
        self.find_addresses = find_addresses
        self.question = self.sought = question
        self.client = client
        self.began_s = self.now_s = now_s
        self.budget = budget or Budget(resolver.settings.limits, now_s)
        self.until_s = self.budget.deadline_s
        if resolver.fallback is not None:
            self.until_s = min((now_s + self.until_s) / 2, self.budget.began_s + FALLBACK_S)
        self.is_cd = is_cd
        self.is_refresh = is_refresh or is_prefetch
        self.is_prefetch = is_prefetch
        self.own_zones = own_zones or resolver.own_zones
        self._responsible: dict[Question, Responsible] = {}
        self.given_to_validator: set[Question] = set()
        self.skips_copies = False
        self.actions: list[Ask | Forget | Recall | Outcome] = []
        self.outstanding: dict[int, NameServer] = {}
        self.background: dict[int, Exchange] = {}
        self.early: list[Exchange] = []
        self.received: list[Replied] = []
        self.timer_s = math.inf
        self.errors: dict[int, ExtendedError] = {}
        self.steps: list[Step] | None = [] if wants_steps else None
        self.in_progress: list[Question] = []
        self.minimised = 0
        self.next_number = 0
        self.delegations = resolver.delegations
        self.address_lookups: set[tuple[WireName, WireName]] = set()
        self.failed_lookups: set[Question] = set()
        self.postponed: set[Question] = set()
        self.rejected: set[tuple[NameServer, WireName, Question]] = set()
        self.edns_checked: set[NameServer] = set()
        self.is_limited = self.has_checked_upstreams = False
        self.timeouts = 0
        self.timeouts_max = math.inf
        self.validates = resolver.validator is not None and not is_cd
        self.answered_by: NameServer | None = None
        self.upstream: NameServer | None = None
        self.has_stale = self.is_bogus = self.is_known_failure = self.is_spoof_proof = False
        self.has_retried_parent = self.is_recalling = self.is_renewing = self.has_due = False
        self.handover: Handover | None = None
        self.may_ask = True
        self.stale_target: WireName | None = None
        self.heard: dict[Question, LookupResult] = {}

    def fork(self, budget: Budget | None) -> ResolutionState:
        """Return the state for a concurrent task that works on the same question and is charged to
        *budget*. Both tasks share the received results and the trace."""
        other = ResolutionState(
            self.resolver,
            self.question,
            self.now_s,
            self.find_addresses,
            is_cd=self.is_cd,
            own_zones=self.own_zones,
            budget=budget,
            client=self.client,
        )
        other.heard, other.steps, other.began_s = self.heard, self.steps, self.began_s
        other.background = self.background
        return other

    def responsible(self, question: Question) -> Responsible:
        """Return who is responsible for *question*. That does not change during a resolution."""
        if (found := self._responsible.get(question)) is None:
            found = self.resolver.responsible(question, self.own_zones(question))
            self._responsible[question] = found
        return found

    @property
    def asks_with_cd(self) -> bool:
        """Whether to set CD in queries to upstream resolvers. CD is needed if this resolver or the
        client does the validation, so that upstreams don't withhold data that they consider bogus
        (RFC 6840 section 5.9)."""
        return self.is_cd or self.validates

    def falls_back(self) -> bool:
        """Switch to recursion after the upstreams have failed, if fallback is enabled. Return
        whether to retry the question.

        Names under a configured route never fall back. Instead, the servers of the route are
        retried for the time that is left in the budget.
        """
        fallback = self.resolver.fallback
        if fallback is None or self.delegations is fallback:
            return False
        question = self.in_progress[-1] if self.in_progress else self.sought
        if self.responsible(question).route != ROOT:
            was_hurried = self.until_s < self.budget.deadline_s
            self.until_s = self.budget.deadline_s
            return was_hurried
        self.step("the forwarders do not answer: falling back to recursion")
        self.delegations = fallback
        self.until_s = self.budget.deadline_s
        return True

    def send(
        self,
        name_server: NameServer,
        question: Question,
        attempt: Attempt,
        query: bytes,
        timeout_s: float,
    ) -> Exchange:
        """Send *query* to *name_server*. Raises BudgetExceeded."""
        budget = self.budget
        if delay_s := name_server.line.delay_s:
            budget.allow_for_line(delay_s)
        if self.until_s >= budget.answer_by_s:
            self.until_s = budget.deadline_s
        budget.charge_query(self.now_s)
        left_s = self.until_s - self.now_s
        if timeout_s > left_s:
            # The current strategy's deadline may have passed while the question's has not.
            timeout_s = left_s if left_s > 0 else budget.deadline_s - self.now_s
        number = self.next_number
        self.next_number = number + 1
        self.outstanding[number] = name_server
        name_server.asked += 1
        name_server.in_flight += 1
        server, is_lower_case = name_server.server, not attempt.has & CASE
        ask = Ask(
            number,
            server,
            attempt.transport,
            query,
            timeout_s,
            is_lower_case,
            attempt.is_repeat,
            self.resolver.invalidations.generation,
        )
        self.actions.append(ask)
        return Exchange(
            name_server, question, ask, attempt.kind, self.now_s, self.now_s + timeout_s
        )

    def detach(self, exchange: Exchange) -> None:
        """Stop waiting for the outstanding query *exchange*, but leave it in the background."""
        del self.outstanding[exchange.ask.number]
        self.background[exchange.ask.number] = exchange

    def keep_early(self, exchange: Exchange) -> None:
        """Leave the outstanding query *exchange* to a later step."""
        exchange.is_early = True
        self.detach(exchange)
        self.early.append(exchange)

    def drop_early_queries(self) -> None:
        """Let no step take over the early queries any more."""
        while self.early:
            self.early.pop().is_early = False

    def adopt_background(self, exchanges: Iterable[Exchange]) -> None:
        """Take over the background queries of the native core."""
        for each in map(copy, exchanges):
            if each.is_early:
                self.early.append(each)
            if each.reply is None:
                each.name_server.in_flight += 1
                self.background[each.ask.number] = each
                self.actions.append(replace(each.ask, is_counted=True))

    def resume(self, handover: Handover) -> None:
        """Adopt the progress of the native core. The replay consumes a copy of *handover*."""
        exchanges, descents = list(handover.exchanges), list(handover.descents)
        self.handover = replace(handover, exchanges=exchanges, descents=descents)
        self.errors = {error.code: error for error in handover.errors}
        self.adopt_background(handover.background)
        self.minimised = handover.minimised
        self.address_lookups = set(handover.address_lookups)

    def sent_before(self, question: Question) -> list[Exchange]:
        """Return the queries for *question* that a step can take over: those of the native core
        before it fell back, and the early ones."""
        if self.handover is None and not self.early:
            return []
        of_core = self.handover.exchanges if self.handover else []
        early = [each for each in self.early if each.is_early]
        return [each for each in of_core + early if each.question == question]

    def asked_before(
        self, question: Question, servers: Sequence[NameServer], tried: Container[NameServer]
    ) -> NameServer | None:
        """Return a server among *servers*, and not in *tried*, that has a query of
        `sent_before`."""
        for each in self.sent_before(question):
            if each.name_server in servers and each.name_server not in tried:
                return each.name_server
        return None

    def query_time_s(self, name_server: NameServer | None, question: Question) -> float:
        """Return when *question* was sent before to *name_server* (None: to any server), or else
        the current time. A replayed query must get the parameters of that time."""
        for each in self.sent_before(question):
            if each.name_server == name_server or (name_server is None and not each.is_early):
                return each.sent_s
        return self.now_s

    def replay(
        self, name_server: NameServer, question: Question, attempt: Attempt
    ) -> Exchange | None:
        """If this query was sent before, make it outstanding and return it."""
        for each in self.sent_before(question):
            wanted = name_server, attempt.transport, not attempt.has & CASE
            if (each.name_server, each.ask.transport, each.ask.is_lower_case) == wanted:
                self._take_over(each)
                return each
        return None

    def _take_over(self, exchange: Exchange) -> None:
        number = exchange.ask.number
        self.outstanding[number] = exchange.name_server
        if self.handover is not None and not exchange.is_early:
            self.handover.exchanges.remove(exchange)
        exchange.is_early = False
        if self.background.pop(number, None) is not None:
            return
        exchange.name_server.in_flight += 1
        if exchange.reply is None:
            self.actions.append(replace(exchange.ask, is_counted=True))
        else:
            self.received.append(exchange.reply)

    def forget(self, number: int) -> None:
        """Cancel the query *number* if it is outstanding."""
        name_server = self.outstanding.pop(number, None)
        if name_server is not None:
            name_server.in_flight -= 1
            self.actions.append(Forget(number))

    def explain(self, code: int, text: str = "", reason: ExtendedError | None = None) -> None:
        """Add an extended error (RFC 8914) to the outcome. For each code, the first one with an
        upstream's *reason* counts, or else the first one."""
        if code not in self.errors or (reason and not self.errors[code].reason):
            self.errors[code] = ExtendedError(code, text, reason)

    def step(self, line: str | Message, *values: object) -> None:
        """Add *line* to the `WHY` trace, if there is one. Text is a template for `trace_line`."""
        if self.steps is not None and len(self.steps) < 500:
            message = trace_line(line, *values) if isinstance(line, str) else line
            self.steps.append(Step(self.now_s - self.began_s, message))
