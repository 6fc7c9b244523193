"""Console commands (verbs), and the call of an action that a line stands for. `grammar` declares
the forms of a verb."""

import enum
from collections.abc import Awaitable, Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any, Final

import msgspec

from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.refusal_codes import Code
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.replies import REFUSED, VerbReply, parse_error

ALL_INTERFACES: Final = ("console", "ctl", "http")
INTERACTIVE: Final = ("console", "ctl")
"""The interfaces that keep a session from one line to the next."""


Rendered = Iterable[str] | VerbReply | Awaitable[VerbReply]
"""The lines for the result of a call; a `VerbReply` also sets the exit status."""
Render = Callable[[Any, Call[Any, Any]], Rendered]

Explain = Callable[[Exception, Call[Any, Any]], VerbReply | None]
"""A verb's custom error formatter; it returns None to use the standard text."""


class Invocation(msgspec.Struct, frozen=True):
    """A parsed console line: the *path*, *query* and *body* of a `Call`, and how to show the
    result. The type checker compares *query*, *body* and *render* with the action's signature.

    - *action* is the function or unbound method to call; None for the session's own verbs.
    - *subject* names the request in error messages; by default, the verb and the values of *path*.
    - *render* is not needed if the result is an `Answer` or a `VerbReply`.
    - *is_text_only* makes ``ctl -o json`` print the rendered lines instead of the result.
    - *for_json* is called instead by ``ctl -o json``, for the few listings whose text is truncated
      or much cheaper to produce than their JSON document.
    - *warnings* are about the line itself, and are shown with the result.
    - *may_ask* lets the action ask for confirmation on a terminal; see `Call.asks_first`.
    - *until* is a time as people write it, which sets the `duration_s` of *body*.
    """

    action: Callable[..., Awaitable[Any]] | None = None
    path: Mapping[str, str] = {}
    query: object = None
    body: object = None
    subject: str = ""
    render: Render | None = None
    explain: Explain | None = None
    is_text_only: bool = False
    for_json: Invocation | None = None
    warnings: tuple[str, ...] = ()
    may_ask: bool = False
    until: str = ""

    if TYPE_CHECKING:

        def __init__[Query, Body, Result](
            self,
            action: Callable[[Call[Query, Body]], Awaitable[Result]]
            | Callable[[Any, Call[Query, Body]], Awaitable[Result]]
            | None = None,
            path: Mapping[str, str] = ...,
            query: Query | None = None,
            body: Body | None = None,
            subject: str = "",
            render: Callable[[Result, Call[Query, Body]], Rendered] | None = None,
            explain: Explain | None = None,
            is_text_only: bool = False,
            for_json: Invocation | None = None,
            warnings: tuple[str, ...] = (),
            may_ask: bool = False,
            until: str = "",
        ): ...


class Topic(enum.Enum):
    """The tasks by which HELP groups the verbs, in its order."""

    RECORDS = "Records"
    ZONES = "Zones"
    HISTORY = "Transactions and history"
    BLOCKING = "Blocking, views and devices"
    RESOLVER = "Resolver"
    ACCESS = "Accounts, keys and certificates"
    CLUSTER = "Node and cluster"
    CONSOLE = "Console"


@dataclass(frozen=True, slots=True)
class Verb:
    """A verb of the console and of ``ctl``."""

    spelling: str
    """The verb as help shows it, such as ``ADD:``."""
    summary: str
    details: str = ""
    """More text for ``HELP verb``."""
    rank: int = 900
    """HELP lists the verbs in the order of their ranks."""
    topic: Topic | None = None
    """HELP leaves out a verb without a topic, which is only an older spelling of another one."""
    has_data: bool = False
    """Whether the verb accepts record data, which may contain any octets."""
    is_collected: bool = False
    """Whether the verb's edits can be queued between BEGIN and COMMIT."""
    may_lag: bool = False
    """Whether the verb runs without waiting for the local store to catch up with the leader."""
    asks_workers: bool = False
    """Whether the verb sends requests to the worker processes. Status 503 is then reported as an
    unknown outcome, because a worker that did not reply in time may still do the work."""
    interfaces: tuple[str, ...] = ALL_INTERFACES

    @property
    def name(self) -> str:
        """The verb itself, such as ``ADD``."""
        return self.spelling.removesuffix(":")


def if_missing(line: str) -> Explain:
    """Return a console error handler that replies with *line* to a `NOT_FOUND` error."""

    def explain(error: Exception, call: Call) -> VerbReply | None:
        is_missing = isinstance(error, ActionError) and error.code is Code.NOT_FOUND
        return VerbReply((line,), REFUSED) if is_missing else None

    return explain


def as_parse_error(error: Exception, call: Call) -> VerbReply | None:
    """Format *error* as a parse error if it was caused by invalid input; otherwise return None."""
    return parse_error(error.__cause__) if isinstance(error.__cause__, InputError) else None
