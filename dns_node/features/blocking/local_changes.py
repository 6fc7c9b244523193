"""Temporary changes of blocking on a node that has no majority.

The node keeps each change in its `LocalJournal`. The settings in force are the stored ones with
these changes merged in. When a majority is back, the changes that have not ended go through the
write path in their order, each with its author's present rights and its original operation id.
"""

import logging
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import replace
from typing import Any, Final

from msgspec import Struct, structs

from dns_node.cluster.operations.command import Forgotten
from dns_node.cluster.operations.settings import changed_settings
from dns_node.config.schedules import compose_instant
from dns_node.config.setting_changes import describe_setting_change
from dns_node.config.stored_json import compose_value
from dns_node.diagnostics.errors import InputError, Problem, StoreError
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.printable import counted, printable
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.blocking import layer_edits
from dns_node.service.access.rules import Need
from dns_node.service.actions.action import Access, action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.exceptions_right import as_exception
from dns_node.service.actions.messages import ChangeOptions
from dns_node.service.actions.settings_draft import SettingsDraft, edit_settings
from dns_node.service.alarms import AlarmKind, Place, Urgency
from dns_node.service.changes.locked_changes import not_made
from dns_node.service.changes.preparation import prepare
from dns_node.service.local_journal import Author, LayerEdit, LocalChange
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import LOCAL_REVISION, Answer, Done, Refused, Unknown
from dns_node.service.requests.operation_ids import resolve_id
from dns_node.service.requests.request import Actor, Edits, Options, actor_of
from dns_node.service.scheduler import task
from dns_node.store.lmdb_snapshot import LmdbSnapshot

LOCAL: Final = AlarmKind(
    "local changes",
    place=Place("block_lists"),
    urgency=Urgency.MINOR,
    ended="no change of blocking holds only on this node any more",
).about()
REFUSED: Final = AlarmKind(
    "refused local changes", place=Place("block_lists"), urgency=Urgency.MINOR
).about()
REFUSAL_SHOWN_S: Final = 3600
SENTENCES_MAX: Final = 5

_HOLDS_HERE: Final = Message.warning(
    "local_only",
    "this node has no majority, so the change holds only here until the other nodes are back",
)
_UNCHANGED_HERE: Final = Message.warning(
    "local_only", "this node has no majority, and can't tell what applies on the other nodes"
)
_TRY_TEMPORARY: Final = Hint(
    "A temporary change would work on this node now: give it a duration, such as `for 1h`.",
    page="A temporary change would work on this node now: choose how long it lasts.",
)
_IS_FULL: Final = Refused.because(
    Code.UNAVAILABLE,
    "This node has no majority, and no room for more changes of its own. The change was not made.",
)

Drafted = tuple[Edits | Refused, LayerEdit | None]
"""A change, and its effect if it does no more than edit one layer."""
Drafting = Callable[[LmdbSnapshot, int, Mapping[str, str]], Drafted]
"""Drafts a change from a snapshot, the Unix time in ms, and values that replace stored ones."""

_log = logging.getLogger("dns_node.policy")


def local_values(api: NodeApi, snapshot: LmdbSnapshot) -> dict[str, str]:
    """Return the JSON of the settings that this node's own changes give another value."""
    draft, names = SettingsDraft(snapshot, api.settings), set[str]()
    for change in api.local_journal.waiting:
        if change.cluster == snapshot.cluster_uuid():
            with suppress(ActionError):  # The cluster will refuse it.
                names |= layer_edits.merge(draft, change.edit)
    return {name: compose_value(draft[name]) for name in names}


def is_undecided(answer: Answer) -> bool:
    """Return whether *answer* only says that the cluster could not decide."""
    return isinstance(answer, Unknown) or (isinstance(answer, Refused) and answer.is_temporary)


def with_hint(refusal: Refused, body: object) -> Refused:
    """Return the *refusal* of a node without a majority, with a hint if *body* can be temporary."""
    if getattr(body, "duration_s", 0) is not None or getattr(body, "replaces", None):
        return refusal
    return replace(refusal, problems=(Problem("", " ".join(refusal.reasons), _TRY_TEMPORARY),))


