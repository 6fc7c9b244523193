"""Converts published block lists to the rules of a policy zone.

- Hosts files and plain lists block exactly the listed names: ``0.0.0.0 ads.example``,
  ``ads.example``
- Ad blocker, dnsmasq and Unbound rules also block all names below: ``||ads.example^``
- Response policy zones specify an action for each rule: ``ads.example CNAME .``

The format is detected line by line, so a list may mix formats.
"""

import codecs
import re
import struct
from collections.abc import Collection, Iterable, Iterator
from typing import Final

from dns_node.resolver.policy.ad_filters import is_filter, read_filter
from dns_node.resolver.policy.line_forms import ZONE, Form, find_runs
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
    compose_rules,
)
from dns_node.resolver.policy.server_lines import read_plain_line, read_server_line
from dns_node.resolver.policy.wide_rules import TOO_WIDE, find_too_wide
from dns_node.resolver.policy.zone_lines import ZoneLines
from dns_node.wire.names import NAME_OCTETS_MAX, name_text, parse_name, plain_names
from dns_node.wire.rrset import RRset, WireName
from dns_node.wire.rrtypes import CNAME, SOA

LINE_MAX: Final = 4000
"""Maximum line length in characters. Longer lines are skipped as garbage."""
EXAMPLE_MAX: Final = 80

_ENCODINGS: Final = (
    (codecs.BOM_UTF8, "utf-8"),
    (codecs.BOM_UTF16_LE, "utf-16-le"),
    (codecs.BOM_UTF16_BE, "utf-16-be"),
)
_BELOW: Final = re.compile(r"syntax:.*(wildcard|including)", re.IGNORECASE)
"""Matches the header comment with which a plain list declares that its entries include
subdomains."""
_COMMENT: Final = re.compile(r"(?:^|\s)#.*|\s;.*")
_END_CHARACTERS: Final = 8
_QNAME: Final = bytes((Trigger.QNAME,))


def decode_list(octets: bytes) -> str:
    """Return the text of a file, which may begin with a byte order mark."""
    for mark, encoding in _ENCODINGS:
        if octets.startswith(mark):
            return octets[len(mark) :].decode(encoding, errors="replace")
    return octets.decode(errors="replace")


def is_web_page(text: str) -> bool:
    """Return whether *text* is an HTML page, such as a captive portal, instead of a list. No list
    begins with a tag."""
    return text.lstrip("\ufeff \t\r\n").startswith("<")


def read_list(text: str, left_out: SkippedRules) -> dict[RuleKey, Action]:
    """Parse the list *text* into rules. Lines that can't be enforced are recorded in *left_out*."""
    found = _read(text, left_out)
    for names in found.blocked:
        parts = "..".join([*names, ""]).encode().split(b".")[:-1]
        found.rules |= dict.fromkeys(plain_names(parts, _QNAME), BLOCK)
    return found.rules


def compose_list(apex: WireName, text: str, left_out: SkippedRules) -> Iterator[str]:
    """Parse the list *text* and yield its rules as zone file text for the policy zone *apex*, many
    lines per chunk. Equivalent to `read_list` followed by `compose_rules`, but faster."""
    found = _read(text, left_out)
    yield from compose_rules(apex, found.rules.items())
    rest = f".{name_text(apex).removeprefix('.')} {TTL_S} CNAME .\n"
    characters_max = NAME_OCTETS_MAX - 1 - len(apex)
    while found.blocked:  # Freeing all names at once would hold up other threads.
        names = found.blocked.pop()
        yield rest.join([name for name in names if len(name) <= characters_max] + [""])


class _Rules:
    """The rules of a list while it is being parsed.

    Names blocked by lines in the common formats are kept as text, without the final dot, in the
    chunks of *blocked*. All other rules are in *rules*. If a name is in both, *blocked* wins.
    """

    def __init__(self) -> None:
        self.blocked: list[list[str]] = []
        self.rules: dict[RuleKey, Action] = {}
        self._ruled: set[str] = set()

    def block(self, names: list[str]) -> None:
        """Block the *names* that have no rule yet."""
        fresh = dict.fromkeys(names)
        self.blocked.append([name for name in fresh if name not in self._ruled])
        self._ruled.update(fresh)

    def put(self, found: Found) -> None:
        """Add a rule unless its key already has one. Local data for the same name is merged."""
        for key in found.keys:
            before = self.rules.setdefault(key, found.action)
            if found.action != BLOCK:
                self._ruled.add(_text_of(key))
            if before.rrsets and before != found.action:
                self.rules[key] = _merge_data(before, found.action)

    def remove(self, keys: Collection[RuleKey]) -> None:
        """Remove the rules with these *keys*."""
        for key in keys:
            self.rules.pop(key, None)
        if gone := set(map(_text_of, keys)):
            self.blocked = [[name for name in chunk if name not in gone] for chunk in self.blocked]

    def remove_below(self, names: set[WireName]) -> None:
        """Remove the rules for *names* and for all below them."""
        self.rules = {key: each for key, each in self.rules.items() if not _is_covered(key, names)}
        # Cheap suffix test first: only names that pass it are parsed and checked.
        ends = {name_text(name)[:-1][-_END_CHARACTERS:] for name in names}
        short = tuple(end for end in ends if len(end) < _END_CHARACTERS)
        for chunk in self.blocked:
            chunk[:] = [
                name
                for name in chunk
                if not (name[-_END_CHARACTERS:] in ends or name.endswith(short))
                or not _is_covered(_QNAME + parse_name(name), names)
            ]

    def drop_duplicates(self) -> None:
        """Remove the individually parsed rules for names that the fast path has blocked too."""
        keys = {_text_of(key): key for key in self.rules} if self.blocked else {}
        for names in self.blocked if keys else ():
            for name in keys.keys() & names:
                del self.rules[keys.pop(name)]


