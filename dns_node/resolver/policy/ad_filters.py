"""Parses ad blocker filter rules, as far as they can be enforced through DNS.

``||ads.example^`` matches the name and all names below it, a leading ``@@`` makes the rule an
exception, and ``$`` introduces its modifiers. See AdGuard's "DNS filtering rules syntax".
"""

import re
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from typing import Final

from dns_node.resolver.policy.filter_options import keys_of_expression, read_record, read_type
from dns_node.resolver.policy.filters import (
    NODATA,
    Choice,
    Filter,
    FilterLine,
    Rank,
    parse_network,
)
from dns_node.resolver.policy.list_rules import BLOCK, EXEMPT, LeftOut, key_of_address, keys_for
from dns_node.resolver.policy.pi_hole_lines import is_pi_hole_line, read_pi_hole_line
from dns_node.resolver.policy.rpz_rules import Action, RuleKey, SkippedRules, Trigger, rule_text
from dns_node.resolver.policy.wide_rules import TOO_WIDE, check_name_width, is_top_level_domain
from dns_node.wire.names import ParseError, name_text, parse_name
from dns_node.wire.rrset import WireName

PATTERN_MIN: Final = 3
_FOR_PAGES: Final = "the rule filters the contents of web pages"
_FOR_URLS: Final = "the rule matches parts of web addresses, not domain names"
_BROWSER_MODIFIER: Final = "the rule has a modifier that can't be enforced through DNS"
FOR_BROWSERS: Final = (_FOR_PAGES, _FOR_URLS, _BROWSER_MODIFIER)
"""The reasons for leaving out a rule that other DNS servers can't enforce either."""

_COSMETIC_RULE: Final = re.compile(r"#@?[$%?]{0,2}#|\$@?\$")
_EXPRESSION: Final = re.compile(r"/(.+?)/(?:\$([a-zA-Z~].*))?")
_START: Final = re.compile(r"\|\||\|?(?:[a-z]*\*?:)?//|\|", re.IGNORECASE)
_END: Final = re.compile(r"(?:\^\*?\|?|/\*?\|?|\|)$")
_BODY: Final = re.compile(r"[\w.*-]+")
_NAME: Final = re.compile(r"[^\W_](?:[\w-]*\.)+[\w-]+")
_PART: Final = re.compile(r"-[\w.-]+|[._][\w.-]+[._-]|[\w.-]+-")
"""Part of a name, such as ``-ads.`` or ``.tracking.``."""
_ADDRESS_START: Final = re.compile(r"((?:[0-9]{1,3}\.){2,3})\*?")
_MARKS: Final = frozenset("|^/$@*:")
_FLAGS: Final = frozenset(
    {"", "all", "document", "doc", "match-case", "network", "important", "badfilter"}
)
"""Modifiers without a value. Most don't narrow a rule at the DNS level: they apply to a whole site,
or are irrelevant to domain names."""
_SETTINGS: Final = frozenset({"client", "ctag", "denyallow", "dnsrewrite", "dnstype"})
_ERRORS: Final = frozenset({"NXDOMAIN", "REFUSED", "SERVFAIL"})
_REWRITTEN_TYPES: Final = frozenset(
    {"A", "AAAA", "CNAME", "HTTPS", "MX", "PTR", "SRV", "SVCB", "TXT"}
)
_OPTIONAL_TYPES: Final = {str(read_type(each)) for each in ("AAAA", "ANY", "HTTPS", "SVCB")}
"""Types that clients can do without, so that a list may block them for all names."""


def is_filter(line: str) -> bool:
    """Return whether *line* is unambiguously in ad blocker syntax."""
    if line[:2] in ("||", "@@") or _COSMETIC_RULE.search(line):
        return True
    pattern, dollar, _ = line.removeprefix("*.").partition("$")
    is_part = _PART.fullmatch(line) is not None
    return len(pattern.split()) <= 1 and (is_part or not _MARKS.isdisjoint(pattern + dollar))


