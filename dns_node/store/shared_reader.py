"""A caching snapshot for callers that read the same revision; it reads each row only once."""

from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.store.reader import LmdbReader
from dns_node.store.row_cache import RowCache
from dns_node.store.rows import AccountRow, StageHeader
from dns_node.wire.rrset import Node, WireName


class SharedReader(LmdbReader):
    """A short-lived reader that remembers the rows it has read until `renew`."""

    def renew(self) -> None:
        """Move to the newest revision, and forget what was read; raises StoreError."""
        super().renew()
        self._transaction = RowCache(self._transaction)
        self._accounts: dict[str, AccountRow | None] = {}
        self._zones: dict[WireName, ZoneHeader | None] = {}
        self._entries: dict[WireName, str | None] = {}
        self._enclosing: dict[WireName, tuple[WireName, ZoneHeader] | None] = {}
        self._nodes: dict[tuple[int, WireName], Node | None] = {}
        self._secrets: dict[str, str | None] = {}
        self._settings: dict[str, str | None] = {}
        self._stages: dict[bytes, StageHeader | None] = {}
        self._cluster_uuid: str | None = None
        self._key_octets: int | None = None

    def cluster_uuid(self) -> str:
        """Return the uuid of the cluster, '' before it is formed."""
        if self._cluster_uuid is None:
            self._cluster_uuid = super().cluster_uuid()
        return self._cluster_uuid

    def secret(self, name: str) -> str | None:
        """Return the secret *name* in encrypted (sealed) form, or None if there is no such
        secret."""
        if name not in self._secrets:
            self._secrets[name] = super().secret(name)
        return self._secrets[name]

    def setting(self, name: str) -> str | None:
        """Return the value of a cluster setting as JSON, None when it has its default."""
        if name not in self._settings:
            self._settings[name] = super().setting(name)
        return self._settings[name]

    def stage(self, stage: bytes) -> StageHeader | None:
        """Return the header of the upload named *stage*, or None if there is none. A stage holds a
        command or a set of rows that is too large for one log entry."""
        if stage not in self._stages:
            self._stages[stage] = super().stage(stage)
        return self._stages[stage]

    def node(self, zone_id: int, owner: WireName) -> Node | None:
        """Return the RRsets at *owner*, which the caller must not change."""
        if (key := (zone_id, owner)) not in self._nodes:
            self._nodes[key] = super().node(zone_id, owner)
        return self._nodes[key]

    def account(self, name: str) -> AccountRow | None:
        """Return the account *name*, None when there is no such account."""
        if name not in self._accounts:
            self._accounts[name] = super().account(name)
        return self._accounts[name]

    def zone(self, apex: WireName) -> ZoneHeader | None:
        """Return the header of the zone whose apex is exactly *apex*."""
        if apex not in self._zones:
            self._zones[apex] = super().zone(apex)
        return self._zones[apex]

    def secondary_entry(self, apex: WireName) -> str | None:
        """Return the JSON of the entry in `transfers.secondaries` for the zone at *apex*."""
        if apex not in self._entries:
            self._entries[apex] = super().secondary_entry(apex)
        return self._entries[apex]

    def enclosing_zone(self, owner: WireName) -> tuple[WireName, ZoneHeader] | None:
        """Return the zone with the longest apex that is *owner* or an ancestor of it."""
        if owner not in self._enclosing:
            self._enclosing[owner] = super().enclosing_zone(owner)
        return self._enclosing[owner]

    def key_octets(self) -> int:
        """Return the approximate size of the key-value store."""
        if self._key_octets is None:
            self._key_octets = super().key_octets()
        return self._key_octets
