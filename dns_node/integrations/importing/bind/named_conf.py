"""Reads BIND's ``named.conf``: zones, keys, rights and forwarders. Reports what can't be
imported."""

import os
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import chain
from typing import Final

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.printable import counted
from dns_node.integrations.importing.bind.match_lists import MatchLists
from dns_node.integrations.importing.bind.named_access import Access
from dns_node.integrations.importing.bind.named_clients import (
    FROM_EVERYWHERE,
    Reach,
    find_clients,
    find_reaches,
)
from dns_node.integrations.importing.bind.named_settings import NamedSettings
from dns_node.integrations.importing.bind.named_syntax import Statement, read_statements
from dns_node.integrations.importing.bind.named_views import NamedView, join_views
from dns_node.integrations.importing.model.clients import EVERYBODY, NOBODY, Clients
from dns_node.integrations.importing.model.configuration import (
    ConfiguredZone,
    OtherConfiguration,
    OtherServer,
    ProblemReporter,
    ReadFiles,
    read_apex,
    read_server,
    report_into,
    signing_problem,
    view_name,
    zone_problem,
)
from dns_node.transfers.tsig_key import TsigKeyText
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

_ALL: Final = Clients(EVERYBODY)
_WITH_FILE: Final = ("primary", "master", "native")
"""The zone types whose contents are in a file. ``native`` comes from PowerDNS, which also reads
``named.conf``."""
_PRIMARIES: Final = ("primaries", "masters")
_SERVER_LISTS: Final = (*_PRIMARIES, "remote-servers", "parental-agents")
_INHERITED: Final = (
    "allow-transfer", "allow-update", "allow-notify", "also-notify", "dnssec-policy",
    "auto-dnssec", "masterfile-format",
)  # fmt: skip
"""The zone options that can be inherited from an `options` or `view` statement."""

_OPEN_TRANSFER: Final = (
    "allow-transfer is not set, and BIND before 9.20 lets everybody transfer then. Here nobody "
    "may: servers with a copy will be refused, and the copy expires."
)
_OPEN_TRANSFER_HINT: Final = (
    "To allow such a server, use its address in: "
    """dns-node ctl SETTINGS transfers.rules add '"allow transfer from 192.0.2.53"'"""
)

_DIFFERENT_ANSWERS: Final = {
    "response-policy": "recursion.policy.zones does the same.",
    "dns64": "recursion.policy.dns64 does the same.",
    "rate-limit": "rate_limit does the same, and is on by default.",
    "catalog-zones": "name the catalog zone with --catalog.",
    "sortlist": "", "rrset-order": "", "deny-answer-addresses": "",
    "server-id": "identity.server_id does the same.",
    "version": "identity.version does the same.",
}  # fmt: skip
"""Options that affect answers but are not imported, each with a hint for the operator."""


def read_named_conf(
    path: str, read: ReadFiles, view: str | None = None, interfaces: Sequence[str] | None = None
) -> OtherConfiguration:
    """Parse the ``named.conf`` at *path* and all files that it includes. Raises InputError if a
    file can't be read or is invalid.

    If *view* is given, only that view is imported, and applies to all clients. *interfaces* are the
    old server's addresses with their prefix lengths, or None if they are unknown.
    """
    statements, directory = read_statements(path, read)
    if not statements:
        hint = "Name the main configuration file of the old server."
        raise InputError([Problem(path, "this file has no statements.", hint)])
    views = [one for one in statements if one.name == "view" and _is_internet(one)]
    general = [one for one in statements if one.name != "view"]
    whole = _NamedConf(general, views, directory or os.path.dirname(path), [])
    inner = chain.from_iterable(one.items for one in views)
    acls = {one.value.lower(): one.items for one in chain(general, inner) if one.name == "acl"}
    lists = MatchLists(acls, interfaces, whole.leave)
    if view is None and views:
        found = join_views(*whole.read_views(lists), lists)
    else:
        found = join_views(whole.read_view(whole.choose(view, lists), lists), (), lists)
    return replace(found, left=tuple(dict.fromkeys(whole.left)))


def _is_internet(view: Statement) -> bool:
    """Return whether *view* is of class IN. Views of other classes only answer for names such as
    ``version.bind``."""
    return len(view.words) < 3 or view.words[2].upper() in ("IN", "INTERNET")


