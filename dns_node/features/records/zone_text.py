"""A read-only request that parses zone file lines for a client."""

from msgspec import Struct

from dns_node.diagnostics.errors import InputError, first_problems
from dns_node.diagnostics.refusal_codes import Code
from dns_node.dns.zone.comment_lines import read_comments
from dns_node.dns.zone.reading_limits import FileLimits, ReadBudget
from dns_node.dns.zone.written_records import read_records
from dns_node.service.actions.action import action
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.errors import ActionError
from dns_node.service.actions.messages import ProblemItem
from dns_node.service.actions.rights import to_edit_in_zone
from dns_node.system.threads import run_in_pool
from dns_node.system.world import Clock
from dns_node.wire.names import name_text
from dns_node.wire.rdata import rdata_text, type_text
from dns_node.wire.rrset import WireName

LIMITS = FileLimits(records=200_000, processor_s=10)


class ZoneText(Struct, forbid_unknown_fields=True):
    """Lines of a zone file; they need no SOA record."""

    text: str


class WrittenSet(Struct):
    """The records of one type at one name. *ttl* is null if neither they nor `$TTL` specify a
    TTL."""

    name: str
    type: str
    ttl: int | None
    records: list[str]
    comment: str


class TextWarning(Struct):
    """A likely mistake in a *line* (counted from 1) with a record of this *name* and *type*."""

    detail: str
    line: int
    name: str
    type: str


class WrittenSets(Struct):
    """The parsed records, without signatures, *notes* on irregularities that were tolerated, and
    *warnings* about records that may not be what was meant."""

    rrsets: list[WrittenSet]
    notes: list[str]
    warnings: list[TextWarning]


@action(
    "POST /v1/zones/{zone}/read",
    WrittenSets,
    right=to_edit_in_zone,
    body=ZoneText,
    is_search=True,
)
async def read_text(call: Call[object, ZoneText]) -> WrittenSets:
    """Parse zone file lines with this zone as the origin, and return the records. Changes
    nothing."""
    apex = call.name("zone")
    try:
        return await run_in_pool(call.api.reactor, _read, call.body.text, apex, call.api.clock)
    except InputError as error:
        items = [ProblemItem(_placed(f"{p.where}: {p.what}"), "/text") for p in error.problems]
        raise ActionError(Code.INVALID, *first_problems(items, 20)) from None


def _read(text: str, apex: WireName, clock: Clock) -> WrittenSets:
    found = read_records("line", text, apex, ReadBudget(LIMITS, clock.thread_time))
    comments = read_comments(text, apex)
    rrsets = [
        WrittenSet(
            name_text(each.owner), type_text(rrtype), each.ttl_s,
            [rdata_text(rrtype, rdata) for rdata in each.rdatas], comments.get((owner, rrtype), ""),
        )
        for (owner, rrtype), each in found.written.items()
    ]  # fmt: skip
    warnings = [
        TextWarning(each.text, each.line, name_text(each.owner), type_text(each.rrtype))
        for each in found.mistakes
    ]
    return WrittenSets(rrsets, [_placed(str(each)) for each in found.warnings[:20]], warnings)


def _placed(text: str) -> str:
    return text.replace("line:", "Line ", 1)
