"""Preservation of letter case in names, which all comparisons ignore (RFC 4343).

Comparing, sorting, lookup and signing all use the canonical lower-case form.  The *spelled* form
keeps the original case.  It is stored alongside the canonical form and used only to display or send
a record.  Code that ignores the spelled form therefore stays correct, and at worst loses the case.
"""

from collections.abc import Iterable
from typing import Final

from dns_node.wire.names import end_of_name
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import CNAME, NAPTR, RRSIG, SIG, TYPES

SPELLED_TYPES: Final = {
    code: known.layout
    for code, known in TYPES.items()
    if known.layout and known.layout.names and not known.keeps_case and code not in (SIG, RRSIG)
}
"""The types whose rdata is also stored in its original letter case (the spelled form).

SIG and RRSIG are excluded, because their signer name is always kept in lower case. For the
remaining types, the canonical form already preserves the case.
"""


def fold_rdata(rrtype: int, rdata: bytes) -> bytes:
    """Return *rdata* with its embedded names in lower case, the canonical form of RFC 4034 section
    6.2.  Never raises: malformed rdata is returned unchanged."""
    layout = SPELLED_TYPES.get(rrtype)
    if layout is None or rdata.islower():
        return rdata
    start = layout.before
    for _ in range(3 if rrtype == NAPTR else 0):
        start += 1 + (rdata[start] if start < len(rdata) else 0)
    end = start
    for _ in range(layout.names):
        end = end_of_name(rdata, end)
        if not end:
            return rdata
    return rdata[:start] + rdata[start:end].lower() + rdata[end:]


def capitals_of(owner: bytes) -> bytes:
    """Return *owner* if it has upper-case letters to preserve, otherwise empty octets."""
    return b"" if owner == owner.lower() else owner


def spelled_rrset(
    owner: bytes, rrtype: int, ttl_s: int, rdatas: Iterable[bytes], signatures: Iterable[bytes] = ()
) -> RRset:
    """Build an RRset from *owner* and *rdatas*, preserving their case.  If several rdatas differ
    only in case, the last one wins."""
    signed = tuple(sorted(set(signatures))) if signatures else ()
    if rrtype not in SPELLED_TYPES:
        return RRset(rrtype, ttl_s, tuple(sorted(set(rdatas))), signed, capitals_of(owner))
    spellings = {fold_rdata(rrtype, rdata): rdata for rdata in rdatas}
    canonical = tuple(sorted(spellings))
    spelled = tuple(map(spellings.__getitem__, canonical))
    return RRset(
        rrtype,
        ttl_s,
        canonical,
        signed,
        capitals_of(owner),
        () if spelled == canonical else spelled,
    )


def spell_like(rrset: RRset, *models: RRset | None) -> RRset:
    """Return *rrset* with its letter case copied from *models*.

    The owner gets the case of the last model.  Each record gets the case of the last model that
    contains it, or lower case if no model does.
    """
    owner, spellings = b"", dict[bytes, bytes]()
    for model in filter(None, models):
        owner = model.spelled_owner
        if model.spelled_rdatas or spellings:
            spellings.update(zip(model.rdatas, model.written_rdatas, strict=True))
    spelled = tuple(spellings.get(rdata, rdata) for rdata in rrset.rdatas) if spellings else ()
    if spelled == rrset.rdatas:
        spelled = ()
    if (owner, spelled) == (rrset.spelled_owner, rrset.spelled_rdatas):
        return rrset
    return RRset(rrset.rrtype, rrset.ttl_s, rrset.rdatas, rrset.signatures, owner, spelled)


def part_of(rrset: RRset, rdatas: tuple[bytes, ...]) -> RRset:
    """Return the subset *rdatas* of *rrset*, keeping its letter case and dropping its
    signatures."""
    return spell_like(RRset(rrset.rrtype, rrset.ttl_s, rdatas), rrset)


def differing_records(rrset: RRset, other: RRset | None) -> RRset:
    """Return the records of *rrset* that are missing from *other* or differ there in letter
    case."""
    if other is None or other.spelled_owner != rrset.spelled_owner:
        return rrset
    kept = frozenset(other.written_rdatas)
    pairs = zip(rrset.rdatas, rrset.written_rdatas, strict=True)
    return part_of(rrset, tuple(rdata for rdata, written in pairs if written not in kept))


def synthesize_cname(dname: RRset, target: WireName) -> RRset:
    """Return the CNAME to *target* synthesized from *dname*, with the DNAME's TTL and letter
    case."""
    spelled = tuple(target[: -len(each)] + each for each in dname.spelled_rdatas[:1])
    return RRset(CNAME, dname.ttl_s, (target,), spelled_rdatas=spelled)


def without_spelling(rrset: RRset | None) -> RRset | None:
    """Return *rrset* in lower case, to compare it with another."""
    return rrset and spell_like(rrset)


def is_spelling_of(owner: WireName, rrset: RRset) -> bool:
    """Return whether the original-case fields of *rrset* are consistent: each is either empty or a
    variant of *owner* or of the rdatas that differs only in case."""
    if rrset.spelled_owner and not rrset.spelled_owner.lower() == owner != rrset.spelled_owner:
        return False
    if not rrset.spelled_rdatas:
        return True
    folded = tuple(fold_rdata(rrset.rrtype, rdata) for rdata in rrset.spelled_rdatas)
    return folded == rrset.rdatas != rrset.spelled_rdatas
