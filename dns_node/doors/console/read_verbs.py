"""The verbs that read zones, records, history, members and keys: values as text."""

import time
from collections.abc import Iterator, Sequence
from itertools import chain

from dns_node.config.cluster_settings import PRIVATE
from dns_node.config.consistency import advise_voters
from dns_node.control.reading import find_records, list_members, list_zones, rrsets_of
from dns_node.control.signing.zone_signing import is_ours
from dns_node.control.slices import Slices
from dns_node.dns.wire.names import name_text
from dns_node.dns.wire.rdata import type_text
from dns_node.dns.wire.rrtypes import SOA
from dns_node.dns.wire.soa import with_serial
from dns_node.dns.wire.spelling import written_otherwise
from dns_node.dns.zone.copied import shown_source
from dns_node.dns.zone.nsec_chain import OF_SIGNER, without_signing
from dns_node.dns.zone.record_line import rrset_lines
from dns_node.dns.zone.zone_text import zone_file_lines
from dns_node.doors.console.conversation import Conversation
from dns_node.doors.console.replies import DONE, REFUSED, VerbReply
from dns_node.doors.console.requests import (
    ExportZone,
    GetKey,
    Request,
    Show,
    ShowHistory,
    ShowStatus,
)
from dns_node.doors.console.status_lines import describe_member, status_lines
from dns_node.store.history import HistoryRow, RRsetDiff, ZoneDiff

DIFF_LINES_MAX = 20
HISTORY_LINES_MAX = 5000
TEXT_MAX = 200
"""From here on HISTORY shortens a record or a value."""
SHOWN_OCTETS_MAX = 512 * 1024
"""About so much SHOW prints of one name, unless a type is asked for."""


async def zones(talk: Conversation, request: Request) -> VerbReply:
    """List the zones: name, serial, number of records, where from."""
    heads = ("zone", "serial", "records", "source")
    widths = list(map(len, heads))
    with talk.api.store.view() as view:
        rows, slices = [], Slices()
        for zone in list_zones(view):
            await slices.rest()
            name, source = name_text(zone.apex), shown_source(zone.source)
            rows.append((name, str(zone.serial), str(zone.records), source))
            widths = list(map(max, widths, map(len, rows[-1])))
    lines = []
    for line in _table(heads, rows, widths):
        await slices.rest()
        lines.append(line)
    return VerbReply(tuple(lines))


async def show(talk: Conversation, request: Request) -> VerbReply:
    """Print the records at one name in master-file form (AXFR: of the whole zone)."""
    value = request.value
    assert isinstance(value, Show)
    with talk.api.store.view() as view:
        found = find_records(view, value.owner, value.rrtype)
        if found is None:
            name = name_text(value.owner)
            return VerbReply((f"no zone here holds {name}; ZONES lists the zones",), REFUSED)
        lines, octets, slices = [], 0, Slices()
        for line in (line for owner, rrset in found.rrsets for line in rrset_lines(owner, rrset)):
            await slices.rest()
            lines.append(line)
            octets += len(line)
            if octets > SHOWN_OCTETS_MAX and value.rrtype is None:
                name = name_text(value.owner)
                lines.append(f"; there may be more: SHOW {name} TYPE prints one type in full")
                break
    if lines:
        return VerbReply(tuple(lines))
    kind = "records" if value.rrtype is None else f"{type_text(value.rrtype)} records"
    apex = name_text(found.apex)
    what = f"no {kind} at {name_text(value.owner)} in zone {apex}"
    return VerbReply((f"{what}; SHOW {apex} AXFR prints all of the zone",), REFUSED)


async def export(talk: Conversation, request: Request) -> VerbReply:
    """Print one zone as a zone file."""
    value = request.value
    assert isinstance(value, ExportZone)
    with talk.api.store.view() as view:
        header = view.zone(value.apex)
        if header is None:
            name = name_text(value.apex)
            return VerbReply((f"there is no zone {name}; ZONES lists the zones",), REFUSED)
        is_signed_here = is_ours(view, value.apex, header, talk.api.store.keys())
        rrsets = (
            (owner, rrset)
            for owner, node in view.walk(header.zone_id)
            for rrset in rrsets_of(without_signing(node) if is_signed_here else node)
        )
        lines, slices = [], Slices()
        for line in zone_file_lines(value.apex, rrsets):
            await slices.rest()
            lines.append(line)
    return VerbReply(tuple(lines))


async def status(talk: Conversation, request: Request) -> VerbReply:
    """Print whether the node is healthy, then its state as ``key: value`` lines; the exit status
    says the same."""
    value = request.value
    assert isinstance(value, ShowStatus)
    state = talk.api.status()
    lines = status_lines(state, talk.api.settings, is_full=value.is_full)
    return VerbReply(tuple(lines), REFUSED if state.alarms else DONE)


