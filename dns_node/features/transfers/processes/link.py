"""A worker's connections to the exchange process, which handles transfers, UPDATE and NOTIFY. Each
zone transfer has its own connection; requests with a single-message reply share one."""

import socket
from collections.abc import Callable
from pathlib import Path
from typing import Any, Final

import msgspec
from twisted.internet.protocol import Factory, Protocol

from dns_node.dns.answer.client import Client
from dns_node.features.transfers.processes.messages import (
    CATCH_UP_SOCKET,
    END,
    SOCKET,
    RelayedRequest,
    compose_request,
    has_one_message,
)
from dns_node.system.unix_socket import path_to_connect
from dns_node.transports.relaying import CaughtUp, Finish, RelayedReply, Take

REPLY_S_MAX: Final = 30.0
"""Timeout for more data from the exchange process, and for its startup, which can take ten seconds
on a busy machine."""
START_LOOK_S: Final = 0.05
IDLE_S: Final = 1.0
"""Interval at which the shared connection is closed if it was not used. The exchange process ends
only when it has no connections."""


class _Reply(Protocol):
    """A dedicated connection for one request and its stream of reply messages."""

    transport: Any

    def __init__(self, reactor: Any, request: bytes, take: Take, finish: Finish):
        self._reactor, self._request = reactor, request
        self._take, self._finish = take, finish
        self._held = b""
        """The last two octets received, held back because they may be the `END` marker."""
        self._is_stopped = self._is_paused = False
        self._timer: Any = None

    def connectionMade(self) -> None:  # noqa: N802
        """Send the request."""
        if self._is_stopped:
            self.transport.abortConnection()
            return
        if self._is_paused:
            self.transport.pauseProducing()
        self.transport.write(self._request)
        self._timer = self._reactor.callLater(REPLY_S_MAX, self._on_time)

    def dataReceived(self, data: bytes) -> None:  # noqa: N802
        """Pass on reply data, holding back a possible `END` marker."""
        self._timer.reset(REPLY_S_MAX)
        data = self._held + data
        self._held = data[-len(END) :]
        if len(data) > len(END) and not self._is_stopped:
            self._take(data[: -len(END)])

    def connectionLost(self, reason: object = None) -> None:  # noqa: N802
        """Report whether the reply was complete."""
        if self._timer is not None and self._timer.active():
            self._timer.cancel()
        self._finish(self._held == END)

    def _on_time(self) -> None:
        if self._is_paused:  # Waiting for a slow client, which has its own timeout.
            self._timer = self._reactor.callLater(REPLY_S_MAX, self._on_time)
        else:
            self.stop()

    def pause(self) -> None:
        """Stop reading until `resume`."""
        self._is_paused = True
        if self.transport is not None:
            self.transport.pauseProducing()

    def resume(self) -> None:
        """Continue reading."""
        self._is_paused = False
        if self.transport is not None:
            self.transport.resumeProducing()

    def report_client_gone(self) -> None:
        """Do nothing: a transfer can always be repeated."""

    def stop(self) -> None:
        """Abort the connection and discard the rest of the reply."""
        self._is_stopped = True
        if self.transport is not None:
            self.transport.abortConnection()


