"""Imports another resolver into the running node: its settings, around the import of its zones.

Local names must never reach other clients than those of the resolver. A cluster that serves nothing
else gets these clients as `access.query`, so that views which are added later have the names too.
In any other cluster, the zones are private.
"""

import json
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Any, Final

from dns_node.config.shared_settings import find_setting
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.printable import counted
from dns_node.integrations.importing.import_run import ImportRun
from dns_node.integrations.importing.import_state import (
    ImportedResolver,
    read_remembered,
    save_remembered,
)
from dns_node.integrations.importing.model.clients import EVERYBODY, Addresses
from dns_node.integrations.importing.model.configuration import ConfiguredZone, OtherConfiguration
from dns_node.integrations.importing.model.interfaces import list_interfaces
from dns_node.integrations.importing.resolvers.cluster_plan import (
    LOOPBACK,
    compute_clients,
    plan_cluster,
)
from dns_node.integrations.importing.resolvers.other_resolver import OtherResolver, shown_url
from dns_node.system.privileges import acting_as
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import WireName

QUERY: Final = "access.query"
RECURSION: Final = "access.recursion"
ZONES_MAX: Final = 10_000
_WHOLE_LISTS: Final = ("recursion.upstreams", "recursion.bootstrap")
"""Lists that are not merged, since any upstream may get any question."""
_SHOWN_MAX: Final = 8


