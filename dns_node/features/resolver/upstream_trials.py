"""A request that tests upstream servers and routes before they are saved."""

from typing import Any, Final

from msgspec import Struct

from dns_node.config.recursion import RecursionSection
from dns_node.config.section import read_section
from dns_node.config.typed_values import ParseContext
from dns_node.config.upstream import Upstream
from dns_node.diagnostics.refusal_codes import Code
from dns_node.resolver.service.own_addresses import OwnAddresses
from dns_node.resolver.service.server_trial import Candidate, Verdict, try_servers
from dns_node.resolver.service.settings import resolver_settings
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
async def try_upstreams(call: Call) -> TriedServers:
    """Send one test query to each server, and report the results. Changes nothing."""
    from twisted.internet import reactor

    candidates = _read(call.body, call.api.settings.recursion)
    obstacles = {one: why for one in candidates if (why := _find_obstacle(call, one))}
    asked = [one for one in candidates if one not in obstacles]
    verdicts = dict(zip(asked, await try_servers(reactor, asked) if asked else (), strict=True))
    rows = []
    for one in candidates:
        verdict = verdicts.get(one) or Verdict(False, obstacles[one])
        server = Upstream(one.server.address, one.server.port, one.server.tls_name)
        suffix = None if one.suffix == ROOT else name_text(one.suffix)
        rows.append(TriedServer(str(server), suffix, verdict.works, verdict.text, verdict.time_ms))
    return TriedServers(call.api.node_id, rows)


def _read(trial: Trial, now: RecursionSection) -> list[Candidate]:
    """Parse the upstream settings in *trial*, and return the distinct servers to test. Raises
    ActionError if the settings are invalid or list too many servers."""
    reading = ParseContext("/")
    given = {name: getattr(trial, name) for name in Trial.__struct_fields__}
    section = read_section(RecursionSection, given, "recursion", reading)
    if reading.problems:
        raise ActionError.of(Code.INVALID, " ".join(map(str, reading.problems[:5])))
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
        Candidate(server, server.transport_for(route.transport), route.suffix, route.is_stub)
        for route in settings.routes
        for server in route.servers
    ]
    if len(found) > SERVERS_MAX:
        raise ActionError.of(Code.INVALID, f"At most {SERVERS_MAX} servers can be tried at once.")
    return list(dict.fromkeys(found))


def _find_obstacle(call: Call, candidate: Candidate) -> str:
    """Return why the server could not be used even if it responded, or ''."""
    node, server = call.api.launch.node, candidate.server
    family = "ipv6" if ":" in server.address else "ipv4"
    if not getattr(call.api.settings.recursion, family):
        return f"Not asked: recursion.{family} is off."
    places = [*node.query_loc, *(one for each in node.encrypted.values() for one in each)]
    own = OwnAddresses((place.host, place.port) for place in places)
    if not candidate.is_stub and (server.address, server.port) in own:
        return "Not asked: this is the node itself."
    return ""
