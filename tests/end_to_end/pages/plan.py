"""What a reader does with each example of a page."""

import json
import re
import shlex
from dataclasses import dataclass, field, replace

from tests.end_to_end.pages.page import Example, read_commands
from tests.end_to_end.pages.reader import Reader

SHOWN = "this is shown, not typed"
FOR_ANOTHER_PROGRAM = "this is the configuration of another program"
NO_ENGINE = "there is no container engine"
INTERNET = "dnssec-keygen", "dnssec-signzone", "jq", "named"
TOKEN = """
TOKEN=$(ctl ACCOUNT add reader$BASHPID administrator | head -1)
alias api='curl -sS --fail-with-body -H "Authorization: Bearer $TOKEN"'
"""


@dataclass(frozen=True)
class Check:
    """*why* a command can't run, and the function that gets its words and checks what it can."""

    why: str
    function: str = ":"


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
    """Examples that are not run, and why.  Each of their commands is named, by itself or by a line
    that it prints, unless the reason ends in "has it": that test runs the whole example."""
    checked: dict[str, Check] = field(default_factory=dict)
    """Single commands that can't run here; the rest of their example does."""


def find_unexplained(plan: Plan, examples: list[Example]) -> list[str]:
    """Return the commands and examples that `execute` would skip without a reason in *plan*."""
    found = []
    used = *plan.files, *plan.typed_into
    for example in examples:
        reasons = [why for line, why in plan.left_out.items() if example.has_line(line)]
        if any(why in (SHOWN, FOR_ANOTHER_PROGRAM) or why.endswith("has it") for why in reasons):
            continue
        if reasons:
            commands = read_commands(example)
            unnamed = [each for each in commands if not each.startswith(tuple(plan.left_out))]
            by_output = [
                line
                for line in filter(example.has_line, plan.left_out)
                if not any(each.startswith(line) for each in commands)
            ]
            found += unnamed[len(by_output) :]
        elif example.language not in ("", "json") and not any(map(example.has_line, used)):
            found.append(example.text)
    return found


def find_lost(plan: Plan, examples: list[Example]) -> list[str]:
    """Return the lines that *plan* names, but that none of the *examples* has."""
    lines = (*plan.before, *plan.after, *plan.files, *plan.configured, *plan.typed_into,
             *plan.left_out, *plan.checked)  # fmt: skip
    return [line for line in lines if not any(each.has_line(line) for each in examples)]


def execute(plan: Plan, examples: list[Example], reader: Reader) -> None:
    """Do what the page says; AssertionError if something fails."""
    configured = dict.fromkeys(plan.configured, "yes")
    tables = plan.before, plan.after, plan.files, configured, plan.typed_into, plan.left_out
    for example in examples:
        before, after, path, is_configured, program, why_not = (
            next((found for line, found in table.items() if example.has_line(line)), "")
            for table in tables
        )
        if why_not:
            continue
        if before:
            reader.do(before)
        example = _in_own_words(_with_checks(example, plan.checked), plan.own_words, reader)
        if path:
            reader.save(example.text, path)
        elif is_configured:
            added = json.dumps(json.loads(f"{{{example.text}}}"))
            reader.do(f"configure {shlex.quote(f'. * {added}')}")
        elif program or not example.language:
            reader.follow(example, program)
        if after:
            reader.do(after)


def _with_checks(example: Example, checked: dict[str, Check]) -> Example:
    text = example.text
    for line, check in checked.items():
        text = re.sub(f"^(?={re.escape(line)})", f"{check.function} ", text, flags=re.MULTILINE)
    return replace(example, text=text)


def _in_own_words(example: Example, own_words: dict[str, str], reader: Reader) -> Example:
    text = example.text
    for words, expression in own_words.items():
        if words in text:
            text = text.replace(words, reader.do(f'echo "{expression}"').strip())
    return replace(example, text=text)
