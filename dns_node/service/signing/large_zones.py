"""Planning for large zones that this cluster signs.

Decides which changes require signing a whole zone, and how to complete such a change once the
signed rows are staged. No I/O; `large_signing` carries out the decisions.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from random import Random
from typing import Final

import msgspec

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import Precondition, SecretIs, ZoneIs
from dns_node.cluster.operations.needs import secret_name
from dns_node.cluster.operations.note_keys import AWAITED, signing_key, superseded_note
from dns_node.cluster.operations.overlays import PutInOverlay
from dns_node.cluster.operations.records import Replace
from dns_node.cluster.operations.sealing import unseal
from dns_node.cluster.operations.staging import PublishRows
from dns_node.cluster.operations.tenures import read_tenures
from dns_node.cluster.operations.zones import PutSigned, RestoreZone
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Hint
from dns_node.dns.dnssec.validity import SigningTime
from dns_node.dns.zone.nsec_chain import OF_SIGNER, without_signing
from dns_node.dns.zone.owner import is_secondary
from dns_node.dns.zone.signed import is_signed
from dns_node.service.keys.zone_keys import EARLY, ZoneKeys, after_caches_ms, own_rrsets
from dns_node.service.requests.mass_removal import Loss
from dns_node.service.requests.request import Edits, LargeZone
from dns_node.service.signing.former_keys import with_exchanged_keys
from dns_node.service.signing.restored_zones import needs_our_keys, would_go_back
from dns_node.service.signing.zone_signing import (
    SIGNED_AT_ONCE,
    find_due,
    find_edited,
    is_ours,
    is_signed_by,
    is_signed_with,
    last_serial,
    later_soa,
    open_keys,
    put_keys,
    sign_nodes,
)
from dns_node.store.cached_ttls import cached_ttl_s
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.rows import parse_dead
from dns_node.wire.names import name_text
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import CDNSKEY, CDS, DNSKEY, NSEC3, NSEC3PARAM, SOA, ZONEMD
from dns_node.wire.soa import soa_serial, with_serial

CAUGHT_UP: Final = 100
"""Maximum number of concurrently changed names that are signed in the final command."""


def find_large(
    snapshot: LmdbSnapshot,
    edits: Edits,
    keys: Mapping[str, bytes],
    now: SigningTime,
    *,
    is_forced: bool,
) -> Edits:
    """Return *edits* with `Edits.large` listing the zones that must be signed in advance. Raises
    InputError if a zone can't be signed."""
    operations: list[Operation] = []
    large: list[LargeZone] = []
    signed = {each.apex for each in edits.operations if isinstance(each, PutSigned)}
    restored: set[WireName] = set()
    for operation in edits.operations:
        zone = None
        if isinstance(operation, PublishRows) and operation.apex not in signed:
            zone = _find_file(snapshot, operation, keys, now, is_forced=is_forced)
            if zone is not None:  # The stored record of the file's contents is unsigned.
                operations.append(msgspec.structs.replace(operation, mode="adopt"))
        elif isinstance(operation, RestoreZone):
            zone = _find_restored(snapshot, operation, edits, keys, now)
        elif isinstance(operation, Replace) and operation.apex in restored:
            continue  # It is in `LargeZone.changed`.
        if zone is None:
            operations.append(operation)
            continue
        large.append(zone)
        operations.append(PutSigned(zone.apex, ()))
        if isinstance(operation, RestoreZone):
            restored.add(zone.apex)
            operations += _copy_overlays(snapshot, operation)
    if not large:
        return edits
    return replace(edits, operations=tuple(operations), large=(*edits.large, *large))


def _copy_overlays(snapshot: LmdbSnapshot, operation: RestoreZone) -> list[PutInOverlay]:
    """Return the operations that bring back the views and pools that were deleted with a zone. Its
    newly signed rows are published as new contents, which keep those that the zone has now."""
    dead, header = snapshot.dead_zone(operation.zone_id), snapshot.zone(operation.apex)
    if dead is None or dead.header is None or not dead.header.overlays:
        return []
    rrsets: dict[str, dict[tuple[WireName, int], RRset | None]] = {}
    for overlay in header.overlays if header else ():
        rows = snapshot.walk(overlay.zone_id)
        rrsets[overlay.name] = {(owner, rrtype): None for owner, node in rows for rrtype in node}
    for overlay in dead.header.overlays:
        rows = snapshot.walk(overlay.zone_id)
        kept = {(owner, rrtype): node[rrtype] for owner, node in rows for rrtype in node}
        rrsets.setdefault(overlay.name, {}).update(kept)
    return [
        PutInOverlay(operation.apex, name, tuple((*place, each) for place, each in found.items()))
        for name, found in rrsets.items()
    ]


