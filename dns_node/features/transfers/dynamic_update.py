"""Applies dynamic updates (RFC 2136) serializably, and each at most once."""

from dataclasses import replace

from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.overlay import OverlayReader
from dns_node.dns.zone.snapshot import ZoneSnapshot
from dns_node.features.transfers.processes.messages import ExchangeOutcome
from dns_node.service.changes.replicated_store import ReplicatedStore
from dns_node.service.changes.update_retries import UPDATE_PERIOD_MS
from dns_node.service.reports.answer import Answer, Done, Refused, Unknown
from dns_node.service.reports.consequences import NewMistake, RecordsUnanswered, WildcardHidden
from dns_node.service.reports.hiding_warnings import describe_hiding
from dns_node.service.requests.request import Actor, Options, Update
from dns_node.wire.codes import IN, NOERROR, REFUSED, SERVFAIL
from dns_node.wire.edns_codes import OTHER_ERROR, PROHIBITED
from dns_node.wire.messages import Message
from dns_node.wire.names import ROOT, name_text
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, CNAME, A

_RCODES = {Code.UNAVAILABLE: (SERVFAIL, OTHER_ERROR), Code.FORBIDDEN: (REFUSED, PROHIBITED)}
"""The response code and Extended DNS Error of each code that is not simply REFUSED."""


async def update(
    store: ReplicatedStore,
    actor: Actor,
    octets: bytes,
    message: Message,
    wait: str,
    view_name: str = "",
    *,
    may_be_retry: bool = True,
) -> ExchangeOutcome:
    """Apply the UPDATE *message*, whose wire form is *octets*, for *actor*. See
    `update_retries` for a message that comes again.

    *wait* says which members must have applied the update before this returns (see `Options`).
    *view_name* is the view to change, or '' for the base zone. Raises OutdatedError if the actor's
    reads are outdated.
    """
    period = store.now_ms() // UPDATE_PERIOD_MS
    apex = ROOT if message.question is None else message.question.qname
    revision = store.shared_snapshot().revision()
    request = Update(apex, octets, view_name, period, revision, may_be_retry)
    answer = await store.change(actor, request, Options(wait=wait))
    if isinstance(answer, Done) and (len(message.authority) > 1 or not answer.has_changed):
        seen = OverlayReader(store.snapshot_at(answer.revision), view_name)
        if ignored := _describe_ignored_address(seen, apex, message):
            return ExchangeOutcome(NOERROR, ignored)
    return _outcome_of(answer, view_name)


def _describe_ignored_address(snapshot: ZoneSnapshot, apex: WireName, message: Message) -> str:
    """Return a warning if *message* adds an address beside a CNAME record, or else ''. RFC 2136
    section 3.4.2.2 requires that such an update succeeds without the address."""
    added = (each for each in message.authority if each.rrclass == IN and each.rrtype in (A, AAAA))
    if header := snapshot.zone(apex):
        for each in added:
            if CNAME in (snapshot.node(header.zone_id, each.owner) or ()):
                return f"the address is ignored, because {name_text(each.owner)} has a CNAME record"
    return ""


def _outcome_of(answer: Answer, view_name: str) -> ExchangeOutcome:
    match answer:
        case Done() if not answer.consequences:
            return ExchangeOutcome(NOERROR)
        case Done():
            warnings = (
                warning.facts
                for each in answer.consequences
                if isinstance(each, RecordsUnanswered | WildcardHidden | NewMistake)
                and each.view_name in ("", view_name)  # Do not reveal other views.
                for warning in (
                    [replace(each, view_name="").message]
                    if isinstance(each, NewMistake)
                    else describe_hiding(each)
                )
            )
            # An Extended DNS Error has no room for the hint; the log has it.
            return ExchangeOutcome(NOERROR, next(warnings, "").removesuffix("."))
        case Refused():
            rcode, info = _RCODES.get(answer.code, (REFUSED, OTHER_ERROR))
            return ExchangeOutcome(answer.rcode or rcode, " ".join(answer.reasons), info)
        case Unknown():
            why = "it is not known whether the update was made; send the same message again"
            return ExchangeOutcome(SERVFAIL, why)
