"""The resolver gives the same replies and caches the same data with and without the native core."""

from collections import Counter

import pytest

from dns_node.resolver.cache.rrset_entry import CREDIBILITY_BITS, unpack
from dns_node.resolver.iterator.resolver import Resolver
from dns_node.resolver.pipeline.client_reply import compose_reply
from dns_node.resolver.question import Security
from dns_node.wire.names import name_text, parse_name
from tests.model.forgeries import POISON
from tests.model.internets import APEXES, SEEDS_PER_TREE, Internet, Round
from tests.model.native import native
from tests.resolver.test_client_reply import SETTINGS, TCP, ask
from tests.resolver.world import Played, World

pytestmark = [pytest.mark.needs("native"), pytest.mark.long]


class Run:
    """One resolver in an Internet. All its random numbers are 0, so that both paths choose the
    same servers."""

    def __init__(self, internet: Internet, module):
        self.internet, self.world, self.local = internet, World({}), internet.local_data()
        self.resolver = Resolver(internet.settings, lambda bits: 0, native=module)

    def play(self, step: Round) -> list[Played]:
        self.world.hosts = self.internet.hosts(step.faults)
        self.world.now_s += step.wait_s
        options = {"is_cd": step.is_cd, "is_refresh": step.is_refresh, "own_zones": self.local}
        return self.world.play_all(self.resolver, list(step.questions), **options)

    def rrsets(self):
        """Return the cached RRsets and negative answers, including the expired ones."""
        return {
            entry.key: (
                unpack(entry, entry.owner, 0),
                entry.expires_s,
                entry.state & CREDIBILITY_BITS,
            )
            for entry in self.resolver.cache.dump(0.0)
        }

    def delegations(self):
        return {
            (number, cut.apex): (
                cut.names, cut.glue,
                [self.resolver.addresses.find(name, self.world.now_s) for name in cut.names],
                cut.expires_s, cut.ds, cut.failed_until_s,
            )
            for number, cuts in enumerate((self.resolver.delegations, self.resolver.fallback))
            for cut in (() if cuts is None else cuts)
            if cut.expires_s > self.world.now_s
        }  # fmt: skip

    def zone_statuses(self):
        """Return the security, keys and lifetime of each zone, as WHY shows them."""
        validator, now_s = self.resolver.validator, self.world.now_s
        if validator is None:
            return {}
        return {apex: validator.explain(parse_name(apex), now_s) for apex in APEXES[3:]}


def queries(played: Played):
    return [(each.server.address, each.transport.name, each.query) for each in played.asks]


def assert_same_reply(ours: Played, reference: Played, is_cd: bool):
    asked = reference.resolution.question
    text = f"{name_text(asked.qname)} TYPE{asked.qtype}"
    query = ask(text, flags="RD CD" if is_cd else "RD", client=TCP, want_dnssec=True)
    assert queries(ours) == queries(reference)
    assert ours.outcome == reference.outcome
    assert ours.resolution.budget.queries == reference.resolution.budget.queries
    assert ours.seconds == reference.seconds
    reply, wanted = (compose_reply(query, each.outcome, SETTINGS) for each in (ours, reference))
    assert reply.reply.octets == wanted.reply.octets


def assert_sound(played: Played, is_healthy: bool):
    assert not is_healthy or played.rcode in ("NOERROR", "NXDOMAIN")
    assert played.outcome.security is not Security.SECURE or POISON not in played.addresses
    assert len(played.asks) <= played.resolution.budget.queries


def compare(seed: int, *, is_healthy: bool = False) -> Counter:
    """Compare both paths after each round. Return the number of cache misses by their reason for
    falling back, which is None for those that the core finished."""
    internet, fallbacks = Internet(seed, is_healthy=is_healthy), Counter()
    core, python = Run(internet, native), Run(internet, None)
    for number, step in enumerate(internet.rounds):
        try:
            for ours, reference in zip(core.play(step), python.play(step), strict=True):
                assert_same_reply(ours, reference, step.is_cd)
                assert_sound(ours, is_healthy)
                if ours.asks:
                    fallbacks[ours.resolution.fallback] += 1
            assert core.rrsets() == python.rrsets()
            assert core.delegations() == python.delegations()
            assert core.zone_statuses() == python.zone_statuses()
        except AssertionError as error:
            error.add_note(f"seed {seed}, round {number}: {step}")
            raise
    # The paths may differ here: a question that falls back finds what the others have cached.
    for played in core.play(internet.burst):
        assert_sound(played, is_healthy)
        if played.asks:
            fallbacks[played.resolution.fallback] += 1
    assert not any(server.in_flight for server in core.resolver.name_servers)
    return fallbacks


def compare_tree(tree: int, *, is_healthy: bool = False) -> Counter:
    seeds = range(tree * SEEDS_PER_TREE, (tree + 1) * SEEDS_PER_TREE)
    return sum((compare(seed, is_healthy=is_healthy) for seed in seeds), Counter())


@pytest.mark.parametrize("tree", range(5))
def test_both_paths_agree_in_internets_with_forged_and_broken_parts(tree):
    fallbacks = compare_tree(tree)
    assert 0 < fallbacks[None] < fallbacks.total()


@pytest.mark.parametrize("tree", range(2))
def test_no_question_falls_back_in_healthy_internets(tree):
    assert set(compare_tree(tree, is_healthy=True)) == {None}


@pytest.mark.parametrize(
    "seed",
    [
        pytest.param(557, id="the lookup of the first name server has failed before"),
        pytest.param(970, id="a parallel forwarder times out as recursion takes over"),
        pytest.param(1194, id="a forwarder times out as recursion takes over"),
        pytest.param(1450, id="an address lookup falls back and fails"),
        pytest.param(1647, id="the DS of a referral expires"),
        pytest.param(2879, id="a test with simpler queries becomes due during a timeout"),
    ],
)
def test_both_paths_agree_in_rare_cases(seed):
    compare(seed)


@pytest.mark.soak
@pytest.mark.parametrize("tree", range(5, 255))
def test_both_paths_agree_in_thousands_of_internets(tree):
    compare_tree(tree, is_healthy=tree % 10 == 0)
