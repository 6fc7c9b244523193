"""The last step of evaluation: validate the draft, choose the serials, and return the effects."""

from collections.abc import Mapping

import msgspec

from dns_node.cluster.operations.command import Applied, Command, Outcome, Rejected
from dns_node.cluster.operations.comments import COMMENTS_SINCE, remove_orphans
from dns_node.cluster.operations.draft import Draft, DraftZone
from dns_node.cluster.operations.effects import Effects, RowsChange, ZoneChange
from dns_node.cluster.operations.foreign_zones import check_new_zone
from dns_node.cluster.operations.note_keys import zone_key
from dns_node.cluster.operations.overlay_changes import (
    Nodes,
    change_overlays,
    check_may_have_overlays,
    find_overlay_edits,
)
from dns_node.cluster.operations.privacy import inherit_privacy
from dns_node.cluster.operations.records import find_additions
from dns_node.cluster.operations.settings import (
    as_history,
    remove_access_lists,
    with_ids,
    zone_limits,
)
from dns_node.cluster.operations.time_serials import TIME_SERIALS_SINCE, has_time_serials
from dns_node.diagnostics.stored_messages import Event, Note, Reason, StoredWarning
from dns_node.dns.zone.check import ZoneFinding, check_node, node_octets
from dns_node.dns.zone.node_row import DIGEST_MODULUS, node_hash
from dns_node.dns.zone.owner import (
    CONVERSION_SINCE,
    has_own_serials,
    has_panel_rules,
    is_secondary,
    owner_of,
)
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.dns.zone.signed import is_signed
from dns_node.dns.zone.snapshot import AUTO, SUSPENDED, ZoneHeader, ZoneSnapshot
from dns_node.dns.zone.zone_digest import parse_digests
from dns_node.store.history import HistoryRow, KeyDiff, RRsetDiff, ZoneDiff, rrset_diffs
from dns_node.store.item_edits import IDS_SINCE, id_rows
from dns_node.store.setting_entries import ENTRIES_SINCE
from dns_node.wire.names import ancestors, is_subdomain, name_text, parent
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import DNAME, NS, NSEC3, SOA, ZONEMD
from dns_node.wire.soa import (
    is_later,
    negative_ttl_s,
    serial_after,
    serial_from,
    soa_serial,
    with_serial,
)
from dns_node.wire.spelling import without_spelling

GONE = -1
"""The value reported in place of the serial for a zone that no longer exists."""


def finalize(draft: Draft, command: Command, store: ZoneSnapshot) -> tuple[Outcome, Effects]:
    """Return the outcome of the whole command and its effects (none if it is rejected).  *store* is
    the draft's snapshot without the read limit."""
    draft.number = 0
    for zone in list(draft.zones.values()):
        if zone.is_there and zone.published is None:
            check_new_zone(draft, zone)
            inherit_privacy(draft, zone)
    diffs: list[ZoneDiff] = []
    for zone in draft.zones.values():
        is_touched = zone.nodes or zone.overlay_nodes or zone.has_new_nesting
        if is_touched or zone.zone_id != _zone_id(zone.published):
            diff = _finalize_zone(draft, command, zone, store)
            if diff is not None:
                diffs.append(diff)
    if draft.problems:
        return Rejected(tuple(draft.problems)), Effects()
    for zone_id, zone in draft.staged.items():
        if zone.zone_id != zone_id:  # A later operation has replaced the rows again.
            draft.release_rows(zone_id)
    if draft.meta.schema >= COMMENTS_SINCE:
        remove_orphans(draft, diffs)
    if draft.meta.schema >= ENTRIES_SINCE:
        remove_access_lists(draft)
    effects = draft.effects
    keys: tuple[KeyDiff, ...] = ()
    settings: tuple[KeyDiff, ...] = ()
    if draft.keys or draft.settings:
        keys, settings = _key_diffs(draft.keys), _key_diffs(draft.settings)
        effects.settings |= {diff.key: diff.after for diff in settings}
        effects.keys |= {diff.key: diff.after for diff in keys}
        settings = tuple(as_history(draft, settings))
    notes = tuple(draft.notes)
    if not diffs and not keys and not settings and not draft.others:
        return Applied(draft.meta.revision, False, (), notes), effects
    effects.revision = draft.revision
    effects.history = _history_row(command, draft, tuple(diffs), keys, settings)
    if effects.history.items:
        effects.settings |= id_rows(effects.history.items, draft.revision)
    zones = tuple((diff.apex, diff.serial_after) for diff in diffs)
    return Applied(draft.revision, True, zones, notes), effects


