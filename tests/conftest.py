"""What holds for all tests.

Tests say what they need beside Python (`tests/needs.py`) and are skipped where it is missing, but
not in CI: there nobody would see that they were not run.

A module leaves no thread behind: one that went on would read from whatever gets the numbers of
its closed sockets.

Hypothesis judges no times: they are those of a machine that does other things too.  In CI
it tries the same examples in every run, so that a change fails there only for its own faults."""

import fcntl
import functools
import gc
import importlib.metadata
import os
import shutil
import sys
import threading
import unittest
from collections.abc import Iterator
from pathlib import Path

import pytest
from hypothesis import HealthCheck, settings

import dns_node.version  # noqa: F401  # It may run git, which must not count for a test.
from dns_node.cluster.replication import journal_check
from dns_node.store import audit_process
from dns_node.system import gc_pauses
from tests import fork_server
from tests.examples import QUICK
from tests.needs import how_to_get, missing, named, note_programs, programs_of
from tests.worlds import WORLD

pytest_plugins = [
    "tests.costs",
    "tests.selection",
    "tests.simulator.running",
    "tests.time_limits",
]

# Not every user has the folders of the system's programs on the PATH.
os.environ["PATH"] += ":/usr/local/sbin:/usr/sbin:/sbin"

# pytest reads Twisted's version from the disk for each test, which takes longer than most tests.
importlib.metadata.version = functools.cache(importlib.metadata.version)

settings.register_profile(
    "dns-node",
    deadline=None,
    suppress_health_check=[HealthCheck.too_slow],
    derandomize=os.environ.get("CI") == "true",
)
settings.register_profile("quick", settings.get_profile("dns-node"), max_examples=QUICK)
settings.load_profile("dns-node")


@pytest.hookimpl(wrapper=True)
def pytest_collection() -> Iterator[object]:
    """Keep the garbage collector away from the modules and tests: a visit to all takes a second."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc_pauses.exclude_existing_objects()
        gc_pauses.raise_gc_threshold()
        gc.enable()


@pytest.hookimpl(wrapper=True)
def pytest_make_collect_report(collector: pytest.Collector) -> Iterator[object]:
    """Let one process of a parallel run compile a module, while the others wait for its bytecode.
    In a fresh clone, all of them would otherwise compile all tests."""
    if not isinstance(collector, pytest.Module):
        return (yield)
    with collector.path.open("rb") as source:
        try:
            fcntl.flock(source, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            fcntl.flock(source, fcntl.LOCK_SH)
        except OSError:
            pass  # NFS gives no exclusive lock to a reader.
        return (yield)


_folder: Path | None = None
"""That of the running test."""


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    """Skip a test before its fixtures are made when something is missing that it needs."""
    global _folder
    if item.path.parent != _folder:
        # What fixtures name counts for all tests of their folder.
        _folder = item.path.parent
        named.clear()
    if found := missing(*_needs(item)):
        pytest.skip(f"needs {', '.join(found)}")
    if issubclass(item.cls or object, unittest.TestCase):
        _cancel_timers()


def _cancel_timers() -> None:
    """Cancel the timers of earlier tests that never ran the reactor. Twisted's trial would blame
    its next test for those that are not due yet."""
    if reactor := sys.modules.get("twisted.internet.reactor"):
        for timer in reactor.getDelayedCalls():
            timer.cancel()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item, call: pytest.CallInfo[None]
) -> Iterator[pytest.TestReport]:
    """Let a skipped test fail in CI (`CI=true`), unless nobody can install what it needs there."""
    report = yield
    if report.skipped and os.environ.get("CI") == "true" and not hasattr(report, "wasxfail"):
        may_lack = {"coredns", "go", "ipv6", "loop", "npm"}
        may_lack |= {"acme.sh", "docker-compose", "external-dns", "kustomize"}
        may_lack |= {"adguard-home", "keycloak", "terraform"}
        may_lack |= set() if shutil.which("cargo") else {"native"}
        if not set(_missing(report)) <= may_lack:
            report.outcome = "failed"
            report.longrepr = f"{item.nodeid} may not be skipped in CI: {_reason(report)}"
    return report


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    """Say in one line how to get what skipped tests need."""
    skipped = terminalreporter.stats.get("skipped", [])
    if advice := how_to_get(*(name for report in skipped for name in _missing(report))):
        terminalreporter.write_line(f"{len(skipped)} tests skipped; to run them: {advice}")


def _reason(report: pytest.TestReport) -> str:
    text = report.longrepr[2] if isinstance(report.longrepr, tuple) else str(report.longrepr)
    return text.removeprefix("Skipped: ")


def _missing(report: pytest.TestReport) -> list[str]:
    """Return what `need` skipped a test for; its whole reason if it was skipped otherwise."""
    return _reason(report).removeprefix("needs ").split(", ")


_started: set[str] = set()
note_programs(_started)


@pytest.fixture(autouse=True)
def programs_are_named(request: pytest.FixtureRequest) -> Iterator[None]:
    """Fail a test that starts a program without having named it: elsewhere it may be missing."""
    _started.clear()  # Finding out what is missing starts some, too.
    yield
    unnamed = _started - named - programs_of(*_needs(request.node))
    assert not unnamed, f"mark it with @pytest.mark.needs{tuple(unnamed)}"


def _needs(item: pytest.Item) -> list[str]:
    return [name for marker in item.iter_markers("needs") for name in marker.args]


@pytest.fixture(scope="module", autouse=True)
def no_thread_stays() -> Iterator[None]:
    """Fail a module whose threads are still there 5 seconds after its last test."""
    before = set(threading.enumerate())
    yield
    left = [thread for thread in threading.enumerate() if thread not in before]
    for thread in left:
        thread.join(5)
    assert not [thread.name for thread in left if thread.is_alive()]


@pytest.fixture(scope="module", autouse=True)
def forked_processes(request: pytest.FixtureRequest) -> Iterator[None]:
    """Take nodes, commands and some helpers from the fork server, unless the module declines."""
    with pytest.MonkeyPatch.context() as patch:
        if not request.node.get_closest_marker("new_interpreters"):
            patch.setattr(fork_server, "forks_commands", True)
            patch.setattr(WORLD, "start_helper", fork_server.ForkingWorld().start_helper)
            for module in audit_process, journal_check:
                patch.setattr(module, "run_helper", fork_server.run_helper)
        yield
