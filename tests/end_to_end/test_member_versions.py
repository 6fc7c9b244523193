"""Members' versions and ``NOT YET`` while a cluster is upgraded from the code of a real release."""

import json
import re
import signal
import subprocess
import urllib.error
import urllib.request
from pathlib import Path

import pytest

from tests.end_to_end.cluster import ROOT, Cluster
from tests.end_to_end.conftest import ClusterOf
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import eventually

pytestmark = [pytest.mark.slow, pytest.mark.soak, pytest.mark.needs("git")]

OLD_COMMIT, OLD = "8fee8308", "0.1.0"
RULES = ("deny update types MX", "allow read, update")
CHANGES = (
    ("ACCOUNT", "web", "; ".join(RULES)),
    ("ROTATE-KEY",),
    ("DNSSEC", "example.com", "on", "ED448"),
)
"""Changes that the old release can't apply.  Different parts of the code refuse them."""


@pytest.fixture
def old_release(tmp_path: Path) -> Path:
    """The folder with the package of the old release."""
    archive, folder = tmp_path / "old.tar", tmp_path / "old"
    command = ["git", "archive", "-o", archive, OLD_COMMIT, "dns_node"]
    if subprocess.run(command, cwd=ROOT, check=False).returncode:
        pytest.skip(f"this checkout does not have the commit {OLD_COMMIT}")
    folder.mkdir()
    subprocess.run(["tar", "-xf", archive, "-C", folder], check=True)
    return folder


def stop(cluster: Cluster, n: int) -> None:
    cluster.kill(n, signal.SIGTERM)
    cluster.forget(n)


def upgrade(cluster: Cluster, n: int) -> str:
    """Start node *n* with this release; return the version that it reports."""
    if n in cluster.processes:
        stop(cluster, n)
    del cluster.releases[n]
    cluster.restart(n)
    return cluster.status(n)["version"]


def wait_versions(cluster: Cluster, n: int, *wanted: str) -> None:
    """Wait until the last column of MEMBERS on node *n* is *wanted*."""

    def versions() -> tuple[str, ...]:
        rows = cluster.done(n, "MEMBERS").lines[1 : len(wanted) + 1]
        return tuple(re.split(r"  +", row)[4] for row in rows)

    eventually(lambda: versions() == wanted, 20, f"the versions {wanted} on node {n}", 0.1)


def named(text: str) -> list[str]:
    """Return the members that the ``NOT YET`` in *text* names."""
    return re.findall(r"node (\d) \(", text.partition("NOT YET")[2])


def wait_named(cluster: Cluster, n: int, change: tuple[str, ...], *wanted: str) -> str:
    """Wait until node *n* refuses *change* because of the members *wanted*; return the refusal."""

    def refusal() -> str:
        text = cluster.say(n, *change).out
        return text if sorted(named(text)) == list(wanted) else ""

    return eventually(refusal, 20, f"{change} to wait for {wanted}", 0.2)


def request(port: int, token: str, path: str, body: object = None) -> str:
    """Return the reply to a GET, or to a PUT of *body*, whatever its status is."""
    asked = urllib.request.Request(
        f"http://127.0.0.1:{port}{path}",
        None if body is None else json.dumps(body).encode(),
        {"Authorization": f"Bearer {token}"},
        method="GET" if body is None else "PUT",
    )
    try:
        with urllib.request.urlopen(asked, timeout=20) as reply:  # noqa: S310
            return str(reply.read().decode())
    except urllib.error.HTTPError as error:
        with error:
            return error.read().decode()


def test_every_interface_shows_who_is_still_old_or_down(
    cluster_of: ClusterOf, old_release: Path
) -> None:
    (port,) = free_ports(1)
    cluster = cluster_of(
        nodes=4, node_settings={0: {"http_loc": f"127.0.0.1:{port}"}, 3: {"role": "edge"}}
    )
    cluster.releases = dict.fromkeys(range(4), old_release)
    cluster.start_all()
    token = cluster.done_with_keys(0, "ACCOUNT", "a", "administrator").lines[0]

    v0 = upgrade(cluster, 0)
    wait_versions(cluster, 0, v0, OLD, OLD, OLD)
    for change in CHANGES:
        assert OLD in wait_named(cluster, 0, change, "1", "2", "3")
    assert named(cluster.console(0, " ".join(CHANGES[0]))[-1]) == ["1", "2", "3"]
    problem = json.loads(request(port, token, "/v1/accounts/web", {"rules": RULES}))
    assert named(problem["detail"]) == ["1", "2", "3"]
    members = json.loads(request(port, token, "/v1/members"))["members"]
    assert [each["version"] for each in members] == [v0, OLD, OLD, OLD]
    metrics = request(port, token, "/metrics").splitlines()
    assert f'dns_node_member_version{{member="3",version="{OLD}"}} 1.0' in metrics

    v1 = upgrade(cluster, 1)
    stop(cluster, 2)
    wait_versions(cluster, 0, v0, v1, f"{OLD} (last seen)", OLD)
    v3 = upgrade(cluster, 3)
    wait_versions(cluster, 3, v0, v1, "unknown", v3)
    for n in (0, 1, 3):
        wait_named(cluster, n, CHANGES[0], "2")

    v2 = upgrade(cluster, 2)
    for n in range(4):
        wait_versions(cluster, n, v0, v1, v2, v3)
    for change in CHANGES:
        cluster.done_with_keys(0, *change)
