"""A pytest plugin that tells scripts/test which failed tests may be tried again.

Real processes can be too slow on a busy machine.  Any other test that fails has found a fault, in
the code or in itself, even if it passes the next time.
"""

import os
import sys
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

RETRIES_MAX = 10
_START_EVENTS = frozenset(
    ("subprocess.Popen", "os.fork", "os.forkpty", "os.posix_spawn", "os.system")
)
_RETRY_FILE = os.environ.pop("TESTS_TO_RETRY", None)
"""The workers of a parallel run must not inherit this, because each knows only its own failures."""
_BODY = ""
"""Stands for the test function among the names of fixtures."""

_start_count = 0
_starters: defaultdict[object, set[str]] = defaultdict(set)
"""The fixtures that have started a process, by the test, module or package that is their scope."""


def _count_start(event: str, _: tuple[object, ...]) -> None:
    global _start_count
    if event in _START_EVENTS:
        _start_count += 1


sys.addaudithook(_count_start)


@contextmanager
def _watching(scope: object, name: str) -> Iterator[None]:
    before = _start_count
    try:
        yield
    finally:
        if _start_count > before:
            _starters[scope].add(name)


@pytest.hookimpl(wrapper=True)
def pytest_fixture_setup(
    fixturedef: pytest.FixtureDef[object], request: pytest.FixtureRequest
) -> Iterator[None]:
    """Note whether a fixture starts a process."""
    with _watching(request.node, fixturedef.argname):
        return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Iterator[None]:
    """Note whether a test function starts a process."""
    with _watching(item, _BODY):
        return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Function) -> Iterator[pytest.TestReport]:
    """Record in the report whether the test uses processes.  Reports reach the main process of a
    parallel run with all their attributes."""
    report = yield
    starters = {name for scope in item.listchain() for name in _starters.get(scope, ())}
    report.uses_processes = item in _starters or not starters.isdisjoint(item.fixturenames)
    return report


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter, exitstatus: int) -> None:
    """List the failed tests in the file TESTS_TO_RETRY, if they are few and all use processes."""
    if not _RETRY_FILE or exitstatus != pytest.ExitCode.TESTS_FAILED:
        return
    stats = terminalreporter.stats
    reports = [*stats.get("failed", ()), *stats.get("error", ())]
    names = dict.fromkeys(report.nodeid for report in reports)
    if len(names) <= RETRIES_MAX and all(getattr(r, "uses_processes", False) for r in reports):
        Path(_RETRY_FILE).write_text("".join(f"{name}\n" for name in names))
