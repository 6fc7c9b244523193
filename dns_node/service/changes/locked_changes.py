"""Changes that the node prepares itself, under a lock from the leader.

These changes are slow to prepare, create zones, or are planned from the contents of the store. The
leader orders the lock among its decisions, and the node catches up to that point, so
`preparation.prepare` sees the same state as it would on the leader.
"""

from collections import Counter
from collections.abc import Awaitable, Callable, Collection
from contextlib import AsyncExitStack, suppress
from dataclasses import dataclass, replace
from functools import partial
from typing import Final, Protocol

from msgspec import structs

from dns_node.cluster.operations.command import Applied, Command, Operation, Outcome, Rejected
from dns_node.cluster.operations.conditions import Precondition, SettingIs
from dns_node.cluster.operations.evaluate import evaluate
from dns_node.cluster.operations.settings import (
    PutEntries,
    PutSetting,
    changed_settings,
    is_edited_by_row,
)
from dns_node.cluster.replication.leader_calls import NotServedError
from dns_node.cluster.replication.proposer import answer_of
from dns_node.cluster.replication.replica import Replica
from dns_node.config.cluster_settings import LARGE
from dns_node.diagnostics.errors import InputError, StoreError
from dns_node.diagnostics.refusal_codes import Code
from dns_node.service.changes.derivation import NotQuickError
from dns_node.service.changes.leader_client import LeaderClient
from dns_node.service.changes.preparation import EDITS_MAX, ChangeContext, is_quick, prepare
from dns_node.service.changes.update_message import resolve_update
from dns_node.service.changes.update_retries import resolve_update_id
from dns_node.service.reports.answer import Answer, Done, Refused, Unknown, answer_to
from dns_node.service.reports.consequences import Consequence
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
from dns_node.service.requests.resources import Resource, find_resources, may_lock
from dns_node.service.requests.routed_names import should_hold_names_only
from dns_node.service.requests.sealed_settings import has_passwords
from dns_node.store.entry_lists import MARK
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.reader import LmdbReader

Plan = Callable[[], Awaitable[Edits | Answer]]
"""A function that reads the store and returns either the edits to apply or a final answer. The
edits must carry preconditions on the data that was read. The plan is run again if they fail despite
the lock."""

_TOO_MANY_CONFLICTS: Final = Refused.because(
    Code.CONFLICT,
    "TOO BUSY: the change kept conflicting with other changes. It was not made; try again.",
)

_Prepared = Command | Answer | Edits
ENTRY_ROWS_MAX: Final = 1000
"""If more rows change, the command keeps the whole list, and each member splits it."""


def with_entry_edits(snapshot: LmdbSnapshot, command: Command) -> Command:
    """Return a command that has the same effect as *command* while the lists that it reads and
    writes are as in *snapshot*, and that is refused otherwise."""
    writes = Counter(each.name for each in command.operations if isinstance(each, PutSetting))
    lists: set[str] = set()
    operations: list[Operation] = list(command.operations)
    for index, put in enumerate(command.operations):
        if not isinstance(put, PutSetting) or not is_edited_by_row(
            put.name, snapshot.meta().schema
        ):
            continue
        if writes[put.name] == 1:
            rows = snapshot.entry_list(put.name).rows_for(put.value, snapshot.meta().schema)
            if len(rows) <= ENTRY_ROWS_MAX:
                operations[index] = PutEntries(put.name, tuple(rows.items()), put.edits or ())
                lists.add(put.name)
    conditions: list[Precondition] = []
    for each in command.preconditions:
        if (
            isinstance(each, SettingIs)
            and snapshot.has_entry_rows(each.name)
            and snapshot.setting(each.name) == each.value
        ):
            lists.add(each.name)
        else:
            conditions.append(each)
    if not lists:
        return command
    conditions += (SettingIs(name + MARK, snapshot.setting(name + MARK)) for name in sorted(lists))
    return structs.replace(command, operations=tuple(operations), preconditions=tuple(conditions))


def not_made(error: Exception) -> Refused:
    """Return the refusal for a change that did not reach the log because of *error*."""
    if isinstance(error, NotServedError):
        text = f"{error.why} The change was not made. {error.hint}"
        return Refused.because(Code.UNAVAILABLE, text)
    return Refused.because(Code.UNAVAILABLE, str(error))


def _is_too_large(request: Request) -> bool:
    """Return whether `prepare` will refuse *request* for its size, so that it needs no locks."""
    return isinstance(request, Edits) and len(request.operations) > EDITS_MAX


