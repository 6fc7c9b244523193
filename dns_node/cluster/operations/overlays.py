"""Operations on a zone's overlays, which hold its per-view records and its pools."""

import re
from collections.abc import Iterable, Iterator
from typing import Final, Self

from msgspec.structs import replace

from dns_node.cluster.operations.draft import Draft, DraftZone
from dns_node.cluster.operations.foreign_zones import may_replace_zone
from dns_node.cluster.operations.needs import AuthorizationContext, Need, ZoneFound, plain
from dns_node.cluster.operations.operation import ITEM_OCTETS, RECORDS_MIN, SLOW, LogOperation
from dns_node.cluster.operations.records import Add, Remove, Replace, edit_node, zone_of
from dns_node.cluster.operations.settings import pending_nesting
from dns_node.cluster.operations.well_formed import find_bad_row, is_name, is_record
from dns_node.cluster.operations.wording import rrset_name
from dns_node.cluster.operations.zones import SIGNED_ITEMS
from dns_node.config.views_section import NESTING_SINCE, VIEW_NAME
from dns_node.diagnostics.stored_messages import Note, Reason
from dns_node.dns.zone.differences import HIDDEN, differ, hidden_types, merge, with_hidden
from dns_node.dns.zone.nsec_chain import OF_SIGNER, without_signing
from dns_node.dns.zone.pool_choices import POOL, POOLS, has_check, parse_members
from dns_node.dns.zone.snapshot import AUTO
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import is_subdomain, name_text
from dns_node.wire.rdata import is_meta_type, type_text
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import AAAA, ALIAS, ANY, NS, SOA, A

OVERLAYS_SINCE: Final = 3
"""The first schema in which zones can have overlays."""

_NOT_IN_VIEWS: Final = OF_SIGNER | {SOA, ALIAS}
_BAD_VIEW: Final = "the name of the view is malformed"


class _OverlayOperation(LogOperation, frozen=True):
    """Base class of the operations that edit a zone's per-view records or its pools."""

    since = OVERLAYS_SINCE
    is_for_voters = False
    is_repeatable = True

    def remainder_after_signing(self) -> Self:
        return self


class InView(_OverlayOperation, frozen=True, tag="in view"):
    """Apply *edit* to the view *view_name*.

    By default the edit changes the view's own RRsets, each of which overrides the base zone's RRset
    and inherits its TTL unless one is given.  Removing a whole type or name also unhides it.  With
    *is_as_seen*, the edit applies to the merged records that the view's clients see, and the view's
    differences are computed from the result.
    """

    view_name: str
    edit: Add | Remove | Replace
    is_as_seen: bool = False

    is_small = True

    @property
    def rrtype(self) -> int:
        """The record type of the edit."""
        return self.edit.rrtype

    def validation_error(self) -> str:
        return self.edit.validation_error() if _is_view(self.view_name) else _BAD_VIEW

    def execute(self, draft: Draft) -> None:
        edit = self.edit
        zone = _zone_for(draft, edit)
        if zone is None:
            return
        base = without_signing(draft.node(zone, edit.owner))
        for outer in pending_nesting(draft).get(self.view_name, ()):
            base = merge(base, draft.edit_overlay(zone, outer, edit.owner))
        own = draft.edit_overlay(zone, self.view_name, edit.owner)
        is_apex = edit.owner == zone.apex
        if self.is_as_seen:
            wanted = merge(base, own)
            edit_node(wanted, edit, kept={SOA, NS} if is_apex else ())
            if is_apex and NS in base and NS not in wanted:
                draft.refuse(_needs_servers(zone))
            fresh = differ(base, wanted, own)
        else:
            fresh = dict(own)
            if not isinstance(edit, Remove) and edit.rrtype in base:
                edit = replace(edit, default_ttl_s=base[edit.rrtype].ttl_s)
            edit_node(fresh, edit)
            if not isinstance(edit, Remove) or edit.rdatas is None:
                fresh = with_hidden(fresh, hidden_types(fresh) - {edit.rrtype})
            self._tell(draft, base, own, fresh)
        own.clear()
        own.update(fresh)

    def _tell(self, draft: Draft, base: Node, before: Node, after: Node) -> None:
        """Tell the user if this edit of a view changed nothing, or left records of the base zone
        visible in the view."""
        owner, rrtype, view = self.edit.owner, self.edit.rrtype, self.view_name
        what = name_text(owner) if rrtype == ANY else rrset_name(owner, rrtype)
        is_in_base = bool(base) if rrtype == ANY else rrtype in base
        if before == after and self.edit.rdatas and not isinstance(self.edit, Remove):
            draft.note(Note.EXISTS.line(f"{what} in the view {view}"))
        elif before == after and is_in_base:
            draft.note(Note.ONLY_IN_BASE.line(what, view))
        elif before == after:
            draft.note(Note.NOT_THERE.line(f"{what} among the own records of the view {view}"))
        elif is_in_base and rrtype not in after and ANY not in hidden_types(after):
            draft.note(Note.VIEW_HAS_BASE.line(view, what))
        elif rrtype in (A, AAAA) and rrtype not in before:
            other = A if rrtype == AAAA else AAAA
            if other in merge(base, after) and other not in after:
                draft.note(Note.VIEW_KEEPS_BASE.line(view, name_text(owner), type_text(other)))

    def count_removed(self) -> int:
        return self.edit.count_removed()

    def needs(self, authorization: AuthorizationContext) -> Iterator[Need]:
        return self.edit.needs(authorization)

    def find_read(self) -> tuple[WireName, bool]:
        return self.edit.find_read()

    def find_edited_zone(self, snapshot: StoreSnapshot, dropped: set[WireName]) -> ZoneFound:
        return self.edit.find_edited_zone(snapshot, dropped)

    def find_added_names(self) -> Iterable[WireName]:
        return self.edit.find_added_names()

    def preparation_octets(
        self, snapshot: StoreSnapshot, *, is_evaluated: bool, is_forced: bool
    ) -> int:
        return 2 * self.edit.preparation_octets(
            snapshot, is_evaluated=is_evaluated, is_forced=False
        )


