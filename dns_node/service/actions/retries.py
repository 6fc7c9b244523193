"""Retries changes while there is no leader, for clients that do not retry by themselves."""

from collections.abc import Awaitable, Callable
from typing import Any, Final

from msgspec import structs
from twisted.internet.task import deferLater

from dns_node.service.reports.answer import Answer, Refused, Unknown
from dns_node.service.requests.request import Options

TIMEOUT_S: Final = 10.0
PAUSE_S: Final = 0.25


async def retrying[Result: Answer | None](
    attempt: Callable[[], Awaitable[Result]], reactor: Any
) -> Result:
    """Call *attempt* and return its result. While the result is an unknown outcome or a temporary
    refusal, call it again, for up to `TIMEOUT_S`."""
    end_s = reactor.seconds() + TIMEOUT_S
    while True:
        found = await attempt()
        is_open = isinstance(found, Unknown) or (isinstance(found, Refused) and found.is_temporary)
        if not is_open or reactor.seconds() >= end_s:
            return found
        await deferLater(reactor, PAUSE_S)


async def change_with_retries(
    change: Callable[[Options], Awaitable[Answer]], options: Options, reactor: Any
) -> Answer:
    """Call *change*, retrying temporary failures. Retries reuse the operation id, so the change is
    applied at most once."""
    unknown = None

    async def attempt() -> Answer:
        nonlocal options, unknown
        answer = await change(options)
        if isinstance(answer, Unknown):
            options, unknown = structs.replace(options, operation=answer.operation_id), answer
        # A temporary rejection does not resolve an earlier attempt's unknown outcome.
        is_temporary = isinstance(answer, Refused) and answer.is_temporary
        return unknown if unknown is not None and is_temporary else answer

    return await retrying(attempt, reactor)
