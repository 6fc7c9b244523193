"""``dns-node ctl -o json``: prints the results of console commands as the HTTP API's JSON."""

import json
from collections.abc import Iterable
from typing import Any

import msgspec
from msgspec.structs import replace

from dns_node.diagnostics.messages import Message
from dns_node.diagnostics.refusal_codes import Code
from dns_node.interfaces.console.conversation import Conversation
from dns_node.interfaces.console.session import Session
from dns_node.interfaces.console.verb_table import Request
from dns_node.interfaces.refusal_statuses import problem_document
from dns_node.service.actions.errors import ActionError, from_exception
from dns_node.service.actions.messages import Changed
from dns_node.service.actions.replies import DIFFERS, DONE, REFUSED, UNKNOWN, VerbReply
from dns_node.service.actions.results import document_of
from dns_node.service.slices import Slices

_EXIT_STATUSES = {Code.OUTCOME_UNKNOWN: UNKNOWN, Code.INTERNAL: UNKNOWN}
"""The exit status of each code that is not simply REFUSED."""


class VerbText(msgspec.Struct):
    """The text output of a verb that has no HTTP equivalent, such as HELP."""

    lines: list[str]


class JsonSession(Session):
    """A console session that answers each command with a JSON document, and each error as in RFC
    9457. Edits queued in a transaction produce no output."""

    def __init__(self, talk: Conversation):
        super().__init__(talk)
        talk.is_silent = True

    def lay_out(self, lines: Iterable[str]) -> Iterable[str]:
        """Return *lines* unchanged: JSON is the same on a terminal."""
        return lines

    async def run(self, request: Request) -> VerbReply:
        """Run the command *request* and return its result as JSON."""
        reactor = self.talk.api.reactor
        try:
            document = await self._document(request)
        except ActionError as error:
            is_unknown = error.code is Code.UNAVAILABLE and request.verb.asks_workers
            return await _refusal(error, reactor, UNKNOWN if is_unknown else None)
        if document is None:
            return VerbReply()
        is_well = not getattr(document, "problems", ()) and getattr(document, "healthy", True)
        status = DIFFERS if getattr(document, "differs", False) else DONE
        return VerbReply(await _compose(document, reactor), status if is_well else REFUSED)

    async def _document(self, request: Request) -> msgspec.Struct | None:
        """Return the result of *request* as a document, or None if there is nothing to print."""
        invocation = request.invocation.for_json or request.invocation
        if invocation.is_text_only:
            return _quote(await super().run(request))
        request = replace(request, invocation=invocation)
        call = self.call_of(request)
        result = await self.invoke_and_remember(request, call)
        document = _quote(result) if isinstance(result, VerbReply) else document_of(result)
        if isinstance(document, Changed):
            for each in invocation.warnings:
                document.add(Message.warning("typed_line", "{text:public}", text=each))
        return document

    async def explain(self, line: str, error: Exception) -> VerbReply:
        """Return the RFC 9457 problem document for a *line* that failed with *error*."""
        return await _refusal(from_exception(error), self.talk.api.reactor)


async def _refusal(error: ActionError, reactor: Any, exit_status: int | None = None) -> VerbReply:
    if exit_status is None:
        exit_status = _EXIT_STATUSES.get(error.code, REFUSED)
    return VerbReply(await _compose(problem_document(error), reactor), exit_status)


async def _compose(document: msgspec.Struct, reactor: Any) -> tuple[str, ...]:
    """Return the JSON text of *document*, with a line for each item of its lists.

    It is ASCII: names and records may contain characters that would control a terminal.
    """
    lines, slices = ["{"], Slices(reactor)
    fields = msgspec.structs.asdict(document).items()
    for number, (name, value) in enumerate(each for each in fields if each[1] is not msgspec.UNSET):
        lines[-1] += f"{', ' if number else ''}{json.dumps(name)}: "
        if not isinstance(value, list) or not value:
            lines[-1] += _text(value)
            continue
        lines[-1] += "["
        for item in value:
            await slices.rest()
            lines.append(f"  {_text(item)},")
        lines[-1] = lines[-1].removesuffix(",")
        lines.append("]")
    lines[-1] += "}"
    return tuple(lines)


def _text(value: Any) -> str:
    return json.dumps(msgspec.to_builtins(value, enc_hook=msgspec.json.decode))  # For `Raw` values.


def _quote(reply: VerbReply) -> msgspec.Struct | None:
    """Wrap the text lines of *reply* in a `VerbText`, or return None if it has none. Raises
    ActionError if *reply* reports a refusal or an unknown outcome."""
    if reply.exit_status != DONE:
        code = Code.OUTCOME_UNKNOWN if reply.exit_status == UNKNOWN else Code.CONFLICT
        raise ActionError.of(code, " ".join(reply.lines))
    return VerbText(list(map(str, reply.lines))) if reply.lines else None
