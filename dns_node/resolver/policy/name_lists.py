"""Lists of names to block, in the formats in which they are published, as rules of a policy zone.

- hosts files and plain lists block exactly their names: ``0.0.0.0 ads.example``, ``ads.example``
- filters of ad blockers, dnsmasq and Unbound also block all names below: ``||ads.example^``
- response policy zones say for each rule what it does: ``ads.example CNAME .``

Each line is read by itself, so that a list may mix them.
"""

import codecs
import re
import struct
from collections.abc import Iterable, Iterator
from typing import Final

from dns_node.dns.wire.names import NAME_OCTETS_MAX, ROOT
from dns_node.dns.wire.rrset import RRset, WireName
from dns_node.dns.wire.rrtypes import CNAME, SOA
from dns_node.resolver.policy.ad_filters import is_filter, read_filter
from dns_node.resolver.policy.list_rules import (
    BLOCK,
    EXEMPT,
    TTL_S,
    Found,
    LeftOut,
    Rank,
    is_below,
    keys_for,
)
from dns_node.resolver.policy.rpz_rules import (
    Action,
    ActionKind,
    RuleKey,
    SkippedRules,
    Trigger,
)
from dns_node.resolver.policy.server_lines import read_plain_line, read_server_line
from dns_node.resolver.policy.wide_rules import TOO_WIDE, is_too_wide
from dns_node.resolver.policy.zone_lines import ZoneLines

LINE_MAX: Final = 4000
"""Longer lines are nothing that anybody has written."""
EXAMPLE_MAX: Final = 80

_ENCODINGS: Final = (
    (codecs.BOM_UTF8, "utf-8"),
    (codecs.BOM_UTF16_LE, "utf-16-le"),
    (codecs.BOM_UTF16_BE, "utf-16-be"),
)
_N: Final = r"((?:[a-z0-9_-]{1,63}+\.)+(?!rpz-)[a-z][a-z0-9-]{1,62}+)"
_USUAL: Final = re.compile(
    rf"(?:(?:0\.0\.0\.0|127\.0\.0\.1|::1?)[ \t]+)?{_N}"
    rf"|{_N}[ \t]+CNAME[ \t]+\."
    rf"|\|\|{_N}\^"
    rf"|address=/{_N}/(?:#|0\.0\.0\.0)?"
    rf'|local-zone: "{_N}\.?" (?:static|always_nxdomain|always_refuse|always_null|refuse)',
    re.IGNORECASE | re.ASCII,
)
"""What nearly all lines look like, by groups: a name alone, the same in a policy zone, and three
times one with all below it."""
_ALONE, _IN_ZONE = 1, 2
_BELOW: Final = re.compile(r"syntax:.*(wildcard|including)", re.IGNORECASE)
"""How plain lists say that they mean all names below theirs too."""
_NOTE: Final = re.compile(r"(?:^|\s)#.*|\s;.*")
_QNAME: Final = bytes((Trigger.QNAME,))
_LENGTHS: Final = [bytes((octets,)) for octets in range(64)]


def decode_list(octets: bytes) -> str:
    """Return the text of a file, which may begin with a byte order mark."""
    for mark, encoding in _ENCODINGS:
        if octets.startswith(mark):
            return octets[len(mark) :].decode(encoding, errors="replace")
    return octets.decode(errors="replace")


def is_web_page(text: str) -> bool:
    """Return whether *text* is a page for people, such as the login of a network: no list begins
    with a tag."""
    return text.lstrip("\ufeff \t\r\n").startswith("<")


def read_list(text: str, left_out: SkippedRules) -> dict[RuleKey, Action]:
    """Return the rules in *text*; lines that can't be followed are added to *left_out*."""
    rules: dict[RuleKey, Action] = {}
    lines, others = _Lines(), list[Found]()
    for line in text.removeprefix("\ufeff").splitlines():
        match = _USUAL.fullmatch(line)
        group = match.lastindex if match else None
        if match is None or group is None or (group <= _IN_ZONE and lines.is_special(group)):
            try:
                found = lines.read(line)
            except LeftOut as error:
                left_out.add(line.strip()[:EXAMPLE_MAX], str(error))
                continue
            for each in found:
                if each.rank is Rank.PLAIN and not each.is_cancelled:
                    _put(rules, each)
                else:
                    others.append(each)
            continue
        name = ROOT
        if len(line) < NAME_OCTETS_MAX - 1:  # As `parse_name`, which would check it again.
            parts = match[group].lower().encode().split(b".")
            name = b"".join([_LENGTHS[len(part)] + part for part in parts]) + ROOT
        if is_too_wide(name):
            left_out.add(line, TOO_WIDE)
            continue
        rules.setdefault(_QNAME + name, BLOCK)
        if group > _IN_ZONE and len(name) < NAME_OCTETS_MAX - 1:
            rules.setdefault(_QNAME + b"\1*" + name, BLOCK)
    return _ranked(rules, others) if others else rules


