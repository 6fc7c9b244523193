"""Add, remove and replace records."""

from bisect import bisect_left
from collections.abc import Collection, Iterable, Iterator
from contextlib import suppress
from typing import TYPE_CHECKING, ClassVar, Final, Self

from msgspec.structs import replace

from dns_node.cluster.operations.draft import Draft, DraftZone
from dns_node.cluster.operations.foreign_zones import may_change
from dns_node.cluster.operations.metered_snapshot import TooMuchWorkError
from dns_node.cluster.operations.needs import (
    AuthorizationContext,
    Need,
    ZoneFound,
    find_holder,
    plain,
    secret_name,
)
from dns_node.cluster.operations.operation import ITEM_OCTETS, RECORDS_MIN, SLOW, LogOperation
from dns_node.cluster.operations.well_formed import (
    TTL_S_MAX,
    describe_bad_data,
    has_bad_data,
    is_name,
    is_record,
)
from dns_node.cluster.operations.wording import LINES_MAX, record_text, rrset_name
from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.stored_messages import Note, Reason
from dns_node.dns.zone import apex as zone_apex
from dns_node.dns.zone.check import RRSET_RECORDS_MAX
from dns_node.dns.zone.nsec_chain import OF_SIGNER
from dns_node.dns.zone.signed import is_signed
from dns_node.dns.zone.snapshot import AUTO, ZoneHeader
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import ROOT, is_subdomain, labels, name_text, parent
from dns_node.wire.rdata import is_meta_type, type_text
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import ANY, DS, NS, NSEC3PARAM, SOA, ZONEMD
from dns_node.wire.soa import SOA_OCTETS_MIN, is_later, soa_serial, with_serial
from dns_node.wire.spelling import part_of, spell_like, spelled_rrset

SIGNING_OCTETS: Final = 4 * ITEM_OCTETS
"""Estimated cost of signing the RRsets affected by a change to one name."""
QUICK_NAMES_MAX: Final = 500
"""Maximum number of names in a zone that can be scanned without blocking other work for too
long."""
ZONE_SINCE: Final = 2
"""The schema from which an operation on records can name its zone."""


class _RecordOperation(LogOperation, frozen=True):
    """An operation on the records of one type at *owner*, in the closest enclosing zone.

    With *zone*, it changes exactly that zone, even at or below the apex of a child zone.  Naming an
    automatically created zone makes it permanent: it is no longer deleted with its last record.
    """

    owner: WireName
    rrtype: int
    if TYPE_CHECKING:  # Each subclass declares the field last, to keep its encoding.

        @property
        def zone(self) -> WireName | None: ...

    is_for_voters = False
    is_small = is_repeatable = True
    may_add: ClassVar[bool] = True
    """Whether the operation can add records, and so may have to create a zone."""

    def in_zone(self, zone: WireName | None) -> Self:
        """Return a copy of this operation that names the zone with the apex *zone*, or no zone if
        that is None."""
        return replace(self, zone=zone)

    def needed_schema(self) -> int:
        return self.since if self.zone is None else ZONE_SINCE

    def find_read(self) -> tuple[WireName, bool]:
        return self.owner, False

    def find_edited_zone(self, snapshot: StoreSnapshot, dropped: set[WireName]) -> ZoneFound:
        if self.zone is None:
            return find_holder(snapshot.enclosing_zone, self.owner, self.rrtype, dropped)
        header = None if self.zone in dropped else snapshot.zone(self.zone)
        return None if header is None else (self.zone, header)

    def preparation_octets(
        self, snapshot: StoreSnapshot, *, is_evaluated: bool, is_forced: bool
    ) -> int:
        found = self.find_edited_zone(snapshot, set())
        if found is None:
            # Only new zones need the public suffix list.
            return SLOW if self.may_add and not zone_apex.is_ready() else ITEM_OCTETS
        apex, header = found
        signing = 0
        if snapshot.secret(secret_name(apex)) is not None:
            signing = _signing_octets(snapshot, apex, header, self.owner, self.rrtype)
        if not is_evaluated and not signing:
            return ITEM_OCTETS  # It is evaluated only during apply.
        octets = signing + ITEM_OCTETS + snapshot.node_row_octets(header.zone_id, self.owner)
        return octets + header.records * ITEM_OCTETS if is_forced else octets

    def find_apex(self, authorization: AuthorizationContext) -> WireName | None:
        """Return the apex of the zone that the operation changes."""
        return self.zone or authorization.find_zone(self.owner, self.rrtype)

    def needs(self, authorization: AuthorizationContext) -> Iterator[Need]:
        apex = self.find_apex(authorization)
        if apex is None:
            apex = self.owner  # If no zone can be made for it, the change is refused.
            if not authorization.is_name_only:
                with suppress(InputError):
                    apex = zone_apex.candidate_apex(self.owner)
            if self.may_add:
                yield Need("create", plain(apex))
        yield from authorization.signature_needs(apex)
        zone, name = plain(apex), plain(self.owner)
        rrtype = None if self.rrtype == ANY else self.rrtype
        if self.owner == apex and rrtype in (None, SOA, NS):
            yield Need("apex", zone, name, rrtype)
        if self.owner != apex or rrtype not in (SOA, NS):
            yield Need("update", zone, name, rrtype)


