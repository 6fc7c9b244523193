"""The rights that a change requires, and the zone lookups that determine them."""

import re
from collections.abc import Callable, Iterator
from functools import lru_cache
from typing import Final

import msgspec

from dns_node.cluster.operations.conditions import SIGNING as SIGNING
from dns_node.cluster.operations.conditions import IsInZone
from dns_node.dns.zone.pool import adds_checks, parse_pool
from dns_node.dns.zone.pool_choices import POOL, POOLS
from dns_node.dns.zone.signed import is_signed
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import ROOT, name_text, parent
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import ANY, DS

CHECKS: Final = "checks"
"""The right to set up health checks, which make the nodes connect to a pool's members."""

EXCEPTIONS: Final = "exceptions"
"""The right to allow sites and to give extra time."""

PAUSE: Final = "pause"
"""The right to pause and resume blocking."""

PAUSE_SINCE: Final = 21
"""The first schema with the right `PAUSE`."""

_BEFORE_VERB: Final = r"[\s,]*(?:(?!(?:on|names|principals)\b)[\w-]++[\s,]++)+"

DENIALS_SINCE: Final = 5
"""The first schema with rules that deny. Older releases would skip them, and so allow too much."""

PRINCIPALS_SINCE: Final = 8
"""The first schema with rules for Kerberos principals. Older releases would take the principals for
names, and apply the rule to the token of the account."""

PRINCIPALS_CLAUSE: Final = re.compile(
    r"(?<=[^\s,])(?<!\bon)(?<!\bnames)\s+principals(?:[\s,]+|$)", re.IGNORECASE
)
"""The word that begins the principals of a rule. As an item of a list, it is a zone or a name."""

ZoneFound = tuple[WireName, ZoneHeader] | None


@lru_cache(maxsize=4096)
def secret_name(apex: WireName) -> str:
    """Return the name of the secret with the keys of the zone at *apex*."""
    return SIGNING + name_text(apex)


def is_denial(rule: str) -> bool:
    """Return whether the text *rule* is meant to deny, even if it is malformed."""
    return rule.replace(",", " ").lstrip().lower().startswith("deny")


def names_principals(rule: str) -> bool:
    """Return whether the text *rule* is for Kerberos principals."""
    return "@" in rule and PRINCIPALS_CLAUSE.search(rule) is not None


def names_verb(rule: str, verb: str) -> bool:
    """Return whether *verb* is among the verbs of the text *rule*."""
    return re.match(rf"{_BEFORE_VERB}{verb}\b", rule, re.IGNORECASE) is not None


class Need(msgspec.Struct, frozen=True):
    """A right required for a change or a read: the *verb* and its scope.

    *zone* and *name* have no final dot.  None in *zone*, *name* or *rrtype* means all.  With
    *is_key*, *name* is a case-sensitive key of the key-value store.  *device* is the name of the
    only device that a pause is for.
    """

    verb: str
    zone: str | None = None
    name: str | None = None
    rrtype: int | None = None
    is_key: bool = False
    device: str | None = None


@lru_cache(maxsize=4096)
def plain(name: WireName) -> str:
    """Return *name* as written in access rules: without the final dot."""
    return name_text(name).removesuffix(".") or "."


def find_holder(
    find_zone: Callable[[WireName], ZoneFound], owner: WireName, rrtype: int, dropped: set[WireName]
) -> ZoneFound:
    """Return the zone responsible for the records of *rrtype* at *owner*, ignoring the *dropped*
    zones.  *find_zone* returns the closest zone that encloses a name."""
    found = find_zone(owner)
    # A DS record is on the parent's side of the zone cut (RFC 4034 section 5).
    is_above = rrtype == DS and found is not None and found[0] == owner != ROOT
    while found is not None and (is_above or found[0] in dropped):
        found = None if found[0] == ROOT else find_zone(parent(found[0]))
        is_above = False
    return found


class AuthorizationContext:
    """The zone lookups in *snapshot* that determine which rights the operations of one change
    require.

    With *is_forced*, the change may remove a zone's signatures.  With *is_name_only*, an
    automatically created zone has the added name itself as its apex.
    """

    def __init__(self, snapshot: StoreSnapshot, is_forced: bool, is_name_only: bool = False):
        self._snapshot, self._is_forced = snapshot, is_forced
        self.is_name_only = is_name_only
        self.dropped: set[WireName] = set()
        """Zones deleted by earlier operations of the change; their names now belong to the parent
        zone."""
        self.conditions: dict[WireName, IsInZone] = {}
        """The result of each zone lookup as a precondition, keyed by the name that was looked
        up."""

    def _look_up(self, name: WireName) -> ZoneFound:
        """Return the zone of *name*, and record the result in `conditions`."""
        found = self._snapshot.enclosing_zone(name)
        has_signatures = None
        if found and self._is_forced:
            has_signatures = is_signed(self._snapshot.node(found[1].zone_id, found[0]))
        self.conditions[name] = IsInZone(name, found and found[0], has_signatures)
        return found

    def find_zone(self, owner: WireName, rrtype: int) -> WireName | None:
        """Return the apex of the zone that has the records of *rrtype* at *owner*."""
        found = find_holder(self._look_up, owner, rrtype, self.dropped)
        if found is None and rrtype == DS:
            # Without a parent zone, the record is refused.
            found = find_holder(self._look_up, owner, ANY, self.dropped)
        return None if found is None else found[0]

    def signature_needs(self, apex: WireName) -> Iterator[Need]:
        """Yield the right to change the zone's SOA and NS records (the verb ``apex``) if the change
        is forced and the zone is signed, because the change may then remove the signatures."""
        found = self.find_zone(apex, ANY) if self._is_forced else None
        header = None if found is None else self._snapshot.zone(found)
        if found and header and is_signed(self._snapshot.node(header.zone_id, found)):
            yield Need("apex", plain(found))

    def check_needs(self, apex: WireName, owner: WireName, pool: RRset | None) -> Iterator[Need]:
        """Yield the permission to set up health checks, if storing *pool* adds any."""
        header = self._snapshot.zone(apex)
        overlay = header and header.overlay(POOLS)
        before = (overlay and self._snapshot.node(overlay.zone_id, owner)) or {}
        if adds_checks(parse_pool(before.get(POOL)), parse_pool(pool)):
            yield Need(CHECKS, plain(apex), plain(owner))

    def restored_check_needs(self, apex: WireName, zone_id: int) -> Iterator[Need]:
        """Yield the permissions needed for the health checks that would be added by restoring the
        earlier zone version *zone_id*."""
        dead = self._snapshot.dead_zone(zone_id)
        overlay = dead and dead.header and dead.header.overlay(POOLS)
        for owner, row in self._snapshot.walk(overlay.zone_id) if overlay else ():
            yield from self.check_needs(apex, owner, row.get(POOL))

    def zone_needs(self, apex: WireName) -> Iterator[Need]:
        """Yield the rights required to create or replace the whole zone at *apex*."""
        zone = plain(apex)
        if (found := self._look_up(apex)) is None or found[0] != apex:
            yield Need("create", zone)
        yield from self.signature_needs(apex)
        yield Need("apex", zone)
        yield Need("update", zone)
