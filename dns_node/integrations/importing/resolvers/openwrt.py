"""Reads OpenWrt's ``/etc/config/dhcp``, which is in the UCI format.

OpenWrt generates options of dnsmasq from this file, and so does this reader.
"""

import re
import shlex
from collections.abc import Iterator
from typing import Final, NamedTuple

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.integrations.importing.model.configuration import ReadFiles
from dns_node.integrations.importing.model.differences import Gap
from dns_node.integrations.importing.resolvers.dnsmasq import DnsmasqReader
from dns_node.integrations.importing.resolvers.dnsmasq_options import OPTIONS
from dns_node.integrations.importing.resolvers.hosts import Line, number_lines
from dns_node.integrations.importing.resolvers.other_resolver import OtherResolver

_OPTION_NAMES: Final = {name.replace("-", ""): name for name in OPTIONS} | {
    "rebindprotection": "stop-dns-rebind", "rebindlocalhost": "rebind-localhost-ok",
    "rebinddomain": "rebind-domain-ok", "notinterface": "except-interface",
}  # fmt: skip
"""The option of dnsmasq for each name in UCI, without its underscores."""
_IRRELEVANT: Final = frozenset((
    "addnmount", "authoritative", "dbus", "disabled", "fqdn", "leasefile", "localuse",
    "nonwildcard", "sequential_ip", "ubus",
))  # fmt: skip
_DHCP_SECTIONS: Final = frozenset((
    "boot", "circuitid", "mac", "match", "odhcpd", "remoteid", "subscrid", "tag", "userclass",
    "vendorclass",
))  # fmt: skip
_RECORDS: Final = {
    "cname": ("cname", "cname target"),
    "hostrecord": ("host-record", "name ip"),
    "mxhost": ("mx-host", "domain relay pref"),
    "srvhost": ("srv-host", "srv target port class weight"),
    "dnsrr": ("dns-rr", "rrname rrnumber hexdata"),
    "host": ("dhcp-host", "mac ip name"),
}
"""For each type of section: the option of dnsmasq, and the keys that give its fields."""
_DEFAULTS: Final = {
    "dnsmasq": {
        "rebind_protection": ["1"],
        "resolvfile": ["/tmp/resolv.conf.d/resolv.conf.auto"],
    },
    "mxhost": {"pref": ["0"]},
}
_ON: Final = ("1", "on", "true", "yes", "enabled")
_OFF: Final = ("0", "off", "false", "no", "disabled")


class _Section(NamedTuple):
    where: str
    kind: str
    values: dict[str, list[str]]

    def text(self, key: str) -> str:
        return " ".join(self.values.get(key, ()))


def is_uci(text: str) -> bool:
    """Return whether *text* begins like a UCI file, or like the output of ``uci export``."""
    first = next(number_lines("", text), ("", ""))[1]
    return re.match(r"""(config|package)\s+['"]?\w""", first) is not None


def read_openwrt(path: str, text: str, read_files: ReadFiles) -> OtherResolver:
    """Convert the UCI file *path*, which has *text*. Raises InputError."""
    found, sections = OtherResolver("openwrt"), _parse(path, text)
    servers = [s for s in sections if s.kind == "dnsmasq" and s.text("disabled") not in _ON]
    if not servers:
        what = "this UCI file of OpenWrt does not configure dnsmasq."
        hint = "Import /etc/config/dhcp, or for Unbound, /var/lib/unbound/unbound.conf."
        raise InputError([Problem(path, what, hint)])
    for other in servers[1:]:
        found.leave(
            other.where, "only the first instance of dnsmasq is imported.", gap=Gap.BLOCKS_LESS
        )
    lines, hosts = list(_server_options(servers[0])), list[Line]()
    for section in sections:
        where, kind, value = section.where, section.kind, section.text
        if value("enable") in _OFF or value("instance") not in ("", servers[0].text(".name")):
            continue
        if kind == "domain" or (kind == "host" and value("dns") in _ON and value("ip")):
            hosts.append((where, f"{value('ip')} {value('name')}"))
        if kind in _RECORDS:
            option, keys = _RECORDS[kind]
            fields = (",".join(value(key).split()) for key in keys.split())
            lines.append((where, f"{option}={','.join(fields)}"))
        elif kind == "dhcp" and value("ignore") not in _ON:
            lines.append((where, "dhcp-range"))
        elif kind not in ("dnsmasq", "domain", "dhcp", *_DHCP_SECTIONS):
            found.leave(where, f"the section {kind[:40]} has no effect here.")
    DnsmasqReader(found, read_files).read(lines, hosts)
    return found


def _server_options(section: _Section) -> Iterator[Line]:
    for key, values in section.values.items():
        if key in _IRRELEVANT or key == ".name":
            continue
        option = _OPTION_NAMES.get(key.replace("_", "").lower(), key)
        is_number = option.endswith(("ttl", "port", "-stale-cache"))
        for value in (word for each in values for word in each.split()):
            if is_number or value not in _ON + _OFF:
                yield section.where, f"{option}={value}"
            elif value in _ON:
                yield section.where, option


def _parse(path: str, text: str) -> list[_Section]:
    """Return the sections in *text*; the name of each is its value ``.name``. Raises InputError."""
    sections: list[_Section] = []
    for where, words in _statements(path, text):
        match words:
            case ["config", kind, *name]:
                sections.append(_Section(where, kind, {".name": name, **_DEFAULTS.get(kind, {})}))
            case ["option", key, *values] if sections:
                sections[-1].values[key] = values
            case ["list", key, *values] if sections:
                sections[-1].values[key] = [*sections[-1].values.get(key, ()), *values]
            case ["package", _]:
                pass
            case _:
                what = "a line in a UCI file of OpenWrt begins with config, option or list."
                raise InputError([Problem(where, what)])
    return sections


def _statements(path: str, text: str) -> Iterator[tuple[str, list[str]]]:
    """Yield the place and the words of each statement. A quoted value may span lines."""
    number = 1
    for statement in re.findall(r"""(?:#.*|\\.|'[^']*'|"(?:\\.|[^"\\])*"|.)*\n?""", text):
        where = f"{path}:{number}"
        number += statement.count("\n")
        try:
            words = shlex.split(statement, comments=True)
        except ValueError:
            raise InputError([Problem(where, "a quote in this UCI file is not closed.")]) from None
        if words:
            yield where, words
