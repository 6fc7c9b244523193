"""The state of an HTTP request in progress, with limits on its size and its upload speed."""

from collections.abc import Mapping
from io import BytesIO
from itertools import repeat
from tempfile import SpooledTemporaryFile
from typing import Any, Final, Protocol

import msgspec
from twisted.internet.defer import Deferred

from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.accounts.login_limits import network_of
from dns_node.features.accounts.session_cookies import KEY_HEADER, has_rewritten_host
from dns_node.interfaces.http.openapi import UPLOADED
from dns_node.interfaces.http.shares import SharedLimit
from dns_node.interfaces.refusal_statuses import CONTENT_TYPE, problem_document
from dns_node.service.actions.errors import ActionError
from dns_node.transports.clients import HttpClient, has_forwarding_fields, is_http_1_0
from dns_node.transports.http.messages import HttpResponse, Refusal

BODY_OCTETS_MAX: Final = 16 << 20
FILE_OCTETS_MAX: Final = 256 << 20
"""Maximum size of an uploaded zone file, which is spooled to disk."""
UNAUTHENTICATED_OCTETS_MAX: Final = 64 * 1024
"""Maximum body size for a client without a valid token."""
SPOOLED_OCTETS: Final = 256 * 1024
ARRIVAL_S: Final = 60.0
ARRIVAL_OCTETS_MIN: Final = 256 * 1024
"""An incomplete request is aborted if fewer octets than this arrive in any `ARRIVAL_S` period."""

_SIZE_LIMITS: Final = (
    f"A body has at most {BODY_OCTETS_MAX >> 20} MiB, a file {FILE_OCTETS_MAX >> 20} MiB, "
    f"and without a valid token {UNAUTHENTICATED_OCTETS_MAX >> 10} KiB."
)
_TOO_LARGE: Final = HttpResponse(
    413,
    ((b"Content-Type", CONTENT_TYPE.encode()),),
    msgspec.json.encode(problem_document(ActionError.of(Code.TOO_LARGE, _SIZE_LIMITS))),
)
_LATIN_1: Final = repeat("latin-1")
_TOO_SLOW: Final = HttpResponse(408, ())
_TOO_MANY: Final = HttpResponse(503, ())

REQUESTS: Final = SharedLimit(2000)
"""Limit on concurrent requests. One HTTP/2 connection can have a hundred of them."""
BODIES: Final = SharedLimit(512 << 20)
"""Limit on the total size of all request bodies. Those above `SPOOLED_OCTETS` are kept on disk."""
REPLIES: Final = SharedLimit(64 << 20)
"""Limit on the total size of replies held in memory because clients have not read them yet."""


class Service(Protocol):
    """The handler of HTTP requests."""

    def serve(self, request: ClientRequest) -> None:
        """Answer a request that has arrived."""

    def find_account(self, headers: Mapping[str, str]) -> str:
        """Return the account that *headers* authenticate, or '' if none. Only authenticated clients
        may send a large body."""


class Carrier(Protocol):
    """The interface that a request needs from its HTTP connection (`connections.Connection`)."""

    requests: dict[ClientRequest, None]
    service: Service
    reactor: Any

    def identify(self, head: Head) -> HttpClient:
        """Return the client of the request with the headers *head*, honouring trusted proxies."""

    def cut(self, request: ClientRequest, response: HttpResponse) -> None:
        """Abort *request*, sending *response* if no reply has been started."""


class Head(msgspec.Struct, frozen=True):
    """The header section of a request: raw in *fields*, decoded in *headers*. *is_file*: the body
    is a file upload rather than JSON. *is_forwarded*: the headers show that it came through a
    proxy."""

    fields: Mapping[bytes, bytes]
    headers: Mapping[str, str]
    is_file: bool
    is_forwarded: bool


def read_head(fields: Mapping[bytes, bytes]) -> Head:
    """Return the `Head` for a request's raw header *fields*."""
    names, values = (
        map(str, fields, _LATIN_1, strict=False),
        map(str, fields.values(), _LATIN_1, strict=False),
    )
    headers = dict(zip(names, values, strict=True))
    if ":authority" in headers:  # RFC 9113 section 8.3.1
        headers["host"] = headers[":authority"]
    kind = headers.get("content-type", "").partition(";")[0]
    # Simple clients also use HTTP/1.0, so this only indicates a proxy in requests from a browser.
    is_browser = "sec-fetch-site" in headers or KEY_HEADER in headers
    is_forwarded = has_forwarding_fields(fields) or (
        is_browser and (is_http_1_0(fields) or has_rewritten_host(headers))
    )
    return Head(fields, headers, kind.strip().lower() == UPLOADED, is_forwarded)


