"""Reads the settings of PowerDNS that apply to the whole server."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Final

from dns_node.config.address import parse_address
from dns_node.diagnostics.errors import Problem
from dns_node.integrations.importing.model.configuration import OtherServer, read_server
from dns_node.integrations.importing.model.statements import check_statement
from dns_node.integrations.importing.powerdns.statements import OFF, SETTINGS
from dns_node.service.access.zone_access import LOOPBACK

_STATIC_BACKENDS: Final = ("bind", "gmysql", "godbc", "goracle", "gpgsql", "gsqlite3", "lmdb")
"""The backends whose answers are exactly the records that they list."""


@dataclass(frozen=True, slots=True)
class Settings:
    """The *values* of the settings of the server at *where*, by name."""

    where: str
    values: Mapping[str, str]

    def is_on(self, name: str) -> bool:
        """Return whether the switch *name* is on."""
        return self.values.get(name, "no") not in OFF

    def words(self, name: str) -> list[str]:
        """Return the items of the list *name*."""
        return self.values.get(name, "").replace(",", " ").split()

    def problems(self) -> Iterator[Problem]:
        """Yield a report for each setting that is not imported."""
        backends = [each.partition(":")[0] for each in self.words("launch")]
        for name, value in self.values.items():
            is_of_backend = name not in SETTINGS and name.partition("-")[0] in backends
            if not is_of_backend and (found := check_statement(SETTINGS, self.where, name, value)):
                yield found
        for backend in backends:
            if backend not in _STATIC_BACKENDS:
                what = f"launch: answers that the backend {backend} computes are not imported."
                yield Problem(self.where, what, "Rebuild them with views and pools.")
        if self.is_on("disable-axfr"):
            yield Problem(self.where, "disable-axfr: no address or key gets a right to transfer.")
        elif set(LOOPBACK) & set(self.words("allow-axfr-ips")):
            what = "allow-axfr-ips: the loopback networks get no right to transfer here."
            yield Problem(self.where, what, "If they need it, add a rule to transfers.rules.")
        for text, server in self._listeners().items():
            if server is None:
                yield Problem(self.where, f"local-address: {text} is not an IP address.")

    def convert(self) -> dict[str, Any]:
        """Return the equivalent settings of dns-node."""
        found: dict[str, Any] = {}
        if addresses := [each.with_port for each in self._listeners().values() if each]:
            found["query_loc"] = addresses
        version = self.values.get("version-string", "full")
        if version not in ("full", "powerdns"):
            found["identity"] = {"version": None if version == "anonymous" else version}
        return found

    def _listeners(self) -> dict[str, OtherServer | None]:
        texts = self.words("local-address") + self.words("local-ipv6")
        return {text: parse_server(text, self.values.get("local-port", "")) for text in texts}


def parse_server(text: str, port: str = "", key: str = "") -> OtherServer | None:
    """Return the server in ``192.0.2.1`` or ``[2001:db8::1]:5300``, or None for other text. *port*
    applies if *text* has none."""
    if server := read_server(text.strip("[]"), port, key):
        return server
    try:
        place = parse_address(text)
    except ValueError:
        return None
    return read_server(place.host, str(place.port), key)
