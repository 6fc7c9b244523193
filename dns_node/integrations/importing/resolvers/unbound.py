"""Reads ``unbound.conf``."""

import os
import re
from ipaddress import ip_address, ip_network
from typing import Final

from dns_node.config.secondary_list import SECONDARIES
from dns_node.dns.answer.closest_zone import may_be_public_copy
from dns_node.integrations.importing.model.clients import Addresses
from dns_node.integrations.importing.model.configuration import (
    ConfiguredZone,
    OtherServer,
    ReadFiles,
    read_place,
)
from dns_node.integrations.importing.model.differences import Gap
from dns_node.integrations.importing.model.public_copies import ROOT_PRIMARIES, root_addresses
from dns_node.integrations.importing.resolvers.hosts import number_lines
from dns_node.integrations.importing.resolvers.other_resolver import (
    FILTER_AAAA,
    FILTER_AAAA_NAMES,
    WILDCARD,
    OtherResolver,
    compose_server,
    parse_network,
)
from dns_node.integrations.importing.resolvers.unbound_options import (
    AUTH_ZONE,
    CLAUSES,
    GAPS,
    NUMBERS,
    ROUTE,
    SERVER,
    SWITCHES,
)
from dns_node.integrations.importing.resolvers.unbound_syntax import KEYWORD, Option, UnboundLexer
from dns_node.integrations.importing.secondaries import list_secondaries
from dns_node.wire.names import ROOT, ancestors, labels, name_text, parse_name
from dns_node.wire.private_domains import UNDELEGATED_DOMAINS
from dns_node.wire.rrset import WireName

TTL_S: Final = 3600
_RECORD: Final = re.compile(r"(\S+)\s+(?:IN\s+)?(?:(\d+)\s+)?(?:IN\s+)?(\w+)\s+(.+)", re.IGNORECASE)
_PFBLOCKER_FILE: Final = "/pfb_dnsbl."
_LOCAL_TOPS: Final = (*UNDELEGATED_DOMAINS, "arpa")
_ALLOWING: Final = ("allow", "allow_setrd", "allow_snoop")
_CLOSED: Final = ("static", "refuse", "deny", "inform_deny", "redirect", "inform_redirect")
_BLOCKED: Final = (
    "always_refuse", "always_nxdomain", "always_nodata", "always_deny", "always_null",
)  # fmt: skip
_RESOLVED: Final = ("transparent", "typetransparent", "always_transparent", "inform", "nodefault")
_WITHOUT_AAAA: Final = ("block_aaaa", "block_aaaa_wdata")
_OWN_KEYS: Final = re.compile(
    r"^[ \t]*(?:server:[^#\n]*?)?(forward-zone|stub-zone|access-control|local-(zone|data(-ptr)?)"
    r"|auto-trust-anchor-file|include-toplevel|harden-[a-z-]+|private-address|num-threads|prefetch"
    r"|module-config)\s*:",
    re.MULTILINE,
)


def is_unbound_conf(path: str, text: str) -> bool:
    """Return whether the file is Unbound's rather than NSD's, which has the same syntax."""
    is_keyed = KEYWORD.match(next(number_lines("", text), ("", ""))[1]) is not None
    if re.search(r"^(resolver|cache|logging):", text, re.MULTILINE):
        return False  # Sections of dns-go, which shares keys with Unbound.
    return is_keyed and (os.path.basename(path) == "unbound.conf" or bool(_OWN_KEYS.search(text)))


