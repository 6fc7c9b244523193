"""Dynamic updates per second of dns-node, BIND and Knot DNS.

dnsperf sends the updates, each of which adds a record with a name of its own.  The servers run in
turn, new ones in each round, and the figures are the medians of the rounds.  The processor time is
that of all processes of a server, and of all three nodes.  Three nodes are measured twice: with the
updates sent to the leader, and to a follower.

With ``--signed``, dns-node and Knot DNS sign the zone: one ECDSA P-256 key, and NSEC.
"""

import argparse
import re
import shutil
import statistics
import subprocess
import sys
from collections import defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import dns.message
import dns.query

from dns_node.diagnostics.printable import say
from scripts.benchmarks import machine
from tests.end_to_end.cluster import Cluster
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import eventually
from tests.integrations.backends.servers import Server

ZONE = "bench.example."
CLIENTS = (1, 16, 64)
RATE_MAX = 20_000
"""So many names there are for each second: none is added twice."""


class Run(NamedTuple):
    """The figures of one server with one number of clients, in one round."""

    server: str
    clients: int
    rate: float
    mean_ms: float
    spent_ms: float


class Peer(Server):
    """A nameserver that lets 127.0.0.1 update the zone."""

    def __init__(self, folder: Path, program: str, *, is_signed: bool):
        super().__init__(folder)
        self.program = program
        (self.port,) = free_ports(1)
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
        return [self.program, "-c", str(self.folder / "conf")] + ["-g"] * (self.program == "named")

    def is_up(self) -> bool:
        return _has_zone(self.port)

    def measure(self, options: argparse.Namespace) -> Iterator[Run]:
        """Start the server, and yield its figures."""
        self.start()
        try:
            assert self._process is not None
            yield from _measure(self.program, self.port, [self._process.pid], self.folder, options)
        finally:
            self.stop()


def _has_zone(port: int) -> bool:
    try:
        query = dns.message.make_query(ZONE, "SOA")
        return bool(dns.query.udp(query, "127.0.0.1", 1, port).answer)
    except (dns.exception.DNSException, OSError):
        return False


def _measure(
    name: str, port: int, processes: list[int], folder: Path, options: argparse.Namespace
) -> Iterator[Run]:
    for clients in options.clients:
        path = folder / f"updates-{clients}"
        with path.open("w") as file:
            for number in range(RATE_MAX * options.seconds):
                address = f"10.{number >> 16 & 255}.{number >> 8 & 255}.{number & 255}"
                file.write(f"{ZONE}\nadd p{port}-c{clients}-{number} 300 A {address}\nsend\n")
        before_s = machine.spent_s(processes)
        words = ["dnsperf", "-u", "-s", "127.0.0.1", "-p", str(port), "-d", str(path), "-n", "1",
                 "-c", str(clients), "-q", str(clients), "-l", str(options.seconds)]  # fmt: skip
        text = subprocess.run(words, capture_output=True, text=True, check=True).stdout
        done, rate, mean_s = (
            float(match[1]) if (match := re.search(rf"{what}:\s+([\d.]+)", text)) else 0.0
            for what in ("Updates completed", "Updates per second", r"Average Latency \(s\)")
        )
        if not re.search(rf"Response codes:\s+NOERROR {done:.0f} ", text):
            sys.exit(f"bench updates: {name} did not accept every update:\n{text}")
        spent_ms = (machine.spent_s(processes) - before_s) * 1000 / done
        yield Run(name, clients, rate, mean_s * 1000, spent_ms)


def measure_own(folder: Path, nodes: int, options: argparse.Namespace) -> Iterator[Run]:
    """Start *nodes* nodes, and yield the figures of the leader and of a follower."""
    rules = [f"allow update on {ZONE} from 127.0.0.1"]
    cluster = Cluster(folder, nodes, settings={"transfers": {"rules": rules}})
    try:
        cluster.start_all(zones=False)
        eventually(lambda: cluster.ctl(0, f"ADD: ns.{ZONE} A 192.0.2.1").status == 0, 60, "a zone")
        if options.signed:
            eventually(lambda: cluster.ctl(0, f"DNSSEC {ZONE} on").status == 0, 60, "signatures")
        eventually(lambda: all(map(_has_zone, cluster.ports.values())), 60, "the zone")
        processes = [process.pid for process in cluster.processes.values()]
        leader = int(cluster.status(0)["leader"])
        targets = {"1 node": leader}
        if nodes > 1:
            targets = {
                f"{nodes} nodes, leader": leader,
                f"{nodes} nodes, follower": (leader + 1) % nodes,
            }
        for name, node in targets.items():
            yield from _measure(name, cluster.ports[node], processes, folder, options)
    finally:
        cluster.stop()


def main(parser: argparse.ArgumentParser, arguments: list[str]) -> None:
    """Run the command line."""
    parser.add_argument("--seconds", type=int, default=5, help="for each number of clients")
    parser.add_argument("--clients", type=int, nargs="+", default=CLIENTS, help="how many")
    parser.add_argument("--rounds", type=int, default=3, help="how often to measure everything")
    parser.add_argument("--own", action="store_true", help="leave out BIND and Knot DNS")
    parser.add_argument("--signed", action="store_true", help="in a signed zone; without BIND")
    options = parser.parse_args(arguments)
    if not shutil.which("dnsperf"):
        sys.exit("bench updates: needs dnsperf (apt install dnsperf).")
    peers = ("knotd",) if options.signed else ("named", "knotd")
    runs: dict[tuple[str, int], list[Run]] = defaultdict(list)
    for _ in range(options.rounds):
        with machine.workplace() as folder:
            found = [*measure_own(folder / "three", 3, options)]
            found += measure_own(folder / "one", 1, options)
            for program in () if options.own else peers:
                found += Peer(folder / program, program, is_signed=options.signed).measure(options)
        for run in found:
            runs[run.server, run.clients].append(run)
    for (server, clients), rounds in runs.items():
        say(
            f"{server:17} {clients:3} clients"
            f" {statistics.median(run.rate for run in rounds):7,.0f}/s"
            f"  mean {statistics.median(run.mean_ms for run in rounds):6.1f} ms"
            f"  processor time {statistics.median(run.spent_ms for run in rounds):.2f} ms each"
        )
