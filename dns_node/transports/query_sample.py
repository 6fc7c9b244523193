"""A sample of the queries that are answered at the moment."""

import json
from collections.abc import Callable
from typing import Any, Final

from dns_node.transports.answering import Answering
from dns_node.transports.events import Event
from dns_node.transports.query_log import line_of

QUERIES_MAX: Final = 100
SECONDS_MAX: Final = 5.0


class QuerySample:
    """Keeps the first queries that *answering* answers within *seconds*, and then gives them to
    *on_end* as the query log would have them.  Only then do they cost anything.  With a
    *view_name*, it keeps only those of that view."""

    def __init__(
        self,
        clock: Any,
        answering: Answering,
        seconds: float,
        on_end: Callable[[list[Any]], None],
        view_name: str | None = None,
    ):
        self._answering, self._on_end, self._view_name = answering, on_end, view_name
        self._events: list[Event] = []
        answering.sinks = [*answering.sinks, self]
        clock.callLater(min(seconds, SECONDS_MAX), self._end)

    def put(self, event: Event) -> bool:
        """Keep the query, if there is room; return True: none is lost by that."""
        if len(self._events) < QUERIES_MAX and self._view_name in (None, event.view_name):
            self._events.append(event)
        return True

    def _end(self) -> None:
        self._answering.sinks = [sink for sink in self._answering.sinks if sink is not self]
        self._on_end([json.loads(line_of(event, "", 0)) for event in self._events])
