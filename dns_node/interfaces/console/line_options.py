"""Separates the options of a console line from its positional words."""

import re
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Any, Final, NamedTuple

from msgspec import structs

from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.suggestions import nearest
from dns_node.interfaces.console.ctl_words import END_OF_OPTIONS
from dns_node.service.actions.arguments import TextRemainder
from dns_node.service.actions.grammar import Argument, Form, Pattern, Remainder, leaves
from dns_node.service.actions.options import DRY_RUN, FLAGS, TIMES, VIEW, bad_line, read_option
from dns_node.service.actions.tokens import Word
from dns_node.service.requests.request import FORCE

HELP: Final = "help"
_OPTION: Final = re.compile(
    r"([-\u2010-\u2015\u2212]{0,2})([a-z][a-z0-9_-]{0,39})(?:=(.*))?", re.IGNORECASE | re.DOTALL
)
"""Also matches the typographic dashes that word processors make of ``--``."""
_SPELLINGS: Final = {"dryrun": DRY_RUN, "h": HELP}
_ERRORS_MAX: Final = 20
_LIKENESS: Final = 0.8
_PHRASE_WORDS_MAX: Final = 7
_BEFORE_TEXT_MAX: Final = 4
"""Maximum number of words before the text of a remainder: name, TTL, class and type."""


class Spelled(NamedTuple):
    """A word that has the shape of an option; *value* is None if it has no equals sign."""

    dashes: str
    name: str
    value: str | None


def as_option(word: Word) -> Spelled | None:
    """Return the parts of *word* if it could be an option."""
    match = None if word.is_quoted or word.is_after_options else _OPTION.fullmatch(word.text)
    if match is None:
        return None
    return Spelled(match[1], _regular_name(match[2]), match[3])


@lru_cache(maxsize=256)
def _regular_name(typed: str) -> str:
    name = typed.lower().replace("_", "-")
    return _SPELLINGS.get(name, name)


def option_candidates(names: Collection[str], words: Sequence[Word]) -> set[str]:
    """Return the texts of the *words* that have dashes like an option, or one of the *names*. All
    other words are positional, whatever the pattern."""
    texts = {word.text for word in words}
    found = texts & {END_OF_OPTIONS}
    for match in map(_OPTION.fullmatch, texts):
        if match and (match[1] or _regular_name(match[2]) in names):
            found.add(match[0])
    return found


@dataclass(slots=True)
class Separated:
    """The words of a line, as one pattern of *form* reads them."""

    form: Form
    candidates: Collection[str]
    """The result of `option_candidates`."""
    positional: list[Word] = field(default_factory=list)
    values: dict[str, Any] = field(default_factory=dict)
    """The form's own options, by parameter."""
    change: dict[str, Any] = field(default_factory=dict)
    """The options of the change, by name."""
    errors: list[InputError] = field(default_factory=list)
    wants_help: bool = False

    def as_option(self, word: Word) -> Spelled | None:
        """Like the function `as_option`, but with the option's regular name."""
        option = as_option(word) if word.text in self.candidates else None
        return option and option._replace(name=self.form.aliases.get(option.name, option.name))

    def accepts(self, name: str) -> bool:
        """Return whether the form has the option *name*."""
        return name in self.form.options or name in self.form.change_options

    def takes_value(self, name: str) -> bool:
        """Return whether the form has the option *name*, and it is not a flag."""
        own = self.form.options.get(name)
        return own.kind is not None if own else self.accepts(name) and name not in FLAGS

    def add(self, option: Spelled, word: Word) -> None:
        """Take *option*, or record why it is wrong."""
        if len(self.errors) >= _ERRORS_MAX:
            return
        try:
            self._add(option, word)
        except InputError as error:
            self.errors.append(error)

    def _add(self, option: Spelled, word: Word) -> None:
        name, value = option.name, option.value
        if not self.accepts(name):
            self._add_universal(option, word)
        elif word.has_open_quote:
            raise bad_line("a closing double quote is missing.")
        elif self.takes_value(name) == (value is None):
            raise bad_line(f"{name} {'needs a' if value is None else 'takes no'} value.")
        elif (own := self.form.options.get(name)) is None:
            _put_once(self.change, name, read_option(name, value or ""), name)
        elif own.kind is None:
            _put_once(self.values, own.parameter, True, name)
        elif own.is_repeated:
            self.values.setdefault(own.parameter, []).append(own.kind.parse(value or ""))
        else:
            _put_once(self.values, own.parameter, own.kind.parse(value or ""), name)

    def _add_universal(self, option: Spelled, word: Word) -> None:
        """Handle the options that every verb takes, even if it has nothing to force or preview."""
        if option.name == HELP:
            self.wants_help = True
        elif option.name == DRY_RUN and self.form.is_write:
            raise bad_line(f"this form of {self.form.verb.name} has no dry run; nothing was done.")
        elif option.name not in (DRY_RUN, FORCE) or not option.dashes:
            raise unknown_option(self.form, word)
        elif option.name == FORCE and option.value is None and self.accepts("if-revision"):
            self.change[FORCE] = True  # A node's own configuration may override what it changes.


