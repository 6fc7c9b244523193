"""Merges the edits of a zone file with the changes that its zone has had since the last import.

This is a three-way merge of the *base* (the file at its last import), the *file* and the *zone*.
An `Import` applies the difference between the base and the file. Where the zone has changed too,
further operations of the same command correct its result.
"""

import re
from collections.abc import Iterator
from dataclasses import replace
from typing import Final, NamedTuple

from dns_node.cluster.operations.command import Operation
from dns_node.cluster.operations.conditions import ZoneIs
from dns_node.cluster.operations.derived import DERIVED_SINCE, Derived
from dns_node.cluster.operations.metered_snapshot import TooMuchWorkError
from dns_node.cluster.operations.records import Replace
from dns_node.cluster.operations.wording import add_line, rrset_name, rrset_text
from dns_node.cluster.operations.zone_files import Import
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.stored_messages import StoredWarning
from dns_node.dns.zone.check import ALLOWED_WITH_CNAME
from dns_node.dns.zone.entered_values import strings_of
from dns_node.dns.zone.nsec_chain import without_signing
from dns_node.dns.zone.pool import parse_pool
from dns_node.dns.zone.pool_choices import POOL, POOLS
from dns_node.dns.zone.signed import is_signed
from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.service.changes.validation import PendingChange, only_for, rewrite
from dns_node.service.requests.request import Edits
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import AAAA, ALIAS, CNAME, DNAME, NS, SOA, SPF, TXT, A
from dns_node.wire.soa import soa_serial, with_serial
from dns_node.wire.spelling import part_of, spell_like

_SINGLE_TYPES: Final = frozenset({SOA, CNAME, DNAME, ALIAS})
_SINGLE_TEXT: Final = re.compile(rb"\s*v\s*=\s*(spf1|dmarc1|dkim1|stsv1|tlsrptv1|bimi1)\b")
"""Matches the texts of which a name may have only one (such as RFC 7208 section 3.2)."""


class Conflict(NamedTuple):
    """Records of *rrtype* that both sides changed, as they are in the zone *before* and *after* the
    merge."""

    rrtype: int
    before: RRset | None
    after: RRset | None


def merge_node(base: Node, file: Node, zone: Node) -> tuple[Node, list[Conflict]]:
    """Return the RRsets of one name after the merge, and the conflicts. All three SOA records must
    have the same serial."""
    merged, conflicts = dict(zone), list[Conflict]()
    for rrtype in sorted({*base, *file}):
        if base.get(rrtype) == file.get(rrtype):
            continue
        rrset, found = _merge_rrset(rrtype, base.get(rrtype), file.get(rrtype), zone.get(rrtype))
        conflicts += found
        merged.pop(rrtype, None)
        if rrset is not None:
            merged[rrtype] = rrset
    added = {rrtype for rrtype in file if _records(file[rrtype]) - _records(base.get(rrtype))}
    for rrtype in sorted(merged.keys() - file.keys()):
        if any(CNAME in (rrtype, new) and {rrtype, new} - ALLOWED_WITH_CNAME for new in added):
            conflicts = [each for each in conflicts if each.rrtype != rrtype]
            conflicts.append(Conflict(rrtype, merged.pop(rrtype), None))
    return merged, conflicts


def _merge_rrset(
    rrtype: int, base: RRset | None, file: RRset | None, zone: RRset | None
) -> tuple[RRset | None, list[Conflict]]:
    old, new, now = _records(base), _records(file), _records(zone)
    rdatas = now - (old - new) | (new - old)
    kinds: dict[bytes, set[bytes]] = {}
    for rdata in sorted(old | new | now):
        kinds.setdefault(_single_kind(rrtype, rdata), set()).add(rdata)
    contested = []
    for kind, among in kinds.items():
        of_file, of_zone = among & new - old - now, among & now - old - new
        # The number of records that both sides removed without agreeing on a successor.
        replaced = len(among & old - new - now) - len(among & new & now - old)
        # Among other records, the zone's additions give way only if they can all be successors.
        is_overruled = among & new - old if kind else of_file and len(of_zone) <= replaced
        if is_overruled:
            rdatas -= of_zone
        is_disputed = (of_file or of_zone) and replaced > 0
        if is_disputed or (of_zone and (is_overruled or (of_file and not old))):
            contested.append(among)
    if new and now and not rdatas:  # Each side removed what the other kept.
        contested = [old]
        rdatas = new if rrtype == NS else rdatas
    ttls = [each.ttl_s for each in (base, file, zone) if each]
    if len(set(ttls)) == 3 and not contested:
        contested = [now | rdatas]
    has_new_ttl = file is not None and (base is None or base.ttl_s != file.ttl_s)
    model = file if has_new_ttl else zone or file
    merged = None
    if model and rdatas:
        merged = spell_like(RRset(rrtype, model.ttl_s, tuple(sorted(rdatas))), file, zone)
    return merged, [Conflict(rrtype, _among(zone, one), _among(merged, one)) for one in contested]


def _records(rrset: RRset | None) -> set[bytes]:
    return set(rrset.rdatas if rrset else ())


def _among(rrset: RRset | None, rdatas: set[bytes]) -> RRset | None:
    found = tuple(sorted(_records(rrset) & rdatas))
    return part_of(rrset, found) if rrset and found else None


