"""Parses block list lines in response policy zone syntax. The list need not have an SOA.

Unlike in a zone file, an invalid line is skipped and does not affect the other lines.
"""

import re
from collections.abc import Sequence
from contextlib import suppress
from typing import Final

from dns_node.resolver.policy.ad_filters import read_filter
from dns_node.resolver.policy.filters import FilterLine
from dns_node.resolver.policy.list_rules import BLOCK, TTL_S, Found, LeftOut
from dns_node.resolver.policy.pattern_syntax import PatternError
from dns_node.resolver.policy.rpz_rules import (
    RuleError,
    is_filter_rule,
    is_pattern_rule,
    read_action,
    read_filter_line,
    read_pattern,
    read_trigger,
)
from dns_node.wire.names import ROOT, ParseError, is_subdomain, parse_name
from dns_node.wire.rdata import parse_rdata, parse_type
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import AAAA, CNAME, SOA, TXT, A

_RECORD: Final = re.compile(
    r"(\S*)\s+(?:\d\w*\s+|IN\s+)*"
    r"(SOA|NS|CNAME|DNAME|AAAA|A|TXT|PTR|MX|SRV|RRSIG|NSEC3?|NSEC3PARAM|DNSKEY|ZONEMD)\s+(.*)",
    re.IGNORECASE,
)
_COMMENT: Final = re.compile(r'("(?:[^"\\]|\\.)*")|;.*')
_SINK_ADDRESSES: Final = frozenset({bytes(4), bytes(16), b"\x7f\0\0\1", bytes(15) + b"\1"})


class ZoneLines:
    """Parses RPZ zone file lines into rules, one by one. *origin* is the current ``$ORIGIN``."""

    def __init__(self) -> None:
        self._apex = self.origin = self._owner = ROOT
        self._depth = 0

    @property
    def is_plain(self) -> bool:
        """Whether relative owner names can be used as they are: the origin is the zone's apex and
        no multi-line record is open."""
        return self.origin == self._apex and not self._depth

    def note_owner(self, owner: str) -> None:
        """Record the *owner* of a line that the fast path parsed, because the next line may inherit
        it."""
        with suppress(ParseError):
            self._owner = parse_name(owner, self.origin)

    def read(self, line: str) -> Sequence[Found | FilterLine] | None:
        """Parse *line* into rules. Return None if it is not in zone file syntax. Raises LeftOut if
        it must be skipped."""
        line = _COMMENT.sub(lambda match: match[1] or "", line).rstrip()
        if self._depth and not _RECORD.match(line):
            self._depth = max(0, self._depth + line.count("(") - line.count(")"))
            return []
        if line[:1] == "$" and "=" not in line:  # An ad blocker's rule may have only modifiers.
            return self._directive(*line.split())
        match = _RECORD.fullmatch(line)
        if match is None:
            return None
        try:
            return self._record(match[1], parse_type(match[2]), match[3])
        except (ParseError, PatternError, RuleError) as error:
            raise LeftOut(str(error)) from None

    def _directive(self, what: str, *values: str) -> list[Found]:
        if what.upper() == "$ORIGIN" and values:
            try:
                self.origin = parse_name(values[0], self.origin)
            except ParseError as error:
                raise LeftOut(str(error)) from None
            if self._apex == ROOT:
                self._apex = self.origin
        elif what.upper() != "$TTL":
            raise LeftOut(f"{what[:20]} is not supported in a block list")
        return []

    def _record(self, owner: str, rrtype: int, data: str) -> Sequence[Found | FilterLine]:
        if owner:
            self._owner = parse_name(owner, self.origin)
        if rrtype == SOA:
            if owner not in ("", "@") and self.origin == ROOT and "." in owner:
                self._apex = self.origin = self._owner
            self._depth = max(0, data.count("(") - data.count(")"))
            return []
        name = self._owner
        if self._apex != ROOT and is_subdomain(name, self._apex):
            name = name[: -len(self._apex)] + ROOT
        if name == ROOT or rrtype not in (CNAME, A, AAAA, TXT):
            return []
        rrset = RRset(rrtype, TTL_S, (parse_rdata(rrtype, data, self.origin),))
        if is_pattern_rule(name):
            key, action = read_pattern({rrtype: rrset})
            return [Found((key,), action)]
        if is_filter_rule(name):
            return [read_filter(read_filter_line({rrtype: rrset}))]
        if rrtype == TXT:
            return []
        key = read_trigger(name)
        if rrtype != CNAME and rrset.rdatas[0] in _SINK_ADDRESSES:
            return [Found((key,), BLOCK)]
        found = read_action(name, {rrtype: rrset}, self._apex)
        return [] if found is None else [Found((key,), found)]