async def change_locally(
    call: Call[Any, Any], options: Options, drafting: Drafting, now_ms: int
) -> Done | Refused | None:
    """Make the change of *call* on this node alone, as of *now_ms*. Return None if it needs the
    cluster. For a request with a duration, the exceptions of *drafting* propagate."""
    api, actor, journal = call.api, call.actor.reader or call.actor, call.api.local_journal
    has_lasting_rights = actor.rules is None or actor.account is not None
    if options.if_revision is not None or options.wait == "quorum" or not has_lasting_rights:
        return None
    options = structs.replace(options, operation=options.operation or api.store.new_id())
    assert options.operation is not None
    async with journal.lock:
        if any(each.operation == options.operation for each in journal.waiting):
            return Done(LOCAL_REVISION, has_changed=True, notes=(_HOLDS_HERE,))
        try:
            if not isinstance(resolve_id(api.store.shared_snapshot(), options.operation), bytes):
                return None  # This is a retry, and the write path knows its outcome.
            answer, change = await api.store.plan(
                actor.name, _LocalDraft(call, options, drafting, now_ms).run
            )
            if change is not None and not journal.has_room_for(change):
                return _IS_FULL
            if change is not None and not options.is_dry_run:
                await journal.add(change)
                _log.info("without a majority, on this node only: %s", _summary(change))
                _note_alarms(api)
        except (StoreError, OSError) as error:
            return not_made(error)
    if not isinstance(answer, Done):
        return answer
    shown = api.store.readable(call.actor, answer)
    assert isinstance(shown, Done)
    shown = shown.with_notes(_HOLDS_HERE if shown.has_changed else _UNCHANGED_HERE)
    return structs.replace(shown, revision=LOCAL_REVISION)


class _LocalDraft:
    """Decides in a thread what the request *call* changes on this node."""

    def __init__(self, call: Call[Any, Any], options: Options, drafting: Drafting, now_ms: int):
        self._call, self._options, self._drafting, self._now_ms = call, options, drafting, now_ms
        self._context = call.api.store.change_context()
        self._duration_s: int = getattr(call.body, "duration_s", None) or 0
        self._is_timed = bool(self._duration_s) or call.body is None  # Only `resume` has no body.

    def run(self, snapshot: LmdbSnapshot) -> tuple[Done | Refused | None, LocalChange | None]:
        """Return the answer, which is None for a lasting change, and the change to keep."""
        before = local_values(self._call.api, snapshot)
        try:
            edits, edit = self._drafting(snapshot, self._now_ms, before)
        except ActionError, InputError:
            if self._is_timed:
                raise
            return None, None
        if edit is None or not self._is_temporary(edit) or layer_edits.has_secrets(edit):
            return None, None
        if isinstance(edits, Refused):
            return edits, None
        trial, operation = structs.replace(self._options, is_dry_run=True), self._options.operation
        assert operation is not None
        verdict = prepare(snapshot, self._call.actor, edits, trial, operation, self._context)
        if isinstance(verdict, Refused):
            return verdict, None
        done = Done(snapshot.revision(), has_changed=bool(edit.values), notes=edits.notes)
        if not edit.values:
            return done, None
        description = [
            str(sentence)
            for name, after in changed_settings(edits.operations).items()
            for sentence in describe_setting_change(
                name, before.get(name, snapshot.setting(name)), after, is_for_page=True
            )
        ]
        until_s = max(layer_edits.end_s(edit.values), self._now_ms / 1000 + self._duration_s)
        return done, LocalChange(
            operation,
            snapshot.cluster_uuid(),
            self._now_ms,
            int(until_s * 1000),
            _author_of(self._call.actor),
            edit,
            description[:SENTENCES_MAX],
            self._options.reason,
            self._options.is_forced,
        )

    def _is_temporary(self, edit: LayerEdit) -> bool:
        if layer_edits.removes_lasting_rules(edit):
            return False
        return self._is_timed or layer_edits.is_early_end(edit, self._now_ms / 1000)


def _author_of(actor: Actor) -> Author:
    own = actor.reader or actor
    return Author(own.interface, own.name, own.address, own.account, own.proof, actor.granted_by)


def _summary(change: LocalChange) -> str:
    return printable(f"{'; '.join(change.description)} (by {change.author.name})")


async def submit_local_changes(api: NodeApi) -> Refused | None:
    """Pass this node's own changes to the cluster. Return the reason if some still wait."""
    journal = api.local_journal
    if journal.waiting and (behind := await api.store.refuse_if_behind()):
        return behind
    async with journal.lock:
        await _drop_ended(api)
        for change in journal.waiting:
            answer = await _submit(api, change, change.operation)
            if isinstance(answer, Forgotten) or (
                isinstance(answer, Refused) and answer.code is Code.CONFLICT
            ):  # The id may belong to an attempt that has lost a race, or is too old.
                answer = await _submit(api, change, None)
            if isinstance(answer, Unknown):
                return Refused.because(
                    Code.UNAVAILABLE, "Earlier changes wait for the cluster. Try again."
                )
            if isinstance(answer, Refused) and answer.is_temporary:
                return answer
            others = [each for each in journal.changes if each is not change]
            if isinstance(answer, Refused):
                why = " ".join(answer.reasons)
                _log.warning("the cluster has refused: %s: %s", _summary(change), printable(why))
                until_ms = min(change.until_ms, api.store.now_ms() + REFUSAL_SHOWN_S * 1000)
                others.append(structs.replace(change, refusal=why, until_ms=until_ms))
            await journal.keep(others)
    return None


