"""Definitions of pool health checks, without I/O.

`PoolCheck` is the JSON form in which a check is stored and shown.  Each kind of check has its own
class, which implements validation, console syntax and the protocol.  To add a kind, add its class
to `CheckKind`, and its fields to `PoolCheck`.
"""

import json
import re
from collections.abc import Iterator
from typing import Annotated, Any, Final, Literal, NamedTuple, get_args
from urllib.parse import urldefrag, urljoin, urlsplit

from msgspec import Meta, Struct
from msgspec.structs import replace
lazy import h11

from dns_node.config.address import is_host
from dns_node.diagnostics.errors import Problem

INTERVAL_S_MAX: Final = 3600
TIMEOUT_S: Final = 2.0

REPLY_OCTETS_MAX: Final = 64 * 1024
"""The maximum number of octets that are read of a reply, including its header."""

FOLLOW_REDIRECTS: Final = "#follow-redirects"
"""The end of a URL whose check follows redirects. A fragment is never sent to the server."""
REDIRECTS: Final = (301, 302, 303, 307, 308)

State = Literal["up", "down", "unknown", "unable"]
"""A pool member's health. ``unknown``: too few checks yet; ``unable``: this node can't check it."""


class Result(Struct, frozen=True):
    """The outcome of one check, with a *reason* if it failed.  The reason never quotes the reply,
    because everyone who may read the zone can see it."""

    state: State
    reason: str = ""


class TcpCheck(Struct, frozen=True):
    """A check that passes if the member accepts a TCP connection at *port*."""

    port: int

    @staticmethod
    def read_target(text: str) -> dict[str, Any] | None:
        """Parse the console option ``check=tcp:PORT`` into `PoolCheck` fields, or return None."""
        found = re.fullmatch("(?i:tcp:)?([0-9]{1,9})", text)
        return {"port": int(found[1]), "url": "", "status": (), "text": ""} if found else None

    @property
    def target(self) -> str:
        """The value of ``check=`` in the console."""
        return f"tcp:{self.port}"

    def options(self) -> Iterator[str]:
        """Yield the check's console options other than ``check=``; a TCP check has none."""
        yield from ()

    def problems(self, check: PoolCheck) -> Iterator[Problem]:
        """Yield the reasons why *check*, which is of this kind, can't work."""
        if check.status or check.text:
            yield Problem("check", "a TCP check reads neither status nor text.", "Give a URL.")

    @property
    def tls_host(self) -> str | None:
        """The host to name in the TLS handshake; None for a connection without TLS."""
        return None

    def compose_request(self) -> bytes:
        """Return the octets to send once the connection is open."""
        return b""

    def evaluate_reply(self, octets: bytes) -> Result | None:
        """Return the result for an open connection that has delivered *octets* so far; None if it
        depends on what follows."""
        return Result("up")

    def evaluate_end(self, octets: bytes, why: str) -> Result:
        """Return the result when the connection has ended after delivering *octets*.  *why* is the
        failure reason to use if nothing was received."""
        return Result("down", why)


class CheckedUrl(NamedTuple):
    """The parts of a URL: *authority* is for the Host header, *target* for the request line."""

    is_secure: bool
    host: str
    port: int
    authority: str
    target: str


def parse_url(url: str) -> CheckedUrl:
    """Return the parts of the *url* of a check.  Raises ValueError with the reason."""
    if not re.fullmatch("[!-~]+", url):
        raise ValueError("it has spaces or non-ASCII characters; percent-encode them")
    parts = urlsplit(url)
    if parts.scheme not in ("http", "https"):
        raise ValueError("it must begin with http:// or https://")
    if "@" in parts.netloc:
        raise ValueError("a user and a password would be visible to all who may read the zone")
    if not parts.hostname or not is_host(parts.hostname):
        raise ValueError("it names no host")
    if parts.port == 0:
        raise ValueError("nothing listens on port 0")
    is_secure = parts.scheme == "https"
    target = (parts.path or "/") + (f"?{parts.query}" if parts.query else "")
    port = parts.port or (443 if is_secure else 80)
    return CheckedUrl(is_secure, parts.hostname, port, parts.netloc, target)


