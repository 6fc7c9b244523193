"""A long list of routed domains, imported from dnsmasq and compared with it. Needs root.

Each server is measured with the list, and with one route that has the same effect. All queries miss
the cache, and half of them are routed. Memory is counted as in the benchmark `memory`, before the
queries are timed.
"""

import argparse
import contextlib
import random
import statistics
import string
import subprocess
import time
from collections.abc import Iterator

from scripts.benchmarks import machine
from scripts.benchmarks.browsing.clients import Question
from scripts.benchmarks.footprint import clients, servers
from scripts.benchmarks.report import table
from scripts.benchmarks.server import Server, write_file

COMPARED = 1000
QUERIES = 10_000
ROUNDS = 15
SETTLING_S = 20

_rng = random.Random(1)


def _random_domain(suffix: str) -> str:
    label = "".join(_rng.choices(string.ascii_lowercase, k=_rng.randint(6, 16)))
    return f"{label}.{suffix}"


def _new_names(domains: list[str], count: int) -> list[str]:
    chosen = (_rng.choice(domains) if at % 2 else _random_domain("com") for at in range(count))
    return [f"h{_rng.getrandbits(32)}.{domain}" for domain in chosen]


def _processor_us(server: Server, domains: list[str]) -> float:
    before_s = machine.spent_s([server.pid])
    clients.play(server, [Question(name) for name in _new_names(domains, QUERIES)])
    return (machine.spent_s([server.pid]) - before_s) / QUERIES * 1e6


@contextlib.contextmanager
def _loaded(site: servers.Site, workers: int, routes: str) -> Iterator[tuple[Server, float]]:
    """Yield a node with the *routes*, or without *workers* dnsmasq, and the time to load them."""
    ports = {kind: machine.free_port() for kind in servers.PORTS}
    server = site.new_server(f"server-{ports['query']}", ports["query"])
    words, old = servers.dnsmasq(site, server, "home", 1), server.directory / "config"
    write_file(old, old.read_text().replace("log-queries\n", routes))
    if workers:
        words = servers.dns_node(site, server, "routes", workers, ports)
    began_s = time.monotonic()
    with servers.running(server, words):
        if workers:
            clients.administer(server)
            began_s = time.monotonic()
            subprocess.run([words[0], "import", old, *words[1:]], check=True, capture_output=True)
        yield server, time.monotonic() - began_s


def _compare(short: Server, long: Server, domains: list[str]) -> list[str]:
    """Return the memory that the list adds, and the times per query in alternating rounds."""
    time.sleep(SETTLING_S)
    before_mib, after_mib = (machine.allocated_mib(each.processes()) for each in (short, long))
    rounds = [[_processor_us(each, domains) for each in (short, long)] for _ in range(ROUNDS)]
    times_us = map(statistics.median, zip(*rounds, strict=True))
    return [f"{each:.0f}" for each in (after_mib - before_mib, *times_us)]


def _answers(server: Server, names: list[str]) -> list[str]:
    return [str(clients.ask(server, name).answer[0][0]) for name in names]


def main(parser: argparse.ArgumentParser, arguments: list[str]) -> None:
    """Run the command line."""
    parser.add_argument("--domains", type=int, default=120_000)
    parser.add_argument("--workers", nargs="+", type=int, default=[1, 4])
    options = parser.parse_args(arguments)
    domains = [_random_domain("cn") for _ in range(options.domains)]
    names, rows, expected = _new_names(domains, COMPARED), [], list[str]()
    with servers.open_site(0) as site, contextlib.ExitStack() as stack:
        other = site.new_server("regional", machine.free_port())
        words = servers.dnsmasq(site, other, "home", 1)
        more = ["--address=/#/192.0.2.7", "--local-ttl=300"]
        stack.enter_context(servers.running(other, [*words, *more]))
        line = f"server=/{{}}/127.0.0.1#{other.port}\n".format
        for workers in (0, *options.workers):
            with (
                _loaded(site, workers, line("cn")) as (short, _),
                _loaded(site, workers, "".join(map(line, domains))) as (long, load_s),
            ):
                _answers(short, names)  # Both caches get the same contents.
                answers = _answers(long, names)
                expected = expected or answers
                equal = sum(map(str.__eq__, answers, expected, strict=False))
                name = f"dns-node, workers: {workers}" if workers else "dnsmasq"
                rows.append([name, f"{load_s:.1f}", *_compare(short, long, domains), str(equal)])
    print(machine.describe())
    print(table(["server", "loading, s", "added MiB", "µs, one route", "µs, list", "equal"], rows))
