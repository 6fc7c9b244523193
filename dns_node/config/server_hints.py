"""Recognizes upstreams and routes in the syntax of other DNS servers, and builds hints with the
equivalent in our syntax."""

import ipaddress
import json
import re
from typing import Final

from dns_node.config.address import is_host

_KEYWORD: Final = re.compile(
    r"(?:--)?(?:server|nameserver|forwarders|forward-addr|stub-addr|dns)(?:\s*=|:\s|\s|(?=\{))\s*",
    re.IGNORECASE,
)
_SERVER: Final = re.compile(
    r"(?:(?P<scheme>[a-z0-9]+)://)?(?P<host>\[[^\]]+\]|[^\s@#/;,]+?)"
    r"(?:(?::|@|#|\s+port\s+)(?P<port>[0-9]{1,5}))?(?:#(?P<name>[^\s@#;,]+))?/?"
)
_FOR_DOMAINS: Final = re.compile(r"\[?/(?P<domains>[^\]]*)/\]?(?P<servers>.*)")
_FOR_NETWORK: Final = re.compile(r"(?:--)?rev-server=(?P<domains>[^,]+),?(?P<servers>.*)")
_OTHER_PROTOCOLS: Final = {
    "https": "DNS over HTTPS", "http": "DNS over HTTPS", "h3": "DNS over HTTP/3",
    "quic": "DNS over QUIC", "doq": "DNS over QUIC", "sdns": "DNS stamps", "tcp": "TCP alone",
}  # fmt: skip
_FOR_TLS: Final = 'For TLS, write its address and the name in its certificate: "ADDRESS#{}".'


def server_hint(text: str) -> str:
    """Return a hint for correcting the invalid server *text*; '' if the intent is not
    recognized."""
    text = _without_keyword(text)
    if routes := _routes(text):
        return f"Servers for certain domains belong in recursion.routes: {routes}."
    scheme, has_scheme, _ = text.lower().partition("://")
    if has_scheme and scheme in _OTHER_PROTOCOLS:
        cannot = f"The node can't use {_OTHER_PROTOCOLS[scheme]} to ask other servers."
        return f"{cannot} Write the address alone. {_FOR_TLS.format('NAME')}"
    if servers := _servers(text):
        items = ", ".join(map(json.dumps, servers))
        return f"Write {items}{', as separate items' * (len(servers) > 1)}."
    match = _SERVER.fullmatch(text)
    if match and is_host(match["host"]) and not _is_address(match["host"]):
        return f"Write the IP address of the server. {_FOR_TLS.format(match['host'])}"
    if _servers(text.partition("@")[0]):
        return "A source address or interface can't be chosen. Leave out @ and what follows."
    return ""


def route_hint(text: str) -> str:
    """Return a hint for correcting *text*, a string found where a route object is expected."""
    example = '{"suffix": "lan", "servers": ["192.168.1.1"]}'
    routes = _routes(_without_keyword(text))
    return f"Write {routes}." if routes else f"Write a route like {example}."


def _without_keyword(text: str) -> str:
    text = text.strip()
    if keyword := _KEYWORD.match(text):
        text = text[keyword.end() :]
    return text.strip('{}"; ')


def _routes(text: str) -> str:
    """Convert a line in the syntax of dnsmasq or AdGuard Home to routes as JSON; return '' for
    other text."""
    if match := _FOR_NETWORK.fullmatch(text):
        suffixes = [match["domains"]]
    elif match := _FOR_DOMAINS.fullmatch(text):
        suffixes = [name.lstrip("*.") or "NAME" for name in match["domains"].split("/")]
    else:
        return ""
    servers = _servers(match["servers"]) or ["ADDRESS"]
    routes = ({"suffix": suffix, "servers": servers} for suffix in suffixes)
    return ", ".join(json.dumps(route, ensure_ascii=False) for route in routes)


def _servers(text: str) -> list[str]:
    """Convert the servers in *text* to our syntax; return [] if any of them is not recognized."""
    text = re.sub(r"\s+port\s+", "@", text)
    servers = [_server(word) for word in re.findall(r"[^\s,;]+", text)]
    return servers if all(servers) else []


def _server(text: str) -> str:
    if _is_address(text):
        return text
    match = _SERVER.fullmatch(text)
    if not match or match["scheme"] not in (None, "udp", "dns", "tls"):
        return ""
    host, port = match["host"].strip("[]"), match["port"]
    if not _is_address(host) or not 0 < int(port or 1) <= 65535:
        return ""
    # Without a name, the certificate must be valid for the address.
    name = match["name"] or (host if match["scheme"] == "tls" else "")
    place = f"[{host}]:{port}" if ":" in host else f"{host}:{port}"
    return (place if port else host) + f"#{name}" * bool(name)


def _is_address(text: str) -> bool:
    try:
        ipaddress.ip_address(text)
    except ValueError:
        return False
    return True
