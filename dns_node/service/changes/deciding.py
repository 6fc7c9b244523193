"""Gets a request decided: by the leader if it is small, and otherwise here, under a lock."""

from collections.abc import Callable, Collection
from contextlib import suppress

from dns_node.cluster.operations.command import Command
from dns_node.cluster.replication.leader_calls import NotServedError
from dns_node.cluster.replication.proposer import OUTCOME_UNKNOWN_HINT, answer_of
from dns_node.cluster.replication.replica import Replica
from dns_node.diagnostics.errors import StoreError
from dns_node.service.changes.leader_client import LeaderClient
from dns_node.service.changes.leader_messages import Delegated, Denied, Submission
from dns_node.service.changes.locked_changes import LockedChanges, Plan, Store, not_made
from dns_node.service.changes.pipeline import Turn
from dns_node.service.changes.preparation import is_small
from dns_node.service.reports.answer import Answer, Done, Refused, Unknown, answer_to
from dns_node.service.requests.operation_ids import resolve_id
from dns_node.service.requests.request import (
    Actor,
    BringBack,
    Edits,
    Options,
    Request,
    Undo,
    Update,
)
from dns_node.service.requests.resources import Resource


class Decider:
    """Gets the requests for *store* decided, through *leader*. *seconds* is a monotonic clock."""

    def __init__(
        self, store: Store, leader: LeaderClient, replica: Replica, seconds: Callable[[], float]
    ):
        self._store, self._leader, self._replica = store, leader, replica
        self._locked = LockedChanges(store, leader, replica, seconds)

    async def decide(
        self,
        actor: Actor,
        source: Request | Plan,
        options: Options,
        operation_id: bytes,
        resources: Collection[Resource],
        turn: Turn | None,
    ) -> Answer | Edits:
        """Make the change and return the answer, or return edits whose large zones must be signed
        first. Raises as `LockedChanges.change` does."""
        try:
            if callable(source):
                answer = await self._submit_plan(actor, source, options, operation_id)
            else:
                answer = await self._submit_request(actor, source, options, operation_id, turn)
            if answer is not None:
                return answer
            if turn is not None:
                await turn.wait_for_earlier()
            return await self._locked.change(actor, source, options, operation_id, resources)
        except NotServedError as error:
            return self._give_up(error, operation_id)

    def _give_up(self, error: NotServedError, operation_id: bytes) -> Answer:
        """Return the result of a request that got no reply from a leader: the outcome recorded in
        the local store if any, else "unknown" if the request may have arrived, else a refusal."""
        with suppress(StoreError):
            if not isinstance(
                found := resolve_id(self._store.shared_snapshot(), operation_id), bytes
            ):
                return answer_to(answer_of(found, operation_id))
        if not error.may_have_effect:
            return not_made(error)
        return Unknown(operation_id, f"{error.why} {OUTCOME_UNKNOWN_HINT}")

    def _may_submit(self, request: Edits | Update, options: Options) -> bool:
        """Return whether the leader should decide *request*. While this node's disk is nearly full,
        only its own proposer knows which commands it still accepts."""
        if self._replica.proposer.reserve:
            return False
        return isinstance(request, Update) or is_small(request, options)

    async def _submit_request(
        self,
        actor: Actor,
        request: Request,
        options: Options,
        operation_id: bytes,
        turn: Turn | None,
    ) -> Answer | None:
        """Send *request* to the leader and return its answer, or return None if this node has to
        prepare the change itself. Raises OutdatedError if the actor's reads are outdated."""
        if isinstance(request, Undo | BringBack) or not self._may_submit(request, options):
            return None
        answer = await self._submit(actor, request, options, operation_id, turn)
        if isinstance(answer, Delegated) and (read_set := actor.open_reads):
            read_set.verify(self._store.shared_snapshot())
        return None if isinstance(answer, Delegated) else answer

    async def _submit_plan(
        self, actor: Actor, plan: Plan, options: Options, operation_id: bytes
    ) -> Answer | None:
        """Run *plan* without a lock, send its edits to the leader and return the answer. Return
        None if the plan has to run under a lock."""
        read_set = actor.open_reads
        if read_set is None or options.is_dry_run:
            return None
        with read_set.nested():
            try:
                edits = await plan()
            except Exception:
                return None  # If the current store causes the error too, the next run raises it.
            if not isinstance(edits, Edits) or not self._may_submit(edits, options):
                return None
            answer = await self._submit(actor, edits, options, operation_id)
        if isinstance(answer, Done):
            return answer.with_notes(*edits.notes)
        return None if isinstance(answer, Delegated) else answer

    async def _submit(
        self,
        actor: Actor,
        request: Edits | Update,
        options: Options,
        operation_id: bytes,
        turn: Turn | None = None,
    ) -> Answer | Delegated:
        """Send *request* to the leader with the actor's open reads, and return the decision. If
        the leader hands a request with open reads back, this node has caught up."""
        answer: Answer
        submission = Submission.of(operation_id, actor, request, options)
        match await (turn or self._leader.batches).submit(submission):
            case Delegated(is_in_order=False) as unread if actor.open_reads:
                if (earlier := await self._find_outcome(operation_id)) is None:
                    return unread
                answer = earlier
            case Denied() as denied:
                answer = denied.to_refused()
            case Unknown() | Delegated() as undecided:
                return undecided
            case done:
                operations = request.operations if isinstance(request, Edits) else ()
                asked = Command(operation_id, 0, actor.interface, actor.name, operations)
                answer = answer_to(done, self._store.find_consequences(asked, done, options))
        is_temporary = isinstance(answer, Refused) and answer.is_temporary
        if not is_temporary and (read_set := actor.open_reads):
            read_set.close()
        return answer

    async def _find_outcome(self, operation_id: bytes) -> Answer | None:
        """Catch up, and return the outcome of *operation_id* if it has one. An earlier leader may
        have received the request too, so a failure to catch up leaves the outcome unknown."""
        try:
            await self._leader.catch_up()
        except NotServedError as error:
            raise NotServedError(error.why, error.hint, may_have_effect=True) from None
        found = resolve_id(self._store.shared_snapshot(), operation_id)
        return None if isinstance(found, bytes) else answer_to(answer_of(found, operation_id))
