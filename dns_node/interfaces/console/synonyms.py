"""Other ways to write console lines. They apply only to a line that is invalid as it was typed.

In a phrase, ``|`` separates alternatives, ``NAME`` is a domain name with a dot, ``ADDRESS`` is an
IP address, ``TYPE`` is a record type, and ``WORD`` is any value. ``$`` means that only options
follow; otherwise the rest of the line is appended to the translation.
"""

import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import takewhile
from typing import Final, NamedTuple

from dns_node.diagnostics.suggestions import mistyped_keyword
from dns_node.service.actions.arguments import TYPE_NAMES
from dns_node.service.actions.tokens import Word, split_line
from dns_node.wire.names import reverse_name


def _by_synonym(synonyms: Mapping[str, str]) -> dict[str, str]:
    return {word: meant for meant, words in synonyms.items() for word in words.split()}


_VERBS: Final = _by_synonym({
    "ADD": "create insert new add-record",
    "REMOVE": "delete del rm erase",
    "SHOW": "get print display describe",
    "SEARCH": "find grep locate",
    "LOAD": "import load-zone",
    "EXPORT": "dump cat axfr list-zone",
    "WHY": "dig nslookup drill lookup resolve query explain trace",
    "UNDO": "revert",
    "ABORT": "cancel discard",
    "CHECK": "check-zone checkzone validate verify",
    "RELOAD": "reconfig",
    "HELP": "h man usage commands verbs apropos \\? \\h",
})  # fmt: skip
"""Verbs that take the same arguments as one of ours."""

_NOUNS: Final = _by_synonym({
    "ZONE": "zones domain",
    "ACCOUNT": "user",
    "MEMBER": "members node peer cluster",
    "DEVICE": "client",
    "VIEW": "views group",
    "POOL": "pools",
    "BLOCK": "blacklist denylist deny",
    "ALLOW": "whitelist allowlist",
    "LIST": "adlist blocklist",
    "LOCAL": "hosts",
    "ROUTE": "forward",
    "SETTINGS": "setting config conf configuration option",
    "CERTIFICATE": "cert",
    "UPSTREAMS": "upstream",
    "QUERIES": "querylog",
    "HISTORY": "changes changelog audit journal revisions",
    "STATUS": "info health stats statistics alarm alert",
})  # fmt: skip
"""Other names of the things that verbs manage. Plurals need no entry."""

_SUBCOMMANDS: Final = _by_synonym({
    "add": "add create new insert",
    "remove": "remove delete del rm drop erase",
    "show list get": "show get info status stats describe print display details",
    "list show": "list ls",
    "set": "set put change edit modify",
    "rename": "rename mv",
    "update": "refresh",
    "update set": "update",
    "enable": "enable",
    "disable": "disable",
    "pause": "pause suspend",
    "resume": "resume unpause",
    "renew": "renew",
})  # fmt: skip
"""Maps a word to the subcommands that it can stand for, before or after the noun."""

