"""Stores the view overlays and the pools of an imported zone in the running node."""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field
from itertools import batched
from typing import Final

from msgspec.structs import replace

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.printable import counted
from dns_node.dns.zone.pool import Pool
from dns_node.integrations.importing.import_state import RememberedZone
from dns_node.integrations.importing.node_client import RunningNode
from dns_node.integrations.importing.plan_lines import (
    difference_digest,
    pool_digest,
)
from dns_node.integrations.importing.zone_plan import ZonePlan
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import Node, RRset

NAMES_AT_ONCE: Final = 2000


@dataclass(slots=True)
class Overlays:
    """Applies overlays and pools to *node*, and collects the results."""

    node: RunningNode
    changed: set[str] = field(default_factory=set)
    """The zones in which something has changed."""
    names: dict[str, int] = field(default_factory=dict)
    """The number of changed owner names in each view."""
    pools: int = 0
    problems: list[Problem] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)

    def lines(self) -> Iterator[str]:
        """Yield summary lines about the changed views and pools."""
        for view, names in self.names.items():
            yield f"View {view}: differences at {counted(names, 'name')} made, changed or removed."
        if self.pools:
            yield f"{counted(self.pools, 'pool')} made, changed or removed."

    def import_views(
        self, plan: ZonePlan, last: RememberedZone, differing: Collection[str]
    ) -> None:
        """Store the changes to a zone's view overlays since the *last* import. For the views in
        *differing*, overlay records that are not in *plan* are removed too, even if they were added
        in the cluster."""
        zone = name_text(plan.base.origin)
        for view in dict.fromkeys((*plan.differences, *last.views, *differing)):
            wanted: dict[str, dict[int, RRset]] = {}
            for (owner, rrtype), rrset in plan.differences.get(view, {}).items():
                wanted.setdefault(name_text(owner), {})[rrtype] = rrset
            digests = last.views.setdefault(view, {})
            try:
                if view in differing:
                    digests |= dict.fromkeys(self.node.differing_names(zone, view), "")
                self._take_view(zone, view, wanted, digests)
            except InputError as error:
                self._refuse(f"the view {view} of {zone}", error)
            if not digests:
                del last.views[view]

    def _take_view(
        self, zone: str, view: str, wanted: Mapping[str, Node], digests: dict[str, str]
    ) -> None:
        fresh = {name: difference_digest(zone, view, name, node) for name, node in wanted.items()}
        names = [
            name
            for name in {**fresh, **digests}
            if self.node.is_replacing or fresh.get(name) != digests.get(name)
        ]
        # Force a new view: it has no records to lose, however much of the zone it hides.
        is_forced = self.node.is_forced or not digests
        for some in batched(names, NAMES_AT_ONCE):
            nodes = {name: wanted.get(name, {}) for name in some}
            if (
                self.node.is_dry_run
                or self.node.put_differences(zone, view, nodes, is_forced=is_forced).changed
            ):
                self.changed.add(zone)
                self.names[view] = self.names.get(view, 0) + len(some)
            for name in some:
                digests.pop(name, None)
            digests |= {name: fresh[name] for name in some if name in fresh}

    def import_pools(self, plan: ZonePlan, last: RememberedZone) -> None:
        """Store the pools of a zone that have changed since the *last* import."""
        zone = name_text(plan.base.origin)
        wanted = {name_text(owner): pool for owner, pool in plan.pools.items()}
        for name in {**wanted, **last.pools}:
            try:
                if name not in wanted:
                    self._change_pool(zone, name, None)
                    if not self.node.is_dry_run:
                        node = plan.base.nodes.get(parse_name(name), {})
                        self.node.put_addresses(zone, parse_name(name), node)
                    del last.pools[name]
                elif self.node.is_replacing or last.pools.get(name) != pool_digest(
                    name, wanted[name]
                ):
                    last.pools[name] = pool_digest(name, self._put_pool(zone, name, wanted[name]))
            except InputError as error:
                self._refuse(f"the pool {name}, whose addresses are answered unchecked", error)

    def _put_pool(self, zone: str, name: str, pool: Pool) -> Pool:
        """Store *pool* at *name*, and return the pool as stored. If the node rejects a pool whose
        members are chosen by location, store it without that feature and add a note for the
        user."""
        try:
            self._change_pool(zone, name, pool)
        except InputError as error:
            if not any(member.locate for member in pool.members):
                raise
            pool = replace(pool, members=tuple(replace(m, locate=False) for m in pool.members))
            self._change_pool(zone, name, pool)
            what = f"all addresses are answered, not the nearest one: {error.problems[0]}"
            self.notes.append(f"{name}: {what} Then import again.")
        return pool

    def _change_pool(self, zone: str, name: str, pool: Pool | None) -> None:
        if self.node.is_dry_run or self.node.put_pool(name, pool).changed:
            self.changed.add(zone)
            self.pools += 1

    def _refuse(self, what: str, error: InputError) -> None:
        self.problems += (Problem(what, each.what, each.hint) for each in error.problems)
