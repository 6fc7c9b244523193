"""The authenticated format of cache entries in Redis. Entries can't be forged, or used after they
expire.

Each entry belongs to a group: the workers that have the same resolver settings. The Redis key of an
entry is `dns-node:` followed by a keyed hash of its group, name and type.

The value is a keyed hash (BLAKE2b) followed by a payload. The payload holds the time of storing and
the time of expiry (both in ms of cluster time), the entry's state bits and its data. The hash
covers the group, name, type and payload.

Both hashes use a secret key of the cluster. An attacker who can write to Redis but is not a member
can only delete entries, or replay an earlier, unexpired entry for the same name.
"""

import hmac
import struct
from hashlib import blake2b
from typing import Final

import msgspec

from dns_node.resolver.cache.rrset_entry import USED, RRsetEntry, RRsetKey, check, ttl_s_of

PREFIX: Final = b"dns-node:"
HASH_OCTETS: Final = 16

_PLACE: Final = b"place"
_VALUE: Final = b"value"
_HEAD: Final = struct.Struct(">QQH")
_STATE_BITS: Final = 0xFFFF & ~USED


class Seal(msgspec.Struct, frozen=True):
    """Authenticates the cache entries stored in Redis, with the 32-octet secret *key*."""

    key: bytes

    def place(self, group: bytes, key: RRsetKey) -> bytes:
        """Return the Redis key for the RRset *key*. *group* identifies the workers that may share
        cache entries."""
        return PREFIX + self._hash(_PLACE, group, key, b"")

    def compose(self, group: bytes, entry: RRsetEntry, ahead_ms: int) -> bytes:
        """Return the authenticated Redis value for *entry*. *ahead_ms* is how far the cluster's
        clock is ahead of this machine's."""
        expires_ms = int(entry.expires_s * 1000) + ahead_ms
        stored_ms = expires_ms - ttl_s_of(entry) * 1000
        payload = _HEAD.pack(stored_ms, expires_ms, entry.state & _STATE_BITS) + entry.packed
        return self._hash(_VALUE, group, entry.key, payload) + payload

    def read(
        self,
        group: bytes,
        key: RRsetKey,
        value: bytes,
        now_s: float,
        ahead_ms: int,
        flushed_ms: int,
    ) -> RRsetEntry | None:
        """Verify and decode the entry in *value*; *now_s* is this machine's time.

        Return None if the entry is not authentic for *group* and *key*, has expired, or was stored
        before the last flush at *flushed_ms*.
        """
        payload = value[HASH_OCTETS:]
        found = self._hash(_VALUE, group, key, payload)
        if not hmac.compare_digest(value[:HASH_OCTETS], found) or len(payload) < _HEAD.size:
            return None
        stored_ms, expires_ms, state = _HEAD.unpack_from(payload)
        expires_s = (expires_ms - ahead_ms) / 1000
        if stored_ms <= flushed_ms or expires_s <= now_s:
            return None
        entry = RRsetEntry(key, payload[_HEAD.size :], expires_s, state)
        try:
            check(entry)
        except msgspec.DecodeError, ValueError, IndexError:  # written by another release
            return None
        # Clocks differ a little, and an entry must not seem to be from the future.
        entry.expires_s = min(expires_s, now_s + ttl_s_of(entry))
        return entry

    def _hash(self, purpose: bytes, group: bytes, key: RRsetKey, payload: bytes) -> bytes:
        state = blake2b(key=self.key, digest_size=HASH_OCTETS, person=purpose)
        state.update(struct.pack(">HH", len(group), len(key)) + group + key + payload)
        return state.digest()
