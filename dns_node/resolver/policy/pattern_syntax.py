r"""Translates the regular expressions of block lists for RE2 and for Rust's regex crate.

An expression may contain literals, ``.``, ``[a-z]``, ``[[:digit:]]``, ``\d``, groups, ``|``,
``* + ? {2,5}``, and the anchors ``^`` and ``$``. Case does not matter.

The two libraries disagree on ``a{,3}``, ``[a&&b]``, ``a**`` and more. So both get a translation
with only explicit sets of octets, groups, repetitions and anchors, for names in lower case.
"""

import string
from collections.abc import Sequence
from functools import lru_cache
from itertools import pairwise
from math import inf
from typing import Final, NamedTuple

import re2

SIZE_MAX: Final = 2100
"""Maximum size of one expression. Larger ones, such as ``(a{99}){99}``, are rejected."""
OCTETS_MAX: Final = 255
DEPTH_MAX: Final = 50

_MEMORY_OCTETS_MIN: Final = 8 << 20
_MEMORY_OCTETS_PER_STATE: Final = 500
_DIGITS: Final = frozenset("0123456789")
_WORD: Final = _DIGITS | frozenset("abcdefghijklmnopqrstuvwxyz_")
_HOST_NAME: Final = _WORD | frozenset(".-")
_LETTERS: Final = string.ascii_lowercase
_VISIBLE: Final = _LETTERS + string.digits + string.punctuation
_POSIX_CLASSES: Final = {
    "alnum": _LETTERS + string.digits, "alpha": _LETTERS, "blank": " \t", "digit": string.digits,
    "graph": _VISIBLE, "lower": _LETTERS, "print": _VISIBLE + " ", "punct": string.punctuation,
    "space": string.whitespace, "upper": _LETTERS, "word": _LETTERS + string.digits + "_",
    "xdigit": string.hexdigits.lower(),
}  # fmt: skip
_REPEATS: Final = {"*": (0, None), "+": (1, None), "?": (0, 1)}
_SIGNS: Final = {counts: sign for sign, counts in _REPEATS.items()}


class PatternError(ValueError):
    """The regular expression is invalid or unsupported. The message gives the reason."""


class Expression(NamedTuple):
    """A translated expression, or a part of one. *size* estimates the number of its NFA states.
    *length_min* is the fewest characters of a host name that it takes to match, or infinite."""

    text: str
    size: int = 1
    length_min: float = 0


def translate(pattern: str) -> Expression:
    """Return the translation of *pattern*. Raises PatternError if it is invalid or unsupported."""
    return _Parser(pattern).read()


class PatternSet:
    """Matches a name against all *expressions* at once, in linear time. Raises PatternError."""

    def __init__(self, expressions: Sequence[Expression]):
        options, size = re2.Options(), sum(each.size for each in expressions)
        options.encoding, options.log_errors = re2.Options.Encoding.LATIN1, False
        options.max_mem = _MEMORY_OCTETS_MIN + _MEMORY_OCTETS_PER_STATE * size
        self._set = re2.Set.SearchSet(options)
        try:
            for each in expressions:
                self._set.Add(each.text.encode())
            self._set.Compile()
        except re2.error:
            raise PatternError("the pattern is too complex") from None

    def find_all(self, name: bytes) -> set[int]:
        """Return the indexes of the expressions that match anywhere in *name*, which must be in
        lower case, with dots between its labels and none at the end."""
        return set(self._set.Match(name) or ())


class _CharacterClass(NamedTuple):
    """A character class: matches one character in *members* or, with *is_negated*, one that is
    not."""

    members: frozenset[str]
    is_negated: bool = False


_CLASSES: Final = {
    "d": _CharacterClass(_DIGITS),
    "D": _CharacterClass(_DIGITS, True),
    "w": _CharacterClass(_WORD),
    "W": _CharacterClass(_WORD, True),
    "s": _CharacterClass(frozenset()),
    "S": _CharacterClass(frozenset(), True),
}


