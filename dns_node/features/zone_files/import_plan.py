"""Plans the change needed to import one zone file."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from operator import attrgetter
from typing import Final

import msgspec

from dns_node.cluster.operations.needs import secret_name
from dns_node.cluster.operations.note_keys import REPLACING, signing_key
from dns_node.cluster.operations.zone_files import Import
from dns_node.diagnostics.errors import NeedsForce, NeedsReplace, Problem
from dns_node.diagnostics.messages import Hint
from dns_node.diagnostics.printable import first_few
from dns_node.dns.dnssec.signing import name_of
from dns_node.dns.zone.chunks import clear_in_steps
from dns_node.dns.zone.node_row import (
    DIGEST_MODULUS,
    node_hash,
    rows_digest,
)
from dns_node.dns.zone.nodes import ZoneNodes
from dns_node.dns.zone.nsec_chain import without_signing
from dns_node.dns.zone.owner import describe_owner_of, owner_of
from dns_node.dns.zone.signed import is_signed
from dns_node.dns.zone.snapshot import (
    FORMER_OCTETS,
    SourceHeader,
    SourceKey,
    ZoneHeader,
    ZoneSnapshot,
)
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.wire.names import name_text
from dns_node.wire.rdata import type_text
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import CDNSKEY, CDS, DNSKEY, SOA
from dns_node.wire.soa import is_later, soa_serial, with_serial
from dns_node.wire.spelling import part_of, spell_like

MODES = ("merge", "replace")
STAGED_NAMES_MIN: Final = 20_000
"""A zone with at least this many names is replicated in chunks, then published in one step."""
_LISTED_MAX: Final = 10
_ROWS_AT_ONCE: Final = 2000

Rows = tuple[tuple[WireName, RRset], ...]


class ImportPlan(msgspec.Struct, frozen=True, gc=False):
    """The plan for one zone of one file.

    *operation* is the import to propose, or None. *problem* says why the zone can't be loaded, and
    *warning* what is skipped on purpose. *is_staged*: the rows are omitted from *operation* and
    staged before it. *is_tied*: the plan is only valid if the zone does not change meanwhile.
    """

    operation: Import | None
    problem: Problem | None = None
    warning: Problem | None = None
    is_staged: bool = False
    is_tied: bool = False


def plan_import(
    snapshot: LmdbSnapshot,
    key: SourceKey,
    contents: ZoneNodes,
    digest: bytes,
    mode: str | None = None,
    *,
    is_asked: bool = False,
    is_listed: bool = False,
    is_undone: bool = False,
    may_stage: bool = False,
    others: Sequence[SourceHeader] = (),
    is_forced: bool = False,
) -> ImportPlan:
    """Return the plan for loading *contents*, whose digest is *digest*, from the zone file *key*.

    For a file that was imported before, only the difference from its base is proposed, if any; a
    signed zone is proposed whole. If the user gave a *mode* (``merge`` or ``replace``), the whole
    file is proposed. *others* are the imports of the same file by other nodes. A copy that is older
    than the base is loaded only if it *is_forced*.

    A new file creates the zone if it does not exist. If the zone exists and equals the file, the
    file is "adopted": it is recorded as imported, and the zone stays unchanged. A file that equals
    another imported file is adopted too, unless the user named it. Otherwise nothing is proposed,
    and the plan's problem says how to proceed.

    A dropped zone, or contents whose import was undone (*is_undone*), are loaded again only if the
    user names the file (*is_asked*). *is_listed*, whether the configuration lists the file, is
    recorded in the store. With *may_stage*, the rows of a large zone are left for the caller to
    stage.
    """
    assert mode is None or mode in MODES, mode
    known, plan = snapshot.source(key), None
    imports = [
        *filter(None, [known]),
        *(each for each in others if not _has_expired(snapshot, each)),
    ]
    base = find_base(imports)
    is_behind = base is not None and base.digest not in (digest, known and known.digest)
    if base and is_behind and not (mode or is_undone or is_forced) and snapshot.zone(key.origin):
        plan = _plan_old_copy(snapshot, key, base, imports, contents, digest, is_listed)
    plan = plan or _choose_import(
        snapshot, key, known, base, contents, digest, mode, is_asked, is_listed, is_undone,
        may_stage,
    )  # fmt: skip
    if plan.operation is None or plan.operation.mode == "new":
        return plan
    added = contents.rrsets() if plan.is_staged else plan.operation.adds
    if warning := _warn_of_keys(snapshot, key, contents, added):
        return msgspec.structs.replace(plan, warning=warning)
    return plan


def find_base(imports: Iterable[SourceHeader]) -> SourceHeader | None:
    """Return the base among the nodes' *imports* of one file."""
    return max(imports, key=attrgetter("revision"), default=None)


