"""Import zones from managed zone files and from other servers.

The contents of each file are recorded, so that its next import can be sent as a difference.
"""

from collections.abc import Iterable, Iterator, Mapping
from typing import Final, Self

import msgspec

from dns_node.cluster.operations.draft import Draft, DraftZone
from dns_node.cluster.operations.effects import SourceChange
from dns_node.cluster.operations.foreign_zones import may_replace_zone
from dns_node.cluster.operations.key_values import set_key
from dns_node.cluster.operations.needs import AuthorizationContext, Need, ZoneFound, plain
from dns_node.cluster.operations.operation import ITEM_OCTETS, SLOW, LogOperation, NewZone
from dns_node.cluster.operations.records import add_to, put_soa, remove_from
from dns_node.cluster.operations.well_formed import find_bad_row, is_name, is_source
from dns_node.cluster.operations.wording import LINES_MAX, add_line
from dns_node.diagnostics.stored_messages import Note, Reason
from dns_node.dns.zone import apex as zone_apex
from dns_node.dns.zone.node_row import DIGEST_MODULUS, node_hash
from dns_node.dns.zone.nsec_chain import OF_SIGNER
from dns_node.dns.zone.owner import (
    CONVERSION_SINCE,
    PROVISIONAL,
    Owner,
    Secondary,
    compose_owner,
    has_own_serials,
    has_panel_rules,
    is_secondary,
    parse_owner,
)
from dns_node.dns.zone.signed import is_signed
from dns_node.dns.zone.snapshot import AUTO, FORMER_OCTETS, SourceHeader, SourceKey
from dns_node.store.history import FileEvent
from dns_node.store.rows import StoreSnapshot
from dns_node.store.suspension import suspension_key, unlisted_file_note
from dns_node.wire.names import is_subdomain, name_text
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import CNAME, DNAME, NS, SOA
from dns_node.wire.soa import soa_serial
from dns_node.wire.spelling import spell_like

COPYING: Final = ("copy", "follow", "hand-over")
"""The import modes for secondary zones."""
MODES: Final = ("new", "update", "adopt", "merge", "replace", "undo", *COPYING)
CREATING: Final = ("new", "merge", "replace", "copy")
"""The import modes that can create a zone."""
_DIFFERENCES: Final = ("update", "undo")
"""The import modes that carry a difference from the last import; the others carry the whole
file."""
SHARED_BASE_SINCE: Final = 20
"""From this schema on, nodes share the base of a file, and an unlisted file can keep its base."""
FORMER_MAX: Final = 32
"""Number of earlier versions of a file that are recognized, for each node."""

_Nodes = dict[WireName, dict[int, RRset]]