_WITHOUT_BODY: Final = {204, 205, 304}
_NOT_HTTP: Final = Result("down", "the reply is not HTTP")
_LACKS_TEXT: Final = Result("down", "the reply lacks the text")


class HttpCheck(Struct, frozen=True):
    """A check that requests *url* (RFC 9112), and passes if the reply has one of the *statuses*
    (empty: 200 to 299) and contains *text*.  `TcpCheck` describes the methods.

    h11 is imported on first use, because most processes that read pools never run a check.
    """

    url: str
    statuses: tuple[int, ...] = ()
    text: str = ""

    @staticmethod
    def read_target(text: str) -> dict[str, Any] | None:
        """Return the fields of `PoolCheck` that ``check=TEXT`` sets, or None if *text* does not
        look like a URL. The URL is validated later, by `problems`."""
        return {"port": 0, "url": text} if "://" in text else None

    @property
    def target(self) -> str:
        """The URL."""
        return self.url

    def options(self) -> Iterator[str]:
        """Yield the console options ``status=`` and ``text=``, if they are set."""
        if self.statuses:
            yield f"status={','.join(map(str, self.statuses))}"
        if self.text:
            yield f"text={json.dumps(self.text, ensure_ascii=False)}"

    def problems(self, check: PoolCheck) -> Iterator[Problem]:
        """Yield the problems of the URL, the statuses and the text."""
        try:
            parse_url(self.url)
        except ValueError as error:
            yield Problem("check", f"the URL can't be used: {error}.")
        for status in self.statuses:
            if not 200 <= status <= 599:
                yield Problem("check", f"{status} is not a final HTTP status.", "Use 200 to 599.")
        if self.text and self.statuses and set(self.statuses) <= _WITHOUT_BODY:
            yield Problem("check", f"a reply with status {self.statuses[0]} has no body.")

    @property
    def port(self) -> int:
        """The port of the URL."""
        return parse_url(self.url).port

    @property
    def tls_host(self) -> str | None:
        """The host of the URL, if its scheme is https."""
        url = parse_url(self.url)
        return url.host if url.is_secure else None

    def compose_request(self) -> bytes:
        """Return the GET request for the URL."""
        url = parse_url(self.url)
        headers = [
            ("Host", url.authority), ("User-Agent", "dns-node pool check"), ("Accept", "*/*"),
            ("Accept-Encoding", "identity"), ("Connection", "close"),
        ]  # fmt: skip
        request = h11.Request(method="GET", target=url.target, headers=headers)
        return h11.Connection(h11.CLIENT).send(request)

    def evaluate_reply(self, octets: bytes) -> Result | None:
        """Evaluate the HTTP response received so far; return None if more data is needed."""
        return self._evaluate(octets)[0]

    def evaluate_end(self, octets: bytes, why: str) -> Result:
        """Return the result for a reply that may be incomplete."""
        result, has_head = self._evaluate(octets[:REPLY_OCTETS_MAX])
        if result is not None:
            return result
        if has_head:
            return _LACKS_TEXT
        return Result("down", "the reply is incomplete" if octets else why)

    def _evaluate(self, octets: bytes) -> tuple[Result | None, bool]:
        """Check the HTTP response received so far. Return the health check's result (None if
        undecided), and whether the final response's headers are complete."""
        if not b"HTTP/1.".startswith(octets[:7]):
            return _NOT_HTTP, False  # h11 would wait for the end of a head.
        client = h11.Connection(h11.CLIENT, max_incomplete_event_size=REPLY_OCTETS_MAX)
        client.send(h11.Request(method="GET", target="/", headers=[("Host", "member")]))
        if octets:
            client.receive_data(octets)
        body, has_head, is_whole = bytearray(), False, False
        try:
            while not is_whole and (event := client.next_event()) is not h11.NEED_DATA:
                match event:
                    case h11.Response(status_code=status):
                        if not (status in self.statuses if self.statuses else status < 300):
                            return Result("down", f"status {status}"), True
                        has_head = True
                    case h11.Data(data=data):
                        body += data
                    case h11.EndOfMessage():
                        is_whole = True
        except h11.RemoteProtocolError:
            if not has_head:
                return Result("down", "the head of the reply is malformed"), False
            is_whole = True
        if has_head and self.text.encode() in body:
            return Result("up"), True
        return _LACKS_TEXT if is_whole else None, has_head


