"""HTTP endpoints, and the types of their requests and replies."""

from collections.abc import AsyncGenerator, Awaitable, Callable, Mapping
from dataclasses import dataclass, field
from functools import partial
from typing import Any

import msgspec

from dns_node.config.shared_settings import effective_value
from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.messages import Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.sent_files import FetchFiles
from dns_node.service.access.local_user import THIS_MACHINE, Place, find_user
from dns_node.service.access.read_filter import ReadFilter
from dns_node.service.access.refusals import describe_need, explain_expiry
from dns_node.service.access.rules import Need
from dns_node.service.actions.errors import ActionError, filter_error
from dns_node.service.changes.pipeline import Turn
from dns_node.service.jobs import ProgressCallback, ignore_progress
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Refused
from dns_node.service.requests.request import Actor, Options
from dns_node.store.reader import LmdbReader
from dns_node.wire.account_names import display_name
from dns_node.wire.names import ParseError, parse_name
from dns_node.wire.rdata import parse_type
from dns_node.wire.rrset import WireName

FIXED_PARTS = 3
"""Number of leading path segments, including the empty first one, that are never variables."""

_ABSENT: Any = None


class NoQuery(msgspec.Struct, forbid_unknown_fields=True):
    """The query type of an endpoint that takes no query parameters."""


@dataclass(frozen=True, slots=True)
class Text:
    """A reply with a non-JSON body."""

    octets: bytes
    content_type: str = "text/plain; charset=utf-8"


@dataclass(frozen=True, slots=True)
class WithHeaders:
    """A *reply* with additional HTTP headers."""

    reply: Any
    headers: tuple[tuple[str, str], ...]


@dataclass(frozen=True, slots=True)
class Stream:
    """A streamed reply of *size_octets* in total; None if it continues until the client
    disconnects."""

    parts: AsyncGenerator[bytes]
    content_type: str
    size_octets: int | None = None


class Upload:
    """Marks an endpoint whose body is a file. The action receives the open file instead of parsed
    JSON."""


class NeedsConfirmationError(Exception):
    """Nothing was changed, because the user has to see the *warning* and agree first."""

    def __init__(self, warning: Message):
        super().__init__(warning.code)
        self.warning = warning


class Call[Query = object, Body = object](msgspec.Struct, frozen=True):
    """The context passed to an action: the node's *api*, the authenticated caller (*actor*), and
    the request's path variables, query and body. An action that reads the last two names their
    types, as in ``Call[ChangeOptions, NewZone]``.

    *operation* is the operation id derived from the Idempotency-Key. *headers* have lower-case
    names. *session* is the session secret, or '' for token authentication. *is_secure* says whether
    the client uses HTTPS. *ends* are the two endpoints of the connection, or None behind a proxy.
    Long requests call *progress* with the amount done and, if known, the total.
    """

    api: NodeApi
    actor: Actor
    path: Mapping[str, str] = {}
    query: Query = _ABSENT
    body: Body = _ABSENT
    operation: bytes | None = None
    headers: Mapping[str, str] = {}
    session: str = ""
    is_secure: bool = False
    ends: tuple[Place, Place] | None = None
    progress: ProgressCallback = ignore_progress
    options: Options | None = None
    """The change options typed on the console; None over HTTP, where they are in the request."""
    working_dir: str = ""
    """The directory against which file names are resolved; '' is the node's own."""
    fetch_files: FetchFiles | None = None
    """Set if the client can send files that the node can't open."""
    turn: Turn | None = None
    """Set if the change of this call is pipelined with others."""
    asks_first: bool = False
    """Whether a person at a terminal can be asked, and has not agreed yet. An action then raises
    `NeedsConfirmationError` instead of making a change that is probably unintended."""

    @property
    def is_new_only(self) -> bool:
        """Whether the request has `If-None-Match: *` (see `creation.only_new`)."""
        return self.headers.get("if-none-match", "").strip() == "*"

    @property
    def if_match(self) -> str | None:
        """The header `If-Match`, if the request has it (see `versions.check_version`)."""
        return self.headers.get("if-match")

    def watch(self, snapshot: LmdbReader) -> LmdbReader:
        """Return *snapshot*, recording its reads if the request started without catching up."""
        read_set = self.actor.read_set
        return snapshot if read_set is None else read_set.watch(snapshot)

    def default_ttl_s(self) -> int:
        """Return the TTL for new records that have none, as a recorded read (`watch`)."""
        stored = self.watch(self.api.store.shared_snapshot()).setting("default_ttl_s")
        return int(effective_value(self.api.settings, "default_ttl_s", stored))

    def origin(self) -> str:
        """Return a label that identifies the client: its address or, for a client on this machine,
        its OS user id. Local users can choose any source address, so an address would not identify
        them."""
        user = find_user(*self.ends) if self.ends else None
        return self.actor.address if user is None else f"{THIS_MACHINE}, user {user}"

    def require(self, need: Need) -> None:
        """Raise ActionError unless the actor has this right."""
        if not self.may(need):
            raise self.forbidden(describe_need(need), partial(self.actor.may, need))

    def forbidden(self, what: str, is_allowed_at: Callable[[int], object]) -> ActionError:
        """Return the error for an actor who has no right to do *what*; see `explain_expiry`."""
        expiry = explain_expiry(self.actor.rules, self.api.store.now_ms(), is_allowed_at)
        name = display_name(self.actor.name)
        return ActionError.of(Code.FORBIDDEN, f"{name} has no right to {what}{expiry}.")

    def may(self, need: Need) -> bool:
        """Return whether the caller has the permission *need*."""
        return self.actor.may(need, self.api.store.now_ms())

    def read_filter(self) -> ReadFilter:
        """Return the filter for everything in the reply."""
        return self.actor.read_filter(self.api.store.now_ms())

    async def filtered(self, work: Awaitable[Any]) -> Any:
        """Return the result of *work*. A refusal, raised or returned, passes the read filter."""
        try:
            result = await work
        except (ActionError, InputError) as error:
            if self.actor.rules is not None:
                filter_error(error, self.api.store.message_filter(self.actor))
            raise
        if isinstance(result, Refused):
            return self.api.store.readable(self.actor, result)
        return result

    def name(self, part: str) -> WireName:
        """Return the domain name in the path variable *part*; raises ActionError if it is
        invalid."""
        try:
            return parse_name(self.path[part])
        except ParseError as error:
            raise ActionError.of(Code.MALFORMED, f"{error}.") from None

    def rrtype(self, part: str = "type") -> int:
        """Return the record type in the path variable *part*; raises ActionError if it is
        invalid."""
        try:
            return parse_type(self.path[part])
        except ParseError as error:
            raise ActionError.of(Code.MALFORMED, f"{error}.") from None


