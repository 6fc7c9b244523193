"""Selects the checks and tests for `scripts/test --changed`, and prints the selection.

Its argument is a folder for the results: `arguments` for pytest, `notes` about what stays untested,
and the empty files `rust` and `page` if those checks are needed.
"""

import os
import re
import subprocess
import sys
from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass
from itertools import chain, zip_longest
from pathlib import Path

from tests.costs import declared_marks, module_marks

NEAREST_MODULES = 2
"""Number of modules whose long and slow tests run too. Each changed file gets at least one."""
QUICK_MODULES = 16
"""Number of further modules whose quick tests run."""
FAR = 3
"""Longer chains of imports count as this long: they say little about what a test covers."""
WHOLE_SYSTEM = tuple(
    f"tests/{name}"
    for name in ("artifacts", "chaos", "deploy", "driver", "end_to_end", "page", "simulation")
)
"""Suites with modules that take minutes. Their long tests run only if the module was edited."""
PROJECT_RULES = {
    ".md": ("test_documents.py", "test_generated_files.py", "end_to_end/pages/test_pages.py"),
    ".py": ("test_architecture.py", "test_generated_files.py", "test_messages.py"),
    ".rs": ("test_native_modules.py", "test_generated_files.py"),
    ".ts": ("test_generated_files.py",),
}
"""The tests that check all files with a suffix."""
DECLARATION_RULES = {
    r"@action\(|@form\(|\b(Verb|Feature)\(|^FEATURES\b": (
        r"\bimport (FEATURES|ACTIONS)\b|\bVERBS\.(forms|verbs|names_at|help_lines)|/openapi\.json"
    ),
    r"^@(guard|command_guard|rewrite|warning)\b": r"\bin FEATURES\b",
    r"\b(setting|ClusterSetting)\(": (
        r"shared_settings import .*\b(ALL|LIVE)\b|config\.environment import"
    ),
}
"""A pattern for modules that declare verbs, routes, checks or settings, and one for the tests that
go through all of those. Such tests are many imports away from a declaration."""

_DOTTED_NAME = re.compile(r"\b(?:dns_node|scripts|tests)(?:\.\w+)+")
_FROM_IMPORT = re.compile(r"from ([\w.]+) import (\([^)]*|.*)")


def _git(*words: str) -> str:
    return subprocess.run(("git", *words), check=True, capture_output=True, text=True).stdout


def base_commit() -> str:
    """Return the commit at which this branch has left its upstream branch."""
    for branch in "@{upstream}", "origin/main", "main":
        try:
            return _git("merge-base", "HEAD", branch).strip()
        except subprocess.CalledProcessError:
            continue
    return "HEAD"


def changed_files(base: str = "") -> list[Path]:
    """Return the files that differ from the commit *base*, or from the upstream branch, with both
    names of a renamed file."""
    names = _git("diff", "-z", "--name-only", "--no-renames", base or base_commit(), "--")
    names += _git("ls-files", "-z", "--others", "--exclude-standard")
    return sorted({Path(name) for name in names.split("\0") if name})


def _dotted(path: Path) -> str:
    return ".".join(path.with_suffix("").parts).removesuffix(".__init__")


def _is_test(path: Path) -> bool:
    return path.parts[0] == "tests" and path.match("test_*.py")


def _test_folder(path: Path) -> Path:
    """Return the subfolder of `tests` that corresponds to the folder of *path*."""
    match path.parent.parts:
        case ("dns_node" | "tests", *rest):
            return Path(*rest)
        case ("native", _, "src", "resolver", *rest):
            return Path("resolver", *rest)
        case ("native", *_):
            return Path("model")
        case ("web", *_):
            return Path("page")
    return path.parent


