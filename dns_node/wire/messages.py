"""Parsing and composing of DNS messages of every opcode (RFC 1035 section 4).

A message that exceeds its `MessageLimits` is rejected rather than cut short, because a partial
RRset is invalid.  `compression` limits the cost of reading names.
"""

import struct
from collections import Counter
from typing import Final

import msgspec

from dns_node.diagnostics.errors import WireError
from dns_node.wire.codes import (
    HEADER_SIZE_OCTETS,
    IN,
    NOERROR,
    OPCODE_MASK,
    QR,
    QUERY,
    RCODE_MASK,
    UPDATE,
)
from dns_node.wire.compression import COMPRESSED_NAMES, RDATA_NAMES, NameReader, NameWriter
from dns_node.wire.edns import Edns, compose_opt, parse_opt
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import AAAA, OPT, TSIG, A
from dns_node.wire.spelling import fold_rdata
from dns_node.wire.tsig import Tsig, compose_tsig, parse_tsig

_FLAGS_MASK: Final = 0xFFFF & ~(OPCODE_MASK | RCODE_MASK)
_TTL_S_MAX: Final = 0x7FFF_FFFF
_HEADER: Final = struct.Struct(">HHHHHH")
_FIXED: Final = struct.Struct(">HHIH")
_SIZES_OCTETS: Final = {A: 4, AAAA: 16}


class MessageLimits(msgspec.Struct, frozen=True):
    """Limits for one message: records per section, records per RRset, and the total size of all
    names after decompression."""

    section_records_max: int
    rrset_records_max: int
    names_size_octets_max: int


RESPONSE_LIMITS: Final = MessageLimits(2304, 2048, 65_536)
"""Limits for responses from untrusted servers on the internet."""

BULK_LIMITS: Final = MessageLimits(65_535, 65_535, 1 << 20)
"""Limits for updates and transfers, whose messages carry many records."""


class Question(msgspec.Struct, frozen=True, gc=False):
    """A question, or the zone of an UPDATE; *qname* is in lower case."""

    qname: WireName
    qtype: int
    qclass: int = IN


class Record(msgspec.Struct, frozen=True, gc=False):
    """One record; *owner* and *rdata* are in canonical form (RFC 4034 section 6.2).

    *spelled_owner* and *spelled_rdata* preserve the original case, and are empty if that equals the
    canonical form (see `spelling`).
    """

    owner: WireName
    rrtype: int
    rrclass: int
    ttl_s: int
    rdata: bytes
    spelled_owner: bytes = b""
    spelled_rdata: bytes = b""


class Message(msgspec.Struct, frozen=True, gc=False):
    """A parsed DNS message of any opcode (RFC 1035 section 4.1).

    *flags* is the header's second word without opcode and rcode; *rcode* is the extended one (RFC
    6891 section 6.1.3).  *question* is None in a request for a cookie, in the response of a server
    that could not read the question, and in later messages of a transfer.  In an UPDATE the
    sections hold prerequisites, updates and additional data (RFC 2136 section 2).  OPT and TSIG are
    in none of the sections.
    """

    message_id: int = 0
    opcode: int = QUERY
    flags: int = 0
    rcode: int = NOERROR
    question: Question | None = None
    answer: tuple[Record, ...] = ()
    authority: tuple[Record, ...] = ()
    additional: tuple[Record, ...] = ()
    edns: Edns | None = None
    tsig: Tsig | None = None


