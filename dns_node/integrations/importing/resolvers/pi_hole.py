"""Reads a Pi-hole of version 5 or 6: a Teleporter archive, or ``pihole.toml``.

Pi-hole writes its DNS settings as options of dnsmasq, and so does this reader.
"""

import json
import os
import re
import tomllib
from collections.abc import Iterator, Mapping
from contextlib import suppress
from fnmatch import fnmatchcase
from functools import partial
from ipaddress import IPv4Address
from typing import Any, Final

from dns_node.config.devices_section import parse_mac
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.utf8 import decode_text_file
from dns_node.integrations.importing.model.configuration import ReadFiles
from dns_node.integrations.importing.model.differences import Gap
from dns_node.integrations.importing.model.statements import Reported
from dns_node.integrations.importing.resolvers.dhcp import parse_leases
from dns_node.integrations.importing.resolvers.dnsmasq import DnsmasqReader
from dns_node.integrations.importing.resolvers.gravity import TABLES, read_gravity
from dns_node.integrations.importing.resolvers.hosts import Line, number_lines
from dns_node.integrations.importing.resolvers.other_resolver import (
    ENCRYPTED_DNS,
    OWN_ADDRESSES,
    Device,
    DhcpServer,
    OtherResolver,
    compose_table,
    is_address,
    list_keys,
)
from dns_node.integrations.importing.resolvers.teleporter import Tables, read_tables, unpack

NAME: Final = "pi-hole"
_TOML: Final = "pihole.toml"
_TOML_PATH: Final = "/etc/pihole/pihole.toml"
_LEASES_PATH: Final = "/etc/pihole/dhcp.leases"
_DNSMASQ_DIR: Final = "/etc/dnsmasq.d"
_DOMAIN_FILES: Final = "whitelist.exact", "blacklist.exact", "whitelist.regex", "blacklist.regex"
"""The files of version 5 with the rows of the table domainlist, in the order of their types."""
_GENERATED: Final = "01-pihole.conf", "02-pihole-dhcp.conf", "06-rfc6761.conf"
"""The files that version 5 generates, from settings that are read directly."""
_BLOCKING_MODES: Final = {
    "null": "null", "nx": "nxdomain", "nxdomain": "nxdomain", "nodata": "nodata", "ip": "address",
    "ip_nodata_aaaa": "address",
}  # fmt: skip
_SWITCHES: Final = {"true": True, "yes": True, "false": False, "no": False}
_IMPORTED: Final = """
    misc.privacylevel
    dns.upstreams dns.hosts dns.expandHosts dns.domain dns.domain.name dns.domain.local dns.dnssec
    dns.hostRecord dns.cnameRecords dns.revServers dns.queryLogging dns.ignoreLocalhost
    dns.blocking.active dns.specialDomains.mozillaCanary dns.specialDomains.iCloudPrivateRelay
    dns.cache.optimizer dhcp.active dhcp.start dhcp.end dhcp.netmask dhcp.hosts database.maxDBdays
    misc.etc_dnsmasq_d misc.dnsmasq_lines dns.blocking.mode dns.reply.blocking.IPv4
    dns.reply.blocking.IPv6 dns.reply.blocking.force4 dns.reply.blocking.force6 dns.domainNeeded
    dhcp.router dhcp.leaseTime dhcp.ipv6 dhcp.rapidCommit dhcp.ignoreUnknownClients"""
_IRRELEVANT: Final = """
    dns.blockESNI dns.showDNSSEC dns.analyzeOnlyAandAAAA dns.replyWhenBusy dns.blockTTL
    dns.interface dns.cache.size dns.cache.upstreamBlockedTTL dns.cache.rrtype dns.blocking.edns
    dns.specialDomains.designatedResolver dns.reply.host dns.rateLimit.interval dns.EDNS0ECS
    dhcp.multiDNS dhcp.logging ntp.ipv4.address ntp.ipv6 ntp.sync resolver database.DBimport
    database.DBinterval database.useWAL database.forceDisk database.network webserver files debug
    misc.nice misc.delay_startup misc.addr2line misc.extraLogging misc.readOnly misc.normalizeCPU
    misc.hide_dnsmasq_warn misc.hide_connection_error misc.check"""

