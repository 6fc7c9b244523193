"""Asks the servers of one zone a question until one of them gives a usable response."""

import math
from functools import partial
from typing import Final

from dns_node.resolver.iterator import ask_server, parallel
from dns_node.resolver.iterator.hedging import Race, has_spare_queries
from dns_node.resolver.iterator.own_data import is_elsewhere
from dns_node.resolver.iterator.resolution_state import ResolutionState, Subtask
from dns_node.resolver.iterator.retry_order import RetryOrder, note_better_server
from dns_node.resolver.iterator.server_search import Effort, ServerSearch
from dns_node.resolver.question import Question, Security
from dns_node.resolver.upstreams.attempt import first_attempt
from dns_node.resolver.upstreams.capabilities import SILENT_TRIAL_TIMEOUTS
from dns_node.resolver.upstreams.delegation import Delegation
from dns_node.resolver.upstreams.ignored_queries import ADDRESS_QUERIES, MINIMISED_NAMES, query_kind
from dns_node.resolver.upstreams.name_servers import NameServer, choose, least_tried
from dns_node.resolver.upstreams.outage import EXPLANATION
from dns_node.resolver.upstreams.response_classifier import classify_response
from dns_node.resolver.upstreams.response_kinds import (
    ClassifiedResponse,
    ErrorResponse,
    NoDataResponse,
    NxDomainResponse,
    PositiveAnswer,
    UnusableResponse,
)
from dns_node.resolver.validator.validator import Validator
from dns_node.wire.codes import AA, NOTAUTH, REFUSED
from dns_node.wire.edns_codes import NO_REACHABLE_AUTHORITY, OTHER_ERROR
from dns_node.wire.messages import Message
from dns_node.wire.names import ROOT, ancestors, name_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import DNSKEY, DS, NS

TRIES_MAX: Final = 4
"""Maximum number of queries to one server for one question: three retries (RFC 9520 section
3.1). A hedge may repeat the first of them."""
PARTIAL_TRIES_MAX: Final = 2
"""Maximum number of queries to one server for a minimised name. Some servers never answer such
names, so the full name is tried early."""
PARTIAL_S: Final = 1.5
"""Age of a question from which a timeout for a minimised name leads straight to the full name."""

SILENT_ZONE_TIMEOUTS: Final = 3
"""Number of timeouts after which unknown servers are tested with plainer queries."""

LAME_TRIES_MAX: Final = 3
"""Maximum number of lame servers that get a question when no other server answers. They may have
rejected only one name."""

LAST_RESORT_TIMEOUTS_MAX: Final = 2
"""Number of timeouts of other servers after which a defective response is used."""

RECHECK_S: Final = 4.0
"""Time after a failure from which one question may test a zone that is in backoff."""

ALIVE_S: Final = 15.0
"""Time after a zone's last answer during which a failed question for type A does not count against
the client. No server ignores that type, but some ignore names that don't exist."""

_NEVER: Final = 1 << 20
_ANSWERS: Final = PositiveAnswer, NoDataResponse, NxDomainResponse


def ask_for_keys(
    state: ResolutionState,
    delegation: Delegation,
    servers: list[NameServer],
    first: NameServer,
    asked: Question,
) -> None:
    """Send an early query to the server *first*, which was just *asked* a question, if validation
    is going to need one. *servers* are all servers of *delegation*."""
    validator = state.resolver.validator
    if validator is None or not state.validates or state.in_progress or first.timeouts:
        return
    if asked.qtype in (DS, DNSKEY) or not has_spare_queries(state):
        return
    question = _needed(validator, delegation, asked.qname, state.now_s)
    if question is None or state.sent_before(question):
        return
    if validator.is_validated_from(question.qname, state.sought.qname, state.now_s):
        is_alone = len(servers) == 1
        race = Race(state, delegation, servers, question, query_kind(question.qtype), is_alone)
        race.begin_early(first)


