"""Tests servers before they are configured as upstreams, with queries that are sent the way
the resolver would send them."""

import logging
from collections.abc import Sequence
from typing import Any, Final

import msgspec
from twisted.internet.defer import Deferred

from dns_node.diagnostics.errors import WireError
from dns_node.diagnostics.metrics import Counters
from dns_node.resolver.pipeline.bootstrap import Bootstrap
from dns_node.resolver.question import Ask, Event, Failed, Fault, Question, Server
from dns_node.resolver.settings import ResolverSettings
from dns_node.resolver.upstreams.datagrams import Datagrams
from dns_node.resolver.upstreams.message import compose_query, parse_response
from dns_node.resolver.upstreams.outgoing_queries import OutgoingQueries
from dns_node.resolver.upstreams.own_addresses import OwnAddresses
from dns_node.resolver.upstreams.random_numbers import RandomBits
from dns_node.resolver.upstreams.stated_reasons import describe_error, stated_reason
from dns_node.resolver.upstreams.streams import Streams
from dns_node.system.world import World
from dns_node.wire.codes import AA, NOERROR, NXDOMAIN, RA, REFUSED, TC
from dns_node.wire.edns_codes import BLOCKING_CODES, NOT_READY
from dns_node.wire.names import ROOT, name_text, parse_name
from dns_node.wire.rrtypes import DNSKEY, NS, RRSIG, SOA, A
from dns_node.wire.transport import Transport

TIMEOUT_S: Final = 3.0
NAMED_TIMEOUT_S: Final = 8.0
PAYLOAD_OCTETS: Final = 1232
ONLY_OWN_NAMES: Final = "It answers only for the names that it knows."

REAL_NAME: Final = Question(parse_name("example.com."), A)
"""The test for a resolver of all names. Some refuse the SOA of the root zone, but work."""
ROOT_KEYS: Final = Question(ROOT, DNSKEY)
"""The second test for such a resolver, if its answers are validated."""

_log = logging.getLogger("dns_node.recursion")


class Candidate(msgspec.Struct, frozen=True):
    """A *server* to be tested for the names at and below *suffix*: a resolver, or an authoritative
    server if *is_stub*. *needs_signatures* means that it must return DNSSEC signatures."""

    server: Server
    transport: Transport
    suffix: bytes = ROOT
    is_stub: bool = False
    needs_signatures: bool = False
    is_route: bool = False

    @property
    def questions(self) -> tuple[Question, ...]:
        """The questions that the server must answer."""
        if self.is_stub or self.suffix != ROOT:
            return (Question(self.suffix, SOA),)
        return (REAL_NAME, ROOT_KEYS) if self.needs_signatures else (REAL_NAME,)

    @property
    def timeout_s(self) -> float:
        """How long the test waits for the server."""
        return NAMED_TIMEOUT_S if self.server.is_named else TIMEOUT_S


class Verdict(msgspec.Struct, frozen=True):
    """The result of testing a candidate: whether it *works*, a one-sentence explanation, and the
    time taken."""

    works: bool
    text: str
    time_ms: float = 0.0


async def try_servers(
    world: World,
    reactor: Any,
    candidates: Sequence[Candidate],
    lookups: ResolverSettings,
    own: OwnAddresses,
) -> list[Verdict]:
    """Ask all *candidates* at once their `Candidate.questions`; return a verdict for each,
    within `TIMEOUT_S`, or `NAMED_TIMEOUT_S` if a host name has to be resolved with the settings
    *lookups*."""
    datagrams, streams = Datagrams(RandomBits(world.rng)), Streams(reactor, world.clock.monotonic)
    bootstrap = Bootstrap(datagrams, streams, reactor, world.rng, own, Counters(), _report)
    bootstrap.configure(lookups)
    asks = OutgoingQueries(datagrams, streams, reactor, bootstrap.named_servers)
    began_s = reactor.seconds()

    def begin(candidate: Candidate, question: Question) -> Deferred[Verdict]:
        query = compose_query(
            question, world.rng.getrandbits(16), is_rd=not candidate.is_stub,
            is_do=True, payload=PAYLOAD_OCTETS, is_padded=candidate.transport.is_padded,
        )  # fmt: skip
        ask = Ask(0, candidate.server, candidate.transport, query, candidate.timeout_s)
        ended: Deferred[Event] = Deferred()
        asks.put(ask, ended.callback)
        return ended.addCallback(
            lambda event: Verdict(
                *evaluate(candidate, question, event), round((reactor.seconds() - began_s) * 1e3, 1)
            )
        )

    datagrams.start(reactor)
    try:
        begun = [[begin(one, question) for question in one.questions] for one in candidates]
        verdicts = [[await ended for ended in each] for each in begun]
    finally:
        # Close later: this code may be running in the callback of one of these sockets.
        reactor.callLater(0, _close, reactor, bootstrap, datagrams, streams)
    return [_combine(*each) for each in verdicts]


