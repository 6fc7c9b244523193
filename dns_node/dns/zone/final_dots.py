"""Detects and repairs zone files whose absolute names lack final dots, as some hosters export them.

Read as relative names, the zone's own names then end with the zone name twice.  Name server names
end up inside the zone, where they have no addresses, so other servers reject the file.
"""

from dns_node.dns.zone.apex import public_suffix
from dns_node.dns.zone.nodes import ZoneNodes
from dns_node.dns.zone.signed import is_signed
from dns_node.wire.names import (
    ROOT,
    ParseError,
    is_subdomain,
    name_text,
    parse_name,
    relative_text,
)
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import CNAME, DNAME, MX, NS, PTR, SOA, SRV

_NAMES_AT = {NS: (0,), CNAME: (0,), PTR: (0,), DNAME: (0,), MX: (1,), SRV: (3,), SOA: (0, 1)}
"""Indexes of the rdata fields that are domain names, by type."""


def is_doubled(name: WireName, apex: WireName) -> bool:
    """Return whether *name* ends with *apex* twice, which indicates a missing final dot."""
    return apex != ROOT and is_subdomain(name, apex[:-1] + apex)


def has_names_without_dots(apex: WireName, nodes: ZoneNodes) -> bool:
    """Return whether an unsigned zone shows signs of missing final dots.

    The signs are a name that ends with the apex twice, or a name server that does not exist in the
    zone but would be a plausible external name with a final dot.
    """
    node = nodes.get(apex, {})
    if is_signed(node):
        return False
    if apex != ROOT and nodes.has_below(apex[:-1] + apex):
        return True
    if NS not in node:
        return False
    texts = [relative_text(host, apex) for host in node[NS].rdatas if host not in nodes]
    has_wildcard = b"\1*" + apex in nodes
    return not has_wildcard and any(text.count(".") > 1 and looks_absolute(text) for text in texts)


def complete_owner(text: str, origin: WireName | None, apex: WireName) -> tuple[str, str]:
    """Add a final dot to the owner *text* if it would otherwise end with *apex* twice.  Return the
    text and a warning or ''.  Raises ParseError."""
    name = parse_name(text, origin)
    if not is_doubled(name, apex) or name == parse_name(text, ROOT):
        return text, ""
    return f"{text}.", f"a final dot was missing: {name_text(parse_name(text))}"


def complete_names(
    rrtype: int, text: str, origin: WireName | None, apex: WireName, known: ZoneNodes
) -> tuple[str, str]:
    """Add missing final dots to the names in the rdata *text*; return the text and a warning or ''.

    A name gets a dot if it would otherwise end with *apex* twice, or if it ends with a real
    top-level domain and does not exist in *known* when read relative to *origin*.
    """
    fields, completed = text.split(), []
    for at in _NAMES_AT.get(rrtype, ()):
        if at >= len(fields) or fields[at].endswith("."):
            continue
        try:
            name = parse_name(fields[at], origin)
            if not is_doubled(name, apex) and (name in known or not looks_absolute(fields[at])):
                continue
            completed.append(name_text(parse_name(fields[at])))
        except ParseError:
            continue
        fields[at] += "."
    if not completed:
        return text, ""
    return " ".join(fields), f"a final dot was missing: {' and '.join(completed)}"


def looks_absolute(name: str) -> bool:
    """Return whether *name* has no final dot but ends with an existing top-level domain."""
    return "." in name and not name.endswith(".") and bool(public_suffix(name.lower()))
