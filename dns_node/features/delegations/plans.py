"""Plans the changes that set up a managed delegation, update its DS records, and release it."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import replace
from random import Random

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import (
    IsInZone,
    KeyIs,
    Precondition,
    SettingIs,
    ZoneIs,
)
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.needs import AuthorizationContext, Need
from dns_node.cluster.operations.note_keys import (
    AWAITED,
    delegation_key,
    parse_delegation_key,
    signing_key,
    ttls_key,
)
from dns_node.cluster.operations.records import Remove, Replace
from dns_node.cluster.operations.wording import rrset_name
from dns_node.cluster.operations.zone_files import Import
from dns_node.config.cluster_settings import VIEWS
from dns_node.config.reverse_records import (
    REVERSE_RECORDS,
    read_followed_zones,
)
from dns_node.config.schema import Settings
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Hint, Message, Severity
from dns_node.diagnostics.printable import counted
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.owner import File, is_foreign, is_upload, owner_of
from dns_node.dns.zone.pool_choices import POOLS
from dns_node.dns.zone.record_template import fill_template
from dns_node.dns.zone.signed import is_signed
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.features.delegations.moving import (
    BASE,
    Child,
    Move,
    is_address_of,
    plan_move,
    put_rrset,
    search_below,
)
from dns_node.features.dnssec.awaited_zones import delete_signing_request
from dns_node.features.dnssec.hosted_parent import (
    Cut,
    DelegationNote,
    compute_due_ds,
    find_cut,
    find_managed_cut,
    find_obstacle,
)
from dns_node.features.dnssec.signing_plans import choose_child_keys
from dns_node.features.reverse.switches import put_switch, switches_are
from dns_node.service.changes.domain_guard import find_named
from dns_node.service.changes.hidden_records import NO_ROWS
from dns_node.service.keys.zone_keys import ENDING, KEY_TTL_S, ds_rdata
from dns_node.service.reports.answer import Refused
from dns_node.service.requests.compose import zone_template
from dns_node.service.requests.mass_removal import HINT, NO_LOSS
from dns_node.service.requests.name_servers import PLACEHOLDER_SERVERS, has_configured_servers
from dns_node.service.requests.request import Edits
from dns_node.service.requests.zone_templates import DEFAULT, SETTING
from dns_node.service.signing.zone_signing import NAME_CHARACTERS_MAX, find_keys, is_ours, put_keys
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.reader import LmdbReader
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import ancestors, is_subdomain, name_text, parent
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import AAAA, CNAME, DS, NS, SOA, A
from dns_node.wire.soa import without_serial

Glue = dict[tuple[WireName, int], RRset]
"""Address records by owner and type."""
_NOT_MOVED = "records_not_moved"


def inherit_reverse_records(
    snapshot: StoreSnapshot, cut: Cut, edits: Edits, may: Callable[[Need], bool]
) -> Edits:
    """Return *edits*, extended so that the child zone of *cut* gets reverse records for the same
    networks as its parent. If the actor *may* not turn them on, add only a warning, because other
    accounts may have the right to change the child zone."""
    stored = snapshot.setting(REVERSE_RECORDS.name)
    zones = read_followed_zones(stored)
    if cut.above not in zones or cut.apex in zones:
        return edits
    name, above, networks = name_text(cut.apex), name_text(cut.above), zones[cut.above]
    put = put_switch(snapshot, cut.apex, networks)
    if not all(map(may, put.needs(AuthorizationContext(snapshot, is_forced=False)))):
        command = " ".join(("REVERSE", name, "on", *map(str, networks)))
        warning = Message.warning(
            "no_reverse_records",
            "addresses in {child:name} get no PTR records, unlike those in {zone:name} An "
            "administrator can turn them on",
            Hint(f": {command}", page="."),
            child=name,
            zone=above,
        )
        return replace(edits, notes=(*edits.notes, warning))
    text = "reverse records are now on for {child:name}, as for {zone:name}"
    return replace(
        edits,
        operations=(*edits.operations, put),
        preconditions=(*edits.preconditions, switches_are(snapshot)),
        notes=(*edits.notes, Message.note("reverse_records_on", text, child=name, zone=above)),
    )


def require_cut(snapshot: LmdbSnapshot, apex: WireName) -> Cut:
    """Return the place of *apex* in the zone above it. Raises InputError if there is none."""
    if (cut := find_cut(snapshot, apex)) is None:
        what = f"no zone above {name_text(apex)} is in this cluster."
        raise InputError([Problem("", what, "Have its parent zone or its registrar delegate it.")])
    return cut


def find_parent_servers(
    snapshot: LmdbSnapshot, apex: WireName, settings: Settings
) -> tuple[str, ...]:
    """Return the name servers of the zone above *apex* as the default for a zone that is delegated
    from it, or none if the settings name the servers of new zones."""
    cut = find_cut(snapshot, apex)
    if cut is None or has_configured_servers(settings):
        return ()
    return tuple(map(name_text, _own_servers(snapshot, cut)))


def _own_servers(snapshot: LmdbSnapshot, cut: Cut) -> tuple[WireName, ...]:
    """Return the name servers of the parent zone itself."""
    node = snapshot.node(cut.header.zone_id, cut.above) or {}
    return node[NS].rdatas if NS in node else ()


def plan_new_zone(
    snapshot: LmdbSnapshot, apex: WireName, settings: Settings, interface: str
) -> Edits:
    """Return the edits that create the zone at *apex* from the default template; none if it
    exists."""
    if snapshot.zone(apex) is not None:
        return Edits(())
    servers = find_parent_servers(snapshot, apex, settings) or settings.auto_zones.name_servers
    start = zone_template(apex, replace(settings.auto_zones, name_servers=servers))
    lines = settings.zone_templates.get(DEFAULT, ())
    nodes = fill_template(lines, start, settings.default_ttl_s, f"{SETTING}.{DEFAULT}")
    nodes[apex][SOA] = without_serial(nodes[apex][SOA])
    rows = tuple((owner, rrset) for owner, node in nodes.items() for rrset in node.values())
    return Edits((Import(SourceKey("", interface, apex), "new", rows, (), b""),))


def plan_delegation(
    snapshot: LmdbReader, apex: WireName, creation: Edits, settings: Settings,
    keys: Mapping[str, bytes], may: Callable[[Need], bool], rng: Random, *, is_forced: bool,
) -> Edits | Refused:  # fmt: skip
    """Return the edits that delegate the zone at *apex* from the zone above it, move the hidden
    records into it, and mark the delegation as managed. They begin with *creation*, which creates
    the zone if it does not exist. *may* tells whether the actor has a right.

    Replacing a delegation to other servers is refused unless *is_forced*, and so is a new zone that
    hides records which can't move. Raises InputError if the zone can't be delegated.
    """
    cut = require_cut(snapshot, apex)
    _check_delegable(snapshot, cut, settings, keys)
    child = open_child(snapshot, apex, creation.operations, keys)
    servers = _require_servers(snapshot, cut, child)
    others = [each for each in cut.servers if each not in (*servers.rdatas, *cut.note.servers)]
    if others and not is_forced:
        what = Message.error(
            "delegated_elsewhere",
            "{zone:zone} delegates {owner:name} to other name servers ({servers:data}), which "
            "would no longer be asked.",
            zone=name_text(cut.above),
            owner=name_text(apex),
            servers=tuple(map(name_text, others)),
            type="NS",
        )
        return Refused(Code.NEEDS_FORCE, (Problem("", what, HINT),))
    # The parent's own name servers need glue too if they are in the child zone.
    needed = {*servers.rdatas, *_own_servers(snapshot, cut)}
    copied = {*needed, *cut.note.servers} if cut.is_managed and child.header else set()
    move = plan_move(snapshot, cut, child, copied)
    if move.moved:
        _check_movable(snapshot, cut)
    glue = _require_glue(cut, child, move, needed)
    due = compute_due_ds(snapshot, cut, keys)
    signing, first_ds = _plan_signing(snapshot, cut, child, keys, rng)
    note = DelegationNote(servers.rdatas, tuple(sorted(due.own | first_ds)))
    operations = (
        *creation.operations,
        *move.operations,
        *_edit_glue(snapshot, cut, glue, copied, move),
        *([] if cut.servers == servers.rdatas else [put_rrset(cut.above, apex, servers)]),
        *_edit_ds(cut, due.records | first_ds),
        *_edit_note(cut, note),
        *signing,
        *_move_inner_notes(snapshot, cut, move),
        *(DeleteKey(key) for key in _find_notes(snapshot, apex) if key != cut.key),
    )
    conditions = (*creation.preconditions, *move.preconditions, *_unchanged(snapshot, cut))
    notes = (*creation.notes, *_describe(snapshot, cut, child, move, has_stray_ds=bool(due.stray)))
    left = next((each for each in notes if each.code == _NOT_MOVED), None)
    if left and not (is_forced or child.header or cut.servers):
        what = left.replace(severity=Severity.ERROR)
        return Refused(Code.NEEDS_FORCE, (Problem("", what, HINT),))
    if signing:
        text, above = "{child:name} is signed, like {zone:name}", name_text(cut.above)
        notes += (Message.note("child_signed", text, child=name_text(apex), zone=above),)
    # The records that leave the parent zone are not lost.
    edits = replace(
        creation, operations=operations, preconditions=conditions, loss=NO_LOSS, notes=notes,
        reason=f"delegation of {name_text(apex)}",
    )  # fmt: skip
    if move.has_addresses and not cut.is_managed:
        return inherit_reverse_records(snapshot, cut, edits, may)
    return edits


def _plan_signing(
    snapshot: LmdbReader, cut: Cut, child: Child, keys: Mapping[str, bytes], rng: Random
) -> tuple[tuple[Operation, ...], frozenset[bytes]]:
    """Return the operations that sign a new *child* whose names the parent has signed so far (see
    `sign_new_zones`), and the DS records that the parent gets in the same change."""
    above, apex = find_keys(snapshot, cut.above, keys), cut.apex
    is_split = child.header is None and child.is_editable and not cut.servers
    is_secure = above is not None and above.delegation != ENDING
    if above is None or not (is_split and is_secure) or len(name_text(apex)) > NAME_CHARACTERS_MAX:
        return (), frozenset()
    zone_keys = choose_child_keys(snapshot, apex, above, keys, rng)
    put = put_keys(snapshot, apex, zone_keys, keys, rng)
    if not child.nodes:  # The leader signs a large upload afterwards, and then adds its DS record.
        return (PutKey(signing_key(apex), AWAITED), put), frozenset()
    records = frozenset(ds_rdata(apex, key) for key in zone_keys.for_parent)
    return (*delete_signing_request(snapshot, apex), put), records


def _check_delegable(
    snapshot: LmdbSnapshot, cut: Cut, settings: Settings, keys: Mapping[str, bytes]
) -> None:
    if obstacle := find_obstacle(snapshot, cut, settings, keys):
        raise InputError([obstacle])
    if CNAME in cut.node:
        what = f"{name_text(cut.apex)} has a CNAME record, which the apex of a zone can't have."
        raise InputError([Problem("", what, "Replace it by an ALIAS record first.")])


def _check_movable(snapshot: LmdbSnapshot, cut: Cut) -> None:
    """Raise InputError if records that leave the parent zone would escape from its state."""
    name = name_text(cut.above)
    if cut.header.is_suspended:
        what = f"records would move out of the suspended zone {name}"
        raise InputError([Problem("", what, "Resume that zone first.")])
    if snapshot.value(ttls_key(cut.above)) is not None:
        what = f"records that move out of {name} would keep their lowered TTLs."
        raise InputError([Problem("", what, "Restore the TTLs of that zone first.")])


def open_child(
    snapshot: LmdbSnapshot, apex: WireName, creation: Sequence[Operation], keys: Mapping[str, bytes]
) -> Child:
    """Return the contents of the zone at *apex*: the stored ones, or else those that the operations
    *creation* give it."""
    if (header := snapshot.zone(apex)) is not None:
        is_unsigned = not is_signed(snapshot.node(header.zone_id, apex))
        may_sign = is_unsigned or is_ours(snapshot, apex, header, keys)
        is_editable = may_sign and not is_foreign(owner_of(header))
        return Child(snapshot, apex, header, header.zone_id, {}, is_editable)
    new = next((each for each in find_named(creation) if each.apex == apex), None)
    stage = snapshot.stage(new.stage) if new and new.stage else None
    nodes: dict[WireName, Node] = {}
    for owner, rrset in new.adds if new else ():
        nodes[owner] = {**nodes.get(owner, {}), rrset.rrtype: rrset}
    child = Child(
        snapshot, apex, None, stage.zone_id if stage else NO_ROWS, nodes, is_editable=True
    )
    return replace(child, is_editable=not is_signed(child.node(apex)))


def _require_servers(snapshot: LmdbSnapshot, cut: Cut, child: Child) -> RRset:
    """Return the child's NS records. Raises InputError if no resolver could follow them."""
    servers, name = child.node(cut.apex).get(NS), name_text(cut.apex)
    # Zones that only this machine asks may all have the default, localhost.
    unusable = PLACEHOLDER_SERVERS.difference(_own_servers(snapshot, cut))
    if servers is None or not unusable.isdisjoint(servers.rdatas):
        what = f"{name} has no name servers that other machines can use."
        raise InputError([Problem("", what, f"Give {name} the NS records of this cluster first.")])
    return servers


