"""Adds advice to the refusal of a CNAME conflict.

Members store and compare the reason itself, so it has to be the same in every release.
"""

import re
from dataclasses import replace
from typing import Final

from dns_node.cluster.operations.records import Add, Replace
from dns_node.diagnostics.errors import Problem
from dns_node.service.changes.answer import Answer, Refused
from dns_node.service.changes.request import Edits, Request
from dns_node.service.node import NodeApi
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import CNAME

_CONFLICT: Final = re.compile(r"((\S+) has a CNAME and an? (\S+) record; .*) Remove one of them\.")


def with_cname_hints(api: NodeApi, request: Request, answer: Answer) -> Answer:
    """Return the *answer* to *request*, in which each CNAME conflict says what to write."""
    if not isinstance(answer, Refused) or not isinstance(request, Edits):
        return answer
    edits = (each for each in request.operations if isinstance(each, Add | Replace))
    last_types = {each.owner: each.rrtype for each in edits}
    problems = tuple(_with_hint(api, each, last_types) for each in answer.problems)
    return replace(answer, problems=problems)


def _with_hint(api: NodeApi, problem: Problem, last_types: dict[WireName, int]) -> Problem:
    conflict = _CONFLICT.fullmatch(problem.what)
    if conflict is None or (owner := parse_name(conflict[2])) not in last_types:
        return problem
    what, name, other = conflict.groups()
    what = what.replace(" has ", " would have ", 1)
    if last_types[owner] != CNAME:
        hint = f"To replace the CNAME, first write REMOVE: {name} CNAME on the console."
    elif api.store.shared_snapshot().zone(owner) is None:
        hint = f"To replace the latter, first write REMOVE: {name} {other} on the console."
    else:
        hint = "A zone's apex always has other records, so write ALIAS in place of CNAME."
    return Problem(problem.where, f"{what} {hint}")
