"""A cluster of real nodes on this machine, for benchmarks.

Ports and data lie in the directory that it gets.
"""

import contextlib
import http.client
import json
import os
import signal
import socket
import statistics
import subprocess
import sys
import time
from argparse import ArgumentTypeError
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any

from metrics.node_control import NodeControl
from scripts.benchmarks.machine import HOME

NODES = ("0", "1", "2")
WAIT_S = 120.0


def stay_local(settings: dict[str, Any]) -> dict[str, Any]:
    """Turn the resolver off unless *settings* configure it, since it would ask the root servers."""
    if "recursion" in settings:
        return settings
    return {**settings, "access": {"recursion": [], **settings.get("access", {})}}


class BenchCluster:
    """*nodes* with their data below *directory*, and with default settings except for
    *settings*; see `stay_local`."""

    python = sys.executable
    """The interpreter that runs the nodes."""
    stdin = subprocess.DEVNULL
    """The standard input of the nodes; `pipe` needs ``subprocess.PIPE``."""

    def __init__(
        self,
        directory: Path,
        zone_files: dict[str, str],
        settings: dict[str, Any] | None = None,
        nodes: Sequence[str] = NODES,
    ):
        self.directory = directory
        self._zone_files = zone_files
        self._config = directory / "dns-config.json"
        ports = free_ports(3 * len(nodes))
        self.query_ports = dict(zip(nodes, ports[len(nodes) : 2 * len(nodes)], strict=True))
        self.http_ports = dict(zip(nodes, ports[2 * len(nodes) :], strict=True))
        self._config.write_text(json.dumps({"nodes": {
            node: {"raft_loc": f"{self.raft_address(node)}:{ports[i]}",
                   "query_loc": f"127.0.0.1:{self.query_ports[node]}",
                   "http_loc": f"127.0.0.1:{self.http_ports[node]}"}
            for i, node in enumerate(nodes)
        }, **stay_local(settings or {})}))  # fmt: skip
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.variables: dict[str, str] = {}
        """Additional environment variables of the nodes."""
        self.away = ""

    def raft_address(self, node: str) -> str:
        """Return the IP address at which the other nodes reach *node*."""
        return "127.0.0.1"

    def data_dir(self, node: str) -> str:
        """Where *node* keeps its data."""
        return str(self.directory / "data" / f"node-{node}")

    def start(self, node: str) -> None:
        """Start *node*; its output goes to a file beside its data."""
        words = [self.python, "-P", "-m", "dns_node", "-n", node, "-c", str(self._config)]
        if node in self._zone_files:
            words += ["-z", self._zone_files[node]]
        self._run(node, words)

    def start_joiner(self, node: str, seed: str, token: str) -> None:
        """Start *node*, which is in no configuration, as one that joins the cluster of *seed*."""
        raft_port, query_port = free_ports(2)
        self.query_ports[node] = query_port
        seed_loc = json.loads(self._config.read_text())["nodes"][seed]["raft_loc"]
        words = [
            self.python, "-P", "-m", "dns_node", "-n", node,
            "--join", seed_loc, "--raft-loc", f"{self.raft_address(node)}:{raft_port}",
            "--query-loc", f"127.0.0.1:{query_port}", "--data-dir", self.data_dir(node),
        ]  # fmt: skip
        self._run(node, words, token)

    def _run(self, node: str, words: list[str], token: str = "") -> None:
        with open(self.directory / f"log-{node}", "ab") as log:
            self.processes[node] = subprocess.Popen(
                words,
                cwd=HOME,
                stdin=self.stdin,
                stdout=log,
                stderr=log,
                env={**os.environ, **self.variables, "DNS_NODE_JOIN_TOKEN": token},
            )

    def kill(self, node: str) -> None:
        """End *node* at once, all of its processes."""
        process = self.processes.pop(node)
        process.send_signal(signal.SIGKILL)
        process.wait()

    def stop(self) -> None:
        """End all nodes."""
        for process in self.processes.values():
            process.terminate()
        for process in self.processes.values():
            process.wait(30)

    def control(self, node: str) -> NodeControl:
        """Return a conversation with *node*, once it listens."""
        return until(lambda: NodeControl(node, self.data_dir(node)))

    def pipe(self, node: str, text: str, timeout_s: float = WAIT_S) -> None:
        """Write *text* to the console of *node*, and wait for the replies. Raises ValueError unless
        each line gets OK within *timeout_s*."""
        console, missing = self.processes[node].stdin, text.count("\n")
        assert console is not None
        deadline_s, unfinished = time.monotonic() + timeout_s, b""
        with open(self.directory / f"log-{node}", "rb") as log:
            log.seek(0, os.SEEK_END)
            console.write(text.encode())
            console.flush()
            while missing:
                if time.monotonic() > deadline_s:
                    raise ValueError(f"{missing} lines have no reply after {timeout_s:g} s")
                time.sleep(0.005)
                *replies, unfinished = (unfinished + log.read()).split(b"\n")
                for reply in replies:
                    if reply.startswith((b"REFUSED", b"UNKNOWN", b"ERROR", b"NOT ")):
                        raise ValueError(reply.decode())
                    missing -= reply.startswith(b"OK ")

    def status(self, node: str) -> dict[str, str]:
        """Return STATUS of *node* as a mapping."""
        talk = self.control(node)
        _, text = talk.run("STATUS full")
        talk.close()
        return dict(line.split(": ", 1) for line in text.splitlines() if ": " in line)

    def leader(self) -> str:
        """Return the leader's id, once there is one."""
        return until(lambda: _named(self.status(next(iter(self.processes)))["leader"]))

    def make_token(self, node: str) -> str:
        """Return the token of a new administrator, once *node* can make one."""

        def attempt() -> str:
            status, text = self.control(node).run("ACCOUNT bench administrator")
            if status:
                raise ValueError(text)
            return text.split()[0]

        return until(attempt)


