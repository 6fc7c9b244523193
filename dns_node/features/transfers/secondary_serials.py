"""Asks the secondary servers of zones for their serials, through the exchange process."""

from collections.abc import Collection
from itertools import count
from typing import Any, Final

from twisted.internet.defer import Deferred, TimeoutError

from dns_node.cluster.event import Event
from dns_node.features.transfers.processes.exchange_control import (
    AskSerials,
    SerialsFound,
    ServerSerial,
)
from dns_node.wire.rrset import WireName

TIMEOUT_S: Final = 60.0

Serials = dict[WireName, list[ServerSerial]]


class SecondarySerials:
    """Passes questions about serials to the exchange process, while that `is_in_use`."""

    def __init__(self, reactor: Any):
        self._reactor = reactor
        self._numbers = count(1)
        self._asked: dict[int, Deferred[SerialsFound]] = {}
        self.is_in_use = False
        """Whether there may be secondary servers."""
        self.asking: Event[[AskSerials]] = Event()

    async def ask(self, apexes: Collection[WireName]) -> Serials | None:
        """Return the answers of each zone's secondary servers, or None if they can't be asked yet.
        Only the leader can ask them."""
        if not self.is_in_use or not apexes:
            return {}
        number = next(self._numbers)
        reply = self._asked[number] = Deferred[SerialsFound]().addTimeout(TIMEOUT_S, self._reactor)
        self.asking.emit(AskSerials(number, tuple(apexes)))
        try:
            found = await reply
        except TimeoutError:
            return None
        finally:
            self._asked.pop(number, None)
        return None if found.serials is None else dict(zip(apexes, found.serials, strict=True))

    def take(self, found: SerialsFound) -> None:
        """Receive the reply of the exchange process."""
        if reply := self._asked.pop(found.number, None):
            reply.callback(found)
