"""Reads the options of dnsmasq, from ``dnsmasq.conf`` or from a Pi-hole."""

import os
import re
from collections.abc import Iterable, Iterator
from ipaddress import ip_address
from itertools import islice
from typing import Final

from dns_node.config.devices_section import parse_mac
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.printable import to_copy
from dns_node.integrations.importing.model.configuration import FILES_MAX, ReadFiles
from dns_node.integrations.importing.model.differences import Gap
from dns_node.integrations.importing.resolvers.dhcp import copy_option, is_dhcp_option
from dns_node.integrations.importing.resolvers.dnsmasq_options import GAPS, OPTIONS
from dns_node.integrations.importing.resolvers.hosts import Line, number_lines, read_hosts
from dns_node.integrations.importing.resolvers.other_resolver import (
    FILTER_AAAA,
    NO_DHCP,
    RESOLVE_SHORT_NAMES,
    TTL_S,
    WILDCARD,
    Device,
    DhcpServer,
    OtherResolver,
    compose_server,
    is_address,
    matching_owners,
    parse_network,
    reverse_suffixes,
)
from dns_node.resolver.policy.list_rules import is_sink_address, keys_for
from dns_node.wire.names import ROOT, name_text, parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, CNAME, A

_COMMENT: Final = re.compile(r'("(?:\\.|[^"\\])*")|\s#.*')
_QUOTED: Final = re.compile(r'"((?:\\.|[^"\\])*)"?')
_FIELD: Final = re.compile(r',((?:"(?:\\.|[^"\\])*"?|[^,"])*)')
_ESCAPES: Final = {'"': '"', "\\": "\\", "t": "\t", "n": "\n", "r": "\r", "b": "\b", "e": "\x1b"}
_LEASE_TIME: Final = re.compile(r"\d+[smhdw]?|infinite|ignore", re.IGNORECASE)

Option = tuple[str, str, str]
"""The place, name and value of an option."""


def is_dnsmasq_conf(text: str) -> bool:
    """Return whether most of the first statements in *text* are options of dnsmasq. Other programs,
    such as PowerDNS, have the same syntax."""
    names = [re.split("[=#]", line)[0].strip() for _, line in islice(number_lines("", text), 50)]
    return 2 * sum(name.lower() in OPTIONS for name in names) > len(names)


def parse_server(text: str) -> str:
    """Convert the server ``ADDRESS#PORT``; a URL stays as it is. Raises ValueError."""
    host, _, port = text.partition("#")
    return text if "://" in text else compose_server(host, "" if port == "53" else port)


