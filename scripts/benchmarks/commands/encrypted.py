"""Figures of DNS over TLS, HTTPS and QUIC on this machine.

Every server has one worker on the first processor, the same certificate and the same small zone;
the client has the second processor.  All servers are up at once, and rounds are interleaved over
them.  The client is dnsperf, and for QUIC one in Python that checks every reply.  That client
limits the rate, so compare the processor time for each reply.  The peer for QUIC is Knot DNS 3.3 or
later.
"""

import argparse
import os
import re
import shutil
import statistics
import subprocess
import sys
import time
from dataclasses import dataclass, field
from pathlib import Path

from scripts.benchmarks import groups, machine, quic_load, report, zones
from scripts.benchmarks.own import OwnNode
from scripts.benchmarks.peers import version
from scripts.benchmarks.quic_load import Tally
from scripts.benchmarks.server import Server, StartError, make_directory
from scripts.benchmarks.zones import BenchZone

PROGRAMS = {"unbound": "unbound", "bind": "named", "dnsdist": "dnsdist", "knot": "knotd"}
LOADS = {
    "TLS": ("dot", ()),
    "HTTPS, GET": ("doh", ("-O", "doh-method=GET")),
    "HTTPS, POST": ("doh", ("-O", "doh-method=POST")),
    "QUIC": ("doq", ()),
}
"""By load: the protocol, and further options of dnsperf."""

PROTOCOLS = {
    "dns-node": ("dot", "doh", "doq"),
    "unbound": ("dot", "doh"),
    "bind": ("dot", "doh"),
    "dnsdist": ("dot",),  # over HTTPS it sends several responses at once, and dnsperf sees only one
    "knot": ("doq",),
}
"""By server: the protocols with which it is measured."""

CLIENTS = 10


@dataclass
class Peer:
    """A server with its ports for encrypted DNS, and what was measured."""

    server: Server
    ports: dict[str, int]
    rates: dict[str, list[float]] = field(default_factory=dict)
    costs_us: dict[str, list[float]] = field(default_factory=dict)
    lost: dict[str, int] = field(default_factory=dict)

    def processes(self) -> list[int]:
        """Return the processes that answer."""
        is_own = isinstance(self.server, OwnNode)
        return self.server.workers() if is_own else self.server.processes()


def new_ports() -> dict[str, int]:
    """Return a port for each protocol."""
    return {protocol: machine.free_port() for protocol in PROTOCOLS["dns-node"]}


def start_own(zone: BenchZone, directory: Path, processors: str) -> tuple[Peer, str]:
    """Return dns-node, and the file with its certificate and key."""
    ports = new_ports()
    keys = {"dot": "tls_loc", "doh": "https_loc", "doq": "quic_loc"}
    places = {keys[protocol]: f"127.0.0.1:{port}" for protocol, port in ports.items()}
    node = OwnNode(zone, directory, processors, node_settings=places)
    node.serve()
    node.talk().close()
    return Peer(node, ports), os.path.join(node.data_directory, "https.pem")


def start(
    name: str, zone: BenchZone, directory: Path, processors: str, pem: str, backend: int
) -> Peer:
    """Start the peer *name*, with the certificate in *pem*; dnsdist asks *backend*."""
    ports, place = new_ports(), make_directory(directory / f"encrypted-{name}")
    server = Server(name, machine.free_port(), processors, place)
    path = place / "configuration"
    values = {"port": server.port, **ports, "pem": pem, "place": place, "origin": zone.origin,
              "zone": zone.path, "backend": backend}  # fmt: skip
    path.write_text(_CONFIGURATIONS[name] % values)
    server.start([word % {"path": path} for word in _WORDS[name]], f"n0000005.{zone.origin}")
    return Peer(server, ports)


_WORDS = {
    "unbound": ["unbound", "-d", "-c", "%(path)s"],
    "bind": ["named", "-g", "-n", "1", "-c", "%(path)s"],
    "dnsdist": ["dnsdist", "--supervised", "--disable-syslog", "-C", "%(path)s"],
    "knot": ["knotd", "-c", "%(path)s"],
}
_CONFIGURATIONS = {
    "unbound": """server:
  interface: 127.0.0.1@%(port)d
  interface: 127.0.0.1@%(dot)d
  interface: 127.0.0.1@%(doh)d
  tls-port: %(dot)d
  https-port: %(doh)d
  tls-service-key: "%(pem)s"
  tls-service-pem: "%(pem)s"
  num-threads: 1
  incoming-num-tcp: 1000
  username: ""
  chroot: ""
  directory: "%(place)s"
  pidfile: "%(place)s/pid"
  use-syslog: no
  verbosity: 0
  module-config: "iterator"
remote-control:
  control-enable: no
auth-zone:
  name: "%(origin)s"
  zonefile: "%(zone)s"
  for-downstream: yes
  for-upstream: no
""",
    "bind": """tls own { cert-file "%(pem)s"; key-file "%(pem)s"; };
options {
  directory "%(place)s"; pid-file none; session-keyfile none;
  listen-on port %(port)d { 127.0.0.1; }; listen-on-v6 { none; };
  listen-on port %(dot)d tls own { 127.0.0.1; };
  listen-on port %(doh)d tls own http default { 127.0.0.1; };
  recursion no; minimal-responses yes; dnssec-validation no;
};
controls { };
zone "%(origin)s" { type primary; file "%(zone)s"; };
""",
    "dnsdist": """setLocal("127.0.0.1:%(port)d")
addTLSLocal("127.0.0.1:%(dot)d", "%(pem)s", "%(pem)s")
addDOHLocal("127.0.0.1:%(doh)d", "%(pem)s", "%(pem)s", "/dns-query")
newServer({address="127.0.0.1:%(backend)d"}):setUp()
getPool(""):setCache(newPacketCache(100000))
""",
    "knot": """server:
  rundir: "%(place)s"
  listen: 127.0.0.1@%(port)d
  listen-quic: 127.0.0.1@%(doq)d
  cert-file: "%(pem)s"
  key-file: "%(pem)s"
  udp-workers: 1
  tcp-workers: 1
  background-workers: 1
log:
  - target: stderr
    any: error
database:
  storage: "%(place)s"
zone:
  - domain: %(origin)s
    file: "%(zone)s"
    zonefile-sync: -1
    journal-content: none
""",
}


