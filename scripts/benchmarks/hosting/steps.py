"""The measurements that the parts share."""

import argparse
import itertools
import random
import statistics
import time
from collections.abc import Callable, Iterable
from pathlib import Path

from scripts.benchmarks import machine
from scripts.benchmarks.hosting.customers import Customers
from scripts.benchmarks.hosting.servers import Knot, Nameserver, Nodes, PowerDns
from scripts.benchmarks.hosting.sheet import Sheet
from scripts.benchmarks.real_cluster import answers, until

CALM_SHARE = 0.03
"""A server is calm when each member uses less than this share of a core for `CALM_S` seconds."""
CALM_S = 3
TAIL_S = 0.5
"""Work that follows a change within this time counts for the change."""

_numbers = itertools.count()
_rng = random.Random(1)


def await_answers(ports: list[int], names: list[str], step_s: float = 0.002) -> float:
    """Wait until each of *names* has an address at one of *ports*, which take turns. Return the
    time at which the last missing one appeared, which leaves out the checks after that."""
    appeared_s = None
    for port, name in zip(itertools.cycle(ports), names):
        labels = b"".join(bytes([len(label)]) + label for label in name.encode().split(b"."))
        is_late = appeared_s is None
        while True:
            try:
                answers(port, labels + b"\0\0\1\0\1")
                break
            except (OSError, ValueError) as error:
                is_late |= not isinstance(error, TimeoutError)
                time.sleep(step_s)
        if is_late:
            appeared_s = time.monotonic()
    return appeared_s or time.monotonic()


def await_name(server: Nameserver, name: str) -> None:
    """Wait until all members of *server* have an address for *name*."""
    await_answers(server.ports, [name] * len(server.ports), 0.005)


def shares(server: Nameserver, seconds: float) -> list[float]:
    """Return the share of a core that each member of *server* uses in the next *seconds*."""
    before_s, began_s = server.spent_s(), time.monotonic()
    time.sleep(seconds)
    pairs = zip(server.spent_s(), before_s, strict=True)
    return [(after - before) / (time.monotonic() - began_s) for after, before in pairs]


def each(values: Iterable[float], unit: str, digits: int = 0) -> str:
    """Return a figure that has one value for each member."""
    return " / ".join(f"{value:,.{digits}f}" for value in values) + f" {unit}"