class Sources:
    """The Python files below the working directory, and the modules that each of them names."""

    def __init__(self) -> None:
        folders = map(Path, ("dns_node", "scripts", "tests"))
        paths = sorted(path for folder in folders for path in folder.rglob("*.py"))
        self._texts = {path: path.read_text("utf-8") for path in paths}
        self.tests = list(filter(_is_test, paths))
        self._importers: defaultdict[str, set[Path]] = defaultdict(set)
        # Parsing all files would take several seconds, and miss the modules that run as processes.
        for path, text in self._texts.items():
            names = set(_DOTTED_NAME.findall(text))
            for package, members in _FROM_IMPORT.findall(text):
                names.update(f"{package}.{member}" for member in re.findall(r"\w+", members))
            if _is_test(path):
                names.update(_dotted(folder / "conftest.py") for folder in path.parents)
            for name in names:
                self._importers[name].add(path)
        self._helpers: defaultdict[Path, set[Path]] = defaultdict(set)
        for helper in (path for path in paths if path.parts[0] == "tests"):
            for importer in self._importers[_dotted(helper)]:
                self._helpers[importer].add(helper)

    def helpers_of(self, test: Path) -> set[Path]:
        """Return the modules below `tests` that *test* imports, directly or not."""
        found, waiting = set(), [test]
        while waiting:
            new = self._helpers[waiting.pop()] - found
            found |= new
            waiting += new
        return found

    def _users(self, path: Path) -> set[Path]:
        """Return the modules that import *path*, or else those that name it or its folder."""
        if importers := self._importers[_dotted(path)]:
            return importers
        names = [path]
        if path.is_relative_to("tests"):  # Tests read whole folders of data.
            names += path.parents[:-2]
        for name in names:
            endings = f'{name}"', f'/ "{name.name}"'
            users = {user for user, text in self._texts.items() if any(e in text for e in endings)}
            if users:
                return users
        return set()

    def _distances(self, path: Path) -> dict[Path, int]:
        """Return the modules that depend on *path*, each with the number of imports in between."""
        distances = dict.fromkeys(self._users(path), 1)
        queue = list(distances)
        for module in queue:
            for importer in self._importers[_dotted(module)] - distances.keys():
                distances[importer] = min(distances[module] + 1, FAR)
                queue.append(importer)
        return distances

    def tests_of_declarations(self, changed: list[Path]) -> list[Path]:
        """Return the quick test modules that check all declarations of the kinds in the *changed*
        files. A deleted module may have had any kind."""
        modules = (path for path in changed if path.parts[0] == "dns_node" and path.suffix == ".py")
        texts = [self._texts.get(path) for path in modules]
        return [
            test
            for declares, checks in DECLARATION_RULES.items()
            if any(text is None or re.search(declares, text, re.MULTILINE) for text in texts)
            for test in self.tests
            if re.search(checks, self._texts[test]) and not declared_marks(test)
        ]

    def tests_near(self, path: Path) -> list[Path]:
        """Return the test modules that depend on *path* or test its folder, the nearest first."""
        if _is_test(path):
            return sorted(filter(_is_test, self._importers[_dotted(path)]))
        if path == Path("dns-node"):  # Many tests have the launcher's name in other paths.
            return [Path("tests/test_cli.py"), Path("tests/test_installing.py")]
        folder = _test_folder(path)
        distances = self._distances(path)
        scores = {}
        for test in self.tests:
            shared_folders = len(os.path.commonprefix([folder.parts, test.parts[1:-1]]))
            if not shared_folders and test not in distances:
                continue
            scores[test] = distances.get(test, FAR) - 1.5 * shared_folders
            if scores[test] < FAR and f"_{path.stem}" in test.stem:
                scores[test] -= 2
            if path.suffix == ".rs" and "native" in test.stem:
                scores[test] -= 2
        return sorted(scores, key=lambda test: (scores[test], bool(module_marks(test))))


@dataclass(frozen=True)
class Selection:
    """The test modules for a change."""

    nearest: list[Path]
    """The modules that run with their long and slow tests."""
    quick: list[Path]
    """The modules of which only the quick tests run."""
    untested: dict[Path, list[Path]]
    """The changed files without a module in *nearest*, each with its near modules."""


def _may_run_whole(test: Path) -> bool:
    return not str(test).startswith(WHOLE_SYSTEM) and module_marks(test) <= {"long"}


def _take_in_turn(rankings: Iterable[Iterable[Path]], count: int) -> list[Path]:
    """Return the first module of each ranking, and then further ones until there are *count*."""
    taken: dict[Path, None] = {}
    for rank, row in enumerate(zip_longest(*rankings)):
        for test in filter(None, row):
            if rank == 0 or len(taken) < count:
                taken[test] = None
    return list(taken)


def select(changed: list[Path]) -> Selection:
    """Return the tests for the *changed* files, which need not exist any more."""
    sources = Sources()
    near = {path: sources.tests_near(path) for path in changed if path.suffix != ".md"}
    rankings = [tests for path, tests in near.items() if not _is_test(path)]
    nearest = _take_in_turn((filter(_may_run_whole, each) for each in rankings), NEAREST_MODULES)
    for path in filter(_is_test, changed):
        near[path].insert(0, path)
        if path.exists() and "soak" not in module_marks(path):
            nearest.append(path)
    rankings = [[t for t in tests if t.exists() and not module_marks(t)] for tests in near.values()]
    quick = _take_in_turn(rankings, QUICK_MODULES)
    chosen = set(nearest)  # The other modules may have no quick test at all.
    untested = {p: tests for p, tests in near.items() if p.exists() and chosen.isdisjoint(tests)}
    rules = chain.from_iterable(PROJECT_RULES.get(path.suffix, ()) for path in changed)
    quick += [Path("tests", name) for name in rules]
    quick += sources.tests_of_declarations(changed)
    return Selection(sorted(set(nearest)), sorted(set(quick) - set(nearest)), untested)


def _print_list(title: str, paths: list[Path]) -> None:
    if paths:
        print(f"{title}:", *paths, sep="\n  ")


def main(results: Path) -> None:
    """Print the selection, and write it into the folder *results*."""
    try:
        changed = changed_files()
    except OSError, subprocess.CalledProcessError:
        sys.exit("scripts/test: --changed needs git and a clone. Run scripts/test without it.")
    selection = select(changed)
    _print_list("Changed files", changed)
    _print_list("All tests except soak tests in", selection.nearest)
    _print_list("Quick tests in", selection.quick)
    for check, folder in ("rust", "native"), ("page", "web"):
        if any(path.is_relative_to(folder) and path.suffix != ".md" for path in changed):
            print(f"The checks of {folder}/")
            (results / check).touch()
    with (results / "arguments").open("w") as arguments:
        arguments.writelines(f"{test}\n--nearest={test}\n" for test in selection.nearest)
        arguments.writelines(f"{test}\n" for test in selection.quick)
    with (results / "notes").open("w") as notes:
        if not changed:
            print("No tests ran, because no file differs from the upstream branch.", file=notes)
        for path, tests in selection.untested.items():
            if tests:
                print(f"NOT FULLY TESTED: {path}. Run: scripts/test", *tests[:3], file=notes)
            else:
                print(f"NOT TESTED: no test uses {path}.", file=notes)


if __name__ == "__main__":
    main(Path(sys.argv[1]))
