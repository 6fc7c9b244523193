"""Record comments in master files, written as ``; comment www.example.com. A: the text``.

Other servers ignore these lines.  Other comments in a file are not attached to any record.
"""

import re
from collections.abc import Iterator
from typing import Final

from dns_node.wire.names import ParseError, name_text, parse_name
from dns_node.wire.rdata import parse_type, type_text
from dns_node.wire.rrset import WireName

_HEAD: Final = "; comment "
_LINE: Final = re.compile(rf"^{_HEAD}(\S+) ([A-Za-z0-9-]+): ?(.*)$", re.MULTILINE)

Comments = dict[tuple[WireName, int], str]
"""Comments by the owner and the type of their records."""


def comment_lines(owner: WireName, rrtype: int, text: str) -> Iterator[str]:
    """Yield the lines for the comment *text* on the records of *rrtype* at *owner*."""
    for line in text.splitlines():
        yield f"{_HEAD}{name_text(owner)} {type_text(rrtype)}: {line}"


def read_comments(text: str, apex: WireName) -> Comments:
    """Return the comments in the master file *text*; names without a final dot are in *apex*."""
    found: dict[tuple[WireName, int], list[str]] = {}
    for match in _LINE.finditer(text) if _HEAD in text else ():
        try:
            subject = parse_name(match[1], apex), parse_type(match[2])
        except ParseError:
            continue  # An ordinary comment that only resembles the format.
        found.setdefault(subject, []).append(match[3].encode(errors="replace").decode().strip())
    return {subject: "\n".join(lines) for subject, lines in found.items()}
