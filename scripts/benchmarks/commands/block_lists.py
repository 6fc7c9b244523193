"""How soon a large block list is in force, and how much memory it takes, beside dnsmasq and
Unbound.

A running node gets the list as a file, by URL and as an upload. The other servers are started with
it. The time runs until the last name of the list is blocked. Memory is the PSS of all processes,
with the pages of mapped files that they have touched; for a node, less what it had before.
"""

import argparse
import contextlib
import http.client
import random
import shutil
import statistics
import subprocess
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import dns.exception
import dns.message
import dns.query
import dns.rcode

from scripts.benchmarks import machine
from scripts.benchmarks.real_cluster import (
    NODES,
    WAIT_S,
    BenchCluster,
    done,
    free_ports,
    memory_mib,
    until,
)
from scripts.benchmarks.report import table
from scripts.benchmarks.server import published

FORMS = {"hosts": "0.0.0.0 {}\n", "domains": "{}\n", "adblock": "||{}^\n", "rpz": "{} CNAME .\n"}
WAYS = ("file", "url", "upload")
_DNSMASQ = (
    ["dnsmasq", "--keep-in-foreground", "--conf-file={path}"],
    "port={port}\nlisten-address=127.0.0.1\nbind-interfaces\nno-resolv\nno-hosts\npid-file=\n",
)
PEERS = {
    "dnsmasq": (_DNSMASQ[0], _DNSMASQ[1] + "conf-file={names}\n", "address=/{}/\n"),
    "dnsmasq-hosts": (_DNSMASQ[0], _DNSMASQ[1] + "addn-hosts={names}\n", FORMS["hosts"]),
    "unbound": (
        ["unbound", "-d", "-c", "{path}"],
        'server:\ninterface: 127.0.0.1@{port}\nusername: ""\nchroot: ""\npidfile: ""\n'
        'use-syslog: no\nmodule-config: iterator\nlocal-zone: "." refuse\n'
        'include: "{names}"\n',
        'local-zone: "{}" always_nxdomain\n',
    ),
}
"""The command of each server, its configuration, and the line of the list that blocks a name."""
HEAD = ["server", "blocks after (s)", "processor (s)", "peak (MiB)", "afterwards (MiB)"]
NODE = NODES[0]
LOOK_S = 0.05
REST_S = 0.5
UNLISTED = "unlisted.site0.com"


def _is_blocked(port: int, name: str) -> bool:
    with contextlib.suppress(OSError, dns.exception.Timeout):
        reply = dns.query.udp(dns.message.make_query(name, "A"), "127.0.0.1", LOOK_S, port)
        addresses = [str(each) for rrset in reply.answer for each in rrset]
        if reply.rcode() == dns.rcode.NXDOMAIN or addresses == ["0.0.0.0"]:
            return True
        time.sleep(LOOK_S)
    return False


def _until_idle(pid: int) -> Iterator[None]:
    """Yield every `LOOK_S` until the processes below *pid* have nearly rested for `REST_S`."""
    for _ in range(round(WAIT_S / REST_S)):
        before_s = machine.spent_s([pid])
        for _ in range(round(REST_S / LOOK_S)):
            time.sleep(LOOK_S)
            yield
        if machine.spent_s([pid]) - before_s < REST_S / 10:
            return


def _watch(
    pid: int, port: int, name: str, load: Callable[[], None] | None = None
) -> tuple[float, ...]:
    """Call *load*, and return the figures of `HEAD` once the process *pid* blocks *name*."""

    def memory() -> float:
        return sum(memory_mib(pid).values())

    for _ in _until_idle(pid) if load else ():
        pass
    before_mib, before_s = (memory(), machine.spent_s([pid])) if load else (0.0, 0.0)
    peak_mib, began_s = before_mib, time.perf_counter()
    with ThreadPoolExecutor(1) as pool:
        loading = pool.submit(load or (lambda: None))
        while not _is_blocked(port, name):
            peak_mib = max(peak_mib, memory())
            if loading.done():
                loading.result()
            if time.perf_counter() - began_s > WAIT_S:
                raise TimeoutError(f"{name} is not blocked")
        took_s = time.perf_counter() - began_s
        peak_mib = max(peak_mib, *(memory() for _ in _until_idle(pid)))
        loading.result()
    assert not _is_blocked(port, UNLISTED), "a name that is not in the list is blocked"
    return took_s, machine.spent_s([pid]) - before_s, peak_mib - before_mib, memory() - before_mib


