"""Runs the model test with any seeds, or replays a sequence of steps."""

import argparse
import logging
import sys

from tests.convergence.blocking.run import BLOCKING, DEVICE_EDITS
from tests.convergence.run import ZONES, play, shorten

PARTS = {each.name: each for each in (ZONES, BLOCKING, DEVICE_EDITS)}


def main() -> int:
    """Print each violation, and return 1 if there was one."""
    parser = argparse.ArgumentParser(prog="python -m tests.convergence", description=__doc__)
    parser.add_argument("seeds", type=int, nargs="*", metavar="SEED")
    parser.add_argument("--part", choices=PARTS, default=ZONES.name, help="the part of the test")
    parser.add_argument("--steps", type=int, default=100, help="the number of steps for each seed")
    parser.add_argument("--play", action="append", default=[], help="steps, separated by ;")
    parser.add_argument("--shorten", action="store_true", help="shorten sequences that fail")
    options = parser.parse_args()
    part = PARTS[options.part]
    logging.basicConfig(level=logging.ERROR)
    sequences = {f"seed {seed}": part.draw(seed, options.steps) for seed in options.seeds}
    sequences |= {text: [each.strip() for each in text.split(";")] for text in options.play}
    status = 0
    for title, lines in sequences.items():
        outcome = play(lines, part)
        print(f"{title}: {len(outcome.played)} steps, {outcome.done.total()} done", flush=True)
        if outcome.invariant:
            print((shorten(outcome) if options.shorten else outcome).report())
            status = 1
    return status


if __name__ == "__main__":
    sys.exit(main())
