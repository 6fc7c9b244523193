"""Plans the steps of a pending change: lowering the TTLs, the begin, the end, and giving up.

Each step writes the records and the new state in one command, on condition that the state is still
the one that it has read. So a step takes effect once, whichever node proposes it how often.
"""

from collections.abc import Iterable, Iterator, Mapping
from typing import Final

from msgspec.structs import replace

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import KeyIs, OverlayHas, Precondition, RRsetIs
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.needs import AuthorizationContext, find_holder
from dns_node.cluster.operations.note_keys import record_key
from dns_node.cluster.operations.overlays import InView, PutInOverlay
from dns_node.cluster.operations.records import Remove, Replace
from dns_node.cluster.operations.tenures import read_tenures
from dns_node.cluster.operations.wording import rrset_name
from dns_node.dns.zone.differences import HIDDEN
from dns_node.dns.zone.nsec_chain import without_signing
from dns_node.features.schedule.pending import (
    STATES,
    Contents,
    Pending,
    Place,
    SetChange,
    put_pending,
)
from dns_node.service.reports.overlay_wording import in_view
from dns_node.service.requests.mass_removal import NO_LOSS
from dns_node.service.requests.request import Actor, Edits
from dns_node.store.history import parse_outline
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import name_text
from dns_node.wire.rrset import Node, RRset
from dns_node.wire.rrtypes import AAAA, ALIAS, ANY, DS, SOA, A
from dns_node.wire.soa import without_serial
from dns_node.wire.spelling import part_of

LOW_TTL_S: Final = 60
MARGIN_S: Final = 300
"""The TTLs are lowered this much earlier than needed, for elections and secondary servers."""


class ObstacleError(Exception):
    """A step can't be taken. The text says why."""


def entered(node: Node | None) -> Node:
    """Return the record sets of *node* that people enter: not those of the signer, nor the
    addresses of an ALIAS record, nor the serial."""
    plain = without_signing(node)
    return {
        rrtype: without_serial(rrset) if rrtype == SOA else rrset
        for rrtype, rrset in plain.items()
        if ALIAS not in plain or rrtype not in (A, AAAA)
    }


def stored_node(snapshot: StoreSnapshot, place: Place) -> Node:
    """Return the stored records at the name of *place*, in its zone or view."""
    apex, view, owner, _ = place
    header = snapshot.zone(apex)
    rows = header.overlay(view) if header and view else header
    return (rows and snapshot.node(rows.zone_id, owner)) or {}


def has_records(place: Place, rrset: RRset | None) -> Precondition:
    """Return the condition that *rrset* is stored at *place*."""
    apex, view, owner, rrtype = place
    if view:
        return OverlayHas(apex, view, owner, rrtype, rrset)
    return RRsetIs(apex, owner, rrtype, rrset)


def write(each: SetChange, rrset: RRset | None, *, names_zone: bool) -> Operation:
    """Return the operation that stores *rrset* in the place of *each*."""
    if each.view and (rrset is None or each.rrtype == HIDDEN):
        return PutInOverlay(each.apex, each.view, ((each.owner, each.rrtype, rrset),))
    zone = each.apex if names_zone else None
    if rrset is None:
        return Remove(each.owner, each.rrtype, zone=zone)
    owner = rrset.spelled_owner or each.owner
    edit = Replace.of(owner, each.rrtype, rrset.ttl_s, rrset.written_rdatas).in_zone(zone)
    return InView(each.view, edit) if each.view else edit


def may_edit(snapshot: StoreSnapshot, actor: Actor, sets: Iterable[SetChange], now_ms: int) -> bool:
    """Return whether *actor* has the right to change all *sets*."""
    context = AuthorizationContext(snapshot, is_forced=False)
    edits = (Remove(e.owner, ANY if e.rrtype == HIDDEN else e.rrtype, zone=e.apex) for e in sets)
    return all(actor.may(need, now_ms) for each in edits for need in each.needs(context))


def lowered(each: SetChange, rrset: RRset | None) -> RRset | None:
    """Return *rrset* with a low TTL. Key rollovers rely on the TTLs of DS records."""
    if rrset is None or each.old == each.new or each.rrtype in (DS, HIDDEN):
        return rrset
    return rrset.with_ttl(min(rrset.ttl_s, LOW_TTL_S))


def lead_ms(sides: Iterable[tuple[SetChange, RRset | None]]) -> int:
    """Return how long before they change the TTLs of some record sets have to be lowered."""
    ttls_s = [rrset.ttl_s for each, rrset in sides if rrset and lowered(each, rrset) != rrset]
    return 1000 * (max(ttls_s) + MARGIN_S) if ttls_s else 0


def _is_same(one: RRset | None, other: RRset | None) -> bool:
    return (one and (one.ttl_s, one.rdatas)) == (other and (other.ttl_s, other.rdatas))