def _key_diffs(changes: dict[str, tuple[str | None, str | None]]) -> tuple[KeyDiff, ...]:
    return tuple(
        KeyDiff(key, before, after) for key, (before, after) in changes.items() if before != after
    )


def _history_row(
    command: Command,
    draft: Draft,
    zones: tuple[ZoneDiff, ...],
    keys: tuple[KeyDiff, ...],
    settings: tuple[KeyDiff, ...],
) -> HistoryRow:
    return HistoryRow(
        draft.revision,
        command.proposed_at_ms,
        command.interface,
        command.actor,
        command.reason,
        zones,
        keys,
        tuple(draft.others),
        command.node,
        settings,
        tuple(with_ids(draft)) if settings and draft.meta.schema >= IDS_SINCE else None,
    )


def _zone_id(header: ZoneHeader | None) -> int:
    return 0 if header is None else header.zone_id


def _finalize_zone(
    draft: Draft, command: Command, zone: DraftZone, store: ZoneSnapshot
) -> ZoneDiff | None:
    """Check one zone, decide its serial and add its effects.  Return the difference, None when
    there is none."""
    changed, diff = _difference(zone)
    may_vanish = zone.flags & AUTO and not zone.flags & SUSPENDED
    if zone.is_there and may_vanish and not zone.overlays and _is_bare(draft, zone):
        if _should_auto_delete(draft, command, zone, diff):
            if not zone.is_new:
                draft.note(Note.ZONE_VANISHED.line(name_text(zone.apex)))
            zone.drop()
            changed, diff = {}, []
        elif zone.created_from is not None:
            # The user added only NS records, which is a request for the zone itself.
            zone.flags &= ~AUTO
    if not zone.is_there:
        return _withdraw(draft, zone)
    _check(draft, command, zone, changed)
    edits = find_overlay_edits(draft, zone) if zone.overlay_nodes or zone.has_new_nesting else {}
    has_edits = bool(edits) or zone.has_new_nesting
    published = zone.published
    wishes_later = published is not None and is_later(zone.requested_serial, published.serial)
    is_changed = changed or has_edits or zone.is_new or wishes_later
    if (edits or zone.overlays) and (is_changed or is_secondary(zone)):
        check_may_have_overlays(draft, zone)
    if draft.problems:
        return None
    if not is_changed:
        _hand_over(draft, zone)
        return None
    found = _publish(draft, command, zone, changed, diff, has_edits=has_edits)
    return _with_overlays(draft, store, zone, edits, found) if edits or zone.overlays else found


def _with_overlays(
    draft: Draft, store: ZoneSnapshot, zone: DraftZone, edits: Mapping[str, Nodes], diff: ZoneDiff
) -> ZoneDiff:
    """Add the changes to the views and pools of *zone* to the command's effects, and return the
    history entry *diff* extended with them."""
    change = draft.effects.zones[-1]
    assert change.apex == zone.apex and change.rows is not None
    changed = {owner: node or {} for owner, node in change.rows.changed.items()}
    change.overlays, overlays = change_overlays(draft, store, zone, edits, changed)
    has_others = zone.published is not None and zone.overlays != zone.published.overlays
    return msgspec.structs.replace(diff, overlays=overlays, has_other_overlays=has_others)


def _hand_over(draft: Draft, zone: DraftZone) -> None:
    """Record who now manages *zone* (such as another zone file or primary server), when its
    contents are unchanged."""
    published = zone.published
    assert published is not None
    if zone.origin != published.origin:
        header = msgspec.structs.replace(published, origin=zone.origin, flags=zone.flags)
        draft.effects.zones.append(ZoneChange(zone.apex, header, None))
        draft.others.append(Event.NEW_OWNER.line(name_text(zone.apex), zone.origin))
        if draft.meta.schema >= CONVERSION_SINCE and is_secondary(zone) != is_secondary(published):
            draft.others.append(Event.FORMER_OWNER.line(name_text(zone.apex), published.origin))


def _difference(zone: DraftZone) -> tuple[dict[WireName, dict[int, RRset]], list[RRsetDiff]]:
    changed = {o: node for o, node in zone.nodes.items() if node != (zone.originals[o] or {})}
    if zone.is_copy and zone.is_imported:
        return changed, []  # The history has no records of a full transfer.
    return changed, list(rrset_diffs(changed, zone.originals))


