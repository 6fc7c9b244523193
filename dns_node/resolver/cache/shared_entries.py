"""The entries of the RRset cache in the memory that workers share."""

import struct
from collections.abc import Iterator
from typing import Final

from dns_node.resolver.cache.negative_answers import WHOLE_NAME
from dns_node.resolver.cache.rrset_entry import USED, RRsetEntry, RRsetKey, key_of
from dns_node.resolver.cache.shared_store import SharedTable
from dns_node.resolver.cache.stale_entries import learnt_s_of
from dns_node.resolver.question import Question
from dns_node.resolver.settings import CacheSettings
from dns_node.wire.names import ROOT, ancestors
from dns_node.wire.rrtypes import AAAA, CNAME, DNAME, A

_HEAD: Final = struct.Struct("<dIB")
"""The expiry time, the original TTL and the state. The packed data follows."""
_FAILURE_S_MAX: Final = 300
_BATCH: Final = 1000


def version_of(entry: RRsetEntry) -> float:
    """Return a number that is greater for the later of two entries with the same key."""
    return entry.expires_s if entry.is_failure else learnt_s_of(entry)


def publish(table: SharedTable, entry: RRsetEntry, now_s: float) -> None:
    """Write *entry* to *table*, unless that has a newer one, or a stronger one that is fresh."""
    version, old = version_of(entry), find_shared(table, entry.key, now_s)
    if old is not None and version_of(old) > version:
        return
    if old is not None and now_s < old.expires_s and old.strength > entry.strength:
        return
    head = _HEAD.pack(entry.expires_s, round(entry.expires_s - version), entry.state & ~USED)
    table.put(entry.key, head + entry.packed)


def find_shared(table: SharedTable, key: RRsetKey, now_s: float) -> RRsetEntry | None:
    """Return the entry under *key*, unless it was written before the clock was set back."""
    if (value := table.get(key)) is None:
        return None
    entry = _parse(key, value)
    ahead_s = _FAILURE_S_MAX if entry.is_failure else 0
    return entry if version_of(entry) <= now_s + ahead_s + 1 else None


def fresh_entries(table: SharedTable, now_s: float) -> Iterator[RRsetEntry]:
    """Yield the unexpired RRsets and negative answers of *table*."""
    slot = -1
    while batch := table.items(slot + 1, _BATCH):
        slot = batch[-1][0]
        for _, key, value in batch:
            entry = _parse(key, value)
            if now_s < entry.expires_s and entry.packed and not entry.is_failure:
                yield entry


def needed_until_s(value: bytes, settings: CacheSettings) -> float:
    """Return the time from which the shared *value* has no effect, even on stale answers."""
    entry = _parse(b"", value)
    if entry.is_failure:
        return entry.expires_s
    if not entry.packed and settings.stale_max_s:
        # A tombstone must outlast the other workers' copies of the data that it has ended.
        return entry.expires_s + settings.ttl_max_s + settings.stale_max_s
    return entry.expires_s + settings.stale_max_s


def answer_keys(question: Question) -> list[RRsetKey]:
    """Return the keys of the entries that usually answer *question*."""
    return [key_of(question.qname, rrtype) for rrtype in (WHOLE_NAME, CNAME, question.qtype)]


def other_keys(question: Question, *, has_stale: bool) -> Iterator[RRsetKey]:
    """Yield the keys of the entries that matter if those of `answer_keys` give no fresh answer."""
    qname = question.qname
    for name in ancestors(qname):
        if name not in (qname, ROOT):
            yield key_of(name, WHOLE_NAME)
            yield key_of(name, DNAME)
    for flags in range(4 if has_stale else 2):  # Failures, and failures to refresh.
        yield key_of(qname + bytes([flags]), question.qtype)
    if has_stale:  # An address shows that the name exists and is not an alias.
        yield key_of(qname, A)
        yield key_of(qname, AAAA)


def _parse(key: RRsetKey, value: bytes) -> RRsetEntry:
    expires_s, _, state = _HEAD.unpack_from(value)
    return RRsetEntry(key, value[_HEAD.size :], expires_s, state)
