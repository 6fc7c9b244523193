"""The requests of the exchange process that the node answers: updates and catch-ups."""

from collections.abc import Callable
from itertools import count
from typing import Final

from msgspec import Struct

from dns_node.features.transfers.processes.admission import Admitted
from dns_node.features.transfers.processes.exchange_control import (
    CatchUp,
    ForwardedUpdate,
    UpdateBatch,
    UpdateResult,
)
from dns_node.system.world import Clock
from dns_node.transports.relaying import CaughtUp
from dns_node.wire.codes import NOERROR, SERVFAIL

RESULT_S: Final = 30.0

_BUSY: Final = "too much to do; try again"
_UNKNOWN: Final = "it is not known whether the update was made; send the same message again"

TakeResult = Callable[[UpdateResult], None]


class NodeRequests:
    """Asks the node through *send*, which returns whether it has sent a message. *call_soon* runs
    a function when the requests that have already arrived are processed."""

    def __init__(
        self,
        send: Callable[[Struct], bool],
        call_soon: Callable[[Callable[[], None]], object],
        clock: Clock,
    ):
        self._send, self._call_soon, self._clock = send, call_soon, clock
        # The node may still send results that were meant for an earlier process.
        self._numbers = count(clock.monotonic_ns())
        self._pending: dict[int, tuple[TakeResult, float]] = {}
        self._unsent: list[ForwardedUpdate] = []

    def forward(
        self, octets: bytes, admitted: Admitted, take: TakeResult, *, may_be_retry: bool
    ) -> None:
        """Have the update *octets* applied, and call *take* once with the result."""
        if not self._unsent:
            self._call_soon(self._send_updates)
        actor = admitted.actor
        update = ForwardedUpdate(
            self._register(take),
            octets,
            actor.address,
            account=None if actor.account is None else actor.name,
            view_name=admitted.view_name,
            principal=actor.name if actor.grantors else "",
            grantors=actor.grantors,
            reads=admitted.reads,
            may_be_retry=may_be_retry,
        )
        self._unsent.append(update)

    def catch_up(self, done: CaughtUp, *, is_limited: bool) -> None:
        """Have the node catch up and send its keys, and then call *done*; see `CatchUp`."""
        number = self._register(lambda result: done(result.rcode == NOERROR))
        if not self._send(CatchUp(number, is_limited)):
            self.take(UpdateResult(number, SERVFAIL, _BUSY))

    def take(self, result: UpdateResult) -> None:
        """Pass *result* to its request, unless that has expired."""
        if pending := self._pending.pop(result.number, None):
            pending[0](result)

    def expire(self, now_s: float) -> None:
        """Fail the requests that have waited for `RESULT_S` at the monotonic time *now_s*."""
        for number, (_, began_s) in list(self._pending.items()):
            if now_s - began_s >= RESULT_S:
                self.take(UpdateResult(number, SERVFAIL, _UNKNOWN))

    def _register(self, take: TakeResult) -> int:
        number = next(self._numbers)
        self._pending[number] = take, self._clock.monotonic()
        return number

    def _send_updates(self) -> None:
        updates, self._unsent = self._unsent, []
        if not self._send(UpdateBatch(updates)):
            for each in updates:
                self.take(UpdateResult(each.number, SERVFAIL, _BUSY))