def _plan_old_copy(
    snapshot: LmdbSnapshot, key: SourceKey, base: SourceHeader, imports: Sequence[SourceHeader],
    contents: ZoneNodes, digest: bytes, is_listed: bool,
) -> ImportPlan | None:  # fmt: skip
    """Return the plan for a file that would revert the *base*, which another node has loaded.
    Return None if the file is a later version."""
    known, apex, name = snapshot.source(key), key.origin, name_text(key.origin)
    what = f"another node has loaded another version of this file for {name}, which stays."
    advice = "Copy that version to this node"
    hint = Hint(f"{advice}; RELOAD {key.path} force loads this one.", page=f"{advice}.")
    mark = digest[:FORMER_OCTETS]
    earlier = (mark in each.former for each in imports if each != known)
    if any(each.digest == digest for each in imports) or any(earlier):
        change = None  # The store must still learn that this node lists the file.
        if is_listed:
            if known is None:
                change = Import(key, "adopt", tuple(contents.rrsets()), (), digest, is_noted=True)
            elif not known.is_listed:
                change = Import(key, "update", (), (), known.digest)
        return ImportPlan(change, warning=Problem(key.path, what, hint))
    serial = soa_serial(contents[apex][SOA].rdatas[0])

    def serial_of(imported: SourceHeader) -> int:
        soa = (snapshot.node(imported.zone_id, apex) or {}).get(SOA)
        return soa_serial(soa.rdatas[0]) if soa else serial

    # Two copies that were raised to the same serial were edited independently.
    is_rival = serial == serial_of(base) and (known is None or serial != serial_of(known))
    if is_rival or is_later(serial_of(base), serial):
        return ImportPlan(None, NeedsForce(key.path, what, hint))
    return None


def _warn_of_keys(
    snapshot: LmdbSnapshot,
    key: SourceKey,
    contents: ZoneNodes,
    added: Iterable[tuple[WireName, RRset]],
) -> Problem | None:
    """Return a warning if signing will leave out key records among the *added* RRsets."""
    apex, zone = key.origin, snapshot.zone(key.origin)
    if zone is None or not _is_signed_here(snapshot, zone, apex):
        return None
    if _keeps_signatures(snapshot, zone, apex, contents.get(apex) or {}):
        return None
    lost = [
        f"{name_text(owner)} {type_text(rrset.rrtype)}"
        for owner, rrset in added
        if rrset.rrtype in (DNSKEY, CDS, CDNSKEY)
        and any(_gone({rrset.rrtype: rrset}, snapshot.node(zone.zone_id, owner) or {}))
    ]
    if not lost:
        return None
    name, listed = name_text(apex), first_few(lost, _LISTED_MAX)
    what = f"{name} is signed here, so key records of the file are left out: {listed}."
    return Problem(key.path, what, Hint(f"DNSSEC {name} add-key publishes another signer's key."))


def _keeps_signatures(
    snapshot: LmdbSnapshot, zone: ZoneHeader, apex: WireName, given: Node
) -> bool:
    """Return whether a zone file with the apex RRsets *given* would keep its own signatures, and so
    end this cluster's signing of *zone*. Compares key tags, without decrypting the keys."""
    if not is_signed(given) or snapshot.value(signing_key(apex)) == REPLACING:
        return False
    stored = snapshot.node(zone.zone_id, apex) or {}
    # An RRSIG names its key by algorithm and key tag (RFC 4034 section 3.1).
    signers = {each[2:3] + each[16:18] for rrset in stored.values() for each in rrset.signatures}
    return DNSKEY not in given or signers.isdisjoint(map(name_of, given[DNSKEY].rdatas))


