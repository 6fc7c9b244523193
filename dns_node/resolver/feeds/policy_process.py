"""Runs the process that loads policy zones (`policy_feed`) while one of them is due."""

import json
import logging
import signal
from concurrent.futures import Future
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any, Final

from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.resolver.feeds.feed_messages import (
    EXIT_NO_MEMORY,
    Compiling,
    HostAddresses,
    LookUpHost,
    Refresh,
    Refreshed,
)
from dns_node.resolver.feeds.feed_schedule import FeedSchedule, ZoneVersion
from dns_node.resolver.feeds.policy_tables import (
    FeedProblem,
    policy_directory,
    problem_path,
    read_problem,
    remove_unused_tables,
    table_path,
    write_problem,
)
from dns_node.system import pipe
from dns_node.system.idle_timeout import IdleTimeout
from dns_node.system.memory_file import create_memory_file
from dns_node.system.process import exit_reason
from dns_node.system.typed_messages import parse_message, send_message
from dns_node.system.world import World
from dns_node.transports.host_lookup import FallbackResolver
from dns_node.transports.source_addresses import Sources

LOOK_S: Final = 1.0
WATCH_S: Final = 0.5
BUSY_LOOK_S: Final = 0.1
"""The intervals of polling: in general, with local sources, and while a feed is being refreshed."""

STEADY_S: Final = 30.0
"""The process keeps running if it is needed more often than this."""

_MODULE: Final = "dns_node.resolver.feeds.policy_feed"
_log = logging.getLogger("dns_node.policy")


class _Helper:
    """A feed process and its channel. Raises OSError."""

    def __init__(self, world: World, start: dict[str, Any], passwords: dict[str, str]):
        pair = pipe.make_pair()
        # The environment of a process is no place for passwords.
        with pair.far, open(create_memory_file("passwords"), "w+") as file:
            json.dump(passwords, file)
            file.seek(0)
            descriptors = {"passwords": file.fileno(), "channel": pair.far.fileno()}
            self.process = world.start_helper(_MODULE, start | descriptors, descriptors.values())
        self.channel = pair.near
        self.compiling = ""
        """The name of the feed that is building its table, if any."""

    def send_addresses(self, number: int, lookup: Future[list[str]]) -> None:
        """Answer the `LookUpHost` with *number*, unless the process has been ended."""
        if self.process.returncode is None:
            send_message(self.channel, HostAddresses(number, lookup.result()))