KEYS: Final = compose_table(_IMPORTED, _IRRELEVANT, (
    ("dns.port", OWN_ADDRESSES),
    ("API_EXCLUDE_CLIENTS", Reported(
        "these clients appear in the top lists.",
        "Add them to logging.ignored_clients or logging.uncounted_clients.", ("",))),
    ("dns.doh dns.dot dns.dohReverseProxy", ENCRYPTED_DNS),
    ("dns.upstreamCA", Reported("upstreams need a certificate that the system trusts.", "", ("",))),
    ("dns.listeningMode", Reported(
        "only local networks may ask.", "Add others to access.recursion and access.query.",
        ("local",))),
    ("dns.CNAMEdeepInspect", Reported("aliases of blocked names are blocked too.", "", ("true",))),
    ("dns.piholePTR", Reported(
        "the name pi.hole does not exist here.", "", ("pi.hole", "none"))),
    ("dns.bogusPriv", Reported(
        "reverse lookups of private addresses don't go to the upstreams.",
        "Add a route for your network.", ("true",))),
    ("dns.localise", Reported(
        "a name with several addresses is answered with all of them.", "", ("false",))),
    ("dns.rateLimit.count", Reported(
        "the limits of dns-node apply.", "See recursion.limits.", ("0", "1000"))),
    ("ntp.ipv4.active", Reported("dns-node is not a time server.", "", ("false",))),
))  # fmt: skip

OLD_NAMES: Final = {
    "DNSSEC": "dns.dnssec",
    "QUERY_LOGGING": "dns.queryLogging",
    "BLOCKING_ENABLED": "dns.blocking.active",
    "DNSMASQ_LISTENING": "dns.listeningMode",
    "DNS_FQDN_REQUIRED": "dns.domainNeeded",
    "DNS_BOGUS_PRIV": "dns.bogusPriv",
    "HOSTRECORD": "dns.hostRecord",
    "PIHOLE_DOMAIN": "dns.domain.name",
    "DHCP_ACTIVE": "dhcp.active",
    "DHCP_START": "dhcp.start",
    "DHCP_END": "dhcp.end",
    "DHCP_ROUTER": "dhcp.router",
    "DHCP_LEASETIME": "dhcp.leaseTime",
    "DHCP_IPv6": "dhcp.ipv6",
    "DHCP_rapid_commit": "dhcp.rapidCommit",
    "PIHOLE_INTERFACE": "dns.interface",
    "BLOCKINGMODE": "dns.blocking.mode",
    "BLOCK_IPV4": "dns.reply.blocking.IPv4",
    "BLOCK_IPV6": "dns.reply.blocking.IPv6",
    "CNAME_DEEP_INSPECT": "dns.CNAMEdeepInspect",
    "IGNORE_LOCALHOST": "dns.ignoreLocalhost",
    "PIHOLE_PTR": "dns.piholePTR",
    "MOZILLA_CANARY": "dns.specialDomains.mozillaCanary",
    "BLOCK_ICLOUD_PR": "dns.specialDomains.iCloudPrivateRelay",
    "RATE_LIMIT": "dns.rateLimit.count",
    "MAXDBDAYS": "database.maxDBdays",
    "API_EXCLUDE_CLIENTS": "API_EXCLUDE_CLIENTS",  # Unlike its successor, it leaves the log alone.
    "PRIVACYLEVEL": "misc.privacylevel",
}
"""The key of version 6 for each setting of version 5 that has an effect on answers or logs."""

