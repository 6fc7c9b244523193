"""Shares alarms about cluster-wide tasks, so that every node shows them.

The leader transfers secondary zones, notifies secondary servers and renews signatures; other nodes
read zone files or update backends. Without sharing, only the node that runs such a task would know
that it failed.
"""

from collections.abc import Mapping
from typing import Any, Final, cast, get_args

from dns_node.cluster.members.local_member import LocalMember
from dns_node.diagnostics.alarm_text import AlarmText, summary_of
from dns_node.features.statistics.cluster_statistics import MemberReadings
from dns_node.features.statistics.readings import AlarmDetails, Readings
from dns_node.service.alarm_groups import AlarmGroup
from dns_node.service.alarms import (
    Alarm,
    AlarmKind,
    Audience,
    Place,
    PlaceKind,
    Subject,
    Urgency,
    alarm_check,
    origin_of,
)
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task
from dns_node.service.status import reports

MORE_SHARED: Final = AlarmKind("{}", group="more alarms")
SHARED_MAX: Final = 20
"""Maximum number of alarms that are reported one by one. One further alarm counts the rest."""
LOST_MAX: Final = 64
TEXT_MAX: Final = 500
EVERY_S: Final = 15.0
"""Minimum interval for polling the other members. It grows with the cluster size, so that each
member receives at most about one request per second."""


def merge(own: Mapping[str, str], heard: Mapping[str, Readings]) -> dict[Subject, str]:
    """Return the alarms that only other nodes have, labelled with the reporting node. *own* has
    this node's alarm texts by subject, and *heard* has the readings of each other node."""
    return {
        _relayed(node, subject, readings.alarm_details.get(subject, AlarmDetails())): AlarmText(
            f"node {node} says: {text}",
            f"Node {node} reports: {summary_of(readings.summaries.get(subject) or text)}",
        )
        for node, readings in heard.items()
        for subject, text in readings.alarms.items()
        if subject not in own
    }


def _relayed(node: str, subject: str, details: AlarmDetails) -> Subject:
    place = None
    if details.place_kind in get_args(PlaceKind):
        place = Place(cast(PlaceKind, details.place_kind), details.place_name)
    urgency = Urgency.__members__.get(details.urgency, Urgency.NORMAL)
    ended = f"node {node} no longer reports this alarm, or this node has raised it too"
    kind = AlarmKind(
        f"node {node},", place=place, urgency=urgency, ended=ended, group=details.group
    )
    return kind.about(subject, name="")


def _details_of(alarm: Alarm | None) -> AlarmDetails:
    if alarm is None:
        return AlarmDetails()
    place = (alarm.place.kind, alarm.place.name) if alarm.place else ("", "")
    return AlarmDetails(alarm.kind.urgency.name, *place, alarm.kind.group)


class SharedAlarms:
    """Polls the other members for their alarms about cluster-wide tasks. Each poll needs
    a separate connection, so a node without such alarms says so in its hello message to its peers,
    and is not polled."""

    def __init__(self, reactor: Any, api: NodeApi, member: LocalMember, readings: MemberReadings):
        self._readings = readings
        self._reactor, self._api, self._member = reactor, api, member
        self._remote: dict[str, Readings] = {}
        self._next_s = 0.0
        self._group = AlarmGroup[str](
            api.alarms, MORE_SHARED, "more alarms are active", own_max=SHARED_MAX
        )

    @property
    def has_news(self) -> bool:
        """Whether another node has reported any alarms."""
        return any(readings.alarms for readings in self._remote.values())

    @task("hearing of others' alarms", interval_s=1.0)
    async def look(self) -> None:
        """Tell the other members whether this node has alarms to share. When a poll is due, also
        fetch the alarms of the nodes that run cluster-wide tasks."""
        self._member.announce_calm(is_calm=not (self._shared() or self.lost_subjects()))
        if self._remote:
            self._remote = {
                node: self._remote[node] for node in self._remote.keys() - self._alarm_free_nodes()
            }
        now_s = self._reactor.seconds()
        if now_s < self._next_s or self._api.waiting():
            return
        members = self._api.members()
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
        await self._ask(working)
        self._next_s = now_s + max(EVERY_S, float(len(members)))

    @reports(Readings, "alarms")
    def shared_texts(self) -> dict[str, str]:
        """Return the texts of this node's alarms about cluster-wide tasks, by subject."""
        return {subject: text[:TEXT_MAX] for subject, text in self._shared().items()}

    @reports(Readings, "summaries")
    def shared_summaries(self) -> dict[str, str]:
        """Return the summaries of this node's alarms about cluster-wide tasks, by subject."""
        return {subject: summary_of(text)[:TEXT_MAX] for subject, text in self._shared().items()}

    @reports(Readings, "alarm_details")
    def shared_details(self) -> dict[str, AlarmDetails]:
        """Return the urgency and the place of the same alarms, by subject."""
        alarms = {alarm.subject: alarm for alarm in self._api.alarms.listed()}
        return {subject: _details_of(alarms.get(subject)) for subject in self._shared()}

    @reports(Readings, "lost_alarms")
    def lost_subjects(self) -> list[str]:
        """Return the subjects of this node's own alarms that have vanished without recovering."""
        return [each for each in self._api.alarms.find_lost() if origin_of(each) == each][:LOST_MAX]

    def _shared(self) -> dict[str, str]:
        texts = {
            alarm.subject: AlarmText(alarm.text, alarm.summary)
            for alarm in self._api.alarms.listed()
            if alarm.kind.audience is Audience.CLUSTER
        }
        shared = self._group.texts(texts, texts.__getitem__)
        return {str(subject): text for subject, text in shared.items()}

    def _alarm_free_nodes(self) -> set[str]:
        return {node for node, peer in self._member.links.peers().items() if peer.is_calm}

    async def _ask(self, nodes: list[str]) -> None:
        answers = await self._readings.ask(nodes)
        # Keep the previous alarms of a node that did not answer.
        self._remote = {
            node: self._remote[node] if isinstance(answer, str) else answer
            for node, answer in answers.items()
            if node in self._remote or not isinstance(answer, str)
        }
        lost = {
            _relayed(node, subject, AlarmDetails())
            for node, readings in self._remote.items()
            for subject in readings.lost_alarms
        }
        self._api.alarms.doubt(lost.__contains__)

    @alarm_check(may_begin=lambda self: self.has_news)
    def problems(self) -> dict[Subject, str]:
        """Return the alarms reported by other nodes, by subject."""
        return merge(self._api.alarms.by_subject(), self._remote)
