"""The exchange process, which handles transfers, updates and NOTIFY for a node's workers.

It is a separate process so that a flood of updates or a large transfer blocks neither queries nor
the node.

Its startup parameters are passed in the environment (see `system.process`)::

    {"parent": PID, "channel": 7, "socket": 8, "data_dir": "/…", "node": "0",
     "log_level": "info", "log_format": "text"}

The node talks to it over the control channel (`exchange_control`).  Workers connect to a socket in
the data directory (`messages`).
"""

import asyncio
import contextlib
import logging
import os
import socket
import sys
from collections import Counter
from collections.abc import AsyncGenerator, Callable
from functools import partial
from pathlib import Path
from typing import Final

from dns_node.diagnostics import logs
from dns_node.diagnostics.errors import StoreError
from dns_node.features.kerberos.negotiation import Negotiator
from dns_node.features.transfers.processes.clients import KeysAndRules
from dns_node.features.transfers.processes.copy_list import parse_keys
from dns_node.features.transfers.processes.current_views import CurrentViews
from dns_node.features.transfers.processes.exchange_control import (
    AccessPart,
    AddressesFound,
    AskSerials,
    ConfigureNotify,
    ExchangeCommand,
    FindAddresses,
    KerberosReport,
    RequestCounts,
    Resume,
    SecondaryReport,
    SendNotify,
    SerialsFound,
    UpdateResult,
    UpdateResults,
)
from dns_node.features.transfers.processes.expired_zones import ExpiredZones
from dns_node.features.transfers.processes.incoming_notify import NotifyReceiver
from dns_node.features.transfers.processes.messages import (
    BACKLOG,
    END,
    REQUEST_OCTETS_MAX,
    FramedPart,
    RelayedRequest,
    take_requests,
)
from dns_node.features.transfers.processes.node_requests import NodeRequests
from dns_node.features.transfers.processes.notifier import Notifier
from dns_node.features.transfers.processes.outgoing import OutgoingTransfers
from dns_node.features.transfers.processes.responder import Responder
from dns_node.features.transfers.processes.updates import UpdateResponder
from dns_node.features.transfers.secondary_entries import SecondaryEntries
from dns_node.store.shared_store import SharedStore
from dns_node.system import pipe
from dns_node.system.process import init_helper
from dns_node.system.typed_messages import parse_message, send_message
from dns_node.system.world import World
from dns_node.transfers.secondary_state import SecondaryState
from dns_node.transports.framing import frame
from dns_node.wire.codes import UPDATE
from dns_node.wire.names import parse_name

NICENESS: Final = 5
"""Run at a lower priority than the workers that answer queries."""
REQUEST_S: Final = 5.0
COUNTS_S: Final = 2.0

_log = logging.getLogger("dns_node.exchange")