class Import(LogOperation, frozen=True, tag="import"):
    """Apply the changes in a zone file, or in a zone transfer, to a zone atomically.

    *adds* and *removes* are (owner, RRset) pairs relative to the source's last import; adding
    existing records and removing missing ones has no effect.  *mode* is one of:

    - ``new``: create the zone (rejected if it exists by then)
    - ``update``: apply the difference from a known source (see `features.zone_files.merging`)
    - ``adopt``: record *adds* as the source's last import without changing the zone; with
      *is_noted*, as an outdated copy that does not become the base
    - ``merge``: add to the existing records
    - ``replace``: replace the zone's contents with the file
    - ``undo``: update only the record of the last import, while other operations of the same
      command revert the zone

    For secondary zones (`dns.zone.owner`), no import is recorded, and serials, TTLs and signatures
    are kept as received:

    - ``copy``: replace the zone's contents with *adds*
    - ``follow``: delete the RRsets in *removes*, and write those in *adds* whole
    - ``hand-over``: keep the contents, and make the source the zone's owner; this also works for a
      zone of DirectAdmin, and makes a zone of the cluster a secondary zone

    *digest* is the 32-octet set digest of the source's new contents.  *has_serial* means that the
    file states the zone's serial, which is used unless a later one was published.  *is_listed* is
    as in `SourceHeader`; once true, it stays true.  An externally signed zone is only imported
    whole (``new``, ``replace``) and unchanged.  With *is_noted*, the import is only recorded, and
    another operation of the same command writes the zone in signed form.

    *respelled* are RRsets whose records changed only in letter case since the last import.  Records
    that are still in the zone get the new case; removed records are not added back.

    If another node has the base of the file (`SourceHeader`), an update is relative to that base.
    *missed* then has the base's RRsets at each name where the source's last import may differ.
    """

    source: SourceKey
    mode: str
    adds: tuple[tuple[WireName, RRset], ...]
    removes: tuple[tuple[WireName, RRset], ...]
    digest: bytes
    has_serial: bool = False
    is_listed: bool = False
    is_noted: bool = False
    respelled: tuple[tuple[WireName, RRset], ...] = ()
    missed: tuple[tuple[WireName, tuple[RRset, ...]], ...] = ()

    is_for_voters = False

    @property
    def may_clash(self) -> bool:
        return True

    @property
    def may_lack_ns(self) -> bool:
        return True

    @property
    def new_owner(self) -> Owner | None:
        """The owner to which a ``hand-over`` gives the zone; None in the other modes."""
        return parse_owner(self.source.path) if self.mode == "hand-over" else None

    def needed_schema(self) -> int:
        return CONVERSION_SINCE if self.new_owner == PROVISIONAL else self.since

    def validation_error(self) -> str:
        if not _is_source_key(self.source):
            return "the source is malformed"
        if not all(is_name(owner) for owner, _ in self.missed):
            return "an owner is malformed"
        missed = ((owner, rrset) for owner, rrsets in self.missed for rrset in rrsets)
        written = (*self.adds, *self.respelled, *missed)
        return find_bad_row((*written, *self.removes), written)

    def execute(self, draft: Draft) -> None:
        """Apply the imported changes to the zone, and update the stored copy of the zone file, if
        any."""
        origin = self.source.origin
        if self.mode not in MODES:
            draft.refuse(f"{self.source.path}: unknown mode {self.mode!r} of an import")
            return
        if self.digest:
            draft.file_digests.setdefault(origin, []).append(self.digest)
        outside = {o for o, _ in (*self.adds, *self.removes) if not is_subdomain(o, origin)}
        for owner in sorted(outside)[: LINES_MAX + 1]:
            draft.refuse(f"{name_text(owner)} is outside the zone {name_text(origin)}")
        if outside:
            return
        if self.source in draft.imported:
            draft.refuse(f"{self.source.path}: one command carries one import of a source")
            return
        if self.mode in COPYING:
            _copy_zone(draft, self)
            return
        known = draft.snapshot.source(self.source)
        if known is None and self.missed and draft.meta.schema >= SHARED_BASE_SINCE:
            known = SourceHeader(draft.new_zone_id(), bytes(32), 0)
        if known is None and self.mode in _DIFFERENCES:
            path = self.source.path
            draft.refuse(Reason.FILE_NOT_KNOWN.line(path))
            return
        if self.source.node:
            _remember(draft, self, known)
        elif self.mode not in ("new", "replace") or self.removes:
            draft.refuse(f"{name_text(origin)}: a server sends whole zones")
            return
        if self.is_noted:
            _note_file(self, draft.zone_at(origin))
            return
        is_same = self.mode == "update" and not (self.adds or self.removes or self.respelled)
        if is_same or self.mode in ("adopt", "undo"):
            return
        zone = draft.zone_at(origin)
        if not may_replace_zone(draft, zone):
            return
        if not zone.is_there:
            _begin(draft, self, zone)
        elif self.mode == "new" and known is None:
            draft.refuse(Reason.FILE_ZONE_EXISTS.line(name_text(origin), self.source.path))
        if zone.is_there:
            _import_into(draft, self, zone)

    def changed_names(self) -> list[WireName]:
        """Return the owners of the RRsets in this import, each once."""
        return list(dict.fromkeys(o for o, _ in (*self.removes, *self.adds, *self.respelled)))

    def base_nodes(
        self, snapshot: StoreSnapshot, owners: Iterable[WireName]
    ) -> dict[WireName, Node]:
        """Return the RRsets to which this difference is relative, at *owners* and at the names in
        *missed*."""
        known = snapshot.source(self.source)
        nodes = {o: (known and snapshot.node(known.zone_id, o)) or {} for o in owners}
        missed = self.missed if snapshot.meta().schema >= SHARED_BASE_SINCE else ()
        return nodes | {o: {each.rrtype: each for each in rrsets} for o, rrsets in missed}

    def applied_to(self, nodes: Mapping[WireName, Node]) -> _Nodes:
        """Return a copy of *nodes*, which has all `changed_names`, with this difference applied."""
        after = {owner: dict(node) for owner, node in nodes.items()}
        for owner, rrset in self.removes:
            remove_from(after[owner], rrset.rrtype, rrset.rdatas)
        for owner, rrset in self.adds:
            _add_rrset(after[owner], rrset)
        for owner, rrset in self.respelled:
            _respell(after[owner], rrset)
        return after

    def count_items(self) -> int:
        return 1 + len(self.adds) + len(self.removes) + len(self.respelled) + len(self.missed)

    def find_read(self) -> tuple[WireName, bool] | None:
        return (self.source.origin, True) if self.mode == "replace" else None

    def needs(self, authorization: AuthorizationContext) -> Iterator[Need]:
        if self.mode != "undo":  # No zone changes by this alone.
            yield from authorization.zone_needs(self.source.origin)
        if self.new_owner == PROVISIONAL:
            yield Need("drop", plain(self.source.origin))

    def preparation_octets(
        self, snapshot: StoreSnapshot, *, is_evaluated: bool, is_forced: bool
    ) -> int:
        header = snapshot.zone(self.source.origin)
        if header is None:
            is_slow = not zone_apex.is_ready()  # Only new zones need the public suffix list.
        else:
            is_slow = is_signed(snapshot.node(header.zone_id, self.source.origin))
        if is_slow or is_evaluated:
            return SLOW
        return ITEM_OCTETS * self.count_items() if self.mode in ("update", "merge") else 0

    def find_new_zone(self) -> NewZone | None:
        if self.mode not in CREATING or self.is_noted:
            return None
        return NewZone(self.source.origin, self.source.path, self.adds)

    def find_added_names(self) -> Iterable[WireName]:
        return (owner for owner, _ in self.adds)

    def find_edited_zone(self, snapshot: StoreSnapshot, dropped: set[WireName]) -> ZoneFound:
        if self.mode not in ("replace", "merge", "update", "follow"):
            return None
        header = snapshot.zone(self.source.origin)
        return None if header is None else (self.source.origin, header)

    @property
    def is_signer_generated(self) -> bool:
        return self.mode == "undo"

    def without_signatures(self) -> Self:
        adds = tuple(
            (owner, rrset.with_signatures(()))
            for owner, rrset in self.adds
            if rrset.rrtype not in OF_SIGNER
        )
        return msgspec.structs.replace(self, adds=adds, digest=b"")

    def remainder_after_signing(self) -> Self | None:
        if self.mode == "follow":
            source = SourceKey("", self.source.path, self.source.origin)
            return type(self)(source, "hand-over", (), (), b"")
        return msgspec.structs.replace(self, is_noted=True) if self.source.node else None


