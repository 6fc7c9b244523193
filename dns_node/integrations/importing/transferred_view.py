"""Tells whether a transfer holds the public view of a zone. The old server chooses the view."""

from dns_node.dns.zone.contents import ZoneContents
from dns_node.dns.zone.nsec_chain import OF_SIGNER
from dns_node.integrations.importing.import_state import RememberedZone
from dns_node.integrations.importing.node_client import RunningNode
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rdata import parse_rdata
from dns_node.wire.rrtypes import SOA


def find_inner_name(node: RunningNode, contents: ZoneContents, last: RememberedZone) -> str | None:
    """Return a name at which both the transferred *contents* and a view of the *last* import differ
    from the base zone in *node*, or None if there is none."""
    names = sorted({name for digests in last.views.values() for name in digests})
    if not names:
        return None
    zone = name_text(contents.origin)
    base = node.record_texts(zone) if zone in node.zone_names() else {}
    for name in names:
        owner = parse_name(name)
        here, there = base.get(owner, {}), contents.nodes.get(owner, {})
        for rrtype in {*here, *there} - {SOA, *OF_SIGNER}:
            rdatas = {parse_rdata(rrtype, text) for text in here.get(rrtype, ())}
            if rdatas != set(there[rrtype].rdatas if rrtype in there else ()):
                return name
    return None
