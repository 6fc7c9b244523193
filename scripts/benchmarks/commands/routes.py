"""A long list of routed domains, imported from dnsmasq and compared with it. Needs root.

Each server is measured without the list and with it. All queries miss the cache, and half of them
are for routed domains. Memory is counted as in the benchmark `memory`, before the queries.
"""

import argparse
import contextlib
import random
import statistics
import string
import subprocess
import time

from scripts.benchmarks import machine
from scripts.benchmarks.browsing.clients import Question
from scripts.benchmarks.footprint import clients, servers
from scripts.benchmarks.report import table
from scripts.benchmarks.server import Server, write_file

COMPARED = 1000
QUERIES = 20_000
ROUNDS = 5
SETTLING_S = 20

_rng = random.Random(1)


def _random_domain() -> str:
    label = "".join(_rng.choices(string.ascii_lowercase, k=_rng.randint(6, 16)))
    return f"{label}.{_rng.choice(('com', 'net', 'com.cn'))}"


def _new_names(domains: list[str], count: int) -> list[str]:
    chosen = (_rng.choice(domains) if at % 2 else _random_domain() for at in range(count))
    return [f"h{_rng.getrandbits(32)}.{domain}" for domain in chosen]


def _processor_us(server: Server, domains: list[str]) -> float:
    before_s = machine.spent_s([server.pid])
    clients.play(server, [Question(name) for name in _new_names(domains, QUERIES)])
    return (machine.spent_s([server.pid]) - before_s) / QUERIES * 1e6


def _measure(
    site: servers.Site, workers: int, routes: str, domains: list[str], names: list[str]
) -> tuple[list[str], list[str]]:
    """Return the figures, and the answers for *names*. Without *workers*, the server is dnsmasq."""
    server = site.new_server("dnsmasq")
    words, old = servers.dnsmasq(site, server, "home", 1), server.directory / "config"
    write_file(old, old.read_text().replace("log-queries\n", routes))
    if workers:
        server = site.new_server("dns-node")
        words = servers.dns_node(site, server, "routes", workers)
    began_s = time.monotonic()
    with servers.running(server, words):
        if workers:
            clients.administer(server)
            began_s = time.monotonic()
            subprocess.run([words[0], "import", old, *words[1:]], check=True, capture_output=True)
        load_s = time.monotonic() - began_s
        answers = [str(clients.ask(server, name).answer[0][0]) for name in names]
        time.sleep(SETTLING_S if workers else 0)
        memory_mib = machine.allocated_mib(server.processes())
        time_us = statistics.median(_processor_us(server, domains) for _ in range(ROUNDS))
    return [f"{load_s:.1f}", f"{memory_mib:.0f}", f"{time_us:.0f}"], answers


def main(parser: argparse.ArgumentParser, arguments: list[str]) -> None:
    """Run the command line."""
    parser.add_argument("--domains", type=int, default=120_000)
    parser.add_argument("--workers", nargs="+", type=int, default=[1, 4])
    options = parser.parse_args(arguments)
    domains = [_random_domain() for _ in range(options.domains)]
    names, rows, expected = _new_names(domains, COMPARED), [], {}
    with servers.open_site(0) as site, contextlib.ExitStack() as stack:
        other = site.new_server("regional", machine.free_port())
        words = servers.dnsmasq(site, other, "home", 1)
        more = ["--address=/#/192.0.2.7", "--local-ttl=300"]
        stack.enter_context(servers.running(other, [*words, *more]))
        lines = [f"server=/{each}/127.0.0.1#{other.port}\n" for each in domains]
        for workers in (0, *options.workers):
            for count in (0, len(lines)):
                figures, answers = _measure(site, workers, "".join(lines[:count]), domains, names)
                equal = sum(map(str.__eq__, answers, expected.setdefault(count, answers)))
                name = f"dns-node, workers: {workers}" if workers else "dnsmasq"
                rows.append([name, str(count), *figures, str(equal)])
    print(machine.describe())
    print(table(["server", "routes", "start or import, s", "MiB", "µs per query", "equal"], rows))
