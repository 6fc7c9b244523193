"""Warns about zones whose NS records name a placeholder that other machines cannot use."""

import logging

from dns_node.config.schema import Settings
from dns_node.diagnostics.errors import InputError
from dns_node.dns.zone.apex import candidate_apex
from dns_node.dns.zone.snapshot import AUTO, ZoneHeader
from dns_node.service.changed_zones import ChangedZones
from dns_node.service.node import NodeApi
from dns_node.service.requests.name_servers import (
    PLACEHOLDER_SERVERS,
    answers_beyond_loopback,
    policy_zone_names,
    read_name_servers,
    suggest_server,
)
from dns_node.service.scheduler import never, task
from dns_node.service.status import NodeStatus, reports
from dns_node.store import layout
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

_log = logging.getLogger("dns_node")


class NameServerWatch:
    """Finds the zones with placeholder name servers. *reminder* is the warning about them, or ''.

    This is deliberately not an alarm: the node is healthy, and an upgrade that waits for a healthy
    node must not be blocked.
    """

    def __init__(self, api: NodeApi):
        self._api = api
        self.reminder = ""
        self._state: object = None
        self._changes = ChangedZones()
        self._found: dict[bytes, WireName] = {}
        """The placeholder of each such zone, by the zone's key in the store."""
        self._is_reminder_old = False

    @task("watching the name servers of zones", interval_s=1.0, has_work=never, follows_log=True)
    def look(self) -> bool:
        """Check the next zones that have changed. Return whether more remain."""
        settings = self._api.settings
        with self._api.store.snapshot() as snapshot:
            is_reachable = answers_beyond_loopback(snapshot, settings)
            if (state := (is_reachable, policy_zone_names(settings))) != self._state:
                self._state, self._found, self._is_reminder_old = state, {}, True
                self._changes = ChangedZones(lambda: map(layout.parse_zone_key, self._found))
            for apex in self._changes.next_zones(snapshot) if is_reachable else ():
                self._check(snapshot, apex, settings)
        self._changes.finish()
        if is_reachable and self._changes.has_more:
            return True
        if self._is_reminder_old:
            self._update_reminder()
        return False

    @reports(NodeStatus, "server_reminder")
    def report(self) -> str:
        """Return the warning about placeholder name servers that STATUS shows, or ''."""
        return self.reminder

    def _check(self, snapshot: LmdbReader, apex: WireName, settings: Settings) -> None:
        key, header = layout.compose_zone_key(apex), snapshot.zone(apex)
        before = self._found.pop(key, None)
        if header and (header.names > 1 or not _may_be_single_name(apex, header)):
            servers = read_name_servers(snapshot, apex, header, settings)
            if found := PLACEHOLDER_SERVERS.intersection(servers):
                self._found[key] = max(found)
        self._is_reminder_old |= self._found.get(key) != before

    def _update_reminder(self) -> None:
        before, self.reminder, self._is_reminder_old = self.reminder, "", False
        if first := min(self._found, default=None):
            apex = layout.parse_zone_key(first)
            self.reminder = _text(apex, self._found[first], len(self._found))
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
