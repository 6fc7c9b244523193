"""Converts published block lists to the rules of a policy zone.

- Hosts files and plain lists block exactly the listed names: ``0.0.0.0 ads.example``,
  ``ads.example``
- Ad blocker, dnsmasq and Unbound rules also block all names below: ``||ads.example^``
- Response policy zones specify an action for each rule: ``ads.example CNAME .``

The format is detected line by line, so a list may mix formats.
"""

import re
import struct
from collections.abc import Iterable, Iterator, Sequence
from typing import Final, NamedTuple

from dns_node.resolver.policy.ad_filters import check_width, is_filter, read_filter
from dns_node.resolver.policy.filters import FilterLine, Rank
from dns_node.resolver.policy.ineffective_rules import NEVER_MATCHES, can_match
from dns_node.resolver.policy.line_forms import ADBLOCK, DOMAINS, ZONE, Form, find_runs
from dns_node.resolver.policy.list_rules import BLOCK, EXEMPT, TTL_S, Found, LeftOut, keys_for
from dns_node.resolver.policy.pi_hole_lines import is_pi_hole_line
from dns_node.resolver.policy.rpz_rules import (
    Action,
    ActionKind,
    RuleKey,
    SkippedRules,
    Trigger,
    compose_rules,
    filter_rule,
)
from dns_node.resolver.policy.server_lines import read_plain_line, read_server_line
from dns_node.resolver.policy.wide_rules import (
    TOO_WIDE,
    check_address_width,
    check_name_width,
    find_too_wide,
)
from dns_node.resolver.policy.zone_lines import ZoneLines
from dns_node.wire.names import NAME_OCTETS_MAX, name_text, plain_names
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import CNAME, SOA

LINE_MAX: Final = 4000
"""Maximum line length in characters. Longer lines are skipped as garbage."""
EXAMPLE_MAX: Final = 80

_BELOW: Final = re.compile(r"syntax:.*(wildcard|including)", re.IGNORECASE)
"""Matches the header comment with which a plain list declares that its entries include
subdomains."""
_COMMENT: Final = re.compile(r"""([=|~](['"])(?:\\.|[^\\'"])*+\2)|(?:^|\s)#.*|\s[;!].*""")
"""Matches a comment, or in group 1 a quoted name of a client, which may look like one."""
_HOSTS_COMMENT: Final = re.compile(r"^([0-9.:]+\s[^#]*)#.*")
_HEADER: Final = re.compile(r"\[[\w .;-]+\]")
_PRIVOXY_ACTIONS: Final = re.compile(r"\{\s*[+-][a-z].*")
_CHUNK_NAMES: Final = 4000
_QNAME: Final = bytes((Trigger.QNAME,))


def compose_list(
    apex: WireName, text: str | Iterable[str], left_out: SkippedRules, *, may_be_wide: bool = False
) -> Iterator[str]:
    """Parse the list *text*, given whole or in pieces of whole lines, and yield its rules as zone
    file text for the policy zone *apex*, many lines per chunk. A record may occur repeatedly."""
    rules = ListRules([text] if isinstance(text, str) else text, left_out, may_be_wide=may_be_wide)
    yield from compose_rules(apex, rules.others.items())
    rest = f".{name_text(apex).removeprefix('.')} {TTL_S} CNAME .\n"
    characters_max = NAME_OCTETS_MAX - 1 - len(apex)
    for names in map(str.split, rules.take_names()):
        if max(map(len, names)) > characters_max:
            for name in names:
                if len(name) > characters_max:
                    left_out.add(name[:EXAMPLE_MAX], "the name is too long for this policy zone")
            names = [name for name in names if len(name) <= characters_max]
        yield rest.join([*names, ""])


class _Kind(NamedTuple):
    """How names were listed: with all names below them or not, and whether as ``||name^``, which
    ``$badfilter`` can cancel."""

    has_below: bool = False
    is_filter: bool = False