def hand_over(apex: WireName, owner: Owner) -> Import:
    """Return the operation that makes *owner* the source of the zone at *apex*; see `Import`."""
    return Import(SourceKey("", compose_owner(owner), apex), "hand-over", (), (), b"")


class ForgetSource(LogOperation, frozen=True, tag="forget"):
    """Forget a zone file that its node's configuration no longer lists.  If no member has another
    file for the zone, the zone is removed too, unless *is_kept* is set.

    With *suspends*, the file is only marked as unlisted, and the zone is suspended instead of
    removed. The import also stays while another member lists the path, because it may be the base.
    """

    source: SourceKey
    is_kept: bool = False
    suspends: bool = False

    is_for_voters = False

    def validation_error(self) -> str:
        return "" if _is_source_key(self.source) else "the source is malformed"

    def execute(self, draft: Draft) -> None:
        key = self.source
        known = draft.snapshot.source(key)
        if known is None or key in draft.imported:
            return
        if draft.other_sources is None:
            draft.other_sources = sources_of_members(draft.snapshot)
        others = draft.other_sources.get(key.origin, {})
        others.pop(key, None)
        zone, name = draft.zone_at(key.origin), name_text(key.origin)
        is_own = not self.is_kept and zone.is_there and not is_secondary(zone)
        may_stay = is_own and draft.meta.schema >= SHARED_BASE_SINCE
        copies = [other for other in others if may_stay and other.path == key.path]
        if may_stay and (self.suspends or any(others[each] for each in copies)):
            _unlist(draft, key, msgspec.structs.replace(known, is_listed=False))
        else:
            for each in key, *copies:
                others.pop(each, None)
                _unlist(draft, each, None)
        if not is_own:
            return
        if may_stay and self.suspends and not any(others.values()):
            if draft.value(suspension_key(key.origin)) is None:
                set_key(draft, suspension_key(key.origin), unlisted_file_note(key.path))
                add_line(draft.notes, Note.FILE_UNLISTED.line(name))
        elif not others:
            zone.drop()
            draft.note_zone_set_changed(zone)
        elif not any(is_listed and other.node == key.node for other, is_listed in others.items()):
            # Otherwise the file has only moved.
            keeping = (each for each in sorted(others) if others[each] or each not in copies)
            where = ", ".join(f"node {other.node} has {other.path}" for other in keeping)
            draft.notes.append(Note.STILL_SERVED.line(name, where))

    def needs(self, authorization: AuthorizationContext) -> Iterator[Need]:
        if not self.is_kept:
            yield from authorization.zone_needs(self.source.origin)


