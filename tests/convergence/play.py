"""Plays sequences of steps, and shortens those that break an invariant."""

import traceback
from dataclasses import dataclass, field

from dns_node.store.audit import audit
from tests.convergence.blocking.run import BLOCKING, DEVICE_EDITS
from tests.convergence.model import Model
from tests.convergence.run import ZONES, Part
from tests.convergence.verdicts import ViolationError, check
from tests.simulator.namespace import run_isolated
from tests.simulator.running import simulating

PARTS = {each.name: each for each in (ZONES, BLOCKING, DEVICE_EDITS)}


@dataclass
class Outcome:
    """The steps that were *played*, the kinds of those that were *done*, and the *invariant* that
    the last step broke, or ''."""

    part: str
    played: list[str] = field(default_factory=list)
    done: list[str] = field(default_factory=list)
    transcript: list[str] = field(default_factory=list)
    invariant: str = ""
    details: str = ""

    def report(self) -> str:
        """Return the dialog that led to the violation, and the command that replays it."""
        command = f".venv/bin/python -m tests.convergence --shorten --part {self.part}"
        replay = f"replay: {command} --play '{'; '.join(self.played)}'"
        return "\n".join([*self.transcript, f"VIOLATED: {self.invariant}: {self.details}", replay])


def _audit(model: Model) -> None:
    with model.site.snapshot() as snapshot:
        faults = audit(snapshot)
    check(not faults, "the audit passes", "; ".join(faults))
    _, is_found, rest = model.site.log().partition("Traceback ")
    check(not is_found, "no internal error", rest[:5000])


def play_here(name: str, lines: list[str]) -> dict:
    """Like `play`, in a process that is isolated already. Return the fields of the outcome."""
    part, outcome = PARTS[name], Outcome(name)
    with simulating(seed=1):
        model = part.model(outcome.transcript)
        try:
            part.set_up(model)
            outcome.transcript.clear()
            for line in lines:
                outcome.played.append(line)
                outcome.transcript.append(line)
                if part.take_step(model, *line.split()):
                    outcome.done.append(line.split()[0])
                _audit(model)
            model.rest()
            _audit(model)
        except ViolationError as violation:
            outcome.invariant, outcome.details = violation.args
        except Exception:
            outcome.invariant, outcome.details = "the test can go on", traceback.format_exc()
        outcome.transcript += (f"log: {each}" for each in model.site.log().splitlines()[-20:])
        model.site.stop()
    return vars(outcome)


def play(lines: list[str], part: Part = ZONES) -> Outcome:
    """Play *lines* on a new cluster, up to the first violation."""
    return Outcome(**run_isolated(play_here, part.name, lines))


def shorten(outcome: Outcome) -> Outcome:
    """Return the outcome of a shorter sequence that breaks the same invariant."""
    size = len(outcome.played)
    while size > 1:
        size = (size + 1) // 2
        for start in reversed(range(0, len(outcome.played), size)):
            lines = outcome.played[:start] + outcome.played[start + size :]
            if (shorter := play(lines, PARTS[outcome.part])).invariant == outcome.invariant:
                outcome = shorter
    return outcome
