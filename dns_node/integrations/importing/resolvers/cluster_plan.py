"""Converts the model of another resolver into zones, views and cluster settings. No I/O."""

from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass
from ipaddress import ip_network
from typing import Any, Final

from dns_node.config.local_names import LOCAL_NAMES
from dns_node.config.network_ranges import CONNECTED
from dns_node.config.route_names import SHORT_NAMES
from dns_node.integrations.importing.model.clients import LOOPBACK, Addresses
from dns_node.integrations.importing.model.configuration import (
    ConfiguredZone,
    OtherConfiguration,
)
from dns_node.integrations.importing.resolvers.client_layers import (
    ClientLayers,
    Destination,
    fit_client_rules,
)
from dns_node.integrations.importing.resolvers.group_lists import GroupLists
from dns_node.integrations.importing.resolvers.local_names import (
    check_aliases,
    compose_local_names,
    compose_view_names,
)
from dns_node.integrations.importing.resolvers.other_resolver import (
    OtherResolver,
)
from dns_node.integrations.importing.resolvers.valid_settings import make_valid
from dns_node.integrations.importing.route_sets import SINGLE_ROUTES_MAX, Sets, group_routes
from dns_node.wire.names import ancestors, name_text

PRIVATE: Final = Addresses.of(
    "10.0.0.0/8", "100.64.0.0/10", "169.254.0.0/16", "172.16.0.0/12", "192.168.0.0/16", "fc00::/7",
    "fe80::/10",
)  # fmt: skip
_OTHER_CLIENTS: Final = "Add others to access.recursion and access.query."
_OPEN_PREFIXES: Final = {4: 8, 6: 16}
"""A network with a shorter prefix is a large part of the Internet, unless it is private."""


def compute_clients(found: OtherResolver, interfaces: Sequence[str]) -> Addresses:
    """Return the addresses that may use the resolver. Where the old server admits everybody, or its
    neighbours, these are the private networks among its home networks and the *interfaces* of this
    machine."""
    networks = [ip_network(each, strict=False) for each in (*interfaces, *found.home_networks)]
    if found.listen_addresses:
        bound = Addresses.of(*found.listen_addresses)
        networks = [each for each in networks if Addresses.of(str(each)) & bound]
    local = LOOPBACK | Addresses.of(*map(str, networks)) & PRIVATE
    if found.allowed is None:
        if found.serves_clients and not _admits_connected(found, interfaces):
            what = "only this machine and local networks with private addresses may ask."
            found.leave("Access", what, _OTHER_CLIENTS)
        return local - found.denied
    clients = Addresses()
    for network in map(ip_network, found.allowed):
        addresses = Addresses.of(str(network))
        if network.prefixlen < _OPEN_PREFIXES[network.version] and not addresses <= PRIVATE:
            what = f"only the local networks in {network} may ask, or anybody could use the node."
            found.leave("Access", what, _OTHER_CLIENTS)
            addresses &= local
        clients |= addresses
    return clients - found.denied


def _admits_connected(found: OtherResolver, interfaces: Sequence[str]) -> bool:
    """Return whether the connected networks may ask. In a public IPv4 network, the neighbours are
    usually other customers of a provider."""
    ipv4 = Addresses.of(*(each for each in interfaces if ":" not in each))
    return found.admits_connected and ipv4 <= PRIVATE | LOOPBACK


def compose_access(found: OtherResolver, interfaces: Sequence[str]) -> list[str]:
    """Return the items of `access.recursion` for *found*, on a machine with *interfaces*."""
    networks = compute_clients(found, interfaces).networks()
    return [*networks, CONNECTED] if _admits_connected(found, interfaces) else networks


@dataclass(frozen=True, slots=True)
class ClusterPlan:
    """The policy zones and views in *configuration*, and the valid cluster *settings* by their
    dotted names."""

    configuration: OtherConfiguration
    settings: dict[str, Any]
    domain_sets: Sets


