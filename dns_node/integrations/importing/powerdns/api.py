"""Reads zones, keys and rights from PowerDNS by its HTTP API."""

from collections.abc import Iterable
from dataclasses import dataclass, replace
from urllib.parse import quote

from msgspec import Struct

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.zone.contents import ZoneContents
from dns_node.integrations.importing.checklist import SwitchTask, with_task
from dns_node.integrations.importing.model.configuration import (
    ConfiguredZone,
    OtherConfiguration,
    read_network,
    signing_problem,
)
from dns_node.integrations.importing.model.key_store import (
    Denial,
    ServerFiles,
    StoredKeys,
    parse_private_key,
)
from dns_node.integrations.importing.powerdns.client import (
    Key,
    ListedKey,
    ListedZone,
    Metadata,
    Networks,
    PowerDns,
    Setting,
    StatusError,
    View,
    Views,
)
from dns_node.integrations.importing.powerdns.metadata import ZoneReader
from dns_node.integrations.importing.powerdns.records import read_records
from dns_node.integrations.importing.powerdns.settings import Settings
from dns_node.integrations.importing.powerdns.views import join_variants
from dns_node.integrations.importing.source import Source
from dns_node.system.world import World
from dns_node.transfers.tsig_key import TsigKeyText
from dns_node.wire.names import ParseError
from dns_node.wire.rdata import parse_rdata
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import DNSKEY


class _PublicKey(Struct, frozen=True):
    id: int
    active: bool
    dnskey: str
    published: bool = True


class _PrivateKey(Struct, frozen=True):
    privatekey: str = ""


class _Zone(Struct, frozen=True):
    nsec3param: str = ""

    @property
    def denial(self) -> Denial:
        """The zone's denial of existence."""
        if not self.nsec3param:
            return "nsec"
        return "opt-out" if self.nsec3param.split()[1:2] == ["1"] else "nsec3"


@dataclass(frozen=True, slots=True)
class Cryptokeys:
    """The `KeyStore` of a *zone* that PowerDNS signs."""

    api: PowerDns
    zone: ListedZone

    def read(self, apex: WireName, files: ServerFiles, now_s: int) -> StoredKeys:
        """Return the zone's current keys; raises InputError."""
        path = f"/zones/{quote(self.zone.id)}"
        active, published = [], set()
        for key in self.api.read(f"{path}/cryptokeys", list[_PublicKey]):
            if not key.published:
                continue
            where = f"cryptokey {key.id}"
            try:
                published.add(parse_rdata(DNSKEY, key.dnskey))
            except ParseError as error:
                raise InputError([Problem(where, f"{error}.")]) from None
            if key.active:
                text = self.api.read(f"{path}/cryptokeys/{key.id}", _PrivateKey).privatekey
                active.append(parse_private_key(where, text).pair)
        if not active:
            raise InputError([Problem(self.api.url, "PowerDNS has no active key of the zone.")])
        denial = self.api.read(f"{path}?rrsets=false", _Zone).denial
        return StoredKeys(tuple(active), frozenset(published), denial)


def open_powerdns(url: str, key: str, world: World) -> Source:
    """Return a source for the zones of the PowerDNS server whose API is at *url*. Raises InputError
    if an API request fails."""
    api = PowerDns(url.rstrip("/"), key, world)
    values = {each.name: each.value for each in api.read("/config", list[Setting])}
    settings = Settings(api.url, values)
    left = list(settings.problems())
    readers = {
        each.name: ZoneReader(each, _read_metadata(api, each), settings, left)
        for each in api.read("/zones", list[ListedZone])
    }
    variants = {name: reader.read() for name, reader in readers.items()}
    for name, reader in readers.items():
        if reader.listed.dnssec and variants[name].file:
            variants[name] = replace(variants[name], key_store=Cryptokeys(api, reader.listed))
        elif reader.listed.dnssec:
            problem = signing_problem(name, reader.apex, "PowerDNS")
            left.append(with_task(problem, SwitchTask.SIGNING))
    networks, listed = _read_views(api) if settings.is_on("views") else ({}, {})
    zones, views = join_variants(variants, networks, listed, left)
    keys = _read_keys(api, variants.values())
    bases = {zone.file for zone in zones if not zone.is_private}

    def read(zone: ConfiguredZone) -> ZoneContents:
        return read_records(api, readers[zone.file], is_base=zone.file in bases)

    return Source(OtherConfiguration(zones, keys, settings.convert(), tuple(left), views), read)


def _read_metadata(api: PowerDns, zone: ListedZone) -> dict[str, tuple[str, ...]]:
    # A backend that can't store metadata, such as BIND without bind-dnssec-db, answers 404.
    found = api.read(f"/zones/{quote(zone.id)}/metadata", list[Metadata], missing=[])
    return {each.kind: each.metadata for each in found}


def _read_keys(api: PowerDns, zones: Iterable[ConfiguredZone]) -> tuple[TsigKeyText, ...]:
    try:
        listed = api.read("/tsigkeys", list[ListedKey])
    except StatusError:
        # A backend that can't store keys answers 500, and PowerDNS before 4.2 answers 404.
        if any(grant.key for zone in zones for grant in zone.grants):
            raise
        return ()
    keys = (api.read(f"/tsigkeys/{quote(each.id)}", Key) for each in listed)
    return tuple(TsigKeyText(each.name, each.algorithm, each.key) for each in keys)


def _read_views(api: PowerDns) -> tuple[dict[str, str], dict[str, tuple[str, ...]]]:
    """Return the view of each network, and the zones of each view."""
    networks = {}
    for each in api.read("/networks", Networks).networks:
        if not (network := read_network(each.network)):
            what = f"the view {each.view} has the invalid network {each.network}."
            raise InputError([Problem(api.url, what)])
        networks[network] = each.view
    names = api.read("/views", Views).views
    return networks, {name: api.read(f"/views/{quote(name)}", View).zones for name in names}
