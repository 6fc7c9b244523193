"""Evaluates the submissions of one batch on the leader, in its store thread."""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import Final

import msgspec

from dns_node.cluster.operations.command import Command, Outcome, Unknown, needed_schema
from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.dnssec.signing import BadSignatureError
from dns_node.service.changes.derivation import NotQuickError
from dns_node.service.changes.domain_guard import may_make_zones
from dns_node.service.changes.leader_messages import Batch, Delegated, Submission
from dns_node.service.changes.lock_table import LockTable
from dns_node.service.changes.preparation import ChangeContext, is_quick, is_small, prepare
from dns_node.service.changes.update_message import resolve_update
from dns_node.service.changes.update_retries import resolve_update_id
from dns_node.service.reports.answer import Answer, Done, Refused
from dns_node.service.requests.operation_ids import resolve_id
from dns_node.service.requests.read_set import are_current
from dns_node.service.requests.request import Actor, Update
from dns_node.service.requests.resources import Resource, find_resources
from dns_node.store.layout import PREVIOUS_SCHEMA
from dns_node.store.lmdb_snapshot import LmdbSnapshot

_REPLY_LOST: Final = Refused.because(
    Code.CONFLICT,
    "the leader has refused this change or found nothing to do, but its reply was lost.",
)


@dataclass(frozen=True, slots=True)
class Blocked:
    """The request has to wait, because a node has locked some of its *resources*."""

    resources: frozenset[Resource]


Verdict = Outcome | Answer | Delegated | Blocked


class BatchEvaluation:
    """The steps for `Sequencer.decide_steps` that decide the *batch* of the member *node*."""

    def __init__(self, node: str, batch: Batch, given: ChangeContext, locks: LockTable):
        self._node, self._batch, self._given, self._locks = node, batch, given, locks
        self.revisions: dict[int, int] = {}
        """The revision at which each submission was evaluated, by its position."""
        self._actors: dict[object, Actor] = {}
        self._last_applied = -1
        """The position of the last submission that an earlier call has put into the log."""

    def steps(self) -> list[Callable[[LmdbSnapshot], Command | Verdict]]:
        """Return a step for each submission."""
        return [partial(self._step, at) for at in range(len(self._batch.submissions))]

    def is_last(self, verdict: object) -> bool:
        """Return whether the submissions after the one with *verdict* must stay undecided."""
        return self._batch.is_ordered and isinstance(verdict, Delegated | Blocked)

    def _begin(self, snapshot: LmdbSnapshot) -> None:
        keys = self._given.keys if may_sign(snapshot, self._node) else {}
        self._given = msgspec.structs.replace(
            self._given, keys=keys, must_be_quick=True, is_in_order=True
        )
        for at, each in enumerate(self._batch.submissions[1:] if self._batch.is_ordered else (), 1):
            if snapshot.operation(each.operation_id) is not None:
                self._last_applied = at

    def _step(self, at: int, snapshot: LmdbSnapshot) -> Command | Verdict:
        if not at:
            self._begin(snapshot)
        self.revisions[at] = snapshot.revision()
        try:
            found = self._evaluate(self._batch.submissions[at], snapshot)
        except InputError as error:
            return Refused(Code.CONFLICT, error.problems)
        except BadSignatureError as error:
            return Refused.because(Code.UNAVAILABLE, str(error))
        if at < self._last_applied and isinstance(found, Command | Delegated | Blocked):
            # It was decided before, without a command, and must not take effect after later ones.
            return _REPLY_LOST
        return found

    def _evaluate(self, submission: Submission, snapshot: LmdbSnapshot) -> Command | Verdict:
        if (actor := self._actors.get(submission.sender)) is None:
            actor = self._actors[submission.sender] = submission.to_actor()
        request, options = submission.to_request(), submission.options
        if isinstance(request, Update):
            found: bytes | Outcome = resolve_update_id(snapshot, actor, request, self._node)
        else:
            found = resolve_id(snapshot, submission.operation_id)
        if not isinstance(found, bytes):
            return found
        if snapshot.meta().schema < PREVIOUS_SCHEMA or not are_current(snapshot, submission.reads):
            return Delegated()
        edits = resolve_update(snapshot, request) if isinstance(request, Update) else request
        if isinstance(edits, Done | Refused):
            return edits
        if not is_small(edits, options) or not is_quick(snapshot, edits, options):
            return Delegated()
        if locked := self._locks.locked:
            changed = find_resources(snapshot, edits)
            resources = self._given.validation.with_derived_lock(snapshot, changed, edits)
            if not locked.isdisjoint(resources):
                return Blocked(resources)
        try:
            prepared = prepare(snapshot, actor, edits, options, found, self._given)
        except NotQuickError:
            return Delegated()
        if isinstance(prepared, Done | Refused | Unknown):
            return prepared
        if not isinstance(prepared, Command) or may_make_zones(prepared):
            return Delegated()  # New zones depend on the node's host name and resolver.
        if needed_schema(prepared) > snapshot.meta().schema:
            return Delegated()  # The proposer reports that the change can be retried later.
        return msgspec.structs.replace(prepared, node=self._node)


def may_sign(snapshot: LmdbSnapshot, node: str) -> bool:
    """Return whether *node* is allowed to hold zone signing keys (only voters are).

    Every member can read the log, so the leader must not sign on behalf of any other node, not even
    for a command that will be rejected.
    """
    member = snapshot.member(node)
    return member is not None and member.role == "voter"
