"""Formats the data of the most common record types, many times as fast as dnspython.

The text equals that of dnspython. Each function returns None for data that is malformed or unusual,
and the caller then uses dnspython.
"""

import re
import struct
from collections.abc import Callable, Mapping
from typing import Final

from dns_node.wire.names import end_of_name, name_text
from dns_node.wire.rrtypes import AAAA, CNAME, MX, NS, PTR, SOA, SRV, TXT, A

_GROUPS: Final = struct.Struct("!8H")
_SOA_NUMBERS: Final = struct.Struct("!5I")
_SRV_NUMBERS: Final = struct.Struct("!3H")
_ZERO_RUN: Final = re.compile(r"(?::0){2,}:?")
_WITHOUT_ESCAPES: Final = re.compile(r"[ !#-\[\]-~]*")
_ESCAPES: Final = {
    **{octet: f"\\{octet:03}" for octet in (*range(32), *range(127, 256))},
    **{ord(character): f"\\{character}" for character in '"\\'},
}


def _ipv4_text(rdata: bytes) -> str | None:
    return f"{rdata[0]}.{rdata[1]}.{rdata[2]}.{rdata[3]}" if len(rdata) == 4 else None


def _ipv6_text(rdata: bytes) -> str | None:
    """Return the address without its first longest run of zeros (RFC 5952 section 4.2)."""
    if len(rdata) != _GROUPS.size or not rdata[0]:
        return None
    text = "%x:%x:%x:%x:%x:%x:%x:%x" % _GROUPS.unpack(rdata)  # noqa: UP031  # Twice as fast.
    runs = _ZERO_RUN.findall(text)
    return text.replace(max(runs, key=len), "::", 1) if runs else text


def _target_text(rdata: bytes) -> str | None:
    return name_text(rdata) if 0 < end_of_name(rdata) == len(rdata) else None


def _mx_text(rdata: bytes) -> str | None:
    target = _target_text(rdata[2:])
    return target and f"{int.from_bytes(rdata[:2])} {target}"


def _srv_text(rdata: bytes) -> str | None:
    target = _target_text(rdata[_SRV_NUMBERS.size :])
    return target and "{} {} {} {}".format(*_SRV_NUMBERS.unpack_from(rdata), target)


def _soa_text(rdata: bytes) -> str | None:
    names, end = rdata[: -_SOA_NUMBERS.size], end_of_name(rdata)
    server, mailbox = _target_text(names[:end]), _target_text(names[end:])
    if not server or not mailbox:
        return None
    return "{} {} {} {} {} {} {}".format(
        server, mailbox, *_SOA_NUMBERS.unpack_from(rdata, len(names))
    )


def _txt_text(rdata: bytes) -> str | None:
    strings, end = [], 0
    while end < len(rdata):
        start = end + 1
        end = start + rdata[end]
        text = rdata[start:end].decode("latin-1")
        strings.append(text if _WITHOUT_ESCAPES.fullmatch(text) else text.translate(_ESCAPES))
    return '"' + '" "'.join(strings) + '"' if 0 < end == len(rdata) else None


PLAIN_TEXTS: Final[Mapping[int, Callable[[bytes], str | None]]] = {
    A: _ipv4_text,
    AAAA: _ipv6_text,
    CNAME: _target_text,
    MX: _mx_text,
    NS: _target_text,
    PTR: _target_text,
    SOA: _soa_text,
    SRV: _srv_text,
    TXT: _txt_text,
}
"""The formatting function for each type."""
