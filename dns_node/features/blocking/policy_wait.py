"""Makes ``wait=all`` and ``wait=quorum`` cover the rules of the cluster's own policy zones, and a
starting node's readiness cover those of all policy zones.

Workers answer from a zone as soon as the store has it. Its rules take effect later, when the feed
process has written their table and each worker has loaded it.
"""

from collections import defaultdict
from collections.abc import Sequence
from contextlib import suppress
from typing import Any, Final

import msgspec
from twisted.internet.defer import Deferred, DeferredLock, gatherResults
from twisted.internet.task import deferLater

from dns_node.cluster.members.local_member import LocalMember
from dns_node.cluster.members.side_channel import ChannelClosedError
from dns_node.config.schema import Settings
from dns_node.control.worker_requests import ListPolicyZones
from dns_node.diagnostics.errors import StoreError, WireError
from dns_node.features.blocking.policy_feeds import PolicyFeeds
from dns_node.features.monitoring.health import Readiness
from dns_node.resolver.feeds.policy_settings import feed_zones
from dns_node.service.node import NodeApi
from dns_node.service.workers import Workers
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.soa import is_later

POLL_S: Final = 0.2
WORKERS_TIMEOUT_S: Final = 1.0
"""Shorter than the time for which another member waits for the answer."""

_SETTINGS: Final = ("recursion.policy", "views", "device_rules")
"""Prefixes of the settings that can put a policy zone in force."""

Serials = dict[str, int]
"""The serial of each policy zone, by absolute name."""


class PolicyWait:
    """Asks members whether their workers apply the policy zones of a revision."""

    def __init__(
        self,
        reactor: Any,
        api: NodeApi,
        member: LocalMember,
        workers: Workers,
        feeds: PolicyFeeds,
        readiness: Readiness,
    ):
        self._feeds = feeds
        self._reactor = reactor
        self._api = api
        self._workers = workers
        self._exchange = member.serve_questions("policy", self._answer)
        self._locks: dict[str, DeferredLock] = defaultdict(DeferredLock)
        """By member, since each accepts only a few side connections at once."""
        self._known: tuple[Settings | None, frozenset[WireName]] = None, frozenset()
        """The last result of `_stored_zones`, after the settings that it is based on."""
        api.store.add_serving_wait(self.wait)
        readiness.wait_for_lists(self._loading)

    async def wait(self, revision: int, nodes: Sequence[str], timeout_s: float) -> list[str]:
        """Wait until *nodes* apply the rules of *revision*; return those that don't in time."""
        serials: Serials = {}
        with suppress(StoreError):  # The change is made, even if the store was closed since.
            serials = self._affected_zones(revision)
        if not serials:
            return []
        deadline_s = self._reactor.seconds() + timeout_s
        waits = [Deferred.fromCoroutine(self._poll(node, serials, deadline_s)) for node in nodes]
        results = await gatherResults(waits, consumeErrors=True)
        return [node for node, is_loaded in zip(nodes, results, strict=True) if not is_loaded]

    async def _loading(self) -> list[str]:
        """Return the policy zones that a worker of this node lacks, except those that failed."""
        if not len(self._workers) or not (names := self._feeds.working()):
            return []
        if (rows := await self._worker_rows()) is not None and self._api.is_answering():
            names &= {row["name"] for row in rows if row["serial"] is None}
        return sorted(names)

    def _stored_zones(self) -> frozenset[WireName]:
        """Return the policy zones that this node takes from the store."""
        settings = self._api.settings
        if self._known[0] is not settings:
            apexes = frozenset(
                parse_name(feed["name"])
                for feed in feed_zones(settings.recursion, groups=settings.groups)
                if feed.get("primaries") == [] and not feed.get("file")
            )
            self._known = settings, apexes
        return self._known[1]

    def _affected_zones(self, revision: int) -> Serials:
        """Return the policy zones that *revision* has changed, or may have put in force."""
        apexes = self._stored_zones()
        if not apexes:
            return {}
        with self._api.store.snapshot() as snapshot:
            if (row := snapshot.history(revision)) is None:
                return {}
            if not any(each.key.startswith(_SETTINGS) for each in row.settings):
                apexes &= {zone.apex for zone in row.zones}
            return {
                name_text(apex): zone.serial for apex in apexes if (zone := snapshot.zone(apex))
            }

    async def _poll(self, node: str, serials: Serials, deadline_s: float) -> bool:
        while not await self._ask(node, serials, deadline_s):
            if self._reactor.seconds() >= deadline_s:
                return False
            await deferLater(self._reactor, POLL_S)
        return True

    async def _ask(self, node: str, serials: Serials, deadline_s: float) -> bool:
        if node == self._api.node_id:
            return await self._has_loaded(serials)
        async with self._locks[node]:
            if self._reactor.seconds() > deadline_s + WORKERS_TIMEOUT_S:
                return False  # Earlier questions have used up the time.
            try:
                return await self._exchange.ask(node, msgspec.json.encode(serials)) == b"true"
            except ChannelClosedError, WireError:
                return False

    async def _answer(self, _node: str, question: bytes) -> bytes:
        try:
            serials = msgspec.json.decode(question, type=Serials)
        except (msgspec.MsgspecError, UnicodeDecodeError) as error:
            raise WireError(f"a malformed question about policy zones: {error}") from error
        return msgspec.json.encode(await self._has_loaded(serials))

    async def _has_loaded(self, serials: Serials) -> bool:
        """Return whether all running workers have at least *serials*, for the zones they use."""
        names = serials.keys() & set(map(name_text, self._stored_zones()))
        rows = await self._worker_rows()
        return rows is not None and all(
            row["serial"] is not None and not is_later(serials[row["name"]], row["serial"])
            for row in rows
            if row["name"] in names
        )

    async def _worker_rows(self) -> list[dict[str, Any]] | None:
        """Return each running worker's status of each policy zone; None if one does not reply."""
        replies = await self._api.ask_workers(ListPolicyZones(), WORKERS_TIMEOUT_S)
        if len(replies) < len(self._workers) - len(self._workers.absent()):
            return None
        return [row for reply in replies.values() for row in reply.get("zones", ())]