class DnsmasqReader:
    """Converts options into *found*. *read_files* reads the files that they name. The DHCP
    options are copied into *dhcp* if it is given, and a range is among them."""

    def __init__(self, found: OtherResolver, read_files: ReadFiles, dhcp: DhcpServer | None = None):
        self._found, self._read_files, self._dhcp = found, read_files, dhcp
        self._included: set[str] = set()
        self._last: dict[str, str] = {}
        self._ttl_s = TTL_S
        self._domain = ""
        self._wildcards: dict[WireName, list[str]] = {}

    def read(self, lines: Iterable[Line], hosts: Iterable[Line] = ()) -> None:
        """Convert all options in *lines*, and the entries of a hosts file in *hosts*."""
        found = self._found
        options = list(self._options(lines, 0))
        self._last = {name: value for _, name, value in options}
        domains = (value for _, name, value in options if name == "domain" and "," not in value)
        self._domain = next(domains, "").strip("#")
        if (ttl := self._last.get("local-ttl", "")).isdecimal():
            self._ttl_s = int(ttl)
        found.settings["recursion.validation"] = "dnssec" in self._last
        dhcp = self._dhcp if "dhcp-range" in self._last else None
        # Host records come first, since they decide reverse lookups.
        for where, name, value in sorted(options, key=lambda each: each[1] != "host-record"):
            if dhcp and (is_dhcp_option(name) or name == "domain"):
                with found.reading(where, name[:80]):
                    copy_option(found, dhcp, where, name, value, _fields(value))
                    if name in ("dhcp-range", "dhcp-host", "domain"):
                        self._convert(where, name, value)
            elif found.check(OPTIONS, where, name, value):
                with found.reading(where, name, gap=GAPS.get(name)):
                    self._convert(where, name, value)
        if "no-hosts" not in self._last:
            self._read_hosts("/etc/hosts", "/etc/hosts")
        self._add_hosts(hosts)
        if "no-resolv" not in self._last and "resolv-file" not in self._last:
            self._read_resolv_conf("/etc/resolv.conf", "/etc/resolv.conf")
        self._add_wildcards()
        interfaces = {value for _, name, value in options if name == "interface"}
        if interfaces - {"lo"}:
            found.listen_addresses.clear()
        elif interfaces or self._last.get("local-service") == "host":
            found.listen_addresses.append("127.0.0.1")
        # Any of these options turns local-service off.
        is_bound = found.listen_addresses or interfaces or "except-interface" in self._last
        found.admits_connected = "local-service" in self._last and not is_bound

    def _add_wildcards(self) -> None:
        """Add the records of the option ``address``. It also gives a closer name the addresses of
        a family that the name lacks, which a wildcard among our local names does not."""
        found = self._found
        hosts = [name for name, node in found.records.items() if A in node or AAAA in node]
        for name in dict.fromkeys((*self._wildcards, *hosts)):
            for owner in matching_owners(name):
                taken = set(found.records.get(name, ()))
                for address in self._wildcards.get(owner, ()):
                    if taken.isdisjoint((CNAME, AAAA if ":" in address else A)):
                        found.add_address(name, address, self._ttl_s)
                domain = owner.removeprefix(WILDCARD)
                is_blocked = keys_for(owner)[0] in found.common_rules.actions
                if is_blocked or domain in found.routes or domain in found.local_domains:
                    break

    def _options(self, lines: Iterable[Line], depth: int) -> Iterator[Option]:
        for where, line in lines:
            name, _, value = _COMMENT.sub(lambda match: match[1] or "", line).partition("=")
            name, value = name.strip(), value.strip()
            if not re.fullmatch(r"[\w-]+", name):
                self._found.leave(where, "the line is not an option of dnsmasq, and has no effect.")
            elif name in ("conf-file", "servers-file", "conf-dir"):
                for path, text in self._files_of(where, name, value):
                    if len(self._included) >= FILES_MAX or depth > 20:
                        raise InputError([Problem(where, "too many files are included.")])
                    if path not in self._included:
                        self._included.add(path)
                        yield from self._options(number_lines(path, text), depth + 1)
            else:
                yield where, name, value

    def _files_of(self, where: str, option: str, value: str) -> list[tuple[str, str]]:
        path, *endings = _fields(value) or [""]
        if option != "conf-dir":
            return self._files(where, path)
        wanted = tuple(each[1:] for each in endings if each.startswith("*")) or ("",)
        unwanted = tuple(each for each in endings if each and not each.startswith("*"))
        return [
            (name, text)
            for name, text in self._files(where, os.path.join(path, "*"))
            if name.endswith(wanted) and not name.endswith(("~", "#", *unwanted))
        ]

    def _files(
        self, where: str, pattern: str, gap: Gap | None = Gap.BLOCKS_LESS
    ) -> list[tuple[str, str]]:
        try:
            return list(self._read_files(pattern))
        except InputError:
            self._found.leave(
                where, f"{pattern} can't be read, so its contents are missing.", gap=gap
            )
            return []

    def _convert(self, where: str, name: str, value: str) -> None:
        found, settings = self._found, self._found.settings
        match name.lower():
            case "server" | "local" | "address":
                self._convert_domains(where, name, value)
            case "rev-server":
                network, *servers = _fields(value)
                if "local-service" not in self._last:  # The network may be behind a router.
                    found.home_networks.append(parse_network(network))
                for suffix in reverse_suffixes(network):
                    self._forward(where, suffix, "".join(servers))
            case "addn-hosts" | "hostsdir":
                self._read_hosts(where, value.strip('"'))
            case "resolv-file" if "no-resolv" not in self._last:
                self._read_resolv_conf(where, value.strip('"'))
            case "domain" if "," in value or value == "#":
                self._convert_subnet_domain(where, _fields(value))
            case "listen-address":
                found.listen_addresses += map(parse_network, _fields(value))
            case "interface" if value != "lo":
                what = "interface is not imported: clients are admitted by their address."
                found.leave(where, what, "Check access.recursion.", gap=Gap.ADMITS_MORE)
            case "dhcp-range" | "dhcp-host":
                self._convert_dhcp(where, name, _fields(value))
            case "all-servers":
                settings["recursion.mode"] = "parallel"
            case "domain-needed":
                settings[RESOLVE_SHORT_NAMES] = False
            case "filter-aaaa":
                settings[FILTER_AAAA] = True
            case "filter-rr":
                for rrtype in _fields(value.upper()):
                    if rrtype in ("AAAA", str(AAAA)):
                        settings[FILTER_AAAA] = True
                    elif rrtype != "ANY":  # The node gives minimal answers to ANY anyway.
                        found.leave(
                            where,
                            f"filter-rr: the type {rrtype[:20]} is not filtered.",
                            gap=Gap.BLOCKS_LESS,
                        )
            case "stop-dns-rebind":
                settings["recursion.policy.rebinding_protection"] = True
            case "rebind-domain-ok":
                names = [name_text(parse_name(each)) for each in value.split("/") if each]
                settings.setdefault("recursion.policy.private_names", []).extend(names)
            case "min-cache-ttl":
                settings["recursion.cache.ttl_min_s"] = int(value)
            case "max-cache-ttl":
                settings["recursion.cache.ttl_max_s"] = int(value)
            case "use-stale-cache" if int(value or 0):
                settings["recursion.cache.stale_max_s"] = int(value)
            case "bogus-nxdomain":
                found.common_rules.block_address(value)
            case "trust-anchor" if not value.startswith(".,"):
                what = "trust-anchor is not imported: only the root zone's anchors are trusted."
                found.leave(where, what, "See recursion.trust_anchors.")
            case _:
                self._convert_record(name, _fields(value))

    def _convert_domains(self, where: str, option: str, value: str) -> None:
        """Convert ``/DOMAIN/…/TARGET``."""
        found = self._found
        if not value.startswith("/") or "://" in value:
            if option == "address":
                raise ValueError(value)
            found.upstreams += self._server(where, value) if value else []
            return
        _, *domains, target = value.split("/")
        for text in domains:
            is_below_only = text.startswith("*.")
            if not text:
                self._convert_short_names(where, option, target)
                continue
            if "*" in text[is_below_only:]:
                if not target or (
                    option == "address" and (target == "#" or is_sink_address(target))
                ):
                    found.common_rules.lines.append(f"address=/{text}/#")
                else:
                    found.leave(where, "a rule for a part of a label has no effect.")
                continue
            name = ROOT if text == "#" else parse_name(text.lstrip("*.") or ".")
            owners = [WILDCARD + name] if is_below_only or name == ROOT else [name, WILDCARD + name]
            if option == "address" and target in ("#", "0.0.0.0", "::") or (
                not target and (is_below_only or name == ROOT)
            ):  # fmt: skip
                found.common_rules.block(owners[0], has_below=len(owners) > 1)
            elif option == "address" and target:
                ip_address(target)
                for owner in owners:
                    self._wildcards.setdefault(owner, []).append(target)
            else:
                if is_below_only:
                    found.leave(where, f"the route for {text} also applies to {text[2:]} itself.")
                self._forward(where, name, target)

    def _convert_short_names(self, where: str, option: str, target: str) -> None:
        if not target:
            self._found.settings[RESOLVE_SHORT_NAMES] = False
        elif "domain-needed" in self._last and option != "address":
            # A route would get the address queries too, which dnsmasq does not forward.
            what = "the server for names without a dot gets no route, because of domain-needed."
            self._found.leave(where, what)
        elif option == "address":
            what = "unknown names without a dot, such as printer, don't get this address."
            command = to_copy("ROUTE add @short-names ADDRESS")
            self._found.leave(where, what, f"To ask your router: {command}")
        elif target != "#":
            self._found.short_name_servers += self._server(where, target)

    def _forward(self, where: str, suffix: WireName, target: str) -> None:
        found = self._found
        if not target:
            found.local_domains.add(suffix)
        elif target == "#":
            found.add_route(suffix, ())
        elif not (servers := self._server(where, target)):
            found.local_domains.add(suffix)  # Its names must not go to the upstreams instead.
        elif suffix == ROOT:
            found.upstreams += servers
        else:
            found.add_route(suffix, servers)
            found.unvalidated.append(name_text(suffix))

    def _server(self, where: str, text: str) -> list[str]:
        if "://" not in text and "@" in text:
            text = text.partition("@")[0]
            self._found.leave(where, "the source address or interface of a server is ignored.")
        return self._found.check_server(where, parse_server(text))

    def _convert_subnet_domain(self, where: str, fields: list[str]) -> None:
        what = "names from hosts files get no domain by subnet, or from resolv.conf."
        if "expand-hosts" in self._last:
            self._found.leave(where, what, "Write their whole names.")
        if fields[-1] == "local":
            self._found.local_domains |= {parse_name(fields[0]), *reverse_suffixes(fields[1])}

    def _convert_dhcp(self, where: str, option: str, fields: list[str]) -> None:
        found = self._found
        addresses = [each.strip("[]") for each in fields if is_address(each.strip("[]"))]
        if option == "dhcp-range":
            if not self._dhcp:
                found.leave(where, f"DHCP is not imported: {NO_DHCP.consequence}", NO_DHCP.hint)
            if addresses and ":" not in addresses[0]:
                mask = next((each for each in addresses if each.startswith("255.")), "24")
                found.home_networks.append(parse_network(f"{addresses[0]}/{mask}"))
            return
        macs = list(filter(None, map(parse_mac, fields)))
        words = (each for each in fields if re.fullmatch(r"[\w.-]+", each))
        others = (w for w in words if not (is_address(w) or parse_mac(w)))
        host = next((word for word in others if not _LEASE_TIME.fullmatch(word)), "")
        found.leases.append(Device(host, addresses, macs))
        if self._dhcp and macs:
            whole = [str(ip_address(each)) for each in addresses if not each.startswith("::")]
            self._dhcp.reserved.append(Device(host, whole, macs))
        names = [f"{host}.{self._domain}", host] if self._domain and "." not in host else [host]
        for address in addresses if host and "dhcp-range" in self._last else ():
            if not address.startswith("::"):  # That is only the host part of an address.
                found.add_host(map(parse_name, names), address, self._ttl_s)

    def _convert_record(self, option: str, fields: list[str]) -> None:
        ttl_s = self._ttl_s
        if option in ("host-record", "cname") and fields[-1].isdecimal():
            ttl_s = int(fields.pop())

        def add(name: str, rrtype: str, *data: str) -> None:
            self._found.add_record(parse_name(name), rrtype, " ".join(data), ttl_s)

        match option, fields:
            case "host-record", _:
                names = [parse_name(each) for each in fields if each and not is_address(each)]
                first, *others = filter(is_address, fields)
                for address in (first, *others):
                    self._found.add_host(names, address, ttl_s)
            case "cname", [*aliases, target] if aliases:
                for alias in aliases:
                    add(alias, "CNAME", name_text(parse_name(target)))
            case "mx-host", [name, *rest]:
                target, preference = _padded(rest, self._last.get("mx-target", ""), "1")
                add(name, "MX", preference, name_text(parse_name(target)))
            case "srv-host", [name, *rest]:
                target, port, priority, weight = _padded(rest, ".", "1", "0", "0")
                name += f".{self._domain}" if self._domain and name.count(".") == 1 else ""
                add(name, "SRV", priority, weight, port, target)
            case "txt-record", [name, *texts]:
                add(name, "TXT", *map(_quoted, texts or [""]))
            case "ptr-record", [name, target]:
                add(name, "PTR", target)
            case "caa-record", [name, flags, tag, text]:
                add(name, "CAA", flags, tag, _quoted(text))
            case "naptr-record", [name, order, preference, *rest]:
                *texts, target = _padded(rest, "", "", "", ".")
                add(name, "NAPTR", order, preference, *map(_quoted, texts), target)
            case "dns-rr", [name, number, *rest]:
                data = bytes.fromhex("".join(rest).replace(":", ""))
                add(name, f"TYPE{int(number)}", "\\#", str(len(data)), data.hex())
            case _ if option.endswith(("-record", "-host", "cname", "-rr")):
                raise ValueError(option)

    def _read_hosts(self, where: str, path: str) -> None:
        gap = None if path == "/etc/hosts" else Gap.BLOCKS_LESS  # Others are often block lists.
        files = self._files(where, os.path.join(path, "*")) or self._files(where, path, gap)
        for name, text in files:
            self._add_hosts(number_lines(name, text))

    def _add_hosts(self, lines: Iterable[Line]) -> None:
        domain = self._domain if "expand-hosts" in self._last else ""
        read_hosts(self._found, lines, domain, self._ttl_s)

    def _read_resolv_conf(self, where: str, path: str) -> None:
        for _, text in self._files(where, path, None):
            for server in re.findall(r"^nameserver\s+([\w.:%]+)", text, re.MULTILINE):
                if server.startswith("127.") or server == "::1":
                    self._found.leave(path, f"{server} is not asked: it may lead back to the node.")
                else:
                    self._found.upstreams += self._found.check_server(path, server)


def _fields(value: str) -> list[str]:
    """Split *value* at the commas outside double quotes. Any part of a field may be quoted."""
    fields = _FIELD.findall(f",{value}") if value else []
    return [_QUOTED.sub(_unquoted, field.strip()) for field in fields]


def _unquoted(quoted: re.Match[str]) -> str:
    return re.sub(r"\\(.)", lambda escape: _ESCAPES.get(escape[1], escape[0]), quoted[1])


def _padded(fields: list[str], *defaults: str) -> list[str]:
    given = [*fields, *[""] * len(defaults)]
    return [field or default for field, default in zip(given, defaults, strict=False)]


def _quoted(text: str) -> str:
    escaped = re.sub(r'["\\\x00-\x1f]', lambda match: f"\\{ord(match[0]):03}", text)
    return f'"{escaped}"'
