"""Decoding of text files, and handling of input that is not valid UTF-8.

Command lines, pipes, the environment and file names may contain any octets.  Python decodes invalid
UTF-8 to lone surrogates (PEP 383), and JSON can encode lone surrogates too.  Such text can't be
written to the log or to a file, so every interface rejects it.  Record data is the exception: its
octets are served unchanged.
"""

import codecs
import re
from typing import Final

_LONE: Final = re.compile("[\ud800-\udfff]")
_OCTET: Final = re.compile("[\udc80-\udcff]")
_BEYOND_ASCII: Final = re.compile(rb"(\\[\x00-\x7f])|\\?([\x80-\xff])")


def decode_text_file(octets: bytes) -> str:
    """Return the text of a file without its byte order mark.  It is UTF-8, or UTF-16 if the mark
    says so, as in a file from PowerShell.  Octets that are not UTF-8 become lone surrogates."""
    if octets.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return octets.decode("utf-16", "replace")
    return octets.decode("utf-8-sig", "surrogateescape")


def describe_invalid_utf8(text: str) -> str:
    """Return an error message clause about the first character of *text* that is not valid UTF-8;
    '' if there is none."""
    found = None if text.isascii() else _LONE.search(text)
    if found is None:
        return ""
    code = ord(found[0])
    what = f"the octet 0x{code - 0xDC00:02x}" if _OCTET.match(found[0]) else f"U+{code:04X}"
    return f"character {found.start() + 1} is {what}, which is not UTF-8"


def escape_octets(record: str) -> str:
    r"""If *record* contains invalid UTF-8, return it with every non-ASCII octet written as
    ``\DDD``, so that the octets are served unchanged.  Otherwise return *record* as it is."""
    if record.isascii() or not _OCTET.search(record):
        return record
    return escape_non_ascii(record)


def escape_non_ascii(text: str) -> str:
    r"""Return the master file *text* with every non-ASCII octet written as ``\DDD``."""
    octets = text.encode("utf-8", "surrogateescape")
    written = _BEYOND_ASCII.sub(lambda found: found[1] or b"\\%03d" % found[2][0], octets)
    return written.decode("ascii")
