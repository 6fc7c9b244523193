"""Delegations: which servers serve a zone, according to its parent zone.

Only the parent zone can renew or replace a delegation; the child zone can merely add servers, which
are asked when the others do not help.  So a name that its parent has removed disappears when the
parent's TTL expires (ghost domains).  A delegation never outlives the delegation of the zone that
sent the referral (phoenix domains).  Glue is only used to reach the servers, never to answer a
question.

The native core has classes with the same interface. Its objects are handles, so compare delegations
with ``==``.
"""

import math
from collections.abc import Iterator, Mapping, Sequence
from copy import copy
from typing import Final

import msgspec

from dns_node.diagnostics.backoff import backoff_s
from dns_node.dns.answer.domain_sets import NO_SETS, DomainSets
from dns_node.resolver.cache.invalidations import Invalidations, Table
from dns_node.resolver.cache.negative_answers import NegativeAnswer
from dns_node.resolver.cache.rrset_entry import pack_negative, unpack_authority
from dns_node.resolver.cache.shared_store import SharedTable
from dns_node.resolver.question import ALLOCATION_OCTETS, Question, Security
from dns_node.resolver.upstreams.name_servers import NameServer
from dns_node.resolver.upstreams.zone_load import FORWARDER_CLIENTS_MAX, ZoneLoad
from dns_node.resolver.validator.claim import Claim
from dns_node.wire.codes import IN
from dns_node.wire.names import ROOT, ancestors, parent
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, DS, NS, A
from dns_node.wire.transport import UDP, Transport

_ENTRY_OCTETS: Final = 512
"""The memory of a delegation, besides its names, glue and DS records."""

CUT_FAILURE_S: Final = 5.0
CUT_FAILURE_MAX_S: Final = 60.0

_PackedDs = tuple[bytes, int, int, float, int]
"""The RRsets, whether they are DS records, the length of the parent's name, the time of the
referral, and the memory of the RRsets."""
_PackedGlue = list[tuple[WireName, tuple[bytes, ...]]]
_decode: Final = msgspec.msgpack.Decoder(
    tuple[float, tuple[WireName, ...], _PackedGlue, list[_PackedDs]]
).decode


class Delegation:
    """A zone cut: the name servers of the zone at *apex*, its glue and its backoff state.

    - *glue*: the addresses that the parent zone supplied for some of the name server *names*. Other
      addresses are in the `AddressTable`.
    - *servers*: the configured servers; none for a delegation from a referral.
    - *ds*: the DS part of the referral, or None if it is unknown.
    - *is_forwarder*: the servers are resolvers. They are queried with RD for everything below
      *apex*, *in_parallel* of them at once.
    - *failures*: number of consecutive questions that no server answered. After a failure the zone
      is not queried until *failed_until_s*.
    """

    __slots__ = (
        "apex",
        "ds",
        "expires_s",
        "glue",
        "failed_until_s",
        "failures",
        "in_parallel",
        "is_forwarder",
        "is_used",
        "load",
        "names",
        "scope",
        "servers",
        "stamp",
        "transport",
    )

    def __init__(
        self,
        apex: WireName,
        names: tuple[WireName, ...],
        servers: Sequence[NameServer],
        expires_s: float,
        *,
        ds: Claim | None = None,
        glue: dict[WireName, tuple[bytes, ...]] | None = None,
        is_forwarder: bool = False,
        transport: Transport = UDP,
    ):
        self.apex = apex
        self.names = names
        self.servers = tuple(servers)
        self.expires_s = expires_s
        self.ds = ds
        self.glue: Mapping[WireName, tuple[bytes, ...]] = glue or {}
        self.is_forwarder = is_forwarder
        self.transport = transport
        self.scope = apex if is_forwarder else b""
        """The key under which the servers' support for EDNS, cookies and mixed case is tracked:
        that of the route, or b"" for authoritative servers."""
        self.in_parallel = 1
        self.is_used = False
        self.stamp = 0
        self.failures = 0
        self.failed_until_s = 0.0
        self.load = ZoneLoad(FORWARDER_CLIENTS_MAX) if is_forwarder else ZoneLoad()

    @property
    def size_octets(self) -> int:
        """The memory of this delegation."""
        names = self.apex, *self.names, *self.glue
        allocations = len(names) + sum(map(len, self.glue.values()))
        rrsets = () if self.ds is None else self.ds.answer + self.ds.authority
        data_octets = sum(map(len, names)) + sum(owned.data_octets for owned in rrsets)
        return _ENTRY_OCTETS + ALLOCATION_OCTETS * allocations + data_octets

    def for_domain(self, apex: WireName) -> Delegation:
        """Return the delegation of this route for *apex*, one of its domains."""
        made = copy(self)
        made.apex = apex
        made.note_answer()
        return made

    def limit_s(self, owner: WireName, rrtype: int) -> float:
        """Return the latest expiry time for a cached RRset from this zone. NS records and the
        addresses of the zone's name servers expire with the delegation; other RRsets have no
        limit."""
        is_of_servers = rrtype == NS or rrtype in (A, AAAA) and owner in self.names
        return self.expires_s if is_of_servers and self.apex != ROOT else math.inf

    def note_failure(self, now_s: float) -> None:
        """Record that no server answered, and back off from the zone exponentially (RFC 9520
        section 3.2)."""
        self.failed_until_s = now_s + backoff_s(self.failures, CUT_FAILURE_S, CUT_FAILURE_MAX_S)
        self.failures += 1

    def reopen(self) -> None:
        """End the backoff of the zone, but keep the count of its failures."""
        self.failed_until_s = 0.0

    def is_overloaded(
        self, servers: Sequence[NameServer], now_s: float, outstanding_max: int, client: bytes
    ) -> bool:
        """Return whether a new question from *client* must be rejected to limit the load on the
        zone's *servers*. *outstanding_max* limits the questions in flight, except to forwarders."""
        if self.is_forwarder:
            # All questions go to a forwarder, and its failures are those of other zones.
            outstanding_max = 1 << 30
        return self.load.is_overloaded(servers, now_s, outstanding_max, client)

    def note_answer(self) -> None:
        """Reset the failure count and backoff, because a server answered or may be reachable
        again."""
        self.failures = 0
        self.failed_until_s = 0.0


