"""Has Porcupine check a history, one group of keys at a time, and explains what it rejects."""

import json
import subprocess
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from tests.chaos.linearizability.history import (
    Change,
    Clause,
    Interface,
    Key,
    Operation,
    Read,
    Result,
    Verb,
)
from tests.chaos.network import CannotRun

SOURCE = Path(__file__).resolve().parents[1] / "porcupine"
TIMEOUT_S = 120.0
"""Time limit for each group."""
EARLIER_SHOWN = 4

_WITH_EFFECT = (Result.DONE, Result.ACCEPTED)
_WITHOUT_CLAIM = (Result.NOT_MADE, Result.NOT_SENT, Result.STALE)


@dataclass(frozen=True, slots=True)
class Violation:
    """No order of the *operations* of a group explains the reply to *stuck*."""

    stuck: Operation
    operations: Sequence[Operation]

    def extract(self) -> Iterator[str]:
        """Yield the operations on the same keys shortly before and during `stuck`, one per line."""
        stuck, keys = self.stuck, set(self.stuck.request.keys)
        related = [
            each
            for each in self.operations
            if each.call_s <= stuck.return_s and keys.intersection(each.request.keys)
        ]
        earlier = [each for each in related if each.return_s < stuck.call_s]
        earlier.sort(key=lambda each: each.return_s)
        changes = [each for each in earlier if each.reply.result in _WITH_EFFECT]
        shown = {*earlier[-EARLIER_SHOWN:], *changes[-3:]}
        for each in related:
            if each in shown or each.return_s >= stuck.call_s or _is_open(each):
                yield f"{'>>' if each is stuck else '  '} {each}"


@dataclass
class Verdict:
    """The number of groups that are linearizable, a violation for each that is not, and the names
    of the groups for which the checker ran out of time."""

    linearizable: int = 0
    violations: list[Violation] = field(default_factory=list)
    undecided: list[str] = field(default_factory=list)


def build_checker(folder: Path) -> Path:
    """Build the Go program in *folder* and return its path; CannotRun if that fails."""
    program = folder / "porcupine"
    command = ["go", "build", "-buildvcs=false", "-o", str(program), "."]
    try:
        built = subprocess.run(command, cwd=SOURCE, capture_output=True, text=True, timeout=600)
    except FileNotFoundError:
        raise CannotRun("go is missing: install Go 1.19 or later") from None
    if built.returncode:
        raise CannotRun(f"the checker can't be built: {built.stderr.strip()}")
    return program


def check(
    program: Path,
    history: Iterable[Operation],
    *,
    ignores_reads: bool = False,
    timeout_s: float = TIMEOUT_S,
) -> Verdict:
    """Return the verdict of *program* on *history*.  With *ignores_reads*, only the replies to
    changes and the final state count."""
    groups: dict[str, list[Operation]] = defaultdict(list)
    for operation in sorted(history, key=lambda each: each.call_s):
        groups[operation.group].append(operation)
    # Leaving out a change that was not made is the claim that it had no effect.
    claims = [[each for each in all_ if _counts(each, ignores_reads)] for all_ in groups.values()]
    checked = subprocess.run(
        [program, f"-timeout={timeout_s:.9f}s"],
        input="".join(f"{json.dumps(_encode(each))}\n" for each in claims),
        stdout=subprocess.PIPE,
        text=True,
        check=True,
    )
    verdict = Verdict()
    for name, claimed, line in zip(groups, claims, checked.stdout.splitlines(), strict=True):
        match json.loads(line):
            case {"result": "Ok"}:
                verdict.linearizable += 1
            case {"result": "Illegal", "stuck": index}:
                verdict.violations.append(Violation(claimed[index], groups[name]))
            case _:
                verdict.undecided.append(name)
    return verdict


def _is_open(operation: Operation) -> bool:
    return operation.reply.result is Result.UNKNOWN


def _counts(operation: Operation, ignores_reads: bool) -> bool:
    is_read = isinstance(operation.request, Read) and operation.interface is not Interface.FINAL
    return operation.reply.result not in _WITHOUT_CLAIM and not (is_read and ignores_reads)


def _encode(operations: Sequence[Operation]) -> list[dict[str, Any]]:
    numbers: dict[Key, int] = {}

    def encode_clause(clause: Clause) -> dict[str, Any]:
        key = numbers.setdefault(clause.key, len(numbers))
        return {"verb": clause.verb, "key": key, "values": sum(1 << n for n in clause.values)}

    encoded, lines = [], 0
    last_lines: dict[float, int] = {}
    for operation in operations:
        request = operation.request
        if isinstance(request, Read):
            seen = zip(request.keys, operation.reply.seen, strict=True)
            request = Change((), tuple(Clause(Verb.IS, key, values) for key, values in seen))
        line = follows = 0
        if operation.interface is Interface.PIPE:
            line = lines = lines + 1
            follows = last_lines.get(operation.call_s, 0)
            if not _is_open(operation):
                last_lines[operation.call_s] = line
        encoded.append(
            {
                "conditions": [encode_clause(each) for each in request.conditions],
                "edits": [encode_clause(each) for each in request.edits],
                "result": operation.reply.result,
                "line": line,
                "follows": follows,
                "call": round(operation.call_s * 1e9),
                "return": round(operation.return_s * 1e9),
            }
        )
    return encoded