def parse(
    octets: bytes, limits: MessageLimits = RESPONSE_LIMITS, *, is_lenient: bool = False
) -> Message:
    """Parse a message; raises WireError if it is malformed or exceeds *limits*.

    A TTL with the highest bit set is read as 0 (RFC 2181 section 8), except in an UPDATE, where 0
    has a special meaning.  In a response, names that are compressed against the question get that
    part in lower case, because the client chose its case and may have randomized it.

    *is_lenient* accepts three defects of real servers: octets after the last record, additional
    records that are counted but missing, and a repeated OPT record.
    """
    try:
        message_id, word, questions, answers, authorities, additionals = _HEADER.unpack_from(octets)
        if questions > 1:
            raise WireError("QDCOUNT is above 1 (RFC 9619)")
        if max(answers, authorities, additionals) > limits.section_records_max:
            raise WireError(f"a section has more than {limits.section_records_max} records")
        opcode = (word & OPCODE_MASK) >> 11
        reader = _Reader(octets, limits, opcode == UPDATE, is_lenient)
        offset = HEADER_SIZE_OCTETS
        question = None
        if questions:
            qname, offset = reader.read_question_name(is_response=bool(word & QR))
            offset += 4
            qtype, qclass = struct.unpack_from(">HH", octets, offset - 4)
            question = Question(qname, qtype, qclass)
        answer, offset = reader.read_records(offset, answers)
        authority, offset = reader.read_records(offset, authorities)
        additional, offset = reader.read_records(offset, additionals, is_additional=True)
    except IndexError, struct.error:
        raise WireError("the message is cut short") from None
    if offset != len(octets) and not is_lenient:
        raise WireError("trailing data after the last record")
    rcode = word & RCODE_MASK | reader.rcode_high << 4
    return Message(
        message_id, opcode, word & _FLAGS_MASK, rcode, question, answer, authority, additional,
        reader.edns, reader.tsig,
    )  # fmt: skip


class _Reader(NameReader):
    """Reads the records of one message, and collects its OPT and TSIG data."""

    __slots__ = ("edns", "is_lenient", "is_update", "limits", "rcode_high", "tsig")

    def __init__(self, octets: bytes, limits: MessageLimits, is_update: bool, is_lenient: bool):
        super().__init__(octets, limits.names_size_octets_max)
        self.limits = limits
        self.is_update = is_update
        self.is_lenient = is_lenient
        self.edns: Edns | None = None
        self.tsig: Tsig | None = None
        self.rcode_high = 0

    def read_question_name(self, *, is_response: bool) -> tuple[WireName, int]:
        """Return the question name in lower case, and the offset after it."""
        spelled, end = self.read_name(HEADER_SIZE_OCTETS)
        qname = spelled.lower()
        if is_response and qname != spelled and end - HEADER_SIZE_OCTETS == len(qname):
            self.octets = self.octets[:HEADER_SIZE_OCTETS] + qname + self.octets[end:]
            self._known[HEADER_SIZE_OCTETS] = qname
        return qname, end

    def read_records(
        self, offset: int, number: int, *, is_additional: bool = False
    ) -> tuple[tuple[Record, ...], int]:
        """Return *number* records starting at *offset*, and the offset after them."""
        if not number:
            return (), offset
        octets, names, size = self.octets, self._known, len(self.octets)
        found = []
        for _ in range(number):
            if offset == size and is_additional and self.is_lenient:
                break
            start = offset
            written = None
            if octets[offset] >= 0xC0:
                written = names.get((octets[offset] & 0x3F) << 8 | octets[offset + 1])
                offset += 2
            if written is None:
                written, offset = self.read_name(start)
            owner, spelled = written.lower(), b""
            rrtype, rrclass, ttl_s, rdata_size = _FIXED.unpack_from(octets, offset)
            offset += 10
            end = offset + rdata_size
            if end > size:
                raise WireError(f"the record at octet {start} is cut short")
            if rrtype in _SIZES_OCTETS:
                rdata = octets[offset:end]
                # An UPDATE names RRsets by records without data (RFC 2136 sections 2.4 and 2.5).
                if rdata_size != _SIZES_OCTETS[rrtype] and (rdata or not self.is_update):
                    raise WireError(f"the address at octet {offset} has the wrong size")
            elif rrtype in RDATA_NAMES:
                is_there = rdata_size or not self.is_update
                rdata = self.read_rdata(rrtype, offset, end) if is_there else b""
                if (folded := fold_rdata(rrtype, rdata)) != rdata:
                    spelled, rdata = rdata, folded
            elif rrtype in (OPT, TSIG):
                self._read_pseudo_record(rrtype, owner, offset, end, is_additional)
                offset = end
                continue
            else:
                rdata = octets[offset:end]
            offset = end
            if ttl_s > _TTL_S_MAX and not self.is_update:
                ttl_s = 0
            written = b"" if written == owner else written
            found.append(Record(owner, rrtype, rrclass, ttl_s, rdata, written, spelled))
        if len(found) > self.limits.rrset_records_max:
            self._check_rrsets(found)
        return tuple(found), offset

    def _check_rrsets(self, records: list[Record]) -> None:
        [(_, most)] = Counter((each.owner, each.rrtype) for each in records).most_common(1)
        if most > self.limits.rrset_records_max:
            raise WireError(f"an RRset has more than {self.limits.rrset_records_max} records")

    def _read_pseudo_record(
        self, rrtype: int, owner: WireName, offset: int, end: int, is_additional: bool
    ) -> None:
        """Read an OPT record (its owner must be the root) or a TSIG record (which must be last)."""
        octets = self.octets
        if rrtype == TSIG:
            if not is_additional or end != len(octets):
                raise WireError("TSIG is not the last record (RFC 8945 section 5.1)")
            self.tsig = parse_tsig(owner, octets[offset:end])
            return
        if self.edns is not None and self.is_lenient:
            return
        if self.edns is not None or not is_additional or owner != b"\0":
            raise WireError("duplicate or misplaced OPT record (RFC 6891 section 6.1.1)")
        self.rcode_high = octets[offset - 6]
        self.edns, is_whole = parse_opt(octets, offset, end)
        if not is_whole:
            raise WireError("truncated or too many EDNS options")


