"""Reads zones as the clients of one view see them: the view's overlay on top of the base zone.

A row holds all RRsets of one name. The overlay has a row for each name at which the view differs,
and that row replaces the whole row of the base zone. The special row `NO_NAME` means that the name
does not exist in the view.
"""

from collections.abc import Callable, Collection, Hashable, Iterator
from functools import lru_cache
from heapq import merge
from itertools import groupby
from typing import Final

from msgspec.structs import replace

from dns_node.dns.dnssec.nsec3 import LIST_BIT
from dns_node.dns.zone.differences import HIDDEN, with_hidden
from dns_node.dns.zone.snapshot import SourceHeader, SourceKey, ZoneHeader, ZoneSnapshot
from dns_node.wire.names import ROOT, canonical_key, parent
from dns_node.wire.rrset import Node, WireName
from dns_node.wire.rrtypes import ANY, NSEC3

NO_NAME: Final[Node] = with_hidden({}, [ANY])
_HASH_OCTETS: Final = 33
_STRIDE: Final = 8
"""Sampling interval of `HiddenRuns`: every Nth name that a view hides gets a cache entry, which
points to the next visible name."""
_RUNS_KEPT: Final = 64
"""Maximum number of tables that `HiddenRuns` keeps, one per zone version and search direction."""


def published_row(base: Node, seen: Node) -> Node:
    """Return the overlay row that makes a view show *seen* where the base zone has *base*.  The row
    is empty if the two are equal."""
    return {} if seen == base else seen or NO_NAME


def seen_node(base: Node | None, row: Node | None) -> Node | None:
    """Return the RRsets that a view shows, given the *base* node and the overlay's *row*."""
    if not row:
        return base
    return None if HIDDEN in row else row


class HiddenRuns:
    """A cache for skipping long runs of consecutive names that a view hides, so that only the first
    search has to walk a whole run.

    `ends` returns the table for a zone version and search direction. The table maps some of the
    names in a run to the first visible name beyond the run.
    """

    def __init__(self) -> None:
        self.ends: Callable[[Hashable], dict[WireName, WireName | None]]
        self.ends = lru_cache(_RUNS_KEPT)(lambda _: {})