class ResolverImport:
    """The import of *found* through *run*: call `prepare`, import the zones, then call `finish`."""

    def __init__(self, run: ImportRun, found: OtherResolver):
        self._run, self._node, self._found = run, run.node, found
        with acting_as(self._node.user):
            self._remembered = read_remembered(self._node.data_dir)
        self._last = self._remembered.resolvers.setdefault(run.name, ImportedResolver())
        self._settings: dict[str, Any] = {}
        self._lines: list[str] = []

    def prepare(self) -> OtherConfiguration:
        """Set who may ask and the devices, and return the zones and views to import. Raises
        InputError."""
        found, recursion = self._found, self._node.setting(RECURSION)
        own = compute_clients(found, list_interfaces() or ())
        present = _addresses(self._run.file_clients if recursion.overridden else recursion.value)
        dropped = _addresses(self._last.settings.get(RECURSION, ())) | found.denied
        clients = own if present.is_public else own | (present - dropped)
        sources = self._sources_of_other_zones()
        plan = plan_cluster(found, clients, sources.keys())
        if len(plan.configuration.zones) > ZONES_MAX:
            what = f"the local names would need more than {ZONES_MAX} zones."
            raise InputError([Problem("", what, "Load them as a zone file, or as a block list.")])
        self._settings = dict(plan.settings)
        if found.serves_clients:
            self._settings[RECURSION] = own.networks()
        configuration = plan.configuration
        if configuration.zones and not self._limit_queries(clients):
            configuration = plan.with_private_zones(clients)
            self._run.notes.append(
                "the cluster answers other clients too, so the local names are private zones. A "
                "view that this import did not make needs them in its own list of zones."
            )
        self._apply("devices", self._settings.pop("devices"))
        zones = tuple(self._without_taken(configuration.zones, sources))
        return replace(configuration, zones=zones, left=tuple(found.problems()))

    def _sources_of_other_zones(self) -> dict[WireName, str]:
        """Return the zones that came from other resolvers, each with the name of its source."""
        present = self._node.zone_names()
        return {
            parse_name(zone): source
            for source, imported in self._remembered.resolvers.items()
            for zone in (imported.zones & present) - self._last.zones
        }

    def _without_taken(
        self, zones: Iterable[ConfiguredZone], sources: Mapping[WireName, str]
    ) -> Iterator[ConfiguredZone]:
        """Yield the *zones* that may be loaded, and report those that other *sources* have."""
        for zone in zones:
            if zone.apex in sources and not self._node.is_replacing:
                what = f"the import of {sources[zone.apex]} has this zone too, so it is kept."
                hint = "Add --replace to overwrite it."
                self._run.problems.append(Problem(name_text(zone.apex), what, hint))
            else:
                yield zone

    def finish(self, configuration: OtherConfiguration) -> list[str]:
        """Apply the other settings, after the zones in *configuration* were imported. Return the
        lines about all settings. Raises InputError."""
        for name, value in self._settings.items():
            self._apply(name, value)
        zones = {name_text(zone.apex) for zone in configuration.zones}
        gone = (self._last.zones - zones) & self._node.zone_names()
        self._run.notes += (
            f"the old server no longer has {name} To remove it: dns-node ctl ZONE remove {name}"
            for name in sorted(gone)
        )
        self._last.zones = gone | (zones & (self._run.taken | self._last.zones))
        if not self._node.is_dry_run:
            with acting_as(self._node.user):
                remembered = read_remembered(self._node.data_dir)
                for other in remembered.resolvers.values():
                    other.zones -= self._run.taken
                remembered.resolvers[self._run.name] = self._last
                save_remembered(self._node.data_dir, remembered)
        title = "Would set:" if self._node.is_dry_run else "Set for the whole cluster:"
        return [title, *self._lines] if self._lines else []

    def _limit_queries(self, clients: Addresses) -> bool:
        """Have the cluster answer only *clients*, unless it has anything for others. Return
        whether no other client gets answers."""
        remembered, query = self._remembered, self._node.setting(QUERY)
        if query.overridden or any(name in remembered.zones for name in self._last.zones):
            return False
        if _addresses(query.value).is_public:
            imported = {name for each in remembered.resolvers.values() for name in each.zones}
            views = self._node.setting("views")
            admits_others = views.overridden or any(each.get("recursion") for each in views.value)
            if admits_others or self._node.zone_names() - imported:
                return False
            self._last.settings.pop(QUERY, None)
        return self._apply(QUERY, (clients | LOOPBACK - self._found.denied).networks())

    def _apply(self, name: str, wanted: Any) -> bool:
        """Apply what has changed in the setting *name* since the last import. Return whether that
        succeeded; otherwise the run gets a problem or a warning."""
        try:
            default, present = find_setting(name).default, self._node.setting(name)
            last = self._last.settings.get(name, default)
            value = self._merge(name, present.value, last, wanted)
            if present.overridden and wanted != default:
                self._run.notes.append(
                    f"this node's configuration file has {name}, which takes precedence there. "
                    f"Remove it from the file to use the imported value, {_shown(wanted)}."
                )
            if value != present.value:
                change = self._node.change_setting(name, value, is_awaited=name == QUERY)
                if name == QUERY and (late := (*change.not_visible_on, *change.unreachable)):
                    what = f"node {', '.join(late)} has not confirmed it."
                    raise InputError([Problem("", what, "Import again when all nodes are up.")])
                self._lines.append(f"  {name}: {_shown(value)}")
        except InputError as error:
            self._run.problems += (Problem(name, each.what, each.hint) for each in error.problems)
            return False
        self._last.settings[name] = wanted
        return True

    def _merge(self, name: str, present: Any, last: Any, wanted: Any) -> Any:
        """Return the new value of the setting *name*: changes made here since the *last* import
        stay, unless the import is to replace them."""
        default, is_replacing = find_setting(name).default, self._node.is_replacing
        if present == last or (name == QUERY and _addresses(present).is_public):
            return wanted
        if isinstance(wanted, list) and name not in _WHOLE_LISTS:
            known = last if name in self._last.settings and not is_replacing else []
            gone = [each for each in last if each not in wanted and each not in default]
            kept = {_identity(each): each for each in present if each not in gone}
            new = {_identity(each): each for each in wanted if each not in known}
            # Policy zones with the user's exceptions must come before the subscribed lists.
            first = {key: each for key, each in new.items() if key.endswith(".rpz")}
            merged = first | kept | new if is_replacing else first | new | kept
            is_same = merged == {_identity(each): each for each in present}
            return present if is_same else list(merged.values())
        if is_replacing or (present == default and wanted != last):
            return wanted
        if wanted != present and (wanted != last or name not in self._last.settings):
            what = f"{name} was changed here, so it does not become {_shown(wanted)}."
            self._run.notes.append(f"{what} Add --replace to overwrite it.")
        return present


def _identity(item: Any) -> str:
    """Return what tells an item of a list from the others: a route's suffix, a device's name."""
    if isinstance(item, Mapping):
        return str(item.get("suffix") or item.get("name")).lower().removesuffix(".")
    return str(item)


def _addresses(networks: Any) -> Addresses:
    return EVERYBODY if "any" in networks else Addresses.of(*networks)


def _shown(value: Any) -> str:
    """Return the value of a setting for the report, without secrets in URLs."""
    if not isinstance(value, list):
        return json.dumps(value)
    items: Iterator[str] = (
        shown_url(each) if isinstance(each, str) else each.get("suffix") or each.get("name")
        for each in value[:_SHOWN_MAX]
    )
    more = f", and {counted(len(value) - _SHOWN_MAX, 'other')}" if value[_SHOWN_MAX:] else ""
    return (", ".join(items) or "none") + more
