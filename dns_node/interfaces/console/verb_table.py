"""The table of console verbs, built from the features' declarations. It parses lines and generates
HELP."""

import functools
import re
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Any, Final

import msgspec

from dns_node.config.durations import parse_duration
from dns_node.config.times import looks_like_time
from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.suggestions import mistyped_keyword
from dns_node.diagnostics.utf8 import describe_invalid_utf8
from dns_node.dns.zone.entered_values import TEXT_TYPES
from dns_node.interfaces.console import help, session_verbs, synonyms
from dns_node.interfaces.console.ctl_words import END_OF_OPTIONS
from dns_node.interfaces.console.layout import wrap
from dns_node.interfaces.console.line_options import as_option
from dns_node.interfaces.console.matching import attempts, usage_error
from dns_node.interfaces.console.other_habits import explain_habit, explain_noun, topic_hint
from dns_node.service.actions import foreign_terms
from dns_node.service.actions.action import Action
from dns_node.service.actions.arguments import TYPE_NAMES
from dns_node.service.actions.grammar import Form
from dns_node.service.actions.options import DRY_RUN, TIMES, bad_line, options_from
from dns_node.service.actions.tokens import Word, quote, raw_text, shell_words, split_line
from dns_node.service.actions.verb import Invocation, Verb
from dns_node.service.features import Feature, Features, declarations
from dns_node.service.requests.request import NO_OPTIONS, Options
from dns_node.wire.rdata import type_text

SETTINGS: Final = "SETTINGS"
_SESSION: Final = Feature("console", (session_verbs,))
_ALIASES = {"?": "HELP", "--HELP": "HELP", "-H": "HELP", "EXIT": "QUIT"}

_LINE = re.compile(r"[\s\ufeff\u200b\u2060]*+([^\s:]+)[ \t]*:?(.*)", re.DOTALL)
"""Splits off the verb, skipping invisible characters left by concatenated files or pasted text."""
_RECORD_VERB = re.compile(r"\W*+(?:add|remove)\s*:", re.IGNORECASE)
"""With their colon, these verbs announce a record, so they never add or delete anything else."""
_QUESTION_WORDS: Final = ("HOW", "WHAT", "WHERE", "WHICH", "WHO", "CAN", "IS", "I", "PLEASE")
_BLANK = re.compile(r"[\s\ufeff\u200b\u2060]*")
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


class Request(msgspec.Struct, frozen=True):
    """A parsed console command. *given* names the options that were set explicitly.
    *reading* is the line in regular words, if it was written with synonyms."""

    form: Form
    invocation: Invocation
    options: Options = NO_OPTIONS
    given: tuple[str, ...] = ()
    reading: str = ""

    @property
    def verb(self) -> Verb:
        """The verb of the line."""
        return self.form.verb

    @property
    def changes_cluster(self) -> bool:
        """Whether the line changes more than the workers' memory, such as their caches."""
        is_for_workers = self.verb.asks_workers and self.form.change_options == (DRY_RUN,)
        return self.form.is_write and not is_for_workers

    @property
    def ends_transaction(self) -> bool:
        """Whether this is COMMIT, or an ABORT that is not a dry run."""
        name = self.verb.name
        return name == "COMMIT" or (name == "ABORT" and not self.options.is_dry_run)


