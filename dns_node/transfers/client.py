"""Asks a primary server for the SOA, the whole zone (AXFR) or its differences (IXFR), over TCP or
TLS (RFC 9103).

All functions block, within `TransferLimits`: call them in a thread or a process that does nothing
else.
"""

import base64
import hashlib
import socket
import ssl
import threading
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from itertools import chain
from random import Random
from typing import Final

import dns.rcode
from msgspec.structs import replace
lazy from cryptography import x509
lazy from cryptography.hazmat.primitives.serialization import Encoding, PublicFormat

from dns_node.config.secondary_section import PIN
from dns_node.diagnostics.errors import WireError
from dns_node.system.world import World
from dns_node.transfers.parts import BadTransfer, Part, read_parts
from dns_node.transports.client_tls import client_context
from dns_node.transports.dns_client import ClosedError, DeadlineError, Stream
from dns_node.transports.source_addresses import Sources, bind_address
from dns_node.wire import tsig
from dns_node.wire.codes import AA, FORMERR, IN, NOERROR, NOTIMP, QR, QUERY
from dns_node.wire.edns import UDP_SIZE_OCTETS, Edns
from dns_node.wire.edns_codes import EXPIRE
from dns_node.wire.messages import BULK_LIMITS, Message, Question, Record, compose, parse
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AXFR, IXFR, SOA
from dns_node.wire.tsig import PEER_ERRORS, TsigKey

UNSIGNED_MESSAGES_MAX: Final = 99
"""Maximum number of consecutive unsigned messages in a TSIG transfer (RFC 8945 section 5.3.1)."""
ALPN: Final = "dot"


def start_tls(connection: socket.socket, certificate: str) -> ssl.SSLSocket:
    """Perform the TLS handshake on *connection* and return the wrapped socket.

    *certificate* is either a name for which the server's certificate must be valid, or a public key
    pin, which accepts any certificate with that key.  Raises OSError, or ValueError if the pin does
    not match.
    """
    is_name = not certificate.startswith(PIN)
    context = client_context([ALPN], is_authenticated=is_name)
    context.minimum_version = ssl.TLSVersion.TLSv1_3
    if is_name:
        return context.wrap_socket(connection, server_hostname=certificate)
    # Send no SNI: only a host name is allowed there (RFC 6066 section 3), and GnuTLS aborts the
    # handshake on anything else.
    wrapped = context.wrap_socket(connection)
    try:
        if PIN + pin_of(wrapped.getpeercert(binary_form=True) or b"") != certificate:
            raise ValueError("the public key of its certificate does not match the configured pin")
    except OSError, ValueError:
        wrapped.close()
        raise
    return wrapped


def pin_of(certificate: bytes) -> str:
    """Return the Base64 SHA-256 pin of the public key in the DER *certificate*.  Raises ValueError
    if the certificate is invalid."""
    key = x509.load_der_x509_certificate(certificate).public_key()
    octets = key.public_bytes(Encoding.DER, PublicFormat.SubjectPublicKeyInfo)
    return base64.b64encode(hashlib.sha256(octets).digest()).decode()


class TransferError(Exception):
    """The primary gave no complete, valid response; the text says why."""


class _NotUnderstood(BadTransfer):
    """The reply is FORMERR or NOTIMP, as from a server without EDNS (RFC 6891 section 7)."""


@dataclass(frozen=True, slots=True)
class SoaReply:
    """A primary's reply to an SOA query.  *expire_s* is the time until the zone expires there, if
    the primary reports it (RFC 7314)."""

    rdata: bytes
    is_authoritative: bool
    expire_s: int | None


@dataclass(frozen=True, slots=True)
class Primary:
    """A server to transfer from, by IP address and port.  With a *certificate* TLS is used: see
    `certificate.start_tls`.  Connections leave from one of the *sources*."""

    host: str
    port: int = 53
    certificate: str | None = None
    sources: Sources = field(default_factory=Sources, compare=False, repr=False)

    def __str__(self) -> str:
        return f"{self.host} port {self.port}"


@dataclass(frozen=True, slots=True)
class TransferLimits:
    """Limits of one transfer.  *silence_s* is the longest wait for the next octets."""

    silence_s: float = 10.0
    time_s: float = 600.0
    size_octets: int = 1 << 30
    records: int = 50_000_000


