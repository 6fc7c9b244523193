"""The general rules hold when features and faults are mixed at random."""

import json
from random import Random

import pytest

from tests.driver.requests import draw_request, routes
from tests.driver.run import FILE_ZONES, Plan, draw, play

pytestmark = pytest.mark.needs("namespaces")

EVERY_KIND = (
    "ROUTE include @regional example.net",
    "ADD: www.example.org A 10.0.0.9 view=kids",
    "COMMENT www.example.org A the shop",
    "POOL add pool.example.org 192.0.2.1 192.0.2.2 check=tcp:443",
    "ZONE lower-ttls example.org 60",
    "DELEGATE lab.example.com",
    "ZONE add unpaid.example",
    "ZONE suspend unpaid.example",
    "VIEW set kids zones add private.example",
    "ZONE add private.example",
    "ACCOUNT add ddns tsig allow update",
    "BLOCK add ads.example",
    "LOCAL add printer.lan 192.0.2.5",
    "KV set colour blue",
)
POWERDNS_ZONE = "/api/v1/servers/localhost/zones/example.org."
DISABLED = {
    "name": "old.example.org.",
    "type": "A",
    "ttl": 60,
    "changetype": "REPLACE",
    "records": [{"content": "192.0.2.9", "disabled": True}],
}
FIXED = {
    "many secondary zones are due all the time": Plan([["follow_primary", 0, 0, 1200, 10]]),
    "zones are notified beside a dead primary while nodes restart": Plan(
        [
            ["follow_primary", 0, 0, 300, 86_400],
            ["follow_primary", 1, 1, 300, 86_400],
            ["rest"],
            ["toggle_primary", 0],
            ["restart", 0, True],
            ["change_at_primary", 1, 300],
            ["restart", 1, True],
        ],
        nodes=3,
    ),
    "a zone file is uploaded to a full disk": Plan(
        [
            ["fill_disk", 0, 0],
            ["sleep", 0.01],
            ["send", 0, ["PUT", "/v1/zones/example.com/file", "@ 60 NS ns1.example.net.\n"]],
        ]
    ),
    "the disk fills up while secondary zones are checked": Plan(
        [["follow_primary", 0, 0, 50, 10], ["rest"], ["fill_disk", 0, 0], ["sleep", 60], ["rest"]]
    ),
    "the node process restarts during a piped script": Plan(
        [["pipe", 0, 300], ["crash", 0, "node", 15], ["sleep", 20]] * 4
    ),
    "a script is piped after the output was closed": Plan([["close_output", 0], ["pipe", 0, 300]]),
    "an UPDATE equals an earlier one": Plan(
        [["set_addresses", 0, "www.example.com", ["10.0.0.1", "10.0.0.2"] * 2, 60, "update", 0]]
    ),
    "a zone file gets a new $TTL after an address was replaced": Plan(
        [
            ["set_addresses", 0, "home.shop.example", ["10.0.0.2"], 60, "ctl", 1],
            ["edit_file", 60, "10.0.0.1"],
        ],
        file_zones=(*FILE_ZONES, "parked.example"),
    ),
    "a backup from before two recoveries is restored": Plan(
        [["serve_secondary", 0], ["back_up", 0], ["recover"], ["recover"], ["restore"]]
    ),
    "disks go back in time": Plan([["roll_back_disk", 1], ["roll_back_disk", 2]], nodes=3),
    "a cluster with every kind of data is exported": Plan(
        [
            *(["say", 0, line, -1] for line in EVERY_KIND),
            [
                "send",
                0,
                ["PATCH", "/v1/domain-sets/odd", {"add": ["force", "_x.example"]}],
            ],
            ["send", 0, ["PATCH", POWERDNS_ZONE, {"rrsets": [DISABLED]}]],
            ["send", 0, ["PUT", POWERDNS_ZONE, {"account": "anna"}]],
            [
                "send",
                0,
                ["PUT", f"{POWERDNS_ZONE}/metadata/ALLOW-AXFR-FROM", {"metadata": ["::1"]}],
            ],
        ]
    ),
}
"""The faults that the driver has found."""


def assert_rules_hold(plan: Plan) -> None:
    outcome = play(plan)
    replay = f"python -m tests.driver --shorten --verbose --play '{json.dumps(vars(plan))}'"
    assert not outcome.rule, f"{replay}\nstep {outcome.taken}: {outcome.details}"


def test_a_request_can_be_drawn_for_each_action() -> None:
    for _, action in routes():
        method, target, body = draw_request(Random(1), action)
        assert action.route.startswith(method) and "{" not in target
        assert (body is None) == (action.options.get("body") is None)


@pytest.mark.long
@pytest.mark.parametrize("seed", [2, 9, 10, 15])
def test_the_rules_hold_after_random_steps(seed: int) -> None:
    assert_rules_hold(draw(seed))


@pytest.mark.soak
@pytest.mark.parametrize("seed", range(16, 60))
def test_the_rules_hold_after_many_random_steps(seed: int) -> None:
    assert_rules_hold(draw(seed))


@pytest.mark.long
@pytest.mark.parametrize("name", FIXED)
def test_a_fixed_fault_does_not_return(name: str) -> None:
    assert_rules_hold(FIXED[name])


@pytest.mark.long
def test_a_seed_replays_the_same_run() -> None:
    steps = draw(14).steps[:30]
    first, again, other = (play(Plan(steps, seed, nodes=3)) for seed in (1, 1, 2))
    assert first.fingerprint == again.fingerprint != other.fingerprint
