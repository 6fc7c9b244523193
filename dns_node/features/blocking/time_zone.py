"""Gives the schedules a time zone. It is stored in the cluster, so that nodes on machines in
different time zones agree on when a bedtime begins."""

from dns_node.cluster.operations.conditions import SettingIs
from dns_node.cluster.operations.settings import PutSetting
from dns_node.config.schedules import TIME_ZONE
from dns_node.config.stored_json import compose_value
from dns_node.diagnostics.errors import StoreError
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Done, refusal_text
from dns_node.service.requests.request import Actor, Edits
from dns_node.service.scheduler import task
from dns_node.system.machine_time_zone import machine_time_zone


class TimeZoneRecorder:
    """Stores the time zone for schedules that came from a file, an import or `SETTINGS`."""

    def __init__(self, api: NodeApi):
        self._api = api

    def _is_missing(self) -> bool:
        settings = self._api.settings
        is_unset = settings.recursion.policy.time_zone is None
        return is_unset and any(group.schedule for group in settings.groups)

    @task(
        "recording the time zone",
        interval_s=1.0,
        has_work=_is_missing,
        follows_settings=True,
        is_leader_only=True,
    )
    async def record(self) -> None:
        """Store this machine's time zone if there are schedules, and no time zone is set."""
        store = self._api.store
        if not self._is_missing():
            return
        with store.snapshot() as snapshot:
            if snapshot.setting(TIME_ZONE) is not None:
                return
        put = PutSetting(TIME_ZONE, compose_value(machine_time_zone()))
        edits = Edits((put,), (SettingIs(TIME_ZONE, None),))
        answer = await store.change(Actor.of_node("schedules", self._api.node_id), edits)
        if not isinstance(answer, Done):
            raise StoreError(refusal_text(answer))
