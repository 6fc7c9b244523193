"""Every scenario goes as it is written, and costs no more than it says."""

import pytest

from dns_node.native_module import CHOICE_VARIABLE, PYTHON, find_module
from tests.resolver.scenario import elsewhere, table
from tests.resolver.scenario.player import Player
from tests.resolver.scenario.script import SCENARIOS, parse, read

PLACES = sorted(SCENARIOS.glob("*.scenario"))
MEASURED = {}
"""What was measured, by scenario and path; the table's test plays what is missing."""


def case_of(place):
    """Attacks are long: many are floods, and the test of their table uses what they measure."""
    is_attack = place.stem.startswith("attack_")
    return pytest.param(place.stem, marks=[pytest.mark.long] if is_attack else [])


def measured_in(name):
    key = name, find_module()
    if key not in MEASURED:
        script = read(SCENARIOS / f"{name}.scenario")
        MEASURED[key] = script, Player(script).play()
    return MEASURED[key]


@pytest.mark.usefixtures("both_paths")
@pytest.mark.parametrize("name", [*map(case_of, PLACES)])
def test_the_dialog_goes_as_it_is_written_and_costs_no_more_than_its_limits(name):
    script, measured = measured_in(name)
    for limit in table.measures_of(script):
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


def test_a_limit_that_no_scenario_shows_has_a_test():
    assert not elsewhere.missing(), "no test has that name: was it called another?"


@pytest.mark.long
def test_the_table_of_attacks_is_what_the_scenarios_measure(monkeypatch):
    monkeypatch.setenv(CHOICE_VARIABLE, PYTHON)
    names = [place.stem for place in PLACES if read(place).attack]
    wanted = table.compose([measured_in(name) for name in names]).splitlines()
    committed = table.PLACE.read_text(encoding="utf-8").splitlines()
    advice = "run `python -m tests.resolver.scenario` and look at what changed"
    assert len(committed) == len(wanted), advice
    for line, wanted_line in zip(committed, wanted, strict=True):
        assert table.without_measured(line) == table.without_measured(wanted_line), advice
        # A query more or less is no news; what grows by more than a few is.
        costs = zip(table.measured_in(line), table.measured_in(wanted_line), strict=True)
        for cost, wanted_cost in costs:
            assert abs(cost - wanted_cost) <= max(3.0, wanted_cost / 10), f"{advice}: {line}"