class IdleStreams:
    """Connections that can take another request. With a new connection for each of many zones, the
    machine would run out of ports. Any thread may use this object."""

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._streams: dict[Primary, list[Stream]] = {}

    def take(self, primary: Primary) -> Stream | None:
        """Remove and return a connection to *primary*, if there is one."""
        with self._lock:
            return self._streams[primary].pop() if self._streams.get(primary) else None

    def keep(self, primary: Primary, stream: Stream) -> None:
        """Keep *stream* until it is taken or closed."""
        with self._lock:
            self._streams.setdefault(primary, []).append(stream)

    def close(self) -> None:
        """Close the connections that are idle now."""
        with self._lock:
            streams, self._streams = self._streams, {}
        for stream in chain.from_iterable(streams.values()):
            stream.close()


def fetch_soa(
    apex: WireName,
    primary: Primary,
    key: TsigKey | None = None,
    limits: TransferLimits = TransferLimits(),  # noqa: B008 (it is immutable)
    *,
    world: World,
    idle: IdleStreams | None = None,
) -> SoaReply:
    """Query *primary* for the SOA record of the zone at *apex*. Raises TransferError if the query
    fails or the reply has no such record."""
    query = _query(apex, SOA, world.rng)
    edns = Edns(UDP_SIZE_OCTETS, 0, False, {EXPIRE: b""})
    try:
        try:
            connection = _connect(primary, replace(query, edns=edns), key, limits, world, idle)
        except _NotUnderstood:
            connection = _connect(primary, query, key, limits, world, idle)
        with connection:
            connection.check_last_signature()
    except (WireError, OSError, ValueError) as error:
        raise TransferError(_reason(error)) from None
    reply = connection.first_message
    option = reply.edns.options.get(EXPIRE, b"") if reply.edns else b""
    expire_s = int.from_bytes(option, "big") if len(option) == 4 else None
    for record in _answers(reply):
        if record.rrtype == SOA and record.owner == apex:
            return SoaReply(record.rdata, bool(reply.flags & AA), expire_s)
    raise TransferError("the reply has no SOA record: the primary does not serve the zone")


def transfer(
    apex: WireName,
    primary: Primary,
    key: TsigKey | None = None,
    soa: Record | None = None,
    limits: TransferLimits = TransferLimits(),  # noqa: B008 (it is immutable)
    *,
    world: World,
    idle: IdleStreams | None = None,
) -> Iterator[Part]:
    """Transfer the zone from *primary*, yielding parts as they arrive (see `parts.read_parts`).

    If the SOA of the local secondary zone is given as *soa*, an IXFR is requested; the primary may
    still send the whole zone.  Don't use the parts until the iterator is exhausted: only then are
    they known to be complete and, with *key*, fully authenticated.  Raises TransferError.
    """
    query = _query(apex, AXFR, world.rng)
    serial = None
    if soa is not None:
        query = replace(_query(apex, IXFR, world.rng), authority=(soa,))
        serial = int.from_bytes(soa.rdata[-20:-16], "big")
    try:
        with _connect(primary, query, key, limits, world, idle) as connection:
            messages = chain([connection.first_message], iter(connection.read_message, None))
            yield from read_parts(apex, serial, map(_answers, messages))
            connection.check_last_signature()
    except (WireError, OSError, ValueError) as error:
        raise TransferError(_reason(error)) from None


def _query(apex: WireName, rrtype: int, rng: Random) -> Message:
    return Message(rng.randrange(1 << 16), QUERY, question=Question(apex, rrtype))


def _answers(message: Message) -> list[Record]:
    return [record for record in message.answer if record.rrclass == IN]


def _connect(
    primary: Primary,
    query: Message,
    key: TsigKey | None,
    limits: TransferLimits,
    world: World,
    idle: IdleStreams | None,
) -> _Connection:
    """Send *query* to *primary* and return the connection. The source addresses are tried in turn
    until the primary accepts the query from one of them."""
    ask = partial(_Connection, primary, query, key, limits, world, idle)
    if idle is not None and (stream := idle.take(primary)):
        with suppress(WireError, OSError, ValueError):  # The primary may have closed it.
            return ask(stream)
    return primary.sources.attempt(
        primary.host,
        lambda source: ask(_open(primary, source, limits, world)),
        (OSError, BadTransfer),
    )


