"""Sends one query to one server over UDP, TCP or TLS, and waits for the matching reply."""

import socket
import ssl
from contextlib import closing
from dataclasses import dataclass, replace
from random import Random

import dns.edns
import dns.flags
import dns.message

from dns_node.cli.query.options import QueryOptions
from dns_node.system.world import World
from dns_node.transports.client_tls import client_context
from dns_node.transports.dns_client import Endpoint, Stream, ask_udp, is_truncated, resolve_address


class NoReply(Exception):
    """No reply arrived; the text gives the reason."""


@dataclass(frozen=True)
class TimedReply:
    """A reply, the time that it took, and its transport."""

    octets: bytes
    took_s: float
    transport: str


def query_octets(options: QueryOptions, rng: Random) -> bytes:
    """Return the query in wire form."""
    query = dns.message.make_query(options.name, options.rdtype, options.rdclass)
    query.flags = dns.flags.RD if options.is_rd and not options.is_trace else dns.flags.Flag(0)
    if options.is_cd:
        query.flags |= dns.flags.CD
    if options.is_ad:
        query.flags |= dns.flags.AD
    query.id = rng.getrandbits(16)
    extras: list[dns.edns.Option] = []
    if options.has_nsid:
        extras.append(dns.edns.GenericOption(dns.edns.OptionType.NSID, b""))
    if options.has_cookie:
        extras.append(dns.edns.GenericOption(dns.edns.OptionType.COOKIE, rng.randbytes(8)))
    size = options.payload_size_octets
    if size is not None:
        flags = dns.flags.DO if options.is_do else 0
        query.use_edns(0, flags, size, options=extras)
    return query.to_wire()


def with_new_id(query: bytes, rng: Random) -> bytes:
    """Return the same query with a new id."""
    return rng.randbytes(2) + query[2:]


class ServerExchange:
    """Sends queries to one server, and keeps a TCP or TLS connection for the next query."""

    def __init__(self, address: Endpoint, options: QueryOptions, world: World):
        self._address, self._options = address, options
        self._world, self._seconds = world, world.clock.monotonic
        self._stream: Stream | None = None

    def ask(self, query: bytes) -> TimedReply:
        """Send *query* and return the reply. Raises NoReply on a timeout, or a network or TLS
        error."""
        started_s, transport = self._seconds(), self._options.transport
        try:
            octets = self._ask_udp(query) if transport == "udp" else self._ask_stream(query)
        except ssl.SSLError as error:
            self.close()
            raise NoReply(f"TLS: {error.reason or error}") from None
        except TimeoutError:
            self.close()
            raise NoReply(f"no reply within {self._options.timeout_s:g} s") from None
        except OSError as error:
            self.close()
            raise NoReply(error.strerror or str(error)) from None
        return TimedReply(octets, self._seconds() - started_s, transport)

    def close(self) -> None:
        """Close the connection, if there is one."""
        if self._stream is not None:
            self._stream.close()
            self._stream = None

    def _ask_udp(self, query: bytes) -> bytes:
        timeout_s = self._options.timeout_s / self._options.tries
        for _ in range(self._options.tries):  # Each try has a new port (RFC 5452).
            if replies := ask_udp(self._address, [query], timeout_s, world=self._world):
                return replies[0]
        raise TimeoutError

    def _ask_stream(self, query: bytes) -> bytes:
        deadline_s, is_used = self._seconds() + self._options.timeout_s, self._stream is not None
        try:
            return self._connect(deadline_s).ask(query, deadline_s)
        except ConnectionError as error:
            self.close()
            if not is_used:
                raise NoReply(str(error) or "the connection was closed") from None
        # An idle connection may have been closed meanwhile.
        return self._connect(deadline_s).ask(query, deadline_s)

    def _connect(self, deadline_s: float) -> Stream:
        if self._stream is None:
            start_tls = self._start_tls if self._options.transport == "tls" else None
            left_s = max(0.001, deadline_s - self._seconds())
            self._stream = Stream(self._address, left_s, start_tls=start_tls, world=self._world)
        return self._stream

    def _start_tls(self, connection: socket.socket) -> socket.socket:
        options = self._options
        # No name to verify: encryption without authentication (RFC 7858 section 4.1).
        is_authenticated = bool(options.tls_host or options.tls_ca)
        context = client_context(["dot"], is_authenticated=is_authenticated, ca_file=options.tls_ca)
        # The ssl module sends no SNI for an IP address. RFC 6066 section 3 also forbids a final
        # dot.
        name = options.tls_host.removesuffix(".") or self._address[0].partition("%")[0]
        return context.wrap_socket(connection, server_hostname=name)


def ask_once(address: Endpoint, query: bytes, options: QueryOptions, world: World) -> TimedReply:
    """Send *query* and return the reply. A truncated UDP reply is retried over TCP if *options*
    allow that. Raises NoReply if no reply arrives."""
    with closing(ServerExchange(address, options, world)) as exchange:
        reply = exchange.ask(query)
    if is_truncated(reply.octets) and options.transport == "udp" and options.follows_truncation:
        over_tcp = replace(options, transport="tcp")
        return ask_once(address, with_new_id(query, world.rng), over_tcp, world)
    return reply


def resolve_host(host: str, port: int) -> Endpoint:
    """Return the socket address of *host* and *port*. Raises NoReply if *host* can't be
    resolved."""
    try:
        return resolve_address(host, port)
    except OSError as error:
        raise NoReply(f"{host}: {error.strerror}") from None
