"""Reads zones, keys and rights from PowerDNS by its HTTP API."""

import json
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from ipaddress import ip_network
from typing import Any, Final
from urllib.parse import quote, urlsplit

from dns_node.config.address import Address, parse_address
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.zone.contents import ZoneContents
from dns_node.dns.zone.master_file import read_master_file
from dns_node.integrations.importing.model.configuration import (
    ConfiguredZone,
    Grant,
    OtherConfiguration,
    OtherServer,
    read_apex,
    read_network,
    read_server,
    signing_problem,
)
from dns_node.integrations.importing.powerdns.views import join_variants, split_variant
from dns_node.integrations.importing.source import Source
from dns_node.transfers.tsig_key import TsigKeyText
from dns_node.transports.http.client import FetchError, fetch

ANSWER_S: Final = 60.0
SIZE_OCTETS_MAX: Final = 1 << 30
_NO: Final = ("no", "off", "false")
_LUA_IS_ON: Final = "ENABLE-LUA-RECORDS"
_OWN: Final = ("127.0.0.0/8", "::1")
"""The loopback networks, which PowerDNS allows to transfer by default."""


@dataclass(frozen=True, slots=True)
class PowerDns:
    """The API at *url*, for example http://127.0.0.1:8081, with its *key*."""

    url: str
    key: str

    def get(self, path: str, accepts: str = "application/json") -> bytes:
        """Return the response body for *path*, relative to the API's server URL. Raises InputError
        if the request fails."""
        place = urlsplit(self.url)
        scheme = "https" if place.scheme == "https" else "http"
        url = f"{scheme}://{place.netloc.rpartition('@')[2]}/api/v1/servers/localhost{path}"
        headers = {"X-API-Key": self.key, "Accept": accepts}
        try:
            reply = fetch(url, headers, timeout_s=ANSWER_S, size_octets_max=SIZE_OCTETS_MAX)
        except FetchError as error:
            raise InputError([Problem(self.url, f"PowerDNS does not answer: {error}.")]) from None
        if reply.status == 401:
            hint = "Give the file that holds the value of api-key with --key."
            raise InputError([Problem(self.url, "PowerDNS refuses the key.", hint)])
        if reply.status != 200:
            what = f"PowerDNS answers {path} with {reply.status} {reply.reason}."
            raise InputError([Problem(self.url, what)])
        return reply.body

    def list(self, path: str) -> Any:
        """Request *path* from the API, and return the parsed JSON. Raises InputError if the request
        fails."""
        try:
            return json.loads(self.get(path))
        except ValueError:
            raise InputError([Problem(self.url, "this is not the API of PowerDNS.")]) from None


def open_powerdns(url: str, key: str) -> Source:
    """Return a source for the zones of the PowerDNS server whose API is at *url*. Raises InputError
    if an API request fails."""
    api = PowerDns(url.rstrip("/"), key)
    left: list[Problem] = []
    settings = {row["name"]: str(row.get("value", "")) for row in api.list("/config")}
    ids, variants, with_lua = {}, {}, set()
    for row in api.list("/zones"):
        name = str(row["name"])
        ids[name] = str(row["id"])
        metadata = {
            str(one["kind"]): tuple(map(str, one["metadata"]))
            for one in api.list(f"/zones/{quote(ids[name])}/metadata")
        }
        variants[name] = _with_general(_read_zone(row, metadata, left), settings, metadata)
        if settings.get("enable-lua-records") != "no" or "1" in metadata.get(_LUA_IS_ON, ()):
            with_lua.add(name)
    networks, listed = _read_views(api) if settings.get("views", "no") not in _NO else ({}, {})
    zones, views = join_variants(variants, networks, listed, left)
    if set(_OWN) & set(_split(settings.get("allow-axfr-ips", ""))):
        what = "allow-axfr-ips: the loopback networks get no right to transfer here."
        left.append(Problem(api.url, what, "If they need it, add a rule to transfers.rules."))
    if settings.get("edns-subnet-processing", "no") not in _NO:
        what = "edns-subnet-processing: here, Client Subnet counts only from listed resolvers."
        left.append(Problem(api.url, what, "List them in access.client_subnet."))
    keys = tuple(
        TsigKeyText(one["name"], one["algorithm"], one["key"])
        for one in (api.list(f"/tsigkeys/{quote(row['id'])}") for row in api.list("/tsigkeys"))
    )

    def read(zone: ConfiguredZone) -> ZoneContents:
        text = api.get(f"/zones/{quote(ids[zone.file])}/export", "text/plain").decode()
        contents = read_master_file(zone.where, text, origin=zone.apex, keeps_lua=True)
        if contents.lua_records and zone.file not in with_lua:
            what = "its LUA records are left out: PowerDNS does not run them (enable-lua-records)."
            contents.warnings.append(f"{zone.where}: {what}")
            contents.lua_records = ()
        return contents

    return Source(OtherConfiguration(zones, keys, {}, tuple(left), views), read)


