"""Serves outgoing zone transfers.  Each is read from a single store revision and buffered in a
temporary file."""

import asyncio
import logging
import os
from collections import Counter
from collections.abc import AsyncGenerator, AsyncIterator
from contextlib import aclosing, asynccontextmanager
from dataclasses import dataclass, field
from typing import Final

from dns_node.diagnostics.errors import StoreError
from dns_node.features.transfers.processes.current_views import CurrentViews
from dns_node.features.transfers.processes.growing_file import GrowingFile, StoppedError
from dns_node.features.transfers.processes.messages import (
    ExchangeOutcome,
    FramedPart,
    RelayedRequest,
)
from dns_node.store.reader import LmdbReader
from dns_node.store.shared_store import SharedStore
from dns_node.system.world import World
from dns_node.transfers.response import TransferRequest, TransferResponse, datagram_size_max
from dns_node.transports.connection_limits import CLIENT
from dns_node.wire.codes import FORMERR, QR, REFUSED, SERVFAIL
from dns_node.wire.messages import Message, compose
from dns_node.wire.names import name_text
from dns_node.wire.netblock import netblock
from dns_node.wire.rrtypes import AXFR, SOA
from dns_node.wire.transport import HTTP3, HTTPS, QUIC, UDP
from dns_node.wire.tsig import SIGNATURE_OCTETS_MAX

AT_ONCE_MAX: Final = 20
PER_CLIENT_MAX: Final = 5
"""Maximum number of concurrent transfers per client; further requests wait."""
PART_OCTETS: Final = 1 << 18
REQUESTS_MAX: Final = 50
"""Maximum number of running and waiting transfers per client; further requests get SERVFAIL."""
COPIERS: Final = 2
SMALL_OCTETS: Final = 1 << 20
FREE_PARTS: Final = 4
"""Files larger than `SMALL_OCTETS` may grow only while all files together use at most
1/`FREE_PARTS` of the free disk space.  Slow clients can keep them for hours, and a full disk stops
all changes."""

RATE_MIN: Final = 10_000
"""Minimum transfer rate in octets per second, after a grace period of `TIMEOUT_S`.  Slower clients
are disconnected, because each holds a slot and a file."""
TIMEOUT_S: Final = 60.0

_log = logging.getLogger("dns_node.exchange")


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


def evaluate_request(request: RelayedRequest, message: Message) -> ExchangeOutcome | None:
    """Return the error outcome if *message* is not a valid transfer request for its transport;
    otherwise None."""
    assert message.question is not None
    if request.transport in (HTTPS.name, HTTP3.name, QUIC.name):
        # Workers send one message for each request there; the rest would only fill their memory.
        return ExchangeOutcome(REFUSED, "transfers need TCP or TLS (RFC 9103)")
    if request.is_weak_tls:
        why = 'transfers over TLS need TLS 1.3 and the ALPN "dot" (RFC 9103 section 7)'
        return ExchangeOutcome(REFUSED, why)
    if message.question.qtype == AXFR:
        if request.transport == UDP.name:
            return ExchangeOutcome(FORMERR, "AXFR needs TCP (RFC 5936 section 4.2)")
    elif [(record.owner, record.rrtype) for record in message.authority] != [
        (message.question.qname, SOA)
    ]:
        return ExchangeOutcome(FORMERR, "IXFR needs the client's SOA (RFC 1995 section 3)")
    return None


