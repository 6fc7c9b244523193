"""Keeps ALIAS records in public zones from publishing what the servers of a route answer."""

from collections.abc import Iterable
from typing import Final, NamedTuple

from dns_node.cluster.operations.records import Add, Replace
from dns_node.config.recursion import RouteSection
from dns_node.config.route_names import (
    PUBLISHED_NAMES,
    ROUTES,
    SHORT_NAMES_KEY,
    route_text,
    set_key,
)
from dns_node.config.schema import Settings
from dns_node.config.shared_settings import effective_value
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.messages import Hint, Message
from dns_node.dns.answer.visibility import PUBLIC
from dns_node.features.aliases.addresses import ZoneName, target_of
from dns_node.resolver.own_zones import find_own_data
from dns_node.resolver.question import Question
from dns_node.resolver.responsibility import Source, find_responsible
from dns_node.service.changes.validation import PendingChange, Stage, guard, only_for
from dns_node.service.known_views import find_visibility
from dns_node.store.domain_sets import ROW_NAMES, find_set
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import ROOT, name_text, parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import ALIAS, A

_ROOT_TEXT: Final = name_text(ROOT)


class RoutedName(NamedTuple):
    """A *name* that the servers of a route answer for; *route* is its domain or its set."""

    name: str
    route: str

    @property
    def remedy(self) -> Hint:
        """How an operator lets ALIAS records publish the name."""
        return Hint(
            f"To publish this name, write: SETTINGS {PUBLISHED_NAMES} add {self.name} "
            f"(for all names of the route: ROUTE set {self.route} aliases=on)",
            page=f"To publish its names, allow ALIAS records in the route for {self.route}.",
        )


class RouteFinder:
    """Finds the routes that the node's own lookups take. As a container, it has the routed
    domains."""

    def __init__(self, snapshot: StoreSnapshot, settings: Settings):
        self._snapshot, self._visibility = snapshot, find_visibility(snapshot, settings)
        routes = effective_value(settings, ROUTES, snapshot.setting(ROUTES))
        self._routes: dict[str, RouteSection] = {each.suffix: each for each in routes}
        stored = snapshot.setting(PUBLISHED_NAMES)
        self.published: tuple[str, ...] = effective_value(settings, PUBLISHED_NAMES, stored)
        self._has_closed = any(map(_is_closed, routes))

    def __contains__(self, domain: object) -> bool:
        return isinstance(domain, bytes) and self._route_at(domain) is not None

    def version(self) -> int:
        """Return a number that changes with the routes, and with what may use them."""
        if not self._has_closed:
            return 0
        sets = tuple(map(self._snapshot.setting, ROW_NAMES))
        return hash((tuple(self._routes.values()), self.published, sets, self._visibility.private))

    def restricts(self, apex: WireName) -> bool:
        """Return whether there is a route that ALIAS records in the zone at *apex* may not use."""
        return self._has_closed and self._visibility.is_visible(apex)

    def find_forbidden(self, chain: Iterable[WireName]) -> list[RoutedName]:
        """Return the names at which a *chain* of aliases enters a route without permission. The
        next names in the same route are the choice of its servers, so they need none."""
        found, previous = [], None
        for name in chain:
            route, text = self._route_for(name), name_text(name)
            if route and route is not previous and _is_closed(route) and text not in self.published:
                found.append(RoutedName(text, route_text(parse_name(route.suffix)) or _ROOT_TEXT))
            previous = route
        return found

    def _route_for(self, name: WireName) -> RouteSection | None:
        question = Question(name, A)
        own = find_own_data(self._visibility.zones_for(self._snapshot, PUBLIC), question)
        responsible = find_responsible(question, own, self)
        if responsible.source is Source.SHORT_NAMES_ROUTE:
            return self._route_at(SHORT_NAMES_KEY)
        is_ours = responsible.source in (Source.OWN_ZONE, Source.OWN_DELEGATION)
        return None if is_ours else self._route_at(responsible.route)

    def _route_at(self, domain: WireName) -> RouteSection | None:
        if route := self._routes.get(text := name_text(domain)):
            return route
        set_name = domain != ROOT and find_set(self._snapshot.setting, text.removesuffix("."))
        return self._routes.get(name_text(set_key(set_name))) if set_name else None


def _is_closed(route: RouteSection) -> bool:
    """A route without servers leads to the public DNS, so it needs no permission."""
    return bool(route.servers) and not route.aliases


@guard(Stage.EVERY_CHANGE)
@only_for(ALIAS)
def refuse_routed_targets(change: PendingChange) -> None:
    """Raise InputError if *change* points an ALIAS record to a name that it may not publish. Whole
    zones are loaded regardless, and their records get an alarm."""
    snapshot, routes = change.snapshot, RouteFinder(change.snapshot, change.settings)
    for edit in change.edits.operations:
        if not isinstance(edit, Add | Replace) or edit.rrtype != ALIAS:
            continue
        zone = edit.find_edited_zone(snapshot, set())
        if zone is None or not routes.restricts(zone[0]):
            continue
        present = target_of(ZoneName(zone[0], edit.owner).read(snapshot))
        targets = [each.lower() for each in edit.rdatas if each.lower() != present]
        if forbidden := routes.find_forbidden(targets):
            what = "the target is an internal name, and a public zone must not publish its address."
            hint = Message.private(forbidden[0].remedy, "Choose a public target.")
            raise InputError([Problem(name_text(edit.owner), what, hint)])
