"""Reads BIND's ``named.conf``: zones, keys, rights and forwarders. Reports what can't be
imported."""

import os
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import chain, pairwise
from typing import Any, Final

from dns_node.config.load import merged
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.printable import counted, to_copy
from dns_node.dns.answer.closest_zone import may_be_public_copy
from dns_node.integrations.importing.bind.added_zones import with_added_zones
from dns_node.integrations.importing.bind.key_directory import find_key_directory
from dns_node.integrations.importing.bind.match_lists import MatchLists
from dns_node.integrations.importing.bind.named_access import Access
from dns_node.integrations.importing.bind.named_clients import FROM_EVERYWHERE, Reach, ViewClients
from dns_node.integrations.importing.bind.named_options import read_node_settings
from dns_node.integrations.importing.bind.named_servers import RemoteServers
from dns_node.integrations.importing.bind.named_settings import NamedSettings
from dns_node.integrations.importing.bind.named_statements import check_statements
from dns_node.integrations.importing.bind.named_syntax import Statement, read_statements
from dns_node.integrations.importing.bind.named_views import NamedView, join_views
from dns_node.integrations.importing.checklist import (
    SwitchTask,
    with_task,
)
from dns_node.integrations.importing.model.clients import EVERYBODY, NOBODY, Clients
from dns_node.integrations.importing.model.configuration import (
    ConfiguredZone,
    OtherConfiguration,
    ProblemReporter,
    ReadFiles,
    ReadOctets,
    read_apex,
    report_into,
    view_name,
    zone_problem,
)
from dns_node.integrations.importing.model.differences import Difference, Gap
from dns_node.integrations.importing.model.public_copies import ROOT_PRIMARIES
from dns_node.transfers.tsig_key import TsigKeyText
from dns_node.wire.names import ROOT

_ALL: Final = Clients(EVERYBODY)
_REFUSING: Final = Statement(("view", "refused"), ((Statement(("recursion", "no"), (), ""),),), "")
"""A view without zones, for the countries and continents that no view of BIND accepts."""
_VERBS: Final = ("transfer", "update", "notify")
_WITH_FILE: Final = ("primary", "master", "native")
"""The zone types whose contents are in a file. ``native`` comes from PowerDNS, which also reads
``named.conf``."""
_PRIMARIES: Final = ("primaries", "masters")
_BUILT_IN_DATABASES: Final = ("rbt", "rbt64", "qpzone")
_INHERITED: Final = (
    "allow-transfer", "allow-update", "allow-notify", "also-notify", "dnssec-policy",
    "auto-dnssec", "key-directory", "masterfile-format", "notify",
)  # fmt: skip
"""The zone options that can be inherited from an `options` or `view` statement."""

_OPEN_TRANSFER: Final = (
    "allow-transfer is not set, and BIND before 9.20 lets everybody transfer then. Here nobody "
    "may: servers with a copy will be refused, and the copy expires."
)
_OPEN_TRANSFER_HINT: Final = "To allow such a server, use its address in: " + to_copy(
    """dns-node ctl SETTINGS transfers.rules add '"allow transfer from 192.0.2.53"'"""
)
_ACTIONS: Final = {
    "": "given", "given": "given", "disabled": "watch", "no-op": "passthru", "passthru": "passthru",
    "nxdomain": "nxdomain", "nodata": "nodata", "drop": "drop", "tcp-only": "tcp-only",
}  # fmt: skip
_VARYING: Final = frozenset(("cyclic", "random"))
_ADDRESS_TYPES: Final = ("a", "aaaa")
_ANY: Final = ("", "any")


def has_round_robin(statements: Sequence[Statement], leave: ProblemReporter) -> bool:
    """Return whether BIND varies the order of any addresses, as it does by default. *leave* records
    the rules that one setting for all names and views can't express."""
    general = _find_option(one for one in statements if one.name == "options")
    of_views = [_find_option([one]) or general for one in statements if one.name == "view"]
    orders = {option: set(_address_orders(option)) for option in of_views or [general]}
    is_on = any(found & _VARYING for found in orders.values())
    for option, found in orders.items():
        if option is None:
            continue
        if is_on and not found <= _VARYING:
            leave(option.where, "rrset-order: round_robin applies to all names and views.")
        if "fixed" in found:
            leave(option.where, "rrset-order: the order of records in a zone file is not kept.")
        for rule in option.items:
            is_other_type = rule.word_after("type").lower() not in (*_ANY, *_ADDRESS_TYPES)
            if is_other_type and rule.word_after("order").lower() != "none":
                leave(rule.where, "rrset-order: records other than A and AAAA are always sorted.")
    return is_on


