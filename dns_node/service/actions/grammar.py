"""The grammar of console verbs, from which parsing, help, completion and the manual are derived.

A verb has one or more *forms*. Each is a function with a pattern::

    @form(NTA, "add NAME [TIME]", "stop validating a domain", example="NTA add example.com 2h")
    def add_anchor(name: Name, time: Duration = 3600, *, view: View = "") -> Invocation: ...

In a pattern:

- ``add`` is a keyword, in any case; ``remove|delete`` has two spellings. If the function has a
  parameter of that name, it receives True when the keyword is there.
- ``NAME`` is the argument for the parameter ``name``. Its annotation says how to read it: a type
  annotated with a `Kind` or a `Remainder`, or a ``Literal`` of words.
- ``NAME...`` takes one or more words, for a ``Sequence``. It ends at a keyword of the pattern.
- ``[ ]`` encloses what may be left out, so that the parameter's default applies.

Keyword-only parameters are options, which may stand anywhere: ``view=NAME`` or ``--view NAME``.
A ``bool`` is a flag, a ``Sequence`` may be repeated, and an option without a default is required.
Underscores become hyphens, and a final one is dropped.
"""

import inspect
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from types import NoneType
from typing import Annotated, Any, Literal, get_args, get_origin

from dns_node.service.actions.options import DRY_RUN, bad_line
from dns_node.service.actions.tokens import Word
from dns_node.service.actions.verb import Invocation, Verb
from dns_node.service.features import declare
from dns_node.service.node import NodeApi
from dns_node.store.rows import StoreSnapshot


@dataclass(frozen=True, slots=True)
class Completing:
    """The context in which an argument is completed."""

    api: NodeApi
    snapshot: StoreSnapshot
    prefix: str
    """The part of the argument that is typed. Candidates that don't begin with it are dropped."""
    values: Mapping[str, Any] = field(default_factory=dict)
    """The earlier arguments and options, by parameter name."""
    words: Sequence[str] = ()
    """For a `Remainder`, its earlier words."""
    working_dir: str = ""


Completer = Callable[[Completing], Iterable[str]]


@dataclass(frozen=True, slots=True)
class Kind:
    """A kind of argument that is one word."""

    label: str
    """Stands for the value of an option in help, such as ``TIME``."""
    parse: Callable[[str], object] = str
    """Raises InputError, whose message names the word."""
    complete: Completer | None = None
    is_verbatim: bool = False
    """Whether quotes belong to the value, and the value may look like ``key=value``."""
    choices: tuple[str, ...] = ()
    is_phrase: Callable[[str], bool] | None = None
    """Tells whether several words form one value of an option, which then needs no quotes."""


@dataclass(frozen=True, slots=True)
class Remainder:
    """A kind of argument that takes the rest of the line, because it has a syntax of its own, as
    a record or JSON does. Options without dashes are recognized only before and after it."""

    parse: Callable[[Sequence[Word]], object]
    complete: Completer | None = None
    usage: str = ""
    """Shown in help instead of the argument's name."""
    is_free_text: bool = False
    """Whether words with dashes that are not options belong to the value."""
    data_keys: tuple[str, ...] = ()
    """Options that belong to the value if they follow it as ``key=value``."""
    hint: str = ""
    """Says what to write if the argument is missing."""


@dataclass(frozen=True, slots=True)
class Keyword:
    """A fixed word of a pattern; *parameter* is '' unless the function wants to know of it."""

    spellings: tuple[str, ...]
    parameter: str = ""

    def __str__(self) -> str:
        return "|".join(self.spellings)


@dataclass(frozen=True, slots=True)
class Argument:
    """A positional argument of a pattern."""

    parameter: str
    kind: Kind | Remainder
    is_repeated: bool = False

    def __str__(self) -> str:
        shown = "|".join(self.kind.choices) if isinstance(self.kind, Kind) else self.kind.usage
        return (shown or _word_of(self.parameter).upper()) + "..." * self.is_repeated


@dataclass(frozen=True, slots=True)
class Group:
    """An optional part of a pattern."""

    elements: Pattern

    def __str__(self) -> str:
        return f"[{' '.join(map(str, self.elements))}]"


Pattern = tuple[Keyword | Argument | Group, ...]


@dataclass(frozen=True, slots=True)
class Option:
    """An option of one form; *kind* is None for a flag."""

    parameter: str
    kind: Kind | None
    is_repeated: bool = False
    is_required: bool = False

    def __str__(self) -> str:
        text = _word_of(self.parameter) + (f"={self.kind.label}" if self.kind else "")
        return text if self.is_required else f"[{text}]"


