"""Workers that share their memory resolve like one worker, with and without the native core."""

import itertools

import pytest
from msgspec.structs import replace

from dns_node.resolver.iterator.resolver import Resolver
from tests.model.internets import SEEDS_PER_TREE, Internet
from tests.model.native import native
from tests.model.test_native_internets import Run, assert_sound
from tests.resolver.rrset_cache.caches import new_shared

pytestmark = [pytest.mark.needs("native"), pytest.mark.long]


def play_in_turn(internet):
    """Yield the results of each round from a new worker, which knows only what is shared."""
    run, shared = Run(internet, None), new_shared()
    for step, module in zip(internet.rounds, itertools.cycle((native, None, None, native))):
        run.resolver = Resolver(internet.settings, lambda bits: 0, native=module, shared=shared)
        yield run.play(step)


@pytest.mark.parametrize("seed", range(2 * SEEDS_PER_TREE))
def test_any_worker_sends_the_queries_and_gives_the_answers_of_a_single_one(seed):
    internet = Internet(seed, is_healthy=True)
    internet.settings = replace(internet.settings, synthesizes=False)  # Proofs are not shared.
    single = Run(internet, native)
    for step, results in zip(internet.rounds, play_in_turn(internet), strict=True):
        for ours, reference in zip(results, single.play(step), strict=True):
            assert ours.asked == reference.asked
            assert ours.outcome == reference.outcome


@pytest.mark.parametrize("seed", range(2 * SEEDS_PER_TREE))
def test_no_worker_calls_forged_data_secure(seed):
    for played in itertools.chain.from_iterable(play_in_turn(Internet(seed))):
        assert_sound(played, is_healthy=False)
