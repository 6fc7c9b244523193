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
_URL: Final = re.compile(r"(udp|tcp|tls|https|quic)://[^\s@]+", re.IGNORECASE)
_SIMILAR_SCHEMES: Final = {
    "http": "https", "h3": "https", "doh": "https", "dot": "tls", "doq": "quic", "dns": "udp",
}  # fmt: skip


def upstream_hint(text: str) -> str:
    """Return a hint for correcting the invalid upstream *text*; '' if the intent is not
    recognized."""
    bare = _without_keyword(text)
    if routes := _routes(bare):
        return f"Servers for certain domains belong in recursion.routes: {routes}."
    scheme, is_url, rest = bare.partition("://")
    if is_url and (similar := _SIMILAR_SCHEMES.get(scheme.lower())):
        return f'The node does not use {scheme}://. Write "{similar}://{rest}".'
    if is_url and scheme.lower() == "sdns":
        return "The node can't read DNS stamps. Write the URL of the server."
    if _URL.fullmatch(text):
        return ""  # The parser's reason is more precise.
    if servers := _servers(bare):
        return _write(servers)
    host = re.split("[:/#]", bare)[0]
    if is_host(host) and not _is_address(host) and not is_url:
        if host.lower() == "localhost" and (servers := _servers(f"127.0.0.1{bare[len(host) :]}")):
            return _write(servers)
        if "." not in host:
            return "Write the IP address of the server, or a URL with its whole host name."
        schemes = ("https",) if "/" in bare else ("tls", "https", "quic", "udp")
        urls = " or ".join(json.dumps(f"{each}://{bare}") for each in schemes)
        return f"A host name needs the protocol before it. Write {urls}."
    return "" if is_url else server_hint(text)


def server_hint(text: str) -> str:
    """Return a hint for correcting *text*, which should be the address of a server; '' if the
    intent is not recognized."""
    text = _without_keyword(text)
    if "://" not in text and (servers := _servers(text)):
        return _write(servers)
    match = _SERVER.fullmatch(text)
    if "://" in text or match and is_host(match["host"]) and not _is_address(match["host"]):
        return "Write the IP address of the server."
    if _servers(text.partition("@")[0]):
        return "A source address or interface can't be chosen. Leave out @ and what follows."
    return ""


def _write(servers: list[str]) -> str:
    items = ", ".join(map(json.dumps, servers))
    return f"Write {items}{', as separate items' * (len(servers) > 1)}."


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
    if _is_address(text) or _URL.fullmatch(text):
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