class UnboundReader:
    """Converts a configuration into *found*. *read_files* reads the files that it includes."""

    def __init__(self, found: OtherResolver, read_files: ReadFiles):
        self._found, self._read_files = found, read_files
        self._last: dict[str, str] = {}
        self._access = {"127.0.0.0/8": True, "::1/128": True}
        self._zones: dict[WireName, str] = {}

    def read(self, path: str, text: str) -> None:
        """Convert the file *path*, which has *text*. Raises InputError if an included file can't be
        read, since it may deny access."""
        found = self._found
        found.is_recursive = True
        found.settings["recursion.validation"] = True
        clauses: list[tuple[Option, list[Option]]] = [(Option(path, "server", []), [])]
        lexer = UnboundLexer(path, self._read_files)
        lexer.read(path, text)
        for where, _, (pattern,) in lexer.unmatched:
            hint = "If this is a copy, copy the included files with their paths, and add --root."
            found.leave(where, f"no file matches {pattern}", hint, is_loss=True)
        for option in lexer.options:
            if option.name in CLAUSES:
                clauses.append((option, []))
            else:
                clauses[-1][1].append(option)
        server = [each for clause, all_ in clauses if clause.name == "server" for each in all_]
        self._last = {each.name: " ".join(each.words) for each in server}
        for where, name, words in server:
            if found.check(SERVER, where, name, " ".join(words)):
                with found.reading(where, name, gap=GAPS.get(name)):
                    self._convert(where, name, words)
        for clause, options in clauses:
            if found.check(CLAUSES, clause.where, clause.name, "") and clause.name != "server":
                with found.reading(clause.where, clause.name):
                    if clause.name == "auth-zone":
                        self._convert_auth_zone(clause, options)
                    else:
                        self._convert_route(clause, options)
        self._convert_zones()
        for network in sorted(self._access, key=lambda each: ip_network(each).prefixlen):
            addresses = Addresses.of(network)
            if self._access[network]:
                found.denied -= addresses
            else:
                found.denied |= addresses
        found.allowed = [network for network, is_allowed in self._access.items() if is_allowed]

    def _convert(self, where: str, name: str, words: list[str]) -> None:
        found, settings, value = self._found, self._found.settings, words[0]
        match name:
            case _ if name in SWITCHES:
                settings[SWITCHES[name]] = {"yes": True, "no": False}[value]
            case _ if name in NUMBERS:
                settings[NUMBERS[name]] = int(value)
            case "access-control":
                self._access[parse_network(value)] = words[1:2] != [] and words[1] in _ALLOWING
                if words[1] not in (*_ALLOWING, "deny", "refuse"):
                    found.leave(where, "the clients of this access-control get no answers at all.")
            case "local-zone" if _PFBLOCKER_FILE in where and words[1] in _CLOSED:
                found.common_rules.block(parse_name(value), has_below=True)
            case "local-zone":
                self._add_zone(where, parse_name(value), words[1])
            case "local-data":
                owner, ttl, rrtype, data = _RECORD.findall(value.strip())[0]
                if _PFBLOCKER_FILE in where:  # Its address is that of the firewall's block page.
                    found.common_rules.block(parse_name(owner), has_below=False)
                elif rrtype.upper() not in ("SOA", "NS"):
                    found.add_record(parse_name(owner), rrtype, data, int(ttl or TTL_S))
                else:
                    found.leave(where, "local names have no SOA or NS records.")
            case "local-data-ptr":
                address, *ttls, target = (each for each in value.split() if each != "IN")
                owner = parse_name(ip_address(address).reverse_pointer)
                found.add_record(owner, "PTR", target, int(ttls[0]) if ttls else TTL_S)
            case "domain-insecure":
                found.unvalidated.append(name_text(parse_name(value)))
            case "private-address" if parse_network(value) == "::/0":
                settings[FILTER_AAAA] = True
                if "private-domain" in self._last:
                    found.leave(where, "AAAA records are also removed in each private-domain.")
            case "private-address":
                settings["recursion.policy.rebinding_protection"] = True
                networks = settings.setdefault("recursion.policy.private_networks", [])
                networks.append(parse_network(value))
            case "response-ip" if parse_network(value) == "::/0" and self._gives_no_data(words[1]):
                settings[FILTER_AAAA] = True
            case "response-ip":
                what = "response-ip is not imported: answers are not filtered by these addresses."
                found.leave(where, what, "See docs/guides/blocking.md.", gap=Gap.BLOCKS_LESS)
            case "private-domain":
                names = settings.setdefault("recursion.policy.private_names", [])
                names.append(name_text(parse_name(value)))
            case "module-config":
                if "validator" not in value.split():
                    settings["recursion.validation"] = False
                if "dns64" in value.split():
                    prefix = self._last.get("dns64-prefix", "64:ff9b::/96")
                    settings["recursion.policy.dns64"] = [prefix]
            case "val-permissive-mode" if value == "yes":
                settings["recursion.validation"] = False
            case "serve-expired" if value == "no":
                settings["recursion.cache.stale_max_s"] = 0
            case "serve-expired-ttl" if int(value) and self._last.get("serve-expired") == "yes":
                settings["recursion.cache.stale_max_s"] = int(value)

    def _gives_no_data(self, action: str) -> bool:
        """Return whether *action* of the option ``response-ip`` leads to an empty answer."""
        has_module = "respip" in self._last.get("module-config", "").split()
        return has_module and action == "redirect" and "response-ip-data" not in self._last

    def _add_zone(self, where: str, name: WireName, kind: str) -> None:
        if kind in _WITHOUT_AAAA and name == ROOT:
            self._found.settings[FILTER_AAAA] = True
        elif kind in _WITHOUT_AAAA:
            self._found.settings.setdefault(FILTER_AAAA_NAMES, []).append(name_text(name))
        elif kind not in (*_CLOSED, *_BLOCKED, *_RESOLVED):
            self._found.leave(
                where, f"a local-zone of the type {kind[:40]} has no effect.", gap=Gap.BLOCKS_LESS
            )
        elif name != parse_name("localhost"):
            self._zones[name] = kind

    def _convert_zones(self) -> None:
        found = self._found
        for owner in list(found.records):
            apex = next((each for each in ancestors(owner) if each in self._zones), ROOT)
            kind = self._zones.get(apex, "")
            addresses = {rdata for rdatas in found.records[owner].values() for rdata in rdatas}
            if kind.startswith("always_"):
                del found.records[owner]
            elif addresses <= {bytes(4), bytes(16)}:
                del found.records[owner]
                found.common_rules.block(owner, has_below=False)
            elif kind.endswith("redirect") and owner == apex:
                found.records[WILDCARD + owner] = found.records[owner]
        for name, kind in self._zones.items():
            top = b"".join(labels(name)[-1:]).decode("latin-1")
            if kind in _BLOCKED and top not in _LOCAL_TOPS and name not in found.routes:
                found.common_rules.block(name, has_below=True)
            elif kind not in _RESOLVED:
                found.local_domains.add(name)
            elif kind == "nodefault":
                names = found.settings.setdefault("recursion.policy.resolved_special_names", [])
                names.append(name_text(name))
            elif any(self._zones.get(each) in _CLOSED + _BLOCKED for each in ancestors(name)):
                found.add_route(name, ())

    def _convert_auth_zone(self, clause: Option, options: list[Option]) -> None:
        """Convert a copy of the root or of a top-level domain. Other zones are only reported: as
        secondary zones, they would not be validated, and might become public."""
        found, last = self._found, {name: " ".join(words) for _, name, words in options}
        apex = parse_name(last["name"])
        if last.get("for-upstream") == last.get("for-downstream") == "no":
            return  # Unbound does not use it either.
        stated = [each for each in options if each.name in ("primary", "master")]
        primaries: list[OtherServer] = []
        if may_be_public_copy(apex):
            primaries += (server for each in stated for server in self._read_primary(each))
        if apex == ROOT and not stated:
            what = "the root zone comes from the public root servers, not from a file or URL."
            hint = "For a private root, import without this auth-zone, and load the file."
            found.leave(clause.where, what, hint)
            primaries += ROOT_PRIMARIES
        if not primaries:
            what = f"auth-zone {name_text(apex)} is not imported: the zone is not served here."
            remedy = f"Add it to {SECONDARIES}" if stated else "Load its file with ctl LOAD"
            hint = f"{remedy}. All clients in access.query then get its records."
            found.leave(clause.where, what, hint, is_loss=True)
            return
        for where, name, words in options:
            found.check(AUTH_ZONE, where, name, " ".join(words))
        zone = ConfiguredZone(apex, clause.where, primaries=tuple(dict.fromkeys(primaries)))
        (entry,), _ = list_secondaries([zone])
        entries = found.settings.setdefault(SECONDARIES, [])
        if all(each["zone"] != entry["zone"] for each in entries):
            entries.append(entry)

    def _read_primary(self, option: Option) -> list[OtherServer]:
        """Return the servers in ``HOST@PORT``; report the *option* if there are none."""
        host, _, port = option.words[0].partition("@")
        places = (read_place(f"{each}@{port}") for each in root_addresses(host) or [host])
        servers = [] if "#" in port else [each for each in places if each]
        if not servers:
            what = "a primary with a host name or with TLS is left out."
            self._found.leave(option.where, what, f"Add its address to {SECONDARIES}.")
        return servers

    def _convert_route(self, clause: Option, options: list[Option]) -> None:
        found, kind = self._found, clause.name.removesuffix("-zone")
        given = [
            (name.removeprefix(f"{kind}-").replace("ssl", "tls"), " ".join(words))
            for where, name, words in options
            if found.check(ROUTE, where, name, " ".join(words))
        ]
        last = dict(given)
        switches = last.get("tls-upstream"), *map(self._last.get, ("tls-upstream", "ssl-upstream"))
        suffix, servers = parse_name(last["name"]), []
        for text in (value for name, value in given if name in ("addr", "host")):
            place, _, tls_name = text.partition("#")
            host, _, port = place.partition("@")
            if "yes" not in switches:
                server = compose_server(host.rstrip("."), port)
            elif port in ("", "853") or tls_name:
                tls_name = tls_name or ("" if ("addr", text) in given else host)
                server = compose_server(host.rstrip("."), port or "853", tls_name)
            else:
                server = f"tls://{compose_server(host, port).removeprefix('udp://')}"
            servers += found.check_server(clause.where, server)
        if suffix == ROOT and kind == "forward":
            found.upstreams += servers
            found.is_recursive = False
            found.settings["recursion.fallback"] = last.get("first") == "yes"
            return
        if last.get("first") == "yes":
            found.leave(clause.where, "if the servers of a route fail, no others are asked.")
        if servers:
            found.add_route(suffix, servers, **({"kind": kind} if kind == "stub" else {}))
        else:
            what = f"{name_text(suffix)} gets no route: it has no servers."
            found.leave(clause.where, what, is_loss=True)
