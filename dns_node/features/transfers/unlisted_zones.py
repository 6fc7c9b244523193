"""Suspends the secondary zones that no member lists any more.

The leader's own list is not enough to decide that, because another member may list a zone in its
configuration file.
"""

import logging
from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping
from itertools import islice
from typing import Final, NamedTuple

from dns_node.diagnostics.printable import counted
from dns_node.dns.zone.owner import RELEASED, Secondary
from dns_node.features.transfers.secondary_zone_changes import SecondaryZoneWriter
from dns_node.service.node import NodeApi
from dns_node.service.slices import in_slices
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import SOA
from dns_node.wire.soa import soa_timers

ASK_EVERY_S: Final = 5.0
NAMES_MAX: Final = 20

_log = logging.getLogger("dns_node.copies")


class OtherLists(NamedTuple):
    """The *zones* and catalogs that the other members list in their files, and keep fresh.
    *is_complete* is false if the list of a voter is unknown."""

    zones: frozenset[str] = frozenset()
    is_complete: bool = True


class UnlistedZones:
    """The secondary zones that this node does not list. *ask* gets the other members' lists."""

    def __init__(
        self, api: NodeApi, log: SecondaryZoneWriter, ask: Callable[[], Awaitable[OtherLists]]
    ):
        self._api, self._log, self._ask = api, log, ask
        self._zones: dict[WireName, Secondary] = {}
        self._undecided: dict[WireName, float] = {}
        """The zones that may have to be suspended or resumed, with the time since when."""
        self._removed: set[WireName] = set()
        self._others, self._next_s = OtherLists(), float("-inf")

    def note_entries(self, removed: Iterable[WireName], added: Collection[WireName]) -> None:
        """Note the entries that were *removed* from this node's list, and then *added* to it."""
        self._removed = {apex for apex in (*self._removed, *removed) if apex not in added}

    def note_zones(
        self, apexes: Iterable[WireName], unlisted: Mapping[WireName, Secondary]
    ) -> None:
        """Note which of the zones at *apexes* are *unlisted*, with their owners."""
        for apex in apexes:
            if apex in unlisted:
                self._zones[apex], self._next_s = unlisted[apex], float("-inf")
                self._undecided.setdefault(apex, self._api.clock.monotonic())
            else:
                self._zones.pop(apex, None)
                self._undecided.pop(apex, None)

    async def settle(self) -> None:
        """Suspend the zones that no member lists, and resume those that another member lists. The
        copy of a catalog or of the root zone is deleted instead. Raises StoreError."""
        now_s = self._api.clock.monotonic()
        if not self._zones:
            self._removed.clear()
        if not self._zones or now_s < self._next_s:
            return
        others = await self._ask()
        if others.zones != self._others.zones:
            self._undecided = dict.fromkeys(self._zones, now_s) | self._undecided
        self._others, kept, lost = others, [], {}
        async for apex, since_s in in_slices(self._undecided.items(), self._api.reactor):
            owner = self._zones[apex]
            if name_text(entry := owner.catalog or apex) in others.zones:
                kept.append(apex)
            elif others.is_complete or entry in self._removed or self._has_expired(apex, since_s):
                lost[apex] = owner
        internal = self._log.find_internal_copies(lost)
        await self._log.remove({apex: (lost.pop(apex), RELEASED) for apex in internal})
        warn_of_zones(await self._log.suspend(lost), "suspended, because no entry lists them")
        await self._log.resume(kept)
        for apex in (*internal, *lost, *kept):
            del self._undecided[apex]
        self._next_s = now_s + ASK_EVERY_S

    def _has_expired(self, apex: WireName, since_s: float) -> bool:
        """Return whether a zone's EXPIRE has passed. So long, an absent voter may still list it."""
        snapshot = self._api.store.shared_snapshot()
        node = (header := snapshot.zone(apex)) and snapshot.node(header.zone_id, apex)
        age_s = self._api.clock.monotonic() - since_s
        return not node or age_s >= soa_timers(node[SOA].rdatas[0]).expire_s


def warn_of_zones(zones: Collection[WireName], what: str) -> None:
    """Log *what* has happened to *zones*, if there are any."""
    if zones:
        names = ", ".join(sorted(map(name_text, islice(zones, NAMES_MAX))))
        _log.warning("%s %s: %s", counted(len(zones), "zone"), what, names)
