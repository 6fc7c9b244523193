"""Recursion from the root with validation and an empty cache, beside Unbound.

The root and the top-level domain are signed, the latter with NSEC3 and opt-out. Below it are signed
and unsigned zones. Each run starts a new resolver, and asks for every name of one kind of zone
once, in random order. Name servers need port 53, so all of it runs in a new network namespace.
"""

import argparse
import contextlib
import ctypes
import json
import os
import random
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import dns.flags
import dns.message
import dns.query

from scripts.benchmarks import machine
from scripts.benchmarks.commands.resolve import Runner, tables, take_part, version
from scripts.benchmarks.measure import build
from scripts.benchmarks.server import Server, make_directory, write_file

NAMES = ["unbound", "dns-node"]
KINDS = ["unsigned", "signed"]
ROOT_ADDRESS, DOMAIN_ADDRESS, ZONES_ADDRESS = "127.0.0.10", "127.0.0.11", "127.0.0.12"
PROBE = "ns.bench"
"""A signed name in the top-level domain itself."""
SETTLE_S = 1.0
"""Time between a resolver's first answer and the run, so that its start is not measured."""

_CLONE_NEWNET = 0x40000000


@dataclass(frozen=True)
class Tree:
    """The zone files by address of their server and origin, the files that resolvers start from,
    and the questions by kind of zone."""

    zones: dict[str, dict[str, Path]]
    hints: str
    anchor: str
    questions: dict[str, Path]


def _write_zone(directory: Path, origin: str, address: str, records: str) -> Path:
    """Write the zone *origin*, whose name server has *address*, and return its path."""
    path = directory / f"{origin}zone".replace(".", "-", 1)
    server = f"ns.{origin.lstrip('.')}"
    path.write_text(
        f"$ORIGIN {origin}\n$TTL 86400\n@ SOA {server} {server} 1 3600 600 864000 300\n"
        f"{_delegation(origin, address)}{records}"
    )
    return path


def _delegation(origin: str, address: str) -> str:
    server = f"ns.{origin.lstrip('.')}"
    return f"{origin} 86400 NS {server}\n{server} 86400 A {address}\n"


def _sign(path: Path, origin: str, *options: str) -> str:
    """Sign the zone file at *path* in place with a new key, and return the key's DS record."""
    words = ["ldns-keygen", "-a", "ECDSAP256SHA256", "-k", origin]
    key = subprocess.check_output(words, cwd=path.parent, text=True).strip()
    words = ["ldns-signzone", *options, "-o", origin, "-f", str(path), str(path), key]
    subprocess.run(words, cwd=path.parent, check=True)
    return (path.parent / f"{key}.ds").read_text()


def _write_tree(directory: Path, zone_count: int, name_count: int) -> Tree:
    hosts = [f"w{number:05d}" for number in range(name_count)]
    records = "".join(f"{host} A 192.0.2.1\n" for host in hosts)
    zones, questions, delegations = {}, {}, []
    for kind in KINDS:
        origins = [f"{kind}{number:05d}.bench." for number in range(zone_count)]
        for origin in origins:
            zones[origin] = _write_zone(directory, origin, ZONES_ADDRESS, records)
            delegations.append(_delegation(origin, ZONES_ADDRESS))
            if kind == "signed":
                delegations.append(_sign(zones[origin], origin))
        lines = [f"{host}.{origin[:-1]} A\n" for origin in origins for host in hosts]
        random.Random(1).shuffle(lines)
        questions[kind] = directory / f"questions-{kind}.txt"
        questions[kind].write_text("".join(lines))
    domain = _write_zone(directory, "bench.", DOMAIN_ADDRESS, "".join(delegations))
    cut = _delegation("bench.", DOMAIN_ADDRESS) + _sign(domain, "bench.", "-n", "-p", "-t", "0")
    root = _write_zone(directory, ".", ROOT_ADDRESS, cut)
    return Tree(
        {ROOT_ADDRESS: {".": root}, DOMAIN_ADDRESS: {"bench.": domain}, ZONES_ADDRESS: zones},
        write_file(directory / "hints", _delegation(".", ROOT_ADDRESS)),
        write_file(directory / "anchor", _sign(root, ".")),
        questions,
    )


