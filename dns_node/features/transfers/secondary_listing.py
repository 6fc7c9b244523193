"""Shows secondary zones among the other zones, also before their first transfer."""

from bisect import bisect_left, bisect_right
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from itertools import batched
from operator import attrgetter
from typing import Final

from dns_node.config.list_changes import changed_parts
from dns_node.config.secondary_list import SECONDARIES
from dns_node.config.secondary_section import SecondarySection
from dns_node.config.shared_settings import effective_value, is_in_file
from dns_node.dns.zone.owner import PROVISIONAL, Secondary, compose_owner, owner_of
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.features.transfers.processes.zone_tables import ROWS_AT_ONCE
from dns_node.features.transfers.secondary_entries import entry_version
from dns_node.features.transfers.secondary_zones import SecondaryZones
from dns_node.service.access.read_filter import ReadFilter
from dns_node.service.actions.messages import SecondaryZoneState
from dns_node.service.node import NodeApi
from dns_node.service.slices import Slices
from dns_node.store.layout import compose_zone_key, parse_zone_key
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.transfers.secondary_zone_state import CopyState
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import WireName

AWAITED: Final = ZoneHeader(0, 0, 0, "primary", 0, 0, 0, 0, 0, 0, b"", compose_owner(Secondary()))
"""The header of a secondary zone before its first transfer. No stored zone has its id."""
_REUSE_FACTOR: Final = 20
"""The awaited members of catalogs are remembered for this multiple of the time to find them."""

Found = tuple[WireName, ZoneHeader]


def _keys_of(entries: Iterable[SecondarySection]) -> Iterator[bytes]:
    return (compose_zone_key(parse_name(each.zone)) for each in entries)


class SecondaryListing:
    """Adds the awaited zones to those of the store, and describes secondary zones."""

    def __init__(self, api: NodeApi, zones: SecondaryZones):
        self._api, self._zones = api, zones
        self._listed: tuple[tuple[SecondarySection, ...], list[bytes]] = (), []
        """The entries, and the sorted keys of their zones."""
        self._keys: list[bytes] = []
        """The sorted keys of all zones that may be awaited."""
        self._reuse_until_s: float | None = None

    async def follow(self, snapshot: LmdbSnapshot) -> None:
        """Prepare `search` for *snapshot*."""
        entries = effective_value(self._api.settings, SECONDARIES, snapshot.setting(SECONDARIES))
        until_s = self._reuse_until_s
        is_due = until_s is not None and self._api.clock.monotonic() >= until_s
        if is_due or entries is not self._listed[0]:
            await self._api.store.plan("listing zones", lambda now: self._index(now, entries))

    def _index(self, snapshot: LmdbSnapshot, entries: tuple[SecondarySection, ...]) -> None:
        before, keys = self._listed
        removed, added = changed_parts(before, entries)
        gone = set(_keys_of(removed))
        keys = sorted([*(key for key in keys if key not in gone), *_keys_of(added)])
        listed, until_s, now = (entries, keys), None, self._api.clock.monotonic
        if any(map(attrgetter("is_list"), entries)):
            started_s = now()
            members = set(map(compose_zone_key, self._zones.awaited_members())).difference(keys)
            keys = sorted([*keys, *members])
            until_s = now() + _REUSE_FACTOR * (now() - started_s)
        self._keys, self._listed, self._reuse_until_s = keys, listed, until_s

    def header(self, snapshot: LmdbSnapshot, apex: WireName) -> ZoneHeader | None:
        """Return the header of the zone at *apex*, which is `AWAITED` before its first transfer."""
        return snapshot.zone(apex) or (AWAITED if self._zones.source(snapshot, apex) else None)

    def search(
        self,
        snapshot: LmdbSnapshot,
        part: bytes = b"",
        after: WireName | None = None,
        *,
        is_backwards: bool = False,
    ) -> Iterator[Found | None]:
        """Like `LmdbSnapshot.search_zones`, but with the awaited zones. Call `follow` first."""
        keys = self._keys
        if after is not None:
            last = compose_zone_key(after)
            keys = (
                keys[: bisect_left(keys, last)]
                if is_backwards
                else keys[bisect_right(keys, last) :]
            )
        matching = (key for key in (reversed(keys) if is_backwards else keys) if part in key)
        pending = next(matching, None)
        for zone in snapshot.search_zones(part, after, is_backwards=is_backwards):
            if zone is not None and pending is not None:
                key = compose_zone_key(zone[0])
                while pending is not None and (pending >= key if is_backwards else pending <= key):
                    yield None if pending == key else self._awaited(snapshot, pending)
                    pending = next(matching, None)
            yield zone
        while pending is not None:
            yield self._awaited(snapshot, pending)
            pending = next(matching, None)

    def _awaited(self, snapshot: LmdbSnapshot, key: bytes) -> Found | None:
        apex = parse_zone_key(key)
        return (apex, AWAITED) if self.header(snapshot, apex) is AWAITED else None

    async def describe(
        self, snapshot: LmdbSnapshot, zones: Iterable[Found], shown: ReadFilter
    ) -> dict[WireName, SecondaryZoneState]:
        """Return the state of each secondary zone among *zones*."""
        secondary = [zone for zone in zones if isinstance(owner_of(zone[1]), Secondary)]
        found, slices = {}, Slices(self._api.reactor)
        for batch in batched(secondary, ROWS_AT_ONCE):
            headers = dict(batch)
            checks: Mapping[WireName, CopyState] = {}
            with suppress(OSError):  # The zones are listed even if their checks can't be read.
                checks = self._zones.states_of(headers)
            for apex, header in headers.items():
                await slices.rest()
                found[apex] = self._state(snapshot, apex, header, checks.get(apex), shown)
        return found

    def _state(
        self, snapshot: LmdbSnapshot, apex: WireName, header: ZoneHeader, check: CopyState | None,
        shown: ReadFilter,
    ) -> SecondaryZoneState:  # fmt: skip
        is_transferred = header is not AWAITED and owner_of(header) != PROVISIONAL
        if (source := self._zones.source(snapshot, apex)) is None:
            problem = f"it has no entry in {SECONDARIES} on this node"
            return SecondaryZoneState(
                [], None, None, None, False, is_transferred, None, None, problem, False
            )
        (owner, entry), check = source, check or CopyState(name_text(apex))
        catalog = None if entry.zone == name_text(apex) else owner.catalog
        is_checked = is_transferred and check.serial is not None and not check.is_assumed
        return SecondaryZoneState(
            primaries=list(map(str, entry.primaries)),
            key=entry.key,
            tls=entry.tls,
            catalog=name_text(catalog) if catalog and shown.may_read_zone(catalog) else None,
            is_catalog=entry.catalog and catalog is None,
            is_transferred=is_transferred,
            checked_at_ms=check.good_ms if is_checked else None,
            next_check_at_ms=check.next_ms or None,
            problem=check.problem,
            is_expired=check.is_expired,
            is_in_file=is_in_file(self._api.settings, SECONDARIES),
            version=entry_version(entry),
        )