def _needed(
    validator: Validator, delegation: Delegation, qname: WireName, now_s: float
) -> Question | None:
    """Return the question for the keys of a signed zone, unless they are known. A forwarder does
    not show where zones begin, but a second-level domain nearly always is one, and needs its DS."""
    apex = delegation.apex
    if not delegation.is_forwarder:
        is_signed = apex == ROOT or (delegation.ds is not None and delegation.ds.answer)
        if is_signed and validator.cached_status(apex, now_s) is None:
            return Question(apex, DNSKEY)
        return None
    names = ancestors(qname)
    if apex != ROOT or len(names) < 3 or validator.cached_status(names[-3], now_s) is not None:
        return None
    top = validator.cached_status(names[-2], now_s)
    return Question(names[-3], DS) if top and top.security is Security.SECURE else None


def ask_zone(
    state: ResolutionState,
    delegation: Delegation,
    question: Question,
    depth: int,
    avoided: frozenset[NameServer] = frozenset(),
    *,
    is_partial: bool = False,
) -> Subtask[ClassifiedResponse | None]:
    """Return the response of a server of *delegation* to *question*, None when no server gives a
    usable one.

    The response is never an `ErrorResponse` or `UnusableResponse`: these servers are passed over.
    Servers in *avoided* are not asked.  *is_partial*: the name is minimised, so a server may fail
    to understand the question.  Raises BudgetExceeded.
    """
    now_s, load, client = state.now_s, delegation.load, state.client
    kind = query_kind(question.qtype, is_partial=is_partial)
    search = ServerSearch(state, delegation, depth, state.query_time_s(None, question))
    servers = search.servers
    is_probe = is_recheck = False
    if load.may_try(client, kind):
        delegation.reopen()
        _reopen(servers, now_s, kind)
    elif delegation.is_forwarder and (
        delegation.failed_until_s > now_s or all(server.is_paused(now_s) for server in servers)
    ):
        # A few clients whose questions the forwarder ignores must not block it for all.
        is_probe = load.may_probe(client, kind, now_s)
    elif not (delegation.is_forwarder or load.outstanding) and now_s >= load.failed_s + RECHECK_S:
        is_recheck = True
        _reopen(servers, now_s, kind)
    outage = state.resolver.outage
    if state.delegations.is_learnt(delegation) and outage.forbids(delegation, now_s):
        state.explain(NO_REACHABLE_AUTHORITY, EXPLANATION)
        state.step(EXPLANATION)
        return None
    is_in_backoff = delegation.failed_until_s > now_s and not (is_probe or is_recheck)
    if is_in_backoff and not any(server.is_lame(delegation.apex, now_s) for server in servers):
        state.explain(NO_REACHABLE_AUTHORITY, "the servers gave no answer just now")
        return None
    if not is_probe and delegation.is_overloaded(
        servers, now_s, state.resolver.outstanding_max, client
    ):
        state.is_known_failure = True
        state.explain(OTHER_ERROR, "too many questions to these servers are waiting or failing")
        state.step("too many questions to these servers are waiting or failing")
        return None
    load.begin(now_s, client)
    classified = None
    try:
        if delegation.in_parallel > 1:
            classified = yield from parallel.ask(state, delegation, question, avoided, is_probe)
        else:
            inquiry = _ZoneQuery(state, delegation, search, question, kind, avoided, is_probe)
            classified = yield from inquiry.run()
    finally:
        is_alive = kind == ADDRESS_QUERIES and load.answered_s > max(0.0, state.now_s - ALIVE_S)
        load.end(client, kind, is_answered=classified is not None or is_alive)
        if classified is not None:
            load.note_answer(state.now_s, kind)
            state.resolver.note_few_servers(delegation, len(servers), state.now_s)
        elif not delegation.is_forwarder:
            load.note_failure(state.now_s)
    return classified


def _reopen(servers: list[NameServer], now_s: float, kind: int) -> None:
    """End the backoff of *servers* if all are in backoff for *kind*."""
    for server in servers:
        if not server.is_paused(now_s, kind):
            return
    for server in servers:
        server.reopen(kind)


