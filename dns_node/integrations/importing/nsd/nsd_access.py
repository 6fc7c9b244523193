"""Converts NSD's access lists.

``BLOCKED`` wins wherever it stands in a list, whatever key a client has. ``NOKEY`` matches only
unsigned requests. If an entry can't be expressed, it allows nothing, or blocks more than in NSD.
"""

from collections.abc import Callable, Iterator
from typing import Final

from dns_node.integrations.importing.model.clients import EVERYBODY, Addresses
from dns_node.integrations.importing.model.configuration import Grant
from dns_node.integrations.importing.model.keyed_addresses import (
    UNRELIABLE_RANGE,
    is_unreliable_range,
    read_networks,
)
from dns_node.integrations.importing.model.keyed_lines import Block

_Report = Callable[[str, str], None]
"""Records a problem of the zone, given its location and text."""

_VERBS: Final = {"provide-xfr": "transfer", "allow-notify": "notify"}


def read_grants(zone: Block, server: Block, report: _Report) -> Iterator[Grant]:
    """Yield the rights to transfer *zone* and to send NOTIFY for it."""
    for option, verb in _VERBS.items():
        if verb == "transfer" and server.value("tls-auth-xfr-only", "no") != "no":
            continue
        allowed, blocked = _read_list(zone, option, report)
        denied = Addresses.of(*blocked)
        for key, networks in allowed.items():
            addresses = Addresses.of(*networks)
            if addresses <= denied:
                continue
            if addresses & denied:
                yield Grant(verb, tuple(dict.fromkeys(blocked)), key, is_denial=True)
            yield Grant(verb, () if addresses == EVERYBODY else tuple(dict.fromkeys(networks)), key)


def read_query_clients(zone: Block, report: _Report) -> Addresses | None:
    """Return the addresses that ``allow-query`` admits for *zone*; None if the zone is public."""
    if "allow-query" not in zone.lines:
        return None
    allowed, blocked = _read_list(zone, "allow-query", report)
    unsigned = Addresses.of(*allowed.get("", ()))
    if any(Addresses.of(*networks) - unsigned for networks in allowed.values()):
        what = "keys in allow-query have no counterpart; only its addresses with NOKEY may ask."
        report(zone.place("allow-query"), what)
    clients = unsigned - Addresses.of(*blocked)
    return None if clients == EVERYBODY else clients


def _read_list(zone: Block, option: str, report: _Report) -> tuple[dict[str, list[str]], list[str]]:
    """Return the networks that *option* allows, by key ('' for none), and those that it blocks."""
    allowed: dict[str, list[str]] = {}
    blocked: list[str] = []
    for line in zone.lines.get(option, ()):
        text, key, tls_auth, *_ = *line, "", "", ""
        address, _at, port = text.partition("@")
        networks = read_networks(address)
        obstacle = ""
        if not networks or not key:
            obstacle = "expected an address, prefix or range, and a key"
        elif port.strip("0"):
            obstacle = "rules can't check the source port"
        elif is_unreliable_range(address):
            obstacle = UNRELIABLE_RANGE
        elif tls_auth:
            obstacle = "rules can't check client certificates (tls-auth)"
        effect = "allows nothing"
        if key == "BLOCKED":
            blocked += networks or EVERYBODY.networks()
            effect = f"blocks {'all requests from there' if networks else 'everybody'}"
        elif not obstacle:
            allowed.setdefault("" if key == "NOKEY" else key, []).extend(networks)
        if obstacle:
            report(zone.place(option), f"{option} {text} {effect} here: {obstacle}.")
    return allowed, blocked
