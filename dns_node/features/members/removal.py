"""Remembers across restarts that this node was removed from its cluster.

A removed node receives no changes, so its records, rules and accounts grow stale. It keeps its
data, but serves nobody until it has contact with a leader again.
"""

from contextlib import suppress
from pathlib import Path
from typing import Final

from dns_node.control.worker_control import FollowExchange
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.service.alarms import REMOVAL, Alarms
from dns_node.service.lifecycle import NodeEvent, on
from dns_node.service.workers import Workers
from dns_node.store import write_behind
from dns_node.system.running_nodes import REMOVED_FILE
from dns_node.system.world import World

SUMMARY: Final = "This node was removed from its cluster. It refuses all queries; stop it."


class Removal:
    """Manages the alarm that this node was removed from its cluster, and persists it in
    *data_dir*, where the *workers* find it."""

    def __init__(self, world: World, data_dir: str, alarms: Alarms, workers: Workers):
        self._workers = workers
        self._world, self._path, self._alarms = world, Path(data_dir) / REMOVED_FILE, alarms

    @on(NodeEvent.STORE_OPENED)
    def recall(self) -> None:
        """Raise the alarm again if a previous run saved it."""
        with suppress(OSError):
            text = self._path.read_text("utf-8", "replace").strip("\0") or SUMMARY
            self._alarms.note(REMOVAL, AlarmText(text, SUMMARY))

    def begin(self, text: str) -> None:
        """Raise the removal alarm with the message *text*, and save it to disk."""
        self._alarms.note(REMOVAL, AlarmText(text, SUMMARY))
        with suppress(OSError):  # The disk alarm reports this failure.
            self._path.touch(0o600)  # An empty file fits even on a full disk.
            write_behind.replace(self._path, text.encode(), self._world)
        self._workers.tell(FollowExchange())

    @on(NodeEvent.CAUGHT_UP)
    def end(self) -> None:
        """Clear the alarm: the node has contact with a leader, so it is a member again."""
        with suppress(FileNotFoundError):
            self._path.unlink()
            self._workers.tell(FollowExchange())
        self._alarms.note(REMOVAL, "")