class PolicyProcess:
    """Has the `policy_feed` process refresh the policy zones. *resolver* finds the servers of
    lists if the machine's resolver fails."""

    def __init__(
        self,
        world: World,
        reactor: Any,
        data_directory: str,
        node: str,
        zone_version: ZoneVersion,
        resolver: FallbackResolver,
        sources: Sources | None = None,
    ):
        self._zone_version, self._resolver = zone_version, resolver
        self._world, self._reactor, self._sources = world, reactor, sources or Sources()
        self._data_directory = Path(data_directory)
        self._directory = policy_directory(self._data_directory)
        self._node = node
        self._start: dict[str, Any] = {}
        self._passwords: dict[str, str] = {}
        self._feeds: dict[str, FeedSchedule] = {}
        self._crashes: dict[str, FeedProblem] = {}
        """By the name of the feed. They are kept here too, because the disk may be full."""
        self._helper: _Helper | None = None
        self._timer: Any = None
        self._idle_timeout = IdleTimeout(STEADY_S)
        self._idle_s = self._worked_s = 0.0

    @property
    def pid(self) -> int | None:
        """The id of the running process, None when there is none."""
        return None if self._helper is None else self._helper.process.pid

    @property
    def has_zones(self) -> bool:
        """Whether any policy zones are configured for the process to load."""
        return bool(self._start.get("zones"))

    def problems(self) -> dict[str, str]:
        """Return the reasons why policy zones are not being updated, as alarm texts keyed by alarm
        subject. The dict is empty if there is no problem."""
        if not self.has_zones:
            return {}
        found = {path: read_problem(path) for path in self._directory.glob("*.problem")}
        found |= {self._problem_path(name): problem for name, problem in self._crashes.items()}
        return {f"policy {path.stem}": self._alarm(each) for path, each in found.items() if each}

    def working_feeds(self) -> set[str]:
        """Return the names of the feeds that have not failed. A failure does not count if the local
        source has changed since, as a zone does when a new member receives it."""
        failed = {
            name
            for name, feed in self._feeds.items()
            if (name in self._crashes or read_problem(self._problem_path(name)))
            and not feed.has_news
        }
        return {
            name
            for name, feed in self._feeds.items()
            if name not in failed and feed.entry.get("source") not in failed
        }

    def _problem_path(self, name: str) -> Path:
        return problem_path(self._directory, self._feeds[name].apex)

    def _alarm(self, problem: FeedProblem) -> AlarmText:
        """Return the alarm about *problem*. People know a downloaded list by its URL."""
        text, headline = problem.alarm, f"policy zone {problem.zone} is not updated"
        for zone in self._start["zones"]:
            if zone["name"] == problem.zone and (url := zone.get("url")):
                kind = "allow" if zone.get("is_allow_list") else "block"
                headline = f"{kind} list {url} can't be updated"
                if zone.get("has_services"):
                    headline = f"definitions of services at {url} can't be loaded"
                text = f"the {headline}: {problem.cause}"
        return AlarmText(text, f"The {headline}: {problem.cause.page}")

    def feed(
        self,
        zones: list[dict[str, Any]],
        log_level: str,
        log_format: str,
        log_time_zone: str = "UTC",
        passwords: dict[str, str] | None = None,
    ) -> None:
        """Make the process load *zones* (from `policy_settings.feed_zones`), restarting it if its
        settings have changed. *passwords* are those of the lists by URL, and the URLs with
        keys by mark."""
        start = {
            "directory": str(self._directory),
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
            self._schedule(zones)
            if zones:
                self._look()

    def _schedule(self, zones: list[dict[str, Any]]) -> None:
        """Make all *zones* due, except unchanged ones that back off after a crash."""
        kept = {name: feed for name in self._crashes if (feed := self._feeds[name]).entry in zones}
        self._feeds = {
            zone["name"]: FeedSchedule(self._world, zone, self._directory, self._zone_version)
            for zone in zones
        } | kept
        self._crashes = {name: self._crashes[name] for name in kept}
        self._idle_timeout = IdleTimeout(STEADY_S)
        tables = {table_path(self._directory, feed.apex) for feed in self._feeds.values()}
        with suppress(OSError):  # The feeds report a directory that can't be written.
            remove_unused_tables(self._directory, tables)

    def stop(self) -> None:
        """End the process, and start no other."""
        self._start = {}
        if self._timer is not None and self._timer.active():
            self._timer.cancel()
        self._end_helper()

    def _end_helper(self) -> None:
        if self._helper is not None:
            self._helper.process.kill()
            self._helper.process.wait()
            self._helper.channel.close()
            self._helper = None
            with suppress(OSError):
                for unfinished in self._directory.glob("*.new"):
                    unfinished.unlink()
        for feed in self._feeds.values():
            feed.is_running = False

    def _running(self) -> list[str]:
        return [name for name, feed in self._feeds.items() if feed.is_running]

    def _look(self) -> None:
        has_local = any(feed.is_local for feed in self._feeds.values())
        self._timer = self._reactor.callLater(WATCH_S if has_local else LOOK_S, self._look)
        now_s = self._reactor.seconds()
        if self._helper is not None:
            self._poll(self._helper, now_s)
        for name, feed in self._feeds.items():
            # After a crash, feeds are retried one at a time, so that only its cause fails again.
            must_wait = name in self._crashes and self._crashes.keys() & self._running()
            if not must_wait and (request := feed.poll(now_s)):
                feed.is_running = self._send(request, now_s)
        if self._running():
            self._worked_s = now_s
            self._timer.reset(BUSY_LOOK_S)
        elif now_s - self._worked_s >= self._idle_s:
            self._end_helper()

    def _send(self, request: Refresh, now_s: float) -> bool:
        if self._helper is None:
            try:
                self._helper = _Helper(self._world, self._start, self._passwords)
            except OSError as error:
                self._fail(request.name, f"can't be started: {error}", now_s)
                return False
            self._idle_s = self._idle_timeout.on_start(now_s)
        return send_message(self._helper.channel, request)

    def _poll(self, helper: _Helper, now_s: float) -> None:
        returncode = helper.process.poll()
        while (message := pipe.receive(helper.channel)) is not None:
            match parse_message(message, Compiling | Refreshed | LookUpHost):
                case LookUpHost(number, host):
                    self._resolver(host).add_done_callback(partial(helper.send_addresses, number))
                case Compiling(name):
                    helper.compiling = name
                case Refreshed(name) as result:
                    self._on_refreshed(result, now_s)
                    if helper.compiling == name:
                        helper.compiling = ""
        if returncode is not None:
            suspects = [helper.compiling] if helper.compiling else self._running()
            self._end_helper()
            what = f"ended by {exit_reason(returncode)}"
            if returncode in (-signal.SIGKILL, EXIT_NO_MEMORY):
                what += ", probably for lack of memory. Use a smaller list, or add memory"
            for name in suspects:
                self._fail(name, what, now_s)

    def _on_refreshed(self, result: Refreshed, now_s: float) -> None:
        self._feeds[result.name].on_refreshed(result, now_s)
        path = self._problem_path(result.name)
        if (crash := self._crashes.pop(result.name, None)) and read_problem(path) == crash:
            path.unlink()  # The feed had nothing to load, so it has left the file alone.

    def _fail(self, name: str, what: str, now_s: float) -> None:
        """Raise the alarm that the process has failed the feed *name*, as described by *what*."""
        feed = self._feeds[name]
        feed.on_crash(now_s)
        cause = AlarmText(f"the process that loads it {what}. Any earlier rules stay in force")
        problem = FeedProblem(name, cause.as_hint(), feed.entry.get("url", ""))
        _log.error("%s; trying again in %.0f s", self._alarm(problem), feed.backoff_s)
        self._crashes[name] = problem
        write_problem(self._problem_path(name), problem)
