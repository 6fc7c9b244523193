"""Reads the DNSSEC keys of a zone from the API of PowerDNS."""

from dataclasses import dataclass
from urllib.parse import quote

from msgspec import Struct

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.integrations.importing.model.key_store import (
    Denial,
    ServerFiles,
    StoredKeys,
    parse_private_key,
)
from dns_node.integrations.importing.powerdns.client import ListedZone, PowerDns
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
