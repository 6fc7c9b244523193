"""The sequencer: the leader evaluates requests serially, and appends one log entry per batch.

A batch begins when the store has applied the whole log. The store thread opens a transaction,
evaluates a request, applies its command, and evaluates the next request against the result. Then it
rolls the transaction back: the commands take effect only through the log, as on every other node.
The store thread keeps what they wrote, so that it need not evaluate them again (`trial`).

If the majority is far away, a batch may also begin while earlier batches are still on their way.
Its transaction then repeats their writes first.

A decision is reported when the entry of its batch is applied. If the batch has no entry, it is
reported when the earlier batches are applied and a majority has confirmed the leader. So a refusal
or "nothing to change" is never based on an entry that may be lost, or on the stale store of a
deposed leader.
"""

from collections import deque
from collections.abc import Awaitable, Callable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Any, Final

import msgspec
from twisted.internet.defer import Deferred
from twisted.python.failure import Failure

from dns_node.cluster.operations.command import (
    ENTRY_SIZE_OCTETS_MAX,
    Command,
    Outcome,
    compose_command,
    compose_entry,
    parse_command,
)
from dns_node.cluster.replication.applier import Applier, Outcomes
from dns_node.cluster.replication.fair_queue import FairQueue
from dns_node.cluster.replication.leader_calls import NotServedError, Route
from dns_node.cluster.replication.trial import Trial
from dns_node.diagnostics.errors import DamageError
from dns_node.store.checksums import BAD_PAGE
from dns_node.store.lmdb_snapshot import LmdbSnapshot

REQUEST_OCTETS_MIN: Final = 2048
"""Minimum cost that a step is charged in the `FairQueue`, however small it is."""
BATCH_OCTETS_MAX: Final = 128 * REQUEST_OCTETS_MIN
SPLIT_OCTETS_MIN: Final = 32 * REQUEST_OCTETS_MIN
"""Beyond this size, a batch takes only about half of the load of the waiting requests and the last
batch together. The leader then decides one half of the clients' requests while the other nodes
apply the other half."""
COMMAND_OCTETS_MAX: Final = ENTRY_SIZE_OCTETS_MAX // 2
"""Maximum size of one command. A batch also ends once its commands reach this size in total."""
BATCH_S_MAX: Final = 0.25
"""A batch also ends after this time, so that a slow machine answers before the deadline."""
BATCHES_IN_FLIGHT: Final = 4
"""Maximum number of batches under way, and so the number that begin in one round trip."""
FAR_S: Final = 0.01
"""If the round trip to a majority is shorter than this, only one batch is under way at a time.
Waiting then costs less than having more and smaller batches."""


class TooLargeError(Exception):
    """The command for a request does not fit into an entry, and was not appended."""


@dataclass(slots=True, eq=False)
class _Request:
    node: str
    actor: str
    load_octets: int
    steps: Sequence[Callable[[LmdbSnapshot], object]]
    is_last: Callable[[object], bool]
    deadline_s: float
    done: Deferred[bool] = field(default_factory=Deferred)
    """Fires with True if the request's batch produced a log entry, otherwise with False."""
    decisions: list[Any] = field(default_factory=list)
    """The result or exception of each step. A command is later replaced by its outcome."""


@dataclass(slots=True, eq=False)
class _Batch:
    """A batch of requests. *payload* is its log entry, if it has commands."""

    requests: list[_Request]
    began_s: float
    commands: Sequence[Command] = ()
    is_decided: bool = False
    payload: bytes | None = None
    is_appended: bool = False

    @property
    def is_in_log(self) -> bool:
        """Whether the batch is decided, and has nothing left to append."""
        return self.is_decided and (self.is_appended or self.payload is None)


