"""The faults that the driver finds and that are not fixed yet.

A run ends at its first violation, so random plans avoid the steps that lead to these. When you fix
one, move its plan to `FIXED` in test_driver.py.
"""

import json
import re
from dataclasses import dataclass, replace

from tests.driver.run import Plan


@dataclass
class KnownFault:
    """The *plan* breaks the *rule*. *trigger* matches the JSON of the steps to avoid."""

    rule: str
    plan: Plan
    trigger: str = "^$"


KNOWN_FAULTS = {
    "the last of many secondary zones are never refreshed": KnownFault(
        "copies are complete",
        Plan([["follow_primary", 0, 0, 1200, 10]]),
        r'"follow_primary".* 10\]',
    ),
}


def avoid_known_faults(plan: Plan) -> Plan:
    """Return *plan* without what leads to a known fault."""
    trigger = re.compile("|".join(each.trigger for each in KNOWN_FAULTS.values()))
    steps = [each for each in plan.steps if not trigger.search(json.dumps(each))]
    return replace(plan, steps=steps)
