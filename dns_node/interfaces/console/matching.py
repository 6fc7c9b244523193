"""Matches the words of a console line with the forms of its verb.

The pattern whose keywords match first decides, even if the rest of the line does not fit it. So an
incomplete ``ACCOUNT add anna`` is an error, and never a line about an account named ``add``.
"""

import re
from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Any, NamedTuple

from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.suggestions import mistyped_keyword
from dns_node.interfaces.console.line_options import (
    as_option,
    option_candidates,
    separate,
    unknown_option,
)
from dns_node.service.actions.grammar import (
    Argument,
    Form,
    Group,
    Keyword,
    Kind,
    Pattern,
    Remainder,
    leaves,
)
from dns_node.service.actions.options import bad_line
from dns_node.service.actions.tokens import Word

Values = Mapping[str, Any]


class Stop(NamedTuple):
    """The word *at* which a pattern stopped matching, and the element *expected* there (None at
    the end of the pattern). *values* has the arguments before it."""

    at: int
    expected: Keyword | Argument | None
    values: Values
    error: InputError | None = None


class Attempt:
    """Matches *words* with one pattern. `values` has the handler's arguments, or is None."""

    def __init__(
        self, form: Form, pattern: Pattern, words: Sequence[Word], candidates: Collection[str]
    ):
        self.form, self.pattern = form, pattern
        self.options = separate(form, pattern, words, candidates)
        self.words = self.options.positional
        self.stops: list[Stop] = []
        self._keywords_at: set[int] = set()
        self.values = self._match(pattern, 0, self.options.values)

    @property
    def is_taught(self) -> bool:
        """Whether help shows this pattern."""
        return bool(self.form.summary) and self.pattern is self.form.patterns[0]

    @property
    def keyword_rank(self) -> list[int]:
        """Is higher the earlier, and then the more, required keywords have matched."""
        return [-at for at in sorted(self._keywords_at)]

    @property
    def words_left(self) -> int:
        """The number of words that were not understood; -1 if the pattern matches."""
        if self.values is not None:
            return -1
        return len(self.words) - max(stop.at for stop in self.stops)

    def option_errors(self) -> list[InputError]:
        """Return the errors for options that are wrong or missing."""
        return self.options.errors + [
            bad_line(f"{each} is missing.", f"Usage: {self.form.usage}")
            for each in self.form.options.values()
            if each.is_required and each.parameter not in self.options.values
        ]

    def last_stops(self) -> list[Stop]:
        """Return the stops at the first word that was not understood."""
        at = len(self.words) - self.words_left
        return [stop for stop in self.stops if stop.at == at]

    def _match(self, pattern: Pattern, at: int, values: Values) -> Values | None:
        element, rest = pattern[0] if pattern else None, pattern[1:]
        if isinstance(element, Group):
            found = self._match(element.elements + rest, at, values)
            return self._match(rest, at, values) if found is None else found
        if element is None and at == len(self.words):
            return values
        if isinstance(element, Argument):
            end, value = self._read_argument(element, rest, at, values)
            if end == at:
                return None
            return self._match(rest, end, {**values, element.parameter: value})
        if element is None or not self._is_keyword(at, element.spellings):
            self.stops.append(Stop(at, element, values))
            return None
        if element in self.pattern:
            self._keywords_at.add(at)
        flag = {element.parameter: True} if element.parameter else {}
        return self._match(rest, at + 1, {**values, **flag})

    def _is_keyword(self, at: int, spellings: Iterable[str]) -> bool:
        return at < len(self.words) and self.words[at].raw.lower() in spellings

    def _read_argument(
        self, argument: Argument, rest: Pattern, at: int, values: Values
    ) -> tuple[int, object]:
        """Return where *argument* ends, which is *at* if it does not match, and its value."""
        enders = _keywords_of(rest) if argument.is_repeated else ()
        items: list[object] = []
        error = None
        try:
            while at < len(self.words) and not (enders and self._is_keyword(at, enders)):
                if isinstance(argument.kind, Remainder):
                    value = argument.kind.parse(self.words[at:])
                    self.stops.append(Stop(at, argument, values))  # It can go on.
                    return len(self.words), value
                items.append(self._read_word(argument.kind, self.words[at]))
                at += 1
                if not argument.is_repeated:
                    return at, items[0]
        except InputError as raised:
            error = raised
        self.stops.append(Stop(at, argument, values, error))
        return at, items

    def _read_word(self, kind: Kind, word: Word) -> object:
        if kind.is_verbatim:
            return kind.parse(word.raw)
        if word.has_open_quote:
            raise bad_line("a closing double quote is missing.")
        if not word.is_from_shell and re.fullmatch(r"'\S+\.\S+'", word.raw):
            raise bad_line(f"{word.raw[:60]} has single quotes.", "Leave them out.")
        if _looks_like_option(word):
            raise unknown_option(self.form, word)
        return kind.parse(word.text)


