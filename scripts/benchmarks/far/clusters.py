"""dns-node and etcd with one member at each site, behind the same interface."""

import base64
import contextlib
import os
import signal
import subprocess
import uuid
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, Protocol

from dns_node.diagnostics.errors import InputError
from metrics.node_control import NodeControl
from scripts.benchmarks import machine
from scripts.benchmarks.far.network import Network, address
from scripts.benchmarks.real_cluster import NODES, Api, BenchCluster, done, etcd_command, until

LEADER, NEAR_FOLLOWER, FAR_FOLLOWER = NODES
SMALL_ZONE = "small.example"
SETUP_S = 45.0
"""The timeout of each step that prepares a measurement."""
CHANGE_S = 20.0
"""The timeout of a small change; both programs give up earlier by themselves."""
FAILURES = (ValueError, AssertionError, OSError, InputError)
"""The errors that mean a refusal, a timeout or a missing node."""

Change = Callable[[], None]
"""Makes one small change, and returns when it is acknowledged; raises one of `FAILURES`."""


class Cluster(Protocol):
    """Three members, of which `LEADER` leads at first."""

    name: str

    def start(self, node: str) -> None:
        """Start *node*."""

    def kill(self, node: str) -> None:
        """End *node* at once."""

    def term(self) -> int:
        """Return the highest Raft term of the running members."""

    def restore_leader(self) -> None:
        """Return when `LEADER` leads, and every member accepts changes."""

    def client(self, node: str) -> contextlib.AbstractContextManager[Change]:
        """Connect to *node* from its own site."""


def _new_label() -> str:
    return f"h{uuid.uuid4().hex[:12]}"


def _change_everywhere(cluster: Cluster) -> None:
    for node in NODES:
        with cluster.client(node) as change:
            change()


class Nodes(BenchCluster):
    """A cluster of dns-node, run by the interpreter *python*."""

    name = "dns-node"
    stdin = subprocess.PIPE

    def __init__(self, directory: Path, network: Network, python: str):
        with network.at(LEADER):
            super().__init__(directory, {})
        self._network = network
        self.python = python

    def raft_address(self, node: str) -> str:
        """Return the address of the site of *node*."""
        return address(node)

    def _run(self, node: str, words: list[str], token: str = "") -> None:
        with self._network.at(node):
            super()._run(node, words, token)

    def kill(self, node: str) -> None:
        """End *node* and its workers at once."""
        _, *children = machine.family(self.processes[node].pid)
        super().kill(node)
        for pid in children:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)

    def stop(self) -> None:
        """End all nodes, without waiting for their work."""
        for node in list(self.processes):
            self.kill(node)

    def control(self, node: str, timeout_s: float = CHANGE_S) -> NodeControl:
        """Return a conversation with *node*; raises InputError if it does not listen."""
        talk = NodeControl(node, self.data_dir(node))
        talk.timeout(timeout_s)
        return talk

    def run(self, node: str, line: str, timeout_s: float = CHANGE_S) -> str:
        """Return the reply of *node* to a console line; raises one of `FAILURES`."""
        with contextlib.closing(self.control(node, timeout_s)) as talk:
            reply = talk.run(line)
        done(reply)
        return reply[1]

    def term(self) -> int:
        """Return the highest Raft term of the first three nodes."""
        return max(int(self.status(node)["term"]) for node in NODES if node in self.processes)

    def restore_leader(self) -> None:
        """Return when `LEADER` leads, and every node accepts changes."""

        def attempt() -> None:
            if self.status(LEADER).get("leader") != LEADER:
                self.run(LEADER, f"MOVE-LEADER {LEADER}")
            _change_everywhere(self)
            assert self.status(LEADER)["leader"] == LEADER, "the leader has changed again"

        until(attempt, SETUP_S)

    @contextlib.contextmanager
    def client(self, node: str) -> Iterator[Change]:
        """Yield a function that adds a record without a TTL, over the control socket."""
        with contextlib.closing(self.control(node)) as talk:
            yield lambda: done(talk.run(f"ADD: {_new_label()}.{SMALL_ZONE} A 192.0.2.1"))

    @contextlib.contextmanager
    def powerdns_client(self, node: str, token: str) -> Iterator[Change]:
        """Yield a function that adds a record with a PATCH of the PowerDNS API."""

        def change() -> None:
            rrset = {
                "name": f"{_new_label()}.{SMALL_ZONE}.",
                "type": "A",
                "ttl": 300,
                "changetype": "REPLACE",
                "records": [{"content": "192.0.2.1", "disabled": False}],
            }
            with self._network.at(node):
                target = f"/api/v1/servers/localhost/zones/{SMALL_ZONE}."
                api.ask("PATCH", target, {"rrsets": [rrset]})

        with contextlib.closing(Api(self.http_ports[node], token, CHANGE_S)) as api:
            yield change

    def log_lines(self, node: str) -> list[str]:
        """Return the log of *node*."""
        return (self.directory / f"log-{node}").read_text(errors="replace").splitlines()


