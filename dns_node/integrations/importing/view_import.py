"""Creates the views of an import in the running node, without ever exposing its private zones."""

import json
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from dns_node.config.spellings import unmatched_network_hint
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.printable import counted, to_copy
from dns_node.integrations.importing.groups import Group, compose_entries
from dns_node.integrations.importing.import_state import Remembered
from dns_node.integrations.importing.node_client import Change, RunningNode
from dns_node.integrations.importing.views_setting import (
    Entry,
    Listing,
    find_conflicting_views,
    find_listing,
    find_overlaps,
    merge_entries,
    with_listing,
)
from dns_node.wire.names import ancestors, name_text, parse_name


@dataclass(slots=True)
class ViewsSetting:
    """Updates the cluster setting `views` in two steps during an import from *source*.

    `prepare` runs before zones are loaded. It gives no view access to an existing private zone,
    which may still contain the records of other views. `finish` runs afterwards, and gives each
    view its zones.
    """

    node: RunningNode
    source: str
    remembered: Remembered
    lines: list[str] = field(default_factory=list)
    """The lines to print."""

    def prepare(self, groups: Sequence[Group], private: Listing) -> None:
        """Create the views *groups*, and hide the *private* zones from all other clients. Raises
        InputError on a conflict, or if there are private zones and not every node confirms the
        change."""
        wanted = list(map(self._without_unmatched, compose_entries(groups)))
        last = self.remembered.views.get(self.source, {})
        if not wanted and not last and not private:
            return
        present = self._read()
        conflicting = find_conflicting_views(present, last, wanted)
        if conflicting and not self.node.is_replacing:
            what = f"the view {', '.join(conflicting)} exists here with other clients."
            raise InputError([Problem("", what, "Add --replace to overwrite it.")])
        names = {entry["name"] for entry in wanted}
        others = (views for key, views in self.remembered.views.items() if key != self.source)
        theirs = {name for views in others for name in views}
        own = {name: entry for name, entry in last.items() if name not in theirs - names}
        is_exact = self.node.is_replacing and (bool(conflicting) or not theirs & names)
        entries = merge_entries(present, own, wanted, is_exact=is_exact)
        if overlaps := find_overlaps(entries, names):
            raise InputError([_overlapping(overlaps)])
        listing = find_listing(present)
        for zone, views in private.items():
            listing[zone] = listing[zone] - self._lost(zone, views) if zone in listing else views
        # The old server's views inherit nothing from each other.
        known = {entry["name"] for entry in present}
        stated = [each if each["name"] in known else each | {"within": False} for each in entries]
        change = self._write(stated, listing, private.keys() - find_listing(present).keys())
        if private and (late := [*change.not_visible_on, *change.unreachable]):
            what = f"node {', '.join(late)} has not confirmed the views."
            raise InputError([Problem("", what, "Import again when all nodes are up.")])
        self.lines += _describe(present, entries)
        self.remembered.views[self.source] = {entry["name"]: entry for entry in wanted}

    def finish(self, private: Listing, public: Collection[str], children: Collection[str]) -> None:
        """Make the loaded *private* zones visible to their views. Publish the formerly private
        zones in *public*, and the *children* of private zones unless a view lists them. Raises
        InputError if the setting can't be updated."""
        if self.node.is_dry_run or not (private or public or children):
            return
        present = self._read()
        listing = find_listing(present)
        for zone, views in private.items():
            listing[zone] = listing.get(zone, set()) | views
        self.node.put_views(with_listing(present, listing))
        for zone, views in private.items():
            self.remembered.zones[zone].listed = tuple(sorted(views))
        for zone in sorted(set(children) - listing.keys() - set(public)):
            self.node.publish(zone)
        if public and not self.node.is_forced:
            what = "the zone is private here, and the old server now shows it to all clients."
            raise InputError([Problem(zone, what, "Add --force to publish it.") for zone in public])
        for zone in public:
            self.node.publish(zone)
            self.remembered.zones[zone].listed = None

    def _without_unmatched(self, entry: Entry) -> Entry:
        """Return the view *entry* without the networks that no client can match."""
        unmatched = list(filter(unmatched_network_hint, entry.get("networks", ())))
        if not unmatched:
            return entry
        what = f"left out, since no client can match: {', '.join(unmatched[:8])}"
        self.lines.append(f"View {entry['name']}: {what}")
        return entry | {"networks": [each for each in entry["networks"] if each not in unmatched]}

    def _lost(self, zone: str, views: set[str]) -> set[str]:
        """Return the names of the previously imported views that may no longer query the private
        *zone*, given that only *views* may now."""
        if self.node.is_replacing:
            return set(self.remembered.views.get(self.source, ())) - views
        known = self.remembered.zones.get(zone)
        return set(known and known.listed or ()) - views

    def _read(self) -> list[Entry]:
        setting = self.node.setting("views")
        if setting.overridden:
            what = "the configuration file of this node has views of its own."
            raise InputError([Problem("", what, "Make them a setting of the cluster.")])
        entries: list[Entry] = setting.value
        return entries

    def _write(self, entries: Sequence[Entry], listing: Listing, added: Collection[str]) -> Change:
        """Store *entries* with *listing*, in which the zones *added* are new.

        The node refuses to list a zone whose names have public records, but the old server gave
        its clients other answers on purpose. Force would override every other check too, so such a
        zone is made private first.
        """
        try:
            return self.node.put_views(with_listing(entries, listing))
        except InputError:
            if not (nested := self._find_nested(added)):
                raise
        others = {zone: views for zone, views in listing.items() if zone not in nested}
        checked = replace(self.node, is_dry_run=True).put_views(with_listing(entries, others))
        for zone in nested:
            self.node.unpublish(zone)
        self.lines += (f"Public records stay visible to others: {zone}" for zone in nested)
        if self.node.is_dry_run:
            return checked
        return self.node.put_views(with_listing(entries, listing))

    def _find_nested(self, zones: Collection[str]) -> list[str]:
        """Return those *zones* that don't exist yet, and lie inside a zone of the cluster."""
        hosted = self.node.zone_names()
        return sorted(
            zone
            for zone in set(zones) - hosted
            if not hosted.isdisjoint(map(name_text, ancestors(parse_name(zone))))
        )


def _overlapping(overlaps: Mapping[str, Sequence[str]]) -> Problem:
    here = list(dict.fromkeys(name for names in overlaps.values() for name in names))
    what = f"clients of {', '.join(overlaps)} belong to the view {', '.join(here)} here already."
    command = to_copy(f"dns-node ctl SETTINGS views remove {','.join(here)}")
    hint = f"Give that view other networks, or remove it with `{command}`. Then import again."
    return Problem("", what, hint)


def _describe(present: Iterable[Entry], entries: Sequence[Entry]) -> Iterator[str]:
    before = {entry["name"]: _without_zones(entry) for entry in present}
    for entry in entries:
        if before.pop(entry["name"], None) != _without_zones(entry):
            yield f"View {entry['name']}: {'; '.join(_parts(entry))}"
    yield from (f"View {name} is removed." for name in before)


def _without_zones(entry: Entry) -> Entry:
    return {key: value for key, value in entry.items() if key != "zones"}


def _parts(entry: Mapping[str, object]) -> Iterator[str]:
    for key, value in entry.items():
        if key in ("name", "zones"):
            continue
        if not isinstance(value, list):
            yield f"{key} {json.dumps(value)}"
        elif (
            key in ("routes", "schedule") or len(value) > 8 or any("://" in each for each in value)
        ):
            yield f"{key}: {counted(len(value), 'item')}"
        else:
            yield f"{key} {', '.join(value) or 'none'}"
