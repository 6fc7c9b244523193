"""Reads NSD's ``nsd.conf``: zones, patterns, keys, and zones that nsd-control has added."""

import ipaddress
import os
import re
from collections.abc import Iterable, Iterator, Mapping
from typing import Final

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.integrations.importing.model.clients import EVERYBODY, Addresses
from dns_node.integrations.importing.model.configuration import (
    ConfiguredZone,
    Grant,
    OtherConfiguration,
    OtherServer,
    ReadFiles,
    Version,
    listen_addresses,
    read_apex,
    read_network,
    read_place,
    report_into,
    zone_problem,
)
from dns_node.integrations.importing.model.keyed_lines import Block, read_blocks
from dns_node.integrations.importing.model.versions import join_versions
from dns_node.transfers.tsig_key import TsigKeyText
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

SECTIONS: Final = frozenset(
    ("server", "verify", "key", "pattern", "zone", "tls-auth", "remote-control", "dnstap")
)
_ZONES_DIR, _ZONE_LIST = "/etc/nsd", "/var/lib/nsd/zone.list"
_RIGHTS: Final = {"provide-xfr": "transfer", "allow-notify": "notify"}
_FILE_PART: Final = re.compile(r"%([s123xyz])")


def read_nsd_conf(path: str, read: ReadFiles) -> OtherConfiguration:
    """Parse the ``nsd.conf`` at *path* and all files that it includes. Raises InputError if a file
    can't be read or is invalid."""
    blocks = read_blocks(path, read, SECTIONS)
    server = Block("server", path)
    for block in blocks:
        if block.section == "server":
            server.lines |= block.lines
    patterns = {block.value("name"): block for block in blocks if block.section == "pattern"}
    left: list[Problem] = []
    zones = [block for block in blocks if block.section == "zone"]
    added = server.value("zonelistfile", _ZONE_LIST)
    zones += _added_zones(added, read)
    if not zones:
        what = f"there is no zone in it, and none in {added}, where nsd-control adds them."
        left.append(Problem(path, what, "If the files are a copy, copy that one too."))
    settings = {}
    if addresses := server.values("ip-address") + server.values("interface"):
        settings["query_loc"] = listen_addresses(addresses)
    return OtherConfiguration(
        tuple(_read_zone(zone, patterns, server, left) for zone in zones),
        tuple(
            TsigKeyText(key.value("name"), key.value("algorithm"), key.value("secret"))
            for key in blocks
            if key.section == "key"
        ),
        settings,
        tuple(left),
    )


def _added_zones(path: str, read: ReadFiles) -> Iterator[Block]:
    """Yield the zones that ``nsd-control addzone`` has stored in the file at *path*."""
    # The file is optional, so read it as a glob pattern, which may match nothing.
    for place, text in read(f"{path[:-1]}[{path[-1]}]"):
        for number, line in enumerate(text.split("\n"), 1):
            words = line.split()
            if len(words) == 3 and words[0] == "add":
                added = Block("zone", f"{place}:{number}")
                added.lines |= {"name": [(words[1],)], "include-pattern": [(words[2],)]}
                yield added


def _read_zone(
    zone: Block, patterns: Mapping[str, Block], server: Block, left: list[Problem]
) -> ConfiguredZone:
    parts = _with_patterns(zone, patterns, ())
    apex = read_apex(parts.value("name"), zone.where)
    folder = server.value("zonesdir", _ZONES_DIR)
    file = parts.value("zonefile")
    primaries = tuple(_servers(parts.lines.get("request-xfr", ())))
    if not file and not primaries:
        left.append(zone_problem(zone.where, apex, "it has no zone file."))
    path = "" if primaries or not file else os.path.join(folder, _expand(file, apex))
    found = ConfiguredZone(
        apex, zone.where, path,
        folder, primaries, tuple(_grants(parts, left)),
        tuple(_servers(parts.lines.get("notify", ()))),
    )  # fmt: skip
    among = _find_clients(parts, apex, left)
    return join_versions([Version("", found, among)], report_into(left))