class Etcd:
    """A cluster of etcd with pre-vote, tuned for a longest round trip of *round_trip_ms*.

    As its tuning guide recommends, the heartbeat interval is that round trip, and the election
    timeout is ten times as long.
    """

    name = "etcd"
    _CLIENT_PORT, _PEER_PORT = 2379, 2380

    def __init__(self, directory: Path, network: Network, round_trip_ms: float):
        self._directory = directory
        self._network = network
        self._heartbeat_ms = max(100, round(round_trip_ms))
        self._processes: dict[str, subprocess.Popen[bytes]] = {}

    def start(self, node: str) -> None:
        """Start the member *node*."""
        client_url = f"http://127.0.0.1:{self._CLIENT_PORT}"
        peer_urls = [f"http://{address(each)}:{self._PEER_PORT}" for each in NODES]
        words = [
            *etcd_command(self._directory, int(node), client_url, peer_urls),
            "--pre-vote",
            f"--heartbeat-interval={self._heartbeat_ms}",
            f"--election-timeout={10 * self._heartbeat_ms}",
        ]
        with self._network.at(node), open(self._directory / f"log-etcd-{node}", "ab") as log:
            self._processes[node] = subprocess.Popen(words, stdout=log, stderr=log)

    def kill(self, node: str) -> None:
        """End the member *node* at once."""
        process = self._processes.pop(node)
        process.kill()
        process.wait()

    def stop(self) -> None:
        """End all members."""
        for node in list(self._processes):
            self.kill(node)

    def term(self) -> int:
        """Return the highest Raft term of the running members."""
        return max(int(self._ask(node, "status", {})["raftTerm"]) for node in self._processes)

    def restore_leader(self) -> None:
        """Return when `LEADER` leads, and every member accepts changes."""

        def attempt() -> None:
            ids = {node: self._ask(node, "status", {})["header"]["member_id"] for node in NODES}
            for node in (NEAR_FOLLOWER, FAR_FOLLOWER):
                if self._ask(node, "status", {}).get("leader") == ids[node]:
                    self._ask(node, "transfer-leadership", {"targetID": ids[LEADER]})
            assert self._ask(LEADER, "status", {}).get("leader") == ids[LEADER], "no leader"
            _change_everywhere(self)

        until(attempt, SETUP_S)

    @contextlib.contextmanager
    def client(self, node: str) -> Iterator[Change]:
        """Yield a function that puts a key, over HTTP."""

        def change() -> None:
            pair = {"key": f"{_new_label()}.{SMALL_ZONE}", "value": "A 192.0.2.1"}
            body = {name: base64.b64encode(text.encode()).decode() for name, text in pair.items()}
            with self._network.at(node):
                api.ask("POST", "/v3/kv/put", body)

        with contextlib.closing(Api(self._CLIENT_PORT, timeout_s=CHANGE_S)) as api:
            yield change

    def _ask(self, node: str, action: str, body: dict[str, str]) -> Any:
        api = Api(self._CLIENT_PORT, timeout_s=CHANGE_S)
        with self._network.at(node), contextlib.closing(api):
            return api.ask("POST", f"/v3/maintenance/{action}", body)
