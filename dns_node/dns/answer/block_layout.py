"""Layout of the memory block that a node's processes share for limits and cookie secrets.

The supervisor creates the block, and it lives as long as the node.  All numbers are unsigned,
little-endian and naturally aligned, so that native code can use them in place.  Writers always
store a whole number at once.

**Head**, 4096 octets:

- 0: the format, u64 (1).
- 8: a hash key of 16 random octets.
- 64: the cookie secrets, written by the node process: version u64 (odd during a write), count u64,
  then up to four entries of: used from u64, accepted until u64 (Unix time, s), secret of 16 octets.
- 1024: the time until which the root servers count as unreachable, u64 (Unix time, ms; see
  `resolver.upstreams.outage`).
- 1088: the number of workers that should be running, u64, written by the supervisor.

**Cells**, 2^18 u64 values: the accounts of `rate_limit`.

**Areas**, 122,880 octets per worker, each written only by its worker:

- 0: the number of notices written so far, u64.
- 8: the number of times that the worker's resolver has started, u64.
- 64: a ring buffer of 64 notices.
- 18,496: the number of open TCP connections, u64.
- 20,480: 16,384 u16 connection counts, by hash of the client (an IPv4 address or an IPv6 /64).
- 53,248: the number of questions being resolved, u64.
- 57,344: 16,384 u16 counts of these questions, by hash of the client.
- 90,112: 16,384 u16 counts of these questions, by hash of the question and also by hash of client
  and question together (see `question_slots`).

**Notice**, 288 octets: sequence number u64 (from 1), kind u8, log-only flag u8, address size u8 (4
or 16), name size u8, address of 16 octets, name of up to 255 octets.
"""

import struct
import sys
from typing import Final

assert sys.byteorder == "little", "the block is read as little-endian numbers in place"

FORMAT: Final = 1
HASH_KEY_SIZE_OCTETS: Final = 16

CELLS: Final = 1 << 18
CELLS_AT: Final = 4096
AREAS_AT: Final = CELLS_AT + CELLS * 8
AREA_SIZE_OCTETS: Final = 122_880

NOTICES_AT: Final = 64
NOTICES: Final = 64
NOTICE_SIZE_OCTETS: Final = 288
CONNECTIONS_AT: Final = 18_496
ADDRESSES_AT: Final = 20_480
ADDRESSES: Final = 16_384
QUESTIONS_AT: Final = 53_248
CLIENTS_AT: Final = 57_344
NAMES_AT: Final = 90_112
SLOTS: Final = 16_384

SECRETS_AT: Final = 64
OUTAGE_AT: Final = 1024
RUNNING_AT: Final = 1088
SECRETS_MAX: Final = 4

HEAD: Final = struct.Struct("<Q16s")

assert NOTICES_AT + NOTICES * NOTICE_SIZE_OCTETS <= CONNECTIONS_AT < ADDRESSES_AT
assert ADDRESSES_AT + ADDRESSES * 2 == QUESTIONS_AT < CLIENTS_AT
assert CLIENTS_AT + SLOTS * 2 == NAMES_AT and NAMES_AT + SLOTS * 2 == AREA_SIZE_OCTETS


def block_size_octets(workers: int) -> int:
    """Return the size of the shared memory block for a node with *workers* worker processes."""
    return AREAS_AT + workers * AREA_SIZE_OCTETS


def compose_head(hash_key: bytes) -> bytes:
    """Return the header of a new shared memory block; the rest of the block is all zero."""
    assert len(hash_key) == HASH_KEY_SIZE_OCTETS
    return HEAD.pack(FORMAT, hash_key)
