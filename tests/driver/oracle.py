"""Computes from the facts what clients must get, as the manual describes it."""

from collections.abc import Iterator
from functools import lru_cache
from ipaddress import ip_address, ip_network

from tests.driver.names import POOL_MEMBERS, is_within
from tests.driver.picture import ADDRESS_TYPES, Facts, Key, Picture, Records

NXDOMAIN = 3
Contents = dict[tuple[str, str], Records]
"""The RRsets of a zone, by name and type."""
Chain = tuple[str, ...]
"""The view of a client, and then the views within which that lies."""


@lru_cache(maxsize=1024)
def _is_in(address: str, network: str) -> bool:
    return network == "any" or (network[0].isdigit() and ip_address(address) in ip_network(network))


def chain_of_view(picture: Picture, view: str) -> Chain:
    """Return *view* with its outer views."""
    outer = picture.setting("views", "within", view)
    return (view, *chain_of_view(picture, outer)) if view else ()


def device_of(picture: Picture, address: str) -> str:
    """Return the name of the device at *address*, or the address."""
    keys = (key for key in picture.settings[1] if key.name == "devices")
    return next(
        (key.view for key in keys if address in str(picture.facts[key]).split("'")), address
    )


def chain_of(picture: Picture, address: str, *, is_query: bool = False) -> Chain:
    """Return the views of the client at *address*. Only a query can come from a device."""
    views, known = picture.views(), {address, device_of(picture, address)} if is_query else set()
    found = [
        view for view in views if known.intersection(picture.setting("views", "devices", view))
    ]
    networks = ((v, each) for v in views for each in picture.setting("views", "networks", v))
    found += (view for view, network in networks if _is_in(address, network))
    return chain_of_view(picture, found[0]) if found else ()


def private_as(picture: Picture, zone: str) -> str:
    """Return the name under which views must list *zone*, or '' if it is public."""
    if picture.facts.get(Key("private", name=zone)) != "inherited":
        return zone if Key("private", name=zone) in picture.facts else ""
    while zone and picture.facts.get(Key("private", name=zone)) != "own":
        zone = zone.partition(".")[2]
    return zone or "(nobody)"


def is_visible(picture: Picture, zone: str, chain: Chain) -> bool:
    """Return whether *zone* exists for the clients of *chain*."""
    return Key("suspended", zone) not in picture.facts and _is_meant_for(picture, zone, chain)


def _is_meant_for(picture: Picture, zone: str, chain: Chain) -> bool:
    if not picture.has_zone(zone):
        return False
    name = private_as(picture, zone)
    lists = (picture.setting("views", "zones", view) for view in chain)
    return not name or any(each.removesuffix(".") == name for zones in lists for each in zones)


def contents_of(facts: Facts, chain: Chain) -> Contents:
    """Return what the clients of *chain* get of the zone with these *facts*."""
    found: Contents = {}
    for view in "", *reversed(chain):
        own, names = {}, {}
        for key, value in facts.items():
            if key.view == view and key.kind in ("records", "derived"):
                own[key.name, key.rrtype] = value
                names.setdefault(key.name, set()).add("CNAME" if key.rrtype != "CNAME" else "ANY")
            elif key.view == view and key.kind in ("hidden", "unpointed"):
                names.setdefault(key.name, set()).add(key.rrtype)
        apex = next(iter(facts)).zone
        for name, rrtype in [each for each in found if each[0] in names]:
            is_needed = name == apex and rrtype in ("SOA", "NS")
            if not is_needed and not names[name].isdisjoint(("ANY", rrtype)):
                del found[name, rrtype]
        found |= own
    return found


def find_cut(contents: Contents, zone: str, name: str) -> str:
    """Return the highest delegation at or above *name* in *zone*, or ''."""
    cut = ""
    while name != zone:
        cut = name if (name, "NS") in contents else cut
        name = name.partition(".")[2]
    return cut


def answer(contents: Contents, zone: str, name: str, rrtype: str) -> tuple[Contents, set[int]]:
    """Return the records at *name* that answer a query from *zone*, and the response code if that
    is certain."""
    cut = zone and find_cut(contents, zone, name)
    if not zone or (cut and (cut, rrtype) != (name, "DS")):
        return {}, set()
    found = {key: contents[key] for key in ((name, rrtype), (name, "CNAME")) if key in contents}
    if (name, "CNAME") in found or rrtype == "DS":
        return found, set()
    return found, {0 if any(is_within(owner, name) for owner, _ in contents) else NXDOMAIN}


def find_wrong_derived(picture: Picture, addresses: dict, down: set[str]) -> Iterator[str]:
    """Describe the derived records that don't follow from the other facts, from the *addresses* of
    other people's names, and from the servers that are *down*."""
    wanted: Facts = {}
    for key, value in picture.facts.items():
        if key.kind == "pool" and _is_idle(picture, key):
            wanted |= {
                k: v for k, v in picture.zones[key.zone].items() if k[:3] == ("derived", *key[1:3])
            }
        elif key.kind == "pool":
            wanted |= _pool_records(picture, key, value, down)
        elif (key.kind, key.rrtype) == ("records", "ALIAS"):
            wanted |= _alias_records(picture, key, addresses)
    found = {
        key: picture.facts[key] for key in picture.keys("derived") if key.rrtype in ADDRESS_TYPES
    }
    for key in found.keys() | wanted.keys():
        if found.get(key) != wanted.get(key):
            yield f"{key} has {found.get(key)}, not {wanted.get(key)}"
    yield from _find_wrong_pointers(picture)


