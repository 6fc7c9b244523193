"""Reads the words ``for 2h``, ``at TIME`` and ``until TIME`` after a record as options."""

from collections.abc import Sequence
from typing import Final

from dns_node.config.durations import parse_duration
from dns_node.config.times import looks_like_time
from dns_node.dns.zone.entered_values import TEXT_TYPES
from dns_node.interfaces.console.ctl_words import END_OF_OPTIONS
from dns_node.interfaces.console.line_options import as_option
from dns_node.service.actions.grammar import Form
from dns_node.service.actions.options import TIMES, bad_line
from dns_node.service.actions.tokens import Word, quote
from dns_node.wire.rdata import type_text

_WORDS_MAX: Final = 24
"""Only this many words at the end of a line are examined."""
_TEXT_TYPES: Final = frozenset(map(type_text, TEXT_TYPES))


def join_times(form: Form, words: Sequence[Word]) -> Sequence[Word]:
    """Return the *words* after the verb, in which each time has become one option.

    A text without quotes keeps its words. Raises InputError if it ends like a time, because it
    would otherwise be published for good.
    """
    if TIMES[0] not in form.change_options:
        return words
    first = max(len(words) - _WORDS_MAX, 1 if form.patterns[0] else 0)
    start = next((at for at in range(first, len(words)) if _time_name(words[at])), None)
    if start is None or any(word.raw == END_OF_OPTIONS for word in words):
        return words
    phrases: list[list[Word]] = []
    for word in words[start:]:
        last = _time_name(phrases[-1][0]) if phrases else ""
        is_inner_at = word.raw.lower() == "at" and last in ("at", "until")  # until friday at 9am
        if last and (is_inner_at or not (_time_name(word) or _is_option(form, word))):
            phrases[-1].append(word)
        else:
            phrases.append([word])
    data = [word for word in words[:start] if not _is_option(form, word)]
    is_text = form.verb.has_data and any(word.raw.upper() in _TEXT_TYPES for word in data[1:4])
    if is_text and not data[-1].raw.endswith('"') and not _is_quoted_by_shell(data[-1]):
        # Only a removal can do without data.
        is_needed = data[-1].raw.upper() in _TEXT_TYPES and form.verb.name != "REMOVE"
        if is_needed or (meant := next(filter(_is_clearly_time, phrases), None)) is None:
            return words
        name, _, value = _joined(meant).text[:50].partition("=")
        hint = f"Write {name}={quote(value)}, or put the text in double quotes."
        raise bad_line(f'"{name} {value}" would be part of the text.', hint)
    return [*words[:start], *map(_joined, phrases)]


def _time_name(word: Word) -> str:
    """Return the name of the time that *word* begins, or ''."""
    name = word.raw[:6].lower().partition("=")[0]
    return name if name in TIMES else ""


def _is_option(form: Form, word: Word) -> bool:
    option = as_option(word)
    return option is not None and bool(option.dashes or option.name in form.option_names)


def _is_quoted_by_shell(word: Word) -> bool:
    return word.is_from_shell and " " in word.raw


def _joined(phrase: list[Word]) -> Word:
    if len(phrase) == 1:
        return phrase[0]
    head = phrase[0].text + (" " if "=" in phrase[0].text else "=")
    text = head + " ".join(word.text for word in phrase[1:])
    return Word(text, text, has_open_quote=any(word.has_open_quote for word in phrase))


def _is_clearly_time(phrase: list[Word]) -> bool:
    name, _, value = _joined(phrase).text.partition("=")
    is_time = parse_duration(value) if name.lower() == "for" else looks_like_time(value)
    return len(phrase) > 1 and bool(is_time)
