r"""Matches a domain name against many regular expressions at once, in linear time.

The expressions come from third-party lists, and every question is checked against all of them. `re`
would try them one by one, and a single malicious expression could take minutes. Here they are
compiled into one NFA, whose states are called *places*, and DFA states are built lazily during
matching.

An expression may contain literals, ``.``, ``[a-z]``, ``\d``, groups, ``|``, ``* + ? {2,5}``, and
the anchors ``^`` and ``$``. Matching is case-insensitive.
"""

from collections.abc import Iterable, Sequence
from typing import Final, NamedTuple

START: Final = "\x02"
END: Final = "\x03"
STATES_MAX: Final = 2000
"""Maximum number of NFA states for one expression. Larger ones, such as ``(a{99}){99}``, are
rejected."""
OCTETS_MAX: Final = 255
DEPTH_MAX: Final = 50
KEPT_MAX: Final = 200_000
"""Maximum total number of NFA states in all cached DFA states. Above this, the cache is cleared."""

_DIGITS: Final = frozenset("0123456789")
_WORD: Final = _DIGITS | frozenset("abcdefghijklmnopqrstuvwxyz_")
_REPEATS: Final = {"*": (0, None), "+": (1, None), "?": (0, 1)}


class BadPattern(ValueError):
    """The regular expression is invalid or unsupported. The message gives the reason."""


class _Characters(NamedTuple):
    """A character class: matches one character in *these* or, with *is_other*, one that is not."""

    these: frozenset[str]
    is_other: bool = False

    def has(self, character: str) -> bool:
        if self.is_other:
            return character not in self.these and character not in (START, END)
        return character in self.these


class _Choice(NamedTuple):
    """An alternation: matches any one of *ways*, each a sequence of parts."""

    ways: tuple[tuple["_Part", ...], ...]


class _Repeat(NamedTuple):
    """A repetition: matches *part* between *least* and *most* times. None means no upper limit."""

    part: "_Part"
    least: int
    most: int | None


_Part = _Characters | _Choice | _Repeat
_CLASSES: Final = {
    "d": _Characters(_DIGITS),
    "D": _Characters(_DIGITS, True),
    "w": _Characters(_WORD),
    "W": _Characters(_WORD, True),
    "s": _Characters(frozenset()),
    "S": _Characters(frozenset(), True),
}


class _Reader:
    """Recursive-descent parser for the expression *text*. Each method advances `at` past the input
    that it consumed."""

    def __init__(self, text: str):
        self._text, self.at, self._depth = text.removeprefix("(?i)"), 0, 0

    def read(self) -> _Choice:
        """Return the whole expression; raises BadPattern."""
        if len(self._text) > OCTETS_MAX:
            raise BadPattern(f"the pattern is longer than {OCTETS_MAX} characters")
        found = self._choice()
        if self.at < len(self._text):
            raise BadPattern("unmatched closing parenthesis")
        return found

    def _next(self) -> str:
        if self.at >= len(self._text):
            raise BadPattern("unexpected end of pattern")
        self.at += 1
        return self._text[self.at - 1]

    def _has(self, word: str) -> bool:
        if not self._text.startswith(word, self.at):
            return False
        self.at += len(word)
        return True

    def _choice(self) -> _Choice:
        ways: list[tuple[_Part, ...]] = []
        way: list[_Part] = []
        while self.at < len(self._text) and self._text[self.at] != ")":
            if self._has("|"):
                ways.append(tuple(way))
                way = []
            else:
                way.append(self._repeated(self._atom()))
        return _Choice((*ways, tuple(way)))

    def _atom(self) -> _Part:
        match character := self._next():
            case "(":
                return self._group()
            case "[":
                return self._class()
            case "\\":
                return self._escaped()
            case ".":
                return _Characters(frozenset(), True)
            case "^":
                return _Characters(frozenset(START))
            case "$":
                return _Characters(frozenset(END))
            case "*" | "+" | "?" | "{":
                raise BadPattern(f"nothing to repeat before {character}")
        return _Characters(frozenset(character.lower()))

    def _group(self) -> _Choice:
        self._has("?:")
        if self._has("?"):
            raise BadPattern("lookahead, lookbehind and inline flags are not supported")
        self._depth += 1
        if self._depth > DEPTH_MAX:
            raise BadPattern("groups are nested too deeply")
        found = self._choice()
        self._depth -= 1
        if not self._has(")"):
            raise BadPattern("missing closing parenthesis")
        return found

    def _escaped(self) -> _Characters:
        character = self._next()
        if character in _CLASSES:
            return _CLASSES[character]
        if character.isalnum():
            raise BadPattern(f"\\{character} is not supported")
        return _Characters(frozenset(character))

    def _class(self) -> _Characters:
        is_other, found = self._has("^"), set[str]()
        while (character := self._next()) != "]":
            one = self._escaped() if character == "\\" else _Characters(frozenset(character))
            if one.is_other:
                raise BadPattern("\\D, \\S and \\W are not supported inside a character class")
            if len(one.these) == 1 and self._begins_range():
                [first], last = one.these, self._next()
                if last == "\\":
                    last = self._next()
                if not first <= last < "\x80":
                    raise BadPattern(f"bad character range {first}-{last}")
                found |= {chr(number).lower() for number in range(ord(first), ord(last) + 1)}
            else:
                found |= {each.lower() for each in one.these}
        return _Characters(frozenset(found), is_other)

    def _begins_range(self) -> bool:
        return self._text[self.at + 1 : self.at + 2] not in ("", "]") and self._has("-")

    def _repeated(self, part: _Part) -> _Part:
        while self.at < len(self._text) and self._text[self.at] in "*+?{":
            sign = self._next()
            least, most = _REPEATS[sign] if sign != "{" else self._counts()
            self._has("?")  # Greedy or not, it matches the same names.
            part = _Repeat(part, least, most)
        return part

    def _counts(self) -> tuple[int, int | None]:
        numbers, closing, _ = self._text[self.at :].partition("}")
        least, comma, most = numbers.partition(",")
        is_number = (least or "0").isdecimal() and (most or "0").isdecimal()
        if not closing or not is_number or not least + most or max(len(least), len(most)) > 3:
            raise BadPattern("bad repeat count: expected {n} or {n,m} with up to three digits each")
        self.at += len(numbers) + 1
        if not comma:
            return int(least), int(least)
        return int(least or 0), int(most) if most else None


