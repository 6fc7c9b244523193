"""Imports the views of PowerDNS 5, where networks map to views, and views list zone variants."""

from collections.abc import Mapping, Sequence
from dataclasses import replace

from dns_node.diagnostics.errors import Problem
from dns_node.integrations.importing.model.clients import (
    EVERYBODY,
    NOBODY,
    Addresses,
    Clients,
    first_matches,
)
from dns_node.integrations.importing.model.configuration import (
    ConfiguredZone,
    OtherView,
    Version,
    report_into,
    view_name,
)
from dns_node.integrations.importing.model.versions import join_versions, served_addresses, within
from dns_node.integrations.importing.model.view_keys import place_keys
from dns_node.wire.rrset import WireName


def split_variant(name: str) -> tuple[str, str]:
    """Return the zone and the variant ('': none) in a name like ``example.org..internal``."""
    zone, dots, variant = name.rpartition("..")
    return (f"{zone}.", variant) if dots and variant else (name, "")


def join_variants(
    variants: Mapping[str, ConfiguredZone],
    networks: Mapping[str, str],
    listed: Mapping[str, Sequence[str]],
    left: list[Problem],
) -> tuple[tuple[ConfiguredZone, ...], tuple[OtherView, ...]]:
    """Convert PowerDNS's zone variants into zones and views. *variants* are the zones by full name,
    *networks* maps networks to views, and *listed* has the variants of each view. Problems are
    appended to *left*.

    If a view matches nearly all clients, its variants become the base zones, because the zones
    without a variant may then be internal.
    """
    clients = _find_clients(networks)
    public = next(name for name in (*clients, "") if not name or clients[name].is_public)
    plain = {zone.apex: zone for name, zone in variants.items() if not split_variant(name)[1]}

    def zones_of(view: str) -> dict[WireName, ConfiguredZone]:
        own = (variants[name] for name in listed.get(view, ()) if name in variants)
        return plain | {zone.apex: zone for zone in own}

    versions = {apex: [Version("", zone)] for apex, zone in zones_of(public).items()}
    views: list[OtherView] = []
    for there in sorted(clients.keys() - {public}, key=lambda name: (clients[name].size, name)):
        name = view_name(there or "others", [each.name for each in views])
        views.append(OtherView(name, f"view {there}", Clients(clients[there])))
        for apex, zone in zones_of(there).items():
            others = versions.setdefault(apex, [])
            if not others or others[0] != Version("", zone):
                others.append(Version(name, zone))
    by_name = {view.name: view.clients for view in views}
    versions = {
        apex: [replace(v, zone=within(v.zone, served_addresses(v, each, by_name))) for v in each]
        for apex, each in versions.items()
    }
    _, versions = place_keys(versions, by_name, "", report_into(left))
    used = {version.zone.where for each in versions.values() for version in each}
    unused = sorted(variants.keys() - used)
    left += (Problem(name, "no network leads to this variant; it is left out.") for name in unused)
    zones = tuple(join_versions(each, report_into(left)) for each in versions.values())
    return zones, tuple(views)


def _find_clients(networks: Mapping[str, str]) -> dict[str, Addresses]:
    """Return the addresses that each view matches, given the view of each of the *networks*. The
    narrowest network wins. The key '' holds the addresses in no view, and views that match nothing
    are omitted."""
    listed = [(Addresses.of(network), view) for network, view in networks.items()]
    listed = [*sorted(listed, key=lambda each: each[0].size), (EVERYBODY, "")]
    found: dict[str, Addresses] = {}
    for (_, view), own in zip(listed, first_matches(each for each, _ in listed), strict=True):
        if own:
            found[view] = found.get(view, NOBODY) | own
    return found