class _ZoneQuery:
    """Asks the servers of a zone one question, in one race after the other."""

    def __init__(
        self,
        state: ResolutionState,
        delegation: Delegation,
        search: ServerSearch,
        question: Question,
        kind: int,
        avoided: frozenset[NameServer],
        is_probe: bool,
    ):
        self._state = state
        self._delegation = delegation
        self._search = search
        self._question = question
        self._kind = kind
        self._is_probe = is_probe
        self._tries: dict[NameServer, int] = dict.fromkeys(avoided, _NEVER)
        self._avoided = avoided
        self._has_looked_up = False
        self._tries_max = PARTIAL_TRIES_MAX if kind == MINIMISED_NAMES else TRIES_MAX
        self._timeouts = 0
        self._timeouts_max = math.inf
        self._lame_tries = 0
        self._suspect: NameServer | None = None
        """A public server whose error may be due to mixed case, a cookie or EDNS."""
        self._has_tested = False
        self._failing: set[NameServer] = set()
        """The servers with a useless response. They rank lower if another one does better."""
        self._is_served = False
        """Whether a reply has shown that some server serves the zone."""
        self._last_resort: tuple[ClassifiedResponse, NameServer] | None = None

    def run(self) -> Subtask[ClassifiedResponse | None]:
        """Return the first good response, or else a defective one that can be used, or None."""
        state, delegation = self._state, self._delegation
        try:
            while self._has_time() and (name_server := (yield from self._next_server())):
                timeouts_before = state.timeouts
                name_server, classified = yield from self._ask(name_server)
                self._timeouts += state.timeouts - timeouts_before
                if isinstance(classified, (ErrorResponse, UnusableResponse)):
                    self._note_unusable(name_server, classified)
                elif classified is not None:
                    note_better_server(state, delegation, name_server, self._failing, self._kind)
                    return self._accept(classified, name_server)
                elif _check_outage(state, delegation):
                    break
        finally:
            if not self._is_served:
                self._note_silence()
        if self._last_resort is not None:
            state.step("no server has a better response: using a defective one")
            return self._accept(*self._last_resort)
        state.explain(NO_REACHABLE_AUTHORITY, _no_answer_from(delegation))
        return None

    def _has_time(self) -> bool:
        """Return whether more timeouts are acceptable, given the alternatives to a good reply."""
        if self._kind == MINIMISED_NAMES and self._timeouts:
            return self._state.now_s < self._state.budget.began_s + PARTIAL_S
        return self._timeouts < self._timeouts_max

    def _next_server(self) -> Subtask[NameServer | None]:
        """Return the server to ask next, or None to give up. Before a server is asked again, more
        addresses are looked up."""
        state, search, apex = self._state, self._search, self._delegation.apex
        while True:
            if begun := state.asked_before(self._question, search.servers, self._tries):
                return begun
            if self._timeouts and (adapted := self._choose(self._adapted_servers(), apex)):
                return adapted if state.now_s < state.until_s else None
            best = self._choose(search.servers, apex)
            tries = _NEVER if best is None else self._tries.get(best, 0)
            if best is not None and not tries and self._tries and self._needs_lookup(best):
                self._has_looked_up = True
                yield from search.find_more(Effort.MISSING)
            elif not tries or not (yield from search.find_more(self._effort(tries))):
                break
        if state.now_s >= state.until_s or state.timeouts >= state.timeouts_max:
            return None
        if best is not None and tries <= 1 and not _seems_down(best, state.now_s):
            return best
        if self._is_served and (self._last_resort or self._kind == MINIMISED_NAMES):
            return None
        return self._second_chance() or best

    def _needs_lookup(self, best: NameServer) -> bool:
        """Return whether to look for another provider's server before a retry goes to *best*."""
        if self._has_looked_up:
            return False
        return RetryOrder(self._state, self._delegation, self._tries).needs_lookup(best)

    def _second_chance(self) -> NameServer | None:
        """Return a server that was lame for other questions, or else one whose error for this
        question is worth a test with plainer queries."""
        state, apex = self._state, self._delegation.apex
        lame = [
            each
            for each in self._search.servers
            if each.is_lame(apex, state.now_s, self._kind)
            and (each, apex, self._question) not in state.rejected
        ]
        if self._lame_tries < LAME_TRIES_MAX and (chosen := self._choose(lame, None)):
            self._lame_tries += 1
            return chosen
        if self._suspect is None or self._has_tested:
            return None
        self._has_tested = True
        self._tries[self._suspect] = 0
        return self._suspect

    def _effort(self, tries: int) -> Effort:
        """Return how hard to look for more servers, if the best one has had *tries* queries."""
        if self._last_resort is not None:
            return Effort.MISSING
        if tries == _NEVER:
            return Effort.POSTPONED
        return Effort.GLUE if tries == 1 else Effort.OTHER_FAMILY

    def _adapted_servers(self) -> list[NameServer]:
        """Return the servers that have meanwhile answered another question's plainer query, unless
        they have failed this question in another way."""
        began_s, now_s = self._search.began_s, self._state.now_s
        replied = (each for each in self._search.servers if each.replied_s > began_s)
        adapted = (each for each in replied if each.capabilities.without(now_s))
        return [each for each in adapted if each not in self._failing]

    def _choose(self, servers: list[NameServer], apex: WireName | None) -> NameServer | None:
        state = self._state
        at_s = math.inf if self._is_probe else state.now_s  # A probe ignores backoff.
        if not self._tries:
            return choose(servers, self._tries, apex, at_s, self._kind)
        left = [each for each in servers if self._tries.get(each, 0) < self._tries_max]
        if not (left := least_tried(left, self._tries, apex, at_s, self._kind)):
            return None
        # Servers at the same distance often belong together, whatever their names.
        prefers_far = len(self._avoided | self._failing) > 1
        return RetryOrder(state, self._delegation, self._tries).best(left, prefers_far=prefers_far)

    def _begin_race(self, name_server: NameServer) -> Race:
        state, delegation, question = self._state, self._delegation, self._question
        tries = self._tries.get(name_server, 0)
        # A minimised question that servers may not understand is not worth a longer timeout.
        is_alone = (
            self._kind != MINIMISED_NAMES
            and len(self._search.servers) == 1
            and not state.resolver.unresolved_names(delegation, state.now_s)
        )
        # Timeouts of the zone's other servers count too, or a zone with many would run out of time.
        is_zone_silent = self._timeouts >= SILENT_ZONE_TIMEOUTS
        attempt = first_attempt(
            name_server,
            state.query_time_s(name_server, question),
            self._kind,
            is_rd=delegation.is_forwarder,
            is_cd=delegation.is_forwarder and state.asks_with_cd,
            transport=delegation.transport,
            scope=delegation.scope,
            timeouts=SILENT_TRIAL_TIMEOUTS if is_zone_silent else name_server.timeouts,
            is_retry=self._timeouts > 0,
        )
        attempt.tests_errors = self._has_tested and name_server == self._suspect
        servers = [each for each in self._search.servers if each not in self._tries]
        if self._avoided or self._failing:
            # A nearer server was passed over for a reason, but would win the race.
            servers = [each for each in servers if each.expected_s >= name_server.expected_s]
        race = Race(state, delegation, servers, question, self._kind, is_alone)
        is_first = not self._tries and attempt.trial is None
        if race.begin(name_server, attempt, tries, may_probe=is_first) and is_first:
            ask_for_keys(state, delegation, servers, name_server, question)
        return race

    def _count_try(self, name_server: NameServer) -> None:
        # A kind of question that the server usually ignores is asked only once.
        is_ignored = name_server.ignores(self._kind)
        self._tries[name_server] = _NEVER if is_ignored else self._tries.get(name_server, 0) + 1

    def _ask(self, first: NameServer) -> Subtask[tuple[NameServer, ClassifiedResponse | None]]:
        """Run a race that begins with the server *first*. Return the server that has replied and
        its classified response, or else *first* and None."""
        state, delegation, question = self._state, self._delegation, self._question
        race = self._begin_race(first)
        winner = yield from race.finish()
        for name_server in race.unanswered:
            self._count_try(name_server)
        if winner is None:
            return first, None
        name_server, response = winner
        self._count_try(name_server)
        if response is None:  # The server has replied, but then failed, for example over TCP.
            self._failing.add(name_server)
            state.resolver.history.note_failure(delegation.apex, name_server, state.now_s)
        if response is None or isinstance(response, UnusableResponse):
            return name_server, response
        classified = classify_response(
            response,
            question,
            delegation.apex,
            is_forwarder=delegation.is_forwarder,
            is_spoof_proof=state.is_spoof_proof,
            is_elsewhere=partial(is_elsewhere, state, delegation.apex, question.qtype),
        )
        if response.flags & AA and isinstance(classified, _ANSWERS):
            _add_child_servers(state, delegation, response)
        return name_server, classified

    def _accept(
        self, classified: ClassifiedResponse, name_server: NameServer
    ) -> ClassifiedResponse:
        self._is_served = True
        self._state.answered_by = name_server
        self._delegation.note_answer()
        if self._lame_tries or self._has_tested:
            name_server.forget_lameness(self._delegation.apex)
        return classified

    def _note_unusable(
        self, name_server: NameServer, classified: ErrorResponse | UnusableResponse
    ) -> None:
        """Exclude the server from this question. If it seems lame, other questions of the same
        type prefer other servers too."""
        ask_server.explain_unusable(self._state, name_server, classified)
        self._tries[name_server] = _NEVER
        history = self._state.resolver.history
        history.note_failure(self._delegation.apex, name_server, self._state.now_s)
        is_settled = name_server.capabilities.is_settled(self._delegation.scope, self._state.now_s)
        if not (is_settled or name_server.is_private or self._kind == MINIMISED_NAMES):
            self._suspect = name_server
        if isinstance(classified, ErrorResponse):
            is_lame = classified.rcode in (REFUSED, NOTAUTH)
        elif classified.last_resort is None:
            is_lame = not classified.serves_zone
        else:
            is_lame = False
            self._last_resort = classified.last_resort, name_server
            self._timeouts_max = min(self._timeouts_max, self._timeouts + LAST_RESORT_TIMEOUTS_MAX)
        if is_lame and not self._delegation.is_forwarder and self._kind != MINIMISED_NAMES:
            name_server.note_lame(self._delegation.apex, self._state.now_s, self._kind)
            self._state.rejected.add((name_server, self._delegation.apex, self._question))
        else:
            self._is_served = True
            self._failing.add(name_server)

    def _note_silence(self) -> None:
        """Start the backoff of the zone, but only if all of its servers are lame or in backoff.

        A timeout for one name is not enough, because servers that drop some questions answer
        others. Lame servers are still asked during the backoff, but the parent zone is not.
        """
        state, delegation, now_s = self._state, self._delegation, self._state.now_s
        servers = self._search.servers
        if any(server.ignores(self._kind) for server in servers):
            state.step("the servers only answer questions for other types")
        if any(number < _NEVER for number in self._tries.values()):
            # The budget may run out before all servers were asked, so explain it here too.
            state.explain(NO_REACHABLE_AUTHORITY, _no_answer_from(delegation))
        if delegation.failed_until_s > now_s or state.resolver.unresolved_names(delegation, now_s):
            return
        if all(each.is_paused(now_s) or each.is_lame(delegation.apex, now_s) for each in servers):
            delegation.note_failure(now_s)