_LIST: Final = "list|ls|ll|dir"
_REMOVE: Final = "remove|delete|del|rm"
_CLEAR: Final = "flush|clear|purge|empty|wipe"
_PHRASES: Final = {
    "ZONE list": (
        "ls|ll|dir|list-zones|list-all-zones $",
        "ls -l|-a|-la|-al $",
        f"{_LIST}|show all zones $",
        f"{_LIST} all $",
    ),
    "ZONE add": ("addzone|add-zone|create-zone",),
    "ZONE remove": ("delzone|delete-zone|remove-zone",),
    "ZONE show NAME": (
        "zone|zonestatus|showzone|show-zone|status|info|serial NAME $",
        "show|get serial NAME $",
    ),
    "EXPORT NAME": (
        f"{_LIST}|records|view NAME $",
        f"{_LIST}|show|get records NAME",
        f"{_LIST}|show|get records in|of|for NAME",
        f"record|records|zone {_LIST} NAME",
        f"{_LIST}|export|dump zone NAME",
        "zone export|dump|records NAME",
    ),
    "LOAD": ("zone import|load", "import|load zone"),
    "CHECK": ("zone check", "check zone"),
    "RETRANSFER NAME": ("zone retransfer|refresh NAME", "refresh|retrieve NAME"),
    "SEARCH .": ("records $", f"{_LIST}|show|get records $", f"record|records {_LIST} $"),
    "ADD": ("update add", "record|records|rr add|create|new", "add|create|new record|rr"),
    "REMOVE": ("update delete|del", f"record|records|rr {_REMOVE}", f"{_REMOVE} record|records|rr"),
    "SETTINGS show NAME": ("get NAME $",),
    "SHOW NAME": (
        "record show|get NAME",
        "show|get record NAME",
        f"{_LIST} NAME",
        "ttl NAME $",
        "show|get ttl NAME $",
        "what is NAME $",
    ),
    "SHOW NAME TYPE": ("show|get|list TYPE NAME $", "show|get|list TYPE of|for NAME $"),
    "REPLACE NAME": ("set NAME", "record set|replace NAME", "set|replace record NAME"),
    "SETTINGS set WORD": ("set WORD",),
    "WHY NAME": ("host|test|-q NAME", "is NAME blocked|blocked? $"),
    "WHY NAME TYPE": ("dig|drill|nslookup|lookup|resolve|query TYPE NAME",),
    "WHY ADDRESS": ("dig -x ADDRESS", "host ADDRESS"),
    "DNSSEC NAME": ("dnssec status|show|info|keys|ds NAME", "ds NAME", "show dnssec|ds NAME"),
    "DNSSEC NAME on": (
        "dnssec on|enable|sign NAME",
        "dnssec NAME enable|sign",
        "enable dnssec NAME",
        "sign|secure-zone NAME",
        "sign zone NAME",
        "zone sign NAME",
    ),
    "DNSSEC NAME off": (
        "dnssec off|disable|unsign NAME",
        "dnssec NAME disable|unsign",
        "disable dnssec NAME",
        "unsign|disable-dnssec NAME",
    ),
    "DNSSEC NAME roll": ("dnssec roll|rollover NAME", "dnssec NAME rollover", "rollover NAME"),
    "DNSSEC NAME roll WORD": ("rollover WORD NAME",),
    "DELEGATE NAME status": ("delegate status|show NAME",),
    "BLOCK list": ("blocked $", f"{_LIST}|show blocked"),
    "ALLOW list": ("allowed $", f"{_LIST}|show allowed"),
    "QUERIES": ("tail|-t $", "query log $"),
    "SETTINGS show recursion.upstreams": ("forwarders $", f"{_LIST}|show|get forwarders $"),
    "BLOCK remove": ("unblock",),
    "ALLOW remove": ("unallow",),
    "BLOCKING pause": ("pause blocking", "pause"),
    "BLOCKING pause WORD": ("disable blocking WORD", "blocking disable|off WORD"),
    "BLOCKING resume": ("blocking on|enable", "enable blocking", "resume|unpause $"),
    "LIST update": ("gravity|updategravity|-g $", "update gravity", "gravity update"),
    "FLUSH all": (f"{_CLEAR} cache|caches|dns $", f"cache {_CLEAR} $", "flushdns|flush-cache $"),
    "FLUSH name NAME": ("flushname NAME", f"cache {_CLEAR} NAME", f"{_CLEAR} cache NAME"),
    "FLUSH subtree": ("flushtree",),
    "ACCOUNT add": ("useradd|adduser",),
    "ACCOUNT remove": ("userdel|deluser",),
    "ACCOUNT list": ("tokens $", f"{_LIST}|show tokens|tsig", f"token|tokens|tsig {_LIST}"),
    "MEMBER list": ("cluster nodes|members",),
    "STATUS": (
        "ping|version|--version|-v|about $",
        "show|get version|leader $",
        "cluster health|status|info",
        "leader $",
        "who is leader $",
        "who is the leader $",
    ),
    "STATUS full": ("uptime|metrics|stats|statistics $",),
    "UNDO": ("undo|revert last $",),
    "HISTORY NAME": ("diff|log NAME $",),
    "RELOAD": ("reload $",),
    "BEGIN": ("begin|start transaction $",),
    "COMMIT": ("commit transaction $",),
    "ABORT": ("rollback $", "rollback|abort transaction $"),
}
"""Maps the beginning of a regular line to the phrases that can mean nothing else."""

