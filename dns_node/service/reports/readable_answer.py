"""Applies the read filter to the answer of a change, whichever hook or member wrote its parts.

`Done.extent` and `Done.replaced` hold only the first few records, so they are filtered while they
are collected.
"""

from dataclasses import replace
from typing import assert_never

from msgspec import structs

from dns_node.diagnostics.messages import Message
from dns_node.service.access.message_filter import HIDDEN, MessageFilter
from dns_node.service.access.read_filter import ReadFilter
from dns_node.service.reports import consequences as kinds
from dns_node.service.reports.answer import Answer, Done, Refused
from dns_node.service.reports.consequences import Consequence
from dns_node.store.rows import StoreSnapshot


def filter_answer(answer: Answer, shown: ReadFilter, snapshot: StoreSnapshot | None) -> Answer:
    """Return the part of *answer* that passes *shown*. *snapshot* is None while the store is
    closed."""
    if isinstance(answer, Refused):
        problems = map(MessageFilter(shown, snapshot).filter_problem, answer.problems)
        return replace(answer, problems=tuple(problems))
    if not isinstance(answer, Done):
        return answer
    messages = MessageFilter(shown, snapshot, dict(answer.zones))
    zones = tuple(zone for zone in answer.zones if shown.may_name_zone(zone[0]))
    notes = tuple(map(messages.filter, answer.notes))
    kept = (_filter_consequence(each, shown, messages) for each in answer.consequences)
    return structs.replace(answer, zones=zones, notes=notes, consequences=(*filter(None, kept),))


def _filter_consequence(
    found: Consequence, shown: ReadFilter, messages: MessageFilter
) -> Consequence | None:
    """Return the readable part of a warning. The type checker requires a case for each kind."""
    match found:
        case Message():
            filtered = messages.filter(found)
            return filtered if filtered is found or found.fallback else None
        case kinds.NewMistake():
            return found if shown.may_read_zone(found.apex) else None
        case kinds.RecordsHidden():
            zones = tuple(z for z in found.zones if shown.may_read(z.above, z.owner, z.rrtype))
            return replace(found, zones=zones) if zones else None
        case kinds.RecordsUnanswered():
            return _filter_unanswered(found, shown)
        case kinds.RouteShadowed():
            unnamed = replace(found, view_name=found.view_name and HIDDEN)
            return unnamed if shown.may_name_zone(found.apex) else None
        case kinds.WildcardHidden():
            return found if messages.may_name(found.wildcard, "read", "update") else None
        case kinds.NamesHidden() | kinds.NamesBelowHidden():
            return found  # These describe only the names and values in the request.
        case _:
            assert_never(found)


def _filter_unanswered(found: kinds.RecordsUnanswered, shown: ReadFilter) -> Consequence | None:
    if not shown.may_name_zone(found.apex):
        return None
    if found.example is None or shown.may_read(found.apex, *found.example):
        return found
    is_own = found.is_new and shown.has_right_at(found.apex, found.example[0], "update")
    return found if is_own else replace(found, example=None)
