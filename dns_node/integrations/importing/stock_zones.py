"""Leaves out the zones that distributions ship with a nameserver, such as ``localhost``. The
resolver has them built in (RFC 6303)."""

import os
from collections.abc import Collection
from dataclasses import replace
from typing import Final

from dns_node.diagnostics.errors import InputError
from dns_node.integrations.importing.model.configuration import ConfiguredZone, ZoneProblem
from dns_node.integrations.importing.source import Source
from dns_node.wire.names import name_text
from dns_node.wire.rdata import rdata_text
from dns_node.wire.rrtypes import AAAA, NS, PTR, SOA, A

_NOT_BUILT_IN: Final = "localhost.localdomain."
_NETWORKS: Final = ("0", "127", "0.0.127", "1.0.0.127", "255", "10", "168.192", "254.169")
_NAMES: Final = frozenset({
    "localhost.", _NOT_BUILT_IN,
    *(f"{each}.in-addr.arpa." for each in (*_NETWORKS, *(f"{n}.172" for n in range(16, 32)))),
    *(f"{first}{'0.' * 31}ip6.arpa." for first in ("", "0.", "1.")),
})  # fmt: skip
_FILES: Final = frozenset({
    "db.local", "db.127", "db.0", "db.255", "db.empty", "named.localhost", "named.loopback",
    "named.empty",
})  # fmt: skip
_VALUES: Final = {A: "127.0.0.1", AAAA: "::1", NS: "localhost.", PTR: "localhost."}


def without_stock_zones(source: Source, present: Collection[str]) -> Source:
    """Return *source* without its stock zones and the reports about them. Those that are *present*
    in the cluster stay, because the rules of an earlier import cover them."""
    if not source.path:
        return source
    found = source.configuration
    stock = {zone.apex for zone in found.zones if _is_stock(zone, source)}
    kept = {*present, _NOT_BUILT_IN}
    zones = (zone for zone in found.zones if zone.apex not in stock or name_text(zone.apex) in kept)
    left = (one for one in found.left if not (isinstance(one, ZoneProblem) and one.apex in stock))
    return replace(source, configuration=replace(found, zones=tuple(zones), left=tuple(left)))


def _is_stock(zone: ConfiguredZone, source: Source) -> bool:
    versions = zone, *(each.zone for each in zone.versions)
    return name_text(zone.apex) in _NAMES and all(_is_unused(each, source) for each in versions)


def _is_unused(zone: ConfiguredZone, source: Source) -> bool:
    """Return whether *zone* has no records of the operator's own, and can get none by updates."""
    if not zone.file or any(each.verb == "update" and not each.is_denial for each in zone.grants):
        return False
    try:
        nodes = source.read(zone).nodes
    except InputError:  # A copy of the configuration often lacks the distribution's files.
        return os.path.basename(zone.file) in _FILES and not os.path.exists(
            source.files.place(zone.file)
        )
    return all(
        rrtype == SOA or rdata == zone.apex or rdata_text(rrtype, rdata) == _VALUES.get(rrtype)
        for node in nodes.values()
        for rrtype, rrset in node.items()
        for rdata in rrset.rdatas
    )
