"""Keeps, retimes and removes the addresses of an ALIAS record in the change that affects it."""

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace
from functools import partial

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import Precondition, ZoneIs
from dns_node.cluster.operations.derived import MarkDerived
from dns_node.cluster.operations.derived_marks import source_in
from dns_node.cluster.operations.effects import Effects
from dns_node.cluster.operations.needs import Need, plain
from dns_node.cluster.operations.note_keys import record_key
from dns_node.cluster.operations.records import Add, Remove, Replace
from dns_node.cluster.operations.settings import PutSetting
from dns_node.cluster.operations.staging import PublishRows
from dns_node.cluster.operations.zone_files import COPYING, Import
from dns_node.cluster.operations.zones import RestoreZone
from dns_node.config.cluster_settings import VIEWS
from dns_node.config.stored_views import listed_zones
from dns_node.diagnostics.messages import warning_line
from dns_node.diagnostics.stored_messages import Note
from dns_node.dns.answer.visibility import effective_visibility
from dns_node.dns.zone.owner import is_secondary
from dns_node.dns.zone.signed import is_signed
from dns_node.features.aliases.addresses import (
    ADDRESS_TYPES,
    REFRESH_INTERFACE,
    ZoneName,
    addresses_in,
    find_marked,
    target_of,
)
from dns_node.features.reverse.store_after import StoreAfter
from dns_node.service.changes.derivation import DerivedEdits, Inputs
from dns_node.service.changes.validation import PendingChange, derivation, only_for, rewrite
from dns_node.service.requests.request import Edits
from dns_node.service.signing.zone_signing import find_keys, is_signed_by
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import ALIAS, CNAME


def find_inputs(snapshot: StoreSnapshot) -> Inputs:
    """Return the selector of the operations that may affect an ALIAS record or its addresses."""
    return Inputs(frozenset(), concerns=partial(_concerns, snapshot))


def _concerns(snapshot: StoreSnapshot, operation: Operation) -> bool:
    match operation:
        case Add() | Remove() | Replace():
            if operation.rrtype not in ADDRESS_TYPES:
                return operation.rrtype == ALIAS
            zone = operation.find_edited_zone(snapshot, set())
            return ALIAS in (zone and snapshot.node(zone[1].zone_id, operation.owner) or ())
        case Import() if operation.mode not in COPYING:
            pairs = (*operation.adds, *operation.removes)
            if any(rrset.rrtype == ALIAS for _, rrset in pairs):
                return True
            marked = {name.owner for name in find_marked(snapshot, operation.source.origin)}
            is_whole = operation.mode == "replace"
            return bool(marked) and (is_whole or any(owner in marked for owner, _ in pairs))
        case PublishRows() | RestoreZone():
            return bool(find_marked(snapshot, operation.apex))
        case PutSetting() if operation.name == VIEWS:
            return not listed_zones(operation.value) <= listed_zones(snapshot.setting(VIEWS))
    return False


@derivation(find_inputs, order=10, edits_same_zone=True)
def follow_aliases(change: PendingChange, effects: Effects) -> DerivedEdits | None:
    """Return the edits of addresses that follow from the *effects* of *change* on ALIAS records."""
    if change.actor.interface == REFRESH_INTERFACE:
        return None
    return _AddressPlan(change, effects).edits()


