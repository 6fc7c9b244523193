"""A request that tests upstream servers and routes before they are saved."""

from dataclasses import replace
from typing import Any, Final

from msgspec import Struct

from dns_node.config.recursion import RecursionSection
from dns_node.config.route_names import is_set_key
from dns_node.config.section import read_section
from dns_node.config.typed_values import ParseContext
from dns_node.config.upstream import Upstream
from dns_node.diagnostics.refusal_codes import Code
from dns_node.resolver.from_config import bootstrap_settings, resolver_settings
from dns_node.resolver.pipeline.server_trial import Candidate, Verdict, try_servers
from dns_node.resolver.question import Server, UrlServer
from dns_node.resolver.upstreams.own_addresses import OwnAddresses
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.wire.names import ROOT, name_text

SERVERS_MAX: Final = 32


class Trial(Struct, forbid_unknown_fields=True):
    """Upstream settings to test before saving. Each field is like its namesake in `recursion`."""

    upstreams: list[str] = []
    upstream_tls: bool = False
    routes: list[dict[str, Any]] = []


class TriedServer(Struct):
    """The test result for one *server*: whether it *works*, a description, and the time taken.
    *suffix* identifies its route, and is null for a default upstream."""

    server: str
    suffix: str | None
    works: bool
    text: str
    time_ms: float


class TriedServers(Struct):
    """The results of testing upstream servers from *node*. Results may differ on other nodes."""

    node: str
    servers: list[TriedServer]


@action(
    "POST /v1/resolver/trials",
    TriedServers,
    right=Need("settings"),
    body=Trial,
    is_survey=True,
)
async def try_upstreams(call: Call[object, Trial]) -> TriedServers:
    """Send one test query to each server, and report the results. Changes nothing."""
    now, node = call.api.settings.recursion, call.api.launch.node
    section = _read(call.body)
    candidates = _candidates(section, now)
    places = [*node.query_loc, *(one for each in node.encrypted.values() for one in each)]
    own = OwnAddresses(((place.host, place.port) for place in places), call.api.clock)
    obstacles = {one: why for one in candidates if (why := _find_obstacle(one, now, own))}
    asked = [one for one in candidates if one not in obstacles]
    lookups = bootstrap_settings(replace(now, routes=section.routes or now.routes))
    found = (
        await try_servers(call.api.world, call.api.reactor, asked, lookups, own) if asked else ()
    )
    verdicts = dict(zip(asked, found, strict=True))
    rows = []
    for one in candidates:
        verdict = verdicts.get(one) or Verdict(False, obstacles[one])
        suffix = None if one.suffix == ROOT else name_text(one.suffix)
        rows.append(
            TriedServer(_text(one.server), suffix, verdict.works, verdict.text, verdict.time_ms)
        )
    return TriedServers(call.api.node_id, rows)


def _text(server: Server) -> str:
    if isinstance(server, UrlServer):
        return server.url
    return str(Upstream(server.address, server.port, server.tls_name))


def _read(trial: Trial) -> RecursionSection:
    """Parse the upstream settings in *trial*. Raises ActionError if they are invalid."""
    reading = ParseContext("/")
    given = {name: getattr(trial, name) for name in Trial.__struct_fields__}
    section: RecursionSection = read_section(RecursionSection, given, "recursion", reading)
    if reading.problems:
        raise ActionError.of(Code.INVALID, " ".join(map(str, reading.problems[:5])))
    return section


def _candidates(section: RecursionSection, now: RecursionSection) -> list[Candidate]:
    """Return the distinct servers of *section*. Raises ActionError above the limit for a test."""
    settings = resolver_settings(section)
    is_root_validated = now.validation and now.trust_anchors is None
    is_root_validated &= "." not in now.negative_trust_anchors
    found = [
        Candidate(
            server,
            server.transport_for(settings.upstream_transport),
            needs_signatures=is_root_validated,
        )
        for server in settings.upstreams
    ] + [
        Candidate(
            server,
            server.transport_for(route.transport),
            ROOT if is_set_key(route.suffix) else route.suffix,
            route.is_stub,
        )
        for route in settings.routes
        for server in route.servers
    ]
    if len(found) > SERVERS_MAX:
        raise ActionError.of(Code.INVALID, f"At most {SERVERS_MAX} servers can be tried at once.")
    return list(dict.fromkeys(found))


def _find_obstacle(candidate: Candidate, now: RecursionSection, own: OwnAddresses) -> str:
    """Return why the server could not be used even if it responded, or ''."""
    server = candidate.server
    if server.is_named:
        return ""
    family = "ipv6" if ":" in server.address else "ipv4"
    if not getattr(now, family):
        return f"Not asked: recursion.{family} is off."
    if not candidate.is_stub and (server.address, server.port) in own:
        return "Not asked: this is the node itself."
    return ""