OLD_IRRELEVANT: Final = (
    "IPV4_ADDRESS", "IPV6_ADDRESS", "INSTALL_WEB", "LIGHTTPD_", "WEB", "API_",
    "CACHE_SIZE", "TEMPERATURE", "ADMIN_EMAIL", "DHCP_", "GRAVITY", "BLOCK_ESNI", "EDNS0_ECS",
    "LOCAL_IPV", "REPLY_", "BLOCK_TTL", "MAXLOGAGE", "AAAA_QUERY_ANALYSIS", "ANALYZE_",
    "SHOW_DNSSEC", "SOCKET", "FTLPORT", "RESOLVE_IPV", "DELAY_STARTUP", "NICE", "MAXNETAGE",
    "NAMES_FROM_NETDB", "REFRESH_HOSTNAMES", "PARSE_ARP_CACHE", "CHECK_", "DB", "LOGFILE",
    "PIDFILE", "PORTFILE", "SETUPVARSFILE", "MACVENDORDB", "DEBUG_", "ADDR2LINE",
)  # fmt: skip
"""The beginnings of the other settings of version 5, which only concern Pi-hole itself."""


def is_pihole_toml(text: str) -> bool:
    """Return whether *text* has a section of ``pihole.toml``."""
    return re.search(r"^\s*\[(dns|dhcp|misc|webserver)[.\]]", text, re.MULTILINE) is not None


def read_pihole_toml(path: str, text: str, read_files: ReadFiles) -> OtherResolver:
    """Convert ``pihole.toml``. Other files are read only if it is in its standard place; elsewhere,
    they may be those of another machine. Raises InputError."""
    found = OtherResolver(f"{NAME}-toml")
    what = "Pi-hole keeps its lists, domains, groups and clients elsewhere, so they are missing."
    found.leave(
        path, what, "Import the archive from Settings, Teleporter instead.", gap=Gap.BLOCKS_LESS
    )
    keys = _parse_toml(path, text)
    if path != _TOML_PATH:
        read_files = partial(_read_members, {})
        what = "the names in Pi-hole's /etc/hosts and /etc/dnsmasq.d are missing."
        found.leave(path, what, f"Copy them and {_TOML_PATH} with their paths, and add --root.")
    _convert(found, path, keys, read_files)
    if found.dhcp:
        with suppress(InputError):
            found.dhcp.leases = parse_leases("".join(text for _, text in read_files(_LEASES_PATH)))
    return found


def read_teleporter(path: str, octets: bytes) -> OtherResolver:
    """Convert the Teleporter archive *octets*. Raises InputError."""
    found, members = OtherResolver(NAME), unpack(path, octets)
    files = {os.path.basename(name): content for name, content in members.items()}
    texts = {
        re.sub(r"^.*/dnsmasq\.d(?=/)", _DNSMASQ_DIR, name): _text(members, name)
        for name in members
        if name.endswith("/etc/hosts") or "/dnsmasq.d/" in name
    }
    read_files = partial(_read_members, texts)
    if _TOML in files and "gravity.db" in files:
        tables = read_tables("gravity.db", files["gravity.db"], TABLES)
        _convert(found, _TOML, _parse_toml(_TOML, _text(files, _TOML)), read_files)
    elif "setupVars.conf" in files and "adlist.json" in files:
        tables = _read_json_tables(files)
        for name in ("04-pihole-static-dhcp.conf", "05-pihole-custom-cname.conf"):
            texts.setdefault(f"{_DNSMASQ_DIR}/{name}", _text(files, name))
        _convert(found, "setupVars.conf", _read_old_settings(found, files), read_files)
    else:
        what = "this is not a Teleporter archive of Pi-hole 5 or 6."
        raise InputError([Problem(path, what, "Unpack it, and name the configuration in it.")])
    found.leases += _list_leases(files)
    if found.dhcp:
        found.dhcp.leases = parse_leases(_text(files, "dhcp.leases"))
    read_gravity(found, tables)
    return found


