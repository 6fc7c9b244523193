"""Nameservers that let 127.0.0.1 update one zone."""

import contextlib
import subprocess
from collections import Counter
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from functools import partial
from pathlib import Path

import dns.name

from scripts.benchmarks import machine
from scripts.benchmarks.real_cluster import NODES, BenchCluster, answers, done, until
from scripts.benchmarks.updates.lines import Line, console_text, run_nsupdate
from scripts.benchmarks.updates.places import REST, Probe
from tests.end_to_end.ports import free_ports
from tests.integrations.backends.servers import Server

ZONE = "bench.example."
ROLES = LEADER, FOLLOWER, ALONE = ("leader", "follower", "alone")
PEERS = {"named": "BIND", "knotd": "Knot DNS"}
_QUESTION = dns.name.from_text(ZONE).to_wire() + b"\0\6\0\1"


@dataclass(frozen=True)
class Target:
    """A running server that takes changes. The counters cover its whole cluster, by place."""

    name: str
    port: int
    pipe: Callable[[list[Line]], None]
    spent_ns: Callable[[], Counter[str]]
    calls: Callable[[], Counter[str]] = Counter


class Peer(Server):
    """BIND or Knot DNS, as *program* says."""

    def __init__(self, folder: Path, program: str, *, is_signed: bool):
        super().__init__(folder)
        self.program = program
        (self.port,) = free_ports(1)  # nsupdate might pick an ephemeral port as its own.
        path = folder / "zone"
        path.write_text(
            f"$ORIGIN {ZONE}\n$TTL 300\n@ SOA ns h 1 3600 600 86400 300\n@ NS ns\nns A 192.0.2.1\n"
        )
        (folder / "conf").write_text({
            "knotd": f"server:\n    listen: 127.0.0.1@{self.port}\n    rundir: {folder}\n"
            f"database:\n    storage: {folder}\n"
            "acl:\n  - id: all\n    address: 127.0.0.1\n    action: update\n"
            "policy:\n  - id: one\n    single-type-signing: on\n"
            f"zone:\n  - domain: {ZONE}\n    file: {path}\n    acl: all\n"
            + "    dnssec-signing: on\n    dnssec-policy: one\n" * is_signed,
            "named": f'options {{ directory "{folder}"; notify no;'
            f" listen-on port {self.port} {{ 127.0.0.1; }};"
            " listen-on-v6 { none; }; recursion no; dnssec-validation no;"
            f' pid-file "{folder}/pid"; }};\n'
            f'controls {{ }}; zone "{ZONE}" {{ type primary; file "{path}";'
            " allow-update { 127.0.0.1; }; };\n",
        }[program])  # fmt: skip

    def command(self) -> list[str]:
        """Return the command that runs the server in the foreground."""
        words = [self.program, "-c", str(self.folder / "conf")]
        return [*words, "-g"] if self.program == "named" else words

    def is_up(self) -> bool:
        """Return whether the server answers for the zone."""
        with contextlib.suppress(OSError, ValueError):
            answers(self.port, _QUESTION)
            return True
        return False

    @contextlib.contextmanager
    def running(self) -> Iterator[Target]:
        """Start the server, and stop it afterwards."""
        self.start()
        try:
            pipe = partial(run_nsupdate, self.port, ZONE)
            yield Target(PEERS[self.program], self.port, pipe, self._spent_ns)
        finally:
            self.stop()

    def _spent_ns(self) -> Counter[str]:
        assert self._process is not None
        return Counter({REST: round(machine.spent_s([self._process.pid]) * 1e9)})


class Nodes(BenchCluster):
    """A cluster of *count* nodes with one worker each, run by the interpreter *python*."""

    stdin = subprocess.PIPE

    def __init__(self, folder: Path, python: str, count: int, *, is_counting: bool):
        self._probe = Probe(folder / "probe", is_counting=is_counting)
        settings = {
            "workers": 1,
            "access": {"recursion": []},
            "transfers": {"rules": [f"allow update on {ZONE} from 127.0.0.1"]},
        }
        super().__init__(folder, {}, settings, NODES[:count])
        self.python = python
        self.variables["PYTHONPATH"] = str(self._probe.folder)

    @contextlib.contextmanager
    def running(self, *, is_signed: bool) -> Iterator[None]:
        """Start the nodes and create the zone. Stop the nodes afterwards."""
        try:
            for node in self.query_ports:
                self.start(node)
            self._prepare(f"ADD: ns.{ZONE} A 192.0.2.1")
            if is_signed:
                self._prepare(f"DNSSEC {ZONE} on")
            for port in self.query_ports.values():
                until(partial(answers, port, _QUESTION))
            yield
        finally:
            self.stop()

    def target(self, role: str) -> Target:
        """Return a node that has *role* now."""
        node = self.leader()
        if role == FOLLOWER:
            node = min(self.processes.keys() - {node})
        supervisors = [process.pid for process in self.processes.values()]
        return Target(
            role,
            self.query_ports[node],
            lambda lines: self.pipe(node, console_text(lines)),
            partial(self._probe.spent_ns, supervisors),
            partial(self._probe.calls, supervisors),
        )

    def _prepare(self, line: str) -> None:
        with contextlib.closing(self.control(NODES[0])) as talk:
            until(lambda: done(talk.run(line)))
