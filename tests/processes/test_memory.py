"""Measuring memory, and recognizing a lack of it."""

import mmap
import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from dns_node.processes.supervisor.supervisor import INCIDENT_HOLD_S, Incidents
from dns_node.system.memory_use import MemoryUse
from dns_node.system.out_of_memory import REPORT, OomKills
from dns_node.system.restart_backoff import STABLE_S, RestartBackoff
from tests.processes.supervisor.conftest import ROOT, eventually
from tests.worlds import WORLD

KILLED_HELPER = """
import itertools
from dns_node.system.helper_process import HelperProcess
HelperProcess("test", ["sh", "-c", "kill -9 $$"], OomKills(itertools.count().__next__)).wait()
"""

FAMILY = """
import mmap, os, sys
inherited, shared = b"x" * (32 << 20), mmap.mmap(-1, 32 << 20)
os.fork()
shared[:] = inherited
own = b"y" * (16 << 20)
os.write(1, b"%d\\n" % os.getpid())
sys.stdin.read()
"""


@pytest.mark.parametrize("is_old_kernel", [False, True])
def test_descendants_count_and_shared_memory_counts_once(tmp_path, is_old_kernel):
    command = [sys.executable, "-S", "-c", FAMILY]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as parent:
        for pid in [parent.stdout.readline().decode().strip() for _ in range(2)]:
            (tmp_path / pid).mkdir()
            for name in ("stat", "statm", "smaps"):
                (tmp_path / pid / name).symlink_to(f"/proc/{pid}/{name}")
        use = MemoryUse(tmp_path if is_old_kernel else Path("/proc"), clock=WORLD.clock)
        assert 96 << 20 < use.of_trees([parent.pid]) < 112 << 20


def test_a_process_that_hides_its_mappings_counts_with_its_anonymous_memory(tmp_path):
    (tmp_path / "5").mkdir()
    use = MemoryUse(tmp_path, clock=WORLD.clock)
    for pages in (300, 900):
        (tmp_path / "5/statm").write_text(f"9000 {pages + 100} 100 1 0 1 0\n")
        assert use.of_trees([5, 6]) == pages * mmap.PAGESIZE


@pytest.mark.parametrize(
    "statement",
    [
        "bytes(1 << 62)",
        "threading.Thread(target=bytes, args=[1 << 62]).start()",
        "logging.error('%s', OSError(errno.ENOMEM, ''))",
        "try: bytes(1 << 62)\nexcept Exception: logging.error('failed')",
        "signal.raise_signal(REPORT)",
        pytest.param(KILLED_HELPER, id="killed helper"),
    ],
)
def test_the_parent_learns_of_a_failed_allocation(statement):
    code = f"from dns_node.system.out_of_memory import *\nreport_failed_allocations()\n{statement}"
    reports = []
    before = signal.signal(REPORT, lambda *_: reports.append(os.getpid()))
    try:
        subprocess.run([sys.executable, "-c", code], cwd=ROOT, capture_output=True, check=False)
        eventually(lambda: reports, "the report")
    finally:
        signal.signal(REPORT, before)


def test_only_a_recent_kill_by_the_kernel_explains_a_sigkill_and_only_one():
    count = 4
    kills = OomKills(lambda: count)
    assert not kills.claim(-signal.SIGKILL)
    count += 1
    kills.forget_old(100.0)
    assert not kills.claim(-signal.SIGSEGV)
    assert kills.claim(-signal.SIGKILL)
    assert not kills.claim(-signal.SIGKILL)
    count += 1
    kills.forget_old(200.0)
    kills.forget_old(300.0)
    assert not kills.claim(-signal.SIGKILL)


def test_repeated_deaths_and_a_lack_of_memory_are_incidents_that_end():
    count = 0
    incidents = Incidents(OomKills(lambda: count))
    for now_s in (0.0, 1000.0, 1050.0):
        incidents.note_death("worker 0", -signal.SIGKILL, now_s)
        assert not incidents.current(now_s)
    count += 1
    incidents.note_death("worker 1", -signal.SIGKILL, 1100.0)
    assert incidents.current(1101.0).keys() == {"deaths", "memory"}
    assert not incidents.current(1100.0 + INCIDENT_HOLD_S)


def test_restarts_back_off_if_a_process_dies_every_minute_until_it_is_stable():
    plan, delays_s = RestartBackoff(late_delay_s_max=2.0), []
    for life_s in [60.0] * 7 + [STABLE_S + 1]:
        plan.on_start(0.0)
        delays_s.append(plan.on_death(life_s))
    assert delays_s == [0, 0, 0, 0.5, 1, 2, 2, 0]
