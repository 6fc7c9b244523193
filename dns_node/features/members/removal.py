"""Remembers across restarts that this node was removed from its cluster.

This matters because a removed node receives no changes: until it has contact with a leader again,
it may not know which accounts were deleted.
"""

from contextlib import suppress
from pathlib import Path
from typing import Final

from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.service.alarms import REMOVAL, Alarms
from dns_node.service.lifecycle import NodeEvent, on
from dns_node.store import write_behind
from dns_node.system.world import World

FILE_NAME: Final = "removed"
SUMMARY: Final = "This node was removed from its cluster. Stop it: it answers DNS with old records."


class Removal:
    """Manages the alarm that this node was removed from its cluster, and persists it in
    *data_dir*."""

    def __init__(self, world: World, data_dir: str, alarms: Alarms):
        self._world, self._path, self._alarms = world, Path(data_dir) / FILE_NAME, alarms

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
            write_behind.replace(self._path, text.encode(), self._world)

    @on(NodeEvent.CAUGHT_UP)
    def end(self) -> None:
        """Clear the alarm: the node has contact with a leader, so it is a member again."""
        self._path.unlink(missing_ok=True)
        self._alarms.note(REMOVAL, "")