def _find_option(sections: Iterable[Statement]) -> Statement | None:
    return next(
        (item for one in sections for item in one.items if item.name == "rrset-order"), None
    )


def _address_orders(option: Statement | None) -> Iterator[str]:
    """Yield each order that *option* gives to some addresses. The first matching rule applies."""
    if option is None:
        yield "random"
        return
    for rrtype in _ADDRESS_TYPES:
        for rule in option.items:
            is_class_in = rule.word_after("class").lower() in (*_ANY, "in")
            if is_class_in and rule.word_after("type").lower() in (*_ANY, rrtype):
                yield rule.word_after("order").lower()
                if rule.word_after("name") in ("", "*", "*."):
                    break
        else:
            yield "none"  # BIND's default does not apply once the option is set.


def read_policy(statements: Sequence[Statement], lists: MatchLists) -> dict[str, Any]:
    """Return the keys of `recursion.policy` for the top-level *statements*. These keys apply to all
    clients, so there are none if the configuration has views."""
    has_views = any(one.name == "view" for one in statements)
    options = (item for one in statements if one.name in ("options", "view") for item in one.items)
    policy: dict[str, Any] = {}
    for option in options:
        if option.name == "response-policy" and not has_views:
            policy["zones"] = list(_policy_zones(option, lists.leave))
        elif option.name == "dns64":
            if has_views or _has_conditions(option, lists):
                what = (
                    "dns64 is not imported with views or further conditions: no IPv6 addresses "
                    "are synthesized. See the setting recursion.policy.dns64."
                )
                lists.leave(option.where, what)
            else:
                policy.setdefault("dns64", []).append(option.value)
    return policy


def _has_conditions(dns64: Statement, lists: MatchLists) -> bool:
    return any(
        one.name not in ("clients", "mapped") or lists.allowed(one.items) != EVERYBODY
        for one in dns64.items
    )


def _policy_zones(option: Statement, leave: ProblemReporter) -> Iterator[dict[str, str]]:
    has_options = len(option.words) > 1
    for zone in option.items:
        words = [word.lower() for word in zone.words[2:]]
        stated = dict(pairwise(words)).get("policy", "")
        if stated in _ACTIONS:
            has_options |= any(word not in ("policy", stated) for word in words)
            yield {"name": zone.value, "action": _ACTIONS[stated]}
        else:
            what = f"policy {stated} has no counterpart, so the zone blocks nothing."
            leave(zone.where, f"response-policy {zone.value}: {what}", gap=Gap.BLOCKS_LESS)
    if has_options:
        leave(option.where, "response-policy: only the zones and their policies are imported.")


def read_named_conf(
    path: str,
    read: ReadFiles,
    view: str | None = None,
    interfaces: Sequence[str] | None = None,
    read_octets: ReadOctets = lambda path: None,
    *,
    needs_files: bool = True,
) -> OtherConfiguration:
    """Parse the ``named.conf`` at *path* and all files that it includes. Raises InputError if a
    file can't be read or is invalid.

    If *view* is given, only that view is imported, and applies to all clients. *interfaces* are the
    old server's addresses with their prefix lengths, or None if they are unknown. *read_octets*
    reads the root hints and the lists of zones added at run time. Without *needs_files*, primary
    zones that have no readable file are kept.
    """
    statements, directory = read_statements(path, read)
    if not statements:
        hint = "Name the main configuration file of the old server."
        raise InputError([Problem(path, "this file has no statements.", hint)])
    directory = directory or os.path.dirname(path)
    left: list[Problem] = []
    statements = with_added_zones(statements, directory, read_octets, left)
    statements = tuple(_of_class_in(statements, report_into(left)))
    chosen = [one for one in statements if one.name != "view" or view in (None, one.value)]
    left += check_statements(chosen)
    left += _check_root_hints(chosen, directory, read_octets)
    views = [one for one in statements if one.name == "view"]
    general = [one for one in statements if one.name != "view"]
    whole = _NamedConf(general, views, directory, left, needs_files)
    inner = chain.from_iterable(one.items for one in views)
    acls = {one.value.lower(): one.items for one in chain(general, inner) if one.name == "acl"}
    lists = MatchLists(acls, interfaces, whole.leave)
    if view is None and views:
        found = join_views(*whole.read_views(lists), lists)
    else:
        found = join_views(whole.read_view(whole.choose(view, lists), lists), (), lists)
    settings = merged(found.settings, read_node_settings(chosen, whole.leave))
    if policy := read_policy(chosen, lists):
        settings = merged(settings, {"recursion": {"policy": policy}})
    if has_round_robin(chosen, whole.leave) and found.zones:
        settings["round_robin"] = True
    return replace(found, settings=settings, left=tuple(dict.fromkeys(left)))


