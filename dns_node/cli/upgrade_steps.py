"""Finds the steps of docs/reference/upgrade-steps.md that apply to a node's settings and store.

The store's schema tells which release the cluster comes from. A step whose omission leaves a
lasting fault is also named after the upgrade.
"""

from collections.abc import Iterator
from contextlib import closing
from ipaddress import ip_address
from typing import Final

from dns_node.config.devices_section import parse_mac
from dns_node.config.schema import Settings
from dns_node.config.shared_settings import LIVE, in_force
from dns_node.diagnostics.errors import DnsNodeError, InputError
from dns_node.dns.zone.signed import is_signed
from dns_node.features.aliases.alias_records import AliasIndex
from dns_node.features.certificates.challenges import ChallengePlaces
from dns_node.features.devices.names import untrusted_names
from dns_node.service.known_views import find_visibility
from dns_node.store.reader import LmdbReader
from dns_node.system.privileges import acting_as, service_user
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrtypes import ALIAS

SCHEMA_OF_1_0: Final = 8
SCHEMA_OF_1_1: Final = 9
_NAMES_SHOWN_MAX: Final = 5


def upgrade_steps(settings: Settings, data_dir: str) -> list[str]:
    """Return a line for each step that applies to the node with the store in *data_dir*, or one
    that says why the store can't be read. The node may be running."""
    try:
        with acting_as(service_user(data_dir, None)), closing(LmdbReader(data_dir)) as snapshot:
            shared = {name: value for name, value in snapshot.settings() if name in LIVE}
            steps = _steps(snapshot, in_force(settings, shared))
            return [f"upgrade step: {step}" for step in steps]
    except (DnsNodeError, OSError) as error:
        return [f"the upgrade steps are unknown: {error}"]


def _steps(snapshot: LmdbReader, settings: Settings) -> Iterator[str]:
    schema = snapshot.meta().schema
    if schema < SCHEMA_OF_1_0:
        yield f"take the steps for schema {schema} in docs/reference/upgrading-before-1.0.md."
    yield from _private_aliases(snapshot, settings)
    yield from _unnamed_clients(snapshot, settings)
    if schema <= SCHEMA_OF_1_0:
        yield from _from_1_0(snapshot, settings)
    if schema <= SCHEMA_OF_1_1:
        yield from _from_1_1(snapshot, settings)


def _private_aliases(snapshot: LmdbReader, settings: Settings) -> Iterator[str]:
    visibility = find_visibility(snapshot, settings)
    if not visibility.private:
        return
    routes = {parse_name(route.suffix) for route in settings.recursion.routes}
    index = AliasIndex()
    index.search(snapshot)
    names = []
    for apex, owner in index.names:
        zone = snapshot.zone(apex)
        node = zone and snapshot.node(zone.zone_id, owner)
        if node and visibility.is_private_name(snapshot, node[ALIAS].rdatas[0].lower(), routes):
            names.append(name_text(owner))
    if names:
        yield (
            f"ALIAS records that lead into a private zone get no addresses ({_some(names)}). "
            "Choose a public target, or use CNAME or address records."
        )


def _unnamed_clients(snapshot: LmdbReader, settings: Settings) -> Iterator[str]:
    found = untrusted_names(snapshot, settings)
    if names := [name for address, name in found if not ip_address(address).is_global]:
        yield (
            "address records don't name clients if an account may change them but not their PTR "
            f"records ({_some(names)}). To see these names, let it update the PTR records too."
        )


def _from_1_0(snapshot: LmdbReader, settings: Settings) -> Iterator[str]:
    places = ChallengePlaces(snapshot, settings, settings.acme)
    for name in dict.fromkeys(each.removeprefix("*.") for each in settings.acme.ordered_names):
        try:
            places.find(name)
        except InputError as error:
            yield str(error)
    devices = [item for view in settings.views for item in view.devices if parse_mac(item)]
    devices += [device.name for device in settings.devices if device.macs]
    if devices:
        yield (
            f"devices with a MAC address ({_some(devices)}) are also recognized in the node's own "
            "network, and then see their view's private zones. Check their views."
        )


def _from_1_1(snapshot: LmdbReader, settings: Settings) -> Iterator[str]:
    if settings.access.recursion or any(view.recursion for view in settings.views):
        yield "if clients use the resolver, run FLUSH all once after all nodes are upgraded."
    cache = settings.recursion.cache
    if cache.messages_mib != type(cache)().messages_mib and settings.workers != 1:
        yield (
            "recursion.cache.messages_mib now holds for the whole node. To keep as many replies, "
            "multiply it by the number of workers."
        )
    apex_nodes = (snapshot.node(zone.zone_id, apex) for apex, zone in snapshot.zones())
    if settings.transfers.notify and any(map(is_signed, apex_nodes)):
        yield (
            "key rollovers now wait for secondary servers. Take servers that no longer exist out "
            "of transfers.notify."
        )
    if settings.http.proxies or settings.access.proxy:
        yield "dyndns2 clients at the addresses of listed proxies must now send myip."
    if views := [view.name for view in settings.views if view.devices and not view.networks]:
        yield (
            f"views for devices ({_some(views)}) stay in force. To have a device follow the view "
            "of its network, repeat its rules with the word alone, and remove its view."
        )


def _some(names: list[str]) -> str:
    names = sorted(set(names))
    shown = ", ".join(names[:_NAMES_SHOWN_MAX])
    more = len(names) - _NAMES_SHOWN_MAX
    return f"{shown} and {more} more" if more > 0 else shown