@dataclass(frozen=True, eq=False)
class Form:
    """One form of a verb; `form` explains the fields."""

    verb: Verb
    handler: Callable[..., Invocation]
    texts: tuple[str, ...]
    summary: str
    examples: tuple[str, ...]
    is_write: bool
    change_options: tuple[str, ...]
    aliases: Mapping[str, str]

    @cached_property
    def parameters(self) -> dict[str, inspect.Parameter]:
        """The handler's parameters, by the word that stands for them in a line."""
        found = inspect.signature(self.handler, eval_str=True).parameters
        return {_word_of(name): parameter for name, parameter in found.items()}

    @cached_property
    def patterns(self) -> tuple[Pattern, ...]:
        """The regular pattern, then the other spellings."""
        parts = (iter(re.findall(r"[\[\]]|[^\s\[\]]+", text)) for text in self.texts)
        return tuple(tuple(self._elements(each)) for each in parts)

    @cached_property
    def keywords(self) -> frozenset[str]:
        """The keywords of all patterns, in every spelling."""
        elements = (each for pattern in self.patterns for each in leaves(pattern))
        return frozenset(
            word for each in elements if isinstance(each, Keyword) for word in each.spellings
        )

    @cached_property
    def options(self) -> dict[str, Option]:
        """The form's own options, by name."""
        return {
            name: _option(parameter)
            for name, parameter in self.parameters.items()
            if parameter.kind is parameter.KEYWORD_ONLY
        }

    @cached_property
    def option_names(self) -> frozenset[str]:
        """All names that can be an option of this form without dashes."""
        return frozenset((*self.options, *self.change_options, *self.aliases, DRY_RUN))

    @cached_property
    def usage(self) -> str:
        """The regular spelling, with the verb and the form's own options. Options that would be
        data at the end of the line come first."""
        kinds = (each.kind for each in leaves(self.patterns[0]) if isinstance(each, Argument))
        keys = {key for kind in kinds if isinstance(kind, Remainder) for key in kind.data_keys}
        first = (option for name, option in self.options.items() if name in keys)
        last = (option for name, option in self.options.items() if name not in keys)
        return " ".join(map(str, (self.verb.spelling, *first, *self.patterns[0], *last)))

    def _elements(self, parts: Iterator[str]) -> Iterator[Keyword | Argument | Group]:
        for part in parts:
            if part == "]":
                return
            if part == "[":
                yield Group(tuple(self._elements(parts)))
            elif part.isupper():
                parameter = self.parameters[part.removesuffix("...").lower()]
                yield Argument(parameter.name, _kind(parameter.annotation), part.endswith("..."))
            else:
                spellings = tuple(part.split("|"))
                flag = self.parameters.get(spellings[0])
                yield Keyword(spellings, flag.name if flag and flag.annotation is bool else "")


def form[Handler: Callable[..., Invocation]](
    verb: Verb,
    pattern: str,
    summary: str = "",
    *,
    example: str | tuple[str, ...] = (),
    also: tuple[str, ...] = (),
    writes: tuple[str, ...] | None = None,
    aliases: Mapping[str, str] | None = None,
) -> Callable[[Handler], Handler]:
    """Declare a function as a form of *verb*. It returns the `Invocation`, or raises InputError.

    *also* has other patterns that are accepted, but not taught by help and completion. Neither is
    a form without a *summary*. Common synonyms, such as ``delete``, need a pattern only where they
    could be read as a name or as data. A form that changes anything lists in *writes* the options
    of changes that it honours; its action finds them in `Call.options`. *aliases* maps other
    names of options to the regular ones.
    """
    examples = (example,) if isinstance(example, str) else example

    def decorate(handler: Handler) -> Handler:
        texts, is_write = (pattern, *also), writes is not None
        declared = Form(
            verb, handler, texts, summary, examples, is_write, writes or (), aliases or {}
        )
        return declare(declared)(handler)

    return decorate


def one_of(*choices: str) -> Kind:
    """Return the kind of an argument that is one of *choices*, in any case."""
    by_lower_case = {choice.lower(): choice for choice in choices}

    def parse(text: str) -> str:
        if text.lower() not in by_lower_case:
            raise bad_line(f'"{text[:40]}" is not one of: {", ".join(choices)}.')
        return by_lower_case[text.lower()]

    return Kind("|".join(choices), parse, lambda _: choices, choices=choices)


def leaves(pattern: Pattern) -> Iterator[Keyword | Argument]:
    """Yield the keywords and arguments of *pattern*, including the optional ones."""
    for element in pattern:
        yield from leaves(element.elements) if isinstance(element, Group) else (element,)


def _word_of(parameter: str) -> str:
    return parameter.removesuffix("_").replace("_", "-")


def _kind(annotation: Any) -> Kind | Remainder:
    if get_origin(annotation) is Literal:
        return one_of(*get_args(annotation))
    if get_origin(annotation) is Annotated:
        kind: Kind | Remainder = annotation.__metadata__[-1]
        return kind
    inner = [each for each in get_args(annotation) if each is not NoneType]
    if len(inner) != 1:
        raise TypeError(f"{annotation} is neither a Literal nor annotated with a Kind.")
    return _kind(inner[0])


def _option(parameter: inspect.Parameter) -> Option:
    if parameter.annotation is bool:
        return Option(parameter.name, None)
    kind = _kind(parameter.annotation)
    assert isinstance(kind, Kind), "an option takes one word"
    is_repeated = get_origin(parameter.annotation) is Sequence
    return Option(parameter.name, kind, is_repeated, parameter.default is parameter.empty)
