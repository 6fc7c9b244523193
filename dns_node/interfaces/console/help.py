"""The text of HELP, made from the declared verbs and their forms."""

import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from itertools import groupby
from typing import Final

from dns_node.interfaces.console.layout import COLUMNS_MIN, Heading, Terminal, wrap
from dns_node.service.actions.grammar import Form
from dns_node.service.actions.verb import Topic, Verb

COLUMNS: Final = 79
ALL: Final = "all"
_FIRST_LINES: Final = (
    ("ADD: www.example.com A 192.0.2.1", "add a record; REMOVE: removes one"),
    ("SEARCH www", "find records"),
    ("UNDO [REVISION]", "reverse a change; ctl needs the number"),
    ("SETUP", "block ads, host zones, or import a server"),
)
_FOOTER: Final = (
    "HELP VERB shows forms and examples; HELP WORD searches. Tab completes words.",
    "Verbs can be in lower case. Add dry-run to a change to see what it would do.",
)
_RIGHT_COLUMNS_MIN: Final = 20
_MATCHES_MAX: Final = 12
_OPTIONS: Final = {
    "dry-run": ("dry-run", "show what would change, and change nothing"),
    "reason": ('reason="TEXT"', "keep this text in HISTORY"),
    "force": ("force", "make a risky change that was refused"),
    "name-only": ("name-only", "if a zone is created, it holds only this name"),
    "at": ("at=TIME", "make the change later (see HELP SCHEDULE)"),
    "for": ("for=2h", "reverse the change after this time"),
    "until": ("until=TIME", "reverse the change at this time"),
    "wait": ("wait=quorum|all", "answer when a majority, or every node, serves it"),
    "if-revision": ("if-revision=N", "refuse unless the revision is N (see STATUS)"),
    "operation": ("operation=ID", "repeat a change that was answered UNKNOWN"),
}


def columns_for(terminal: Terminal | None) -> int:
    """Return the width of the help on *terminal*, or else in a file or a pipe."""
    return min(max(terminal.columns, COLUMNS_MIN), COLUMNS) if terminal else COLUMNS


def overview(verbs: Collection[Verb], columns: int) -> Iterator[str]:
    """Yield some examples and the names of *verbs*, which together fit on one screen."""
    yield from (Heading("Examples"), *_two_columns(_FIRST_LINES, 34, columns), Heading("Verbs"))
    for topic in Topic:
        names = " ".join(verb.spelling for verb in verbs if verb.topic is topic)
        yield from _two_columns([(topic.name.capitalize(), names)], 10, columns)
    yield ""
    yield from wrap(f"HELP {ALL} says what each verb does.", columns)
    yield from _footer(columns)


def all_verbs(verbs: Collection[Verb], columns: int) -> Iterator[str]:
    """Yield *verbs* with their summaries, grouped by task."""
    for topic in Topic:
        yield from group(verbs, topic.name, columns)
    yield from _footer(columns)


def group(verbs: Collection[Verb], name: str, columns: int) -> Iterator[str]:
    """Yield those of *verbs* that the overview lists under *name*, with their summaries."""
    topic = Topic.__members__.get(name.upper())
    rows = [(verb.spelling, verb.summary) for verb in verbs if verb.topic is topic]
    if topic and rows:
        yield from (Heading(topic.value), *_two_columns(rows, 15, columns), "")


def explain(forms: Sequence[Form], words: Collection[str], columns: int) -> Iterator[str]:
    """Yield the help for the verb of *forms*. If *words* include keywords, only the forms that
    have them are shown."""
    verb = forms[0].verb
    taught = [form for form in forms if form.summary] or forms
    shown = [form for form in taught if not form.keywords.isdisjoint(words)] or taught
    yield from _usages(shown, columns)
    if verb.details:
        yield from ("", *_paragraphs(verb.details, columns))
    if examples := [example for form in shown for example in form.examples]:
        yield from ("", Heading("Examples"))
        for example in examples:
            yield from wrap(example, columns, "  ", "      ")
    names = {name for form in shown for name in form.change_options}
    if rows := [row for name, row in _OPTIONS.items() if name in names]:
        yield from ("", Heading("Options of changes"), *_two_columns(rows, 17, columns))


def search(forms: Iterable[Form], word: str, columns: int) -> list[str]:
    """Return the help for the forms that mention *word*; [] if there are none."""
    stem = word.removesuffix("s") if len(word) > 3 else word
    mentions = re.compile(rf"(?<!\w){re.escape(stem)}", re.IGNORECASE).search
    taught = [form for form in forms if form.summary and form.verb.topic]
    found = [form for form in taught if mentions(f"{form.usage} {form.summary}")]
    verbs = dict.fromkeys(
        form.verb.name
        for form in taught
        if form in found
        or mentions(" ".join((form.verb.summary, form.verb.details, *form.examples)))
    )
    more = wrap(f"See {', '.join(f'HELP {name}' for name in verbs)}.", columns)
    return [*_usages(found[:_MATCHES_MAX], columns), *more] if verbs else []


def _footer(columns: int) -> Iterator[str]:
    for line in _FOOTER:
        yield from wrap(line, columns)


def _usages(forms: Iterable[Form], columns: int) -> Iterator[str]:
    for form in forms:
        yield from map(Heading, wrap(form.usage, columns, later=" " * 8))
        yield from wrap(form.summary or form.verb.summary, columns, "    ", "    ")


def _paragraphs(text: str, columns: int) -> Iterator[str]:
    """Yield *text* with its paragraphs wrapped; blank and indented lines are not joined."""
    for is_prose, group in groupby(text.split("\n"), lambda line: bool(line[:1].strip())):
        if is_prose:
            yield from wrap(" ".join(group), columns)
        else:
            for line in group:
                yield from wrap(line, columns, later=" " * 6) or [line]


def _two_columns(rows: Iterable[tuple[str, str]], width: int, columns: int) -> Iterator[str]:
    for left, right in rows:
        if columns - width >= _RIGHT_COLUMNS_MIN:
            yield from wrap(right, columns, f"  {left:{width}}", " " * (width + 2))
        else:
            yield from wrap(left, columns, "  ", "  ")
            yield from wrap(right, columns, "    ", "    ")
