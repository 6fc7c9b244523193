"""A node whose disk is full: one alarm, no tracebacks, working reads, and recovery by itself."""

import os
import re
import subprocess
import urllib.error
import urllib.request
from collections.abc import Callable, Iterator
from contextlib import suppress
from pathlib import Path

import pytest

from dns_node.cluster.members.local_keys import read_keys
from tests.end_to_end.cluster import Cluster
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import always, eventually

pytestmark = [pytest.mark.soak, pytest.mark.needs("root", "mounts", "nsenter")]

DISK_MIB = 64
FULL_S = 8.0
"""Longer than the first three pauses between attempts to write again."""
READS = ("/v1/zones", "/v1/zones/example.com/rrsets", "/v1/history", "/v1/status", "/health/ready",
         "/api/v1/servers/localhost/zones/example.com.")  # fmt: skip


class SmallDisks(Cluster):
    """A cluster in a mount namespace of its own, with a small file system for each node."""

    def __init__(self, folder: Path, nodes: int, reserve_mib: int):
        self.http_ports = free_ports(nodes)
        super().__init__(
            folder,
            nodes,
            settings={
                "limits": {"disk_reserve_mib": reserve_mib},
                "transfers": {"notify_ns": False},
            },
            node_settings={
                n: {"http_loc": f"127.0.0.1:{self.http_ports[n]}"} for n in range(nodes)
            },
        )
        mount = f'mkdir -p "$d"; mount -t tmpfs -o size={DISK_MIB}m,mode=700 disk "$d"'
        script = f"for d; do {mount}; done; echo; exec cat"
        folders = [Cluster.data_dir(self, n) for n in self.ports]
        self._holder = subprocess.Popen(
            ["unshare", "--mount", "sh", "-ec", script, "-", *folders],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
        )
        assert self._holder.stdout and self._holder.stdout.readline()
        self.wrapper = ["nsenter", f"--target={self._holder.pid}", "--mount"]
        self.token = ""

    def data_dir(self, n: int) -> Path:
        """Return the data directory of node *n*, as seen from outside of the namespace."""
        return Path(f"/proc/{self._holder.pid}/root{super().data_dir(n)}")

    def stop(self) -> None:
        """Stop the nodes, and end the namespace."""
        try:
            super().stop()
        finally:
            self._holder.communicate()

    def fill(self, n: int) -> None:
        """Take all space that is left on the disk of node *n*."""
        with (self.data_dir(n) / "ballast").open("ab", buffering=0) as file, suppress(OSError):
            while True:
                file.write(bytes(1 << 20))

    def get(self, n: int, path: str) -> tuple[int, str]:
        """Return the status and the body of an HTTP request to node *n*."""
        headers = {"X-API-Key": self.token} if path.startswith("/api/") else {
            "Authorization": f"Bearer {self.token}"
        }  # fmt: skip
        url = f"http://127.0.0.1:{self.http_ports[n]}{path}"
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        try:
            with opener.open(urllib.request.Request(url, headers=headers), timeout=10) as reply:
                return reply.status, reply.read().decode()
        except urllib.error.HTTPError as error:
            return error.code, error.read().decode()

    def alarms(self, n: int) -> set[str]:
        """Return the subjects of the alarms in the metrics of node *n*."""
        status, text = self.get(n, "/metrics")
        assert status == 200, text
        return set(re.findall(r'^dns_node_alarm\{subject="(.*)"\} 1', text, re.MULTILINE))

    def has_saved_keys(self, n: int) -> bool:
        """Return whether node *n* has saved the key of the voters and that of all members."""
        return len(read_keys(self.data_dir(n))) == 2

    def is_stopped(self, n: int) -> bool:
        """Return whether node *n* takes no part in replication."""
        return "stopped" in self.status(n)["role"]


Start = Callable[[int, int], SmallDisks]


@pytest.fixture
def start(tmp_path: Path) -> Iterator[Start]:
    """Start so many nodes with a reserve of so many MiB; they have a zone and an account."""
    started: list[SmallDisks] = []

    def start(nodes: int, reserve_mib: int) -> SmallDisks:
        started.append(cluster := SmallDisks(tmp_path, nodes, reserve_mib))
        cluster.start_all(zones=False)
        cluster.token = cluster.done_with_keys(0, "ACCOUNT tester administrator").lines[0]
        cluster.done(0, "ADD: www.example.com A 192.0.2.1 wait=all")
        eventually(lambda: all(map(cluster.has_saved_keys, cluster.ports)), 30, "the keys", 0.3)
        eventually(lambda: not any(map(cluster.alarms, cluster.ports)), 30, "no alarms", 0.3)
        return cluster

    yield start
    for cluster in started:
        logs = [line for process in cluster.processes.values() for line in process.err.since()]
        print(*logs, sep="\n")
        cluster.stop()
        assert not [line for line in logs if "Traceback" in line]