def checkout_python(checkout: str) -> str:
    """Return the interpreter of a prepared *checkout*. This is an argument type for argparse."""
    python = Path(checkout).resolve() / ".venv" / "bin" / "python"
    if not python.exists():
        raise ArgumentTypeError(f"{python} is missing; run ./dns-node --help in that checkout")
    return str(python)


def _named(leader: str) -> str:
    if leader == "none":
        raise ValueError("no leader yet")
    return leader


def until(attempt: Callable[[], Any], timeout_s: float = WAIT_S) -> Any:
    """Return what *attempt* returns as soon as it does not raise; its error after *timeout_s*."""
    deadline_s = time.monotonic() + timeout_s
    while True:
        try:
            return attempt()
        except Exception:
            if time.monotonic() > deadline_s:
                raise
            time.sleep(0.01)


def free_ports(count: int) -> list[int]:
    """Return ports that nobody uses."""
    with contextlib.ExitStack() as stack:
        found = []
        for _ in range(count):
            probe = stack.enter_context(socket.socket())
            probe.bind(("127.0.0.1", 0))
            found.append(probe.getsockname()[1])
        return found


def fsync_ms(directory: Path, count: int = 200) -> float:
    """Return the median time of writing and syncing one page, in milliseconds."""
    times = []
    with open(directory / "fsync", "wb") as file:
        for _ in range(count):
            file.write(bytes(4096))
            file.flush()
            began_s = time.perf_counter()
            os.fdatasync(file.fileno())
            times.append(time.perf_counter() - began_s)
    return statistics.median(times) * 1000


def write_zone(path: Path, records: int) -> None:
    """Write a zone file big.example with about *records* records."""
    with open(path, "w") as file:
        file.write("$ORIGIN big.example.\n$TTL 300\n@ SOA ns hostmaster 1 3600 600 86400 300\n")
        file.write("@ NS ns\nns A 192.0.2.53\n")
        for number in range(records):
            file.write(f"h{number} A 10.{number >> 16 & 255}.{number >> 8 & 255}.{number & 255}\n")