class Steps:
    """Measures servers of *customers*, and writes the figures to *sheet*."""

    def __init__(self, sheet: Sheet, customers: Customers, options: argparse.Namespace):
        self.sheet, self.customers, self.options = sheet, customers, options

    def attempt(self, row: str, server: Nameserver, step: Callable[[], str | None]) -> bool:
        """Run a *step* that concerns few zones. Return whether it succeeded."""
        return self.sheet.attempt(row, server, step, self.options.step_limit)

    def fill(
        self, row: str, server: Nameserver, begin: Callable[[], None], names: list[str],
        secondary: Nameserver | None = None,
    ) -> bool:  # fmt: skip
        """Measure from *begin* until *server*, or its *secondary*, answers for all *names*. Return
        whether it does."""
        ports = (secondary or server).ports

        def step() -> str:
            before_s, began_s = server.spent_s() or [0.0], time.monotonic()
            with self.sheet.watching(row, server):
                begin()
                took_s = await_answers(ports, _rng.sample(names, len(names)), 0.05) - began_s
            used_s = (a - b for a, b in zip(server.spent_s(), before_s, strict=True))
            return f"{took_s:,.1f} s, processor {each(used_s, 's', 1)}"

        return self.sheet.attempt(row, server, step, self.options.bulk_limit)

    def settle(self, row: str, server: Nameserver) -> None:
        """Measure how long *server* stays busy. If it does not calm down, the run goes on."""

        def step() -> str:
            began_s = busy_s = time.monotonic()
            while time.monotonic() < busy_s + min(CALM_S, self.options.idle):
                if busy_s > began_s + self.options.settle:
                    return f"still busy after {self.options.settle:g} s"
                if max(shares(server, 1)) > CALM_SHARE:
                    busy_s = time.monotonic()
            return f"{busy_s - began_s:.0f} s"

        with self.sheet.watching(row, server):
            self.sheet.attempt(row, server, step, self.options.settle + 60)

    def idle(self, row: str, server: Nameserver) -> None:
        """Measure the share of a core at rest. Peers have no periodic work, and get less time."""
        seconds = self.options.idle / (1 if isinstance(server, Nodes) else 4)

        def step() -> str:
            server.idle_shares = shares(server, seconds)
            return each((100 * share for share in server.idle_shares), "% of a core", 2)

        self.sheet.attempt(row, server, step, seconds + 60)

    def memory(self, row: str, server: Nameserver) -> None:
        """Measure the memory of each member, without and with mapped files."""
        families = [machine.family(process.pid) for process in server.processes]
        self.sheet.add(row, server, each(map(machine.allocated_mib, families), "MiB"))
        whole = (one.own_mib + one.store_mib for one in map(machine.memory, families))
        self.sheet.add(f"{row}, with mapped files", server, each(whole, "MiB"))

    def disk(self, server: Nameserver) -> None:
        """Measure the space on disk of each member."""

        def size_mib(folder: Path) -> float:
            return sum(path.lstat().st_blocks for path in folder.rglob("*")) / 2048

        def step() -> str:
            sizes = list(map(size_mib, server.data))
            return each(sizes if isinstance(server, Nodes) else [sum(sizes)], "MiB")

        self.attempt("disk", server, step)

    def repeat(
        self, row: str, server: Nameserver, work: Callable[[], None], times: int, gap_s: float = 0
    ) -> None:
        """Measure the duration of *work*, and the processor time that it costs *server*. The probe
        for pauses would add to that time, so it watches an extra round, which comes first."""

        def timed() -> float:
            began_s = time.monotonic()
            work()
            return time.monotonic() - began_s

        def step() -> str:
            with self.sheet.watching(row, server):
                took_s = [timed()]
                time.sleep(TAIL_S)
            before_s, began_s = server.spent_s(), time.monotonic()
            for _ in range(times):
                time.sleep(gap_s)
                took_s.append(timed())
            time.sleep(TAIL_S)
            members = zip(server.spent_s(), before_s, server.idle_shares, strict=True)
            passed_s = time.monotonic() - began_s
            used_ms = (max(0, a - b - idle * passed_s) * 1000 / times for a, b, idle in members)
            median_ms, most_ms = statistics.median(took_s) * 1000, max(took_s) * 1000
            return f"{median_ms:,.0f} ms (most {most_ms:,.0f}), processor {each(used_ms, 'ms', 1)}"

        self.attempt(row, server, step)

    def change(self, primary: Nameserver, server: Nameserver) -> None:
        """Change a random zone at *primary*, and wait until *server* has the change."""
        zone = self.customers.name(_rng.randrange(self.customers.count))
        name = f"new{next(_numbers)}.{zone}"
        primary.change(zone, name)
        await_name(server, name)

    def add_zone(self, primary: Nodes | Knot, secondary: Nameserver) -> None:
        """Create a zone at *primary*, and wait until *secondary* has it."""
        zone = f"new{next(_numbers)}.{self.customers.domain}"
        primary.add_zone(zone)
        await_name(secondary, zone)

    def search(self, server: Nodes | PowerDns) -> None:
        """Search all zones for the name of one."""
        if not server.search(self.customers.name(self.customers.count // 2)):
            raise LookupError("the search found nothing")

    def restart(self, server: Nameserver, primary: Nameserver) -> bool:
        """Measure a restart, up to a first change at *primary*. Return whether *server* is back."""
        began_s = 0.0

        def to_first_answer() -> str:
            nonlocal began_s
            server.stop()
            began_s = time.monotonic()
            server.start()
            await_name(server, self.customers.name(self.customers.count - 1))
            return f"{time.monotonic() - began_s:.1f} s"

        def to_first_change() -> str:
            until(lambda: self.change(server, server), self.options.step_limit)
            return f"{time.monotonic() - began_s:.1f} s"

        def to_readiness() -> str:
            server.await_ready()
            return f"{time.monotonic() - began_s:.1f} s"

        if not self.attempt("restart, to the first answer", server, to_first_answer):
            return False
        if primary is server:
            return self.attempt("restart, to the first change", server, to_first_change)
        return self.attempt("restart, until changes are accepted", server, to_readiness)