def _find_clients(zone: Block, apex: WireName, left: list[Problem]) -> Addresses | None:
    """Return the addresses that ``allow-query`` admits for *zone*; None if the zone is public."""
    if "allow-query" not in zone.lines:
        return None
    networks: dict[str, list[str]] = {"NOKEY": [], "BLOCKED": []}
    for first, *key in filter(None, zone.lines["allow-query"]):
        networks.setdefault("".join(key[:1]), []).extend(_networks(first, zone.where))
    allowed = Addresses.of(*networks["NOKEY"]) - Addresses.of(*networks["BLOCKED"])
    if not allowed.is_public and len(networks) > 2:
        what = "keys in allow-query have no counterpart; only its addresses with NOKEY may ask."
        left.append(zone_problem(zone.where, apex, what))
    if allowed.is_public and allowed != EVERYBODY:
        what = "allow-query keeps some clients out; here they get answers too."
        left.append(zone_problem(zone.where, apex, what))
    return None if allowed.is_public else allowed


def _with_patterns(block: Block, patterns: Mapping[str, Block], seen: tuple[str, ...]) -> Block:
    """Return *block* with the lines of the patterns that it includes."""
    found = Block(block.section, block.where)
    for name in block.values("include-pattern"):
        if name not in patterns or name in seen:
            why = "includes itself" if name in seen else "does not exist"
            raise InputError([Problem(block.where, f"the pattern {name} {why}.")])
        for key, lines in _with_patterns(patterns[name], patterns, (*seen, name)).lines.items():
            found.lines[key] = found.lines.get(key, []) + lines
    for key, lines in block.lines.items():
        found.lines[key] = found.lines.get(key, []) + lines
    return found


def _expand(file: str, apex: bytes) -> str:
    """Expand the ``%`` placeholders in the zone file name *file* for the zone at *apex*."""
    name = name_text(apex).removesuffix(".") or "."
    labels = [*reversed(name.split(".")), "", "", ""]
    parts = {"s": name, "z": labels[0], "y": labels[1], "x": labels[2]}
    for number in (1, 2, 3):
        parts[str(number)] = name[number - 1 : number] or "."
    return _FILE_PART.sub(lambda match: parts[match[1]] or ".", file)


def _servers(lines: Iterable[tuple[str, ...]]) -> Iterator[OtherServer]:
    for line in lines:
        words = [word for word in line if word.upper() not in ("AXFR", "UDP")]
        key = words[1] if len(words) > 1 and words[1].upper() != "NOKEY" else ""
        if words and (server := read_place(words[0], key)):
            yield server


def _grants(zone: Block, left: list[Problem]) -> Iterator[Grant]:
    for option, verb in _RIGHTS.items():
        lines = zone.lines.get(option, [])
        if any("BLOCKED" in line for line in lines):
            what = f"{option}: it has exceptions (BLOCKED), which rules can't express."
            left.append(Problem(zone.where, what))
            continue
        networks: dict[str, list[str]] = {}
        for line in lines:
            key = line[1] if len(line) > 1 and line[1] != "NOKEY" else ""
            networks.setdefault(key, []).extend(_networks(line[0], zone.where) if line else ())
        for key, found in networks.items():
            is_any = {"0.0.0.0/0", "::/0"} <= {*found}
            yield Grant(verb, () if is_any else tuple(dict.fromkeys(found)), key)


def _networks(text: str, where: str) -> Iterator[str]:
    """Yield the networks of ``192.0.2.1``, ``…/24``, ``…&255.255.255.0`` or ``…-192.0.2.9``."""
    text = text.partition("@")[0]
    first, dash, last = text.partition("-")
    try:
        if dash:
            ends = ipaddress.ip_address(first), ipaddress.ip_address(last)
            for network in ipaddress.summarize_address_range(*ends):
                yield str(network)
            return
    except (ValueError, TypeError):
        pass
    found = read_network(text.replace("&", "/"))
    if found is None:
        raise InputError([Problem(where, f"{text} is not an address or network.")])
    yield found
