"""Workers that answer write no cache line in common, so more of them don't slow each other down.

Each of two workers gets the same queries while the node's other processes are stopped.  The tests
compare the memory that both can write, before and after.  This misses a write that is undone in
between, as in LMDB's table of readers, so one test looks at where the readers stand.
"""

import os
import re
import signal
import socket
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

import dns.message
import dns.rcode
import pytest

from dns_node.dns.answer.block_layout import AREA_SIZE_OCTETS, AREAS_AT, CELLS_AT
from tests.end_to_end.cluster import Cluster
from tests.end_to_end.test_recursion import settings
from tests.end_to_end.waiting import eventually
from tests.resolver.pipeline.upstream import Upstream

pytestmark = [pytest.mark.long, pytest.mark.needs("root")]  # to read the workers' memory

BLOCK, READERS = "memfd:dns-node-limits", "lock.mdb"
LINE_OCTETS = {BLOCK: 128, READERS: 64, "memfd:dns-node-resolver": 128}
"""Some processors fetch lines in pairs; but LMDB gives each reader only 64 octets."""

EXEMPT, LIMITED = "127.0.0.1", "127.0.1.1"
OWN = [("example.com", "SOA"), ("example.com", "MX"), ("missing.example.com", "A")]
CACHED = [("www.elsewhere.example", "A"), ("no.elsewhere.example", "A")]

Line = tuple[str, int]
"""The name of a mapping, and an offset in it."""


@dataclass(frozen=True)
class Worker:
    """A worker's process, and by source address a socket whose queries the kernel gives to it."""

    pid: int
    clients: dict[str, socket.socket]


def ask(client: socket.socket, name: str, rrtype: str) -> None:
    client.send(dns.message.make_query(name, rrtype, use_edns=0).to_wire())
    rcode = dns.message.from_wire(client.recv(4096)).rcode()
    assert rcode in (dns.rcode.NOERROR, dns.rcode.NXDOMAIN)


def shared_mappings(pid: int) -> dict[str, tuple[str, int, int]]:
    """Return name, start and end of the shared writable mappings of *pid*, by device and inode."""
    pattern = r"^(\w+)-(\w+) .w.s \w+ (\S+ \d+) *(\S*)"
    found = re.findall(pattern, Path(f"/proc/{pid}/maps").read_text(), re.MULTILINE)
    return {file: (Path(path).name, int(a, 16), int(b, 16)) for a, b, file, path in found}


def common_memory(pid: int, other: int) -> dict[str, bytes]:
    """Return the contents of the mappings that both processes can write, by name."""
    theirs = shared_mappings(other)
    with open(f"/proc/{pid}/mem", "rb") as memory:
        return {
            name: os.pread(memory.fileno(), end - start, start)
            for file, (name, start, end) in shared_mappings(pid).items()
            if file in theirs
        }


@contextmanager
def stopped(*pids: int) -> Iterator[None]:
    def states() -> set[str]:
        files = [file for pid in pids for file in Path(f"/proc/{pid}/task").glob("*/stat")]
        return {file.read_text().rpartition(")")[2].split()[0] for file in files}

    with ExitStack() as stack:
        for pid in pids:
            os.kill(pid, signal.SIGSTOP)
            stack.callback(os.kill, pid, signal.SIGCONT)
        eventually(lambda: states() == {"T"}, 10, "the processes to stop", ignore=(OSError,))
        yield


