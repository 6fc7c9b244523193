"""Every scenario goes as it is written, and costs no more than it says."""

import pytest

from dns_node.resolver.settings import Limits
from tests.resolver.scenario.player import Player
from tests.resolver.scenario.script import SCENARIOS, parse, read

PLACES = sorted(SCENARIOS.glob("*.scenario"))


def case_of(place):
    """Attacks are long: many are floods."""
    is_attack = place.stem.startswith("attack_")
    return pytest.param(place.stem, marks=[pytest.mark.long] if is_attack else [])


@pytest.mark.usefixtures("both_paths")
@pytest.mark.parametrize("name", [*map(case_of, PLACES)])
def test_the_dialog_goes_as_it_is_written_and_costs_no_more_than_its_limits(name):
    script = read(SCENARIOS / f"{name}.scenario")
    measured = Player(script).play()
    for limit in script.limits:
        if limit.setting:
            assert limit.most == getattr(Limits(), limit.setting), f"{limit.setting} has changed"
        cost = measured[limit.measure]
        assert cost <= limit.most, f"{limit.measure}: {cost} is more than {limit.most}"


@pytest.mark.needs("native")
@pytest.mark.parametrize("name", ["iteration", "glueless_delegation", "dnssec_insecure"])
def test_the_core_plays_everyday_scenarios_without_falling_back(name):
    player = Player(read(SCENARIOS / f"{name}.scenario"))
    player.play()
    assert {exchange.resolution.fallback for exchange in player.exchanges} == {None}


@pytest.mark.needs("native")
@pytest.mark.parametrize(
    "name", [place.stem for place in PLACES if "\nwhy " in place.read_text(encoding="utf-8")]
)
def test_why_gives_the_same_explanations_with_the_caches_of_the_core(name):
    player = Player(read(SCENARIOS / f"{name}.scenario"))
    player.wants_steps = True
    player.play()


@pytest.mark.needs("native")
@pytest.mark.parametrize(("limit", "most"), [("checks", 3), ("queries", 4)])
def test_the_core_and_python_share_one_budget(limit, most):
    lines = (
        "# The core uses part of the budget. With a new one, Python would find the answer.",
        f"set limits.{limit}_max {most}",
        "zone . at 192.0.2.1 signed",
        "zone example. at 192.0.2.2 signed",
        "client> ns.example. A",
        "client< SERVFAIL",
    )
    player = Player(parse("budget", "\n".join(lines)))
    player.play()
    assert player.last.resolution.fallback == "limit"
    assert player.last.cost.measure(limit) == most
    assert player.last.meter.checks < player.last.cost.checks, "the core's checks count too"


def test_every_attack_has_a_limit():
    for place in PLACES:
        script = read(place)
        assert bool(script.attack) == bool(script.limits), f"{place.name}: attack without limit"