def _find_file(
    snapshot: LmdbSnapshot,
    operation: PublishRows,
    keys: Mapping[str, bytes],
    now: SigningTime,
    *,
    is_forced: bool,
) -> LargeZone | None:
    """Return the `LargeZone` to sign if *operation* replaces a zone that this cluster signs with a
    large file, otherwise None."""
    apex, header = operation.apex, snapshot.zone(operation.apex)
    stage = snapshot.stage(operation.stage)
    if operation.mode not in ("new", "replace", "copy") or header is None or stage is None:
        return None
    if not is_ours(snapshot, apex, header, keys):
        return None
    if operation.mode == "copy":
        what = f"{name_text(apex)} is signed here, and too large to be signed during a transfer."
        raise InputError(
            [
                Problem(
                    "",
                    what,
                    Hint(
                        f"DNSSEC {name_text(apex)} off ends its signatures.",
                        page="Turn off its signing.",
                    ),
                )
            ]
        )
    zone_keys = open_keys(snapshot, apex, keys)
    node = snapshot.node(stage.zone_id, apex) or {}
    if is_signed(node) and not is_signed_with(node, zone_keys):
        if is_forced:
            return None
        what = f"the file was signed elsewhere, and {name_text(apex)} is signed here."
        hint = Hint(
            "Load the file without signatures, or add force to stop signing the zone here.",
            page="Load the file without signatures.",
        )
        raise InputError([Problem("", what, hint)])
    secret, origin = snapshot.secret(secret_name(apex)), operation.source_path or header.origin
    changed: dict[WireName, Node] = {}
    if SOA in node and would_go_back(snapshot, apex, soa_serial(node[SOA].rdatas[0]), now.ms):
        changed[apex] = {**node, SOA: with_serial(node[SOA], header.serial)}
    return LargeZone(
        apex, stage.zone_id, stage.tally.names, zone_keys, secret, origin, is_followed=False,
        changed=changed,
    )  # fmt: skip


def _find_restored(
    snapshot: LmdbSnapshot,
    operation: RestoreZone,
    edits: Edits,
    keys: Mapping[str, bytes],
    now: SigningTime,
) -> LargeZone | None:
    """Return the `LargeZone` to sign in advance if the contents that *operation* restores need more
    than the renewal of some signatures, otherwise None. That includes contents that were signed
    with earlier keys, and those that further *edits* take back to an earlier revision."""
    apex, dead = operation.apex, snapshot.dead_zone(operation.zone_id)
    header = snapshot.zone(apex)
    if (
        dead is None
        or dead.header is None
        or dead.apex != apex
        or (header and is_secondary(header))
    ):
        return None  # Apply refuses it.
    zone_id, secret = dead.header.zone_id, snapshot.secret(secret_name(apex))
    snapshot = with_exchanged_keys(snapshot, edits.operations)
    if (zone_keys := _find_keys_to_restore(snapshot, apex, zone_id, keys)) is None:
        return None
    changed: dict[WireName, dict[int, RRset]] = {}
    for each in edits.operations:
        if isinstance(each, Replace) and each.apex == apex:
            node = changed.setdefault(each.owner, dict(snapshot.node(zone_id, each.owner) or {}))
            node.pop(each.rrtype, None)
            if each.rdatas:
                spelling = each.spelled_owner, each.spelled_rdatas
                node[each.rrtype] = RRset(each.rrtype, each.ttl_s or 0, each.rdatas, (), *spelling)
    is_current = not changed and _is_signed_as(snapshot, apex, zone_id, zone_keys)
    if is_current and len(find_due(snapshot, apex, zone_id, now)) < SIGNED_AT_ONCE:
        return None  # `sign_command` does it.
    node = changed.setdefault(apex, dict(snapshot.node(zone_id, apex) or {}))
    node[SOA] = with_serial(node[SOA], last_serial(snapshot, apex) or dead.header.serial)
    planned_at_ms = None if secret == snapshot.secret(secret_name(apex)) else now.ms
    return LargeZone(
        apex, zone_id, dead.header.names, zone_keys, secret, dead.header.origin, planned_at_ms,
        is_followed=False, changed=changed,
    )  # fmt: skip