def _read_views(api: PowerDns) -> tuple[dict[str, str], dict[str, list[str]]]:
    """Return the view of each network, and the zones of each view."""
    networks = {str(one["network"]): str(one["view"]) for one in api.list("/networks")["networks"]}
    names = map(str, api.list("/views")["views"])
    return networks, {name: api.list(f"/views/{quote(name)}")["zones"] for name in names}


def _with_general(
    zone: ConfiguredZone, settings: Mapping[str, str], metadata: Mapping[str, Sequence[str]]
) -> ConfiguredZone:
    """Return *zone* with the rights and NOTIFY targets that depend on `pdns.conf`. An update needs
    an address from the *settings* or the zone's *metadata*, and a key if the zone lists any."""
    listed = _split(settings.get("allow-axfr-ips", ""))
    grants = _list_grants("transfer", [text for text in listed if text not in _OWN])
    if settings.get("dnsupdate", "no") not in _NO:
        listed = _split(settings.get("allow-dnsupdate-from", ""))
        listed += metadata.get("ALLOW-DNSUPDATE-FROM", ())
        for key in metadata.get("TSIG-ALLOW-DNSUPDATE") or ("",):
            grants += _list_grants("update", listed, key)
    notified = _servers(_split(settings.get("also-notify", "")))
    return replace(
        zone, grants=(*zone.grants, *grants), notified=(*zone.notified, *notified)
    )  # fmt: skip


def _list_grants(verb: str, texts: Iterable[str], key: str = "") -> list[Grant]:
    """Return the grants for a list of networks, in which ``!`` denies and the longest prefix
    decides. A list with an invalid exception grants nothing."""
    denies: dict[str, bool] = {}
    for text in texts:
        if network := read_network(text.removeprefix("!")):
            denies[network] = text.startswith("!") or denies.get(network, False)
        elif text.startswith("!"):
            return []
    if denies and not any(denies.values()):
        return [Grant(verb, tuple(denies), key)]
    ordered = sorted(denies, key=lambda network: -ip_network(network).prefixlen)
    return [Grant(verb, (network,), key, is_denial=denies[network]) for network in ordered]


def _split(value: str) -> list[str]:
    return value.replace(",", " ").split()


def _read_zone(
    row: Mapping[str, Any], metadata: Mapping[str, Sequence[str]], left: list[Problem]
) -> ConfiguredZone:
    name = str(row["name"])
    apex = read_apex(split_variant(name)[0], name)
    if row.get("dnssec"):
        left.append(signing_problem(name, apex, "PowerDNS"))
    primaries = tuple(_servers(row.get("masters", ())))
    is_secondary = str(row.get("kind")).lower() in ("slave", "secondary", "consumer")
    return ConfiguredZone(
        apex, name, "" if is_secondary else name, "", primaries if is_secondary else (),
        tuple(_grants(metadata)), tuple(_servers(metadata.get("ALSO-NOTIFY", ()))),
    )  # fmt: skip


def _servers(texts: Iterable[str]) -> Iterator[OtherServer]:
    """Yield the servers in texts such as ``192.0.2.1`` and ``[2001:db8::1]:5300``."""
    for text in texts:
        try:
            place = parse_address(text)
        except ValueError:
            place = Address(text, 53)
        if server := read_server(place.host, str(place.port)):
            yield server


def _grants(metadata: Mapping[str, Sequence[str]]) -> Iterator[Grant]:
    """Yield the transfer grants in a zone's *metadata*: a matching address or key is enough."""
    if transferred := _networks(metadata, "ALLOW-AXFR-FROM"):
        yield Grant("transfer", transferred)
    yield from (Grant("transfer", key=key) for key in metadata.get("TSIG-ALLOW-AXFR", ()))


def _networks(metadata: Mapping[str, Sequence[str]], kind: str) -> tuple[str, ...]:
    return tuple(found for text in metadata.get(kind, ()) if (found := read_network(text)))