class ClientRequest:
    """An HTTP request in progress.

    It is aborted if its body is too large or arrives too slowly. It is also aborted if all requests
    together exceed `REQUESTS`, `BODIES` or `REPLIES`, and its sender is the heaviest user of that
    resource.
    """

    is_whole = is_started = is_lost = False
    """Whether the request has fully arrived, the reply has begun, and the client is gone."""
    _work: Deferred[Any] | None = None
    _size_octets = _checked_octets = 0
    _holds_reply = False
    _account: str | None = None
    _deadline: Any = None

    def __init__(
        self, connection: Carrier, stream: int, method: bytes, target: bytes, head: Head,
        size_octets: int | None,
    ):  # fmt: skip
        self.connection, self.stream, self.reactor = connection, stream, connection.reactor
        self.method, self.target = method.decode("latin-1"), target.decode("latin-1")
        self.headers, self.is_file = head.headers, head.is_file
        self.client = connection.identify(head)
        if size_octets is not None and size_octets <= SPOOLED_OCTETS and not head.is_file:
            self.content: Any = BytesIO()
        else:
            if size_octets is not None and size_octets > self._octets_max:
                raise Refusal(_TOO_LARGE)
            self.content = SpooledTemporaryFile(SPOOLED_OCTETS)  # noqa: SIM115
        connection.requests[self] = None
        REQUESTS.take(self)

    # The sender

    @property
    def is_known(self) -> bool:
        """Whether the request has the token or the session of an account."""
        if self._account is None:
            self._account = self.connection.service.find_account(self.headers)
        return bool(self._account)

    @property
    def owner(self) -> str:
        """The client whose share of resources this request uses: its account or, if
        unauthenticated, its network."""
        if self.is_known:
            return f"account {self._account}"
        return f"network {network_of(self.client.address)}"

    # The body

    @property
    def _octets_max(self) -> int:
        return FILE_OCTETS_MAX if self.is_file else BODY_OCTETS_MAX

    def take(self, octets: bytes) -> bool:
        """Append *octets* to the body. Always return False, which tells the HTTP protocol not to
        count them as held in memory; they count against `BODIES` instead.

        Raises Refusal if the body exceeds its size limit, which is much lower for unauthenticated
        clients.
        """
        self._size_octets = size = self._size_octets + len(octets)
        if size > UNAUTHENTICATED_OCTETS_MAX and (size > self._octets_max or not self.is_known):
            self.lose()
            raise Refusal(_TOO_LARGE)
        BODIES.take(self, len(octets))
        self.content.write(octets)
        return False

    def watch_arrival(self) -> None:
        """Start the upload timer, unless the whole body arrived with the headers, as it usually
        does."""
        if not self.is_whole and not self.is_lost:
            self._deadline = self.reactor.callLater(ARRIVAL_S, self._check_progress)

    def _check_progress(self) -> None:
        if self._size_octets - self._checked_octets < ARRIVAL_OCTETS_MIN:
            self.connection.cut(self, _TOO_SLOW)
            return
        self._checked_octets = self._size_octets
        self._deadline = self.reactor.callLater(ARRIVAL_S, self._check_progress)

    def _end_wait(self) -> None:
        if self._deadline.active():
            self._deadline.cancel()

    def complete(self) -> None:
        """Mark the request as fully received."""
        if self._deadline is not None:
            self._end_wait()
        self.is_whole = True
        self.content.seek(0)

    # The reply, and cleanup

    def hold_reply(self, size_octets: int) -> None:
        """Count a buffered reply against `REPLIES` until the client has read it."""
        self._holds_reply = True
        REPLIES.take(self, size_octets)

    def forget(self) -> None:
        """Release the request's resources, once the client has the reply or is gone."""
        if self._deadline is not None:
            self._end_wait()
        self.connection.requests.pop(self, None)
        REQUESTS.leave(self)
        BODIES.leave(self)
        if self._holds_reply:
            REPLIES.leave(self)

    def lose(self) -> None:
        """Mark the request as abandoned by the client, and release its resources."""
        self.is_lost = True
        self.forget()
        if self._work is not None:
            self._work.cancel()

    async def wait_for[Result](self, work: Deferred[Result]) -> Result:
        """Return the result of *work*, which is cancelled if the client disconnects."""
        self._work = work
        try:
            return await work
        finally:
            self._work = None

    def cut(self) -> None:
        """Abort the request with status 503, to free resources for other clients."""
        self.connection.cut(self, _TOO_MANY)
