"""Converts long lists of routes into domain sets. No I/O."""

import json
from collections.abc import Mapping
from hashlib import sha256
from typing import Any, Final

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.features.settings.domain_sets import DOMAINS_MAX, MANY_ROUTES, parse_domain

SINGLE_ROUTES_MAX: Final = 250
"""Up to this number, each domain keeps a route of its own."""
SET_DOMAINS_MIN: Final = 30
"""Fewer domains with the same servers are likely to be local, such as a router's reverse zones."""

Route = dict[str, Any]
Sets = Mapping[str, list[str]]
"""The domains of each set, by its name."""


def group_routes(routes: list[Route], source: str) -> tuple[list[Route], Sets]:
    """Return *routes* with one route for many domains that are treated alike, and the sets of these
    domains. Each import from *source* chooses the same names. Raises InputError."""
    if len(routes) <= SINGLE_ROUTES_MAX:
        return routes, {}
    if len(routes) > DOMAINS_MAX:
        what = f"there are {len(routes):,} routed domains; the limit is {DOMAINS_MAX:,}."
        raise InputError([Problem("Routes", what)])
    kept, sets, alike = [], {}, dict[str, dict[str, Route]]()
    for route in routes:
        if domain := parse_domain(route["suffix"]):
            alike.setdefault(json.dumps(route | {"suffix": source}), {})[domain] = route
        else:
            kept.append(route)
    singles = sum(len(each) for each in alike.values() if len(each) < SET_DOMAINS_MIN)
    for target, members in alike.items():
        if len(members) < (SET_DOMAINS_MIN if singles <= MANY_ROUTES else 2):
            kept += members.values()
        else:
            name = f"@imported-{sha256(target.encode()).hexdigest()[:8]}"
            kept.append(json.loads(target) | {"suffix": name})
            sets[name] = list(members)
    return kept, sets
