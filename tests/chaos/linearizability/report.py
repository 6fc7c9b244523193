"""The closing report of a run: what went wrong, and how much was tried."""

import re
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass

from tests.chaos.linearizability.checker import Verdict, Violation
from tests.chaos.linearizability.history import Change, Interface, Kind, Operation, Result
from tests.chaos.linearizability.workload import SIGNED_ZONE

VIOLATIONS_SHOWN = 16
REASONS_SHOWN = 10
SUCCESSES_MIN = 10
"""Each interface needs this many successful changes, and this many reads that are not stale."""
SUCCESS_SHARE_MIN = 0.2
"""This share of all requests that were sent has to succeed."""

INTERFACES = tuple(each for each in Interface if each is not Interface.FINAL)
MADE = (Result.DONE, Result.ACCEPTED)

FEATURES: dict[str, Callable[[Change], bool]] = {
    "signed zones": lambda change: any(key.zone == SIGNED_ZONE for key in change.keys),
    "views": lambda change: any(key.view for key in change.keys),
    "pools": lambda change: change.keys[0].kind is Kind.POOL,
    "settings": lambda change: change.keys[0].kind is Kind.SETTING,
    "list settings": lambda change: change.keys[0].kind is Kind.LIST,
    "changing TSIG keys": lambda change: any(key.kind is Kind.TSIG for key in change.keys[1:]),
    "several zones": lambda change: len({edit.key.zone for edit in change.edits}) > 1,
    "preconditions": lambda change: bool(change.conditions) and change.undoes is None,
    "UNDO": lambda change: change.undoes is not None,
}
"""Each of these needs a successful change."""


@dataclass(frozen=True, slots=True)
class Report:
    """The findings of a run.  *failures* are problems outside of the history, such as a node that
    exited.  *without_reads* is the verdict on the changes alone, if *verdict* has violations."""

    history: Sequence[Operation]
    verdict: Verdict
    faults: Counter[str]
    failures: Sequence[str]
    without_reads: Verdict | None = None

    def problems(self, *, is_short: bool = False) -> list[str]:
        """Return everything that fails the run. A short run may miss the rare kinds of changes."""
        return [
            *self._describe_violations(),
            *(f"undecided: the check of {name} timed out" for name in self.verdict.undecided),
            *self.failures,
            *(f"too little succeeded: {text}" for text in self._find_gaps(is_short)),
        ]

    def lines(self) -> list[str]:
        """Return the summary."""
        counts = self._counts()
        table = [" " * 12 + "".join(f"  {column:>6}" for column in Result)]
        for interface in INTERFACES:
            cells = (f"  {counts[interface, each]:>{max(6, len(each))}}" for each in Result)
            table.append(f"{interface:12}{''.join(cells)}")
        return [
            *table,
            "",
            *(f"{count:6} times {text}" for text, count in self._reasons()),
            "",
            f"changes made      {_list(self._features())}",
            f"faults            {self.faults.total()}  {_list(self.faults)}",
            *_describe("groups of keys", self.verdict),
            *(_describe("without reads", self.without_reads) if self.without_reads else ()),
            f"verdict           {'FAILED' if self.problems() else 'passed'}",
        ]

    def _describe_violations(self) -> Iterator[str]:
        """Yield an extract for one violation of each class, as far as there is room."""
        examples: dict[str, Violation] = {}
        for verdict in filter(None, (self.without_reads, self.verdict)):
            for violation in verdict.violations:
                examples.setdefault(_class_of(violation.stuck), violation)
        for violation in list(examples.values())[:VIOLATIONS_SHOWN]:
            head = f"not linearizable: no order of {violation.stuck.group} explains the reply at >>"
            yield "\n".join([head, *violation.extract(), ""])

    def _counts(self) -> Counter[tuple[Interface, Result]]:
        return Counter((each.interface, each.reply.result) for each in self.history)

    def _features(self) -> dict[str, int]:
        made = [each.request for each in self.history if each.reply.result in MADE]
        return {name: sum(map(is_used, made)) for name, is_used in FEATURES.items()}

    def _reasons(self) -> list[tuple[str, int]]:
        """Return the most frequent replies that were no answer."""
        return Counter(
            f"{each.reply.result}: {re.sub(r'(?<=.{3})[0-9]+', 'N', each.reply.text)[:100]}"
            for each in self.history
            if each.reply.result in (Result.NOT_MADE, Result.UNKNOWN)
        ).most_common(REASONS_SHOWN)

    def _find_gaps(self, is_short: bool) -> Iterator[str]:
        counts = self._counts()
        for interface in INTERFACES:
            if (made := sum(counts[interface, each] for each in MADE)) < SUCCESSES_MIN:
                yield f"{made} changes through {interface}"
            reads = counts[interface, Result.READ]
            if interface not in (Interface.UPDATE, Interface.PIPE) and reads < SUCCESSES_MIN:
                yield f"{reads} reads through {interface}"
        if not is_short:
            features = self._features()
            yield from (f"no change with {name}" for name, n in features.items() if not n)
        results = Counter(
            each.reply.result for each in self.history if each.interface in INTERFACES
        )
        sent = results.total() - results[Result.NOT_SENT]
        succeeded = sum(results[each] for each in (*MADE, Result.UNCHANGED, Result.READ))
        if succeeded < sent * SUCCESS_SHARE_MIN:
            yield f"{succeeded} of {sent} requests"


def _describe(title: str, verdict: Verdict) -> Iterator[str]:
    yield (
        f"{title:18}{verdict.linearizable} linearizable, "
        f"{len(verdict.violations)} not linearizable, {len(verdict.undecided)} undecided"
    )
    if classes := Counter(_class_of(each.stuck) for each in verdict.violations):
        yield f"  wrong first     {_list(classes)}"


def _class_of(operation: Operation) -> str:
    is_undo = isinstance(operation.request, Change) and operation.request.undoes is not None
    return f"{operation.interface}{' UNDO' * is_undo} '{operation.reply.result}'"


def _list(counts: dict[str, int]) -> str:
    return ", ".join(f"{name} {count}" for name, count in sorted(counts.items()))
