"""Tracks the time of each zone's last change."""

from contextlib import suppress
from itertools import islice
from typing import Final

from dns_node.diagnostics.errors import StoreError
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import never, task
from dns_node.service.slices import Slices
from dns_node.store.history import parse_outline
from dns_node.store.reader import LmdbReader
from dns_node.store.rows import compose_u64
from dns_node.wire.rrset import WireName

ROWS_AT_ONCE: Final = 20
"""Number of history rows read between pauses; a single row may list hundreds of zones."""


class ZoneTimes:
    """An in-memory index of each zone's last change time, built from the history.

    The first call of `follow` reads the whole history (about one second per 500,000 revisions);
    later calls read only new revisions.
    """

    def __init__(self, api: NodeApi):
        self._api = api
        self._at_ms: dict[WireName, int] = {}
        self._revision = 0

    @task("indexing the history", interval_s=1.0, has_work=never, follows_log=True)
    async def keep_up(self) -> None:
        """Update the index if the node has an HTTP interface, which reports zone change times."""
        if not self._api.launch.node.http_loc:
            return
        with suppress(StoreError), self._api.store.snapshot() as snapshot:
            await self.follow(snapshot)

    async def follow(self, snapshot: LmdbReader) -> None:
        """Add all new revisions in *snapshot* to the index."""
        slices = Slices(self._api.reactor)
        while self._revision < snapshot.revision():
            # A concurrent call may advance the index while this call is paused.
            before = self._revision
            rows = snapshot.rows_of("history", compose_u64(before + 1))
            for _, value in islice(rows, ROWS_AT_ONCE):
                row = parse_outline(value)
                self._revision = row.revision
                for zone in row.zones:
                    self._at_ms[zone.apex] = row.at_ms
                    if zone.serial_after < 0:
                        del self._at_ms[zone.apex]
            if self._revision == before:
                return
            await slices.rest()

    def changed_at_ms(self, apex: WireName) -> int | None:
        """Return the Unix time of the last change to the zone at *apex*, or None if it is not in
        the history."""
        return self._at_ms.get(apex)
