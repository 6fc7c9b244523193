"""Draws sequences of steps, plays them, and shortens those that break an invariant."""

import random
import tempfile
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass, field
from pathlib import Path

import pytest

from dns_node.store.audit import audit
from tests.convergence import clock_steps, recovery_steps, signing_steps
from tests.convergence.model import Model
from tests.convergence.names import FIRM, LAB, SHOP
from tests.convergence.oracle import belongs_to_alias
from tests.convergence.steps import STEPS, set_up
from tests.convergence.verdicts import NotDoneError, ViolationError, check

OPENING = (
    "recursion",
    "account",
    "account",
    "reverse_on",
    "reverse_on",
    "add_address",
    "add_address",
    "alias",
    "sign",
)
"""Every sequence begins with these steps, so that the others have something to act on."""
SIGNING_MODULES = tuple(each.__name__ for each in (clock_steps, recovery_steps, signing_steps))
"""The modules whose steps every third seed favours."""
WITHOUT_UNDO = (
    "rest", "wait_hours", "account", "remove_account", "move_target", "grant", "sign", "dnssec",
    "lifetime", "restore", "lose_majority", "set_clock", "correct_clocks", "toggle_secondary",
)  # fmt: skip
"""The steps whose last revision is not a person's whole change that UNDO covers."""


@dataclass(frozen=True)
class Part:
    """A part of the model test, with its own *model* and its own steps."""

    name: str
    model: type[Model]
    set_up: Callable[..., None]
    draw: Callable[[int, int], list[str]]
    take_step: Callable[..., bool]


@dataclass
class Outcome:
    """The steps that were *played*, the number of those *done* by kind, and the *invariant* that
    the last step broke, or ''."""

    part: Part
    played: list[str] = field(default_factory=list)
    done: Counter[str] = field(default_factory=Counter)
    transcript: list[str] = field(default_factory=list)
    invariant: str = ""
    details: str = ""

    def report(self) -> str:
        """Return the dialog that led to the violation, and the command that replays it."""
        command = f".venv/bin/python -m tests.convergence --part {self.part.name}"
        replay = f"replay: {command} --play '{'; '.join(self.played)}'"
        return "\n".join([*self.transcript, f"VIOLATED: {self.invariant}: {self.details}", replay])


def draw(seed: int, count: int) -> list[str]:
    """Return *count* random steps. Each seed favours one domain, and some kinds of steps."""
    rng = random.Random(seed)
    domain = rng.choice((FIRM, LAB, SHOP))

    def choose(words: tuple[str, ...]) -> str:
        return rng.choices(words, [6 if word.endswith(domain) else 1 for word in words])[0]

    def factor(function) -> int:
        is_about_signing = function.__module__ in SIGNING_MODULES
        return rng.choice((1, 1, 3)) * (3 if is_about_signing and seed % 3 == 0 else 1)

    weights = [weight * factor(function) for function, weight, _ in STEPS.values()]
    names = [*OPENING, *rng.choices(list(STEPS), weights, k=count - len(OPENING))]
    return [" ".join([name, *map(choose, STEPS[name][2])]) for name in names]


def _take_step(model: Model, name: str, *arguments: str) -> bool:
    """Take one step, check the invariants that always hold, and return whether it was done."""
    before, revision = dict(model.entered), model.cluster.revision()
    try:
        STEPS[name][0](model, *arguments)
    except NotDoneError:
        return False
    model.forget(lambda key: belongs_to_alias(model.entered, key))
    model.check_serials()
    model.check_lookups()
    model.signing.check_changes()
    if model.cluster.revision() != revision and name not in WITHOUT_UNDO:
        model.history.append((model.cluster.revision(), before, dict(model.entered)))
    if model.entered != before:
        model.note_new_names(before)
        model.note_pointers()
    if name == "account" or any(
        key.kind != "records" for key in before.keys() ^ model.entered.keys()
    ):
        model.check_access()
    return True


ZONES = Part("zones", Model, set_up, draw, _take_step)


def _audit_store(model: Model) -> None:
    with model.cluster.machine.writer.reader() as snapshot:
        faults = audit(snapshot)
    check(not faults, "the audit passes", "; ".join(faults))


def play(lines: list[str], part: Part = ZONES) -> Outcome:
    """Play *lines* on a new cluster, up to the first violation."""
    outcome = Outcome(part)
    with tempfile.TemporaryDirectory() as folder, pytest.MonkeyPatch.context() as monkeypatch:
        model = part.model(Path(folder), monkeypatch, outcome.transcript)
        try:
            part.set_up(model)
            outcome.transcript.clear()
            for line in lines:
                outcome.played.append(line)
                outcome.transcript.append(line)
                outcome.done[line.split()[0]] += part.take_step(model, *line.split())
                _audit_store(model)
            model.rest()
            _audit_store(model)
        except ViolationError as violation:
            outcome.invariant, outcome.details = violation.args
        except Exception as error:
            error.add_note(outcome.report())
            raise
        finally:
            model.close()
    return outcome


def shorten(outcome: Outcome) -> Outcome:
    """Return the outcome of a shorter sequence that breaks the same invariant."""
    size = len(outcome.played)
    while size > 1:
        size = (size + 1) // 2
        for start in reversed(range(0, len(outcome.played), size)):
            shorter = play(outcome.played[:start] + outcome.played[start + size :], outcome.part)
            if shorter.invariant == outcome.invariant:
                outcome = shorter
    return outcome