class _AddressPlan:
    """Decides which addresses the names that *change* affects have after it."""

    def __init__(self, change: PendingChange, effects: Effects):
        self._change, self._snapshot, self._effects = change, change.snapshot, effects
        self._after = StoreAfter(change.snapshot, effects)
        self._entered = _entered_addresses(change, effects)
        self._private = _find_private(change, effects)
        self._remarks: list[str] = []

    def edits(self) -> DerivedEdits:
        """Return the edits of addresses and of their marks."""
        operations: list[Operation] = []
        conditions: dict[WireName, Precondition] = {}
        for name in sorted({*self._changed_names(), *self._private}):
            old, new = self._snapshot.zone(name.apex), self._after.zone(name.apex)
            if new is None or is_secondary(new):
                continue
            before, after = name.read(self._snapshot), self._after.node(new.zone_id, name.owner)
            if ALIAS not in before and ALIAS not in after:
                continue
            is_replaced = old is None or old.zone_id != new.zone_id
            if not self._is_editable(name.apex, new.zone_id, is_replaced=is_replaced):
                wanted, source = after, target_of(after)
            elif ALIAS in after:
                wanted, source = self._beside_alias(name, before, after)
            elif is_replaced:
                wanted, source = after, None
            else:
                wanted, source = self._unmarked(name, after) | self._entered.get(name, {}), None
            operations += name.replacements(after, wanted)
            operations += self._marks(name, wanted, source)
            if old is not None:
                conditions[name.apex] = ZoneIs(name.apex, old.zone_id, old.serial)
        return DerivedEdits(tuple(operations), tuple(conditions.values()), tuple(self._remarks))

    def _changed_names(self) -> Iterator[ZoneName]:
        for zone in self._effects.zones:
            if zone.header is not None:
                owners = self._after.changed_names(zone.header.zone_id)
                yield from (ZoneName(zone.apex, owner) for owner in owners)
                old = self._snapshot.zone(zone.apex)
                if old is not None and old.zone_id != zone.header.zone_id:
                    yield from find_marked(self._snapshot, zone.apex)

    def _is_editable(self, apex: WireName, zone_id: int, *, is_replaced: bool) -> bool:
        """Return whether this command can edit the zone. It can't if the zone's rows were signed
        elsewhere or in advance."""
        if not is_signed(top := self._after.node(zone_id, apex)):
            return True
        keys = find_keys(self._snapshot, apex, self._change.keys)
        return not is_replaced and keys is not None and is_signed_by(top, keys)

    def _beside_alias(
        self, name: ZoneName, before: Node, after: Node
    ) -> tuple[Node, WireName | None]:
        """Return the addresses of a name that has an ALIAS record, and their source.

        The name keeps its existing addresses until the target is resolved, so that clients still
        get an answer in the meantime.
        """
        if name in self._private:
            return {}, None
        if ALIAS in before and (kept := addresses_in(before)):
            source = name.source(self._snapshot) or target_of(before)
        else:
            kept, source = addresses_in(after), target_of(after)
        is_edited = _rdatas(after) != _rdatas(before) and name in self._entered
        if ALIAS in before and is_edited:
            self._remarks.append(warning_line(Note.ALIAS_DECIDES.line(name_text(name.owner))))
        elif ALIAS not in before and addresses_in(before):
            self._remark(name)
        return {rrtype: each.with_ttl(after[ALIAS].ttl_s) for rrtype, each in kept.items()}, source

    def _unmarked(self, name: ZoneName, after: Node) -> dict[int, RRset]:
        """Return the addresses that the change turns back into ordinary records without editing
        them, as UNDO does if the ALIAS record has not replaced them yet."""
        found = {}
        for rrtype, rrset in addresses_in(after).items():
            key = record_key(*name, rrtype)
            was_marked = key and source_in(key, self._snapshot.value(key))
            if key and was_marked and not source_in(key, self._after.value(key)):
                found[rrtype] = rrset
        return found

    def _remark(self, name: ZoneName) -> None:
        if self._change.actor.may(Need("read", plain(name.apex)), self._change.now_ms):
            self._remarks.append(Note.ALIAS_DECIDES.line(name_text(name.owner)))

    def _marks(self, name: ZoneName, wanted: Node, source: WireName | None) -> Iterator[Operation]:
        for rrtype in ADDRESS_TYPES:
            key, mark = record_key(*name, rrtype), source if rrtype in wanted else None
            if key and source_in(key, self._after.value(key)) != mark:
                yield MarkDerived(name.apex, ((name.owner, rrtype, mark),))