def _read_members(texts: Mapping[str, str], pattern: str) -> list[tuple[str, str]]:
    matches = [(name, text) for name, text in texts.items() if fnmatchcase(name, pattern)]
    if not matches and "*" not in pattern and pattern != "/etc/hosts":
        raise InputError([Problem(pattern, "it is not in the archive.")])
    return matches


def _text(files: Mapping[str, bytes], name: str) -> str:
    return decode_text_file(files.get(name, b""), name).replace("\r\n", "\n")


def _parse_toml(path: str, text: str) -> dict[str, Any]:
    try:
        return dict(list_keys(tomllib.loads(text), KEYS, ("dns.domain",)))
    except (tomllib.TOMLDecodeError, RecursionError) as error:
        raise InputError([Problem(path, f"this is not TOML: {error}.")]) from None


def _read_json_tables(files: Mapping[str, bytes]) -> Tables:
    def rows(name: str) -> list[dict[str, Any]]:
        try:
            return [dict(row) for row in json.loads(files.get(f"{name}.json", b"[]"))]
        except ValueError, TypeError, RecursionError:
            raise InputError([Problem(f"{name}.json", "the file is damaged.")]) from None

    tables = {name: rows(name) for name in TABLES if f"{name}.json" in files}
    domains = (row | {"type": n} for n, name in enumerate(_DOMAIN_FILES) for row in rows(name))
    return tables | {"domainlist": list(domains)}


def _read_old_settings(found: OtherResolver, files: Mapping[str, bytes]) -> dict[str, Any]:
    """Return the settings of version 5 under the keys of version 6."""
    keys: dict[str, Any] = {"misc.etc_dnsmasq_d": True, "dns.upstreams": []}
    reverse: dict[str, str] = {}
    for file in ("setupVars.conf", "pihole-FTL.conf"):
        for where, line in number_lines(file, _text(files, file)):
            name, has_value, value = (part.strip("\"' ") for part in line.partition("="))
            if name.startswith("PIHOLE_DNS_"):
                keys["dns.upstreams"] += [value] if value else []
            elif name.startswith(("REV_SERVER", "CONDITIONAL_FORWARDING")):
                reverse[name.removeprefix("REV_SERVER").removeprefix("CONDITIONAL_")] = value
            elif name in OLD_NAMES:
                value = value.removesuffix("/60")
                keys[OLD_NAMES[name]] = _SWITCHES.get(value.lower(), value)
            elif has_value and not name.startswith((";", *OLD_IRRELEVANT)):
                found.check({}, where, name, "")
    if reverse.get("FORWARDING") == "true" and "" not in reverse:
        router = reverse.get("FORWARDING_IP", "")
        domain = reverse.get("FORWARDING_DOMAIN", "")
        reverse = {"": "true", "_CIDR": f"{router}/24", "_TARGET": router, "_DOMAIN": domain}
    fields = (reverse.get(name, "") for name in ("", "_CIDR", "_TARGET", "_DOMAIN"))
    keys["dns.revServers"] = [",".join(fields)]
    keys["dns.hosts"] = _text(files, "custom.list").split("\n")
    has_dhcp = keys.get("dhcp.active") is True
    if has_dhcp:
        hours = keys.get("dhcp.leaseTime") or "24"
        keys["dhcp.leaseTime"] = "infinite" if hours == "0" else f"{hours}h"
        keys.setdefault("dns.domain.name", "lan")
    return keys | {"dns.domain.local": has_dhcp, "dns.expandHosts": has_dhcp}