async def members(talk: Conversation, request: Request) -> VerbReply:
    """List the members: id, role, address, and what the leader knows of them."""
    known = talk.api.status().members
    with talk.api.store.view() as view:
        found = list_members(view, known)
    if not found:
        return VerbReply(("no cluster has formed yet",))
    rows = [
        (each.node, each.role, each.raft_loc, describe_member(each.status) or "-")
        for each in found
    ]  # fmt: skip
    lines = list(_table(("id", "role", "address", "state"), rows))
    advice = advise_voters([each.node for each in found if each.role == "voter"])
    return VerbReply((*lines, f"advice: {advice}") if advice else tuple(lines))


async def history(talk: Conversation, request: Request) -> VerbReply:
    """List revisions, newest first."""
    value = request.value
    assert isinstance(value, ShowHistory)
    lines: list[str] = []
    slices = Slices()
    with talk.api.store.view() as view:
        for line in _find_lines(view.histories(), value):
            await slices.rest()
            if line:
                lines.append(line)
            if len(lines) > HISTORY_LINES_MAX:
                what = f"the rest is left out after {HISTORY_LINES_MAX} lines"
                lines.append(f"… {what}; HISTORY zone lists the changes of one zone")
                break
    if not lines and value.apex is not None:
        what = f"no changes of a zone {name_text(value.apex)}"
        return VerbReply((f"{what}; HISTORY alone lists those of all zones",))
    return VerbReply(tuple(lines or ["no changes yet"]))


def _find_lines(rows: Iterator[HistoryRow], wanted: ShowHistory) -> Iterator[str]:
    """Yield the lines of the *wanted* rows, and '' for each other one that was looked at."""
    found = 0
    for row in rows:
        shown = row if wanted.apex is None else row.about(wanted.apex)
        if shown is None:
            yield ""
            continue
        yield from history_lines(shown)
        found += 1
        if found == wanted.limit:
            return


def history_lines(row: HistoryRow) -> Iterator[str]:
    """Yield one line for the revision, and an indented line per zone, key, or other change."""
    at = time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(row.at_ms / 1000))
    # For its own changes a node is both the actor and the node: name it once.
    actor = "" if row.actor == f"node {row.node}" else row.actor
    who = f"{row.door} {actor}".strip() + (f" on node {row.node}" if row.node else "")
    reason = f'  "{row.reason}"' if row.reason else ""
    yield f"revision {row.revision}  {at} UTC  by {who}{reason}"
    for zone in row.zones:
        yield from _zone_lines(zone)
    for key in row.keys:
        before, after = _shorten(key.before or "absent"), _shorten(key.after or "absent")
        yield f"    key {_shorten(key.key)}: {before} -> {after}"
    for setting in row.settings:
        before, after = setting.before or "default", setting.after or "default"
        is_private = setting.key in PRIVATE
        what = "has changed" if is_private else f"{before} -> {after}"
        yield f"    setting {setting.key}: {what}"
    for other in row.others:
        yield f"    {other}"


def _zone_lines(zone: ZoneDiff) -> Iterator[str]:
    before = str(zone.serial_before) if zone.serial_before >= 0 else "none"
    after = str(zone.serial_after) if zone.serial_after >= 0 else "withdrawn"
    yield f"    {name_text(zone.apex)} serial {before} -> {after}"
    diff = [part for part in zone.diff if not _is_of_signer(part)]
    for part in diff[:DIFF_LINES_MAX]:
        for sign, lost, kept in (("-", part.before, part.after), ("+", part.after, part.before)):
            if lost is None:
                continue
            if kept is not None and kept.ttl_s == lost.ttl_s:
                lost = written_otherwise(lost, kept)
            yield from (f"      {sign} {_shorten(line)}" for line in rrset_lines(part.owner, lost))
    if len(diff) > DIFF_LINES_MAX:
        yield f"      … and {len(diff) - DIFF_LINES_MAX} more RRsets"


def _is_of_signer(part: RRsetDiff) -> bool:
    """Return whether only the signing of a zone has made this difference."""
    if part.rrtype == SOA and part.before is not None and part.after is not None:
        before, after = (
            with_serial(soa, 0).with_signatures(()) for soa in (part.before, part.after)
        )
        return before == after
    return part.rrtype in OF_SIGNER


def _shorten(text: str) -> str:
    return text if len(text) <= TEXT_MAX else f"{text[:TEXT_MAX]}… ({len(text)} characters)"


async def get_key(talk: Conversation, key: GetKey) -> VerbReply:
    """Print the value of one key."""
    with talk.api.store.view() as view:
        value = view.value(key.key)
    if value is None:
        return VerbReply((f"there is no key {key.key}; KV SET {key.key} value makes it",), REFUSED)
    return VerbReply((value,))


def _table(
    heads: tuple[str, ...], rows: Sequence[tuple[str, ...]], widths: Sequence[int] = ()
) -> Iterator[str]:
    """Yield the rows in columns under their heads; the last column is not padded.  Finding the
    *widths* takes long for many rows."""
    widths = widths or [max(len(row[i]) for row in [heads, *rows]) for i in range(len(heads))]
    for row in chain([heads], rows):
        cells = [cell.ljust(width) for cell, width in zip(row, widths, strict=True)]
        yield "  ".join(cells).rstrip()
