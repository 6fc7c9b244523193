"""Plays random plans: ``python -m tests.driver SEED...``."""

import argparse
import json
import sys
import time

from tests.driver.run import DAY_S, Plan, draw, play, shorten

parser = argparse.ArgumentParser("python -m tests.driver", description=__doc__.partition(":")[0])
parser.add_argument("seeds", nargs="*", type=int)
parser.add_argument("--play", action="append", default=[], help="the JSON text of a plan")
parser.add_argument("--shorten", action="store_true", help="shorten the plans that fail")
parser.add_argument("--verbose", action="store_true", help="print requests, replies and logs")
options = parser.parse_args()

has_failed = False
plans = [Plan(**json.loads(each)) for each in options.play]
plans += map(draw, options.seeds)
for plan in plans:
    began_s, outcome = time.monotonic(), play(plan)
    took_s = time.monotonic() - began_s
    if outcome.rule and options.shorten:
        plan, outcome = shorten(plan, outcome)
        print(f"--play '{json.dumps(vars(plan))}'")
    if options.verbose:
        print(*outcome.transcript, sep="\n")
    verdict = f"step {outcome.taken} breaks {outcome.rule!r}: {outcome.details}"
    days = f"{outcome.simulated_s / DAY_S:.1f} days in {took_s:.0f} s"
    days += f", fingerprint {outcome.fingerprint % 2**32:08x}"
    print(f"seed {plan.seed}: {days}: {verdict if outcome.rule else 'passed'}", flush=True)
    has_failed |= bool(outcome.rule)
sys.exit(has_failed)
