"""The infrastructure cache: round-trip times, failures and capabilities of upstream servers.

There is one `NameServer` per address and port. Their number is limited, and the least recently used
are evicted first. This data only decides which server to query, how, and with what timeout. It
never affects which answers are trusted.

The native core has classes with the same interface. Its objects are handles, so compare servers
with ``==``, not with ``is``.
"""

import math
import struct
from collections.abc import Iterable, Iterator, Sequence
from operator import attrgetter
from typing import Final

from dns_node.dns.answer.access import Networks
from dns_node.resolver.cache.shared_store import SharedTable
from dns_node.resolver.question import Server
from dns_node.resolver.upstreams.capabilities import Capabilities
from dns_node.resolver.upstreams.ignored_queries import (
    ADDRESS_QUERIES,
    SILENT_MAX,
    IgnoredQueries,
    pause_s,
)
from dns_node.resolver.upstreams.line import Line
from dns_node.wire.rrset import WireName

SERVER_OCTETS: Final = 512
"""The memory of one server with its cookies and a few failures."""

LAME_ZONES_MAX: Final = 16

SILENCE_S: Final = 0.2
"""Minimum time without any reply before a server with outstanding queries counts as
unresponsive."""
FIRST_TIMEOUT_S: Final = 0.4
"""Timeout for a server whose round-trip time is unknown."""
ALONE_TIMEOUT_S: Final = 1.25
"""First timeout for a zone's only server. It is long enough that a slow server, such as a
forwarder, does not get every query twice, and short enough that a retry can still reach the client
in time."""
TIMEOUT_MIN_S: Final = 0.25
TIMEOUT_MAX_S: Final = 3.0
STREAM_TIMEOUT_S: Final = 2.0
"""The additional timeout for the handshakes of TCP and TLS."""

UNKNOWN_RTT_S: Final = 0.12
"""The expected round trip of a server that was never asked: better than a slow server, worse than a
good one."""
RISE: Final = 1.1
"""The factor by which one reply can raise a server's expected time. A single slow reply says little
about distance: a forwarder may have had to ask other servers."""
UNKNOWN_OVERDUE_S: Final = 0.2
"""Time after which the reply of a server is overdue if its round-trip time is unknown."""
JITTER_S: Final = 0.01
PROBE_S: Final = 1.0
"""Minimum interval between two probes of a server. The first two timeouts each multiply it by
four."""
PROBE_ONE_IN: Final = 32
"""One query in so many is accompanied by a probe of a server that was measured before."""
LAME_S: Final = 60.0
OVER_TCP_S: Final = 600.0

_PRIVATE: Final = Networks((
    "10.0.0.0/8", "100.64.0.0/10", "127.0.0.0/8", "169.254.0.0/16", "172.16.0.0/12",
    "192.168.0.0/16", "::1", "fc00::/7", "fe80::/10",
))  # fmt: skip

_SHARED: Final = struct.Struct("<12d")
FAMILY_FAILURES_MAX: Final = 3
FAMILY_PAUSE_S: Final = 60.0

_expected_s: Final = attrgetter("expected_s")


def _has_private_address(server: Server) -> bool:
    return not server.is_named and _PRIVATE.lists(server.address.partition("%")[0])


class Family:
    """The reachability of one address family, IPv4 or IPv6.

    After FAMILY_FAILURES_MAX consecutive queries that could not be sent or that unknown servers did
    not answer, servers of the other family are preferred for FAMILY_PAUSE_S.
    """

    __slots__ = ("failures", "last_until_s")

    def __init__(self) -> None:
        self.failures = 0
        self.last_until_s = 0.0

    def note_unreachable(self, now_s: float) -> None:
        """Record that a query has probably not reached its server."""
        self.failures += 1
        if self.failures >= FAMILY_FAILURES_MAX:
            self.last_until_s = now_s + FAMILY_PAUSE_S

    def note_reply(self) -> None:
        """Record a reply over this address family, which resets its failure count."""
        self.failures = 0
        self.last_until_s = 0.0


