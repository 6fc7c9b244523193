"""Schedules this node's health checks at a bounded rate, and tracks each pool member's results."""

import logging
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, Final

import msgspec
from twisted.internet.defer import Deferred, maybeDeferred, succeed
from twisted.python.failure import Failure

from dns_node.config.list_passwords import find_mark
from dns_node.dns.zone.pool_checks import PoolCheck, Result
from dns_node.features.pools.limits import CHECKS_PER_S_MAX
from dns_node.features.pools.own_ports import describe_owned
from dns_node.features.pools.stored import StoredPool
from dns_node.features.pools.votes import (
    Opinion,
    expire,
    key_of,
    note_result,
    pause_after,
    target_of,
)

TICK_S: Final = 0.1
IN_TICK_MAX: Final = round(2 * CHECKS_PER_S_MAX * TICK_S)
"""Maximum number of checks started per tick: twice the allowed rate, leaving room for the retries
that confirm failures."""
AT_ONCE_MAX: Final = 256

_log = logging.getLogger("dns_node.pools")


@dataclass(slots=True)
class _Member:
    name: str
    address: str
    target: str
    check: PoolCheck
    checked_s: float
    began_s: float = float("-inf")
    is_running: bool = False
    opinion: Opinion = field(default_factory=Opinion)

    @property
    def due_s(self) -> float:
        return self.began_s + pause_after(self.opinion, self.check.interval_s)


class CheckScheduler:
    """The health check scheduler.  *run(address, check)* performs one check; *now_ms()* returns the
    cluster time.  Results are counted in *counts*.  *find_url(name, url)* returns the URL of a
    pool's check with its hidden keys, or None."""

    def __init__(
        self,
        reactor: Any,
        run: Callable[[str, PoolCheck], Deferred[Result]],
        now_ms: Callable[[], int],
        counts: dict[str, int],
        find_url: Callable[[str, str], str | None] = lambda name, url: None,
    ):
        self._find_url = find_url
        self._reactor, self._run, self._now_ms, self._counts = reactor, run, now_ms, counts
        self._members: dict[str, _Member] = {}
        self._pools: Sequence[StoredPool] = ()
        self._running = 0
        self._timer: Any = None
        self.owners: Mapping[str, str] = {}
        """Maps each check target (address and port) to the cluster node that listens there, or to
        '' if none does; see `Ruling`. A target is not checked until it appears here."""

    def follow(self, pools: Sequence[StoredPool]) -> None:
        """Replace the set of monitored pools, keeping the results of unchanged health checks."""
        if pools is self._pools:
            return
        self._pools = pools
        members, now_s = {}, self._reactor.seconds()
        for stored in pools:
            pool = stored.pool
            for address in (each.address for each in pool.checked):
                assert pool.check is not None
                name = stored.name
                key = key_of(name, pool, address)
                fresh = _Member(name, address, target_of(pool, address), pool.check, now_s)
                members[key] = self._members.get(key, fresh)
                if members[key].check != pool.check:
                    members[key].check, members[key].checked_s = pool.check, now_s
        self._members = members
        if members and self._timer is None:
            self._timer = self._reactor.callLater(0, self._tick)
        elif not members and self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def opinions(self) -> dict[str, Opinion]:
        """Return the health of each pool member according to this node's checks, keyed by
        `key_of`."""
        now_s, now_ms = self._reactor.seconds(), self._now_ms()
        return {
            key: expire(each.opinion, now_s - each.checked_s, each.check.interval_s, now_ms)
            for key, each in self._members.items()
        }

    def _tick(self) -> None:
        self._timer = self._reactor.callLater(TICK_S, self._tick)
        now_s = self._reactor.seconds()
        due = [
            each
            for each in self._members.values()
            if not each.is_running and each.due_s <= now_s and each.target in self.owners
        ]
        due.sort(key=lambda each: each.due_s)
        for member in due[: min(IN_TICK_MAX, AT_ONCE_MAX - self._running)]:
            member.is_running, member.began_s = True, now_s
            self._running += 1
            if owner := self.owners[member.target]:
                self._take(Result("unable", describe_owned(owner)), member)
            else:
                maybeDeferred(self._check, member).addBoth(self._take, member)

    def _check(self, member: _Member) -> Deferred[Result]:
        if not find_mark(member.check.url):
            return self._run(member.address, member.check)
        if (url := self._find_url(member.name, member.check.url)) is None:
            return succeed(Result("unable", "this node can't read the key in the URL"))
        return self._run(member.address, msgspec.structs.replace(member.check, url=url))

    def _take(self, result: Result | Failure, member: _Member) -> None:
        self._running -= 1
        before = member.opinion
        if isinstance(result, Failure):
            if before.state != "unable":
                _log.error("internal error", exc_info=result.value)
            result = Result("unable", "internal error")
        member.is_running, member.checked_s = False, self._reactor.seconds()
        member.opinion = after = note_result(before, result, self._now_ms())
        self._counts[result.state] = self._counts.get(result.state, 0) + 1
        if after.state != before.state and "down" in (before.state, after.state):
            seen = f"{after.state}: {after.reason}" if after.reason else after.state
            _log.info("pool %s: for this node, %s is %s", member.name, member.address, seen)