class _WorkerStream:
    """The connection of a worker. Requests and numbered replies cross it in batches."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter):
        self._reader, self._writer = reader, writer
        self._received, self._unsent = bytearray(), bytearray()

    async def read(self) -> list[RelayedRequest]:
        """Wait for the next requests. Return none if the worker has disconnected."""
        with contextlib.suppress(ConnectionError):
            while octets := await self._reader.read(REQUEST_OCTETS_MAX):
                self._received += octets
                if requests := take_requests(self._received):
                    return requests
        return []

    def reply(self, number: int, message: bytes) -> None:
        """Send *message* as the reply to the request *number*."""
        if not self._unsent:
            asyncio.get_running_loop().call_soon(self._flush)
        self._unsent += number.to_bytes(4, "big") + frame(message)

    def _flush(self) -> None:
        unsent, self._unsent = self._unsent, bytearray()
        if not self._writer.is_closing():
            self._writer.write(unsent)


class Exchange:
    """The server of the exchange process. It answers the transfer, UPDATE and NOTIFY requests that
    workers relay, using the TSIG keys that it receives from the node."""

    def __init__(self, data_directory: str, node: str, channel: socket.socket, world: World):
        self._clock = world.clock
        store = SharedStore(Path(data_directory))
        views = CurrentViews(Path(data_directory))
        transfers = OutgoingTransfers(store, data_directory, views, world=world)
        expired = ExpiredZones(Path(data_directory))
        self._notices = NotifyReceiver(Path(data_directory), store, world.clock)
        self._transfers = transfers
        self._negotiator = Negotiator(Path(data_directory))
        self._responder = Responder(
            store, transfers, self._notices, expired, views, self._negotiator, clock=world.clock
        )
        self._channel = channel
        call_soon = asyncio.get_running_loop().call_soon
        self._node = NodeRequests(partial(send_message, channel), call_soon, world.clock)
        self._updates = UpdateResponder(store, views, self._negotiator, self._node, world)
        self._coming = KeysAndRules()
        self._notifier = Notifier(
            store,
            node,
            views,
            lambda: self._responder.access.keys,
            self._report_states,
            world=world,
        )
        self._notifier.name_servers.unresolved.add_listener(self._ask_for_addresses)
        self._is_configured = asyncio.Event()

    async def run(self, listening: socket.socket) -> None:
        """Accept connections from workers on *listening*, and send NOTIFY messages, forever."""
        loop = asyncio.get_running_loop()
        loop.add_reader(self._channel, self._on_node_message)
        await self._is_configured.wait()  # Requests are waiting already, and need the keys.
        await asyncio.start_unix_server(self._serve, sock=listening, backlog=BACKLOG)
        await asyncio.gather(self._notifier.run(), self._report_counts())

    def _counts(self) -> Counter[str]:
        return self._responder.counts + self._updates.counts + self._transfers.counts

    async def _report_counts(self) -> None:
        """Send the request counters and the state of Kerberos to the node whenever they change."""
        told: Counter[str] = Counter()
        told_state = None
        while True:
            self._node.expire(self._clock.monotonic())
            counts = self._counts()
            if counts != told and send_message(self._channel, RequestCounts(counts)):
                told = counts
            state = self._negotiator.state(int(self._clock.time()))
            if state != told_state and send_message(self._channel, KerberosReport(state)):
                told_state = state
            await asyncio.sleep(COUNTS_S)

    async def _serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        stream = _WorkerStream(reader, writer)
        try:
            async with asyncio.timeout(REQUEST_S):
                requests = await stream.read()
            if not requests or requests[0].number:
                await self._serve_many(requests, stream)
                return
            async with self._answer(requests[0]) as replies:
                async for reply in replies:
                    writer.write(reply if isinstance(reply, FramedPart) else frame(reply))
                    await writer.drain()
            writer.write(END)
            await writer.drain()
        except ConnectionError, TimeoutError:
            pass  # The client or the worker has disconnected.
        except Exception:
            _log.exception("internal error")
        finally:
            writer.close()
            with contextlib.suppress(OSError):
                await writer.wait_closed()  # The end of a transfer may still be in the buffer.

    async def _serve_many(self, requests: list[RelayedRequest], stream: _WorkerStream) -> None:
        """Answer *requests* and all later ones on a shared *stream* concurrently."""
        async with asyncio.TaskGroup() as tasks:
            while requests:
                for request in requests:
                    send = partial(stream.reply, request.number)
                    if request.is_client_gone:
                        self._updates.received.on_client_gone(request)
                        send(b"")
                    elif request.reply is None and request.octets[2] >> 3 & 15 == UPDATE:
                        self._updates.answer(request, send)
                    else:
                        tasks.create_task(self._answer_one(request, send))
                requests = await stream.read()

    async def _answer_one(self, request: RelayedRequest, send: Callable[[bytes], None]) -> None:
        message = b""
        try:
            async with self._answer(request) as replies:
                message = await anext(replies, b"")
        except Exception:
            _log.exception("internal error")
        send(message)

    def _answer(self, request: RelayedRequest) -> contextlib.aclosing[AsyncGenerator[bytes]]:
        return contextlib.aclosing(self._responder.answer(request))

    # ---- the node

    def _on_node_message(self) -> None:
        while (message := pipe.receive(self._channel)) is not None:
            match parse_message(message, ExchangeCommand):
                case UpdateResults(results):
                    for result in results:
                        self._node.take(result)
                case UpdateResult() as result:
                    self._node.take(result)
                case AccessPart() as part:
                    self._receive_keys(part)
                case AddressesFound(server, addresses):
                    self._notifier.name_servers.take(parse_name(server), addresses)
                case ConfigureNotify(orders):
                    self._notifier.obey(orders)
                    self._is_configured.set()
                case Resume(counts):
                    self._responder.counts.update(counts)
                case AskSerials() as asked:
                    self._notifier.start(self._report_serials(asked))
                case SendNotify(zone):
                    self._notifier.request(parse_name(zone))

    async def _report_serials(self, asked: AskSerials) -> None:
        serials = None
        with contextlib.suppress(StoreError):
            serials = await self._notifier.ask_serials(asked.apexes)
        send_message(self._channel, SerialsFound(asked.number, serials))

    def _receive_keys(self, part: AccessPart) -> None:
        if part.is_first:
            self._coming = KeysAndRules({}, part.rules, part.are_rules_stored, part.key_sources)
        for key in parse_keys(part.keys).values():
            self._coming.keys[key.name] = key
        if part.is_last:
            self._responder.access = self._coming
            self._updates.configure(self._coming)
            self._negotiator.use_keytab(part.keytab)
            self._notices.entries = SecondaryEntries(part.secondaries)

    def _ask_for_addresses(self, server: str) -> None:
        send_message(self._channel, FindAddresses(server))

    def _report_states(self, states: list[SecondaryState]) -> bool:
        """Send the states of the secondary servers to the node; return whether all were sent."""
        return all(
            send_message(self._channel, SecondaryReport(state, not at, at >= len(states) - 1))
            for at, state in enumerate(states or [None])
        )


def main(world: World) -> int:
    """Serve until the parent terminates this process."""
    start = init_helper("dns-exchange")
    os.nice(NICENESS)
    logs.begin_helper_logging(start, "exchange")

    async def serve() -> None:
        channel = socket.socket(fileno=start["channel"])
        listening = socket.socket(fileno=start["socket"])
        await Exchange(start["data_dir"], start["node"], channel, world).run(listening)

    try:
        world.run_async(serve())
    except Exception:
        _log.exception("internal error")
    return 1


if __name__ == "__main__":
    sys.exit(main(World()))