async def _drop_ended(api: NodeApi) -> None:
    """Forget the changes that have ended, and those from before a restore or a recovery."""
    if changes := api.local_journal.changes:
        now_ms, cluster = api.store.now_ms(), api.store.shared_snapshot().cluster_uuid()
        await api.local_journal.keep(
            each for each in changes if each.until_ms > now_ms and cluster in ("", each.cluster)
        )


async def _submit(api: NodeApi, change: LocalChange, operation: bytes | None) -> Answer:
    made = f"made on node {api.node_id} without a majority, {compose_instant(change.at_ms // 1000)}"
    reason = f"{change.reason} ({made})" if change.reason else made
    options = Options(is_forced=change.is_forced, reason=reason, operation=operation)
    edit = change.edit

    def merge(draft: SettingsDraft) -> Done | None:
        is_changed = layer_edits.merge(draft, edit)
        return None if is_changed else Done(draft.snapshot.revision(), has_changed=False)

    try:
        call = Call(api, _actor_of(api, change.author), query=ChangeOptions(), options=options)
        if need := change.author.granted_by:
            call = as_exception(call, need)
        return await edit_settings(call, layer_edits.settings_of(edit), merge)
    except ActionError as error:
        return Refused.because(error.code, error.summary)
    except InputError as error:
        return Refused(Code.INVALID, tuple(error.problems))


def _actor_of(api: NodeApi, author: Author) -> Actor:
    """Return the actor for *author* with its present rights. Raises ActionError."""
    if author.account is None:
        return Actor(author.interface, author.name, address=author.address)
    row = api.store.shared_snapshot().account(author.name)
    if row is None or row.identity != author.account:
        raise ActionError.of(Code.FORBIDDEN, "The account was deleted.")
    if author.proof not in ("", row.token_hash, row.password):
        raise ActionError.of(Code.FORBIDDEN, "The account has another password or token now.")
    return actor_of(author.name, row, author.interface, author.address, author.proof)


def _note_alarms(api: NodeApi) -> None:
    waiting = len(api.local_journal.waiting)
    refused = len(api.local_journal.changes) - waiting
    text = f"only this node has {counted(waiting, 'temporary change')} of blocking, for now"
    api.alarms.note(LOCAL, text if waiting else "")
    text = (
        f"the cluster has refused {counted(refused, 'temporary change')} of blocking that this "
        "node had accepted without a majority; the log has the reasons"
    )
    api.alarms.note(REFUSED, text if refused else "")


class LocalChangeSender:
    """Passes this node's own changes to the cluster when it is back."""

    def __init__(self, api: NodeApi):
        self._api = api

    def _has_work(self) -> bool:
        api = self._api
        return bool(api.local_journal.changes) or any(map(api.alarms.is_on, (LOCAL, REFUSED)))

    @task("passing on local changes", interval_s=1.0, has_work=_has_work)
    async def send(self) -> None:
        """Forget the changes that have ended, and submit the others if there is a majority."""
        api = self._api
        if not self._has_work():
            return
        async with api.local_journal.lock:
            await _drop_ended(api)
        if not api.lacks_majority():
            await submit_local_changes(api)
        _note_alarms(api)


class LocalChangeItem(Struct):
    """A change that *account* made at the Unix time *at_ms*. If the cluster has refused it,
    *refusal* says why, and the change no longer holds."""

    account: str
    at_ms: int
    description: list[str]
    refusal: str | None


class LocalChanges(Struct):
    """The temporary *changes* that a node has accepted without a majority, oldest first."""

    changes: list[LocalChangeItem]


@action("GET /v1/blocking/local-changes", LocalChanges, right=Access.ANY_ACCOUNT, may_lag=True)
async def show_local_changes(call: Call) -> LocalChanges:
    """List the changes that hold only on this node: all, or else the account's own."""
    may_read_all, account = call.may(Need("read")), call.actor.account
    return LocalChanges(
        [
            LocalChangeItem(each.author.name, each.at_ms, each.description, each.refusal or None)
            for each in call.api.local_journal.changes
            if may_read_all or (account is not None and each.author.account == account)
        ]
    )