def _signing_octets(
    snapshot: StoreSnapshot, apex: WireName, header: ZoneHeader, owner: WireName, rrtype: int
) -> int:
    """Estimate the cost of signing a change at *owner*.

    With NSEC3, the cost grows with the number of labels.  In a large zone it is `SLOW` if
    delegations are involved or the zone has a ZONEMD digest, because both can require a scan.
    """
    node = snapshot.node(header.zone_id, apex)
    if node is None or not is_signed(node):
        return 0
    is_large = header.names > QUICK_NAMES_MAX
    is_large = is_large or sum(each.edited.names for each in header.overlays) > QUICK_NAMES_MAX
    if is_large and (rrtype == NS or header.cuts or ZONEMD in node):
        return SLOW
    above = len(labels(owner)) - len(labels(apex)) - 1
    return (
        SIGNING_OCTETS * (max(1, above) if NSEC3PARAM in node else 1) * (1 + len(header.overlays))
    )


class Add(_RecordOperation, frozen=True, tag="add"):
    """Add *rdatas* to the RRset of *rrtype* at *owner*.

    *ttl_s* sets the TTL of the whole RRset; with None it keeps its TTL, or gets *default_ttl_s* if
    it is new.  Adding an existing record only produces a note, unless its letter case differs.  The
    *spelled_* fields preserve letter case, as in `RRset`.
    """

    ttl_s: int | None
    rdatas: tuple[bytes, ...]
    default_ttl_s: int = 3600
    spelled_owner: bytes = b""
    spelled_rdatas: tuple[bytes, ...] = ()
    zone: WireName | None = None

    @classmethod
    def of(
        cls, owner: bytes, rrtype: int, ttl_s: int | None, rdatas: Iterable[bytes],
        default_ttl_s: int = 3600,
    ) -> Self:  # fmt: skip
        """Build the operation from an *owner* and *rdatas* in their original letter case."""
        new = spelled_rrset(owner, rrtype, 0, rdatas)
        spelling = new.spelled_owner, new.spelled_rdatas
        return cls(owner.lower(), rrtype, ttl_s, new.rdatas, default_ttl_s, *spelling)

    def validation_error(self) -> str:
        return _find_bad_value(self)

    def find_added_names(self) -> Iterable[WireName]:
        return (self.owner,)

    def execute(self, draft: Draft) -> None:
        owner, rrtype = self.owner, self.rrtype
        if rrtype == SOA:
            # A zone has one SOA, so adding another one replaces it (RFC 2136 section 3.4.2.2).
            written = self.spelled_owner or owner, rrtype, self.ttl_s, _records(self).written_rdatas
            Replace.of(*written, self.default_ttl_s).in_zone(self.zone).execute(draft)
            return
        zone = _zone_to_write(draft, self)
        if zone is None:
            return
        node = draft.edit(zone, owner)
        old = node.get(rrtype)
        fresh = add_to(node, _records(self), self.ttl_s)
        is_default = rrtype == NS and owner == zone.apex and zone.created_from is not None
        if old is None or (is_default and draft.meta.schema > 3 and old.ttl_s == fresh.ttl_s):
            return
        if old.ttl_s != fresh.ttl_s:
            name, kind = name_text(owner), type_text(rrtype)
            draft.note(Note.TTL_CHANGED.line(name, kind, fresh.ttl_s, old.ttl_s))
        elif old is fresh or old.rdatas != fresh.rdatas:
            known = (rdata for rdata in self.rdatas if holds(old.rdatas, rdata))
            _note_records(draft, Note.EXISTS, owner, rrtype, known)


