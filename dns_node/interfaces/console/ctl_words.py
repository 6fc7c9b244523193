"""Finds the options and the text among the shell arguments of ``ctl``."""

import re
from collections.abc import Iterable, Iterator, Sequence
from typing import Final

END_OF_OPTIONS: Final = "--"
_VERB: Final = re.compile(r"[\s\ufeff\u200b\u2060]*+[^\s:]++(?:[ \t]*:)?+(?!\s*\?\s*$)")
_LINE_OPTION: Final = re.compile(
    r"--?(?:view|zone|ttl|reason|wait|if[-_]revision|operation)(?P<needs_value>)"
    r"|-{0,2}(?:(?:view|zone|ttl|reason|wait|if[-_]revision|operation)=.*"
    r"|dry[-_]?run|force|name[-_]only)",
    re.IGNORECASE | re.DOTALL,
)
"""The options of the verbs that take text."""
_BEFORE_TEXT: Final = re.compile(
    r"(?:kv[ :]+set (?:-- )?+\S+|comment[ :]+\S+ \S+|settings[ :]+(?:set )?identity\.\w+"
    r"|[a-z]+[ :]+(?:\S+ ){1,3}?(?:txt|spf))(?![^ ])",
    re.IGNORECASE,
)
"""The words before a text. Importing the verbs' own grammar would slow down every call."""


def without_options(words: Iterable[str]) -> Iterator[str]:
    """Yield the shell arguments *words*, without the options of verbs that take text."""
    unread = iter(words)
    for word in unread:
        option = _LINE_OPTION.fullmatch(word)
        if option is None:
            yield word
        elif option["needs_value"] is not None:
            next(unread, None)


def text_so_far(words: Sequence[str]) -> str | None:
    """Return the text in *words*, a verb and its first arguments: a value of KV SET, a comment or
    TXT data. It is '' if the next word begins the text, and None if that word is not text."""
    line = " ".join(" ".join(without_options(words)).split())
    before = _BEFORE_TEXT.match(line)
    return line[before.end() :] if before else None


def with_options(line: str, options: Sequence[str], *, is_interactive: bool = False) -> str:
    """Return *line* with *options* directly behind its verb, where neither an open quote nor ``--``
    can turn them into data."""
    verb = _VERB.match(line)
    if verb is None or not options:
        return line
    end = verb.end()
    if is_interactive and not line[end:].strip():
        end = len(verb[0].rstrip(";")) or end  # The node drops a semicolon only at the very end.
    return " ".join((line[:end], *map(_typed_option, options), line[end:]))


def _typed_option(option: str) -> str:
    name, equals, value = option.partition("=")
    escaped = re.sub(r'(["\\])', r"\\\1", value)
    return f'{name}="{escaped}"' if equals else name


def split_at_end_of_options(words: Sequence[str]) -> tuple[list[str], list[str]]:
    """Return the words before the first ``--``, and the rest, which begins with it."""
    end = words.index(END_OF_OPTIONS) if END_OF_OPTIONS in words else len(words)
    return list(words[:end]), list(words[end:])