def _single_kind(rrtype: int, rdata: bytes) -> bytes:
    """Return the kind of a record if a name may have only one of that kind, and else b''."""
    if rrtype in (TXT, SPF):
        found = _SINGLE_TEXT.match(b"".join(strings_of(rdata)).lower())
        return found[1] if found else b""
    return b"single" if rrtype in _SINGLE_TYPES else b""


@rewrite
@only_for(Import)
def merge_files(change: PendingChange) -> Edits:
    """Return the edits with the corrections that merge a file into its zone, and with a warning for
    each conflict."""
    snapshot, edits = change.snapshot, change.edits
    for load in edits.operations:
        if not isinstance(load, Import) or load.mode not in ("update", "merge") or load.is_noted:
            continue
        apex, zone = load.source.origin, snapshot.zone(load.source.origin)
        if zone is None:
            continue
        remarks: list[str] = []
        try:
            operations: list[Operation] = [*_corrections(snapshot, load, zone, remarks)]
        except TooMuchWorkError as error:
            raise InputError([Problem("", str(error))]) from None
        if (operations or remarks) and snapshot.meta().schema >= DERIVED_SINCE:
            operations.insert(0, Derived(tuple(remarks)))
        edits = replace(edits, operations=(*edits.operations, *operations))
        if not is_signed(snapshot.node(zone.zone_id, apex)):  # Signing adds its own condition.
            is_current = ZoneIs(apex, zone.zone_id, zone.serial)
            edits = replace(edits, preconditions=(*edits.preconditions, is_current))
    return edits


def _corrections(
    snapshot: StoreSnapshot, load: Import, header: ZoneHeader, remarks: list[str]
) -> Iterator[Replace]:
    """Yield the operations that turn the result of *load* into that of the merge. Adds the
    conflicts to *remarks*."""
    apex, owners = load.source.origin, load.changed_names()
    known = snapshot.source(load.source) if load.mode == "update" else None
    bases = {o: without_signing(snapshot.node(known.zone_id, o)) if known else {} for o in owners}
    zones = {o: _entered(snapshot.node(header.zone_id, o), bases[o]) for o in owners}
    files, imported = load.applied_to(bases), load.applied_to(zones)
    for owner in (each for each in owners if zones[each] != bases[each]):
        base, file, zone = bases[owner], without_signing(files[owner]), zones[owner]
        result = without_signing(imported[owner])
        if SOA in file and SOA in zone:
            serial = soa_serial(file[SOA].rdatas[0]) if load.has_serial else 0
            is_stated = base.get(SOA) != file[SOA]
            result[SOA] = with_serial((file if is_stated else zone)[SOA], serial)
            base.setdefault(SOA, zone[SOA])  # UNDO takes the SOA record out of the base.
            for node in base, file, zone:
                node[SOA] = with_serial(node[SOA], serial)
        if _has_pool(snapshot, header, owner):  # The pool sets the TTL of its addresses.
            for rrtype in {A, AAAA} & base.keys() & file.keys():
                file[rrtype] = file[rrtype].with_ttl(base[rrtype].ttl_s)
        merged, conflicts = merge_node(base, file, zone)
        for rrtype, before, after in conflicts:
            if known or _records(before) - _records(after):  # Otherwise the user asked for both.
                texts = rrset_name(owner, rrtype), rrset_text(before), rrset_text(after)
                add_line(remarks, StoredWarning.FILE_CONFLICT.line(*texts))
        wrong = {each for each in (*merged, *result) if _data(merged, each) != _data(result, each)}
        if CNAME in merged and ALIAS in zone:
            wrong |= {A, AAAA}
        yield from (_put(apex, owner, each, merged, result) for each in sorted(wrong))


def _entered(stored: Node | None, base: Node) -> dict[int, RRset]:
    """Return the *stored* RRsets without what the signer or an ALIAS record has changed."""
    node = without_signing(stored)
    if ALIAS in node:
        node = {rrtype: rrset for rrtype, rrset in node.items() if rrtype not in (A, AAAA)}
        node |= {rrtype: rrset for rrtype, rrset in base.items() if rrtype in (A, AAAA)}
    return node


def _has_pool(snapshot: StoreSnapshot, header: ZoneHeader, owner: WireName) -> bool:
    pools = header.overlay(POOLS)
    pool = parse_pool((pools and snapshot.node(pools.zone_id, owner) or {}).get(POOL))
    return pool is not None and not pool.paused


def _data(node: Node, rrtype: int) -> tuple[int, tuple[bytes, ...]] | None:
    return (node[rrtype].ttl_s, node[rrtype].rdatas) if rrtype in node else None


def _put(apex: WireName, owner: WireName, rrtype: int, merged: Node, imported: Node) -> Replace:
    """Return the operation that writes a *merged* RRset in the letter case of the import."""
    if rrtype not in merged:
        return Replace(owner, rrtype, None, (), apex=apex)
    rrset = spell_like(merged[rrtype], merged[rrtype], imported.get(rrtype))
    name = rrset.spelled_owner or owner
    return Replace.of(name, rrtype, rrset.ttl_s, rrset.written_rdatas, apex=apex)