class NameServer:
    """The state of one upstream server, identified by address and port. Times are in seconds of the
    caller's clock.

    - *expected_s*: about the shortest of the recent round trips, with a penalty for failures since
      the last reply. It ranks the servers. *probed_s*: time of the last probe.
    - *timeouts*: number of consecutive unanswered queries.
    - *failed_s*, *replied_s*: time of the last timeout and of the last reply.
    - *ignored*: the kinds of queries that the server drops.
    - *server_cookie*, *client_cookie*: the server's latest cookie, and our cookie for this server
      (RFC 7873).
    - *is_private*: the server has a private address or serves a configured route, so it is
      likely to mishandle optional query features (`capabilities`).
    """

    __slots__ = (
        "_key",
        "_shared",
        "answered",
        "asked",
        "client_cookie",
        "expected_s",
        "failed_s",
        "family",
        "in_flight",
        "is_private",
        "lame_until_s",
        "line",
        "capabilities",
        "over_tcp_until_s",
        "paused_until_s",
        "probed_s",
        "replied_s",
        "rtt_s",
        "rtt_variation_s",
        "server",
        "server_cookie",
        "ignored",
        "timeouts",
    )

    def __init__(
        self,
        server: Server,
        family: Family | None = None,
        shared: SharedTable | None = None,
        line: Line | None = None,
    ):
        self._shared = shared
        self.server = server
        self.family = family or Family()
        self.line = line or Line()
        self.rtt_s = -1.0
        self.rtt_variation_s = 0.0
        self.expected_s = UNKNOWN_RTT_S
        self.probed_s = 0.0
        self.timeouts = 0
        self.ignored: IgnoredQueries | None = None
        self.failed_s = self.replied_s = 0.0
        self.paused_until_s = self.over_tcp_until_s = 0.0
        self.lame_until_s: dict[tuple[WireName, int], float] | None = None
        self.client_cookie = self.server_cookie = b""
        self.capabilities = Capabilities()
        self.is_private = _has_private_address(server)
        self.asked = self.answered = self.in_flight = 0
        self._key = b""
        if shared is not None:
            is_plain = type(server) is Server and not server.tls_name and "%" not in server.address
            self._key = (server.endpoint if is_plain else repr(server)).encode()
            # Workers that share a query must expect the same cookie in its reply.
            self.client_cookie = shared.hash(self._key)

    def read_shared(self) -> None:
        """Take over what other workers have learnt about the server's distance and capabilities."""
        if self._shared is None or (packed := self._shared.get(self._key)) is None:
            return
        numbers = _SHARED.unpack(packed)
        self.rtt_s, self.rtt_variation_s, self.expected_s = numbers[:3]
        self.probed_s, self.replied_s = numbers[3:5]
        self.capabilities.merge(numbers[5:])
        if self.replied_s > self.failed_s:
            self.timeouts = 0
            self.failed_s = self.paused_until_s = 0.0

    def write_shared(self) -> None:
        """Let other workers know what has changed since `read_shared`."""
        if self._shared is not None:
            distance = self.rtt_s, self.rtt_variation_s, self.expected_s
            numbers = *distance, self.probed_s, self.replied_s, *self.capabilities.export()
            self._shared.put(self._key, _SHARED.pack(*numbers))

    def timeout_s(self, tries: int, *, is_alone: bool = False) -> float:
        """Return how long to wait for a reply after *tries* earlier queries for the same question.
        *is_alone*: there is no other server to ask."""
        if self.rtt_s < 0.0:
            timeout_s = FIRST_TIMEOUT_S
        else:
            timeout_s = max(TIMEOUT_MIN_S, self.rtt_s + 4 * self.rtt_variation_s)
        delay_s = self.line.delay_s
        timeout_s = max(timeout_s, 2 * delay_s)
        # Timeouts of any question count: the same short timeout would fail again.
        if tries or self.timeouts:
            timeout_s *= 1 << min(max(tries, self.timeouts), 4)
        elif is_alone:
            timeout_s = max(timeout_s, ALONE_TIMEOUT_S + delay_s)
        return min(timeout_s, max(TIMEOUT_MAX_S, 1.5 * delay_s))

    @property
    def overdue_s(self) -> float:
        """The time after which a query is more likely lost than slow."""
        if self.rtt_s < 0.0:
            own_s = UNKNOWN_OVERDUE_S
        else:
            own_s = self.rtt_s + max(self.rtt_s / 4, 4 * self.rtt_variation_s) + JITTER_S
        return max(own_s, 1.25 * self.line.delay_s)

    def note_reply(self, rtt_s: float, kind: int = ADDRESS_QUERIES) -> None:
        """Record a reply to a query of *kind* after *rtt_s* (RFC 6298 section 2)."""
        self.answered += 1
        self.line.note_reply(rtt_s)
        if self.ignored is not None and not self.ignored.note_reply(kind):
            self.ignored = None
        self.timeouts = 0
        if self.family.failures:
            self.family.note_reply()
        self.failed_s = 0.0
        self.paused_until_s = 0.0
        if self.rtt_s < 0.0:
            self.rtt_s = self.expected_s = rtt_s
            self.rtt_variation_s = rtt_s / 2
        else:
            self.expected_s = min(rtt_s, self.expected_s * RISE + JITTER_S / 100)
            difference_s = rtt_s - self.rtt_s
            self.rtt_s += difference_s / 8
            self.rtt_variation_s += (abs(difference_s) - self.rtt_variation_s) / 4

    def note_failure(self, now_s: float, sent_s: float, kind: int = ADDRESS_QUERIES) -> None:
        """Record that a query of *kind*, sent at *sent_s*, got no reply.

        Queries that were outstanding together count as one failure.  A server that ignores one kind
        of query is still asked the others.
        """
        if self.ignored is None:
            self.ignored = IgnoredQueries()
        if self.ignored.note_failure(kind, now_s, sent_s) or sent_s < self.failed_s:
            return
        self.failed_s = now_s
        self.timeouts += 1
        self.demote()
        if self.rtt_s < 0.0 and self.timeouts == 1:
            self.family.note_unreachable(now_s)  # Some networks silently drop a whole family.
        if self.timeouts >= SILENT_MAX and self.ignored.suggest_outage:
            self.paused_until_s = now_s + pause_s(self.timeouts)

    def demote(self) -> None:
        """Prefer other servers until this one replies again."""
        self.expected_s += FIRST_TIMEOUT_S

    def is_silent(self, since_s: float, now_s: float) -> bool:
        """Return whether the server has gone unusually long without a reply, given that queries
        have been outstanding since *since_s*."""
        if self.rtt_s < 0.0:
            return self.timeouts > 0
        rtt_s = max(self.rtt_s, self.line.delay_s)
        return now_s - max(self.replied_s, since_s) > max(SILENCE_S, 2 * rtt_s)

    def forget_failures(self) -> None:
        """Clear the server's timeouts and backoff. Called when they had another cause, such as a
        network outage."""
        self.timeouts = 0
        self.expected_s = min(self.expected_s, self.rtt_s if self.rtt_s >= 0.0 else UNKNOWN_RTT_S)
        self.failed_s = self.paused_until_s = 0.0
        self.ignored = None
        self.family.note_reply()

    def note_lame(self, apex: WireName, now_s: float, kind: int = ADDRESS_QUERIES) -> None:
        """Record that the server is of no use for queries of *kind* to the zone at *apex*."""
        lame = self.lame_until_s
        if lame is None:
            lame = self.lame_until_s = {}
        lame.pop((apex, kind), None)
        lame[apex, kind] = now_s + LAME_S
        if len(lame) > LAME_ZONES_MAX:
            del lame[next(iter(lame))]

    def is_lame(self, apex: WireName, now_s: float, kind: int = ADDRESS_QUERIES) -> bool:
        """Return whether the server was recently lame for the zone at *apex*, for queries of *kind*
        or for type A, which every server of the zone answers."""
        lame = self.lame_until_s
        return lame is not None and any(
            lame.get((apex, each), 0.0) > now_s for each in (kind, ADDRESS_QUERIES)
        )

    def forget_lameness(self, apex: WireName) -> None:
        """Forget that the server was lame for the zone at *apex*."""
        if lame := self.lame_until_s:
            self.lame_until_s = {key: until_s for key, until_s in lame.items() if key[0] != apex}

    def is_paused(self, now_s: float, kind: int | None = None) -> bool:
        """Return whether the server is in backoff after repeated timeouts, either completely or for
        queries of *kind*."""
        if self.paused_until_s > now_s:
            return True
        if kind is None or self.ignored is None:
            return False
        return self.ignored.until_s(kind) > now_s

    def ignores(self, kind: int) -> bool:
        """Return whether the server has dropped queries of *kind* while answering others."""
        return self.ignored is not None and self.ignored.is_dropping(kind)

    def reopen(self, kind: int) -> None:
        """Allow queries of *kind* again despite earlier timeouts."""
        self.paused_until_s = 0.0
        if self.ignored is not None:
            self.ignored.reopen(kind)