def _choose_import(
    snapshot: LmdbSnapshot, key: SourceKey, known: SourceHeader | None, base: SourceHeader | None,
    contents: ZoneNodes, digest: bytes, mode: str | None, is_asked: bool, is_listed: bool,
    is_undone: bool, may_stage: bool,
) -> ImportPlan:  # fmt: skip
    zone = snapshot.zone(key.origin)
    is_ours = zone is not None and _is_signed_here(snapshot, zone, key.origin)
    if zone is not None and (
        is_signed(contents.get(key.origin))
        or (not is_ours and is_signed(snapshot.node(zone.zone_id, key.origin)))
    ):
        if mode == "merge":
            what = "a signed zone is taken whole; nothing was loaded."
            return ImportPlan(
                None,
                Problem(
                    key.path,
                    what,
                    Hint(
                        f"Run LOAD {key.path} replace.",
                        page="Replace the zone with the file instead.",
                    ),
                ),
            )
        if mode is None and base is not None and base.digest != digest:
            is_unedited = is_ours or equals_import(snapshot, zone, key.origin, base)
            if not is_unedited and not is_same(snapshot, zone, key.origin, contents, digest):
                return ImportPlan(None, _conflict(key, zone))
            mode = "replace"
    if mode is not None:
        return _whole(key, contents, digest, mode if zone else "new", may_stage)
    if known is None and zone is None:
        return _whole(key, contents, digest, "new", may_stage)
    name = name_text(key.origin)
    if zone is None:
        if is_asked:
            return _whole(key, contents, digest, "new", may_stage)
        what = f"the zone {name} was dropped, so its file is not loaded."
        hint = Hint(
            f"Run LOAD {key.path} to bring it back.", page="Import the file to bring it back."
        )
        return ImportPlan(None, warning=Problem(key.path, what, hint))
    if base is not None and base.digest == digest and known is None:
        return _whole(key, contents, digest, "adopt", may_stage)
    if base is not None and (base.digest == digest or not _has_expired(snapshot, base)):
        if is_undone and not is_asked:
            what = f"the zone {name} differs from this file since a change of it was undone."
            hint = Hint(
                f"Correct the file, or run LOAD {key.path} to load it as it is.",
                page="Correct the file.",
            )
            return ImportPlan(None, Problem(key.path, what, hint))
        return _plan_update(snapshot, key, base, contents, digest, is_listed, may_stage)
    if is_same(snapshot, zone, key.origin, contents, digest) or (
        not is_asked and _is_shared(snapshot, key.origin, digest)
    ):
        return _whole(key, contents, digest, "adopt", may_stage)
    return ImportPlan(None, _conflict(key, zone))


def _has_expired(snapshot: LmdbSnapshot, known: SourceHeader) -> bool:
    """Return whether the stored copy of a file was emptied when its deleted zone expired."""
    return known.digest != rows_digest([]) and not any(snapshot.walk(known.zone_id))


def _is_signed_here(snapshot: LmdbSnapshot, zone: ZoneHeader, apex: WireName) -> bool:
    """Return whether this cluster appears to sign *zone*, without decrypting its keys."""
    is_so = is_signed(snapshot.node(zone.zone_id, apex))
    return is_so and snapshot.secret(secret_name(apex)) is not None


def _is_shared(snapshot: ZoneSnapshot, origin: WireName, digest: bytes) -> bool:
    """Return whether some file was already imported for the zone *origin* with contents that have
    this *digest*."""
    return any(
        other.origin == origin and header.digest == digest for other, header in snapshot.sources()
    )


def _conflict(key: SourceKey, header: ZoneHeader) -> Problem:
    path, zone = key.path, name_text(key.origin)
    owner = describe_owner_of(key.origin, owner_of(header))
    return NeedsReplace(
        path,
        f"the zone {zone} exists already with other contents; nothing was loaded. It belongs to "
        f"{owner}.",
        Hint(
            f"LOAD {path} replace makes the zone exactly this file; LOAD {path} merge adds these "
            "records and keeps all others (with dry-run, both only show what would change).",
            page="Make the file and the zone agree, or delete the zone.",
        ),
    )


def _plan_update(
    snapshot: LmdbSnapshot, key: SourceKey, base: SourceHeader, contents: ZoneNodes,
    digest: bytes, is_listed: bool, may_stage: bool,
) -> ImportPlan:  # fmt: skip
    """Plan the difference between *contents* and their *base*. The operation may be empty if only
    metadata changes. A large difference takes every node seconds to apply, so the whole file is
    staged instead if the result is the same."""
    known = snapshot.source(key)
    if known and known.digest == base.digest == digest:
        is_news = bool(known.undone) or (is_listed and not known.is_listed)
        return ImportPlan(Import(key, "update", (), (), digest) if is_news else None)
    removes, adds, respelled = find_difference(snapshot, base.zone_id, contents)
    if base.digest != digest and not (adds or removes or respelled):
        return ImportPlan(None)
    if may_stage and len(removes) + len(adds) + len(respelled) >= STAGED_NAMES_MIN:
        mode = _find_whole_mode(snapshot, key, base, contents, digest)
        if mode is not None:
            change = Import(key, mode, (), (), digest)
            return ImportPlan(change, is_staged=True, is_tied=mode == "replace")
    change = Import(key, "update", adds, removes, digest, respelled=respelled)
    if known and known.digest == base.digest:
        return ImportPlan(change)
    own = find_difference(snapshot, known.zone_id, contents) if known else (contents.rrsets(),)
    owners = {*change.changed_names(), *(owner for rows in own for owner, _ in rows)}
    nodes = ((owner, snapshot.node(base.zone_id, owner) or {}) for owner in sorted(owners))
    missed = tuple((owner, tuple(node.values())) for owner, node in nodes)
    return ImportPlan(msgspec.structs.replace(change, missed=missed))


