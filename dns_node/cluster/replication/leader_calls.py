"""Remote procedure calls from any member to the leader.

A call waits for a leader, and is sent again when the leader or the connection changes. It returns
once the caller's own store has applied everything that the leader had applied when it replied.

A call carries the term for which it was sent, and a leader of any other term rejects it. So a frame
that was delayed in the network has no effect after a later leader has answered the same call.
"""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from itertools import count
from typing import Any, Final, Literal, Protocol

import msgspec
from twisted.internet.defer import Deferred, ensureDeferred
from twisted.logger import Logger

from dns_node.cluster.operations.codec import NOT_MSGPACK, CodecError
from dns_node.cluster.replication.raft_messages import Number
from dns_node.diagnostics.errors import DamageError, StoreError

CALL, REPLY = "call", "reply"
"""Frame kinds for a call and its reply."""
TICK_S: Final = 0.1
CALLS_MAX: Final = 8192
"""Maximum number of calls of one member that the leader works on at the same time."""

Handler = Callable[[str, bytes], Awaitable[bytes]]
"""Serves a call on the leader: takes the caller's node id and the arguments, and returns the
result. May raise NotServedError."""
Route = tuple[str, int]
"""A leader and its term."""

_log = Logger(namespace="dns_node.cluster")


class NotServedError(StoreError):
    """No leader has served the call. *why* is the reason and *hint* says what to do. Unless
    *may_have_effect* is set, the call certainly had no effect."""

    def __init__(self, why: str, hint: str = "Try again.", *, may_have_effect: bool = False):
        super().__init__(f"{why} {hint}")
        self.why, self.hint, self.may_have_effect = why, hint, may_have_effect


class Cluster(Protocol):
    """The replica interface that `LeaderCalls` needs to find and reach the leader."""

    node: str

    @property
    def applied_index(self) -> int:
        """The index of the last entry applied to the local store."""
        ...

    def find_route(self) -> Route | None:
        """Return the leader's id and term, or None if no leader can be reached."""
        ...

    def find_outage(self, refusal: str, *, is_overdue: bool) -> NotServedError | None:
        """Return an error that explains why no leader answers; None if the call is not overdue and
        waiting may help. *refusal* is the last reason that a leader gave."""
        ...

    def send(self, node: str, kind: str, body: bytes) -> bool:
        """Send a frame; return False if it was dropped."""
        ...


class _Call(msgspec.Struct, frozen=True, array_like=True):
    number: Number
    term: Number
    method: str
    arguments: bytes


class _Reply(msgspec.Struct, frozen=True, array_like=True):
    """The leader's reply. *body* is the result if *status* is `served`, otherwise the reason for
    the failure."""

    number: Number
    status: Literal["served", "declined", "unknown"]
    body: bytes
    applied_index: Number = 0


@dataclass(slots=True, eq=False)
class _Wait:
    """A caller that is waiting for a reply or for a condition. *done* fires with the reply to its
    call, or with None once *is_over()* is true."""

    is_over: Callable[[], bool]
    done: Deferred[_Reply | None]
    leader: str = ""


_encode: Final = msgspec.msgpack.Encoder().encode
_calls: Final = msgspec.msgpack.Decoder(_Call)
_replies: Final = msgspec.msgpack.Decoder(_Reply)


