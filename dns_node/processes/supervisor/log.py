"""The supervisor's log: one line per event, in the same format as in all processes."""

import logging
from typing import TextIO

from dns_node.diagnostics.logs import LEVELS, make_handler
from dns_node.diagnostics.sd_notify import notify


class SupervisorLog:
    """Writes log lines from the level *threshold* up to standard error, in the configured
    format."""

    def __init__(self, stream: TextIO, log_format: str, threshold: str = "info"):
        self.threshold = threshold
        self._handler = make_handler(log_format, "supervisor", stream)

    def say(self, level: str, text: str) -> None:
        """Write one line.  Never raises: a closed terminal must not end the node."""
        if LEVELS[level] < LEVELS[self.threshold]:
            return
        record = {"name": "supervisor", "levelno": LEVELS[level], "levelname": level, "msg": text}
        self._handler.handle(logging.makeLogRecord(record))

    def notify(self, state: str) -> None:
        """Send *state* to the service manager (sd_notify), if there is one."""
        notify(state)
