"""Logs and counts failed logins and denied requests, and explains those due to expired rules."""

import logging
import time
from collections import Counter
from collections.abc import Callable, Iterable
from typing import Final

from dns_node.cluster.operations.needs import Need
from dns_node.diagnostics.logs import LineLimit
from dns_node.diagnostics.printable import printable
from dns_node.service.access.rules import Rule
from dns_node.wire.rdata import type_text

TEXT_MAX = 300

_log = logging.getLogger("dns_node.access")

_ACTIVITIES: Final = {
    "all": "do this",
    "apex": "change the SOA, the name servers or the signing of {}",
    "checks": "set up checks at {}",
    "notify": "announce changes of {}",
    "keys": "change the key-value store",
    "resolver": "manage the resolver",
    "settings": "change the settings",
    "exceptions": "make exceptions to blocking",
    "pause": "pause blocking",
    "members": "manage the nodes",
    "accounts": "manage accounts",
    "plain-http": "use this interface without HTTPS",
}
"""What the verbs of rules permit, unless the verb says so itself. The gap is for a name."""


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


def describe_need(need: Need, everywhere: str = "all zones") -> str:
    """Return the words that follow "has no right to". They include the verb that a rule needs.
    *everywhere* stands for the zone if *need* names none."""
    where = need.name or need.zone or everywhere
    if need.is_key and need.verb == "read":
        return f"read the key {need.name}" if need.name else "read all keys"
    if need.rrtype is not None:
        where = f"{type_text(need.rrtype)} at {where}"
    if need.verb not in _ACTIVITIES:
        return f"{need.verb} {where}"
    activity = _ACTIVITIES[need.verb].format(where)
    if need.verb == "apex" and need.rrtype is not None:
        activity = f"change {where}"
    elif need.verb == "keys" and need.name:
        activity = f"change the key {need.name}"
    return f'{activity} (that needs "allow {need.verb}")'