_GUESSES: Final = {
    "REPLACE: NAME": ("update|change|modify|edit NAME", "update|change|modify|edit record NAME"),
    "ADD: NAME": ("NAME",),
    "SHOW NAME": ("NAME",),
    "SEARCH ADDRESS": ("ADDRESS $",),
    "LOCAL add NAME ADDRESS": ("local|host NAME ADDRESS", "NAME ADDRESS", "ADDRESS NAME"),
    "ROUTE add NAME": ("forward|route NAME", "forward|route NAME to"),
    "WHY NAME": ("blocked|ping NAME",),
    "FLUSH name NAME": ("flush|purge NAME",),
    "FLUSH subtree NAME": ("flush|purge NAME",),
    "FLUSH all": ("flush|flushall|purge $",),
    "BLOCKING pause": ("blocking off|disable|stop", "disable|stop blocking", "disable"),
    "BLOCKING resume": ("enable",),
    "BLOCK add NAME": ("blocklist|disallow|ban|-b NAME",),
    "ALLOW add NAME": ("permit|-w NAME",),
    "ALLOW remove NAME": ("disallow NAME",),
    "SETTINGS WORD default": ("settings reset|unset WORD",),
    "KV set": ("put",),
    "QUERIES": ("log|logs $", "show log|logs $"),
    "HISTORY": ("log|logs $", "show log|logs $"),
    "BEGIN": ("start|transaction|multi $",),
    "COMMIT": ("exec $",),
    "UNDO WORD": ("rollback WORD",),
}
"""Like `_PHRASES`, for phrases that may mean something else. They are suggested, and never run."""

_ADD_MARKS: Final = dict.fromkeys(("VIEW", "DEVICE", "LOCAL", "ROUTE"), "[.:]") | {"LIST": "://"}
"""Maps a verb to a pattern for arguments which suggest that its subcommand ``add`` is missing."""
_PROGRAMS: Final = ("rndc", "pdnsutil", "pdns_control", "pihole", "etcdctl", "redis-cli")
"""The names of other servers' tools, which may precede a line."""
_NAME: Final = re.compile(r"[\w*][\w-]*\.[\w.-]*")
_WHOLE_OPTION: Final = re.compile(r"-*(?:dry-run|force|name-only|[a-z-]+=.*)", re.I | re.DOTALL)


class Reading(NamedTuple):
    """A line in regular words. *may_write* is false if it is too uncertain for a change."""

    words: Sequence[Word]
    may_write: bool = True


def verb_for(word: str) -> str:
    """Return the name of the verb that *word* is a synonym of, or ''."""
    word = word.lower()
    for meant, phrases in _PHRASES.items():
        if any(word in phrase.split("|") for phrase in phrases if " " not in phrase):
            return meant.split()[0]
    return _VERBS.get(word) or noun_for(word, ())


def readings(words: Sequence[Word], keywords: Mapping[str, Collection[str]]) -> Iterator[Reading]:
    """Yield what the line *words* can stand for, the most specific first. *keywords* has the
    keywords of each verb."""
    if _pdnsutil_record(words):
        return
    head, options = _take_options(words)
    first = head[0].raw.lower()
    if first == "account" and head[2:] and head[1].raw.lower() in ("list", "ls"):
        return  # The line may be meant as a change of the account named "list".
    is_record = any(word.raw.upper() in TYPE_NAMES for word in head[2:5])
    is_record |= any(reverse_name(word.raw) for word in head[2:3])
    # In "ADD client 192.0.2.1", the second word is the name of a record with a mistake.
    if len(head) > 1 and first in _SUBCOMMANDS and not is_record:
        swapped = list(_with_subcommand(head[1], head[0], [*options, *head[2:]], keywords))
    else:
        swapped = []
    yield from map(Reading, _translate(_PHRASES, head, options))
    yield from swapped
    if first in _VERBS and not swapped:
        yield Reading([*split_line(_VERBS[first]), *options, *head[1:]])
    if first not in _VERBS and (verb := noun_for(first, keywords)):
        second = ""
        if len(head) > 1:
            second = head[1].raw.lower()
            yield from _with_subcommand(head[0], head[1], [*options, *head[2:]], keywords)
        if verb != words[0].raw.upper():
            # "user revoke admin" must not create the account "revoke".
            is_certain = second in keywords[verb] or (first in _NOUNS and "." in second)
            yield Reading([*split_line(verb), *options, *head[1:]], is_certain)


def guesses(
    words: Sequence[Word], keywords: Mapping[str, Collection[str]]
) -> Iterator[Sequence[Word]]:
    """Yield the lines that the ambiguous line *words* may have been meant as."""
    if record := _pdnsutil_record(words):
        yield record
        return
    head, options = _take_options(words)
    listed = list(_translate(_GUESSES, head, options))
    yield from listed
    verb = noun_for(head[0].raw, keywords)
    if not listed and _lacks_add(verb, head[1:], keywords):
        yield [*split_line(f"{verb} add"), *options, *head[1:]]
    if head[0] is not words[0]:
        yield [*split_line(head[0].raw.upper()), *options, *head[1:]]


