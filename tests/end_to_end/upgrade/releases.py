"""Earlier releases, which come from git."""

import os
import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path

from tests.end_to_end.cluster import ROOT
from tests.needs import PREVIOUS_COMMIT, SYSTEM_PYTHON

MEMFD_CREATE = """
import ctypes, os
os.MFD_CLOEXEC = 1
os.memfd_create = lambda name, flags=1: ctypes.CDLL(None).memfd_create(name.encode(), flags)
"""
"""Version 1.0 needs this function, which portable builds of Python lack."""


@dataclass(frozen=True)
class Release:
    """The facts about a release."""

    commit: str
    version: str
    schema: int


PREVIOUS = Release(PREVIOUS_COMMIT, "2.0.0", 21)
RELEASE_1_4 = Release("b11e826d", "1.4.0", 18)


@dataclass(frozen=True)
class Installed:
    """A *release* whose package is in the folder *packages*, and runs on *python*."""

    release: Release
    packages: Path
    python: str = sys.executable

    @property
    def program(self) -> tuple[str, ...]:
        """The command `dns-node`."""
        return self.python, "-m", "dns_node"


def unpack_release(folder: Path, commit: str) -> Path:
    """Take the package of an earlier release from git; return its folder for PYTHONPATH."""
    archive = subprocess.check_output(["git", "archive", commit, "dns_node"], cwd=ROOT)
    subprocess.run(["tar", "-x", "-C", folder], input=archive, check=True)
    if not hasattr(os, "memfd_create"):
        (folder / "sitecustomize.py").write_text(MEMFD_CREATE)
    return folder


def install(release: Release, folder: Path) -> Installed:
    """Install *release* in *folder*. The previous one gets the system's Python and the libraries
    that it has locked, as on a user's machine. An older one runs on those of the tests."""
    if release != PREVIOUS:
        return Installed(release, unpack_release(folder, release.commit))
    uv, python = (sys.executable, "-m", "uv", "--quiet"), str(folder / "bin/python")
    lock = f"{release.commit}:deploy/requirements/run.txt"
    subprocess.run([*uv, "venv", "--python", SYSTEM_PYTHON, folder], check=True)
    subprocess.run(
        [*uv, "pip", "install", "--python", python, "--require-hashes", "-r", "-"],
        input=subprocess.check_output(["git", "show", lock], cwd=ROOT),
        check=True,
    )
    (packages,) = folder.glob("lib/*/site-packages")
    return Installed(release, unpack_release(packages, release.commit), python)


def old_variables(packages: Path) -> dict[str, str]:
    """Return the environment that runs the package in *packages*, which has no native module."""
    return {
        "PYTHONPATH": str(packages),
        "DNS_NODE_DATA_PATH": "Python",
        "PYTHONDONTWRITEBYTECODE": "",
    }
