"""The memory and the disk of a node at home, in each month of a simulated year. Needs root.

The node's clocks move ahead in steps. Each step has a new block list, changes in a signed zone,
queries over UDP, TLS and HTTPS, and a visit to the web page. The run fails if one has no effect.
"""

import argparse
import random
import subprocess
import sys
import time
from pathlib import Path

import dns.dnssec

from scripts.benchmarks import machine
from scripts.benchmarks.browsing.clients import Question
from scripts.benchmarks.footprint import clients, servers
from scripts.benchmarks.footprint.servers import ENCRYPTED_PORTS, HOSTS, PORTS, Site
from scripts.benchmarks.real_cluster import until
from scripts.benchmarks.report import table
from scripts.benchmarks.server import Server
from tests.end_to_end.clocks import set_clock

STEPS_PER_MONTH = 6
STEP_S = 365 * 86_400 // 12 // STEPS_PER_MONTH
CHANGES = 5
POPULAR_QUERIES = 2000
NEW_NAMES = 1000
CONNECTIONS = 30
QUERIES_PER_CONNECTION = 5
ZONE = "home.example"
ROUTER, UNCHANGED = (f"{host}.{ZONE}" for host in HOSTS[:2])
HEAD = ["month", "memory (MiB)", "disk (MiB)", "of that, the store (MiB)"]


class Clock:
    """The clock of the processes that preload *library*, which is built in *directory*."""

    def __init__(self, directory: Path):
        self.library = str(directory / "clock.so")
        self._file = directory / "clock"
        self._passed_s = 0
        self.advance(0)
        source = Path(servers.__file__).with_name("clock.c")
        options = ["-shared", "-fPIC", f'-DCLOCK_FILE="{self._file}"', "-o", self.library]
        subprocess.run(["cc", *options, str(source)], check=True)

    @property
    def now_s(self) -> float:
        """The simulated time."""
        return time.time() + self._passed_s

    def advance(self, seconds: int) -> None:
        """Let *seconds* pass at once."""
        self._passed_s += seconds
        set_clock(self._file, self._passed_s)


class Household:
    """The users of *node*, with the *token* of an administrator."""

    def __init__(self, site: Site, node: Server, clock: Clock, token: str):
        self._site = site
        self._node = node
        self._clock = clock
        self._token = token
        self._rng = random.Random(1)

    def step(self, number: int) -> None:
        """Let some days pass, use the node, and check that it has done its work."""
        newly_blocked = f"ads.step{number}.example"
        self._site.publish_list(newly_blocked)
        self._clock.advance(STEP_S)
        clients.wait_until_blocked(self._node, newly_blocked)
        until(lambda: self._validated_address(UNCHANGED))
        for change in range(CHANGES):
            address = f"198.51.100.{(number * CHANGES + change) % 254 + 1}"
            reply = clients.fetch(f"/nic/update?hostname={ROUTER}&myip={address}", self._token)
            assert self._validated_address(ROUTER) == address, reply
        self._browse(number)
        clients.visit_page(self._token)

    def _validated_address(self, name: str) -> str:
        keys, _ = clients.ask(self._node, ZONE, "DNSKEY").answer
        addresses, signatures = clients.ask(self._node, name).answer
        dns.dnssec.validate(addresses, signatures, {keys.name: keys}, now=self._clock.now_s)
        return str(addresses[0])

    def _browse(self, number: int) -> None:
        for mode, port in ("dot", ENCRYPTED_PORTS["tls"]), ("doh", ENCRYPTED_PORTS["https"]):
            questions = self._popular(CONNECTIONS * QUERIES_PER_CONNECTION)
            clients.play(self._node, questions, f"-m {mode} -p {port} -c {CONNECTIONS}")
        suffix = f"cdn{number}.example"
        new = [Question(f"edge{each}.{suffix}") for each in range(NEW_NAMES)]
        clients.play(self._node, self._popular(POPULAR_QUERIES) + new)
        until(lambda: self._check_logged(suffix))

    def _popular(self, count: int) -> list[Question]:
        return clients.home_questions(self._rng, self._site.blocked, count)

    def _check_logged(self, name: str) -> None:
        time.sleep(0.25)
        latest = clients.fetch("/v1/queries?stored=true", self._token)
        assert name.encode() in latest, f"{name} is not in the query log"


def _disk_mib(directory: Path) -> float:
    # The exit status is ignored, because files may vanish meanwhile.
    report = subprocess.run(["du", "-sk", directory], capture_output=True, check=False).stdout
    return int(report.split()[0]) / 1024


def _measure_row(node: Server, month: int) -> list[str]:
    clients.wait_until_idle(node)
    data = node.directory / "data"
    figures = machine.allocated_mib(node.processes()), _disk_mib(data), _disk_mib(data / "store")
    row = [str(month), *(f"{figure:.1f}" for figure in figures)]
    print(*row, file=sys.stderr)
    return row


def _lasting_processes(node: Server) -> set[int]:
    titles = ("dns-worker", "dns-node")
    return {pid for pid in node.processes() if machine.title(pid).startswith(titles)}


def simulate(site: Site, workers: int, months: int) -> list[list[str]]:
    """Return the figures of `HEAD` at the start, and after each month."""
    node, clock = site.new_server("dns-node"), Clock(site.directory)
    words = servers.dns_node(site, node, "home+devices", workers, PORTS | ENCRYPTED_PORTS)
    with servers.running(node, words, LD_PRELOAD=clock.library):
        clients.wait_until_blocked(node, site.blocked[-1])
        path = servers.write_zone(node.directory, ZONE)
        token = clients.administer(node, f"LOAD {path}", f"DNSSEC {ZONE} on", clients.ADD_DEVICE)
        household, rows = Household(site, node, clock, token), [_measure_row(node, 0)]
        lasting = _lasting_processes(node)
        for month in range(months):
            for step in range(STEPS_PER_MONTH):
                household.step(month * STEPS_PER_MONTH + step)
            assert all(map(machine.is_running, lasting)), "a restart would hide any growth"
            rows.append(_measure_row(node, month + 1))
    return rows


def main(parser: argparse.ArgumentParser, arguments: list[str]) -> None:
    """Run the command line."""
    parser.add_argument("--workers", type=int, default=4)
    parser.add_argument("--months", type=int, default=12)
    parser.add_argument("--blocked", type=int, default=300_000, help="names in the block list")
    options = parser.parse_args(arguments)
    with servers.open_site(options.blocked) as site:
        rows = simulate(site, options.workers, options.months)
    print(f"{machine.describe()}\nworkers: {options.workers}\n\n{table(HEAD, rows)}")