def _combine(first: Verdict, root_keys: Verdict | None = None) -> Verdict:
    """Return the verdict on a server from those on its `Candidate.questions`."""
    if not first.works or root_keys is None or root_keys.works:
        return first
    text = f"It resolves names, but its answers can't be validated. {root_keys.text}"
    return Verdict(False, text, root_keys.time_ms)


def _report(what: str, error: BaseException) -> None:
    _log.error("%s", what, exc_info=error)


def _close(reactor: Any, bootstrap: Bootstrap, datagrams: Datagrams, streams: Streams) -> None:
    bootstrap.stop()
    reactor.removeReader(datagrams)
    datagrams.close()
    streams.close()


def evaluate(candidate: Candidate, question: Question, event: Event) -> tuple[bool, str]:
    """Evaluate *event*, the reply to *question* or its failure. Return whether *candidate* is
    usable, and a one-sentence explanation for the operator."""
    if isinstance(event, Failed):
        if event.is_timeout:
            return False, f"No reply within {candidate.timeout_s:.0f} seconds."
        return False, _describe_failure(candidate, event)
    try:
        reply = parse_response(event.octets)
    except WireError:
        return False, "Its reply is malformed."
    name = name_text(question.qname)[:-1] or "the root zone"
    if question == ROOT_KEYS:
        name = "the keys of the root zone, which recursion.validation needs"
    reason = stated_reason(reply)
    code = None if reason is None else reason.code
    if candidate.is_route and reply.rcode == REFUSED and code == NOT_READY:
        return True, ONLY_OWN_NAMES  # This is what dnsmasq sends if it has no upstream.
    if reply.rcode not in (NOERROR, NXDOMAIN) or code in BLOCKING_CODES:
        return False, f"When asked for {name}, it answers {describe_error(reply.rcode, reason)}."
    if candidate.is_stub:
        is_referral = any(
            record.rrtype == NS and record.owner == candidate.suffix for record in reply.authority
        )
        if not reply.flags & AA and not is_referral:
            return False, f"It answers, but is not authoritative for {name}."
    elif not reply.flags & (RA if candidate.suffix == ROOT else RA | AA):
        return False, "It answers, but does not resolve names for this node."
    is_signed = any(record.rrtype == RRSIG for record in reply.answer)
    if question == ROOT_KEYS and not is_signed and not reply.flags & TC:
        return False, "It answers without DNSSEC signatures, which recursion.validation needs."
    return True, f"It answers that {name} does not exist." if reply.rcode else "It answers."


def _describe_failure(candidate: Candidate, event: Failed) -> str:
    """Return a sentence that explains *event* to the operator."""
    if event.fault is Fault.CLIENT_CERTIFICATE_REQUIRED:
        return "It wants a client certificate, which the node does not send."
    if event.fault is Fault.BAD_CERTIFICATE:
        return f"Its certificate is not trusted, or not valid for {candidate.server.tls_name}."
    if event.fault is Fault.PORT_CLOSED:
        return "Nothing listens on this port."
    if event.fault is Fault.HTTP_ERROR:
        return f"Check the URL: {event.reason}."
    if event.fault is Fault.NO_ADDRESS:
        return f"Not asked: {event.reason}. Check the name, or set recursion.bootstrap."
    transport = candidate.transport
    if transport.alpn and event.fault in (Fault.TLS_ERROR, Fault.CONNECTION_LOST):
        name, port = transport.name.upper(), transport.default_port
        check = f"Check that it offers DNS over {name} on this port, usually {port}."
        return f"No reply over {name}. {check}"
    return f"No reply: {event.description}."
