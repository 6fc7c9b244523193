"""CHECK: checks a zone, and prints the findings."""

from collections.abc import Iterator
from typing import Annotated, Final

from dns_node.diagnostics.printable import counted
from dns_node.features.zone_checks import acknowledgements
from dns_node.features.zone_checks.checker import ZoneChecker
from dns_node.features.zone_checks.dangling import DanglingRecords, list_dangling
from dns_node.features.zone_checks.findings import Acknowledgement, ZoneCheck
from dns_node.service.actions.arguments import Zone
from dns_node.service.actions.endpoint import Call
from dns_node.service.actions.grammar import Kind, form
from dns_node.service.actions.options import NAMES
from dns_node.service.actions.replies import DONE, REFUSED, UNKNOWN, VerbReply
from dns_node.service.actions.verb import Invocation, Topic, Verb
from dns_node.wire.names import name_text

_EXIT_STATUSES: Final = {"fine": DONE, "mistakes": REFUSED, "incomplete": UNKNOWN}
FindingId = Annotated[str, Kind("FINDING", str.lower)]

CHECK: Final = Verb(
    "CHECK",
    "check a zone's delegation, name servers and records",
    "Compares the parent's NS, glue and DS records with the zone, asks each name server, and "
    "follows CNAME, DNAME, ALIAS, NS, MX, SRV, SPF and DMARC records. It also finds invalid host "
    "names and missing final dots. A check changes nothing. To accept a finding and end its alarm, "
    "acknowledge it by the id in brackets.\n\n"
    "CHECK dangling examines all zones, but only the targets that are in zones of the cluster.\n\n"
    "The exit status is 1 if there are mistakes, and otherwise 2 if something could not be "
    "checked.",
    rank=375,
    topic=Topic.ZONES,
)


@form(CHECK, "dangling", "list the records that point to missing names", example="CHECK dangling")
def check_dangling() -> Invocation:
    return Invocation(list_dangling, render=_render_dangling)


@form(CHECK, "ZONE", "look for mistakes, which may take 40 seconds", example="CHECK example.com")
def check_zone(zone: Zone) -> Invocation:
    return Invocation(ZoneChecker.check_zone, {"zone": name_text(zone)}, render=_render)


@form(
    CHECK,
    "ZONE acknowledge FINDING",
    "accept a finding, and end its alarm",
    example="CHECK home.arpa acknowledge 3f2a9c01d4",
    writes=NAMES,
)
def acknowledge_finding(zone: Zone, finding: FindingId) -> Invocation:
    return Invocation(ZoneChecker.acknowledge_finding, {"zone": name_text(zone), "id": finding})


@form(
    CHECK,
    "ZONE unacknowledge FINDING",
    "let a finding count again",
    example="CHECK home.arpa unacknowledge 3f2a9c01d4",
    writes=NAMES,
)
def unacknowledge_finding(zone: Zone, finding: FindingId) -> Invocation:
    path = {"zone": name_text(zone), "id": finding}
    return Invocation(acknowledgements.unacknowledge_finding, path)


@form(
    CHECK,
    "ZONE acknowledged",
    "list the acknowledged findings",
    example="CHECK home.arpa acknowledged",
)
def list_acknowledged(zone: Zone) -> Invocation:
    path = {"zone": name_text(zone)}
    return Invocation(acknowledgements.list_acknowledged, path, render=_render_acknowledged)


def _render_dangling(report: DanglingRecords, call: Call) -> VerbReply:
    lines = [
        f"{each.zone}{f' (view {each.view})' if each.view else ''}: "
        f"{each.finding.text} [{each.finding.id}]"
        for each in report.records
    ]
    if omitted := report.count - len(report.records):
        lines.append(f"and {counted(omitted, 'more record')}")
    if report.unchecked:
        lines.append(
            f"not checked: {counted(report.unchecked, 'record set')} with targets elsewhere, "
            "which CHECK ZONE looks up"
        )
    found = counted(report.count, "dangling record")
    summary = f"OK checked {counted(report.zones, 'zone')}: {found}"
    return VerbReply((*lines, summary), REFUSED if report.count else DONE)


def _render_acknowledged(found: acknowledgements.Acknowledgements, call: Call) -> VerbReply:
    summary = f"OK {counted(len(found.acknowledged), 'acknowledged finding')}"
    return VerbReply((*map(_acknowledged_line, found.acknowledged), summary), DONE)


def _acknowledged_line(entry: Acknowledgement) -> str:
    note = f" ({entry.note})" if entry.note else ""
    return f"acknowledged by {entry.by}{note}: {entry.text} [{entry.id}]"


def _render(report: ZoneCheck, call: Call) -> VerbReply:
    return VerbReply(tuple(_lines(report)), _EXIT_STATUSES[report.verdict])


def _lines(report: ZoneCheck) -> Iterator[str]:
    for each in report.findings:
        yield f"{each.severity}: {each.text}"
        yield f"  {each.hint} [{each.id}]"
    counts = report.counts
    if omitted := sum(counts.values()) - len(report.findings):
        yield f"and {counted(omitted, 'more finding')} of these kinds"
    yield from map(_acknowledged_line, report.acknowledged)
    found = f"{counted(counts['error'], 'error')}, {counted(counts['warning'], 'warning')}"
    found = found if report.verdict == "mistakes" else "no mistakes found"
    more = f", {counts['unchecked']:,} not checked" if counts["unchecked"] else ""
    yield f"OK checked {report.zone} {found}{more}"
