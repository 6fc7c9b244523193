"""The connection of one check to the Internet: a resolver of its own, and queries to one server.

The resolver starts at the root servers with an empty cache. It has no zones, views, routes,
upstreams or block lists, so it finds what any other resolver would find now.
"""

import ipaddress
import logging
from collections.abc import Awaitable, Iterable
from typing import Any, Final

from msgspec.structs import replace
from twisted.internet.defer import Deferred, DeferredList, ensureDeferred

from dns_node.config.schema import Settings
from dns_node.diagnostics.errors import WireError
from dns_node.diagnostics.metrics import Counters
from dns_node.dns.answer.access import Networks
from dns_node.dns.dnssec.records import MalformedRdataError, parse_signature
from dns_node.features.zone_checks.findings import UncheckedError, host_text
from dns_node.resolver.from_config import resolver_settings
from dns_node.resolver.iterator.resolver import Resolver
from dns_node.resolver.pipeline.server_trial import PAYLOAD_OCTETS
from dns_node.resolver.pipeline.shared_questions import Questions
from dns_node.resolver.question import Ask, Event, Failed, Fault, Outcome, Question, Server
from dns_node.resolver.settings import Limits, Mode
from dns_node.resolver.upstreams.datagrams import Datagrams
from dns_node.resolver.upstreams.message import compose_query, parse_response
from dns_node.resolver.upstreams.outgoing_queries import OutgoingQueries
from dns_node.resolver.upstreams.own_addresses import OwnAddresses
from dns_node.resolver.upstreams.random_numbers import RandomBits
from dns_node.resolver.upstreams.streams import Streams
from dns_node.resolver.validator.anchors import Row
from dns_node.system.world import World
from dns_node.transports.timers import UnixClock
from dns_node.wire.codes import AA, FORMERR, NOERROR, NXDOMAIN, RA, SERVFAIL, TC
from dns_node.wire.messages import Message
from dns_node.wire.names import ROOT
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import RRSIG, SOA
from dns_node.wire.transport import TCP, UDP, Transport

TIME_MAX_S: Final = 30.0
QUERIES_MAX: Final = 2000
"""The limits of one check. Lookups that are under way when one is reached may finish."""
TIMEOUT_S: Final = 1.5
TRIES: Final = 3
ROOTS_AT_ONCE: Final = 2
"""Number of root servers per IP version that are asked to test the connection."""

_NAT64: Final = ipaddress.ip_network("64:ff9b::/96")
_GLOBAL_UNICAST: Final = ipaddress.ip_network("2000::/3")
_OPEN_PORT: Final = (
    "Let this node send queries to port 53 on the Internet, or run the check on another node."
)


_log = logging.getLogger("dns_node.zone_checks")


class NoReplyError(Exception):
    """A server sent no usable reply; the message says why."""


async def gather[Result](work: Iterable[Awaitable[Result]]) -> list[Result]:
    """Run all *work* concurrently and return the results. If any fails, raise the first exception
    once all have ended."""

    async def run(one: Awaitable[Result]) -> Result:
        return await one

    ended: Any = await DeferredList([ensureDeferred(run(one)) for one in work], consumeErrors=True)
    for is_done, result in ended:
        if not is_done:
            result.raiseException()
    return [result for _, result in ended]


def is_public(address: str) -> bool:
    """Return whether *address* is that of one host on the Internet. An IPv6 address that stands for
    an IPv4 address is judged by that."""
    parsed = ipaddress.ip_address(address)
    if isinstance(parsed, ipaddress.IPv6Address):
        if parsed in _NAT64:
            return is_public(str(ipaddress.IPv4Address(parsed.packed[12:])))
        if parsed not in _GLOBAL_UNICAST or parsed.sixtofour or parsed.teredo:
            return False
    return parsed.is_global and not parsed.is_multicast


def ip_version(address: str) -> int:
    """Return 4 or 6."""
    return 6 if ":" in address else 4


