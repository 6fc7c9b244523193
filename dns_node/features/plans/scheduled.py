"""What pending changes mean for plans and exports: a plan neither hurries nor disturbs them."""

from collections import defaultdict

from dns_node.config.schema import Settings
from dns_node.features.plans.authors import Place, comparable
from dns_node.features.schedule import pending
from dns_node.features.schedule.steps import Steps
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.rrset import RRset, WireName

Nodes = dict[WireName, dict[int, RRset | None]]
"""Record sets by owner and type; None stands for an absent one."""


class ScheduledSets:
    """The record sets of the pending changes in *snapshot* that can still go as scheduled.
    *commented* are those whose comments change too."""

    def __init__(self, snapshot: LmdbSnapshot, settings: Settings):
        lasting: dict[pending.Place, RRset | None] = {}
        self._new = set[tuple[pending.Place, RRset | None]]()
        self.commented = set[pending.Place]()
        view_ids = pending.find_view_ids(snapshot, settings)
        waiting = [each for each in pending.list_pending(snapshot) if not each.problem]
        for change in sorted(waiting, key=lambda each: -each.revision):
            contents = pending.read_contents(snapshot, change.id, view_ids)
            for each, rrset in Steps(snapshot, change, contents, view_ids).lasting(lasting):
                lasting[each.place] = rrset
                self._new.add((each.place, comparable(each.new)))
                if each.notes[0] != each.notes[1]:
                    self.commented.add(each.place)
        self._lasting = defaultdict[tuple[WireName, str], Nodes](dict)
        for (apex, view, owner, rrtype), rrset in lasting.items():
            self._lasting[apex, view].setdefault(owner, {})[rrtype] = rrset

    def lasting_nodes(self, apex: WireName, view: str) -> Nodes:
        """Return the affected record sets of a zone or view without lowered TTLs and temporary
        changes."""
        return dict(self._lasting.get((apex, view), {}))

    def provide_for(self, place: Place, wanted: RRset | None) -> bool:
        """Return whether *wanted* are the records at *place* before or after a pending change."""
        node = self._lasting.get((place.apex, place.view), {}).get(place.owner, {})
        if place.rrtype not in node:
            return False
        plain = comparable(wanted)
        return plain == comparable(node[place.rrtype]) or (place, plain) in self._new
