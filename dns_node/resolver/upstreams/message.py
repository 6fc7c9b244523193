"""Composes queries to servers, and matches and parses their responses (RFC 5452 section 9)."""

import re
import struct
from typing import Final

import msgspec

from dns_node.diagnostics.errors import WireError
from dns_node.wire.codes import (
    CD,
    FORMERR,
    HEADER_SIZE_OCTETS,
    NOTIMP,
    QR,
    QUERY,
    RD,
    REFUSED,
    SERVFAIL,
)
from dns_node.wire.messages import Message, Question, Record, parse
from dns_node.wire.names import ancestors, end_of_name
from dns_node.wire.rrset import WireName
from dns_node.wire.rrtypes import DNSKEY, DS, OPT, RRSIG

PADDING_BLOCK_OCTETS: Final = 128

DNSSEC_RECORDS_MAX: Final = 256
"""Maximum number of keys, DS records and signatures in a section. It is lower than for other
records, because the validator compares them in pairs."""

_BADVERS_OPT: Final = re.compile(rb"\0\0\x29..\x01", re.DOTALL)
"""The start of an OPT record with the upper bits of the response code BADVERS."""

_HEADER: Final = struct.Struct(">HHHHHH")
_OPT: Final = struct.Struct(">HHIH")
_CASE_MASK: Final = bytes(0x20 if 0x61 <= octet <= 0x7A else 0 for octet in range(256))
_BIT_MASK: Final = bytes(0x20 if octet == 0x31 else 0 for octet in range(256))


def parse_response(octets: bytes) -> Message:
    """Parse *octets* as the response to a QUERY. Raises WireError if they are anything else.

    The letter case of our question is randomized (0x20). Where the server has copied that case into
    the data of the answer and authority sections, it is restored to lower case.
    """
    message = parse(octets, is_lenient=True)
    if not message.flags & QR or message.opcode != QUERY:
        raise WireError("not a response to a QUERY")
    for section in (message.answer, message.authority, message.additional):
        if len(section) <= DNSSEC_RECORDS_MAX:
            continue
        if sum(record.rrtype in (DNSKEY, DS, RRSIG) for record in section) > DNSSEC_RECORDS_MAX:
            raise WireError(f"a section has more than {DNSSEC_RECORDS_MAX} keys and signatures")
    for record in message.answer + message.authority:
        if record.spelled_rdata and message.question is not None:
            asked = octets[HEADER_SIZE_OCTETS : HEADER_SIZE_OCTETS + len(message.question.qname)]
            return _without_echo(message, asked)
    return message


def _without_echo(message: Message, asked: bytes) -> Message:
    """Return *message* with our randomized case removed from the record data: every name suffix
    that exactly matches a suffix of the query name *asked* is converted to lower case."""
    if end_of_name(asked, 0) != len(asked):
        return message  # The question is compressed, so it was not copied from our query.
    ends = [end for end in ancestors(asked) if end != end.lower()]

    def restore_case(record: Record) -> Record:
        spelled = record.spelled_rdata
        for end in ends:
            at = 0
            while (at := spelled.find(end, at)) >= 0:
                stop = at + len(end)
                spelled, at = spelled[:at] + record.rdata[at:stop] + spelled[stop:], stop
        spelled = b"" if spelled == record.rdata else spelled
        return msgspec.structs.replace(record, spelled_rdata=spelled)

    answer, authority = (
        tuple(map(restore_case, message.answer)),
        tuple(map(restore_case, message.authority)),
    )
    return msgspec.structs.replace(message, answer=answer, authority=authority)


def is_signed(response: Message) -> bool:
    """Return whether the answer or authority section of *response* has a signature."""
    return any(record.rrtype == RRSIG for record in response.answer + response.authority)


def compose_query(
    question: Question,
    message_id: int,
    *,
    is_rd: bool = False,
    is_do: bool = False,
    is_cd: bool = False,
    payload: int | None = None,
    cookie: bytes = b"",
    case_bits: int = 0,
    is_padded: bool = False,
) -> bytes:
    """Return the query for *question*, without EDNS if *payload* is None.

    *case_bits* has one bit for each octet of the name. A letter is sent in upper case if its bit is
    set. *is_padded* hides the length of the name, with EDNS (RFC 8467 section 4.1).
    """
    # Written without `messages.compose`, which takes twice the time.
    qname = _mix_case(question.qname, case_bits) if case_bits else question.qname
    flags = (RD if is_rd else 0) | (CD if is_cd else 0)
    head = _HEADER.pack(message_id, flags, 1, 0, 0, 0 if payload is None else 1)
    asked = (question.qtype << 16 | question.qclass).to_bytes(4, "big")
    if payload is None:
        return head + qname + asked
    option = b"\0\x0a" + len(cookie).to_bytes(2, "big") + cookie if cookie else b""
    if is_padded:
        size = -(len(head + qname + asked + option) + 1 + _OPT.size + 4) % PADDING_BLOCK_OCTETS
        option += b"\0\x0c" + size.to_bytes(2, "big") + bytes(size)
    fixed = _OPT.pack(OPT, payload, 0x8000 if is_do else 0, len(option))
    return b"".join((head, qname, asked, b"\0", fixed, option))


def _mix_case(name: WireName, case_bits: int) -> bytes:
    size = len(name)
    bits = format(case_bits & ((1 << size) - 1), f"0{size}b").encode().translate(_BIT_MASK)
    mask = int.from_bytes(name.translate(_CASE_MASK), "big") & int.from_bytes(bits, "big")
    return (int.from_bytes(name, "big") ^ mask).to_bytes(size, "big")


def question_name_end(query: bytes) -> int:
    """Return the offset of the zero octet that ends the name in a *query* of `compose_query`."""
    end = HEADER_SIZE_OCTETS
    while length := query[end]:
        end += length + 1
    return end


def is_reply(query: bytes, octets: bytes, *, checks_case: bool = True) -> bool:
    """Return whether *octets* are the reply to *query*, which was made by `compose_query`.

    The ID and the question must match the query (RFC 5452 section 9.1), including letter case if
    *checks_case* is set. A reply that rejects the query may omit the question, provided that it has
    no answer or authority records.
    """
    if len(octets) < HEADER_SIZE_OCTETS or octets[:2] != query[:2] or octets[2] & 0xF8 != 0x80:
        return False
    if octets[4:6] == b"\0\0":
        is_badvers = _BADVERS_OPT.match(octets, HEADER_SIZE_OCTETS) is not None
        is_rejection = is_badvers or octets[3] & 15 in (FORMERR, SERVFAIL, NOTIMP, REFUSED)
        return is_rejection and octets[6:10] == b"\0\0\0\0"
    if octets[4:6] != b"\0\1":
        return False
    end = question_name_end(query) + 5
    theirs, ours = octets[HEADER_SIZE_OCTETS:end], query[HEADER_SIZE_OCTETS:end]
    if checks_case:
        return theirs == ours
    return theirs[:-4].lower() == ours[:-4].lower() and theirs[-4:] == ours[-4:]
