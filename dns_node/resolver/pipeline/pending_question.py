"""A client's question that is being resolved."""

from dns_node.dns.answer.decisions import Recurse
from dns_node.query_log.events import Source
from dns_node.resolver.budget import Budget
from dns_node.resolver.iterator.handover import Handover
from dns_node.resolver.iterator.resolution import Resolution
from dns_node.resolver.pipeline.admission import Admitted, Excess, client_of
from dns_node.resolver.policy.decision import Match
from dns_node.resolver.policy.policy import PolicyCheck
from dns_node.resolver.question import ExtendedError, Outcome, Question
from dns_node.resolver.upstreams.name_servers import NameServer
from dns_node.transports.answering import Local, Send
from dns_node.wire.codes import REFUSED
from dns_node.wire.edns_codes import OTHER_ERROR


class PendingQuestion:
    """The state of a client's question during resolution: the client, its admission slots, and the
    budget spent so far."""

    __slots__ = (
        "admitted", "began_s", "budget", "has_local", "local", "octets", "question",
        "matches", "recurse", "policy_check", "send", "handover", "source", "upstream", "has_due",
        "has_failed",
    )  # fmt: skip

    def __init__(self, recurse: Recurse, octets: bytes, local: Local, send: Send, began_s: float):
        self.recurse = recurse
        self.question = Question(recurse.name, recurse.query.qtype, recurse.query.qclass)
        self.octets = octets
        self.local = local
        self.send = send
        self.began_s = began_s
        self.admitted: Admitted | None = None
        self.policy_check: PolicyCheck | None = None
        self.budget: Budget | None = None
        self.handover = recurse.handover if isinstance(recurse.handover, Handover) else None
        self.has_local = self.has_due = self.has_failed = False
        self.matches: list[Match] = []
        self.source = Source.LOCAL  # until a question is resolved
        self.upstream: NameServer | None = None

    def note_source(self, outcome: Outcome, resolution: Resolution) -> None:
        """Record for the query log where the *outcome* of *resolution* came from."""
        if resolution.budget.queries and not outcome.is_stale:
            self.source, self.upstream = Source.UPSTREAM, resolution.upstream or self.upstream
        else:
            self.source, self.upstream = Source.CACHE, None

    @property
    def client(self) -> bytes:
        """The client's netblock, by which the limits are counted."""
        return client_of(self.recurse.client.address)

    @property
    def is_known(self) -> bool:
        """Whether the client's address is verified, by the transport or by a valid cookie."""
        return self.recurse.client.transport.is_address_proven or self.recurse.has_good_cookie


def is_fruitless(outcome: Outcome, budget: Budget | None) -> bool:
    """Return whether *outcome* has no answer records although *budget* shows that upstream queries
    were sent."""
    return budget is not None and budget.queries > 0 and not outcome.answer


def refusal(excess: Excess) -> Outcome:
    """Return the REFUSED outcome for a question that exceeds the limit *excess*."""
    text = "too many questions at once"
    if excess is Excess.FRUITLESS:
        text = "too many questions for names in this zone that do not exist or fail"
    return Outcome(REFUSED, errors=(ExtendedError(OTHER_ERROR, text),))
