"""Reads a zone's rights, primaries and NOTIFY targets from its metadata and the settings."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Final

from msgspec import json
from msgspec.structs import replace

from dns_node.diagnostics.errors import Problem
from dns_node.integrations.importing.model.configuration import (
    ConfiguredZone,
    Grant,
    OtherServer,
    read_apex,
    read_network,
    zone_problem,
)
from dns_node.integrations.importing.model.statements import check_statement
from dns_node.integrations.importing.powerdns.client import ListedZone
from dns_node.integrations.importing.powerdns.settings import Settings, parse_server
from dns_node.integrations.importing.powerdns.statements import METADATA
from dns_node.integrations.importing.powerdns.views import split_variant
from dns_node.integrations.powerdns.new_zones import KINDS, note_of
from dns_node.integrations.powerdns.notes import ZoneNote
from dns_node.integrations.powerdns.support import refusals
from dns_node.service.access.zone_access import (
    LOOPBACK,
    Permit,
    network_permits,
    transfer_permits,
    update_permits,
)
from dns_node.wire.rrset import WireName

_OWN_RIGHTS: Final = {
    "transfer": ("ALLOW-AXFR-FROM", "TSIG-ALLOW-AXFR"),
    "update": ("ALLOW-DNSUPDATE-FROM", "TSIG-ALLOW-DNSUPDATE"),
}
"""By verb, the metadata with which a zone has other rights than the server's settings give."""


def _grants(verb: str, permits: Iterable[Permit]) -> list[Grant]:
    return [Grant(verb, each.networks, each.key, is_denial=each.is_denial) for each in permits]


