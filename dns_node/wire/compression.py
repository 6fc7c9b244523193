"""Reading and writing of names in messages, with compression (RFC 1035 section 4.1.4).

**Reading** takes time proportional to the size of the message, even for hostile input.  A pointer
must point before the start of its name, or before the previous pointer's target.  At most
`POINTERS_READ_MAX` pointers are followed per name, and the total size of all names is limited.

**Writing** is specified exactly, so that another implementation can produce the same octets:

- The question name is written uncompressed at octet 12.  The suffixes of each later name are tried
  longest first: the first one (other than the root) that was already written at an offset below
  0x4000 is replaced by a pointer to its first occurrence.  Every suffix written in full below
  0x4000 becomes a possible pointer target.  Suffixes are compared octet for octet, so that case is
  preserved (RFC 5936 section 3.4); except in transfers, the question name is compared in lower
  case.
- All owner names are compressed, as are the names in the rdata of the RFC 1035 types (NS, MD, MF,
  CNAME, SOA, MB, MG, MR, PTR, MINFO, MX).  No other rdata is compressed (RFC 3597 section 4).
- After `POINTERS_WRITTEN_MAX` pointers, names are written in full and are not pointer targets.
"""

import struct
from typing import Final

from dns_node.diagnostics.errors import WireError
from dns_node.wire.codes import HEADER_SIZE_OCTETS
from dns_node.wire.names import LABEL_OCTETS_MAX, NAME_OCTETS_MAX
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import MX, NAPTR, TYPES
from dns_node.wire.spelling import SPELLED_TYPES

POINTERS_READ_MAX: Final = 32
"""Maximum number of compression pointers followed in one name."""

POINTERS_WRITTEN_MAX: Final = 120
POINTER_OFFSET_MAX: Final = 0x3FFF

RDATA_NAMES: Final = {
    code: known.layout
    for code, known in TYPES.items()
    if known.layout and known.layout.names and not known.keeps_case
}
"""Rdata layout of each type whose embedded names are lower case in canonical form (RFC 4034 section
6.2, except NSEC: RFC 6840 section 5.1).  These names may arrive compressed (RFC 3597 section 4)."""

_ONE_NAME: Final = (0, 1, 0, 0)
_pack_length: Final = struct.Struct("!H").pack_into
_TO_QUESTION: Final = (0xC000 | HEADER_SIZE_OCTETS).to_bytes(2)
_EMPTY_HEADER: Final = bytes(HEADER_SIZE_OCTETS)

COMPRESSED_NAMES: Final = {
    # type: (octets before the first name, number of names); what follows is copied
    code: layout[:2]
    for code, layout in RDATA_NAMES.items()
    if code <= MX
}
"""The RFC 1035 types, which are the only ones whose embedded names are compressed on output. Each
maps to the number of rdata octets before its names, and the number of names."""


def skip_name(octets: bytes, offset: int) -> int:
    """Return the offset after the name at *offset*; raises IndexError if the name is invalid."""
    start = offset
    while True:
        length = octets[offset]
        if length >= 0xC0:
            if ((length & 0x3F) << 8 | octets[offset + 1]) >= start:
                raise IndexError("a compression pointer does not point backwards")
            return offset + 2
        if length > LABEL_OCTETS_MAX or offset - start > NAME_OCTETS_MAX - 1:
            raise IndexError("not a name")
        offset += length + 1
        if not length:
            return offset