class Remove(_RecordOperation, frozen=True, tag="remove"):
    """Remove *rdatas* (None: all) from the RRset; *rrtype* 255 stands for every type."""

    rdatas: tuple[bytes, ...] | None = None
    zone: WireName | None = None

    may_add = False

    def validation_error(self) -> str:
        is_right = _has_names(self) and is_record(self.rrtype, 0, ())
        return "" if is_right else "owner or type is malformed"

    def count_removed(self) -> int:
        return RECORDS_MIN if self.rdatas is None else len(self.rdatas)

    def execute(self, draft: Draft) -> None:
        owner, rrtype = self.owner, self.rrtype
        zone = zone_of(draft, self)
        here = draft.node(zone, owner) if zone is not None else None
        if zone is None or not here:
            draft.note(Note.NOT_THERE.line(name_text(owner)))
            return
        if rrtype != ANY and rrtype not in here:
            draft.note(Note.NOT_THERE.line(rrset_name(owner, rrtype)))
            return
        if not may_change(draft, zone):
            return
        if rrtype == ANY:
            # The zone's own SOA and NS stay (RFC 2136 section 3.4.2.3).
            kept = {SOA, NS} if owner == zone.apex else set()
            for each in [each for each in here if each not in kept]:
                remove_from(draft.edit(zone, owner), each, None)
            return
        rrset = here[rrtype]
        gone = rrset.rdatas if self.rdatas is None else self.rdatas
        if rrtype == SOA and owner == zone.apex and set(gone) & set(rrset.rdatas):
            draft.refuse(Reason.SOA_REMOVAL.line(name_text(owner)))
            return
        absent = (rdata for rdata in gone if not holds(rrset.rdatas, rdata))
        _note_records(draft, Note.NOT_THERE, owner, rrtype, absent)
        remove_from(draft.edit(zone, owner), rrtype, gone)


