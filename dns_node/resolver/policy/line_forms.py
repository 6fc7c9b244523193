"""Fast path for parsing block lists. It recognizes the most common line formats, so that a run of
lines in one format can be parsed in bulk."""

import re
from collections.abc import Callable, Iterator
from typing import Final, NamedTuple

_NAME: Final = r"(?!-\.)(?:[A-Za-z0-9_-]{1,63}+\.)+(?!(?i:rpz-))[A-Za-z][A-Za-z0-9-]{1,62}+"
_COMMENT: Final = re.compile("#.*")


class Form(NamedTuple):
    """A common line format. *line* is the regular expression for a whole line, and *names* returns
    the blocked names in a run of such lines, one for each. With *has_below*, all names below these
    are blocked too."""

    line: str
    names: Callable[[str], list[str]]
    has_below: bool = False


_HOSTS: Final = Form(
    rf"(?:0\.0\.0\.0|127\.0\.0\.1|::1?|0)[ \t]++{_NAME}(?:[ \t]++#.*+|)",
    lambda run: _COMMENT.sub("", run).split()[1::2],
)
DOMAINS: Final = Form(_NAME, str.split)
_WILDCARDS: Final = Form(rf"\*\.{_NAME}", lambda run: run.replace("*.", "").split(), has_below=True)
ADBLOCK: Final = Form(rf"\|\|{_NAME}\^", lambda run: run[2:-2].split("^\n||"), has_below=True)
_DNSMASQ: Final = Form(
    rf"(?i:address)=/{_NAME}/(?:#|0\.0\.0\.0)?", lambda run: run.split("/")[1::2], has_below=True
)
_UNBOUND: Final = Form(
    rf'(?i:local-zone): "{_NAME}\.?" (?i:static|always_nxdomain|always_refuse|always_null|refuse)',
    lambda run: run.replace('."', '"').split('"')[1::2],
    has_below=True,
)
ZONE: Final = Form(
    rf"(?:\*\.)?{_NAME}[ \t]++(?:[0-9]++[ \t]++)?(?:IN[ \t]++)?(?i:CNAME)[ \t]++\.",
    re.compile(r"([^ \t]++).*\n").findall,
)
"""The format of NXDOMAIN rules in a response policy zone file."""
_FORMS: Final = (_HOSTS, DOMAINS, ADBLOCK, ZONE, _WILDCARDS, _DNSMASQ, _UNBOUND)
# The lookahead limits the line length, so that no name can be too long.
_RUN: Final = re.compile(
    "|".join(rf"((?>(?=.{{,253}}+\n){form.line}\n)+)" for form in _FORMS) + r"|.*\n", re.ASCII
)
_LINE_ENDS: Final = "\r\v\f\x1c\x1d\x1e"
"""The ASCII characters besides the line feed at which `str.splitlines` splits."""


def find_runs(text: str) -> Iterator[tuple[Form | None, str]]:
    """Split *text* into runs of lines in the same format, and yield each run with its `Form`. A
    line in no known format is yielded alone, with None. Every line ends with a line feed."""
    if not text.isascii() or not text.endswith("\n") or any(map(text.__contains__, _LINE_ENDS)):
        text = "\n".join([*text.splitlines(), ""])
    for run in _RUN.finditer(text):
        yield _FORMS[run.lastindex - 1] if run.lastindex else None, run[0]
