"""Plays random plans: ``python -m tests.driver SEED...``."""

import argparse
import json
import sys
from dataclasses import replace

from tests.driver.play import Plan, draw, play, shorten
from tests.driver.step import FAST, TIERS

parser = argparse.ArgumentParser("python -m tests.driver", description=__doc__.partition(":")[0])
parser.add_argument("seeds", nargs="*", type=int)
parser.add_argument("--tier", choices=TIERS, default=FAST)
parser.add_argument("--steps", type=int, default=0, help="the number of steps for each seed")
parser.add_argument("--play", action="append", default=[], help="the JSON text of a plan")
parser.add_argument("--shorten", action="store_true", help="shorten the plans that fail")
parser.add_argument("--verbose", action="store_true", help="print requests, replies and logs")
options = parser.parse_args()

has_failed = False
plans = [Plan(**json.loads(each)) for each in options.play]
plans += (draw(options.tier, seed, options.steps) for seed in options.seeds)
for plan in plans:
    outcome = play(plan)
    if outcome.rule and options.shorten:
        outcome = shorten(plan, outcome)
        print(f"--play '{json.dumps(vars(replace(plan, steps=outcome.steps, drawn=0)))}'")
    if options.verbose:
        print(*outcome.transcript, sep="\n")
    if outcome.rule:
        verdict = f"step {len(outcome.steps)} breaks {outcome.rule!r}: {outcome.details}"
    else:
        verdict = f"passed, {outcome.accepted} of {outcome.requests} requests accepted"
        if plan.tier == FAST:
            verdict += (
                f", {len(outcome.steps) / outcome.processor_s:.0f} steps per processor second"
            )
    print(f"seed {plan.seed}: {verdict}", flush=True)
    has_failed |= bool(outcome.rule)
sys.exit(has_failed)