class LeaderCalls:
    """The client and server for remote procedure calls from a member to the leader.

    *clock* is the reactor, and *deadline_seconds* the `DeadlineClock`. *first_number* is the first
    call number. It must differ between runs of the node, so that a reply to a call from before a
    restart is ignored.
    """

    def __init__(
        self, cluster: Cluster, clock: Any, deadline_seconds: Callable[[], float], first_number: int
    ):
        self._cluster, self._clock, self._deadline_seconds = cluster, clock, deadline_seconds
        self._handlers: dict[str, Handler] = {}
        self._serving: dict[str, int] = {}
        self._numbers = count(first_number)
        self._waits: dict[int, _Wait] = {}
        self._behind: set[int] = set()
        """The keys of the waits whose condition must be checked again when the local store applies
        more entries."""
        self._timer: Any = None

    # The caller's side

    async def call(
        self,
        method: str,
        arguments: bytes,
        timeout_s: float,
        *,
        wait_s: float = 0.0,
        has_effect: bool = False,
        on_lost: Callable[[], None] = lambda: None,
        on_result: Callable[[bytes], None] = lambda result: None,
    ) -> bytes:
        """Call *method* on the leader and return its result. A call with *has_effect* must be
        idempotent. *on_lost* is called for each attempt whose outcome is not known. *on_result*
        gets the result as soon as it arrives, when the local store may still be behind.

        Raises NotServedError if no leader answers within *timeout_s*, or if the local store does
        not catch up within another *timeout_s*. A leader that stays reachable is allowed an
        additional *wait_s*. These times stretch while data is arriving over a slow link.
        """
        seconds = self._deadline_seconds
        deadline_s = seconds() + timeout_s

        def is_late() -> bool:
            return bool(seconds() >= deadline_s + wait_s)

        may_have_effect, refusal = False, ""
        try:
            while True:
                reply = await self._send(method, arguments, is_late, has_effect)
                if reply is not None and reply.status == "served":
                    may_have_effect = has_effect
                    on_result(reply.body)
                    await self._wait_applied(reply.applied_index, timeout_s)
                    return reply.body
                if reply is not None:
                    if reply.status == "unknown":
                        may_have_effect = has_effect
                        on_lost()
                    refusal = reply.body.decode(errors="replace")
                is_overdue = seconds() >= deadline_s
                outage = self._cluster.find_outage(refusal, is_overdue=is_overdue)
                if outage is not None and (is_overdue or not may_have_effect):
                    raise outage
                await self._wait(lambda: True)
        except NotServedError as error:
            error.may_have_effect = may_have_effect
            raise

    def call_soon(self, function: Callable[[], object]) -> None:
        """Call the local *function* in the next iteration of the reactor."""
        self._clock.callLater(0, function)

    def notify(self, method: str, arguments: bytes) -> None:
        """Send a call once, without retries, and ignore the result. Does nothing unless a leader
        is reachable."""
        if (route := self._cluster.find_route()) is not None:
            self._transmit(route[0], _Call(next(self._numbers), route[1], method, arguments))

    async def _send(
        self, method: str, arguments: bytes, is_late: Callable[[], bool], has_effect: bool
    ) -> _Reply | None:
        """Make one attempt to call *method* on the leader, and return the reply; None if nothing
        was sent."""
        cluster = self._cluster
        if (route := cluster.find_route()) is None:
            return None
        leader, term = route
        number = next(self._numbers)

        def is_over() -> bool:
            if not has_effect and cluster.find_outage("", is_overdue=False):
                return True
            return cluster.find_route() != route or is_late()

        replied = self._wait(is_over, number, leader)
        if not self._transmit(leader, _Call(number, term, method, arguments)):
            del self._waits[number]
            return None
        return await replied or _Reply(number, "unknown", b"")

    def _transmit(self, leader: str, call: _Call) -> bool:
        if leader != self._cluster.node:
            return self._cluster.send(leader, CALL, _encode(call))
        ensureDeferred(self._serve(leader, call))
        return True

    async def _wait_applied(self, index: int, timeout_s: float) -> None:
        if not await self.wait_for_store(lambda: self._cluster.applied_index >= index, timeout_s):
            lag = index - self._cluster.applied_index
            why = f"CATCHING UP: this node lacks {lag} entries of the log."
            raise NotServedError(why, "Try again, or ask another node.")

    async def wait_for_store(self, is_reached: Callable[[], bool], timeout_s: float) -> bool:
        """Return whether *is_reached()* becomes true in time, as the local store advances."""
        seconds = self._deadline_seconds
        if not is_reached():
            number, end_s = next(self._numbers), seconds() + timeout_s
            self._behind.add(number)
            await self._wait(lambda: is_reached() or seconds() >= end_s, number)
            self._behind.discard(number)
        return is_reached()

    def _wait(
        self, is_over: Callable[[], bool], number: int | None = None, leader: str = ""
    ) -> Deferred[_Reply | None]:
        wait = _Wait(is_over, Deferred(), leader)
        self._waits[next(self._numbers) if number is None else number] = wait
        if self._timer is None:
            self._timer = self._clock.callLater(TICK_S, self._tick)
        return wait.done

    def _tick(self) -> None:
        self.on_change()
        self._timer = self._clock.callLater(TICK_S, self._tick) if self._waits else None

    def _end(self, numbers: list[int]) -> None:
        for number in numbers:
            if (wait := self._waits.get(number)) is not None and wait.is_over():
                self._waits.pop(number).done.callback(None)

    def on_change(self) -> None:
        """Wake the pending calls that must retry or time out, as after a leader change."""
        self._end(list(self._waits))

    def on_applied(self) -> None:
        """Complete the calls that were only waiting for the local store to catch up."""
        self._end(sorted(self._behind))

    def on_disconnected(self, node: str) -> None:
        """Retry the calls that were in flight on the lost connection to *node*."""
        for number in [number for number, wait in self._waits.items() if wait.leader == node]:
            if (wait := self._waits.pop(number, None)) is not None:
                wait.done.callback(None)

    def on_reply(self, node: str, body: bytes) -> None:
        """Handle a reply from *node*; raises CodecError if it is malformed."""
        self._take_reply(node, _parse(_replies, body))

    def _take_reply(self, node: str, reply: _Reply) -> None:
        wait = self._waits.get(reply.number)
        if wait is not None and wait.leader == node:
            self._waits.pop(reply.number).done.callback(reply)

    # The leader's side

    def register(self, method: str, handler: Handler) -> None:
        """Answer calls of *method* with *handler* while this node leads."""
        self._handlers[method] = handler

    def on_call(self, node: str, body: bytes) -> None:
        """Handle a call from the member *node*; raises CodecError if it is malformed."""
        ensureDeferred(self._serve(node, _parse(_calls, body)))

    async def _serve(self, node: str, call: _Call) -> None:
        self._serving[node] = self._serving.get(node, 0) + 1
        try:
            result = await self._find_handler(node, call)(node, call.arguments)
            reply = _Reply(call.number, "served", result, self._cluster.applied_index)
        except NotServedError as error:
            why = error.why.removesuffix(".").encode()
            reply = _Reply(call.number, "unknown" if error.may_have_effect else "declined", why)
        except DamageError:
            reply = _Reply(call.number, "unknown", b"its store is damaged")
        except NOT_MSGPACK:
            reply = _Reply(call.number, "declined", b"the call is malformed")
        except Exception:
            _log.failure("a call of node {node} failed", node=node)
            reply = _Reply(call.number, "unknown", b"internal error; see the leader's log")
        self._serving[node] -= 1
        if not self._serving[node]:
            del self._serving[node]
        if node == self._cluster.node:
            self._take_reply(node, reply)
        else:
            self._cluster.send(node, REPLY, _encode(reply))

    def _find_handler(self, node: str, call: _Call) -> Handler:
        if self._cluster.find_route() != (self._cluster.node, call.term):
            raise NotServedError("not the leader")
        if self._serving[node] > CALLS_MAX:
            raise NotServedError("too many requests are pending")
        if call.method not in self._handlers:
            raise NotServedError("its release does not support this request")
        return self._handlers[call.method]


def _parse(decoder: msgspec.msgpack.Decoder[Any], body: bytes) -> Any:
    try:
        return decoder.decode(body)
    except NOT_MSGPACK as error:
        raise CodecError(f"a malformed call or reply: {error}") from error