def _edits_of(snapshot: LmdbReader, actor: Actor, update: Update) -> Edits | Done | Refused:
    """Like `resolve_update`, but the edits also require the key, the rules and the views that have
    admitted the client, because no lock covers them. Raises OutdatedError."""
    admitted = actor.read_set.to_preconditions(snapshot) if actor.read_set else ()
    if isinstance(found := resolve_update(snapshot, update), Edits):
        return replace(found, preconditions=(*admitted, *found.preconditions))
    return found


class Store(Protocol):
    """The methods of `ReplicatedStore` that `LockedChanges` needs."""

    def shared_snapshot(self) -> LmdbReader:
        """Return a snapshot of the latest revision, for immediate use only."""
        ...

    def change_context(self) -> ChangeContext:
        """Return the settings, time and keys with which this node prepares changes."""
        ...

    def new_id(self) -> bytes:
        """Return a new operation id."""
        ...

    async def begin(self, *, with_keys: bool = True) -> None:
        """Wait briefly for the cluster to form and, if *with_keys*, for this node to receive the
        cluster keys."""
        ...

    async def plan[Result](self, name: str, work: Callable[[LmdbReader], Result]) -> Result:
        """Run *work* on a snapshot in another thread and return its result."""
        ...

    async def find_hidden(
        self, actor: Actor, request: Request, prepared: _Prepared, options: Options
    ) -> Refused | tuple[Consequence, ...]:
        """Return warnings about the names that new zones in *request* hide, or a refusal."""
        ...

    def find_consequences(
        self, command: Command, done: Applied, options: Options
    ) -> tuple[Consequence, ...]:
        """Return the side effects of an applied change to report to the user."""
        ...


@dataclass(slots=True)
class _Change:
    """State of a change in progress. *was_refused*: an earlier attempt was rejected when applied
    from the log. *failed*: the preconditions of the last plan that this node refused locally."""

    actor: Actor
    source: Request | Plan
    options: Options
    operation_id: bytes
    was_refused: bool = False
    failed: tuple[Precondition, ...] = ()
    may_have_raced: bool = False
    """Whether the last refusal may have been caused by a concurrent change."""