class OutgoingTransfers:
    """Answers AXFR and IXFR requests from clients that are already authorized."""

    def __init__(self, store: SharedStore, directory: str, views: CurrentViews, *, world: World):
        self._store, self._directory, self._views = store, directory, views
        self._clock, self._threads = world.clock, world.new_pool("transfer", COPIERS)
        self._places = ConcurrencyLimiter(AT_ONCE_MAX, PER_CLIENT_MAX, REQUESTS_MAX)
        self._files: set[GrowingFile] = set()
        self.counts: Counter[str] = Counter()

    def stop(self) -> None:
        """Shut down the thread pool that writes transfers."""
        self._threads.shutdown()

    async def answer(
        self, request: RelayedRequest, message: Message, *, may_update: bool = False
    ) -> AsyncIterator[bytes]:
        """Yield the transfer that *message* requests: single messages if it is TSIG-signed,
        otherwise `FramedPart` chunks of any size.

        *may_update* says whether the client may also change the zone.  Raises StoreError before the
        first message, and ConnectionError if the transfer is aborted later.
        """
        try:
            async with (
                self._places.take(request.address),
                aclosing(self._transfer(request, message, may_update)) as replies,
            ):
                async for reply in replies:
                    yield reply
            self.counts["transfers"] += 1
        except TooManyRequestsError:
            reply = compose(Message(message.message_id, 0, QR, SERVFAIL, message.question))
            yield reply

    async def _transfer(
        self, request: RelayedRequest, message: Message, may_update: bool
    ) -> AsyncGenerator[bytes]:
        """Yield the reply from a temporary file while a thread is still writing the zone to it."""
        file = GrowingFile(self._directory)
        self._files.add(file)
        loop = asyncio.get_running_loop()
        copying = loop.run_in_executor(
            self._threads, self._copy, request, message, may_update, file
        )
        client_s, sent = 0.0, 0
        try:
            while reply := await _read_next(file, is_signed=message.tsig is not None):
                before_s = self._clock.monotonic()
                yield reply
                client_s += self._clock.monotonic() - before_s
                sent += len(reply)
                if sent < (client_s - TIMEOUT_S) * RATE_MIN:
                    raise ConnectionAbortedError("the client is reading too slowly")
        except (StoreError, OSError) as error:
            if not sent:
                raise StoreError(f"the zone can't be copied: {error}") from error
            _log.warning("a transfer to %s was aborted: %s", request.address, error)
            raise ConnectionAbortedError from error
        finally:
            file.stop()
            await copying
            file.close()
            self._files.discard(file)

    def _copy(
        self, request: RelayedRequest, message: Message, may_update: bool, file: GrowingFile
    ) -> None:
        octets_max = None
        if request.transport == UDP.name:
            octets_max = datagram_size_max(message, SIGNATURE_OCTETS_MAX)
        try:
            with self._store.snapshot() as snapshot:
                view_name = self._find_view(snapshot, request, message, may_update)
                asked = TransferRequest(request.octets, message, octets_max, view_name)
                response = TransferResponse(snapshot, asked)
                for part in response.compose():
                    if file.size_octets > SMALL_OCTETS:
                        self._check_space()
                    file.write(part)
            _log_transfer(request, asked, response)
            file.end()
        except StoppedError:
            pass
        except Exception as error:
            file.end(error)

    def _find_view(
        self, snapshot: LmdbReader, request: RelayedRequest, message: Message, may_update: bool
    ) -> str:
        """Return the view whose records the client gets.  It is determined again from the
        transfer's own snapshot, because the request may have waited long.  Raises StoreError if the
        zone has become private."""
        assert message.question is not None
        views, key = self._views.read(snapshot), message.tsig.account_key if message.tsig else None
        if not views.is_visible(message.question.qname, views.name_of(request.address, key)):
            raise StoreError("the zone was removed meanwhile.")
        return views.records_for(request.address, key, may_update=may_update)

    def _check_space(self) -> None:
        """Raise StoreError if the temporary files of running transfers use too much disk space."""
        disk = os.statvfs(self._directory)
        # The event loop may change the set meanwhile, but not while it is copied.
        taken = sum(file.size_octets for file in tuple(self._files))
        if taken > disk.f_bavail * disk.f_frsize // FREE_PARTS:
            raise StoreError("transfers take too much disk space.")


async def _read_next(file: GrowingFile, *, is_signed: bool) -> bytes:
    """Return the next part of the transfer in *file*, or b'' at the end. If the transfer
    *is_signed* with TSIG, the part is one DNS message; otherwise it is a `FramedPart` of the octets
    available."""
    if not is_signed:
        return FramedPart(await file.read_some(PART_OCTETS))
    head = await file.read(2)
    return await file.read(int.from_bytes(head, "big")) if head else b""


def _log_transfer(
    request: RelayedRequest, asked: TransferRequest, response: TransferResponse
) -> None:
    """Log the transfer: AXFR at INFO level, because it is rare and expensive, and IXFR at DEBUG
    level."""
    message = asked.message
    assert message.question is not None
    zone, key = name_text(message.question.qname), message.tsig and name_text(message.tsig.key_name)
    _log.log(
        logging.INFO if response.is_whole else logging.DEBUG,
        "%s of %s serial %d to %s%s%s", "AXFR" if response.is_whole else "IXFR", zone,
        response.serial, request.address, f" with key {key}" if key else "",
        f" in the view {asked.view_name}" if asked.view_name else "",
    )  # fmt: skip