def _find_keys_to_restore(
    snapshot: LmdbSnapshot, apex: WireName, zone_id: int, keys: Mapping[str, bytes]
) -> ZoneKeys | None:
    """Return the keys that must sign the earlier contents *zone_id* of the zone at *apex*, or None
    if these are restored as they are. Raises InputError if their keys were deactivated."""
    if snapshot.secret(secret_name(apex)) is None:
        return None
    header, restored = snapshot.zone(apex), snapshot.node(zone_id, apex) or {}
    dead = (parse_dead(value) for _, value in snapshot.rows_of("dead"))
    earlier = sorted((each for each in dead if each.apex == apex), key=lambda each: -each.revision)
    known, wanted = read_tenures(snapshot, apex), snapshot.dead_zone(zone_id)
    tenure = wanted and known.at(wanted.revision - 1)  # Another owner's versions don't count.
    own = (each.header for each in earlier if known.at(each.revision - 1) == tenure)
    headers = filter(None, (header if tenure == known.current else None, *own))
    versions = [*(snapshot.node(each.zone_id, apex) or {} for each in headers), restored]
    if not is_signed(versions[0]) and not is_signed(restored):
        return None
    zone_keys = open_keys(snapshot, apex, keys)
    if not zone_keys.signing:
        if header is None or not is_signed(restored):
            return None
        hint = Hint(
            f"DNSSEC {name_text(apex)} on signs it again.", page="Turn on its signing first."
        )
        what = "the keys that signed the zone are no longer active."
        raise InputError([Problem("UNDO", what, hint)])
    note = snapshot.value(signing_key(apex))
    is_superseded = header is None and note == superseded_note(earlier[0].revision)
    is_awaited = note == AWAITED or is_superseded
    return zone_keys if needs_our_keys(versions, zone_keys, is_awaited=is_awaited) else None


def _is_signed_as(snapshot: LmdbSnapshot, apex: WireName, zone_id: int, keys: ZoneKeys) -> bool:
    """Return whether the rows under *zone_id* have the keys and the kind of chain that signing with
    *keys* would give them."""
    node = snapshot.node(zone_id, apex) or {}
    if keys.is_rolling or not is_signed(node) or not is_signed_by(node, keys):
        return False
    own = {each.rrtype: each.rdatas for each in own_rrsets(apex, keys)}
    if own != {t: node[t].rdatas for t in (DNSKEY, CDS, CDNSKEY, NSEC3PARAM) if t in node}:
        return False
    if not keys.is_hashed:
        return True
    link = next(row[NSEC3] for _, row in snapshot.walk(zone_id) if NSEC3 in row)
    return bool(link.rdatas[0][1] & 1) == keys.has_opt_out


def compute_restore_loss(snapshot: LmdbSnapshot, zones: Iterable[LargeZone]) -> Loss:
    """Return the number of records that each of *zones* would lose by being restored to its earlier
    contents, as a `Loss` for the guard against mass deletion."""
    found = []
    for zone in zones:
        header, dead = snapshot.zone(zone.apex), snapshot.dead_zone(zone.zone_id)
        if header is not None and dead is not None and dead.header is not None:
            found.append((zone.apex, header.records - dead.header.records, header.records))
    return Loss(records=tuple(found))


def find_current(
    snapshot: LmdbSnapshot, zones: Iterable[LargeZone], keys: Mapping[str, bytes]
) -> tuple[LargeZone, ...]:
    """Reload the ids, keys and edits of *zones*, which may have changed while queued for
    signing."""
    found = []
    for zone in zones:
        header = snapshot.zone(zone.apex)
        if zone.is_followed and header is not None:
            zone = replace(zone, zone_id=header.zone_id, names=header.names)
        has_stored_keys = zone.planned_at_ms is None
        if (has_stored_keys and not zone.is_followed) or zone.edited is not None:
            secret = snapshot.secret(secret_name(zone.apex))
            zone = replace(zone, keys=open_keys(snapshot, zone.apex, keys), secret=secret)
        if zone.edited is not None:
            zone = replace(zone, changed=find_edited(snapshot, zone.edited, zone.apex, keys))
        found.append(zone)
    return tuple(found)


@dataclass(frozen=True, slots=True)
class Remainder:
    """The final step of signing a large zone in the background: the *nodes* that changed meanwhile,
    up to *revision*, and the preconditions for publishing the zone."""

    revision: int
    nodes: PutSigned
    conditions: tuple[Precondition, ...]
    operations: tuple[Operation, ...]
    """The operations that publish the staged rows and then apply *nodes*."""


class ReplacedError(Exception):
    """The whole zone was replaced during signing, so signing has to start over."""


