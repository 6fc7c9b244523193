"""The text of HELP, made from the declared verbs and their forms."""

import re
from collections.abc import Collection, Iterable, Iterator, Sequence
from itertools import groupby
from typing import Final

from dns_node.interfaces.console.layout import Heading, wrap
from dns_node.service.actions.grammar import Form
from dns_node.service.actions.verb import Topic, Verb

COLUMNS: Final = 79
ALL: Final = "all"
_FIRST_LINES: Final = (
    ("ADD: www.example.com A 192.0.2.1", "add a record; REMOVE: removes one"),
    ("SEARCH www", "find records"),
    ("UNDO", "reverse your last change"),
    ("SETUP", "block ads, host zones, or import a server"),
)
_FOOTER: Final = (
    "HELP VERB shows forms and examples; HELP WORD searches. Tab completes words.",
    "Verbs can be in lower case. Add dry-run to a change to see what it would do.",
)
_MATCHES_MAX: Final = 12
_OPTIONS: Final = {
    "dry-run": ("dry-run", "show what would change, and change nothing"),
    "reason": ('reason="TEXT"', "keep this text in HISTORY"),
    "force": ("force", "make a risky change that was refused"),
    "name-only": ("name-only", "if a zone is created, it holds only this name"),
    "wait": ("wait=quorum|all", "answer when a majority, or every node, serves it"),
    "if-revision": ("if-revision=N", "refuse unless the revision is N (see STATUS)"),
    "operation": ("operation=ID", "repeat a change that was answered UNKNOWN"),
}


def overview(verbs: Collection[Verb]) -> Iterator[str]:
    """Yield some examples and the names of *verbs*, which together fit on one screen."""
    yield from (Heading("Examples"), *_two_columns(_FIRST_LINES, 34), Heading("Verbs"))
    for topic in Topic:
        names = " ".join(verb.spelling for verb in verbs if verb.topic is topic)
        yield from _two_columns([(topic.name.capitalize(), names)], 10)
    yield from ("", f"HELP {ALL} says what each verb does.", *_FOOTER)


def all_verbs(verbs: Collection[Verb]) -> Iterator[str]:
    """Yield *verbs* with their summaries, grouped by task."""
    for topic in Topic:
        yield from group(verbs, topic.name)
    yield from _FOOTER


def group(verbs: Collection[Verb], name: str) -> Iterator[str]:
    """Yield those of *verbs* that the overview lists under *name*, with their summaries."""
    topic = Topic.__members__.get(name.upper())
    rows = [(verb.spelling, verb.summary) for verb in verbs if verb.topic is topic]
    if topic and rows:
        yield from (Heading(topic.value), *_two_columns(rows, 15), "")


def explain(forms: Sequence[Form], words: Collection[str] = ()) -> Iterator[str]:
    """Yield the help for the verb of *forms*. If *words* include keywords, only the forms that
    have them are shown."""
    verb = forms[0].verb
    taught = [form for form in forms if form.summary] or forms
    shown = [form for form in taught if not form.keywords.isdisjoint(words)] or taught
    yield from _usages(shown)
    if verb.details:
        yield from ("", *_paragraphs(verb.details))
    if examples := [example for form in shown for example in form.examples]:
        yield from ("", Heading("Examples"))
        for example in examples:
            yield from wrap(example, COLUMNS, "  ", "      ")
    names = {name for form in shown for name in form.change_options}
    if rows := [row for name, row in _OPTIONS.items() if name in names]:
        yield from ("", Heading("Options of changes"), *_two_columns(rows, 17))


def search(forms: Iterable[Form], word: str) -> list[str]:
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
    more = wrap(f"See {', '.join(f'HELP {name}' for name in verbs)}.", COLUMNS)
    return [*_usages(found[:_MATCHES_MAX]), *more] if verbs else []


def _usages(forms: Iterable[Form]) -> Iterator[str]:
    for form in forms:
        yield from map(Heading, wrap(form.usage, COLUMNS, later=" " * 8))
        yield from wrap(form.summary or form.verb.summary, COLUMNS, "    ", "    ")


def _paragraphs(text: str) -> Iterator[str]:
    """Yield *text* with its paragraphs wrapped; blank and indented lines stay as they are."""
    for is_prose, group in groupby(text.split("\n"), lambda line: bool(line[:1].strip())):
        lines = list(group)
        yield from wrap(" ".join(lines), COLUMNS) if is_prose else lines


def _two_columns(rows: Iterable[tuple[str, str]], width: int) -> Iterator[str]:
    for left, right in rows:
        yield from wrap(right, COLUMNS, f"  {left:{width}}", " " * (width + 2))
