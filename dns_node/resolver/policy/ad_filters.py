"""Parses ad blocker filter rules, as far as they can be enforced by domain name alone.

``||ads.example^`` matches the name and all names below it, a leading ``@@`` makes the rule an
exception, and ``$`` introduces its modifiers. See AdGuard's "DNS filtering rules syntax".
"""

import re
from typing import Final

from dns_node.resolver.policy.list_rules import (
    BLOCK,
    EXEMPT,
    Found,
    LeftOut,
    Rank,
    key_of_address,
    keys_for,
    keys_of,
)
from dns_node.resolver.policy.name_patterns import NamePatterns, PatternError
from dns_node.resolver.policy.rpz_rules import RuleKey, Trigger
from dns_node.resolver.policy.wide_rules import TOO_WIDE, is_pattern_too_wide, is_top_level_domain
from dns_node.wire.names import ParseError, is_subdomain, parse_name

_COSMETIC_RULE: Final = re.compile(r"#@?[$%?]{0,2}#|\$@?\$")
_EXPRESSION: Final = re.compile(r"/(.+)/(?:\$([a-z~][^/]*))?")
_START: Final = re.compile(r"\|\||\|?(?:[a-z]*\*?:)?//|\|", re.IGNORECASE)
_END: Final = re.compile(r"(?:\^\*?\|?|/\*?\|?|\|)$")
_BODY: Final = re.compile(r"[\w.*-]+")
_NAME: Final = re.compile(r"[^\W_](?:[\w-]*\.)+[\w-]+")
_MARKS: Final = frozenset("|^/$@*:")
_NEUTRAL_MODIFIERS: Final = frozenset(
    {"", "all", "document", "doc", "match-case", "network", "important"}
)
"""Modifiers that don't narrow a rule at the DNS level: they apply to a whole site, or are
irrelevant to domain names."""
_BLOCKING_REWRITE: Final = re.compile(
    r"(?:NXDOMAIN|REFUSED)(?:;;)?|(?:NOERROR;A+;)?(?:0\.0\.0\.0|::)", re.I
)
PATTERN_MIN: Final = 3


def is_filter(line: str) -> bool:
    """Return whether *line* is unambiguously in ad blocker syntax."""
    if line[:2] in ("||", "@@") or _COSMETIC_RULE.search(line):
        return True
    return " " not in line and not _MARKS.isdisjoint(line.removeprefix("*."))


def read_filter(line: str) -> list[Found]:
    """Parse the ad blocker rule *line* into name rules. Raises LeftOut if only a browser could
    enforce it."""
    if _COSMETIC_RULE.search(line):
        raise LeftOut("the rule filters the contents of web pages")
    rule = line.removeprefix("@@")
    is_exception = rule != line
    if expression := _EXPRESSION.fullmatch(rule):
        keys, options = _keys_of_expression(expression[1]), expression[2] or ""
    else:
        pattern, _, options = rule.partition("$")
        keys = _keys_of_pattern(pattern)
    names = dict[str, str](_split(each) for each in options.split(","))
    allowed = names.pop("denyallow", "")
    is_cancelled = names.pop("badfilter", None) is not None
    for name, value in names.items():
        _check_modifier(name, value, is_exception=is_exception)
    rank = Rank.EXCEPTION if is_exception else Rank.PLAIN
    if "important" in names:
        rank = Rank.IMPORTANT_EXCEPTION if is_exception else Rank.IMPORTANT
    found = Found(keys, EXEMPT if is_exception else BLOCK, rank, is_cancelled)
    return [found, *_allowed(keys, allowed.split("|"))]


def _split(option: str) -> tuple[str, str]:
    name, _, value = option.strip().partition("=")
    return name.lower(), value


def _check_modifier(name: str, value: str, *, is_exception: bool) -> None:
    """Raise LeftOut unless the modifier can be ignored without changing the meaning of the rule."""
    if name == "dnstype":
        others = [each.removeprefix("~").upper() for each in value.split("|") if each[:1] == "~"]
        if len(others) == value.count("|") + 1 and not {"A", "AAAA"} & set(others):
            return
        raise LeftOut("rules for some record types only are not supported")
    if name == "dnsrewrite" and not is_exception and _BLOCKING_REWRITE.fullmatch(value):
        return
    if name in ("client", "ctag"):
        raise LeftOut("rules for some clients only are not supported")
    if name not in _NEUTRAL_MODIFIERS or value:
        raise LeftOut(f"the modifier {name[:40]} can't be enforced through DNS")


def _keys_of_expression(text: str) -> tuple[RuleKey, ...]:
    try:
        if is_pattern_too_wide(text):
            raise LeftOut(TOO_WIDE)
    except PatternError as error:
        raise LeftOut(f"the regular expression can't be used: {error}") from None
    return (bytes((Trigger.PATTERN,)) + text.encode(),)


def _keys_of_pattern(text: str) -> tuple[RuleKey, ...]:
    start = _START.match(text)
    begin = start[0] if start else ""
    body = text[len(begin) :]
    if address := key_of_address(_END.sub("", body)):
        return (address,)
    end = _END.search(body)
    if end:
        body = body[: end.start()]
    if not _BODY.fullmatch(body) or (end and body[-1] == "."):
        raise LeftOut("the rule matches parts of web addresses, not domain names")
    name = body.removeprefix("*").removeprefix(".")
    is_whole = bool(end) or is_top_level_domain(name.rpartition(".")[2])
    if is_whole and "*" not in name:
        if body != name and body != f"*{name}":
            return keys_of(name, has_name=False, has_below=True)
        if begin == "||" or (not begin and _NAME.fullmatch(body)):
            return keys_of(name, has_below=True)
        if begin and body == name:
            return keys_of(name)
    if len(body.replace("*", "")) < PATTERN_MIN:
        raise LeftOut(TOO_WIDE)
    first = "" if body[0] == "*" or not begin else r"(^|\.)" if begin == "||" else "^"
    middle = body.strip("*").replace(".", r"\.").replace("*", ".*")
    return _keys_of_expression(f"{first}{middle}{'$' * (bool(end) and body[-1] != '*')}")


def _allowed(keys: tuple[RuleKey, ...], names: list[str]) -> list[Found]:
    """Return the exemptions for *names*, the ``denyallow`` list of a rule that blocks *keys*."""
    found = []
    for text in filter(None, names):
        try:
            name = parse_name(text)
        except ParseError:
            continue  # List authors also put comments in this modifier.
        if any(_matches(key, text) for key in keys):
            found.append(Found(keys_for(name, has_below=True), EXEMPT, Rank.UNLESS_BLOCKED))
    return found


def _matches(key: RuleKey, text: str) -> bool:
    if key[0] == Trigger.PATTERN:
        return NamePatterns((key[1:].decode(),)).find(text.lower()) is not None
    return key[0] == Trigger.QNAME and is_subdomain(parse_name(text), key[1:].removeprefix(b"\1*"))
