"""Actions: the operations that users can request. Each is declared once, with its HTTP route and
required right."""

import enum
import functools
from collections.abc import Awaitable, Callable, Iterable
from dataclasses import dataclass
from typing import Any, TypedDict, Unpack, cast

import msgspec

from dns_node.service.access.rules import Need
from dns_node.service.actions.endpoint import Call, Endpoint
from dns_node.service.actions.results import document_of
from dns_node.service.features import declare


class Access(enum.Enum):
    """Authorization modes for actions whose required rights do not follow from the call's
    arguments."""

    ANYBODY = enum.auto()
    """No token is needed."""
    ANY_ACCOUNT = enum.auto()
    """Every account may call the action, whatever its rules are."""
    FILTERED = enum.auto()
    """The result contains only what the account may see."""
    BY_CHANGE = enum.auto()
    """The action submits a change, and the write path authorizes each of its operations."""
    CHECKED_INSIDE = enum.auto()
    """The right depends on stored data, so the action calls `Call.require` itself."""


Right = Access | Need | Callable[[Call[Any, Any]], Iterable[Need]]
"""The permission that an action requires: an `Access` mode, a fixed right, or a function that
returns the rights for one call."""


class RouteOptions(TypedDict, total=False):
    """The optional properties of a route; `Endpoint` explains them."""

    query: type[msgspec.Struct]
    body: Any
    is_search: bool
    is_survey: bool
    content: str
    on_request: str
    is_long: bool
    may_create: bool
    is_versioned: bool
    may_lag: bool
    may_be_local: bool
    is_optimistic: bool


@dataclass(frozen=True, slots=True)
class Action:
    """The declaration of an action. *route* is a method and a path, such as ``GET /v1/zones``, or
    '' if the action is available only as a console command. *reply* is the type of its JSON reply
    (see `document_of`)."""

    route: str
    reply: Any
    right: Right
    options: RouteOptions

    def endpoint(self, run: Callable[[Call[Any, Any]], Awaitable[Any]]) -> Endpoint:
        """Return the HTTP endpoint at which *run* carries out the action."""
        method, path = self.route.split()
        is_open = self.right is Access.ANYBODY

        @functools.wraps(run)
        async def respond(call: Call) -> Any:
            return document_of(await run(call))

        return Endpoint(method, path, respond, self.reply, is_open=is_open, **self.options)

    def authorize(self, call: Call) -> None:
        """Raise ActionError unless the actor of *call* has the declared right."""
        if not isinstance(self.right, Access):
            for need in [self.right] if isinstance(self.right, Need) else self.right(call):
                call.require(need)


def action[Run: Callable[..., Awaitable[Any]]](
    route: str = "",
    reply: Any = None,
    *,
    right: Right,
    **options: Unpack[RouteOptions],
) -> Callable[[Run], Run]:
    """Declare a function or method that takes a `Call` as an action. The *right* is checked on
    every call, including calls from other actions, and refusals pass the read filter."""
    declaration = Action(route, reply, right, options)

    def decorate(run: Run) -> Run:
        @functools.wraps(run)
        async def authorized(*arguments: Any, **named: Any) -> Any:
            declaration.authorize(arguments[-1])
            return await arguments[-1].filtered(run(*arguments, **named))

        return cast(Run, declare(declaration)(authorized))

    return decorate