def _added(each: SetChange) -> set[bytes]:
    return {*(each.new.rdatas if each.new else ())} - {*(each.old.rdatas if each.old else ())}


def _note_key(each: SetChange) -> str | None:
    return record_key(each.apex, each.owner, each.rrtype, each.view)


def describe_place(each: SetChange) -> str:
    """Return the name, type and view of a record set, for a message."""
    what = name_text(each.owner) if each.rrtype == HIDDEN else rrset_name(each.owner, each.rrtype)
    return what + (in_view(each.view) if each.view else "")


class Steps:
    """Plans the steps of *pending*, which has these *contents*. *view_ids* are those of today."""

    def __init__(
        self, snapshot: LmdbSnapshot, pending: Pending, contents: Contents, view_ids: dict[str, str]
    ):
        self._snapshot, self._pending, self._contents = snapshot, pending, contents
        self._current = {
            each.place: entered(stored_node(snapshot, each.place)).get(each.rrtype)
            for each in contents.sets
        }
        self._lost_views = contents.view_ids.keys() - view_ids.keys()
        apexes = {each.apex for each in contents.sets}
        self._lost_zones = {apex for apex in apexes if not self._is_same_zone(apex)}

    def advance(self, now_ms: int) -> Edits:
        """Return the step that is due at *now_ms*. Raises ObstacleError."""
        pending, sets = self._pending, self._contents.sets
        self._check_circumstances(now_ms)
        if pending.has_begun and all(map(self._is_reverted, sets)):
            return self._edits(None, [(each, each.old) for each in sets], "end")
        if changed := next(self.disturbed({}), None):
            raise ObstacleError(f"{describe_place(changed)} has changed meanwhile.")
        if now_ms < pending.switch_ms:
            low = [(each, lowered(each, self._current[each.place])) for each in sets]
            return self._edits(replace(pending, is_lowered=True), low, "lower TTLs")
        if pending.has_begun:
            ended = [(each, self._after_end(each)) for each in sets]
            return self._edits(None, ended, "end", self._notes(0))
        active = replace(pending, has_begun=True, is_lowered=False)
        is_low = pending.end_ms is not None and active.due_ms <= now_ms
        new = [(each, lowered(each, each.new) if is_low else each.new) for each in sets]
        after = replace(active, is_lowered=is_low) if pending.end_ms else None
        # Without a reason, the begin passes the same guards as a change that is made at once.
        return self._edits(after, new, "", self._notes(1))

    def give_up(self, problem: str, *, restores_ttls: bool = True) -> Edits:
        """Return the edits that restore the TTLs, and keep the change with its *problem*. Without
        a problem, the change is cancelled."""
        pending = self._pending
        is_lowered = pending.is_lowered and not restores_ttls
        after = replace(pending, problem=problem, is_lowered=is_lowered) if problem else None
        restored = self.restored_ttls({}) if restores_ttls else ()
        return self._edits(after, restored, "failed" if problem else "cancelled")

    def restored_ttls(
        self, earlier: Mapping[Place, RRset | None]
    ) -> Iterator[tuple[SetChange, RRset]]:
        """Yield the sets that still have their lowered TTLs, with the former ones. The records in
        *earlier* count instead of the stored ones."""
        for each in self._contents.sets if self._pending.is_lowered else ():
            side = each.new if self._pending.has_begun else each.old
            rrset = earlier.get(each.place, self._current[each.place])
            is_low = rrset is not None and rrset.ttl_s == LOW_TTL_S
            is_ours = each.apex not in self._lost_zones and lowered(each, side) != side
            if rrset and side and is_low and is_ours:
                yield each, rrset.with_ttl(side.ttl_s)

    def lasting(
        self, earlier: Mapping[Place, RRset | None]
    ) -> Iterator[tuple[SetChange, RRset | None]]:
        """Yield the sets that nobody else has changed, with the records that they would have
        without this change. The records in *earlier* count instead of the stored ones."""
        self._assume(earlier)
        for each in filter(self._is_as_expected, self._contents.sets):
            yield each, self._after_end(each) if self._pending.has_begun else each.old

    def disturbed(self, edited: Mapping[Place, RRset | None]) -> Iterator[SetChange]:
        """Yield the sets that make the next step fail, because they have changed meanwhile. The
        records in *edited* count instead of the stored ones."""
        self._assume(edited)
        sets = self._contents.sets
        if not (self._pending.has_begun and all(map(self._is_reverted, sets))):
            yield from (each for each in sets if not self._is_as_expected(each))

    def _assume(self, records: Mapping[Place, RRset | None]) -> None:
        self._current |= {place: records[place] for place in self._current if place in records}

    def write(self, each: SetChange, rrset: RRset | None, *, keeps_zone: bool = False) -> Operation:
        """Return the operation that stores *rrset*. It names the zone only if it has to, because
        an automatic zone would then no longer go with its last record."""
        holder = find_holder(self._snapshot.enclosing_zone, each.owner, each.rrtype, set())
        return write(each, rrset, names_zone=keeps_zone or bool(holder and holder[0] != each.apex))

    def _is_same_zone(self, apex: bytes) -> bool:
        snapshot, pending = self._snapshot, self._pending
        if apex in self._contents.new_zones:
            found = snapshot.enclosing_zone(apex)
            return found[0] == apex if found else not pending.has_begun
        tenures = read_tenures(snapshot, apex)
        return snapshot.zone(apex) is not None and tenures.at(pending.revision) == tenures.current

    def _check_circumstances(self, now_ms: int) -> None:
        pending = self._pending
        if not self._contents.sets:
            raise ObstacleError("its stored records can't be read.")
        if not pending.has_begun and pending.end_ms is not None and now_ms >= pending.end_ms:
            raise ObstacleError("its whole period has passed while no change could be made.")
        if not pending.has_begun and self._was_due_before_restore():
            raise ObstacleError("it was due before the cluster was restored from a backup.")
        if self._lost_zones:
            zone = name_text(min(self._lost_zones))
            raise ObstacleError(f"the zone {zone} was deleted or replaced by another.")
        if self._lost_views:
            raise ObstacleError(f"there is no view {min(self._lost_views)}.")

    def _was_due_before_restore(self) -> bool:
        """Return whether the change may have been made before, and be the cause of the restore."""
        for row in map(parse_outline, self._snapshot.stored_histories()):
            if row.at_ms < self._pending.begin_ms or row.revision <= self._pending.revision:
                break
            if row.interface == "restore" and not row.actor.startswith("node "):
                return True
        return False

    def _note(self, each: SetChange) -> str | None:
        return self._snapshot.value(key) if (key := _note_key(each)) else None

    def _has_note(self, each: SetChange, side: int) -> bool:
        return each.notes[0] == each.notes[1] or self._note(each) == each.notes[side]

    def _expected(self, each: SetChange) -> RRset | None:
        side = each.new if self._pending.has_begun else each.old
        return lowered(each, side) if self._pending.is_lowered else side

    def _is_as_expected(self, each: SetChange) -> bool:
        current, has_begun = self._current[each.place], self._pending.has_begun
        if not self._has_note(each, has_begun):
            return False
        if has_begun and each.is_addition:
            return current is not None and _added(each) <= {*current.rdatas}
        return _is_same(current, self._expected(each))

    def _is_reverted(self, each: SetChange) -> bool:
        """Return whether somebody has already put the old records back."""
        current = self._current[each.place]
        is_low = self._pending.is_lowered and _is_same(current, lowered(each, each.old))
        return (is_low or _is_same(current, each.old)) and self._has_note(each, 0)

    def _after_end(self, each: SetChange) -> RRset | None:
        current, expected = self._current[each.place], self._expected(each)
        if not (each.is_addition and current and expected and each.new):
            return each.old
        added = _added(each)
        if not (kept := tuple(rdata for rdata in current.rdatas if rdata not in added)):
            return None
        has_our_ttl = current.ttl_s == expected.ttl_s
        ttl_s = (each.old or each.new).ttl_s if has_our_ttl else current.ttl_s
        return part_of(current, kept).with_ttl(ttl_s)

    def _notes(self, side: int) -> Iterator[Operation]:
        """Yield the edits of comments and disabled records, for the old (0) or the new (1) side. A
        comment that was deleted with its records returns with them."""
        for each in self._contents.sets:
            value, returns = each.notes[side], side == 0 and each.new is None
            if (key := _note_key(each)) and (each.notes[0] != each.notes[1] or (returns and value)):
                yield DeleteKey(key) if value is None else PutKey(key, value)

    def _edits(
        self,
        after: Pending | None,
        wanted: Iterable[tuple[SetChange, RRset | None]],
        reason: str,
        notes: Iterable[Operation] = (),
    ) -> Edits:
        snapshot, key = self._snapshot, STATES + self._pending.id
        operations: list[Operation] = []
        conditions: list[Precondition] = [KeyIs(key, snapshot.value(key))]
        # Writing a view's records unhides them, so what a view hides is written last.
        for each, rrset in sorted(wanted, key=lambda pair: pair[0].rrtype == HIDDEN):
            if rrset != self._current[each.place]:
                operations.append(self.write(each, rrset, keeps_zone=bool(after and not rrset)))
                stored = stored_node(snapshot, each.place).get(each.rrtype)
                conditions.append(has_records(each.place, stored))
        operations += (*notes, *put_pending(snapshot, self._pending.id, after))
        return Edits(tuple(operations), tuple(conditions), reason, NO_LOSS)
