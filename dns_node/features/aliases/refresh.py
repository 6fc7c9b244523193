"""The leader's background task that keeps the addresses at ALIAS records in sync with their
targets."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, Final

import dns.message
import dns.name
import dns.rcode
import dns.rdatatype
from twisted.internet.defer import ensureDeferred
from twisted.python.failure import Failure

from dns_node.cluster.operations.records import Replace
from dns_node.diagnostics.errors import StoreError
from dns_node.dns.zone.owner import is_secondary
from dns_node.features.aliases.alias_records import AliasIndex
from dns_node.service.alarms import alarm_check
from dns_node.service.changes.answer import Refused
from dns_node.service.changes.request import Actor, Edits
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import task
from dns_node.transports.worker_requests import AnswerQuery
from dns_node.wire.names import name_text
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import AAAA, ALIAS, A

TASK: Final = "following ALIAS records"
LEAST_S: Final = 30.0
"""Minimum interval between lookups of a target, regardless of its TTL."""
IN_ROUND_MAX: Final = 48
CONCURRENCY: Final = 4
"""Number of targets resolved concurrently, because some never answer."""
PAUSE_S_MAX: Final = 600.0
"""Maximum backoff between lookups of a target that has no addresses."""
KEPT_S: Final = 86_400.0
"""Time for which the last known addresses are kept after a target loses all its addresses."""
ALARM_S: Final = 300.0
TIMEOUT_S: Final = 5.0


@dataclass(frozen=True, slots=True)
class AliasTarget:
    """The result of resolving a target: the rdatas of its *addresses* by type, and their TTL.
    *problem* explains why nothing was found, and is '' otherwise."""

    addresses: dict[int, tuple[bytes, ...]]
    ttl_s: float
    problem: str = ""


async def resolve_in_no_view(target: str, api: NodeApi) -> AliasTarget:
    """Resolve *target* as if for a client that belongs to no view. The addresses are served to all
    clients, so neither this node's own view nor a block list may influence them."""
    replies = {}
    for rrtype in (A, AAAA):
        query = dns.message.make_query(target, dns.rdatatype.RdataType.make(rrtype))
        request = AnswerQuery(query.to_wire().hex())
        reply = (await api.ask_workers(request, TIMEOUT_S, 0)).get(0, {}).get("reply")
        if not reply:
            return AliasTarget({}, LEAST_S, "no answer")
        replies[rrtype] = dns.message.from_wire(bytes.fromhex(reply))
    return _read_target(replies)


def _read_target(replies: dict[int, dns.message.Message]) -> AliasTarget:
    found: dict[int, tuple[bytes, ...]] = {}
    ttls = []
    for rrtype, reply in replies.items():
        if reply.rcode() not in (dns.rcode.NOERROR, dns.rcode.NXDOMAIN):
            return AliasTarget({}, LEAST_S, dns.rcode.to_text(reply.rcode()))
        rrsets = [each for each in reply.answer if each.rdtype == rrtype]
        found[rrtype] = tuple(sorted(each.to_wire() for rrset in rrsets for each in rrset))
        ttls += [each.ttl for each in reply.answer]
    is_empty = not any(found.values())
    return AliasTarget(found, min(ttls, default=LEAST_S), "it has no addresses" if is_empty else "")


