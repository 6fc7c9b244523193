"""Shows the node's memory and the limits of its machine, and raises alarms about its processes."""

from collections.abc import Mapping
from typing import Final

from dns_node.config.worker_count import describe_limits
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.features.statistics.readings import OwnStatistics
from dns_node.service.alarms import AlarmKind, Place, Urgency
from dns_node.service.node import NodeApi
from dns_node.service.status import NodeStatus, ResourceStatus, reports
from dns_node.service.workers import Workers

MEMORY: Final = AlarmKind(
    "memory",
    place=Place("cluster"),
    urgency=Urgency.OUTAGE,
    ended="no process has run out of memory for five minutes",
).about()
RESTARTS: Final = AlarmKind(
    "restarts", place=Place("cluster"), ended="the processes of this node keep running again"
).about()


class Resources:
    """Reports how this node fits its machine."""

    def __init__(self, api: NodeApi, workers: Workers, own: OwnStatistics):
        self._api, self._workers, self._own = api, workers, own

    @reports(NodeStatus, "resources")
    def status(self) -> ResourceStatus:
        """Return the memory in use, and the effects of the budget."""
        launch = self._api.launch
        limited = tuple(describe_limits(launch, len(self._workers)))
        return ResourceStatus(self._own.memory_octets(), launch.budget.memory_octets, limited)

    def show_incidents(self, incidents: Mapping[str, str]) -> None:
        """Raise or clear the alarms for the supervisor's current *incidents*."""
        memory = restarts = ""
        if "memory" in incidents:
            memory = AlarmText.labelled(
                "OUT OF MEMORY",
                f"{incidents['memory']}; see the log. Give the node more memory, or use smaller "
                "block lists, zones or caches, or fewer workers.",
            )
        if "deaths" in incidents:
            restarts = (
                f"processes of this node keep exiting; most recently, {incidents['deaths']}. "
                "They are restarted. The log has the details."
            )
        self._api.alarms.note(MEMORY, memory)
        self._api.alarms.note(RESTARTS, restarts)
