"""Puts the servers of an Internet on sockets in a network namespace, with delay and loss."""

import asyncio
import contextlib
import socket
import time
import zlib
from collections import Counter
from collections.abc import AsyncIterator
from functools import partial

import dns.rcode
import dns.rdatatype

from tests.end_to_end.hierarchy.namespace import Namespace
from tests.end_to_end.peers.internet import Line
from tests.end_to_end.peers.resolvers import ALL_RESOLVERS, NODE
from tests.end_to_end.peers.servers import Exchange, Server
from tests.end_to_end.peers.sites import Site

_IP_FREEBIND = 15
_ROUTES = (4, "198.18.0.0/15", NODE.ipv4), (6, "2001:db8::/32", NODE.ipv6)
_RESOLVER_AT = {source: each.name for each in ALL_RESOLVERS for source in (each.ipv4, each.ipv6)}


def add_routes(namespace: Namespace, line: Line) -> None:
    """Give *namespace* the resolvers' addresses, and make those of the servers local."""
    for address in _RESOLVER_AT:
        namespace.add(address)
    for family, prefix, source in _ROUTES:
        if family != line.unrouted_family:
            namespace.run("ip", "route", "add", "local", prefix, "dev", "lo", "src", source)


def remove_routes(namespace: Namespace) -> None:
    """Make all servers unreachable, so that sending to them fails at once."""
    for _, prefix, _ in _ROUTES:
        namespace.run("ip", "route", "delete", "local", prefix, "dev", "lo")


class Network:
    """The sockets of one site. Use it only in a thread that is in the namespace."""

    def __init__(self, site: Site, line: Line):
        self._site = site
        self._line = line
        self._losses_left: Counter[str] = Counter()
        self._connections: set[asyncio.StreamWriter] = set()
        self._start_s = time.monotonic()
        self.log: dict[str, list[str]] = {each.name: [] for each in ALL_RESOLVERS}
        """A line for each query, by resolver."""

    def begin_step(self, resolver: str) -> None:
        """Renew the number of datagrams that *resolver* can lose."""
        self._losses_left[resolver] = self._site.losses_per_step

    @contextlib.asynccontextmanager
    async def listening(self) -> AsyncIterator[None]:
        """Serve the site at its addresses while the context is open."""
        loop = asyncio.get_running_loop()
        with contextlib.ExitStack() as stack:
            for server in self._site.servers:
                for family, address in (4, server.ipv4), (6, server.ipv6):
                    if server.has_udp:
                        udp = stack.enter_context(_bind(address, socket.SOCK_DGRAM))
                        loop.add_reader(udp, self._on_datagram, server, family, udp)
                        stack.callback(loop.remove_reader, udp)
                    if server.has_tcp:
                        listener = await asyncio.start_server(
                            partial(self._on_connection, server, family),
                            sock=_bind(address, socket.SOCK_STREAM, 853 if server.tls else 53),
                            ssl=server.tls,
                        )
                        stack.callback(listener.close)
            yield
        for writer in self._connections:
            writer.close()

    def _on_datagram(self, server: Server, family: int, udp: socket.socket) -> None:
        def send(packets: list[bytes]) -> None:
            with contextlib.suppress(OSError):  # The site may have closed meanwhile.
                for packet in packets:
                    udp.sendto(packet, source)

        octets, source = udp.recvfrom(4096)
        exchange = server.respond(octets, _RESOLVER_AT[source[0]], is_tcp=False)
        self._transmit(exchange, family)
        asyncio.get_running_loop().call_later(exchange.delay_s, send, exchange.packets)

    async def _on_connection(
        self,
        server: Server,
        family: int,
        reader: asyncio.StreamReader,
        writer: asyncio.StreamWriter,
    ) -> None:
        def send(exchange: Exchange) -> None:
            for packet in exchange.packets:
                if not writer.is_closing():
                    writer.write(len(packet).to_bytes(2, "big") + packet)
            if exchange.closes_connection:
                writer.close()

        self._connections.add(writer)
        source = writer.get_extra_info("peername")
        ends = (EOFError, OSError, asyncio.CancelledError)
        with contextlib.closing(writer), contextlib.suppress(*ends):
            while source:
                size_octets = int.from_bytes(await reader.readexactly(2), "big")
                octets = await reader.readexactly(size_octets)
                exchange = server.respond(octets, _RESOLVER_AT[source[0]], is_tcp=True)
                self._transmit(exchange, family)
                if exchange.stalls_connection:
                    await reader.read()
                    return
                round_trips = 1 if server.tls else 2  # Resolvers keep TLS connections open.
                delay_s = round_trips * exchange.delay_s
                asyncio.get_running_loop().call_later(delay_s, send, exchange)

    def _transmit(self, exchange: Exchange, family: int) -> None:
        """Apply the delay and the loss of the line to *exchange*, and log it."""
        exchange.delay_s += self._line.delay_s
        outcome = (
            f"{dns.rcode.to_text(exchange.reply.rcode())}, {len(exchange.reply.answer)} RRsets"
        )
        if not exchange.packets:
            outcome = "ignored"
        elif family == self._line.dropped_family or self._take_loss(exchange):
            exchange.drop()
            outcome = "lost"
        self.log[exchange.resolver].append(
            f"{time.monotonic() - self._start_s:6.2f} s"
            f" {exchange.server.ipv4 if family == 4 else exchange.server.ipv6}"
            f" {'TCP' if exchange.is_tcp else 'UDP'}"
            f" {exchange.name} {dns.rdatatype.to_text(exchange.rrtype)}"
            f" edns={exchange.query.edns} options={len(exchange.query.options)}: {outcome}"
        )

    def _take_loss(self, exchange: Exchange) -> bool:
        """Return whether a datagram is lost. All resolvers lose them for the same questions."""
        if exchange.is_tcp or not self._losses_left[exchange.resolver]:
            return False
        if zlib.crc32(exchange.name.to_digestable(), exchange.rrtype) % 2:
            return False
        self._losses_left[exchange.resolver] -= 1
        return True


def _bind(address: str, kind: int, port: int = 53) -> socket.socket:
    made = socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, kind)
    made.setsockopt(socket.SOL_IP, _IP_FREEBIND, 1)
    made.setblocking(False)
    made.bind((address, port))
    return made
