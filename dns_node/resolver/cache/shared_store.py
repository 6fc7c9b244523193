"""A hash table in memory that all workers of a node map. It has no locks, and may lose any entry.

Records are appended to a ring, over the oldest ones. A record that is read shortly before its turn
is appended again, so that a flood of new names does not displace those in use. Each record has a
keyed checksum. If its writer has died, or two writers have collided, it reads as missing.
`shared_sweep` frees the room of expired records.

The layout, in little-endian *words* of 8 octets:

- The first bucket holds the *head*: the number of words appended so far. For statistics, it also
  has the oldest position in use after the last sweep, and the number of words evicted until then.
- The index has buckets of 8 words. Each word is 0, or has a record's position (48 bits), part of
  the hash of its key (13 bits) and its `Kind` (3 bits).
- The ring is followed by room for its last record. A record is the checksum, the sizes of key and
  value (u32 each), the key and the value. A value begins with its stamp (u32; see `invalidations`).

The native core reads and writes the same memory.
"""

import struct
from collections.abc import Iterator
from enum import IntEnum
from itertools import compress, islice
from typing import Final

import msgspec
from siphash24 import siphash24

from dns_node.resolver.cache.invalidations import Invalidations, Table

GROUP_OCTETS: Final = 8
_BUCKET: Final = 8
_INDEX_SHARE: Final = 16
_RECORD_WORDS_MAX: Final = 8400
_TAG_BITS: Final = 16
_TAG: Final = (1 << _TAG_BITS) - 1
_KIND: Final = 7
_POSITION: Final = (1 << 48) - 1
_SIZES: Final = struct.Struct("<II")
_STAMP: Final = struct.Struct("<I")
_SAMPLE: Final = 1000
_HEAD, _TAIL, _EVICTED = range(3)


class Kind(IntEnum):
    """The kind of data in a record."""

    RRSET = 1
    DELEGATION = 2
    ADDRESS = 3
    ZONE_STATUS = 4
    SERVER = 5
    REPLY = 6


class Record(msgspec.Struct, frozen=True, gc=False):
    """An intact record, without its group."""

    kind: int
    key: bytes
    stamp: int
    value: bytes


class Place(msgspec.Struct, frozen=True, order=True, gc=False):
    """The *position* and the size in *words* of the record to which *slot* points."""

    position: int
    words: int
    slot: int
    index_word: int
    checksum: bytes


class Ring:
    """The records of all kinds and groups in the store at *octets*."""

    def __init__(self, octets: memoryview, secret: bytes):
        self._secret = secret
        words = octets.cast("Q")
        ring_at = len(words) // _INDEX_SHARE // _BUCKET * _BUCKET
        self._header = words[:_BUCKET]
        self._index = words[_BUCKET:ring_at]
        self._ring = octets[ring_at * 8 :]
        self.slots = len(self._index)
        self.ring_at_octets = ring_at * 8
        self.ring_words = len(words) - ring_at - _RECORD_WORDS_MAX

    @property
    def head(self) -> int:
        """A number that changes whenever records are added."""
        return self._header[_HEAD]

    @property
    def turnovers(self) -> float:
        """How many times the whole ring has been overwritten, apart from swept room."""
        return self._evicted_words() / self.ring_words

    def hash(self, octets: bytes) -> bytes:
        """Return 8 octets that only the workers of this node can derive from *octets*."""
        digest: bytes = siphash24(octets, key=self._secret).digest()
        return digest

    def set_tail(self, position: int) -> None:
        """Record that no record before *position* is in use."""
        self._header[_EVICTED] = self._evicted_words() & _POSITION
        self._header[_TAIL] = position

    def used_slots(self, start: int, end: int) -> Iterator[int]:
        """Yield the slots from *start* to *end* that are not empty."""
        return compress(range(start, end), self._index[start:end])

    def place(self, slot: int) -> Place | None:
        """Return the place of the record in *slot*, or None if the head has overwritten it."""
        word = self._index[slot]
        head = self.head
        age = (head - (word >> _TAG_BITS)) & _POSITION
        if not word or age > min(head, self.ring_words):
            return None
        at = self._offset(word)
        words = (16 + sum(_SIZES.unpack_from(self._ring, at + 8)) + 7) // 8
        checksum = bytes(self._ring[at : at + 8])
        return Place(head - age, min(words, _RECORD_WORDS_MAX), slot, word, checksum)

    def record(self, place: Place) -> Record | None:
        """Return the record at *place*, or None if it is damaged or is being written."""
        if (found := self._read(place.index_word)) is None:
            return None
        key, value = found
        [stamp] = _STAMP.unpack_from(value)
        return Record(key[0], key[1 + GROUP_OCTETS :], stamp, value[_STAMP.size :])

    def remove(self, place: Place) -> bool:
        """Remove the record at *place*. Return False if a worker has replaced it meanwhile."""
        return self._redirect(place, 0)

    def move(self, place: Place, position: int) -> bool:
        """Move the record at *place* to the unused room at *position*. Return False if it is not
        intact, or a worker has replaced it meanwhile."""
        word = (position & _POSITION) << _TAG_BITS | place.index_word & _TAG
        source, target, size = self._offset(place.index_word), self._offset(word), place.words * 8
        if self._age(place.index_word) > self.ring_words:
            return False
        self._ring[target : target + size] = self._ring[source : source + size]
        return self._read(word) is not None and self._redirect(place, word)

    def _redirect(self, place: Place, word: int) -> bool:
        at, slot = self._offset(place.index_word), place.slot
        if self._ring[at : at + 8] != place.checksum or self._index[slot] != place.index_word:
            return False
        self._index[slot] = word
        return True

    def _evicted_words(self) -> int:
        return self._header[_EVICTED] + max(0, self.head - self.ring_words - self._header[_TAIL])

    def _age(self, word: int) -> int:
        """Return the number of words appended since the record that the index *word* points to."""
        return (self.head - (word >> _TAG_BITS)) & _POSITION if word else _POSITION

    def _offset(self, word: int) -> int:
        return (word >> _TAG_BITS) % self.ring_words * 8

    def _read(self, word: int) -> tuple[bytes, bytes] | None:
        if self._age(word) > self.ring_words:
            return None  # Reading a freed page would allocate it again.
        at = self._offset(word)
        size = 16 + sum(_SIZES.unpack_from(self._ring, at + 8))
        if size > _RECORD_WORDS_MAX * 8:
            return None
        record = bytes(self._ring[at : at + size])
        if self.hash(record[8:]) != record[:8]:
            return None
        value_at = 16 + _SIZES.unpack_from(record, 8)[0]
        return record[16:value_at], record[value_at:]


