"""Logs and counts failed logins and denied requests, and explains those due to expired rules."""

import logging
import time
from collections import Counter
from collections.abc import Callable, Iterable

from dns_node.diagnostics.logs import LineLimit
from dns_node.diagnostics.printable import printable
from dns_node.service.access.rules import Rule

TEXT_MAX = 300

_log = logging.getLogger("dns_node.access")


class Refusals:
    """The refusal log and counters of one node. *seconds* is a monotonic clock."""

    def __init__(self, seconds: Callable[[], float]):
        self._seconds = seconds
        self._lines = LineLimit()
        self.counts: Counter[str] = Counter()
        """Number of refusals by interface."""

    def note(self, interface: str, who: str, address: str, why: str) -> None:
        """Record that the client *who* ('' if unknown) at *address* was refused at *interface* for
        the reason *why*. No argument may contain a secret. Log lines are rate-limited, because
        clients retry."""
        self.counts[interface] += 1
        name = f" as {who}" if who else ""
        text = f"{interface}: refused {address}{name}: {why}"
        for line in self._lines.lines((interface, address, who), text, self._seconds()):
            _log.warning("%s", printable(line[:TEXT_MAX]))


def explain_expiry(
    rules: Iterable[Rule] | None, now_ms: int, is_allowed_at: Callable[[int], object]
) -> str:
    """Return a clause for the end of a refusal if the request was allowed until one of *rules*
    expired, and otherwise ''. *is_allowed_at* decides the request for a Unix time in ms."""
    ends_ms = {rule.until_ms for rule in rules or () if rule.until_ms and not rule.is_denial}
    for end_ms in sorted(ends_ms, reverse=True):
        if end_ms <= now_ms and is_allowed_at(end_ms - 1) and not is_allowed_at(end_ms):
            day = time.strftime("%Y-%m-%d", time.gmtime(end_ms // 1000 - 1))
            return f": the rule that allowed it until {day} has expired"
    return ""
