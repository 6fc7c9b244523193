"""Requests and responses, as all versions of HTTP carry them (RFC 9110)."""

from collections.abc import Callable, Sequence
from email.utils import formatdate
from functools import lru_cache
from typing import Final, Protocol

import msgspec

Field = tuple[bytes, bytes]


WITHOUT_BODY: Final = (204, 304)
"""Statuses whose responses have no Content-Length (RFC 9110 section 8.6)."""

HEAD_OCTETS_MAX: Final = 16_384
"""Maximum size of a request without its body."""

_HUGE: Final = 1 << 60


class HttpResponse(msgspec.Struct, frozen=True, gc=False):
    """A response.  The connection adds Date and Content-Length, and leaves out the body if the
    request was HEAD."""

    status: int
    fields: tuple[Field, ...]
    body: bytes = b""


def refuse(status: int, why: bytes, *fields: Field) -> HttpResponse:
    """Return a plain-text error response with *status* and the message *why*."""
    return HttpResponse(status, ((b"Content-Type", b"text/plain"), *fields), why + b"\n")


class Refusal(Exception):  # noqa: N818
    """Raised to reject a request with *response* before it has fully arrived."""

    def __init__(self, response: HttpResponse):
        super().__init__(response.status)
        self.response = response


class Incoming(Protocol):
    """A request whose body is still being received."""

    def take(self, octets: bytes) -> bool:
        """Accept the next part of the body. Return whether *octets* are kept in memory. Raises
        Refusal to reject the request."""


type Begin[R: Incoming] = Callable[[int, bytes, bytes, dict[bytes, bytes], int | None], R]
"""Factory for requests, called with the stream ID, method, target, fields and body size (None if
unknown). The fields are as returned by `join_fields`, with lower-case names. It raises Refusal to
reject the request."""


def join_fields(lines: Sequence[Field]) -> dict[bytes, bytes]:
    """Return a mapping from field name to value for the header *lines*. The values of lines with
    the same name are joined in order (RFC 9110 section 5.3; for cookies, RFC 9113 section
    8.2.3)."""
    fields = dict(lines)
    if len(fields) == len(lines):
        return fields
    values: dict[bytes, list[bytes]] = {name: [] for name in fields}
    for name, value in lines:
        values[name].append(value)
    return {name: (b"; " if name == b"cookie" else b", ").join(values[name]) for name in values}


def awaits_continue(fields: dict[bytes, bytes]) -> bool:
    """Return whether the client waits for status 100 before it sends the body (RFC 9110 section
    10.1.1)."""
    return fields.get(b"expect", b"").lower() == b"100-continue"


@lru_cache(maxsize=1)
def format_date(now_s: int) -> bytes:
    """Return the value of Date at the Unix time *now_s* (RFC 9110 section 6.6.1)."""
    return formatdate(now_s, usegmt=True).encode()


def read_size(fields: dict[bytes, bytes]) -> int | None:
    """Return the Content-Length, None if there is none.  Raises ValueError if it is malformed."""
    if (size := fields.get(b"content-length")) is None:
        return None
    if not size.isdigit():
        raise ValueError("Content-Length is not a number")
    return int(size) if len(size) < 19 else _HUGE