class Pair:
    """A running node with two workers."""

    def __init__(self, cluster: Cluster, stack: ExitStack):
        self._cluster = cluster
        self.workers = [Worker(pid, {}) for pid in cluster.processes[0].workers()]
        for address in (EXEMPT, LIMITED):
            while not all(address in worker.clients for worker in self.workers):
                client = stack.enter_context(socket.socket(type=socket.SOCK_DGRAM))
                client.bind((address, 0))
                client.connect(("127.0.0.1", cluster.ports[0]))
                client.settimeout(20)
                before = self._queries()
                ask(client, *OWN[0])
                [pid] = [pid for pid, count in self._queries().items() if count > before[pid]]
                next(one for one in self.workers if one.pid == pid).clients[address] = client

    def _queries(self) -> dict[int, int]:
        def counts() -> dict[int, int] | None:
            text = self._cluster.say(0, "STATUS", "full").out
            found = re.findall(r"worker \d+:.*?pid (\d+).*?queries (\d+)", text)
            return {int(pid): int(count) for pid, count in found} if len(found) == 2 else None

        return eventually(counts, 20, "both workers in STATUS")

    def written(self, address: str, questions: list[tuple[str, str]]) -> list[set[Line]]:
        """Return for each worker the lines that change while it alone answers *questions*."""
        return [
            self._written(worker, other, address, questions)
            for worker, other in (self.workers, self.workers[::-1])
        ]

    def _written(
        self, worker: Worker, other: Worker, address: str, questions: list[tuple[str, str]]
    ) -> set[Line]:
        with stopped(other.pid, self._cluster.processes[0].pid_of("node")):
            before = common_memory(worker.pid, other.pid)
            for question in questions * 50:
                ask(worker.clients[address], *question)
            after = common_memory(worker.pid, other.pid)
        return {
            (name, at)
            for name, size in LINE_OCTETS.items()
            if before[name] != after[name]
            for at in range(0, len(before[name]), size)
            if before[name][at : at + size] != after[name][at : at + size]
        }


@pytest.fixture(scope="module")
def pair(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Pair]:
    with ExitStack() as stack:
        limits = {"exempt": [EXEMPT], "answers_per_s": 100_000, "octets_per_s": 100_000_000}
        upstream = stack.enter_context(Upstream(ttl_s=3600))
        keys = {**settings(upstream, clients=(EXEMPT,)), "rate_limit": limits}
        cluster = Cluster(tmp_path_factory.mktemp("pair"), nodes=1, workers=2, settings=keys)
        stack.callback(cluster.stop)
        yield Pair(cluster.start_all(), stack)


def test_workers_can_both_write_only_the_block_the_cache_and_the_table_of_readers(
    pair: Pair,
) -> None:
    assert common_memory(*(worker.pid for worker in pair.workers)).keys() == LINE_OCTETS.keys()


@pytest.mark.parametrize("questions", [OWN, CACHED], ids=["zones", "cache"])
def test_no_line_is_written_by_both_workers(pair: Pair, questions: list[tuple[str, str]]) -> None:
    # The first rounds fill the caches, including the shared one.
    eventually(
        lambda: not set.intersection(*pair.written(EXEMPT, questions)),
        20, "a round without a common line",
    )  # fmt: skip


def test_each_worker_has_its_own_lines_in_the_table_of_readers(pair: Pair) -> None:
    table = common_memory(*(worker.pid for worker in pair.workers))[READERS]
    # A reader begins with the transaction number that it writes; its process id follows.
    owners = {4 * number - 8: pid for number, pid in enumerate(memoryview(table).cast("i"))}
    first, second = (
        {at // LINE_OCTETS[READERS] for at, pid in owners.items() if pid == worker.pid}
        for worker in pair.workers
    )
    assert first and second and not first & second


def test_workers_share_only_the_accounts_of_a_client_that_has_a_rate_limit(pair: Pair) -> None:
    def only_accounts() -> set[Line] | None:
        common = set.intersection(*pair.written(LIMITED, OWN))
        is_true = all(name == BLOCK and CELLS_AT <= at < AREAS_AT for name, at in common)
        return common if is_true else None

    accounts = eventually(only_accounts, 20, "a round in which only accounts are common")
    assert len(accounts) <= len(OWN) + 1  # one for each answer, and one for the octets


def test_the_areas_of_the_workers_begin_at_lines_of_their_own() -> None:
    assert AREAS_AT % LINE_OCTETS[BLOCK] == AREA_SIZE_OCTETS % LINE_OCTETS[BLOCK] == 0
