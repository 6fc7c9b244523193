"""dns-node and Unbound for `scripts/bench hit-rate`: one worker each, without validation.

Both ask the same local authoritative server for the names of one zone, and have room for all
that the benchmark asks; limits per client are raised, since there is one client.
"""

import json
import re
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

from metrics.node_control import NodeControl
from scripts.benchmarks import machine
from scripts.benchmarks.machine import HOME
from scripts.benchmarks.server import Server, make_directory, write_file
from scripts.benchmarks.zones import BenchZone

CACHE_MIB = 1024


class Counts(NamedTuple):
    """Questions that a resolver answered from its cache, and answers that it fetched."""

    hits: int
    fetches: int


def start(
    name: str, zone: BenchZone, upstream: Server, directory: Path, processors: str,
    prefetch: bool,
) -> Server:  # fmt: skip
    """Start the resolver *name*, which asks *upstream* for *zone*; raises StartError."""
    place = make_directory(directory / f"resolver-{name}{'-prefetch' if prefetch else ''}")
    server = Server(name, machine.free_port(), processors, place)
    configure = _unbound if name == "unbound" else _dns_node
    words = configure(zone, upstream.port, place, server.port, prefetch)
    server.start(words, f"n0000005.{zone.origin}", {"PYTHONPATH": str(HOME)})
    return server


def count(server: Server) -> Counts:
    """Return what dns-node or Unbound has counted since its start."""
    if server.name == "unbound":
        words = ["unbound-control", "-c", str(server.directory / "unbound.conf"), "stats_noreset"]
        text = subprocess.run(words, capture_output=True, text=True, check=True).stdout
        found = {key: int(number) for key, number in re.findall(r"total.num.(\w+)=(\d+)", text)}
        return Counts(found["cachehits"], found["cachemiss"] + found["prefetch"])
    talk = NodeControl("0", str(server.directory / "data"))
    text = talk.run("STATUS full")[1]
    talk.close()
    (line,) = re.findall(r"^recursion: .*", text, re.MULTILINE)
    found = {key: int(number) for key, number in re.findall(r"(\w+) (\d+)", line)}
    return Counts(found["hits"], found["upstream"])


def _dns_node(zone: BenchZone, upstream: int, place: Path, port: int, prefetch: bool) -> list[str]:
    config = {
        "nodes": {"0": {"raft_loc": f"127.0.0.1:{machine.free_port()}",
                        "query_loc": f"127.0.0.1:{port}"}},
        "workers": 1,
        "data_dir": str(place / "data"),
        "recursion": {
            "validation": False,
            "routes": [{"suffix": zone.origin, "kind": "stub",
                        "servers": [f"127.0.0.1:{upstream}"]}],
            "limits": {"questions": 4096, "questions_per_client": 60_000,
                       "negative_answers_per_s": 1_000_000},
            "cache": {"messages_mib": CACHE_MIB, "rrsets_mib": CACHE_MIB, "persistent": False,
                      "prefetch": prefetch},
        },
    }  # fmt: skip
    path = write_file(place / "dns-config.json", json.dumps(config))
    return [sys.executable, "-P", "-m", "dns_node", "-n", "0", "-c", path, "-s"]


def _unbound(zone: BenchZone, upstream: int, place: Path, port: int, prefetch: bool) -> list[str]:
    text = f"""server:
  interface: 127.0.0.1@{port}
  num-threads: 1
  username: ""
  chroot: ""
  directory: "{place}"
  pidfile: "{place}/pid"
  use-syslog: no
  logfile: ""
  verbosity: 0
  module-config: "iterator"
  do-not-query-localhost: no
  minimal-responses: yes
  msg-cache-size: {CACHE_MIB}m
  rrset-cache-size: {CACHE_MIB}m
  outgoing-range: 8192
  num-queries-per-thread: 4096
  so-rcvbuf: 4m
  so-sndbuf: 4m
  access-control: 127.0.0.0/8 allow
  prefetch: {"yes" if prefetch else "no"}
remote-control:
  control-enable: yes
  control-interface: "{place}/control"
stub-zone:
  name: "{zone.origin}"
  stub-addr: 127.0.0.1@{upstream}
"""
    return ["unbound", "-d", "-c", write_file(place / "unbound.conf", text)]
