r"""Matches a domain name against many regular expressions at once, in linear time.

The expressions come from third-party lists, and every question is checked against all of them. `re`
would try them one by one, and a single malicious expression could take minutes. Here they are
compiled into one NFA, and DFA states are built lazily during matching.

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


class PatternError(ValueError):
    """The regular expression is invalid or unsupported. The message gives the reason."""


class _CharacterClass(NamedTuple):
    """A character class: matches one character in *members* or, with *is_negated*, one that is
    not."""

    members: frozenset[str]
    is_negated: bool = False

    def has(self, character: str) -> bool:
        if self.is_negated:
            return character not in self.members and character not in (START, END)
        return character in self.members


class _Alternation(NamedTuple):
    """An alternation: matches any one of *branches*, each a sequence of parts."""

    branches: tuple[tuple["_Part", ...], ...]


class _Repeat(NamedTuple):
    """A repetition: matches *part* between *minimum* and *maximum* times. None means no upper
    limit."""

    part: "_Part"
    minimum: int
    maximum: int | None


_Part = _CharacterClass | _Alternation | _Repeat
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

    def read(self) -> _Alternation:
        """Parse the whole regular expression into a syntax tree. Raises PatternError."""
        if len(self._text) > OCTETS_MAX:
            raise PatternError(f"the pattern is longer than {OCTETS_MAX} characters")
        found = self._alternation()
        if self.at < len(self._text):
            raise PatternError("unmatched closing parenthesis")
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

    def _alternation(self) -> _Alternation:
        branches: list[tuple[_Part, ...]] = []
        branch: list[_Part] = []
        while self.at < len(self._text) and self._text[self.at] != ")":
            if self._accept("|"):
                branches.append(tuple(branch))
                branch = []
            else:
                branch.append(self._repeated(self._atom()))
        return _Alternation((*branches, tuple(branch)))

    def _atom(self) -> _Part:
        match character := self._next():
            case "(":
                return self._group()
            case "[":
                return self._class()
            case "\\":
                return self._escaped()
            case ".":
                return _CharacterClass(frozenset(), True)
            case "^":
                return _CharacterClass(frozenset(START))
            case "$":
                return _CharacterClass(frozenset(END))
            case "*" | "+" | "?" | "{":
                raise PatternError(f"nothing to repeat before {character}")
        return _CharacterClass(frozenset(character.lower()))

    def _group(self) -> _Alternation:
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
        if character.isalnum():
            raise PatternError(f"\\{character} is not supported")
        return _CharacterClass(frozenset(character))

    def _class(self) -> _CharacterClass:
        is_negated, found = self._accept("^"), set[str]()
        while (character := self._next()) != "]":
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
                found |= {each.lower() for each in one.members}
        return _CharacterClass(frozenset(found), is_negated)

    def _begins_range(self) -> bool:
        return self._text[self.at + 1 : self.at + 2] not in ("", "]") and self._accept("-")

    def _repeated(self, part: _Part) -> _Part:
        while self.at < len(self._text) and self._text[self.at] in "*+?{":
            sign = self._next()
            minimum, maximum = _REPEATS[sign] if sign != "{" else self._counts()
            self._accept("?")  # Greedy or not, it matches the same names.
            part = _Repeat(part, minimum, maximum)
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


class _Nfa:
    """The NFA. Each state either consumes one character or has epsilon transitions."""

    def __init__(self) -> None:
        self.characters: list[_CharacterClass | None] = []
        self.successors: list[tuple[int, ...]] = []

    def add(self, characters: _CharacterClass | None, *successors: int) -> int:
        """Add an NFA state and return its number."""
        self.characters.append(characters)
        self.successors.append(successors)
        return len(self.successors) - 1

    def put(self, part: _Part, then: int, until: int) -> int:
        """Compile *part* into NFA states that continue at state *then*, and return the entry state.
        Raises PatternError if the NFA grows beyond *until* states."""
        if len(self.successors) > until:
            raise PatternError("the pattern is too complex")
        match part:
            case _CharacterClass():
                return self.add(part, then)
            case _Alternation(branches):
                return self.add(None, *[self._put_all(branch, then, until) for branch in branches])
            case _Repeat(inner, minimum, maximum):
                if maximum is None:
                    first = self.add(None)
                    self.successors[first] = (self.put(inner, first, until), then)
                else:
                    first = then
                    for _ in range(maximum - minimum):
                        first = self.add(None, self.put(inner, first, until), then)
                for _ in range(minimum):
                    first = self.put(inner, first, until)
                return first
        raise AssertionError(part)

    def _put_all(self, branch: Sequence[_Part], then: int, until: int) -> int:
        for part in reversed(branch):
            then = self.put(part, then, until)
        return then

    def closure(self, nfa_states: Iterable[int]) -> frozenset[int]:
        """Return the epsilon closure of *nfa_states*, keeping only the states that consume a
        character or accept."""
        found, seen, waiting = set(), set[int](), list(nfa_states)
        while waiting:
            nfa_state = waiting.pop()
            if nfa_state in seen:
                continue
            seen.add(nfa_state)
            if self.characters[nfa_state] is None and self.successors[nfa_state]:
                waiting += self.successors[nfa_state]
            else:
                found.add(nfa_state)
        return frozenset(found)


class NamePatterns:
    """A matcher for the regular expressions *texts*. Raises PatternError if one is invalid or
    unsupported."""

    def __init__(self, texts: Sequence[str]):
        self._nfa = _Nfa()
        self._ends: dict[int, int] = {}
        starts = []
        for number, text in enumerate(texts):
            end = self._nfa.add(None)
            self._ends[end] = number
            until = len(self._nfa.successors) + STATES_MAX
            starts.append(self._nfa.put(_Parser(text).read(), end, until))
        self._starts = self._nfa.closure(starts)
        self._after: dict[int, frozenset[int]] = {}
        self._clear_dfa()

    def _clear_dfa(self) -> None:
        self._first: dict[str, frozenset[int]] = {}
        self._numbers: dict[frozenset[int], int] = {}
        self._states: list[frozenset[int]] = []
        self._transitions: list[dict[str, int]] = []
        self._found: list[int | None] = []
        self._kept = 0
        self._dfa_state(frozenset())

    def find(self, name: str) -> int | None:
        """Return the index of an expression that matches anywhere in *name*, or None. *name* must
        be in lower case and without the final dot."""
        if self._kept > KEPT_MAX:
            self._clear_dfa()
        state, steps, found = 0, self._transitions, self._found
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
        following = self._dfa_state(first | self._follow(self._states[state], character))
        self._transitions[state][character] = following
        return following

    def _follow(self, nfa_states: Iterable[int], character: str) -> frozenset[int]:
        """Return the NFA states reached from *nfa_states* by consuming *character*."""
        each, found = self._nfa.characters, set[int]()
        for nfa_state in nfa_states:
            characters = each[nfa_state]
            if characters is not None and characters.has(character):
                after = self._after.get(nfa_state)
                if after is None:
                    after = self._after[nfa_state] = self._nfa.closure(
                        self._nfa.successors[nfa_state]
                    )
                found |= after
        return frozenset(found)

    def _dfa_state(self, nfa_states: frozenset[int]) -> int:
        """Return the number of the DFA state for the set of NFA states *nfa_states*, creating it if
        necessary."""
        number = self._numbers.get(nfa_states)
        if number is None:
            number = self._numbers[nfa_states] = len(self._states)
            self._kept += len(nfa_states) + 1
            self._states.append(nfa_states)
            self._transitions.append({})
            ends = nfa_states if number else nfa_states | self._starts
            reached = [self._ends[end] for end in ends & self._ends.keys()]
            self._found.append(min(reached, default=None))
        return number