def write_until_stopped(cluster: SmallDisks, n: int, through: int) -> None:
    """Fill the disk of node *n*, and make changes *through* a node until *n* can't write them."""

    def has_stopped() -> bool:
        cluster.fill(n)
        cluster.say(through, f"KV SET key{next(numbers)} {'x' * 50_000}")
        return cluster.is_stopped(n)

    numbers = iter(range(1_000_000))
    eventually(has_stopped, 60, f"node {n} to meet the end of its disk")


def check_while_full(cluster: SmallDisks, n: int) -> None:
    """Check that node *n* reads, refuses changes, and has one alarm, for some time."""

    def is_as_it_should_be() -> bool:
        assert cluster.values(n, "www.example.com") == ["192.0.2.1"]
        assert {path: cluster.get(n, path)[0] for path in READS} == dict.fromkeys(READS, 200)
        for line in ("ZONES", "SHOW www.example.com", "EXPORT example.com", "HISTORY", "SETTINGS"):
            cluster.done(n, line)
        refusal = cluster.say(n, "ADD: new.example.com A 192.0.2.2")
        assert refusal.status == 1 and "DISK LOW" in refusal.out, refusal
        assert cluster.get(n, "/health/write")[0] == 503
        assert cluster.alarms(n) == {"disk"}
        return True

    eventually(lambda: "disk" in cluster.alarms(n), 60, "the alarm", 0.2, (OSError,))
    always(is_as_it_should_be, FULL_S)


def check_recovery(cluster: SmallDisks, n: int, log_position: int) -> None:
    """Free the space; check that node *n* recovers, and has logged one alarm and its end."""
    log = cluster.processes[n].err
    full_position = log.position()
    (cluster.data_dir(n) / "ballast").unlink()
    change = "ADD: new.example.com A 192.0.2.2 wait=all"
    eventually(lambda: cluster.say(n, change).status == 0, 20, "a change", 0.2)
    eventually(lambda: not cluster.alarms(n), 20, "the end of the alarm", 0.2)
    cluster.wait_answer(n, "new.example.com", "A", ["192.0.2.2"])
    cluster.wait_equal()
    log.wait_for("space on the disk again", full_position)
    lines = log.since(log_position)
    assert sum("ALARM" in line for line in lines) == 1
    assert sum("space on the disk again" in line for line in lines) == 1


def test_a_single_node_without_a_reserve(start: Start) -> None:
    cluster = start(1, 0)
    position = cluster.processes[0].err.position()
    write_until_stopped(cluster, 0, through=0)
    check_while_full(cluster, 0)
    check_recovery(cluster, 0, position)


@pytest.mark.parametrize(("role", "reserve_mib"), [("leader", 0), ("leader", 4), ("follower", 4)])
def test_a_member_of_three(start: Start, role: str, reserve_mib: int) -> None:
    cluster = start(3, reserve_mib)
    n = next(n for n in cluster.ports if role in cluster.status(n)["role"])
    other, position = (n + 1) % 3, cluster.processes[n].err.position()
    write_until_stopped(cluster, n, through=other)
    check_while_full(cluster, n)
    cluster.done_with_keys(other, "ADD: meanwhile.example.com A 192.0.2.3")
    check_recovery(cluster, n, position)


@pytest.mark.parametrize(("nodes", "is_killed"), [(1, False), (1, True), (3, False)])
def test_a_node_that_starts_on_a_full_disk(start: Start, nodes: int, is_killed: bool) -> None:
    cluster = start(nodes, 4)
    if is_killed:
        cluster.down(0)
    else:
        cluster.console(0, "QUIT")
        cluster.forget(0)
    cluster.fill(0)
    cluster.start(0, zones=[])
    cluster.wait_answer(0, "www.example.com", "A", ["192.0.2.1"], 60)
    check_while_full(cluster, 0)
    check_recovery(cluster, 0, 0)
    cluster.wait_ready(0)


def test_a_zone_file_that_was_refused_is_loaded_when_there_is_space(start: Start) -> None:
    cluster = start(1, 4)
    cluster.down(0)
    cluster.fill(0)
    path = cluster.folder / "example.org.zone"
    path.write_text(
        "$ORIGIN example.org.\n@ 60 SOA ns me 1 60 60 600 60\n@ NS ns\nns A 192.0.2.5\n"
    )
    # The journal has room for an election, so that the node gets as far as its zone files.
    ballast = cluster.data_dir(0) / "ballast"
    os.truncate(ballast, ballast.stat().st_size - (3 << 19))
    cluster.start(0, zones=[path]).out.wait_for("^REFUSED", deadline_s=60)
    ballast.unlink()
    cluster.wait_answer(0, "ns.example.org", "A", ["192.0.2.5"], 30)
    eventually(lambda: not cluster.alarms(0), 20, "the end of the alarms", 0.2)