def _unlist(draft: Draft, key: SourceKey, header: SourceHeader | None) -> None:
    """Give the file *key* the unlisted *header*, or forget the file."""
    if header is None and (known := draft.snapshot.source(key)):
        draft.release_rows(known.zone_id)
    draft.imported.add(key)
    draft.effects.sources.append(SourceChange(key, header, {}))
    draft.others.append(str(FileEvent(key, "unlisted" if header else "forgotten")))


def _is_source_key(key: SourceKey) -> bool:
    return is_name(key.origin) and is_source(key.node, key.path)


def sources_of_members(snapshot: StoreSnapshot) -> dict[WireName, dict[SourceKey, bool]]:
    """Return the zone files that current members have loaded, by zone apex. Each file maps to
    whether its node's configuration lists it."""
    members = {member.node for member in snapshot.members()}
    found: dict[WireName, dict[SourceKey, bool]] = {}
    for key, header in snapshot.sources():
        if key.node in members:
            found.setdefault(key.origin, {})[key] = header.is_listed
    return found


def _begin(draft: Draft, change: Import, zone: DraftZone) -> None:
    if change.mode == "update":
        name, path = name_text(zone.apex), change.source.path
        draft.refuse(Reason.FILE_ZONE_DROPPED.line(name, path))
        return
    zone.create(draft.new_zone_id(), 0, change.source.path)
    zone.is_imported = True
    draft.note_zone_set_changed(zone)
    template = draft.candidate_for(zone.apex)
    if template is not None:
        node = draft.edit(zone, zone.apex)
        node[SOA], node[NS] = template.soa, template.ns
        if any(owner == zone.apex and rrset.rrtype == NS for owner, rrset in change.adds):
            del node[NS]


