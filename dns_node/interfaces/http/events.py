"""A live stream of changes, alarms and statistics as server-sent events (HTML standard, 9.2)."""

from collections import Counter
from collections.abc import AsyncGenerator
from functools import partial
from typing import Any, Final

import msgspec
from twisted.internet.task import deferLater

from dns_node.cluster.operations.needs import EXCEPTIONS, PAUSE
from dns_node.diagnostics.metrics import latency_quantile_us, without_uncounted
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.accounts.logins import Logins
from dns_node.features.history.actions import revision_of
from dns_node.features.history.wording import is_slow_to_describe
from dns_node.features.statistics.readings import COUNTED, OwnStatistics
from dns_node.interfaces.http.jobs import Job, describe_job, visible_jobs
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call, Stream, WithHeaders
from dns_node.service.actions.errors import ActionError
from dns_node.service.alarms import REMOVAL
from dns_node.service.slices import run_step
from dns_node.store.reader import LmdbReader

CONTENT_TYPE: Final = "text/event-stream"
EVERY_S: Final = 1.0
FOLLOWERS_MAX: Final = 100
FOLLOWERS_OF_ONE_MAX: Final = 20
CAUGHT_UP_MAX: Final = 1000
"""A client that has missed more changes than this gets only the newest ones."""

READ: Final = Need("read")

_followers: Counter[str] = Counter()
"""Number of clients subscribed to the event stream, by account."""
_encoder = msgspec.json.Encoder()


def _right_to_follow(call: Call) -> list[Need]:
    """Require the right to read at least one zone. An account that may only make exceptions or
    pause can connect too, and gets no data."""
    return [] if _may_follow(call) else [READ]


def _may_follow(call: Call) -> bool:
    now_ms = call.api.store.now_ms()
    is_allowed = any(call.actor.may_in_some_zone(verb, now_ms) for verb in ("read", PAUSE))
    return is_allowed or call.may(Need(EXCEPTIONS))


def _jobs(call: Call) -> dict[str, Job]:
    return {job.number: describe_job(job) for job in reversed(visible_jobs(call))}


class EventStream:
    """Streams this node's events to subscribed clients."""

    def __init__(self, own: OwnStatistics, logins: Logins):
        self._own = own
        self._logins = logins

    @action("GET /v1/events", Stream, right=_right_to_follow, content=CONTENT_TYPE)
    async def follow(self, call: Call) -> WithHeaders:
        """Stream this node's events as server-sent events.

        The event types are `change` (one per change, with the revision as its id), `alarms` (when
        the alarms change), `job` (progress of a job) and `stats` (this node's counters, every
        second).

        With the Last-Event-ID header, the changes since that revision are sent first. An account
        that may read only some zones receives only the changes to those zones, and its own jobs.
        """
        own = _followers[call.actor.name]
        if own >= FOLLOWERS_OF_ONE_MAX or _followers.total() >= FOLLOWERS_MAX:
            raise ActionError.of(
                Code.RATE_LIMITED, "Too many clients follow the events.", "Close some of them."
            )
        # Without this header, nginx holds events back until its buffer is full.
        return WithHeaders(
            Stream(self._counted(call), CONTENT_TYPE), (("X-Accel-Buffering", "no"),)
        )

    async def _counted(self, call: Call) -> AsyncGenerator[bytes]:
        _followers[call.actor.name] += 1
        try:
            async for event in self._events(call):
                yield event
        finally:
            _followers[call.actor.name] -= 1

    async def _events(self, call: Call) -> AsyncGenerator[bytes]:
        alarms: list[str] | None = None
        jobs = _jobs(call)
        with call.api.store.snapshot() as snapshot:
            told, rights = snapshot.revision(), self._rights(call, snapshot)
        last = call.headers.get("last-event-id", "")
        if last.isascii() and last.isdigit() and len(last) < 19:
            told = max(min(int(last), told), told - CAUGHT_UP_MAX)
        while True:
            found, shown = [], call.read_filter()
            with call.api.store.snapshot() as snapshot:
                if rights is None or self._rights(call, snapshot) != rights:
                    return  # The client has to reconnect and authenticate again.
                for row in snapshot.histories():
                    if row.revision <= told:
                        break
                    found.append(shown.without_former(snapshot, row))
            for row in reversed(found):
                told = row.revision
                if part := shown.filter_revision(row):
                    describe, is_slow = partial(revision_of, part), is_slow_to_describe(part)
                    entry = await run_step(describe, call.api.reactor, is_slow=is_slow)
                    yield _event("change", entry, told)
            may_read_all = shown.may_read_all
            if may_read_all and (now := call.api.alarms.texts()) != alarms:
                alarms = now
                yield _event("alarms", alarms)
            before, jobs = jobs, _jobs(call)
            for number, job in jobs.items():
                if job != before.get(number):
                    yield _event("job", job)
            # Clients that may not read statistics get an empty keep-alive event.
            yield _event("stats", self._statistics(call)) if may_read_all else _event("alive", {})
            await deferLater(call.api.reactor, EVERY_S)

    def _rights(self, call: Call, snapshot: LmdbReader) -> Any:
        """Return a value that changes whenever the account's rules, token or session change.
        Returns None if the account may no longer follow events at all, for example because a rule
        has expired."""
        row = snapshot.account(call.actor.name)
        if row is None or REMOVAL in call.api.alarms.by_subject() or not _may_follow(call):
            return None
        has_session = not call.session or self._logins.is_open(snapshot, call.session)
        return row.identity, row.rules, row.token_hash, has_session

    def _statistics(self, call: Call) -> dict[str, Any]:
        counters = without_uncounted(call.api.counters())
        found: dict[str, Any] = {name: counters[name] for name in COUNTED}
        found["memory_octets"] = self._own.memory_octets()
        found["latency_p50_us"] = latency_quantile_us(counters, 0.5)
        found["latency_p99_us"] = latency_quantile_us(counters, 0.99)
        return found


def _event(kind: str, data: Any, number: int | None = None) -> bytes:
    identity = b"" if number is None else b"id: %d\n" % number
    return identity + b"event: %s\ndata: %s\n\n" % (kind.encode(), _encoder.encode(data))
