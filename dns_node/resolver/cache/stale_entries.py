"""Decides which expired entry of the RRset cache may be served as a stale answer (RFC 8767).

Several entries can apply to one question: its RRset, a CNAME at the name, or a DNAME or NXDOMAIN
further up. Only the most recently received one counts. An answer that can't be cached, such as one
with a TTL of 0, leaves a tombstone: an entry without data, which keeps older entries from being
served or stored again.
"""

from collections.abc import Callable, Iterator
from typing import Final

from dns_node.resolver.cache.credibility import Credibility
from dns_node.resolver.cache.negative_answers import WHOLE_NAME
from dns_node.resolver.cache.rrset_entry import (
    CREDIBILITY_BITS,
    KIND_BITS,
    NEGATIVE,
    SECURITY_BITS,
    RRsetEntry,
    RRsetKey,
    key_of,
    ttl_s_of,
)
from dns_node.wire.names import ancestors
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import ANY, CNAME, DNAME, DNSKEY, DS, KEY, NSEC, RRSIG

EntryOf = Callable[[RRsetKey], RRsetEntry | None]

CNAME_EXEMPT_TYPES: Final = frozenset((CNAME, KEY, RRSIG, NSEC, DS, DNSKEY, ANY))
"""Types for which a cached alias is not followed. Some zones have a CNAME at their apex, and
validators still need their DS and DNSKEY records."""

TOMBSTONE: Final = KIND_BITS
"""The kind bits that mark a tombstone. A tombstone has no data, and its expiry time is the time at
which the answer was received."""


def tombstone(key: RRsetKey, state: int, learnt_s: float) -> RRsetEntry:
    """Return a tombstone for *key*: an empty cache entry that invalidates data received before
    *learnt_s*. *state* supplies its credibility and security bits."""
    return RRsetEntry(key, b"", learnt_s, state & (CREDIBILITY_BITS | SECURITY_BITS) | TOMBSTONE)


def learnt_s_of(entry: RRsetEntry) -> float:
    """Return the time at which the data in *entry* was received. Not valid for cached failures."""
    return entry.expires_s - ttl_s_of(entry) if entry.packed else entry.expires_s


def is_alias(entry: RRsetEntry, owner: WireName, rrtype: int) -> bool:
    """Return whether *entry*, found for *owner* and *rrtype*, is a CNAME or DNAME to follow rather
    than the answer itself."""
    return not entry.state & KIND_BITS and entry.key != key_of(owner, rrtype)


def find_latest(
    entry_of: EntryOf,
    owner: WireName,
    rrtype: int,
    boundary: WireName,
    credibility_min: Credibility,
    *,
    trusts_unproven_nxdomain: bool,
) -> RRsetEntry | None:
    """Return the most recently received entry that applies to *owner* and *rrtype*, or None.

    The entry may be a tombstone. Entries for names above *boundary*, the domain that is
    responsible for *owner*, are ignored.
    """
    candidates = [entry_of(key_of(owner, rrtype))]
    for name in ancestors(owner):
        if len(name) < len(boundary):
            break
        denial = entry_of(key_of(name, WHOLE_NAME))
        if denial is not None and (name == owner or trusts_unproven_nxdomain or denial.is_secure):
            candidates.append(denial)
        if rrtype not in CNAME_EXEMPT_TYPES:
            alias = entry_of(key_of(name, CNAME if name == owner else DNAME))
            if alias is not None and alias.state & KIND_BITS != NEGATIVE:
                candidates.append(alias)
    return max(
        (each for each in candidates if each and each.state & CREDIBILITY_BITS >= credibility_min),
        key=lambda each: (learnt_s_of(each), bool(each.packed)),
        default=None,
    )


def find_superseded(
    entry_of: EntryOf, entry: RRsetEntry, denials_above: Callable[[WireName], list[RRsetEntry]]
) -> Iterator[RRsetEntry]:
    """Yield the older entries that *entry* contradicts: any NXDOMAIN at or above its owner that is
    not more secure, and an expired CNAME at the same name."""
    owner, rrtype = entry.owner, entry.rrtype
    if rrtype == WHOLE_NAME or entry.state & CREDIBILITY_BITS < Credibility.ANSWER:
        return
    for denial in denials_above(owner):
        is_weak = denial.hides and denial.is_secure <= entry.is_secure
        if is_weak and learnt_s_of(denial) <= learnt_s_of(entry):
            yield denial
    alias = None if rrtype in CNAME_EXEMPT_TYPES else entry_of(key_of(owner, CNAME))
    if alias is not None and not alias.state & KIND_BITS and alias.expires_s <= learnt_s_of(entry):
        yield alias
