"""Planning for large zones that this cluster signs.

Decides which changes require signing a whole zone, and how to complete such a change once the
signed rows are staged. No I/O; `large_signing` carries out the decisions.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Final

import msgspec

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import Precondition, SecretIs, ZoneIs
from dns_node.cluster.operations.needs import secret_name
from dns_node.cluster.operations.overlays import PutInOverlay
from dns_node.cluster.operations.sealing import unseal
from dns_node.cluster.operations.staging import PublishRows
from dns_node.cluster.operations.zones import PutSigned, RestoreZone
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Hint
from dns_node.dns.dnssec.validity import SigningTime
from dns_node.dns.zone.nsec_chain import OF_SIGNER, without_signing
from dns_node.dns.zone.signed import is_signed
from dns_node.service.changes.mass_removal import Loss
from dns_node.service.changes.request import Edits, LargeZone
from dns_node.service.changes.zone_signing import (
    SIGNED_AT_ONCE,
    find_due,
    find_edited,
    is_ours,
    is_signed_with,
    later_soa,
    open_keys,
    put_keys,
    sign_nodes,
)
from dns_node.service.signing.zone_keys import EARLY, ZoneKeys, own_rrsets
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.names import name_text
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import NSEC3PARAM, SOA, ZONEMD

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
    for operation in edits.operations:
        zone = None
        if isinstance(operation, PublishRows) and operation.apex not in signed:
            zone = _find_file(snapshot, operation, keys, is_forced=is_forced)
            if zone is not None:  # The stored record of the file's contents is unsigned.
                operations.append(msgspec.structs.replace(operation, mode="adopt"))
        elif isinstance(operation, RestoreZone):
            zone = _find_restored(snapshot, operation, keys, now)
        if zone is None:
            operations.append(operation)
            continue
        large.append(zone)
        operations.append(PutSigned(zone.apex, ()))
        if isinstance(operation, RestoreZone) and snapshot.zone(zone.apex) is None:
            operations += _copy_overlays(snapshot, operation)
    if not large:
        return edits
    return replace(edits, operations=tuple(operations), large=(*edits.large, *large))


def _copy_overlays(snapshot: LmdbSnapshot, operation: RestoreZone) -> list[PutInOverlay]:
    """Return the operations that bring back the views and pools of a deleted zone. Its newly signed
    rows are published as a new zone, which has none."""
    dead, copies = snapshot.dead_zone(operation.zone_id), []
    for overlay in dead.header.overlays if dead and dead.header else ():
        rows = snapshot.walk(overlay.zone_id)
        rrsets = tuple((owner, each.rrtype, each) for owner, node in rows for each in node.values())
        copies.append(PutInOverlay(operation.apex, overlay.name, rrsets))
    return copies


def _find_file(
    snapshot: LmdbSnapshot, operation: PublishRows, keys: Mapping[str, bytes], *, is_forced: bool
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
    return LargeZone(
        apex, stage.zone_id, stage.tally.names, zone_keys, secret, origin, is_followed=False
    )


def _find_restored(
    snapshot: LmdbSnapshot, operation: RestoreZone, keys: Mapping[str, bytes], now: SigningTime
) -> LargeZone | None:
    """Return the `LargeZone` to sign in advance if the contents that *operation* restores can't be
    signed in one command, otherwise None. Raises InputError if restoring them would turn signing
    off or change how the zone is signed."""
    apex, dead = operation.apex, snapshot.dead_zone(operation.zone_id)
    if dead is None or dead.header is None or dead.apex != apex:
        return None
    header = snapshot.zone(apex)
    if not is_ours(snapshot, apex, dead.header, keys):
        if header is not None and is_ours(snapshot, apex, header, keys):
            raise _undo_error(apex, "it turned signing on.", "off")
        was_signed = is_signed(snapshot.node(dead.header.zone_id, apex))
        if was_signed and header is not None and _has_no_active_key(snapshot, apex, keys):
            raise _undo_error(apex, "the keys that signed the zone are no longer active.", "on")
        return None
    zone_keys, node = (
        open_keys(snapshot, apex, keys),
        snapshot.node(dead.header.zone_id, apex) or {},
    )
    own = own_rrsets(apex, zone_keys)
    is_same = all(each.rdatas == node[each.rrtype].rdatas for each in own if each.rrtype in node)
    if not is_same or (NSEC3PARAM in node) != zone_keys.is_hashed:
        raise _undo_error(apex, "it changed how the zone is signed.", "nsec, nsec3 and roll")
    due = find_due(snapshot, apex, dead.header.zone_id, now)
    if len(due) < SIGNED_AT_ONCE and not zone_keys.is_rolling:
        return None  # `sign_command` does it.
    secret = snapshot.secret(secret_name(apex))
    return LargeZone(
        apex, dead.header.zone_id, dead.header.names, zone_keys, secret, dead.header.origin,
        is_followed=False,
    )  # fmt: skip


def _has_no_active_key(snapshot: LmdbSnapshot, apex: WireName, keys: Mapping[str, bytes]) -> bool:
    has_secret = snapshot.secret(secret_name(apex)) is not None
    return has_secret and not open_keys(snapshot, apex, keys).signing


def _undo_error(apex: WireName, what: str, orders: str) -> InputError:
    hint = Hint(
        f"DNSSEC {name_text(apex)} changes that; see {orders} there.",
        page="Change that in the zone's DNSSEC settings.",
    )
    return InputError([Problem("UNDO", what, hint)])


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
        if not zone.is_followed or zone.edited is not None:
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
        published = None if header is None else snapshot.node(header.zone_id, apex)
        nodes = sign_nodes(
            snapshot, apex, rows.zone_id, zone.keys, changed, now,
            has_digest=ZONEMD in (published or {}),
        )  # fmt: skip
    publish = PublishRows(stage, apex, "sign", rows.tally.digest, "", zone.origin)
    operations: tuple[Operation, ...] = (publish, nodes)
    name = secret_name(apex)
    if zone.keys is not None and zone.planned_at_ms is not None:
        postponed = _postpone(zone.keys, max(0, now.ms - zone.planned_at_ms))
        operations = (put_keys(snapshot, apex, postponed, keys), *operations)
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


def _postpone(keys: ZoneKeys, by_ms: int) -> ZoneKeys:
    """Return *keys* with their waiting periods extended by *by_ms*, because the old records were
    still served while the zone was being signed."""
    if keys.delegation == EARLY:
        keys = msgspec.structs.replace(keys, delegation_ms=keys.delegation_ms + by_ms)
    if not keys.until_ms:
        return keys
    return msgspec.structs.replace(keys, until_ms=keys.until_ms + by_ms)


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
