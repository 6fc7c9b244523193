"""The actions, events and results exchanged between a resolution and the code that does its I/O.

A resolution does no I/O.  It returns `Ask`, `Forget` and `Recall` actions, is fed an `Event` for
each `Ask`, and ends with an `Outcome` (see `resolver.iterator.resolution`).
"""

from enum import Enum, IntEnum, auto
from typing import Final

import msgspec

from dns_node.config.address import Address
from dns_node.diagnostics.messages import Message
from dns_node.wire.messages import Question as Question
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.transport import TLS, TRANSPORTS, UDP, Transport

ALLOCATION_OCTETS: Final = 48
"""The memory that a name or other string of octets takes in addition to its length."""


class Server(msgspec.Struct, frozen=True, gc=False):
    """The address and port of a server.  *tls_name* is the name that its certificate must have, ''
    for any certificate (opportunistic privacy, RFC 7858 section 4.1)."""

    address: str
    port: int = 53
    tls_name: str = ""

    @property
    def is_named(self) -> bool:
        """Whether *address* is a host name, which is looked up when a query is sent."""
        return False

    @property
    def label(self) -> str:
        """The server's URL if it has one, or else its address."""
        return self.address

    @property
    def endpoint(self) -> str:
        """The server's URL if it has one, or else its address and port."""
        host = f"[{self.address}]" if ":" in self.address else self.address
        return f"{host}:{self.port}"

    def transport_for(self, configured: Transport) -> Transport:
        """Return the transport to use for this server: the *configured* one, except that TLS
        replaces UDP if the server has a TLS name or the DNS over TLS port (RFC 7858 section
        3.1)."""
        if configured is UDP and (self.tls_name or self.port == TLS.default_port):
            return TLS
        return configured


class UrlServer(Server, frozen=True, gc=False, kw_only=True):
    """A server that was configured as *url*. It is only ever asked over the transport named
    *scheme*, or over TCP in place of UDP. *path* is for HTTPS."""

    url: str
    scheme: str
    path: str = ""

    @property
    def is_named(self) -> bool:
        """Whether *address* is a host name, which is looked up when a query is sent."""
        return Address(self.address, self.port).is_name

    @property
    def label(self) -> str:
        """The server's URL."""
        return self.url

    @property
    def endpoint(self) -> str:
        """The server's URL."""
        return self.url

    def transport_for(self, configured: Transport) -> Transport:
        """Return the transport of the URL, whatever is *configured* for other servers."""
        return TRANSPORTS[self.scheme]


class Ask(msgspec.Struct, frozen=True, gc=False):
    """Action: send *query* to *server* from a fresh source port, and wait at most *timeout_s* for
    the reply.

    *query* already has its ID and letter case; `message.is_reply` recognises the reply. *number*
    identifies the query within its resolution. *is_lower_case*: the query does not use mixed case.
    It must not share the reply to a mixed-case query, because the server may answer the two
    differently.
    """

    number: int
    server: Server
    transport: Transport
    query: bytes
    timeout_s: float
    is_lower_case: bool = False
    is_repeat: bool = False
    """Whether the query repeats one that is overdue, so that it must not just join that one."""
    generation: int = 0
    """The generation of the caches. A query must not join one from before an invalidation."""
    is_counted: bool = False
    """Whether the native core has already counted the query in the metrics."""


class Forget(msgspec.Struct, frozen=True, gc=False):
    """Action: cancel the outstanding query with the ID *number*."""

    number: int


class Recall(msgspec.Struct, frozen=True, gc=False):
    """Action: look up *keys* in the cache shared with other workers, and pass the entries to
    `Resolution.recalled`. *group* identifies the resolvers that have the same settings."""

    keys: tuple[bytes, ...]
    group: bytes = b""


