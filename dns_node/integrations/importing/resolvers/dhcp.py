"""Collects a Pi-hole's DHCP options for a dnsmasq that takes its place. No I/O.

dnsmasq reads the result as root. So only the options listed here are copied, none of which names a
file or a program, and no value can begin another line.
"""

import re
from collections.abc import Iterable, Iterator
from ipaddress import IPv4Address, ip_address
from typing import Final

from dns_node.config.devices_section import parse_mac
from dns_node.integrations.importing.resolvers.hosts import number_lines
from dns_node.integrations.importing.resolvers.other_resolver import (
    DhcpServer,
    OtherResolver,
    is_address,
    parse_network,
)

_COPIED_NAMES: Final = """
    bootp-dynamic dhcp-authoritative dhcp-boot dhcp-broadcast dhcp-circuitid dhcp-client-update
    dhcp-duid dhcp-fqdn dhcp-generate-names dhcp-host dhcp-ignore dhcp-ignore-clid dhcp-ignore-names
    dhcp-lease-max dhcp-mac dhcp-match dhcp-name-match dhcp-no-override dhcp-option
    dhcp-option-force dhcp-proxy dhcp-range dhcp-rapid-commit dhcp-remoteid dhcp-reply-delay
    dhcp-sequential-ip dhcp-subscrid dhcp-ttl dhcp-userclass dhcp-vendorclass domain enable-ra
    log-dhcp no-dhcp-interface no-ping quiet-dhcp quiet-dhcp6 quiet-ra ra-param shared-network
    tag-if"""
_COPIED: Final = frozenset(_COPIED_NAMES.split())
_SINGLE: Final = "dhcp-duid", "dhcp-lease-max", "dhcp-ttl"
"""The options that dnsmasq refuses to read twice."""
_LINE: Final = re.compile(r'(?=.{,1000}\Z)(?:[ !#-~]|"(?:[ !#-\[\]-~]|\\[ -~])*")*')
"""Printable text with balanced quotes. dnsmasq reads the rest of a longer line as an option."""
_NAME: Final = r"[a-z0-9][\w-]{,62}(?:\.[\w-]{1,63})*"
_TAG: Final = r"(?:set|tag|net):!?[\w.-]+"
_TIME: Final = r"\d+[smhdw]?|infinite"
_HOST_FIELD: Final = (
    rf"{_TAG}|{_TIME}|{_NAME}|id:[\w*:.-]+|\[[0-9a-f:]+(?:/\d+)?\]"
    r"|(?:[0-9a-f]{1,2}-)?(?:[0-9a-f]{1,2}|\*)(?::(?:[0-9a-f]{1,2}|\*)){1,15}"
)
_RANGE_FIELD: Final = rf"{_TAG}|constructor:[\w.*-]+|[\w.-]+"
_DNS_OPTION: Final = re.compile(
    r"((?:(?:tag:|net:)?!?[a-z][\w.-]*,)*)(?:6|option:dns-server|option6:(?:23|dns-server))(,.*|$)"
)
_LEASE: Final = re.compile(r"duid [0-9a-f:]+|\d+(?: [\w*:.-]{1,255}){4}", re.ASCII)


def is_dhcp_option(name: str) -> bool:
    """Return whether the option *name* of dnsmasq concerns only its DHCP server."""
    return name != "domain" and (name in _COPIED or name.startswith(("dhcp-", "read-ethers")))


def copy_option(
    found: OtherResolver, dhcp: DhcpServer, where: str, name: str, value: str, fields: list[str]
) -> None:
    """Add the option *name* to *dhcp*, or report why not. *fields* are the parts of its *value*.
    Raises ValueError."""
    if name not in _COPIED:
        what = f"{name[:80]} is left out of the configuration for dnsmasq."
        found.leave(where, what, "Add it yourself, with any file that it names.")
        return
    if name == "dhcp-host":
        value = ",".join(_host_fields(found, where, fields))
    elif name == "dhcp-range":
        value = ",".join(filter(None, fields))
    if not _LINE.fullmatch(value) or (name in ("dhcp-host", "domain") and not value):
        raise ValueError(value)
    if name == "dhcp-range":
        _add_range(dhcp, value.split(","))
    elif name == "domain":
        if not _matches(_NAME, domain := fields[0].removesuffix(".")):
            raise ValueError(value)
        dhcp.domains.append(domain.lower())
        value = ",".join((domain, *(each for each in fields[1:] if each != "local")))
    elif name.startswith("dhcp-option") and _names_old_servers(fields):
        what = "devices get the nodes as their DNS servers, in place of those in this option."
        found.leave(where, what)
        return
    elif name in _SINGLE:
        dhcp.options = [each for each in dhcp.options if not each.startswith(f"{name}=")]
    dhcp.options.append(f"{name}={value}" if value else name)


def parse_leases(text: str) -> str:
    """Return the well-formed lines of the lease file *text*."""
    return "".join(f"{line}\n" for _, line in number_lines("", text) if _LEASE.fullmatch(line))


def _matches(pattern: str, text: str) -> bool:
    return re.fullmatch(pattern, text, re.ASCII | re.IGNORECASE) is not None


def _host_fields(found: OtherResolver, where: str, fields: Iterable[str]) -> Iterator[str]:
    """Yield the *fields* of a reservation that dnsmasq accepts. Raises ValueError."""
    for field in filter(None, fields):
        if _matches(r"[\d.]*\.[\d.]*", field):
            yield str(IPv4Address(field))
        elif parse_mac(field) or _matches(_HOST_FIELD, field):
            yield parse_mac(field) or field
        elif ":" in field:  # Without its MAC address or tag, it would apply to other devices.
            raise ValueError(field)
        else:
            found.leave(where, "a reservation loses its name, which is not a valid host name.")


def _add_range(dhcp: DhcpServer, fields: list[str]) -> None:
    """Note the network of the range with *fields*. Raises ValueError."""
    start, *others = filter(is_address, fields)
    if not all(is_address(each) or _matches(_RANGE_FIELD, each) for each in fields):
        raise ValueError(fields)
    rest = fields[fields.index(start) + 1 :]
    if ":" in start:
        if not start.startswith("::"):
            dhcp.networks.append(parse_network(f"{start}/64"))
    elif not all(is_address(each) or _matches(f"{_TIME}|static|proxy", each) for each in rest):
        raise ValueError(fields)
    elif "proxy" not in rest:
        mask = next((each for each in others if each.startswith("255.")), "")
        dhcp.networks.append(parse_network(f"{start}/{mask}") if mask else start)


def _names_old_servers(fields: list[str]) -> bool:
    """Return whether the DHCP option with *fields* hands out DNS servers that may be Pi-holes. A
    public server for tagged devices is a deliberate exception."""
    if not (match := _DNS_OPTION.fullmatch(",".join(fields).lower())):
        return False
    servers = (each.strip("[]") for each in match[2].split(",")[1:])
    return not (match[1] and all(is_address(x) and ip_address(x).is_global for x in servers))
