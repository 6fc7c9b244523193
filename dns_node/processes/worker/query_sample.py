"""Collects a short sample of the queries that a worker is currently answering."""

import json
import re
from collections.abc import Callable
from itertools import islice
from typing import Any, Final

import dns.rcode
import msgspec

from dns_node.query_log.events import Event
from dns_node.query_log.lines import allowed_lines, may_be_rewritten
from dns_node.query_log.query_filter import BLOCKED, LoggedQuery, QueryFilter
from dns_node.transports.answering import Answering

QUERIES_MAX: Final = 100
PARSED_MAX: Final = 500
"""Maximum number of queries that one sample parses for filtering, since parsing delays other
answers."""
SECONDS_MAX: Final = 5.0


class QuerySample:
    """Samples the queries that *answering* answers during the next *seconds*.

    The first queries that match the filter *wanted* are kept. When the time is up, they are parsed
    and passed to *on_end* in query log format.
    """

    def __init__(
        self,
        clock: Any,
        answering: Answering,
        seconds: float,
        on_end: Callable[[list[Any]], None],
        wanted: QueryFilter,
    ):
        self._answering, self._on_end, self._wanted = answering, on_end, wanted
        name = wanted.name or ""
        # Without escapes, these parts of a name are the same octets on the wire.
        self._labels = [] if "\\" in name else re.findall(rb"[a-z_-][a-z0-9_-]*", name.encode())
        is_rcode = wanted.result not in (None, BLOCKED)
        self._rcode = dns.rcode.from_text(str(wanted.result)) if is_rcode else None
        self._events: list[Event] = []
        self._events_max = PARSED_MAX if name or wanted.result else QUERIES_MAX
        answering.sinks = [*answering.sinks, self]
        clock.callLater(min(seconds, SECONDS_MAX), self._end)

    def put(self, event: Event) -> bool:
        """Keep the query if it may match and there is room. Always returns True: a skipped query
        does not count as a lost log entry."""
        if len(self._events) < self._events_max and self._may_match(event):
            self._events.append(event)
        return True

    def _may_match(self, event: Event) -> bool:
        """Rule out most unwanted queries without parsing them."""
        wanted, has_opt = self._wanted, event.query[11:12] > b"\0"
        return (
            wanted.view in (None, event.view_name)
            and self._rcode in (None, event.reply[3] & 15)
            and (wanted.result != BLOCKED or may_be_rewritten(event, has_opt))
            and all(label in event.query.lower() for label in self._labels)
            and wanted.has_sender(event.client.sender)
            and not self._answering.ignored.has_event(event)
        )

    def _end(self) -> None:
        self._answering.sinks = [sink for sink in self._answering.sinks if sink is not self]
        lines = allowed_lines(self._answering.ignored.privacy, "", 0, self._events)
        rows = (json.loads(line.octets) for line in lines)
        found = (row for row in rows if self._wanted.matches(msgspec.convert(row, LoggedQuery)))
        self._on_end(list(islice(found, QUERIES_MAX)))
