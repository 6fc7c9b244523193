"""Recognizes the master files of hosters that depart from RFC 1035.

A hoster's name servers alone are not evidence: a zone keeps them when another program writes it in
standard syntax.
"""

import re
from enum import Enum, auto
from typing import Final

_EXAMINED_CHARACTERS: Final = 1_000_000

_TO_TYPE: Final = r"^(?![;$])\S*+[ \t]++(?:(?:\d\w*+|in)[ \t]++){0,2}"
BEFORE_COMMENT: Final = r'(?:"(?:[^"\\\n]|\\.)*+"|\\.|[^";\\\n])++;'
"""A pattern for the line of a record, up to the semicolon that starts its comment."""


class Dialect(Enum):
    """A hoster's variant of the master file format."""

    ROUTE_53 = auto()
    CLOUDFLARE = auto()
    AZURE = auto()
    TECHNITIUM = auto()


_SIGNS: Final = tuple(
    (dialect, keyword, re.compile(pattern, re.MULTILINE))
    for dialect, keyword, pattern in (
        (Dialect.ROUTE_53, "aws", rf"{_TO_TYPE}aws[ \t]+alias\s"),
        (Dialect.ROUTE_53, "aws routing=", rf"^{BEFORE_COMMENT} *aws routing="),
        (Dialect.ROUTE_53, ".awsdns-", r"^\\052[.\s]|^@\t\d+\tin\tsoa\tns-\d+\.awsdns-"),
        (Dialect.CLOUDFLARE, "cf_tags=", rf"^{BEFORE_COMMENT}.*cf_tags="),
        (Dialect.CLOUDFLARE, ";; exported:", r"^;; domain:.*\n;; exported:"),
        (Dialect.CLOUDFLARE, ".ns.cloudflare.com", r"^;; (?:soa|ns) record"),
        (Dialect.AZURE, "azure", r"^;[ \t]*exported zone file from azure"),
        (Dialect.AZURE, "azure", rf"{_TO_TYPE}azure[ \t]+alias\s"),
        *((Dialect.TECHNITIUM, kind, rf"{_TO_TYPE}{kind}\s") for kind in ("aname", "app", "fwd")),
    )
)
"""A file is in a dialect if its text in lower case has both the keyword and the pattern."""


def detect_dialect(text: str) -> Dialect | None:
    """Return the dialect of the master file *text*, or None for an ordinary file."""
    head = text[:_EXAMINED_CHARACTERS].lower()
    for dialect, keyword, pattern in _SIGNS:
        if keyword in head and pattern.search(head):
            return dialect
    return None
