"""Logging for every process: one stream on standard error, as text or as JSON lines.

Our code uses the standard library's `logging`; Twisted's log messages are forwarded to it.
"""

import contextlib
import json
import logging
import os
import socket
import sys
from collections.abc import Hashable, Mapping
from datetime import UTC, datetime, tzinfo
from math import inf
from typing import Any, TextIO
lazy from zoneinfo import ZoneInfo

lazy from twisted.logger import formatEvent, globalLogBeginner

from dns_node.diagnostics.printable import fit_to_terminal, printable

LEVELS = {
    "debug": logging.DEBUG,
    "info": logging.INFO,
    "warning": logging.WARNING,
    "error": logging.ERROR,
}

CONSOLE_VARIABLE = "_DNS_NODE_CONSOLE_LOG"
"""Names the socket at which the console takes log lines, if the node runs in a terminal."""

_time_zone: tzinfo = UTC


def find_time_zone(name: str) -> tzinfo | None:
    """Return the time zone with the IANA *name*, or None if this machine doesn't know it."""
    if name == "UTC":
        return UTC
    try:
        return ZoneInfo(name)
    except KeyError, ValueError, OSError:
        return None


def set_time_zone(name: str) -> None:
    """Write this process's log times in the time zone *name*, or in UTC if it is unknown."""
    global _time_zone
    _time_zone = find_time_zone(name) or UTC


def _stamp(record: logging.LogRecord) -> str:
    """Return the time of *record* as in RFC 3339: ``2026-11-21T03:40:15.123Z``, or with an offset
    such as ``+13:00`` in place of the Z."""
    at = datetime.fromtimestamp(int(record.created), _time_zone).isoformat()
    return f"{at[:19]}.{int(record.msecs):03d}{'Z' if _time_zone is UTC else at[19:]}"


class TextFormatter(logging.Formatter):
    """Formats log records as ``TIME LEVEL LOGGER: MESSAGE``, with any traceback indented below."""

    def format(self, record: logging.LogRecord) -> str:
        """Return the line, or lines, of one record."""
        head = f"{_stamp(record)} {record.levelname.lower()} {record.name}: "
        text = head + printable(record.getMessage())
        if record.exc_info:
            trace = self.formatException(record.exc_info)
            text += "".join("\n    " + printable(line) for line in trace.split("\n"))
        return text


class JsonFormatter(logging.Formatter):
    """One JSON object per record: time, level, process, log, message, error."""

    def __init__(self, process: str):
        super().__init__()
        self._process = process

    def format(self, record: logging.LogRecord) -> str:
        """Return the line of one record."""
        item: dict[str, Any] = {
            "time": _stamp(record),
            "level": record.levelname.lower(),
            "process": self._process,
            "log": record.name,
            "message": record.getMessage(),
        }
        if record.exc_info:
            item["error"] = self.formatException(record.exc_info)
        return json.dumps(item)


class _LossyHandler(logging.StreamHandler[TextIO]):
    """Ignores errors: a full or closed standard error must neither end the process nor fill it with
    tracebacks."""

    def format(self, record: logging.LogRecord) -> str:
        """Return the text of *record*. On a terminal it is wrapped, unless it is JSON."""
        text = super().format(record)
        if isinstance(self.formatter, JsonFormatter):
            return text
        return fit_to_terminal(text, self.stream)

    def emit(self, record: logging.LogRecord) -> None:
        """Hand *record* to the console, which prints it above its prompt, or else write it."""
        if path := os.environ.get(CONSOLE_VARIABLE):
            with contextlib.suppress(Exception):
                if self.stream.isatty():
                    send_to_console(path, self.format(record))
                    return
        super().emit(record)

    def handleError(self, record: logging.LogRecord) -> None:  # noqa: N802
        return


def send_to_console(path: str, text: str) -> None:
    """Send *text* without blocking; raises OSError if the console does not take it."""
    place = os.open(path, os.O_PATH | os.O_NOFOLLOW)  # The path may not fit a socket address.
    try:
        with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET | socket.SOCK_NONBLOCK) as link:
            link.connect(f"/proc/self/fd/{place}")
            link.send(text.encode(errors="replace"), socket.MSG_NOSIGNAL)
    finally:
        os.close(place)


