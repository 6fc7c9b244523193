"""The driver draws useful requests, and replays them; the rules hold in written plans."""

from dataclasses import replace
from random import Random

import pytest

from dns_node.service.actions.action import Action
from tests.driver.play import RICH, draw, play, written
from tests.driver.requests import declared, draw_request
from tests.driver.step import FAST, FAULTS
from tests.driver.verdict import assert_rules_hold

pytestmark = pytest.mark.needs("namespaces")

EVERY_KIND = f"""{RICH};
    ROUTE include @regional provider.example; ZONE lower-ttls shop.example 60;
    DELEGATE lab.firm.example; ZONE suspend 10.in-addr.arpa; LOCAL add printer.lan 192.0.2.5;
    KV set colour blue; grant shop.example 192.0.2.53; disable old.shop.example
"""


def test_a_request_can_be_drawn_for_each_action() -> None:
    for action in declared(Action, is_whole=True):
        method, target, body = draw_request(Random(1), action)
        assert action.route.startswith(method) and "{" not in target
        assert (body is None) == (action.options.get("body") is None)


def test_most_drawn_requests_are_accepted() -> None:
    outcome = assert_rules_hold(draw(FAST, 0, 100))
    assert outcome.accepted > 2 / 3 * outcome.requests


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
