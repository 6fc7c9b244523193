"""Runs in the image, and prints the modules that Python would have to compile at each start."""

import sysconfig
from importlib.machinery import SourceFileLoader
from pathlib import Path


class ReportingLoader(SourceFileLoader):
    """Prints the path of a module that has no valid bytecode."""

    def source_to_code(self, data, path):
        print(path)


if __name__ == "__main__":
    for folder in map(sysconfig.get_path, ("stdlib", "purelib")):
        for source in Path(folder).rglob("*.py"):
            ReportingLoader("module", str(source)).get_code("module")