def make_handler(log_format: str, process: str, stream: TextIO | None = None) -> logging.Handler:
    """Return a handler that writes the log records of *process*, such as ``node``, to *stream*
    (standard error); *log_format* is ``text`` or ``json``."""
    handler = _LossyHandler(stream or sys.stderr)
    handler.setFormatter(JsonFormatter(process) if log_format == "json" else TextFormatter())
    return handler


def begin_logging(level: str, log_format: str, process: str, stream: TextIO | None = None) -> None:
    """Send all logging of this process to *stream* (standard error).

    *level* is one of LEVELS, *log_format* ``text`` or ``json``, *process* such as ``node`` or
    ``worker 1``.  May be called again.
    """
    root = logging.getLogger()
    for old in list(root.handlers):
        root.removeHandler(old)
    root.addHandler(make_handler(log_format, process, stream))
    set_level(level)
    logging.captureWarnings(True)


def begin_helper_logging(start: Mapping[str, Any], role: str) -> None:
    """Begin the logging of a node's helper process, from its *start* parameters."""
    set_time_zone(start.get("log_time_zone", "UTC"))
    begin_logging(start["log_level"], start["log_format"], f"node {start['node']} {role}")


def set_level(level: str) -> None:
    """Change the log level."""
    logging.getLogger().setLevel(LEVELS[level])
    # pysyncobj and Twisted log every connection and port; show that only when debugging.
    for library in ("pysyncobj", "twisted"):
        logging.getLogger(library).setLevel(max(LEVELS[level], logging.WARNING))
    # This logger prints tracebacks for some invalid certificates, but the connecting code already
    # receives every such error.
    logging.getLogger("twisted.internet._sslverify").setLevel(logging.CRITICAL)


class LineLimit:
    """Rate-limits log lines about one kind of event that any remote client can trigger.

    Each minute it allows one line per subject for up to `LINES_MAX` subjects, plus one line that
    counts the suppressed events of further subjects.
    """

    LINES_MAX = 5
    WINDOW_S = 60.0

    def __init__(self) -> None:
        self._began_s = -inf
        self._subjects: set[Hashable] = set()
        self._suppressed = 0

    def lines(self, subject: Hashable, text: str, now_s: float) -> list[str]:
        """Return the lines to log for the message *text* about *subject*; empty if it is
        suppressed."""
        found = []
        if now_s - self._began_s >= self.WINDOW_S:
            if self._suppressed:
                found.append(f"{self._suppressed} more messages within a minute are not shown")
            self._began_s, self._suppressed = now_s, 0
            self._subjects.clear()
        if subject in self._subjects:
            return found
        if len(self._subjects) >= self.LINES_MAX:
            self._suppressed += 1
            return found
        self._subjects.add(subject)
        return [*found, text]


_has_twisted = False


def redirect_twisted() -> None:
    """Forward Twisted's log messages from info up to `logging`, under the name ``twisted``.

    Unhandled errors in Deferreds appear as errors with their traceback.  Imports Twisted.
    """
    global _has_twisted
    if _has_twisted:
        return
    _has_twisted = True
    # redirectStandardIO would turn every print into a log record, and the console prints.
    observers: Any = [_observe]
    globalLogBeginner.beginLoggingTo(observers, discardBuffer=True, redirectStandardIO=False)


def _observe(event: dict[str, Any]) -> None:
    # Twisted's level names: debug, info, warn, error, critical
    name = getattr(event.get("log_level"), "name", "info")
    level = LEVELS.get({"warn": "warning"}.get(name, name), logging.ERROR)
    namespace = str(event.get("log_namespace") or "twisted")
    is_known = namespace.startswith(("twisted", "dns_node"))
    name = namespace if is_known else f"twisted.{namespace}"
    logger = logging.getLogger(name)
    if not logger.isEnabledFor(level):
        return
    failure = event.get("log_failure")
    error = None
    if failure is not None:
        error = (failure.type, failure.value, failure.getTracebackObject())
    logger.log(level, "%s", formatEvent(event), exc_info=error)
