"""A pytest plugin that runs the tests once, and then tries each mutant in a forked process.

mutmut's own runner skips decorated functions, which include all actions and guards. It also runs
every test that enters the mutated function, in any order, which takes too long on the write path.
"""

import ast
import builtins
import gc
import importlib
import os
import random
import signal
import time
from collections import Counter, defaultdict
from collections.abc import Callable
from itertools import pairwise
from multiprocessing import RawValue
from pathlib import Path
from types import CodeType, FunctionType

import pytest

from tests.mutation.mutants import (
    CORE_MODULES,
    RIGHT,
    Mutant,
    core_mutants,
    is_check,
    removed_checks,
    statements,
)

HANG_S = 3
NEARBY_LINES = 15


def pytest_addoption(parser: pytest.Parser) -> None:
    """Declare the options of scripts/mutate."""
    parser.addoption("--area", action="append", choices=list(CORE_MODULES))
    parser.addoption("--sample", type=int, default=150, help="mutmut's mutants for each area")
    parser.addoption("--seed", type=int, default=1, help="selects the sample")
    parser.addoption("--seconds", type=float, default=10, help="time for the tests of one mutant")
    parser.addoption("--again", type=Path, help="try what this earlier output lists as unnoticed")


def pytest_configure(config: pytest.Config) -> None:
    """Take over the loop that runs the tests."""
    config.pluginmanager.register(Runner())


def _select(config: pytest.Config) -> list[Mutant]:
    mutants: list[Mutant] = []
    for area in config.option.area or CORE_MODULES:
        core = list(core_mutants(area))
        random.Random(config.option.seed).shuffle(core)
        mutants += [*removed_checks(area), *sorted(core[: config.option.sample], key=str)]
    if config.option.again:
        lines = (each.partition(" ") for each in config.option.again.read_text().splitlines())
        wanted = {name for result, _, name in lines if result != "noticed"}
        return [each for each in mutants if str(each) in wanted]
    return mutants


class _Rewriter(ast.NodeTransformer):
    def __init__(self, rewrite: Callable[[ast.AST], object]):
        self._rewrite = rewrite

    def visit(self, node: ast.AST) -> object:
        return self._rewrite(self.generic_visit(node))