class NameServers:
    """All known servers, in at most *size_octets_max* of memory. *shared* is the table of all
    workers."""

    def __init__(self, size_octets_max: int, shared: SharedTable | None = None) -> None:
        self._shared = shared
        self._servers_max = size_octets_max // SERVER_OCTETS
        self._known: dict[Server, NameServer] = {}
        self._families = Family(), Family()
        self._lines = Line(), Line()

    def __len__(self) -> int:
        return len(self._known)

    def __iter__(self) -> Iterator[NameServer]:
        return iter(self._known.values())

    def of(self, server: Server) -> NameServer:
        """Return the entry of *server*, a new one if needed."""
        known = self._known.get(server)
        if known is None:
            if len(self._known) >= self._servers_max:
                self._evict()
            family = None if server.is_named else self._families[":" in server.address]
            line = self._lines[_has_private_address(server)]
            known = self._known[server] = NameServer(server, family, self._shared, line)
        return known

    def is_unreachable(self, is_ipv6: bool, now_s: float) -> bool:
        """Return whether an address family has recently seemed unreachable."""
        return self._families[is_ipv6].last_until_s > now_s

    def forget_verdicts(self) -> None:
        """End all verdicts about the servers. Their round-trip times and counters remain."""
        for line in self._lines:
            line.reset(0.0)
        for known in self:
            known.forget_failures()
            known.lame_until_s = None
            known.server_cookie = b""
            known.over_tcp_until_s = 0.0
            known.capabilities.clear()

    def _evict(self) -> None:
        # Evict the oldest, except those with outstanding queries; those that answered get a second
        # chance.
        for number, server in enumerate(list(self._known)):
            known = self._known.pop(server)
            if known.in_flight or known.answered > 1 and number < self._servers_max // 2:
                known.answered //= 2
                self._known[server] = known
            if len(self._known) < self._servers_max - self._servers_max // 64:
                return


