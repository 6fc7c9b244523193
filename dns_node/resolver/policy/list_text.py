"""Reads the text of a list in pieces, so that a large file is never in memory as a whole."""

from collections.abc import Iterator
from typing import BinaryIO, Final

from dns_node.diagnostics.utf8 import NOT_TEXT, TextStream

PIECE_OCTETS: Final = 1 << 17


class BlockListError(ValueError):
    """The text is not a usable block list."""


def read_pieces(file: BinaryIO) -> Iterator[str]:
    """Yield the text of *file* in pieces of whole lines. A line that is longer than a piece loses
    its middle. Invalid octets become U+FFFD, which spoils only their line.

    Raises BlockListError if the file does not begin with text, and for a web page, such as a
    captive portal: no list begins with a tag.
    """
    octets = file.read(PIECE_OCTETS)
    decoder = TextStream("replace")
    rest, has_begun = "", False
    while octets:
        text = rest + decoder.decode(octets)
        if not has_begun and "\0" in text[:2]:
            raise BlockListError(NOT_TEXT)
        if not has_begun and text.lstrip().startswith("<"):
            raise BlockListError("it is a web page, not a list")
        has_begun = has_begun or bool(text.strip())
        end = max(text.rfind("\n"), text.rfind("\r")) + 1
        yield text[:end]
        rest, octets = text[end : end + PIECE_OCTETS], file.read(PIECE_OCTETS)
    yield rest + decoder.decode(b"")
