"""Has the node commit transferred zones. Small zones that are ready together share one change."""

import asyncio
import socket
from collections import deque
from collections.abc import Callable, Coroutine, Iterable
from concurrent.futures import Executor
from contextlib import suppress
from itertools import count
from pathlib import Path
from typing import Any, Final

import msgspec

from dns_node.features.transfers.processes.copy_list import Transferred
from dns_node.features.transfers.processes.handover import OUTDATED, Handover, write_handover
from dns_node.features.transfers.processes.incoming import Outdated
from dns_node.system.typed_messages import send_message
from dns_node.transfers.client import TransferError

RRSETS_AT_ONCE: Final = 2000
"""Limits a shared change, so that the node applies it without a long pause."""
ZONES_WAITING_MAX: Final = 200
GATHER_S: Final = 0.05
COMMIT_TIMEOUT_S: Final = 900.0


class Commits:
    """Writes handover files to *directory*, and announces them on *channel*."""

    def __init__(
        self,
        directory: Path,
        channel: socket.socket,
        threads: Executor,
        start: Callable[[Coroutine[Any, Any, None]], None],
    ):
        self._directory, self._channel = directory, channel
        self._threads, self._start = threads, start
        self.room = asyncio.Semaphore(ZONES_WAITING_MAX)
        """To be held during `commit`, so that transfers don't outrun the node."""
        self._numbers = count(1)
        self._replies: dict[int, asyncio.Future[str]] = {}
        self._waiting: deque[tuple[Handover, asyncio.Future[bool]]] = deque()
        self._is_sharing = False
        for path in directory.glob("handover-*"):
            path.unlink()

    async def commit(self, handover: Handover, slices: Iterable[msgspec.Raw]) -> None:
        """Return when the node has stored the zone. Raises Outdated, TransferError and OSError."""
        if not handover.names and _size(handover) <= RRSETS_AT_ONCE:
            is_done: asyncio.Future[bool] = asyncio.get_running_loop().create_future()
            self._waiting.append((handover, is_done))
            if not self._is_sharing:
                self._is_sharing = True
                self._start(self._commit_waiting())
            if await is_done:
                return
        # After a shared change has failed, each zone finds out whether it was the cause.
        if why := await self._hand_over([handover], slices):
            raise Outdated if why == OUTDATED else TransferError(why)

    async def _commit_waiting(self) -> None:
        await asyncio.sleep(GATHER_S)
        while self._waiting:
            some, size = [], 0
            while self._waiting and size < RRSETS_AT_ONCE:
                some.append(self._waiting.popleft())
                size += _size(some[-1][0])
            is_stored = False
            with suppress(OSError):
                is_stored = len(some) > 1 and not await self._hand_over([each for each, _ in some])
            for _, is_done in some:
                is_done.set_result(is_stored)
        self._is_sharing = False

    async def _hand_over(self, zones: list[Handover], slices: Iterable[msgspec.Raw] = ()) -> str:
        """Ask the node to propose *zones*.  Return '' on success, otherwise the reason."""
        loop, number = asyncio.get_running_loop(), next(self._numbers)
        path = self._directory / f"handover-{number}"
        self._replies[number] = reply = loop.create_future()
        try:
            await loop.run_in_executor(self._threads, write_handover, path, zones, slices)
            async with asyncio.timeout(COMMIT_TIMEOUT_S):
                while not send_message(self._channel, Transferred(number, str(path))):
                    await asyncio.sleep(GATHER_S)
                return await reply
        except TimeoutError:
            return "timed out waiting for the node to store the zone"
        finally:
            del self._replies[number]
            path.unlink(missing_ok=True)

    def on_taken(self, number: int, why: str) -> None:
        """Take the node's reply to the request *number*."""
        if (reply := self._replies.get(number)) is not None and not reply.done():
            reply.set_result(why)


def _size(handover: Handover) -> int:
    return len(handover.adds) + len(handover.removes)
