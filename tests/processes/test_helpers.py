"""Helper processes end with the process that started them."""

import subprocess
import sys

from tests.end_to_end.cluster import environment
from tests.end_to_end.processes import identify
from tests.end_to_end.waiting import eventually

PARENT = """
from dns_node.system.process import start_helper
start_helper("slow_imports", {}).wait()
"""
HELPER = """
import os, signal
print(os.getpid(), flush=True)
signal.pause()
"""


def test_a_helper_that_is_still_importing_ends_with_its_parent(tmp_path):
    (tmp_path / "slow_imports.py").write_text(HELPER)
    command = sys.executable, "-c", PARENT
    variables = environment(PYTHONPATH=str(tmp_path))
    with subprocess.Popen(command, env=variables, stdout=subprocess.PIPE) as parent:
        helper = identify(int(parent.stdout.readline()))
        parent.kill()
    try:
        eventually(lambda: not helper.is_alive(), 20)
    finally:
        helper.kill()
