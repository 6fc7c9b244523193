"""Warns about zones whose NS records name a placeholder that other machines cannot use."""

import logging
from itertools import islice
from typing import Final

from dns_node.config.schema import Settings
from dns_node.diagnostics.errors import InputError
from dns_node.dns.zone.apex import candidate_apex
from dns_node.dns.zone.snapshot import AUTO, ZoneHeader
from dns_node.service.node import NodeApi
from dns_node.service.requests.name_servers import (
    PLACEHOLDER_SERVERS,
    answers_beyond_loopback,
    read_name_servers,
    suggest_server,
)
from dns_node.service.scheduler import task
from dns_node.service.status import NodeStatus, reports
from dns_node.store import layout
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

SCAN_ZONES_PER_STEP: Final = 200
"""Number of zones checked per step. A step blocks the reactor for a few milliseconds."""

_log = logging.getLogger("dns_node")


class NameServerWatch:
    """Scans all zones for placeholder name servers, in small steps, after structural changes.
    *reminder* is the warning from the last scan, or ''.

    This is deliberately not an alarm: the node is healthy, and an upgrade that waits for a healthy
    node must not be blocked.
    """

    def __init__(self, api: NodeApi):
        self._api = api
        self.reminder = ""
        self._state: object = None
        self._placeholders: set[WireName] = set()
        """The zones with a placeholder whose records decide whether they count."""
        self._key: bytes | None = None
        """The key at which the scan resumes; None between scans."""
        self._first: tuple[WireName, WireName] | None = None
        self._count = 0

    @property
    def is_looking(self) -> bool:
        """Whether a scan of the zones is in progress."""
        return self._key is not None

    @task(
        "watching the name servers of zones",
        interval_s=1.0,
        has_work=lambda self: self.is_looking,
        follows_log=True,
    )
    def look(self) -> None:
        """Check the next batch of zones."""
        with self._api.store.snapshot() as snapshot:
            self._read_zones(snapshot, self._api.settings)

    @reports(NodeStatus, "server_reminder")
    def report(self) -> str:
        """Return the warning about placeholder name servers that STATUS shows, or ''."""
        return self.reminder

    def _read_zones(self, snapshot: LmdbReader, settings: Settings) -> None:
        if self._key is None:
            is_watched = self._placeholders.__contains__ if self._placeholders else None
            if (state := (snapshot.last_change(is_watched), settings)) == self._state:
                return
            self._state, self._first, self._count = state, None, 0
            self._placeholders = set()
            if not answers_beyond_loopback(snapshot, settings):
                self._update_reminder()
                return
        rows = list(islice(snapshot.rows_of("zones", self._key or b""), SCAN_ZONES_PER_STEP))
        for key, value in rows:
            apex, header = layout.parse_zone_key(key), layout.parse_zone(value)
            found = PLACEHOLDER_SERVERS.intersection(
                read_name_servers(snapshot, apex, header, settings)
            )
            if found and _may_be_single_name(apex, header):
                self._placeholders.add(apex)
            if found and (apex not in self._placeholders or header.names > 1):
                self._first = self._first or (apex, max(found))
                self._count += 1
        self._key = rows[-1][0] + b"\0" if len(rows) == SCAN_ZONES_PER_STEP else None
        if self._key is None:
            self._update_reminder()

    def _update_reminder(self) -> None:
        before = self.reminder
        self.reminder = "" if self._first is None else _text(*self._first, self._count)
        if self.reminder and not before:
            _log.warning("%s", self.reminder)
        elif before and not self.reminder:
            _log.info("no zone has localhost. or invalid. as a name server any more")


def _may_be_single_name(apex: WireName, header: ZoneHeader) -> bool:
    """Return whether the zone was created automatically for a single name (the option
    ``name-only``). While it has no other names, it only overrides that name for the resolver's
    clients, so its NS records don't matter."""
    if not header.flags & AUTO:
        return False
    try:
        return candidate_apex(apex) != apex
    except InputError:
        return True


def _text(apex: WireName, server: WireName, count: int) -> str:
    more = f" (and {count - 1} more)" if count > 1 else ""
    return (
        f"zone {name_text(apex)}{more} has the name server {name_text(server)}, which no other "
        f"machine can use. Name the right one: REPLACE: {name_text(apex)} NS {suggest_server(apex)}"
    )
