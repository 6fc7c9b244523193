"""Fast path for parsing block lists. It recognizes the most common line formats, so that a run of
lines in one format can be parsed in bulk."""

import re
from collections.abc import Iterator
from typing import Final, NamedTuple

_NAME: Final = r"(?:[A-Za-z0-9_-]{1,63}+\.)+(?!(?i:rpz-))[A-Za-z][A-Za-z0-9-]{1,62}+"


class Form(NamedTuple):
    """A common line format. *line* is the regular expression for a whole line, and *name* extracts
    the blocked name. With *has_below*, all names below that name are blocked too."""

    line: str
    name: re.Pattern[str]
    has_below: bool = False


_HOSTS: Final = Form(
    rf"(?:0\.0\.0\.0|127\.0\.0\.1|::1?|0)[ \t]++{_NAME}(?:[ \t]++#.*+)?",
    re.compile(r"[^ \t]++[ \t]++([^ \t\n]++).*\n"),
)
DOMAINS: Final = Form(_NAME, re.compile(r".+"))
_WILDCARDS: Final = Form(rf"\*\.{_NAME}", re.compile(r"\*\.(.+)"), has_below=True)
ADBLOCK: Final = Form(rf"\|\|{_NAME}\^", re.compile(r"\|\|([^^]*)"), has_below=True)
_DNSMASQ: Final = Form(
    rf"(?i:address)=/{_NAME}/(?:#|0\.0\.0\.0)?", re.compile(r"=/([^/]*)"), has_below=True
)
_UNBOUND: Final = Form(
    rf'(?i:local-zone): "{_NAME}\.?" (?i:static|always_nxdomain|always_refuse|always_null|refuse)',
    re.compile(r' "([^"]*[^".])'),
    has_below=True,
)
ZONE: Final = Form(
    rf"(?:\*\.)?{_NAME}[ \t]++(?:[0-9]++[ \t]++)?(?:IN[ \t]++)?(?i:CNAME)[ \t]++\.",
    re.compile(r"([^ \t]++).*\n"),
)
"""The format of NXDOMAIN rules in a response policy zone file."""
_FORMS: Final = (_HOSTS, DOMAINS, ADBLOCK, ZONE, _WILDCARDS, _DNSMASQ, _UNBOUND)
# The lookahead limits the line length, so that no name can be too long.
_RUN: Final = re.compile(
    "|".join(rf"((?:(?=.{{,253}}+\n){form.line}\n)+)" for form in _FORMS) + r"|.*\n", re.ASCII
)


def find_runs(text: str) -> Iterator[tuple[Form | None, str]]:
    """Split *text* into runs of lines in the same format, and yield each run with its `Form`. A
    line in no known format is yielded alone, with None. Every line ends with a line feed."""
    for run in _RUN.finditer("\n".join([*text.splitlines(), ""])):
        yield _FORMS[run.lastindex - 1] if run.lastindex else None, run[0]