def _is_bare(draft: Draft, zone: DraftZone) -> bool:
    """Return whether the zone holds nothing but its SOA and NS."""
    names = zone.tally.names
    for owner, node in zone.nodes.items():
        names += bool(node) - bool(zone.originals[owner])
    apex_node = draft.node(zone, zone.apex) if names == 1 else None
    return apex_node is not None and set(apex_node) <= {SOA, NS}


def _should_auto_delete(
    draft: Draft, command: Command, zone: DraftZone, diff: list[RRsetDiff]
) -> bool:
    """Return whether an automatically created zone should be deleted because its last added record
    is gone."""
    template = zone.created_from
    if template is None:
        return any(entry.after is None for entry in diff)
    added = {(each.owner, each.rrtype) for each in find_additions(command.operations)}
    if draft.meta.schema > 3 and (zone.apex, NS) in added:
        return False  # The NS records were added explicitly, although they equal the defaults.
    return draft.node(zone, zone.apex) == {SOA: template.soa, NS: template.ns}


def _withdraw(draft: Draft, zone: DraftZone) -> ZoneDiff | None:
    published = zone.published
    if published is None:
        return None
    draft.release_rows(published.zone_id, zone.apex, published)
    draft.effects.retired[zone.apex] = published.serial
    draft.effects.zones.append(ZoneChange(zone.apex, None, None))
    return ZoneDiff(zone.apex, published.serial, GONE, published.zone_id, 0)


def _tolerates_invalid_records(draft: Draft, zone: DraftZone) -> bool:
    """Return whether *zone* may keep invalid records of the kinds that other secondary servers
    accept in a transfer. Always false before schema 4.

    Secondary zones may, except those signed by this cluster, because the signer could not write
    such records. Zones restored from a backup may too, because a backup may contain a former
    secondary zone. So may the zones of DirectAdmin, whose own BIND serves them.
    """
    is_unchanged = is_secondary(zone) and not has_own_serials(owner_of(zone))
    is_unchanged |= has_panel_rules(zone, draft.meta.schema)
    return draft.meta.schema > 3 and (is_unchanged or draft.interface == "restore")


def _check(
    draft: Draft, command: Command, zone: DraftZone, changed: dict[WireName, dict[int, RRset]]
) -> None:
    limits = zone_limits(draft)
    is_lenient = _tolerates_invalid_records(draft, zone)
    for owner, node in changed.items():
        if not node:
            continue
        is_apex = owner == zone.apex
        for finding in check_node(owner, node, is_apex, limits):
            is_legacy = finding.is_cname_clash and _may_clash(command, zone, owner)
            # A zone may exceed a limit that was lowered; removing some of its records must still
            # work.
            is_old = not _has_grown(finding, zone.originals[owner] or {}, node)
            is_of_copy = finding.is_root_server and zone.is_copy and draft.meta.schema > 2
            is_of_copy |= finding.is_servable and is_lenient
            if not (finding.is_warning or is_legacy or is_old or is_of_copy):
                draft.refuse(_reason(draft, zone, finding), zone.touched_by[owner])
    if not is_lenient and (zone.tally.dnames or any(DNAME in node for node in changed.values())):
        _check_dnames(draft, zone, changed)
    if zone.apex not in changed and not zone.is_new:
        return
    apex_node = draft.node(zone, zone.apex) or {}
    number = zone.touched_by.get(zone.apex, 0)
    if SOA not in apex_node:
        why = Reason.NO_SOA.line(name_text(zone.apex))
        draft.refuse(why, number)
    if NS not in apex_node and _has_lost_ns(command, zone, number):
        draft.refuse(
            Reason.NO_NS.line(name_text(zone.apex)),
            number,
        )


def _reason(draft: Draft, zone: DraftZone, finding: ZoneFinding) -> str:
    """Return the text of *finding*, with a hint if a CNAME conflicts with a pool."""
    pools = zone.overlay(POOLS) if finding.is_cname_clash else None
    if pools is None or not draft.snapshot.node(pools.zone_id, finding.owner):
        return finding.text
    return Reason.CNAME_AT_POOL.line(*finding.message.values.values())


def _has_lost_ns(command: Command, zone: DraftZone, number: int) -> bool:
    """Return whether it is an error that *zone* now has no NS records at its apex. It is if the
    apex had some before, unless the command's operation at position *number* may leave a zone
    without them, as a zone file import may."""
    if number and command.operations[number - 1].may_lack_ns:
        return False
    return zone.created_from is not None or NS in (zone.originals.get(zone.apex) or {})