class LockedChanges:
    """Prepares changes on *store* under locks from *leader*, and proposes them to *replica*."""

    def __init__(
        self, store: Store, leader: LeaderClient, replica: Replica, seconds: Callable[[], float]
    ):
        self._store, self._leader, self._replica, self._seconds = store, leader, replica, seconds

    async def change(
        self,
        actor: Actor,
        source: Request | Plan,
        options: Options,
        operation_id: bytes,
        resources: Collection[Resource] = (),
    ) -> Answer | Edits:
        """Apply a change and return the answer, or return edits whose large zones must be signed
        first. If *source* is a `Plan`, it runs with *resources* locked.

        Locks are lost in a leader change. If a concurrent change interferes as a result, this
        change is prepared again.

        Raises BadSignatureError if a new signature does not verify, and StoreError if the store,
        the leader or the lock is unavailable. Raises OutdatedError if the actor's reads are
        outdated. Exceptions from the plan propagate.
        """
        change, end_s = _Change(actor, source, options, operation_id), None
        while True:
            change.may_have_raced = False
            try:
                async with AsyncExitStack() as locks:
                    answer = await self._attempt(change, locks, frozenset(resources))
            except NotServedError as error:
                if change.operation_id == operation_id:
                    raise
                # The outcome under the first id belongs to an attempt that was overtaken.
                return not_made(error)
            if not change.may_have_raced or not isinstance(answer, Refused):
                return answer
            end_s = end_s or self._seconds() + self._timeout_s()
            if self._seconds() >= end_s:
                return Refused(Code.UNAVAILABLE, (*_TOO_MANY_CONFLICTS.problems, *answer.problems))
            change.operation_id = options.operation or self._store.new_id()

    async def _attempt(
        self, change: _Change, locks: AsyncExitStack, held: frozenset[Resource]
    ) -> Answer | Edits:
        store, source = self._store, change.source
        if not callable(source):
            await store.begin(
                with_keys=isinstance(source, Edits) and has_passwords(source.operations)
            )
        known = None if callable(source) or _is_too_large(source) else source
        if known is not None:
            held = find_resources(store.shared_snapshot(), known)
        with_derived = store.change_context().validation.with_derived_lock
        held = with_derived(store.shared_snapshot(), held, known)
        await self._lock(change, locks, held)
        operation_id = self._resolve_id(change)
        if not isinstance(operation_id, bytes):
            if read_set := change.actor.open_reads:
                read_set.close()
            return answer_to(answer_of(operation_id, change.operation_id))
        if read_set := change.actor.open_reads:
            read_set.verify(store.shared_snapshot())
        revision = store.shared_snapshot().revision()
        request: Request | Answer = await source() if callable(source) else source
        if isinstance(request, Update):
            request = _edits_of(store.shared_snapshot(), change.actor, request)
        if isinstance(request, Done | Refused | Unknown):
            return request
        if callable(source) and not _is_too_large(request):
            await store.begin(
                with_keys=isinstance(request, Edits) and has_passwords(request.operations)
            )
            planned = find_resources(store.shared_snapshot(), request)
            if more := with_derived(store.shared_snapshot(), planned, request) - held:
                await self._lock(change, locks, more)
        answer = await self._make(change, request, operation_id)
        if change.may_have_raced and store.shared_snapshot().revision() == revision:
            change.may_have_raced = False
        if isinstance(answer, Done) and isinstance(request, Edits) and request.notes:
            return answer.with_notes(*request.notes)
        return answer

    async def _lock(
        self, change: _Change, locks: AsyncExitStack, resources: frozenset[Resource]
    ) -> None:
        now_ms = self._replica.progress.now_ms()
        allowed = frozenset(each for each in resources if may_lock(change.actor, each, now_ms))
        wanted = frozenset() if change.options.is_dry_run else allowed
        await locks.enter_async_context(self._leader.lock(change.actor.name, wanted))

    def _resolve_id(self, change: _Change) -> bytes | Outcome:
        if change.options.is_dry_run:
            return change.operation_id
        snapshot = self._store.shared_snapshot()
        if isinstance(change.source, Update):
            return resolve_update_id(snapshot, change.actor, change.source, self._replica.node)
        return resolve_id(snapshot, change.operation_id)

    async def _make(
        self, change: _Change, request: Edits | Undo | BringBack, operation_id: bytes
    ) -> Answer | Edits:
        store, given = self._store, self._store.change_context()
        operations = request.operations if isinstance(request, Edits) else ()
        if not change.options.is_forced and should_hold_names_only(
            store.shared_snapshot(), change.actor, operations, given.settings, given.now.ms
        ):
            change.options = structs.replace(change.options, is_name_only=True)
        options = change.options
        try:
            prepared = await self._prepare(change, request, operation_id)
            hidden = await store.find_hidden(change.actor, request, prepared, options)
        except InputError as error:
            return Refused(Code.CONFLICT, error.problems)
        if isinstance(hidden, Refused):
            return hidden
        if isinstance(prepared, Done):
            return structs.replace(prepared, consequences=(*prepared.consequences, *hidden))
        is_planned = request is not change.source
        if isinstance(prepared, Refused) and is_planned and isinstance(request, Edits):
            # The plan may be out of date, unless it is the same as the one refused before.
            change.may_have_raced = request.preconditions not in ((), change.failed)
            change.failed = request.preconditions
        if not isinstance(prepared, Command):
            return prepared
        command = with_entry_edits(store.shared_snapshot(), prepared)
        outcome = await self._replica.propose(command, self._timeout_s(), is_new=True)
        if isinstance(outcome, Applied):
            find = partial(store.find_consequences, prepared, outcome, options)
            if LARGE.keys().isdisjoint(changed_settings(command.operations)):
                return answer_to(outcome, (*find(), *hidden))
            with suppress(StoreError):  # The change is already applied.
                hidden = (*await store.plan(change.actor.name, lambda _: find()), *hidden)
            return answer_to(outcome, hidden)
        answer = answer_to(outcome)
        if isinstance(answer, Refused) and not answer.is_temporary:
            change.was_refused = change.may_have_raced = True
        return answer

    async def _prepare(
        self, change: _Change, request: Edits | Undo | BringBack, operation_id: bytes
    ) -> _Prepared:
        """Validate *request* and build its log command, in another thread if that may be slow."""
        actor, options, given = change.actor, change.options, self._store.change_context()

        def work(snapshot: LmdbReader, given: ChangeContext = given) -> _Prepared:
            prepared = prepare(snapshot, actor, request, options, operation_id, given)
            if change.was_refused and isinstance(prepared, Command):
                # If it also fails locally, the cause was not a concurrent change.
                outcome, _ = evaluate(snapshot, structs.replace(prepared, node=self._replica.node))
                return answer_to(outcome) if isinstance(outcome, Rejected) else prepared
            return prepared

        cost = structs.replace(options, is_dry_run=True) if change.was_refused else options
        if is_quick(snapshot := self._store.shared_snapshot(), request, cost):
            with suppress(NotQuickError):
                return work(snapshot, structs.replace(given, must_be_quick=True))
        return await self._store.plan(actor.name, work)

    def _timeout_s(self) -> float:
        return self._store.change_context().settings.cluster.command_timeout_s