def _put_once(values: dict[str, Any], key: str, value: object, name: str) -> None:
    if key in values and name not in (DRY_RUN, FORCE):  # `ctl` adds these to a whole script.
        raise bad_line(f"{name} is given twice.")
    values[key] = value


def unknown_option(form: Form, word: Word) -> InputError:
    """Return the error for a *word* that looks like an option which *form* does not have."""
    name = word.text.partition("=")[0][:40]
    near = _similar_option(form, name.lstrip("-").lower())
    if near == name.lower():
        return bad_line(f'"{word.text[:40]}" is unexpected.', f"Usage: {form.usage}")
    hint = f"Did you mean {near}?" if near else f"Usage: {form.usage}"
    return bad_line(f'"{name}" is not an option here.', hint)


@lru_cache(maxsize=256)
def _similar_option(form: Form, name: str) -> str:
    return nearest(name, (*form.options, *form.change_options), _LIKENESS)


def separate(
    form: Form, pattern: Pattern, words: Sequence[Word], candidates: Collection[str]
) -> Separated:
    """Take the options of *form* out of *words*, which have these `option_candidates`. Mistakes
    are recorded, not raised."""
    if not candidates:
        return Separated(form, candidates, list(words))
    found = Separated(form, candidates)
    remainder, start = _remainder(pattern)
    has_end_marker = END_OF_OPTIONS in [word.raw for word in words]
    words = _join_phrases(found, words)
    unread = iter(words)
    for word in unread:
        if word.text not in found.candidates and len(found.positional) > start + _BEFORE_TEXT_MAX:
            found.positional.append(word)
            continue
        is_inside = remainder is not None and len(found.positional) > start
        is_text_next = _is_text_next(found.positional, remainder, start)
        is_free_text = bool(is_text_next and remainder and remainder.is_free_text)
        option = found.as_option(word)
        if is_free_text and not has_end_marker and _begins_text(found, option):
            option = None
        if word.raw == END_OF_OPTIONS and not (is_text_next and word is words[-1]):
            _take_trailing(found, remainder, start)
            found.positional += (structs.replace(each, is_after_options=True) for each in unread)
        elif option and option.dashes and _is_dashed_option(found, option, is_free_text):
            _take_dashed(found, option, word, unread)
        elif (
            option and _is_bare_option(found, option) and (not is_inside or option.name == DRY_RUN)
        ):
            found.add(option, word)
        else:
            found.positional.append(word)
            if is_text_next:
                _take_text(found, list(unread), is_free_text)
    _take_trailing(found, remainder, start)
    return found


def _join_phrases(found: Separated, words: Sequence[Word]) -> Sequence[Word]:
    """Return *words*, in which a value such as that of ``since=2h ago`` has become one word."""
    kinds = ((name, each.kind) for name, each in found.form.options.items())
    tests = {name: kind.is_phrase for name, kind in kinds if kind and kind.is_phrase}
    if not tests:
        return words
    joined, seen = list(words), set()
    for at, word in enumerate(joined):
        option = found.as_option(word)
        if option is None or option.name not in tests or option.name in seen:
            continue
        seen.add(option.name)
        start = at + (option.value is None)
        for end in range(min(len(joined), start + _PHRASE_WORDS_MAX), start + 1, -1):
            text = " ".join(each.text for each in joined[start:end])
            if tests[option.name](text if option.value is None else text.partition("=")[2]):
                joined[start:end] = [structs.replace(joined[start], text=text)]
                found.candidates = {*found.candidates, text}
                break
    return joined


def _is_text_next(positional: Sequence[Word], remainder: Remainder | None, start: int) -> bool:
    """Return whether the word after *positional* is the first of a text."""
    count = len(positional) - start
    if isinstance(remainder, TextRemainder):
        return 0 <= count <= _BEFORE_TEXT_MAX and remainder.text_start(positional[start:]) == count
    return remainder is not None and remainder.is_free_text and count == 0


