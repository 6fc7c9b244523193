"""A node into which tests import other servers."""

import io
import subprocess
from contextlib import chdir, redirect_stderr, redirect_stdout
from pathlib import Path

from dns_node.__main__ import main
from dns_node.diagnostics.printable import counted
from tests.end_to_end.cluster import Cluster
from tests.end_to_end.other_servers import OldServer


class Newcomer:
    """A node that others move to."""

    def __init__(self, folder: Path, **settings: object):
        self.cluster = Cluster(folder, nodes=1, settings=settings)

    def moves_in(self, *words: str, zones: int, old: OldServer) -> str:
        """Import that many *zones* and verify them; returns what is printed."""
        there = f"127.0.0.1:{old.port}"
        done = self.bring(*words, "--verify", there)
        assert done.returncode == 0, done.stdout[-3000:] + done.stderr
        assert f"\n{counted(zones, 'zone')} imported, 0 unchanged.\n" in f"\n{done.stdout}"
        assert f" to {there} and " in done.stdout and ": 0 differences" in done.stdout
        return done.stdout

    def bring(self, *words: str) -> subprocess.CompletedProcess[str]:
        """Run `dns-node import` with *words*, in this process: a new one takes seconds to start."""
        command = ["import", "-n", "0", "-c", str(self.cluster.config_file), *map(str, words)]
        out, err = io.StringIO(), io.StringIO()
        with chdir(self.cluster.folder), redirect_stdout(out), redirect_stderr(err):
            status = main(command)
        return subprocess.CompletedProcess(command, status, out.getvalue(), err.getvalue())
