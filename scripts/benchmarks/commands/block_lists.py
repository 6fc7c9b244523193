"""How soon a large block list is in force, and how much memory it takes, beside dnsmasq and
Unbound.

A running node gets the list as a file, by URL and as an upload. The other servers are started with
it. Memory is the PSS of all processes, mapped files included; for a node, less what it had before.
"""

import argparse
import contextlib
import functools
import http.client
import http.server
import random
import shutil
import subprocess
import threading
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

FORMS = {"hosts": "0.0.0.0 {}\n", "domains": "{}\n", "adblock": "||{}^\n", "rpz": "{} CNAME .\n"}
WAYS = ("file", "url", "upload")
PEERS = {
    "dnsmasq": (
        ["dnsmasq", "--keep-in-foreground", "--conf-file={path}"],
        "port={port}\nlisten-address=127.0.0.1\nbind-interfaces\nno-resolv\nno-hosts\npid-file=\n",
        "address=/{}/\n",
    ),
    "unbound": (
        ["unbound", "-d", "-c", "{path}"],
        'server:\ninterface: 127.0.0.1@{port}\nusername: ""\nchroot: ""\npidfile: ""\n'
        'use-syslog: no\nmodule-config: iterator\nlocal-zone: "." refuse\n',
        'local-zone: "{}" always_nxdomain\n',
    ),
}
"""The command of each server, the start of its configuration, and the line that blocks a name."""
HEAD = ["server", "blocks after (s)", "processor (s)", "peak (MiB)", "afterwards (MiB)"]
NODE = NODES[0]
LOOK_S = 0.05


def _is_blocked(port: int, name: str) -> bool:
    with contextlib.suppress(OSError, dns.exception.Timeout):
        reply = dns.query.udp(dns.message.make_query(name, "A"), "127.0.0.1", LOOK_S, port)
        if reply.rcode() == dns.rcode.NXDOMAIN:
            return True
        time.sleep(LOOK_S)
    return False


def _watch(
    pid: int, port: int, name: str, load: Callable[[], None] | None = None
) -> tuple[float, ...]:
    """Call *load*, and return the figures of `HEAD` once the process *pid* blocks *name*."""

    def memory() -> float:
        return sum(memory_mib(pid).values())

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
        took_s, spent_s = time.perf_counter() - began_s, machine.spent_s([pid]) - before_s
    after_mib = memory()
    return took_s, spent_s, max(peak_mib, after_mib) - before_mib, after_mib - before_mib


def _upload(port: int, token: str, path: Path) -> None:
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=WAIT_S)
    headers = {"Authorization": f"Bearer {token}", "Content-Type": "text/dns"}
    connection.request("PUT", "/v1/block-lists/ads.rpz", path.read_bytes(), headers)
    reply = connection.getresponse()
    assert reply.status == 200, reply.read()
    connection.close()


class _QuietHandler(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *_: object) -> None:
        """Log nothing."""


@contextlib.contextmanager
def _published(path: Path) -> Iterator[str]:
    """Give a URL at which *path* can be downloaded."""
    handler = functools.partial(_QuietHandler, directory=str(path.parent))
    with http.server.HTTPServer(("127.0.0.1", 0), handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}/{path.name}"
        finally:
            server.shutdown()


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
        url = stack.enter_context(_published(path)) if way == "url" else path.as_uri()

        def load() -> None:
            if way == "upload":
                _upload(cluster.http_ports[NODE], token, path)
            else:
                done(cluster.control(NODE).run(f"SETTINGS recursion.policy.block_lists add {url}"))

        return _watch(cluster.processes[NODE].pid, port, name, load)


def measure_peer(directory: Path, peer: str, names: list[str]) -> tuple[float, ...]:
    """Start one of the `PEERS` with a configuration that blocks *names*."""
    words, start, line = PEERS[peer]
    path, port = directory / f"{peer}.conf", free_ports(1)[0]
    path.write_text(start.format(port=port) + "".join(map(line.format, names)))
    with subprocess.Popen([word.format(path=path) for word in words], cwd=directory) as process:
        try:
            return _watch(process.pid, port, names[-1])
        finally:
            process.kill()


def main(parser: argparse.ArgumentParser, arguments: list[str]) -> None:
    """Run the command line."""
    parser.add_argument("--names", type=int, default=1_000_000, help="of the list")
    parser.add_argument("--form", choices=FORMS, default="hosts", help="of the list for dns-node")
    parser.add_argument("--only", nargs="+", choices=(*WAYS, *PEERS), default=(*WAYS, *PEERS))
    options, rng = parser.parse_args(arguments), random.Random(1)
    names = [f"ads{rng.getrandbits(40):x}.site{at % 50_000}.com" for at in range(options.names)]
    rows = []
    with machine.workplace() as directory:
        path = directory / "list.txt"
        path.write_text("".join(map(FORMS[options.form].format, names)))
        path.chmod(0o644)  # A node reads only files that all users may read.
        for one in options.only:
            if one in WAYS:
                label = f"dns-node, {one}"
                figures = measure_node(directory / one, one, path, names[-1])
            elif shutil.which(one):
                label, figures = one, measure_peer(directory, one, names)
            else:
                print(f"{one} is not installed")
                continue
            rows.append([label, *(f"{figure:.1f}" for figure in figures)])
    print(f"{options.names:,} names, {options.form}\n{table(HEAD, rows)}")
