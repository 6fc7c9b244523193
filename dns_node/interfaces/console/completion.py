"""Tab completion of console lines, for consoles and shells."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import islice
from typing import Final

from dns_node.diagnostics.errors import DnsNodeError
from dns_node.interfaces.console.line_options import as_option
from dns_node.interfaces.console.matching import Attempt, attempts
from dns_node.interfaces.console.session_verbs import HELP
from dns_node.interfaces.console.verb_table import SETTINGS, VerbTable
from dns_node.service.actions.grammar import Argument, Completing, Keyword, Remainder
from dns_node.service.actions.tokens import Word, quote, split_unfinished
from dns_node.service.node import NodeApi
from dns_node.service.requests.request import WAITS

CANDIDATES_MAX: Final = 500
LINE_CHARACTERS_MAX: Final = 4096
_CURSOR: Final = "\0"


class _WithoutValues(Completing):
    """A context in which only keywords and options are completed."""


def complete(
    table: VerbTable,
    api: NodeApi,
    line: str,
    interface: str,
    working_dir: str = "",
    *,
    has_values: bool = True,
) -> list[str]:
    """Return the completions for the last word of *line*, which is empty after a space. Each
    completion ends with a space, or with ``=`` or ``/`` if the word goes on. Never raises.

    Values come from the store and from the node's directories, whatever the user may read. So a
    remote account gets none (*has_values*).
    """
    if len(line) > LINE_CHARACTERS_MAX:
        return []
    *words, last = split_unfinished(line + _CURSOR)
    prefix = last.text.removesuffix(_CURSOR).replace('"', "")
    if not words:
        return _matching(prefix, table.names_at(interface))
    try:
        verb = table.find(words[0].text.rstrip(":"))
        if verb is HELP:
            topic = line.lstrip()[len(words[0].raw) :]
            again = partial(complete, table, api, has_values=has_values)
            found = again(topic, "console") if HELP.name not in topic.upper() else []
            return found or again(SETTINGS + topic, interface)
        tried = attempts(table.forms[verb.name], words[1:])
        with api.store.snapshot() as snapshot:
            kind = Completing if has_values else _WithoutValues
            context = kind(api, snapshot, prefix, working_dir=working_dir)
            taught = [each for each in tried if each.is_taught]
            return _complete(taught, words[-1], context) or _complete(tried, words[-1], context)
    except DnsNodeError:
        return []


def _complete(tried: Sequence[Attempt], previous: Word, context: Completing) -> list[str]:
    prefix, option = context.prefix, as_option(previous)
    is_open = option is not None and option.dashes and option.value is None
    if option and is_open and any(each.options.takes_value(option.name) for each in tried):
        return _matching(prefix, _option_values(tried, option.name, context))
    head, equals, value = prefix.partition("=")
    if equals:
        values = _option_values(tried, head.lstrip("-").lower(), replace(context, prefix=value))
        return [f"{head}={each}" for each in _matching(value, values)]
    found = _matching(prefix, (word for each in tried for word in _arguments(each, context)))
    dashes = "--" * prefix.startswith("-")
    options = (dashes + name for each in tried for name in _option_names(each, bool(prefix)))
    return found or _matching(prefix, options)


def _arguments(attempt: Attempt, context: Completing) -> Iterator[str]:
    """Yield the keywords and values that can come next in the pattern of *attempt*."""
    for at, expected, values, _ in attempt.stops:
        unread = [word.text for word in attempt.words[at:]]
        if isinstance(expected, Keyword) and not unread:
            yield expected.spellings[0]
        elif isinstance(expected, Argument) and not isinstance(context, _WithoutValues):
            kind = expected.kind
            if kind.complete and (isinstance(kind, Remainder) or not unread):
                yield from kind.complete(replace(context, values=values, words=unread))


def _option_names(attempt: Attempt, has_prefix: bool) -> Iterator[str]:
    """Yield the options of the form. Without a prefix, these are only its own options, and only
    if the line is complete: they would otherwise pass for the argument that is missing."""
    form, given = attempt.form, attempt.options
    if not has_prefix and (attempt.values is None or _ends_in_remainder(attempt)):
        return
    own = [name for name, each in form.options.items() if each.parameter not in given.values]
    for name in (*form.options, *form.change_options) if has_prefix else own:
        yield name + "=" * given.takes_value(name)


def _ends_in_remainder(attempt: Attempt) -> bool:
    arguments = (stop.expected for stop in attempt.stops if isinstance(stop.expected, Argument))
    return any(isinstance(each.kind, Remainder) for each in arguments)


def _option_values(tried: Sequence[Attempt], name: str, context: Completing) -> Iterator[str]:
    for attempt in tried:
        own = attempt.form.options.get(name)
        if own and own.kind and own.kind.complete and not isinstance(context, _WithoutValues):
            yield from own.kind.complete(replace(context, values=attempt.values or {}))
        elif name == "wait" and attempt.options.accepts(name):
            yield from WAITS


def _matching(prefix: str, candidates: Iterable[str]) -> list[str]:
    found = (one for one in candidates if one.lower().startswith(prefix.lower()))
    whole = (quote(one[:-1]) + one[-1] if _goes_on(one) else f"{quote(one)} " for one in found)
    return list(dict.fromkeys(islice(whole, CANDIDATES_MAX)))


def _goes_on(candidate: str) -> bool:
    return len(candidate) > 1 and candidate.endswith(("=", "/"))
