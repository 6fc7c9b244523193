"""Selects the addresses that a client receives from a pool, the load-balanced addresses of a name.

A *choice* is one precomputed answer of a pool (see `pool_choices`). If the client's view has its
own pool members, they come from the view's records. For other clients, the candidates are the
choices nearest to the client, provided that the client and some choices have a location; otherwise
all choices are candidates. If the candidates have weights, one is drawn by weight. Without weights
the client gets the first candidate, or all addresses if no choice was ruled out.

Earlier releases stored view-specific members in the base zone, as choices that other clients don't
receive while any other member is up. This form is supported until a leader that runs this release
has migrated them.
"""

from collections.abc import Callable, Sequence
from math import cos, radians, sin
from typing import Final

import msgspec

from dns_node.dns.answer.sections import Sections
from dns_node.dns.zone.pool_choices import (
    POOL,
    POOLS,
    Choice,
    Location,
    parse_choices,
    parse_members,
    parse_view_members,
)
from dns_node.dns.zone.snapshot import ZoneHeader, ZoneSnapshot
from dns_node.wire.rrset import Node, RRset, WireName

_GOLDEN_RATIO: Final = 0x9E37_79B9_7F4A_7C15
"""The multiplier of Fibonacci hashing, which spreads consecutive numbers evenly over 64 bits."""


class PoolClient(msgspec.Struct, frozen=True):
    """The client properties that select addresses from a pool: the client's view ('' for none), and
    the query's ID and source port.  *locate* returns the client's location; it is called only for a
    pool with locations."""

    view_name: str = ""
    message_id: int = 0
    port: int = 0
    locate: Callable[[], Location | None] = lambda: None

    def draw(self, total: int) -> int:
        """Return a pseudo-random number below *total* (0 if that is 0), the same for a
        retransmission."""
        seed = self.port << 16 | self.message_id
        return (seed * _GOLDEN_RATIO >> 32 & 0xFFFF_FFFF) * total >> 32


ANYBODY: Final = PoolClient()


def choose_at(
    snapshot: ZoneSnapshot,
    header: ZoneHeader,
    owner: WireName,
    found: RRset,
    asker: PoolClient,
    sections: Sections,
) -> RRset:
    """Return the addresses among *found* that the client *asker* gets from the pool at *owner*. If
    the zone with *header* has no pool there, return *found* unchanged."""
    pools = header.overlay(POOLS)
    if pools is None:
        return found
    row = snapshot.node(pools.published_id, owner) or {}
    pool = (
        snapshot.node(pools.zone_id, owner) if asker.view_name and len(found.rdatas) > 1 else None
    )
    sections.is_personal |= bool(pool or row)
    if pool and (member := _draw_view_member(pool, row, found, asker)):
        sections.depends_on_view = True
        return member
    return choose(row, found, asker, sections) if row else found


def _draw_view_member(pool: Node, row: Node, found: RRset, asker: PoolClient) -> RRset | None:
    """Draw one address of *found* by weight, for a client whose view has its own members in *pool*.

    Return None if the pool has no weights, or if *found* has an address that is not a member for
    that view. *row* holds the pool's precomputed answers. If *found* is signed and *row* has no
    signatures for the drawn address, the result is None too.
    """
    members = parse_members(pool[POOL].rdatas[0])
    own = {rdata: each for rdata, each in members.items() if each.view == asker.view_name}
    if not any(each.weight for each in members.values()) or not own.keys() >= set(found.rdatas):
        return None
    singles = (msgspec.structs.replace(found, rdatas=(rdata,)) for rdata in found.rdatas)
    choices = [Choice(one, own[one.rdatas[0]].weight or 1, None, "") for one in singles]
    chosen = _draw(choices, asker)
    assert chosen is not None
    if not found.signatures:
        return chosen.rrset
    for signed in parse_view_members(row):
        if (signed.ttl_s, signed.rdatas) == (found.ttl_s, chosen.rrset.rdatas):
            return chosen.rrset.with_signatures(signed.signatures)
    return None


def choose(row: Node, found: RRset, asker: PoolClient, sections: Sections) -> RRset:
    """Return the subset of *found* that the client *asker* receives from a pool. *row* holds the
    pool's precomputed answers (see `pool_choices`).

    Sets flags in *sections* if the result depends on the client's view or location. Returns *found*
    unchanged if a view overrides the pool's addresses, or if *found* is signed and the chosen
    subset is not.
    """
    whole = row.get(found.rrtype)
    if whole is None or (whole.ttl_s, whole.rdatas) != (found.ttl_s, found.rdatas):
        return found
    choices = [each for each in parse_choices(row) if each.rrset.rrtype == found.rrtype]
    chosen = _pick(choices, asker, sections)
    if chosen is None or (found.signatures and not chosen.rrset.signatures):
        return found
    rdatas, signatures = chosen.rrset.rdatas, chosen.rrset.signatures
    return msgspec.structs.replace(found, rdatas=rdatas, signatures=signatures)


def _pick(choices: Sequence[Choice], asker: PoolClient, sections: Sections) -> Choice | None:
    """Return the precomputed answer among *choices* that the client *asker* gets, or None if the
    client gets all addresses."""
    for_views = [each for each in choices if each.view]
    sections.depends_on_view |= bool(for_views)
    if own := [each for each in for_views if each.view == asker.view_name]:
        return _draw(own, asker) or own[0]
    if located := [(each, each.location) for each in choices if each.location is not None]:
        sections.depends_on_location = True
        if (here := asker.locate()) is not None:
            least = min(_haversine(here, there) for _, there in located)
            nearest = [each for each, there in located if _haversine(here, there) == least]
            return _draw(nearest, asker) or nearest[0]
    if for_views and (others := [each for each in choices if not each.view]):
        return _draw(others, asker) or others[0]
    return _draw(choices, asker)


def _draw(choices: Sequence[Choice], asker: PoolClient) -> Choice | None:
    """Draw one of *choices* by weight; return None if they have no weights."""
    drawn = asker.draw(sum(each.weight for each in choices))
    for each in choices:
        drawn -= each.weight
        if drawn < 0:
            return each
    return None


def _haversine(one: Location, other: Location) -> float:
    """Return a number that grows with the distance on the globe."""
    north, east = sin(radians(one[0] - other[0]) / 2), sin(radians(one[1] - other[1]) / 2)
    return north * north + cos(radians(one[0])) * cos(radians(other[0])) * east * east