@dataclass(slots=True)
class _NamedConf:
    """A whole ``named.conf``: its ``view`` statements (*views*), and the statements outside of
    views (*general*)."""

    general: list[Statement]
    views: list[Statement]
    directory: str
    left: list[Problem]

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
                self.leave(one.where, f'view "{wanted}": {what}')
        return chosen

    def read_views(self, lists: MatchLists) -> tuple[NamedView, list[NamedView]]:
        """Return the catch-all view, and the other views that have clients."""
        all_clients, public = find_clients(self.views, lists)
        reaches = find_reaches(self.views, lists)
        others: list[NamedView] = []
        rest = EVERYBODY
        for number, (view, clients) in enumerate(zip(self.views, all_clients, strict=True)):
            rest -= clients.addresses
            if number == public:
                # Keep its keys and locations, so that those clients still bypass the other views.
                clients = replace(clients, addresses=NOBODY)
            if clients:
                name = view_name(view.value, [one.name for one in others])
                found = self.read_view(view, lists, name, clients, reaches[number])
                others.append(replace(found, is_public=number == public))
            elif number != public:
                zones = counted(sum(one.name == "zone" for one in view.items), "zone")
                what = f"no client gets it, so its version of {zones} is left out."
                self.leave(view.where, f'view "{view.value}": {what}')
        if public is None:
            return self.read_view(None, lists, "", Clients(rest), {"": NOBODY}), others
        view = self.views[public]
        if rest:
            what = (
                f"its zones are private, since clients such as {rest.networks()[0]} have no view."
            )
            self.leave(view.where, f'view "{view.value}": {what}')
        clients = Clients(all_clients[public].addresses | rest)
        return self.read_view(view, lists, "", clients, reaches[public]), others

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
        merged = [*self.general, *(_with_shared(view, self.views, self.general) if view else ())]
        options = tuple(chain.from_iterable(one.items for one in merged if one.name == "options"))
        options += view.items if view else ()
        servers = {one.value: one for one in merged if one.name in _SERVER_LISTS}
        zones = {read_apex(one.value, one.where): one for one in merged if one.name == "zone"}
        found = _Reader(merged, options, lists, servers, self.directory, self.left).read(name)
        access = Access({one.name: one for one in options}, reach, lists)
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
    servers: Mapping[str, Statement]
    directory: str
    left: list[Problem]

    def read(self, view: str) -> OtherConfiguration:
        """Return the configuration as seen by the clients of *view* ('' for all other clients)."""
        self._note_statements(view)
        zones = tuple(chain.from_iterable(map(self._zone, self._all("zone"))))
        keys = tuple(map(_read_key, self._all("key")))
        settings = NamedSettings(self.options, self.lists, self._servers, self._report)
        return OtherConfiguration(zones, keys, settings.read(self._all("zone")))

    def _all(self, *names: str) -> Iterator[Statement]:
        return (one for one in self.statements if one.name in names)

    def _report(self, where: str, what: str, hint: str = "") -> None:
        self.left.append(Problem(where, what, hint))

    def _note_statements(self, view: str) -> None:
        for one in self._all("dlz", "dyndb", "plugin", "template"):
            self._report(one.where, f"{' '.join(one.words[:2])}: there is no counterpart.")
        for one in self.options:
            if one.name in _DIFFERENT_ANSWERS and not (view and one.name == "response-policy"):
                self._report(
                    one.where, f"{one.name} was not imported.", _DIFFERENT_ANSWERS[one.name]
                )

    # ---- zones

    def _zone(self, zone: Statement) -> Iterator[ConfiguredZone]:
        apex = read_apex(zone.value, zone.where)
        name = name_text(apex)
        own = {one.name: one for one in zone.items}
        parts = {one.name: one for one in self.options if one.name in _INHERITED} | own
        kind = own["type"].value.lower() if "type" in own else ""
        if kind in ("hint", "forward", "stub", "static-stub"):
            return  # Forward and stub zones become routes in the settings; hints are ignored.
        if kind not in (*_WITH_FILE, "secondary", "slave", "mirror"):
            what = f"type {kind}" if kind else "a zone without a type"
            self.left.append(zone_problem(zone.where, apex, f"{what} has no counterpart."))
            return
        found = ConfiguredZone(
            apex, zone.where, include_dir=self.directory,
            notified=tuple(self._servers(parts.get("also-notify"))),
        )  # fmt: skip
        if kind not in _WITH_FILE:
            primaries = chain.from_iterable(self._servers(own.get(name)) for name in _PRIMARIES)
            yield replace(found, primaries=tuple(primaries))
            return
        file = own["file"].value if "file" in own else ""
        if not file or parts.get("masterfile-format", zone).value.lower() in ("raw", "map"):
            what = "it has no zone file that can be read."
            hint = f"Transfer it: dns-node import @SERVER {name[:-1] or name}."
            self.left.append(zone_problem(zone.where, apex, what, hint))
            return
        if "allow-transfer" not in parts and kind != "native":
            self.left.append(zone_problem(zone.where, apex, _OPEN_TRANSFER, _OPEN_TRANSFER_HINT))
        self._note_signing(zone, parts, apex)
        yield replace(found, file=os.path.join(self.directory, file))

    def _note_signing(
        self, zone: Statement, parts: Mapping[str, Statement], apex: WireName
    ) -> None:
        policy = parts.get("dnssec-policy")
        is_signed = policy is not None and policy.value.lower() not in ("none", "insecure")
        if is_signed or parts.get("auto-dnssec", zone).value.lower() in ("maintain", "allow"):
            self.left.append(signing_problem((policy or zone).where, apex, "BIND"))

    def _report_once(self, where: str, what: str) -> None:
        """Record a problem only once, even if it affects many zones."""
        if (problem := Problem(where, what)) not in self.left:
            self.left.append(problem)

    def _servers(
        self, servers: Statement | None, read: set[str] | None = None, depth_left: int = 8
    ) -> Iterator[OtherServer]:
        """Yield the servers in a list such as ``primaries port 53 { 192.0.2.1 key k; others; }``.
        Named lists are expanded, except those already in *read*."""
        read = set() if read is None else read
        for item in (one for one in (servers.items if servers else ()) if one.words):
            said = dict(zip(item.words[1::2], item.words[2::2], strict=False))
            port = said.get("port", servers.word_after("port") if servers else "")
            if server := read_server(item.words[0], port, said.get("key", "")):
                yield server
                continue
            named = self.servers.get(item.words[0])
            if named is None or not depth_left:
                self._report_once(
                    item.where, f"{item.words[0]} is neither an address nor a known list."
                )
            elif item.words[0] not in read:
                read.add(item.words[0])
                yield from self._servers(named, read, depth_left - 1)


def _read_key(key: Statement) -> TsigKeyText:
    parts = {one.name: one.value for one in key.items}
    algorithm = parts.get("algorithm", "hmac-sha256").lower()
    return TsigKeyText(key.value, algorithm, parts.get("secret", ""))