@dataclass(frozen=True, slots=True)
class ZoneReader:
    """Converts the *listed* zone with its *metadata*; problems are appended to *left*."""

    listed: ListedZone
    metadata: Mapping[str, Sequence[str]]
    settings: Settings
    left: list[Problem]

    @property
    def apex(self) -> WireName:
        """The name of the zone, without its variant."""
        return read_apex(split_variant(self.listed.name)[0], self.listed.name)

    @property
    def runs_lua(self) -> bool:
        """Whether PowerDNS runs the zone's Lua records."""
        is_enabled = self.settings.values.get("enable-lua-records") != "no"
        return is_enabled or self._first("ENABLE-LUA-RECORDS") == "1"

    def read(self) -> ConfiguredZone:
        """Return the zone. The *file* of a primary zone is its name in PowerDNS."""
        name, kind = self.listed.name, self.listed.kind.lower()
        self._check_metadata()
        note = self._note()
        grants, notified = tuple(self._transfer_grants()), tuple(self._notified())
        inherited = frozenset(
            verb for verb, kinds in _OWN_RIGHTS.items() if self.metadata.keys().isdisjoint(kinds)
        )
        if kind not in ("slave", "secondary", "consumer"):
            grants += tuple(self._update_grants())
            return ConfiguredZone(
                self.apex,
                name,
                name,
                grants=grants,
                notified=notified,
                inherited=inherited,
                note=note,
            )
        key = self._first("AXFR-MASTER-TSIG")
        primaries = tuple(self._servers("masters", self.listed.masters, key))
        forwards = self.settings.is_on("forward-dnsupdate")
        if forwards and any(not grant.is_denial for grant in self._update_grants()):
            what = "updates of a secondary zone are refused here, and not forwarded."
            self._report(what, "Send them to the primary.")
        if not primaries:
            self._report("it is left out: a secondary zone needs the address of a primary.")
        elif key:
            grants += (Grant("notify", tuple(each.host for each in primaries), key),)
        return ConfiguredZone(
            self.apex,
            name,
            primaries=primaries,
            grants=grants,
            notified=notified,
            inherited=inherited,
            note=note,
        )

    def _note(self) -> str:
        """Return the zone's stored attributes ('' for none), and report those that are refused."""
        kind = KINDS.get(self.listed.kind.lower())
        for refusal in refusals("Zone", {"kind": kind, "catalog": self.listed.catalog}):
            self._report(refusal)
        if kind == "Consumer":
            hint = "Set catalog in its entry of transfers.secondaries."
            self._report("it is imported as a zone, not as a catalog.", hint)
        fields = {"kind": kind, "account": self.listed.account}
        fields["soa_edit_api"] = self._first("SOA-EDIT-API") or "DEFAULT"
        note = replace(
            note_of(fields),
            api_rectify=self._first("API-RECTIFY") == "1",
            metadata={
                name: tuple(values)
                for name, values in self.metadata.items()
                if name.startswith("X-")
            },
        )
        return "" if note == ZoneNote() else json.encode(note).decode()

    def _first(self, kind: str) -> str:
        return next(iter(self.metadata.get(kind, ())), "")

    def _report(self, what: str, hint: str = "") -> None:
        self.left.append(zone_problem(self.listed.name, self.apex, what, hint))

    def _check_metadata(self) -> None:
        for kind, values in self.metadata.items():
            if kind.startswith("X-"):
                continue
            if kind != kind.upper():
                what = f"{kind} is not imported: whether PowerDNS uses it depends on the database."
                self._report(what, f"Rename it to {kind.upper()}.")
            elif problem := check_statement(METADATA, "", kind, " ".join(values)):
                self._report(str(problem.what), str(problem.hint))

    def _transfer_grants(self) -> Iterator[Grant]:
        """Yield the grants for transfers: a matching address or key is enough."""
        if self.settings.is_on("disable-axfr"):
            return
        networks = []
        for text in self.metadata.get("ALLOW-AXFR-FROM", ()):
            if text.upper() == "AUTO-NS":
                what = "AUTO-NS is not imported: the zone's name servers get no right to transfer."
                self._report(what, "Add a rule with their addresses to transfers.rules.")
            elif network := read_network(text):
                networks.append(network)
            else:
                # PowerDNS fails the request here, and never sees the later entries.
                self._report(
                    f"ALLOW-AXFR-FROM: the invalid {text} and later entries are not imported."
                )
                break
        keys = self.metadata.get("TSIG-ALLOW-AXFR", ())
        yield from _grants("transfer", transfer_permits(networks, keys))
        general = (text for text in self.settings.words("allow-axfr-ips") if text not in LOOPBACK)
        yield from _grants("transfer", network_permits(self._networks("transfer", general)))

    def _update_grants(self) -> Iterator[Grant]:
        """Yield the grants for updates, which need a listed address, and a key if the zone lists
        any."""
        settings, keys = self.settings, self.metadata.get("TSIG-ALLOW-DNSUPDATE", ())
        if not settings.is_on("dnsupdate") or settings.words("lua-dnsupdate-policy-script"):
            return
        networks = settings.words("allow-dnsupdate-from")
        networks += self.metadata.get("ALLOW-DNSUPDATE-FROM", ())
        if keys or not settings.is_on("dnsupdate-require-tsig"):
            yield from _grants("update", update_permits(self._networks("update", networks), keys))

    def _networks(self, verb: str, texts: Iterable[str]) -> list[str]:
        """Return the networks in canonical form, each with its ``!``; none if one is invalid."""
        found = []
        for text in texts:
            if not (network := read_network(text.removeprefix("!"))):
                self._report(f"a right to {verb} is not imported: {text} is not a network.")
                return []
            found.append(f"!{network}" if text.startswith("!") else network)
        return found

    def _notified(self) -> Iterator[OtherServer]:
        settings = self.settings
        is_signed = settings.is_on("send-signed-notify") and not settings.is_on("disable-axfr")
        key = self._first("TSIG-ALLOW-AXFR") if is_signed else ""
        yield from self._servers("ALSO-NOTIFY", self.metadata.get("ALSO-NOTIFY", ()), key)
        yield from self._servers("also-notify", settings.words("also-notify"), key)

    def _servers(self, name: str, texts: Iterable[str], key: str) -> Iterator[OtherServer]:
        for text in texts:
            if server := parse_server(text, key=key):
                yield server
            else:
                self._report(f"{text} in {name} is not imported: it is not an IP address.")
