"""The table of console verbs, built from the features' declarations. It parses lines and generates
HELP."""

import functools
import re
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import Any, Final

import msgspec

from dns_node.diagnostics.errors import InputError
from dns_node.diagnostics.suggestions import mistyped_keyword
from dns_node.diagnostics.utf8 import describe_invalid_utf8
from dns_node.interfaces.console import help, session_verbs
from dns_node.interfaces.console.layout import wrap
from dns_node.interfaces.console.matching import attempts, usage_error
from dns_node.interfaces.console.other_habits import explain_habit
from dns_node.service.actions import foreign_terms
from dns_node.service.actions.action import Action
from dns_node.service.actions.grammar import DEFAULT_TTL, Form
from dns_node.service.actions.options import DRY_RUN, bad_line, options_from
from dns_node.service.actions.tokens import Word, shell_words, split_line
from dns_node.service.actions.verb import Invocation, Verb
from dns_node.service.changes.request import NO_OPTIONS, Options
from dns_node.service.features import Feature, Features, declarations

SETTINGS: Final = "SETTINGS"
_SESSION: Final = Feature("console", (session_verbs,))
_ALIASES = {"?": "HELP", "--HELP": "HELP", "-H": "HELP", "EXIT": "QUIT"}
_SUGGESTIONS = {
    "DELETE": "REMOVE", "DEL": "REMOVE", "RM": "REMOVE", "CREATE": "ADD or ZONE add",
    "INSERT": "ADD", "NEW": "ADD or ZONE add", "SET": "REPLACE or SETTINGS",
    "CHANGE": "REPLACE", "EDIT": "REPLACE", "LS": "ZONE list", "DOMAIN": "ZONE", "GET": "SHOW",
    "PRINT": "SHOW", "RECORD": "ADD or SHOW", "DIG": "WHY or SHOW", "LOOKUP": "WHY",
    "NSLOOKUP": "WHY", "RESOLVE": "WHY", "QUERY": "WHY or QUERIES", "NODE": "MEMBER",
    "CLUSTER": "MEMBER", "JOIN": "MEMBER add", "REVERT": "UNDO", "RESTORE": "UNDO",
    "CANCEL": "ABORT", "IMPORT": "LOAD", "LOG": "HISTORY or QUERIES",
    "INFO": "STATUS", "HEALTH": "STATUS", "VERSION": "STATUS", "CONFIG": "SETTINGS",
    "USER": "ACCOUNT", "TOKEN": "ACCOUNT", "TSIG": "ACCOUNT", "CLIENT": "DEVICE", "GROUP": "VIEW",
    "FORWARD": "ROUTE", "FORWARDER": "ROUTE or SETTINGS recursion.upstreams", "SIGN": "DNSSEC",
    "UNSIGN": "DNSSEC", "UNBLOCK": "BLOCK remove or ALLOW add", "WHITELIST": "ALLOW",
    "DISALLOW": "ALLOW remove or BLOCK add", "UNALLOW": "ALLOW remove", "DENY": "BLOCK",
    "BLACKLIST": "BLOCK", "BLOCKLIST": "LIST", "ADLIST": "LIST", "PAUSE": "BLOCKING pause",
    "RESUME": "BLOCKING resume", "UNHIDE": "REMOVE with view=NAME", "UNLOAD": "ZONE remove",
    "STOP": "QUIT", "CERT": "CERTIFICATE", "UPDATE": "ADD, REMOVE or REPLACE",
    "BEDTIME": "BLOCKING schedule", "START": "BEGIN", "TRANSACTION": "BEGIN",
    "DISABLE": "BLOCKING pause or LIST disable", "ENABLE": "BLOCKING resume or LIST enable",
    "ROLLBACK": "ABORT (for an open transaction) or UNDO (for an applied change)",
}  # fmt: skip
"""Maps verbs familiar from other tools to the equivalent verb here, for suggestions."""

_LINE = re.compile(r"[\s\ufeff\u200b\u2060]*+([^\s:]+)[ \t]*:?(.*)", re.DOTALL)
"""Splits off the verb, skipping invisible characters left by concatenated files or pasted text."""
_BLANK = re.compile(r"[\s\ufeff\u200b\u2060]*")