def _text_of(key: RuleKey) -> str:
    """Return the name of a QNAME rule as text without the final dot, or '' for other triggers."""
    return name_text(key[1:])[:-1] if key[0] == Trigger.QNAME else ""


def _read(text: str, left_out: SkippedRules) -> _Rules:
    rules, lines, others = _Rules(), _LineParser(), list[Found]()
    for form, run in find_runs(text.removeprefix("\ufeff")):
        if form is not None and not lines.is_special(form):
            rules.block(lines.read_run(form, run, left_out))
            continue
        for line in run.splitlines():
            try:
                found = lines.read(line)
            except LeftOut as error:
                left_out.add(line.strip()[:EXAMPLE_MAX], str(error))
                continue
            for each in found:
                if each.rank is Rank.PLAIN and not each.is_cancelled:
                    rules.put(each)
                else:
                    others.append(each)
    _apply_priorities(rules, others)
    rules.drop_duplicates()
    return rules


class _LineParser:
    """Parses lines in any supported format, and keeps the state by which earlier lines affect later
    ones."""

    def __init__(self) -> None:
        self._zone = ZoneLines()
        self._has_below = False

    def is_special(self, form: Form) -> bool:
        """Return whether earlier lines change the meaning of lines in *form*, so that they can't be
        parsed in bulk. This happens after zone file directives, or a header that includes
        subdomains."""
        return not self._zone.is_plain if form is ZONE else self._has_below and not form.has_below

    def read_run(self, form: Form, run: str, left_out: SkippedRules) -> list[str]:
        """Return the names, without the final dot, that are blocked by *run*, consecutive lines in
        the format *form*."""
        names: list[str] = form.name.findall(run.lower())
        if form is ZONE:
            self._zone.note_owner(names[-1])
        if wide := find_too_wide(names):
            for name, line in zip(names, run.splitlines(), strict=True):
                if name in wide:
                    left_out.add(line, TOO_WIDE)
            names = [name for name in names if name not in wide]
        return names + ["*." + name for name in names] if form.has_below else names

    def read(self, raw: str) -> list[Found]:
        """Parse one line into rules. Raises LeftOut if the line must be skipped."""
        line = raw.strip()
        if not line:
            return []
        if len(line) > LINE_MAX:
            raise LeftOut(f"the line has more than {LINE_MAX} characters")
        if line[0] in "#!;" or line[:3] == "// " or re.match(r"\[[\w .-]+\]$", line):
            self._has_below |= bool(_BELOW.search(line))
            return []
        if (found := self._zone.read(raw)) is not None:
            return found
        plain = _COMMENT.sub("", line).strip()
        if (found := read_server_line(plain)) is not None:
            return found
        if is_filter(line):
            return read_filter(line)
        return read_plain_line(plain, has_below=self._has_below)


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


def _apply_priorities(known: _Rules, others: list[Found]) -> None:
    """Apply the ad blocker rules in *others* to the rules in *known*, in order of priority.

    *others* holds exceptions (``@@``), ``$important`` rules, and ``$badfilter`` rules, which cancel
    another rule. Exceptions and important rules also override rules for more specific names.
    """
    cancelled = {
        (key, each.rank is Rank.EXCEPTION)
        for each in others
        if each.is_cancelled
        for key in each.keys
    }
    known.remove([key for key, is_exception in cancelled if not is_exception])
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
            known.remove_below(names)
        known.remove(stronger)
        known.rules |= stronger
    for each in others:
        if each.rank is Rank.UNLESS_BLOCKED:
            for key in each.keys:
                known.rules.setdefault(key, each.action)


def _is_covered(key: RuleKey, names: set[WireName]) -> bool:
    return key[0] == Trigger.QNAME and is_below(key, names)


def exempt(names: Iterable[WireName]) -> Iterator[tuple[RuleKey, Action]]:
    """Yield PASSTHRU rules for *names* and all names below them."""
    for name in dict.fromkeys(names):
        for key in keys_for(name, has_below=True):
            yield key, EXEMPT


def make_soa(serial: int) -> RRset:
    """Return a placeholder SOA for a policy zone that was made from a block list."""
    return RRset(SOA, TTL_S, (b"\0\0" + struct.pack("!5I", serial, 0, 0, 0, 0),))
