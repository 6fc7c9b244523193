"""Adds advice to the refusal of a CNAME conflict.

Members store and compare the reason itself, so it has to be the same in every release.
"""

from dataclasses import replace
from typing import Final

from msgspec import structs

from dns_node.cluster.operations.overlays import InView
from dns_node.cluster.operations.records import Add, Replace
from dns_node.diagnostics.errors import Problem
from dns_node.diagnostics.messages import Hint, Message
from dns_node.diagnostics.stored_messages import Reason, in_view
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Answer, Refused
from dns_node.service.requests.request import Edits, Request
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrtypes import CNAME

_CONFLICT: Final = (
    "{owner:name} would have a CNAME and {article:word} {other:word} record; a CNAME must stand "
    "alone (RFC 1034 section 3.6.2)."
)


def with_cname_hints(api: NodeApi, request: Request, answer: Answer) -> Answer:
    """Return the *answer* to *request*, in which each CNAME conflict says what to write."""
    if not isinstance(answer, Refused) or not isinstance(request, Edits):
        return answer
    edits = (each.edit if isinstance(each, InView) else each for each in request.operations)
    last_types = {
        name_text(each.owner): each.rrtype for each in edits if isinstance(each, Add | Replace)
    }
    problems = tuple(_with_hint(api, each, last_types, answer.revision) for each in answer.problems)
    return replace(answer, problems=problems)


def _with_hint(
    api: NodeApi, problem: Problem, last_types: dict[str, int], revision: int | None
) -> Problem:
    if not isinstance(problem.what, Message) or problem.code != Reason.CNAME_CONFLICT.code:
        return problem
    values = problem.what.values
    name, view_name = values["owner"], values.get("view", "")
    if name not in last_types:
        return problem
    hint: str | Hint = "A zone's apex always has other records, so write ALIAS in place of CNAME."
    if last_types[name] != CNAME:
        hint = _removal_hint("the CNAME", f"{name} CNAME", view_name)
    elif api.store.snapshot_at(revision).zone(parse_name(name)) is None:
        hint = _removal_hint("the latter", f"{name} {values['other']}", view_name)
    elif view_name:
        hint = "A zone's apex always has other records, so give the view addresses instead."
    what = in_view(view_name, problem.what.replace(template=_CONFLICT, hint=hint))
    return structs.replace(problem, what=what)


def _removal_hint(what: str, records: str, view_name: str) -> Hint:
    command = f"REMOVE: {records} view={view_name}" if view_name else f"REMOVE: {records}"
    start = f"To replace {what}, first"
    return Hint(f"{start} write {command} on the console.", page=f"{start} delete it.")
