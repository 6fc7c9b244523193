"""Applies the read filter to the answer of a change, whichever hook or member wrote its parts.

`Done.extent` and `Done.replaced` hold only the first few records, so they are filtered while they
are collected.
"""

from dataclasses import replace
from typing import assert_never

from msgspec import structs

from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.snapshot import ZoneSnapshot
from dns_node.service.access.read_filter import ReadFilter
from dns_node.service.access.redaction import Redactor
from dns_node.service.changes import consequences as kinds
from dns_node.service.changes.answer import Answer, Done, Refused
from dns_node.service.changes.consequences import Consequence


def filter_answer(answer: Answer, shown: ReadFilter, snapshot: ZoneSnapshot | None) -> Answer:
    """Return the part of *answer* that passes *shown*. *snapshot* is None while the store is
    closed; messages can't be checked then, and are left out."""
    if isinstance(answer, Done):
        return _filter_done(answer, shown, snapshot)
    # These two refusals quote only the request and the state of the node.
    if not isinstance(answer, Refused) or answer.code in (Code.FORBIDDEN, Code.UNAVAILABLE):
        return answer
    if snapshot is None:
        unexplained = Refused.because(answer.code, "Try again to see the reason.")
        return replace(answer, problems=unexplained.problems)
    redact = Redactor(shown, snapshot).redact_outcome
    problems = (
        structs.replace(p, what=redact(p.what), hint=redact(p.hint)) for p in answer.problems
    )
    return replace(answer, problems=tuple(problems))


def _filter_done(done: Done, shown: ReadFilter, snapshot: ZoneSnapshot | None) -> Done:
    zones = tuple(zone for zone in done.zones if shown.may_name_zone(zone[0]))
    if snapshot is None:
        return structs.replace(done, zones=zones, notes=(), consequences=())
    redactor = Redactor(shown, snapshot, dict(done.zones))
    notes = tuple(map(redactor.redact_outcome, done.notes))
    kept = (_filter_consequence(each, shown, redactor) for each in done.consequences)
    return structs.replace(done, zones=zones, notes=notes, consequences=(*filter(None, kept),))


def _filter_consequence(
    found: Consequence, shown: ReadFilter, redactor: Redactor
) -> Consequence | None:
    """Return the readable part of a warning. The type checker requires a case for each kind."""
    match found:
        case kinds.NewMistake():
            return found if shown.may_read_zone(found.apex) else None
        case kinds.IneffectiveSetting():
            return replace(found, text=redactor.redact(found.text))
        case kinds.RecordsHidden():
            zones = tuple(z for z in found.zones if shown.may_read(z.above, z.owner, z.rrtype))
            return replace(found, zones=zones) if zones else None
        case kinds.RecordsUnanswered():
            return _filter_unanswered(found, shown)
        case kinds.RouteShadowed() | kinds.ZoneUnseen():
            return found if shown.may_name_zone(found.apex) else None
        case kinds.WildcardHidden():
            return found if redactor.may_name(found.wildcard, "read", "update") else None
        case kinds.NamesInherited():
            pairs = tuple(pair for pair in found.zones if all(map(shown.may_name_zone, pair)))
            return replace(found, zones=pairs) if pairs else None
        case kinds.ViewHasRecords() | kinds.NamesReleased():
            apexes = tuple(filter(shown.may_name_zone, found.apexes))
            return replace(found, apexes=apexes) if apexes else None
        case kinds.ItemsGone() | kinds.KeyMoved():  # They quote the earlier value of a setting.
            return found if shown.may_read_all else None
        case (
            kinds.LocalNameServer()
            | kinds.NameServersFound()
            | kinds.NoServerAddress()
            | kinds.NamesHidden()
            | kinds.NamesBelowHidden()
            | kinds.NoUpstreams()
            | kinds.UnknownKey()
        ):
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
