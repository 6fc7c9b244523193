"""A pytest plugin that completes the time limits of pytest-timeout.

At the limit, a signal raises an exception in the test, so its fixtures still stop what they have
started.  Twisted's reactor swallows that exception, and native code never sees it.  If a test goes
on, its process therefore prints all stacks and exits; pytest-xdist reports the test as failed.
"""

import faulthandler
import os
from collections.abc import Iterator

import pytest
from pytest_timeout import Settings

LIMITS_S = {"soak": 1800, "slow": 1800, "long": 900, "hypothesis": 900}
"""The limits by marker, the largest first.  Other tests have the `timeout` of setup.cfg."""

_STDERR = pytest.StashKey[int]()
_SETTINGS = pytest.StashKey[Settings]()


def pytest_configure(config: pytest.Config) -> None:
    """Keep the real standard error, which is captured during tests."""
    config.stash[_STDERR] = stderr = os.dup(2)
    config.add_cleanup(lambda: os.close(stderr))


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Raise the limits of marked tests, unless the test or the option --timeout sets one."""
    if config.getoption("timeout") is not None:
        return
    for item in items:
        limits_s = [each for marker, each in LIMITS_S.items() if item.get_closest_marker(marker)]
        if limits_s and not item.get_closest_marker("timeout"):
            item.add_marker(pytest.mark.timeout(limits_s[0]))


@pytest.hookimpl(wrapper=True)
def pytest_timeout_set_timer(item: pytest.Item, settings: Settings) -> Iterator[None]:
    """End the process if the test is still running at twice its limit."""
    item.stash[_SETTINGS] = settings
    stderr = item.config.stash[_STDERR]
    faulthandler.dump_traceback_later(2 * settings.timeout, exit=True, file=stderr)
    return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_timeout_cancel_timer() -> Iterator[None]:
    """Cancel the end of the process together with the signal."""
    faulthandler.cancel_dump_traceback_later()
    return (yield)


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_teardown(item: pytest.Item) -> None:
    """Give the teardown a limit of its own: pytest-timeout stops its timer when a test fails."""
    if settings := item.stash.get(_SETTINGS, None):
        item.config.hook.pytest_timeout_set_timer(item=item, settings=settings)