def find_glue(child: Child, apex: WireName, servers: Sequence[WireName]) -> Glue:
    """Return the child's addresses of those *servers* that are at or below its *apex*."""
    nodes = {server: child.node(server) for server in servers if is_subdomain(server, apex)}
    return {(s, t): node[t] for s, node in nodes.items() for t in (A, AAAA) if t in node}


def _require_glue(cut: Cut, child: Child, move: Move, servers: set[WireName]) -> Glue:
    """Return the glue for *servers* after *move*. Raises InputError if one has no address."""
    glue = find_glue(child, cut.apex, sorted(servers))
    glue |= {at[1:]: rrset for at, rrset in move.moved.items() if is_address_of(at, servers)}
    for server in child.node(cut.apex)[NS].rdatas:
        if is_subdomain(server, cut.apex) and glue.keys().isdisjoint({(server, A), (server, AAAA)}):
            name = name_text(server)
            what = f"the name server {name} has no address in {name_text(cut.apex)}"
            raise InputError([Problem("", what, f"Add an A or AAAA record for {name} first.")])
    return glue


def _edit_glue(
    snapshot: LmdbSnapshot, cut: Cut, glue: Glue, copied: set[WireName], move: Move
) -> Iterator[Operation]:
    """Yield the operations that give the parent *glue* after *move*, and that remove its outdated
    copies of the addresses of the servers *copied*."""
    removed = {(each.owner, each.rrtype) for each in move.operations if isinstance(each, Remove)}
    there = {at[1:]: rrset for at, rrset in search_below(snapshot, cut) if at[0] == BASE}
    for owner, rrtype in there:
        if is_address_of((BASE, owner, rrtype), copied) and (owner, rrtype) not in glue:
            yield Remove(owner, rrtype, zone=cut.above)
    for at, rrset in glue.items():
        if at in removed or at not in there or there[at].rdatas != rrset.rdatas:
            yield put_rrset(cut.above, at[0], rrset)


