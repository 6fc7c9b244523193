"""The signals that a supervisor leaves to its successor."""

import shutil
import signal
import subprocess
import sys

import pytest

from tests.processes.supervisor.conftest import ROOT

SWITCH = """
import os, signal, sys
from dns_node.system.held_signals import hold_across_exec
wake, writer = os.pipe2(os.O_NONBLOCK)
os.write(writer, bytes([signal.SIGUSR2]))
hold_across_exec(wake)
os.execv(sys.executable, [sys.executable, "-c", sys.argv[1]])
"""
SUCCESSOR = """
import signal
signal.raise_signal(signal.SIGHUP)
print(*signal.sigpending(), flush=True)
signal.raise_signal(signal.SIGTERM)
"""


@pytest.mark.parametrize(
    ("is_old", "pending", "status"),
    [(False, {signal.SIGHUP, signal.SIGUSR2}, 0), (True, set(), -signal.SIGTERM)],
)
def test_signals_are_held_only_for_a_release_that_unblocks_them(tmp_path, is_old, pending, status):
    package = tmp_path / "dns_node"
    (package / "system").mkdir(parents=True)
    for name in ("__init__.py", "__main__.py", "system/held_signals.py"):
        shutil.copy(ROOT / "dns_node" / name, package / name)
    if is_old:
        (package / "__main__.py").write_text("")
    command = [sys.executable, "-c", SWITCH, SUCCESSOR]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, timeout=30)
    assert (set(map(int, done.stdout.split())), done.returncode) == (pending, status)
