"""The queries of browsers, the response codes that they must get, and the load generator."""

import json
import math
import random
import re
import subprocess
import tempfile
from collections.abc import Set
from dataclasses import dataclass
from pathlib import Path
from typing import Literal, NamedTuple

from scripts.benchmarks import machine
from scripts.benchmarks.server import Server

FIRST_ADDRESS = "127.1.0.124"
VIEWS = {"staff": "127.1.0.124/30", "guests": "127.1.0.128/25"}
"""The networks of the clients, whose addresses are consecutive."""

Encryption = Literal["tls", "https"]

_DNSPERF_MODES = {"tls": "dot", "https": "doh"}
_ENCRYPTED_PORTS = {"dns-node": 8531, "unbound": 8532}
_TYPE_WEIGHTS = {"A": 55, "AAAA": 30, "HTTPS": 15}
_MISSING_PREFIX = "old."
_MISSING_SHARE = 0.03
_FAILED_SHARE_MAX = 0.001


class Question(NamedTuple):
    """An absolute name and a type."""

    name: str
    rrtype: str = "A"


class Rcodes(NamedTuple):
    """Numbers of queries by result; *failed* ones got another response code, or no reply."""

    noerror: int
    nxdomain: int
    failed: int = 0

    def matches(self, expected: Rcodes, slow_count: int = 0) -> bool:
        """Return whether these are the *expected* results, except for very few failures.

        *slow_count* more queries may fail: resolvers drop replies that a dead server has delayed.
        """
        return (
            self.noerror <= expected.noerror
            and self.nxdomain <= expected.nxdomain
            and self.failed <= slow_count + sum(expected) * _FAILED_SHARE_MAX
        )


class Replies(NamedTuple):
    """The result of one run of the load generator."""

    rcodes: Rcodes
    qps: float
    p50_us: float = math.nan
    p99_us: float = math.nan
    """Latency is measured only over UDP."""


def encrypted_port(server: Server) -> int:
    """Return the port at which *server* accepts encrypted clients."""
    return _ENCRYPTED_PORTS[server.name]


def draw_questions(sites: list[list[str]], count: int, zipf: float, seed: int) -> list[Question]:
    """Return *count* questions. The popularity of *sites* falls with the exponent *zipf*."""
    rng = random.Random(f"questions {seed}")
    weights = [rank**-zipf for rank in range(1, len(sites) + 1)]
    names = [
        _MISSING_PREFIX + site[0] if rng.random() < _MISSING_SHARE else rng.choice(site)
        for site in rng.choices(sites, weights, k=count)
    ]
    rrtypes = rng.choices(list(_TYPE_WEIGHTS), list(_TYPE_WEIGHTS.values()), k=count)
    return list(map(Question, names, rrtypes, strict=False))


def build_block_list(sites: list[list[str]], size: int) -> list[str]:
    """Return the names of every eighth site, followed by other names up to *size*."""
    # The missing name is listed too, since only some resolvers block the names below an entry.
    names = [name for site in sites[3::8] for name in (*site, _MISSING_PREFIX + site[0])]
    return names + [f"ads{number}.tracker.tla." for number in range(size - len(names))]


def count_slow(questions: list[Question], slow_names: Set[str]) -> int:
    """Return the number of *questions* about the sites that have *slow_names*."""
    return sum(name.removeprefix(_MISSING_PREFIX) in slow_names for name, _ in questions)


def expected_rcodes(questions: list[Question], blocked: Set[str]) -> Rcodes:
    """Return the results that a correct resolver gives."""
    missing = sum(name in blocked or name.startswith(_MISSING_PREFIX) for name, _ in questions)
    return Rcodes(len(questions) - missing, missing)


@dataclass(frozen=True)
class Clients:
    """*count* clients on one *processor*; the load generator has been built in *tools*."""

    tools: Path
    processor: int
    count: int = 8
    encryption: Encryption | None = None

    def ask(self, server: Server, questions: list[Question], rate_qps: float = 0) -> Replies:
        """Send *questions* at *rate_qps*, or else as fast as they are answered."""
        if self.encryption:
            return self._ask_with_dnsperf(server, questions, rate_qps, self.encryption)
        pace = ["-r", str(rate_qps), "-q", "4096"] if rate_qps else ["-q", str(max(64, self.count))]
        words = [
            str(self.tools / "load"), "-p", str(server.port), "-n", str(len(questions)),
            "-b", FIRST_ADDRESS, "-c", str(self.count), "-l", "300", "-t", "3000", "-e", "-i",
        ]  # fmt: skip
        found = json.loads(self._run([*words, *pace], questions))
        failed = len(questions) - found["noerror"] - found["nxdomain"]
        rcodes = Rcodes(found["noerror"], found["nxdomain"], failed)
        return Replies(rcodes, found["qps"], found["p50_us"], found["p99_us"])

    def _ask_with_dnsperf(
        self, server: Server, questions: list[Question], rate_qps: float, encryption: Encryption
    ) -> Replies:
        words = [
            "dnsperf", "-s", "127.0.0.1", "-p", str(encrypted_port(server)), "-n", "1", "-e",
            "-m", _DNSPERF_MODES[encryption], "-c", str(self.count), "-q", "64", "-t", "3",
        ]  # fmt: skip
        if rate_qps:
            words += ["-Q", str(round(rate_qps))]
        report = self._run(words, questions)
        counts = dict(re.findall(r"(NOERROR|NXDOMAIN) (\d+) \(", report))
        noerror = int(counts.get("NOERROR", 0))
        nxdomain = int(counts.get("NXDOMAIN", 0))
        rcodes = Rcodes(noerror, nxdomain, len(questions) - noerror - nxdomain)
        return Replies(rcodes, float(re.findall(r"per second: +([\d.]+)", report)[0]))

    def _run(self, generator: list[str], questions: list[Question]) -> str:
        """Run the command *generator* with a file of *questions*, and return its output."""
        with tempfile.NamedTemporaryFile("w", dir=self.tools) as file:
            file.writelines(f"{name} {rrtype}\n" for name, rrtype in questions)
            file.flush()
            words = ["taskset", "-c", str(self.processor), *generator, "-d", file.name]
            with subprocess.Popen(words, stdout=subprocess.PIPE, start_new_session=True) as process:
                try:
                    machine.prefer(process.pid)
                    return process.communicate()[0].decode()
                finally:
                    process.kill()