def _edit_ds(cut: Cut, records: frozenset[bytes]) -> Iterator[Operation]:
    if records != cut.ds:
        rdatas = tuple(sorted(records))
        yield Replace(cut.apex, DS, None, rdatas, KEY_TTL_S, zone=cut.above)


def _edit_note(cut: Cut, note: DelegationNote) -> Iterator[Operation]:
    if note.compose() != cut.stored_note:
        yield PutKey(cut.key, note.compose())


def _move_inner_notes(snapshot: LmdbSnapshot, cut: Cut, move: Move) -> Iterator[Operation]:
    """Yield the operations that keep the delegations managed which *move* takes to the child."""
    for overlay, owner, rrtype in move.moved:
        key = delegation_key(cut.above, owner)
        if (overlay, rrtype) == (BASE, NS) and (value := snapshot.value(key)):
            yield DeleteKey(key)
            yield PutKey(delegation_key(cut.apex, owner), value)


def _find_notes(snapshot: LmdbSnapshot, apex: WireName) -> list[str]:
    """Return the keys of the notes about the delegation of *apex*, also from former parents."""
    found = (delegation_key(above, apex) for above in ancestors(apex) if above != apex)
    return [key for key in found if snapshot.value(key) is not None]


def _unchanged(snapshot: LmdbSnapshot, cut: Cut) -> tuple[Precondition, ...]:
    """Return the preconditions that both zones, their visibility and the note stay as they are."""
    child = snapshot.zone(cut.apex)
    return (
        ZoneIs(cut.above, cut.header.zone_id, cut.header.serial),
        ZoneIs(cut.apex, child.zone_id, child.serial) if child else ZoneIs(cut.apex, None),
        IsInZone(parent(cut.apex), cut.above),
        SettingIs(VIEWS, snapshot.setting(VIEWS)),
        KeyIs(cut.key, cut.stored_note),
    )


