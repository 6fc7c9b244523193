"""A request while it arrives and is answered: how slow it may be, and how much it may hold."""

from collections.abc import Callable, Mapping
from io import BytesIO
from tempfile import SpooledTemporaryFile
from typing import Any, Final, Protocol

from twisted.internet import reactor as _reactor

from dns_node.control.access.login_limits import network_of
from dns_node.doors.http.openapi import UPLOADED
from dns_node.doors.http.shares import Shared
from dns_node.transports.http.messages import HttpResponse, Refusal, refuse

reactor: Any = _reactor

BODY_OCTETS_MAX: Final = 16 << 20
FILE_OCTETS_MAX: Final = 256 << 20
"""The largest zone file, which is never in memory as a whole."""
STRANGERS_OCTETS_MAX: Final = 64 * 1024
"""The largest body of a client without a token."""
SPOOLED_OCTETS: Final = 256 * 1024
ARRIVAL_S: Final = 60.0
ARRIVAL_OCTETS_MIN: Final = 256 * 1024
"""A request that has not arrived after `ARRIVAL_S` is cut off, unless it has brought so much since
the last time."""

_TOO_LARGE: Final = refuse(
    413,
    b"A body has at most %d MiB, a file %d MiB, and without a valid token %d KiB."
    % (BODY_OCTETS_MAX >> 20, FILE_OCTETS_MAX >> 20, STRANGERS_OCTETS_MAX >> 10),
)
_TOO_SLOW: Final = HttpResponse(408, ())
_TOO_MANY: Final = HttpResponse(503, ())


def _call_soon(function: Any) -> None:
    reactor.callLater(0, function)


REQUESTS: Final = Shared(2000, _call_soon)
"""An HTTP/2 connection can have a hundred requests at once."""
BODIES: Final = Shared(512 << 20, _call_soon)
"""The octets of all bodies together; those above `SPOOLED_OCTETS` are on disk."""
REPLIES: Final = Shared(64 << 20, _call_soon)
"""The octets of all replies that their clients have not taken yet; they are in memory."""


class Service(Protocol):
    """What answers requests."""

    def serve(self, request: "ClientRequest") -> None:
        """Answer a request that has arrived."""

    def find_account(self, headers: Mapping[str, str]) -> str:
        """Return who sent *headers* and may send a large body; '' for a stranger."""


class Carrier(Protocol):
    """The connection of a request (`connections.Connection`)."""

    requests: "dict[ClientRequest, None]"
    client: Any
    service: Service

    def cut(self, request: "ClientRequest", response: HttpResponse) -> None:
        """End *request*; a client that still waits for a reply gets *response*."""


class ClientRequest:
    """A request that is cut off when its body is too large, or takes too long to arrive, or when
    its sender holds more than others and there is no room."""

    def __init__(
        self, connection: Carrier, stream: int, method: bytes, target: bytes,
        fields: Mapping[bytes, bytes], size_octets: int | None,
    ):  # fmt: skip
        self.connection, self.stream = connection, stream
        self.method, self.target = method.decode("latin-1"), target.decode("latin-1")
        self.headers = {
            name.decode("latin-1"): value.decode("latin-1") for name, value in fields.items()
        }
        if ":authority" in self.headers:  # RFC 9113 section 8.3.1
            self.headers["host"] = self.headers[":authority"]
        kind = self.headers.get("content-type", "")
        self.is_file = kind.partition(";")[0].strip().lower() == UPLOADED
        """Whether the body is a file, and not JSON."""
        self._octets_max = FILE_OCTETS_MAX if self.is_file else BODY_OCTETS_MAX
        if size_octets is not None and size_octets > self._octets_max:
            raise Refusal(_TOO_LARGE)
        is_small = size_octets is not None and size_octets <= SPOOLED_OCTETS and not self.is_file
        self.content: Any = (
            BytesIO() if is_small else SpooledTemporaryFile(SPOOLED_OCTETS)  # noqa: SIM115
        )
        self.is_whole = self.is_started = self.is_lost = False
        """Whether all of it is there, whether the reply has begun, and whether nobody waits for
        that any more."""
        self.on_loss: Callable[[], object] | None = None
        self._size_octets = self._checked_octets = 0
        self._account: str | None = None
        connection.requests[self] = None
        REQUESTS.take(self)
        self._deadline: Any = None

    # Who asks

    @property
    def is_known(self) -> bool:
        """Whether the request has the token or the session of an account."""
        if self._account is None:
            self._account = self.connection.service.find_account(self.headers)
        return bool(self._account)

    @property
    def owner(self) -> str:
        """The account that sent it, or the network of a stranger."""
        if self.is_known:
            return f"account {self._account}"
        return f"network {network_of(getattr(self.connection.client, 'host', ''))}"

    # The body

    def take(self, octets: bytes) -> bool:
        """Keep a part of the body, if there is room.  Strangers get little."""
        before = self._size_octets
        self._size_octets += len(octets)
        is_large = before <= STRANGERS_OCTETS_MAX < self._size_octets
        if self._size_octets > self._octets_max or (is_large and not self.is_known):
            self.lose()
            raise Refusal(_TOO_LARGE)
        BODIES.take(self, len(octets))
        self.content.write(octets)
        return False

    def watch_arrival(self) -> None:
        """Limit the time for the rest of the body, unless it came with the head, as most do."""
        if not self.is_whole and not self.is_lost:
            self._deadline = reactor.callLater(ARRIVAL_S, self._check_progress)

    def _check_progress(self) -> None:
        if self._size_octets - self._checked_octets < ARRIVAL_OCTETS_MIN:
            self.connection.cut(self, _TOO_SLOW)
            return
        self._checked_octets = self._size_octets
        self._deadline = reactor.callLater(ARRIVAL_S, self._check_progress)

    def _end_wait(self) -> None:
        if self._deadline is not None and self._deadline.active():
            self._deadline.cancel()

    def complete(self) -> None:
        """Note that all of it is there."""
        self._end_wait()
        self.is_whole = True
        self.content.seek(0)

    # The reply, and other ends

    def hold_reply(self, size_octets: int) -> None:
        """Count a reply that is in memory until the client has taken it."""
        REPLIES.take(self, size_octets)

    def forget(self) -> None:
        """Hold nothing any more: the client has the reply, or is gone."""
        self._end_wait()
        self.connection.requests.pop(self, None)
        for shared in (REQUESTS, BODIES, REPLIES):
            shared.leave(self)

    def lose(self) -> None:
        """Note that the client does not wait any more."""
        self.is_lost = True
        self.forget()
        on_loss, self.on_loss = self.on_loss, None
        if on_loss is not None:
            on_loss()

    def cut(self) -> None:
        """End it, because others need the room."""
        self.connection.cut(self, _TOO_MANY)
