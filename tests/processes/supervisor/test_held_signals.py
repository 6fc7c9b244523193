"""The signals that a supervisor leaves to its successor."""

import signal
import subprocess
import sys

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


def test_signals_stay_pending_for_the_next_release():
    command = [sys.executable, "-c", SWITCH, SUCCESSOR]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, timeout=30)
    assert set(map(int, done.stdout.split())) == {signal.SIGHUP, signal.SIGUSR2}
    assert done.returncode == 0
