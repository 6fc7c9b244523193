"""The real `docker-compose up`, which checks more than `config` does, against a mock engine."""

import shutil
import subprocess
from pathlib import Path

import pytest

from tests.deploy.docker_engine import running_engine

pytestmark = [pytest.mark.long, pytest.mark.needs("docker-compose")]

DEPLOY = Path(__file__).resolve().parents[2] / "deploy"
VOTERS = "voter-0 voter-1 voter-2 edge-token balancer"


@pytest.fixture
def engine():
    with running_engine() as running:
        yield running


@pytest.fixture
def compose(engine, tmp_path):
    """Runs a Compose command in a copy of the files, which keeps the build context small."""
    for folder in ("docker", "directadmin"):
        shutil.copytree(DEPLOY / folder, tmp_path / "deploy" / folder)

    def run(command):
        subprocess.run(
            [shutil.which("docker-compose"), *command.split()],
            cwd=tmp_path / "deploy" / "docker",
            env={"DOCKER_HOST": engine.address, "HOME": tmp_path, "PATH": tmp_path},
            check=True,
            timeout=60,
        )

    return run


def services_of(containers):
    return [each["Labels"]["com.docker.compose.service"] for each in containers]


@pytest.mark.parametrize(
    ("command", "services"),
    [
        ("--profile standalone up", "dns-node"),
        ("--profile distributed up --scale dns-worker=2", f"{VOTERS} dns-worker dns-worker"),
        ("--profile hybrid up", f"{VOTERS} cached-worker redis"),
        ("--profile ha up", "paris rome witness"),
        ("-f ../directadmin/bind.yml up", "dns-node bind"),
        ("-f ../directadmin/coredns.yml up", "node-0 node-1 node-2 coredns-a coredns-b"),
    ],
)
def test_compose_builds_each_image_once_and_starts_all_containers(
    engine, compose, command, services
):
    compose(f"{command} --detach")
    assert sorted(services_of(engine.started)) == sorted(services.split())
    ours = {each["Image"] for each in engine.started if each["Image"].startswith("dns-node")}
    assert sorted(engine.built) == sorted(ours)
    assert ours.isdisjoint(engine.pulled)
    for container in engine.started:
        for mount in container["HostConfig"].get("Mounts", ()):
            assert mount["Type"] != "bind" or Path(mount["Source"]).is_file()


def test_the_containers_of_voters_stop_after_the_edges_have_left(engine, compose):
    compose("--profile distributed up --detach")
    compose("--profile distributed stop")
    stopped = services_of(engine.stopped)
    assert {"voter-0", "voter-1", "voter-2"} <= set(stopped[stopped.index("edge-token") :])
    assert stopped.index("dns-worker") < stopped.index("edge-token")
