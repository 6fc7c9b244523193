"""A request that tests upstream servers and routes before they are saved."""

from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import Any, Final

from msgspec import Struct, convert, json
from twisted.internet.defer import ensureDeferred

from dns_node.config.list_passwords import replace_urls
from dns_node.config.recursion import RecursionSection
from dns_node.config.route_names import is_set_key
from dns_node.config.section import read_section
from dns_node.config.typed_values import ParseContext
from dns_node.config.upstream import Upstream
from dns_node.control.worker_requests import RouteResult, TryRoute
from dns_node.diagnostics.refusal_codes import Code
from dns_node.resolver.from_config import bootstrap_settings, resolver_settings
from dns_node.resolver.pipeline.server_trial import ONLY_OWN_NAMES, Candidate, Verdict, try_servers
from dns_node.resolver.question import Server, UrlServer
from dns_node.resolver.upstreams.own_addresses import OwnAddresses
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.changes.known_domains import WORKER_S
from dns_node.service.node import NodeApi
from dns_node.service.reports.failing_routes import describe_failure
from dns_node.service.requests.sealed_settings import UrlSecrets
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


class UpstreamTrials:
    """Tests servers from this node. *try_servers* sends the queries."""

    def __init__(
        self, api: NodeApi, try_servers: Callable[..., Awaitable[list[Verdict]]] = try_servers
    ):
        self._api, self._try_servers = api, try_servers

    @action(
        "POST /v1/resolver/trials",
        TriedServers,
        right=Need("settings"),
        body=Trial,
        is_survey=True,
    )
    async def try_upstreams(self, call: Call[object, Trial]) -> TriedServers:
        """Send test queries to each server, and report the results. The servers of routes are asked
        through the resolver. Changes nothing."""
        return TriedServers(call.api.node_id, await self.run(call.body))

    async def run(self, wanted: Trial) -> list[TriedServer]:
        """Return the result for each server of *wanted*. Raises ActionError if it is invalid."""
        api = self._api
        now, node = api.settings.recursion, api.launch.node
        with api.store.snapshot() as snapshot:
            secrets = UrlSecrets(snapshot, api.store.keys(), api.settings)
            text = replace_urls(json.encode(wanted).decode(), lambda u: secrets.with_keys(u) or u)
        section = _read(json.decode(text, type=Trial))
        candidates = _candidates(section, now)
        places = [*node.query_loc, *(one for each in node.encrypted.values() for one in each)]
        own = OwnAddresses(((place.host, place.port) for place in places), api.clock)
        obstacles = {one: why for one in candidates if (why := _find_obstacle(one, now, own))}
        asked = [one for one in candidates if one not in obstacles]
        lookups = bootstrap_settings(replace(now, routes=section.routes or now.routes))
        trials = _route_trials(section, asked)
        resolved = {one: ensureDeferred(_try_route(api, trial)) for one, trial in trials.items()}
        found = (
            await self._try_servers(api.world, api.reactor, asked, lookups, own) if asked else ()
        )
        verdicts = dict(zip(asked, found, strict=True))
        for one, result in resolved.items():
            verdicts[one] = _as_for_clients(verdicts[one], trials[one], await result)
        rows = []
        for one in candidates:
            verdict = verdicts.get(one) or Verdict(False, obstacles[one])
            suffix = None if one.suffix == ROOT else name_text(one.suffix)
            rows.append(
                TriedServer(_text(one.server), suffix, verdict.works, verdict.text, verdict.time_ms)
            )
        return rows


def _route_trials(section: RecursionSection, asked: list[Candidate]) -> dict[Candidate, TryRoute]:
    """Return, for each *asked* server of a domain, the test of a route with only that server."""
    found = {}
    for route in section.routes:
        for server in route.servers:
            alone = replace(route, servers=(server,))
            (one,) = _route_candidates(RecursionSection(routes=(alone,)))
            if one in asked and one.suffix != ROOT:
                found[one] = TryRoute(alone, one.timeout_s)
    return found


async def _try_route(api: NodeApi, trial: TryRoute) -> RouteResult | None:
    """Return the result of *trial*, or None if this node has no resolver."""
    replies = await api.ask_workers(trial, trial.timeout_s + WORKER_S, 0)
    results = (convert(each, RouteResult) for each in replies.values() if "is_answered" in each)
    return next(results, None)


def _as_for_clients(direct: Verdict, trial: TryRoute, result: RouteResult | None) -> Verdict:
    """Return the verdict that follows from the resolver's *result*. The *direct* query knows best
    why a server does not answer."""
    if result is None:
        return direct
    if result.is_hidden:
        return Verdict(False, "Not asked: a zone of this cluster answers for this domain.")
    if result.is_answered and not result.fails_validation:
        return direct if direct.works else Verdict(True, "It answers.", direct.time_ms)
    if result.fails_validation and (direct.works or result.is_bogus):
        text = f"It answers, but {describe_failure(trial, result).text}"
        return Verdict(False, text, direct.time_ms)
    if direct.works and direct.text != ONLY_OWN_NAMES:
        text = f"It answers, but clients get SERVFAIL: {result.reason or 'its replies are errors'}."
        return Verdict(False, text, direct.time_ms)
    return direct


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
    ] + _route_candidates(section)
    if len(found) > SERVERS_MAX:
        raise ActionError.of(Code.INVALID, f"At most {SERVERS_MAX} servers can be tried at once.")
    return list(dict.fromkeys(found))


def _route_candidates(section: RecursionSection) -> list[Candidate]:
    return [
        Candidate(
            server,
            server.transport_for(route.transport),
            ROOT if is_set_key(route.suffix) else route.suffix,
            route.is_stub,
            is_route=True,
        )
        for route in resolver_settings(section).routes
        for server in route.servers
    ]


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