@dataclass(frozen=True, slots=True)
class Endpoint:
    """An HTTP endpoint: *run* handles *method* requests to *path*, where names in braces are
    variables.

    *query*, *body* and *reply* are the types of the parameters, request body and reply. *content*
    is the media type of a non-JSON reply, and *on_request* an alternative that the client can ask
    for.

    - *is_open*: no token is needed.
    - *is_search*: the request may scan a large amount of data.
    - *is_survey*: the request queries all workers or all nodes.
    - *is_long*: the request runs as a background job if the client prefers that.
    - *may_create*: the endpoint supports `If-None-Match: *` for create-only requests.
    - *is_versioned*: the endpoint supports `If-Match` with the version of its object.
    - *may_lag*: the request does not wait for the store to catch up, because it only describes this
      node or leaves all decisions that depend on the store to the write path.
    - *may_be_local*: the change also runs on a node without a majority, which may make it alone.
    - *is_optimistic*: the request first runs without catching up, and again if it has read outdated
      data (`read_set.run_optimistically`). Until its first change is decided, it must read the
      store only through `Call.watch`, and have no side effects.
    """

    method: str
    path: str
    run: Callable[[Call[Any, Any]], Awaitable[Any]]
    reply: Any
    query: type[msgspec.Struct] | type[dict] = NoQuery
    body: Any = None
    is_open: bool = False
    is_search: bool = False
    is_survey: bool = False
    content: str = "text/plain"
    on_request: str = ""
    is_long: bool = False
    may_create: bool = False
    is_versioned: bool = False
    may_lag: bool = False
    may_be_local: bool = False
    is_optimistic: bool = False
    parts: tuple[str, ...] = field(init=False)
    """The path, split at its slashes."""
    _rest: tuple[tuple[int, str], ...] = field(init=False)
    """(index, variable name or '') for each path segment after the first `FIXED_PARTS`."""

    def __post_init__(self) -> None:
        object.__setattr__(self, "parts", tuple(self.path.split("/")))
        names = [part[1:-1] if part.startswith("{") else "" for part in self.parts]
        assert not any(names[:FIXED_PARTS]), "the router finds endpoints by these parts"
        object.__setattr__(self, "_rest", tuple(enumerate(names))[FIXED_PARTS:])

    async def respond(self, call: Call[Any, Any]) -> Any:
        """Return the reply to *call*. Errors pass the read filter even if `run` is not an action,
        as in the APIs that emulate other products."""
        return await call.filtered(self.run(call))

    def match(self, parts: list[str]) -> dict[str, str] | None:
        """Return the path variables if the segments *parts* match this endpoint, otherwise None.
        The caller has already matched the first `FIXED_PARTS` segments."""
        if len(self.parts) != len(parts):
            return None
        found = {}
        for at, variable in self._rest:
            if variable and parts[at]:
                found[variable] = parts[at]
            elif parts[at] != self.parts[at]:
                return None
        return found
