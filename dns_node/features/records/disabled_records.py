"""Plans changes that disable or enable records.

A disabled record is kept but not served. It is stored in the RRset's "note", a separate entry that
also holds the RRset's comment (see `record_notes`).
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from msgspec.structs import replace

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.comments import PutComments
from dns_node.cluster.operations.conditions import KeyIs, OverlayHas, Precondition, RRsetIs, ZoneIs
from dns_node.cluster.operations.note_keys import record_key
from dns_node.cluster.operations.note_values import RecordNote
from dns_node.cluster.operations.overlays import Hide, InView
from dns_node.cluster.operations.record_notes import disabled_records, read_record_note, write
from dns_node.cluster.operations.records import Remove, Replace
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.zone.contents import DisabledRRset
from dns_node.dns.zone.nsec_chain import OF_SIGNER
from dns_node.dns.zone.owner import is_secondary
from dns_node.dns.zone.snapshot import AUTO, ZoneHeader
from dns_node.service.node import NodeApi
from dns_node.service.reading import find_holder
from dns_node.service.reports.answer import Answer
from dns_node.service.requests.request import Actor, Edits
from dns_node.service.requests.resources import Resource
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import ParseError, is_subdomain, name_text, parse_name
from dns_node.wire.rdata import is_meta_type, parse_type, rdata_text, spell_rdata, type_text
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import SOA
from dns_node.wire.spelling import fold_rdata

_NOTHING: Final = PutComments(())
"""A no-op placeholder that preserves the numbering of edits, which error messages refer to."""


def plan_disabling(
    snapshot: StoreSnapshot,
    operations: Sequence[Operation],
    disabled: Mapping[int, Sequence[bytes]],
) -> Edits:
    """Return *operations* plus those that store the *disabled* records, with preconditions on the
    data read.

    *disabled* maps the index of a `Replace` (possibly inside a view) to the complete list of
    disabled records for its RRset, as case-preserving rdata. Raises InputError.
    """
    plan, planned = _Plan(snapshot), list(operations)
    for index, rdatas in disabled.items():
        try:
            planned[index] = plan.replace(operations[index], rdatas, operations[:index])
        except ParseError as error:
            raise InputError([Problem("", f"{error}.", change=index + 1)]) from None
    comments: list[Operation] = []
    for index, operation in enumerate(planned):
        if isinstance(operation, PutComments) and plan.writes_note_of(operation):
            comments.append(operation)  # It changes the new note, so it has to come after it.
            planned[index] = _NOTHING
    return Edits((*planned, *plan.note_changes(), *comments), tuple(plan.conditions))


async def add_disabled(
    api: NodeApi, actor: Actor, apex: WireName, rrsets: Sequence[DisabledRRset]
) -> Answer:
    """Add *rrsets* to the disabled records of the zone at *apex*, and return the result. Served
    records stay served. Raises ParseError."""

    async def plan() -> Edits:
        return await api.store.plan(actor.name, lambda now: _plan_additions(now, apex, rrsets))

    return await api.store.change_as_planned(actor, [Resource.zone(apex)], plan)


def parse_disabled(apex: WireName, rrset: DisabledRRset) -> tuple[WireName, int, list[bytes]]:
    """Return the owner, type and case-preserving rdatas of *rrset*. Raises ParseError if the zone
    at *apex* can't have them as disabled records."""
    owner, rrtype = parse_name(rrset.name), parse_type(rrset.type)
    if not is_subdomain(owner, apex):
        raise ParseError("the name is outside the zone")
    if record_key(apex, owner, rrtype) is None:
        raise ParseError("the name is too long")
    rdatas = [spell_rdata(rrtype, text) for text in rrset.records]
    _check(Replace(owner, rrtype, None, ()), rdatas)
    return owner, rrtype, rdatas


def _plan_additions(
    snapshot: StoreSnapshot, apex: WireName, rrsets: Sequence[DisabledRRset]
) -> Edits:
    header = snapshot.zone(apex)
    if header is None or is_secondary(header):
        raise ParseError(f"{name_text(apex)} is not a primary zone here")
    operations: list[Operation] = []
    conditions: list[Precondition] = [ZoneIs(apex, header.zone_id)]
    for rrset in rrsets:
        owner, rrtype, rdatas = parse_disabled(apex, rrset)
        served = (snapshot.node(header.zone_id, owner) or {}).get(rrtype)
        note = read_record_note(snapshot, apex, owner, rrtype)
        known = {each.rdata for each in disabled_records(note, rrtype, None)}
        known.update(served.rdatas if served else ())
        texts = zip(rrset.records, rdatas, strict=True)
        new = tuple(text for text, rdata in texts if fold_rdata(rrtype, rdata) not in known)
        if new and (key := record_key(apex, owner, rrtype)):
            ttl_s = note.ttl_s if note.disabled else rrset.ttl_s
            after = replace(note, disabled=note.disabled + new, ttl_s=ttl_s)
            operations += write(snapshot, key, after)
            conditions.append(KeyIs(key, snapshot.value(key)))
    return Edits(tuple(operations) or (_NOTHING,), tuple(conditions))


