"""The log of rate-limited clients, and the renewal of keys and cookie secrets."""

import logging
from contextlib import suppress
from typing import Any

from dns_node.cluster.members.local_member import LocalMember
from dns_node.diagnostics.errors import StoreError
from dns_node.dns.answer.shared_block import SharedBlock
from dns_node.features.members.cluster_keys import ClusterKeyManager
from dns_node.features.serving.cookie_secrets import CookieSecretManager, rewrites
from dns_node.features.serving.rate_notices import NoticeLog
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

_log = logging.getLogger("dns_node.protection")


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