class Replied(msgspec.Struct, frozen=True, gc=False):
    """Event: *octets* are the first reply to the query *number*, received *rtt_s* after it was
    sent.

    *near_misses* counts the non-matching datagrams that arrived earlier from the server's address
    and port. They may be spoofing attempts (RFC 5452 section 9.2).
    """

    number: int
    octets: bytes
    rtt_s: float
    near_misses: int = 0
    is_counted: bool = False
    """Whether the native core has already added the reply to the budget and to the server's
    statistics."""


class Fault(Enum):
    """Why a query can get no reply."""

    NOT_SENT = auto()
    """This worker has reached a limit, so the server is not at fault."""
    NETWORK_UNREACHABLE = auto()
    """There is no route or no source address for the whole address family."""
    HOST_UNREACHABLE = auto()
    PORT_CLOSED = auto()
    CONNECTION_LOST = auto()
    BAD_CERTIFICATE = auto()
    CLIENT_CERTIFICATE_REQUIRED = auto()
    TLS_ERROR = auto()
    HTTP_ERROR = auto()
    """The server's HTTP response is not a DNS message."""
    NO_ADDRESS = auto()
    """The server's host name can't be resolved."""
    OTHER = auto()


class Failed(msgspec.Struct, frozen=True, gc=False):
    """The query got no reply: it timed out, or there was a *fault*, which *reason* describes for
    the operator."""

    number: int
    is_timeout: bool
    reason: str = ""
    near_misses: int = 0
    fault: Fault = Fault.OTHER

    @property
    def description(self) -> str:
        """The *reason*, introduced by the fault if the reason is only a detail from TLS."""
        if self.fault is Fault.BAD_CERTIFICATE:
            return f"the certificate is not accepted: {self.reason}"
        if self.fault in (Fault.TLS_ERROR, Fault.CLIENT_CERTIFICATE_REQUIRED):
            return f"TLS fails: {self.reason}"
        return self.reason


Event = Replied | Failed


class Security(IntEnum):
    """The security status of data (RFC 4035 section 4.3); several RRsets together are as secure as
    the least secure of them.

    INDETERMINATE: not validated, because validation is off, the client set CD, or the data is a
    hint.
    """

    BOGUS = 0
    INDETERMINATE = 1
    INSECURE = 2
    SECURE = 3


class OwnedRRset(msgspec.Struct, frozen=True, gc=False):
    """An RRset with its owner name and security status."""

    owner: WireName
    rrset: RRset
    security: Security = Security.INDETERMINATE

    @property
    def data_octets(self) -> int:
        """The memory for the owner, the records and the signatures, each in its own allocation."""
        rrset = self.rrset
        parts = (self.owner, *rrset.rdatas, *rrset.signatures, *rrset.spelled_rdatas)
        return ALLOCATION_OCTETS * len(parts) + sum(map(len, parts))


class ExtendedError(msgspec.Struct, frozen=True, gc=False, array_like=True):
    """An extended DNS error (RFC 8914): info code and printable text. *reason* is the error that an
    upstream has stated, if it has caused this one."""

    code: int
    text: str = ""
    reason: ExtendedError | None = None


class Step(msgspec.Struct, frozen=True, gc=False):
    """A step of the `WHY` trace: the *line*, and the seconds since the resolution started."""

    at_s: float
    line: Message


class Outcome(msgspec.Struct, frozen=True, gc=False):
    """The result of a question.

    *answer* holds the alias chain in order, then the requested RRset; *authority* the SOA and the
    proofs of a negative answer; *additional* what a policy adds.  *ttl_s* is how long the whole may
    be cached, 0 for not at all.  *is_stale*: it comes from expired cache entries (RFC 8767).
    *steps* is empty unless requested.
    """

    rcode: int
    answer: tuple[OwnedRRset, ...] = ()
    authority: tuple[OwnedRRset, ...] = ()
    security: Security = Security.INDETERMINATE
    ttl_s: int = 0
    errors: tuple[ExtendedError, ...] = ()
    is_stale: bool = False
    steps: tuple[Step, ...] = ()
    additional: tuple[OwnedRRset, ...] = ()