def read_filter(line: str) -> FilterLine:
    """Parse *line*, a rule of an ad blocker or of Pi-hole. Raises LeftOut if it is invalid, or only
    a browser could enforce it."""
    if _COSMETIC_RULE.search(line):
        raise LeftOut(_FOR_PAGES)
    if is_pi_hole_line(line):
        return read_pi_hole_line(line)
    rule = line.removeprefix("@@")
    if expression := _EXPRESSION.fullmatch(rule):
        pattern, options = f"/{expression[1]}/", expression[2] or ""
        keys = _keys_of_slashed(expression[1])
    else:
        pattern, _, options = rule.partition("$")
        keys = _keys_of_pattern(pattern := pattern.lower())
    modifiers = _read_modifiers(options)
    is_badfilter = modifiers.pop("badfilter", None) is not None
    found = _make_filter(line, modifiers)
    if keys[0][0] == Trigger.IP and (
        found.depends_on_type or found.is_personal or found.action not in (BLOCK, EXEMPT)
    ):
        raise LeftOut("a rule for an IP address can't have these modifiers")
    words = [f"${name}={sorted(value.split('|'))}" for name, value in sorted(modifiers.items())]
    identity = "@@" * (rule != line) + pattern + "".join(words)
    is_short = not expression and keys[0][0] == Trigger.PATTERN and _is_short(pattern)
    return FilterLine(keys, found, identity, is_badfilter, is_short)


def _is_short(pattern: str) -> bool:
    start = _START.match(pattern)
    body = _END.sub("", pattern[start.end() if start else 0 :])
    return len(body.replace("*", "")) < PATTERN_MIN


def check_width(found: FilterLine) -> None:
    """Raise LeftOut if only the operator may have the rule *found*, because it matches too much."""
    if found.is_short:
        raise LeftOut(TOO_WIDE)
    rule = found.filter
    networks = [parse_network(each) for each in rule.clients.included]
    is_for_few = bool(networks) and all(
        each is None or each.prefixlen >= (24 if each.version == 4 else 64) for each in networks
    )
    is_optional = bool(rule.types.included) and _OPTIONAL_TYPES.issuperset(rule.types.included)
    if (is_for_few or is_optional or rule.views.included) and not rule.action.rrsets:
        return
    check_name_width(found.keys[-1], is_inverted=rule.is_inverted)


def without_wide(
    apex: WireName, rules: Iterable[tuple[RuleKey, Action]], left_out: SkippedRules
) -> Iterator[tuple[RuleKey, Action]]:
    """Yield the *rules* of the policy zone *apex*, except overly broad ones, which are recorded in
    *left_out*."""
    for key, action in rules:
        try:
            if key[0] == Trigger.FILTER:
                check_width(read_filter(key[1:].decode()))
            else:
                check_name_width(key)
        except LeftOut as error:
            left_out.add(rule_text(apex, key), str(error))
        else:
            yield key, action


def _read_modifiers(options: str) -> dict[str, str]:
    modifiers = {}
    for option in re.split(r"(?<!\\),", options):
        name, _, value = option.strip().partition("=")
        name = name.lower()
        if name not in _SETTINGS and (name not in _FLAGS or value):
            raise LeftOut(_BROWSER_MODIFIER)
        if name in _SETTINGS and name != "dnsrewrite" and not value:
            raise LeftOut(f"the modifier {name} has no value")
        if name:
            modifiers[name] = value.replace("\\,", ",")
    return modifiers


def _make_filter(line: str, modifiers: dict[str, str]) -> Filter:
    is_exception = line.startswith("@@")
    rank = Rank.EXCEPTION if is_exception else Rank.PLAIN
    if "important" in modifiers:
        rank = Rank.IMPORTANT_EXCEPTION if is_exception else Rank.IMPORTANT
    action, rewrite = BLOCK, modifiers.get("dnsrewrite")
    if rewrite is not None:
        action, rewrite = _read_rewrite(rewrite)
    return Filter(
        line,
        EXEMPT if is_exception else action,
        rank,
        types=_read_choice(modifiers.get("dnstype"), lambda text: str(read_type(text))),
        sees_aliases=True,
        clients=_read_choice(modifiers.get("client"), _unquoted),
        views=_read_choice(modifiers.get("ctag"), lambda text: text.lower().replace("-", "_")),
        spared=_read_domains(modifiers.get("denyallow", "")),
        rewrite=rewrite,
    )


