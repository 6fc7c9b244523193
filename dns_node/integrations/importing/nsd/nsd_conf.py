"""Reads NSD's ``nsd.conf``: zones, patterns, keys, and zones that nsd-control has added."""

import os
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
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
    read_apex,
    read_place,
    report_into,
    zone_problem,
)
from dns_node.integrations.importing.model.keyed_addresses import (
    UNRELIABLE_RANGE,
    is_unreliable_range,
    listen_setting,
    read_networks,
    source_setting,
)
from dns_node.integrations.importing.model.keyed_lines import (
    Block,
    check_blocks,
    merge_section,
    read_blocks,
)
from dns_node.integrations.importing.model.keyed_reports import check_keys
from dns_node.integrations.importing.model.keyed_secondaries import (
    as_catalog,
    as_secondary,
    generated_catalog_problem,
)
from dns_node.integrations.importing.model.versions import join_versions
from dns_node.integrations.importing.nsd.nsd_statements import TABLES
from dns_node.transfers.tsig_key import TsigKeyText
from dns_node.wire.names import name_text

SECTIONS: Final = frozenset(TABLES)
_ZONES_DIR, _ZONE_LIST = "/etc/nsd", "/var/lib/nsd/zone.list"
_CPU_AFFINITY: Final = re.compile(r"server-\d+-cpu-affinity")
_FILE_PART: Final = re.compile(r"%([s123xyz])")
_Report = Callable[[str, str], None]
"""Records a problem of the zone, given its location and text."""

_VERBS: Final = {"provide-xfr": "transfer", "allow-notify": "notify"}


# Converts NSD's access lists. ``BLOCKED`` wins wherever it stands in a list, whatever key a client
# has. ``NOKEY`` matches only unsigned requests. If an entry can't be expressed, it allows nothing,
# or blocks more than in NSD.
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


def read_nsd_conf(path: str, read: ReadFiles) -> OtherConfiguration:
    """Parse the ``nsd.conf`` at *path* and all files that it includes. Raises InputError if a file
    can't be read or is invalid."""
    blocks = read_blocks(path, read, SECTIONS)
    for block in blocks:
        for numbered in list(filter(_CPU_AFFINITY.fullmatch, block.lines)):
            block.lines["cpu-affinity"] = block.lines.pop(numbered)
    server = merge_section(blocks, "server")
    patterns = {block.value("name"): block for block in blocks if block.section == "pattern"}
    left = list(check_blocks(blocks, TABLES, {}))
    zones = [block for block in blocks if block.section == "zone"]
    added = server.value("zonelistfile", _ZONE_LIST)
    if added:
        zones += _added_zones(os.path.join(server.value("zonesdir", _ZONES_DIR), added), read)
    if not zones:
        what = f"there is no zone in it, and none in {added}, where nsd-control adds them."
        left.append(Problem(path, what, "If the files are a copy, copy that one too."))
    zones = [_with_patterns(zone, patterns, ()) for zone in zones]
    settings = _listeners(server, left) | source_setting(zones, "outgoing-interface", left)
    found = tuple(_read_zones(zones, patterns, server, left))
    keys = [block for block in blocks if block.section == "key"]
    left += check_keys({key.value("name"): key.where for key in keys}, found)
    texts = (TsigKeyText(key.value("name"), _algorithm(key), key.value("secret")) for key in keys)
    return OtherConfiguration(found, tuple(texts), settings, tuple(dict.fromkeys(left)))


def _algorithm(key: Block) -> str:
    """Return the full name of the algorithm of *key*; NSD also accepts ``sha256``."""
    return "hmac-" + key.value("algorithm", "sha256").lower().removeprefix("hmac-")


def _listeners(server: Block, left: list[Problem]) -> dict[str, list[str]]:
    """Return the settings for the addresses on which NSD listens."""
    port, where = server.value("port", "53"), server.place("ip-address")
    words = server.values("ip-address") + server.values("interface")
    # Skip socket options, such as servers="1 2".
    texts = [word for word in words if "=" not in word and word.strip("0123456789- ")]
    has_ipv4 = server.value("do-ip4") != "no" and server.value("ip6-only") != "yes"
    has_ipv6 = server.value("do-ip6") != "no" and server.value("ip4-only") != "yes"
    if not texts and (port != "53" or not has_ipv4 or not has_ipv6):
        texts = ["0.0.0.0", "::"]
    texts = [text for text in texts if (has_ipv6 if ":" in text else has_ipv4)]
    tls_ports = f"@{server.value('tls-port', '853')}", f"@{server.value('tls-auth-port')}"
    tls = [text for text in texts if server.value("tls-service-key") and text.endswith(tls_ports)]
    plain = [text for text in texts if text not in tls]
    return {
        **listen_setting("query_loc", plain, port, where, left),
        **listen_setting("tls_loc", tls, port, where, left),
    }


