"""Where a node finds the optional library `gssapi`."""

import subprocess
import sys

PROGRAM = """
import sys
from dns_node.features.kerberos.acceptor import load_library

own, system = sys.argv[1:]
sys.path[:] = [own]
print(load_library(system), sys.path == [own])
"""


def test_the_library_of_the_system_is_used_unless_the_node_has_its_own(tmp_path):
    command = [sys.executable, "-c", PROGRAM, tmp_path / "own", tmp_path / "system"]
    for place in ("system", "own"):
        (tmp_path / place).mkdir()
        (tmp_path / place / "gssapi.py").write_text(f"raw = {place!r}")
        assert subprocess.check_output(command, text=True).split() == [place, "True"]