class Request(msgspec.Struct, frozen=True):
    """A parsed console command. *given* names the options that were set explicitly."""

    form: Form
    invocation: Invocation
    options: Options = NO_OPTIONS
    given: tuple[str, ...] = ()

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

    def find(self, name: str) -> Verb:
        """Return the verb *name*, ignoring case. Raises InputError with a suggestion if it is
        unknown."""
        word = name.upper()[:40]
        verb = self.verbs.get(_ALIASES.get(word, word))
        if verb is not None:
            return verb
        near = self._suggest(word.rstrip(";"))
        hint = f"Did you mean {near}? " * bool(near) + "HELP lists the verbs."
        if word in ("CTL", "DNS-NODE", "./DNS-NODE"):
            hint = "This is the console already: type the verb alone, for example STATUS."
        elif word.lower() in foreign_terms.HINTS:
            hint = foreign_terms.HINTS[word.lower()]
        elif word.startswith((";", "//", "--", "/*")):
            hint = "A comment begins with #."
        elif word.rstrip(";") in self.verbs:
            hint = f"Write {word.rstrip(';')} without a semicolon."
        elif "." in word:
            hint = "To add a record, write: ADD: www.example.com A 192.0.2.1"
        raise bad_line(f'"{name[:40]}" is not a verb.', hint)

    def _suggest(self, word: str) -> str:
        if known := _SUGGESTIONS.get(word) or _SUGGESTIONS.get(word.removesuffix("S")):
            return known
        return mistyped_keyword(word, self.verbs)

    def verb_of(self, line: str) -> Verb | None:
        """Return the verb of *line*; None for a blank line or a comment.  Raises InputError."""
        return self._split_verb(line)[0]

    def _split_verb(self, line: str) -> tuple[Verb | None, str]:
        match = _LINE.match(line)
        if match is None and not _BLANK.fullmatch(line):
            raise bad_line(f'"{line.strip()[:40]}" is not a verb.', "HELP lists the verbs.")
        if match is None or match[1].startswith("#"):
            return None, ""
        return self.find(match[1]), match[2]

    def parse(
        self, line: str, default_ttl_s: int = 3600, arguments: Sequence[str] = ()
    ) -> Request | None:
        """Parse one line; return None for a blank line or a ``#`` comment.

        *default_ttl_s* applies to a new RRset that is added without a TTL. Raises InputError, with
        a single problem, if the line is invalid. *arguments* are shell arguments that follow
        *line*.
        """
        verb, rest = self._split_verb(line)
        if verb is None:
            return None
        if not verb.has_data and (why := describe_invalid_utf8(" ".join((line, *arguments)))):
            raise bad_line(f"{why}.", "Only TXT data may hold such octets.")
        words = [*split_line(rest), *shell_words(arguments)]
        try:
            return self._match(verb, words, default_ttl_s)
        except InputError as error:
            better = explain_habit(verb.name, words)
            if better is None and not arguments and rest.rstrip().endswith(";"):
                with suppress(InputError):
                    self._match(verb, [*split_line(rest.rstrip()[:-1])], default_ttl_s)
                    better = bad_line('";" is unexpected.', "Leave out the final semicolon.")
            raise better or error from None

    def _match(self, verb: Verb, words: Sequence[Word], default_ttl_s: int) -> Request:
        tried = attempts(self.forms[verb.name], words)
        best, only = tried[0], words[0].raw.lower() if len(words) == 1 else ""
        if best.options.wants_help or only == "?" or (only == "help" and best.values is None):
            topic = session_verbs.show_help([verb.name, *(word.text for word in words)])
            return Request(self.forms["HELP"][0], topic)
        if best.values is None or best.option_errors():
            raise usage_error(tried)
        form, change = best.form, best.options.change
        context = {DEFAULT_TTL: default_ttl_s} if form.needs_default_ttl else {}
        invocation = form.handler(**best.values, **context)
        return Request(form, invocation, options_from(change), tuple(change))

    def bind(self, function: Callable[..., Any], features: Features) -> Callable[..., Any]:
        """Return the action *function*; a method is first bound to its instance in *features*."""
        part = self._classes.get(function)
        return function if part is None else functools.partial(function, features.get(part))

    def help_lines(self, name: str | None, *words: str) -> list[str]:
        """Return the lines of HELP, of the help for the verb *name* and its keywords *words*, or
        of a search for *name*. Raises InputError if nothing is found."""
        if name is None:
            return list(help.overview(self.verbs.values()))
        if hint := foreign_terms.HINTS.get(name.lower()):
            return list(wrap(hint, help.COLUMNS))
        try:
            verb = self.find(name.rstrip(":"))
        except InputError:
            forms = (form for each in self.verbs for form in self.forms[each])
            if found := help.search(forms, name[:40]):
                return found
            raise
        if verb.topic is None:  # An older verb, such as ZONES or REMOVE-MEMBER.
            verb = self.verbs.get(verb.name.rpartition("-")[2].removesuffix("S"), verb)
        return list(help.explain(self.forms[verb.name], {word.lower() for word in words}))


@functools.cache
def verb_table(features: tuple[Feature, ...]) -> VerbTable:
    """Return the table of the verbs of *features*, which all sessions share."""
    return VerbTable(features)
