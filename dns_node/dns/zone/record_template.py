"""Templates of zones: record lines in which ``{zone}`` stands for the name of the zone."""

from collections.abc import Sequence

import msgspec

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.zone.check import check_zone
from dns_node.dns.zone.record_line import ParsedRecord, parse_record
from dns_node.wire.names import ParseError, name_text
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import NS, SOA
from dns_node.wire.spelling import spelled_rrset

_Nodes = dict[WireName, dict[int, RRset]]


class ZoneTemplate(msgspec.Struct, frozen=True, array_like=True):
    """The zone to create when an added name has no enclosing zone: apex, SOA and NS."""

    apex: WireName
    soa: RRset
    ns: RRset


def fill_template(
    lines: Sequence[str], start: ZoneTemplate, default_ttl_s: int, where: str
) -> _Nodes:
    """Expand the template *lines* for the apex of *start*; return the RRsets by owner and type.

    The lines use console syntax, with absolute names.  The SOA and NS records come from *start*,
    unless the lines override them.  Raises InputError with all problems; a bad line is identified
    as ``where.INDEX``.
    """
    zone = name_text(start.apex).removesuffix(".")
    nodes: _Nodes = {start.apex: {}}
    problems: list[Problem] = []
    for number, line in enumerate(lines):
        try:
            _add(nodes, parse_record(line.replace("{zone}", zone)), default_ttl_s)
        except ParseError as error:
            problems.append(Problem(f"{where}.{number}", f"{error}."))
    apex_node = nodes[start.apex]
    nodes[start.apex] = {SOA: start.soa, NS: start.ns} | apex_node
    for finding in check_zone(start.apex, nodes):
        if finding.is_outside:
            hint = "Names are absolute: write www.{zone}, not www."
            problems.append(Problem(where, f"{finding.text}.", hint))
        elif not finding.is_warning:
            problems.append(Problem(where, finding.text))
    if problems:
        raise InputError(problems)
    return nodes


def _add(nodes: _Nodes, record: ParsedRecord, default_ttl_s: int) -> None:
    if record.written_rdata is None:
        raise ParseError("the record has no data; a record is written: name [ttl] TYPE data")
    node = nodes.setdefault(record.owner, {})
    known = node.get(record.rrtype)
    ttl_s = record.ttl_s
    if ttl_s is None:
        ttl_s = default_ttl_s if known is None else known.ttl_s
    rdatas = () if known is None else known.written_rdatas
    rdatas += (record.written_rdata,)
    node[record.rrtype] = spelled_rrset(record.written_owner, record.rrtype, ttl_s, rdatas)
