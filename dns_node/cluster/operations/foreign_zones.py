"""Guards for zones that are managed elsewhere.

Secondary zones can't be edited in this cluster.  Externally signed zones can be edited only with
``force``, which removes their signatures.
"""

from typing import Final

from dns_node.cluster.operations.draft import Draft, DraftZone
from dns_node.cluster.operations.needs import secret_name
from dns_node.diagnostics.stored_messages import Reason, StoredWarning
from dns_node.dns.zone.owner import describe_owner, is_secondary, owner_of
from dns_node.dns.zone.signed import is_signed
from dns_node.wire.names import ROOT, ancestors, name_text, parent
from dns_node.wire.rrset import Node, RRset
from dns_node.wire.rrtypes import CDNSKEY, CDS, DNSKEY, DS, NS, NSEC, NSEC3, NSEC3PARAM, ZONEMD

_OF_SIGNING: Final = frozenset({NSEC, DNSKEY, NSEC3, NSEC3PARAM, CDS, CDNSKEY, ZONEMD})
"""The record types that a zone has because it is signed.  (DS records are about other zones.)"""


def may_replace_zone(draft: Draft, zone: DraftZone) -> bool:
    """Return whether the command may change or replace *zone*. For a secondary zone, reject the
    command and return False."""
    if not zone.is_there or not is_secondary(zone):
        return True
    name = name_text(zone.apex)
    reason = Reason.SECONDARY_ZONE if draft.meta.schema >= 20 else Reason.SECONDARY_ZONE_BEFORE_20
    draft.refuse(reason.line(name, describe_owner(owner_of(zone))))
    return False


def may_change(draft: Draft, zone: DraftZone) -> bool:
    """Return whether individual records of *zone* may be changed, and reject the command if not.

    An externally signed zone can be changed only with ``force``, which first removes all its DNSSEC
    records.  A secondary zone can't be changed at all.
    """
    if not may_replace_zone(draft, zone):
        return False
    if not is_signed(draft.node(zone, zone.apex)):
        return True
    name = name_text(zone.apex)
    if not draft.is_forced:
        draft.refuse(Reason.SIGNED_ELSEWHERE.line(name))
        return False
    _strip(draft, zone)
    draft.note(StoredWarning.SIGNATURES_REMOVED.line(name))
    return True


def check_new_zone(draft: Draft, zone: DraftZone) -> None:
    """Refuse to create *zone* inside a signed zone that does not delegate it, because unsigned
    answers would replace signed ones.  With ``force``, an externally signed parent loses its
    signatures instead."""
    above = None if zone.apex == ROOT else draft.enclosing(parent(zone.apex))
    if above is None or not is_signed(draft.node(above, above.apex)):
        return
    for name in ancestors(zone.apex):
        if name == above.apex:
            break
        node = draft.node(above, name) or {}
        if NS in node:
            is_secure = name == zone.apex and DS in node
            if is_secure and not is_signed(draft.node(zone, zone.apex)):
                draft.note(
                    StoredWarning.UNSIGNED_WITH_DS.line(name_text(zone.apex), name_text(above.apex))
                )
            return
    child, signed = name_text(zone.apex), name_text(above.apex)
    if draft.meta.schema > 1 and draft.snapshot.secret(secret_name(above.apex)) is not None:
        draft.refuse(Reason.NOT_DELEGATED.line(child, signed))
        return
    if draft.is_forced:
        may_change(draft, above)
        return
    draft.refuse(Reason.NOT_DELEGATED_ELSEWHERE.line(child, signed))


def _strip(draft: Draft, zone: DraftZone) -> None:
    """Copy the zone to a new zone id without its DNSSEC records.  The old rows remain for UNDO."""
    rows = {**dict(draft.snapshot.walk(zone.zone_id)), **zone.nodes}
    zone.create(draft.new_zone_id(), zone.flags, zone.origin)
    draft.note_zone_set_changed(zone)
    for owner, node in rows.items():
        if kept := _unsigned(node):
            draft.edit(zone, owner).update(kept)


def _unsigned(node: Node) -> dict[int, RRset]:
    return {
        rrtype: rrset.with_signatures(())
        for rrtype, rrset in node.items()
        if rrtype not in _OF_SIGNING
    }
