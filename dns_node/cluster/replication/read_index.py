"""Linearizable reads without log entries: ReadIndex (Ongaro's dissertation, section 6.4).

The leader notes its commit index, and asks the voters whether they still follow it. If a majority
does, no other leader has committed anything, so a store that has applied the noted index contains
every acknowledged change. No clock is involved.
"""

from collections.abc import Awaitable, Callable, Set
from typing import Any, Final, Protocol

import msgspec
from twisted.internet.defer import Deferred, ensureDeferred
from twisted.python.failure import Failure

from dns_node.cluster.operations.codec import NOT_MSGPACK, CodecError
from dns_node.cluster.replication.leader_calls import LeaderCalls, NotServedError, Route
from dns_node.cluster.replication.raft_messages import Number

PROBE, CONFIRMATION = "leading?", "leading"
"""Frame kinds for the leader's probe and a voter's confirmation; the body of both is a `_Round`."""
METHOD: Final = "read index"
REPEAT_S: Final = 0.25
PROBES_MAX: Final = 12
"""Maximum number of times that the leader asks the voters to confirm its leadership. If no majority
has answered by then, the read fails."""


class Quorum(Protocol):
    """The replica interface that `ReadIndex` needs to confirm leadership with a majority."""

    node: str

    def find_route(self) -> Route | None:
        """Return the leader's id and term, or None if no leader can be reached."""
        ...

    def find_voters(self) -> Set[str]:
        """Return the voters of the latest configuration in the log, committed or not."""
        ...

    def may_confirm(self, leader: str, term: int) -> bool:
        """Return whether this node counts as a voter that follows *leader* in *term*."""
        ...

    def send(self, node: str, kind: str, body: bytes) -> bool:
        """Send a frame; return False if it was dropped."""
        ...

    async def wait_committed(self) -> None:
        """On the leader: return when the store has all entries that are committed now, including
        those of earlier leaders.  Raises NotServedError."""
        ...


class _Round(msgspec.Struct, frozen=True, array_like=True):
    term: Number
    number: Number


class _Batcher:
    """Shares one run of *work* among concurrent callers. Each caller waits for a run that starts
    after its call."""

    def __init__(self, work: Callable[..., Awaitable[None]]):
        self._work = work
        self._waiting: list[Deferred[None]] = []
        self._is_running = False

    def run(self, *arguments: Any) -> Deferred[None]:
        """Return a Deferred that fires when the next run has finished. It fails if that run, or the
        run in progress, fails."""
        done: Deferred[None] = Deferred()
        self._waiting.append(done)
        if not self._is_running:
            self._is_running = True
            ensureDeferred(self._run_all(arguments))
        return done

    async def _run_all(self, arguments: tuple[Any, ...]) -> None:
        while self._waiting:
            batch, self._waiting, result = self._waiting, [], None
            try:
                await self._work(*arguments)
            except Exception:
                batch, self._waiting, result = batch + self._waiting, [], Failure()
            for done in batch:
                done.callback(None) if result is None else done.errback(result)
        self._is_running = False


class ReadIndex:
    """Implements linearizable reads for the replica *quorum*, which reaches the leader through
    *calls*. *clock* is the reactor."""

    def __init__(self, quorum: Quorum, calls: LeaderCalls, clock: Any):
        self._quorum, self._calls, self._clock = quorum, calls, clock
        self._reads, self._rounds = _Batcher(self._read), _Batcher(self._probe)
        self._round = _Round(0, 0)
        self._confirmed: set[str] = set()
        self._woken: Deferred[None] | None = None
        calls.register(METHOD, self._serve)

    def catch_up(self, timeout_s: float) -> Deferred[None]:
        """Return when the local store has every change that was acknowledged before this call.
        Fails with NotServedError."""
        return self._reads.run(timeout_s)

    async def _read(self, timeout_s: float) -> None:
        await self._calls.call(METHOD, b"", timeout_s)

    async def _serve(self, node: str, arguments: bytes) -> bytes:
        route = self._quorum.find_route()
        await self.confirm(route)
        await self._quorum.wait_committed()
        self._require(route)
        return b""

    async def confirm(self, route: Route | None) -> None:
        """Return once a majority has confirmed that this node was still the leader at the time of
        this call, in the term given by *route*. Raises NotServedError."""
        await self._rounds.run()
        self._require(route)

    def _require(self, route: Route | None) -> Route:
        if route is None or route[0] != self._quorum.node or route != self._quorum.find_route():
            raise NotServedError("the leader has changed")
        return route

    async def _probe(self) -> None:
        quorum = self._quorum
        route = self._require(quorum.find_route())
        self._round, self._confirmed = _Round(route[1], self._round.number + 1), {quorum.node}
        for _ in range(PROBES_MAX):
            if self._has_majority():
                return
            self._woken = woken = Deferred[None]()
            timer = self._clock.callLater(REPEAT_S, self.on_change)
            for node in sorted(quorum.find_voters() - self._confirmed):
                quorum.send(node, PROBE, msgspec.msgpack.encode(self._round))
            await woken
            if timer.active():
                timer.cancel()
            self._require(route)
        raise NotServedError("it can't reach a majority")

    def _has_majority(self) -> bool:
        voters = self._quorum.find_voters()
        return len(voters & self._confirmed) * 2 > len(voters)

    def on_change(self) -> None:
        """Wake the leadership check that is in progress, if any, because the leader may have
        changed."""
        woken, self._woken = self._woken, None
        if woken is not None:
            woken.callback(None)

    def on_probe(self, node: str, body: bytes) -> None:
        """Handle a leadership probe from *node*: send a confirmation if this node follows *node* in
        the probe's term. Raises CodecError if *body* is malformed."""
        if self._quorum.may_confirm(node, _parse(body).term):
            self._quorum.send(node, CONFIRMATION, body)

    def on_confirmation(self, node: str, body: bytes) -> None:
        """Count the confirmation from the voter *node* that this node is still its leader. Raises
        CodecError if *body* is malformed."""
        if _parse(body) == self._round:
            self._confirmed.add(node)
            if self._has_majority():
                self.on_change()


def _parse(body: bytes) -> _Round:
    try:
        return msgspec.msgpack.decode(body, type=_Round)
    except NOT_MSGPACK as error:
        raise CodecError(f"a malformed probe: {error}") from error