class Replace(_RecordOperation, frozen=True, tag="replace"):
    """Replace the RRset of *rrtype* at *owner* with *rdatas*; if *rdatas* is empty, remove it.

    With *ttl_s* None the RRset keeps its TTL, or gets *default_ttl_s* if it is new.  With *apex*,
    the change applies to exactly that zone, even at or below a zone cut.  UNDO uses this to restore
    former data, which may include a CNAME next to other data from a legacy file.  The *spelled_*
    fields preserve letter case, as in `RRset`.
    """

    ttl_s: int | None
    rdatas: tuple[bytes, ...]
    default_ttl_s: int = 3600
    apex: WireName | None = None
    spelled_owner: bytes = b""
    spelled_rdatas: tuple[bytes, ...] = ()
    zone: WireName | None = None

    @classmethod
    def of(
        cls, owner: bytes, rrtype: int, ttl_s: int | None, rdatas: Iterable[bytes],
        default_ttl_s: int = 3600, apex: WireName | None = None,
    ) -> Self:  # fmt: skip
        """Build the operation from an *owner* and *rdatas* in their original letter case."""
        new = spelled_rrset(owner, rrtype, 0, rdatas)
        spelling = new.spelled_owner, new.spelled_rdatas
        return cls(owner.lower(), rrtype, ttl_s, new.rdatas, default_ttl_s, apex, *spelling)

    def validation_error(self) -> str:
        if self.apex is not None and not is_name(self.apex):
            return _BAD_NAME
        return _find_bad_value(self)

    @property
    def may_clash(self) -> bool:
        return self.apex is not None

    @property
    def is_signer_generated(self) -> bool:
        return self.apex is not None and self.rrtype in OF_SIGNER

    def find_apex(self, authorization: AuthorizationContext) -> WireName | None:
        return self.apex or super().find_apex(authorization)

    def find_edited_zone(self, snapshot: StoreSnapshot, dropped: set[WireName]) -> ZoneFound:
        if self.apex is None:
            return super().find_edited_zone(snapshot, dropped)
        header = snapshot.zone(self.apex)
        return None if header is None else (self.apex, header)

    def find_added_names(self) -> Iterable[WireName]:
        return (self.owner,) if self.rdatas else ()

    def count_removed(self) -> int:
        return RECORDS_MIN

    def execute(self, draft: Draft) -> None:
        if self.apex is not None:
            zone = _named_zone(draft, self.owner, self.apex)
            zone = zone if zone and may_change(draft, zone) else None
        elif not self.rdatas:
            Remove(self.owner, self.rrtype, zone=self.zone).execute(draft)
            return
        else:
            zone = _zone_to_write(draft, self)
        if zone is None:
            return
        if not self.rdatas:
            remove_from(draft.edit(zone, self.owner), self.rrtype, None)
            return
        old = (draft.node(zone, self.owner) or {}).get(self.rrtype)
        default_ttl_s = self.default_ttl_s if old is None else old.ttl_s
        ttl_s = default_ttl_s if self.ttl_s is None else self.ttl_s
        fresh = spell_like(
            RRset(self.rrtype, ttl_s, tuple(sorted(set(self.rdatas)))), _records(self)
        )
        if self.rrtype == SOA:
            put_soa(draft, zone, self.owner, fresh)
            if self.apex is None and old is not None and not draft.problems:
                _note_serial(draft, soa_serial(fresh.rdatas[0]), soa_serial(old.rdatas[0]))
            return
        if old is not None and old.with_signatures(()) == fresh:
            _note_records(draft, Note.EXISTS, self.owner, self.rrtype, fresh.rdatas)
            return
        draft.edit(zone, self.owner)[self.rrtype] = fresh


def find_additions(operations: Iterable[LogOperation]) -> Iterator[Add | Replace]:
    """Yield the *operations* that add records, and therefore need a zone to exist."""
    return (each for each in operations if isinstance(each, Add | Replace) and each.rdatas)


_BAD_NAME: Final = "the owner or the zone is not a canonical wire name"


def _has_names(change: _RecordOperation) -> bool:
    return is_name(change.owner) and (change.zone is None or is_name(change.zone))


def _find_bad_value(change: Add | Replace) -> str:
    if not _has_names(change):
        return _BAD_NAME
    ttl_s = change.default_ttl_s if change.ttl_s is None else change.ttl_s
    if not is_record(change.rrtype, ttl_s, change.rdatas):
        return "type, TTL or record data is out of range"
    if not 0 <= change.default_ttl_s <= TTL_S_MAX:
        return "the TTL is out of range"
    if has_bad_data(change.owner, _records(change)):
        return describe_bad_data(change.owner, change.rrtype)
    return ""


