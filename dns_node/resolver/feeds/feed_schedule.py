"""Decides when a feed is due: its time has come, or its source or its table has changed."""

import os
from collections.abc import Callable
from math import inf
from pathlib import Path
from threading import Thread
from typing import Any, Final
from urllib.parse import unquote, urlsplit

from dns_node.resolver.feeds.feed_messages import Refresh, Refreshed
from dns_node.resolver.feeds.policy_tables import definitions_path, file_checksum, table_path
from dns_node.system.world import World
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import WireName

VERIFY_S: Final = 600.0
"""How often to verify a table. The workers use it without checks."""

RESTART_S: Final = 5.0
RESTART_FACTOR: Final = 4
RESTART_S_MAX: Final = 6 * 3600.0
LOCAL_RETRY_S_MAX: Final = 60.0
"""The longest backoff for a source on this machine, unless it is unchanged since a crash."""

ZoneVersion = Callable[[WireName], object]
"""Returns a value that changes whenever the stored zone with the given apex does."""


class _Probe:
    """Calls *read* in a thread, because a file system may hang. `value` is the last result."""

    def __init__(self, world: World, read: Callable[[], object]):
        self._world, self._read = world, read
        self._thread: Thread | None = None
        self.value: object = None

    def start(self) -> None:
        """Renew `value` in the background."""
        if self._thread is None or not self._thread.is_alive():
            self._thread = self._world.start_thread("policy-probe", self._run)

    def _run(self) -> None:
        self.value = self._read()


def _file_version(path: str | Path) -> object:
    try:
        status = os.stat(path)
    except (OSError, ValueError) as error:
        return str(error)
    return status.st_ino, status.st_size, status.st_mtime_ns, status.st_ctime_ns


def _watch(
    world: World, entry: dict[str, Any], directory: Path, zone_version: ZoneVersion
) -> Callable[[], object] | None:
    """Return a function that gives the version of a feed's source, or None if that is remote."""
    if "service" in entry:
        definitions = definitions_path(directory, parse_name(entry["source"]))
        return lambda: _file_version(definitions)
    url = entry.get("url", "")
    if path := unquote(urlsplit(url).path) if url.startswith("file:") else entry.get("file"):
        probe = _Probe(world, lambda: _file_version(path))

        def last_version() -> object:
            probe.start()
            return probe.value

        return last_version
    apex = parse_name(entry["name"])
    return None if url or entry["primaries"] else lambda: zone_version(apex)


class FeedSchedule:
    """The schedule of the feed for *entry* (see `feed_zones`). All times are monotonic."""

    def __init__(
        self, world: World, entry: dict[str, Any], directory: Path, zone_version: ZoneVersion
    ):
        self.entry, self.apex = entry, parse_name(entry["name"])
        self.is_running = False
        self.backoff_s = 0.0
        """The pause after the last refresh if that ended with a crash, otherwise 0."""
        path = (definitions_path if entry.get("has_services") else table_path)(directory, self.apex)
        self._found_checksum = _Probe(world, lambda: file_checksum(path))
        self._checksum: int | None = None
        self._read_version = _watch(world, entry, directory, zone_version)
        self._version: object = None
        self._is_new = True
        self._due_s, self._verify_s = -inf, inf
        self._crashed_s = self._retry_s = 0.0
        self._succeeded_s: float | None = None

    @property
    def is_local(self) -> bool:
        """Whether the source is on this machine, so that `poll` looks for changes."""
        return self._read_version is not None

    @property
    def has_news(self) -> bool:
        """Whether the source is local, and is being read or has changed since it was read."""
        read = self._read_version
        return read is not None and (self.is_running or read() != self._version)

    def poll(self, now_s: float) -> Refresh | None:
        """Return the request for a refresh, if one is needed."""
        if self.is_running:
            return None
        if self._read_version and (version := self._read_version()) != self._version:
            earliest_s = self._crashed_s + LOCAL_RETRY_S_MAX if self.backoff_s else now_s
            self._version, self._due_s = version, min(self._due_s, earliest_s)
        is_due = now_s >= self._due_s
        if is_due or (self._found_checksum.value != self._checksum and not self.backoff_s):
            age_s = None if self._succeeded_s is None else now_s - self._succeeded_s
            return Refresh(self.entry["name"], is_due and not self._is_new, age_s)
        if now_s >= self._verify_s:
            self._verify_s = now_s + VERIFY_S
            self._found_checksum.start()
        return None

    def on_refreshed(self, result: Refreshed, now_s: float) -> None:
        """Schedule the refresh that follows *result*."""
        self.is_running = self._is_new = False
        self.backoff_s = 0.0
        self._checksum = self._found_checksum.value = result.checksum
        if not result.has_failed:
            self._succeeded_s, self._retry_s = now_s, 0.0
        elif self.is_local:
            self._retry_s = min(2 * self._retry_s or 1.0, LOCAL_RETRY_S_MAX)
        self._due_s = inf if result.wait_s is None else now_s + max(result.wait_s, self._retry_s)
        self._verify_s = now_s + VERIFY_S

    def on_crash(self, now_s: float) -> None:
        """Back off, because the process ended during the refresh."""
        self.backoff_s = min(self.backoff_s * RESTART_FACTOR or RESTART_S, RESTART_S_MAX)
        self._crashed_s, self._due_s = now_s, now_s + self.backoff_s
