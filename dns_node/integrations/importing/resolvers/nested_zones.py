"""Makes zones of the local names inside a zone of the cluster, which would hide them. No I/O."""

from collections.abc import Iterator, Mapping, Sequence, Set
from dataclasses import replace
from typing import Final

from dns_node.integrations.importing.model.clients import Addresses, Clients
from dns_node.integrations.importing.model.configuration import (
    ConfiguredZone,
    OtherConfiguration,
    OtherView,
    Version,
    view_name,
)
from dns_node.integrations.importing.resolvers.other_resolver import (
    WILDCARD,
    OtherResolver,
    Records,
)
from dns_node.integrations.importing.resolvers.policy_zone import HEADER
from dns_node.wire.names import ancestors, name_text, parent
from dns_node.wire.rdata import rdata_text, type_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import CNAME, PTR

ALIASES_MAX: Final = 10


def compose_nested_zones(
    found: OtherResolver, hosted: Set[WireName], earlier: Set[WireName]
) -> Iterator[ConfiguredZone]:
    """Yield the zones for the names of *found* below the apexes in *hosted*. The zones of an
    *earlier* import keep their apexes."""
    zones: dict[WireName, dict[WireName, Records]] = {}
    for name in sorted(found.records, key=len):
        above = list(ancestors(name.removeprefix(WILDCARD)))
        outer = next((each for each in above if each in hosted or each in found.routes), None)
        if outer is None or outer not in hosted or outer == above[0]:
            continue
        inner = above[: above.index(outer)]
        known = [n for n in inner if n in zones or n in earlier or n in found.local_domains]
        apex = (known or inner)[0]
        node = _follow(found.records, name) if name == apex else found.records[name]
        is_bad_alias = CNAME in node and (name == apex or sum(map(len, node.values())) > 1)
        if not is_bad_alias and (known or PTR not in node):
            zones.setdefault(apex, {})[name] = node
    for apex, nodes in zones.items():
        what = "it is inside a zone of the cluster, so it becomes a zone and hides the names below."
        found.leave(name_text(apex), what)
        text = HEADER + "".join(_lines(_with_wildcards(apex, nodes)))
        yield ConfiguredZone(apex, found.name, f"{found.name}: {name_text(apex)}", text=text)


def with_private_zones(
    configuration: OtherConfiguration,
    nested: Sequence[ConfiguredZone],
    found: OtherResolver,
    clients: Addresses,
) -> OtherConfiguration:
    """Return *configuration* with its policy zones for nobody, and *nested* only for *clients*."""
    views = tuple(_views(configuration.views, found, clients)) if nested else configuration.views
    seen = (replace(z, versions=tuple(Version(view.name, z) for view in views)) for z in nested)
    zones = tuple(replace(zone, is_private=True) for zone in (*configuration.zones, *seen))
    return replace(configuration, zones=zones, views=views)


def _views(
    views: Sequence[OtherView], found: OtherResolver, clients: Addresses
) -> Iterator[OtherView]:
    """Yield the *views* narrowed to *clients*, and a view for the remaining clients."""
    outside = {each.name for each in found.devices if not Addresses.of(*each.addresses) <= clients}
    rest = clients
    for view in views:
        keys, own = dict(view.settings), Clients(view.clients.addresses & clients)
        if "devices" in keys:
            keys["devices"] = [name for name in keys["devices"] if name not in outside]
        if own.addresses or "devices" in keys:
            yield replace(view, clients=own, settings=keys)
        rest -= view.clients.addresses
    if rest:
        yield OtherView(view_name("local", [view.name for view in views]), "", Clients(rest))


def _follow(records: Mapping[WireName, Records], name: WireName) -> Records:
    """Return the records of *name*; for an alias of a local name, those of its target."""
    node = records[name]
    for _ in range(ALIASES_MAX):
        target = next(iter(node.get(CNAME, ())), None)
        if target is None:
            break
        owners = (target, *(WILDCARD + each for each in list(ancestors(target))[1:]))
        node = next((records[each] for each in owners if each in records), node)
    return node


def _with_wildcards(apex: WireName, nodes: Mapping[WireName, Records]) -> dict[WireName, Records]:
    """Return *nodes* with each wildcard repeated at and below the names that would hide it in a
    zone (RFC 4592 section 2.2). In a resolver's configuration, they don't."""
    result = dict(nodes)
    between = {each for name in nodes for each in ancestors(name) if len(each) > len(apex)}
    for name in sorted(between, key=len):
        wildcard = result.get(WILDCARD + parent(name))
        if wildcard and not name.startswith(WILDCARD) and len(name) < 254:
            result.setdefault(name, wildcard)
            result.setdefault(WILDCARD + name, wildcard)
    return result


def _lines(nodes: Mapping[WireName, Records]) -> Iterator[str]:
    for name, node in nodes.items():
        for rrtype, rdatas in node.items():
            start = f"{name_text(name)} {min(rdatas.values())} {type_text(rrtype)}"
            yield from (f"{start} {rdata_text(rrtype, rdata)}\n" for rdata in rdatas)
