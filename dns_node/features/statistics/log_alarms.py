"""Raises an alarm for each query log that the workers can't write."""

from typing import Final

from dns_node.control.worker_requests import CheckLogs
from dns_node.diagnostics.printable import printable
from dns_node.service.alarms import AlarmKind
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task

UNWRITABLE: Final = AlarmKind("query log", ended="the log for {} is no longer failing")


class LogAlarms:
    """Asks the workers to check their logs when the settings change or events are lost, and for as
    long as a log fails."""

    def __init__(self, api: NodeApi):
        self._api = api
        self._checked: object = None
        self._failing: set[str] = set()

    def has_work(self) -> bool:
        """Return whether the logs need a check."""
        return bool(self._failing) or self._state() != self._checked

    @task("checking the query logs", interval_s=1.0, has_work=has_work)
    async def check(self) -> None:
        """Update the alarms from the workers' replies."""
        if not self.has_work():
            return
        state, failures = self._state(), dict[str, str]()
        if state is not None:
            if not (replies := await self._api.ask_workers(CheckLogs())):
                return
            for reply in replies.values():
                failures |= reply.get("failures", {})
        for key in self._failing | failures.keys():
            text = f"queries are not logged ({key}): {failures[key]}." if key in failures else ""
            self._api.alarms.note(UNWRITABLE.about(key), printable(text))
        self._checked, self._failing = state, set(failures)

    def _state(self) -> object:
        """Return the settings of the logs and the number of lost events; None if all are off."""
        logging = self._api.settings.logging
        has_logs = logging.keep_queries or logging.query_log or logging.syslog or logging.dnstap
        if not has_logs or self._api.launch.node.is_witness:
            return None
        return logging, self._api.counters().get("log_dropped")