def _convert(
    found: OtherResolver, path: str, keys: Mapping[str, Any], read_files: ReadFiles
) -> None:
    """Convert the settings *keys* from the file *path*. *read_files* reads the other files."""
    lines, hosts = [(path, "no-resolv")], list[Line]()
    if str(keys.get("dns.listeningMode", "local")).lower() == "local":
        lines.append((path, "local-service"))
    for key, value in keys.items():
        if found.check(KEYS, path, key, value):
            with found.reading(path, key):
                if key == "dns.hosts":
                    hosts += ((f"{path}: {key}", each) for each in _strings(value))
                lines += ((f"{path}: {key}", each) for each in _options(key, value, keys))
    for name, text in sorted(read_files(f"{_DNSMASQ_DIR}/*.conf")):
        if name.endswith(_GENERATED):
            continue
        if keys.get("misc.etc_dnsmasq_d"):
            lines += number_lines(name, text)
        else:
            found.leave(name, "it is skipped, as in Pi-hole: misc.etc_dnsmasq_d is false.")
    dhcp = DhcpServer()
    DnsmasqReader(found, read_files, dhcp).read(lines, hosts)
    if dhcp.networks:
        found.dhcp = dhcp
        if keys.get("dhcp.active") and keys.get("dhcp.ipv6") is True:
            interface = str(keys.get("dns.interface"))
            is_named = "dns.interface" in keys and re.fullmatch(r"[\w.-]{1,15}", interface, re.A)
            dhcp.ipv6_interface = interface if is_named else "eth0"
    elif any(each.startswith("dhcp-range=") for each in dhcp.options):
        found.leave(path, "DHCP is not moved, because no range has whole addresses to hand out.")
    with found.reading(path, "the query log"):
        _convert_logging(found, path, keys)
    if "dns.blocking.mode" in keys:
        with found.reading(path, "dns.blocking.mode"):
            _convert_blocking_mode(found, path, keys)
    canaries = {
        keys.get(f"dns.specialDomains.{name}", True)
        is not False for name in ("mozillaCanary", "iCloudPrivateRelay")
    }  # fmt: skip
    found.settings["recursion.policy.canary_domains"] = canaries == {True}
    if len(canaries) > 1:
        what = "Firefox's canary domain and iCloud Private Relay share one switch, which is off."
        found.leave(path, what, "See recursion.policy.canary_domains.", gap=Gap.BLOCKS_LESS)
    if keys.get("dns.blocking.active") is False:
        found.leave(path, "blocking is turned off in Pi-hole, but it is on here.")


def _options(key: str, value: Any, keys: Mapping[str, Any]) -> Iterator[str]:
    """Yield the options of dnsmasq for the setting *key*."""
    prefixes = {"dns.upstreams": "server=", "dns.cnameRecords": "cname=", "misc.dnsmasq_lines": ""}
    if key in prefixes:
        yield from (prefixes[key] + each for each in _strings(value) if not each.startswith("#"))
    elif key == "dhcp.hosts":
        yield from (f"dhcp-host={each}" for each in _strings(value))
    elif key == "dns.revServers":
        for is_active, network, server, domain in map(_reverse_server, _strings(value)):
            if is_active in ("true", "1"):
                yield f"rev-server={network},{server}"
                yield from [f"server=/{domain}/{server}"] if domain else []
                yield from [] if keys.get("dns.domainNeeded") else [f"server=//{server}"]
    elif key in ("dns.domain", "dns.domain.name") and value:
        yield f"domain={value}"
        if keys.get("dns.domain.local", keys.get("dns.domainNeeded")):
            yield f"local=/{value}/"
    elif key == "dns.domainNeeded" and value:
        yield "domain-needed"
    elif key == "dhcp.active" and value:
        yield from _dhcp_options(keys)
    elif key == "dns.hostRecord" and value:
        yield f"host-record={value}"
    elif key == "dns.cache.optimizer" and value > 0:
        yield f"use-stale-cache={value}"
    elif key in ("dns.dnssec", "dns.expandHosts") and value:
        yield "dnssec" if key == "dns.dnssec" else "expand-hosts"