class SharedTable(Ring):
    """The records of one *kind* in the store at *octets*. Only tables with the same *secret* and
    *group* find each other's records."""

    def __init__(
        self,
        octets: memoryview,
        secret: bytes,
        kind: Kind,
        group: bytes,
        invalidations: Invalidations | None = None,
    ):
        assert len(group) == GROUP_OCTETS
        super().__init__(octets, secret)
        self._kind = kind
        self._table = Table(kind)
        self._invalidations = invalidations or Invalidations()
        self._prefix = bytes([kind]) + group

    def get(self, key: bytes) -> bytes | None:
        """Return the value under *key*, or None."""
        key = self._prefix + key
        slots, tag = self._locate(key)
        for slot in slots:
            word = self._index[slot]
            if word & _TAG == tag and (record := self._read(word)) and record[0] == key:
                if not self._is_valid(*record):
                    return None
                if self._age(word) > self.ring_words // 2:
                    renewed = self._append(self._compose(*record)) | tag
                    if self._index[slot] == word:
                        self._index[slot] = renewed
                return record[1][_STAMP.size :]
        return None

    def put(self, key: bytes, value: bytes) -> None:
        """Store *value* under *key*, unless it is too large."""
        key, index = self._prefix + key, self._index
        record = self._compose(key, _STAMP.pack(self._invalidations.stamp_for(self._table)) + value)
        if len(record) > _RECORD_WORDS_MAX * 8:
            return
        slots, tag = self._locate(key)
        slot = next((slot for slot in slots if index[slot] & _TAG == tag), None)
        if slot is None:
            slot = max(slots, key=lambda slot: self._age(index[slot]))
        elif self._age(word := index[slot]) <= self.ring_words // 2:
            at = self._offset(word)
            if self._ring[at + 8 : at + 16] == record[8:16]:  # It fits in the old place.
                self._ring[at : at + len(record)] = record
                return
        index[slot] = self._append(record) | tag

    def _is_valid(self, key: bytes, value: bytes) -> bool:
        [stamp] = _STAMP.unpack_from(value)
        return self._invalidations.is_valid(stamp, self._table, key[len(self._prefix) :])

    def items(self, first_slot: int, count: int) -> list[tuple[int, bytes, bytes]]:
        """Return the slot, key and value of up to *count* records of this group."""
        own = (
            (slot, key.removeprefix(self._prefix), value[_STAMP.size :])
            for slot, key, value in self._records(first_slot)
            if key.startswith(self._prefix) and self._is_valid(key, value)
        )
        return list(islice(own, count))

    def size(self) -> tuple[int, int]:
        """Return the number of records in all groups, and their size in octets. For more than a
        thousand records, both are estimates."""
        sample = list(islice(self._records(), _SAMPLE))
        slots = sample[-1][0] + 1 if len(sample) == _SAMPLE else len(self._index)
        sizes = [
            16 + len(key) + len(value) for _, key, value in sample if self._is_valid(key, value)
        ]
        return len(sizes) * len(self._index) // slots, sum(sizes) * len(self._index) // slots

    def _records(self, first_slot: int = 0) -> Iterator[tuple[int, bytes, bytes]]:
        """Yield the slot, key and value of each intact record of this kind."""
        if not self.head:
            return  # Reading the index would allocate its memory.
        for slot in self.used_slots(first_slot, self.slots):
            word = self._index[slot]
            if word & _KIND == self._kind and (record := self._read(word)):
                yield slot, *record

    def _locate(self, key: bytes) -> tuple[range, int]:
        number = int.from_bytes(self.hash(key), "little")
        first = (number >> _TAG_BITS) % (len(self._index) // _BUCKET) * _BUCKET
        return range(first, first + _BUCKET), number & _TAG & ~_KIND | self._kind

    def _compose(self, key: bytes, value: bytes) -> bytes:
        body = _SIZES.pack(len(key), len(value)) + key + value
        return self.hash(body) + body

    def _append(self, record: bytes) -> int:
        """Write *record* at the head, and return its index word without the tag."""
        words = (len(record) + 7) // 8
        position = self._header[_HEAD]
        self._header[_HEAD] = position + words
        word = (position & _POSITION) << _TAG_BITS
        at = self._offset(word)
        self._ring[at : at + len(record)] = record
        return word