class Delegations:
    """The delegations learnt from referrals, and the configured ones, which never expire. The
    learnt ones are also in *shared*, the table of all workers.

    A configured delegation whose apex is the key of one of the *sets* applies to all its domains.
    One without servers leads to the table *recursive*, which starts at the root. That table is
    separate so that its top-level domains don't take other names away from the upstreams.
    """

    create = Delegation
    """Constructs a delegation of the class that this table holds, without storing it."""

    def __init__(
        self,
        size_octets_max: int,
        shared: SharedTable | None = None,
        invalidations: Invalidations | None = None,
        sets: DomainSets = NO_SETS,
        recursive: Delegations | None = None,
    ) -> None:
        self._sets, self._recursive = sets, recursive
        self._shared = shared
        self._invalidations = invalidations or Invalidations()
        self._size_octets_max = size_octets_max
        self._learnt: dict[WireName, Delegation] = {}
        self._configured: dict[WireName, Delegation] = {}
        self._size_octets = 0

    def __len__(self) -> int:
        return len(self._learnt)

    def __iter__(self) -> Iterator[Delegation]:
        yield from self._configured.values()
        yield from self._learnt.values()

    def configure(self, delegation: Delegation) -> None:
        """Add a configured *delegation*. It is used for its apex and the names below, and takes
        precedence over referrals to zones above its apex."""
        self._configured[delegation.apex] = delegation

    def configured(self) -> tuple[Delegation, ...]:
        """Return the configured delegations."""
        return tuple(self._configured.values())

    def route(self, question: Question) -> WireName:
        """Return the configured suffix whose servers handle *question*, or the root if no suffix
        matches.

        Cached data about names above that suffix does not apply to the question. The DS of a suffix
        belongs to its parent zone (RFC 4035 section 3.1.4.1).
        """
        name = question.qname
        if not self._configured or name == ROOT:
            return ROOT
        start = parent(name) if question.qtype == DS else name
        return next((suffix for suffix in ancestors(start) if self._route_at(suffix)), ROOT)

    def table_for(self, question: Question) -> Delegations:
        """Return the table in which referrals for *question* are looked up and stored."""
        if self._recursive is None:
            return self
        route = self._route_at(self.route(question))
        return self._recursive if route and not route.servers else self

    def _route_at(self, apex: WireName) -> Delegation | None:
        key = self._sets.route_of(apex, self._configured) if self._configured else None
        return None if key is None else self._configured[key]

    def _find_configured(self, apex: WireName) -> Delegation | None:
        route = self._route_at(apex)
        return route.for_domain(apex) if route and route.apex != apex else route

    def is_parent_side(self, question: Question) -> bool:
        """Return whether *question* asks for the DS of a forwarded or stub zone. The answer comes
        from the parent zone, and must not be cached as data of the child."""
        return question.qtype == DS and self._route_at(question.qname) is not None

    def find(self, apex: WireName, now_s: float) -> Delegation | None:
        """Return the configured or unexpired cached delegation at exactly *apex*, or None."""
        return self._find_configured(apex) or self._find_learnt(apex, now_s)

    def _find_learnt(self, apex: WireName, now_s: float) -> Delegation | None:
        if own := self._learnt.get(apex):
            if own.expires_s > now_s and self._is_valid(own):
                return own
            self._forget(own)
        if self._shared is None or (packed := self._shared.get(apex)) is None:
            return None
        found = _unpack(apex, packed)
        if found.expires_s <= now_s:
            return None
        self._store(found)
        return found

    def is_learnt(self, delegation: Delegation) -> bool:
        """Return whether *delegation* came from a referral and is still valid."""
        if self._recursive is not None and self._recursive.is_learnt(delegation):
            return True
        return self._learnt.get(delegation.apex) is delegation

    def deepest(self, name: WireName, now_s: float) -> Delegation | None:
        """Return the closest delegation at or above *name*.

        A delegation whose servers failed and whose backoff has ended is skipped, so that the parent
        zone is asked for a fresh referral.
        """
        for suffix in ancestors(name):
            may_be_learnt = suffix in self._learnt or self._shared is not None
            found = self._find_learnt(suffix, now_s) if may_be_learnt else None
            if found is not None and (not found.failures or found.failed_until_s > now_s):
                found.is_used = True
                return found
            if self._configured and (found := self._find_configured(suffix)):
                if self._recursive is not None and not found.servers:
                    return self._recursive.deepest(name, now_s)
                return found
        return None

    def put(self, delegation: Delegation) -> None:
        """Store the delegation from a referral, and evict entries that were not used lately when
        room is needed.

        Recorded failures remain unless the servers have changed.
        """
        if self._route_at(delegation.apex):
            return
        if self._shared is not None and not delegation.servers:
            self._shared.put(delegation.apex, _pack(delegation))
        self._store(delegation)

    def _store(self, delegation: Delegation) -> None:
        apex = delegation.apex
        old = self._learnt.get(apex)
        if old is not None:
            self._forget(old)
        if old is not None and self._is_valid(old):
            delegation.load = old.load
            if delegation.names == old.names and delegation.glue == old.glue:
                delegation.failures = old.failures
                delegation.failed_until_s = old.failed_until_s
        delegation.stamp = self._invalidations.stamp
        self._learnt[apex] = delegation
        self._size_octets += delegation.size_octets
        self._evict()

    def _evict(self) -> None:
        skips_left = 32
        while self._size_octets > self._size_octets_max:
            oldest = next(iter(self._learnt.values()))
            if oldest.is_used and skips_left:
                skips_left -= 1
                oldest.is_used = False
                self._learnt[oldest.apex] = self._learnt.pop(oldest.apex)
            else:
                self._forget(oldest)

    def add_names(
        self, delegation: Delegation, names: tuple[WireName, ...], names_max: int
    ) -> None:
        """Add new *names* of servers, up to *names_max* in total."""
        if self._recursive is not None and self._recursive.is_learnt(delegation):
            self._recursive.add_names(delegation, names, names_max)
            return
        is_kept = self.is_learnt(delegation)
        before_octets = delegation.size_octets
        new = [name for name in dict.fromkeys(names) if name not in delegation.names]
        new = new[: max(0, names_max - len(delegation.names))]
        delegation.names += tuple(new)
        if is_kept:
            self._size_octets += delegation.size_octets - before_octets
            self._evict()

    def _is_valid(self, delegation: Delegation) -> bool:
        return self._invalidations.is_valid(delegation.stamp, Table.DELEGATION, delegation.apex)

    def sweep(self, now_s: float, entries_max: int) -> int:
        """Check the *entries_max* oldest delegations and remove the expired ones; return the number
        removed."""
        expired = []
        for number, delegation in enumerate(self._learnt.values()):
            if number >= entries_max:
                break
            if delegation.expires_s <= now_s or not self._is_valid(delegation):
                expired.append(delegation)
        for delegation in expired:
            self._forget(delegation)
        return len(expired)

    def _forget(self, delegation: Delegation) -> None:
        del self._learnt[delegation.apex]
        self._size_octets -= delegation.size_octets


