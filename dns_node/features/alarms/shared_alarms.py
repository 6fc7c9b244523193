"""Shares alarms about cluster-wide tasks, so that every node shows them.

The leader transfers secondary zones, notifies secondary servers and renews signatures; other nodes
read zone files or update backends. Without sharing, only the node that runs such a task would know
that it failed.
"""

from collections.abc import Mapping
from typing import Any, Final

from twisted.internet.defer import ensureDeferred

from dns_node.cluster.members.local_member import LocalMember
from dns_node.diagnostics.alarm_text import AlarmText, summary_of
from dns_node.features.statistics.cluster_statistics import MemberReadings
from dns_node.features.statistics.readings import Readings
from dns_node.service.alarms import alarm_check
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task
from dns_node.service.status import reports

SHARED: Final = (
    "alias ", "backend ", "catalog ", "copy ", "directadmin ", "duty following ALIAS",
    "duty keeping the catalog", "duty renewing signatures", "duty trimming the history",
    "duty raising serials",
    "duty publishing DNSSEC signals", "rollover ", "secondary ", "zone files",
    "duty looking after pools", "pool reports", "delegation ", "duty updating DS records",
    "zone check", "duty the daily check",
)  # fmt: skip
"""Subject prefixes of the alarms that are shared."""
SHARED_MAX: Final = 20
TEXT_MAX: Final = 500
EVERY_S: Final = 15.0
"""Minimum interval for polling the other members. It grows with the cluster size, so that each
member receives at most about one request per second."""


def find_shared(alarms: Mapping[str, str]) -> dict[str, str]:
    """Return the subset of this node's *alarms* (texts by subject) to share with other members."""
    found = [item for item in alarms.items() if item[0].startswith(SHARED)]
    return {subject: text[:TEXT_MAX] for subject, text in found[:SHARED_MAX]}


def merge(own: Mapping[str, str], heard: Mapping[str, Mapping[str, str]]) -> dict[str, str]:
    """Return the alarms that only other nodes have, labelled with the reporting node. *own* has
    this node's alarm texts by subject, and *heard* has the same for each other node."""
    return {
        f"node {node}, {subject}": AlarmText(
            f"node {node} says: {text}", f"Node {node} reports: {summary_of(text)}"
        )
        for node, alarms in heard.items()
        for subject, text in alarms.items()
        if subject not in own
    }


def _alarms_in(readings: Readings) -> dict[str, str]:
    return {
        subject: AlarmText(text, readings.summaries.get(subject, ""))
        for subject, text in readings.alarms.items()
    }


class SharedAlarms:
    """Polls the other members for their alarms about cluster-wide tasks (`SHARED`). Each poll needs
    a separate connection, so a node without such alarms says so in its hello message to its peers,
    and is not polled."""

    def __init__(self, reactor: Any, api: NodeApi, member: LocalMember, readings: MemberReadings):
        self._readings = readings
        self._reactor, self._api, self._member = reactor, api, member
        self._remote: dict[str, Mapping[str, str]] = {}
        self._next_s = 0.0
        self._is_busy = False

    @property
    def has_news(self) -> bool:
        """Whether another node has reported any alarms."""
        return any(self._remote.values())

    @task("hearing of others' alarms", interval_s=1.0)
    def look(self) -> None:
        """Tell the other members whether this node has any alarms of the kinds in `SHARED`. When a
        poll is due, also fetch those alarms from the nodes that run cluster-wide tasks."""
        self._member.announce_calm(is_calm=not self._api.alarms.is_any_on(SHARED))
        if self._remote:
            self._remote = {
                node: self._remote[node] for node in self._remote.keys() - self._alarm_free_nodes()
            }
        now_s = self._reactor.seconds()
        if self._is_busy or now_s < self._next_s or self._api.waiting():
            return
        members = self._api.members()
        self._is_busy, self._next_s = True, now_s + max(EVERY_S, float(len(members)))
        feeding = {backend.node for backend in self._api.settings.backends.servers}
        calm = self._alarm_free_nodes()
        working = [
            each.node
            for each in members
            if each.is_connected
            and each.node != self._api.node_id
            and each.node not in calm
            and (each.role == "voter" or each.node in feeding)
        ]
        ensureDeferred(self._ask(working)).addBoth(self._on_polled)

    @reports(Readings, "alarms")
    def shared_texts(self) -> dict[str, str]:
        """Return the texts of this node's alarms about cluster-wide tasks, by subject."""
        return find_shared(self._api.alarms.by_subject())

    @reports(Readings, "summaries")
    def shared_summaries(self) -> dict[str, str]:
        """Return the summaries of this node's alarms about cluster-wide tasks, by subject."""
        return find_shared(self._api.alarms.summaries())

    def _alarm_free_nodes(self) -> set[str]:
        return {node for node, peer in self._member.links.peers().items() if peer.is_calm}

    async def _ask(self, nodes: list[str]) -> None:
        answers = await self._readings.ask(nodes)
        # Keep the previous alarms of a node that did not answer.
        self._remote = {
            node: self._remote.get(node, {}) if isinstance(answer, str) else _alarms_in(answer)
            for node, answer in answers.items()
        }

    def _on_polled(self, result: Any) -> None:
        self._is_busy = False
        self._api.alarms.note_task("hearing of others' alarms", getattr(result, "value", None))

    @alarm_check(may_begin=lambda self: self.has_news)
    def problems(self) -> dict[str, str]:
        """Return the alarms reported by other nodes, by subject."""
        return merge(self._api.alarms.by_subject(), self._remote)