class _Places:
    """The NFA. Each state (*place*) either consumes one character or has epsilon transitions to
    other states."""

    def __init__(self) -> None:
        self.characters: list[_Characters | None] = []
        self.onward: list[tuple[int, ...]] = []

    def add(self, characters: _Characters | None, *onward: int) -> int:
        """Add an NFA state and return its number."""
        self.characters.append(characters)
        self.onward.append(onward)
        return len(self.onward) - 1

    def put(self, part: _Part, then: int, until: int) -> int:
        """Compile *part* into NFA states that continue at state *then*, and return the entry state.
        Raises BadPattern if the NFA grows beyond *until* states."""
        if len(self.onward) > until:
            raise BadPattern("the pattern is too complex")
        match part:
            case _Characters():
                return self.add(part, then)
            case _Choice(ways):
                return self.add(None, *[self._put_all(way, then, until) for way in ways])
            case _Repeat(inner, least, most):
                if most is None:
                    first = self.add(None)
                    self.onward[first] = (self.put(inner, first, until), then)
                else:
                    first = then
                    for _ in range(most - least):
                        first = self.add(None, self.put(inner, first, until), then)
                for _ in range(least):
                    first = self.put(inner, first, until)
                return first
        raise AssertionError(part)

    def _put_all(self, way: Sequence[_Part], then: int, until: int) -> int:
        for part in reversed(way):
            then = self.put(part, then, until)
        return then

    def reach(self, places: Iterable[int]) -> frozenset[int]:
        """Return the epsilon closure of *places*, keeping only the states that consume a character
        or accept."""
        found, seen, waiting = set(), set[int](), list(places)
        while waiting:
            place = waiting.pop()
            if place in seen:
                continue
            seen.add(place)
            if self.characters[place] is None and self.onward[place]:
                waiting += self.onward[place]
            else:
                found.add(place)
        return frozenset(found)


class NamePatterns:
    """A matcher for the regular expressions *texts*. Raises BadPattern if one is invalid or
    unsupported."""

    def __init__(self, texts: Sequence[str]):
        self._places = _Places()
        self._ends: dict[int, int] = {}
        starts = []
        for number, text in enumerate(texts):
            end = self._places.add(None)
            self._ends[end] = number
            until = len(self._places.onward) + STATES_MAX
            starts.append(self._places.put(_Reader(text).read(), end, until))
        self._starts = self._places.reach(starts)
        self._after: dict[int, frozenset[int]] = {}
        self._forget()

    def _forget(self) -> None:
        self._first: dict[str, frozenset[int]] = {}
        self._numbers: dict[frozenset[int], int] = {}
        self._states: list[frozenset[int]] = []
        self._steps: list[dict[str, int]] = []
        self._found: list[int | None] = []
        self._kept = 0
        self._number(frozenset())

    def find(self, name: str) -> int | None:
        """Return the index of an expression that matches anywhere in *name*, or None. *name* must
        be in lower case and without the final dot."""
        if self._kept > KEPT_MAX:
            self._forget()
        state, steps, found = 0, self._steps, self._found
        if found[0] is not None:
            return found[0]
        for character in f"{START}{name}{END}":
            following = steps[state].get(character)
            if following is None:
                following = self._step(state, character)
            state = following
            if found[state] is not None:
                return found[state]
        return None

    def _step(self, state: int, character: str) -> int:
        first = self._first.get(character)
        if first is None:  # An expression may begin anywhere in the name.
            first = self._first[character] = self._follow(self._starts, character)
        following = self._number(first | self._follow(self._states[state], character))
        self._steps[state][character] = following
        return following

    def _follow(self, places: Iterable[int], character: str) -> frozenset[int]:
        """Return the NFA states reached from *places* by consuming *character*."""
        each, found = self._places.characters, set[int]()
        for place in places:
            characters = each[place]
            if characters is not None and characters.has(character):
                after = self._after.get(place)
                if after is None:
                    after = self._after[place] = self._places.reach(self._places.onward[place])
                found |= after
        return frozenset(found)

    def _number(self, places: frozenset[int]) -> int:
        """Return the number of the DFA state for the set of NFA states *places*, creating it if
        necessary."""
        number = self._numbers.get(places)
        if number is None:
            number = self._numbers[places] = len(self._states)
            self._kept += len(places) + 1
            self._states.append(places)
            self._steps.append({})
            ends = places if number else places | self._starts
            reached = [self._ends[end] for end in ends & self._ends.keys()]
            self._found.append(min(reached, default=None))
        return number
