"""A checksum for JSON files that keeps them valid JSON.

The first object of the text gets a member such as ``"crc32 1c291ca3":null``, which covers all
other octets. A text without that member, as early releases wrote it, is accepted as it is.
"""

import re
import zlib
from typing import Final

_MEMBER: Final = re.compile(rb'"crc32 ([0-9a-f]{8})":null,?')


def add_checksum(text: bytes) -> bytes:
    """Return the JSON *text* with a checksum, or unchanged if it has no object. No string may
    precede the first object."""
    head, brace, rest = text.partition(b"{")
    if not brace:
        return text
    comma = b"" if rest.startswith(b"}") else b","
    return b'%b{"crc32 %08x":null%b%b' % (head, zlib.crc32(text), comma, rest)


def strip_checksum(octets: bytes) -> bytes:
    """Undo `add_checksum`. Raises ValueError if the checksum is wrong."""
    member = _MEMBER.match(octets, octets.find(b"{") + 1)
    if member is None:
        return octets
    text = octets[: member.start()] + octets[member.end() :]
    if zlib.crc32(text) != int(member[1], 16):
        raise ValueError("its checksum is wrong")
    return text
