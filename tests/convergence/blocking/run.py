"""Draws and takes the steps about blocking, devices and local names."""

import random
from collections.abc import Collection
from functools import partial

from tests.convergence.blocking import rule_steps
from tests.convergence.blocking.household import Household
from tests.convergence.blocking.oracle import EVERYBODY
from tests.convergence.blocking.steps import STEPS
from tests.convergence.blocking.world import ID, MAC
from tests.convergence.run import Part
from tests.convergence.verdicts import NotDoneError

OPENING = (
    "view kids", "view guests", f"device tablet {MAC}", f"device phone {ID}",
    "device laptop 10.9.0.2",
)  # fmt: skip
DEVICE_STEPS = (
    "device", "replace", "rename", "reuse_name", "remove", "name_client", "move", "view", "reorder",
    "rewrite_devices", "overwrite", "name", "remove_name", "period", "pause", "undo",
)  # fmt: skip


def draw(seed: int, count: int, kinds: Collection[str] = STEPS) -> list[str]:
    """Return *count* random steps. Each seed favours some kinds of steps, and a few words, so
    that its rules often meet."""
    rng = random.Random(seed)
    favoured = {EVERYBODY, "kids", "tablet", rng.choice(rule_steps.DOMAINS)}

    def choose(words: tuple[str, ...]) -> str:
        return rng.choices(words, [1 + seed % 4 if word in favoured else 1 for word in words])[0]

    weights = [STEPS[kind][1] * rng.choice((1, 1, 3)) for kind in kinds]
    names = rng.choices(list(kinds), weights, k=count - len(OPENING))
    return [*OPENING, *(" ".join([name, *map(choose, STEPS[name][2])]) for name in names)]


def _take_step(home: Household, name: str, *arguments: str) -> bool:
    try:
        STEPS[name][0](home, *arguments)
    except NotDoneError:
        return False
    home.rest()
    return True


BLOCKING = Part("blocking", Household, Household.set_up, draw, _take_step)
DEVICE_EDITS = Part(
    "devices", Household, Household.set_up, partial(draw, kinds=DEVICE_STEPS), _take_step
)
