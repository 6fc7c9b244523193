"""Logs which netblocks are rate limited, in a bounded number of lines."""

import ipaddress
from collections.abc import Callable
from typing import Protocol

from dns_node.dns.answer.rate_limit import Kind
from dns_node.dns.answer.shared_block import Notice
from dns_node.resolver.pipeline.admission import IPV4_PREFIX, IPV6_PREFIX
from dns_node.wire.names import name_text

WINDOW_S = 60.0
LINES_MAX = 20
"""Maximum number of log lines per window; further notices are only counted."""

_FRUITLESS = (
    "questions for names in {} that do not exist or fail (recursion.limits.negative_answers_per_s)"
)
_TEXTS = {
    Kind.ANSWER: "answers about {}",
    Kind.NODATA: "answers that {} has no such records",
    Kind.NXDOMAIN: "answers that names in {} don't exist",
    Kind.REFERRAL: "referrals from {}",
    Kind.ERROR: "errors",
    Kind.ECHO: "errors to ports that may answer them",
    Kind.OCTETS: "octets in all replies together (rate_limit.octets_per_s)",
    Kind.FRUITLESS: _FRUITLESS,
    Kind.FRUITLESS_KNOWN: _FRUITLESS,
}


class Rings(Protocol):
    """The workers' ring buffers of rate limit notices (see `SharedBlock`)."""

    workers: int

    def notices(self, worker: int, since: int) -> tuple[int, list[Notice]]:
        """Return the total number of notices that *worker* has written, and the notices after
        number *since*."""
        ...


def notice_text(notice: Notice, ipv4_prefix: int, ipv6_prefix: int) -> str:
    """Return the log message for *notice*."""
    address = ipaddress.ip_address(notice.netblock)
    limit = "rate limit"
    if notice.kind in (Kind.FRUITLESS, Kind.FRUITLESS_KNOWN):
        # Another limit, with keys and counters of its own.
        limit, ipv4_prefix, ipv6_prefix = "recursion limit", IPV4_PREFIX, IPV6_PREFIX
    prefix = ipv4_prefix if address.version == 4 else ipv6_prefix
    what = _TEXTS[Kind(notice.kind)].format(name_text(notice.name))
    would = "would be limited (mode is log)" if notice.is_only_logged else "is limited"
    return f"{limit}: {address}/{prefix} {would}: too many {what}"


class NoticeLog:
    """Logs new rate limit notices from *rings* at each `step`. *prefixes()* returns the configured
    IPv4 and IPv6 netblock prefix lengths."""

    def __init__(
        self, rings: Rings, prefixes: Callable[[], tuple[int, int]], say: Callable[[str], None]
    ):
        self._rings, self._prefixes, self._say = rings, prefixes, say
        # Notices from before this process started were logged then, or are outdated.
        self._seen = [rings.notices(worker, 0)[0] for worker in range(rings.workers)]
        self._logged: set[Notice] = set()
        self._suppressed = 0
        self._window_end_s = 0.0

    def step(self, now_s: float) -> None:
        """Log new notices; *now_s* must be monotonic."""
        if now_s >= self._window_end_s:
            if self._suppressed:
                self._say(f"limits: {self._suppressed} more since then; STATUS has the counts")
            self._logged.clear()
            self._suppressed, self._window_end_s = 0, now_s + WINDOW_S
        for worker, since in enumerate(self._seen):
            last, notices = self._rings.notices(worker, since)
            self._seen[worker] = last
            self._suppressed += last - since - len(notices)
            for notice in notices:
                self._log_notice(notice)

    def _log_notice(self, notice: Notice) -> None:
        if notice in self._logged:
            return  # Reported by several workers, or limited again in this window.
        if len(self._logged) >= LINES_MAX:
            self._suppressed += 1
            return
        self._logged.add(notice)
        self._say(notice_text(notice, *self._prefixes()))