def find_remainder(
    snapshot: LmdbSnapshot,
    zone: LargeZone,
    stage: bytes,
    since: int,
    keys: Mapping[str, bytes],
    now: SigningTime,
    rng: Random,
) -> Remainder:
    """Sign the names of *zone* that changed after revision *since*, and build the operations that
    publish them together with the already signed rows in *stage*.

    Raises InputError if the rows can no longer be published, and ReplacedError if the whole zone
    was replaced meanwhile, so that signing must start over.
    """
    apex, header, rows = zone.apex, snapshot.zone(zone.apex), snapshot.stage(stage)
    if rows is None:
        raise InputError([Problem(name_text(apex), "its signed rows are gone.", "Try again.")])

    def is_staged(owner: WireName, node: Node) -> bool:
        return without_signing(node) == without_signing(snapshot.node(rows.zone_id, owner))

    changed: dict[WireName, Node] = {}
    current = rows.zone_id
    if zone.is_followed:
        if header is None:
            raise InputError([Problem(name_text(apex), "was dropped while it was signed.")])
        current = header.zone_id
        if current != zone.zone_id:
            raise ReplacedError
        for owner in (*zone.changed, *find_changed(snapshot, apex, since)):
            changed[owner] = snapshot.node(current, owner) or {}
        if zone.edited is not None:
            changed |= find_edited(snapshot, zone.edited, apex, keys)
    node = dict(changed.pop(apex, {}) or snapshot.node(current, apex) or {})
    node[SOA] = later_soa(node[SOA], header)
    changed = {owner: each for owner, each in changed.items() if not is_staged(owner, each)}
    changed[apex] = node
    if zone.keys is None:
        nodes = PutSigned.of(apex, {o: without_signing(each) for o, each in changed.items()})
    else:
        published = snapshot.node(zone.zone_id if header is None else header.zone_id, apex)
        nodes = sign_nodes(
            snapshot, apex, rows.zone_id, zone.keys, changed, now,
            has_digest=ZONEMD in (published or {}),
        )  # fmt: skip
    publish = PublishRows(stage, apex, "sign", rows.tally.digest, "", zone.origin)
    operations: tuple[Operation, ...] = (publish, nodes)
    name = secret_name(apex)
    if zone.keys is not None and zone.planned_at_ms is not None:
        postponed = zone.keys
        if postponed.since_ms == zone.planned_at_ms:  # A wait begins with these signatures.
            until_ms = after_caches_ms(now.ms, cached_ttl_s(snapshot, apex, now))
            postponed = _postpone(postponed, until_ms)
        operations = (put_keys(snapshot, apex, postponed, keys, rng), *operations)
    is_now = ZoneIs(apex, None) if header is None else ZoneIs(apex, header.zone_id, header.serial)
    conditions = is_now, _has_same_keys(snapshot, name, zone.secret, keys)
    return Remainder(snapshot.revision(), nodes, conditions, operations)


def _has_same_keys(
    snapshot: LmdbSnapshot, name: str, sealed: str | None, keys: Mapping[str, bytes]
) -> SecretIs:
    """Return the condition that the secret *name* still holds the zone keys in *sealed*. New
    cluster keys change only their encryption, which is no reason to discard the signatures."""
    current, plain = snapshot.secret(name), unseal(sealed or "", name, keys)
    is_same = plain is not None and plain == unseal(current or "", name, keys)
    return SecretIs(name, current if is_same else sealed)


def _postpone(keys: ZoneKeys, until_ms: int) -> ZoneKeys:
    """Return *keys* with their waiting periods extended to *until_ms*, because the old records were
    still served while the zone was being signed, perhaps with longer TTLs."""
    if keys.delegation == EARLY:
        keys = msgspec.structs.replace(keys, delegation_ms=max(keys.delegation_ms, until_ms))
    return msgspec.structs.replace(keys, until_ms=keys.until_ms and max(keys.until_ms, until_ms))


def find_changed(snapshot: LmdbSnapshot, apex: WireName, since: int) -> Iterator[WireName]:
    """Yield the names in the zone at *apex* whose records were edited after the revision *since*.
    Raises ReplacedError if the history no longer goes back that far."""
    if snapshot.meta().history_horizon > since + 1:
        raise ReplacedError
    for revision in range(since + 1, snapshot.revision() + 1):
        row = snapshot.history(revision)
        for zone in row.zones if row is not None else ():
            if zone.apex == apex:
                for entry in zone.diff:
                    if entry.rrtype not in OF_SIGNER:
                        yield entry.owner


def complete(edits: Edits, remainders: Mapping[WireName, Remainder]) -> Edits:
    """Return *edits* with each large zone's placeholder replaced by the operations that publish
    it."""
    operations: list[Operation] = []
    conditions = list(edits.preconditions)
    for operation in edits.operations:
        is_place = isinstance(operation, PutSigned) and operation.apex in remainders
        if isinstance(operation, PutSigned) and is_place:
            operations += remainders[operation.apex].operations
            conditions += remainders[operation.apex].conditions
        else:
            operations.append(operation)
    return replace(edits, operations=tuple(operations), preconditions=tuple(conditions), large=())
