"""Raises the serials of restored zones above those of their secondary servers.

A backup can't know by how much other restores and recoveries have raised the serials since it was
made. A secondary server with a later serial would never transfer the restored zone.
"""

from typing import Final

from dns_node.cluster.operations.conditions import ZoneSerialIs
from dns_node.cluster.operations.records import Replace
from dns_node.diagnostics.errors import StoreError
from dns_node.dns.zone.owner import is_secondary
from dns_node.dns.zone.signed import is_signed
from dns_node.features.transfers.secondary_serials import SecondarySerials, Serials
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Done, refusal_text
from dns_node.service.requests.compose import serial_floor
from dns_node.service.requests.mass_removal import NO_LOSS
from dns_node.service.requests.request import Actor, Edits
from dns_node.service.scheduler import task
from dns_node.service.signing.restored_zones import is_counted_from_restore
from dns_node.service.signing.zone_signing import is_ours, next_soa
from dns_node.service.slices import in_slices
from dns_node.store.layout import parse_zone_key
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.past_zone import search_rows
from dns_node.system.due_times import DueTimes
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import SOA
from dns_node.wire.soa import is_later

ZONES_AT_ONCE: Final = 50
RETRY_S: Final = 600.0
REASON: Final = "a secondary server has a serial from before the restore"


class SecondariesAhead:
    """Each leader asks the secondary servers once about the zones that have a retired serial."""

    def __init__(self, api: NodeApi, serials: SecondarySerials):
        self._api, self._serials = api, serials
        self._due: DueTimes[WireName] | None = None
        """The zones that are left; None until this leader has listed them."""
        self._raised: set[WireName] = set()
        """The zones that this node has raised, perhaps too far to count as restored."""

    def _forget(self) -> None:
        self._due = None

    @task(
        "raising restored serials",
        interval_s=1.0,
        has_work=lambda self: self._due and self._due.next_s <= self._api.reactor.seconds(),
        is_leader_only=True,
        on_step_down=_forget,
    )
    async def look(self) -> bool:
        """Compare a batch of zones, and return whether more may be due."""
        api = self._api
        if api.quiet_reason() or not self._serials.is_in_use:
            return False
        if self._due is None:
            due = DueTimes[WireName]()
            with api.store.snapshot() as snapshot:
                async for key, _ in in_slices(snapshot.rows_of("retired"), api.reactor):
                    if snapshot.zone(apex := parse_zone_key(key)):
                        due.schedule(apex, 0.0)
            self._due = due
        now_s = api.reactor.seconds()
        apexes = self._due.take(now_s, ZONES_AT_ONCE)
        for apex in apexes:
            self._due.schedule(apex, now_s)  # They stay due if anything fails.
        if not (found := await self._serials.ask(apexes)):
            return False
        await self._overtake(found)
        for apex, servers in found.items():
            if any(s.is_listed and s.serial is None and not s.is_refused for s in servers):
                self._due.schedule(apex, now_s + RETRY_S)
            else:
                self._due.discard(apex)
        return True

    def _is_former(self, snapshot: LmdbSnapshot, apex: WireName, serial: int) -> bool:
        """Return whether the zone has had *serial* so long ago that it counts as later again. To
        overtake it would be a step back for the servers that are up to date."""
        if not is_later(serial_floor(self._api.store.now_ms()), serial):
            return False
        rows = filter(None, search_rows(snapshot, apex, 0))
        return any(zone.serial_before == serial for row in rows for zone in row.zones)

    async def _overtake(self, found: Serials) -> None:
        operations, conditions = [], []
        with self._api.store.snapshot() as snapshot:
            for apex, servers in found.items():
                header = snapshot.zone(apex)
                is_restored = apex in self._raised or is_counted_from_restore(snapshot, apex)
                if not header or is_secondary(header) or not is_restored:
                    continue
                latest, node = header.serial, snapshot.node(header.zone_id, apex) or {}
                for server in servers:
                    if (
                        server.serial is not None
                        and is_later(server.serial, latest)
                        and not self._is_former(snapshot, apex, server.serial)
                    ):
                        latest = server.serial
                if latest != header.serial and (
                    not is_signed(node) or is_ours(snapshot, apex, header, self._api.store.keys())
                ):
                    soa = next_soa(node[SOA], latest)
                    edit = Replace.of(soa.spelled_owner or apex, SOA, soa.ttl_s, soa.written_rdatas)
                    operations.append(edit.in_zone(apex))
                    conditions.append(ZoneSerialIs(apex, header.serial))
                    self._raised.add(apex)
        if operations:
            edits = Edits(tuple(operations), tuple(conditions), REASON, NO_LOSS)
            answer = await self._api.store.change(
                Actor.of_node("restore", self._api.node_id), edits
            )
            if not isinstance(answer, Done):
                raise StoreError(refusal_text(answer))