def _records(change: Add | Replace) -> RRset:
    """Return the records of *change* as an RRset, in the order given, with ``change.default_ttl_s``
    as its TTL."""
    spelling = change.spelled_owner, change.spelled_rdatas
    return RRset(change.rrtype, change.default_ttl_s, change.rdatas, (), *spelling)


def _note_records(
    draft: Draft, note: Note, owner: WireName, rrtype: int, rdatas: Iterable[bytes]
) -> None:
    for rdata in rdatas:
        if len(draft.notes) > LINES_MAX:
            return  # Formatting a record costs more than changing it.
        draft.note(note.line(record_text(owner, rrtype, rdata)))


def add_to(node: dict[int, RRset], added: RRset, ttl_s: int | None) -> RRset:
    """Merge the records of *added*, with their letter case, into *node*, and return the resulting
    RRset.

    Without *ttl_s*, an existing RRset keeps its TTL and a new one gets the TTL of *added*.
    Signatures are kept only if the RRset did not change.
    """
    rrtype, rdatas = added.rrtype, added.rdatas
    old = node.get(rrtype)
    if old is None:
        ttl_s = added.ttl_s if ttl_s is None else ttl_s
        rdatas = rdatas if len(rdatas) == 1 else tuple(sorted(set(rdatas)))
        fresh = node[rrtype] = spell_like(RRset(rrtype, ttl_s, rdatas), added)
        return fresh
    ttl_s = old.ttl_s if ttl_s is None else ttl_s
    merged = _merged(old.rdatas, rdatas)
    if len(merged) > RRSET_RECORDS_MAX:
        # Fail early: each further addition would take longer than the last.
        raise TooMuchWorkError(Reason.TOO_MANY_RECORDS.line(RRSET_RECORDS_MAX, type_text(rrtype)))
    is_same = ttl_s == old.ttl_s and merged == old.rdatas
    fresh = node[rrtype] = spell_like(old if is_same else RRset(rrtype, ttl_s, merged), old, added)
    return fresh


def edit_node(
    node: dict[int, RRset], edit: Add | Remove | Replace, kept: Collection[int] = ()
) -> None:
    """Apply *edit* directly to *node*, without zone checks.  Removing all types spares the types in
    *kept*."""
    if isinstance(edit, Remove):
        types = [each for each in node if each not in kept] if edit.rrtype == ANY else [edit.rrtype]
        for rrtype in types:
            remove_from(node, rrtype, None if edit.rrtype == ANY else edit.rdatas)
        return
    ttl_s = edit.ttl_s
    if isinstance(edit, Replace) and (old := node.pop(edit.rrtype, None)) and ttl_s is None:
        ttl_s = old.ttl_s
    if edit.rdatas:
        add_to(node, _records(edit), ttl_s)


def holds(rdatas: tuple[bytes, ...], rdata: bytes) -> bool:
    """Return whether *rdata* is in the sorted sequence *rdatas*."""
    at = bisect_left(rdatas, rdata)
    return at < len(rdatas) and rdatas[at] == rdata


def _merged(old: tuple[bytes, ...], rdatas: tuple[bytes, ...]) -> tuple[bytes, ...]:
    if len(rdatas) != 1:
        return tuple(sorted({*old, *rdatas}))
    # Thousands of records may be added one by one; sorting after each would take seconds.
    at = bisect_left(old, rdatas[0])
    return old if holds(old, rdatas[0]) else (*old[:at], *rdatas, *old[at:])


def remove_from(node: dict[int, RRset], rrtype: int, rdatas: tuple[bytes, ...] | None) -> None:
    """Remove *rdatas* (None: all) from the RRset of *rrtype*, which need not exist."""
    old = node.get(rrtype)
    if old is None:
        return
    kept = () if rdatas is None else _without(old.rdatas, rdatas)
    if not kept:
        del node[rrtype]
    elif kept != old.rdatas:
        node[rrtype] = part_of(old, kept)


