"""Precomputed answers ("choices") of pools that have weights, locations or views.

The addresses that are up are normal records of the zone.  The pool definition is in the `POOLS`
overlay, as JSON in an RRset of type `POOL`.  Queries are answered from the overlay's *published
row*, a set of RRsets at the pool's name that is derived from the records and the definition. It
lets each choice have its own signatures.  The row contains:

- Under A and AAAA: the zone's RRset that the choices were derived from, without signatures.
- Under `FIRST_CHOICE` + n: the addresses of choice n, signed as A or AAAA records.
- Under `CHOICES`, one rdata per choice: n u8, type u16, weight u16 (0 if the pool has no weights),
  has-location flag u8, latitude and longitude i16 (hundredths of a degree), and the name of the
  choice's view, if any.

Members assigned to a view are records of that view, and answers draw among them by the weights in
the JSON.  To allow this in a signed zone, the published row holds each such address with its
signatures under `FIRST_VIEW_MEMBER` + n.
"""

import struct
from collections.abc import Callable, Iterator
from ipaddress import ip_address
from typing import Annotated, Final

import msgspec

from dns_node.wire.rrset import Node, RRset
from dns_node.wire.rrtypes import AAAA, A

POOLS: Final = "/pools"
"""The name of the overlay that holds pools.  It is not a valid view name."""
POOL: Final = 65402
CHOICES: Final = 65279
FIRST_CHOICE: Final = 65280
MEMBERS_MAX: Final = 64
FIRST_VIEW_MEMBER: Final = FIRST_CHOICE + MEMBERS_MAX
POOL_INTERFACE: Final = "pool"
"""The interface name that the change history shows when the leader updates a pool's records to
match its healthy members."""

_CHOICE: Final = struct.Struct("!BHH?hh")

Location = tuple[
    Annotated[float, msgspec.Meta(ge=-90, le=90)], Annotated[float, msgspec.Meta(ge=-180, le=180)]
]
"""Latitude and longitude, in degrees."""


class ChosenMember(msgspec.Struct, frozen=True):
    """The fields of a pool member that the state machine reads: *address*, *weight* (0 for none),
    and either a *location* or the name of a *view*."""

    address: str
    weight: Annotated[int, msgspec.Meta(ge=0, le=65_535)] = 0
    location: Location | None = None
    view: Annotated[str, msgspec.Meta(max_length=63)] = ""


class _Members(msgspec.Struct, frozen=True):
    members: Annotated[tuple[ChosenMember, ...], msgspec.Meta(max_length=MEMBERS_MAX)]


class _Checked(msgspec.Struct, frozen=True):
    check: object = None


class Choice(msgspec.Struct, frozen=True):
    """One possible answer of a pool, with the weight and the location or view of its members."""

    rrset: RRset
    weight: int
    location: tuple[float, float] | None
    view: str


def parse_members(rdata: bytes) -> dict[bytes, ChosenMember]:
    """Return the members in the JSON definition of a pool, keyed by the octets of their addresses.

    Other JSON keys are ignored. Raises ValueError if the members can't be parsed.
    """
    try:
        members = msgspec.json.decode(rdata, type=_Members).members
    except (msgspec.MsgspecError, RecursionError) as error:
        raise ValueError(str(error)) from None
    return {ip_address(member.address).packed: member for member in members}


def has_check(rdata: bytes) -> bool:
    """Return whether the JSON of a pool has a health check; True if the JSON is unreadable."""
    try:
        return msgspec.json.decode(rdata, type=_Checked).check is not None
    except msgspec.MsgspecError, UnicodeError, RecursionError:
        return True