def _describe(
    snapshot: LmdbSnapshot, cut: Cut, child: Child, move: Move, *, has_stray_ds: bool
) -> Iterator[Message]:
    """Yield the notes and warnings for the reply."""
    name, above = name_text(cut.apex), name_text(cut.above)
    if move.moved:
        yield Message.note(
            "records_moved",
            "{records:public} moved from {zone:name} to {child:name}",
            records=counted(len(move.moved), "record set"),
            zone=above,
            child=name,
        )
    servers = child.node(cut.apex)[NS].rdatas
    if left := [at for at in move.left if not is_address_of(at, servers)]:
        overlay, owner, rrtype = left[0]
        example = f"the pool {name_text(owner)}" if overlay == POOLS else rrset_name(owner, rrtype)
        why = "has other records there" if child.is_editable else "is changed elsewhere"
        yield Message.warning(
            _NOT_MOVED,
            "{records:public} of {zone:name} could not move, such as {example:public}, because "
            "{child:name} {why:public}. Clients get only what {child:name} has.",
            records=counted(len(left), "record set"),
            zone=above,
            example=example,
            child=name,
            why=why,
        )
    if has_stray_ds:
        yield Message.warning(
            "stray_ds",
            "{zone:name} has DS records for keys that {child:name} does not have. Unless another "
            "server signs with these keys, remove the records",
            Hint(f": SHOW {name} zone={above}", page="."),
            zone=above,
            child=name,
        )
    owner_above = owner_of(cut.header)
    if isinstance(owner_above, File) and not is_upload(owner_above, cut.above) and not cut.servers:
        yield Message.warning(
            "parent_from_file",
            "{zone:name} comes from a zone file.",
            Hint(
                "RELOAD keeps this change, but LOAD replace does not: add the delegation to the "
                "file, and remove the moved records from it.",
                page="Add the delegation to that file too, and remove the moved records from it.",
            ),
            zone=above,
        )


