"""Decoding of text files, and handling of input that is not valid UTF-8.

A file is UTF-8, or UTF-16 if its byte order mark says so.  No other encoding is tried.

Command lines, pipes, the environment and file names may contain any octets.  Python decodes invalid
UTF-8 to lone surrogates (PEP 383), and JSON can encode lone surrogates too.  Such text can't be
written to the log or to a file, so every interface rejects it.  Record data is the exception: its
octets are served unchanged.
"""

import re
from contextlib import suppress
from typing import Final

import webencodings

from dns_node.diagnostics.errors import InputError, Problem

NOT_TEXT: Final = "this is not text in UTF-8, or in UTF-16 with a byte order mark"
_LONE: Final = re.compile("[\ud800-\udfff]")
_OCTET: Final = re.compile("[\udc80-\udcff]")
_BEYOND_ASCII: Final = re.compile(rb"(\\[\x00-\x7f])|\\?([\x80-\xff])")


def decode_text_file(octets: bytes, where: str) -> str:
    """Return the text of the file *where*; octets that are not UTF-8 become lone surrogates.
    Raises InputError for damaged UTF-16 and for zeros, which UTF-16 without a mark is full of."""
    with suppress(UnicodeDecodeError):
        text: str = webencodings.decode(octets, webencodings.UTF8, "surrogateescape")[0]
        if "\0" not in text:
            return text
    raise not_text(where)


def not_text(where: str) -> InputError:
    """Return the refusal of the file *where*, which can't be decoded."""
    return InputError([Problem(where, f"{NOT_TEXT}.", "Save it as UTF-8.")])


class TextStream:
    """Decodes a file that arrives in pieces.  *errors* is as in `bytes.decode`."""

    def __init__(self, errors: str = "surrogateescape"):
        self._decoder = webencodings.IncrementalDecoder(webencodings.UTF8, errors)

    @property
    def is_utf_8(self) -> bool:
        """Whether no mark of UTF-16 has arrived."""
        return self._decoder.encoding in (None, webencodings.UTF8)

    def decode(self, octets: bytes) -> str:
        """Return the text that *octets* complete; empty *octets* end the file.  Raises
        UnicodeDecodeError for damaged UTF-16."""
        # The library would otherwise hold back a first line that is shorter than a mark.
        is_final = not octets or (self._decoder.encoding is None and octets.isascii())
        text: str = self._decoder.decode(octets, is_final)
        return text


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
