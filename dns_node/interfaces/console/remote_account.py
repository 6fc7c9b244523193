"""The checks and limits of a console session that an account has opened over HTTP."""

from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import Any, Final

from dns_node.diagnostics.errors import DnsNodeError
from dns_node.diagnostics.refusal_codes import Code
from dns_node.features.members.actions import note_key_export
from dns_node.features.resolver.actions import dump_cache, load_cache
from dns_node.features.zone_files.verbs import FileVerbs
from dns_node.interfaces.console.verb_table import Request
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError, from_answer
from dns_node.service.alarms import REMOVAL
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Refused
from dns_node.service.requests.request import Actor, actor_of

ON_THE_MACHINE: Final = (FileVerbs.reload, dump_cache, load_cache, note_key_export)
"""The actions that concern files on the node's machine. No rule allows them to an account."""

RunLimited = Callable[[str, Callable[[], Awaitable[Any]]], Awaitable[Any]]
"""Runs a request of an account once the account has few enough others under way."""


class SessionEndedError(DnsNodeError):
    """The token with which the session was opened is not accepted any more."""


async def refuse_remote(call: Call) -> None:
    """Take the place of an action in `ON_THE_MACHINE`."""
    what = "This concerns files on the node's machine, so it works only there."
    raise ActionError.of(Code.FORBIDDEN, what, "Run ctl on that machine, without a URL.")


class RemoteAccount:
    """The account of *actor*, who has authenticated with its token."""

    def __init__(self, api: NodeApi, actor: Actor, run_limited: RunLimited):
        self._api, self._actor, self._run_limited = api, actor, run_limited

    def authenticate(self) -> Actor:
        """Return the actor with the account's current rules. Raises SessionEndedError, or
        StoreError while the store is closed."""
        actor = self._actor
        if self._api.alarms.is_on(REMOVAL):
            raise SessionEndedError("This node was removed from its cluster; ask another one.")
        row = self._api.store.shared_snapshot().account(actor.name)
        if row is None or (row.identity, row.token_hash) != (actor.account, actor.proof):
            raise SessionEndedError("The token is not valid any more.")
        current = actor_of(actor.name, row, actor.interface, actor.address, actor.proof)
        return replace(current, has_console=True)

    async def run(self, request: Request, call: Call, work: Callable[[], Awaitable[Any]]) -> Any:
        """Return the result of *work*, which carries out *request*. As over HTTP, reads share a
        limit, refusals pass the read filter, and denials are logged."""
        try:
            is_write = request.form.is_write
            result = await call.filtered(
                work() if is_write else self._run_limited(call.actor.name, work)
            )
        except ActionError as error:
            self._log_denial(request, error)
            raise
        if isinstance(result, Refused):
            self._log_denial(request, from_answer(result))
        return result

    def _log_denial(self, request: Request, error: ActionError) -> None:
        if error.code in (Code.FORBIDDEN, Code.RATE_LIMITED):
            why = f"ctl {request.verb.name}: {error.summary}"
            self._api.refusals.note("HTTP", self._actor.name, self._actor.address, why)