class Internet:
    """Sends the queries of one check, to port 53 only. *own* are the addresses at which this node
    answers, and *keys* is the state of its trust anchors. Call `connect` first and `close` last."""

    def __init__(
        self, world: World, reactor: Any, settings: Settings, own: OwnAddresses, keys: Iterable[Row]
    ):
        self.world = world
        self._reactor, self._clock, self._own = reactor, UnixClock(reactor, world.clock), own
        allowed = settings.zone_checks.allowed_networks
        self._settings = replace(
            resolver_settings(settings.recursion), mode=Mode.RECURSIVE, upstreams=(), routes=(),
            negative_anchors=(), local_name_servers=allowed, minimises_qname=True, limits=Limits(),
        )  # fmt: skip
        self._allowed = Networks(allowed)
        self._internal = Networks(settings.recursion.policy.private_networks)
        self._roots = [address for _, address in self._settings.hints]
        # The resolver skips the servers that it takes for this node.
        self._resolver = Resolver(
            self._settings, RandomBits(world.rng), lambda server: not self.may_ask(server.address)
        )
        if self._resolver.validator is not None:
            self._resolver.validator.load_anchor_rows(keys)
        self._datagrams = Datagrams(RandomBits(world.rng))
        self._streams = Streams(self._clock, monotonic=world.clock.monotonic)
        self._asks = OutgoingQueries(self._datagrams, self._streams, self._clock)
        self._questions = Questions(
            self._asks, self._clock, Counters(), _report, Outcome(SERVFAIL), None
        )
        self._deadline_s = reactor.seconds() + TIME_MAX_S
        self._responsive: dict[int, str] = {}
        """By IP version, the first server on another machine that has replied."""
        self._outage = ""
        self.has_wrong_clock = False
        """Whether the root zone's signatures are invalid by the clock of this node."""

    @property
    def queries(self) -> int:
        """The number of queries sent so far."""
        return self._asks.sent

    def may_ask(self, address: str) -> bool:
        """Return whether a check may send queries to *address*."""
        if self._allowed.lists(address) or address in self._roots:
            return True
        return is_public(address) and not self._internal.lists(address)

    def is_own(self, address: str) -> bool:
        """Return whether this node answers at *address*."""
        return (address, self._settings.server_port) in self._own

    async def connect(self, earlier: Internet | None = None) -> None:
        """Find out whether the root servers reply. If not, all queries raise UncheckedError. If
        they have replied to an *earlier* check, rely on that, and share its resolver's cache."""
        self._datagrams.start(self._reactor)
        if earlier and not earlier._outage:
            self._resolver, self._responsive = earlier._resolver, dict(earlier._responsive)
            self.has_wrong_clock = earlier.has_wrong_clock
            return
        roots = self.world.rng.sample(self._roots, len(self._roots))
        by_version = [[each for each in roots if ip_version(each) == n] for n in (4, 6)]
        for at in (0, ROOTS_AT_ONCE):
            asked = [each for some in by_version for each in some[at : at + ROOTS_AT_ONCE]]
            replies = [each for each in await gather(map(self._ask_root, asked)) if each]
            if any(each.flags & (RA | AA) == RA for each in replies):
                self._outage = "the network of this node intercepts queries to port 53"
                return
            if good := [each for each in replies if each.flags & AA]:
                self.has_wrong_clock = all(map(self._is_out_of_date, good))
                return
        self._outage = "no root server replies to this node"

    def close(self) -> None:
        """Close all sockets."""
        self._questions.stop()
        self._reactor.removeReader(self._datagrams)
        self._datagrams.close()
        self._streams.close()

    async def resolve(self, name: WireName, rrtype: int, *, validates: bool) -> Outcome:
        """Return the answer, or the denial, that a resolver gets. Raises UncheckedError."""
        self._require_capacity()
        question, is_cd = Question(name, rrtype), not validates
        ended: Deferred[Outcome] = Deferred()
        shared = self._questions.open(question, is_cd, lambda found, _: self._fire(ended, found))
        resolution = self._resolver.resolve(question, self._clock.seconds(), is_cd=is_cd)
        self._questions.begin(shared, resolution)
        outcome = await ended
        if outcome.rcode in (NOERROR, NXDOMAIN):
            return outcome
        why = next((f" ({error.text})" for error in outcome.errors if error.text), "")
        hint = f"Check again later. If it still fails, tell the operator of {host_text(name)}."
        raise UncheckedError(f"the lookup of {host_text(name)} fails{why}", hint, is_failure=True)

    async def ask(
        self, address: str, name: WireName, rrtype: int, transport: Transport = UDP
    ) -> Message:
        """Return the reply of the server at *address*, with DNSSEC records and without recursion.
        Raises NoReplyError, or UncheckedError if the query is not sent."""
        question = Question(name, rrtype)
        reply = await self._exchange(address, question, transport)
        if reply.rcode == FORMERR and reply.edns is None:
            reply = await self._exchange(address, question, transport, payload=None)
        if reply.flags & TC and transport is UDP:
            try:
                return await self.ask(address, name, rrtype, TCP)
            except NoReplyError as error:
                await self.require_connection(address, TCP)
                raise NoReplyError(f"the reply is truncated, and TCP fails: {error}") from None
        return reply

    async def require_connection(self, address: str, transport: Transport) -> None:
        """Raise UncheckedError unless another server still replies over *transport* and the IP
        version of *address*. Only then is the silence of *address* its own fault."""
        version = ip_version(address)
        other = self._responsive.get(version, address)
        try:
            if other != address:
                await self._exchange(other, Question(ROOT, SOA), transport)
                return
        except NoReplyError:
            pass
        way = f"IPv{version}" if transport is UDP else f"TCP and IPv{version}"
        hint = f"Run the check on a node that can reach port 53 over {way}."
        raise UncheckedError(f"this node reaches no other name server over {way}", hint)

    async def _ask_root(self, address: str) -> Message | None:
        try:
            return await self._exchange(address, Question(ROOT, SOA), UDP, tries=1)
        except NoReplyError, UncheckedError:
            return None

    def _is_out_of_date(self, reply: Message) -> bool:
        try:
            found = [parse_signature(each.rdata) for each in reply.answer if each.rrtype == RRSIG]
        except MalformedRdataError:
            return False
        now_s = self._clock.seconds()
        return bool(found) and not any(each.inception <= now_s <= each.expiration for each in found)

    async def _exchange(
        self, address: str, question: Question, transport: Transport, *,
        payload: int | None = PAYLOAD_OCTETS, tries: int = TRIES,
    ) -> Message:  # fmt: skip
        self._require_permission(address)
        server = Server(address, self._settings.server_port)
        tries, timeout_s = (tries, TIMEOUT_S) if transport is UDP else (1, tries * TIMEOUT_S)
        for _ in range(tries):
            self._require_capacity()
            query = compose_query(
                question, self.world.rng.getrandbits(16), is_do=True, payload=payload
            )
            event = await self._send(Ask(0, server, transport, query, timeout_s))
            if not isinstance(event, Failed) or not event.is_timeout:
                break
        if isinstance(event, Failed):
            if event.fault is Fault.NOT_SENT:
                raise UncheckedError(event.reason, "Check again later.")
            raise NoReplyError("timed out" if event.is_timeout else event.reason)
        if not self.is_own(address):
            self._responsive.setdefault(ip_version(address), address)
        try:
            return parse_response(event.octets)
        except WireError:
            raise NoReplyError("its reply is malformed") from None

    def _send(self, ask: Ask) -> Deferred[Event]:
        ended: Deferred[Event] = Deferred()
        self._asks.put(ask, lambda event: self._fire(ended, event))
        return ended

    def _fire[Result](self, deferred: Deferred[Result], result: Result) -> None:
        # The check must not continue, and perhaps close the sockets, within their own callbacks.
        self._reactor.callLater(0, deferred.callback, result)

    def _require_permission(self, address: str) -> None:
        if not self.may_ask(address):
            hint = "To have it checked, add its network to zone_checks.allowed_networks."
            raise UncheckedError(f"{address} is an internal address", hint)
        version = ip_version(address)
        if not (self._settings.does_ipv6 if version == 6 else self._settings.does_ipv4):
            hint = f"Run the check on a node that uses IPv{version}."
            raise UncheckedError(f"recursion.ipv{version} is off", hint)

    def _require_capacity(self) -> None:
        if self._outage:
            raise UncheckedError(self._outage, _OPEN_PORT)
        hint = "Look up the remaining names with dns-node query or dig."
        if self.queries >= QUERIES_MAX:
            raise UncheckedError(f"a check sends at most {QUERIES_MAX:,} queries", hint)
        if self._reactor.seconds() >= self._deadline_s:
            raise UncheckedError(f"a check sends queries for at most {TIME_MAX_S:g} seconds", hint)


def _report(what: str, error: BaseException) -> None:
    _log.error("%s", what, exc_info=error)
