"""Fails a test whose plan breaks a rule, with the command that replays it."""

import json
from dataclasses import replace

from tests.driver.play import Outcome, Plan, play


def assert_rules_hold(plan: Plan) -> Outcome:
    """Play *plan*, and return its outcome."""
    outcome = play(plan)
    taken = json.dumps(vars(replace(plan, steps=outcome.steps, drawn=0)))
    replay = f"python -m tests.driver --shorten --verbose --play '{taken}'"
    assert not outcome.rule, f"{replay}\n{outcome.rule}: {outcome.details}"
    return outcome
