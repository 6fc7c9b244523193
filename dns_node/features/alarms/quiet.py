"""The alarm for quiet mode, in which the cluster sends nothing to other servers."""

from typing import Final

from dns_node.config.cluster_settings import QUIET
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.service.alarms import AlarmKind, Place, Subject, alarm_check, is_cluster_work
from dns_node.service.lifecycle import NodeEvent, on
from dns_node.service.node import NO_CLUSTER_YET, NodeApi

QUIET_MODE: Final = AlarmKind(QUIET.name, place=Place("setting", "quiet")).about()

SUMMARY: Final = (
    "This cluster was restored from a backup, or told to be quiet. It sends nothing to other "
    "servers: no NOTIFY, no zones to backends, no alarms to a webhook. If it replaces the old "
    "cluster, turn the setting off."
)


class QuietAlarm:
    """Keeps an alarm on while the setting ``quiet`` is on."""

    def __init__(self, api: NodeApi):
        self._api = api

    @on(NodeEvent.SETTINGS_CHANGED)
    def doubt_alarms(self) -> None:
        """Keep work that pauses in quiet mode from being reported as recovered."""
        if self._api.quiet_reason():
            self._api.alarms.doubt(is_cluster_work)

    @alarm_check()
    def problems(self) -> dict[Subject, str]:
        """Return ``{subject: text}`` for the quiet mode alarm, or an empty dict if quiet mode is
        off."""
        silence = self._api.quiet_reason()
        return {} if silence in ("", NO_CLUSTER_YET) else {QUIET_MODE: AlarmText(silence, SUMMARY)}
