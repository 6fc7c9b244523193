"""Withdraws the sample zones from a cluster that other machines can query."""

from collections.abc import Iterator
from itertools import zip_longest
from typing import Final

from dns_node.cluster.operations.conditions import ZoneIs
from dns_node.cluster.operations.zone_files import ForgetSource
from dns_node.config.load import SAMPLE
from dns_node.config.nodes import ZoneFile
from dns_node.config.sample_files import SAMPLE_DIGESTS, is_sample
from dns_node.dns.zone.owner import File, owner_of
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.service.node import NodeApi
from dns_node.service.requests.name_servers import answers_beyond_loopback
from dns_node.service.requests.request import Actor, Edits, Options
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import SOA

_APEXES: Final = tuple(map(parse_name, SAMPLE_DIGESTS))


class SampleZones:
    """Deletes the samples that were loaded while the cluster was on loopback. A sample that
    somebody has changed is their own zone: it stays, and no longer depends on the file."""

    def __init__(self, api: NodeApi):
        self._api = api

    async def withdraw(self) -> None:
        """Withdraw the samples if other machines can reach this node. Call this before the zone
        files are loaded at the start, when the node's addresses may be new."""
        api = self._api
        with api.store.snapshot() as snapshot:
            changes = [edits for apex in _APEXES for edits in self._plan(snapshot, apex)]
        for edits in changes:
            # A zone that has changed meanwhile is refused, and rightly stays.
            actor = Actor.of_node("setup", api.node_id)
            await api.store.change(actor, edits, Options(is_forced=True))

    def files_to_load(self) -> tuple[ZoneFile, ...]:
        """Return this node's zone files, without the default sample if the user has a zone of that
        name."""
        launch = self._api.launch
        files = launch.node.zone_files
        is_named = launch.arguments.config or launch.arguments.zone_files
        if is_named or len(files) != 1 or not files[0].file.endswith(SAMPLE):
            return files
        key = SourceKey(launch.node.id, files[0].file, _APEXES[0])
        with self._api.store.snapshot() as snapshot:
            is_taken = snapshot.zone(key.origin) is not None and snapshot.source(key) is None
        return () if is_taken and is_sample(key.path) else files

    def _plan(self, snapshot: StoreSnapshot, apex: WireName) -> Iterator[Edits]:
        """Yield the change that withdraws the zone at *apex*, if it is an unwanted sample."""
        zone, api = snapshot.zone(apex), self._api
        if zone is None or not isinstance(owner := owner_of(zone), File):
            return
        is_local = api.launch.node.raft_loc.is_loopback
        if is_local and not answers_beyond_loopback(snapshot, api.settings):
            return
        for member in snapshot.members():
            key = SourceKey(member.node, owner.path, apex)
            if (source := snapshot.source(key)) and self._is_unnamed(key) and is_sample(key.path):
                is_changed = bool(zone.overlays) or _differ(snapshot, zone.zone_id, source.zone_id)
                unchanged = ZoneIs(apex, zone.zone_id, zone.serial)
                yield Edits((ForgetSource(key, is_kept=is_changed),), (unchanged,))

    def _is_unnamed(self, key: SourceKey) -> bool:
        """Return whether no user has named the file *key* in a configuration or an option."""
        launch = self._api.launch
        if key.node == launch.node.id:
            return all(each.file != key.path for each in launch.node.zone_files)
        # A node that is only on loopback can't see where a node that has joined it listens.
        return launch.arguments.config is None and launch.node.raft_loc.is_loopback


def _differ(snapshot: StoreSnapshot, zone_id: int, source_id: int) -> bool:
    """Return whether a zone has other records than its file. SOA records don't count."""

    def records(rows_id: int) -> Iterator[tuple[WireName, object]]:
        for name, node in snapshot.walk(rows_id):
            yield from ((name, node[rrtype]) for rrtype in sorted(node) if rrtype != SOA)

    return any(ours != theirs for ours, theirs in zip_longest(records(zone_id), records(source_id)))