class Hide(_OverlayOperation, frozen=True, tag="hide"):
    """Hide the records of *rrtype* (255: all types) at *owner* in the view *view_name*.  The view's
    own records are removed, and current and future records of the base zone are hidden.  *zone* is
    as in `Remove`."""

    view_name: str
    owner: WireName
    rrtype: int
    zone: WireName | None = None

    is_small = True

    @property
    def _removal(self) -> Remove:
        return Remove(self.owner, self.rrtype, zone=self.zone)

    def validation_error(self) -> str:
        return self._removal.validation_error() if _is_view(self.view_name) else _BAD_VIEW

    def execute(self, draft: Draft) -> None:
        zone = _zone_for(draft, self._removal)
        if zone is None:
            return
        if (self.owner, self.rrtype) == (zone.apex, NS):
            draft.refuse(_needs_servers(zone))
            return
        own = draft.edit_overlay(zone, self.view_name, self.owner)
        there = {*(draft.node(zone, self.owner) or ()), *own}
        for outer in pending_nesting(draft).get(self.view_name, ()):
            there.update(draft.edit_overlay(zone, outer, self.owner))
        if not there or self.rrtype not in (ANY, *there):
            what = rrset_name(self.owner, self.rrtype) if there else name_text(self.owner)
            draft.note(Note.NOT_THERE.line(f"{what}; it will be hidden if the zone gets it"))
        hidden = hidden_types(own) | {self.rrtype}
        edit_node(own, self._removal)
        own.update(with_hidden(own, hidden))

    def count_removed(self) -> int:
        return self._removal.count_removed()

    def needs(self, authorization: AuthorizationContext) -> Iterator[Need]:
        return self._removal.needs(authorization)

    def find_read(self) -> tuple[WireName, bool]:
        return self.owner, False

    def find_edited_zone(self, snapshot: StoreSnapshot, dropped: set[WireName]) -> ZoneFound:
        return self._removal.find_edited_zone(snapshot, dropped)

    def preparation_octets(
        self, snapshot: StoreSnapshot, *, is_evaluated: bool, is_forced: bool
    ) -> int:
        return 2 * self._removal.preparation_octets(
            snapshot, is_evaluated=is_evaluated, is_forced=False
        )


