"""The DS records of a zone whose parent zone is in this cluster too.

A delegation is *managed* once somebody with rights in both zones has asked for it. The cluster then
acts as the parental agent of RFC 7344: the DS records follow the child's CDS records. These appear,
change and ask for deletion only when that is safe, so no waiting period is repeated here.

Only published records are read, so the results are the same on nodes without the keys.
"""

from collections.abc import Collection, Mapping
from dataclasses import dataclass

import msgspec

from dns_node.cluster.operations.note_keys import delegation_key
from dns_node.cluster.operations.note_values import parse_note
from dns_node.config.schema import Settings
from dns_node.diagnostics.errors import Problem
from dns_node.dns.dnssec.signing import SigningKey, name_of, signer_of
from dns_node.dns.zone.owner import belonging, is_foreign, owner_of
from dns_node.dns.zone.signed import is_signed
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.service.keys.parent_ds import ParentDs
from dns_node.service.keys.zone_keys import DELETE_CDS, ds_rdata, refers_only_to
from dns_node.service.known_views import find_visibility
from dns_node.service.signing.zone_signing import is_ours
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import ROOT, ancestors, name_text, parent
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import CDS, DNAME, DNSKEY, DS, NS


class DelegationNote(msgspec.Struct, frozen=True, omit_defaults=True):
    """The note that marks a delegation as managed. *servers* is the data of the NS records that the
    cluster wrote, and *ds* that of the DS records which it may remove again."""

    servers: tuple[bytes, ...] = ()
    ds: tuple[bytes, ...] = ()

    def compose(self) -> str:
        """Return the stored form."""
        return msgspec.json.encode(self).decode()


@dataclass(frozen=True, slots=True)
class Cut:
    """The place of the zone *apex*, which need not exist, in the closest zone *above* it.

    *header* is that of the zone above, and *node* holds its records at *apex*. *stored_note* is
    None unless the delegation is managed.
    """

    apex: WireName
    above: WireName
    header: ZoneHeader
    node: Node
    stored_note: str | None

    @property
    def key(self) -> str:
        """The key of the note."""
        return delegation_key(self.above, self.apex)

    @property
    def note(self) -> DelegationNote:
        """The note, which is empty unless the delegation is managed."""
        return parse_note(self.stored_note, DelegationNote)

    @property
    def is_managed(self) -> bool:
        """Whether the cluster was asked to manage the delegation."""
        return self.stored_note is not None

    @property
    def servers(self) -> tuple[WireName, ...]:
        """The name servers of the delegation; none if there is no delegation."""
        return self.node[NS].rdatas if NS in self.node else ()

    @property
    def ds(self) -> frozenset[bytes]:
        """The data of the DS records."""
        return frozenset(self.node[DS].rdatas if DS in self.node else ())


def find_cut(snapshot: StoreSnapshot, apex: WireName) -> Cut | None:
    """Return the place of *apex* in the zone above it, or None if no such zone is here."""
    found = None if apex == ROOT else snapshot.enclosing_zone(parent(apex))
    if found is None:
        return None
    above, header = found
    node = snapshot.node(header.zone_id, apex) or {}
    return Cut(apex, above, header, node, snapshot.value(delegation_key(above, apex)))


def find_obstacle(
    snapshot: StoreSnapshot, cut: Cut, settings: Settings, keys: Mapping[str, bytes]
) -> Problem | None:
    """Return why the cluster must not write a delegation at *cut*, or None if it may."""
    name, above = name_text(cut.apex), name_text(cut.above)
    visibility = find_visibility(snapshot, settings)
    child_views, parent_views = (
        (apex in visibility.private, visibility.views_listing(apex))
        for apex in (visibility.audience_source(snapshot, cut.apex), cut.above)
    )
    if child_views != parent_views:
        what = (
            f"{name} and {above} are not visible to the same clients, so the delegation or the "
            "moved records would reveal private names."
        )
        return Problem("", what, "Clients that may see a zone here reach it without a delegation.")
    return find_parent_obstacle(snapshot, cut, keys)


