"""Run damage trials: ``python -m tests.end_to_end.damage FIRST LAST [ROLE...]``."""

import sys
import tempfile
import traceback
from collections import Counter
from pathlib import Path

from tests.end_to_end.damage.trials import ROLES, Trials


def run_role(role, seeds, outcomes):
    """Use one cluster until a trial fails or needs a remedy, which may have changed the data."""
    while seeds:
        with tempfile.TemporaryDirectory() as folder:
            trials, outcome = Trials(Path(folder), 1 if role == "lone" else 3), "harmless"
            try:
                trials.begin()
                while seeds and outcome in ("harmless", "repaired"):
                    try:
                        what, outcome = trials.run(seeds.pop(0), role)
                    except Exception:
                        what, outcome = traceback.format_exc(), "FAILED"
                    outcomes[f"{role}: {outcome}"] += 1
                    print(f"{what}: {outcome}", flush=True)
            finally:
                trials.cluster.stop()


def main(first, last, *roles):
    outcomes = Counter()
    for role in roles or ROLES:
        seeds = range(int(first), int(last) + 1)
        run_role(role, [seed for seed in seeds if ROLES[seed % len(ROLES)] == role], outcomes)
    for outcome, count in sorted(outcomes.items()):
        print(count, outcome)
    return any("FAILED" in outcome for outcome in outcomes)


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