def _begins_text(found: Separated, option: Spelled | None) -> bool:
    """Return whether *option* is the first word of a text, as in ``KV SET k wait=5 tries=3``."""
    if option is None or option.dashes or option.value is None:
        return False
    return option.name not in found.form.options


def _take_text(found: Separated, words: Sequence[Word], is_free_text: bool) -> None:
    """Take the *words* that follow the first word of a text. Most options count only at the end."""
    end = _text_end(found, words, is_free_text)
    unread = iter(words[:end])
    for word in unread:
        option = found.as_option(word)
        if word.raw == END_OF_OPTIONS and (word.is_from_shell or not is_free_text):
            found.positional += (word, *unread, *words[end:])
            return
        if option and _is_option_within_text(found, option, is_free_text):
            _take_dashed(found, option, word, unread)
        else:
            found.positional.append(word)
    unread = iter(words[end:])
    for word in unread:
        option = found.as_option(word)
        if option and option.dashes:
            _take_dashed(found, option, word, unread)
        elif option and option.name == DRY_RUN:
            found.add(option, word)
        else:
            found.positional.append(word)  # `_take_trailing` decides.


def _is_option_within_text(found: Separated, option: Spelled, is_free_text: bool) -> bool:
    """Return whether *option* asks for help, a dry run or a view. Taking it for text would publish
    something by mistake."""
    if option.name == DRY_RUN:
        return bool(option.dashes) or not is_free_text
    if option.dashes in ("", "-"):
        return bool(option.dashes) and option.name == VIEW and found.accepts(VIEW)
    return option.name == HELP or _similar_option(found.form, option.name) in (DRY_RUN, VIEW)


def _text_end(found: Separated, words: Sequence[Word], is_free_text: bool) -> int:
    """Return the position from which *words* are only options, even mistyped, and their values."""
    end, is_value_next = 0, False
    for at, word in enumerate(words):
        option = found.as_option(word)
        if is_value_next and _value_of(word) is not None:
            is_value_next = False
        elif (
            option
            and option.dashes
            and _is_dashed_option(found, option, is_free_text or option.dashes != "-")
        ):
            meant = _similar_option(found.form, option.name)
            is_value_next = option.value is None and found.takes_value(meant)
        else:
            is_value_next = False
            if not option or not _is_bare_option(found, option):
                end = at + 1
    return end


def _take_dashed(found: Separated, option: Spelled, word: Word, unread: Iterator[Word]) -> None:
    if option.value is None and found.takes_value(option.name):
        option = option._replace(value=_value_of(next(unread, None)))
    found.add(option, word)


def _value_of(word: Word | None) -> str | None:
    """Return the value that follows ``--name``. Another option is never that value."""
    option = word and as_option(word)
    if word is None or (option and (option.dashes or option.name == DRY_RUN)):
        return None
    return word.text


def _remainder(pattern: Pattern) -> tuple[Remainder | None, int]:
    """Return the kind that takes the rest of the line, and the number of words before it."""
    for at, element in enumerate(leaves(pattern)):
        if isinstance(element, Argument) and isinstance(element.kind, Remainder):
            return element.kind, at
    return None, 0


def _is_dashed_option(found: Separated, option: Spelled, is_text: bool) -> bool:
    if option.dashes == "-":  # As in the -all of an SPF record.
        is_known = option.name in (HELP, FORCE) or found.accepts(option.name)
        return option.name == DRY_RUN or (is_known and not is_text)
    is_universal = option.name in (HELP, FORCE, DRY_RUN)
    return not is_text or is_universal or bool(_similar_option(found.form, option.name))


def _is_bare_option(found: Separated, option: Spelled) -> bool:
    has_value = option.value is not None
    fits = found.accepts(option.name) and found.takes_value(option.name) == has_value
    return not option.dashes and (fits or option.name == DRY_RUN)


def _take_trailing(found: Separated, remainder: Remainder | None, start: int) -> None:
    """Take the options without dashes that follow the *remainder*."""
    while remainder and len(found.positional) > start:
        word = found.positional[-1]
        option = found.as_option(word)
        if not option or not _is_bare_option(found, option) or option.name in remainder.data_keys:
            return
        if (
            word.is_from_shell
            and option.name not in ("reason", *TIMES)
            and len(word.raw.split()) > 1
        ):
            return  # The shell has removed the quotes around this text.
        found.add(option, found.positional.pop())
