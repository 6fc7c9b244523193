"""The table of steps. A step is a list of a name and arguments, and so can be stored as JSON."""

import json
from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from random import Random

FAST, FAULTS, LARGE, CLOCKS, HOUSEHOLD = TIERS = "fast", "faults", "large", "clocks", "household"
WHOLE = FAULTS, LARGE, CLOCKS
"""The tiers with zones on whole nodes."""
NODE = 0, 1, 2
"""As the first argument of a step, a node. A smaller cluster takes it modulo its size."""


@dataclass(frozen=True)
class Kind:
    """A kind of step. Each argument is drawn from a sequence. A function of a `Random` draws all
    the remaining arguments."""

    take: Callable[..., None]
    weight: float
    arguments: tuple[Sequence | Callable[[Random], list], ...]

    def draw(self, rng: Random) -> list:
        """Return a step of this kind."""
        parts = (each(rng) if callable(each) else [rng.choice(each)] for each in self.arguments)
        return [self.take.__name__, *(value for part in parts for value in part)]


KINDS: defaultdict[str, dict[str, Kind]] = defaultdict(dict)
"""The kinds of steps, by tier and name."""


def step(weight: float, *arguments, tiers: Sequence[str] = (FAST, *WHOLE)):
    """Declare a function as a kind of step."""

    def declare(take):
        for tier in tiers:
            KINDS[tier][take.__name__] = Kind(take, weight, arguments)
        return take

    return declare


def parse_steps(text: str, tier: str) -> list[list]:
    """Return the steps in *text*, which has `;` between them. A console line is typed at node 0."""
    steps = []
    for name, *words in filter(None, map(str.split, text.split(";"))):
        if name.isupper():
            steps.append(["ask", 0, "console", " ".join([name, *words])])
        elif tier == HOUSEHOLD:
            steps.append([name, *words])
        else:
            steps.append([name, *(json.loads(w) if w.strip("-").isdigit() else w for w in words)])
    return steps