class ListRules:
    """The rules of the list in *pieces* of whole lines. Lines that can't be enforced are recorded
    in *left_out*. All rules of an allow list are exceptions. Very broad rules are left out unless
    *may_be_wide* is set, as it is for the operator's own rules.

    Nearly all rules of a large list apply `action` to a name. These names are kept as compact text
    until `take_names` or `take_keys` hands them out. All other rules are in `others`.
    """

    def __init__(
        self,
        pieces: Iterable[str],
        left_out: SkippedRules,
        *,
        is_allow_list: bool = False,
        may_be_wide: bool = False,
    ):
        self.action = EXEMPT if is_allow_list else BLOCK
        self.others: dict[RuleKey, Action] = {}
        self._is_allow_list = is_allow_list
        self._chunks: list[tuple[_Kind, str]] = []
        self._waiting: dict[_Kind, list[str]] = {}
        self._filters: list[FilterLine] = []
        self._cancelled: set[str] = set()
        self._excepted: set[str] = set()
        parser = _LineParser(may_be_wide)
        for text in pieces:
            for form, run in find_runs(text):
                if form is not None and not parser.is_special(form):
                    has_below = form.has_below or (form is DOMAINS and parser.has_below)
                    names = parser.read_run(form, run, left_out)
                    self._add_names(_Kind(has_below, form is ADBLOCK), names)
                else:
                    self._read_lines(parser, run, left_out)
        self._add_filters()
        for kind in [*self._waiting]:
            self._close_chunk(kind)

    def take_names(self) -> Iterator[str]:
        """Yield the names that get `action`, in batches. A batch is a text with the names, without
        their final dots and separated by spaces. A name may occur in several batches. This can be
        done only once."""
        ruled = {_text_of(key) for key in self.others}
        ends = {tuple(parent.split(".")[-2:]) for parent in self._excepted}
        self._chunks.reverse()
        while self._chunks:
            kind, text = self._chunks.pop()
            if kind.is_filter and self._cancelled:
                text = " ".join(
                    name for name in text.split() if f"||{name}^" not in self._cancelled
                )
            if self._excepted:
                text = " ".join(_without_subdomains(text.split(), self._excepted, ends))
            if kind.has_below and text:
                text += f" {text}".replace(" ", " *.")
            if ruled and not ruled.isdisjoint(text.split()):
                text = " ".join(name for name in text.split() if name not in ruled)
            if text:
                yield text

    def take_keys(self) -> Iterator[list[RuleKey]]:
        """Like `take_names`, but yield rule keys."""
        for text in self.take_names():
            yield plain_names(f"{text}.".replace(" ", "..").encode().split(b"."), _QNAME)

    def _read_lines(self, parser: _LineParser, run: str, left_out: SkippedRules) -> None:
        for line in run.splitlines():
            try:
                rules = parser.read(line)
                effective = [each for each in rules if _is_effective(each)]
                for found in effective:
                    if isinstance(found, Found):
                        self._put(found)
                    else:
                        self._note_filter(found)
                if len(effective) < len(rules):
                    raise LeftOut(NEVER_MATCHES)
            except LeftOut as error:
                left_out.add(line.strip()[:EXAMPLE_MAX], str(error))

    def _add_names(self, kind: _Kind, names: list[str]) -> None:
        waiting = self._waiting.setdefault(kind, [])
        waiting += names
        if len(waiting) >= _CHUNK_NAMES:
            self._close_chunk(kind)

    def _close_chunk(self, kind: _Kind) -> None:
        self._chunks.append((kind, " ".join(dict.fromkeys(self._waiting.pop(kind)))))

    def _put(self, found: Found) -> None:
        """Add a rule. For one key, any other action goes before blocking, and otherwise the first
        one stays. Local data is merged."""
        action = EXEMPT if self._is_allow_list else found.action
        for key in found.keys:
            if action == self.action and (text := _text_of(key)) and "\\" not in text:
                self._add_names(_Kind(), [text])
            elif (before := self.others.get(key, BLOCK)) == BLOCK:
                self.others[key] = action
            elif before.rrsets and before != action:
                self.others[key] = _merge_data(before, action)

    def _note_filter(self, found: FilterLine) -> None:
        if found.is_badfilter:
            self._cancelled.add(found.identity)
            return
        if self._is_allow_list and found.filter.rewrite is not None:
            raise LeftOut("an allow list can't rewrite answers")
        self._filters.append(found)

    def _add_filters(self) -> None:
        """Add the ad blocker rules that are not cancelled: as standard rules of a policy zone where
        these mean the same, and otherwise as filters."""
        lines = [each for each in self._filters if each.identity not in self._cancelled]
        self._filters.clear()
        is_rank_needed = any(each.filter.action != BLOCK for each in lines)
        for each in sorted(lines, key=lambda each: each.filter.rank):
            rule = each.filter
            if each.keys[0][0] == Trigger.IP:
                self.others[each.keys[0]] = EXEMPT if self._is_allow_list else rule.action
            elif rule.is_conditional or (is_rank_needed and not rule.is_standard):
                line = f"@@{rule.line.removeprefix('@@')}" if self._is_allow_list else rule.line
                self.others.update([filter_rule(line)])
            elif rule.rank is Rank.EXCEPTION and not self._is_allow_list:
                self.others |= dict.fromkeys(each.keys, EXEMPT)
                self._excepted |= {_text_of(key)[2:] for key in each.keys if key[1:3] == b"\1*"}
            else:
                self._put(Found(each.keys, rule.action))


def _is_effective(rule: Found | FilterLine) -> bool:
    return (isinstance(rule, FilterLine) and rule.filter.is_inverted) or can_match(rule.keys[0])


