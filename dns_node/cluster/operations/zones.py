"""Drop and restore whole zones, and write nodes of zones that this cluster signs."""

from collections.abc import Iterator, Mapping

from dns_node.cluster.operations.draft import Draft
from dns_node.cluster.operations.foreign_zones import may_replace_zone
from dns_node.cluster.operations.needs import AuthorizationContext, Need, ZoneFound, plain
from dns_node.cluster.operations.operation import ITEM_OCTETS, RECORDS_MIN, SLOW, LogOperation
from dns_node.cluster.operations.well_formed import U32_MAX, find_bad_row, is_name
from dns_node.diagnostics.stored_messages import Reason
from dns_node.dns.zone.owner import CONVERSION_SINCE, has_own_serials, is_secondary, owner_of
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import is_subdomain, name_text
from dns_node.wire.rrset import RRset, WireName

ZONES_MIN = 3
"""The mass removal guard (`service.requests.mass_removal`) ignores changes that drop fewer zones
than this."""
SIGNED_ITEMS = 2
"""Weight of one signed node, in short operations: applying it takes up to 40 microseconds."""
_BAD_ZONE = "the zone or its id is malformed"


class DropZone(LogOperation, frozen=True, tag="drop"):
    """Remove the whole zone at *apex*; UNDO can publish it again."""

    apex: WireName

    is_for_voters = False
    is_repeatable = True

    def validation_error(self) -> str:
        return "" if is_name(self.apex) else _BAD_ZONE

    def execute(self, draft: Draft) -> None:
        zone = draft.zone_at(self.apex)
        if not zone.is_there:
            draft.note(f"not there: zone {name_text(self.apex)}")
            return
        if not may_replace_zone(draft, zone):
            return
        zone.drop()
        draft.note_zone_set_changed(zone)

    def needs(self, authorization: AuthorizationContext) -> Iterator[Need]:
        authorization.dropped.add(self.apex)
        yield Need("drop", plain(self.apex))

    def preparation_octets(
        self, snapshot: StoreSnapshot, *, is_evaluated: bool, is_forced: bool
    ) -> int:
        return SLOW if is_evaluated else ITEM_OCTETS  # May have to count all zones.

    def count_removed(self) -> int:
        return -(-RECORDS_MIN // ZONES_MIN)

    def find_edited_zone(self, snapshot: StoreSnapshot, dropped: set[WireName]) -> ZoneFound:
        dropped.add(self.apex)
        return None


class RestoreZone(LogOperation, frozen=True, tag="restore"):
    """Restore the deleted or replaced version *zone_id* of the zone at *apex*, for UNDO."""

    apex: WireName
    zone_id: int

    is_for_voters = False

    def validation_error(self) -> str:
        return "" if 0 < self.zone_id <= U32_MAX and is_name(self.apex) else _BAD_ZONE

    def execute(self, draft: Draft) -> None:
        dead = draft.snapshot.dead_zone(self.zone_id)
        if dead is None or dead.header is None or dead.apex != self.apex:
            draft.refuse(
                f"the former contents of zone {name_text(self.apex)} (id {self.zone_id}) are not "
                "kept any more; load its file again."
            )
            return
        zone = draft.zone_at(self.apex)
        if not may_replace_zone(draft, zone):
            return
        zone.restore(dead.header)
        if draft.meta.schema >= CONVERSION_SINCE:  # A secondary zone keeps its primary's serial.
            zone.is_copy = is_secondary(zone) and not has_own_serials(owner_of(zone))
        draft.note_zone_set_changed(zone)

    def needs(self, authorization: AuthorizationContext) -> Iterator[Need]:
        yield from authorization.signature_needs(self.apex)
        yield Need("create", plain(self.apex))
        yield Need("drop", plain(self.apex))
        yield from authorization.restored_check_needs(self.apex, self.zone_id)

    def preparation_octets(
        self, snapshot: StoreSnapshot, *, is_evaluated: bool, is_forced: bool
    ) -> int:
        return SLOW  # All of the zone's signatures may have expired.

    def count_removed(self) -> int:
        return RECORDS_MIN


class PutSigned(LogOperation, frozen=True, tag="signed"):
    """Replace nodes of the signed zone at *apex*.

    Each node is (owner, all its RRsets with their signatures); a node without RRsets is deleted.
    The apex is always included, with a later serial.
    """

    apex: WireName
    nodes: tuple[tuple[WireName, tuple[RRset, ...]], ...]

    @classmethod
    def of(cls, apex: WireName, nodes: Mapping[WireName, Mapping[int, RRset]]) -> PutSigned:
        """Build the operation from *nodes*, the signed RRsets by owner name and type."""
        return cls(apex, tuple((owner, tuple(node.values())) for owner, node in nodes.items()))

    def validation_error(self) -> str:
        if not is_name(self.apex) or not all(is_name(owner) for owner, _ in self.nodes):
            return "an owner is malformed"
        rows = tuple((owner, rrset) for owner, rrsets in self.nodes for rrset in rrsets)
        return find_bad_row(rows, rows)

    def execute(self, draft: Draft) -> None:
        zone = draft.zone_at(self.apex)
        if not zone.is_there:
            draft.refuse(Reason.NO_ZONE.line(name_text(self.apex)))
            return
        for owner, rrsets in self.nodes:
            if not is_subdomain(owner, self.apex):
                draft.refuse(Reason.NOT_IN_ZONE.line(name_text(owner), name_text(self.apex)))
                return
            node = draft.edit(zone, owner)
            node.clear()
            node.update((rrset.rrtype, rrset) for rrset in rrsets)

    def count_items(self) -> int:
        return 1 + SIGNED_ITEMS * len(self.nodes)

    def preparation_octets(
        self, snapshot: StoreSnapshot, *, is_evaluated: bool, is_forced: bool
    ) -> int:
        header = snapshot.zone(self.apex)
        if header is not None and header.overlays:
            return SLOW  # All overlay rows may have to be signed again.
        return ITEM_OCTETS * (self.count_items() if is_evaluated else 1)

    def needs(self, authorization: AuthorizationContext) -> Iterator[Need]:
        yield from authorization.zone_needs(self.apex)
