"""Runs the health checks: every voter checks the pool members, and the leader publishes the healthy
addresses."""

import logging
from collections import Counter
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from typing import Any, Final

import msgspec
from twisted.internet.defer import Deferred, DeferredSemaphore, ensureDeferred

from dns_node.cluster.members.local_member import LocalMember
from dns_node.cluster.members.side_channel import ChannelClosedError
from dns_node.cluster.operations.conditions import OverlayHas
from dns_node.cluster.operations.overlays import PutInOverlay
from dns_node.diagnostics.alarm_text import AlarmText
from dns_node.diagnostics.errors import StoreError, WireError
from dns_node.dns.answer.visibility import PUBLIC
from dns_node.dns.zone.pool_checks import PoolCheck, Result
from dns_node.dns.zone.pool_choices import POOL, POOL_INTERFACE, POOLS
from dns_node.features.pools.addresses import (
    NOT_EVALUATED,
    Health,
    address_operations,
    addresses_at,
    view_of,
)
from dns_node.features.pools.alarms import ALL_DOWN, CHECKS, DOWN, GROUPS, find_alarms
from dns_node.features.pools.check_scheduler import CheckScheduler
from dns_node.features.pools.limits import describe_full_load
from dns_node.features.pools.own_ports import find_known_owners, find_own, settle_owners
from dns_node.features.pools.state import PoolStates, Reports
from dns_node.features.pools.stored import PoolIndex, StoredPool
from dns_node.features.pools.votes import (
    Question,
    Report,
    Ruling,
    Verdict,
    evaluate_all,
    explain,
    find_wanted,
    health_of,
    key_of,
    parse_question,
    parse_report,
    target_of,
    verdicts_on,
)
from dns_node.features.statistics.cluster_statistics import ASKED_AT_ONCE, NO_ANSWER, WAIT_S
from dns_node.service.alarm_groups import AlarmGroup
from dns_node.service.alarms import AlarmKind, Audience, Place, Subject, Urgency, alarm_check
from dns_node.service.lifecycle import NodeEvent, on
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Done, Refused, refusal_text
from dns_node.service.requests.request import Actor, Edits
from dns_node.service.requests.sealed_settings import find_url
from dns_node.service.scheduler import task
from dns_node.wire.rrset import WireName
lazy from dns_node.features.pools.probe import run_check

LIMITS: Final = AlarmKind(
    "pool limits",
    place=Place("pool"),
    urgency=Urgency.MINOR,
    ended="pools can have more checks again",
).about()
REPORTS: Final = AlarmKind("pool reports", Audience.CLUSTER, Place("pool")).about()

TASK: Final = "looking after pools"
STALE_S: Final = 5.0
"""Maximum age of a voter's health check report that still counts."""
OWNERS_S: Final = 30.0
"""Interval at which all cluster members are asked whether a check target is one of their own
ports."""
UNHEARD_S: Final = 15.0
"""An alarm is raised when no majority of voters has reported for this long."""
RETRY_S: Final = 10.0
"""Delay before retrying after an update of a pool's addresses was rejected."""
PUBLISHING_S: Final = 1.0
"""Time budget for one round of publishing; the remaining changes wait for fresh reports."""

_log = logging.getLogger("dns_node.pools")
OPEN_REQUESTS_MAX: Final = 3
"""Maximum number of outstanding requests per node."""


class PoolQuestions:
    """Requests health check reports from other nodes. *ask(node, octets)* sends one request and
    returns the reply, or raises ChannelClosedError."""

    def __init__(self, reactor: Any, ask: Callable[[str, bytes], Awaitable[bytes]]):
        self._reactor, self._ask = reactor, ask
        self._open: Counter[str] = Counter()

    async def gather(self, nodes: Sequence[str], question: Question) -> dict[str, Report | str]:
        """Return each node's report, or the reason why it sent none.  Waits at most `WAIT_S`."""
        if not nodes:
            return {}
        octets, places = msgspec.msgpack.encode(question), DeferredSemaphore(ASKED_AT_ONCE)
        found: dict[str, Report | str] = {}
        done: Deferred[None] = Deferred()

        async def take(node: str) -> None:
            async with places:
                found[node] = NO_ANSWER if done.called else await self._ask_one(node, octets)
            if len(found) == len(nodes) and not done.called:
                timer.cancel()
                done.callback(None)

        timer = self._reactor.callLater(WAIT_S, done.callback, None)
        for node in nodes:
            ensureDeferred(take(node))
        await done
        return {node: found.get(node, NO_ANSWER) for node in nodes}

    async def _ask_one(self, node: str, octets: bytes) -> Report | str:
        if self._open[node] >= OPEN_REQUESTS_MAX:
            return NO_ANSWER
        self._open[node] += 1
        try:
            return parse_report(await self._ask(node, octets))
        except (ChannelClosedError, WireError) as error:
            return str(error)
        finally:
            self._open -= Counter([node])


