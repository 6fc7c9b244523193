"""Increments the serials of zones with views when clients are reassigned between views. Otherwise a
secondary server would keep the records of its former view until the next serial change."""

from collections.abc import Callable
from typing import Any, Final

from twisted.internet.defer import ensureDeferred
from twisted.python.failure import Failure

from dns_node.cluster.operations.conditions import ZoneSerialIs
from dns_node.cluster.operations.records import Replace
from dns_node.diagnostics.errors import StoreError
from dns_node.features.transfers.exchange import TransferServer
from dns_node.service.changes.answer import Done, Refused
from dns_node.service.changes.mass_removal import NO_LOSS
from dns_node.service.changes.request import Actor, Edits
from dns_node.service.changes.zone_signing import next_soa
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task
from dns_node.service.slices import Slices
from dns_node.transfers.client_views import INTERFACE, find_clients, has_views
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import SOA

ZONES_AT_ONCE: Final = 50
TASK: Final = "raising serials for views"
TAKE_OVER_S: Final = 60.0
"""A node that becomes leader within this time after clients moved to other views increments the
serials, even if the previous leader already did."""
REASON: Final = "the clients of views have changed"


class ViewSerials:
    """Increments the serials of zones with views when clients move to other views. Does nothing
    unless *server* allows zone transfers to some client. *seconds* is a monotonic clock."""

    def __init__(
        self,
        seconds: Callable[[], float],
        api: NodeApi,
        is_leading: Callable[[], bool],
        server: TransferServer,
    ):
        self._seconds, self._api = seconds, api
        self._is_leading, self._may_transfer = is_leading, server.may_transfer
        self._clients = find_clients(api.settings.views)
        self._due_until_s = float("-inf")
        self._raised: set[WireName] = set()
        self._is_busy = False

    @task(
        "looking for clients in other views",
        interval_s=1.0,
        has_work=lambda self: self._api.settings.views,
    )
    def look(self) -> None:
        """Increment the serials if the assignment of clients to views has changed."""
        if self._is_busy:
            return
        if (clients := find_clients(self._api.settings.views)) != self._clients:
            self._clients, self._raised = clients, set()
            self._due_until_s = self._seconds() + TAKE_OVER_S
        if self._seconds() < self._due_until_s and self._is_leading() and self._may_transfer():
            self._is_busy = True
            ensureDeferred(self._raise_all()).addBoth(self._end)
        else:
            self._api.alarms.note_task(TASK, None)

    def _end(self, result: Any) -> None:
        error = result.value if isinstance(result, Failure) else None
        self._due_until_s = float("-inf") if error is None else self._seconds() + TAKE_OVER_S
        self._is_busy = False
        self._api.alarms.note_task(TASK, error)

    async def _raise_all(self) -> None:
        apexes, slices = [], Slices()
        with self._api.store.snapshot() as snapshot:
            for apex, header in snapshot.zones():
                await slices.rest()
                if has_views(header) and apex not in self._raised:
                    apexes.append(apex)
        for at in range(0, len(apexes), ZONES_AT_ONCE):
            await self._raise(apexes[at : at + ZONES_AT_ONCE])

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
        edits = Edits(tuple(operations), tuple(conditions), REASON, NO_LOSS)
        answer = await self._api.store.change(Actor.of_node(INTERFACE, self._api.node_id), edits)
        if not isinstance(answer, Done):
            why = " ".join(answer.reasons) if isinstance(answer, Refused) else answer.why
            raise StoreError(why)
        self._raised.update(apexes)
