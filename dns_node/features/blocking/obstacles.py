"""Finds what keeps a rule from taking effect, apart from other rules."""

from pathlib import Path
from typing import Final, Literal

from dns_node.config.local_names import entries_for
from dns_node.config.schema import Settings
from dns_node.config.views_section import ViewSection
from dns_node.resolver.feeds.policy_tables import table_path
from dns_node.resolver.own_zones import find_own_data
from dns_node.resolver.policy.local_names import LocalNames
from dns_node.resolver.policy.special_names import SpecialNames
from dns_node.resolver.question import Question
from dns_node.resolver.responsibility import Source, find_responsible
from dns_node.service.known_views import visibility_in
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.names import parse_name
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


class Obstacles:
    """The obstacles for the clients of *view*. *directory* has this node's downloads."""

    def __init__(
        self, snapshot: StoreSnapshot, settings: Settings, view: ViewSection | None, directory: Path
    ):
        view, policy = view or ViewSection(""), settings.recursion.policy
        routes = settings.recursion.routes if view.routes is None else view.routes
        self.directory = directory
        self._routes = frozenset(parse_name(each.suffix) for each in routes)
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