def _pdnsutil_record(words: Sequence[Word]) -> list[Word]:
    """Translate ``pdnsutil add-record ZONE NAME TYPE [TTL] DATA``; return [] for any other line.
    The result is only a guess, because NAME may be relative or absolute."""
    head, options = _take_options(words)
    if len(head) < 5 or (words[0].raw.lower(), head[0].raw.lower()) != ("pdnsutil", "add-record"):
        return []
    _, zone, name, rrtype, *data = head
    if not _fits("TYPE", rrtype):
        return []
    apex, owner = zone.text.lower().rstrip("."), name.text.lower().rstrip(".")
    if owner in ("", "@"):
        owner = apex
    elif not f".{owner}".endswith(f".{apex}"):
        owner = f"{owner}.{apex}"
    ttl = []
    if len(data) == 2 and data[0].raw.isdigit():
        ttl = [data.pop(0)]
    if rrtype.raw.upper() != "TXT":
        data = split_line(" " + " ".join(word.text for word in data))
    return [*split_line("ADD:"), *options, Word(owner, owner), *ttl, rrtype, *data]


def _lacks_add(
    verb: str, arguments: Sequence[Word], keywords: Mapping[str, Collection[str]]
) -> bool:
    """Return whether *arguments* have an address, a name or a URL, but no subcommand before it."""
    mark = _ADD_MARKS.get(verb)
    if mark is None or not any(re.search(mark, each.raw) for each in arguments):
        return False
    return not mistyped_keyword(arguments[0].raw, (*keywords[verb], *keywords, *_SUBCOMMANDS))


def _take_options(words: Sequence[Word]) -> tuple[list[Word], list[Word]]:
    """Return *words* without a program's name and the options that ``ctl`` puts after the first
    word, and these options."""
    options = list(takewhile(_is_option, words[1:]))
    rest = list(words[1 + len(options) :])
    if rest and words[0].raw.lower() in _PROGRAMS:
        return rest, options
    return [words[0], *rest], options


def _is_option(word: Word) -> bool:
    return _WHOLE_OPTION.fullmatch(word.raw) is not None


def noun_for(word: str, verbs: Collection[str]) -> str:
    """Return the verb that manages what *word* names, such as ACCOUNT for "users", or ''."""
    word = word.lower().removesuffix(":")
    for each in (word, word.removesuffix("s")):
        if each in _NOUNS:
            return _NOUNS[each]
        if each.upper() in verbs:
            return each.upper()
    return ""


def _with_subcommand(
    noun: Word, subcommand: Word, rest: Sequence[Word], keywords: Mapping[str, Collection[str]]
) -> Iterator[Reading]:
    verb = noun_for(noun.raw, keywords)
    if not keywords.get(verb):
        return
    meanings = _SUBCOMMANDS.get(subcommand.raw.lower(), "").split()
    for meant in meanings:
        if meant in keywords[verb]:
            yield Reading([*split_line(f"{verb} {meant}"), *rest])
    if "show" in meanings and all(map(_is_option, rest)):
        yield Reading([*split_line(verb), *rest], may_write=False)


def _translate(
    table: Mapping[str, Sequence[str]], words: Sequence[Word], options: Sequence[Word]
) -> Iterator[list[Word]]:
    for meant, phrases in table.items():
        for phrase in phrases:
            parts = phrase.removesuffix("$").split()
            if len(words) < len(parts) or not all(map(_fits, parts, words, strict=False)):
                continue
            rest = words[len(parts) :]
            if phrase.endswith("$") and not all(map(_is_option, rest)):
                continue
            values = dict(zip(parts, words, strict=False))
            verb, *others = split_line(meant)
            filled = (values[each.raw] if each.raw.isupper() else each for each in others)
            yield [verb, *options, *filled, *rest]


def _fits(part: str, word: Word) -> bool:
    match part:
        case "NAME":
            return bool(_NAME.fullmatch(word.raw)) and not reverse_name(word.raw)
        case "ADDRESS":
            return bool(reverse_name(word.raw))
        case "TYPE":
            return word.raw.upper() in (*TYPE_NAMES, "SOA")
        case "WORD":
            return not word.raw.startswith("-") and not _is_option(word)
    return word.raw.lower() in part.split("|")