def memory_mib(process: int) -> dict[str, float]:
    """Return the proportional memory (PSS) of every process below *process*, by title."""
    found: dict[str, float] = {}
    waiting = [process]
    while waiting:
        pid = waiting.pop()
        with contextlib.suppress(OSError):
            title = Path(f"/proc/{pid}/comm").read_text().strip()
            rollup = Path(f"/proc/{pid}/smaps_rollup").read_text()
            pss = next(int(line.split()[1]) for line in rollup.splitlines() if "Pss:" in line)
            found[title] = found.get(title, 0.0) + pss / 1024
            waiting += map(int, Path(f"/proc/{pid}/task/{pid}/children").read_text().split())
    return found


def wait_revision(cluster: BenchCluster, revision: int) -> None:
    """Return when every node that runs has applied *revision*."""
    for node in cluster.processes:
        until(lambda node=node: _at_least(cluster.status(node), revision))


def _at_least(status: dict[str, str], revision: int) -> None:
    if int(status["revision"]) < revision:
        raise ValueError(status["revision"])


def answers(port: int, question: bytes = b"\2h1\3big\7example\0\0\1\0\1") -> None:
    """Raise unless the node at *port* answers *question* (of big.example, usually) with data."""
    question = b"\x12\x34\0\0\0\1\0\0\0\0\0\0" + question
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as asker:
        asker.settimeout(0.05)
        asker.connect(("127.0.0.1", port))
        asker.send(question)
        if asker.recv(512)[6:8] != b"\0\1":
            raise ValueError("no answer yet")


def done(reply: tuple[int, str]) -> None:
    """Raise unless *reply*, the status and the text of an answer, says that it is done."""
    if reply[0] != 0:
        raise ValueError(reply[1])


def has(text: str, start: str, word: str) -> None:
    """Raise unless a line of *text* begins with *start* and has *word*."""
    if not any(line.startswith(start) and word in line for line in text.splitlines()):
        raise ValueError(text)


class Api:
    """One connection that is kept open."""

    def __init__(self, port: int, token: str = "", timeout_s: float = 60.0):
        self._connection = http.client.HTTPConnection("127.0.0.1", port, timeout=timeout_s)
        self.headers = {"Authorization": f"Bearer {token}"} if token else {}

    def ask(self, method: str, target: str, body: Any = None) -> Any:
        """Return the JSON of the reply, if it has a body; AssertionError unless it succeeds."""
        octets = None if body is None else json.dumps(body)
        self._connection.request(method, target, octets, self.headers)
        reply = self._connection.getresponse()
        text = reply.read()
        assert reply.status in (200, 204), text
        return json.loads(text) if text else None

    def close(self) -> None:
        """Close the connection."""
        self._connection.close()


def etcd_command(directory: Path, number: int, client_url: str, peer_urls: list[str]) -> list[str]:
    """Return the command line of the member *number* of an etcd cluster with *peer_urls*."""
    peers = ",".join(f"{n}={url}" for n, url in enumerate(peer_urls))
    return [
        "etcd", "--name", str(number), "--data-dir", str(directory / f"etcd-{number}"),
        "--listen-client-urls", client_url, "--advertise-client-urls", client_url,
        "--listen-peer-urls", peer_urls[number], "--initial-advertise-peer-urls", peer_urls[number],
        "--initial-cluster", peers,
    ]  # fmt: skip


def start_etcd(directory: Path, count: int, stack: contextlib.ExitStack) -> dict[int, int]:
    """Start *count* members of etcd, which *stack* stops; return their process ids by the ports
    for clients."""
    ports = free_ports(2 * count)
    urls = [f"http://127.0.0.1:{port}" for port in ports]
    pids = {}
    for n in range(count):
        words = etcd_command(directory, n, urls[n], urls[count:])
        process = subprocess.Popen(words, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        stack.callback(process.wait)
        stack.callback(process.kill)
        pids[ports[n]] = process.pid
    return pids
