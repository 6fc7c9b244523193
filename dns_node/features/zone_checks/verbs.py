"""CHECK: checks a zone, and prints the findings."""

from collections.abc import Iterator
from typing import Final

from dns_node.diagnostics.printable import counted
from dns_node.features.zone_checks.checker import ZoneChecker
from dns_node.features.zone_checks.findings import ZoneCheck
from dns_node.service.actions.arguments import Zone
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.grammar import form
from dns_node.service.actions.replies import DONE, REFUSED, UNKNOWN, VerbReply
from dns_node.service.actions.verb import Invocation, Topic, Verb
from dns_node.wire.names import name_text

_EXIT_STATUSES: Final = {"fine": DONE, "mistakes": REFUSED, "incomplete": UNKNOWN}

CHECK: Final = Verb(
    "CHECK",
    "check a zone's delegation, name servers and records",
    "Compares the parent's NS, glue and DS records with the zone, asks each name server, and "
    "follows CNAME, DNAME, ALIAS, NS, MX, SRV and SPF records. It also finds invalid host names "
    "and missing final dots. It changes nothing.\n\n"
    "The exit status is 1 if there are mistakes, and otherwise 2 if something could not be "
    "checked.",
    rank=375,
    topic=Topic.ZONES,
)


@form(CHECK, "ZONE", "look for mistakes, which may take 40 seconds", example="CHECK example.com")
def check_zone(zone: Zone) -> Invocation:
    return Invocation(ZoneChecker.check_zone, {"zone": name_text(zone)}, render=_render)


def _render(report: ZoneCheck, call: Call) -> VerbReply:
    return VerbReply(tuple(_lines(report)), _EXIT_STATUSES[report.verdict])


def _lines(report: ZoneCheck) -> Iterator[str]:
    for each in report.findings:
        yield f"{each.severity}: {each.text}"
        yield f"  {each.hint}"
    counts = report.counts
    if omitted := sum(counts.values()) - len(report.findings):
        yield f"and {counted(omitted, 'more finding')} of these kinds"
    found = f"{counted(counts['error'], 'error')}, {counted(counts['warning'], 'warning')}"
    found = found if report.verdict == "mistakes" else "no mistakes found"
    more = f", {counts['unchecked']:,} not checked" if counts["unchecked"] else ""
    yield f"OK checked {report.zone} {found}{more}"