def _without(old: tuple[bytes, ...], rdatas: tuple[bytes, ...]) -> tuple[bytes, ...]:
    if len(rdatas) != 1:
        gone = frozenset(rdatas)
        return tuple(rdata for rdata in old if rdata not in gone)
    # As in `_merged`.
    at = bisect_left(old, rdatas[0])
    return (*old[:at], *old[at + 1 :]) if holds(old, rdatas[0]) else old


def _note_serial(draft: Draft, wish: int, published: int) -> None:
    if wish != published and not is_later(wish, published):
        draft.note(Note.SERIAL_IGNORED.line(wish, published))


def put_soa(draft: Draft, zone: DraftZone, owner: WireName, rrset: RRset) -> None:
    """Set the SOA of *zone* to *rrset*. The serial in *rrset* is only a lower bound for the zone's
    new serial, unless the zone is signed (see `finalize`)."""
    if len(rrset.rdatas) != 1 or len(rrset.rdatas[0]) < SOA_OCTETS_MIN:
        draft.refuse(f"{name_text(owner)} SOA: a zone has exactly one SOA (RFC 2181 section 6.1).")
        return
    if owner != zone.apex:
        draft.refuse(
            f"{name_text(owner)} SOA: the SOA of {name_text(zone.apex)} belongs at its apex "
            "(RFC 1035 section 5.2)."
        )
        return
    zone.requested_serial = soa_serial(rrset.rdatas[0])
    node = draft.edit(zone, owner)
    old = node.get(SOA)
    # Compare with the current serial filled in: a different serial alone is no change.
    if old is None or rrset.signatures:
        node[SOA] = rrset
    elif with_serial(rrset, soa_serial(old.rdatas[0])) != old:
        node[SOA] = with_serial(rrset, soa_serial(old.rdatas[0]))


def zone_of(draft: Draft, change: _RecordOperation) -> DraftZone | None:
    """Return the zone that *change* applies to, or None.  If *change* names a zone that does not
    exist or does not enclose the owner, the command is rejected."""
    owner, rrtype = change.owner, change.rrtype
    if change.zone is not None:
        if named := _named_zone(draft, owner, change.zone):
            named.flags &= ~AUTO
        return named
    zone = draft.enclosing(owner)
    if zone is None and owner == ROOT and draft.zone_at(ROOT).is_there:
        return draft.zone_at(ROOT)  # It is a copy, which must not be replaced by a new zone.
    if rrtype == DS and zone is not None and zone.apex == owner and owner != ROOT:
        # The DS is on the parent's side of the zone cut (RFC 4034 section 5).
        return draft.enclosing(parent(owner))
    return zone


def _named_zone(draft: Draft, owner: WireName, apex: WireName) -> DraftZone | None:
    zone = draft.zone_at(apex)
    if zone.is_there and is_subdomain(owner, apex):
        return zone
    draft.refuse(Reason.NOT_IN_NAMED_ZONE.line(name_text(owner), name_text(apex)))
    return None


def _zone_to_write(draft: Draft, change: Add | Replace) -> DraftZone | None:
    owner, rrtype, rdatas = change.owner, change.rrtype, change.rdatas
    if is_meta_type(rrtype) or not rdatas:
        what = type_text(rrtype) if rdatas else "nothing"
        draft.refuse(f"{name_text(owner)}: {what} can't be stored in a zone")
        return None
    if rrtype == DS and owner == change.zone:
        why = "a DS record belongs in the parent zone (RFC 4034 section 5)."
        draft.refuse(f"{name_text(owner)} DS: {why}")
        return None
    zone = zone_of(draft, change)
    if zone is not None or change.zone is not None:
        return zone if zone and may_change(draft, zone) else None
    if rrtype == DS and draft.enclosing(owner) is not None:
        draft.refuse(
            f"{name_text(owner)} DS: a DS record belongs in the parent zone (RFC 4034 section 5), "
            "which is not in this cluster."
        )
        return None
    return draft.create_for(owner)
