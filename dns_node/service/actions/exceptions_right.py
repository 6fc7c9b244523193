"""The rights `exceptions` and `pause`, which allow a few edits of settings.

The write path authorizes whole settings. So an action checks the request itself, and then submits
it with the right `settings`. The history marks these changes by their interface.
"""

from typing import Any, Final

from msgspec import structs

from dns_node.cluster.operations.needs import EXCEPTIONS, Need
from dns_node.service.access.rules import known_rules
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.messages import ChangeOptions
from dns_node.service.requests.request import Actor
from dns_node.store.history import HistoryOutline, HistoryRow

_EXCEPTIONS: Final = Need(EXCEPTIONS)


def unless_excepted(call: Call[Any, Any], *verbs: str) -> list[Need]:
    """Require the rights *verbs* from a caller who lacks the right `exceptions`."""
    return [] if call.may(Need(EXCEPTIONS)) else list(map(Need, verbs))


def as_exception[Query: ChangeOptions, Body](
    call: Call[Query, Body], need: Need = _EXCEPTIONS
) -> Call[Query, Body]:
    """Return *call* with the right to change settings. Its reply is still filtered for the caller.
    Raises ActionError if the caller lacks the right *need*, or wants to force the change."""
    call.require(Need("settings") if call.query.force else need)
    caller, rules = call.actor, known_rules(("allow settings",))
    actor = Actor(need.verb, caller.name, rules, caller.address, reader=caller, granted_by=need)
    return structs.replace(call, actor=actor)


def is_own_exception(call: Call[Any, Any], row: HistoryRow | HistoryOutline) -> bool:
    """Return whether the caller made the change *row* with the right `exceptions`, and still has
    that right."""
    is_own = row.interface == EXCEPTIONS and row.actor == call.actor.name
    return is_own and call.may(Need(EXCEPTIONS))
