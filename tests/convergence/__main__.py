"""Runs the model test with any seeds, or replays a sequence of steps."""

import argparse
import logging
import sys

from tests.convergence.run import draw, play, shorten


def main() -> int:
    """Print each violation, and return 1 if there was one."""
    parser = argparse.ArgumentParser(prog="python -m tests.convergence", description=__doc__)
    parser.add_argument("seeds", type=int, nargs="*", metavar="SEED")
    parser.add_argument("--steps", type=int, default=100, help="the number of steps for each seed")
    parser.add_argument("--play", action="append", default=[], help="steps, separated by ;")
    parser.add_argument("--shorten", action="store_true", help="shorten sequences that fail")
    options = parser.parse_args()
    logging.basicConfig(level=logging.ERROR)
    sequences = {f"seed {seed}": draw(seed, options.steps) for seed in options.seeds}
    sequences |= {text: [each.strip() for each in text.split(";")] for text in options.play}
    status = 0
    for title, lines in sequences.items():
        outcome = play(lines)
        print(f"{title}: {len(outcome.played)} steps, {outcome.done.total()} done", flush=True)
        if outcome.invariant:
            print((shorten(outcome) if options.shorten else outcome).report())
            status = 1
    return status


if __name__ == "__main__":
    sys.exit(main())
