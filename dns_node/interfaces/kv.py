"""The kv interface: a key-value text protocol over TCP, with one request per connection. It is
compatible with the program dns-raft."""

import logging
from collections.abc import Callable
from typing import Any

from twisted.internet.defer import Deferred, ensureDeferred
from twisted.internet.interfaces import IHalfCloseableProtocol
from twisted.internet.protocol import Factory, Protocol, connectionDone
from twisted.python.failure import Failure
from zope.interface import implementer

from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.diagnostics.errors import DnsNodeError
from dns_node.diagnostics.printable import printable_lines
from dns_node.dns.answer.access import Networks
from dns_node.interfaces.kv_requests import (
    PREFIX,
    Delete,
    Get,
    Join,
    KvRequest,
    Leave,
    Ping,
    Set,
    parse_request,
    refuse_record,
)
from dns_node.interfaces.listening import Ports
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Answer, Done, Refused, Unknown
from dns_node.service.requests.request import Actor, Edits
from dns_node.transports.clients import LOOPBACK, parse_proxies
from dns_node.transports.proxy import ProxyHeaderError, read_header
from dns_node.transports.proxy_log import log_problem

SUCCESS, ERROR, PONG = "SUCCESS", "ERROR", "PONG"
_log = logging.getLogger("dns_node.kv")


async def answer(api: NodeApi, request: KvRequest, actor: Actor) -> str:
    """Return the reply to one request, without a newline; raises DnsNodeError."""
    if isinstance(request, Get | Join | Leave):
        await api.store.is_current()  # The protocol has no way to say that a value may be old.
    match request:
        case Ping():
            return PONG
        case Get(key):
            refuse_record(key)
            with api.store.snapshot() as snapshot:
                found = snapshot.value(key)
            return ERROR if found is None else found
        case Set(key, value):
            refuse_record(key)
            return _text(await api.store.change(actor, Edits((PutKey(key, value),))))
        case Delete(key):
            refuse_record(key)
            return _text(await api.store.change(actor, Edits((DeleteKey(key),))))
        case Join(raft_loc, node, token):
            return _membership_reply(
                api, actor, await api.reserve_member(node, raft_loc, token, actor)
            )
        case Leave(node, token):
            return _membership_reply(api, actor, await api.release_member(node, token, actor))
    raise AssertionError(request)


def _membership_reply(api: NodeApi, actor: Actor, answer: Answer) -> str:
    """Return the reply to a join or leave request, and log a permanent rejection for the
    operator."""
    if isinstance(answer, Refused) and not answer.is_temporary:
        api.refusals.note("kv", "", actor.name, "; ".join(answer.reasons))
    return _text(answer)


def _text(answer: Answer) -> str:
    match answer:
        case Done():
            return SUCCESS
        case Refused():
            return "; ".join(answer.reasons) or ERROR
        case Unknown(operation_id, why):
            return f"unknown outcome, operation {operation_id.hex()}: {why}"


