"""Each commit builds a version that sorts after its release, however the sources were obtained."""

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st
from packaging.version import Version

from dns_node.version import RELEASE, Commit, version_of

ROOT = Path(__file__).resolve().parents[1]
LATER = f"{RELEASE}.post20300102030405+g"
pytestmark = pytest.mark.needs("git")

times = st.integers(0, 2**33)
ids = st.binary(min_size=20, max_size=20).map(bytes.hex)


@given(st.lists(times, min_size=2, max_size=2, unique=True).map(sorted), ids, ids)
def test_commits_sort_by_time_between_their_release_and_the_next(times, first, second):
    versions = [
        version_of("1.0.0", Commit(first, times[1], "release: 1.0.0")),
        version_of("1.0.0", Commit(first, times[0], "zones: a change")),
        version_of("1.0.0", Commit(second, times[1], "release: 1.0.0 needs a fix")),
        version_of("1.0.1", Commit(second, times[0], "release: 1.0.1")),
    ]
    assert (versions[0], versions[3]) == ("1.0.0", "1.0.1")
    assert Version(versions[0]) < Version(versions[1]) < Version(versions[2]) < Version(versions[3])


def git(folder, *words):
    identity = ["-c", "user.name=test", "-c", "user.email=test@example.com"]
    environment = {**os.environ, "GIT_COMMITTER_DATE": "2030-01-02T05:04:05+02:00"}
    subprocess.run(["git", *identity, *words], cwd=folder, env=environment, check=True)


def version_in(folder):
    command = [sys.executable, folder / "dns_node" / "version.py"]
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout.strip()


@pytest.fixture
def repository(tmp_path):
    """A repository without tags, whose only commit is the release."""
    folder = tmp_path / "repository"
    (folder / "dns_node").mkdir(parents=True)
    for name in (".gitattributes", "dns_node/version.py", "dns_node/commit"):
        shutil.copy(ROOT / name, folder / name)
    git(folder, "init", "-q")
    git(folder, "add", ".")
    git(folder, "commit", "-qm", f"release: {RELEASE}")
    return folder


def shallow_clone(repository, folder):
    git(repository, "clone", "-q", "--depth=1", repository.as_uri(), folder)


def source_archive(repository, folder):
    git(repository, "archive", "-o", folder.with_suffix(".zip"), "HEAD")
    shutil.unpack_archive(folder.with_suffix(".zip"), folder)


@pytest.mark.parametrize("obtain", [shallow_clone, source_archive])
def test_the_release_and_a_later_commit_know_their_versions(repository, tmp_path, obtain):
    obtain(repository, tmp_path / "release")
    assert version_in(tmp_path / "release") == RELEASE
    git(repository, "commit", "--allow-empty", "-qm", "zones: accept bücher.example")
    obtain(repository, tmp_path / "later")
    assert version_in(tmp_path / "later").startswith(LATER)
    assert version_in(tmp_path / "later") == version_in(repository)


def test_an_archive_keeps_its_version_in_another_repository(repository, tmp_path):
    folder = tmp_path / "packaged"
    source_archive(repository, folder)
    git(folder, "init", "-q")
    git(folder, "commit", "--allow-empty", "-qm", "import the sources")
    assert version_in(folder) == RELEASE


def test_copied_files_do_not_claim_to_be_the_release(repository):
    shutil.rmtree(repository / ".git")
    assert Version(version_in(repository)) > Version(RELEASE)