@dataclass(slots=True)
class _Plan:
    """Collects updates to RRset notes (comments and disabled records), with preconditions."""

    snapshot: StoreSnapshot
    changes: dict[str, list[Operation]] = field(default_factory=dict)
    conditions: dict[Precondition, None] = field(default_factory=dict)

    def replace(
        self, operation: Operation, disabled: Sequence[bytes], earlier: Sequence[Operation]
    ) -> Operation:
        """Plan to store *disabled* in the note of the RRset that *operation* replaces, and return
        the operation to apply to the served records. *earlier* are the preceding operations of the
        same change."""
        view_name, edit = "", operation
        if isinstance(operation, InView):
            view_name, edit = operation.view_name, operation.edit
        assert isinstance(edit, Replace)
        owner, rrtype = edit.owner, edit.rrtype
        _check(edit, disabled)
        found = self._find_zone(owner, rrtype, edit.zone)
        key = found and record_key(found[0], owner, rrtype, view_name)
        if found is None or key is None:
            if disabled:
                why = "the name is too long" if found else "create their zone first"
                raise ParseError(f"no records can be disabled at {name_text(owner)}: {why}")
            return operation if edit.rdatas else _removal(edit, edit.zone, view_name)
        apex, header = found
        if is_secondary(header):
            raise ParseError(
                f"{name_text(apex)} is a secondary zone; change it at its primary server"
            )
        served = self._read_served(apex, header, owner, rrtype, view_name)
        before = read_record_note(self.snapshot, apex, owner, rrtype, view_name)
        self.conditions[KeyIs(key, self.snapshot.value(key))] = None
        ttl_s = edit.ttl_s
        if ttl_s is None and (served or before.disabled):
            ttl_s = served.ttl_s if served else before.ttl_s
        note = _note_after(before, edit, disabled, edit.default_ttl_s if ttl_s is None else ttl_s)
        self.changes[key] = list(write(self.snapshot, key, note))
        # Name the zone explicitly, so that an automatically created zone is not deleted when its
        # last served record is disabled.
        if edit.rdatas:
            edit = replace(edit, ttl_s=ttl_s, zone=apex)
            return InView(view_name, edit) if view_name else edit
        if view_name and disabled:
            return Hide(view_name, owner, rrtype, apex)
        is_needed = served or view_name or header.flags & AUTO or _touches(earlier, owner)
        return _removal(edit, apex, view_name) if is_needed else _NOTHING

    def _find_zone(
        self, owner: WireName, rrtype: int, apex: WireName | None
    ) -> tuple[WireName, ZoneHeader] | None:
        if apex is None:
            return find_holder(self.snapshot, owner, rrtype)
        header = self.snapshot.zone(apex)
        return (apex, header) if header and is_subdomain(owner, apex) else None

    def _read_served(
        self, apex: WireName, header: ZoneHeader, owner: WireName, rrtype: int, view_name: str
    ) -> RRset | None:
        """Return the served RRset of the zone (or the view's own RRset), and add a precondition
        that it does not change."""
        rows = header.overlay(view_name) if view_name else header
        served = ((rows and self.snapshot.node(rows.zone_id, owner)) or {}).get(rrtype)
        self.conditions[ZoneIs(apex, header.zone_id)] = None
        if view_name:
            self.conditions[OverlayHas(apex, view_name, owner, rrtype, served)] = None
        else:
            self.conditions[RRsetIs(apex, owner, rrtype, served)] = None
        return served

    def writes_note_of(self, operation: PutComments) -> bool:
        """Return whether *operation* comments on an RRset whose disabled records are changing."""
        for owner, rrtype, _ in operation.comments:
            found = self._find_zone(owner, rrtype, operation.zone)
            if found and self.changes.get(record_key(found[0], owner, rrtype) or ""):
                return True
        return False

    def note_changes(self) -> Iterator[Operation]:
        """Yield the operations that store the new lists of disabled records."""
        for operations in self.changes.values():
            yield from operations


def _check(edit: Replace, disabled: Sequence[bytes]) -> None:
    """Raise ParseError if a record in *disabled* cannot be disabled or is also served by *edit*."""
    rrtype, kind = edit.rrtype, type_text(edit.rrtype)
    if is_meta_type(rrtype):
        raise ParseError(f"{kind} is not a type that a zone can hold")
    if disabled and (rrtype == SOA or rrtype in OF_SIGNER):
        raise ParseError(f"{kind} records can't be disabled")
    served = frozenset(edit.rdatas)
    for spelled in disabled:
        if fold_rdata(rrtype, spelled) in served:
            text = rdata_text(rrtype, spelled)[:200]
            raise ParseError(f"{text} is both in records and in disabled; leave it in one of them")


def _note_after(
    before: RecordNote, edit: Replace, disabled: Sequence[bytes], ttl_s: int
) -> RecordNote:
    """Return the note *before* with its disabled records replaced by *disabled*. Each record keeps
    the exact text it was submitted with, because clients of the PowerDNS API compare it with what
    they wrote."""
    if not edit.rdatas and not disabled:
        return RecordNote()
    known = {each.spelled: each.text for each in disabled_records(before, edit.rrtype, None)}
    texts: dict[bytes, str] = {}
    for spelled in disabled:
        text = rdata_text(edit.rrtype, spelled)
        texts[fold_rdata(edit.rrtype, spelled)] = known.get(spelled) or before.given.get(text, text)
    return replace(before, disabled=tuple(texts.values()), ttl_s=ttl_s if disabled else 0)


def _removal(edit: Replace, apex: WireName | None, view_name: str) -> Operation:
    removal = Remove(edit.owner, edit.rrtype, zone=apex)
    return InView(view_name, removal) if view_name else removal


def _touches(operations: Sequence[Operation], owner: WireName) -> bool:
    return any(getattr(each, "owner", None) == owner for each in operations)
