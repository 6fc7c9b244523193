"""Tests whether the names of new routes would fail DNSSEC validation."""

import json
from collections.abc import Awaitable, Callable, Collection, Iterator, Mapping
from itertools import islice
from typing import Final

from dns_node.config.cluster_settings import VIEWS
from dns_node.config.route_names import ROUTES, is_set_key, route_text
from dns_node.config.shared_settings import read_shared
from dns_node.control.worker_requests import RouteResult, TryRoute
from dns_node.diagnostics.errors import Problem
from dns_node.diagnostics.messages import Hint, Message, Severity
from dns_node.diagnostics.refusal_codes import Code
from dns_node.service.reports.answer import Refused
from dns_node.service.requests.mass_removal import HINT
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import ROOT, parse_name

TIMEOUT_S: Final = 2.0
ROUTES_MAX: Final = 20
"""Maximum number of routes that are tested for one change."""
ROUTE_SETTINGS: Final = frozenset({ROUTES, VIEWS})

TryRoutes = Callable[[Collection[TryRoute]], Awaitable[dict[TryRoute, RouteResult]]]
"""Tests routes through this node's resolver (`KnownDomains.try_routes`)."""


def find_trials(snapshot: StoreSnapshot, written: Mapping[str, str | None]) -> list[TryRoute]:
    """Return a test for each validated route with servers that the *written* settings add."""
    found = []
    for setting in written.keys() & ROUTE_SETTINGS:
        before = {route for _, route in _routes(setting, snapshot.setting(setting))}
        new = (each for each in _routes(setting, written[setting]) if each[1] not in before)
        for view, text in islice(new, ROUTES_MAX):
            found += [(view, route) for route in read_shared(ROUTES, f"[{text}]")]
    return [
        TryRoute(route, TIMEOUT_S, view, is_only_validation=True)
        for view, route in found
        if route.validation and route.servers
        if (key := parse_name(route.suffix)) != ROOT and not is_set_key(key)
    ]


def _routes(setting: str, stored: str | None) -> Iterator[tuple[str, str]]:
    """Yield each route in the *stored* value of a *setting* as JSON, with the name of its view."""
    items = json.loads(stored or "[]")
    for view in items if setting == VIEWS else [{"routes": items}]:
        for route in view.get("routes") or ():
            yield view.get("name", ""), json.dumps(route, sort_keys=True)


def evaluate_trials(results: Mapping[TryRoute, RouteResult]) -> Refused | tuple[Message, ...]:
    """Return a refusal if the names of a route would fail validation. If only the keys can't be
    fetched, the fault may pass, so return warnings instead."""
    failing = {trial: each for trial, each in results.items() if each.fails_validation}
    messages = [describe_failure(*each) for each in failing.items()]
    if all(each.lacks_keys for each in failing.values()):
        return tuple(each.replace(severity=Severity.WARNING) for each in messages)
    return Refused(Code.NEEDS_FORCE, tuple(Problem("", each, HINT) for each in messages))


def describe_failure(trial: TryRoute, result: RouteResult) -> Message:
    """Say why the names of a route fail validation, and what to do."""
    domain = route_text(parse_name(trial.route.suffix))
    check = "" if result.is_bogus else "Check that the route's servers answer. "
    return Message.error(
        "route_fails_validation",
        "the names in {domain:word} fail DNSSEC validation: {reason}.",
        Hint(
            f"{check}If the names are private, give the route validation=off.",
            page=f"{check}If the names are private, turn off the validation of this route.",
        ),
        domain=domain,
        reason=result.reason
        or "the domain is signed on the Internet, but the route's servers sent no signatures",
    )