def _has_grown(finding: ZoneFinding, before: Node, after: Node) -> bool:
    """Return whether the quantity that exceeds its limit in *finding* grew from *before* to
    *after*.  Always true if *finding* is not about a limit."""
    if finding.is_oversized:
        return node_octets(after) > node_octets(before)
    rrtype = finding.rrtype
    records = len(before[rrtype].rdatas) if rrtype in before else 0
    is_more = len(after) > len(before) or len(after[rrtype].rdatas) > records
    return is_more or not finding.is_over_limit


def _check_dnames(draft: Draft, zone: DraftZone, changed: dict[WireName, dict[int, RRset]]) -> None:
    """Refuse names below a DNAME (RFC 6672 section 2.4)."""
    for owner, node in changed.items():
        for above in ancestors(owner):
            if {NSEC3}.issuperset(node) or above == zone.apex:
                break
            upper = parent(above)
            if DNAME in (draft.node(zone, upper) or {}):
                _refuse_below(draft, zone, owner, upper)
        if DNAME in node and DNAME not in (zone.originals[owner] or {}):
            below = draft.snapshot.successor(zone.zone_id, owner)
            while below is not None and is_subdomain(below, owner):
                if below not in changed:
                    _refuse_below(draft, zone, below, owner)
                    break
                below = draft.snapshot.successor(zone.zone_id, below)


def _refuse_below(draft: Draft, zone: DraftZone, owner: WireName, dname: WireName) -> None:
    number = zone.touched_by.get(owner, zone.touched_by.get(dname, 0))
    draft.refuse(
        Reason.BELOW_DNAME.line(name_text(owner), name_text(dname)),
        number,
    )


def _may_clash(command: Command, zone: DraftZone, owner: WireName) -> bool:
    """Return whether a CNAME may coexist with other data at *owner*.  Such data can be imported
    from the legacy format, may stay once it exists, and can be restored by UNDO."""
    number = zone.touched_by[owner]
    if number and command.operations[number - 1].may_clash:
        return True
    before = zone.originals[owner] or {}
    return any(f.is_cname_clash for f in check_node(owner, before, owner == zone.apex))


def _publish(
    draft: Draft,
    command: Command,
    zone: DraftZone,
    changed: dict[WireName, dict[int, RRset]],
    diff: list[RRsetDiff],
    *,
    has_edits: bool,
) -> ZoneDiff:
    published = zone.published
    serial = _serial(draft, zone, command, diff, has_edits=has_edits)
    apex_node = draft.edit(zone, zone.apex)
    soa_before = (zone.originals[zone.apex] or {}).get(SOA)
    soa = apex_node[SOA] = with_serial(apex_node[SOA], serial)
    changed[zone.apex] = apex_node
    if any(entry.rrtype == SOA for entry in diff):
        diff = [e for e in diff if e.rrtype != SOA]
        diff.append(RRsetDiff(zone.apex, SOA, soa_before, soa))
    if _drop_stale_digest(draft, zone, apex_node, serial):
        diff = [e for e in diff if (e.owner, e.rrtype) != (zone.apex, ZONEMD)]
        if digests := (zone.originals[zone.apex] or {}).get(ZONEMD):
            diff.append(RRsetDiff(zone.apex, ZONEMD, digests, None))
    tally = zone.tally
    header = ZoneHeader(
        zone.zone_id,
        serial,
        zone.flags,
        zone.kind,
        negative_ttl_s(soa),
        tally.names,
        tally.records,
        tally.cuts,
        tally.dnames,
        tally.wildcards,
        tally.digest,
        zone.origin,
        zone.overlays,
    )
    rows = RowsChange(zone.zone_id, tally, changed)
    draft.effects.zones.append(ZoneChange(zone.apex, header, rows))
    if zone.is_new:
        if published is not None:
            left = () if zone.overlays == published.overlays else published.overlays
            former = msgspec.structs.replace(published, overlays=left)
            draft.release_rows(published.zone_id, zone.apex, former)
        has_old_id = zone.zone_id < draft.meta.next_zone_id
        is_restored = has_old_id and draft.snapshot.dead_zone(zone.zone_id) is not None
        if is_restored:
            draft.effects.dead[zone.zone_id] = None
        if zone.created_from is not None:
            name = name_text(zone.apex)
            draft.notes.append(Note.ZONE_CREATED.line(name))
        # Earlier revisions also used the restored rows, and rolling back to them needs the diff.
        is_told = is_restored and draft.meta.schema > 1
        if zone.is_imported or (published is not None and not is_told):
            diff = []
    return ZoneDiff(
        zone.apex,
        GONE if published is None else published.serial,
        serial,
        _zone_id(published),
        zone.zone_id,
        tuple(diff),
    )


