"""Changes for programs that ask once: they are tried again while there is no leader."""

import time
from typing import Any, Final

from msgspec import structs
from twisted.internet.task import deferLater

from dns_node.control.answer import Answer, Refused, Unknown
from dns_node.control.replicated_store import ReplicatedStore
from dns_node.control.request import Actor, Edits, Options

PATIENCE_S: Final = 10.0
PAUSE_S: Final = 0.25


async def change_patiently(
    store: ReplicatedStore, actor: Actor, edits: Edits, options: Options
) -> Answer:
    """Make *edits* as one atomic change, and return the answer.  Until `PATIENCE_S` have passed, a
    change whose outcome is open is proposed again; it is made once."""
    end_s = time.monotonic() + PATIENCE_S
    while True:
        answer = await store.change(actor, edits, options)
        is_open = isinstance(answer, Unknown)
        if isinstance(answer, Unknown):
            options = structs.replace(options, operation=answer.operation_id)
        elif isinstance(answer, Refused):
            is_open = answer.is_temporary
        if not is_open or time.monotonic() >= end_s:
            return answer
        await _pause()


async def _pause() -> None:
    from twisted.internet import reactor as _reactor

    reactor: Any = _reactor
    await deferLater(reactor, PAUSE_S)
