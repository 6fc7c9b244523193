"""Warns of saved routes whose names will fail DNSSEC validation."""

import json
from collections.abc import Awaitable, Callable, Collection, Iterator
from typing import Final

from dns_node.config.cluster_settings import VIEWS
from dns_node.config.recursion import RouteSection
from dns_node.config.route_names import ROUTES, is_set_key, route_text
from dns_node.config.shared_settings import read_shared
from dns_node.control.worker_requests import RouteResult, TryRoute
from dns_node.diagnostics.messages import Hint, Message
from dns_node.store.history import HistoryRow
from dns_node.wire.names import ROOT, parse_name

TIMEOUT_S: Final = 2.0
ROUTES_MAX: Final = 20
"""Maximum number of routes that are tested for one change."""

TryRoutes = Callable[[Collection[TryRoute]], Awaitable[dict[TryRoute, RouteResult]]]
"""Tests routes through this node's resolver (`KnownDomains.try_routes`)."""


def find_trials(row: HistoryRow) -> list[TryRoute]:
    """Return a test for each validated route with servers that the change in *row* has written."""
    found = []
    for change in row.setting_changes():
        if change.key in (ROUTES, VIEWS):
            before = set(_routes(change.key, change.before))
            found += [each for each in _routes(change.key, change.after) if each not in before]
    return [
        TryRoute(route, TIMEOUT_S, view, is_only_validation=True)
        for view, route in found
        if route.validation and route.servers
        if (key := parse_name(route.suffix)) != ROOT and not is_set_key(key)
    ][:ROUTES_MAX]


def _routes(setting: str, stored: str | None) -> Iterator[tuple[str, RouteSection]]:
    """Yield each route in the *stored* part of a *setting*, with the name of its view."""
    items = json.loads(stored or "[]")
    for view in items if setting == VIEWS else [{"routes": items}]:
        for route in read_shared(ROUTES, json.dumps(view.get("routes") or [])):
            yield view.get("name", ""), route


async def warn_of_failing_routes(try_routes: TryRoutes, trials: list[TryRoute]) -> list[Message]:
    """Run the *trials*, and return a warning for each route that will fail."""
    results = (await try_routes(trials)).items()
    return [describe_failure(trial, result) for trial, result in results if result.fails_validation]


def describe_failure(trial: TryRoute, result: RouteResult) -> Message:
    """Return the warning for a route whose names fail validation."""
    domain = route_text(parse_name(trial.route.suffix))
    command = f"ROUTE set {domain} validation=off" + (trial.view and f" view={trial.view}")
    check = "" if result.is_bogus else "Check that the route's servers answer. "
    return Message.warning(
        "route_fails_validation",
        "the names in {domain:word} will fail DNSSEC validation: {reason}.",
        Hint(
            f"{check}If the names are private, write: {command}",
            page=f"{check}If the names are private, turn off the validation of this route.",
        ),
        domain=domain,
        reason=result.reason
        or "the domain is signed on the Internet, but the route's servers sent no signatures",
    )
