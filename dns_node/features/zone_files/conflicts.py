"""The three-way merge of one name, and the notes that keep its conflicts.

The three sides are the *base* (the file at its last import), the *file* and the *zone*. Where file
and zone have made different changes, the zone's records stay, and the file's edit is held back.
"""

import re
from collections.abc import Collection, Iterator
from contextlib import suppress
from hashlib import sha256
from typing import Final, Self

import msgspec

from dns_node.cluster.operations.note_keys import conflict_prefix
from dns_node.cluster.operations.wording import rrset_name, rrset_text
from dns_node.dns.zone.check import ALLOWED_WITH_CNAME
from dns_node.dns.zone.entered_values import strings_of
from dns_node.dns.zone.nsec_chain import without_signing
from dns_node.store.rows import StoreSnapshot
from dns_node.wire.rrset import Node, RRset, WireName
from dns_node.wire.rrtypes import AAAA, ALIAS, CNAME, DNAME, SOA, SPF, TXT, A
from dns_node.wire.soa import with_serial
from dns_node.wire.spelling import spell_like

ADDRESSES: Final = frozenset({A, AAAA})
_SINGLE_TYPES: Final = frozenset({SOA, CNAME, DNAME, ALIAS})
_SINGLE_TEXT: Final = re.compile(rb"\s*v\s*=\s*(spf1|dmarc1|dkim1|stsv1|tlsrptv1|bimi1)\b")
"""Matches the texts of which a name may have only one (such as RFC 7208 section 3.2)."""
_NO_TTL: Final = -1
"""The TTL in the base of an RRset that both sides have created."""

_Node = dict[int, RRset]


def merge_node(
    base: Node, file: Node, zone: Node, *, is_joined: bool = False
) -> tuple[_Node, _Node]:
    """Return the RRsets of one name after the merge, and the *file* without the edits that are held
    back. With *is_joined*, an RRset that both sides have created gets the records of both and the
    file's TTL. All three SOA records must have the same serial."""
    merged, taken = dict(zone), dict(file)
    for rrtype in sorted({*base, *file}):
        sides = base.get(rrtype), file.get(rrtype), zone.get(rrtype)
        if sides[0] != sides[1]:
            for node, rrset in zip(
                (merged, taken), _merge_rrset(rrtype, *sides, is_joined), strict=True
            ):
                node.pop(rrtype, None)
                if rrset.rdatas:
                    node[rrtype] = rrset
    clashing: Collection[int] = ()
    if _has_cname_clash(merged) and not _has_cname_clash(zone):
        clashing = {*base, *file, *zone}
    elif _has_alias_clash(merged) and not (_has_alias_clash(file) or _has_alias_clash(zone)):
        clashing = {ALIAS, *ADDRESSES}
    return with_types(merged, zone, clashing), with_types(taken, base, clashing)


def _has_cname_clash(node: Node) -> bool:
    return CNAME in node and bool(node.keys() - ALLOWED_WITH_CNAME)


def _has_alias_clash(node: Node) -> bool:
    return ALIAS in node and not ADDRESSES.isdisjoint(node)


def _merge_rrset(
    rrtype: int, base: RRset | None, file: RRset | None, zone: RRset | None, is_joined: bool
) -> tuple[RRset, RRset]:
    """Like `merge_node`, for one RRset. The results may have no records."""
    old, new, now = _records(base), _records(file), _records(zone)
    kinds: dict[bytes, set[bytes]] = {}
    for rdata in old | new | now:
        kinds.setdefault(_single_kind(rrtype, rdata), set()).add(rdata)
    contested: set[bytes] = set()
    for kind, among in kinds.items():
        of_file, of_zone = among & new - old - now, among & now - old - new
        # The number of records that both sides removed without agreeing on a successor.
        replaced = len(among & old - new - now) - len(among & new & now - old)
        if (replaced > 0 and (of_file or of_zone)) or (kind and of_zone and among & new - old):
            contested |= among
        if of_file and of_zone and not old and not is_joined:
            contested |= new | now
    rdatas = (now - (old - new) | (new - old)) - contested | now & contested
    if new and now and not rdatas:  # Each side removed what the other kept.
        rdatas, contested = now, old | new
    was_s = base.ttl_s if base else _NO_TTL
    taken_s = file.ttl_s if file else was_s
    ttl_s = zone.ttl_s if zone and taken_s == was_s else taken_s
    if zone and not is_joined and len({was_s, taken_s, zone.ttl_s}) == 3:
        ttl_s, taken_s = zone.ttl_s, was_s
    merged = RRset(rrtype, ttl_s, tuple(sorted(rdatas)))
    taken = RRset(rrtype, taken_s, tuple(sorted(new - contested | old & contested)))
    return spell_like(merged, file, zone), taken