class PutInOverlay(_OverlayOperation, frozen=True, tag="layer"):
    """Write *rrsets* verbatim into *overlay*: the records of one view, or the pools, of the zone at
    *apex*. Each item is (owner, type, RRset or None to delete)."""

    apex: WireName
    overlay: str
    rrsets: tuple[tuple[WireName, int, RRset | None], ...]

    def validation_error(self) -> str:
        if self.overlay != POOLS and not _is_view(self.overlay):
            return _BAD_VIEW
        for owner, rrtype, rrset in self.rrsets:
            if not is_name(owner) or not is_record(rrtype, 0, ()):
                return "an owner or a type is malformed"
            if rrset is not None and (rrset.rrtype != rrtype or not self._is_right(rrset)):
                return f"{rrset_name(owner, rrtype)} can't be in this layer"
        rows = [(owner, rrset) for owner, _, rrset in self.rrsets if rrset is not None]
        return find_bad_row(rows, rows) if is_name(self.apex) else "the zone is malformed"

    def _is_right(self, rrset: RRset) -> bool:
        if rrset.signatures or list(rrset.rdatas) != sorted(set(rrset.rdatas)):
            return False
        if self.overlay == POOLS:
            return rrset.rrtype == POOL and len(rrset.rdatas) == 1 and _is_pool(rrset.rdatas[0])
        if rrset.rrtype == HIDDEN:
            return all(len(rdata) == 2 for rdata in rrset.rdatas)
        return not is_meta_type(rrset.rrtype) and rrset.rrtype not in _NOT_IN_VIEWS

    def execute(self, draft: Draft) -> None:
        zone = _named(draft, self.apex, (owner for owner, _, _ in self.rrsets))
        if zone is None or not may_replace_zone(draft, zone):
            return
        zone.flags &= ~AUTO
        for owner, rrtype, rrset in self.rrsets:
            node = draft.edit_overlay(zone, self.overlay, owner)
            if rrset is None:
                node.pop(rrtype, None)
            else:
                node[rrtype] = rrset

    def may_come_from(self, node: str) -> bool:
        # A compromised edge must not be able to aim the voters' health checks at their internal
        # networks.
        pools = (rrset for _, rrtype, rrset in self.rrsets if rrset and rrtype == POOL)
        return not any(has_check(rdata) for rrset in pools for rdata in rrset.rdatas)

    def count_items(self) -> int:
        return 1 + len(self.rrsets)

    def count_removed(self) -> int:
        return 0 if self.overlay == POOLS else RECORDS_MIN

    def needs(self, authorization: AuthorizationContext) -> Iterator[Need]:
        for owner, rrtype, rrset in self.rrsets:
            if rrtype == POOL:
                yield from (Need("update", plain(self.apex), plain(owner), t) for t in (A, AAAA))
                yield from authorization.check_needs(self.apex, owner, rrset)
            else:
                touched = ANY if rrtype == HIDDEN else rrtype
                yield from Remove(owner, touched, zone=self.apex).needs(authorization)

    def find_edited_zone(self, snapshot: StoreSnapshot, dropped: set[WireName]) -> ZoneFound:
        header = snapshot.zone(self.apex)
        return None if header is None else (self.apex, header)

    def find_added_names(self) -> Iterable[WireName]:
        return (owner for owner, _, rrset in self.rrsets if rrset is not None)

    def preparation_octets(
        self, snapshot: StoreSnapshot, *, is_evaluated: bool, is_forced: bool
    ) -> int:
        return SLOW


class DeriveViews(_OverlayOperation, frozen=True, tag="views"):
    """Derive all published rows of the zone at *apex* again, because views inherit from other
    views than before."""

    apex: WireName

    since = NESTING_SINCE
    is_for_voters = True

    def validation_error(self) -> str:
        return "" if is_name(self.apex) else "the zone is malformed"

    def execute(self, draft: Draft) -> None:
        zone = draft.zone_at(self.apex)
        zone.has_new_nesting = zone.is_there and bool(zone.overlays)

    def needs(self, authorization: AuthorizationContext) -> Iterator[Need]:
        yield Need("settings")

    def find_edited_zone(self, snapshot: StoreSnapshot, dropped: set[WireName]) -> ZoneFound:
        header = snapshot.zone(self.apex)
        return None if header is None else (self.apex, header)

    def preparation_octets(
        self, snapshot: StoreSnapshot, *, is_evaluated: bool, is_forced: bool
    ) -> int:
        return SLOW


