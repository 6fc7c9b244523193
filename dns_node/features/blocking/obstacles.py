"""Finds what keeps a rule or a route from taking effect."""

from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Final, Literal

from dns_node.config.local_names import entries_for
from dns_node.config.schema import Settings
from dns_node.config.views_section import ViewSection
from dns_node.diagnostics.errors import Problem
from dns_node.diagnostics.messages import Hint, Message, Severity
from dns_node.diagnostics.refusal_codes import Code
from dns_node.resolver.feeds.policy_builder import make_policy
from dns_node.resolver.feeds.policy_tables import open_table, table_path
from dns_node.resolver.own_zones import find_own_data
from dns_node.resolver.policy.decision import PolicyRequest
from dns_node.resolver.policy.local_names import LocalNames
from dns_node.resolver.policy.policy import no_name_servers
from dns_node.resolver.policy.rpz import Rpz
from dns_node.resolver.policy.rpz_rules import ActionKind
from dns_node.resolver.policy.special_names import SpecialNames
from dns_node.resolver.question import Question
from dns_node.resolver.responsibility import Source, find_responsible
from dns_node.service.known_views import visibility_in
from dns_node.service.reports.answer import OverrideHint, Refused
from dns_node.service.requests.request import FORCE
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import NAME_OCTETS_MAX, name_text, parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import A

Obstacle = Literal["not_loaded", "own_zone", "local_name", "special_name"]
OBSTACLE_TEXTS: Final[dict[Obstacle, str]] = {
    "not_loaded": "not loaded; see POLICY",
    "own_zone": "the cluster's own zones are not subject to blocking",
    "local_name": "local names are not subject to blocking",
    "special_name": "special-use names are not subject to blocking",
}
_OBSTACLES: Final[dict[Source, Obstacle]] = {
    Source.OWN_ZONE: "own_zone",
    Source.LOCAL_NAME: "local_name",
}
_ANY_HOST: Final = b"\x0dany-such-host"


class Obstacles:
    """The obstacles for the clients of *view*, once they also have the *new_routes*. *directory*
    has this node's downloads."""

    def __init__(
        self,
        snapshot: StoreSnapshot,
        settings: Settings,
        view: ViewSection | None,
        directory: Path,
        *new_routes: WireName,
    ):
        view, policy = view or ViewSection(""), settings.recursion.policy
        routes = settings.recursion.routes if view.routes is None else view.routes
        self.directory = directory
        self._routes = frozenset(parse_name(each.suffix) for each in routes).union(new_routes)
        self._zones = visibility_in(snapshot, settings.views).zones_for(snapshot, view.name)
        self.local_entries = entries_for(settings.local_names, settings.views, view.name)
        self._local = LocalNames(self.local_entries, tuple(self._routes))
        resolved = policy.resolved_special_names if policy.special_names else (".",)
        self._special = SpecialNames(without=map(parse_name, resolved), routes=self._routes)

    def for_name(self, name: WireName) -> Obstacle | None:
        """Return what answers for *name* before any rule can block it."""
        question = Question(name, A)
        source = find_responsible(
            question,
            find_own_data(self._zones, question),
            self._routes,
            special=self._special.find_apex(question),
            is_local_name=self._local.resolves(name),
        ).source
        if source is Source.SPECIAL_NAME:
            special = self._special.answer(question)
            return "special_name" if special and special.answer else None
        return _OBSTACLES.get(source)

    def is_loaded(self, zone_name: str) -> bool:
        """Return whether this node has the rules of a policy zone."""
        return table_path(self.directory, parse_name(zone_name)).exists()


def find_route_obstacle(
    snapshot: StoreSnapshot,
    settings: Settings,
    view_name: str,
    directory: Path,
    suffix: WireName,
    now_s: float,
) -> Message | None:
    """Return a warning if a local wildcard or a blocking rule would answer for the names
    below *suffix* in place of a new route for the view *view_name*, or for everybody."""
    if len(name := _ANY_HOST + suffix) > NAME_OCTETS_MAX:
        return None
    view = next((each for each in settings.views if each.name == view_name), None)
    match Obstacles(snapshot, settings, view, directory, suffix).for_name(name):
        case "local_name":
            winner, hint = "a local wildcard", f"Exempt them: LOCAL add *.{name_text(suffix)} PASS"
        case _ if _is_blocked(settings, view, directory, name, now_s):
            winner, hint = "a blocking rule", f"Exempt them: ALLOW add {name_text(suffix)}"
        case _:
            return None
    text = "{winner:public} answers for the names in {suffix:public} before this route."
    return Message.warning(
        "route_hidden", text, Hint(hint), winner=winner, suffix=name_text(suffix)
    )


def _is_blocked(
    settings: Settings, view: ViewSection | None, directory: Path, name: WireName, now_s: float
) -> bool:
    """Return whether a rule that applies at all hours matches *name*."""
    view = view and replace(view, schedule=())
    policy = make_policy(settings.recursion, no_name_servers, lambda: now_s, view)
    for zone in (each for each in policy.zones if each.table is None):
        with suppress(OSError, ValueError):  # This node has not loaded the list.
            zone.table = open_table(table_path(directory, zone.apex))
    rules = Rpz(policy.zones, no_name_servers, layers=policy.layers)
    hit, _ = rules.match_question(PolicyRequest(Question(name, A)))
    return hit is not None and hit.action.kind is not ActionKind.PASSTHRU


def refusal_for(obstacle: Message) -> Refused:
    """Return the refusal of a change that has no effect, as the warning *obstacle* explains."""
    what = obstacle.replace(severity=Severity.ERROR, hint=Hint(""))
    return Refused(
        Code.NEEDS_FORCE,
        (Problem("", what, obstacle.hint),),
        (OverrideHint(FORCE, "add it anyway"),),
    )