class Sequencer:
    """Queues change requests on the leader and evaluates them serially, in batches.

    *seconds* is a monotonic clock, and *deadline_seconds* the `DeadlineClock`. *kick()* schedules a
    step of the replica, and *confirm(route)* is `ReadIndex.confirm`.
    """

    def __init__(
        self,
        seconds: Callable[[], float],
        deadline_seconds: Callable[[], float],
        kick: Callable[[], None],
        confirm: Callable[[Route | None], Awaitable[None]],
    ):
        self._seconds, self._kick, self._confirm = seconds, kick, confirm
        self._deadline_seconds = deadline_seconds
        self._queue: FairQueue[_Request] = FairQueue()
        self._pending: dict[_Request, None] = {}
        self._under_way: deque[_Batch] = deque()
        self._route: Route | None = None
        self._last_octets = 0
        self.batches = 0
        """The number of batches that were decided."""

    async def decide[Other](
        self,
        node: str,
        actor: str,
        size_octets: int,
        decide: Callable[[LmdbSnapshot], Command | Other],
        timeout_s: float,
    ) -> Outcome | Other:
        """Call *decide* on a snapshot that includes all earlier requests, and return its result. If
        the result is a command, commit it and return its outcome instead.

        *decide* runs in the store thread and must be fast; its exceptions propagate. Raises
        TooLargeError if the command does not fit into a log entry. Raises NotServedError if this
        node is not (or no longer) the leader, the queue is full, or the request times out.
        """
        (decision,) = await self.decide_steps(node, actor, size_octets, [decide], timeout_s)
        if isinstance(decision, Exception):
            raise decision
        return decision

    async def decide_steps[Other](
        self,
        node: str,
        actor: str,
        size_octets: int,
        steps: Sequence[Callable[[LmdbSnapshot], Command | Other]],
        timeout_s: float,
        is_last: Callable[[object], bool] = lambda decision: False,
    ) -> list[Outcome | Other | Exception]:
        """Like `decide`, for several *steps* in order, whose commands share one log entry.

        Return the results of the first steps, at least one. The others are not called if the batch
        is full, or after a result for which *is_last* is true, or after an exception, which is
        returned as a result.
        """
        if (route := self._route) is None:
            raise NotServedError("not the leader")
        if self._queue.is_full_for(node, actor):
            raise NotServedError("too many changes are waiting")
        load_octets = max(size_octets, REQUEST_OCTETS_MIN * len(steps))
        deadline_s = self._deadline_seconds() + timeout_s
        request = _Request(node, actor, load_octets, steps, is_last, deadline_s)
        self._pending[request] = None
        self._queue.put(request)
        self._kick()
        if not await request.done:
            await self._confirm(route)
        return request.decisions

    @property
    def has_work(self) -> bool:
        """Whether any change request is queued, or a batch of them is in progress."""
        return bool(self._queue or self._under_way)

    @property
    def is_waiting(self) -> bool:
        """Whether requests wait for the next batch."""
        return bool(self._queue)

    @property
    def is_deciding(self) -> bool:
        """Whether the store thread is working on a batch; nothing may be appended meanwhile."""
        return bool(self._under_way) and not self._under_way[-1].is_decided

    @property
    def entries_in_flight(self) -> int:
        """The number of this sequencer's log entries that are appended but not applied yet."""
        return sum(batch.is_appended for batch in self._under_way)

    def begin(self, applier: Applier, round_trip_s: float) -> None:
        """Start evaluating the next batch of requests, if it is due. The store must have applied
        the whole log, except for the `entries_in_flight`. *round_trip_s* is the time in which this
        node reaches a majority."""
        if not self._queue or not self._is_due(round_trip_s):
            return
        requests: list[_Request] = []
        octets, half_octets = 0, (self._queue.octets + self._last_octets) // 2
        octets_max = min(max(half_octets, SPLIT_OCTETS_MIN), BATCH_OCTETS_MAX)
        while self._queue:
            if requests and octets + self._queue.first().load_octets // 2 > octets_max:
                break
            if (request := self._queue.take()) in self._pending:
                requests.append(request)
                octets += request.load_octets
        if requests:
            self._last_octets = octets
            earlier = [batch.payload for batch in self._under_way if batch.payload]
            self._under_way.append(batch := _Batch(requests, self._seconds()))
            work = partial(_decide_or_fail, requests, earlier, self._seconds)
            applier.run_trial(work, partial(self._decided, batch))

    def _is_due(self, round_trip_s: float) -> bool:
        if not self._under_way:
            return True
        last = self._under_way[-1]
        if round_trip_s < FAR_S or not last.is_in_log:
            return False
        has_waited = self._seconds() - last.began_s >= round_trip_s / BATCHES_IN_FLIGHT
        return has_waited and len(self._under_way) < BATCHES_IN_FLIGHT

    def _decided(self, batch: _Batch, result: tuple[int, bytes | None]) -> None:
        if batch not in self._under_way:
            return
        count, batch.payload = result
        for request in batch.requests[count:]:
            self._queue.put(request)
        batch.requests, batch.is_decided = batch.requests[:count], True
        decisions = (each for request in batch.requests for each in request.decisions)
        batch.commands = [each for each in decisions if isinstance(each, Command)]
        self.batches += 1
        self.on_outcomes([])
        self._kick()

    def take_entry(self) -> bytes | None:
        """Return the log entry for the batch that has been evaluated, or None if there is none. The
        caller must append it."""
        batch = self._under_way[-1] if self._under_way else None
        if batch is None or batch.payload is None or batch.is_appended:
            return None
        batch.is_appended = True
        return batch.payload

    def on_outcomes(self, outcomes: Outcomes) -> None:
        """Complete the oldest batches, as far as they have no entry or *outcomes* shows that their
        entries were applied."""
        known = dict(outcomes) if self._under_way else {}
        while self._under_way:
            batch = self._under_way[0]
            if not batch.is_in_log:
                return
            if any(command.operation_id not in known for command in batch.commands):
                return
            self._under_way.popleft()
            for request in batch.requests:
                request.decisions = [
                    known[each.operation_id] if isinstance(each, Command) else each
                    for each in request.decisions
                ]
            self._finish(batch.requests, has_entry=batch.is_appended)

    def _finish(self, requests: Sequence[_Request], *, has_entry: bool) -> None:
        for request in requests:
            if request in self._pending:
                del self._pending[request]
                request.done.callback(has_entry)

    def on_leader(self, route: Route | None) -> None:
        """Fail all pending requests, because the leader or term has changed. *route* is this node
        and its term if it is now the leader, otherwise None."""
        appended = {e for batch in self._under_way if batch.is_appended for e in batch.requests}
        self._under_way, self._route, self._queue = deque(), route, FairQueue()
        for request in list(self._pending):
            self._fail(request, "the leader has changed", may_have_effect=request in appended)

    def tick(self) -> None:
        """Fail the requests that are overdue."""
        now_s = self._deadline_seconds()
        for request in [each for each in self._pending if each.deadline_s <= now_s]:
            is_taken = any(request in batch.requests for batch in self._under_way)
            self._fail(request, "its log is not making progress", may_have_effect=is_taken)

    def _fail(self, request: _Request, why: str, *, may_have_effect: bool) -> None:
        if request in self._pending:
            del self._pending[request]
            request.done.errback(Failure(NotServedError(why, may_have_effect=may_have_effect)))


