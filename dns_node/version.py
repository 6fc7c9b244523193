"""The version of dns-node, derived from the commit, without the help of tags.

The commit with the subject ``release: 1.2.3`` has the version ``1.2.3``.  Every later commit has a
post-release of it (PEP 440) that is numbered by the commit time, which a shallow clone knows too.

The build runs this file outside its package, so it may only import the standard library.  As a
program, it prints the version.
"""

import re
import subprocess
import sys
import time
from pathlib import Path
from typing import Final, NamedTuple

RELEASE: Final = "2.0.0"
"""The latest release.  Only a release commit changes it (docs/development/releasing.md)."""

COMMIT_FILE: Final = "commit"
"""Describes the commit where there is no repository.  ``git archive`` and setup.py fill it in."""


class Commit(NamedTuple):
    """The facts about a commit that decide its version."""

    id: str
    time_s: int
    subject: str


def parse_commit(line: str) -> Commit | None:
    """Return the commit in a *line* of git's format ``%H %ct %s``, or None for any other text."""
    found = re.match(r"([0-9a-f]{40,}) (\d+) ?([^\r\n]*)", line)
    return Commit(found[1], int(found[2]), found[3]) if found else None


def read_commit(package: Path) -> Commit | None:
    """Return the commit that the folder *package* comes from, or None if that is unknown."""
    repository = package.parent / ".git"
    try:
        commit = parse_commit((package / COMMIT_FILE).read_text("utf-8", errors="replace"))
        if commit or not repository.exists():
            return commit
        # With --git-dir, git also reads a clone that belongs to another user, as a service's does.
        command = ["git", f"--git-dir={repository}", "log", "-1", "--no-show-signature"]
        ran = subprocess.run([*command, "--format=%H %ct %s"], capture_output=True, timeout=10)
    except OSError, subprocess.TimeoutExpired:
        return None
    return parse_commit(ran.stdout.decode(errors="replace"))


def version_of(release: str, commit: Commit | None) -> str:
    """Return the version of *commit*, at which the latest release is *release*."""
    if commit is None:
        return f"{release}+unknown"
    if commit.subject == f"release: {release}":
        return release
    number = time.strftime("%Y%m%d%H%M%S", time.gmtime(commit.time_s))
    return f"{release}.post{number}+g{commit.id[:8]}"


# Read at the start, so that a running node keeps its version when its clone is updated.
COMMIT: Final = read_commit(Path(__file__).resolve().parent)
VERSION: Final = version_of(RELEASE, COMMIT)


def describe_version() -> str:
    """Return the version, with the commit if it is known."""
    return f"{VERSION} (commit {COMMIT.id[:12]})" if COMMIT else VERSION


if __name__ == "__main__":
    sys.stdout.write(f"{VERSION}\n")
