"""A program that imports all modules of the package in its first argument, and all libraries that
they import later.  It prints the names that can't be imported.  Further arguments name
modules that have to come first."""

import importlib
import re
import sys
from pathlib import Path

_LATE_IMPORT = re.compile(
    r"^(?: +|lazy )(?:import ([\w.]+)(?:$| as |  #)|from ([\w.]+) import )", re.MULTILINE
)

if __name__ == "__main__":
    package = Path(importlib.import_module(sys.argv[1]).__path__[0])
    names = set()
    for path in package.rglob("*.py"):
        parts = path.relative_to(package.parent).with_suffix("").parts
        names.add(".".join(parts).removesuffix(".__init__"))
        names.update(map("".join, _LATE_IMPORT.findall(path.read_text("utf-8"))))
    for name in [*sys.argv[2:], *sorted(names)]:
        try:
            importlib.import_module(name)
        except ImportError as error:
            print(error.name)