def _serial(
    draft: Draft, zone: DraftZone, command: Command, diff: list[RRsetDiff], *, has_edits: bool
) -> int:
    """Return the new serial of the zone.

    A serial from the primary server, the zone file or a signed SOA takes precedence. Otherwise the
    result is later than every serial published at this apex, and not lower than
    `Command.serial_floor` (the time, if the zone `has_time_serials`) or the serial in a
    user-supplied SOA. *has_edits* says whether the command changes the zone's views or pools.
    """
    apex_node = draft.node(zone, zone.apex)
    assert apex_node is not None
    own = soa_serial(apex_node[SOA].rdatas[0])
    if zone.is_copy:
        return own
    published = zone.published
    is_whole = zone.is_new and not diff and not has_edits
    if (
        is_whole
        and published is not None
        and published.digest == zone.tally.digest
        and zone.overlays == published.overlays
    ):
        return published.serial  # the same contents were loaded again
    if is_signed(apex_node):
        is_respelled = diff and all(
            without_spelling(entry.before) == without_spelling(entry.after) for entry in diff
        )
        if published is not None and not is_later(own, published.serial) and not is_respelled:
            draft.refuse(Reason.STALE_SIGNED.line(name_text(zone.apex), own, published.serial))
        return own
    if zone.file_serial is not None:
        return _serial_for_file(draft, zone, zone.file_serial)
    floor = command.serial_floor
    may_use_time = floor and draft.meta.schema >= TIME_SERIALS_SINCE
    if may_use_time and has_time_serials(draft.value(zone_key(zone.apex))):
        floor = command.proposed_at_ms // 1000
    floors = (floor, zone.requested_serial)
    used = [] if zone.published is None else [zone.published.serial]
    if zone.is_new:
        retired = draft.snapshot.retired_serial(zone.apex)
        used += [serial for serial in (retired, zone.serial_floor or None) if serial is not None]
    if used:
        latest = used[0]
        for serial in used[1:]:
            latest = serial if is_later(serial, latest) else latest
        return serial_after(latest, *floors)
    return serial_from(own, *floors)


def _serial_for_file(draft: Draft, zone: DraftZone, serial: int) -> int:
    """Return the zone file's *serial*.  If that would not advance the last published serial, return
    the successor of the published serial instead, and add a warning."""
    published = zone.published
    last = draft.snapshot.retired_serial(zone.apex) if published is None else published.serial
    if last is None or is_later(serial, last) or (published is None and serial == last):
        return serial
    raised = serial_after(last)
    draft.notes.append(StoredWarning.SERIAL_RAISED.line(name_text(zone.apex), raised, serial, last))
    return raised


def _drop_stale_digest(
    draft: Draft, zone: DraftZone, apex_node: dict[int, RRset], serial: int
) -> bool:
    """Remove the ZONEMD records from *apex_node* if they no longer match the zone's contents or its
    new *serial*.  Return whether they were removed.

    Digests from a zone file are never recomputed, and a wrong digest would make secondary servers
    reject the zone (RFC 8976 section 4).
    """
    if ZONEMD not in apex_node or is_signed(apex_node) or is_secondary(zone):
        return False
    is_right = all(each.serial == serial for each in parse_digests(apex_node))
    if is_right and not _differs_from_file(draft, zone):
        return False
    del apex_node[ZONEMD]
    draft.notes.append(StoredWarning.DIGEST_REMOVED.line(name_text(zone.apex)))
    return True


def _differs_from_file(draft: Draft, zone: DraftZone) -> bool:
    """Return whether the command imports a file for *zone*, but the resulting zone differs from
    that file because it also contains other changes."""
    files = draft.file_digests.get(zone.apex)
    if files is None:
        return False
    total = int.from_bytes(zone.tally.digest, "big")
    for owner, node in zone.nodes.items():
        total += node_hash(owner, node) - node_hash(owner, zone.originals[owner] or {})
    return (total % DIGEST_MODULUS).to_bytes(32, "big") not in files