def _of_class_in(statements: Sequence[Statement], leave: ProblemReporter) -> Iterator[Statement]:
    """Yield *statements* without the views and zones of other classes than IN."""
    for one in statements:
        rrclass = one.words[2].upper() if len(one.words) > 2 else "IN"
        if one.name in ("view", "zone") and rrclass not in ("IN", "INTERNET"):
            leave(one.where, f'{one.name} "{one.value}" is left out: only class IN is imported.')
        else:
            yield one


def _check_root_hints(
    statements: Sequence[Statement], directory: str, read: ReadOctets
) -> Iterator[Problem]:
    """Yield a report for each file of root hints that lacks the public root servers."""
    for one in statements:
        parts = {part.name: part.value for part in one.items}
        if one.name == "view":
            yield from _check_root_hints(one.items, directory, read)
        elif one.name == "zone" and parts.get("type", "").lower() == "hint":
            try:
                hints = read(os.path.join(directory, parts.get("file", "")))
            except InputError:
                hints = b""  # Such as /dev/null, which keeps BIND from asking the root servers.
            if hints is not None and b"root-servers.net" not in hints.lower():
                what = "these root hints are not imported: the public root servers are asked."
                yield Problem(one.where, what, "See the setting recursion.root_hints.")


@dataclass(slots=True)
class _NamedConf:
    """A whole ``named.conf``: its ``view`` statements (*views*), and the statements outside of
    views (*general*)."""

    general: list[Statement]
    views: list[Statement]
    directory: str
    left: list[Problem]
    needs_files: bool

    @property
    def leave(self) -> ProblemReporter:
        """The callback that records what can't be imported."""
        return report_into(self.left)

    def choose(self, wanted: str | None, lists: MatchLists) -> Statement | None:
        """Return the view called *wanted*; raises InputError if there is none."""
        if wanted is None:
            return None
        chosen = next((one for one in self.views if one.value == wanted), None)
        if chosen is None:
            known = ", ".join(one.value for one in self.views) or "there is none"
            raise InputError([Problem("--view", f"there is no view {wanted}.", f"Known: {known}.")])
        for one in chosen.items:
            if one.name == "match-clients" and not lists.allowed(one.items).is_public:
                what = "only some clients get answers there; with --view, all clients do here."
                what = f'view "{wanted}": {what}'
                self.left.append(Difference(one.where, what, gap=Gap.ADMITS_MORE, is_intended=True))
        return chosen

    def read_views(self, lists: MatchLists) -> tuple[NamedView, list[NamedView]]:
        """Return the catch-all view, and the other views that have clients."""
        matching = ViewClients(self.views, lists)
        others: list[NamedView] = []
        rest, catch_all = EVERYBODY, None
        for each in matching.selections():
            view = _REFUSING if each.source is None else self.views[each.source]
            clients, is_public = each.clients, False
            rest -= clients.addresses
            if each.source == matching.public and not each.is_for_places:
                # Keep its keys and locations, so that those clients still bypass the other views.
                catch_all, clients, is_public = each, replace(clients, addresses=NOBODY), True
            if clients:
                is_copy = each.is_for_places and each.source is not None
                name = view_name(view.value + "-geo" * is_copy, [one.name for one in others])
                found = self.read_view(view, lists, name, clients, each.reach)
                others.append(replace(found, is_public=is_public))
            elif not is_public:
                zones = counted(sum(one.name == "zone" for one in view.items), "zone")
                what = f"no client gets it, so its version of {zones} is left out."
                self.leave(view.where, f'view "{view.value}": {what}')
        doubts = tuple(
            self.read_view(self.views[number], own_lists, "in-doubt", Clients(addresses))
            for number, addresses, own_lists in matching.doubts()
        )
        if catch_all is None or matching.public is None:
            return self.read_view(None, lists, "", Clients(rest), {"": NOBODY}), others
        view = self.views[matching.public]
        if rest:
            what = (
                f"its zones are private, since clients such as {rest.networks()[0]} have no view."
            )
            self.leave(view.where, f'view "{view.value}": {what}')
        clients = Clients(catch_all.clients.addresses | rest)
        base = self.read_view(view, lists, "", clients, catch_all.reach)
        return replace(base, refused=rest, doubts=doubts), others

    def read_view(
        self,
        view: Statement | None,
        lists: MatchLists,
        name: str = "",
        clients: Clients = _ALL,
        reach: Reach = FROM_EVERYWHERE,
    ) -> NamedView:
        """Return the configuration of *view* (None for the statements outside of views), under the
        dns-node view name *name*."""
        visible = [*self.general, *(_with_shared(view, self.views, self.general) if view else ())]
        options = tuple(chain.from_iterable(one.items for one in visible if one.name == "options"))
        options += view.items if view else ()
        servers = RemoteServers(visible, options, self.leave)
        zones = {read_apex(one.value, one.where): one for one in visible if one.name == "zone"}
        old_view = view.value if view else ""
        found = _Reader(
            visible, options, lists, servers, self.directory, self.left, self.needs_files, old_view
        ).read()
        access = Access({one.name: one for one in options}, reach, lists)
        if self.views and not name and (policy := access.options.get("response-policy")):
            what = "response-policy is not imported: nothing is blocked outside of views."
            hint = "See the setting recursion.policy.zones."
            self.left.append(Difference(policy.where, what, hint, gap=Gap.BLOCKS_LESS))
        return NamedView(name, view.where if view else "", clients, access, zones, found)


