"""The resolver of one worker."""

import msgspec

from dns_node.dns.dnssec.keys import ZoneKey
from dns_node.resolver.budget import Budget
from dns_node.resolver.iterator.aliases import resolve
from dns_node.resolver.iterator.own_lookups import find_rrset
from dns_node.resolver.iterator.resolution import Resolution
from dns_node.resolver.iterator.resolution_state import Prepare, ResolutionState
from dns_node.resolver.iterator.resolver_state import LocalData, ResolverState
from dns_node.resolver.question import Question, Security, Server
from dns_node.resolver.upstreams.capabilities import CASE, COOKIE, EDNS
from dns_node.resolver.upstreams.name_servers import OVER_TCP_S
from dns_node.wire.names import is_subdomain
from dns_node.wire.rrset import WireName
from dns_node.wire.transport import UDP


class FastPathServer(msgspec.Struct, frozen=True, gc=False):
    """A server that the native core may query directly: its round-trip time and the query features
    that it supports."""

    server: Server
    rtt_s: float
    has_edns: bool
    has_cookie: bool
    mixes_case: bool


class FastPathZone(msgspec.Struct, frozen=True, gc=False):
    """A zone whose servers are known to respond, so that the native core may query them directly
    until *expires_s*.

    *servers* are sorted fastest first. *is_forward*: they are resolvers, queried with RD. *keys*
    are the zone's validated keys, or None if its answers need no validation.
    """

    apex: WireName
    servers: tuple[FastPathServer, ...]
    expires_s: float
    is_forward: bool = False
    keys: tuple[ZoneKey, ...] | None = None


class Resolver(ResolverState):
    """The resolver of one worker: starts resolutions and looks after their shared state."""

    def resolve(
        self,
        question: Question,
        now_s: float,
        *,
        is_cd: bool = False,
        wants_steps: bool = False,
        is_refresh: bool = False,
        local: LocalData | None = None,
        budget: Budget | None = None,
        client: bytes = b"",
        prepare: Prepare | None = None,
    ) -> Resolution:
        """Return the resolution of *question*, not yet started.

        - *is_cd*: the client does its own validation, so nothing is validated here (RFC 4035
          section 3.2.2).
        - *is_refresh*: ignore the cached answer to the question itself (prefetch).
        - *local* looks names up in our own zones: the question itself, alias targets and name
          servers.
        - *budget*: the remaining budget, if this resolution continues the work for a client
          question.
        - *client*: the client's netblock. The limit on outstanding queries per zone is shared
          fairly among netblocks.
        - *prepare* is called for each name that has no fresh cached answer.
        """
        state = ResolutionState(
            self,
            question,
            now_s,
            find_rrset,
            is_cd=is_cd,
            is_refresh=is_refresh,
            wants_steps=wants_steps,
            local=local,
            budget=budget,
            client=client,
            prepare=prepare,
        )
        return Resolution(state, resolve(state))

    def zone_asked(self, qname: WireName, now_s: float) -> WireName | None:
        """Return the apex of the zone whose servers would be asked first for *qname*, None when it
        is unknown or the servers are resolvers."""
        delegation = self.delegations.deepest(qname, now_s)
        return None if delegation is None or delegation.is_forwarder else delegation.apex

    def fast_path_zone(self, qname: WireName, now_s: float) -> FastPathZone | None:
        """Return the closest known zone that contains *qname*, with its working servers and its
        keys, so that the native core can query those servers without Python. Return None if the
        zone needs the full resolver."""
        delegation = self.delegations.deepest(qname, now_s)
        if delegation is None or delegation.transport is not UDP or delegation.in_parallel > 1:
            return None
        if delegation.failed_until_s > now_s or delegation.is_overloaded(
            now_s, self.outstanding_max
        ):
            return None
        apex = delegation.apex
        expires_s = delegation.expires_s
        keys = None
        if self.validator is not None:
            status = self.validator.settled_status(apex, now_s)
            if status is None or self._has_anchor_below(apex):
                return None
            if status.security is Security.SECURE:
                keys = status.keys
                if delegation.is_forwarder:
                    return None  # Zones below a forwarded suffix have their own keys.
            expires_s = min(expires_s, status.expires_s)
        good = sorted(
            (
                known
                for known in delegation.servers
                if known.answered
                and not known.timeouts
                and known.server.transport_for(UDP) is UDP
                and not known.server.is_named
                # Only the Python resolver tracks the kinds of queries that a server drops.
                and not known.has_partial_backoff(now_s)
                and not known.is_lame(apex, now_s)
                and not known.is_over_tcp(now_s)
                # Only the Python resolver checks whether letter case caused a denial.
                and not (
                    known.is_private and not known.capabilities.is_settled(delegation.scope, now_s)
                )
            ),
            key=lambda known: known.rtt_s,
        )
        if not good:
            return None
        servers = []
        for known in good:
            if without := known.capabilities.without(now_s):
                expires_s = min(expires_s, known.capabilities.until_s)
            has_cookie = self.settings.has_cookies and not without & (COOKIE | EDNS)
            mixes_case = self.settings.mixes_case and not without & CASE
            servers.append(
                FastPathServer(
                    known.server, known.rtt_s, not without & EDNS, has_cookie, mixes_case
                )
            )
        return FastPathZone(apex, tuple(servers), expires_s, delegation.is_forwarder, keys)

    def _has_anchor_below(self, apex: WireName) -> bool:
        """Return whether there is a trust anchor below *apex*."""
        owners = (owner for owner, _, _ in self.settings.trust_anchors)
        return any(owner != apex and is_subdomain(owner, apex) for owner in owners)

    def note_fast_path(
        self,
        server: Server,
        *,
        answered: int,
        failed: int,
        near_misses: int,
        rtt_s: float,
        now_s: float,
    ) -> None:
        """Add the results of the queries that the native core has sent to *server* since the last
        call to the server's statistics.

        *near_misses* counts the datagrams that did not match a query. They may be spoofed, so the
        server is then queried over TCP for a while.
        """
        known = self.name_servers.of(server)
        if near_misses:
            # Replies may be spoofed (RFC 5452 section 9.2).
            known.over_tcp_until_s = now_s + OVER_TCP_S
        known.asked += answered + failed
        if answered:
            known.answered += answered - 1
            known.note_reply(rtt_s)
            known.replied_s = now_s
        elif failed:
            # With answers in between, the server was not silent.
            known.note_failure(now_s, now_s, None)

    def forget_failures(self) -> None:
        """Clear the recorded failures of all servers. Called after a network outage, which was not
        their fault."""
        for server in self.name_servers:
            server.forget_failures()
        for delegations in (self.delegations, self.fallback):
            for delegation in delegations or ():
                delegation.note_answer()
                delegation.load.forget_failures()

    def flush(self, apex: WireName | None = None) -> int:
        """Remove everything cached about *apex* and the names below it, or about all names if
        *apex* is None. Return the number of entries removed."""
        if self.validator is not None:
            self.validator.flush(apex)
        removed = self.delegations.flush(apex)
        if self.fallback is not None:
            removed += self.fallback.flush(apex)
        if apex is None:
            return removed + self.cache.flush_all()
        return removed + self.cache.flush_subtree(apex)

    def sweep(self, now_s: float, entries_max: int) -> int:
        """Check about *entries_max* entries of each cache and remove the expired ones; return the
        number removed."""
        removed = self.cache.sweep(now_s, entries_max) + self.delegations.sweep(now_s, entries_max)
        if self.fallback is not None:
            removed += self.fallback.sweep(now_s, entries_max)
        if self.validator is not None:
            removed += self.validator.sweep(now_s, entries_max)
        return removed
