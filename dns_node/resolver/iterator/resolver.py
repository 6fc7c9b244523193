"""The resolver of one worker."""

from collections.abc import Iterator

from msgspec.structs import replace

from dns_node.resolver.budget import Budget
from dns_node.resolver.cache.rrset_entry import RRsetEntry, RRsetKey
from dns_node.resolver.cache.shared_entries import fresh_entries
from dns_node.resolver.cache.shared_store import Kind
from dns_node.resolver.iterator.aliases import resolve
from dns_node.resolver.iterator.handover import Handover
from dns_node.resolver.iterator.native_resolution import NativeResolution
from dns_node.resolver.iterator.own_lookups import find_addresses
from dns_node.resolver.iterator.resolution import Resolution
from dns_node.resolver.iterator.resolution_state import ResolutionState, Subtask
from dns_node.resolver.iterator.resolver_state import ResolverState
from dns_node.resolver.iterator.server_search import ServerSearch
from dns_node.resolver.own_zones import OwnZones
from dns_node.resolver.question import Outcome, Question
from dns_node.resolver.settings import ResolverSettings
from dns_node.resolver.upstreams.delegation import Delegation
from dns_node.wire.codes import IN, NOERROR
from dns_node.wire.names import ROOT, is_subdomain
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import NS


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
        is_prefetch: bool = False,
        own_zones: OwnZones | None = None,
        budget: Budget | None = None,
        client: bytes = b"",
        handover: Handover | None = None,
    ) -> Resolution:
        """Return the resolution of *question*, not yet started.

        - *is_cd*: the client does its own validation, so it also gets bogus data (RFC 4035
          section 3.2.2).
        - *is_refresh*: ignore the cached answer to the question itself.
        - *is_prefetch*: ignore the cached parts of the alias chain that are about to expire.
        - *own_zones* replaces the resolver's lookup in our own zones, for one client.
        - *budget*: the remaining budget, if this resolution continues the work for a client
          question.
        - *client*: the client's netblock. The limit on outstanding queries per zone is shared
          fairly among netblocks.
        - *handover*: the progress of the native core, if it has already tried the question.
        """
        state = ResolutionState(
            self,
            question,
            now_s,
            find_addresses,
            is_cd=is_cd,
            is_refresh=is_refresh,
            is_prefetch=is_prefetch,
            wants_steps=wants_steps,
            own_zones=own_zones,
            budget=budget,
            client=client,
        )
        if self.core is None or wants_steps or question.qclass != IN:
            return Resolution(state, resolve(state))
        return NativeResolution(state, handover)

    def variant(self, settings: ResolverSettings, now_s: float) -> Resolver:
        """Return a resolver with other *settings* and empty caches, but with the zones and the
        trust anchors of this one."""
        made = Resolver(
            settings, self.rng, self.is_own, sets=self.domain_sets, own_zones=self.own_zones
        )
        if made.validator is not None and self.validator is not None:
            made.validator.load_anchor_rows(self.validator.anchors.rows())
            made.validator.negative_anchors.add_temporary(self.validator.negative_anchors, now_s)
        return made

    def look_up_more_servers(self, now_s: float) -> Iterator[Resolution]:
        """Yield resolutions for the background. Each looks up another name server of a zone that is
        in use, because that server may be nearer, and can stand in for the known ones. It gets a
        quarter of the queries of a client's question."""

        def look_up(state: ResolutionState, delegation: Delegation) -> Subtask[Outcome]:
            yield from ServerSearch(state, delegation, 0, now_s).look_up_one()
            return Outcome(NOERROR)

        limits = self.settings.limits
        limits = replace(limits, queries_max=limits.queries_max // 4)
        for apex in self.take_incomplete_zones():
            if delegation := self.delegations.find(apex, now_s):
                question = Question(apex, NS)
                state = ResolutionState(
                    self, question, now_s, find_addresses, budget=Budget(limits, now_s)
                )
                yield Resolution(state, look_up(state, delegation))

    def zone_asked(self, qname: WireName, now_s: float) -> WireName | None:
        """Return the apex of the zone whose servers would be asked first for *qname*, None when it
        is unknown or the servers are resolvers."""
        delegation = self.delegations.deepest(qname, now_s)
        return None if delegation is None or delegation.is_forwarder else delegation.apex

    def forget_failures(self) -> None:
        """Clear the recorded failures of all servers. Called after a network outage, which was not
        their fault."""
        for server in self.name_servers:
            server.read_shared()
            server.forget_failures()
            server.write_shared()
        for delegations in (self.delegations, self.fallback, self.recursive):
            for delegation in delegations or ():
                delegation.note_answer()
                delegation.load.forget_failures()

    def dump(self, now_s: float) -> Iterator[RRsetEntry]:
        """Yield the unexpired RRsets and negative answers of all workers."""
        table = self.shared_table(Kind.RRSET)
        return self.cache.dump(now_s) if table is None else fresh_entries(table, now_s)

    def dump_lasting(self, now_s: float) -> Iterator[RRsetEntry]:
        """Yield the entries of `dump`, except those under a negative trust anchor that may end
        while the node is down."""
        anchors = () if self.validator is None else self.validator.negative_anchors.current(now_s)
        exempt = [name for name, until_s in anchors if until_s is not None]
        for entry in self.dump(now_s):
            if not any(is_subdomain(entry.owner, name) for name in exempt):
                yield entry

    def has_entry(self, key: RRsetKey) -> bool:
        """Return whether the RRset cache of any worker has an entry under *key*."""
        table = self.shared_table(Kind.RRSET)
        return (self.cache.entry(key) if table is None else table.get(key)) is not None

    @property
    def uses_reserve(self) -> bool:
        """Whether questions go to the reserve upstreams."""
        sets = self.server_sets.with_reserve
        return sets is not None and sets.delegation != self.delegations.find(ROOT, 0.0)

    @property
    def revoked_keys(self) -> bytes:
        """The trust anchors that their zones have revoked. They are part of the tags of the cache
        in files and in Redis, which invalidations don't reach."""
        rows = () if self.validator is None else self.validator.anchors.rows()
        return b"".join(sorted(row.dnskey for row in rows if row.is_revoked))

    def sweep(self, now_s: float, entries_max: int) -> int:
        """Check about *entries_max* entries of each cache and remove the expired ones; return the
        number removed."""
        removed = self.cache.sweep(now_s, entries_max) + self.delegations.sweep(now_s, entries_max)
        if self.fallback is not None:
            removed += self.fallback.sweep(now_s, entries_max)
        if self.validator is not None:
            removed += self.validator.sweep(now_s, entries_max)
        return removed
