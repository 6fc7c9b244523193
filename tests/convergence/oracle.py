"""Computes what must be published from what people have entered, as the manual describes it.

This module imports nothing from dns_node. Names are text without the final dot.
"""

from dataclasses import dataclass, field
from ipaddress import ip_address
from typing import Any, NamedTuple

PUBLIC = ""
POOL_TTL_S = 30
ADDRESS_TYPES = ("A", "AAAA")
NOBODY = "(nobody)"


class Key(NamedTuple):
    """Identifies one thing that somebody has entered. The value depends on *kind*:

    - zone, hidden, reverse: True
    - records: `Records`
    - pool: {address: the view that gets this member}
    - signing: True, or False once it has been turned off
    - grant: the address of a server that may transfer the zone, and is notified
    - managed: True, for the delegation of *name* in *zone*
    - view: its network; private: True, for the zone *name* in *view*
    - closed: True, if the zone *name* was listed and not published since; inherits: True, if it was
      created below a private zone
    - account: the domains whose names it may see
    """

    kind: str
    zone: str = ""
    name: str = ""
    rrtype: str = ""
    view: str = PUBLIC


class Records(NamedTuple):
    """An RRset."""

    ttl_s: int
    values: frozenset[str]

    def __repr__(self) -> str:
        return f"{self.ttl_s} {' '.join(sorted(self.values))}"


Entered = dict[Key, Any]
Contents = dict[tuple[str, str, str], Records]
"""RRsets by zone, name and type."""


@dataclass
class Outside:
    """Facts that nobody enters: the addresses of other people's names, and dead servers."""

    addresses: dict[str, list[str]] = field(default_factory=dict)
    down: set[str] = field(default_factory=set)


def records(ttl_s: int | str, *values: str) -> Records:
    """Return an RRset with *values*."""
    return Records(int(ttl_s), frozenset(values))


def keys_of(entered: Entered, kind: str) -> list[Key]:
    """Return the keys of one *kind*, sorted."""
    return sorted(key for key in entered if key.kind == kind)


def is_within(name: str, domain: str) -> bool:
    """Return whether *name* is at or below *domain*."""
    return f".{name}".endswith(f".{domain}")


def address_type(address: str) -> str:
    """Return A or AAAA."""
    return "AAAA" if ":" in address else "A"


def zone_of(entered: Entered, name: str) -> str:
    """Return the closest zone at or above *name*, or ''."""
    while name and Key("zone", name) not in entered:
        name = name.partition(".")[2]
    return name


def all_views(entered: Entered) -> list[str]:
    """Return all groups of clients, including those in no view."""
    return [PUBLIC, *(key.view for key in keys_of(entered, "view"))]


def private_to(entered: Entered, zone: str) -> list[str]:
    """Return the views that get the private *zone*, or else `NOBODY`; none if it is public."""
    closed = [key.name for key in keys_of(entered, "closed") if is_within(zone, key.name)]
    if zone not in closed and Key("inherits", name=zone) not in entered:
        return []
    listed = max(closed, key=len, default=None)
    return [key.view for key in keys_of(entered, "private") if key.name == listed] or [NOBODY]


def is_visible(entered: Entered, zone: str, view: str) -> bool:
    """Return whether *zone* exists for the clients of *view*."""
    return view in (private_to(entered, zone) or [view])


def is_hidden(entered: Entered, view: str, zone: str, name: str, rrtype: str) -> bool:
    """Return whether *view* hides these records of the base zone."""
    return any(Key("hidden", zone, name, each, view) in entered for each in (rrtype, "ANY"))


def pool_records(pool: Key, members: dict[str, str], outside: Outside) -> Entered:
    """Return the records that a pool answers with, in the base zone and in views."""
    found = {}
    for view in set(members.values()):
        own = {address for address, place in members.items() if place == view}
        is_all_down = outside.down >= {a for a, place in members.items() if place in (view, PUBLIC)}
        if answered := own if is_all_down else own - outside.down:
            found[Key("records", pool.zone, pool.name, "A", view)] = records(POOL_TTL_S, *answered)
    return found


def belongs_to_alias(entered: Entered, key: Key) -> bool:
    """Return whether *key* stands for addresses beside an ALIAS record, which takes them over."""
    return key.rrtype in ADDRESS_TYPES and key._replace(rrtype="ALIAS") in entered


