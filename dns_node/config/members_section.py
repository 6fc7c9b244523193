"""The `members` section: preferred leaders, sites, and the expiry of absent edge nodes."""

from collections.abc import Collection, Iterator
from dataclasses import dataclass

from dns_node.config.typed_values import by_name, list_of, setting, text, whole
from dns_node.diagnostics.errors import Problem


@dataclass(frozen=True, slots=True)
class MembersSection:
    """`members`: preferred leaders, sites, and the expiry of absent edge nodes."""

    preferred_leaders: tuple[str, ...] = setting(list_of(text("the id of a voter")), [])
    """The voters that should lead. Another one leads only while none of them can."""
    sites: dict[str, tuple[str, ...]] = setting(by_name(list_of(text("the id of a node"))), {})
    """The names of your sites, each with the ids of its nodes. `STATUS` then tells you if the loss
    of a site would stop changes."""
    edge_absence_s_max: int = setting(whole(10, 31_536_000, "seconds"), 86_400)
    """The cluster removes an edge with a generated id after this absence. The edge can return while
    its join token is valid."""

    def find_unknown_nodes(self, nodes: Collection[str]) -> Iterator[Problem]:
        """Yield a problem if `preferred_leaders` or `sites` lists node ids and none of them is
        among the cluster's *nodes*. One known id is enough, because nodes come and go."""
        at_sites = tuple(each for ids in self.sites.values() for each in ids)
        for key, ids in (("preferred_leaders", self.preferred_leaders), ("sites", at_sites)):
            if ids and not any(each in nodes for each in ids):
                hint = f"Write the ids of nodes, such as {', '.join(sorted(nodes)[:5])}."
                yield Problem(f"members.{key}", f"the cluster has no node {ids[0]}.", hint)
