"""The leader's RPC service: validates and proposes small changes, and grants locks for others."""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

import msgspec
from twisted.internet.defer import Deferred
from twisted.python.failure import Failure

from dns_node.cluster.operations.command import (
    Applied,
    Command,
    Outcome,
    Rejected,
    Unknown,
    needed_schema,
)
from dns_node.cluster.operations.needs import secret_name
from dns_node.cluster.replication.proposer import answer_of
from dns_node.cluster.replication.replica import Replica
from dns_node.cluster.replication.sequencer import TooLargeError
from dns_node.diagnostics.errors import DamageError, InputError
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.dnssec.signing import BadSignatureError
from dns_node.service.changes import leader_messages as messages
from dns_node.service.changes.answer import Answer, Done, Refused, answer_to
from dns_node.service.changes.derivation import NotQuickError
from dns_node.service.changes.domain_guard import may_make_zones
from dns_node.service.changes.leader_messages import Decision, Delegated, Denied, Submission
from dns_node.service.changes.lock_table import LockTable
from dns_node.service.changes.operation_ids import resolve_id, resolve_update_id
from dns_node.service.changes.preparation import ChangeContext, is_quick, is_small, prepare
from dns_node.service.changes.read_set import are_current
from dns_node.service.changes.request import Update
from dns_node.service.changes.resources import Resource, find_resources
from dns_node.service.changes.update_message import resolve_update
from dns_node.store.lmdb_snapshot import LmdbSnapshot


@dataclass(frozen=True, slots=True)
class _Blocked:
    """The request has to wait, because a node has locked some of its *resources*."""

    resources: frozenset[Resource]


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
        self._retries: dict[bytes, list[Deferred[bytes]]] = {}
        """The retries waiting on each request that is still being decided, by operation id."""
        calls = replica.access.calls
        calls.register(messages.CHANGE, self._change)
        calls.register(messages.LOCK, self._lock)
        calls.register(messages.RENEW, self._renew)
        calls.register(messages.UNLOCK, self._unlock)

    async def _change(self, node: str, arguments: bytes) -> bytes:
        """Serve a change RPC from *node*, and return the encoded result. A concurrent retry shares
        the first call's result; otherwise one could be refused and the other applied later."""
        try:
            submission = messages.parse_submission(arguments)
        except msgspec.ValidationError:
            return messages.encode(Delegated())  # A newer release has sent it.
        if (repetitions := self._retries.get(submission.operation_id)) is not None:
            repetitions.append(repetition := Deferred[bytes]())
            return await repetition
        self._retries[submission.operation_id] = []
        try:
            result = messages.encode(await self._decide(node, submission, len(arguments)))
        except Exception:
            for repetition in self._retries.pop(submission.operation_id):
                repetition.errback(Failure())
            raise
        for repetition in self._retries.pop(submission.operation_id):
            repetition.callback(result)
        return result

    async def _decide(self, node: str, submission: Submission, size_octets: int) -> Decision:
        if self._replica.proposer.reserve:
            return Delegated()  # The proposer knows which commands a nearly full disk accepts.
        key, actor = object(), submission.sender.name
        try:
            while True:
                given = self._find_circumstances()
                decide = partial(self._decide_in_order, node, submission, given)
                found = await self._replica.access.sequencer.decide(
                    node, actor, size_octets, decide, given.settings.cluster.command_timeout_s
                )
                if not isinstance(found, _Blocked):
                    return _to_decision(found, submission.operation_id)
                if not await self._locks.acquire(key, actor, found.resources, is_shared=True):
                    return Denied.of(messages.LOCKED)
                if not are_current(self._snapshot(), submission.reads):
                    # The request was in order once. Another round would delay the next lock holder.
                    return Delegated(is_in_order=True)
        except DamageError:
            return Delegated()  # The node that asks may have a sound store.
        except TooLargeError:
            return Delegated(is_in_order=True)
        except InputError as error:
            return Denied.of(Refused(Code.CONFLICT, error.problems))
        except BadSignatureError as error:
            return Denied.of(Refused.because(Code.UNAVAILABLE, str(error)))
        finally:
            self._locks.release(key)

    def _decide_in_order(
        self, node: str, submission: Submission, given: ChangeContext, snapshot: LmdbSnapshot
    ) -> Command | Outcome | Answer | Delegated | _Blocked:
        """Evaluate *submission* against *snapshot*. Runs in the store thread."""
        actor, request, options = submission.to_actor(), submission.to_request(), submission.options
        if isinstance(request, Update):
            found: bytes | Outcome = resolve_update_id(snapshot, actor, request)
        else:
            found = resolve_id(snapshot, submission.operation_id)
        if not isinstance(found, bytes):
            return found
        if not are_current(snapshot, submission.reads):
            return Delegated()
        edits = resolve_update(snapshot, request) if isinstance(request, Update) else request
        if isinstance(edits, Done | Refused):
            return edits
        if not is_small(edits, options) or not is_quick(snapshot, edits, options):
            return Delegated()
        if locked := self._locks.locked:
            changed = find_resources(snapshot, edits)
            resources = given.validation.with_derived_lock(snapshot, changed, edits)
            if not locked.isdisjoint(resources):
                return _Blocked(resources)
        keys = given.keys if _may_sign(snapshot, node) else {}
        given = msgspec.structs.replace(given, keys=keys, must_be_quick=True, is_in_order=True)
        try:
            prepared = prepare(snapshot, actor, edits, options, found, given)
        except NotQuickError:
            return Delegated()
        if isinstance(prepared, Done | Refused | Unknown):
            return prepared
        if not isinstance(prepared, Command) or may_make_zones(prepared):
            return Delegated()  # New zones depend on the node's host name and resolver.
        if needed_schema(prepared) > snapshot.meta().schema:
            return Delegated()  # The proposer reports that the change can be retried later.
        return msgspec.structs.replace(prepared, node=node)

    async def _lock(self, node: str, arguments: bytes) -> bytes:
        """Serve a lock request from *node*, and return the encoded flag that says whether the lock
        was granted. A grant is returned only after all changes that the leader decided earlier are
        applied."""
        request = messages.parse_lock_request(arguments)
        key, resources, view = (node, request.key), request.resources, self._snapshot()
        if not _may_sign(view, node):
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


def _to_decision(found: Outcome | Answer | Delegated, operation_id: bytes) -> Decision:
    if isinstance(found, Delegated):
        return Delegated(is_in_order=True)
    if isinstance(found, Rejected):
        found = answer_to(answer_of(found, operation_id))
    if isinstance(found, Done):
        return Applied(found.revision, found.has_changed, found.zones, tuple(map(str, found.notes)))
    return Denied.of(found) if isinstance(found, Refused) else found


def _may_sign(snapshot: LmdbSnapshot, node: str) -> bool:
    """Return whether *node* is allowed to hold zone signing keys (only voters are).

    Every member can read the log, so the leader must not sign on behalf of any other node, not even
    for a command that will be rejected.
    """
    member = snapshot.member(node)
    return member is not None and member.role == "voter"


def _is_open_to_all(snapshot: LmdbSnapshot, resource: Resource) -> bool:
    """Return whether a non-voting member may change, and therefore lock, *resource*."""
    if resource.kind == "zone":
        return snapshot.secret(secret_name(resource.name)) is None
    return resource.kind in ("pool", "derived")


def _nothing(snapshot: LmdbSnapshot) -> None:
    """A no-op decision, used as a barrier to wait for all earlier decisions."""
