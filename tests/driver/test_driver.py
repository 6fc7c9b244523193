"""The general rules hold when features and faults are mixed at random."""

import json
from dataclasses import replace
from random import Random

import pytest

from dns_node.service.actions.action import Action
from tests.driver.names import FILED
from tests.driver.play import RICH, Outcome, Plan, draw, play, written
from tests.driver.requests import declared, draw_request
from tests.driver.sequences import ON_THREE_NODES, SEQUENCES
from tests.driver.step import CLOCKS, FAST, FAULTS, LARGE

pytestmark = pytest.mark.needs("namespaces")

SEEDS = {FAST: range(1, 9), FAULTS: (1,), CLOCKS: (1,), LARGE: ()}
SOAK_SEEDS = {
    FAST: (*range(9, 25), *range(100, 200)),
    FAULTS: (2, 3, *range(100, 130)),
    CLOCKS: (2, 3, *range(100, 130)),
    LARGE: range(100, 110),
}
EVERY_KIND = f"""{RICH};
    ROUTE include @regional provider.example; ZONE lower-ttls shop.example 60;
    DELEGATE lab.firm.example; ZONE suspend 10.in-addr.arpa; LOCAL add printer.lan 192.0.2.5;
    KV set colour blue; grant shop.example 192.0.2.53; disable old.shop.example
"""


def assert_rules_hold(plan: Plan) -> Outcome:
    outcome = play(plan)
    taken = json.dumps(vars(replace(plan, steps=outcome.steps, drawn=0)))
    replay = f"python -m tests.driver --shorten --verbose --play '{taken}'"
    assert not outcome.rule, f"{replay}\n{outcome.rule}: {outcome.details}"
    return outcome


def test_a_request_can_be_drawn_for_each_action() -> None:
    for action in declared(Action, is_whole=True):
        method, target, body = draw_request(Random(1), action)
        assert action.route.startswith(method) and "{" not in target
        assert (body is None) == (action.options.get("body") is None)


def test_most_drawn_requests_are_accepted() -> None:
    outcome = assert_rules_hold(draw(FAST, 0, 100))
    assert outcome.accepted > 2 / 3 * outcome.requests


@pytest.mark.parametrize(
    ("tier", "seed"),
    [
        pytest.param(tier, seed, marks=mark)
        for table, mark in ((SEEDS, pytest.mark.long), (SOAK_SEEDS, pytest.mark.soak))
        for tier, seeds in table.items()
        for seed in seeds
    ],
)
def test_the_rules_hold_after_random_steps(tier: str, seed: int) -> None:
    assert_rules_hold(draw(tier, seed))


@pytest.mark.long
@pytest.mark.parametrize(("tier", "name"), [(t, name) for t in SEQUENCES for name in SEQUENCES[t]])
def test_a_fixed_fault_does_not_return(tier: str, name: str) -> None:
    plan = written(tier, SEQUENCES[tier][name], file_zones=(FILED, "parked.example"))
    assert len(assert_rules_hold(plan).done) == len(plan.steps)


@pytest.mark.long
@pytest.mark.parametrize("name", ON_THREE_NODES)
def test_a_fixed_fault_of_three_nodes_does_not_return(name: str) -> None:
    assert_rules_hold(written(LARGE, ON_THREE_NODES[name], nodes=3))


@pytest.mark.long
def test_a_zone_file_is_uploaded_to_a_full_disk() -> None:
    assert_rules_hold(written(FAULTS, "fill_disk 0 0; sleep 1; load firm.example"))


@pytest.mark.long
def test_every_kind_of_data_survives_a_restore_and_is_exported() -> None:
    plan = written(FAULTS, f"{EVERY_KIND}; back_up; restore 0")
    assert len(assert_rules_hold(plan).done) == len(plan.steps)


@pytest.mark.long
@pytest.mark.parametrize(
    ("nodes", "lowering"),
    [
        (1, "ZONE lower-ttls firm.example 60"),
        (1, "edit 0 http replace db.firm.example A 60 10.0.0.1"),
        (3, "edit 0 update replace db.firm.example A 60 10.0.0.1"),
    ],
)
def test_a_rollover_follows_a_lowered_ttl_and_a_restart(nodes: int, lowering: str) -> None:
    restarts = "".join(f"restart {n} 1;" for n in range(nodes))
    steps = f"""
        DNSSEC firm.example on separate; ZONE lower-ttls firm.example 60;
        REPLACE: db.firm.example 86400 A 10.0.0.1; wait_hours 2; {lowering}; {restarts} rest;
        DNSSEC firm.example roll zsk; wait_hours 30"""
    assert_rules_hold(written(FAULTS, steps, nodes=nodes))


@pytest.mark.long
def test_a_seed_replays_the_same_run() -> None:
    plan = written(FAULTS, "ADD: www.firm.example A 10.0.0.1; crash 1 node 15; pipe 0 30", nodes=3)
    first, again, other = (play(replace(plan, seed=seed)) for seed in (1, 1, 2))
    assert first.fingerprint == again.fingerprint != other.fingerprint
