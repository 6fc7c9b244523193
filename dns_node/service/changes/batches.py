"""Sends small changes to the leader, with one call for those that are ready at the same time."""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from itertools import islice
from typing import Any, Final

from twisted.internet.defer import Deferred, ensureDeferred

from dns_node.cluster.replication.leader_access import LeaderAccess
from dns_node.cluster.replication.leader_calls import NotServedError
from dns_node.service.changes import leader_messages as messages
from dns_node.service.changes.leader_messages import Decision, Delegated, Submission
from dns_node.service.changes.lock_table import WAIT_S_MAX
from dns_node.service.slices import Slices

CALL_OCTETS_MAX: Final = 80 * 1024
"""Maximum encoded size of the changes in one call; large enough for any UPDATE message."""
UNORDERED_MAX: Final = 32
"""Maximum number of independent changes in one call, so that the sequencer can split a burst."""


@dataclass(slots=True, eq=False)
class Pending:
    """An encoded submission that waits for its decision."""

    octets: bytes
    decided: Deferred[Decision] = field(default_factory=Deferred)
    may_have_effect: bool = False
    """Whether a leader may have received it in a call whose reply was lost."""


Results = dict[Pending, Decision | Exception]


class Batches:
    """Calls the leader through *access*. *timeout_s()* returns how long to wait for a leader."""

    def __init__(self, access: LeaderAccess, timeout_s: Callable[[], float], reactor: Any):
        self._access, self._timeout_s, self._reactor = access, timeout_s, reactor
        self._ready: dict[str, list[Pending]] = {}
        """The submissions of each actor. Actors share no call, so that each gets a fair share."""

    def submit(self, submission: Submission) -> Deferred[Decision]:
        """Return the leader's decision on *submission*, once this node has applied it. Fails with
        NotServedError if no leader serves the request."""
        pending, is_first = Pending(messages.encode(submission)), not self._ready
        self._ready.setdefault(submission.sender.name, []).append(pending)
        if is_first:
            self.call_soon(self._send_ready)
        return pending.decided

    def call_soon(self, function: Callable[[], object]) -> None:
        """Call *function* when the requests that have already arrived are submitted."""
        self._access.calls.call_soon(function)

    def _send_ready(self) -> None:
        ready, self._ready = self._ready, {}
        for waiting in ready.values():
            while batch := first_batch(waiting[:UNORDERED_MAX]):
                del waiting[: len(batch)]
                ensureDeferred(self._send_unordered(batch))

    async def _send_unordered(self, batch: Sequence[Pending]) -> None:
        results: Results
        try:
            results = await self.call(batch, is_ordered=False)
        except Exception as error:
            results = dict.fromkeys(batch, error)
        for pending in batch:
            if pending not in results:  # Alone, it can wait for a lock without delaying the others.
                ensureDeferred(self._send_unordered([pending]))
        await self.deliver(results)

    async def call(
        self,
        batch: Sequence[Pending],
        *,
        is_ordered: bool,
        on_decided: Callable[[Results], None] = lambda decided: None,
    ) -> Results:
        """Return the decisions that the leader makes on *batch*; see `messages.Batch`. A batch of
        one always gets its decision. *on_decided* gets the leader's decisions, if there are any,
        before this node has applied them. Raises NotServedError if no leader replies."""
        if len(batch[0].octets) > CALL_OCTETS_MAX:
            return {batch[0]: Delegated()}

        def note_lost() -> None:
            for pending in batch:
                pending.may_have_effect = True

        decided: Results = {}

        def take(reply: bytes) -> None:
            decisions = messages.parse_decisions(reply)
            if len(batch) > 1 and decisions[0] == Delegated():
                return  # The leader can't parse one of the submissions, or its disk is unfit.
            pairs = zip(batch, decisions, strict=True)
            decided.update({each: found for each, found in pairs if found})
            if decided:
                on_decided(decided)

        arguments = messages.compose_batch([each.octets for each in batch], is_ordered=is_ordered)
        try:
            await self._access.calls.call(
                messages.CHANGE, arguments, self._timeout_s(),
                wait_s=WAIT_S_MAX, has_effect=True, on_lost=note_lost, on_result=take,
            )  # fmt: skip
        except Exception as error:
            if not decided:
                raise
            return dict.fromkeys(decided, error)
        return decided

    async def deliver(self, results: Results) -> None:
        """Let the requests continue with their *results*, in order."""
        slices = Slices(self._reactor)
        for pending, result in results.items():
            await slices.rest()
            if isinstance(result, NotServedError):
                is_unknown = result.may_have_effect or pending.may_have_effect
                error = NotServedError(result.why, result.hint, may_have_effect=is_unknown)
                pending.decided.errback(error)
            elif isinstance(result, Exception):
                pending.decided.errback(result)
            else:
                pending.decided.callback(result)


def first_batch(waiting: Iterable[Pending]) -> list[Pending]:
    """Return as many of the first *waiting* submissions as fit into one call."""
    batch: list[Pending] = []
    octets = 0
    for pending in islice(waiting, messages.BATCH_MAX):
        octets += len(pending.octets)
        if batch and octets > CALL_OCTETS_MAX:
            break
        batch.append(pending)
    return batch
