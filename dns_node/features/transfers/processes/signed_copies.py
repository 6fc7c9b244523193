"""Inline signing of secondary zones.

Data from the primary is compared with the stored zone without the signatures that this cluster
added.

Like BIND and Knot DNS, the cluster gives such a zone its own serials: the next one, or the
primary's if that is later.  The primary's serial is recorded in the zone's owner (`Secondary`).
"""

from collections.abc import Iterable

import msgspec

from dns_node.cluster.operations.note_keys import REPLACING, signing_key
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.messages import Hint
from dns_node.dns.zone.nodes import ZoneNodes
from dns_node.dns.zone.nsec_chain import OF_SIGNER, without_signing
from dns_node.dns.zone.owner import Secondary, has_own_serials, owner_of, primary_serial
from dns_node.dns.zone.signed import is_signed
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.store.reader import LmdbReader
from dns_node.transfers.client import TransferError
from dns_node.transfers.parts import BadTransfer, Difference
from dns_node.transfers.zone_copy import Rows, compare
from dns_node.wire.messages import Record
from dns_node.wire.names import name_text
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import DNSKEY, RRSIG, SOA
from dns_node.wire.soa import serial_after, soa_serial, with_serial


def is_signed_here(header: ZoneHeader, apex_node: Node) -> bool:
    """Return whether this cluster signed the secondary zone with *header* and *apex_node*."""
    return has_own_serials(owner_of(header)) and is_signed(apex_node)


def node_from_primary(
    snapshot: LmdbReader, header: ZoneHeader, apex: WireName, owner: WireName
) -> Node | None:
    """Return the RRsets at *owner* in the zone at *apex* as the primary sent them, without this
    cluster's signatures and serial."""
    node = snapshot.node(header.zone_id, owner)
    if node is None or not has_own_serials(owner_of(header)):
        return node
    if is_signed(snapshot.node(header.zone_id, apex)):
        node = without_signing(node)
    if owner == apex:
        node = {**node, SOA: with_serial(node[SOA], primary_serial(header))}
    return node or None


def without_signer(differences: Iterable[Difference]) -> list[Difference]:
    """Return *differences* without the record types that a signer generates, such as ZONEMD.
    Raises BadTransfer if they contain signatures, in which case a full transfer is needed."""
    return [
        msgspec.structs.replace(
            each, removed=_without_signer(each.removed), added=_without_signer(each.added)
        )
        for each in differences
    ]


def _without_signer(records: tuple[Record, ...]) -> tuple[Record, ...]:
    if any(record.rrtype == RRSIG for record in records):
        raise BadTransfer("a difference has signatures")
    return tuple(record for record in records if record.rrtype not in OF_SIGNER)


def compare_whole(
    snapshot: LmdbReader, header: ZoneHeader, apex: WireName, nodes: ZoneNodes
) -> tuple[Rows, Rows]:
    """Return the RRsets to remove and to add, as `zone_copy.compare` does, for a zone that this
    cluster signs; the SOA is always added.  *nodes* are the primary's contents.  Raises
    TransferError if the primary signed them with other keys."""
    stored = snapshot.node(header.zone_id, apex) or {}
    is_replaced = snapshot.value(signing_key(apex)) == REPLACING or _share_key(stored, nodes[apex])
    if is_signed(nodes[apex]) and not is_replaced:
        name = name_text(apex)
        what = f"{name} is signed there now, and here too. "
        hint = "Have it sent without signatures, or stop signing it here"
        raise TransferError(AlarmText.of(what, hint, Hint(f" (DNSSEC {name} off)")))
    new: dict[WireName, dict[int, RRset]] = {}
    for owner, rrset in nodes.rrsets():
        if rrset.rrtype not in OF_SIGNER:
            new.setdefault(owner, {})[rrset.rrtype] = rrset.with_signatures(())
    old = {owner: without_signing(node) for owner, node in snapshot.walk(header.zone_id)}
    del old[apex][SOA]
    return compare(old, new)


def _share_key(node: Node, other: Node) -> bool:
    keys, others = (each[DNSKEY].rdatas if DNSKEY in each else () for each in (node, other))
    return not set(keys).isdisjoint(others)


def number(header: ZoneHeader, soa: RRset, *, is_signed_here: bool) -> tuple[Secondary, RRset]:
    """Choose the serial of the zone's next version. Return the `Secondary` to store as the zone's
    owner, which records the primary's serial if needed, and the SOA with the chosen serial.

    *header* is the current version and *soa* is the primary's SOA. After this cluster stops signing
    the zone, the primary's serials are used again as soon as they overtake the local ones.

    Raises TransferError if *soa* is signed and its serial would have to change.
    """
    owner = owner_of(header)
    assert isinstance(owner, Secondary)
    there = soa_serial(soa.rdatas[0])
    own = serial_after(header.serial, there)
    if not has_own_serials(owner) or (own == there and not is_signed_here):
        return owner.with_primary_serial(None), soa
    if soa.signatures:
        what = (
            f"serial {there} at the primary is lower than the local serial {header.serial}, and "
            "can't be raised because the zone is signed. To accept it, transfer the whole zone "
            "again"
        )
        raise TransferError(AlarmText.with_hints(what, console="(RETRANSFER)"))
    return owner.with_primary_serial(there), with_serial(soa, own)