class _Parser:
    """Recursive-descent parser for the expression *text*. Each method advances `at` past the input
    that it consumed."""

    def __init__(self, text: str):
        self._text, self.at, self._depth = text.removeprefix("(?i)"), 0, 0

    def read(self) -> Expression:
        """Translate the whole regular expression. Raises PatternError."""
        if len(self._text) > OCTETS_MAX:
            raise PatternError(f"the pattern is longer than {OCTETS_MAX} characters")
        found = self._alternation()
        if self.at < len(self._text):
            raise PatternError("unmatched closing parenthesis")
        if found.size > SIZE_MAX:
            raise PatternError("the pattern is too complex")
        return found

    def _next(self) -> str:
        if self.at >= len(self._text):
            raise PatternError("unexpected end of pattern")
        self.at += 1
        return self._text[self.at - 1]

    def _accept(self, word: str) -> bool:
        if not self._text.startswith(word, self.at):
            return False
        self.at += len(word)
        return True

    def _alternation(self) -> Expression:
        branches: list[list[Expression]] = [[]]
        while self.at < len(self._text) and self._text[self.at] != ")":
            if self._accept("|"):
                branches.append([])
            else:
                branches[-1].append(self._repeated(self._atom()))
        text = "|".join("".join(part.text for part in parts) for parts in branches)
        size = 1 + sum(part.size for parts in branches for part in parts)
        return Expression(f"(?:{text})", size, min(map(_length_min, branches)))

    def _atom(self) -> Expression:
        match character := self._next():
            case "(":
                return self._group()
            case "[":
                return _one_of(*self._class())
            case "\\":
                return _one_of(*self._escaped())
            case ".":
                return _one_of(frozenset(), True)
            case "^" | "$":
                return Expression(character)
            case "*" | "+" | "?" | "{":
                raise PatternError(f"nothing to repeat before {character}")
        return _one_of(frozenset(character.lower()))

    def _group(self) -> Expression:
        self._accept("?:")
        if self._accept("?"):
            raise PatternError("lookahead, lookbehind and inline flags are not supported")
        self._depth += 1
        if self._depth > DEPTH_MAX:
            raise PatternError("groups are nested too deeply")
        found = self._alternation()
        self._depth -= 1
        if not self._accept(")"):
            raise PatternError("missing closing parenthesis")
        return found

    def _escaped(self) -> _CharacterClass:
        character = self._next()
        if character in _CLASSES:
            return _CLASSES[character]
        if character.isalnum() or character in "<>":  # In Pi-hole, these are word boundaries.
            raise PatternError(f"\\{character} is not supported")
        return _CharacterClass(frozenset(character))

    def _class(self) -> _CharacterClass:
        is_negated, found = self._accept("^"), set[str]()
        if self._accept("]"):
            found.add("]")
        while (character := self._next()) != "]":
            if character == "[" and self._text[self.at : self.at + 1] in (":", "="):
                found |= self._posix_class()
                continue
            one = self._escaped() if character == "\\" else _CharacterClass(frozenset(character))
            if one.is_negated:
                raise PatternError("\\D, \\S and \\W are not supported inside a character class")
            if len(one.members) == 1 and self._begins_range():
                [first], last = one.members, self._next()
                if last == "\\":
                    last = self._next()
                if not first <= last < "\x80":
                    raise PatternError(f"bad character range {first}-{last}")
                found |= {chr(number).lower() for number in range(ord(first), ord(last) + 1)}
            else:
                found |= {each.lower() for each in one.members if len(each.lower()) == 1}
        return _CharacterClass(frozenset(found), is_negated)

    def _posix_class(self) -> set[str]:
        for name, members in _POSIX_CLASSES.items():
            if self._accept(f":{name}:]"):
                return set(members)
        raise PatternError("unknown character class")

    def _begins_range(self) -> bool:
        return self._text[self.at + 1 : self.at + 2] not in ("", "]") and self._accept("-")

    def _repeated(self, part: Expression) -> Expression:
        while self.at < len(self._text) and self._text[self.at] in "*+?{":
            sign = self._next()
            minimum, maximum = _REPEATS[sign] if sign != "{" else self._counts()
            self._accept("?")  # Greedy or not, it matches the same names.
            length_min = part.length_min * minimum if minimum else 0
            part = _repeat(part, minimum, maximum)._replace(length_min=length_min)
        return part

    def _counts(self) -> tuple[int, int | None]:
        numbers, closing, _ = self._text[self.at :].partition("}")
        minimum, comma, maximum = numbers.partition(",")
        is_number = (minimum or "0").isdecimal() and (maximum or "0").isdecimal()
        if (
            not closing
            or not is_number
            or not minimum + maximum
            or max(len(minimum), len(maximum)) > 3
        ):
            raise PatternError(
                "bad repeat count: expected {n} or {n,m} with up to three digits each"
            )
        self.at += len(numbers) + 1
        if not comma:
            return int(minimum), int(minimum)
        return int(minimum or 0), int(maximum) if maximum else None


def _length_min(parts: Sequence[Expression]) -> float:
    """Return the `length_min` of consecutive *parts*. They match no host name if they need an
    empty label, or characters beyond an anchor."""
    dot = _one_of(frozenset(".")).text
    if {("^", dot), (dot, dot), (dot, "$")} & set(pairwise(part.text for part in parts)):
        return inf
    length, has_ended = 0.0, False
    for part in parts:
        if (part.text == "^" and length) or (has_ended and part.length_min):
            return inf
        has_ended = has_ended or part.text == "$"
        length += part.length_min
    return length


@lru_cache
def _one_of(members: frozenset[str], is_negated: bool = False) -> Expression:
    """Return the expression for a character class. Only Latin-1 characters can match an octet."""
    length_min = 1 if is_negated or members & _HOST_NAME else inf
    octets = "".join(rf"\x{ord(each):02x}" for each in sorted(members) if each <= "\xff")
    if not octets:
        octets, is_negated = r"\x00-\xff", not is_negated
    return Expression(f"[{'^' * is_negated}{octets}]", length_min=length_min)


def _repeat(part: Expression, minimum: int, maximum: int | None) -> Expression:
    """Return the expression for *minimum* to *maximum* (None: any number of) times *part*."""
    optional = 0 if maximum is None else max(0, maximum - minimum)
    size = 1 + optional + part.size * (minimum + optional + (maximum is None))
    group = f"(?:{part.text})"
    if size > SIZE_MAX:
        return Expression("", size)  # It will be rejected, unless it is repeated zero times.
    if "{" in group:  # RE2 rejects nested counts whose product exceeds 1000.
        rest = f"{group}*" if maximum is None else f"{group}?" * optional
        return Expression(group * minimum + rest, size)
    counts = f"{{{minimum},{'' if maximum is None else minimum + optional}}}"
    return Expression(group + _SIGNS.get((minimum, maximum), counts), size)