def _decide_or_fail(
    requests: Sequence[_Request],
    earlier: Sequence[bytes],
    seconds: Callable[[], float],
    trial: Trial,
) -> tuple[int, bytes | None]:
    """Like `_decide`, but if a command needs a damaged row, only this batch fails."""
    try:
        return _decide(requests, earlier, seconds, trial)
    except DamageError as error:
        damage = error
    except BAD_PAGE as error:  # In a store without checksums.
        damage = trial.transaction.damage.report(str(error))
    for request in requests:
        request.decisions = [damage]
    return len(requests), None


def _decide(
    requests: Sequence[_Request],
    earlier: Sequence[bytes],
    seconds: Callable[[], float],
    trial: Trial,
) -> tuple[int, bytes | None]:
    """Evaluate *requests* in order, after the *earlier* entries, until the batch is full. Return
    the number evaluated, and the entry (None if there are no commands)."""
    schema = trial.transaction.meta().schema
    commands: list[msgspec.Raw] = []
    size_octets, end_s = 0, seconds() + BATCH_S_MAX
    # A lone command is evaluated only from the log, at the same time as on the followers.
    is_alone = len(requests) == len(requests[0].steps) == 1
    for payload in earlier:
        trial.apply_earlier(payload)
    for request, step in _due_steps(requests):
        try:
            if isinstance(decision := step(trial.transaction), Command):
                if len(octets := compose_command(decision)) > COMMAND_OCTETS_MAX:
                    raise TooLargeError
                decision = parse_command(octets)
                commands.append(msgspec.Raw(octets))
                size_octets += len(octets)
        except Exception as error:
            decision = error
        request.decisions.append(decision)
        if isinstance(decision, Command) and not is_alone:
            trial.apply_command(decision)
        if size_octets >= COMMAND_OCTETS_MAX or seconds() >= end_s:
            break
    count = sum(bool(request.decisions) for request in requests)
    if not commands:
        return count, None
    payload = compose_entry(commands, schema)
    if not is_alone:
        trial.end_entry(payload)
    return count, payload


def _due_steps(
    requests: Sequence[_Request],
) -> Iterator[tuple[_Request, Callable[[LmdbSnapshot], object]]]:
    """Yield the steps to call. The caller records each decision before it takes the next step."""
    for request in requests:
        for step in request.steps:
            yield request, step
            if isinstance(last := request.decisions[-1], Exception) or request.is_last(last):
                break