def _seems_down(name_server: NameServer, now_s: float) -> bool:
    return name_server.timeouts > 1 or name_server.family.last_until_s > now_s


def _check_outage(state: ResolutionState, delegation: Delegation) -> bool:
    """Report a timeout of a server of *delegation* to the outage detector. Return whether this node
    is cut off from the Internet, so that asking the other servers is pointless."""
    if not state.delegations.is_learnt(delegation):
        return False
    state.resolver.outage.note_silence(state.now_s)
    if not state.resolver.outage.is_on(state.now_s):
        return False
    state.explain(NO_REACHABLE_AUTHORITY, EXPLANATION)
    state.step(EXPLANATION)
    return True


def _no_answer_from(delegation: Delegation) -> str:
    if delegation.is_forwarder:
        who = "configured resolver"
    elif delegation.apex == ROOT:
        who = "root server"
    else:
        who = f"name server of {name_text(delegation.apex)}"
    return f"no {who} gave a usable answer"


def _add_child_servers(state: ResolutionState, delegation: Delegation, response: Message) -> None:
    """Add the name servers that the child zone's NS RRset lists but the parent's does not.

    They are looked up only when the servers from the parent zone fail, and they expire with the
    parent's delegation.
    """
    if delegation.is_forwarder:
        return
    names = [
        record.rdata
        for record in response.answer + response.authority
        if record.rrtype == NS and record.owner == delegation.apex and record.rdata != b"\0"
    ]
    if names and not set(delegation.names).issuperset(names):
        names_max = state.resolver.settings.limits.name_servers_max
        state.delegations.add_names(delegation, tuple(names), names_max)
