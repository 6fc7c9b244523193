"""Starts the process that loads policy zones (`policy_feed`), and restarts it when it ends."""

import json
import logging
import subprocess
from pathlib import Path
from typing import Any, Final

from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.resolver.feeds.policy_tables import (
    FeedProblem,
    policy_directory,
    read_problem,
    remove_unused_tables,
)
from dns_node.system.memory_file import create_memory_file
from dns_node.system.process import exit_reason, start_helper
from dns_node.transports.source_addresses import Sources

LOOK_S: Final = 1.0
"""How often to check whether the process still runs: the reactor gets no signal when it ends."""

RESTART_S: Final = 5.0

STEADY_S: Final = 10.0
"""Uptime after which a restarted process is considered healthy."""

_MODULE: Final = "dns_node.resolver.feeds.policy_feed"
_log = logging.getLogger("dns_node.policy")


class PolicyProcess:
    """Keeps the `policy_feed` process running as long as policy zones are configured."""

    def __init__(self, clock: Any, data_directory: str, node: str, sources: Sources | None = None):
        self._clock, self._sources = clock, sources or Sources()
        self._data_directory = Path(data_directory)
        self._node = node
        self._start: dict[str, Any] = {}
        self._passwords: dict[str, str] = {}
        self._process: subprocess.Popen[bytes] | None = None
        self._timer: Any = None
        self._started_s = 0.0
        self._failure = ""
        """Why the process exited or failed to start; cleared once it has run for `STEADY_S`."""

    @property
    def pid(self) -> int | None:
        """The id of the running process, None when there is none."""
        return None if self._process is None else self._process.pid

    @property
    def has_zones(self) -> bool:
        """Whether any policy zones are configured for the process to load."""
        return bool(self._start.get("zones"))

    def problems(self) -> dict[str, str]:
        """Return the reasons why policy zones are not being updated, as alarm texts keyed by alarm
        subject. The dict is empty if there is no problem."""
        if not self.has_zones:
            return {}
        found = {"policy": self._failure} if self._failure else {}
        directory = policy_directory(self._data_directory)
        for path in directory.glob("*.problem"):
            if problem := read_problem(path):
                summary = f"{self._headline(problem)}: {problem.cause.page}"
                found[f"policy {path.stem}"] = AlarmText(problem.alarm, summary)
        return found

    def _headline(self, problem: FeedProblem) -> str:
        """Return what fails, for the page, which knows a downloaded list by its URL."""
        for zone in self._start["zones"]:
            if zone["name"] == problem.zone and (url := zone.get("url")):
                if zone.get("has_services"):
                    return f"The definitions of services at {url} can't be loaded"
                kind = "allow" if zone.get("is_allow_list") else "block"
                return f"The {kind} list {url} can't be updated"
        return f"The policy zone {problem.zone} is not updated"

    def feed(
        self,
        zones: list[dict[str, Any]],
        log_level: str,
        log_format: str,
        log_time_zone: str = "UTC",
        passwords: dict[str, str] | None = None,
    ) -> None:
        """Make the process load *zones* (from `policy_settings.feed_zones`), restarting it if its
        settings have changed. *passwords* are those of the lists, by URL."""
        start = {
            "directory": str(policy_directory(self._data_directory)),
            "store": str(self._data_directory),
            "node": self._node,
            "log_level": log_level,
            "log_format": log_format,
            "log_time_zone": log_time_zone,
            "zones": zones,
            "sources": self._sources.addresses,
        }
        if (start, passwords or {}) != (self._start, self._passwords):
            self.stop()
            self._start, self._passwords = start, passwords or {}
            if zones:
                self._spawn()
            else:  # No process will run, so remove the old tables here.
                remove_unused_tables(policy_directory(self._data_directory))

    def stop(self) -> None:
        """End the process."""
        self._start, self._failure = {}, ""
        if self._timer is not None and self._timer.active():
            self._timer.cancel()
        if self._process is not None:
            self._process.kill()
            self._process.wait()
            self._process = None

    def _spawn(self) -> None:
        try:
            # The environment of a process is no place for passwords.
            with open(create_memory_file("passwords"), "w+") as file:
                json.dump(self._passwords, file)
                file.seek(0)
                start = self._start | {"passwords": file.fileno()}
                self._process = start_helper(_MODULE, start, (file.fileno(),))
        except OSError as error:
            self._fail(f"can't be started: {error}")
            return
        self._started_s = self._clock.seconds()
        self._timer = self._clock.callLater(LOOK_S, self._poll)

    def _poll(self) -> None:
        assert self._process is not None
        returncode = self._process.poll()
        if returncode is None:
            if self._clock.seconds() - self._started_s >= STEADY_S:
                self._failure = ""
            self._timer = self._clock.callLater(LOOK_S, self._poll)
            return
        self._process = None
        self._fail(f"ended: {exit_reason(returncode)}")

    def _fail(self, what: str) -> None:
        """Log that the process has failed as described by *what*, and schedule a restart. Meanwhile
        the policy zones keep their last rules."""
        _log.error("the process that feeds policy zones %s", what)
        self._failure = (
            f"policy zones are not updated: the process that feeds them {what}. They keep their "
            "last rules. The process will be restarted; see the log if that fails."
        )
        self._timer = self._clock.callLater(RESTART_S, self._spawn)
