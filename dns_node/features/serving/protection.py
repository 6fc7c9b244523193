"""The log of rate-limited clients, and the renewal of keys and cookie secrets."""

import ipaddress
import logging
from collections.abc import Callable
from contextlib import suppress
from typing import Any, Protocol

from dns_node.cluster.members.local_member import LocalMember
from dns_node.diagnostics.errors import StoreError
from dns_node.dns.answer.rate_limit import Kind
from dns_node.dns.answer.shared_block import Notice, SharedBlock
from dns_node.features.members.cluster_keys import ClusterKeyManager
from dns_node.features.serving.cookie_secrets import CookieSecretManager, rewrites
from dns_node.resolver.pipeline.admission import IPV4_PREFIX, IPV6_PREFIX
from dns_node.service.alarms import (
    KEYS_LOST,
    Subject,
    alarm_check,
)
from dns_node.service.lifecycle import NodeEvent, on
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Answer
from dns_node.service.requests.request import Actor, Options
from dns_node.service.scheduler import Scheduler, task
from dns_node.wire.names import name_text

_log = logging.getLogger("dns_node.protection")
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


class Protection:
    """Maintains the cluster keys and cookie secrets, and logs rate-limited clients. *block* is the
    memory shared with the workers."""

    def __init__(
        self,
        reactor: Any,
        api: NodeApi,
        member: LocalMember,
        block: SharedBlock,
        scheduler: Scheduler,
    ):
        self._api, self._scheduler = api, scheduler
        self._reactor, self._member = reactor, member
        self._keys = ClusterKeyManager(
            api.node_id,
            api.store,
            member.keys,
            member.log.is_leading,
            rewrites(api.store.now_ms, rng=api.rng),
            api.rng,
        )
        self._is_settled = False
        self._keeper = CookieSecretManager(
            api.node_id,
            api.store,
            member.keys,
            block.put_secrets,
            member.log.is_leading,
            lambda: api.settings.cookies.secret_age_max_d,
            rng=api.rng,
        )
        self._notices = NoticeLog(block, lambda: _prefixes(api), _log.warning)

    def has_work(self) -> bool:
        """Return whether `keep_secrets` has unfinished work."""
        return not self._is_settled

    @task("logging limited clients", interval_s=1.0)
    def log_notices(self) -> None:
        """Log which clients the workers have begun to limit."""
        self._notices.step(self._reactor.seconds())

    @on(NodeEvent.STORE_OPENED)
    def load_cookie_secrets(self) -> None:
        """Give the workers the stored cookie secrets before they answer."""
        with suppress(StoreError):  # `keep_secrets` reports it.
            self._keeper.load()

    @task("looking for keys", interval_s=1.0, has_work=has_work)
    def stay_awake(self) -> None:
        """Keep the scheduler awake while other tasks wait for the cluster keys."""
        if self.has_work() and self._api.awaits_keys():
            self._scheduler.ticker.wake()

    @task("keeping the cluster's keys and secrets", interval_s=1.0, has_work=has_work)
    async def keep_secrets(self) -> None:
        """Fetch the cluster keys that this node lacks, and give the workers the cookie secrets. The
        leader also renews keys and secrets that are due for renewal."""
        if self._member.log.is_formed():
            self._is_settled = False
            self._is_settled = await self._keys.step() and await self._keeper.step()

    @task("encrypting DNSSEC keys again", interval_s=10.0, is_leader_only=True)
    async def reseal(self) -> bool:
        """Give a batch of DNSSEC keys the new voters' key, and return whether there may be more."""
        actor = Actor.of_node("keys", self._api.node_id)
        return self._is_settled and await self._keys.renewal.reseal(actor) > 0

    @alarm_check(may_begin=has_work)
    def problems(self) -> dict[Subject, str]:
        """Return the alarm, by subject, if no member can decrypt the cluster's secrets."""
        return {KEYS_LOST: self._keys.alarm}

    async def roll_cookies(self, is_at_once: bool, options: Options) -> Answer:
        """Give the cluster a new secret for DNS cookies, in stages or at once."""
        return await self._keeper.roll(is_at_once, options)


def _prefixes(api: NodeApi) -> tuple[int, int]:
    rate_limit = api.settings.rate_limit
    return rate_limit.ipv4_prefix, rate_limit.ipv6_prefix