def _import_into(draft: Draft, change: Import, zone: DraftZone) -> None:
    if change.mode in ("merge", "update") and _is_either_signed(draft, change, zone):
        path = change.source.path
        draft.refuse(Reason.FILE_SIGNED.line(path))
        return
    _note_file(change, zone)
    if change.mode == "replace" and not zone.is_new:
        _clear(draft, zone, {owner for owner, _ in change.adds})
    for owner, rrset in change.removes:
        # The last import's SOA has the serial of the file, not that of the zone: replace it.
        if rrset.rrtype != SOA:
            remove_from(draft.edit(zone, owner), rrset.rrtype, rrset.rdatas)
    for owner, rrset in change.adds:
        if rrset.rrtype == SOA:
            put_soa(draft, zone, owner, rrset)
            continue
        node = draft.edit(zone, owner)
        if rrset.rrtype in (CNAME, DNAME):
            node.pop(rrset.rrtype, None)  # only one is allowed; the last reload wins
        _add_rrset(node, rrset)
    for owner, rrset in change.respelled:
        if draft.node(zone, owner):
            _respell(draft.edit(zone, owner), rrset)
    if change.has_serial:
        zone.file_serial = _serial_in_file(draft, change)


def _note_file(change: Import, zone: DraftZone) -> None:
    """Record the imported file as the source that manages *zone*, if the mode of *change* is
    ``merge`` or ``replace``."""
    if change.mode in ("merge", "replace"):
        zone.flags &= ~AUTO
        zone.origin = change.source.path


def _is_either_signed(draft: Draft, change: Import, zone: DraftZone) -> bool:
    new_apex = {rrset.rrtype: rrset for owner, rrset in change.adds if owner == zone.apex}
    return is_signed(new_apex) or is_signed(draft.node(zone, zone.apex))


def _serial_in_file(draft: Draft, change: Import) -> int | None:
    """Return the serial in the last import of the file."""
    apex = change.source.origin
    if not change.source.node:
        return draft.zone_at(apex).requested_serial or None
    memory = draft.effects.sources[-1]
    assert memory.header is not None
    node = memory.changed.get(apex) or draft.snapshot.node(memory.header.zone_id, apex) or {}
    return soa_serial(node[SOA].rdatas[0]) if SOA in node else None


def _clear(draft: Draft, zone: DraftZone, named: set[WireName]) -> None:
    """Remove all records of *zone* except the SOA, which is needed if the imported file has
    none."""
    stored = [owner for owner, _ in draft.snapshot.walk(zone.zone_id)]
    # Sort: the order of a set of octets differs between processes, and the history row depends on
    # it.
    for owner in sorted({*named, *zone.nodes, *stored}):
        node = draft.edit(zone, owner)
        soa = node.get(SOA)
        node.clear()
        if soa is not None:
            node[SOA] = soa


def _add_rrset(node: dict[int, RRset], rrset: RRset) -> None:
    is_sole = len(rrset.rdatas) == 1 and rrset.rrtype not in node
    if is_sole or add_to(node, rrset, rrset.ttl_s).rdatas == rrset.rdatas:
        node[rrset.rrtype] = rrset


def _respell(node: dict[int, RRset], model: RRset) -> None:
    if old := node.get(model.rrtype):
        node[model.rrtype] = spell_like(old, old, model)


def _remember(draft: Draft, change: Import, known: SourceHeader | None) -> None:
    """Record the current contents of the file as the source's last import."""
    if known is None or change.mode not in _DIFFERENCES:
        if change.removes:
            draft.refuse(f"{change.source.path}: only an update of a known source may remove")
            return
        if known is not None:
            draft.release_rows(known.zone_id)
        fresh: _Nodes = {}
        for owner, rrset in change.adds:
            _add_rrset(fresh.setdefault(owner, {}), rrset)
        digest = sum(node_hash(owner, node) for owner, node in fresh.items())
        zone_id = draft.new_zone_id()
        _record(draft, change, known, zone_id, digest, fresh)
        return
    after = change.applied_to(change.base_nodes(draft.snapshot, change.changed_names()))
    digest = int.from_bytes(known.digest, "big")
    for owner, node in after.items():
        before = draft.snapshot.node(known.zone_id, owner) or {}
        digest += node_hash(owner, node) - node_hash(owner, before)
    undone = (known.undone or known.digest) if change.mode == "undo" else b""
    _record(draft, change, known, known.zone_id, digest, after, undone)