class _Lines:
    """Reads lines of all formats, and remembers what earlier ones say about later ones."""

    def __init__(self) -> None:
        self._zone = ZoneLines()
        self._has_below = False

    def is_special(self, group: int) -> bool:
        """Return whether a name alone, or in a policy zone, means more than itself here."""
        return self._has_below if group == _ALONE else not self._zone.is_plain

    def read(self, raw: str) -> list[Found]:
        """Return what a line says; raises LeftOut."""
        line = raw.strip()
        if not line:
            return []
        if len(line) > LINE_MAX:
            raise LeftOut(f"it has more than {LINE_MAX} characters")
        if line[0] in "#!;" or line[:3] == "// " or re.match(r"\[[\w .-]+\]$", line):
            self._has_below |= bool(_BELOW.search(line))
            return []
        if (found := self._zone.read(raw)) is not None:
            return found
        plain = _NOTE.sub("", line).strip()
        if (found := read_server_line(plain)) is not None:
            return found
        if is_filter(line):
            return read_filter(line)
        return read_plain_line(plain, has_below=self._has_below)


def _put(rules: dict[RuleKey, Action], found: Found) -> None:
    """Add a rule, unless there is one for the same; other data of a name is put together."""
    for key in found.keys:
        before = rules.setdefault(key, found.action)
        rrsets = {rrset.rrtype: rrset for rrset in before.rrsets}
        if rrsets and CNAME not in rrsets and before != found.action:
            for rrset in found.action.rrsets:
                if rrset.rrtype == CNAME:
                    continue
                known = rrsets.get(rrset.rrtype)
                rdatas = dict.fromkeys((*(known.rdatas if known else ()), *rrset.rdatas))
                rrsets[rrset.rrtype] = RRset(rrset.rrtype, rrset.ttl_s, tuple(rdatas))
            rules[key] = Action(ActionKind.DATA, TTL_S, tuple(rrsets.values()))


def _ranked(rules: dict[RuleKey, Action], others: list[Found]) -> dict[RuleKey, Action]:
    """Return *rules* with the exceptions and the important rules among *others*, which win over
    rules for more specific names too."""
    cancelled = {
        (key, each.rank is Rank.EXCEPTION)
        for each in others
        if each.is_cancelled
        for key in each.keys
    }
    for key, is_exception in cancelled:
        if not is_exception:
            rules.pop(key, None)
    for rank in (Rank.EXCEPTION, Rank.IMPORTANT, Rank.IMPORTANT_EXCEPTION):
        stronger: dict[RuleKey, Action] = {
            key: each.action
            for each in others
            if each.rank is rank and not each.is_cancelled
            for key in each.keys
            if (key, rank is Rank.EXCEPTION) not in cancelled
        }
        names = {key[3:] for key in stronger if key[:3] == _QNAME + b"\1*"}
        if names:
            rules = {key: action for key, action in rules.items() if not _is_covered(key, names)}
        rules |= stronger
    for each in others:
        if each.rank is Rank.UNLESS_BLOCKED:
            for key in each.keys:
                rules.setdefault(key, each.action)
    return rules


def _is_covered(key: RuleKey, names: set[WireName]) -> bool:
    return key[0] == Trigger.QNAME and is_below(key, names)


def exempt(names: Iterable[WireName]) -> Iterator[tuple[RuleKey, Action]]:
    """Yield the rules that leave *names*, and all below them, alone."""
    for name in dict.fromkeys(names):
        for key in keys_for(name, has_below=True):
            yield key, EXEMPT


def make_soa(serial: int) -> RRset:
    """Return the SOA of a policy zone that has none, because it was made from a list."""
    return RRset(SOA, TTL_S, (b"\0\0" + struct.pack("!5I", serial, 0, 0, 0, 0),))
