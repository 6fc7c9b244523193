"""The real `docker-compose up`, which checks more than `config` does, against a mock engine."""

import shutil
import subprocess
from pathlib import Path

import pytest

from tests.deploy.docker_engine import running_engine

pytestmark = [pytest.mark.long, pytest.mark.needs("docker-compose")]

DEPLOY = Path(__file__).resolve().parents[2] / "deploy"
VOTERS = "voter-0 voter-1 voter-2 edge-token balancer"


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
def test_compose_starts_all_containers_with_files_that_exist(tmp_path, command, services):
    with running_engine() as engine:
        subprocess.run(
            [shutil.which("docker-compose"), *command.split(), "--detach", "--no-build"],
            cwd=DEPLOY / "docker",
            env={"DOCKER_HOST": engine.address, "HOME": tmp_path, "PATH": tmp_path},
            check=True,
            timeout=60,
        )
    started = [each["Labels"]["com.docker.compose.service"] for each in engine.started]
    assert sorted(started) == sorted(services.split())
    for container in engine.started:
        for mount in container["HostConfig"].get("Mounts", ()):
            assert mount["Type"] != "bind" or Path(mount["Source"]).is_file()