def compose(message: Message) -> bytes:
    """Return the wire form of *message*, without a size limit.

    An rcode above 15 needs EDNS.  To sign the message, pass the result to `tsig.sign`.  An existing
    TSIG record is written unchanged.
    """
    edns, tsig, asked = message.edns, message.tsig, message.question
    assert message.rcode <= RCODE_MASK or edns is not None, "an extended rcode needs EDNS"
    question = opt = signature = b""
    if asked is not None:
        question = asked.qname + (asked.qtype << 16 | asked.qclass).to_bytes(4, "big")
    additionals = len(message.additional)
    if edns is not None:
        opt = compose_opt(edns, message.rcode)
        additionals += 1
    if tsig is not None:
        signature = compose_tsig(tsig)
        additionals += 1
    header = _HEADER.pack(
        message.message_id,
        message.flags | message.opcode << 11 | message.rcode & RCODE_MASK,
        0 if asked is None else 1,
        len(message.answer),
        len(message.authority),
        additionals,
    )
    records = (*message.answer, *message.authority, *message.additional)
    if records:
        question = _compose_records(question, b"\0" if asked is None else asked.qname, records)
    return b"".join((header, question, opt, signature))


def _compose_records(question: bytes, qname: WireName, records: tuple[Record, ...]) -> bytes:
    """Return *question* followed by the wire form of *records*."""
    writer = NameWriter(question, qname)
    octets = writer.octets
    for record in records:
        writer.write_name(record.spelled_owner or record.owner)
        fixed = record.rrtype << 48 | record.rrclass << 32 | record.ttl_s
        octets += fixed.to_bytes(8, "big")
        rdata = record.spelled_rdata or record.rdata
        if rdata and record.rrtype in COMPRESSED_NAMES:
            writer.write_rdata(rdata, *COMPRESSED_NAMES[record.rrtype])
        else:
            octets += len(rdata).to_bytes(2, "big")
            octets += rdata
    return bytes(octets[HEADER_SIZE_OCTETS:])
