"""The commands that the web page shows work when a shell runs them as they are."""

import json
import subprocess
import urllib.request
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from tests.end_to_end.cluster import Cluster, environment
from tests.end_to_end.ports import free_ports
from tests.end_to_end.processes import NodeProcess
from tests.end_to_end.waiting import eventually

pytestmark = [pytest.mark.long]


class Served:
    """A cluster of one in a folder whose name needs quotes, and an administrator's requests."""

    def __init__(self, folder: Path):
        (self.port,) = free_ports(1)
        http = {0: {"http_loc": f"127.0.0.1:{self.port}"}}
        self.cluster = Cluster(folder / "it's here", 1, settings={"workers": 1}, node_settings=http)
        self.folder, self.token = folder, ""

    def ask(self, method: str, path: str, body: Any = None, token: str = "") -> Any:
        """Return the reply to a request."""
        self.token = self.token or self.cluster.done(0, "ACCOUNT", "a", "administrator").lines[0]
        request = urllib.request.Request(
            f"http://127.0.0.1:{self.port}{path}",
            None if body is None else json.dumps(body).encode(),
            {"Authorization": f"Bearer {token or self.token}"},
            method=method,
        )
        with urllib.request.urlopen(request, timeout=60) as reply:  # noqa: S310
            return json.load(reply)

    def run(self, command: str) -> int:
        """Run *command* in a shell; return its exit status."""
        where = environment(DNS_NODE_PASSPHRASE="several random words, long enough")  # noqa: S106
        words = ["sh", "-c", command]
        return subprocess.run(words, cwd=self.folder, env=where, check=False, timeout=90).returncode


@pytest.fixture
def served(tmp_path: Path) -> Iterator[Served]:
    made = Served(tmp_path)
    try:
        made.cluster.start_all(zones=False)
        made.cluster.done_with_keys(0, "ADD:", "www.a.test", "300", "A", "192.0.2.1")
        yield made
    finally:
        made.cluster.stop()


def test_a_backup_is_restored_by_its_commands(served: Served) -> None:
    cluster = served.cluster
    assert not served.ask("GET", "/v1/backups")["key_exported"]
    assert served.run(served.ask("GET", "/v1/backups")["export_command"]) == 0
    assert served.ask("GET", "/v1/backups")["key_exported"]
    commands = served.ask("POST", "/v1/backups")["commands"]
    viewer = cluster.done(0, "ACCOUNT", "v", "viewer").lines[0]
    seen = served.ask("GET", "/v1/backups", token=viewer)
    assert (seen["export_command"], seen["backups"][0]["commands"]) == (None, None)
    cluster.done(0, "REPLACE", "www.a.test", "300", "A", "192.0.2.66")
    assert served.run(commands["verify"]) == 0

    assert served.run(commands["set_aside"]) != 0, "the node still runs"
    assert [each.name for each in cluster.data_dir(0).parent.iterdir()] == ["node-0"]

    cluster.down(0)
    # A killed thread that waits for the disk may still hold the lock.
    eventually(lambda: served.run(commands["set_aside"]) == 0)
    assert served.run(commands["restore"]) == 0
    cluster.start_all(zones=False)
    assert cluster.values(0, "www.a.test") == ["192.0.2.1"]
    assert served.run(commands["finish"]) == 0
    assert served.ask("GET", "/v1/backups")["key_exported"]
    settings = served.ask("GET", "/v1/settings")["settings"]
    assert not next(each["value"] for each in settings if each["name"] == "quiet")


def test_a_node_joins_by_the_command_of_its_token(served: Served) -> None:
    first, second = (served.ask("POST", "/v1/join-tokens", {}) for _ in range(2))
    assert (first["id"], second["id"]) == ("1", "2")
    words = ["sh", "-c", f"exec env {first['command']}"]
    served.cluster.processes[1] = NodeProcess(words, served.folder, environment())

    def voters() -> list[str]:
        members = served.ask("GET", "/v1/members")["members"]
        return [each["id"] for each in members if each["role"] == "voter"]

    eventually(lambda: voters() == ["0", "1"], 60, "the new node to vote")
    assert served.ask("POST", "/v1/join-tokens", {})["id"] == "3"
