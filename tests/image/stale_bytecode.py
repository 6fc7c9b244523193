"""Runs in the image, and prints the modules that Python would have to compile at each start."""

import sysconfig
from importlib.machinery import SourceFileLoader
from pathlib import Path


class ReportingLoader(SourceFileLoader):
    """Prints the path of a module that has no valid bytecode."""

    def source_to_code(self, data, path):
        print(path)


class RoundingLoader(ReportingLoader):
    """Sees each source a second later, as after a builder has rounded its time up."""

    def path_stats(self, path):
        stats = super().path_stats(path)
        return stats | {"mtime": stats["mtime"] + 1}


if __name__ == "__main__":
    # The times of Debian's files are whole seconds, so rounding does not change them.
    for folder, loader in ("stdlib", ReportingLoader), ("purelib", RoundingLoader):
        for source in Path(sysconfig.get_path(folder)).rglob("*.py"):
            loader("module", str(source)).get_code("module")
