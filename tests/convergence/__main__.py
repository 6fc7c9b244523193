"""Runs the model test with any seeds, or replays a sequence of steps."""

import argparse
import sys

from tests.convergence.play import PARTS, play, shorten


def main() -> int:
    """Print each violation, and return 1 if there was one."""
    parser = argparse.ArgumentParser(prog="python -m tests.convergence", description=__doc__)
    parser.add_argument("seeds", type=int, nargs="*", metavar="SEED")
    parser.add_argument("--part", choices=PARTS, default="zones", help="the part of the test")
    parser.add_argument("--steps", type=int, default=100, help="the number of steps for each seed")
    parser.add_argument("--play", action="append", default=[], help="steps, separated by ;")
    parser.add_argument("--shorten", action="store_true", help="shorten sequences that fail")
    options = parser.parse_args()
    part = PARTS[options.part]
    sequences = {f"seed {seed}": part.draw(seed, options.steps) for seed in options.seeds}
    sequences |= {text: [each.strip() for each in text.split(";")] for text in options.play}
    status = 0
    for title, lines in sequences.items():
        outcome = play(lines, part)
        print(f"{title}: {len(outcome.played)} steps, {len(outcome.done)} done", flush=True)
        if outcome.invariant:
            print((shorten(outcome) if options.shorten else outcome).report())
            status = 1
    return status


if __name__ == "__main__":
    sys.exit(main())