def plan_cluster(found: OtherResolver, clients: Addresses, destination: Destination) -> ClusterPlan:
    """Return what the cluster *destination* needs to answer *clients* as *found* does."""
    return _Planner(found, clients, destination).plan()


class _Planner:
    def __init__(self, found: OtherResolver, clients: Addresses, destination: Destination):
        self._found, self._clients = found, clients
        self._destination = destination

    def plan(self) -> ClusterPlan:
        found = self._found
        local_names = compose_local_names(found)
        fit_client_rules(found, self._destination)
        lists = GroupLists(found)
        layers = ClientLayers(found, lists, self._destination)
        layers.plan()
        for view, records in layers.records.items():
            local_names += compose_view_names(view, records)
        check_aliases(found, local_names)
        self._check_clients()
        routes, unvalidated = list(self._routes()), dict.fromkeys(found.unvalidated)
        for route in routes if len(routes) > SINGLE_ROUTES_MAX else ():
            if route["suffix"] in unvalidated:
                del unvalidated[route["suffix"]]
                route["validation"] = False
        routes, sets = group_routes(routes, found.name)
        settings = found.settings | {
            **layers.settings,
            "recursion.upstreams": list(dict.fromkeys(found.upstreams)),
            "recursion.routes": routes,
            "recursion.negative_trust_anchors": list(unvalidated),
            "recursion.policy.allow_lists": list(dict.fromkeys(found.filters.allow_lists)),
            "recursion.policy.block_lists": lists.common_lists(),
            "recursion.policy.disabled_lists": list(dict.fromkeys(found.disabled_lists)),
            LOCAL_NAMES: local_names,
            "devices": [{k: v for k, v in asdict(each).items() if v} for each in found.devices],
        }
        mode = settings.pop("recursion.mode", "forwarding")
        if found.serves_clients:
            settings["recursion.mode"] = mode if found.upstreams else "recursive"
            if not found.upstreams and not found.is_recursive:
                what = "none is imported. Without any, the node asks the root servers, unencrypted."
                found.leave("Upstreams", what, "See recursion.upstreams.")
                settings["recursion.validation"] = True  # No upstream validates any more.
            elif found.upstreams and settings.get("recursion.validation") is False:
                what = "validation is left to the upstreams, as on the old server."
                found.leave(
                    "DNSSEC", what, "Set recursion.validation to true if you stop using them."
                )
        else:  # A hosts file says nothing about upstreams, so --replace must not remove them.
            del settings["recursion.upstreams"]
        zones = tuple(
            ConfiguredZone(apex, found.name, f"{found.name}: {name_text(apex)}", text=text)
            for apex, text in lists.zones.items()
        )
        configuration = OtherConfiguration(zones, views=tuple(layers.views))
        return ClusterPlan(configuration, make_valid(found, settings), sets)

    def _routes(self) -> Iterator[dict[str, Any]]:
        found = self._found
        for suffix, route in found.routes.items():
            if route["servers"]:
                yield {"suffix": name_text(suffix), **route}
            elif any(each in found.routes for each in list(ancestors(suffix))[1:]):
                servers = list(dict.fromkeys(found.upstreams))
                if servers:
                    what = "this exception gets a route to the present upstreams."
                    found.leave(name_text(suffix), what, "If you change them, change it too.")
                kind = {} if servers else {"kind": "recursive"}
                yield {"suffix": name_text(suffix), **route, "servers": servers, **kind}
        if found.short_name_servers:
            yield {"suffix": SHORT_NAMES, "servers": list(dict.fromkeys(found.short_name_servers))}

    def _check_clients(self) -> None:
        for group in self._found.groups:
            outside = Addresses.of(*group.networks, *group.device_addresses) - self._clients
            if outside and not outside.is_public:
                what = f"{', '.join(outside.networks()[:8])} may not use the resolver."
                self._found.leave("Clients", what, "See access.recursion and access.query.")