def _without_subdomains(
    names: list[str], parents: set[str], ends: set[tuple[str, ...]]
) -> list[str]:
    """Return the *names* that are not below one of *parents*. An exception also overrides the rules
    for more specific names, which in a policy zone would win. *ends* holds the last two labels of
    each parent, for a cheap first test."""
    if "" in parents:  # The exception is for all names.
        return []
    return [
        name
        for name in names
        if ((end := tuple(name.split(".")[-2:])) not in ends and end[1:] not in ends)
        or parents.isdisjoint(name[at + 1 :] for at, each in enumerate(name) if each == ".")
    ]


def _text_of(key: RuleKey) -> str:
    """Return the name of a QNAME rule as text without the final dot, or '' for other triggers."""
    return name_text(key[1:])[:-1] if key[0] == Trigger.QNAME else ""


class _LineParser:
    """Parses lines in any supported format, and keeps the state by which earlier lines affect later
    ones. *has_below*: a header has declared that plain names include their subdomains."""

    def __init__(self, may_be_wide: bool):
        self._may_be_wide = may_be_wide
        self._zone = ZoneLines()
        self.has_below = False
        self._is_blocking = True
        """False in a section of a Privoxy file that does something else than blocking."""

    def is_special(self, form: Form) -> bool:
        """Return whether earlier lines change the meaning of lines in *form*, so that they can't be
        parsed in bulk."""
        return not self._is_blocking or (form is ZONE and not self._zone.is_plain)

    def read_run(self, form: Form, run: str, left_out: SkippedRules) -> list[str]:
        """Return the names, without the final dot, that are listed in *run*, consecutive lines in
        the format *form*."""
        names = form.names(run.lower())
        if form is ZONE:
            self._zone.note_owner(names[-1])
        if not self._may_be_wide and (wide := find_too_wide(names)):
            for name, line in zip(names, run.splitlines(), strict=True):
                if name in wide:
                    left_out.add(line[:EXAMPLE_MAX], TOO_WIDE)
            names = [name for name in names if name not in wide]
        if "localhost.localdomain" in names:  # Hosts files begin with it.
            names = [name for name in names if name != "localhost.localdomain"]
        return names

    def read(self, raw: str) -> Sequence[Found | FilterLine]:
        """Parse one line into rules. Raises LeftOut if the line must be skipped."""
        line = raw.strip()
        if not line:
            return []
        if len(line) > LINE_MAX:
            raise LeftOut(f"the line has more than {LINE_MAX} characters")
        if line[0] in "#!;" or line[:3] == "// " or _HEADER.fullmatch(line):
            self.has_below |= bool(_BELOW.search(line))
            return []
        if _PRIVOXY_ACTIONS.fullmatch(line):
            self._is_blocking = "+block" in line
            return []
        if not self._is_blocking:
            raise LeftOut("the line is in a section that does not block")
        if (rules := self._zone.read(raw)) is not None:
            self._check_width(rules, may_be_private=True)
            return rules
        plain = _COMMENT.sub(r"\1", _HOSTS_COMMENT.sub(r"\1", line)).strip()
        rules = self._read_rules(plain)
        self._check_width(rules, may_be_private=False)
        return rules

    def _check_width(self, rules: Sequence[Found | FilterLine], *, may_be_private: bool) -> None:
        """Raise LeftOut if one of *rules* is too broad for this list."""
        if self._may_be_wide:
            return
        for rule in rules:
            is_standard = isinstance(rule, Found)
            check_address_width(rule.keys[0], may_be_private=may_be_private and is_standard)
            if isinstance(rule, Found):
                check_name_width(rule.keys[0])
            elif not rule.is_badfilter:
                check_width(rule)

    def _read_rules(self, plain: str) -> Sequence[Found | FilterLine]:
        if not plain:
            return []
        if (found := read_server_line(plain)) is not None:
            return found
        if is_filter(plain) or is_pi_hole_line(plain):
            return [read_filter(plain)]
        return read_plain_line(plain, has_below=self.has_below)


def _merge_data(before: Action, other: Action) -> Action:
    """Merge the local data of the actions *before* and *other*. A CNAME is never combined with
    other data."""
    rrsets = {rrset.rrtype: rrset for rrset in before.rrsets}
    if CNAME in rrsets:
        return before
    for rrset in other.rrsets:
        if rrset.rrtype == CNAME:
            continue
        known = rrsets.get(rrset.rrtype)
        rdatas = dict.fromkeys((*(known.rdatas if known else ()), *rrset.rdatas))
        rrsets[rrset.rrtype] = RRset(rrset.rrtype, rrset.ttl_s, tuple(rdatas))
    return Action(ActionKind.DATA, TTL_S, tuple(rrsets.values()))


def exempt(names: Iterable[WireName]) -> Iterator[tuple[RuleKey, Action]]:
    """Yield PASSTHRU rules for *names* and all names below them."""
    for name in dict.fromkeys(names):
        for key in keys_for(name, has_below=True):
            yield key, EXEMPT


def make_soa(serial: int) -> RRset:
    """Return a placeholder SOA for a policy zone that was made from a block list."""
    return RRset(SOA, TTL_S, (b"\0\0" + struct.pack("!5I", serial, 0, 0, 0, 0),))