@implementer(IHalfCloseableProtocol)
class KvProtocol(Protocol):
    """One connection: one request that ends with a newline, one reply, close."""

    transport: Any

    def __init__(self, interface: KvListener, address: str):
        self._interface = interface
        self._address = address
        self._buffer = bytearray()
        self._timer: Any = None
        self.has_request = self._is_identified = False

    def connectionMade(self) -> None:  # noqa: N802
        """Reject clients that are not allowed, and connections above the limit."""
        is_proxy = self._interface.proxies.lists(self._address)
        if not (is_proxy or self._interface.admits(self._address)) or not self._interface.may_begin(
            self
        ):
            self._reply(ERROR)
            return
        self._timer = self._interface.reactor.callLater(
            self._interface.limits.idle_s, self._on_idle
        )

    def connectionLost(self, reason: Failure = connectionDone) -> None:  # noqa: N802
        """Release the connection. A change in progress is not cancelled."""
        if self._timer is not None and self._timer.active():
            self._timer.cancel()
        self._interface.end(self)

    def dataReceived(self, data: bytes) -> None:  # noqa: N802
        """Buffer data until the newline, then run the request."""
        if self.has_request:
            return
        self._buffer += data
        if not (self._is_identified or self._identify()):
            return
        head = bytes(self._buffer[: len(PREFIX)]).lower()
        if head != PREFIX[: len(head)]:
            self._reply(ERROR)
        elif b"\n" in self._buffer:
            self.has_request = True
            line = bytes(self._buffer).partition(b"\n")[0]
            self._interface.run(self._serve(line))
        elif len(self._buffer) > self._interface.limits.value_size_octets_max + 64:
            self._reply(ERROR)

    def _identify(self) -> bool:
        """Consume a PROXY header from the buffer, if present. Return whether the client's address
        is known and allowed."""
        peer, local = (self._address, 0), self.transport.getHost().host
        try:
            found = read_header(self._buffer, peer, local, self._interface.proxies)
        except ProxyHeaderError as error:
            log_problem(error.problem, self._address, self._interface.reactor.seconds())
            self._reply(ERROR)
            return False
        if found is None:
            return False
        size_octets, (self._address, _) = found
        del self._buffer[:size_octets]
        self._is_identified = self._interface.admits(self._address)
        if not self._is_identified:
            self._reply(ERROR)
        return self._is_identified

    def readConnectionLost(self) -> None:  # noqa: N802
        """Handle a half-close (``nc -N``). A client that has sent a request still gets its
        reply."""
        if not self.has_request:
            self._reply(ERROR)

    def writeConnectionLost(self) -> None:  # noqa: N802
        """Do nothing; `connectionLost` follows."""

    async def _serve(self, line: bytes) -> None:
        try:
            request = parse_request(line.decode().rstrip("\r"))
            reply = ERROR if request is None else await answer(
                self._interface.api, request, Actor("kv", self._address)
            )  # fmt: skip
        except (UnicodeDecodeError, DnsNodeError) as error:
            reply = str(error) if isinstance(error, DnsNodeError) else ERROR
        except Exception:
            # A bug: log the traceback, and still send the client an answer.
            _log.exception("a kv request failed")
            reply = ERROR
        self._reply(reply)

    def _reply(self, text: str) -> None:
        self.has_request = True
        if self.transport is not None:
            # Escape control characters, because clients are often people using netcat.
            self.transport.write(printable_lines(text).encode())
            self.transport.loseConnection()

    def _on_idle(self) -> None:
        # A pending reply is bounded by the command's own deadline, so this only closes connections
        # that never send a complete request.
        if not self.has_request and self.transport is not None:
            self.transport.abortConnection()


class KvListener(Factory):
    """Listens on ``kv_loc``. Serves the clients in ``access.kv``, by default only loopback
    addresses."""

    noisy = False

    def __init__(self, reactor: Any, api: NodeApi, ports: Ports):
        self.reactor = reactor
        self.api = api
        self.ports = ports
        self._open: dict[KvProtocol, None] = {}
        self.run: Callable[[Any], Deferred[Any]] = ensureDeferred

    @property
    def limits(self) -> Any:
        """The current `kv` settings."""
        return self.api.settings.kv

    @property
    def proxies(self) -> Networks:
        """The proxies that may send a PROXY header."""
        settings = self.api.settings
        return parse_proxies(settings.access.proxy, settings.http.proxies).protocol

    def start(self) -> list[int]:
        """Start listening, and return the port numbers."""
        return self.ports.start(self)

    async def stop(self) -> None:
        """Stop listening and drop the connections."""
        for protocol in list(self._open):
            if protocol.transport is not None:
                protocol.transport.abortConnection()
        await self.ports.stop()

    def buildProtocol(self, addr: Any) -> KvProtocol:  # noqa: N802
        """Return the protocol of one connection."""
        return KvProtocol(self, str(addr.host))

    def admits(self, address: str) -> bool:
        """Return whether the client at *address* may use the port; a refusal is logged."""
        allowed = self.api.settings.access.kv
        if (LOOPBACK if allowed is None else Networks(allowed)).lists(address):
            return True
        self.api.refusals.note("kv", "", address, "it is not in access.kv")
        return False

    def may_begin(self, protocol: KvProtocol) -> bool:
        """Register a new connection. At the limit, evict the oldest connection that has not sent a
        request; return False if there is none."""
        if len(self._open) >= self.limits.connections:
            idle = next((each for each in self._open if not each.has_request), None)
            if idle is None:
                return False
            self.end(idle)
            idle.transport.abortConnection()
        self._open[protocol] = None
        return True

    def end(self, protocol: KvProtocol) -> None:
        """Unregister a closed connection."""
        self._open.pop(protocol, None)
