"""Convert a store into the store of a new single-member cluster, raising all zone serials above any
previously published."""

from dataclasses import dataclass

import msgspec

from dns_node.dns.zone.owner import has_own_serials, is_secondary, owner_of
from dns_node.dns.zone.signed import is_signed
from dns_node.store import layout, rows
from dns_node.store.history import HistoryRow
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.tallies import tally_of
from dns_node.store.transaction import WriteTransaction
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import SOA
from dns_node.wire.soa import is_later, negative_ttl_s, serial_from, with_serial

INDEX_MIN = 2
"""Minimum applied index, because a journal starts with two entries that the store has applied."""

GAP_MIN = 1_000_000
GAP_MAX = 1 << 30
GAP_PER_S = 1000
"""Assumed upper bound on the changes per second to one zone; more than a disk can make durable."""

_SERIALS = 1 << 32
_STEP_MAX = _SERIALS // 2 - GAP_MIN
"""A larger step would look like a step back to a secondary server that has the old serial."""


@dataclass(frozen=True, slots=True)
class Seed:
    """The parameters of the new single-member cluster.

    *cluster_uuid* and *member* identify the cluster and its only member. *at_ms* (Unix time),
    *interface*, *actor* and *text* are recorded in the history. *serial_gap* is the amount by which
    every zone serial is raised. It is added to *serial_floor* if that is later than the serial: the
    old cluster may have changed the zone since, which gave it a serial of that date.
    """

    cluster_uuid: str
    member: rows.Member
    at_ms: int
    interface: str
    actor: str
    text: str
    serial_gap: int
    serial_floor: int = 0


def gap_after(elapsed_ms: int) -> int:
    """Return the amount by which to raise zone serials, given that other nodes may have kept
    changing the zones for *elapsed_ms*.

    The amount is enough for any rate of changes, but less than half of the serial space (RFC 1982
    section 3.2).
    """
    return max(GAP_MIN, min(GAP_MAX, elapsed_ms * GAP_PER_S // 1000))


def known_serials(snapshot: LmdbSnapshot) -> dict[WireName, int]:
    """Return the latest serial of every zone that is or was published."""
    found = {layout.parse_zone_key(key): int.from_bytes(value, "big")
             for key, value in snapshot.rows_of("retired")}  # fmt: skip
    for apex, header in snapshot.zones():
        known = found.get(apex)
        if known is None or is_later(header.serial, known):
            found[apex] = header.serial
    return found


def reseed(transaction: WriteTransaction, seed: Seed, serials: dict[WireName, int]) -> None:
    """Turn the store into that of the new single-member cluster *seed*, in one revision. Zone
    serials are raised above *serials*, the highest ones that the old cluster published."""
    meta = transaction.meta()
    _raise_serials(transaction, serials, seed)
    for member in transaction.members():
        transaction.put_member(member.node, None)
    transaction.put_member(seed.member.node, seed.member)
    for token, _ in transaction.tokens():
        transaction.put_token(token, None)
    for key, header in list(transaction.sources()):
        # The new machines may lack the zone files; that must not remove the zones that were just
        # restored.
        transaction.put_source(key, msgspec.structs.replace(header, is_listed=False))
    transaction.put_cluster_uuid(seed.cluster_uuid)
    transaction.put_applied(max(meta.applied_index, INDEX_MIN), meta.applied_term)
    revision = meta.revision + 1
    # List no zones in the history row: their contents may have changed without a recorded diff.
    row = HistoryRow(revision, seed.at_ms, seed.interface, seed.actor, "", (), (), (seed.text,))
    transaction.put_history(row)
    transaction.put_revision(revision, meta.next_zone_id)


def _raise_serials(transaction: WriteTransaction, serials: dict[WireName, int], seed: Seed) -> None:
    for apex, header in list(transaction.zones()):
        # A secondary zone with a higher serial than its primary's would never be refreshed.
        is_kept = is_secondary(header) and not has_own_serials(owner_of(header))
        serial = header.serial if is_kept else _raised(serials.get(apex, header.serial), seed)
        node = dict(transaction.node(header.zone_id, apex) or {})
        if is_signed(node):
            # The signature covers the serial.  The signer of the zone starts from this one instead.
            transaction.put_retired_serial(apex, serial)
            continue
        node[SOA] = with_serial(node[SOA], serial)
        tally = transaction.put_rows(header.zone_id, tally_of(header), {apex: node})
        fresh = msgspec.structs.replace(
            header,
            serial=serial,
            negative_ttl_s=negative_ttl_s(node[SOA]),
            **msgspec.structs.asdict(tally),
        )
        for overlay in header.overlays:
            row = transaction.node(overlay.published_id, apex) or {}
            if SOA in row:
                fresh = transaction.put_overlay(fresh, overlay, {}, {apex: {**row, SOA: node[SOA]}})
        transaction.put_zone(apex, fresh)
    for apex, serial in serials.items():
        if transaction.zone(apex) is None:
            transaction.put_retired_serial(apex, _raised(serial, seed))


def _raised(serial: int, seed: Seed) -> int:
    step = (serial_from(serial, seed.serial_floor) - serial) % _SERIALS + seed.serial_gap
    return serial_from((serial + min(step, _STEP_MAX)) % _SERIALS)
