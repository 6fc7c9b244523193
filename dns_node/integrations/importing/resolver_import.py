"""Imports another resolver into the running node: its settings in one change, then its rules.

The policy zones with the user's rules must not be public. A cluster that serves nothing else gets
the resolver's clients as `access.query`. In any other cluster, these zones are private.
"""

import json
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any, Final

from dns_node.config.device_rules import DEVICE_RULES
from dns_node.config.devices_section import DEVICES, hash_id, is_hashed_id
from dns_node.config.local_names import LOCAL_NAMES
from dns_node.config.network_ranges import CONNECTED
from dns_node.config.route_names import ROUTES
from dns_node.config.secondary_list import SECONDARIES
from dns_node.config.setting_secrets import WITH_DEVICE_IDS, Spelling
from dns_node.config.shared_settings import find_setting
from dns_node.diagnostics.errors import Problem
from dns_node.diagnostics.printable import counted, to_copy
from dns_node.dns.answer.closest_zone import may_be_public_copy
from dns_node.integrations.importing.dhcp_import import DhcpImport
from dns_node.integrations.importing.import_run import ImportRun
from dns_node.integrations.importing.import_state import (
    ImportedResolver,
    read_remembered,
    save_remembered,
)
from dns_node.integrations.importing.model.clients import EVERYBODY, LOOPBACK, Addresses
from dns_node.integrations.importing.model.configuration import OtherConfiguration
from dns_node.integrations.importing.model.differences import Difference
from dns_node.integrations.importing.model.interfaces import list_interfaces
from dns_node.integrations.importing.node_client import Change, RunningNode
from dns_node.integrations.importing.resolvers.client_layers import Destination
from dns_node.integrations.importing.resolvers.cluster_plan import (
    compose_access,
    plan_cluster,
)
from dns_node.integrations.importing.resolvers.local_names import Entry
from dns_node.integrations.importing.resolvers.nested_zones import (
    compose_nested_zones,
    with_private_zones,
)
from dns_node.integrations.importing.resolvers.other_resolver import (
    OtherResolver,
    is_address,
    shown_url,
)
from dns_node.integrations.importing.resolvers.reserved_devices import adopt_reserved, name_reserved
from dns_node.integrations.importing.resolvers.valid_settings import (
    NAMING_KEYS,
    make_valid,
)
from dns_node.integrations.importing.route_sets import Sets
from dns_node.integrations.importing.setting_gaps import addresses_of, check_clients, gap_without
from dns_node.integrations.importing.views_setting import (
    NOBODY,
    merge_device_rules,
)
from dns_node.system.privileges import acting_as
from dns_node.wire.names import ROOT, ancestors, name_text, parse_name
from dns_node.wire.rrset import WireName

QUERY: Final = "access.query"
RECURSION: Final = "access.recursion"
DISABLED: Final = "recursion.policy.disabled_lists"
_LISTS: Final = ("recursion.policy.block_lists", "recursion.policy.allow_lists")
_WHOLE_LISTS: Final = (
    "recursion.upstreams",
    "recursion.reserve_upstreams",
    "recursion.bootstrap",
    "recursion.policy.blocking_addresses",
)
"""Lists that are not merged, since any of their items may decide any answer."""
_SHOWN_MAX: Final = 8
_EXCLUSIVE: Final = frozenset(("CNAME", "PASS", "NXDOMAIN"))

ByType = dict[str, list[Entry]]


# Merges imported local names into those that the cluster has. No I/O.
def by_name(entries: Iterable[Entry], view: str | None = None) -> dict[WireName, ByType]:
    """Return the *entries* of *view*, or those for all clients, by name and type."""
    found: dict[WireName, ByType] = {}
    for entry in entries:
        if entry.get("view") == view:
            value = entry.get("value") or ""
            implied = "CNAME" if not is_address(value) else "AAAA" if ":" in value else "A"
            types = found.setdefault(parse_name(entry["name"]), {})
            types.setdefault((entry.get("type") or implied).upper(), []).append(entry)
    return found


