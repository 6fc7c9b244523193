"""A shared-memory table with the latest answers of a node's workers. It prevents a worker from
serving a stale answer after another worker has received a newer one (RFC 8767 section 4).

Each key hashes to one slot, and the last writer wins, so a busy node loses older answers. A slot
holds a keyed checksum, the time of the answer, the state and size of the entry, and its data. A
half-written slot, or one that holds another key, fails the checksum and reads as empty. If the data
does not fit, the slot holds a digest instead, which is enough for a worker to detect that its own
entry is outdated.
"""

import struct
from typing import Final

from siphash24 import siphash24

from dns_node.dns.answer.block_layout import ANSWER_SLOT_OCTETS
from dns_node.dns.answer.shared_block import SharedBlock
from dns_node.resolver.cache.rrset_entry import DUE, USED, RRsetEntry, RRsetKey, ttl_s_of, unpack
from dns_node.resolver.cache.stale_entries import learnt_s_of, tombstone
from dns_node.resolver.question import OwnedRRset, Security

_CHECK_OCTETS: Final = 8
_HEAD: Final = struct.Struct("<dBB?")
_DATA_OCTETS_MAX: Final = ANSWER_SLOT_OCTETS - _CHECK_OCTETS - _HEAD.size


class SharedAnswers:
    """One worker's access to the shared table in *block*.

    It reads only what workers with the same *group* (`recall.group_of`) have posted since
    *since_s*.  With *needs_validated*, it posts only validated answers.
    """

    def __init__(self, block: SharedBlock, group: bytes, since_s: float, *, needs_validated: bool):
        self._octets, self._hash_key, self._group = block.shared_answers, block.hash_key, group
        self._needs_validated = needs_validated
        self.since_s = since_s
        """When the cache of this worker was last flushed."""

    def post(self, entry: RRsetEntry) -> None:
        """Publish *entry*, an answer or a tombstone, to the other workers, unless the table has a
        newer one."""
        if self._needs_validated and entry.security is Security.INDETERMINATE:
            return
        slot, learnt_s, data = self._slot(entry.key), learnt_s_of(entry), entry.packed
        if _HEAD.unpack_from(slot, _CHECK_OCTETS)[0] > learnt_s and self._read(entry.key):
            return
        is_digest = len(data) > _DATA_OCTETS_MAX
        if is_digest:
            data = self._digest(entry)
        body = _HEAD.pack(learnt_s, entry.state & ~(USED | DUE), len(data), is_digest) + data
        slot[: _CHECK_OCTETS + len(body)] = self._hash(entry.key + body) + body

    def find(self, key: RRsetKey, own: RRsetEntry | None, now_s: float) -> RRsetEntry | None:
        """Return the entry that a worker posted under *key*, or None.

        If the data was too large for its slot, only a digest was posted, which is compared with
        *own*, this worker's cached entry. If they match, return None. Otherwise return a tombstone,
        an entry without data that invalidates *own*.
        """
        body = self._read(key)
        if not body:
            return None
        learnt_s, state, _, is_digest = _HEAD.unpack_from(body)
        data = body[_HEAD.size :]
        if not self.since_s <= learnt_s <= now_s + 1:  # The clock may have been set back.
            return None
        if is_digest and own is not None and own.packed and self._digest(own) == data:
            return None
        if is_digest or not data:
            return tombstone(key, state, learnt_s)
        entry = RRsetEntry(key, data, learnt_s, state)
        entry.expires_s += ttl_s_of(entry)
        return entry

    def _read(self, key: RRsetKey) -> bytes:
        """Return the packed entry for *key* from the shared table, or b"" if its slot is damaged or
        holds another key."""
        octets = bytes(self._slot(key))
        size_octets = _HEAD.unpack_from(octets, _CHECK_OCTETS)[2]
        body = octets[_CHECK_OCTETS : _CHECK_OCTETS + _HEAD.size + size_octets]
        return body if self._hash(key + body) == octets[:_CHECK_OCTETS] else b""

    def _slot(self, key: RRsetKey) -> memoryview:
        slots = len(self._octets) // ANSWER_SLOT_OCTETS
        at = int.from_bytes(self._hash(key), "little") % slots * ANSWER_SLOT_OCTETS
        return self._octets[at : at + ANSWER_SLOT_OCTETS]

    def _digest(self, entry: RRsetEntry) -> bytes:
        """Return a digest of the records of *entry*, without TTLs, signatures and proofs."""
        kept, _, _ = unpack(entry, entry.owner, 0)
        rdatas = kept.rrset.rdatas if isinstance(kept, OwnedRRset) else ()
        return self._hash(b"".join(sorted(rdata.lower() for rdata in rdatas)))

    def _hash(self, octets: bytes) -> bytes:
        digest: bytes = siphash24(self._group + octets, key=self._hash_key).digest()
        return digest
