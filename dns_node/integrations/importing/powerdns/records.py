"""Reads a zone's records, disabled records, comments and serial from the API of PowerDNS."""

from collections.abc import Iterable, Iterator
from typing import Final
from urllib.parse import quote

from dns_node.cluster.operations.note_keys import record_key
from dns_node.cluster.operations.note_values import COMMENTS_MAX, Comment, with_comments
from dns_node.diagnostics.errors import Problem
from dns_node.dns.zone.contents import DisabledRRset, ZoneContents
from dns_node.dns.zone.master_file import read_master_file
from dns_node.dns.zone.nodes import PlainNodes
from dns_node.dns.zone.record_line import TTL_S_MAX
from dns_node.features.records.disabled_records import parse_disabled
from dns_node.integrations.importing.disabled_records import describe_left_out
from dns_node.integrations.importing.powerdns.client import ListedRRset, PowerDns, ZoneDetails
from dns_node.integrations.importing.powerdns.metadata import ZoneReader
from dns_node.integrations.powerdns.comments import paired
from dns_node.store.suspension import SUSPENSION_NOTE, suspension_key
from dns_node.wire.names import ParseError, parse_name
from dns_node.wire.rdata import parse_type, spell_master_rdata
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import SOA
from dns_node.wire.soa import is_later, soa_serial, with_serial
from dns_node.wire.spelling import fold_rdata

_SWITCHES: Final = {"ALIAS": "expand-alias", "DNAME": "dname-processing"}
"""The record types that PowerDNS follows only if a setting is on."""
_COMMENTS_OCTETS_MAX: Final = 900 * 1024
"""Stays below a zone's quota for comments, so that they don't get the whole zone refused."""
_LINE_OVERHEAD_OCTETS: Final = 200


def read_records(api: PowerDns, zone: ZoneReader, *, is_base: bool) -> ZoneContents:
    """Return the contents of *zone*, with a warning for everything that is left out. Comments and
    disabled records are kept only if it *is_base*. Raises InputError."""
    name, path = zone.listed.name, f"/zones/{quote(zone.listed.id)}"
    text = api.get(f"{path}/export", "text/plain").decode(errors="surrogateescape")
    details = api.read(path, ZoneDetails, missing=ZoneDetails())
    soa = _find_disabled_soa(name, details.rrsets) if is_base else None
    if soa:  # The export lacks disabled records.
        text = f"{soa.name} {soa.ttl} IN SOA {soa.records[0].content}\n{text}"
    contents = read_master_file(name, text, origin=zone.apex, keeps_lua=True)
    _raise_serial(contents, details.edited_serial or zone.listed.edited_serial)
    notes = list(_differences(zone, details.rrsets))
    if soa:
        contents.notes[suspension_key(zone.apex)] = SUSPENSION_NOTE
        notes.append("its SOA record is disabled, so it is suspended here until ZONE resume.")
    notes += _add_disabled(contents, (each for each in details.rrsets if each is not soa), is_base)
    notes += _add_comments(contents, details.rrsets, is_base)
    if contents.lua_records and not zone.runs_lua:
        notes.append(
            "its LUA records are left out: PowerDNS does not run them (enable-lua-records)."
        )
        contents.lua_records = ()
    contents.warnings += (Problem(name, note) for note in notes)
    return contents


def _find_disabled_soa(name: str, rrsets: Iterable[ListedRRset]) -> ListedRRset | None:
    for rrset in rrsets:
        is_soa = (rrset.name.lower(), rrset.type) == (name.lower(), "SOA")
        if is_soa and rrset.records and all(each.disabled for each in rrset.records):
            return rrset
    return None


def _raise_serial(contents: ZoneContents, serial: int) -> None:
    """Use the *serial* that secondary servers have seen, if it is later than the stored one."""
    node = contents.nodes[contents.origin]
    if 0 < serial < 1 << 32 and is_later(serial, soa_serial(node[SOA].rdatas[0])):
        nodes = PlainNodes(contents.nodes)
        nodes[contents.origin] = {**node, SOA: with_serial(node[SOA], serial)}
        contents.nodes = nodes


def _differences(zone: ZoneReader, rrsets: Iterable[ListedRRset]) -> Iterator[str]:
    for rrset in rrsets:
        subject, switch = f"{rrset.name} {rrset.type}", _SWITCHES.get(rrset.type)
        is_served = not all(record.disabled for record in rrset.records)
        if is_served and switch and not zone.settings.is_on(switch):
            yield f"{subject} takes effect here, although {switch} is off in PowerDNS."


def _add_disabled(
    contents: ZoneContents, rrsets: Iterable[ListedRRset], is_base: bool
) -> list[str]:
    """Add the disabled records in *rrsets* to *contents*; return a note for each that can't be
    kept. PowerDNS does not check the data of disabled records."""
    notes: list[str] = []
    kept = []
    for rrset in rrsets:
        ttl_s, texts = min(max(rrset.ttl, 0), TTL_S_MAX), []
        for text in (record.content for record in rrset.records if record.disabled):
            one = DisabledRRset(rrset.name, rrset.type, ttl_s, (text,))
            try:
                if not is_base:
                    raise ParseError("it belongs to a view")
                parse_disabled(contents.origin, one)
                texts.append(text)
            except ParseError as error:
                notes += describe_left_out(one, str(error))
        if texts:
            kept.append(DisabledRRset(rrset.name, rrset.type, ttl_s, tuple(texts)))
    contents.disabled = tuple(kept)
    return notes


def _add_comments(
    contents: ZoneContents, rrsets: Iterable[ListedRRset], is_base: bool
) -> list[str]:
    """Add the comments on *rrsets* to *contents*; return a note for each that can't be kept."""
    notes, room_octets = [], _COMMENTS_OCTETS_MAX
    for rrset in rrsets:
        text = "\n".join(each.content for each in rrset.comments).replace("\0", " ").strip()
        if not (lines := text.splitlines()):
            continue
        count = max(len(lines), len(rrset.comments))
        size_octets = len(text.encode()) + len(rrset.name) + count * _LINE_OVERHEAD_OCTETS
        if not is_base:
            why = "views have no comments"
        elif (subject := _find_subject(contents, rrset)) is None:
            why = "no such records are served here"
        elif count > COMMENTS_MAX or size_octets > room_octets:
            why = "it exceeds the limits for comments"
        else:
            contents.comments[subject] = text
            if key := record_key(contents.origin, *subject):
                contents.notes[key] = _compose_note(rrset, subject[1])
            room_octets -= size_octets
            continue
        notes.append(f"the comment on {rrset.name} {rrset.type} is left out: {why}.")
    return notes


def _compose_note(rrset: ListedRRset, rrtype: int) -> str:
    """Return a note with the comments on *rrset*, each paired with the record at its position."""
    rdatas = []
    for record in rrset.records:
        try:
            rdatas.append(fold_rdata(rrtype, spell_master_rdata(rrtype, record.content)))
        except ParseError:
            rdatas.append(b"")
    comments = (Comment(each.account, each.content, each.modified_at) for each in rrset.comments)
    return with_comments(None, list(paired(comments, rdatas))) or ""


def _find_subject(contents: ZoneContents, rrset: ListedRRset) -> tuple[WireName, int] | None:
    try:
        owner, rrtype = parse_name(rrset.name), parse_type(rrset.type)
    except ParseError:
        return None
    return (owner, rrtype) if rrtype in contents.nodes.get(owner, {}) else None