def _rdatas(node: Node) -> set[bytes]:
    return {rdata for rrset in addresses_in(node).values() for rdata in rrset.rdatas}


def _entered_addresses(change: PendingChange, effects: Effects) -> dict[ZoneName, dict[int, RRset]]:
    """Return the addresses that *change* states, for the names whose addresses it edits. A zone
    file also states those that it had at its last import."""
    entered: dict[ZoneName, dict[int, RRset]] = defaultdict(dict)
    for source in effects.sources:
        for owner, node in source.changed.items():
            if addresses := addresses_in(node or {}):
                entered[ZoneName(source.key.origin, owner)] |= addresses
    for each in change.edits.operations:
        if isinstance(each, Import) and each.mode not in ("undo", "adopt", "update"):
            for owner, rrset in each.adds:
                if rrset.rrtype in ADDRESS_TYPES:
                    entered[ZoneName(each.source.origin, owner)][rrset.rrtype] = rrset
        elif isinstance(each, Add | Remove | Replace) and each.rrtype in ADDRESS_TYPES:
            zone = each.find_edited_zone(change.snapshot, set())
            if zone is not None:
                _enter(entered[ZoneName(zone[0], each.owner)], each)
    return entered


def _enter(node: dict[int, RRset], edit: Add | Remove | Replace) -> None:
    old = node.pop(edit.rrtype, None)
    rdatas = set(old.rdatas if old and not isinstance(edit, Replace) else ())
    if isinstance(edit, Remove):
        rdatas, ttl_s = rdatas - set(edit.rdatas or rdatas), old.ttl_s if old else 0
    else:
        rdatas.update(edit.rdatas)
        ttl_s = edit.ttl_s if edit.ttl_s is not None else old.ttl_s if old else edit.default_ttl_s
    if rdatas:
        node[edit.rrtype] = RRset(edit.rrtype, ttl_s, tuple(sorted(rdatas)))


def _find_private(change: PendingChange, effects: Effects) -> set[ZoneName]:
    """Return the names whose addresses came from a zone that the new views make private."""
    if VIEWS not in effects.settings:
        return set()
    visibility = effective_visibility(change.snapshot, change.settings, effects.settings)
    routes = {parse_name(route.suffix) for route in change.settings.recursion.routes}
    return {
        name
        for name, source in find_marked(change.snapshot).items()
        if visibility.is_private_name(change.snapshot, source, routes)
    }


@rewrite
@only_for(ALIAS, Import)
def make_room_for_cnames(change: PendingChange) -> Edits:
    """Return the edits, with the addresses removed first where a CNAME record replaces an ALIAS
    record. Otherwise the change would be refused before anything is derived from it."""
    snapshot, edits = change.snapshot, change.edits
    removed = [name for each in edits.operations for name in _removed_aliases(snapshot, each)]
    if not removed:
        return edits
    cnames = set()
    for each in edits.operations:
        if isinstance(each, Add | Replace) and each.rrtype == CNAME and each.rdatas:
            cnames.add(each.owner)
        elif isinstance(each, Import):
            cnames.update(owner for owner, rrset in each.adds if rrset.rrtype == CNAME)
    removals: list[Operation] = []
    for name in removed:
        if name.owner in cnames and ALIAS in (node := name.read(snapshot)):
            removals += name.replacements(node, {})
    return replace(edits, operations=(*removals, *edits.operations)) if removals else edits


def _removed_aliases(snapshot: StoreSnapshot, operation: Operation) -> list[ZoneName]:
    match operation:
        case Remove() | Replace(rdatas=()) if operation.rrtype == ALIAS:
            zone = operation.find_edited_zone(snapshot, set())
            return [ZoneName(zone[0], operation.owner)] if zone else []
        case Import(mode="update", source=source, removes=removes):
            return [ZoneName(source.origin, o) for o, rrset in removes if rrset.rrtype == ALIAS]
    return []