def choose(
    candidates: Sequence[NameServer],
    tries: dict[NameServer, int],
    apex: WireName | None,
    now_s: float,
    kind: int = ADDRESS_QUERIES,
) -> NameServer | None:
    """Return the server among *candidates* to query next for the zone at *apex*, or None if all are
    lame or in backoff (completely, or for queries of *kind*). Without *apex*, lameness is ignored.

    *tries* counts how often each server was already asked this question. The nearest of the
    least-tried servers is chosen, and the first of them after a tie. So concurrent questions choose
    the same server, and can share one query.
    """
    usable = least_tried(candidates, tries, apex, now_s, kind)
    return min(usable, key=_expected_s) if usable else None


def least_tried(
    candidates: Sequence[NameServer],
    tries: dict[NameServer, int],
    apex: WireName | None,
    now_s: float,
    kind: int,
) -> list[NameServer]:
    """Return the servers among which `choose` takes the nearest."""
    usable: list[NameServer] = []
    fewest = math.inf
    for candidate in candidates:
        if candidate.is_paused(now_s, kind) or apex and candidate.is_lame(apex, now_s, kind):
            continue
        number: float = tries.get(candidate, 0)
        if candidate.family.last_until_s > now_s:
            number += 1.5  # The other family gets two tries first.
        if number < fewest:
            fewest, usable = number, [candidate]
        elif number == fewest:
            usable.append(candidate)
    return usable


def choose_probe(candidates: Sequence[NameServer], now_s: float, random: int) -> NameServer | None:
    """Return a server whose distance is worth measuring, if there is one: a server that is new or
    has failed, or now and then, depending on *random*, any other."""
    is_any = random % PROBE_ONE_IN == PROBE_ONE_IN - 1
    due = (
        each
        for each in candidates
        if (is_any or each.rtt_s < 0.0 or each.timeouts)
        and abs(now_s - each.probed_s) >= PROBE_S * 4 ** min(each.timeouts, 2)
    )
    return min(due, key=lambda each: each.probed_s, default=None)


def usable_servers(
    servers: Iterable[NameServer], apex: WireName, now_s: float, kind: int
) -> list[NameServer]:
    """Return the *servers* that are not lame, in backoff or in an unreachable address family, the
    nearest first."""
    usable = [
        each
        for each in servers
        if each.family.last_until_s <= now_s
        and not (each.is_paused(now_s, kind) or each.is_lame(apex, now_s, kind))
    ]
    return sorted(usable, key=_expected_s)
