"""Removes from this node's query logs what the privacy choices no longer allow."""

import contextlib
import stat
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

from dns_node.config.typed_values import for_node
from dns_node.query_log.kept_queries import DIRECTORY, SCRATCH, list_files
from dns_node.query_log.lines import rotated_files
from dns_node.query_log.privacy import LogPrivacy
from dns_node.query_log.redacted_files import redact_file
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task
from dns_node.system.threads import run_in_pool

WATCHED_S: Final = 60.0
"""For this long after a choice, new lines are checked too, because a worker may learn of it
late."""


class LogRedaction:
    """Checks every file of the logs after a start, and after the choices have changed."""

    def __init__(self, reactor: Any, api: NodeApi):
        self._reactor, self._api = reactor, api
        self._choices: object = None
        self._watched_until_s = 0.0
        self._is_done = False
        self._checked_octets: dict[tuple[int, int], int] = {}
        """The size of each file, by device and inode, when it was last checked."""

    @task(
        "removing private data from the query log",
        interval_s=2.0,
        has_work=lambda self: not self._is_done,
        follows_settings=True,
    )
    async def redact(self) -> bool:
        """Redact one file that has unchecked lines. Return whether files remain."""
        settings, now_s = self._api.settings.logging, self._reactor.seconds()
        privacy = LogPrivacy.of(settings)
        if (choices := (privacy, settings.query_log)) != self._choices:
            self._choices, self._checked_octets, self._is_done = choices, {}, not privacy
            self._watched_until_s = now_s + WATCHED_S
        if self._is_done:
            return False
        has_more = await run_in_pool(self._reactor, self._redact_next, privacy, settings.query_log)
        self._is_done = not has_more and now_s > self._watched_until_s
        return has_more

    def _redact_next(self, privacy: LogPrivacy, query_log: str | None) -> bool:
        for path, scratch in self._list_files(query_log):
            with contextlib.suppress(FileNotFoundError):
                status = path.lstat()
                key = status.st_dev, status.st_ino
                checked = self._checked_octets.get(key)
                # A pipe or a link, such as /dev/stdout, leads to nothing that the node keeps.
                if stat.S_ISREG(status.st_mode) and checked != status.st_size:
                    start = checked if checked and checked < status.st_size else 0
                    redact_file(path, scratch, privacy, start)
                    if path.lstat().st_ino == status.st_ino:
                        self._checked_octets[key] = status.st_size
                    else:
                        self._checked_octets.pop(key, None)  # The inode may be used again.
                    if not start:
                        return True
        return False

    def _list_files(self, query_log: str | None) -> Iterator[tuple[Path, Path]]:
        """Yield the path of each file, and the path at which to write its replacement."""
        directory = Path(self._api.launch.node.data_dir) / DIRECTORY
        yield from ((path, directory / SCRATCH) for path in list_files(directory))
        if query_log:
            first = for_node(query_log, self._api.node_id)
            yield from ((Path(path), Path(f"{first}.{SCRATCH}")) for path in rotated_files(first))
