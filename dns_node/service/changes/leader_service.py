"""The leader's RPC service: validates and proposes small changes, and grants locks for others."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass

import msgspec
from twisted.internet.defer import Deferred
from twisted.python.failure import Failure

from dns_node.cluster.operations.command import Applied, Outcome, Rejected
from dns_node.cluster.operations.needs import secret_name
from dns_node.cluster.replication.proposer import answer_of
from dns_node.cluster.replication.replica import Replica
from dns_node.cluster.replication.sequencer import TooLargeError
from dns_node.diagnostics.errors import DamageError
from dns_node.service.changes import leader_messages as messages
from dns_node.service.changes.batch_evaluation import BatchEvaluation, Blocked, Verdict, may_sign
from dns_node.service.changes.leader_messages import Batch, Decision, Delegated, Denied
from dns_node.service.changes.lock_table import LockTable
from dns_node.service.changes.preparation import ChangeContext
from dns_node.service.reports.answer import Answer, Done, Refused, answer_to
from dns_node.service.requests.read_set import are_current
from dns_node.service.requests.resources import Resource
from dns_node.store.lmdb_snapshot import LmdbSnapshot

_Decided = dict[bytes, Decision]
"""Decisions by operation id."""


@dataclass(frozen=True, slots=True)
class _Call:
    """A call that is being served, with the *retries* that wait for its decisions."""

    ids: list[bytes]
    retries: list[Deferred[_Decided]]


class LeaderService:
    """Serves change and lock RPCs while *replica* is the leader.

    *change_context()* returns this node's current `ChangeContext`. *snapshot()* returns a
    current snapshot, which is used immediately and not kept.
    """

    def __init__(
        self,
        replica: Replica,
        locks: LockTable,
        change_context: Callable[[], ChangeContext],
        snapshot: Callable[[], LmdbSnapshot],
    ):
        self._replica, self._locks = replica, locks
        self._find_circumstances, self._snapshot = change_context, snapshot
        self._calls: dict[bytes, _Call] = {}
        """The call in which each request is being decided, by operation id."""
        calls = replica.access.calls
        calls.register(messages.CHANGE, self._change)
        calls.register(messages.LOCK, self._lock)
        calls.register(messages.RENEW, self._renew)
        calls.register(messages.UNLOCK, self._unlock)

    async def _change(self, node: str, arguments: bytes) -> bytes:
        """Serve a change RPC from *node*, and return the encoded decisions. A concurrent retry
        shares those of the first call; otherwise one could be refused and the other applied later.
        """
        try:
            batch = messages.parse_batch(arguments)
        except msgspec.ValidationError:
            return messages.encode(Delegated())  # A newer release has sent it.
        ids = [each.operation_id for each in batch.submissions]
        while (first := self._calls.get(ids[0])) and (batch.is_ordered or first.ids == ids):
            first.retries.append(retry := Deferred[_Decided]())
            if ids[0] in (decided := await retry):
                break
        else:
            decided = await self._serve(node, batch, _Call(ids, []), len(arguments))
        return messages.compose_decisions(list(map(decided.get, ids)))

    async def _serve(self, node: str, batch: Batch, call: _Call, size_octets: int) -> _Decided:
        """Decide *batch*, up to the first request that is being decided already."""
        own = []
        for submission in batch.submissions:
            if submission.operation_id in self._calls:
                break
            self._calls[submission.operation_id] = call
            own.append(submission)
        if not own:
            return {}
        try:
            try:
                decided = await self._decide(node, Batch(own, batch.is_ordered), size_octets)
            finally:
                for submission in own:
                    del self._calls[submission.operation_id]
        except Exception:
            for retry in call.retries:
                retry.errback(Failure())
            raise
        for retry in call.retries:
            retry.callback(decided)
        return decided

    async def _decide(self, node: str, batch: Batch, size_octets: int) -> _Decided:
        first = batch.submissions[0]
        if self._replica.proposer.reserve:
            # The proposer knows which commands a nearly full disk accepts.
            return {first.operation_id: Delegated()}
        key, actor = object(), first.sender.name
        try:
            while True:
                given = self._find_circumstances()
                evaluation = BatchEvaluation(node, batch, given, self._locks)
                found = await self._replica.access.sequencer.decide_steps(
                    node, actor, size_octets, evaluation.steps(),
                    given.settings.cluster.command_timeout_s, evaluation.is_last,
                )  # fmt: skip
                if not batch.is_ordered or not isinstance(found[0], Blocked):
                    return _to_decisions(batch, found, evaluation.revisions)
                if not await self._locks.acquire(key, actor, found[0].resources, is_shared=True):
                    return {first.operation_id: Denied.of(messages.LOCKED)}
                if not are_current(self._snapshot(), first.reads):
                    # The request was in order once. Another round would delay the next lock holder.
                    return {first.operation_id: Delegated(is_in_order=True)}
        except DamageError:
            return {first.operation_id: Delegated()}  # The node that asks may have a sound store.
        finally:
            self._locks.release(key)

    async def _lock(self, node: str, arguments: bytes) -> bytes:
        """Serve a lock request from *node*, and return the encoded flag that says whether the lock
        was granted. A grant is returned only after all changes that the leader decided earlier are
        applied."""
        request = messages.parse_lock_request(arguments)
        key, resources, view = (node, request.key), request.resources, self._snapshot()
        if not may_sign(view, node):
            resources = frozenset(each for each in resources if _is_open_to_all(view, each))
        if not await self._locks.acquire(key, request.actor, resources):
            return messages.encode(False)
        timeout_s = self._find_circumstances().settings.cluster.command_timeout_s
        await self._replica.access.sequencer.decide(node, request.actor, 0, _nothing, timeout_s)
        return messages.encode(True)

    async def _renew(self, node: str, arguments: bytes) -> bytes:
        self._locks.renew((node, key) for key in messages.parse_keys(arguments))
        return b""

    async def _unlock(self, node: str, arguments: bytes) -> bytes:
        for key in messages.parse_keys(arguments):
            self._locks.release((node, key))
        return b""


def _to_decisions(
    batch: Batch, results: Sequence[Verdict | Exception], revisions: dict[int, int]
) -> _Decided:
    """Return the decisions among *results*. A request that has raised an error stays undecided
    until it comes alone, so that only its own call fails."""
    decided: _Decided = {}
    for at, (submission, found) in enumerate(zip(batch.submissions, results, strict=False)):
        if isinstance(found, TooLargeError):
            decided[submission.operation_id] = Delegated(is_in_order=True)
        elif not isinstance(found, Blocked | Exception):
            decided[submission.operation_id] = _to_decision(
                found, submission.operation_id, revisions.get(at)
            )
        elif isinstance(found, Exception) and len(batch.submissions) == 1:
            raise found
    return decided


def _to_decision(
    found: Outcome | Answer | Delegated, operation_id: bytes, revision: int | None
) -> Decision:
    if isinstance(found, Delegated):
        return Delegated(is_in_order=True)
    if isinstance(found, Rejected):
        found = answer_to(answer_of(found, operation_id))
    if isinstance(found, Done):
        return Applied(found.revision, found.has_changed, found.zones, tuple(map(str, found.notes)))
    return Denied.of(found, revision) if isinstance(found, Refused) else found


def _is_open_to_all(snapshot: LmdbSnapshot, resource: Resource) -> bool:
    """Return whether a non-voting member may change, and therefore lock, *resource*."""
    if resource.kind == "zone":
        return snapshot.secret(secret_name(resource.name)) is None
    return resource.kind in ("pool", "derived")


def _nothing(snapshot: LmdbSnapshot) -> None:
    """A no-op decision, used as a barrier to wait for all earlier decisions."""