def plan_ds_update(
    snapshot: LmdbSnapshot, apex: WireName, settings: Settings, keys: Mapping[str, bytes]
) -> Edits | None:
    """Return the edits that update the DS records of the managed delegation of *apex*, or None if
    there is nothing to do. If both the zone and its delegation are gone, the note goes too."""
    cut = find_cut(snapshot, apex)
    if cut and cut.is_managed and not cut.servers and snapshot.zone(apex) is None:
        reason = f"{name_text(apex)} and its delegation are gone"
        return Edits((DeleteKey(cut.key),), _unchanged(snapshot, cut), reason)
    if (cut := find_managed_cut(snapshot, apex, settings, keys)) is None:
        return None
    due = compute_due_ds(snapshot, cut, keys)
    note = DelegationNote(cut.note.servers, tuple(sorted(due.own)))
    if not (operations := (*_edit_ds(cut, due.records), *_edit_note(cut, note))):
        return None
    reason = f"the DS records of {name_text(apex)} follow its keys"
    return Edits(operations, _unchanged(snapshot, cut), reason)


def plan_release(snapshot: LmdbSnapshot, apex: WireName) -> Edits:
    """Return the edits that end the management of the delegation of *apex*. No record changes."""
    found = _find_notes(snapshot, apex)
    conditions = tuple(KeyIs(key, snapshot.value(key)) for key in found)
    reason = f"the delegation of {name_text(apex)} is changed by hand from now on"
    return Edits(tuple(map(DeleteKey, found)), conditions, reason)


def search_managed(snapshot: LmdbSnapshot, prefix: str) -> Iterator[tuple[WireName, WireName]]:
    """Yield (parent, child) for each managed delegation whose key begins with *prefix*."""
    for key, _ in snapshot.values(prefix):
        if (found := parse_delegation_key(key)) is not None:
            yield found