def _open(primary: Primary, source: str, limits: TransferLimits, world: World) -> Stream:
    certificate = primary.certificate
    return Stream(
        (primary.host, primary.port),
        limits.silence_s,
        source=bind_address(source, primary.host),
        start_tls=None if certificate is None else partial(start_tls, certificate=certificate),
        world=world,
    )


class _Connection:
    """A *stream* on which *query* was sent, signed with *key*.  *first_message* is
    the start of the response."""

    def __init__(
        self, primary: Primary, query: Message, key: TsigKey | None, limits: TransferLimits,
        world: World, idle: IdleStreams | None, stream: Stream,
    ):  # fmt: skip
        self._query, self._key, self._limits = query, key, limits
        self._clock = world.clock
        self._deadline_s = self._clock.monotonic() + limits.time_s
        self._octets = self._records = self._messages = self._unsigned_messages = 0
        self._unsigned = self._mac = b""
        octets = compose(query)
        if key is not None:
            octets, self._mac = tsig.sign(octets, key, int(self._clock.time()))
        self._primary, self._idle, self._stream = primary, idle, stream
        try:
            self._stream.send(octets)
            self.first_message = self.read_message()
        except WireError, OSError, ValueError:
            self._stream.close()
            raise

    def __enter__(self) -> _Connection:
        return self

    def __exit__(self, error: object, *_: object) -> None:
        if error is None and self._idle is not None:
            self._idle.keep(self._primary, self._stream)
        else:
            self._stream.close()

    def read_message(self) -> Message:
        """Return the next message of the response."""
        try:
            octets = self._stream.receive(self._deadline_s, self._limits.silence_s)
        except DeadlineError:
            raise BadTransfer("the transfer takes too long") from None
        except ClosedError:
            raise BadTransfer("the connection ended in the middle of the transfer") from None
        self._octets += len(octets)
        if self._octets > self._limits.size_octets:
            raise BadTransfer("the zone is too large")
        message = parse(octets, BULK_LIMITS)
        self._check(octets, message)
        self._messages += 1
        self._records += len(message.answer)
        if self._records > self._limits.records:
            raise BadTransfer("the zone has too many records")
        return message

    def _check(self, octets: bytes, message: Message) -> None:
        """Raise BadTransfer or WireError unless *message* is a successful reply to our query, with
        a valid TSIG signature where one is required."""
        if message.rcode != NOERROR:
            what = f"the reply is {dns.rcode.to_text(dns.rcode.Rcode(message.rcode))}"
            if message.rcode in (FORMERR, NOTIMP):
                raise _NotUnderstood(what)
            error = 0 if message.tsig is None else message.tsig.error
            raise BadTransfer(f"{what}: {PEER_ERRORS[error]}" if error in PEER_ERRORS else what)
        query, asked = self._query, message.question
        is_reply = (message.message_id, message.opcode) == (query.message_id, QUERY)
        if asked is None:
            is_reply = is_reply and self._messages > 0
        elif asked != query.question:
            is_reply = False
        if not is_reply or not message.flags & QR:
            raise BadTransfer("the message is not a reply to the request")
        if self._key is not None:
            self._check_signature(octets, message)

    def _check_signature(self, octets: bytes, message: Message) -> None:
        if message.tsig is None:
            self._unsigned += octets
            self._unsigned_messages += 1
            if not self._messages or self._unsigned_messages > UNSIGNED_MESSAGES_MAX:
                self.check_last_signature()
            return
        tsig.check(
            octets, message.tsig, self._key, int(self._clock.time()), earlier_mac=self._mac,
            is_continuation=self._messages > 0, unsigned=self._unsigned,
        )  # fmt: skip
        self._mac, self._unsigned, self._unsigned_messages = message.tsig.mac, b"", 0

    def check_last_signature(self) -> None:
        """Raise BadTransfer if the last message had to be signed and was not."""
        if self._unsigned_messages:
            raise BadTransfer("the reply is not signed")


def _reason(error: Exception) -> str:
    if isinstance(error, ssl.SSLCertVerificationError):
        return f"its certificate is not accepted: {error.verify_message}"
    if isinstance(error, ssl.SSLError):
        return f"TLS error: {error.reason or error}"
    if isinstance(error, TimeoutError):
        return "no reply in time"
    if isinstance(error, OSError):
        return error.strerror or str(error)
    return str(error) or type(error).__name__