def merge_names(
    present: list[Entry], last: Sequence[Entry], wanted: Sequence[Entry], *, is_replacing: bool
) -> tuple[list[Entry], list[WireName]]:
    """Apply the changes between the *last* import and the *wanted* entries to the *present* ones.
    Return the result, and the names that keep conflicting records."""
    conflicts = []
    for view in dict.fromkeys(entry.get("view") for entry in (*last, *wanted)):
        present, names = _merge_view(view, present, last, wanted, is_replacing)
        conflicts += names
    return present, conflicts


def _merge_view(
    view: str | None,
    present: list[Entry],
    last: Sequence[Entry],
    wanted: Sequence[Entry],
    is_replacing: bool,
) -> tuple[list[Entry], list[WireName]]:
    merged, before, after = (by_name(each, view) for each in (present, last, wanted))
    conflicts = []
    for name in before | after:
        here, old, new = merged.setdefault(name, {}), before.get(name, {}), after.get(name, {})
        for kind in [k for k in old if k not in new and _values(here, k) == _values(old, k)]:
            del here[kind]
        for kind in (k for k in new if is_replacing or new[k] != old.get(k)):
            clashing = [k for k in here if k != kind and _EXCLUSIVE & {k, kind}]
            is_edited = _values(here, kind) not in (set(), _values(old, kind), _values(new, kind))
            if (clashing or is_edited) and not is_replacing:
                conflicts.append(name)
                continue
            for other in clashing:
                del here[other]
            here[kind] = new[kind]
    if {name: types for name, types in merged.items() if types} == by_name(present, view):
        return present, conflicts
    entries = [entry for types in merged.values() for each in types.values() for entry in each]
    return [*entries, *(entry for entry in present if entry.get("view") != view)], conflicts


def _values(types: ByType, kind: str) -> set[str]:
    return {(entry.get("value") or "").removesuffix(".") for entry in types.get(kind, ())}


