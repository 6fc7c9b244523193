"""A cache that holds records from before their TTL was lowered validates through a rollover."""

import pytest

from tests.driver.requests import ZONES
from tests.driver.run import Plan
from tests.driver.test_driver import assert_rules_hold

pytestmark = [pytest.mark.needs("namespaces"), pytest.mark.long]

ZONE = ZONES[0]
LOWER = ["say", 0, f"ZONE lower-ttls {ZONE} 60", -1]


def set_ttl(ttl_s: int, interface: str) -> list:
    return ["set_addresses", 0, f"home.{ZONE}", ["10.0.0.1"], ttl_s, interface, 1]


@pytest.mark.parametrize(
    ("nodes", "lowering"),
    [
        (1, LOWER),
        (1, set_ttl(60, "http")),
        (3, set_ttl(60, "update")),
    ],
)
def test_a_rollover_follows_a_lowered_ttl_and_a_restart(nodes: int, lowering: list) -> None:
    steps = [
        LOWER,  # So that no other record has a long TTL.
        set_ttl(86_400, "ctl"),
        ["wait_hours", 2],
        lowering,
        *(["restart", n, True] for n in range(nodes)),
        ["rest"],
        ["say", 0, f"DNSSEC {ZONE} roll zsk", -1],
        ["wait_hours", 30],
    ]
    assert_rules_hold(Plan(steps, nodes=nodes))