class PutPublished(LogOperation, frozen=True, tag="published"):
    """Replace published rows, from which queries are answered, in the overlays of the signed zone
    at *apex*. Each row is (overlay, owner, RRsets); a row without RRsets is deleted.

    Every change to a signed zone with overlays needs this operation, because signatures can't be
    computed while the log is applied. In a change request, empty *rows* mean that all rows should
    be recomputed.
    """

    apex: WireName
    rows: tuple[tuple[str, WireName, tuple[RRset, ...]], ...] = ()

    since = OVERLAYS_SINCE

    def validation_error(self) -> str:
        if not is_name(self.apex) or not all(is_name(owner) for _, owner, _ in self.rows):
            return "an owner is malformed"
        if not all(overlay == POOLS or _is_view(overlay) for overlay, _, _ in self.rows):
            return _BAD_VIEW
        rows = tuple((owner, rrset) for _, owner, rrsets in self.rows for rrset in rrsets)
        return find_bad_row(rows, rows)

    def execute(self, draft: Draft) -> None:
        zone = _named(draft, self.apex, (owner for _, owner, _ in self.rows))
        if zone is None:
            return
        zone.signed_rows = {}
        for overlay, owner, rrsets in self.rows:
            zone.signed_rows.setdefault(overlay, {})[owner] = {each.rrtype: each for each in rrsets}

    def count_items(self) -> int:
        return 1 + SIGNED_ITEMS * len(self.rows)

    def needs(self, authorization: AuthorizationContext) -> Iterator[Need]:
        yield from authorization.zone_needs(self.apex)

    def preparation_octets(
        self, snapshot: StoreSnapshot, *, is_evaluated: bool, is_forced: bool
    ) -> int:
        return ITEM_OCTETS if self.rows else SLOW


def uses_default_ttl(operation: LogOperation) -> bool:
    """Return whether *operation* adds records without a TTL, and so depends on a setting."""
    edit = operation.edit if isinstance(operation, InView) else operation
    return isinstance(edit, Add | Replace) and edit.ttl_s is None


def with_default_ttl[Operation: LogOperation](operation: Operation, ttl_s: int) -> Operation:
    """Return *operation* with *ttl_s* as its default TTL, if it uses one."""
    if not uses_default_ttl(operation):
        return operation
    if isinstance(operation, InView):
        return replace(operation, edit=replace(operation.edit, default_ttl_s=ttl_s))
    return replace(operation, default_ttl_s=ttl_s)


def find_filled_views(operations: Iterable[LogOperation]) -> Iterator[str]:
    """Yield the names of the views in which *operations* may add or hide records."""
    for each in operations:
        if (
            isinstance(each, Hide)
            or isinstance(each, InView)
            and (each.is_as_seen or not isinstance(each.edit, Remove))
        ):
            yield each.view_name


def _is_view(name: str) -> bool:
    return re.fullmatch(VIEW_NAME, name) is not None


def _is_pool(rdata: bytes) -> bool:
    try:
        parse_members(rdata)
    except ValueError:
        return False
    return True


def _needs_servers(zone: DraftZone) -> str:
    return Reason.NO_NS_IN_VIEW.line(name_text(zone.apex))


def _named(draft: Draft, apex: WireName, owners: Iterable[WireName]) -> DraftZone | None:
    """Return the zone at *apex*.  Reject the command unless the zone exists and encloses all
    *owners*."""
    zone = draft.zone_at(apex)
    outside = next((owner for owner in owners if not is_subdomain(owner, apex)), None)
    if not zone.is_there:
        draft.refuse(Reason.NO_ZONE.line(name_text(apex)))
    elif outside is not None:
        draft.refuse(Reason.NOT_IN_ZONE.line(name_text(outside), name_text(apex)))
    else:
        return zone
    return None


def _zone_for(draft: Draft, edit: Add | Remove | Replace) -> DraftZone | None:
    """Return the zone to which *edit*, a change to a view, applies. Refuse the command and return
    None if there is no such zone, if it is a secondary zone, or if a view can't have records of
    that type."""
    owner, rrtype = edit.owner, edit.rrtype
    is_whole = isinstance(edit, Remove) and rrtype == ANY
    if rrtype in _NOT_IN_VIEWS or (is_meta_type(rrtype) and not is_whole):
        draft.refuse(f"{name_text(owner)}: a view can't have {type_text(rrtype)} of its own.")
        return None
    zone = zone_of(draft, edit)
    if zone is None and edit.zone is None:
        draft.refuse(Reason.NO_ZONE_FOR_VIEW.line(name_text(owner)))
    if zone is None or not may_replace_zone(draft, zone):
        return None
    zone.flags &= ~AUTO
    return zone
