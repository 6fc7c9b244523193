"""Making a release: one number everywhere, and a tag that names what the commit builds."""

import re
import shutil
import subprocess
from itertools import pairwise
from pathlib import Path

import pytest

from dns_node.version import RELEASE, Commit, version_of

ROOT = Path(__file__).resolve().parents[2]
CHART = "deploy/helm/dns-node/Chart.yaml"
RENDERED = (
    "deploy/kubernetes/cluster.yaml",
    "deploy/kubernetes/single.yaml",
    "deploy/operator/dns_node_operator/template.yaml",
)


def release_numbers(root: Path) -> list[set[str]]:
    """Return the release numbers in the chart, and in each file that is rendered from it."""
    number = re.compile(r'(?:^version: |^appVersion: "|image: dns-node:)([^"\s]+)', re.MULTILINE)
    return [set(number.findall((root / name).read_text())) for name in (CHART, *RENDERED)]


def run(checkout: Path, *command: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(command, cwd=checkout, capture_output=True, text=True, timeout=60)


def commit(checkout: Path, subject: str) -> None:
    author = "-c", "user.name=test", "-c", "user.email=test@example.com"
    options = "--allow-empty", "--no-gpg-sign", "--message", subject
    run(checkout, "git", *author, "commit", *options).check_returncode()


@pytest.fixture
def checkout(tmp_path: Path) -> Path:
    """A folder with the files that a release needs, and nothing built."""
    for folder in "scripts", "deploy":
        shutil.copytree(ROOT / folder, tmp_path / folder, symlinks=True)
    (tmp_path / "dns_node").mkdir()
    shutil.copy(ROOT / "dns_node/version.py", tmp_path / "dns_node")
    (tmp_path / "dns_node/commit").touch()
    return tmp_path


def test_the_chart_and_the_manifests_name_the_latest_release():
    assert release_numbers(ROOT) == [{RELEASE}] * 4, f"run scripts/set-release {RELEASE}"


@pytest.mark.needs("helm")
def test_one_command_changes_the_release_number_everywhere(checkout):
    run(checkout, "scripts/set-release", "12.3.4").check_returncode()
    assert release_numbers(checkout) == [{"12.3.4"}] * 4
    assert run(checkout, "python3", "dns_node/version.py").stdout == "12.3.4+unknown\n"


@pytest.mark.needs("git")
def test_only_the_release_commit_with_its_own_tag_may_be_published(checkout):
    def accepts(tag: str) -> bool:
        return run(checkout, "scripts/publish", "--check", tag).returncode == 0

    run(checkout, "git", "init")
    commit(checkout, f"release: {RELEASE}")
    assert accepts(f"v{RELEASE}")
    assert not accepts(f"v{RELEASE}1")
    commit(checkout, "docs: a later change")
    later = run(checkout, "python3", "dns_node/version.py").stdout.strip()
    assert not accepts(f"v{RELEASE}")
    assert not accepts(f"v{later}")


@pytest.mark.needs("dpkg")
def test_dpkg_sorts_versions_in_the_order_of_the_commits():
    history = [("1.0.0", "release: 1.0.0"), ("1.0.0", "fix"), ("1.0.0", "fix"),
               ("1.0.1", "release: 1.0.1"), ("1.0.1", "fix"),
               ("1.0.10", "release: 1.0.10")]  # fmt: skip
    versions = [
        version_of(release, Commit(f"{15 - n:x}" * 40, 1_800_000_000 + n, subject))
        for n, (release, subject) in enumerate(history)
    ]
    for older, newer in pairwise(versions):
        compared = run(ROOT, "dpkg", "--compare-versions", older, "lt", newer)
        assert (compared.returncode, compared.stderr) == (0, ""), f"{older}, {newer}"
