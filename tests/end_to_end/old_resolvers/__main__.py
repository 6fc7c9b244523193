"""Compares imports for the given seeds, and prints the differences. Run it as root."""

import argparse
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from tests.end_to_end.old_resolvers.comparison import GENERATORS, compare

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("program", choices=GENERATORS)
parser.add_argument("seeds", type=int, nargs="+")
parser.add_argument("--wait", type=float, default=10, help="seconds until a difference counts")
arguments = parser.parse_args()
with TemporaryDirectory() as folder:
    result = compare(arguments.program, arguments.seeds, Path(folder), arguments.wait)
for fault in result.faults:
    print(fault)
for reason, count in result.tolerated.most_common():
    print(f"{count} tolerated: {reason}")
print(f"{result.questions} questions, {len(result.faults)} other differences")
sys.exit(bool(result.faults))
