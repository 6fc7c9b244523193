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


KNOWN_FAULTS: dict[str, KnownFault] = {}


def avoid_known_faults(plan: Plan) -> Plan:
    """Return *plan* without what leads to a known fault."""
    triggers = [re.compile(each.trigger) for each in KNOWN_FAULTS.values()]
    steps = [step for step in plan.steps if not any(t.search(json.dumps(step)) for t in triggers)]
    return replace(plan, steps=steps)
