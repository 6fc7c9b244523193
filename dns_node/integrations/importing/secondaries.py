"""Converts the secondary zones of another nameserver into entries of `transfers.secondaries`.

The entries are printed as one command. So when many zones have the same primaries, they are listed
in a catalog zone (RFC 9432) that the cluster hosts.
"""

from collections.abc import Iterable, Mapping, Sequence
from hashlib import sha256
from typing import Any, Final

from dns_node.dns.zone.contents import ZoneContents
from dns_node.dns.zone.master_file import read_master_file
from dns_node.integrations.importing.model.configuration import ConfiguredZone, OtherServer
from dns_node.transfers.catalog import member_owner
from dns_node.wire.key_names import canonical_key_name
from dns_node.wire.names import name_text, parse_name

ENTRIES_MAX: Final = 50
"""Maximum number of zones with the same primaries that get individual entries; larger groups use a
catalog zone."""
_HEAD: Final = """@ 3600 SOA invalid. invalid. 1 3600 600 2147483646 0
@ 3600 NS invalid.
version 3600 TXT "2"
"""


def list_secondaries(
    zones: Iterable[ConfiguredZone], suffix: str = ""
) -> tuple[list[dict[str, Any]], list[ZoneContents]]:
    """Return the `transfers.secondaries` entries for the secondary zones among *zones*, and the
    catalog zones that these entries need, with *suffix* in their names."""
    groups: dict[tuple[OtherServer, ...], list[ConfiguredZone]] = {}
    entries, catalogs = [], []
    for zone in zones:
        if zone.is_catalog:
            entries.append({**_entry(name_text(zone.apex), zone.primaries), "catalog": True})
        elif zone.primaries and zone.is_private:  # A catalog would tell everybody its name.
            entries.append(_entry(name_text(zone.apex), zone.primaries))
        elif zone.primaries:
            groups.setdefault(zone.primaries, []).append(zone)
    for primaries, group in groups.items():
        if len(group) <= ENTRIES_MAX:
            entries += [_entry(name_text(zone.apex), primaries) for zone in group]
            continue
        digest = sha256(" ".join(map(str, primaries)).encode()).hexdigest()[:12]
        name = f"secondaries-{digest}{suffix}.invalid."
        entries.append({**_entry(name, primaries), "own_catalog": True})
        catalogs.append(_catalog(name, group))
    return entries, catalogs


def _entry(name: str, primaries: Sequence[OtherServer]) -> dict[str, Any]:
    return {
        "zone": name,
        "primaries": [server.with_port for server in primaries],
        "key": canonical_key_name(primaries[0].key) or None,
    }


def _catalog(name: str, zones: Iterable[ConfiguredZone]) -> ZoneContents:
    apex = parse_name(name)
    lines = (
        f"{name_text(member_owner(apex, zone.apex))} 3600 PTR {name_text(zone.apex)}\n"
        for zone in zones
    )
    return read_master_file(name, f"{_HEAD}{''.join(lines)}", origin=apex)


def with_others(
    there: Iterable[Mapping[str, Any]], entries: Iterable[dict[str, Any]]
) -> list[Mapping[str, Any]]:
    """Merge *entries* into the existing entries *there*, replacing those for the same zones."""
    entries = list(entries)
    names = {entry["zone"] for entry in entries}
    return [*(one for one in there if f"{one['zone']}".rstrip(".") + "." not in names), *entries]
