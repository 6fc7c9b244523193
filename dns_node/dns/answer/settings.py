"""The settings from which queries are answered."""

import msgspec

from dns_node.config.devices_section import (
    ROAMING_ID_CHARACTERS_MIN,
    Devices,
    hash_id,
    is_hashed_id,
)
from dns_node.config.worker_settings import Identity, WorkerSettings
from dns_node.dns.answer.access import ANYONE, NOBODY, Networks
from dns_node.dns.answer.client import Client
from dns_node.dns.answer.cookies import NO_SECRETS, CookieSecrets
from dns_node.dns.answer.designation import Designation, build_designation
from dns_node.dns.answer.dns64 import Prefix, Prefixes
from dns_node.dns.answer.domain_sets import NO_SETS, DomainSets, RoutedDomains
from dns_node.dns.answer.neighbours import NO_NEIGHBOURS, Neighbours
from dns_node.dns.answer.views import NO_VIEWS, FindPlace, Views, unknown_place
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import WireName


class AnswerSettings(msgspec.Struct, frozen=True):
    """The inputs of `respond`: *config*, values derived from it, and runtime state.

    - *query*: the clients that may send queries at all.
    - *recursion*: the clients among them that are allowed recursion.
    - *designated*: the encrypted listeners advertised to recursive clients.
    - *routes*: the suffixes that are forwarded to other servers for recursive clients.
    - *dns64*: the DNS64 prefixes for recursive clients.
    - *expired*: the apexes of expired secondary zones and of damaged zones, which get SERVFAIL.
    - *internal*: the apexes of the zones that the settings use as catalogs or policy zones.
    - *cookie_secrets*: without any, COOKIE options are ignored.
    - *has_relay*: a process is available to handle `Relay` decisions.
    """

    config: WorkerSettings = WorkerSettings(identity=Identity(version=None, server_id=None))
    query: Networks = ANYONE
    recursion: Networks = NOBODY
    cookie_secrets: CookieSecrets = NO_SECRETS
    designated: Designation | None = None
    has_relay: bool = False
    expired: frozenset[WireName] = frozenset()
    routes: frozenset[WireName] = frozenset()
    dns64: Prefixes = ()
    views: Views = NO_VIEWS
    client_subnet: Networks = NOBODY
    routers: Networks = NOBODY
    has_resolver: bool = True
    neighbours: Neighbours = NO_NEIGHBOURS
    domain_sets: DomainSets = NO_SETS
    internal: frozenset[WireName] = frozenset()

    def may_be_named(self, client: Client) -> bool:
        """Return whether more than its address may identify *client*, because it is a listed router
        or a neighbour, or has sent a listed id."""
        has_id = bool(client.claimed_id) and self.views.has_id(self.id_of(client))
        address = client.address
        return has_id or self.routers.lists(address) or bool(self.neighbours.mac_of(address))

    def id_of(self, client: Client) -> str:
        """Return the id that *client* claims, hashed if the settings list it so. Hashes are not
        secret, so a client that sends one gets the hash of that hash, which nothing lists."""
        if len(claimed := client.claimed_id) < ROAMING_ID_CHARACTERS_MIN:
            return claimed
        hashed = hash_id(claimed)
        return hashed if is_hashed_id(claimed) or self.views.has_id(hashed) else claimed

    def may_use_mac(self, address: str, mac: str) -> bool:
        """Return whether the neighbour at *address* is identified by its *mac*.

        A host on any link, including the provider's, can take any MAC address. So it adds private
        zones only at an address that is trusted with the resolver.
        """
        views = self.views
        if (wanted := views.by_identifier.get(mac)) is None:
            return True
        present = views.name_of(address)
        adds_zones = not views.private_zones_of(wanted) <= views.private_zones_of(present)
        return not adds_zones or self.may_recurse(Client(address, 0, view_name=present))

    def may_recurse(self, client: Client) -> bool:
        """Return whether *client* is allowed recursion.  Its view's setting overrides
        `recursion`."""
        override = self.views.recursion.get(client.view_name)
        if override is None:
            override = bool(client.device_id) or self.recursion.lists(client.address)
        return self.has_resolver and override

    def routes_of(self, view_name: str) -> RoutedDomains:
        """Return the domain suffixes that are forwarded for the clients of *view_name*."""
        return RoutedDomains(self.views.routes.get(view_name, self.routes), self.domain_sets)

    @property
    def identity(self) -> bytes:
        """The server ID for NSID and id.server; empty if it is hidden."""
        return (self.config.identity.server_id or "").encode()

    @property
    def version(self) -> bytes:
        """The text for version.bind; empty if it is hidden."""
        return (self.config.identity.version or "").encode()


def answer_settings(
    config: WorkerSettings, find_place: FindPlace = unknown_place
) -> AnswerSettings:
    """Build the answer settings from *config*; *find_place* queries the geo database."""
    return AnswerSettings(
        config=config,
        query=Networks(config.access.query),
        recursion=Networks(config.access.recursion),
        routes=frozenset(parse_name(route.suffix) for route in config.recursion.routes),
        designated=build_designation(config.encrypted_dns.name, config.ports),
        dns64=tuple(map(Prefix, config.recursion.policy.dns64)),
        views=Views(config.views, find_place, Devices(config.devices), config.device_rules),
        client_subnet=Networks(config.access.client_subnet),
        routers=Networks(config.access.routers),
        internal=frozenset(map(parse_name, config.internal_zones)),
    )
