"""Pipelining: changes that don't wait for each other's replies, but are decided in order.

The leader decides a batch from its start. The next batch is sent when the reply arrives, so the
leader works on it while this node applies the previous one. A change that the leader hands back
holds up the later ones until its turn has ended.
"""

from collections.abc import Iterator, Sequence
from typing import Final

from twisted.internet.defer import Deferred, ensureDeferred

from dns_node.cluster.replication.leader_calls import NotServedError
from dns_node.service.changes.batches import Batches, Pending, Results, first_batch
from dns_node.service.changes.leader_messages import Decision, Delegated, Submission, encode

_INTERRUPTED: Final = "INTERRUPTED."


class Turn:
    """The place of one change in *pipeline*, behind the change that has the turn *earlier*. The
    change gets *operation_id*, if there is one."""

    def __init__(self, pipeline: Pipeline, earlier: Turn | None, operation_id: bytes | None):
        self._pipeline, self.operation_id = pipeline, operation_id
        self._ended: Deferred[None] = Deferred()
        self._earlier_ended = earlier._ended if earlier else None

    def submit(self, submission: Submission) -> Deferred[Decision]:
        """Like `Batches.submit`, but the leader decides the earlier changes first."""
        pending = Pending(encode(submission))
        self._pipeline.put(self, pending)
        return pending.decided

    async def wait_for_earlier(self) -> None:
        """Return when all earlier turns have ended. Raises NotServedError if the pipeline has been
        cancelled by then."""
        if self._earlier_ended is not None:
            await self._earlier_ended
            if self._pipeline.is_cancelled:
                raise NotServedError(_INTERRUPTED)

    def end(self) -> None:
        """Say that the change has been answered. All turns must end, in their order."""
        self._pipeline.remove(self)
        self._ended.callback(None)


class Pipeline:
    """Sends changes through *batches* in the order of their turns."""

    def __init__(self, batches: Batches):
        self._batches = batches
        self._undecided: dict[Turn, Pending | None] = {}
        self._last: Turn | None = None
        self._is_sending = False
        self.is_cancelled = False
        """Set this to have the changes refused that are not under way yet."""

    def add_turn(self, operation_id: bytes | None = None) -> Turn:
        """Return the turn for the next change."""
        self._last = turn = Turn(self, self._last, operation_id)
        self._undecided[turn] = None
        return turn

    def put(self, turn: Turn, pending: Pending) -> None:
        """Send the change of *turn* when the earlier ones allow it."""
        self._undecided[turn] = pending
        self._advance()

    def remove(self, turn: Turn) -> None:
        """Let the changes behind *turn* go on."""
        self._undecided.pop(turn, None)
        self._advance()

    def _ready(self) -> Iterator[Pending]:
        for pending in self._undecided.values():
            if pending is None:
                return
            yield pending

    def _advance(self) -> None:
        if not self._is_sending and any(self._ready()):
            self._is_sending = True
            self._batches.call_soon(lambda: ensureDeferred(self._send()))

    async def _send(self) -> None:
        batch = first_batch(self._ready())
        results = await self._decide(batch)
        if next(self._ready(), None) is batch[0]:  # No leader has decided it.
            self._go_on_after(results)
        await self._batches.deliver(results)

    def _go_on_after(self, results: Results) -> None:
        for turn, result in list(zip(self._undecided, results.values(), strict=False)):
            if isinstance(result, Delegated):
                self._undecided[turn] = None
            else:
                del self._undecided[turn]
        self._is_sending = False
        self._advance()

    async def _decide(self, batch: Sequence[Pending]) -> Results:
        """Return the results of the first changes in *batch*, at least one."""
        if self.is_cancelled:
            return dict.fromkeys(batch, NotServedError(_INTERRUPTED))
        try:
            results = await self._batches.call(batch, is_ordered=True, on_decided=self._go_on_after)
        except NotServedError as error:
            # If the call had no effect, each later change still gets its own wait for a leader.
            return dict.fromkeys(batch if error.may_have_effect else batch[:1], error)
        except Exception as error:
            return dict.fromkeys(batch, error)
        return results or await self._decide_first_alone(batch)

    async def _decide_first_alone(self, batch: Sequence[Pending]) -> Results:
        """Like `_decide`, after the leader has handed back the whole batch."""
        if len(lost := [each for each in batch if each.may_have_effect]) > 1:
            # The first might take effect after later ones that an earlier leader has decided.
            return dict.fromkeys(lost, NotServedError("The leader has changed."))
        return await self._decide(batch[:1])
