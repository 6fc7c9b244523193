"""Commits transferred secondary zones to the Raft log, and suspends or removes secondary zones."""

from collections.abc import Collection, Iterable, Iterator
from contextlib import suppress
from functools import partial
from itertools import batched, chain
from pathlib import Path
from typing import Any, Final

import msgspec

from dns_node.cluster.operations.command import OPERATION_ID_OCTETS
from dns_node.cluster.operations.conditions import (
    KeyIs,
    Precondition,
    SettingIs,
    ZoneIs,
    ZoneIsFrom,
)
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.members import Trim
from dns_node.cluster.operations.staging import PublishRows, StageRows
from dns_node.cluster.operations.well_formed import ID_OCTETS_MAX
from dns_node.cluster.operations.zone_files import Import, hand_over
from dns_node.cluster.operations.zones import DropZone
from dns_node.config.secondary_list import SECONDARIES
from dns_node.diagnostics.errors import StoreError
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.owner import RELEASED, Owner, Secondary, is_listed_as, owner_of
from dns_node.dns.zone.snapshot import SourceKey, ZoneSnapshot
from dns_node.features.transfers.processes.handover import OUTDATED, Handover, read_handover
from dns_node.features.transfers.secondary_entries import entries_of
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Answer, Done, Refused, refusal_text
from dns_node.service.requests.mass_removal import NO_LOSS
from dns_node.service.requests.request import Actor, Edits
from dns_node.store.entry_lists import MARK, is_by_zone, zone_path
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.suspension import UNLISTED_SECONDARY_NOTE, suspension_key
from dns_node.system.threads import run_in_pool
from dns_node.transfers.catalog import ZONES, CatalogError, check_version
from dns_node.wire.names import ROOT, is_subdomain
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import DNSKEY

INTERFACE: Final = "transfer"
TOGETHER_MAX: Final = 100
"""Maximum number of zones reassigned or removed in one change."""
_REASON: Final = "as on the primary server"


def change_of(handover: Handover) -> tuple[Import, tuple[Precondition, ...]]:
    """Return the operation and preconditions that import a zone version without staging its
    rows."""
    apex = handover.apex
    conditions = ZoneIsFrom.of(apex, _listing(handover)), ZoneIs(apex, *(handover.base or (None,)))
    key = SourceKey("", handover.origin, apex)
    return Import(key, handover.mode, handover.adds, handover.removes, b"", True), conditions


def _listing(handover: Handover) -> Secondary:
    """Return where the transferred zone in *handover* is configured (settings or a catalog), as a
    `Secondary` without the primary's serial."""
    owner = owner_of(handover)
    assert isinstance(owner, Secondary)
    return owner.with_primary_serial(None)


def is_internal_copy(snapshot: ZoneSnapshot, apex: WireName) -> bool:
    """Return whether the zone at *apex* is a signed root zone, or a catalog with members."""
    if (header := snapshot.zone(apex)) is None:
        return False
    read = partial(snapshot.node, header.zone_id)
    if apex == ROOT:
        return DNSKEY in (read(apex) or ())
    with suppress(CatalogError):
        check_version(apex, read)
        first = snapshot.successor(header.zone_id, ZONES + apex)
        return first is not None and is_subdomain(first, ZONES + apex)
    return False


def _row_of(snapshot: LmdbSnapshot, apex: WireName) -> str:
    """Return the smallest part of the setting that a precondition can name to cover the entry for
    *apex*: the entry, the version of the list, or the list."""
    row = SECONDARIES + MARK + zone_path(apex)
    if is_by_zone(SECONDARIES, snapshot.meta().schema) and len(row) <= ID_OCTETS_MAX:
        return row
    return SECONDARIES + MARK if snapshot.has_entry_rows(SECONDARIES) else SECONDARIES


