"""A background task on the leader that keeps the RFC 9615 bootstrapping signals up to date."""

from collections.abc import Callable
from functools import partial
from itertools import islice
from typing import Final

from dns_node.cluster.operations.needs import secret_name
from dns_node.diagnostics.errors import DnsNodeError, StoreError
from dns_node.features.dnssec.bootstrap_signals import (
    SIGNALS_MAX,
    Signals,
    find_outdated_signals,
    plan_signals,
)
from dns_node.features.dnssec.commands import change_zone
from dns_node.features.dnssec.zone_batches import require_done
from dns_node.service.known_views import find_visibility
from dns_node.service.node import NodeApi
from dns_node.service.requests.request import Actor
from dns_node.service.scheduler import task
from dns_node.wire.names import name_text
from dns_node.wire.rrset import WireName

TASK: Final = "publishing DNSSEC signals"
PAUSE_FACTOR: Final = 50
"""A scan reads the keys of all signed zones, so it is followed by a pause of this many times its
duration."""


class SignalPublisher:
    """Publishes bootstrapping signals. *seconds* is a monotonic clock."""

    def __init__(self, seconds: Callable[[], float], api: NodeApi):
        self._seconds, self._api = seconds, api
        self._settled: object = None
        """The store revision and the set of private zones for which all signals were last up to
        date."""
        self._next_s = 0.0

    @task(TASK, interval_s=5.0, is_leader_only=True)
    async def publish(self) -> None:
        """Update all outdated signals if the store or the set of private zones has changed."""
        store, began_s = self._api.store, self._seconds()
        with store.snapshot() as snapshot:
            # Signals depend on the addresses of name servers in signed zones.
            revision = snapshot.last_change(lambda apex: snapshot.secret(secret_name(apex)))
            private = find_visibility(snapshot, self._api.settings).private
        state = revision, private, tuple(store.keys())
        if state == self._settled or began_s < self._next_s:
            return
        search = partial(find_outdated_signals, settings=self._api.settings, keys=store.keys())
        outdated = await store.plan(TASK, search)
        pause_s = PAUSE_FACTOR * (self._seconds() - began_s)
        problems = []
        for apex, signals in outdated.items():
            try:
                await self._write(apex, signals)
            except DnsNodeError as error:  # One zone must not hold up the others.
                problems.append(f"{name_text(apex)}: {error}")
        if problems:
            raise StoreError(problems[0])
        self._next_s = self._seconds() + pause_s
        if not outdated:
            self._settled = state

    async def _write(self, apex: WireName, signals: Signals) -> None:
        store, actor = self._api.store, Actor.of_node("signer", self._api.node_id)
        left = iter(signals.items())
        while some := dict(islice(left, SIGNALS_MAX)):
            now = store.signing_time()
            plan = partial(
                plan_signals, apex=apex, signals=some, keys=store.keys(), now=now, rng=self._api.rng
            )
            require_done(await change_zone(store, actor, apex, plan))