def _upload(port: int, token: str, path: Path) -> None:
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=WAIT_S)
    headers = {"Authorization": f"Bearer {token}", "Content-Type": "text/dns"}
    connection.request("PUT", "/v1/block-lists/ads.rpz", path.read_bytes(), headers)
    reply = connection.getresponse()
    assert reply.status == 200, reply.read()
    connection.close()


def measure_node(directory: Path, way: str, path: Path, name: str) -> tuple[float, ...]:
    """Give a new node the list at *path*, which has *name*, in one of the `WAYS`."""
    # Nothing listens there: names that are not blocked yet don't leave this machine.
    upstream = f"127.0.0.1:{free_ports(1)[0]}"
    recursion = {
        "mode": "forwarding", "upstreams": [upstream], "fallback": False, "validation": False,
    }  # fmt: skip
    settings = {"access": {"recursion": ["127.0.0.1"]}, "recursion": recursion}
    directory.mkdir()
    cluster = BenchCluster(directory, {}, settings, (NODE,))
    with contextlib.ExitStack() as stack:
        stack.callback(cluster.stop)
        cluster.start(NODE)
        token, port = cluster.make_token(NODE), cluster.query_ports[NODE]
        until(lambda: dns.query.udp(dns.message.make_query("localhost", "A"), "127.0.0.1", 1, port))
        url = stack.enter_context(published(path)) if way == "url" else path.as_uri()

        def load() -> None:
            if way == "upload":
                _upload(cluster.http_ports[NODE], token, path)
            else:
                done(cluster.control(NODE).run(f"SETTINGS recursion.policy.block_lists add {url}"))

        return _watch(cluster.processes[NODE].pid, port, name, load)


def measure_peer(directory: Path, peer: str, names: list[str]) -> tuple[float, ...]:
    """Start one of the `PEERS` with a configuration that blocks *names*."""
    words, configuration, line = PEERS[peer]
    path, port = directory / f"{peer}.conf", free_ports(1)[0]
    listed = path.with_suffix(".list")
    listed.write_text("".join(map(line.format, names)))
    listed.chmod(0o644)
    path.write_text(configuration.format(port=port, names=listed))
    with subprocess.Popen([word.format(path=path) for word in words], cwd=directory) as process:
        try:
            return _watch(process.pid, port, names[-1])
        finally:
            process.kill()


def main(parser: argparse.ArgumentParser, arguments: list[str]) -> None:
    """Run the command line."""
    parser.add_argument("--names", type=int, default=1_000_000, help="of the list")
    parser.add_argument("--form", choices=FORMS, default="hosts", help="of the list for dns-node")
    parser.add_argument("--rounds", type=int, default=3, help="of which the medians are shown")
    parser.add_argument("--only", nargs="+", choices=(*WAYS, *PEERS), default=(*WAYS, *PEERS))
    options, rng = parser.parse_args(arguments), random.Random(1)
    names = [f"ads{rng.getrandbits(40):x}.site{at % 50_000}.com" for at in range(options.names)]
    found: dict[str, list[tuple[float, ...]]] = {}
    with machine.workplace() as directory:
        path = directory / "list.txt"
        path.write_text("".join(map(FORMS[options.form].format, names)))
        path.chmod(0o644)  # A node reads only files that all users may read.
        for one in [*options.only] * options.rounds:
            if one in WAYS:
                figures = measure_node(directory / one, one, path, names[-1])
                found.setdefault(f"dns-node, {one}", []).append(figures)
                shutil.rmtree(directory / one)
            elif shutil.which(PEERS[one][0][0]):
                found.setdefault(one, []).append(measure_peer(directory, one, names))
            else:
                print(f"{one} is not installed")
    rows = [
        [label, *(f"{statistics.median(column):.1f}" for column in zip(*rounds, strict=True))]
        for label, rounds in found.items()
    ]
    print(f"{options.names:,} names, {options.form}\n{table(HEAD, rows)}")