def _dhcp_options(keys: Mapping[str, Any]) -> Iterator[str]:
    """Yield the options of dnsmasq for Pi-hole's own DHCP settings. Raises ValueError."""
    start, end, mask, router = (
        str(IPv4Address(keys.get(f"dhcp.{name}") or 0)).removeprefix("0.0.0.0")
        for name in ("start", "end", "netmask", "router")
    )
    yield "dhcp-authoritative"
    yield f"dhcp-range={start},{end},{mask},{keys.get('dhcp.leaseTime', '')}"
    if router:
        yield f"dhcp-option=option:router,{router}"
    if keys.get("dhcp.rapidCommit") is True:
        yield "dhcp-rapid-commit"
    if keys.get("dhcp.ignoreUnknownClients") is True:
        yield "dhcp-ignore=tag:!known"


def _reverse_server(text: str) -> list[str]:
    return [field.strip() for field in f"{text},,,".split(",")[:4]]


def _strings(value: Any) -> list[str]:
    if not isinstance(value, list):
        raise TypeError(value)
    return [each.strip() for each in value if each.strip()]


def _convert_blocking_mode(found: OtherResolver, path: str, keys: Mapping[str, Any]) -> None:
    mode = keys["dns.blocking.mode"].lower().replace("-", "_")
    addresses = (
        keys.get(f"dns.reply.blocking.IPv{version}")
        for version in ("46" if mode == "ip" else "4")
        if keys.get(f"dns.reply.blocking.force{version}", True)
    )
    found.block_with(path, _BLOCKING_MODES[mode], addresses)


def _convert_logging(found: OtherResolver, path: str, keys: Mapping[str, Any]) -> None:
    days = int(keys.get("database.maxDBdays", 91))
    # Level 1 hides the names, level 2 the clients too, and level 3 keeps no queries at all.
    level = int(keys.get("misc.privacylevel", 0))
    is_kept = keys.get("dns.queryLogging", True) is True and days != 0 and level <= 0
    found.settings["logging.keep_queries"] = is_kept
    if level > 0:
        found.settings |= {"logging.top_lists": False, "logging.only_blocked": True}
        what = "no log can hide all names, so the query log and logging.top_lists are off."
        found.leave(path, what, "Turned on, they have only blocked queries (logging.only_blocked).")
    if level > 1:
        found.settings["logging.without_clients"] = True
    if is_kept:
        found.keep_log_for(path, days)
    if keys.get("dns.ignoreLocalhost"):
        found.settings["logging.ignored_clients"] = ["127.0.0.1", "::1"]
        found.settings["logging.uncounted_clients"] = ["127.0.0.1", "::1"]
    # Pi-hole hides these clients from its log and top lists, but counts them in its totals.
    for pattern in _strings(keys.get("webserver", {}).get("api", {}).get("excludeClients", [])):
        address = pattern.removeprefix("^").removesuffix("$").replace("\\.", ".")
        if is_address(address):
            found.settings.setdefault("logging.ignored_clients", []).append(address)
        else:
            what = f"the clients that match {pattern[:80]} appear in the log and the top lists."
            found.leave(path, what, "Add them to logging.ignored_clients.")


def _list_leases(files: Mapping[str, bytes]) -> Iterator[Device]:
    """Yield the devices in the DHCP leases, then those that Pi-hole has seen, the latest first."""
    for _, line in number_lines("", _text(files, "dhcp.leases")):
        _, mac, address, name, *_ = [*line.split(), "", "", ""]
        if (mac := parse_mac(mac)) and is_address(address):
            yield Device(name.strip("*"), [address], [mac])
    if octets := files.get("pihole-FTL.db"):
        tables = read_tables("pihole-FTL.db", octets, ("network", "network_addresses"))
        macs = {
            row.get("id"): parse_mac(str(row.get("hwaddr"))) for row in tables.get("network", ())
        }
        rows = tables.get("network_addresses", [])
        for row in sorted(rows, key=lambda row: str(row.get("lastSeen") or 0), reverse=True):
            mac, address = macs.get(row.get("network_id"), ""), str(row.get("ip"))
            if is_address(address):
                yield Device(str(row.get("name") or ""), [address], [mac] if mac else [])