def _is_occluded(picture: Picture, zone: str, name: str) -> bool:
    return picture.zone_of(name) != zone or bool(
        find_cut(contents_of(picture.zones[zone], ()), zone, name)
    )


def _is_idle(picture: Picture, key: Key) -> bool:
    """Return whether the records of the pool *key* stay as they are."""
    others = (Key("records", key.zone, key.name, each) for each in ("CNAME", "ALIAS"))
    is_blocked = any(each in picture.facts for each in others)
    return picture.facts[key].paused or is_blocked or _is_occluded(picture, key.zone, key.name)


def _address_type(address: str) -> str:
    return "AAAA" if ":" in address else "A"


def _pool_records(picture: Picture, key: Key, pool, down: set[str]) -> Facts:
    found = {}
    for view, rrtype in {(each.view, _address_type(each.address)) for each in pool.members}:
        members = [m for m in pool.members if not m.paused and _address_type(m.address) == rrtype]
        members = [each for each in members if each.view in (view, "")]
        listening = {*POOL_MEMBERS} - down if pool.check and pool.check.port in (0, 80) else ()
        up = [each for each in members if not pool.check or each.address in listening]
        first = min((each.priority for each in up), default=0)
        chosen = [each for each in up if each.priority == first] or members
        best = frozenset(each.address for each in chosen if each.view == view)
        place = Key("derived", key.zone, key.name, rrtype, view)
        own = ("records", rrtype), ("records", "CNAME"), ("hidden", rrtype), ("hidden", "ANY")
        has = [place._replace(kind=kind, rrtype=each) in picture.facts for kind, each in own]
        if best and (place in picture.facts or not any(has)):
            found[place] = Records(pool.ttl, best)
    return found


def _alias_records(picture: Picture, alias: Key, addresses: dict) -> Facts:
    ttl_s, (target,) = picture.facts[alias]
    target = target.removesuffix(".")
    hosted = picture.facts.get(Key("records", picture.zone_of(target), target, "A"))
    return {
        alias._replace(kind="derived", rrtype=rrtype): Records(ttl_s, frozenset(values))
        for rrtype in ADDRESS_TYPES
        if (
            values := [
                a
                for a in (hosted.values if hosted else addresses[target])
                if _address_type(a) == rrtype
            ]
        )
    }


def _find_wrong_pointers(picture: Picture) -> Iterator[str]:
    """An address may have a derived PTR record if the public gets it, or else all clients of the
    private reverse zone. It must have one if it is in a named network. A client gets the record
    unless it gets no such address records of the host."""
    chains = [(), *(chain_of_view(picture, view) for view in picture.views())]
    followed = {key.name: picture.facts[key].get("networks", ()) for key in picture.keys("reverse")}
    hosts = {chain: _followed_hosts(picture, followed, chain) for chain in chains}
    for zone in (each for each in picture.zones if each.endswith(".arpa")):
        facts, clients = picture.zones[zone], [c for c in chains if is_visible(picture, zone, c)]
        if not clients or Key("foreign", zone) in facts:
            continue
        versions = [hosts[each] for each in (clients if private_as(picture, zone) else [()])]
        sources: dict[str, dict] = {}
        for host, (addresses, networks) in versions[0].items():
            for address in addresses.intersection(*(each.get(host, [()])[0] for each in versions)):
                is_named = any(_is_in(address, each) for each in networks)
                sources.setdefault(ip_address(address).reverse_pointer, {})[host] = is_named
        base = contents_of(facts, ())
        for owner, found in sources.items():
            is_due = any(found.values()) and picture.zone_of(owner) == zone
            if is_due and (owner, "PTR") not in base and not find_cut(base, zone, owner):
                yield f"{owner} has no PTR record for {found}"
        for chain in clients:
            contents = contents_of(facts, chain)
            for key in (each for each in facts if each.kind == "derived" and each.rrtype == "PTR"):
                choices = {
                    f"{host[0]}." for host in sources.get(key.name, ()) if host in hosts[chain]
                }
                if contents.get(key[2:4]) is facts[key] and not facts[key].values <= choices:
                    yield f"{chain} gets {key} {facts[key]}, but may get only {choices}"


def _followed_hosts(picture: Picture, followed: dict, chain: Chain) -> dict[tuple, tuple]:
    """Return the addresses of each host that gets PTR records, and the networks in which it must,
    by name and type."""
    found = {}
    for zone in (
        each for each in followed if _is_meant_for(picture, each, chain)
    ):  # Even if suspended.
        facts = picture.zones[zone]
        contents = contents_of(facts, chain)
        for (name, rrtype), records in contents.items():
            is_derived = (
                Key("pool", zone, name) in facts or Key("records", zone, name, "ALIAS") in facts
            )
            is_host = rrtype in ADDRESS_TYPES and not is_derived and not name.startswith("*")
            if is_host and picture.zone_of(name) == zone and not find_cut(contents, zone, name):
                found[name, rrtype] = records.values, followed[zone]
    return found


def is_private_name(picture: Picture, name: str) -> bool:
    """Return whether the nodes must not send *name* to other servers. The parent of a public zone
    is looked up whether or not it is a private zone here."""
    below = (zone for zone in picture.zones if is_within(zone, name))
    is_private = private_as(picture, picture.zone_of(name))
    return bool(is_private) and all(private_as(picture, zone) for zone in below)
