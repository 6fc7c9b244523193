r"""Matches a domain name against many regular expressions at once, in linear time.

The expressions come from third-party lists, and every question is checked against all of them. `re`
would try them one by one, and a single malicious expression could take minutes. Here they are
compiled into one NFA, and DFA states are built lazily during matching.

An expression may contain literals, ``.``, ``[a-z]``, ``[[:digit:]]``, ``\d``, groups, ``|``,
``* + ? {2,5}``, and the anchors ``^`` and ``$``. Matching is case-insensitive.
"""

import string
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
VISITS_MAX: Final = 100_000
"""Maximum number of NFA states that are visited for one name: some tens of milliseconds. Published
lists need a small fraction of it."""

_DFA_STATE_COST: Final = 10
_DIGITS: Final = frozenset("0123456789")
_WORD: Final = _DIGITS | frozenset("abcdefghijklmnopqrstuvwxyz_")
_LETTERS: Final = string.ascii_lowercase
_VISIBLE: Final = _LETTERS + string.digits + string.punctuation
_POSIX_CLASSES: Final = {
    "alnum": _LETTERS + string.digits, "alpha": _LETTERS, "blank": " \t", "digit": string.digits,
    "graph": _VISIBLE, "lower": _LETTERS, "print": _VISIBLE + " ", "punct": string.punctuation,
    "space": string.whitespace, "upper": _LETTERS, "word": _LETTERS + string.digits + "_",
    "xdigit": string.hexdigits.lower(),
}  # fmt: skip
_REPEATS: Final = {"*": (0, None), "+": (1, None), "?": (0, 1)}


class PatternError(ValueError):
    """The regular expression is invalid or unsupported. The message gives the reason."""


class TooCostlyError(Exception):
    """Matching a name was given up after `VISITS_MAX` steps."""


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
                found |= {each.lower() for each in one.members}
        return _CharacterClass(frozenset(found), is_negated)

    def _posix_class(self) -> set[str]:
        for name, members in _POSIX_CLASSES.items():
            if self._accept(f":{name}:]"):
                return set(members)
        raise PatternError("unknown character class")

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
        self.visits = 0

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
                    first = self.add(None, then)  # Without a state, a{0}{999}{999} would be free.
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
        self.visits += len(seen)
        return frozenset(found)

    def follow(self, nfa_states: frozenset[int], character: str) -> frozenset[int]:
        """Return the states reached from *nfa_states* by consuming *character*."""
        found = self._consume(nfa_states, character)
        if character in (START, END):  # Anchors have no width, so several may match in a row.
            fresh = found
            while fresh := self._consume(fresh, character) - found:
                found |= fresh
        return found

    def _consume(self, nfa_states: frozenset[int], character: str) -> frozenset[int]:
        self.visits += len(nfa_states)
        return self.closure(
            self.successors[nfa_state][0]
            for nfa_state in nfa_states
            if (characters := self.characters[nfa_state]) and characters.has(character)
        )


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
        self._starts, self._accepting = self._nfa.closure(starts), frozenset(self._ends)
        self._clear_dfa()

    @property
    def size(self) -> int:
        """The number of NFA states."""
        return len(self._nfa.successors)

    def _clear_dfa(self) -> None:
        # An expression may begin anywhere in the name. The states of those that began with the last
        # character can be many, so a DFA state holds that character in their place.
        self._begun: dict[str, frozenset[int]] = {"": frozenset()}
        self._numbers: dict[tuple[str, frozenset[int]], int] = {}
        self._states: list[tuple[str, frozenset[int]]] = []
        self._transitions: list[dict[str, int]] = []
        self._found: list[tuple[int, ...]] = []
        self._kept = 0
        self._dfa_state("", frozenset())
        self._found[0] = self._reached(self._starts)

    def find_all(self, name: str) -> set[int]:
        """Return the indexes of the expressions that match anywhere in *name*, which must be in
        lower case and without the final dot. Raises TooCostlyError."""
        if self._kept > KEPT_MAX:
            self._clear_dfa()
        self._nfa.visits = 0
        state, steps, found = 0, self._transitions, self._found
        matches = set(found[0])
        for character in f"{START}{name}{END}":
            following = steps[state].get(character)
            state = self._step(state, character) if following is None else following
            if found[state]:
                matches.update(found[state])
        return matches

    def _step(self, state: int, character: str) -> int:
        if self._nfa.visits > VISITS_MAX:
            raise TooCostlyError
        last, nfa_states = self._states[state]
        self._after_beginning(character)
        nfa_states = self._nfa.follow(nfa_states, character)
        if last:
            nfa_states |= self._after_beginning(last + character)
        following = self._transitions[state][character] = self._dfa_state(character, nfa_states)
        return following

    def _after_beginning(self, characters: str) -> frozenset[int]:
        """Return the NFA states of the expressions that begin with one or two *characters*."""
        if characters not in self._begun:
            before = self._begun[characters[0]] if characters[1:] else self._starts
            self._begun[characters] = self._nfa.follow(before, characters[-1])
            self._kept += len(self._begun[characters]) + 1
        return self._begun[characters]

    def _dfa_state(self, last: str, nfa_states: frozenset[int]) -> int:
        """Return the number of the DFA state for the *last* character and the set *nfa_states*,
        creating it if necessary."""
        number = self._numbers.get((last, nfa_states))
        if number is None:
            number = self._numbers[last, nfa_states] = len(self._states)
            self._kept += len(nfa_states) + _DFA_STATE_COST
            self._states.append((last, nfa_states))
            self._transitions.append({})
            self._found.append(self._reached(nfa_states) + self._reached(self._begun[last]))
        return number

    def _reached(self, nfa_states: frozenset[int]) -> tuple[int, ...]:
        return tuple(self._ends[end] for end in self._accepting & nfa_states)