class OverlayReader:
    """Wraps *snapshot* to show it as clients of the view *name* see it ('' for clients in no view).
    The zones at the apexes in *hidden* don't exist for these clients.

    For a zone in which the view has its own records, the reader returns a modified header. Its
    counts are upper bounds, and its zone id is the overlay's (`Overlay.published_id`), which works
    only with this reader. *runs* is a cache of searches past hidden names; all readers of committed
    revisions may share it.
    """

    def __init__(
        self,
        snapshot: ZoneSnapshot,
        name: str,
        hidden: Collection[WireName] = (),
        runs: HiddenRuns | None = None,
    ):
        self._snapshot, self._name, self._hidden, self._runs = snapshot, name, hidden, runs
        self._bases: dict[int, tuple[int, WireName, Hashable]] = {}

    def _seen(self, apex: WireName, header: ZoneHeader) -> ZoneHeader:
        overlay = header.overlay(self._name)
        if overlay is None or not overlay.published.names:
            return header
        more = overlay.published
        self._bases[overlay.published_id] = header.zone_id, apex, (header.digest, more.digest)
        return replace(
            header,
            zone_id=overlay.published_id,
            names=header.names + more.names,
            records=header.records + more.records,
            cuts=header.cuts + more.cuts,
            dnames=header.dnames + more.dnames,
            wildcards=header.wildcards + more.wildcards,
        )

    def revision(self) -> int:
        """Return the number of the last change."""
        return self._snapshot.revision()

    def zone(self, apex: WireName) -> ZoneHeader | None:
        """Return the header of the zone whose apex is exactly *apex*."""
        header = None if apex in self._hidden else self._snapshot.zone(apex)
        return None if header is None else self._seen(apex, header)

    def enclosing_zone(self, owner: WireName) -> tuple[WireName, ZoneHeader] | None:
        """Return the zone with the longest apex that is *owner* or an ancestor of it."""
        found = self._snapshot.enclosing_zone(owner)
        while found is not None and found[0] in self._hidden:
            found = None if found[0] == ROOT else self._snapshot.enclosing_zone(parent(found[0]))
        return None if found is None else (found[0], self._seen(*found))

    def zones(self) -> Iterator[tuple[WireName, ZoneHeader]]:
        """Yield every zone in canonical order of the apexes."""
        for apex, header in self._snapshot.zones():
            if apex not in self._hidden:
                yield apex, self._seen(apex, header)

    def node(self, zone_id: int, owner: WireName) -> Node | None:
        """Return the RRsets at *owner*, None when it has no records."""
        row = self._snapshot.node(zone_id, owner)
        if zone_id not in self._bases:
            return row
        return seen_node(None if row else self._snapshot.node(self._bases[zone_id][0], owner), row)

    def successor(self, zone_id: int, owner: WireName) -> WireName | None:
        """Return the first owner name with records after *owner* in canonical order."""
        return self._neighbour(zone_id, owner, self._snapshot.successor, is_forward=True)

    def predecessor(self, zone_id: int, owner: WireName) -> WireName | None:
        """Return the last owner name with records before *owner* in canonical order."""
        return self._neighbour(zone_id, owner, self._snapshot.predecessor, is_forward=False)

    def _neighbour(
        self,
        zone_id: int,
        owner: WireName,
        step: Callable[[int, WireName], WireName | None],
        *,
        is_forward: bool,
    ) -> WireName | None:
        """Return the next name in one direction, in the zone or in its list of NSEC3 hashes."""
        list_bit = zone_id & LIST_BIT
        rows_id = zone_id ^ list_bit
        if rows_id not in self._bases:
            return step(zone_id, owner)
        base_id, apex, version = self._bases[rows_id]
        nearest = min if is_forward else max
        passed: list[WireName] = []
        ends: dict[WireName, WireName | None] = {}
        end = None
        while found := [*filter(None, (step(zone_id, owner), step(base_id | list_bit, owner)))]:
            owner = found[0] if found[0] == found[-1] else nearest(found, key=canonical_key)
            row = self._snapshot.node(rows_id, owner[:_HASH_OCTETS] + apex if list_bit else owner)
            if row is None or (NSEC3 in row if list_bit else HIDDEN not in row):
                end = owner
                break
            if not passed:
                self._runs = self._runs or HiddenRuns()
                ends = self._runs.ends((version, list_bit, is_forward))
            if owner in ends:
                end = ends[owner]
                break
            passed.append(owner)
        ends.update(dict.fromkeys(passed[-_STRIDE::-_STRIDE], end))
        return end

    def walk(self, zone_id: int) -> Iterator[tuple[WireName, Node]]:
        """Yield every owner name of the zone with its RRsets, in canonical order."""
        if zone_id not in self._bases:
            yield from self._snapshot.walk(zone_id)
            return
        rows = self._snapshot.walk(zone_id), self._snapshot.walk(self._bases[zone_id][0])
        together = merge(*rows, key=lambda row: canonical_key(row[0]))
        for owner, same in groupby(together, key=lambda row: row[0]):
            _, node = next(same)  # If both have the name, the overlay's row is first.
            if HIDDEN not in node:
                yield owner, node

    def source(self, key: SourceKey) -> SourceHeader | None:
        """Return the header of a managed zone file."""
        return self._snapshot.source(key)

    def sources(self) -> Iterator[tuple[SourceKey, SourceHeader]]:
        """Yield the stored metadata of each followed zone file, which is the same in all views."""
        return self._snapshot.sources()

    def value(self, key: str) -> str | None:
        """Return a value of the key-value store."""
        return self._snapshot.value(key)