class AliasRefresher:
    """Keeps the addresses of ALIAS records up to date.  *seconds* is a monotonic clock."""

    def __init__(self, seconds: Callable[[], float], api: NodeApi, is_leading: Callable[[], bool]):
        self._seconds, self._api, self._is_leading = seconds, api, is_leading
        self._index = AliasIndex()
        self._next_s: dict[tuple[WireName, bytes], float] = {}
        self._failing_s: dict[WireName, tuple[float, str]] = {}
        """Since when each target has had no addresses, and why."""
        self._is_busy = False

    def has_work(self) -> bool:
        """Return whether there are ALIAS records."""
        return bool(self._index.owners)

    @task("following ALIAS records", interval_s=1.0, has_work=has_work)
    def look(self) -> None:
        """Resolve the targets that are due, and update the addresses that have changed."""
        if self._is_busy:
            return
        if not self._is_leading():
            self._failing_s.clear()
            return
        self._is_busy = True
        ensureDeferred(self._follow()).addBoth(self._end)

    async def _follow(self) -> None:
        store = self._api.store
        with store.snapshot() as snapshot:
            is_quick = self._index.is_quick(snapshot)
            if is_quick:
                self._index.follow(snapshot)
        if not is_quick:
            await store.plan(TASK, self._index.follow)
        if not self._index.owners or not self._api.launch.node.query_loc:
            return
        due = self._find_due()[:IN_ROUND_MAX]
        for at in range(0, len(due), CONCURRENCY):
            part = due[at : at + CONCURRENCY]
            asked = [
                ensureDeferred(resolve_in_no_view(name_text(target), self._api))
                for *_, target in part
            ]
            for (owner, apex, target), deferred in zip(part, asked, strict=True):
                found = await deferred
                pause_s = max(LEAST_S, found.ttl_s)
                if owner in self._failing_s:
                    failing_s = self._seconds() - self._failing_s[owner][0]
                    pause_s = max(pause_s, min(failing_s, PAUSE_S_MAX))
                self._next_s[owner, target] = self._seconds() + pause_s
                await self._take(owner, apex, found)

    def _find_due(self) -> list[tuple[WireName, WireName, WireName]]:
        """Return (owner, apex, target) for the records that are due, interleaved across zones so
        that one zone with thousands of dead targets cannot starve the others."""
        due: dict[WireName, list[tuple[float, WireName, WireName]]] = {}
        known = {}
        with self._api.store.snapshot() as snapshot:
            for owner, apex in self._index.owners.items():
                rrset = self._find(snapshot, apex, owner).get(ALIAS)
                if rrset is None:
                    continue
                target = rrset.rdatas[0]
                known[owner, target] = self._next_s.get((owner, target), 0.0)
                if known[owner, target] <= self._seconds():
                    due.setdefault(apex, []).append((known[owner, target], owner, target))
        self._next_s = known
        owners = {owner for owner, _ in known}
        self._failing_s = {o: since for o, since in self._failing_s.items() if o in owners}
        return [
            (owner, apex, target)
            for _, _, apex, owner, target in sorted(
                (rank, at_s, apex, owner, target)
                for apex, found in due.items()
                for rank, (at_s, owner, target) in enumerate(sorted(found))
            )
        ]

    def _find(self, view: Any, apex: WireName, owner: WireName) -> dict[int, RRset]:
        header = view.zone(apex)
        if header is None or is_secondary(header):
            return {}  # A secondary zone is changed only by its primary servers.
        return dict(view.node(header.zone_id, owner) or {})

    async def _take(self, owner: WireName, apex: WireName, found: AliasTarget) -> None:
        """Store the addresses *found* for *owner*, if they differ from the current ones."""
        if found.problem:
            since_s, _ = self._failing_s.setdefault(owner, (self._seconds(), ""))
            self._failing_s[owner] = since_s, found.problem
            # A failed lookup never removes addresses; an empty answer removes them after a day.
            if not found.addresses or self._seconds() - since_s < KEPT_S:
                return
        else:
            self._failing_s.pop(owner, None)
        with self._api.store.snapshot() as snapshot:
            node = self._find(snapshot, apex, owner)
        if ALIAS not in node:
            return
        ttl_s = node[ALIAS].ttl_s
        operations = tuple(
            Replace(owner, rrtype, ttl_s, rdatas, apex=apex)
            for rrtype, rdatas in found.addresses.items()
            if (node[rrtype].rdatas if rrtype in node else ()) != rdatas
        )
        if operations:
            target = name_text(node[ALIAS].rdatas[0])
            edits = Edits(operations, reason=f"the addresses of {target}")
            actor = Actor.of_node("alias", self._api.node_id)
            answer = await self._api.store.change(actor, edits)
            if isinstance(answer, Refused):
                raise StoreError(" ".join(answer.reasons))

    def _end(self, result: Any) -> None:
        self._is_busy = False
        self._api.alarms.note_task(TASK, result.value if isinstance(result, Failure) else None)

    @alarm_check(may_begin=has_work)
    def problems(self) -> dict[str, str]:
        """Return alarms, by subject, for targets that have had no addresses for over `ALARM_S`."""
        now_s = self._seconds()
        return {
            f"alias {name_text(owner)}": (
                f"the ALIAS record at {name_text(owner)} can't be followed: {why}. The last known "
                "addresses are still served."
            )
            for owner, (since_s, why) in self._failing_s.items()
            if now_s - since_s > ALARM_S
        }
