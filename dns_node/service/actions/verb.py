"""Declarations of console commands (verbs): how to parse their arguments and print results.

A verb that stands for one action is declared with it, as ``@action(..., verb=Verb(...))``.  A verb
with several forms is declared with `verb` on the function that reads its line and picks the action.
"""

import enum
from collections.abc import Awaitable, Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Any, Final, TypeVar

import msgspec

from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.refusal_codes import Code
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.replies import REFUSED, VerbReply, parse_error
from dns_node.service.features import declare

ALL_INTERFACES: Final = ("console", "ctl", "http")
INTERACTIVE: Final = ("console", "ctl")
"""The interfaces that keep a session from one line to the next."""

Render = Callable[[Any, Call], Iterable[str] | VerbReply | Awaitable[VerbReply]]
"""Turns the result of a call into lines; a `VerbReply` also sets the exit status."""

Explain = Callable[[Exception, Call], VerbReply | None]
"""A verb's custom error formatter; it returns None to use the standard text."""


class Invocation(msgspec.Struct, frozen=True):
    """A parsed console line: the *path*, *query* and *body* of a `Call`, and how to show the
    result.

    - *action* is the function to call; by default, the action that declares the verb.
    - *subject* names the request in error messages; by default, the verb and the values of *path*.
    - *render* and *explain* override those of the verb.
    - *is_text_only* makes ``ctl -o json`` print the rendered lines instead of the result.
    - *read_only_form* names a read-only form of a writing verb, such as ``KV GET``, which accepts
      no options.
    - *for_json* is called instead by ``ctl -o json``, for the few listings whose text is truncated
      or much cheaper to produce than their JSON document.
    - *warnings* are about the line itself, and are shown with the result.
    """

    action: Callable[..., Awaitable[Any]] | None = None
    path: Mapping[str, str] = {}
    query: Any = None
    body: Any = None
    subject: str = ""
    render: Render | None = None
    explain: Explain | None = None
    is_text_only: bool = False
    read_only_form: str = ""
    for_json: "Invocation | None" = None
    warnings: tuple[str, ...] = ()


Read = Callable[[str, int], Invocation]
"""A verb's argument parser, called with the text and the default TTL. Raises InputError."""

Reader = TypeVar("Reader", bound=Read)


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
    """A verb of the console and of ``ctl``.  Its name is the first word of *usage*."""

    usage: str
    summary: str
    details: str = ""
    """More text for ``HELP verb``."""
    rank: int = 900
    """HELP lists the verbs in the order of their ranks."""
    topic: Topic | None = None
    """HELP leaves out a verb without a topic, which is only an older spelling of another one."""
    read: Read | None = None
    """Parses the arguments. By default, one word is read for each variable in the action's
    route."""
    render: Render | None = None
    """Formats the result. Not needed if the result is an `Answer` or a `VerbReply`."""
    explain: Explain | None = None
    is_write: bool = False
    options: tuple[str, ...] = ()
    """The change options that the verb accepts; the action finds them in `Call.options`."""
    may_force: Callable[[str], bool] | None = None
    """A function that is given the text after the verb, and returns whether the word ``force`` in
    it is an option rather than part of a value."""
    scope: tuple[str, ...] = ()
    """Which of ``view=`` and ``zone=`` the verb accepts."""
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
    places: str = ""
    """The arguments, for tab completion. Each word is a kind, such as ``zone``, or a list of
    choices, such as ``on|off``."""
    flags: tuple[str, ...] = ()
    """For tab completion, other words that may follow the arguments."""

    @property
    def spelling(self) -> str:
        """The verb as help shows it, such as ``ADD:``."""
        return self.usage.partition(" ")[0]

    @property
    def name(self) -> str:
        """The verb itself, such as ``ADD``."""
        return self.usage.partition(" ")[0].removesuffix(":")


def verb(declaration: Verb) -> Callable[[Reader], Reader]:
    """Declare a function as the argument parser of a console verb that has several forms. The
    function returns an `Invocation`, which must name the action to call."""
    return declare(declaration)


def if_missing(line: str) -> Explain:
    """Return a console error handler that replies with *line* to a `NOT_FOUND` error."""

    def explain(error: Exception, call: Call) -> VerbReply | None:
        is_missing = isinstance(error, ActionError) and error.code is Code.NOT_FOUND
        return VerbReply((line,), REFUSED) if is_missing else None

    return explain


def as_parse_error(error: Exception, call: Call) -> VerbReply | None:
    """Format *error* as a parse error if it was caused by invalid input; otherwise return None."""
    return parse_error(error.__cause__) if isinstance(error.__cause__, InputError) else None
