"""The linearizability checker accepts right histories and rejects wrong ones."""

import subprocess
from collections import Counter
from dataclasses import replace
from pathlib import Path

import pytest

from tests.chaos.linearizability.checker import SOURCE, Verdict, build_checker, check
from tests.chaos.linearizability.history import (
    Change,
    Clause,
    Interface,
    Key,
    Kind,
    Operation,
    Read,
    Reply,
    Result,
    Verb,
)
from tests.chaos.linearizability.report import Report
from tests.chaos.linearizability.workload import OPEN_MAX, Groups, undo_of

pytestmark = [pytest.mark.long, pytest.mark.needs("go")]

A, B = Key(Kind.RRSET, "a.one.test", "one.test"), Key(Kind.RRSET, "b.two.test", "two.test")
DONE, UNCHANGED, ACCEPTED = Result.DONE, Result.UNCHANGED, Result.ACCEPTED
REFUSED, NOT_MADE, UNKNOWN = Result.REFUSED, Result.NOT_MADE, Result.UNKNOWN


@pytest.fixture(scope="module")
def program(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return build_checker(tmp_path_factory.mktemp("porcupine"))


def clause(verb: Verb, *values: int, key: Key = A) -> Clause:
    return Clause(verb, key, frozenset(values))


def change(result: Result, *edits: Clause, when: Clause | None = None) -> Operation:
    request = Change(edits, (when,) if when else ())
    return Operation("group", 0, Interface.HTTP, request, Reply(result), 0, 0)


def add(value: int, result: Result = DONE, when: Clause | None = None) -> Operation:
    return change(result, clause(Verb.ADD, value), when=when)


def remove(value: int, result: Result = DONE, when: Clause | None = None) -> Operation:
    return change(result, clause(Verb.REMOVE, value), when=when)


def read(*seen: set[int], result: Result = Result.READ) -> Operation:
    reply = Reply(result, seen=tuple(map(frozenset, seen)))
    return Operation("group", 0, Interface.HTTP, Read((A, B)[: len(seen)]), reply, 0, 0)


def final(seen: set[int]) -> Operation:
    return replace(read(seen), interface=Interface.FINAL)


def in_order(*steps: Operation | tuple[Operation, ...]) -> list[Operation]:
    """Return a history of one step after another; the operations of a tuple are concurrent."""
    return [
        replace(operation, call_s=n, return_s=n + 0.5)
        for n, step in enumerate(steps)
        for operation in (step if isinstance(step, tuple) else (step,))
    ]


IS_ABSENT = clause(Verb.IS)
TRANSACTION = clause(Verb.ADD, 1), clause(Verb.ADD, 2, key=B)

RIGHT = {
    "changes are seen": in_order(add(1), add(2), remove(1), read({2})),
    "a repetition changes nothing": in_order(add(1), add(1, UNCHANGED), add(1, ACCEPTED)),
    "a concurrent read is early": in_order((add(1), read(set()))),
    "a concurrent read is late": in_order((read({1}), add(1))),
    "a concurrent removal is early": in_order((add(1), remove(1, UNCHANGED)), read({1})),
    "one of two claims wins": in_order((add(1, REFUSED, IS_ABSENT), add(2, DONE, IS_ABSENT))),
    "an unknown change is never made": in_order(add(1, UNKNOWN), final(set())),
    "an unknown change is made late": in_order(add(1, UNKNOWN), read(set()), read({1})),
    "a change that was not made is not seen": in_order(add(1, NOT_MADE), read(set())),
    "a read says that it is stale": in_order(add(1), read(set(), result=Result.STALE)),
    "a transaction is seen whole": in_order((change(DONE, *TRANSACTION), read({1}, {2}))),
    "an absent pool loses no member": in_order(remove(1, UNCHANGED, clause(Verb.HAS_IF_EXISTS, 1))),
}

WRONG = {
    "a stale read": in_order(add(1), read(set())),
    "a read goes back": in_order(add(1, UNKNOWN), read({1}), read(set())),
    "a value that nobody wrote": in_order(read({3})),
    "a removal finds nothing": in_order(add(1), remove(1, UNCHANGED)),
    "an accepted removal is lost": in_order(add(1), remove(1, ACCEPTED), final({1})),
    "done without a change": in_order(add(1), add(1)),
    "a condition that holds is refused": in_order(add(1), add(2, REFUSED, clause(Verb.IS, 1))),
    "an RRset that exists is missed": in_order(add(1), add(2, REFUSED, clause(Verb.EXISTS))),
    "an item that is there is missed": in_order(add(1), remove(1, REFUSED, clause(Verb.HAS, 1))),
    "a condition that fails is passed": in_order(add(1), add(2, DONE, IS_ABSENT)),
    "a refusal without a condition": in_order(add(1, REFUSED)),
    "two claims win": in_order((add(1, DONE, IS_ABSENT), add(2, DONE, IS_ABSENT))),
    "a refused change is seen": in_order(add(1), add(2, REFUSED, IS_ABSENT), read({1, 2})),
    "a change that was not made is seen": in_order(add(1, NOT_MADE), read({1})),
    "an unknown change is made twice": in_order(add(1, UNKNOWN), remove(1), read({1})),
    "an unknown change is seen before it": in_order(read({1}), add(1, UNKNOWN)),
    "an unknown change skips its condition": in_order(
        add(1), add(2, UNKNOWN, IS_ABSENT), read({1, 2})
    ),
    "half a transaction": in_order((change(DONE, *TRANSACTION), read({1}, set()))),
    "a change that was done is lost": in_order(add(1), final(set())),
}


@pytest.mark.parametrize("name", RIGHT)
def test_a_right_history_is_accepted(program: Path, name: str) -> None:
    assert check(program, RIGHT[name]) == Verdict(linearizable=1)


@pytest.mark.parametrize("name", WRONG)
def test_a_wrong_history_is_rejected(program: Path, name: str) -> None:
    verdict = check(program, WRONG[name])
    assert (verdict.linearizable, len(verdict.violations)) == (0, 1)


def test_piped_lines_must_take_effect_in_their_order(program: Path) -> None:
    def is_accepted(*lines: Operation) -> bool:
        piped = tuple(replace(each, interface=Interface.PIPE) for each in lines)
        return not check(program, in_order(piped, read(set()))).violations

    assert is_accepted(add(1), add(2, UNKNOWN), remove(1))
    assert not is_accepted(remove(1), add(2, UNKNOWN), add(1))


def test_without_reads_the_changes_and_the_final_state_still_count(program: Path) -> None:
    def is_accepted(name: str) -> bool:
        return not check(program, WRONG[name], ignores_reads=True).violations

    assert is_accepted("a stale read")
    assert not is_accepted("a removal finds nothing")
    assert not is_accepted("an accepted removal is lost")


def test_a_violation_points_at_the_first_wrong_reply_and_has_a_short_extract(program: Path) -> None:
    right = [add(1), remove(1)] * 30
    history = in_order(*right, add(2), remove(2, UNCHANGED), *right)
    other_group = [replace(each, group="other") for each in in_order(*right)]
    verdict = check(program, history + other_group)
    (violation,) = verdict.violations
    assert verdict.linearizable == 1
    assert violation.stuck == history[61]
    extract = list(violation.extract())
    assert len(extract) < 10
    assert str(history[60]) in extract[-2]


def test_a_timeout_of_the_checker_fails_the_run(program: Path) -> None:
    history = in_order(tuple(add(n, UNKNOWN) for n in range(40)), read({50}))
    verdict = check(program, history, timeout_s=0.05)
    assert verdict == Verdict(undecided=["group"])
    problems = Report(history, verdict, Counter(), []).problems()
    assert len(problems) > len(Report(history, Verdict(1), Counter(), []).problems())


def test_a_run_in_which_nothing_succeeds_fails(program: Path) -> None:
    history = in_order(*[add(1, NOT_MADE)] * 100)
    verdict = check(program, history)
    assert verdict == Verdict(linearizable=1)
    assert Report(history, verdict, Counter(), []).problems()


def test_undo_puts_back_what_has_changed_unless_it_has_changed_again() -> None:
    conditions = clause(Verb.IS, 3), clause(Verb.IS, 2, key=B)
    undo = Change((clause(Verb.REPLACE, 3),), (clause(Verb.IS, 1, 3),), undoes=7)
    assert undo_of(Change(TRANSACTION, conditions), 7) == undo
    assert undo_of(Change(TRANSACTION, conditions[:1]), 7) is None


@pytest.mark.parametrize("kind", Kind)
def test_no_group_gets_more_open_operations_than_can_be_checked(kind: Kind) -> None:
    groups = Groups()
    for _ in range(1000):
        if group := groups.current(kind):
            group.begin()
            group.end(Change(()), Reply(UNKNOWN))
    assert max(group.open for group in groups.all) == OPEN_MAX
    keys = [key for group in groups.all for key in group.keys]
    assert len(keys) == len(set(keys))


@pytest.mark.parametrize("command", [("gofmt", "-l", "."), ("go", "vet", ".")])
def test_the_go_program_is_formatted_and_passes_vet(command: tuple[str, ...]) -> None:
    done = subprocess.run(command, cwd=SOURCE, capture_output=True, text=True, check=False)
    assert (done.returncode, done.stdout) == (0, ""), done.stderr