def find_parent_obstacle(
    snapshot: StoreSnapshot, cut: Cut, keys: Mapping[str, bytes]
) -> Problem | None:
    """Return why the cluster can't edit the zone above at *cut*, or None if it can."""
    name, above, zone_id = name_text(cut.apex), name_text(cut.above), cut.header.zone_id
    by_hand = f"Add NS records for {name}, and its DS record if it is signed, there."
    if is_foreign(owner := owner_of(cut.header)):
        return Problem("", belonging(cut.above, owner), by_hand)
    if is_signed(snapshot.node(zone_id, cut.above)) and not is_ours(
        snapshot, cut.above, cut.header, keys
    ):
        return Problem("", f"{above} is signed elsewhere.", by_hand)
    for between in ancestors(parent(cut.apex)):
        node, at = snapshot.node(zone_id, between) or {}, name_text(between)
        if DNAME in node:
            return Problem("", f"{name} lies below the DNAME record at {at}", "Remove that first.")
        if between == cut.above:
            break
        if NS in node:
            return Problem("", f"{above} delegates {at}, which is the parent of {name}", by_hand)
    return None


def find_managed_cut(
    snapshot: StoreSnapshot, apex: WireName, settings: Settings, keys: Mapping[str, bytes]
) -> Cut | None:
    """Return the delegation of the zone at *apex* if the cluster maintains its DS records."""
    cut = find_cut(snapshot, apex)
    if cut is None or not cut.is_managed or not cut.servers or snapshot.zone(apex) is None:
        return None
    return None if find_obstacle(snapshot, cut, settings, keys) else cut


@dataclass(frozen=True, slots=True)
class DueDs:
    """The DS records that a managed delegation should have now.

    The cluster maintains the *own* records. The *others* are left alone; the *stray* ones among
    them are not for a key of another signer that the child publishes.
    """

    own: frozenset[bytes]
    others: frozenset[bytes]
    stray: frozenset[bytes]

    @property
    def records(self) -> frozenset[bytes]:
        """All records."""
        return self.own | self.others


def compute_due_ds(snapshot: StoreSnapshot, cut: Cut, keys: Mapping[str, bytes]) -> DueDs:
    """Return the DS records that the child zone of *cut* asks for. A record for one of the
    cluster's keys counts as the cluster's own, whoever added it and whatever its digest type."""
    apex, header = cut.apex, snapshot.zone(cut.apex)
    node = (header and snapshot.node(header.zone_id, apex)) or {}
    published = node[DNSKEY].rdatas if DNSKEY in node else ()
    own_keys: list[bytes] = []
    if header is not None and published and is_ours(snapshot, apex, header, keys):
        signers = set(map(signer_of, node[DNSKEY].signatures))
        own_keys = [key for key in published if name_of(key) in signers]
    own = _matching(apex, cut.ds, own_keys) | cut.ds.intersection(cut.note.ds)
    others = cut.ds - own
    asked = node[CDS].rdatas if own_keys and CDS in node else ()
    if asked == DELETE_CDS.rdatas:
        return DueDs(frozenset(), others, others)
    if asked:
        wanted = [key for key in own_keys if _ds_of(apex, key) in asked]
        own = frozenset().union(
            *(_matching(apex, own, [key]) or {_ds_of(apex, key)} for key in wanted)
        )
        if not cut.ds:  # With only our DS record, the answers of another signer would be bogus.
            others = frozenset(asked) - own
    else:
        own = _matching(apex, own, published)
    return DueDs(own, others, others - _matching(apex, others, published))


def _ds_of(apex: WireName, dnskey: bytes) -> bytes:
    return ds_rdata(apex, SigningKey(dnskey, b""))


def _matching(
    apex: WireName, records: Collection[bytes], dnskeys: Collection[bytes]
) -> frozenset[bytes]:
    """Return the DS *records* that refer to one of *dnskeys*."""
    public = [SigningKey(dnskey, b"") for dnskey in dnskeys]
    return frozenset(ds for ds in records if any(refers_only_to(apex, [ds], [k]) for k in public))


def join_hosted(cut: Cut, found: ParentDs) -> ParentDs:
    """Return the DS records of the managed delegation *cut*, given those *found* at the parent's
    name servers.

    The store decides, because a node often can't query the public addresses of its own cluster. But
    a record that a secondary server still has counts too.
    """
    return ParentDs(cut.ds | found.records, cut.ds, found.ttl_s)