class ResolverImport:
    """The import of *found* through *run*: call `plan`, `check` and `apply`, import the policy
    zones and views, then call `finish`."""

    def __init__(self, run: ImportRun, found: OtherResolver):
        self._run, self._node, self._found = run, run.node, found
        with acting_as(self._node.user):
            self._remembered = read_remembered(self._node.data_dir)
        self._last = self._remembered.resolvers.setdefault(run.name, ImportedResolver())
        self._last.facts = run.facts
        self._others = {n: r for n, r in self._remembered.resolvers.items() if n != run.name}
        self._changes: dict[str, Any] = {}
        self._edited: list[Difference] = []
        self.domain_sets: Sets = {}
        self._hosted = set(map(parse_name, self._own_zones() - self._last.zones))
        earlier = set(map(parse_name, self._last.zones))
        self._nested = tuple(compose_nested_zones(found, self._hosted, earlier))
        self._private = OtherConfiguration(())
        """The configuration to import if the cluster answers other clients too."""
        self._dhcp = DhcpImport(run, found, found.dhcp) if found.dhcp else None

    def plan(self, node_id: str) -> OtherConfiguration:
        """Work out the new settings, and return the zones and views to import. Nothing is written.
        Raises InputError."""
        found, recursion = self._found, self._node.setting(RECURSION)
        if self._dhcp:
            self._dhcp.plan(node_id, self._hosted)
        self._plan_devices()
        own = compose_access(found, list_interfaces() or ())
        own = make_valid(found, {RECURSION: own})[RECURSION]
        present = self._run.file_clients if recursion.overridden else recursion.value
        clients = self._all_clients(own, present)
        plan = plan_cluster(found, addresses_of(clients), self._destination())
        self.domain_sets = plan.domain_sets
        for name, value in self._wanted_settings(plan.settings).items():
            self._plan_setting(name, value)
        if found.serves_clients:
            self._plan_setting(RECURSION, own)
        zones = (*plan.configuration.zones, *self._nested)
        configuration = replace(plan.configuration, zones=zones)
        self._private = with_private_zones(
            plan.configuration, self._nested, found, addresses_of(clients)
        )
        is_limited = not addresses_of(self._node.setting(QUERY).value).is_public
        has_zones = configuration.zones or plan.settings.get(SECONDARIES)
        needs_limit = has_zones or (is_limited and found.serves_clients)
        if needs_limit and not self._limit_queries(clients):
            configuration = self._private
        return replace(
            configuration, left=(*found.problems(), *self._edited, *self._check_access())
        )

    def _plan_devices(self) -> None:
        """Name the devices that have reservations, in agreement with those of other imports."""
        found, present = self._found, self._node.setting(DEVICES).value
        if found.dhcp:
            name_reserved(found, found.dhcp.reserved, present, self._last.settings.get(DEVICES, ()))
        theirs = [x for each in self._others.values() for x in each.settings.get(DEVICES, ())]
        adopt_reserved(found, (each for each in theirs if each in present))

    def _check_access(self) -> Iterator[Problem]:
        """Report where the planned access lists differ from those of the old server."""
        found = self._found
        recursion, query = map(self._node.setting, (RECURSION, QUERY))
        planned = self._changes.get(RECURSION, recursion.value)
        resolving = addresses_of(self._run.file_clients if recursion.overridden else planned)
        querying = addresses_of(self._changes.get(QUERY, query.value))
        allowed = EVERYBODY if found.allowed is None else Addresses.of(*found.allowed)
        admitted = resolving if query.overridden else resolving & querying
        yield from check_clients(admitted, allowed - found.denied)
        if not querying.is_public and any(each.roaming for each in found.devices):
            hint = "Make the policy zones private, and then set it to any."
            yield Problem(QUERY, "roaming devices get answers only in these networks.", hint)

    def check(self, rehearsal: ImportRun) -> None:
        """Raise InputError if the node would refuse the new settings. The *rehearsal* goes on as
        if they had been stored."""
        self._submit(rehearsal.node)
        self._assume_devices(rehearsal)

    def apply(self, configuration: OtherConfiguration) -> OtherConfiguration:
        """Store the new settings, and return *configuration* as it may be imported now. Raises
        InputError."""
        change = self._submit(self._node)
        self._assume_devices(self._run)
        self._save()
        if QUERY in self._changes and (change.not_visible_on or change.unreachable):
            return replace(configuration, zones=self._private.zones, views=self._private.views)
        return configuration

    def finish(self, configuration: OtherConfiguration) -> list[str]:
        """Remember the imported zones of *configuration*, and return the lines about the settings.
        Raises InputError."""
        zones = {name_text(zone.apex) for zone in configuration.zones}
        gone = (self._last.zones - zones) & self._node.zone_names()
        self._run.notes += (
            f"the import no longer uses {name} To remove it: "
            + to_copy(f"dns-node ctl ZONE remove {name}")
            for name in sorted(gone)
        )
        self._last.zones = gone | (zones & (self._run.taken | self._last.zones))
        self._save()
        lines = [f"  {name}: {_shown(value)}" for name, value in self._changes.items()]
        title = "Would set:" if self._node.is_dry_run else "Set for the whole cluster:"
        return [title, *lines] if lines else []

    def finish_dhcp(self) -> list[str]:
        """Hand over the files for dnsmasq, if any, and return the lines about them."""
        if not self._dhcp:
            return []
        return self._dhcp.finish(self._changes.get(ROUTES, self._node.setting(ROUTES).value))

    def _destination(self) -> Destination:
        earlier = self._remembered.views.get(self._run.name, {})
        present = {view["name"]: view for view in self._node.setting("views").value}
        edited = [
            name
            for name, view in earlier.items()
            if "block_lists" in view
            and present.get(name, {}).get("block_lists") not in (None, view["block_lists"])
        ]
        return Destination(
            other_views=[present[name] for name in present.keys() - {*earlier, NOBODY["name"]}],
            earlier_views=earlier,
            edited_copies=() if self._node.is_replacing else edited,
            ruled_devices={each["device"] for each in self._last.settings.get(DEVICE_RULES, ())},
        )

    def _own_zones(self) -> set[str]:
        """Return the cluster's zones without its copies of public zones, which hide no names."""
        zones = self._node.zone_names()
        for entry in self._node.setting(SECONDARIES).value:
            apex = parse_name(entry["zone"])
            is_candidate = may_be_public_copy(apex) and name_text(apex) in zones
            if is_candidate and (apex == ROOT or self._node.signer(apex) != "no"):
                zones.remove(name_text(apex))
        return zones

    def _submit(self, node: RunningNode) -> Change:
        return node.put_settings(self._changes, is_awaited=QUERY in self._changes)

    def _assume_devices(self, run: ImportRun) -> None:
        """Let a dry *run* check its views with the new devices, which it has not stored."""
        if run.node.is_dry_run and not run.node.setting(DEVICES).overridden:
            run.node = replace(run.node, planned_devices=self._changes.get(DEVICES))

    def _save(self) -> None:
        if self._node.is_dry_run:
            return
        with acting_as(self._node.user):
            remembered = read_remembered(self._node.data_dir)
            remembered.resolvers[self._run.name] = self._last
            save_remembered(self._node.data_dir, remembered)

    def _wanted_settings(self, planned: dict[str, Any]) -> dict[str, Any]:
        """Return the *planned* settings, with the default for those that the source no longer has,
        and without its disabled lists if the cluster uses them for itself."""
        gone = (name for name in self._last.settings if name not in (QUERY, RECURSION))
        settings = {name: find_setting(name).default for name in gone} | planned
        if SECONDARIES in self._last.settings:
            settings[SECONDARIES] = self._with_earlier_copies(settings[SECONDARIES])
        in_use = self._lists_from_elsewhere().intersection(settings[DISABLED])
        settings[DISABLED] = [url for url in settings[DISABLED] if url not in in_use]
        for name in _LISTS:  # Not remembered as imported, so that they stay on next time too.
            settings[name] = [url for url in settings[name] if url not in in_use]
        return settings

    def _with_earlier_copies(self, entries: Sequence[Any]) -> list[Any]:
        """Return the secondary zones *entries*, and those that the source no longer has. Without
        its entry, a copy would be suspended, although the user has not asked for that."""
        present = self._node.setting(SECONDARIES).value
        gone = set(map(_identity, present)) - set(map(_identity, entries))
        kept = [each for each in self._last.settings[SECONDARIES] if _identity(each) in gone]
        self._run.notes += (
            f'the old server no longer copies the zone "{each["zone"]}". To stop that here, remove '
            f"its entry from {SECONDARIES}, and then remove the zone."
            for each in kept
        )
        return [*entries, *kept]

    def _lists_from_elsewhere(self) -> set[str]:
        """Return the cluster's lists that did not come from this source."""
        return {
            url
            for name in _LISTS
            for url in self._node.setting(name).value
            if url not in self._last.settings.get(name, ())
        }

    def _all_clients(self, own: list[str], present: Sequence[str]) -> list[str]:
        """Return the clients that need answers: the source's *own*, and the *present* ones that
        did not come from it."""
        last, denied = self._last.settings.get(RECURSION, ()), self._found.denied
        clients = addresses_of(own) | LOOPBACK - denied
        if not addresses_of(present).is_public:
            clients |= addresses_of(present) - addresses_of(last) - denied
        has_connected = CONNECTED in own or (CONNECTED in present and CONNECTED not in last)
        return clients.networks() + [CONNECTED] * has_connected

    def _limit_queries(self, clients: list[str]) -> bool:
        """Plan that the cluster answers only *clients*, unless it has anything for others. Return
        whether no other client gets answers."""
        remembered, query = self._remembered, self._node.setting(QUERY)
        if query.overridden or any(name in remembered.zones for name in self._last.zones):
            return False
        if addresses_of(query.value).is_public:
            imported = {name for each in remembered.resolvers.values() for name in each.zones}
            views = self._node.setting("views")
            admits_others = views.overridden or any(each.get("recursion") for each in views.value)
            has_roaming = any(each.roaming for each in self._found.devices)
            if admits_others or has_roaming or self._node.zone_names() - imported:
                return False
            self._last.settings.pop(QUERY, None)
        self._plan_setting(QUERY, clients)
        return True

    def _plan_setting(self, name: str, wanted: Any) -> None:
        """Plan to apply what has changed in the setting *name* since the last import."""
        default, present = find_setting(name).default, self._node.setting(name)
        last = self._last.settings.get(name, default)
        if name == LOCAL_NAMES:
            value = self._merge_names(present.value, last, self._without_hidden(wanted))
        else:
            spelling = Spelling(name, self._roaming_hashes(name), wanted, present.value)
            here = spelling.of(present.value)
            value = self._merge(name, here, spelling.of(last), wanted)
            self._last.settings[name] = spelling.hidden(wanted)
        if present.overridden and wanted != default:
            self._run.notes.append(
                f"this node's configuration file has {name}, which takes precedence there. "
                f"Remove it from the file to use the imported value, {_shown(wanted)}."
            )
        if gap := gap_without(name):
            if present.overridden and wanted and wanted != default:
                self._found.leave(name, "this node's configuration file overrides it.", gap=gap)
            elif _lacks(value, wanted):
                what = "it was changed here, and lacks something that the old server has."
                hint = "Add --replace to overwrite it."
                self._edited.append(Difference(name, what, hint, gap=gap, is_intended=True))
        if value != (present.value if name == LOCAL_NAMES else here):
            self._changes[name] = value

    def _roaming_hashes(self, name: str) -> set[str]:
        """Return the hashes of the roaming ids that may occur in the setting *name*."""
        if name not in WITH_DEVICE_IDS:
            return set()
        stored = {one for each in self._node.setting(DEVICES).value for one in each.get("ids", ())}
        found = (one for each in self._found.devices if each.roaming for one in each.ids)
        return {*filter(is_hashed_id, stored), *map(hash_id, found)}

    def _without_hidden(self, entries: list[Entry]) -> list[Entry]:
        """Return *entries* without those for which a zone of the cluster answers; report them."""
        zones = set(map(parse_name, self._own_zones()))
        nested = {zone.apex for zone in self._nested}  # Their entries give the reverse names.
        zones |= nested
        routes, visible = self._found.routes, []
        hidden: dict[WireName, list[Entry]] = {}
        for entry in entries:
            above = ancestors(parse_name(entry["name"]))
            closest = next((each for each in above if each in zones or each in routes), None)
            if closest is None or closest not in zones or closest in nested:
                visible.append(entry)
            elif "value" in entry:
                hidden.setdefault(closest, []).append(entry)
        for apex, lost in hidden.items():
            what = f"the cluster's zone {name_text(apex)} answers before local names."
            hint = "Add the records to it, or remove the zone and import again."
            self._run.problems.append(Problem(_shown(lost), what, hint))
        return visible

    def _merge_names(
        self, present: list[Entry], last: list[Entry], wanted: list[Entry]
    ) -> list[Entry]:
        """Return the new local names, and report those that keep other records than *wanted*."""
        sources = {
            name: source
            for source, imported in self._others.items()
            for name in by_name(imported.settings.get(LOCAL_NAMES, ()))
        }
        shared = sources.keys() - by_name(wanted).keys()
        last = [each for each in last if parse_name(each["name"]) not in shared]
        merged, conflicts = merge_names(present, last, wanted, is_replacing=self._node.is_replacing)
        hint = "Add --replace to overwrite it."
        for name in dict.fromkeys(conflicts):
            if name in sources:
                what = f"the import of {sources[name]} has this name too, so it is kept."
                self._run.problems.append(Problem(name_text(name), what, hint))
            else:
                self._run.notes.append(f"{name_text(name)} was changed here, so it is kept. {hint}")
        self._last.settings[LOCAL_NAMES] = wanted
        return merged

    def _merge(self, name: str, present: Any, last: Any, wanted: Any) -> Any:
        """Return the new value of the setting *name*: changes made here since the *last* import
        stay, unless the import is to replace them."""
        default, is_replacing = find_setting(name).default, self._node.is_replacing
        theirs = [each.settings[name] for each in self._others.values() if name in each.settings]
        is_shared = present in theirs or (isinstance(wanted, list) and any(theirs))
        if (present == last and not is_shared) or (
            name == QUERY and addresses_of(present).is_public
        ):
            return wanted
        if name == DEVICE_RULES:
            return merge_device_rules(present, last, wanted, is_exact=is_replacing)
        if isinstance(wanted, list) and name not in _WHOLE_LISTS:
            known = last if name in self._last.settings and not is_replacing else []
            shared = [each for items in theirs for each in items]
            staying = [*wanted, *default, *shared]
            gone = [each for each in last if each not in staying]
            kept = {_identity(each): each for each in present if each not in gone}
            new = {_identity(each): each for each in wanted if each not in known}
            # Policy zones with the user's exceptions must come before the subscribed lists.
            first = {key: each for key, each in new.items() if key.endswith(".rpz")}
            if not is_replacing:
                self._check_conflicts(name, new, {k: v for k, v in kept.items() if v in shared})
            if not is_replacing and name not in self._last.settings:  # Earlier imports win.
                first = {
                    k: v for k, v in kept.items() if k.endswith(".rpz") and v in shared
                } | first
            merged = first | kept | new if is_replacing else first | new | kept
            is_same = merged == {_identity(each): each for each in present}
            return present if is_same else list(merged.values())
        is_free = present == default and (not is_shared or gap_without(name))
        if is_replacing or (wanted != last and (is_free or present == last != default)):
            return wanted
        if wanted != present and (wanted != last or name not in self._last.settings):
            what = f"{name} has another value here, so it does not become {_shown(wanted)}."
            self._run.notes.append(f"{what} Add --replace to overwrite it.")
        return present

    def _check_conflicts(self, name: str, new: Mapping[str, Any], kept: Mapping[str, Any]) -> None:
        """Report the *new* items of the setting *name* that give way to another import's."""
        for key in (key for key, item in new.items() if kept.get(key, item) != item):
            what = f"another import has {key} too, so that entry is kept."
            self._run.problems.append(Problem(name, what, "Add --replace to overwrite it."))


def _lacks(value: Any, wanted: Any) -> bool:
    """Return whether *value* lacks a *wanted* item, or is a switch that should be on."""
    if isinstance(wanted, list):
        return not set(map(_identity, wanted)) <= set(map(_identity, value))
    return bool(wanted) and not value


def _identity(item: Any) -> str:
    """Return what tells an item of a list from the others: a route's suffix, a device's name."""
    if isinstance(item, Mapping):
        name = item.get("suffix") or item.get("name") or item.get("zone")
        return str(name).lower().removesuffix(".")
    return str(item)


def _shown(value: Any) -> str:
    """Return the value of a setting for the report, without secrets in URLs."""
    if not isinstance(value, list):
        return json.dumps(value)
    items: Iterator[str] = (
        shown_url(each) if isinstance(each, str) else next(filter(None, map(each.get, NAMING_KEYS)))
        for each in value[:_SHOWN_MAX]
    )
    more = f", and {counted(len(value) - _SHOWN_MAX, 'other')}" if value[_SHOWN_MAX:] else ""
    return (", ".join(items) or "none") + more