class Runner:
    """Records which lines each test reaches, and runs these tests with each mutant."""

    def __init__(self) -> None:
        self._functions: dict[tuple[str, str, int], FunctionType] = {}
        self._reached: dict[str, set[int]] = defaultdict(set)
        self._lines: dict[pytest.Item, dict[str, set[int]]] = {}
        self._cost_s: dict[pytest.Item, float] = {}
        self._noticing: dict[Path, set[pytest.Item]] = defaultdict(set)
        self._is_fork = False
        self._has_passed = True

    def pytest_runtestloop(self, session: pytest.Session) -> bool:
        """Print the result of each mutant, and then the totals."""
        mutants = _select(session.config)
        paths = {each.path for each in mutants}
        for path in sorted(paths):
            importlib.import_module(".".join(path.with_suffix("").parts))
        gc.unfreeze()
        functions = (each for each in gc.get_objects() if type(each) is FunctionType)
        self._functions = {_key(each.__code__): each for each in functions}
        gc.freeze()
        builtins.note_line = lambda path, line: self._reached[path].add(line) or False
        for path in paths:
            self._add_probes(path)
        self._record(session)
        totals: dict[str, Counter[str]] = defaultdict(Counter)
        print(flush=True)
        for mutant in mutants:
            result = self._try(mutant, session.config.option.seconds)
            totals[mutant.group][result] += 1
            print(result, mutant, flush=True)
        for group, results in totals.items():
            print(f"{group}: {results.total()} tried, {dict(results)}")
        return True

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_makereport(self, call: pytest.CallInfo[None]) -> None:
        """End a fork at its first failure."""
        if self._is_fork and call.excinfo:
            os._exit(1)

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        """Note whether a test has passed in all its phases."""
        self._has_passed &= report.passed

    def _install(self, path: Path, rewrite: Callable[[ast.AST], object]) -> None:
        """Replace the code of a module's functions, to which other modules hold references."""
        tree = ast.fix_missing_locations(_Rewriter(rewrite).visit(ast.parse(path.read_text())))
        codes = [compile(tree, path.absolute(), "exec")]
        for code in codes:
            codes += [each for each in code.co_consts if isinstance(each, CodeType)]
            function = self._functions.get(_key(code))
            is_named = not code.co_name.startswith("<")
            if function and is_named and function.__code__.co_freevars == code.co_freevars:
                function.__code__ = code
        for value in vars(importlib.import_module(".".join(path.with_suffix("").parts))).values():
            if hasattr(value, "cache_clear"):
                value.cache_clear()

    def _add_probes(self, path: Path) -> None:
        """Make a module note the line of each statement, and the negated line of a denied right."""
        lines = {each.lineno for each in statements(path)}

        def probe(line: int) -> ast.expr:
            return ast.parse(f"note_line('{path}', {line})", mode="eval").body

        def rewrite(node: ast.AST) -> object:
            if isinstance(node, ast.stmt) and node.lineno in lines:
                is_text = isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)
                return node if is_text else [ast.Expr(probe(node.lineno)), node]
            if is_check(node, RIGHT):
                return ast.BoolOp(ast.Or(), [node, probe(-node.lineno)])
            return node

        self._install(path, rewrite)

    def _record(self, session: pytest.Session) -> None:
        for test, following in pairwise([*session.items, None]):
            self._reached = defaultdict(set)
            self._has_passed = True
            start_s = time.process_time()
            test.ihook.pytest_runtest_protocol(item=test, nextitem=following)
            if self._has_passed:
                self._lines[test] = self._reached
                self._cost_s[test] = time.process_time() - start_s
        self._reached = defaultdict(set)
        gc.freeze()

    def _tests_for(self, mutant: Mutant) -> list[pytest.Item]:
        """Return the tests that reach *mutant*. Those come first that have noticed a mutant of the
        same module, that are cheap, or that take a rare path through the nearby lines."""
        seen: Counter[object] = Counter()
        ranks = {}
        for test in sorted(self._lines, key=self._cost_s.get):
            lines = self._lines[test].get(str(mutant.path), ())
            if mutant.line not in lines:
                continue
            nearby = frozenset(n for n in lines if abs(abs(n) - mutant.line) <= NEARBY_LINES)
            seen.update([nearby, test.path])
            ranks[test] = min(seen[nearby], 3 * seen[test.path]) * self._cost_s[test]
            if test in self._noticing[mutant.path] or -mutant.node.lineno in lines:
                ranks[test] /= 20
        return sorted(ranks, key=ranks.get)

    def _try(self, mutant: Mutant, seconds: float) -> str:
        tests = self._tests_for(mutant)
        if not tests:
            return "unreached"
        has_failed, test = self._fork(tests, mutant, seconds)
        if not has_failed:
            return "survived" if test is tests[-1] else "undecided"
        is_proven = any(test in each for each in self._noticing.values())
        if not is_proven and self._fork([test], None, seconds)[0]:
            del self._lines[test]  # It also fails in a fork without a mutant.
            return self._try(mutant, seconds)
        self._noticing[mutant.path].add(test)
        return "noticed"

    def _fork(
        self, tests: list[pytest.Item], mutant: Mutant | None, seconds: float
    ) -> tuple[bool, pytest.Item]:
        """Run *tests* for *seconds*. Return whether one failed or hung, and the last that ran."""
        index = RawValue("i", -1)
        if pid := os.fork():
            _, status = os.waitpid(pid, 0)
            assert index.value >= 0, f"can't install {mutant}"
            return status != 0, tests[index.value]
        try:
            self._is_fork = True
            tests[0].config.get_terminal_writer().write = lambda *_, **__: None
            if mutant:
                self._install(mutant.path, mutant.rewrite)
            for index.value, (test, following) in enumerate(pairwise([*tests, None])):
                signal.setitimer(signal.ITIMER_PROF, HANG_S + 2 * self._cost_s[test])
                test.ihook.pytest_runtest_protocol(item=test, nextitem=following)
                if time.process_time() > seconds:
                    break
            os._exit(0)
        finally:
            os._exit(1)


def _key(code: CodeType) -> tuple[str, str, int]:
    return code.co_filename, code.co_qualname, code.co_firstlineno
