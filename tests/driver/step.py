"""The table of steps. A step is a list of a name and arguments, and so can be stored as JSON."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from random import Random

NODE = 0, 1, 2
"""As the first argument of a step, a node. A smaller cluster takes it modulo its size."""


@dataclass(frozen=True)
class Kind:
    """A kind of step. Each argument is drawn from a sequence, or by a function of a `Random`."""

    take: Callable[..., None]
    weight: float
    arguments: tuple[Sequence | Callable[[Random], object], ...]
    is_large: bool

    def draw(self, rng: Random) -> list:
        """Return a step of this kind."""
        values = (each(rng) if callable(each) else rng.choice(each) for each in self.arguments)
        return [self.take.__name__, *values]


KINDS: dict[str, Kind] = {}


def step(weight: float, *arguments, is_large: bool = False):
    """Declare a function as a kind of step. One that *is_large* takes seconds of processor time."""

    def declare(take):
        KINDS[take.__name__] = Kind(take, weight, arguments, is_large)
        return take

    return declare
