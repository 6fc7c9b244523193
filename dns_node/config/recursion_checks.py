"""Finds keys of `recursion` that have no effect because of other keys, views or listeners."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass

from dns_node.config.address import Address
from dns_node.config.nodes import NodeEntry
from dns_node.config.recursion import RecursionSection, RouteSection
from dns_node.config.upstream import SCHEMES, Upstream
from dns_node.config.views_section import ViewSection
from dns_node.diagnostics.errors import NeedsForce, Problem
from dns_node.wire.transport import TLS, UDP, Transport


@dataclass(frozen=True, slots=True)
class ServerList:
    """The *servers* configured at the JSON *path*. *may_be_own* is true if this node may be one of
    them without causing a forwarding loop, as in a stub route."""

    path: str
    servers: tuple[Upstream, ...]
    transport: Transport
    may_be_own: bool


def check_recursion(
    recursion: RecursionSection,
    views: Sequence[ViewSection],
    nodes: Mapping[str, NodeEntry],
    given: Sequence[str],
) -> list[Problem]:
    """Return the warnings about *recursion*, and about the routes and upstreams of *views*.
    *given* are the keys in the configuration file."""
    found = [*_check_mode(recursion, views, given), *_check_keys(recursion)]
    found += _check_root_routes(recursion, views)
    for each in _server_lists(recursion, views):
        found += [*_check_families(recursion, each), *check_loops(each, nodes)]
        found += _check_clear_text(each)
    return list(dict.fromkeys(found))


def _check_mode(
    recursion: RecursionSection, views: Sequence[ViewSection], given: Sequence[str]
) -> Iterator[Problem]:
    from_root = "names are resolved from the root servers, in clear text"
    has_view_upstreams = any(view.upstreams for view in views)
    if recursion.mode != "recursive":
        if not recursion.upstreams and not has_view_upstreams:
            what = f"is {recursion.mode}, but there are no upstreams: {from_root}."
            yield Problem("recursion.mode", what, "Set recursion.upstreams.")
    elif recursion.upstreams:
        # A node that has only the mode in its file is a deliberate exception in its cluster.
        if "recursion.mode" not in given or "recursion.upstreams" in given:
            what = f"are not asked in the mode recursive: {from_root}."
            hint = "Set recursion.mode to forwarding, or remove the upstreams."
            yield Problem("recursion.upstreams", what, hint)
    elif recursion.upstream_tls and not has_view_upstreams:
        what = "has no effect without upstreams."
        hint = "Set recursion.upstreams, or set this key to false."
        yield Problem("recursion.upstream_tls", what, hint)


def _check_root_routes(
    recursion: RecursionSection, views: Sequence[ViewSection]
) -> Iterator[Problem]:
    lists = [("recursion", recursion.routes)] if recursion.upstreams else []
    for view in views:
        if view.upstreams:
            routes = recursion.routes if view.routes is None else view.routes
            lists.append((f"views.{view.name}", routes))
    for path, routes in lists:
        if any(route.suffix == "." for route in routes):
            what = 'are not asked, because the route for "." covers all names.'
            yield Problem(f"{path}.upstreams", what, "Remove the route, or the upstreams.")


def _check_keys(recursion: RecursionSection) -> Iterator[Problem]:
    if recursion.reserve_upstreams and (recursion.mode == "recursive" or not recursion.upstreams):
        what = "are not asked, because the node does not forward to upstreams."
        hint = "Set recursion.upstreams, or remove the reserve upstreams."
        yield Problem("recursion.reserve_upstreams", what, hint)
    if not recursion.ipv4 and not recursion.ipv6:
        what = "and recursion.ipv6 are both false, so no name server can be asked."
        yield NeedsForce("recursion.ipv4", what, "Set one of them to true.")
    if recursion.trust_anchors and not recursion.validation:
        what = "are not used, because recursion.validation is false."
        yield Problem("recursion.trust_anchors", what, "Set it to true, or remove the anchors.")
    cache = recursion.cache
    if cache.ttl_min_s > cache.ttl_max_s:
        what = f"is above recursion.cache.ttl_max_s, which is {cache.ttl_max_s}."
        yield Problem("recursion.cache.ttl_min_s", what, "Lower it, or raise the maximum.")


def _route_lists(
    recursion: RecursionSection, views: Sequence[ViewSection]
) -> Iterator[tuple[str, tuple[RouteSection, ...]]]:
    yield "recursion.routes", recursion.routes
    yield from ((f"views.{view.name}.routes", view.routes) for view in views if view.routes)


def _server_lists(
    recursion: RecursionSection, views: Sequence[ViewSection]
) -> Iterator[ServerList]:
    if recursion.mode != "recursive":
        for key in ("upstreams", "reserve_upstreams"):
            servers = getattr(recursion, key)
            yield ServerList(f"recursion.{key}", servers, recursion.upstream_transport, False)
    yield ServerList("recursion.bootstrap", recursion.bootstrap, UDP, False)
    for view in views:
        path = f"views.{view.name}.upstreams"
        yield ServerList(path, view.upstreams or (), recursion.upstream_transport, False)
    for path, routes in _route_lists(recursion, views):
        for route in routes:
            yield ServerList(path, route.servers, route.transport, route.kind == "stub")


def _check_families(recursion: RecursionSection, listed: ServerList) -> Iterator[Problem]:
    if any(server.is_named for server in listed.servers):
        return
    families = {"ipv6" if ":" in server.host else "ipv4" for server in listed.servers}
    if len(families) == 1 and not getattr(recursion, family := families.pop()):
        what = f"{listed.servers[0]} is asked although recursion.{family} is false."
        yield Problem(listed.path, what, "Add a server of the other address family.")


def _check_clear_text(listed: ServerList) -> Iterator[Problem]:
    for server in listed.servers if listed.transport is TLS else ():
        if server.scheme and not SCHEMES[server.scheme].alpn:
            what = f"{server} is asked in clear text, although TLS is switched on."
            yield NeedsForce(listed.path, what, "Write tls://, or switch TLS off.")


def check_loops(listed: ServerList, nodes: Mapping[str, NodeEntry]) -> Iterator[Problem]:
    """Yield a problem for each of the *listed* servers that is one of the *nodes*."""
    for server in () if listed.may_be_own else listed.servers:
        place = Address(server.host, server.port_for(listed.transport))
        node = next((name for name, entry in nodes.items() if _answers_at(entry, place)), None)
        if node is not None:
            what = f"{server} is node {node} of this cluster, which would forward to itself."
            yield NeedsForce(listed.path, what, "Write the address and port of another resolver.")


def _answers_at(node: NodeEntry, place: Address) -> bool:
    """Return whether the configuration shows that *node* answers DNS at *place*."""
    is_its_host = place.is_loopback or place.host == node.raft_loc.host
    return any(
        listener == place
        or is_its_host
        and listener.is_wildcard
        and (listener.port, listener.is_ipv6) == (place.port, place.is_ipv6)
        for listener in (*node.query_loc, *node.tls_loc, *node.https_loc, *node.quic_loc)
    )