def _keywords_of(pattern: Pattern) -> set[str]:
    return {
        word for each in leaves(pattern) if isinstance(each, Keyword) for word in each.spellings
    }


def _looks_like_option(word: Word) -> bool:
    option = as_option(word)
    return option is not None and bool(option.dashes or option.value is not None)


def attempts(forms: Sequence[Form], words: Sequence[Word]) -> list[Attempt]:
    """Return the attempts whose keywords fit *words* best, the most successful first."""
    candidates = option_candidates({name for form in forms for name in form.option_names}, words)
    tried = [
        Attempt(form, pattern, words, candidates) for form in forms for pattern in form.patterns
    ]
    if len(tried) <= 1:
        return tried
    best = max(each.keyword_rank for each in tried)
    return sorted(
        (each for each in tried if each.keyword_rank == best),
        key=lambda each: (each.words_left, len(each.option_errors()), not each.is_taught),
    )


def usage_error(tried: Sequence[Attempt]) -> InputError:
    """Return the error for a line that fits none of the patterns *tried*."""
    first = tried[0]
    if errors := first.options.errors if first.values is None else first.option_errors():
        return errors[0]
    closest = [each for each in tried if each.words_left == first.words_left]
    taught = [each for each in closest if each.is_taught] or closest
    expected = [stop.expected for each in taught for stop in each.last_stops()]
    hint = _usage_hint(taught)
    if not first.words_left:
        missing = dict.fromkeys(str(each.last_stops()[-1].expected).rstrip(".") for each in taught)
        kinds = (each.kind for each in expected if isinstance(each, Argument))
        hint = next((kind.hint for kind in kinds if isinstance(kind, Remainder)), "") or hint
        return bad_line(f"the line is incomplete; expected {' or '.join(missing)}.", hint)
    word = first.words[-first.words_left]
    is_last = first.words_left == 1 and len({each.form for each in closest}) == 1
    if is_last and not _looks_like_option(word) and (errors := first.option_errors()):
        return errors[0]  # The word may be the value of the option that is missing.
    keywords = [each.spellings[0] for each in expected if isinstance(each, Keyword)]
    if len(word.text) > 2 and (near := mistyped_keyword(word.text, keywords)):
        hint = _correction_hint(taught, word, near)
    elif errors := [stop.error for each in closest for stop in each.last_stops() if stop.error]:
        problem = errors[0].problems[0]
        return errors[0] if problem.hint else bad_line(str(problem.what), hint)
    elif word.raw.startswith("#"):
        hint = "A comment needs a line of its own."
    elif _looks_like_option(word):
        return unknown_option(first.form, word)
    return bad_line(f'"{word.text[:40]}" is unexpected.', hint)


def _correction_hint(tried: Sequence[Attempt], wrong: Word, keyword: str) -> str:
    """Return the form with *keyword*, and suggest the keyword if it makes the line fit."""
    words = [Word(keyword, keyword) if each is wrong else each for each in tried[0].words]
    best = attempts([each.form for each in tried], words)[0]
    usage = _usage_of(best.form)
    return usage if best.values is None else f"Did you mean {keyword}? {usage}"


def _usage_hint(tried: Sequence[Attempt]) -> str:
    """Return the nearest form or, if only a subcommand can tell them apart, the subcommands."""
    taught = [each for each in tried if each.form.summary]
    more = f"HELP {tried[0].form.verb.name} shows the forms."
    if not taught:
        return more
    if len({each.form for each in taught}) == 1:
        return _usage_of(taught[0].form)
    expected = [each.last_stops()[-1].expected for each in taught]
    for attempt, element in zip(taught, expected, strict=True):
        if isinstance(element, Argument):
            return f"{_usage_of(attempt.form)} (HELP {attempt.form.verb.name} shows more)"
    keywords = dict.fromkeys(each.spellings[0] for each in expected if isinstance(each, Keyword))
    if not keywords or not taught[0].words_left:
        return _usage_of(taught[0].form)
    return f"Expected one of: {', '.join(keywords)}. {more}"


def _usage_of(form: Form) -> str:
    examples = [each for each in form.examples if not form.usage.startswith(each)]
    return f"Usage: {form.usage}" + (f", as in: {examples[0]}" if examples else "")