def _start_name_server(
    address: str, zones: dict[str, Path], directory: Path, processor: int
) -> Server:
    place = make_directory(directory / f"nsd-{address}")
    # `Server` waits for an answer at 127.0.0.1, so NSD listens there too.
    server = Server("nsd", machine.free_port(), str(processor), place)
    text = f"""server:
  ip-address: {address}@53
  ip-address: 127.0.0.1@{server.port}
  username: ""
  zonesdir: "{place}"
  database: ""
  pidfile: "{place}/nsd.pid"
  xfrdfile: "{place}/xfrd"
  zonelistfile: "{place}/zonelist"
  rrl-ratelimit: 0
remote-control:
  control-enable: no
"""
    text += "".join(f'zone:\n  name: "{key}"\n  zonefile: "{zones[key]}"\n' for key in zones)
    words = ["nsd", "-d", "-c", write_file(place / "nsd.conf", text)]
    server.start(words, f"ns.{next(iter(zones))}".rstrip("."))
    return server


def _dns_node(tree: Tree, place: Path, port: int) -> list[str]:
    config = {
        "nodes": {"0": {"raft_loc": f"127.0.0.1:{machine.free_port()}",
                        "query_loc": f"127.0.0.1:{port}"}},
        "workers": 1,
        "data_dir": str(place / "data"),
        "recursion": {
            "root_hints": tree.hints, "trust_anchors": tree.anchor,
            "local_name_servers": ["127.0.0.0/8"], "cache": {"persistent": False},
            "limits": {"questions": 4096, "questions_per_client": 4096},
        },
    }  # fmt: skip
    path = write_file(place / "dns-config.json", json.dumps(config))
    return [sys.executable, "-P", "-m", "dns_node", "-n", "0", "-c", path, "-s"]


def _unbound(tree: Tree, place: Path, port: int) -> list[str]:
    text = f"""server:
  interface: 127.0.0.1@{port}
  num-threads: 1
  username: ""
  chroot: ""
  directory: "{place}"
  pidfile: "{place}/pid"
  use-syslog: no
  module-config: "validator iterator"
  root-hints: "{tree.hints}"
  trust-anchor-file: "{tree.anchor}"
  do-not-query-localhost: no
  msg-cache-size: 64m
  rrset-cache-size: 128m
  outgoing-range: 4096
  num-queries-per-thread: 2048
  so-rcvbuf: 4m
"""
    return ["unbound", "-d", "-c", write_file(place / "unbound.conf", text)]


@contextlib.contextmanager
def _new_resolver(name: str, tree: Tree, directory: Path, processor: int) -> Iterator[Server]:
    """Yield the resolver *name*, which has validated `PROBE` and knows no zone below it."""
    place = make_directory(directory / name)
    server = Server(name, machine.free_port(), str(processor), place)
    words = (_unbound if name == "unbound" else _dns_node)(tree, place, server.port)
    server.start(words, PROBE, {"PYTHONPATH": str(machine.HOME)})
    try:
        query = dns.message.make_query(PROBE, "A", want_dnssec=True)
        if not dns.query.udp(query, "127.0.0.1", 5, server.port).flags & dns.flags.AD:
            sys.exit(f"bench recursion: {name} does not validate.")
        time.sleep(SETTLE_S)
        yield server
    finally:
        server.stop()


def _enter_new_network() -> None:
    """Move this process into a new network namespace, which has only a loopback interface."""
    if ctypes.CDLL(None).unshare(_CLONE_NEWNET):
        sys.exit("bench recursion: no network namespace could be made; run it as root.")
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)


def run(options: argparse.Namespace, directory: Path) -> None:
    """Measure, and print the table."""
    processors = sorted(os.sched_getaffinity(0))
    if len(processors) < 2 or not take_part(["unbound"]) or not shutil.which("ldns-signzone"):
        sys.exit("bench recursion: Unbound, ldnsutils and two processors are needed.")
    build(directory)
    os.sched_setaffinity(0, {processors[1]})
    tree = _write_tree(make_directory(directory / "zones"), options.zones, options.names)
    count = options.zones * options.names
    with contextlib.ExitStack() as stack:
        runner = Runner(directory, processors, [], [], [])
        for address, zones in tree.zones.items():
            upstream = _start_name_server(address, zones, directory, processors[:3][-1])
            stack.callback(upstream.stop)
            runner.upstreams.append(upstream)
        for number in range(options.rounds):
            for kind, file in tree.questions.items():
                for name in NAMES:
                    with _new_resolver(name, tree, directory, processors[0]) as server:
                        runner.run(server, kind, number, file, count=count, window=200)
    print(f"{machine.describe()}\nunbound: {version('unbound')}\n\n{tables(runner)}")


def main(parser: argparse.ArgumentParser, arguments: list[str]) -> None:
    """Run the command line."""
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--zones", type=int, default=150, help="the number of zones of each kind")
    parser.add_argument("--names", type=int, default=40, help="the number of names in each zone")
    options = parser.parse_args(arguments)
    _enter_new_network()
    with machine.workplace() as directory:
        run(options, directory)