def _record(
    draft: Draft, change: Import, known: SourceHeader | None, zone_id: int, digest: int,
    rows: _Nodes, undone: bytes = b"",
) -> None:  # fmt: skip
    octets = (digest % DIGEST_MODULUS).to_bytes(32, "big")
    if change.digest and change.digest != octets:
        draft.refuse(Reason.FILE_RELOADED.line(change.source.path))
        return
    draft.imported.add(change.source)
    undone = b"" if undone == octets else undone  # Undoing an UNDO clears the marker.
    header = next_header(draft, known, zone_id, octets, is_listed=change.is_listed)
    revision = header.revision
    if draft.meta.schema >= SHARED_BASE_SINCE:  # An outdated copy must not become the base.
        if known and (
            change.mode == "undo" or (change.mode == "update" and not change.changed_names())
        ):
            revision = known.revision
        elif change.mode == "adopt" and change.is_noted:
            revision = 0
    header = msgspec.structs.replace(header, revision=revision, undone=undone)
    draft.effects.sources.append(SourceChange(change.source, header, rows))
    draft.others.append(str(FileEvent(change.source, change.mode)))


def next_header(
    draft: Draft, known: SourceHeader | None, zone_id: int, digest: bytes, *, is_listed: bool
) -> SourceHeader:
    """Return the header for the import of a file that follows its import *known*."""
    if known is None:
        return SourceHeader(zone_id, digest, draft.revision, is_listed)
    former = known.former
    if known.digest != digest and draft.meta.schema >= SHARED_BASE_SINCE:
        former = (known.digest[:FORMER_OCTETS], *former)[:FORMER_MAX]
    return SourceHeader(zone_id, digest, draft.revision, is_listed or known.is_listed, b"", former)


def _copy_zone(draft: Draft, change: Import) -> None:
    """Execute an import into a secondary zone (a mode in `COPYING`).  The proposer protects zones
    with another owner by adding a `ZoneIsFrom` precondition."""
    zone = draft.zone_at(change.source.origin)
    is_renaming = change.mode == "hand-over" and has_panel_rules(zone, draft.meta.schema)
    if change.mode == "copy":
        zone.create(draft.new_zone_id(), 0, change.source.path)
        zone.is_imported = True
        draft.note_zone_set_changed(zone)
    elif not zone.is_there or not (
        is_secondary(zone) or is_renaming or _is_conversion(draft, change)
    ):
        draft.refuse(f"zone {name_text(zone.apex)} is not copied from a primary server by now")
        return
    if change.mode == "hand-over":
        zone.origin = change.source.path
        zone.is_copy = is_secondary(zone)
        assert zone.published is not None
        zone.requested_serial = zone.published.serial
        draft.edit(zone, zone.apex)
        return
    if has_own_serials(parse_owner(change.source.path)) and _is_unsigned_part(draft, zone, change):
        name = name_text(zone.apex)
        draft.refuse(Reason.KEYS_LOST.line(name))
        return
    zone.origin, zone.is_copy = change.source.path, True
    for owner, rrset in change.removes:
        draft.edit(zone, owner).pop(rrset.rrtype, None)
    for owner, rrset in change.adds:
        draft.edit(zone, owner)[rrset.rrtype] = rrset


def _is_conversion(draft: Draft, change: Import) -> bool:
    return draft.meta.schema >= CONVERSION_SINCE and isinstance(change.new_owner, Secondary)


def _is_unsigned_part(draft: Draft, zone: DraftZone, change: Import) -> bool:
    """Return whether *change* would put records without signatures into a signed zone."""
    fresh = {rrset.rrtype: rrset for owner, rrset in change.adds if owner == zone.apex}
    return is_signed(draft.node(zone, zone.apex)) and not is_signed(fresh)
