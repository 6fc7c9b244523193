"""The resolver's routes (forwarding rules by suffix), as far as they affect zone changes."""

from collections.abc import Collection, Iterable, Iterator, Sequence
from functools import lru_cache
from typing import Final

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.needs import plain
from dns_node.cluster.operations.records import find_additions
from dns_node.config.cluster_settings import VIEWS
from dns_node.config.recursion import RouteSection
from dns_node.config.route_names import ROUTES, SHORT_NAMES_KEY, is_set_key, set_key
from dns_node.config.schema import Settings
from dns_node.config.shared_settings import is_in_file, read_shared
from dns_node.dns.answer.visibility import PUBLIC, effective_views
from dns_node.service.access.rules import Need
from dns_node.service.requests.request import Actor
from dns_node.store.domain_sets import SET_ROW_PREFIX, changed_members, find_set, read_sets
from dns_node.store.history import HistoryRow
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import ROOT, ancestors, is_wildcard, labels, name_text, parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import PTR

_ADDRESS_LABELS: Final[dict[tuple[bytes, ...], int]] = {
    (b"in-addr", b"arpa"): 6,
    (b"ip6", b"arpa"): 34,
}


def read_routes(
    settings: Settings, routes: str | None, views: str | None
) -> dict[str, frozenset[WireName]]:
    """Return the domains that the resolver forwards, by view; views with none are omitted, and
    `PUBLIC` comes first. *routes* and *views* are the stored values of these two settings."""
    general = settings.recursion.routes if is_in_file(settings, ROUTES) else _parse_routes(routes)
    found = {PUBLIC: _suffixes(general)} if general else {}
    for section in effective_views(views, settings):
        own = general if section.routes is None else section.routes
        if own and section.recursion is not False:
            found[section.name] = _suffixes(own)
    return found if found and settings.is_resolving else {}


@lru_cache(maxsize=2)
def _parse_routes(stored: str | None) -> tuple[RouteSection, ...]:
    return tuple(read_shared(ROUTES, stored))


@lru_cache(maxsize=256)
def _suffixes(routes: tuple[RouteSection, ...]) -> frozenset[WireName]:
    return frozenset(parse_name(route.suffix) for route in routes)


def with_set_domains(
    snapshot: StoreSnapshot, routes: frozenset[WireName], names: Iterable[WireName]
) -> frozenset[WireName]:
    """Return *routes* with those domains of their sets that are at or above one of *names*."""
    if not _has_sets(routes):
        return routes
    found = set()
    for name in {above for each in names for above in ancestors(each)} - {ROOT}:
        set_name = find_set(snapshot.setting, name_text(name)[:-1])
        if set_name and set_key(set_name) in routes:
            found.add(name)
    return routes | found if found else routes


@lru_cache(maxsize=4)
def _has_sets(routes: frozenset[WireName]) -> bool:
    return any(map(is_set_key, routes - {SHORT_NAMES_KEY}))


def new_set_domains(
    snapshot: StoreSnapshot, row: HistoryRow, new_routes: Collection[WireName]
) -> Iterator[WireName]:
    """Yield the domains that *row* adds to sets, and those of the sets among *new_routes*."""
    for diff in row.settings:
        if diff.key.startswith(SET_ROW_PREFIX):
            yield from (parse_name(each) for each, name in changed_members(diff)[1].items() if name)
    for name, part in read_sets(snapshot.setting) if any(map(is_set_key, new_routes)) else ():
        yield from map(parse_name, part if set_key(name) in new_routes else ())


def closest_route(name: WireName, routes: frozenset[WireName]) -> WireName | None:
    """Return the longest suffix in *routes* at or above *name*. A route for the root is ignored:
    like the upstreams, it is only a default for names that nothing else covers."""
    return next((each for each in ancestors(name) if each in routes and each != ROOT), None)


def is_reverse_address(name: WireName) -> bool:
    """Return whether *name* is the reverse name of a single address."""
    parts = labels(name)
    return _ADDRESS_LABELS.get(parts[-2:]) == len(parts) and not is_wildcard(name)


def should_hold_names_only(
    snapshot: StoreSnapshot, actor: Actor, operations: Sequence[Operation], settings: Settings,
    now_ms: int,
) -> bool:  # fmt: skip
    """Return whether each record in *operations* that needs a new zone should get a zone for its
    own name only.

    That is the case if all these records are PTR records of single addresses below a forwarding
    route, and *actor* may create the zones. A larger reverse zone would keep the resolver from
    forwarding queries for the other addresses.
    """
    routes = read_routes(settings, snapshot.setting(ROUTES), snapshot.setting(VIEWS))
    additions = find_additions(operations) if routes else ()
    new = [each for each in additions if not (each.zone or snapshot.enclosing_zone(each.owner))]
    owners = [each.owner for each in new]
    routes = {view: with_set_domains(snapshot, each, owners) for view, each in routes.items()}
    return bool(new) and all(
        each.rrtype == PTR
        and is_reverse_address(each.owner)
        and any(closest_route(each.owner, suffixes) for suffixes in routes.values())
        and actor.may(Need("create", plain(each.owner)), now_ms)
        for each in new
    )