def _records(rrset: RRset | None) -> set[bytes]:
    return set(rrset.rdatas if rrset else ())


def _single_kind(rrtype: int, rdata: bytes) -> bytes:
    """Return the kind of a record if a name may have only one of that kind, and else b''."""
    if rrtype in (TXT, SPF):
        found = _SINGLE_TEXT.match(b"".join(strings_of(rdata)).lower())
        return found[1] if found else b""
    return b"single" if rrtype in _SINGLE_TYPES else b""


def with_types(node: Node, source: Node, rrtypes: Collection[int]) -> _Node:
    """Return *node* with its RRsets of *rrtypes* replaced by those of *source*."""
    kept = {rrtype: rrset for rrtype, rrset in node.items() if rrtype not in rrtypes}
    return kept | {rrtype: source[rrtype] for rrtype in rrtypes if rrtype in source}


def differing(one: Node, other: Node) -> set[int]:
    """Return the types whose records or TTLs differ. Letter case is ignored."""
    first, second = ({(t, each.ttl_s, each.rdatas) for t, each in n.items()} for n in (one, other))
    return {rrtype for rrtype, _, _ in first ^ second}


def entered(stored: Node, base: Node) -> _Node:
    """Return the *stored* RRsets without the addresses that an ALIAS record has brought."""
    if ALIAS not in stored:
        return dict(stored)
    return with_types(stored, base if ALIAS in base else {}, ADDRESSES)


def _without_serial(node: Node) -> _Node:
    return {t: with_serial(each, 0) if t == SOA else each for t, each in node.items()}


class Conflict(msgspec.Struct, frozen=True):
    """The note about the edits of the file at *path* that are held back at *owner*. *file* has the
    file's RRsets of the types concerned, and *base* has them without those edits."""

    path: str
    owner: WireName
    base: _Node
    file: _Node

    @classmethod
    def of(cls, path: str, owner: WireName, taken: Node, file: Node) -> Self | None:
        """Return the conflict, or None if all edits of the *file* were *taken*."""
        rrtypes = sorted(differing(taken, file))
        parts = (_without_serial(with_types({}, node, rrtypes)) for node in (taken, file))
        return cls(path, owner, *parts) if rrtypes else None

    def key(self, apex: WireName) -> str:
        """Return the key of this note in the zone at *apex*."""
        return conflict_prefix(apex) + sha256(self.owner + self.path.encode()).hexdigest()[:16]

    def rebase(self, base: Node) -> _Node:
        """Return the file's last import, *base*, without the edits that are held back."""
        return with_types(base, self.base, {*self.base, *self.file})

    def served(self, snapshot: StoreSnapshot, apex: WireName) -> _Node | None:
        """Return the zone's side of this conflict, or None if the zone agrees with the file by now,
        or is deleted."""
        if (header := snapshot.zone(apex)) is None:
            return None
        stored = without_signing(snapshot.node(header.zone_id, self.owner))
        zone = _without_serial(entered(stored, self.base))
        merged, taken = merge_node(self.base, self.file, zone)
        return zone if differing(merged, zone) or differing(taken, self.file) else None

    def describe(self, zone: Node) -> Iterator[tuple[str, str, str]]:
        """Yield the name of each RRset in conflict, and its records in *zone* and the file."""
        zone = _without_serial(zone)
        rival = zone.get(CNAME) or zone.get(ALIAS)
        for rrtype in sorted({*self.base, *self.file}):
            served, wanted = zone.get(rrtype, rival), self.file.get(rrtype)
            yield rrset_name(self.owner, rrtype), rrset_text(served), rrset_text(wanted)


def read_conflicts(snapshot: StoreSnapshot, apex: WireName) -> Iterator[tuple[str, Conflict]]:
    """Yield the stored value and the contents of each conflict note of the zone at *apex*."""
    for _, value in snapshot.values(conflict_prefix(apex)):
        with suppress(msgspec.MsgspecError):
            yield value, msgspec.json.decode(value, type=Conflict)