def _with_shared(
    view: Statement, views: list[Statement], general: list[Statement]
) -> Iterator[Statement]:
    """Yield the statements in *view*, replacing each ``in-view`` zone with its definition and
    inherited options from the other view."""
    zones = {
        (other.value, zone.value.lower().rstrip(".")): (other, zone)
        for other in views
        for zone in other.items
        if zone.name == "zone"
    }
    # The empty lists keep a shared zone from inheriting the rights of *view*.
    defaults = [Statement((name,), (), view.where) for name in _INHERITED if "allow-" in name]
    defaults += (part for one in general if one.name == "options" for part in one.items)
    for one in view.items:
        place = next((part.value for part in one.items if part.name == "in-view"), "")
        if shared := zones.get((place, one.value.lower().rstrip("."))):
            other, zone = shared
            names = (*_INHERITED, "allow-query", "allow-query-on")
            inherited = (part for part in (*defaults, *other.items) if part.name in names)
            one = replace(zone, blocks=((*inherited, *zone.items),))
        yield one


@dataclass(slots=True)
class _Reader:
    statements: list[Statement]
    options: tuple[Statement, ...]
    lists: MatchLists
    servers: RemoteServers
    directory: str
    left: list[Problem]
    needs_files: bool
    old_view: str

    def read(self) -> OtherConfiguration:
        """Return the zones, keys and settings in the statements."""
        zones = tuple(chain.from_iterable(map(self._zone, self._all("zone"))))
        keys = tuple(map(_read_key, self._all("key")))
        settings = NamedSettings(
            self.options, self.lists, self.servers.expand, report_into(self.left)
        )
        return OtherConfiguration(zones, keys, settings.read(self._all("zone")))

    def _all(self, *names: str) -> Iterator[Statement]:
        return (one for one in self.statements if one.name in names)

    # ---- zones

    def _zone(self, zone: Statement) -> Iterator[ConfiguredZone]:
        apex = read_apex(zone.value, zone.where)
        own = {one.name: one for one in zone.items}
        parts = {one.name: one for one in self.options if one.name in _INHERITED} | own
        kind = own["type"].value.lower() if "type" in own else ""
        if kind in ("hint", "forward", "stub", "static-stub"):
            return  # Forward and stub zones become routes in the settings.
        if kind not in (*_WITH_FILE, "secondary", "slave", "mirror"):
            what = f"type {kind}" if kind else "a zone without a type"
            self.left.append(zone_problem(zone.where, apex, f"{what} has no counterpart."))
            return
        if "template" in own:
            self.left.append(zone_problem(zone.where, apex, "its template is not imported."))
            return
        is_silent = "notify" in parts and parts["notify"].is_off
        notified = () if is_silent else tuple(self.servers.expand(parts.get("also-notify")))
        found = ConfiguredZone(
            apex, zone.where, include_dir=self.directory, notified=notified, old_view=self.old_view
        )
        stated = {*own, *(["allow-update"] if "update-policy" in own else [])}
        found = replace(found, inherited=frozenset(v for v in _VERBS if f"allow-{v}" not in stated))
        if kind not in _WITH_FILE:
            yield from self._secondary(found, parts)
            return
        found = self._with_files(found, parts)
        if not found.file and not self.needs_files:
            # This only identifies the contents.
            found = replace(found, file=f"{zone.where} (view {self.old_view})")
        if not found.file:
            what = "it has no zone file that can be read."
            hint = "Add --transfer with the address of the running server."
            self.left.append(zone_problem(zone.where, apex, what, hint))
            return
        if "allow-transfer" not in parts and kind != "native":
            problem = zone_problem(zone.where, apex, _OPEN_TRANSFER, _OPEN_TRANSFER_HINT)
            self.left.append(with_task(problem, SwitchTask.TRANSFERS))
        key_store = find_key_directory(parts, self.statements, self.directory, found.file)
        yield replace(found, key_store=key_store)

    def _secondary(
        self, zone: ConfiguredZone, parts: Mapping[str, Statement]
    ) -> Iterator[ConfiguredZone]:
        leave = report_into(self.left)
        primaries = [one for name in _PRIMARIES for one in self.servers.expand(parts.get(name))]
        is_mirror = parts["type"].value.lower() == "mirror"
        if is_mirror and zone.apex == ROOT and parts.keys().isdisjoint(_PRIMARIES):
            primaries = list(ROOT_PRIMARIES)
        if not primaries:
            leave(zone.where, "it names no primaries, so it is left out.", zone.apex)
            return
        if len({server.key for server in primaries}) > 1:
            what = "its primaries have different keys; here all are asked like the first."
            leave(zone.where, what, zone.apex)
        if is_mirror and not may_be_public_copy(zone.apex):
            what = "this mirror becomes a secondary zone, which is not validated."
            leave(zone.where, what, zone.apex)
        if zone.apex == ROOT and not is_mirror and set(primaries).isdisjoint(ROOT_PRIMARIES):
            what = "the resolver validates this zone, and asks the root servers if that fails."
            hint = "For a private root, set recursion.root_hints and recursion.trust_anchors."
            self.left.append(zone_problem(zone.where, zone.apex, what, hint))
        if "notify" in parts and parts["notify"].value.lower() in ("primary-only", "master-only"):
            zone = replace(zone, notified=())
        yield replace(zone, primaries=tuple(primaries))

    def _with_files(self, zone: ConfiguredZone, parts: Mapping[str, Statement]) -> ConfiguredZone:
        """Return *zone* with its file and journal, or unchanged if they can't be read."""
        values = {name: one.value for name, one in parts.items()}
        file, file_format = values.get("file"), values.get("masterfile-format", "text").lower()
        is_external = "dlz" in values or values.get("database", "rbt") not in _BUILT_IN_DATABASES
        if not file or is_external or file_format not in ("text", "raw"):
            return zone
        return replace(
            zone,
            file=os.path.join(self.directory, file),
            is_raw=file_format == "raw",
            journal=os.path.join(self.directory, values.get("journal", f"{file}.jnl")),
        )


def _read_key(key: Statement) -> TsigKeyText:
    parts = {one.name: one.value for one in key.items}
    algorithm = parts.get("algorithm", "hmac-sha256").lower()
    return TsigKeyText(key.value, algorithm, parts.get("secret", ""))