def compose_choices(
    base: Node, pool: Node, sign: Callable[[RRset], RRset] = lambda rrset: rrset
) -> dict[int, RRset]:
    """Precompute the possible answers of *pool*, and return them as RRsets in the layout that the
    module docstring describes.

    *base* holds the zone's RRsets at the pool's name. The result is empty if there is nothing to
    choose. *sign* returns an RRset with its signatures.
    """
    members = parse_members(pool[POOL].rdatas[0]) if POOL in pool else {}
    row: dict[int, RRset] = {}
    listed: list[bytes] = []
    for rrset in (base[rrtype] for rrtype in (A, AAAA) if rrtype in base):
        groups = _group(rrset, members)
        if len(groups) < 2:
            continue
        row[rrset.rrtype] = RRset(rrset.rrtype, rrset.ttl_s, rrset.rdatas)
        for weight, member, rdatas in groups:
            number = FIRST_CHOICE + len(listed)
            signatures = sign(RRset(rrset.rrtype, rrset.ttl_s, rdatas)).signatures
            row[number] = RRset(number, rrset.ttl_s, rdatas, signatures)
            location = (round(degrees * 100) for degrees in member.location or (0, 0))
            head = (len(listed), rrset.rrtype, weight, member.location is not None, *location)
            listed.append(_CHOICE.pack(*head) + member.view.encode())
    return row | {CHOICES: RRset(CHOICES, 0, tuple(listed))} if listed else {}


def _group(
    rrset: RRset, members: dict[bytes, ChosenMember]
) -> list[tuple[int, ChosenMember, tuple[bytes, ...]]]:
    """Group the addresses of *rrset* into choices, as (weight, representative member, addresses).

    There is one choice per address if the pool has weights, else one per location or view.  The
    result is empty if *rrset* contains an address that is not a pool member.
    """
    if any(rdata not in members for rdata in rrset.rdatas):
        return []
    if any(member.weight for member in members.values()):
        return [(members[each].weight or 1, members[each], (each,)) for each in rrset.rdatas]
    places: dict[object, list[bytes]] = {}
    for rdata in rrset.rdatas:
        places.setdefault((members[rdata].location, members[rdata].view), []).append(rdata)
    return [(0, members[rdatas[0]], tuple(rdatas)) for rdatas in places.values()]


def parse_choices(row: Node) -> Iterator[Choice]:
    """Yield the precomputed A and AAAA answers in *row*, a result of `compose_choices`, in
    order."""
    for rdata in row[CHOICES].rdatas if CHOICES in row else ():
        number, rrtype, weight, has_location, north, east = _CHOICE.unpack_from(rdata)
        rrset = msgspec.structs.replace(row[FIRST_CHOICE + number], rrtype=rrtype)
        location = (north / 100, east / 100) if has_location else None
        yield Choice(rrset, weight, location, rdata[_CHOICE.size :].decode())


def sign_view_members(pool: Node, ttl_s: int, sign: Callable[[RRset], RRset]) -> dict[int, RRset]:
    """Sign the address of each member of *pool* that is assigned to a view, so that it can be
    served alone.

    Return the RRsets to store with the pool's precomputed answers; there are none unless the pool
    has weights. *sign* returns an RRset with its signatures.
    """
    members = parse_members(pool[POOL].rdatas[0])
    if not any(member.weight for member in members.values()):
        return {}
    addresses = (rdata for rdata, member in members.items() if member.view)
    signed = (sign(RRset(_type_of(rdata), ttl_s, (rdata,))) for rdata in addresses)
    return {
        number: msgspec.structs.replace(rrset, rrtype=number)
        for number, rrset in enumerate(signed, FIRST_VIEW_MEMBER)
    }


def parse_view_members(row: Node) -> Iterator[RRset]:
    """Yield the signed RRsets that `sign_view_members` stored in *row*, one per view-specific
    member."""
    for number, rrset in row.items():
        if number >= FIRST_VIEW_MEMBER:
            yield msgspec.structs.replace(rrset, rrtype=_type_of(rrset.rdatas[0]))


def _type_of(address: bytes) -> int:
    return A if len(address) == 4 else AAAA
