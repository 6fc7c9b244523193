"""What a reader does with each example of a page."""

import json
import shlex
from dataclasses import dataclass, field, replace

from tests.end_to_end.pages.page import Example
from tests.end_to_end.pages.reader import Reader


@dataclass(frozen=True)
class Plan:
    """What a page takes beside typing its commands.  Examples are named by the beginning of a line.
    The commands of a plan may use the functions in machine.sh and premises/."""

    needs: tuple[str, ...] = ()
    """Programs, as in tests/needs.py."""
    before: dict[str, str] = field(default_factory=dict)
    """What the reader has done before an example: the page takes it for granted, or says it in
    words."""
    after: dict[str, str] = field(default_factory=dict)
    """What the reader does after an example, for instance to see that it has worked."""
    files: dict[str, str] = field(default_factory=dict)
    """The files in which examples are saved."""
    configured: tuple[str, ...] = ()
    """The examples that are added to the node's configuration.  tests/test_documents.py checks the
    other pieces of JSON."""
    typed_into: dict[str, str] = field(default_factory=dict)
    """The commands that read examples."""
    own_words: dict[str, str] = field(default_factory=dict)
    """Words of the page, such as a date, and the shell's expressions for those of this reader."""
    left_out: dict[str, str] = field(default_factory=dict)
    """Examples that are not run, and why."""


def carry_out(plan: Plan, reader: Reader) -> None:
    """Do what the page says; AssertionError if something fails, or the plan doesn't fit it."""
    configured = dict.fromkeys(plan.configured, "yes")
    tables = plan.before, plan.after, plan.files, configured, plan.typed_into, plan.left_out
    lost = [line for table in tables for line in table if not reader.has(line)]
    assert not lost, f"the page has changed: no example has {lost}"
    for example in reader.examples:
        before, after, path, is_configured, program, why_not = (
            next((found for line, found in table.items() if example.has_line(line)), "")
            for table in tables
        )
        if why_not:
            continue
        if before:
            reader.do(before)
        example = _in_own_words(example, plan.own_words, reader)
        if path:
            reader.save(example.text, path)
        elif is_configured:
            added = json.dumps(json.loads(f"{{{example.text}}}"))
            reader.do(f"configure {shlex.quote(f'. * {added}')}")
        elif not example.language:
            reader.follow(example, program)
        if after:
            reader.do(after)


def _in_own_words(example: Example, own_words: dict[str, str], reader: Reader) -> Example:
    text = example.text
    for words, expression in own_words.items():
        if words in text:
            text = text.replace(words, reader.do(f'echo "{expression}"').strip())
    return replace(example, text=text)
