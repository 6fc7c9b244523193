"""Concurrency limits for long-running requests, per client and in total."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, field

from dns_node.transports.connection_limits import CLIENT
from dns_node.wire.netblock import netblock


class TooManyRequestsError(Exception):
    """The client already has the maximum number of running and waiting requests."""


@dataclass
class _Client:
    slots: asyncio.Semaphore
    requests: int = field(default=0)


class ConcurrencyLimiter:
    """Allows *at_once* concurrent requests in total and *per_client* for each client.  A client may
    have at most *requests_max* requests running or waiting."""

    def __init__(self, at_once: int, per_client: int, requests_max: int):
        self._slots = asyncio.Semaphore(at_once)
        self._per_client, self._requests_max = per_client, requests_max
        self._clients: dict[bytes, _Client] = {}

    @asynccontextmanager
    async def take(self, address: str) -> AsyncIterator[None]:
        """Wait for a free slot for the client at *address*, and hold it while the context is
        active.  Raises TooManyRequestsError."""
        place = netblock(address, *CLIENT)
        client = self._clients.get(place)
        if client is None:
            client = self._clients[place] = _Client(asyncio.Semaphore(self._per_client))
        if client.requests >= self._requests_max:
            raise TooManyRequestsError
        client.requests += 1
        try:
            async with client.slots, self._slots:
                yield
        finally:
            client.requests -= 1
            if not client.requests:
                del self._clients[place]
