"""The simulation in which the current test runs, if any.

As a pytest plugin, this gives each module with the mark `simulated` a simulation of its own.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

import pytest

from dns_node.system.world import World
from tests.worlds import WORLD

if TYPE_CHECKING:
    from tests.simulator.simulation import Simulation

_running: list[Simulation] = []


@contextmanager
def simulating(seed: int) -> Iterator[Simulation]:
    """Run the block in a new simulation."""
    from tests.simulator.simulation import Simulation

    _running.append(Simulation(seed))
    try:
        yield _running[-1]
    finally:
        _running.pop().close()


def simulation() -> Simulation | None:
    """Return the running simulation."""
    return _running[-1] if _running else None


def world() -> World:
    """Return the world through which the test has to wait, and to tell the time."""
    return _running[-1].world if _running else WORLD


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add the option."""
    parser.addoption("--seed", type=int, default=1, help="the seed of the simulated modules")


@pytest.fixture(scope="module", autouse=True)
def simulated_module(request: pytest.FixtureRequest, no_thread_stays) -> Iterator[None]:
    """Run a marked module in a simulation."""
    if request.node.get_closest_marker("simulated"):
        with simulating(request.config.getoption("seed")), pytest.MonkeyPatch.context() as patch:
            patch.setattr("dns.message.time", world().clock)  # Its TSIG code accepts no clock.
            yield
    else:
        yield