class SecondaryZoneWriter:
    """Submits changes to secondary zones on behalf of this node."""

    def __init__(self, api: NodeApi):
        self._api = api

    async def take(self, path: Path) -> str:
        """Commit the transferred zones in the file *path* together; return an error message or ''.
        `OUTDATED` refers to the first zone."""
        handovers, slices = await run_in_pool(self._api.reactor, read_handover, path)
        handover = handovers[0]
        apex, base = handover.apex, handover.base
        changes, each_conditions = zip(*map(change_of, handovers), strict=True)
        conditions = tuple(chain.from_iterable(each_conditions))
        if handover.names:
            answer = await self._publish(handover, slices, conditions)
        else:
            answer = await self._commit(handovers, changes, conditions)
        if isinstance(answer, Refused):
            with self._api.store.snapshot() as snapshot:
                zone = snapshot.zone(apex)
            now = None if zone is None else (zone.zone_id, zone.serial)
            is_ours = zone is None or is_listed_as(zone, _listing(handover))
            return OUTDATED if now != base and is_ours else refusal_text(answer)
        return "" if isinstance(answer, Done) else answer.why

    async def _publish(
        self, handover: Handover, slices: Iterator[msgspec.Raw],
        conditions: tuple[Precondition, ...],
    ) -> Answer:  # fmt: skip
        """Stage the rows of a large zone in batches, then publish them."""
        stage = self._api.rng.randbytes(OPERATION_ID_OCTETS)
        answer: Answer = Refused.because(Code.CONFLICT, "there are no rows")
        while (rows := await run_in_pool(self._api.reactor, next, slices, None)) is not None:
            answer = await self._change((StageRows(stage, rows),))
            if not isinstance(answer, Done):
                break
        else:
            publish = PublishRows(
                stage, handover.apex, "copy", handover.digest, "", handover.origin, True
            )
            answer = await self._commit([handover], (publish,), conditions)
        if isinstance(answer, Refused):
            await self._change((Trim(0, (), (stage,)),))
        return answer

    async def _commit(
        self, zones: list[Handover], changes: tuple[Any, ...], conditions: tuple[Precondition, ...]
    ) -> Answer:
        """Make *changes*. A new zone is created only if the settings still list it or its catalog,
        because it may have been deleted during its first transfer."""
        listed = {_listing(each).catalog or each.apex for each in zones if each.base is None}
        while True:
            if (unchanged := self._require_entries(listed)) is None:
                return Refused.because(Code.CONFLICT, f"it is no longer in {SECONDARIES}")
            answer = await self._change(changes, conditions + unchanged)
            if not isinstance(answer, Refused) or self._require_entries(listed) == unchanged:
                return answer

    def _require_entries(self, apexes: set[WireName]) -> tuple[SettingIs, ...] | None:
        """Return the conditions that the entries for *apexes* are unchanged; None if one has no
        entry."""
        with self._api.store.snapshot() as snapshot:
            if not all(entries_of(self._api.settings).find(snapshot, apex) for apex in apexes):
                return None
            rows = sorted({_row_of(snapshot, apex) for apex in apexes})
            return tuple(SettingIs(row, snapshot.setting(row)) for row in rows)

    def find_internal_copies(self, apexes: Collection[WireName]) -> list[WireName]:
        """Return the copies of a signed root zone and of catalogs with members among *apexes*. They
        must not become zones of the cluster, which would serve them to everybody."""
        with self._api.store.snapshot() as snapshot:
            return [apex for apex in apexes if is_internal_copy(snapshot, apex)]

    async def give(self, zones: dict[WireName, tuple[Secondary, Owner]]) -> None:
        """Change which source (settings or catalog) manages *zones*, given as {apex: (old
        owner, new owner)}. Raises StoreError on failure."""
        await self._together(zones, lambda apex, new: (hand_over(apex, new),))

    async def remove(self, zones: dict[WireName, tuple[Secondary, Owner]]) -> None:
        """Delete *zones*, which maps each apex to (old owner, new owner), on condition that the
        zones still have their old owners. Raises StoreError on failure."""
        await self._together(zones, lambda apex, _: (hand_over(apex, RELEASED), DropZone(apex)))

    async def suspend(self, zones: dict[WireName, Secondary]) -> list[WireName]:
        """Suspend those of the unlisted *zones* that are served and still have these owners, and
        return them. Raises StoreError on failure."""
        suspended: list[WireName] = []
        for some in batched(zones, TOGETHER_MAX):
            snapshot, conditions = self._api.store.shared_snapshot(), list[Precondition]()
            puts = {}
            for apex in some:
                header, key = snapshot.zone(apex), suspension_key(apex)
                if header and not header.is_suspended and is_listed_as(header, zones[apex]):
                    puts[apex] = PutKey(key, UNLISTED_SECONDARY_NOTE)
                    conditions += ZoneIs(apex, header.zone_id), KeyIs(key, None)
                    conditions.append(ZoneIsFrom.of(apex, owner_of(header)))
            await self._make(tuple(puts.values()), tuple(conditions), f"not in {SECONDARIES}")
            suspended += puts
        return suspended

    async def resume(self, apexes: Iterable[WireName]) -> None:
        """End what `suspend` did to the zones at *apexes*. Raises StoreError on failure."""
        for some in batched(apexes, TOGETHER_MAX):
            read = self._api.store.shared_snapshot().value
            keys = [k for k in map(suspension_key, some) if read(k) == UNLISTED_SECONDARY_NOTE]
            conditions = tuple(KeyIs(key, UNLISTED_SECONDARY_NOTE) for key in keys)
            await self._make(tuple(map(DeleteKey, keys)), conditions, f"in {SECONDARIES} again")

    async def _together(self, zones: dict[WireName, tuple[Secondary, Owner]], make: Any) -> None:
        for some in batched(zones, TOGETHER_MAX):
            operations = tuple(each for apex in some for each in make(apex, zones[apex][1]))
            await self._make(operations, tuple(ZoneIsFrom.of(a, zones[a][0]) for a in some))

    async def _make(
        self, operations: tuple[Any, ...], conditions: tuple[Precondition, ...], why: str = _REASON
    ) -> None:
        answer = await self._change(operations, conditions, why) if operations else None
        if answer is not None and not isinstance(answer, Done):
            raise StoreError(refusal_text(answer))

    async def _change(
        self, operations: tuple[Any, ...], conditions: tuple[Precondition, ...] = (),
        why: str = _REASON,
    ) -> Answer:  # fmt: skip
        # The primary may remove any number of records, so the mass deletion check is skipped.
        edits = Edits(operations, conditions, why, NO_LOSS)
        return await self._api.store.change(Actor.of_node(INTERFACE, self._api.node_id), edits)
