"""Increments the serials of zones with views when clients are reassigned between views. Otherwise a
secondary server would keep the records of its former view until the next serial change."""

from typing import Final

from dns_node.cluster.operations.conditions import ZoneSerialIs
from dns_node.cluster.operations.records import Replace
from dns_node.config.cluster_settings import VIEWS
from dns_node.config.shared_settings import is_in_file
from dns_node.diagnostics.errors import StoreError
from dns_node.features.transfers.exchange import TransferServer
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Done, refusal_text
from dns_node.service.requests.mass_removal import NO_LOSS
from dns_node.service.requests.request import Actor, Edits
from dns_node.service.requests.view_zones import search_view_zones
from dns_node.service.scheduler import task
from dns_node.service.signing.zone_signing import next_soa
from dns_node.service.slices import Slices, in_slices
from dns_node.store.history import parse_history, parse_outline
from dns_node.store.reader import LmdbReader
from dns_node.transfers.client_views import INTERFACE, find_clients, has_views, moves_clients
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import SOA

ZONES_AT_ONCE: Final = 50
REASON: Final = "the clients of views have changed"


class ViewSerials:
    """Increments the serials of zones with views when clients move to other views. Does nothing
    unless *server* allows zone transfers to some client."""

    def __init__(self, api: NodeApi, server: TransferServer):
        self._api, self._may_transfer = api, server.may_transfer
        self._settings = api.settings
        self._pending: list[WireName] | None = None
        """The zones whose serials are due; None until this leader has read the history."""

    def _forget(self) -> None:
        self._pending = None

    @task(
        "raising serials for views",
        interval_s=1.0,
        has_work=lambda self: self._api.settings.views,
        is_leader_only=True,
        on_step_down=_forget,
    )
    async def look(self) -> bool:
        """Increment a batch of the serials that are due, and return whether more remain."""
        if not self._may_transfer():
            self._forget()
            return False
        before, settings = self._settings, self._api.settings
        has_moved = find_clients(before.views) != find_clients(settings.views)
        if has_moved or self._pending is None:
            # A new leader learns from the history what is left, but no file is recorded there.
            is_local = has_moved and (is_in_file(before, VIEWS) or is_in_file(settings, VIEWS))
            with self._api.store.snapshot() as snapshot:
                slices = Slices(self._api.reactor)
                zones = in_slices(search_view_zones(snapshot), self._api.reactor)
                apexes = {apex async for apex, header in zones if has_views(header)}
                if self._pending is None and not is_local:
                    apexes = await _unchanged_since_move(snapshot, apexes, slices)
            self._pending = sorted(apexes)
        self._settings = settings
        if self._pending:
            await self._raise(self._pending[:ZONES_AT_ONCE])
            del self._pending[:ZONES_AT_ONCE]
        return bool(self._pending)

    async def _raise(self, apexes: list[WireName]) -> None:
        operations, conditions = [], []
        with self._api.store.snapshot() as snapshot:
            for apex in apexes:
                if (header := snapshot.zone(apex)) is not None:
                    soa = (snapshot.node(header.zone_id, apex) or {})[SOA]
                    written = soa.spelled_owner or apex, SOA, soa.ttl_s
                    edit = Replace.of(*written, next_soa(soa).written_rdatas)
                    operations.append(edit.in_zone(apex))
                    conditions.append(ZoneSerialIs(apex, header.serial))
        if not operations:
            return
        edits = Edits(tuple(operations), tuple(conditions), REASON, NO_LOSS)
        answer = await self._api.store.change(Actor.of_node(INTERFACE, self._api.node_id), edits)
        if not isinstance(answer, Done):
            raise StoreError(refusal_text(answer))


async def _unchanged_since_move(
    snapshot: LmdbReader, apexes: set[WireName], slices: Slices
) -> set[WireName]:
    """Return the zones among *apexes* that have kept their serials since the cluster's settings
    last moved clients; none if the history has no such change."""
    left = set(apexes)
    for value in snapshot.stored_histories():
        row = parse_outline(value)
        left -= {zone.apex for zone in row.zones if zone.serial_after != zone.serial_before}
        if not left:
            break
        may_set_views = row.interface != INTERFACE and VIEWS.encode() in value
        if may_set_views and moves_clients(parse_history(value)):
            return left
        await slices.rest()
    return set()