def ds_question(apex: WireName) -> Question:
    """Return the question for the DS of *apex*."""
    return Question(apex, DS, IN)


def shared_expiry_s(packed: bytes) -> float:
    """Return the expiry time of a delegation in the shared table."""
    return _decode(packed)[0]


def _pack(delegation: Delegation) -> bytes:
    ds: list[_PackedDs] = []
    if (claim := delegation.ds) is not None:
        rrsets = claim.answer + claim.authority
        packed = pack_negative(
            NegativeAnswer(delegation.apex, DS, rrsets, Security.INDETERMINATE), 0
        )
        size_octets = sum(owned.data_octets for owned in rrsets)
        said_s = float(claim.said_s or 0)
        ds.append((packed, int(bool(claim.answer)), len(claim.zone or ROOT), said_s, size_octets))
    glue = list(delegation.glue.items())
    return msgspec.msgpack.encode((float(delegation.expires_s), delegation.names, glue, ds))


def _unpack(apex: WireName, packed: bytes) -> Delegation:
    expires_s, names, glue, ds = _decode(packed)
    claim = None
    for packed_rrsets, is_signed, zone_octets, said_s, _ in ds:
        rrsets = unpack_authority(packed_rrsets)
        answer, proofs = (rrsets, ()) if is_signed else ((), rrsets)
        claim = Claim(ds_question(apex), 0, answer, proofs, apex[-zone_octets:], said_s=said_s)
    return Delegation(apex, names, (), expires_s, ds=claim, glue=dict(glue))
