"""Pools: the candidate addresses of a name.  Their health checks are in `pool_checks`.

These types define the JSON that the `POOLS` overlay stores and that the HTTP API accepts and
returns.
"""

import re
from collections.abc import Callable, Iterator, Mapping
from ipaddress import IPv6Address, ip_address, ip_network
from typing import Annotated, Final

import msgspec
from msgspec import Meta, Struct
from msgspec.structs import replace

from dns_node.config.views_section import VIEW_NAME
from dns_node.diagnostics.decoding_errors import describe_decoding_error
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.zone.pool_checks import PoolCheck
from dns_node.dns.zone.pool_choices import MEMBERS_MAX, POOL, Location
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import AAAA, A

_NOT_CHECKED: Final = tuple(
    (ip_network(network), kind)
    for kind, networks in {
        "unspecified": ("0.0.0.0/8", "::/128"),
        "link-local": ("169.254.0.0/16", "fe80::/10"),
        "for multicast": ("224.0.0.0/4", "ff00::/8"),
        "for broadcast": ("255.255.255.255/32",),
        "that of a cloud's metadata service": ("100.100.100.200/32", "fd00:ec2::254/128"),
    }.items()
    for network in networks
)


class PoolMember(Struct, frozen=True, forbid_unknown_fields=True):
    """One address of a pool.

    If any member has a *weight*, each answer contains one address, drawn by weight; 0 then counts
    as 1.  Of the members that are up, those with the lowest *priority* are served.  A member can be
    assigned to either a *view* or a *location* (latitude, longitude).  With *locate*, the location
    is looked up in `geo_database` when the pool is saved.  A *paused* member is neither checked nor
    served.
    """

    address: Annotated[str, Meta(max_length=64)]
    weight: Annotated[int, Meta(ge=0, le=65_535)] = 0
    priority: Annotated[int, Meta(ge=0, le=65_535)] = 1
    view: Annotated[str, Meta(max_length=63)] = ""
    location: Location | None = None
    locate: bool = False
    paused: bool = False

    @property
    def rrtype(self) -> int:
        """The record type of the address: A or AAAA."""
        return AAAA if ":" in self.address else A


class Pool(Struct, frozen=True, forbid_unknown_fields=True):
    """A set of addresses for one name; those that are up are served, with *ttl*.

    Without a *check*, all members count as up.  While a pool is *paused*, no checks run and its
    records don't change.
    """

    members: Annotated[tuple[PoolMember, ...], Meta(min_length=1, max_length=MEMBERS_MAX)]
    check: PoolCheck | None = None
    ttl: Annotated[int, Meta(ge=0, le=86_400)] = 30
    paused: bool = False

    def member(self, address: str) -> PoolMember | None:
        """Return the member with *address*, which is in its canonical form."""
        return next((each for each in self.members if each.address == address), None)

    @property
    def checked(self) -> tuple[PoolMember, ...]:
        """The members that are checked at present."""
        if self.check is None or self.paused:
            return ()
        return tuple(each for each in self.members if not each.paused)


def canonical_address(text: str) -> str:
    """Return the canonical text of the IP address *text*.  Raises InputError if it is not a valid
    member address."""
    try:
        address = ip_address(text)
    except ValueError:
        what = f'"{text[:64]}" is not an IP address.'
        raise InputError([Problem("", what, "Members are addresses, not names.")]) from None
    if isinstance(address, IPv6Address) and (address.scope_id or address.ipv4_mapped):
        hint = f"Write {address.ipv4_mapped}." if address.ipv4_mapped else "Leave out the scope."
        raise InputError([Problem("", f"{text[:64]} can't be a member.", hint)])
    return str(address)


def why_not_checkable(address: str) -> str:
    """Return why health checks of *address* are forbidden, or '' if they are allowed."""
    parsed = ip_address(address)
    kind = next((kind for network, kind in _NOT_CHECKED if parsed in network), "")
    return kind and f"the address is {kind}"


def validate_pool(pool: Pool) -> Pool:
    """Return *pool* as it is stored, with its addresses in canonical form.  Raises InputError if a
    value is out of range, or the pool can't work."""
    try:
        pool = msgspec.json.decode(msgspec.json.encode(pool), type=Pool)
    except (msgspec.MsgspecError, UnicodeError) as error:
        raise InputError([Problem("", f"{describe_decoding_error(error, 'the pool')}.")]) from None
    members = tuple(replace(each, address=canonical_address(each.address)) for each in pool.members)
    pool = replace(pool, members=members)
    problems = [*_member_problems(pool), *(pool.check.problems() if pool.check else ())]
    if problems:
        raise InputError(problems)
    return pool


def _member_problems(pool: Pool) -> Iterator[Problem]:
    for number, member in enumerate(pool.members):
        address = member.address
        if any(other.address == address for other in pool.members[:number]):
            yield Problem(address, "the pool has this member twice.")
        if member.view and (member.location or member.locate):
            yield Problem(address, "a member can't have both a view and a location.", "Remove one.")
        if member.view and not re.fullmatch(VIEW_NAME, member.view):
            yield Problem(address, f'"{member.view}" is not the name of a view.')
        if pool.check and (why := why_not_checkable(address)):
            yield Problem(address, f"it can't be checked: {why}.")
    if all(member.paused for member in pool.members):
        what = "with all members paused, the name would have no address."
        yield Problem("", what, "Keep one, or pause the whole pool to stop its checks.")


def locate_members(pool: Pool, find: Callable[[str], tuple[float, float] | None]) -> Pool:
    """Return *pool* with a location for each member that has `locate` set and no location yet.
    *find* looks up an address.  Raises InputError for addresses that it can't locate."""
    members = tuple(
        replace(each, location=each.location or find(each.address)) if each.locate else each
        for each in pool.members
    )
    what, hint = "geo_database has no location for it.", "Give latitude and longitude."
    if lost := [each for each in members if each.locate and each.location is None]:
        raise InputError([Problem(each.address, what, hint) for each in lost])
    return replace(pool, members=members)


def compose_pool(pool: Pool) -> RRset:
    """Return the RRset that stores *pool*."""
    return RRset(POOL, 0, (msgspec.json.encode(pool),))


def parse_pool(rrset: RRset | None) -> Pool | None:
    """Return the pool that *rrset* stores; None without one, or if it is invalid."""
    if rrset is None:
        return None
    try:
        return validate_pool(msgspec.json.decode(rrset.rdatas[0], type=Pool))
    except msgspec.MsgspecError, UnicodeError, InputError:
        return None


def with_renamed_views(rrset: RRset, names: Mapping[str, str]) -> RRset:
    """Return the stored pool *rrset*, with its members in the views of the new *names*."""
    pool = parse_pool(rrset)
    if pool is None or not any(member.view in names for member in pool.members):
        return rrset
    members = (replace(each, view=names.get(each.view, each.view)) for each in pool.members)
    return compose_pool(replace(pool, members=tuple(members)))


def adds_checks(before: Pool | None, after: Pool | None) -> bool:
    """Return whether changing a pool from *before* to *after* adds or alters a health check, or
    adds a member that will be checked."""
    if after is None or after.check is None:
        return False
    if before is None or before.check != after.check:
        return True
    return any(before.member(each.address) is None for each in after.members)