def measure(peer: Peer, load: str, zone: BenchZone, seconds: int) -> None:
    """Ask *peer* for some *seconds*, and keep the figures."""
    before = machine.processor_time(peer.processes())
    tally = ask(peer, load, zone, seconds)
    spent = machine.processor_time(peer.processes()) - before
    peer.rates.setdefault(load, []).append(tally.done / tally.elapsed_s)
    peer.costs_us.setdefault(load, []).append(spent.all_s * 1e6 / max(1, tally.done))
    peer.lost[load] = peer.lost.get(load, 0) + tally.lost
    rate, cost_us = peer.rates[load][-1], peer.costs_us[load][-1]
    groups.complain(f"{load}: {peer.server.name} {rate:,.0f}/s, {cost_us:.1f} us of its processor "
                    f"each, lost {tally.lost}")  # fmt: skip


def ask(peer: Peer, load: str, zone: BenchZone, seconds: int) -> Tally:
    """Run the client of *load*, which asks for 1,000 names of *zone*."""
    protocol, options = LOADS[load]
    port = peer.ports[protocol]
    if protocol == "doq":
        return quic_load.ask(port, zone.sample(1000), seconds, CLIENTS)
    words = ["dnsperf", "-s", "127.0.0.1", "-m", protocol, "-p", str(port), "-d",
             str(zone.question_files["hot"]), "-l", str(seconds), "-c", str(CLIENTS),
             "-q", "100", "-t", "2", *options]  # fmt: skip
    began_s = time.perf_counter()
    said = subprocess.run(words, capture_output=True, text=True, check=False, timeout=120).stdout
    elapsed_s = time.perf_counter() - began_s
    completed, lost = (re.search(rf"{key}: +([0-9]+)", said) for key in ("completed", "lost"))
    return Tally(int(completed[1]) if completed else 0, int(lost[1]) if lost else 0, elapsed_s)


def choose_peers(names: list[str], protocols: set[str]) -> list[str]:
    """Return the peers among *names* that can be measured with one of *protocols*."""
    chosen = []
    for name, program in PROGRAMS.items():
        if name not in names or protocols.isdisjoint(PROTOCOLS[name]):
            continue
        if not shutil.which(program):
            groups.complain(f"left out: {name}; {program} is not on the PATH")
        elif name == "knot" and [int(part) for part in re.findall(r"\d+", version(name))] < [3, 3]:
            groups.complain(f"left out: {version(name)}; QUIC needs 3.3 or later")
        else:
            chosen.append(name)
    return chosen


def run(options: argparse.Namespace, directory: Path) -> None:
    """Measure, and print the table."""
    loads = {load: protocol for load, (protocol, _) in LOADS.items() if options.load in load}
    first, *others = sorted(os.sched_getaffinity(0))
    if not others:
        sys.exit("bench encrypted: needs two processors.")
    if options.load != "QUIC" and not shutil.which("dnsperf"):
        sys.exit("bench encrypted: TLS and HTTPS need dnsperf (apt install dnsperf).")
    os.sched_setaffinity(0, others[:1])  # for both clients; the servers are pinned as they start
    zone = zones.make(directory, "encrypted", 10_000)
    own, pem = start_own(zone, directory, str(first))
    peers = [own]
    try:
        for name in choose_peers(options.only.split(","), set(loads.values())):
            try:
                peers.append(start(name, zone, directory, str(first), pem, own.server.port))
            except StartError as error:
                groups.complain(str(error))
        for _ in range(options.rounds):
            for load, protocol in loads.items():
                for peer in peers:
                    if protocol in PROTOCOLS[peer.server.name]:
                        measure(peer, load, zone, options.seconds)
    finally:
        for peer in peers:
            peer.server.stop()
    rows = [
        [load, peer.server.name, f"{statistics.median(peer.rates[load]):,.0f}",
         f"{statistics.median(peer.costs_us[load]):,.1f}", str(peer.lost[load])]
        for load in LOADS for peer in peers if load in peer.rates
    ]  # fmt: skip
    print(machine.describe())
    print(report.table(["load", "server", "per second", "us of processor each", "lost"], rows))


def main(parser: argparse.ArgumentParser, arguments: list[str]) -> None:
    """Run the command line."""
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=2, help="of each run")
    parser.add_argument("--only", default=",".join(PROGRAMS), metavar="NAME,NAME",
                        help=f"which of {', '.join(PROGRAMS)} beside dns-node")  # fmt: skip
    parser.add_argument("--load", default="", choices=["TLS", "HTTPS", "GET", "POST", "QUIC"],
                        help="measure only these rows")  # fmt: skip
    parser.add_argument("--work", default="", metavar="DIR", help="keep zones and stores there")
    options = parser.parse_args(arguments)
    with machine.workplace(options.work) as directory:
        run(options, directory)
