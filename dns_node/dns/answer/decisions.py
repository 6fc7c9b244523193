"""The ways to answer a request, and the parts of a reply."""

from functools import lru_cache
from typing import Final

import msgspec

from dns_node.dns.answer.client import Client
from dns_node.dns.answer.query import Query
from dns_node.dns.answer.rate_limit import Kind
from dns_node.dns.answer.sections import Sections
from dns_node.wire.codes import (
    RA,
)
from dns_node.wire.rrset import WireName


class Reply(msgspec.Struct, frozen=True, gc=False):
    """A finished reply to send to the client.

    *kind*, *subject* and *view_number* (`Views.number_of`) select its rate limiting account.
    *has_cookie* means that the reply has a COOKIE option.  *has_good_cookie* means that the query
    had a valid server cookie, which proves that its source address is not spoofed.
    """

    octets: bytes
    kind: Kind = Kind.ERROR
    subject: WireName = b"\0"
    has_cookie: bool = False
    has_good_cookie: bool = False
    view_number: int = 0

    @property
    def may_repeat(self) -> bool:
        """Whether the reply is exempt from the rate limit on identical answers.

        This is true of replies with RA, except errors. They go to stub resolvers, which have no
        cache and so repeat queries for our own names as often as for resolved ones.
        """
        return self.kind is not Kind.ERROR and bool(self.octets[3] & RA)


class Shape(msgspec.Struct, frozen=True, gc=False, cache_hash=True):
    """What the header and the OPT record of a reply say about its records.

    *flags* has the rcode, AA, TC and AD, and *error* is the code of an extended error. The next
    three fields are as in `Reply` and `Sections`. A reply that *is_resolved* comes from the
    resolver, which counts its uses under *tag*.
    """

    flags: int
    answers: int
    authorities: int
    additionals: int
    error: int | None
    kind: Kind = Kind.ERROR
    depends_on_view: bool = False
    depends_on_location: bool = False
    is_resolved: bool = False
    tag: int = 0


shape_of: Final = lru_cache(256)(Shape)
"""Returns a `Shape` that many replies share."""


class Body(msgspec.Struct, frozen=True, gc=False):
    """A reply from the end of the question's name up to the OPT record. Unless it *is_whole*, some
    of its *records* did not fit."""

    shape: Shape
    records: bytes
    is_whole: bool


class Recurse(msgspec.Struct, frozen=True, gc=False):
    """A decision to resolve the question recursively for *client*.

    *name* is resolved with the type and class of *query*.  It is the question name, or the target
    of the aliases from our own zones in *local*.  *cookie* is the data of the reply's COOKIE
    option, or empty; *has_good_cookie* is as in `Reply`.  *waited_s* is the time that the query has
    already spent on the fast path.  *subnet* is the data of the reply's Client Subnet option, which
    is sent only if *local* contains aliases.
    """

    query: Query
    name: WireName
    local: Sections
    client: Client
    cookie: bytes = b""
    has_good_cookie: bool = False
    waited_s: float = 0.0
    subnet: bytes = b""
    handover: object = None
    """The progress of the native core, if the question has fallen back from it."""


class Relay(msgspec.Struct, frozen=True, gc=False):
    """A decision to pass the request to the process that handles transfers and updates and holds
    the TSIG keys (`features.transfers.processes`).  Its reply is one message, or possibly several
    over a stream transport."""

    client: Client


class Signed(msgspec.Struct, frozen=True, gc=False):
    """A decision to have the request's TSIG record verified by the process that holds the keys.

    If the signature is valid, `respond` is called again with `Client.signature_octets` set, and the
    reply is signed (RFC 8945 section 5.3). That process also knows the rules for transfers, so an
    unsigned query for an internal zone takes the same way, and gets `Client.may_transfer`.
    """

    client: Client


class Drop(msgspec.Struct, frozen=True, gc=False):
    """A decision to send nothing: the message is not a request, or a reply would be
    undeliverable."""


DROP: Final = Drop()

Decision = Reply | Relay | Signed | Recurse | Drop
"""The ways to answer a request."""
