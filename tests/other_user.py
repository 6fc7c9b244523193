"""What tests need that become another user: root, and places that others reach."""

import os
import pwd
import shutil
import subprocess
import sys
import sysconfig
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from dns_node.system.privileges import User, find_user

ROOT = Path(__file__).resolve().parents[1]


def nobody() -> User:
    """Return a user without rights."""
    return find_user(pwd.getpwuid(65534).pw_name)


@contextmanager
def reachable_folder() -> Iterator[Path]:
    """Yield an empty folder of root's that every user may enter; pytest's own are for one user."""
    path = Path(tempfile.mkdtemp(prefix="dns-node-test-"))
    path.chmod(0o755)
    try:
        yield path
    finally:
        shutil.rmtree(path)


def python_for_everyone(monkeypatch: pytest.MonkeyPatch) -> str:
    """Return a Python that `nobody` may run on this checkout, with the libraries in PYTHONPATH;
    skip the test if there is none."""
    user = nobody()
    monkeypatch.setenv("PYTHONPATH", sysconfig.get_path("platlib"))
    for python in (sys.executable, os.path.realpath(sys.executable)):
        try:
            done = subprocess.run(
                [python, "-c", "import dns_node.processes.supervisor.supervisor"], cwd=ROOT,
                capture_output=True, user=user.uid, group=user.gid, extra_groups=[], timeout=60,
            )  # fmt: skip
        except OSError:
            continue
        if done.returncode == 0:
            return python
    pytest.skip("this checkout or its Python is for its owner alone")
