"""Splits a console line, or the arguments of ``ctl``, into words."""

import re
from collections.abc import Sequence
from typing import Final

import msgspec

_QUOTED: Final = re.compile(r'"((?:\\.|[^"\\])*+)"', re.DOTALL)
_WORD: Final = re.compile(rf'(\s*+)((?:[^\s"\\]++|\\.|{_QUOTED.pattern}|(")|\\)++|\Z)', re.DOTALL)
"""Also matches the end of the line, so that final white space is scanned only once."""
_QUOTED_ARGUMENT: Final = re.compile(rf"(?:[\w-]+=)?{_QUOTED.pattern}", re.DOTALL)
_OPENING_ARGUMENT: Final = re.compile(r'(?:[\w-]+=)?"(?:\\.|[^"\\])*+', re.DOTALL)
_ESCAPE: Final = re.compile(r'\\(["\\])')


class Word(msgspec.Struct, frozen=True, gc=False):
    """A word of a console line, or one shell argument."""

    text: str
    """The value, without the double quotes that keep it together."""
    raw: str
    """The word as it was typed, or as the shell passed it."""
    space: str = " "
    """The white space before the word."""
    is_quoted: bool = False
    """Whether the word begins with a double quote. It is then neither a keyword nor an option."""
    is_from_shell: bool = False
    has_open_quote: bool = False
    is_after_options: bool = False
    """Whether the word follows ``--``, which ends the options."""


def split_line(text: str) -> list[Word]:
    """Return the words of a typed line. Double quotes and backslashes keep words together."""
    return [
        Word(
            _unquote(raw) if '"' in raw else raw,
            raw,
            match[1],
            raw[0] == '"',
            has_open_quote=bool(match[4]),
        )
        for match in _WORD.finditer(text)
        if (raw := match[2])
    ]


def split_unfinished(text: str) -> list[Word]:
    """Like `split_line`, but a quote that is still open holds the rest of the line."""
    words = split_line(text)
    if not any(word.has_open_quote for word in words):
        return words
    *words, last = split_line(f'{text}"')
    return [*words, msgspec.structs.replace(last, raw=last.raw[:-1])]


def shell_words(arguments: Sequence[str]) -> list[Word]:
    """Return one word for each shell argument. A quoted text that the shell has split at its
    spaces, as it does in ``ctl $line``, is joined again."""
    joined: list[str] = []
    start = None
    for argument in arguments:
        joined.append(argument)
        if start is None:
            start = len(joined) - 1 if _OPENING_ARGUMENT.fullmatch(argument) else None
        elif '"' in _ESCAPE.sub("", argument):
            joined[start:], start = [" ".join(joined[start:])], None
    return list(map(shell_word, joined))


def shell_word(argument: str) -> Word:
    """Return one shell argument as one word. Double quotes around its whole value are removed."""
    text = _unquote(argument) if _QUOTED_ARGUMENT.fullmatch(argument) else argument
    return Word(text, argument, is_quoted=argument.startswith('"'), is_from_shell=True)


def raw_text(words: Sequence[Word]) -> str:
    """Return *words* as they were typed, with their quotes and the white space between them."""
    return "".join([word.space + word.raw if at else word.raw for at, word in enumerate(words)])


def quote(text: str) -> str:
    """Return *text* as it has to be typed to be read as one word."""
    if re.fullmatch(r'[^\s"]*[^\s"\\]', text):
        return text
    return '"' + re.sub(r'(["\\])', r"\\\1", text) + '"'


def _unquote(raw: str) -> str:
    if "\\" not in raw and raw.count('"') % 2 == 0:
        return raw.replace('"', "")
    return _QUOTED.sub(lambda match: _ESCAPE.sub(r"\1", match[1]), raw)
