"""A background task on the leader that keeps the RFC 9615 bootstrapping signals up to date."""

from collections.abc import Iterable
from functools import partial
from itertools import islice
from typing import Final

from dns_node.diagnostics.errors import DnsNodeError, StoreError
from dns_node.dns.zone.nsec_chain import signals_of
from dns_node.features.dnssec.bootstrap_signals import (
    SIGNALS_MAX,
    Place,
    Signals,
    find_host,
    find_servers,
    plan_signals,
    search_signals,
    signal_name,
)
from dns_node.features.dnssec.commands import change_zone
from dns_node.features.dnssec.signing_plans import find_zone
from dns_node.features.dnssec.zone_batches import require_done
from dns_node.service.changed_zones import ChangedZones
from dns_node.service.keys.zone_keys import OFFERED, parent_rrsets
from dns_node.service.known_views import find_visibility
from dns_node.service.node import NodeApi
from dns_node.service.requests.request import Actor
from dns_node.service.scheduler import task
from dns_node.service.signing.zone_signing import find_keys, open_keys
from dns_node.store.reader import LmdbReader
from dns_node.wire.names import ROOT, ancestors, name_text
from dns_node.wire.rrset import Node, WireName

TASK: Final = "publishing DNSSEC signals"
USERS_MAX: Final = 100
"""From this many zones with one name server on, a change of its host has all zones compared."""


class SignalPublisher:
    """Publishes the signals of a zone when it changes, or when the zone that hosts them does."""

    def __init__(self, api: NodeApi):
        self._api = api
        self._forget()

    def _forget(self) -> None:
        self._changes = ChangedZones(lambda: self._places)
        self._places: dict[WireName, frozenset[Place]] = {}
        """Where each zone may have signals."""
        self._shared: dict[frozenset[Place], frozenset[Place]] = {}
        """One instance of each value of `_places`, because most zones have the same."""
        self._servers: dict[WireName, object] = {}
        """The name servers that zones want signals for, with the result of `_describe_host`."""
        self._users: dict[WireName, set[WireName]] = {}
        """The first `USERS_MAX` of these zones for each server."""
        self._servers_below: dict[WireName, list[WireName]] = {}
        self._searched: dict[WireName, int] = {}
        """The ids of the zones whose signals have been entered into `_places`."""
        self._private: frozenset[WireName] = frozenset()

    @task(TASK, interval_s=5.0, is_leader_only=True, on_step_down=_forget)
    async def publish(self) -> None:
        """Update the outdated signals."""
        if self._api.awaits_keys():
            return
        store, problems, failed = self._api.store, [], list[WireName]()
        private = find_visibility(store.shared_snapshot(), self._api.settings).private
        self._changes.add(private ^ self._private)
        self._private = private
        while True:
            zones = self._changes.next_zones(store.shared_snapshot())
            search = partial(self._find_outdated, zones=zones)
            outdated = await store.plan(TASK, search) if zones else {}
            for host, signals in outdated.items():
                try:
                    await self._write(host, signals)
                except DnsNodeError as error:  # One zone must not hold up the others.
                    problems.append(f"{name_text(host)}: {error}")
                    failed += zones
            self._changes.finish()
            if not self._changes.has_more:
                break
        if problems:
            self._changes.add(failed)
            raise StoreError(problems[0])

    def _find_outdated(
        self, snapshot: LmdbReader, zones: Iterable[WireName]
    ) -> dict[WireName, Signals]:
        """Return the signals for *zones* that have to be added, changed or removed, by host."""
        outdated: dict[WireName, Signals] = {}
        for apex in zones:
            self._follow_host(snapshot, apex)
            wanted = self._find_wanted(snapshot, apex)
            places = set(wanted)
            for server, host in places.union(self._places.get(apex, ())):
                owner, header = signal_name(apex, server), snapshot.zone(host)
                present = signals_of((header and snapshot.node(header.zone_id, owner)) or {})
                if (node := wanted.get((server, host), {})) != present:
                    outdated.setdefault(host, {})[owner] = node
                    places.add((server, host))  # The removal may fail.
            self._note_places(apex, frozenset(places))
        return outdated

    def _note_places(self, apex: WireName, places: frozenset[Place]) -> None:
        if places:
            self._places[apex] = self._shared.setdefault(places, places)
        else:
            self._places.pop(apex, None)

    def _find_wanted(self, snapshot: LmdbReader, apex: WireName) -> dict[Place, Node]:
        keys = self._api.store.keys()
        zone_keys = find_keys(snapshot, apex, keys)
        if zone_keys is None or zone_keys.delegation != OFFERED:
            return {}
        visibility, wanted = find_visibility(snapshot, self._api.settings), dict[Place, Node]()
        for server in find_servers(snapshot, visibility, apex):
            if server not in self._servers:
                self._servers[server] = self._describe_host(snapshot, server)
                for name in ancestors(signal_name(ROOT, server)):
                    self._servers_below.setdefault(name, []).append(server)
            if len(users := self._users.setdefault(server, set())) < USERS_MAX:
                users.add(apex)
            if host := find_host(snapshot, visibility, apex, server, keys):
                wanted[server, host] = {
                    each.rrtype: each for each in parent_rrsets(apex, zone_keys)
                }
        return wanted

    def _follow_host(self, snapshot: LmdbReader, host: WireName) -> None:
        """Have the zones checked that are affected if the zone *host* hosts signals, or used to."""
        for server in self._servers_below.get(host, ()):
            if (state := self._describe_host(snapshot, server)) != self._servers[server]:
                self._servers[server] = state
                self._changes.add(self._users[server])
                if len(self._users[server]) == USERS_MAX:
                    self._changes.compare_all()
        zone_keys = find_keys(snapshot, host, self._api.store.keys())
        if zone_keys is None or not zone_keys.signal_domains:
            return
        zone_id = find_zone(snapshot, host).zone_id
        if self._searched.get(host) != zone_id:
            for apex, server in search_signals(snapshot, host, zone_keys):
                if (server, host) not in (known := self._places.get(apex, frozenset())):
                    self._note_places(apex, known | {(server, host)})
                    self._changes.add([apex])
            self._searched[host] = zone_id

    def _describe_host(self, snapshot: LmdbReader, server: WireName) -> object:
        """Return a value that changes if all signals for *server* have to be added or removed."""
        keys, visibility = self._api.store.keys(), find_visibility(snapshot, self._api.settings)
        host = find_host(snapshot, visibility, ROOT, server, keys)
        if host is None:
            return None
        return find_zone(snapshot, host).zone_id, bool(
            open_keys(snapshot, host, keys).signal_domains
        )

    async def _write(self, apex: WireName, signals: Signals) -> None:
        store, actor = self._api.store, Actor.of_node("signer", self._api.node_id)
        left = iter(signals.items())
        while some := dict(islice(left, SIGNALS_MAX)):
            now = store.signing_time()
            plan = partial(
                plan_signals, apex=apex, signals=some, keys=store.keys(), now=now, rng=self._api.rng
            )
            require_done(await change_zone(store, actor, apex, plan))
