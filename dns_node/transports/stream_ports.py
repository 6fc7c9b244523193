"""A worker's listening ports for TCP and encrypted DNS, which share one set of connection
limits."""

import importlib
import socket
from collections.abc import Callable
from pathlib import Path
from random import Random
from typing import Any

from dns_node.config.budget import client_connections_max
from dns_node.config.encrypted_dns_section import EncryptedDns
from dns_node.config.worker_settings import WorkerSettings
from dns_node.system.sockets import BACKLOG
from dns_node.transports.answering import Answering
from dns_node.transports.clients import parse_proxies
from dns_node.transports.connection_limits import ConnectionLimits
from dns_node.transports.tcp import TcpFactory
from dns_node.wire.transport import ENCRYPTED, Transport
lazy from dns_node.transports.certificate import Certificate, find_own_certificate
lazy from dns_node.transports.quic_port import QuicPort
lazy from dns_node.transports.tls import TlsFactory


def _module_of(transport: Transport) -> Any:
    return importlib.import_module(f"dns_node.transports.{transport.name}")


class StreamPorts:
    """Listens on the TCP and encrypted DNS sockets given in the worker's *start* parameters.
    *report* is called with errors."""

    def __init__(
        self,
        start: dict[str, Any],
        answering: Answering,
        reactor: Any,
        rng: Random,
        report: Callable[[str, BaseException], None],
    ):
        self._answering, self._reactor, self._report = answering, reactor, report
        self._rng = rng
        self.connections: ConnectionLimits[Any] = ConnectionLimits(
            answering.block, answering.counters, client_connections_max()
        )
        self._waiting = {
            kind: [socket.socket(fileno=item["fd"]) for item in start.get(kind, ())]
            for kind in ("tcp", *(each.name for each in ENCRYPTED))
        }
        self._data_dir = str(Path(start["store"]).parent)
        self._certificate: Certificate | None = None
        self._named = EncryptedDns()
        self._ports: list[Any] = []
        self._quic_ports: list[QuicPort] = []

    def apply(self, settings: WorkerSettings) -> None:
        """Use the limits, the proxies and the certificate of the worker's *settings*."""
        self.connections.limits = settings.limits
        self.connections.proxies = parse_proxies(settings.access.proxy, settings.http_proxies)
        self._named = settings.encrypted_dns

    def start(self) -> None:
        """Start listening for TCP now, and for encrypted DNS as soon as there is a certificate."""
        self._tcp = TcpFactory(self._answering, self._reactor, self.connections)
        self._tcp.use_fast_path()
        self._listen("tcp", self._tcp)
        self.refresh()

    def refresh(self) -> None:
        """Read the certificate again if it has changed."""
        if self._certificate is None and not self._awaits_certificate:
            return
        if self._certificate is None:
            wanted = [each for each in ENCRYPTED if self._waiting[each.name]]
            self._certificate = Certificate(wanted, self._report)
        named = [path for path in (self._named.certificate, self._named.key) if path]
        if named:
            self._certificate.refresh(named)
        if not named or not self._certificate:
            self._certificate.refresh([find_own_certificate(self._data_dir)], is_own=True)
        if self._certificate and self._awaits_certificate:
            self._listen_encrypted(self._certificate)

    @property
    def _awaits_certificate(self) -> bool:
        return any(self._waiting[each.name] for each in ENCRYPTED)

    def _listen_encrypted(self, certificate: Certificate) -> None:
        for transport in ENCRYPTED:
            if not self._waiting[transport.name]:
                continue
            made = _module_of(transport).Connections
            inner = made(self._answering, self._reactor, self.connections)
            if transport.is_quic:
                waiting, self._waiting[transport.name] = self._waiting[transport.name], []
                self._quic_ports += [inner.listen(udp, certificate, self._rng) for udp in waiting]
            else:
                self._listen(transport.name, TlsFactory(inner, certificate))

    def _listen(self, kind: str, factory: Any) -> None:
        waiting, self._waiting[kind] = self._waiting[kind], []
        for bound in waiting:
            bound.listen(BACKLOG)
            port = self._reactor.adoptStreamPort(bound.fileno(), bound.family, factory)
            self._ports.append(port)
            bound.close()  # the port has a duplicate descriptor; the supervisor keeps the original

    def retire(self) -> None:
        """Accept the queued connections, then shut the ports down for good. For a worker that has
        no successor."""
        ports, self._ports = self._ports, []
        for port in ports:
            port.numberAccepts = BACKLOG
            port.doRead()
            # Closing is not enough, since the supervisor has the socket too.
            port.socket.shutdown(socket.SHUT_RDWR)
            port.stopListening()
        for quic in self._quic_ports:
            quic.stop()

    def stop(self) -> None:
        """Stop accepting connections."""
        for port in self._ports:
            port.stopListening()
        for quic in self._quic_ports:
            quic.stop()

    @property
    def is_handing_over(self) -> bool:
        """Whether QUIC connections are still ending while a successor takes the new ones."""
        return any(quic.is_handing_over for quic in self._quic_ports)

    def finish_all(self) -> None:
        """Close every connection once its replies are out."""
        for connection in self.connections:
            connection.finish()
