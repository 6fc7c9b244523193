"""Recognizes the configuration files of other nameservers."""

import re
from collections.abc import Mapping
from typing import Any, Final

DNS_GO: Final = "dns-go"
SCLOUD_DNS: Final = "scloud-dns"
DIRECTDNSONLY: Final = "directdnsonly"
BIND: Final = "BIND"
KNOT: Final = "Knot DNS"
OLD_KNOT: Final = "Knot DNS 1"
NSD: Final = "NSD"
UNBOUND: Final = "Unbound"
BLOCKY: Final = "blocky"

_KEYS: Final = {
    DIRECTDNSONLY: ({"datastore"}, {"app", "dns"}, {"app", "queue_location"}),
    SCLOUD_DNS: ({"listener"}, {"forwarder"}, {"server", "zone"}, {"tsig_key"}, {"root_hints"}),
    DNS_GO: ({"resolver"}, {"server", "cache"}, {"control_plane"}, {"server", "worker"}),
}
"""For each program, the combinations of top-level keys that identify its configuration."""

_COMMENTS: Final = re.compile(r"/\*.*?\*/|(?://|#)[^\n]*", re.DOTALL)
_STATEMENT: Final = re.compile(r'(options|zone|view|acl|key|include|logging|controls)\b[^:{]*[{"]')
_OLD_KNOT: Final = re.compile(r"(system|interfaces|zones|remotes|control|log)\s*\{")
_LINES: Final = {
    BLOCKY: re.compile(
        r"^[ \t]*(customDNS|bootstrapDns|denylists|blackLists|clientGroupsBlock):"
        r"|^upstreams?:(.*\n(?=\s))*?.*\b(groups|default):",
        re.MULTILINE,
    ),
    KNOT: re.compile(r"^[^\S\n]*-[^\S\n]+(domain|id|target)\s*:", re.MULTILINE),
    UNBOUND: re.compile(r"^\s*(access-control|forward-zone|stub-zone|local-data)\s*:", re.M),
    NSD: re.compile(r"^\s*(zonefile|zonesdir|provide-xfr|request-xfr)\s*:", re.MULTILINE),
}


def name_by_keys(value: Any) -> str:
    """Identify a program by the top-level keys of the parsed configuration *value*; return '' if
    none matches."""
    if not isinstance(value, Mapping) or "nodes" in value:
        return ""
    found = (name for name, groups in _KEYS.items() if any(each <= {*value} for each in groups))
    return next(found, "")


def name_by_text(text: str) -> str:
    """Identify a program by the syntax of the configuration *text*; return '' if none matches."""
    plain = _COMMENTS.sub("", text).strip()
    if _STATEMENT.match(plain):
        return BIND
    if _OLD_KNOT.match(plain):
        return OLD_KNOT
    return next((name for name, line in _LINES.items() if line.search(plain)), "")
