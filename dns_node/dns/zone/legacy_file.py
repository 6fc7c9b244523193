"""The ``zfX.txt`` format: ``<host> <TYPE> <rest of line>``, without TTL, class and $ORIGIN.

``#`` at column 0 starts a comment.  A line that starts with white space continues the previous
line: its surrounding white space is removed and nothing is inserted.  Names are absolute, with or
without the final dot; every TTL is 0.  MX is ``["mx.example.", 5]``, SOA ``["mname", "rname"]``,
TXT the rest of the line, split at 255 octets.  A CNAME beside other data loads with a warning.
"""

from collections.abc import Callable, Iterator

from dns_node.diagnostics.errors import InputError, Problem
from dns_node.dns.zone.apex import candidate_apex, template
from dns_node.dns.zone.check import DEFAULT_LIMITS, ZoneLimits
from dns_node.dns.zone.chunks import clear_in_steps, lines_of
from dns_node.dns.zone.contents import (
    ZERO_OCTET,
    Problems,
    ZoneBuilder,
    ZoneContents,
    find_invalid_utf8,
)
from dns_node.dns.zone.logical_lines import TOO_LONG
from dns_node.dns.zone.reading_limits import RECORD_CHARACTERS_MAX, ReadBudget, TooLongError
from dns_node.dns.zone.record_line import is_ttl
from dns_node.dns.zone.record_template import ZoneTemplate
from dns_node.wire.names import (
    ParseError,
    ancestors,
    is_subdomain,
    name_text,
    reverse_name,
    spell_name,
)
from dns_node.wire.rdata import RdataParseError, parse_type, spell_rdata
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import NS, SOA

TTL_S = 0
APEXES_SHOWN_MAX = 10


def read_legacy_file(
    path: str,
    text: str,
    origin: WireName | None = None,
    *,
    limits: ZoneLimits = DEFAULT_LIMITS,
    make_template: Callable[[WireName], ZoneTemplate] = template,
    allowance: ReadBudget | None = None,
) -> list[ZoneContents]:
    """Return the zones in *text*; *path* is only used in messages.

    Each owner of a SOA is an apex, and a record belongs to the nearest apex at or above it.
    Without any SOA, the apex is *origin* or else each name's `candidate_apex`; missing SOA and NS
    records come from *make_template*, with a warning.  Raises InputError with every bad line.
    """
    draft, problems = ZoneBuilder(), Problems()
    allowance = allowance or ReadBudget()
    base = draft.start_file(path)
    for line, record in _joined_lines(text):
        if problems.are_too_many:
            break
        try:
            allowance.take_record(len(record))
            if len(record) > RECORD_CHARACTERS_MAX:
                raise ParseError(TOO_LONG)
            _check_encoding(record)
            draft.add(*_parse(record), base + line)
        except ParseError as error:
            problems.add(draft.where(base + line), str(error))
        except TooLongError as error:
            raise InputError([Problem(draft.where(base + line), str(error))]) from None
    if not draft.nodes and not problems.found:
        problems.add(path, "there are no records in this file")
    zones = _split(draft, problems, origin)
    contents = []
    for apex, owners in zones.items():
        nodes = draft.rrsets(owners)
        zone = ZoneContents(apex, nodes)
        nodes[apex] = _complete(zone, dict(nodes.get(apex, {})), path, make_template)
        draft.evaluate(zone, problems, is_legacy=True, limits=limits)
        contents.append(zone)
    problems.raise_if_any()
    clear_in_steps(draft.nodes)
    return contents


def _joined_lines(text: str) -> Iterator[tuple[int, str]]:
    first, joined = 0, ""
    for number, line in enumerate(lines_of(text), 1):
        if line.startswith("#"):
            continue
        line = line.rstrip()
        if line[:1].isspace():
            if not first:
                first = number
            joined += line.lstrip()
            continue
        if joined:
            yield first, joined
        first, joined = number, line
    if joined:
        yield first, joined


def _check_encoding(record: str) -> None:
    if (found := find_invalid_utf8(record)) is not None:
        raise ParseError(
            f"octet 0x{found[1]:02x} is not UTF-8; convert the file, for example with"
            " iconv -f latin1 -t utf-8 FILE > NEW-FILE"
        )
    if "\0" in record:
        raise ParseError(ZERO_OCTET)


def _parse(record: str) -> tuple[bytes, int, int, bytes]:
    host, *rest = record.split(None, 2)
    if len(rest) < 2:
        raise RdataParseError('expected "<host> <TYPE> <data>", but a part is missing')
    if is_ttl(rest[0]) or rest[0].upper() == "IN":
        raise RdataParseError(f'this format has no column for TTL or class; remove "{rest[0]}"')
    if (reverse := reverse_name(host)) is not None:
        raise RdataParseError(f"{host} is an IP address, not a name; its name is {reverse}.")
    owner, rrtype = spell_name(host), parse_type(rest[0])
    return owner, rrtype, TTL_S, spell_rdata(rrtype, rest[1])


def _split(
    draft: ZoneBuilder, problems: Problems, origin: WireName | None
) -> dict[WireName, list[WireName]]:
    """Return the owners that belong to each apex; other owners are reported as problems."""
    apexes = {owner for owner, node in draft.nodes.items() if SOA in node}
    if origin is not None:
        for other in apexes - {origin}:
            where = draft.where(int(draft.nodes[other][SOA][1]))
            problems.add(where, f"a SOA of {name_text(other)} in the file of {name_text(origin)}")
        apexes = {origin}
    known = ", ".join(name_text(name) for name in sorted(apexes)[:APEXES_SHOWN_MAX])
    known += ", ..." if len(apexes) > APEXES_SHOWN_MAX else ""
    zones: dict[WireName, list[WireName]] = {}
    for owner, node in draft.nodes.items():
        where = draft.where(min(int(entry[1]) for entry in node.values()))
        apex: WireName | None = next((above for above in ancestors(owner) if above in apexes), None)
        if apex is None and not apexes:
            try:
                # The file may be the provider's, whose delegations belong in the /24.
                apex = candidate_apex(owner, may_be_classless=False)
            except InputError as error:
                problems.add(where, str(error))
                continue
        if apex is None:
            problems.add(where, f"{name_text(owner)} is outside the zones of this file ({known})")
            continue
        zones.setdefault(apex, []).append(owner)
    return zones


def _complete(
    zone: ZoneContents,
    node: dict[int, RRset],
    path: str,
    make_template: Callable[[WireName], ZoneTemplate],
) -> Node:
    """Return the apex *node* of *zone* with the SOA and NS records that it lacks."""
    if SOA in node and NS in node:
        return node
    try:
        model = make_template(zone.origin)
    except InputError as error:
        zone.warnings.append(Problem(path, str(error)))
        return node
    missing: list[tuple[str, RRset]] = []
    if SOA not in node:
        missing.append(("SOA", model.soa))
    if NS not in node:
        missing.append(("NS", model.ns))
    for what, rrset in missing:
        node[rrset.rrtype] = rrset
        zone.warnings.append(
            Problem(path, f"{name_text(zone.origin)} has no {what}; a default one is used.")
        )
    assert all(is_subdomain(owner, zone.origin) for owner in zone.nodes)
    return node
