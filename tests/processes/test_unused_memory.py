"""Garbage and free memory don't stay in a process, whether it is quiet or busy."""

import gc
import platform
import subprocess
import sys
import weakref

import pytest

from dns_node.system.gc_pauses import without_collection
from dns_node.system.process import PACKAGE_ROOT
from dns_node.system.unused_memory import INTERVAL_MIN_S, YOUNG_COLLECTIONS_MAX, MemoryReclaimer
from tests.worlds import StillClock

WEEK_S = 7 * 86_400


class Cycle:
    def __init__(self):
        self.itself = self


def old_garbage():
    """Return a weak reference to garbage that has survived a collection."""
    cycle = Cycle()
    gc.collect(1)
    return weakref.ref(cycle)


@pytest.fixture
def no_collection():
    gc.disable()
    yield
    gc.enable()


@pytest.mark.usefixtures("no_collection")
def test_a_quiet_worker_frees_old_garbage_from_time_to_time():
    clock = StillClock()
    reclaimer = MemoryReclaimer(clock)
    for _ in range(2):
        garbage = old_garbage()
        clock.advance(INTERVAL_MIN_S / 2)
        reclaimer.replace_collector()
        assert garbage() is not None
        clock.advance(WEEK_S)
        reclaimer.replace_collector()
        assert garbage() is None


@pytest.mark.usefixtures("no_collection")
def test_a_busy_worker_frees_garbage_without_waiting():
    reclaimer, garbage = MemoryReclaimer(StillClock()), old_garbage()
    for _ in range(YOUNG_COLLECTIONS_MAX + 1):
        young = weakref.ref(Cycle())
        for _ in range(gc.get_threshold()[0]):
            Cycle()
        reclaimer.replace_collector()
        assert young() is None
    assert garbage() is None


def test_the_node_frees_old_garbage_but_not_during_a_large_load():
    clock = StillClock()
    reclaimer = MemoryReclaimer(clock)
    clock.advance(WEEK_S)
    with without_collection():
        garbage = old_garbage()
        reclaimer.assist_collector()
        assert garbage() is not None
    reclaimer.assist_collector()
    assert garbage() is None


LARGE_JOB = """
import mmap, pathlib, threading
from dns_node.system.unused_memory import MemoryReclaimer, configure_allocator
from tests.worlds import StillClock

def resident_mib():
    return int(pathlib.Path("/proc/self/statm").read_text().split()[1]) * mmap.PAGESIZE >> 20

configure_allocator()
before_mib, blocks = resident_mib(), []
thread = threading.Thread(target=lambda: blocks.extend(b"x" * 50_000 for _ in range(800)))
thread.start()
thread.join()
del blocks[:-1]
reclaimer = MemoryReclaimer(clock := StillClock())
clock.advance(3600)
reclaimer.assist_collector()
print(resident_mib() - before_mib)
"""


@pytest.mark.skipif(platform.libc_ver()[0] != "glibc", reason="needs glibc")
def test_free_memory_below_a_block_in_use_returns_to_the_system():
    grown_mib = subprocess.check_output([sys.executable, "-c", LARGE_JOB], cwd=PACKAGE_ROOT)
    assert int(grown_mib) < 10