class _SharedStream(Protocol):
    """A connection that multiplexes numbered requests, each with a single-message reply."""

    transport: Any

    def __init__(self, reactor: Any):
        self._reactor = reactor
        self._asked: dict[int, tuple[Take, Finish, float]] = {}
        """The callbacks and the deadline of each pending request."""
        self._received = bytearray()
        self._unsent: list[bytes] = []
        self._number = 0
        self.is_lost = False

    def ask(self, asked: RelayedRequest, take: Take, finish: Finish) -> _NumberedReply:
        """Send a request, and return a handle with which it can be cancelled."""
        self._number = number = self._number % 0xFFFFFFFF + 1
        self._asked[number] = take, finish, self._reactor.seconds() + REPLY_S_MAX
        request = compose_request(msgspec.structs.replace(asked, number=number))
        if self.transport is None:
            self._unsent.append(request)
        else:
            self.transport.write(request)
        return _NumberedReply(lambda: self._end(number, b""), lambda: self._report_gone(asked))

    def _report_gone(self, asked: RelayedRequest) -> None:
        report = msgspec.structs.replace(asked, is_client_gone=True)
        self.ask(report, lambda octets: None, lambda is_whole: None)

    def connectionMade(self) -> None:  # noqa: N802
        """Send the requests that were queued while connecting."""
        self.transport.writeSequence(self._unsent)
        self._unsent.clear()
        self._reactor.callLater(IDLE_S, self._check_timeouts, self._number)

    def _check_timeouts(self, last_number: int) -> None:
        """Fail the overdue requests, and close the connection if it is idle."""
        now_s = self._reactor.seconds()
        for number, (_, _, deadline_s) in list(self._asked.items()):
            if now_s >= deadline_s:
                self._end(number, b"")
        if self._asked or self._number != last_number:
            self._reactor.callLater(IDLE_S, self._check_timeouts, self._number)
        else:
            self.is_lost = True
            self.transport.loseConnection()

    def dataReceived(self, data: bytes) -> None:  # noqa: N802
        """Dispatch each complete reply to its request."""
        self._received += data
        at = 0
        while len(self._received) >= at + 6:
            end = at + 6 + int.from_bytes(self._received[at + 4 : at + 6], "big")
            if end > len(self._received):
                break
            number = int.from_bytes(self._received[at : at + 4], "big")
            self._end(number, bytes(self._received[at + 4 : end]))
            at = end
        del self._received[:at]

    def connectionLost(self, reason: object = None) -> None:  # noqa: N802
        """Fail all pending requests."""
        self.is_lost = True
        for number in list(self._asked):
            self._end(number, b"")

    def _end(self, number: int, framed: bytes) -> None:
        if (known := self._asked.pop(number, None)) is None:
            return
        take, finish, _ = known
        if len(framed) > len(END):
            take(framed)
        finish(len(framed) > len(END))


class _NumberedReply:
    """The handle for a pending single-message reply; `stop` cancels it."""

    def __init__(self, give_up: Callable[[], None], report_client_gone: Callable[[], None]):
        self.stop, self.report_client_gone = give_up, report_client_gone

    def pause(self) -> None:
        """Do nothing: the reply is small."""

    resume = pause


class ExchangeLink:
    """A client of the exchange process of the node in *data_directory*.  It waits for the process
    if that is still starting."""

    def __init__(self, reactor: Any, data_directory: Path):
        self._reactor, self._directory = reactor, data_directory
        self._shared: _SharedStream | None = None

    def is_there(self) -> bool:
        """Return whether the exchange process runs or can be started, judging by its socket."""
        return (self._directory / SOCKET).exists()

    def catch_up(self, done: CaughtUp) -> None:
        """Have the node catch up; see `transports.relaying.RelayLink`."""
        try:
            self._connect(_Reply(self._reactor, b"", lambda _: None, done), CATCH_UP_SOCKET)
        except FileNotFoundError:
            done(True)  # No node process is listening, so the store has to do.
        except OSError:
            done(False)

    def begin(
        self, client: Client, octets: bytes, take: Take, finish: Finish, reply: bytes | None = None
    ) -> RelayedReply:
        """Forward the request *octets* to the exchange process; see
        `transports.relaying.RelayLink`."""
        asked = RelayedRequest(
            client.address, client.port, client.transport.name, octets,
            is_weak_tls=client.is_weak_tls, reply=reply,
        )  # fmt: skip
        if reply is None and not has_one_message(octets):
            stream = _Reply(self._reactor, compose_request(asked), take, finish)
            self._begin_stream(stream)
            return stream
        if self._shared is None or self._shared.is_lost:
            self._shared = _SharedStream(self._reactor)
            self._begin_stream(self._shared)
        return self._shared.ask(asked, take, finish)

    def _begin_stream(self, protocol: Protocol) -> None:
        try:
            self._connect(protocol)
        except OSError:  # The process is starting, or has too many connections.
            until_s = self._reactor.seconds() + REPLY_S_MAX
            self._reactor.callLater(START_LOOK_S, self._try_again, protocol, until_s)

    def _try_again(self, protocol: Protocol, until_s: float) -> None:
        try:
            self._connect(protocol)
        except OSError:
            if self.is_there() and self._reactor.seconds() < until_s:
                self._reactor.callLater(START_LOOK_S, self._try_again, protocol, until_s)
            else:
                protocol.connectionLost()

    def _connect(self, protocol: Protocol, name: str = SOCKET) -> None:
        factory = Factory.forProtocol(lambda: protocol)
        factory.noisy = False
        end = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
        end.setblocking(False)
        try:
            with path_to_connect(str(self._directory), name) as path:
                end.connect(path)
            self._reactor.adoptStreamConnection(end.fileno(), socket.AF_UNIX, factory)
        finally:
            end.close()