class PoolMonitor:
    """Checks the members of pools, and publishes the healthy ones.  If there are no pools, it only
    polls the store's revision."""

    def __init__(self, reactor: Any, api: NodeApi, member: LocalMember, pools: PoolStates):
        self._reactor, self._api, self._log, self._states = reactor, api, member.log, pools
        self._index = PoolIndex()
        self._questions = PoolQuestions(reactor, member.serve_questions("pools", self._answer).ask)
        self._checking = CheckScheduler(
            reactor, self._run_check, api.store.now_ms, pools.checks, self._find_url
        )
        self._reports: dict[str, tuple[float, Report]] = {}
        self._heard_s = self._owners_s = float("-inf")
        """When a majority or the leader last reported, and when all members were last asked for
        their ports."""
        self._settled: dict[tuple[WireName, WireName], tuple[StoredPool, Health]] = {}
        """For each pool, by apex and owner: its definition and health when its records were last
        found up to date."""
        self._all_settled: object = None
        """The pools and their health when all records were last found up to date."""
        self._failures: dict[str, tuple[float, str]] = {}
        """Time and reason of the last rejected address update, by pool name."""
        self._groups = [AlarmGroup[str](api.alarms, kind, what) for kind, what in GROUPS.items()]
        self._is_stopped = self._was_leading = False

    def has_work(self) -> bool:
        """Return whether there are pools."""
        return bool(self._index.pools or self._states.pools)

    @task(
        TASK,
        interval_s=1.0,
        has_work=has_work,
        retry_s_max=STALE_S,
        place=Place("pool"),
        audience=Audience.CLUSTER,
    )
    async def look(self) -> None:
        """Pick up pool changes from the store; on the leader, also compute verdicts and publish
        addresses."""
        if not (self._states.pools or self._api.node_id in self._log.voters()):
            return
        with self._api.store.snapshot() as snapshot:
            if self._index.try_fast_update(snapshot) and not self._index.pools:
                return
        await self._work()

    @on(NodeEvent.STOP)
    def stop(self) -> None:
        """Stop scheduling health checks."""
        self._is_stopped = True
        self._checking.follow(())

    def _run_check(self, address: str, check: PoolCheck) -> Deferred[Result]:
        return run_check(self._reactor, address, check, self._api.sources)

    def _find_url(self, name: str, url: str) -> str | None:
        with suppress(StoreError), self._api.store.snapshot() as snapshot:
            return find_url(snapshot, url, self._api.store.keys(), name)
        return None

    # Every member

    def _voters(self) -> list[str]:
        return [each.node for each in self._api.members() if each.role == "voter"]

    @property
    def _is_checking(self) -> bool:
        if self._api.launch.node.is_witness or self._api.quiet_reason():
            return False
        return self._api.node_id in self._voters()

    async def _work(self) -> None:
        pools: Sequence[StoredPool] = ()
        if self._api.node_id in self._voters():
            with self._api.store.snapshot() as snapshot:
                is_followed = self._index.try_fast_update(snapshot)
            if not is_followed:
                await self._api.store.plan(TASK, self._index.follow)
            pools = self._index.pools
        if self._is_stopped:
            return
        self._states.pools = pools
        if self._api.quiet_reason():
            self._api.alarms.doubt(lambda subject: subject.kind in (DOWN, ALL_DOWN, CHECKS))
        self._checking.follow(pools if self._is_checking else ())
        is_leading = self._log.is_leading()
        if is_leading != self._was_leading or not any(each.pool.checked for each in pools):
            self._was_leading, self._heard_s = is_leading, self._reactor.seconds()
        self._states.is_evaluated = self._reactor.seconds() - self._heard_s <= UNHEARD_S
        if not is_leading or not pools:
            self._failures, self._settled, self._all_settled = {}, {}, None
        if not any(each.pool.checked for each in pools):
            self._states.verdicts, self._checking.owners = {}, {}
        elif is_leading:
            await self._evaluate(pools)
        if is_leading and pools:
            await self._publish_all(pools)

    def _answer(self, node: str, octets: bytes) -> bytes:
        question = parse_question(octets)
        if question.ruling is not None and node == self._log.leader():
            self._set_verdicts(question.ruling.verdicts)
            self._checking.owners = question.ruling.owners
            self._heard_s = self._reactor.seconds()
        return msgspec.msgpack.encode(self._report(question.targets))

    def _report(self, targets: Sequence[str] = ()) -> Report:
        return Report(
            find_own(self._api.launch.node, targets),
            self._checking.opinions() if self._is_checking else None,
            dict(self._states.verdicts) if self._log.is_leading() else None,
        )

    async def _ask(self, nodes: Sequence[str], question: Question) -> Reports:
        """Request a health check report from each of the cluster *nodes*, which may include this
        one. Return each node's report, or the reason why it sent none."""
        own = self._api.node_id
        near = {each.node for each in self._api.members() if each.is_connected} - {own}
        found = await self._questions.gather([node for node in nodes if node in near], question)
        found[own] = self._report(question.targets)
        return {node: found.get(node, "it is not connected") for node in nodes}

    async def ask_voters(self) -> Reports:
        """Return a fresh report from each voter."""
        return await self._ask(self._voters(), Question())

    async def find_owners(self, targets: Sequence[str]) -> Mapping[str, str]:
        """Find the health check *targets* (address and port) at which a cluster node itself
        listens, by asking all nodes. Return {target: node id}."""
        members = [each.node for each in self._api.members()]
        reports = await self._ask(members, Question(tuple(targets)))
        known = find_known_owners(targets, self._api.settings, self._log.members().values())
        return known | settle_owners(targets, self._checking.owners, reports)

    def _set_verdicts(self, verdicts: Mapping[str, Verdict]) -> None:
        for key, verdict in verdicts.items():
            before = self._states.verdicts.get(key)
            if verdict.is_up != (before is None or before.is_up):
                name, _, rest = key.partition(" ")
                how = verdict.reason if verdict.is_up else f"down: {verdict.reason}"
                _log.info("pool %s: %s is %s", name, rest.partition(" ")[0], how)
        self._states.verdicts = verdicts

    # The leader

    async def _evaluate(self, pools: Sequence[StoredPool]) -> None:
        members = [(each, member.address) for each in pools for member in each.pool.checked]
        targets = {target_of(each.pool, address) for each, address in members}
        is_due = self._reactor.seconds() > self._owners_s + OWNERS_S
        if is_due or targets - self._checking.owners.keys():
            owners = await self.find_owners(sorted(targets))
            self._checking.owners = dict.fromkeys(targets, "") | dict(owners)
            self._owners_s = self._reactor.seconds()
        ruling = Ruling(dict(self._states.verdicts), dict(self._checking.owners))
        voters = self._voters()
        answers = await self._ask(voters, Question(ruling=ruling))
        now_s = self._reactor.seconds()
        self._reports |= {
            n: (now_s, each) for n, each in answers.items() if isinstance(each, Report)
        }
        self._reports = {
            node: found
            for node, found in self._reports.items()
            if node in voters and now_s - found[0] <= STALE_S
        }
        fresh = [report for _, report in self._reports.values()]
        if 2 * len(fresh) > len(voters):
            self._heard_s = now_s
        if self._log.is_leading():
            keys = [key_of(each.name, each.pool, address) for each, address in members]
            now_ms = self._api.store.now_ms()
            self._set_verdicts(
                evaluate_all(keys, self._states.verdicts, fresh, len(voters), now_ms)
            )

    async def _publish_all(self, pools: Sequence[StoredPool]) -> None:
        health = {key: verdict.is_up for key, verdict in self._states.verdicts.items()}
        if (pools, health) == self._all_settled:
            return
        began_s = self._reactor.seconds()
        failures, self._failures = self._failures, {}
        settled, self._settled = self._settled, {}
        for stored in pools:
            place, state = (stored.apex, stored.owner), (stored, self._health_of(stored))
            edits = None if settled.get(place) == state else self._plan_edits(stored)
            if edits is None:
                self._settled[place] = state
                continue
            if failure := failures.get(stored.name):
                self._failures[stored.name] = failure
            now_s = self._reactor.seconds()
            if now_s - began_s < PUBLISHING_S and not (failure and now_s - failure[0] < RETRY_S):
                await self._publish(stored, edits)
        self._all_settled = (pools, health) if len(self._settled) == len(pools) else None

    def _health_of(self, stored: StoredPool) -> Health:
        if not stored.pool.checked:
            return NOT_EVALUATED
        return health_of(verdicts_on(stored.name, stored.pool, self._states.verdicts))

    def _plan_edits(self, stored: StoredPool) -> Edits | None:
        """Return the edits that bring a pool's address records in line with its members' health, or
        None if nothing is to change."""
        pool, in_base = stored.pool, addresses_at(stored.node)
        # Earlier releases published view-restricted members in the base zone. Move them even if the
        # pool is paused.
        is_exposed = any(view_of(pool, address) != PUBLIC for address in in_base)
        if stored.obstacle or (pool.paused and not is_exposed):
            return None
        verdicts = verdicts_on(stored.name, pool, self._states.verdicts)
        wanted = stored.answered if pool.paused else find_wanted(stored, verdicts)
        apex, owner, view_nodes = stored.apex, stored.owner, stored.view_nodes
        operations = tuple(address_operations(apex, owner, pool, wanted, stored.node, view_nodes))
        if not operations:
            return None
        conditions = [OverlayHas(apex, POOLS, owner, POOL, stored.rrset)]
        conditions += (
            OverlayHas(
                apex, each.overlay, owner, rrtype, view_nodes.get(each.overlay, {}).get(rrtype)
            )
            for each in operations
            if isinstance(each, PutInOverlay)
            for _, rrtype, _ in each.rrsets
        )
        return Edits(operations, tuple(conditions), explain(stored, wanted, verdicts))

    async def _publish(self, stored: StoredPool, edits: Edits) -> None:
        answer = await self._api.store.change(
            Actor.of_node(POOL_INTERFACE, self._api.node_id), edits
        )
        if isinstance(answer, Done):
            self._failures.pop(stored.name, None)
            if answer.has_changed:
                _log.info("pool %s: revision %d: %s", stored.name, answer.revision, edits.reason)
        elif isinstance(answer, Refused) and not answer.is_temporary:
            with self._api.store.snapshot() as snapshot:
                is_outdated = any(each.rejection_reason(snapshot) for each in edits.preconditions)
            if not is_outdated:
                self._failures[stored.name] = self._reactor.seconds(), refusal_text(answer)

    @alarm_check(may_begin=has_work)
    def problems(self) -> dict[Subject, str]:
        """Return the texts of all current alarms about pools, by alarm subject."""
        found: dict[Subject, str] = {}
        opinions = self._checking.opinions() if self._states.pools else {}
        for stored in self._states.pools:
            _, failure = self._failures.get(stored.name, (0.0, "")) if self._failures else (0.0, "")
            if stored.pool.checked or stored.obstacle or failure:
                found.update(find_alarms(stored, self._states.verdicts, opinions, failure))
        for group in self._groups:
            found = group.fold(found)
        is_undecided = any(one.state == "unknown" and one.streak <= 0 for one in opinions.values())
        self._api.alarms.note_search(DOWN, ALL_DOWN, is_running=is_undecided)
        if text := describe_full_load(each.pool for each in self._states.pools):
            found[LIMITS] = text
        if self._states.pools and self._was_leading and not self._states.is_evaluated:
            found[REPORTS] = AlarmText.with_hints(
                "most voters don't report on their checks, so the members of pools stay as they "
                "are.",
                console="POOL show NAME says why.",
            )
        return found