def _find_location(octets: bytes) -> str | None:
    """Return the Location of the HTTP response in *octets*, or None if it is not a redirect."""
    client = h11.Connection(h11.CLIENT, max_incomplete_event_size=REPLY_OCTETS_MAX)
    client.send(h11.Request(method="GET", target="/", headers=[("Host", "member")]))
    client.receive_data(octets)
    try:
        while isinstance(event := client.next_event(), h11.InformationalResponse):
            pass
    except h11.RemoteProtocolError:
        return None
    if not isinstance(event, h11.Response) or event.status_code not in REDIRECTS:
        return None
    return next(
        (value.decode("latin-1") for name, value in event.headers if name == b"location"), None
    )


CheckKind = TcpCheck | HttpCheck


class PoolCheck(Struct, frozen=True, forbid_unknown_fields=True):
    """How members are checked: by a TCP connection to *port*, or by a request for *url*.

    The request goes to the member's address, with the host of the URL as Host and SNI.  The reply
    must have a status in *status* (empty: 200 to 299), and *text* in its first 64 KiB.  Without
    *timeout_s*, a check may take two seconds, or *interval_s* if that is less.  If *url* ends with
    ``#follow-redirects``, redirects to the same scheme, host and port are followed.
    """

    port: Annotated[int, Meta(ge=0, le=65_535)] = 0
    url: Annotated[str, Meta(max_length=500)] = ""
    status: Annotated[tuple[int, ...], Meta(max_length=16)] = ()
    text: Annotated[str, Meta(max_length=255)] = ""
    interval_s: Annotated[int, Meta(ge=1, le=INTERVAL_S_MAX)] = 5
    timeout_s: Annotated[float, Meta(ge=0.1, le=10)] | None = None

    @property
    def kind(self) -> CheckKind:
        """The `TcpCheck` or `HttpCheck` that implements this check."""
        return HttpCheck(self.url, self.status, self.text) if self.url else TcpCheck(self.port)

    @property
    def identity(self) -> tuple[object, ...]:
        """The fields on which the check's results depend. Cluster nodes exchange a hash of this
        tuple, so it must stay the same for existing checks."""
        return self.port, self.url, self.status, self.text

    @property
    def effective_timeout_s(self) -> float:
        """The timeout for one check, with the default applied."""
        return self.timeout_s or min(TIMEOUT_S, self.interval_s)

    def after_redirect(self, octets: bytes) -> PoolCheck | None:
        """Return the check for the target of the redirect in the reply *octets*, or None if there
        is none to follow.  A member can't send the check to another scheme, host or port."""
        if not self.url.endswith(FOLLOW_REDIRECTS) or (location := _find_location(octets)) is None:
            return None
        try:
            url = urldefrag(urljoin(self.url, location)).url
            old, new = parse_url(self.url), parse_url(url)
        except ValueError:
            return None
        if (new.is_secure, new.host, new.port) != (old.is_secure, old.host, old.port):
            return None
        return replace(self, url=url + FOLLOW_REDIRECTS)

    def problems(self) -> Iterator[Problem]:
        """Yield the reasons why the check can't work."""
        if bool(self.port) == bool(self.url):
            hint = "A URL may name its own port."
            yield Problem("check", "it needs either a port or a URL.", hint)
        else:
            yield from self.kind.problems(self)
        if self.effective_timeout_s > self.interval_s:
            yield Problem("check", "the timeout is longer than the interval.")


def read_target(text: str) -> dict[str, Any] | None:
    """Parse the console option ``check=TEXT`` into `PoolCheck` fields; None if it is invalid."""
    return next(filter(None, (kind.read_target(text) for kind in get_args(CheckKind))), None)