def _added_zones(path: str, read: ReadFiles) -> Iterator[Block]:
    """Yield the zones that ``nsd-control addzone`` or a catalog has stored at *path*."""
    # The file is optional, so read it as a glob pattern, which may match nothing.
    for place, text in read(f"{path[:-1]}[{path[-1]}]"):
        for number, line in enumerate(text.split("\n"), 1):
            words = line.split()
            if len(words) >= 3 and words[0] in ("add", "cat"):
                added = Block("zone", f"{place}:{number}")
                added.lines |= {"name": [(words[1],)], "include-pattern": [(words[2],)]}
                yield added


def _read_zones(
    zones: Iterable[Block], patterns: Mapping[str, Block], server: Block, left: list[Problem]
) -> Iterator[ConfiguredZone]:
    """Yield the configured *zones*, except for the catalogs that NSD generates."""
    for zone in zones:
        role = zone.value("catalog").lower()
        if role == "producer":
            apex = read_apex(zone.value("name"), zone.where)
            left.append(generated_catalog_problem(zone.where, apex))
            continue
        found = as_secondary(_read_zone(zone, server, left), left)
        if role:
            members = [_read_zone(each, server, []) for each in _catalog_members(zone, patterns)]
            found = as_catalog(found, members, left)
        yield found


def _catalog_members(catalog: Block, patterns: Mapping[str, Block]) -> Iterator[Block]:
    """Yield a member zone of *catalog* for its default pattern, and for each pattern that restricts
    queries: the group property of a member can select any pattern."""
    default = catalog.value("catalog-member-pattern")
    for name in patterns if default in patterns else ():
        member = Block("zone", catalog.where)
        member.lines |= {"name": catalog.lines["name"], "include-pattern": [(name,)]}
        member = _with_patterns(member, patterns, ())
        if name == default or ("allow-query" in member.lines and "catalog" not in member.lines):
            yield member


def _read_zone(zone: Block, server: Block, left: list[Problem]) -> ConfiguredZone:
    apex = read_apex(zone.value("name"), zone.where)
    folder = server.value("zonesdir", _ZONES_DIR)
    file = zone.value("zonefile")

    def report(where: str, what: str) -> None:
        left.append(zone_problem(where, apex, what))

    primaries = tuple(_servers(zone, "request-xfr", report))
    if not file and not primaries:
        report(zone.where, "it has no zone file.")
    path = "" if primaries or not file else os.path.join(folder, _expand(file, apex))
    found = ConfiguredZone(
        apex, zone.where, path, folder, primaries,
        tuple(read_grants(zone, server, report)), tuple(_servers(zone, "notify", report)),
    )  # fmt: skip
    return join_versions([Version("", found, read_query_clients(zone, report))], report_into(left))


def _with_patterns(block: Block, patterns: Mapping[str, Block], seen: tuple[str, ...]) -> Block:
    """Return *block* with the lines of the patterns that it includes in place of their names."""
    found = Block(block.section, block.where)
    for key in block.lines:
        if key != "include-pattern":
            found.extend(block, [key])
            continue
        for name in block.values(key):
            if name not in patterns or name in seen:
                why = "includes itself" if name in seen else "does not exist"
                raise InputError([Problem(block.where, f"the pattern {name} {why}.")])
            pattern = _with_patterns(patterns[name], patterns, (*seen, name))
            found.extend(pattern, (each for each in pattern.lines if each != "name"))
    return found


def _expand(file: str, apex: bytes) -> str:
    """Expand the ``%`` placeholders in the zone file name *file* for the zone at *apex*."""
    name = name_text(apex).removesuffix(".") or "."
    labels = [*reversed(name.split(".")), "", "", ""]
    parts = {"s": name, "z": labels[0], "y": labels[1], "x": labels[2]}
    for number in (1, 2, 3):
        parts[str(number)] = name[number - 1 : number] or "."
    return _FILE_PART.sub(lambda match: parts[match[1]] or ".", file)


def _servers(zone: Block, option: str, report: Callable[[str, str], None]) -> Iterator[OtherServer]:
    for line in zone.lines.get(option, ()):
        address, key, tls_auth, *_ = *(w for w in line if w not in ("AXFR", "UDP")), "", "", ""
        if tls_auth:
            address = address if "@" in address else f"{address}@853"
            what = 'add "tls" with its auth-domain-name to the entry in transfers.secondaries.'
            report(zone.place(option), f"tls-auth {tls_auth} is not imported: {what}")
        if server := read_place(address, "" if key == "NOKEY" else key):
            yield server
        else:
            report(zone.place(option), f"{option} {address} is left out: it is not an IP address.")
