"""Convert a store into the store of a new single-member cluster, raising all zone serials above any
previously published."""

from collections.abc import Mapping
from dataclasses import dataclass

import msgspec

from dns_node.dns.zone.owner import has_own_serials, is_secondary, owner_of
from dns_node.dns.zone.signed import is_signed
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.store import layout, rows
from dns_node.store.history import HistoryRow, parse_outline
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.tallies import tally_of
from dns_node.store.transaction import WriteTransaction
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import SOA, ZONEMD
from dns_node.wire.soa import is_later, negative_ttl_s, serial_from, with_serial

INDEX_MIN = 2
"""Minimum applied index, because a journal starts with two entries that the store has applied."""

GAP_MIN = 1_000_000
GAP_MAX = 1 << 30
GAP_PER_S = 1000
"""Assumed upper bound on the changes per second to one zone; more than a disk can make durable."""
BUSY_MS_MAX = 86_400_000
"""How long a zone is assumed to change at that rate."""
LATER_GAP_PER_S = 10
"""Assumed upper bound on the average changes per second after that."""

_SERIALS = 1 << 32


@dataclass(frozen=True, slots=True)
class KnownSerial:
    """The serials of a zone in the old cluster.

    The zone continues from *latest*. *published* is the last serial that secondary servers could
    transfer. It is earlier than *latest* if a restore or a recovery has raised the serial while the
    zone was deleted, or without signing the zone.
    """

    latest: int
    published: int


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

    The amount grows with the time, so that a second restore of a backup overtakes the first. But it
    grows slowly after a day: once a serial is half of the serial space ahead of today's date, the
    next change jumps to that date, which a lagging secondary server takes for a step back (RFC 1982
    section 3.2).
    """
    span_ms = abs(elapsed_ms)  # It is negative if a clock is wrong, and may be that far off.
    busy_ms = min(span_ms, BUSY_MS_MAX)
    later_ms = span_ms - busy_ms
    return min(GAP_MAX, GAP_MIN + (busy_ms * GAP_PER_S + later_ms * LATER_GAP_PER_S) // 1000)


def known_serials(snapshot: LmdbSnapshot) -> dict[WireName, KnownSerial]:
    """Return the serials of every zone that is or was published. A zone whose deletion is no longer
    in the history counts as published with its latest serial."""
    retired = {layout.parse_zone_key(key): int.from_bytes(value, "big")
               for key, value in snapshot.rows_of("retired")}  # fmt: skip
    found = {}
    for apex, header in snapshot.zones():
        latest = retired.pop(apex, header.serial)
        if is_later(header.serial, latest):
            latest = header.serial
        found[apex] = KnownSerial(latest, header.serial)
    published = _serials_in_history(snapshot) if retired else {}
    for apex, latest in retired.items():
        found[apex] = KnownSerial(latest, published.get(apex, latest))
    return found


def _serials_in_history(snapshot: LmdbSnapshot) -> dict[WireName, int]:
    """Return the last serial of each zone in the history. Revisions that a restore has discarded
    count too, because they were published."""
    found = {}
    for _, value in snapshot.rows_of("history"):
        for zone in parse_outline(value).zones:
            if zone.zone_id_after:
                found[zone.apex] = zone.serial_after
            elif zone.zone_id_before:
                found[zone.apex] = zone.serial_before
    return found


def reseed(
    transaction: WriteTransaction, seed: Seed, serials: Mapping[WireName, KnownSerial]
) -> None:
    """Turn the store into that of the new single-member cluster *seed*, in one revision. Zone
    serials are raised above *serials*, the highest ones that the old cluster published."""
    meta = transaction.meta()
    _raise_serials(transaction, serials, seed)
    for member in transaction.members():
        transaction.put_member(member.node, None)
    transaction.put_member(seed.member.node, seed.member)
    for token, _ in transaction.tokens():
        transaction.put_token(token, None)
    for name, account in transaction.accounts():
        if account.links or account.sessions:  # The old cluster may have used or ended them since.
            transaction.put_account(name, msgspec.structs.replace(account, links=(), sessions=()))
    for key, header in list(transaction.sources()):
        # The new machines may lack the zone files; that must not remove the zones that were just
        # restored.
        transaction.put_source(key, msgspec.structs.replace(header, is_listed=False))
    transaction.put_cluster_uuid(seed.cluster_uuid)
    transaction.put_applied(max(meta.applied_index, INDEX_MIN), max(meta.applied_term, 1))
    revision = meta.revision + 1
    # List no zones in the history row: their contents may have changed without a recorded diff.
    row = HistoryRow(revision, seed.at_ms, seed.interface, seed.actor, "", (), (), (seed.text,))
    transaction.put_history(row)
    transaction.put_revision(revision, meta.next_zone_id)


def _raise_serials(
    transaction: WriteTransaction, serials: Mapping[WireName, KnownSerial], seed: Seed
) -> None:
    """Raise the serials of all zones. Each is also recorded as the zone's retired serial, which is
    where a zone continues that is signed, or that does not exist now."""
    raised = {apex: raised_serial(known, seed) for apex, known in serials.items()}
    for apex, header in list(transaction.zones()):
        own = KnownSerial(header.serial, header.serial)
        serial = raised.pop(apex, None) or raised_serial(own, seed)
        # A secondary zone with a higher serial than its primary's would never be refreshed.
        if is_secondary(header) and not has_own_serials(owner_of(header)):
            serial = header.serial
        transaction.put_retired_serial(apex, serial)
        # A signature covers the serial, so only the zone's signer can change it.
        if not is_signed(transaction.node(header.zone_id, apex)):
            _put_serial(transaction, apex, header, serial)
    for apex, serial in raised.items():
        transaction.put_retired_serial(apex, serial)
    _forget_wrapped_serials(transaction)


def _put_serial(
    transaction: WriteTransaction, apex: WireName, header: ZoneHeader, serial: int
) -> None:
    """Give the unsigned zone at *apex* and its views the *serial*."""
    node = transaction.node(header.zone_id, apex) or {}
    soa = with_serial(node[SOA], serial)

    def with_soa(row: Node) -> dict[WireName, Node]:
        # A ZONEMD record covers the serial, and a wrong one makes secondaries reject the zone.
        kept = {t: each for t, each in row.items() if t != ZONEMD or soa == node[SOA]}
        return {apex: kept | {SOA: soa}}

    tally = transaction.put_rows(header.zone_id, tally_of(header), with_soa(node))
    fresh = msgspec.structs.replace(
        header, serial=serial, negative_ttl_s=negative_ttl_s(soa), **msgspec.structs.asdict(tally)
    )
    for overlay in header.overlays:
        row = transaction.node(overlay.published_id, apex) or {}
        if SOA in row:
            fresh = transaction.put_overlay(fresh, overlay, {}, with_soa(row))
    transaction.put_zone(apex, fresh)


def _forget_wrapped_serials(transaction: WriteTransaction) -> None:
    """Replace the serials of earlier zone versions that now count as later than the raised serial,
    as 1 does after 2200000000. UNDO would continue from there."""
    for key, value in list(transaction.rows_of("dead")):
        dead = rows.parse_dead(value)
        if dead.header is None or is_secondary(dead.header):
            continue
        serial = transaction.retired_serial(dead.apex)
        if serial is not None and is_later(dead.header.serial, serial):
            header = msgspec.structs.replace(dead.header, serial=serial)
            transaction.put_dead(int.from_bytes(key), msgspec.structs.replace(dead, header=header))


def raised_serial(known: KnownSerial, seed: Seed) -> int:
    """Return the serial in the cluster *seed* of a zone that had the serials *known*.

    The result stays less than 2**31 ahead of the published serial, or a secondary server would take
    it for a step back (RFC 1982 section 3.2). Some room is always left for later changes, and for
    the next restore.
    """
    serial = known.latest
    step = (serial_from(serial, seed.serial_floor) - serial) % _SERIALS + seed.serial_gap
    room = _SERIALS // 2
    if is_later(serial, known.published):
        room -= (serial - known.published) % _SERIALS
    step_max = max(room - GAP_MIN, room // 2)
    return serial_from((serial + min(step, step_max)) % _SERIALS)
