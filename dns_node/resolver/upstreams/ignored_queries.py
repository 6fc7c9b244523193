"""Tracks the kinds of queries that a server drops although it answers others.

Home routers, load balancers and firewalls drop queries for types that they don't know, or for
minimised names (RFC 9156). Such a server is not dead, so backoff applies only to queries of that
kind.
"""

from typing import Final

from dns_node.diagnostics.backoff import backoff_s

MINIMISED_NAMES: Final = 0
"""The query kind (`query_kind`) shared by all queries for minimised names."""
_KINDS: Final = 61
"""Number of query kinds tracked per server. Record types are grouped into kinds modulo 61, which
keeps the common types apart."""

SILENT_MAX: Final = 4
"""Number of consecutive timeouts after which backoff starts."""
PAUSE_S: Final = 1.0
PAUSE_MAX_S: Final = 8.0
OTHERS_MIN: Final = 2
"""If a server drops queries of one type, this many queries of other types must also time out before
the server is considered down."""


def query_kind(qtype: int, *, is_partial: bool = False) -> int:
    """Return the kind of a query: the number of the group in which its timeouts are counted.
    Queries for minimised names (*is_partial*) form one group, and the others are grouped by
    *qtype*."""
    return MINIMISED_NAMES if is_partial else 1 + qtype % _KINDS


ADDRESS_QUERIES: Final = query_kind(1)
"""The kind of queries for type A. Every working server answers these, so a server that does not is
considered completely unresponsive."""


def pause_s(failures: int) -> float:
    """Return the backoff time for a server after *failures* consecutive timeouts."""
    return backoff_s(max(failures - SILENT_MAX, 0), PAUSE_S, PAUSE_MAX_S)


class _Unanswered:
    """Counts a server's consecutive timeouts for one query type. *is_certain* is set if the server
    has answered other types meanwhile."""

    __slots__ = ("failed_s", "failures", "is_certain", "until_s")

    def __init__(self) -> None:
        self.failures = 0
        self.failed_s = self.until_s = 0.0
        self.is_certain = False


class IgnoredQueries:
    """The kinds of queries that one server has not answered lately."""

    __slots__ = ("_by_kind", "_first", "_others")

    def __init__(self) -> None:
        self._by_kind: dict[int, _Unanswered] = {}
        # Since the last reply: the kind that failed first, and the number of failures of other
        # kinds.
        self._first: int | None = None
        self._others = 0

    @property
    def suggest_outage(self) -> bool:
        """Whether the timeouts since the last reply suggest that the server is down, and not just
        dropping one kind of query. That is the case if they began with a query for type A, which
        every server answers, or affect several kinds."""
        return self._first in (None, ADDRESS_QUERIES) or self._others >= OTHERS_MIN

    def note_failure(self, kind: int, now_s: float, sent_s: float) -> bool:
        """Record that a query of *kind*, sent at *sent_s*, got no reply.

        Return whether the server is known to drop that kind, in which case the timeout says nothing
        about its general health.
        """
        unanswered = self._by_kind.setdefault(kind, _Unanswered())
        if sent_s < unanswered.failed_s:
            return unanswered.is_certain  # Concurrent timeouts count only once.
        unanswered.failed_s = now_s
        unanswered.failures += 1
        if unanswered.failures >= SILENT_MAX:
            unanswered.until_s = now_s + pause_s(unanswered.failures)
        if unanswered.is_certain:
            return True
        if self._first is None:
            self._first = kind
        elif kind != self._first:
            self._others += 1
        return False

    def note_reply(self, kind: int) -> bool:
        """Record a reply to a query of *kind*; return whether other kinds are still unanswered."""
        if self._first is not None and self.suggest_outage:
            # The server was completely unresponsive, which says nothing about any one kind.
            self._by_kind = {
                each: queries for each, queries in self._by_kind.items() if queries.is_certain
            }
        self._by_kind.pop(kind, None)
        for unanswered in self._by_kind.values():
            unanswered.is_certain = unanswered.is_certain or unanswered.failures >= SILENT_MAX
        self._first, self._others = None, 0
        return bool(self._by_kind)

    def until_s(self, kind: int) -> float:
        """Return the end of the backoff for queries of *kind*, or 0 if there is none."""
        unanswered = self._by_kind.get(kind)
        return 0.0 if unanswered is None else unanswered.until_s

    def is_dropping(self, kind: int) -> bool:
        """Return whether the server is known to drop queries of *kind* while answering others."""
        unanswered = self._by_kind.get(kind)
        return unanswered is not None and unanswered.is_certain

    def reopen(self, kind: int) -> None:
        """End the backoff for queries of *kind*."""
        unanswered = self._by_kind.get(kind)
        if unanswered is not None:
            unanswered.until_s = 0.0
