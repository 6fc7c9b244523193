"""Draws and takes the steps about zones."""

import random
from collections.abc import Callable
from dataclasses import dataclass

from tests.convergence import clock_steps, recovery_steps, signing_steps
from tests.convergence.model import Model
from tests.convergence.names import FIRM, LAB, SHOP
from tests.convergence.oracle import belongs_to_alias
from tests.convergence.steps import STEPS, set_up
from tests.convergence.verdicts import NotDoneError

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
    before, revision = dict(model.entered), model.site.revision()
    try:
        STEPS[name][0](model, *arguments)
    except NotDoneError:
        return False
    model.forget(lambda key: belongs_to_alias(model.entered, key))
    model.check_serials()
    model.check_lookups()
    model.signing.check_changes()
    if model.site.revision() > revision and name not in WITHOUT_UNDO:
        model.history.append((model.site.revision(), before, dict(model.entered)))
    if model.entered != before:
        model.note_new_names(before)
        model.note_pointers()
    if name == "account" or any(
        key.kind != "records" for key in before.keys() ^ model.entered.keys()
    ):
        model.check_access()
    return True


ZONES = Part("zones", Model, set_up, draw, _take_step)
