"""Decides whether a DirectAdmin server may create a zone.

A new zone takes over all names at and below its apex from the enclosing zone. The enclosing zone
must therefore delegate it, unless the same account owns both zones.
"""

from dns_node.diagnostics.messages import Message
from dns_node.dns.zone.apex import public_suffix
from dns_node.dns.zone.owner import Panel, describe_owner_of, owner_of
from dns_node.dns.zone.snapshot import ZoneSnapshot
from dns_node.wire.names import ancestors, labels, name_text, parent
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import NS


def rejection_reason(snapshot: ZoneSnapshot, apex: WireName, account: str) -> str | Message:
    """Return the reason why a DirectAdmin server logged in as *account* may not create a zone at
    *apex*, or '' if it may."""
    name = name_text(apex)
    plain = name.removesuffix(".")
    if len(labels(apex)) < 2 or public_suffix(plain) == plain:
        return (
            f"{name} is a public suffix: a zone for it would hide other people's domains; if that "
            "is meant, load its zone file on the console: LOAD FILE force"
        )
    above = snapshot.enclosing_zone(parent(apex))
    if above is None:
        return ""
    top, header = above
    owner = owner_of(header)
    if isinstance(owner, Panel) and owner.account == account:
        return ""
    for cut in ancestors(apex):
        if cut == top:
            break
        if NS in (snapshot.node(header.zone_id, cut) or {}):
            return ""
    return Message.quoting(
        "{name:public} is a name in {zone:public}, which belongs to {source:sender}; "
        "add NS records for {name:public} there first",
        name=name,
        zone=name_text(top),
        source=describe_owner_of(top, owner),
    )