def _read_choice(value: str | None, read: Callable[[str], str]) -> Choice:
    """Parse a value such as ``a|b|~c``, each item with *read*."""
    items = re.split(r"(?<!\\)\|", value) if value else []
    if not all(item.strip("~'\"") for item in items):
        raise LeftOut("a modifier has an empty value")
    return Choice(
        tuple(read(item) for item in items if item[0] != "~"),
        tuple(read(item[1:]) for item in items if item[0] == "~"),
    )


def _unquoted(text: str) -> str:
    if text[0] == text[-1] and text[0] in "'\"":
        text = text[1:-1]
    return re.sub(r"\\(.)", r"\1", text)


def _read_domains(value: str) -> tuple[str, ...]:
    domains = []
    for text in filter(None, value.split("|")):
        if text[0] == "~":
            raise LeftOut("the domains of denyallow can't be negated")
        with suppress(ParseError):  # List authors also put comments in this modifier.
            domains.append(name_text(parse_name(text))[:-1])
    return tuple(domains)


def _read_rewrite(value: str) -> tuple[Action, str]:
    """Return the action for a value of ``$dnsrewrite``, and that value in its long form."""
    if ";" not in value:
        if value in (*_ERRORS, "NOERROR", ""):
            value = f"{value or 'NOERROR'};;"
        elif (network := parse_network(value)) is not None:
            value = f"NOERROR;{'A' if network.version == 4 else 'AAAA'};{value}"
        elif _NAME.fullmatch(value):
            value = f"NOERROR;CNAME;{value}"
    if value.count(";") < 2:
        raise LeftOut("the value of dnsrewrite is invalid")
    rcode, rrtype, data = value.split(";", 2)
    rcode, rrtype = rcode.upper(), rrtype.upper()
    if rcode in _ERRORS:
        return BLOCK, rcode
    if rcode != "NOERROR" or (rrtype not in _REWRITTEN_TYPES and rrtype + data):
        raise LeftOut("this kind of dnsrewrite is not supported")
    if rrtype == "CNAME" and not _NAME.fullmatch(data.removesuffix(".")):
        raise LeftOut("the value of dnsrewrite is invalid")
    if not rrtype:
        return NODATA, ""
    return read_record(read_type(rrtype), data), f"{rrtype};{data}"


def _keys_of_slashed(text: str) -> tuple[RuleKey, ...]:
    if re.fullmatch(r"[\w.-]*/[\w./-]*", text):
        raise LeftOut(_FOR_URLS)
    return keys_of_expression(text)


def _keys_of_pattern(text: str) -> tuple[RuleKey, ...]:
    start = _START.match(text)
    begin = start[0] if start else ""
    body = text[len(begin) :]
    if begin and (prefix := _ADDRESS_START.fullmatch(body)):
        octets = prefix[1].count(".")
        body = f"{prefix[1]}{'0.' * (3 - octets)}0/{8 * octets}"
    if address := key_of_address(_END.sub("", body)):
        return (address,)
    end = _END.search(body)
    if end:
        body = body[: end.start()]
    if body == "*.*" or (not body.strip("*") and (body or not end)):
        return keys_for(parse_name("."), has_name=False, has_below=True)
    if begin and end and body == ".":
        return keys_of_expression("^$")  # A policy zone has no owner name for the root.
    if not _BODY.fullmatch(body) or (end and body[-1] == "."):
        raise LeftOut(_FOR_URLS)
    name = body.removeprefix("*.").removeprefix(".")
    is_whole = bool(end) or is_top_level_domain(name.rpartition(".")[2])
    if is_whole and "*" not in name and (begin or body != name or _NAME.fullmatch(body)):
        try:
            has_below = body != name or begin in ("||", "")
            keys = keys_for(parse_name(name), has_name=body == name, has_below=has_below)
        except ParseError as error:
            raise LeftOut(str(error)) from None
        if not keys:
            raise LeftOut("the name is too long")
        return keys
    if not body.isascii():
        raise LeftOut("a pattern must be written in ASCII")
    first = "" if body[0] == "*" or not begin else r"(^|\.)" if begin == "||" else "^"
    middle = body.strip("*").replace(".", r"\.").replace("*", ".*")
    return keys_of_expression(f"{first}{middle}{'$' * (bool(end) and body[-1] != '*')}")