class VerbTable:
    """The verbs of *features* and of the session, in HELP order. Usable without a running node."""

    def __init__(self, features: Sequence[Feature]):
        actions = declarations(features, Action)
        self._classes = {run: part for _, run, part in actions if isinstance(part, type)}
        self.forms: dict[str, list[Form]] = {}
        for form, _, _ in declarations((*features, _SESSION), Form):
            self.forms.setdefault(form.verb.name, []).append(form)
        verbs = dict.fromkeys(form.verb for forms in self.forms.values() for form in forms)
        assert len(self.forms) == len(verbs), "two verbs have the same name"
        self.verbs = {verb.name: verb for verb in sorted(verbs, key=lambda verb: verb.rank)}

    def names_at(self, interface: str) -> list[str]:
        """Return the names of the verbs that work at *interface*."""
        return [name for name, verb in self.verbs.items() if interface in verb.interfaces]

    @functools.cached_property
    def _keywords(self) -> dict[str, set[str]]:
        return {
            name: {word for form in forms for word in form.keywords}
            for name, forms in self.forms.items()
        }

    def find(self, name: str) -> Verb:
        """Return the verb *name*, ignoring case. Raises InputError with a suggestion if it is
        unknown."""
        verb = self._lookup(name)
        if verb is None:
            raise self._unknown_verb([Word(name, name)])
        return verb

    def _lookup(self, name: str) -> Verb | None:
        word = name.upper().removesuffix(":")
        return self.verbs.get(_ALIASES.get(word, word))

    def _unknown_verb(self, words: Sequence[Word]) -> InputError:
        name = words[0].raw[:40]
        word = name.upper().rstrip(";")
        hint = "HELP lists the verbs."
        pair = "-".join(each.raw for each in words[:2])
        topic = topic_hint(words[1:], self._keywords)
        if word in ("CTL", "DNS-NODE", "./DNS-NODE", "SUDO"):
            hint = "This is the console already: type the verb alone, for example STATUS."
            hint = foreign_terms.hint_for(pair[len(word) + 1 :]) or hint
        elif word in ("ENABLE", "DISABLE", "CHANGE", "UPDATE") and topic:
            return bad_line(f'"{name}" works differently here.', topic)
        elif known := foreign_terms.hint_for(pair) or foreign_terms.hint_for(word):
            return bad_line(f'"{name}" works differently here.', known)
        elif name.startswith((";", "//", "--", "/*")):
            hint = "A comment begins with #."
        elif word in self.verbs:
            hint = f"Write {word} without a semicolon."
        elif "." in word:
            hint = "To add a record, write: ADD: www.example.com A 192.0.2.1"
        elif word in _QUESTION_WORDS:
            hint = topic or "HELP WORD searches the help, and HELP lists the verbs."
        elif near := synonyms.verb_for(word):
            hint = f"See HELP {near}."
        elif near := mistyped_keyword(word, self.verbs):
            is_valid = self._is_valid([Word(near, near), *words[1:]])
            hint = f"Did you mean {near}? {hint}" if is_valid else f"See HELP {near}, or HELP."
        elif any(each.raw in TYPE_NAMES for each in words[1:4]):
            hint = "To add a record, write its whole name: ADD: www.example.com A 192.0.2.1"
        elif topic:
            hint = topic
        return bad_line(f'"{name}" is not a verb.', hint)

    def verb_of(self, line: str) -> Verb | None:
        """Return the verb of *line*; None for a blank line or a comment.  Raises InputError."""
        words = _split(line)
        return self.find(words[0].raw) if words else None

    def parse(self, line: str, arguments: Sequence[str] = ()) -> Request | None:
        """Parse one line; return None for a blank line or a ``#`` comment.

        Raises InputError, with a single problem, if the line is invalid. *arguments* are shell
        arguments that follow *line*.
        """
        words = _split(line, arguments)
        if not words:
            return None
        try:
            return self._parse_words(words)
        except InputError as raised:
            error = raised
        try:
            request = self._parse_synonyms(words)
        except InputError as raised:
            request = None
            error = raised
        if request is not None:
            if _RECORD_VERB.match(line) and not request.verb.has_data:
                raise _uncertain(request.reading)
            return request
        text = line.rstrip()
        if not arguments and text.endswith(";") and self._is_valid(_split(text[:-1])):
            if meant := self.other_meaning(text[:-1]):
                raise bad_line('";" is unexpected.', f"Without the final semicolon, write: {meant}")
            raise bad_line('";" is unexpected.', "Leave out the final semicolon.")
        if meant := self._valid_guesses(words):
            raise _uncertain(meant)
        raise self._explain_noun(words) or error

    def _explain_noun(self, words: Sequence[Word]) -> InputError | None:
        reading = next(synonyms.readings(words, self._keywords), None)
        verb, *others = words if reading is None else reading.words
        return explain_noun(verb.raw.upper(), others, self._keywords)

    def hint_for_word(self, line: str, arguments: Sequence[str] = ()) -> str:
        """Return advice for a *line* such as ``GET owner``, which found no records because its only
        argument is not a domain name; '' for any other line."""
        _, *words = _split(line, arguments)
        if len(words) != 1 or re.search("[.:]", words[0].raw):
            return ""
        return topic_hint(words, self._keywords) or (
            f"SHOW needs a whole domain name. SEARCH {words[0].raw} finds records, and "
            f"KV get {words[0].raw} reads the key-value store."
        )

    def other_meaning(self, line: str, arguments: Sequence[str] = ()) -> str:
        """Return what else a valid *line* can mean, or ''. For example, ``SHOW users`` asks for the
        records of the name ``users``, but may be meant as ``ACCOUNT list``."""
        words = _split(line, arguments)
        with suppress(InputError):
            if request := self._parse_synonyms(words):
                return request.reading
        return self._valid_guesses(words)

    def _parse_words(self, words: Sequence[Word]) -> Request:
        verb = self._lookup(words[0].raw)
        if verb is None:
            raise self._unknown_verb(words)
        if not verb.has_data and (why := describe_invalid_utf8(raw_text(words))):
            raise bad_line(f"{why}.", "Only TXT data may hold such octets.")
        try:
            return self._match(verb, words[1:])
        except InputError as error:
            raise explain_habit(verb.name, words[1:]) or error from None

    def _parse_synonyms(self, words: Sequence[Word]) -> Request | None:
        """Return the first valid reading of *words*, or None if they have no synonyms. If no
        reading is valid, raises the InputError of the first one."""
        errors = []
        for reading in synonyms.readings(words, self._keywords):
            try:
                request = self._parse_words(reading.words)
            except InputError as error:
                errors.append(error)
                continue
            if reading.may_write or not request.form.is_write:
                return msgspec.structs.replace(request, reading=_compose(reading.words))
        if errors:
            raise errors[0]
        return None

    def _valid_guesses(self, words: Sequence[Word]) -> str:
        guesses = synonyms.guesses(words, self._keywords)
        return ", or ".join(map(_compose, filter(self._is_valid, guesses)))

    def _is_valid(self, words: Sequence[Word]) -> bool:
        if not words:
            return False
        with suppress(InputError):
            self._parse_words(words)
            return True
        with suppress(InputError):
            return self._parse_synonyms(words) is not None
        return False

    def _match(self, verb: Verb, words: Sequence[Word]) -> Request:
        forms = self.forms[verb.name]
        tried = attempts(forms, join_times(forms[0], words))
        best, only = tried[0], words[0].raw.lower() if len(words) == 1 else ""
        if best.options.wants_help or only == "?" or (only == "help" and best.values is None):
            topic = session_verbs.show_help([verb.name, *(word.text for word in words)])
            return Request(self.forms["HELP"][0], topic)
        if best.values is None or best.option_errors():
            raise usage_error(tried)
        form, change = best.form, best.options.change
        invocation = form.handler(**best.values)
        return Request(form, invocation, options_from(change), tuple(change))

    def bind(self, function: Callable[..., Any], features: Features) -> Callable[..., Any]:
        """Return the action *function*; a method is first bound to its instance in *features*."""
        part = self._classes.get(function)
        return function if part is None else functools.partial(function, features.get(part))

    def help_lines(self, name: str | None, *words: str, columns: int = help.COLUMNS) -> list[str]:
        """Return the lines of HELP, of the help for the verb *name* and its keywords *words*, or
        of a search for *name*. Raises InputError if nothing is found."""
        if name is None:
            return list(help.overview(self.verbs.values(), columns))
        if name.lower() == help.ALL:
            return list(help.all_verbs(self.verbs.values(), columns))
        group = list(help.group(self.verbs.values(), name, columns))
        if self._lookup(name) is None and group:
            return group
        if self._lookup(name) is None and (hint := foreign_terms.hint_for(name)):
            return list(wrap(hint, columns))
        try:
            verb = self._lookup(name) or self.find(synonyms.verb_for(name) or name)
        except InputError:
            forms = (form for each in self.verbs for form in self.forms[each])
            if found := help.search(forms, name[:40], columns):
                return found
            raise
        if verb.topic is None:  # An older verb, such as ZONES or REMOVE-MEMBER.
            verb = self.verbs.get(verb.name.rpartition("-")[2].removesuffix("S"), verb)
        return list(help.explain(self.forms[verb.name], {word.lower() for word in words}, columns))


def _split(line: str, arguments: Sequence[str] = ()) -> list[Word]:
    """Return the first word of *line* without its colon, and the others; [] if there is nothing to
    run."""
    match = _LINE.match(line)
    if match is None and not _BLANK.fullmatch(line):
        raise bad_line(f'"{line.strip()[:40]}" is not a verb.', "HELP lists the verbs.")
    if match is None or match[1][0] == "#":
        return []
    return [Word(match[1], match[1]), *split_line(f" {match[2]}"), *shell_words(arguments)]


def _uncertain(meant: str) -> InputError:
    return bad_line("this line was not run.", f"Did you mean: {meant}")


def _compose(words: Sequence[Word]) -> str:
    return " ".join(quote(word.text) if word.is_from_shell else word.raw for word in words)


@functools.cache
def verb_table(features: tuple[Feature, ...]) -> VerbTable:
    """Return the table of the verbs of *features*, which all sessions share."""
    return VerbTable(features)