class NameReader:
    """Reads the names of one message, limiting their total expanded size to *size_octets_max*."""

    __slots__ = ("_known", "_size_octets_left", "octets")

    def __init__(self, octets: bytes, size_octets_max: int):
        self.octets = octets
        self._known: dict[int, bytes] = {}
        self._size_octets_left = size_octets_max

    def read_name(self, offset: int) -> tuple[bytes, int]:
        """Return the name at *offset* in its original case, and the offset after it."""
        octets, known_names = self.octets, self._known
        start = segment = offset
        head, end, pointers = b"", 0, 0
        while True:
            length = octets[offset]
            if not length:
                offset += 1
                tail = name = octets[segment:offset]
                if segment != start:
                    known_names[segment] = tail
                    name = head + tail
                break
            if length <= LABEL_OCTETS_MAX:
                offset += length + 1
                continue
            if length < 0xC0:
                raise WireError(f"the label at octet {offset} has an unknown type")
            target = (length & 0x3F) << 8 | octets[offset + 1]
            if target >= segment:
                raise WireError(f"the pointer at octet {offset} does not point backwards")
            head += octets[segment:offset]
            end = end or offset + 2
            known = known_names.get(target)
            if known is not None:
                name = head + known
                break
            pointers += 1
            if pointers > POINTERS_READ_MAX or len(head) > NAME_OCTETS_MAX - 1:
                raise WireError(f"the name at octet {start} is too long")
            segment = offset = target
        if len(name) > NAME_OCTETS_MAX:
            raise WireError(f"the name at octet {start} is longer than {NAME_OCTETS_MAX} octets")
        self._size_octets_left -= len(name)
        if self._size_octets_left < 0:
            raise WireError("the decompressed names are too long in total")
        known_names[start] = name
        return name, end or offset

    def read_rdata(self, rrtype: int, offset: int, end: int) -> bytes:
        """Return the rdata between *offset* and *end*, with its names decompressed and their case
        preserved.  *rrtype* must be in `RDATA_NAMES`."""
        octets = self.octets
        start = offset
        before, names, rest_min, rest_max = place = RDATA_NAMES[rrtype]
        if place == _ONE_NAME:  # fast path for the most frequent types
            name, offset = self.read_name(offset)
            if offset != end:
                raise WireError(f"the data at octet {start} of type {rrtype} has the wrong size")
            return name
        offset += before
        if rrtype == NAPTR:
            for _ in range(3):
                offset += octets[offset] + 1
        rdata = octets[start:offset]
        for _ in range(names):
            name, offset = self.read_name(offset)
            rdata += name if rrtype in SPELLED_TYPES else name.lower()
        if not rest_min <= end - offset <= rest_max:
            raise WireError(f"the data at octet {start} of type {rrtype} has the wrong size")
        return rdata + octets[offset:end] if rest_max else rdata


class NameWriter:
    """Writes compressed names into a message buffer that starts with a header and *question*.

    *qname* is the form of the question name that later names are compared with.  For a message
    without a question, pass an empty *question* and the root.  Compression stops after
    *pointers_max* pointers.
    """

    __slots__ = ("_offsets", "_pointers_left", "_qname", "octets")

    def __init__(self, question: bytes, qname: WireName, pointers_max: int = POINTERS_WRITTEN_MAX):
        self.octets = bytearray(_EMPTY_HEADER + question)
        self._pointers_left = pointers_max
        self._qname = qname
        self._offsets: dict[bytes, int] = {}
        """The offsets of the names so far. Many replies have no other name than the question's, so
        this is filled only when one is written."""

    def write_name(self, name: bytes) -> bytes:
        """Write *name*, compressed where that is possible. Return a pointer that can stand for the
        name, or nothing if it is the root or out of reach."""
        octets, offsets = self.octets, self._offsets
        if name == self._qname and self._pointers_left and name[0]:
            self._pointers_left -= 1
            octets += _TO_QUESTION
            return _TO_QUESTION
        if not offsets:
            suffix, offset = self._qname, HEADER_SIZE_OCTETS
            while size := suffix[0]:
                offsets[suffix] = offset
                suffix = suffix[size + 1 :]
                offset += size + 1
        start = offset = len(octets)
        suffix = name
        while self._pointers_left and (size := suffix[0]):
            if (target := offsets.get(suffix)) is not None:
                self._pointers_left -= 1
                pointer = (0xC000 | target).to_bytes(2)
                if offset == start:
                    octets += pointer
                    return pointer
                octets += name[: offset - start] + pointer
                break
            if offset <= POINTER_OFFSET_MAX:
                offsets[suffix] = offset
            suffix = suffix[size + 1 :]
            offset += size + 1
        else:
            octets += name
        return (0xC000 | start).to_bytes(2) if name[0] and start <= POINTER_OFFSET_MAX else b""

    def write_rdata(self, rdata: bytes, before_size_octets: int, names: int) -> None:
        """Write RDLENGTH and *rdata*, compressing the *names* consecutive names that start at
        offset *before_size_octets*. `COMPRESSED_NAMES` has these two numbers for each type."""
        octets, offset = self.octets, before_size_octets
        start = len(octets)
        octets += b"\0\0" + rdata[:offset]
        for _ in range(names):
            begin = offset
            while size := rdata[offset]:
                offset += size + 1
            offset += 1
            self.write_name(rdata[begin:offset])
        octets += rdata[offset:]
        _pack_length(octets, start, len(octets) - start - 2)
