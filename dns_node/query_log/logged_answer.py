"""The records of an answer as the query log stores them, each as its type and its data.

`native/core/src/query_lines/answer.rs` writes the same text. Data that is costly to format is
stored in the generic form of RFC 3597, and made readable only when it is shown.
"""

import ipaddress
import json
import struct
from collections.abc import Callable, Iterable
from itertools import takewhile
from typing import Final

from dns_node.diagnostics.errors import WireError
from dns_node.wire.messages import BULK_LIMITS, parse
from dns_node.wire.names import ParseError, name_text
from dns_node.wire.rdata import parse_type, rdata_text, type_text
from dns_node.wire.rrtypes import (
    AAAA,
    CAA,
    CNAME,
    DNAME,
    HTTPS,
    MX,
    NS,
    PTR,
    RRSIG,
    SRV,
    SVCB,
    TXT,
    A,
)

RECORDS_MAX: Final = 8
LENGTH_MAX: Final = 512
"""No further record is added once the records take this many characters in the line."""
DATA_OCTETS_MAX: Final = 255
"""Records with more data are logged with their type alone."""

_NUMBERS_BEFORE_TARGET: Final = {CNAME: 0, DNAME: 0, NS: 0, PTR: 0, MX: 1, SRV: 3}
_GENERIC: Final = " \\# "


def summarize_answer(reply: bytes) -> list[str]:
    """Return the first records in the answer section of *reply*, without signatures."""
    try:
        records = parse(reply, BULK_LIMITS).answer if reply[6:8] != b"\0\0" else ()
    except WireError:
        return []
    texts: list[str] = []
    length = -1  # The first record has no comma.
    for record in records:
        if record.rrtype != RRSIG:
            texts.append(type_text(record.rrtype) + _data_text(record.rrtype, record.rdata))
            length += 1 + len(json.dumps(texts[-1]))
        if len(texts) == RECORDS_MAX or length >= LENGTH_MAX:
            break
    return texts


def _data_text(rrtype: int, rdata: bytes) -> str:
    numbers = _NUMBERS_BEFORE_TARGET.get(rrtype)
    if numbers is not None and len(rdata) > 2 * numbers:
        fields = (*struct.unpack_from(f">{numbers}H", rdata), name_text(rdata[2 * numbers :]))
        return "".join(f" {field}" for field in fields)
    if (rrtype, len(rdata)) == (A, 4):
        return f" {ipaddress.IPv4Address(rdata)}"
    if (rrtype, len(rdata)) == (AAAA, 16):
        address = ipaddress.IPv6Address(rdata)
        return f" ::ffff:{address.ipv4_mapped}" if address.ipv4_mapped else f" {address}"
    if rrtype in (TXT, HTTPS, SVCB, CAA) and len(rdata) <= DATA_OCTETS_MAX:
        return f"{_GENERIC}{len(rdata)} {rdata.hex()}"
    return ""


def until_ignored(records: Iterable[str], is_ignored: Callable[[str], bool]) -> list[str]:
    """Return the *records* before the first that points to an ignored name. The records after an
    alias belong to its target, so they are left out too."""

    def is_shown(text: str) -> bool:
        return not (text.endswith(".") and is_ignored(text.rpartition(" ")[2]))

    return list(takewhile(is_shown, records))


def readable_record(text: str) -> str:
    """Return the logged record *text* with its data in the usual syntax of its type."""
    mnemonic, is_generic, data = text.partition(_GENERIC)
    if not is_generic:
        return text
    try:
        rdata = bytes.fromhex(data.partition(" ")[2])
        return f"{mnemonic} {rdata_text(parse_type(mnemonic), rdata)}"
    except ParseError, ValueError:
        return text
