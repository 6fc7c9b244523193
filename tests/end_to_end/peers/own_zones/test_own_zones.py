"""With the same zones, routes and views, the node answers like BIND, and refuses what it does."""

from collections.abc import Sequence

import pytest

from tests.end_to_end.peers.own_zones.rules import ACCEPTS_FORGED, REFUSED, UNEXPLAINED
from tests.end_to_end.peers.own_zones.run import NEEDS, compare
from tests.end_to_end.peers.own_zones.scene import KINDS

pytestmark = pytest.mark.needs(*NEEDS)

SAMPLES = {
    5: ("own-home", "own-split", "route-private", "route-public"),
    22: ("own-internal", "own-public", "route-missing"),
}
"""Kinds by seed. Seed 5 forwards, with two workers and a tampered copy of a top-level domain.
Seed 22 resolves from the root, with a sound copy of that kind and a tampered copy of the root."""


def _check(seed: int, kinds: Sequence[str]) -> None:
    counts = compare(seed, kinds)
    assert not counts[ACCEPTS_FORGED] and not counts[UNEXPLAINED]
    assert counts[REFUSED]


@pytest.mark.slow
@pytest.mark.parametrize("seed", SAMPLES)
def test_node_agrees_with_bind_on_a_sample_of_setups(seed: int) -> None:
    _check(seed, SAMPLES[seed])


@pytest.mark.soak
@pytest.mark.parametrize("seed", range(14))
def test_node_agrees_with_bind_on_all_setups(seed: int) -> None:
    _check(seed, KINDS)
