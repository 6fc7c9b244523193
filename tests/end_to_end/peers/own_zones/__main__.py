"""Compares the resolver with BIND and Unbound, all with the same zones, routes and views."""

import argparse
import sys
from collections import Counter

from tests.end_to_end.peers.own_zones.rules import ACCEPTS_FORGED, UNEXPLAINED, evaluate
from tests.end_to_end.peers.own_zones.run import NEEDS, run
from tests.end_to_end.peers.own_zones.scene import Scene
from tests.end_to_end.peers.questions import FAILURE
from tests.needs import how_to_get, missing


def compare(seed: int) -> Counter[str]:
    """Print the differences for *seed* with their set-ups, and return counts by outcome."""
    scene = Scene(seed)
    counts: Counter[str] = Counter()
    described = []
    for each in run(scene):
        counts["questions"] += 1
        if each.is_forged(each.node) or each.node == FAILURE and each.is_about_forgery:
            counts[f"forged answers {'refused' if each.node == FAILURE else 'accepted'}"] += 1
        if outcome := evaluate(each):
            counts[outcome] += 1
        if outcome in (ACCEPTS_FORGED, UNEXPLAINED):
            print(f"Seed {seed}: {outcome} {each}")
            if each.ask.setup not in described:
                described.append(each.ask.setup)
    for setup in described:
        own = f"own zone for {'all' if setup.is_for_all else 'the view'}" if setup.zone else ""
        print(f"Seed {seed}, {setup.kind}: {own}", setup.route, *setup.notes, sep="\n  ")
    print(f"Seed {seed}: workers: {scene.workers}, upstreams: {len(scene.upstreams)}", flush=True)
    return counts


def main() -> int:
    """Print the differences and the totals. Return 1 if the node broke a rule, else 0."""
    parser = argparse.ArgumentParser(prog=f"python -m {__package__}", description=__doc__)
    parser.add_argument("seeds", nargs="*", type=int, default=[0], metavar="SEED")
    seeds = parser.parse_args().seeds
    if absent := missing(*NEEDS):
        parser.error(how_to_get(*absent))
    counts = sum(map(compare, seeds), Counter())
    for outcome, count in counts.most_common():
        print(f"{count:7} {outcome}")
    return 1 if counts[ACCEPTS_FORGED] or counts[UNEXPLAINED] else 0


if __name__ == "__main__":
    sys.exit(main())