def alias_records(entered: Entered, alias: Key, outside: Outside) -> Entered:
    """Return the addresses of the target of an ALIAS record, with the TTL of that record."""
    ttl_s, (target,) = entered[alias]
    target = target.removesuffix(".")
    hosted = entered.get(Key("records", zone_of(entered, target), target, "A"))
    addresses = hosted.values if hosted else outside.addresses[target]
    return {
        alias._replace(rrtype=rrtype): records(ttl_s, *values)
        for rrtype in ADDRESS_TYPES
        if (values := [each for each in addresses if address_type(each) == rrtype])
    }


def forward_contents(entered: Entered, outside: Outside, view: str) -> Contents:
    """Return all that the clients of *view* get, except for automatic PTR records."""
    rrsets = {key: entered[key] for key in keys_of(entered, "records")}
    for key in entered:
        if (key.kind, key.rrtype) == ("records", "ALIAS"):
            rrsets |= alias_records(entered, key, outside)
        elif key.kind == "pool":
            rrsets |= pool_records(key, entered[key], outside)
    zones = [key.zone for key in keys_of(entered, "zone") if is_visible(entered, key.zone, view)]
    found = {}
    for (_, zone, name, rrtype, owner), value in sorted(rrsets.items()):  # The base zone is first.
        is_inherited = owner == PUBLIC and not is_hidden(entered, view, zone, name, rrtype)
        if zone in zones and (owner == view or is_inherited):
            found[zone, name, rrtype] = value
    return found


def is_occluded(entered: Entered, zone: str, name: str) -> bool:
    """Return whether a delegation or a lower zone keeps *zone* from answering for *name*."""
    cuts = [key.name for key in entered if key.rrtype == "NS" and key.zone == zone != key.name]
    return zone_of(entered, name) != zone or any(is_within(name, cut) for cut in cuts)


def idle_pools(entered: Entered) -> set[tuple[str, str, str]]:
    """Return the RRsets of occluded pools, which are neither answered nor maintained."""
    pools = keys_of(entered, "pool")
    return {(key.zone, key.name, "A") for key in pools if is_occluded(entered, key.zone, key.name)}


def is_followed(entered: Entered, zone: str, name: str) -> bool:
    """Return whether the addresses at *name* get PTR records."""
    return (
        Key("reverse", name=zone) in entered
        and not is_occluded(entered, zone, name)
        and Key("pool", zone, name) not in entered
        and Key("records", zone, name, "ALIAS") not in entered
    )


def pointer_choices(entered: Entered, seen: dict[str, Contents], view: str) -> dict[Any, set]:
    """Return the possible automatic PTR records of *view*, given the forward contents of all views.

    Names may share an address, and each of them is a right answer. None stands for no record.
    """
    choices: dict[Any, set] = {}
    # While an account may change addresses but not PTR records, they depend on who added them.
    has_tenant = any(not min(entered[k]).endswith(".arpa") for k in keys_of(entered, "account"))
    for place, (_, values) in (item for contents in seen.values() for item in contents.items()):
        zone, name, rrtype = place
        if rrtype not in ADDRESS_TYPES or not is_followed(entered, zone, name):
            continue
        for address in values:
            owner = ip_address(address).reverse_pointer
            reverse = zone_of(entered, owner)
            if not reverse or not is_visible(entered, reverse, view):
                continue
            versions = [
                seen.get(v, {}).get(place) for v in private_to(entered, reverse) or [PUBLIC]
            ]
            if all(each and address in each.values for each in versions):
                pointer = records(min(each.ttl_s for each in versions), f"{name}.")
                options = choices.setdefault((reverse, owner, "PTR"), set())
                is_shown = place in seen[view] and not is_hidden(
                    entered, view, reverse, owner, "PTR"
                )
                options.add(pointer if is_shown else None)
                if has_tenant:
                    options.add(None)
    return choices


def expected(entered: Entered, outside: Outside) -> dict[str, dict[Any, set]]:
    """Return the right values of each RRset, by view and then by zone, name and type."""
    seen = {view: forward_contents(entered, outside, view) for view in all_views(entered)}
    return {
        view: pointer_choices(entered, seen, view) | {at: {each} for at, each in contents.items()}
        for view, contents in seen.items()
    }