def _find_whole_mode(
    snapshot: LmdbSnapshot, key: SourceKey, base: SourceHeader, contents: ZoneNodes, digest: bytes
) -> str | None:
    """Return the import mode for proposing the whole file instead of its difference. Returns None
    if the zone is signed, or has changes from other sources that must be preserved."""
    apex, zone = key.origin, snapshot.zone(key.origin)
    if zone is None or is_signed(snapshot.node(zone.zone_id, apex)):
        return None
    if is_same(snapshot, zone, apex, contents, digest):
        return "adopt"  # Another node has the same file.
    return "replace" if equals_import(snapshot, zone, apex, base) else None


def equals_import(
    snapshot: LmdbSnapshot, zone: ZoneHeader, apex: WireName, known: SourceHeader
) -> bool:
    """Return whether *zone* holds exactly the records of the import *known*; see `is_same`."""
    last = {apex: snapshot.node(known.zone_id, apex) or {}}
    return is_same(snapshot, zone, apex, last, known.digest)


def is_same(
    snapshot: LmdbSnapshot,
    zone: ZoneHeader,
    apex: WireName,
    contents: Mapping[WireName, Node],
    digest: bytes,
) -> bool:
    """Return whether *zone* holds exactly *contents*, allowing the zone's serial to be later."""
    if zone.digest == digest:
        return True
    node = contents.get(apex, {})
    if SOA not in node or is_signed(node) or is_later(soa_serial(node[SOA].rdatas[0]), zone.serial):
        return False
    raised = {**node, SOA: with_serial(node[SOA], zone.serial)}
    total = int.from_bytes(digest, "big") - node_hash(apex, node) + node_hash(apex, raised)
    there = zone.digest
    if _is_signed_here(snapshot, zone, apex):
        rows = ((owner, without_signing(node)) for owner, node in snapshot.walk(zone.zone_id))
        there = rows_digest([row for row in rows if row[1]])
    return (total % DIGEST_MODULUS).to_bytes(32, "big") == there


def find_difference(
    snapshot: LmdbSnapshot, zone_id: int, contents: ZoneNodes
) -> tuple[Rows, Rows, Rows]:
    """Return the `difference` between the stored rows of *zone_id* and *contents*."""
    old, new = contents.compare(snapshot.stored_rows(zone_id, _ROWS_AT_ONCE))
    return difference(old.items(), new)


def difference(
    old: Iterable[tuple[WireName, Node]], new: Mapping[WireName, Node]
) -> tuple[Rows, Rows, Rows]:
    """Return the (removed, added, respelled) RRsets that turn *old* into *new*, as (owner, RRset)
    pairs. A respelled RRset differs in letter case.

    An RRset whose TTL or signatures changed is added whole; records that are in both are not
    removed. Pairs are in the order of *old*, then of *new*.
    """
    removes: list[tuple[WireName, RRset]] = []
    before: dict[WireName, Node] = {}
    for owner, node in old:
        before[owner] = node
        here = new.get(owner, {})
        removes.extend((owner, rrset) for rrset in _gone(node, here))
    adds: list[tuple[WireName, RRset]] = []
    respelled: list[tuple[WireName, RRset]] = []
    for owner, node in new.items():
        there = before.get(owner, {})
        adds.extend((owner, rrset) for rrset in _new(there, node))
        respelled.extend((owner, rrset) for rrset in _respelled(there, node))
    clear_in_steps(before)
    return tuple(removes), tuple(adds), tuple(respelled)


def _gone(before: Node, after: Node) -> Iterator[RRset]:
    for rrtype, rrset in before.items():
        kept = set(after[rrtype].rdatas) if rrtype in after else set()
        gone = tuple(rdata for rdata in rrset.rdatas if rdata not in kept)
        if gone:
            yield RRset(rrtype, rrset.ttl_s, gone)


def _new(before: Node, after: Node) -> Iterator[RRset]:
    for rrtype, rrset in after.items():
        old = before.get(rrtype)
        if old == rrset:
            continue
        if old is None or (old.ttl_s, old.signatures) != (rrset.ttl_s, rrset.signatures):
            yield rrset
            continue
        known = frozenset(old.rdatas)
        fresh = tuple(rdata for rdata in rrset.rdatas if rdata not in known)
        if fresh:
            yield part_of(rrset, fresh)


def _respelled(before: Node, after: Node) -> Iterator[RRset]:
    for rrtype, old in before.items():
        rrset = after.get(rrtype)
        if rrset is not None and spell_like(old, old, rrset) != old:
            yield rrset


def _whole(
    key: SourceKey, contents: ZoneNodes, digest: bytes, mode: str, may_stage: bool
) -> ImportPlan:
    if may_stage and mode in ("new", "replace", "adopt") and len(contents) >= STAGED_NAMES_MIN:
        return ImportPlan(Import(key, mode, (), (), digest), is_staged=True)
    return ImportPlan(Import(key, mode, tuple(contents.rrsets()), (), digest))
