"""Runs steps under a time limit, watches the reactors meanwhile, and collects the figures."""

import contextlib
import signal
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection, HTTPException
from pathlib import Path

from scripts.benchmarks import machine, report
from scripts.benchmarks.hosting.servers import Nameserver

PROBE_S = 0.05
CHECK_S = 0.5


class Interrupted(BaseException):
    """Ends a step early. It is not an Exception, so that loops that retry don't catch it."""


class Sheet:
    """The figures of one part, with a column for each server."""

    def __init__(self, part: str):
        self.part = part
        self.has_failures = False
        self._rows: dict[str, dict[str, str]] = {}

    def add(self, row: str, server: Nameserver, figure: str) -> None:
        """Print *figure* at once, and keep it for the table."""
        print(f"{time.strftime('%T')} {self.part}, {server.name}: {row}: {figure}", flush=True)
        self._rows.setdefault(row, {})[server.name] = figure

    def attempt(
        self, row: str, server: Nameserver, step: Callable[[], str | None], limit_s: float
    ) -> bool:
        """Add the figure that *step* returns, if any, or its failure. Return whether it succeeded.
        The step is interrupted after *limit_s*, and when *server* ends."""
        deadline_s = time.monotonic() + limit_s

        def check(*_: object) -> None:
            has_ended = server.has_ended()
            if has_ended or time.monotonic() > deadline_s:
                signal.setitimer(signal.ITIMER_REAL, 0)
                raise Interrupted("it has ended" if has_ended else f"not done after {limit_s:g} s")

        signal.signal(signal.SIGALRM, check)
        try:
            try:
                signal.setitimer(signal.ITIMER_REAL, CHECK_S, CHECK_S)
                figure = step()
            finally:
                signal.setitimer(signal.ITIMER_REAL, 0)
        except Interrupted as reason:
            failure = str(reason)
        except Exception as error:
            failure = f"{type(error).__name__}: {' '.join(str(error).split())[-200:]}"
        else:
            if figure is not None:
                self.add(row, server, figure)
            return True
        self.add(row, server, f"FAILED, {failure}")
        self.has_failures = True
        return False

    @contextlib.contextmanager
    def watching(self, row: str, server: Nameserver) -> Iterator[None]:
        """Add the longest pause of any node during the block. Peers have no such figure."""
        is_over = threading.Event()
        with ThreadPoolExecutor(len(server.ports)) as threads:
            members = zip(server.processes, server.http_ports, strict=False)
            probes = [threads.submit(_probe, each.pid, port, is_over) for each, port in members]
            try:
                yield
            finally:
                is_over.set()
                if waits := [wait for probe in probes for wait in probe.result()]:
                    wait_ms, busy_ms = (1000 * max(each) for each in zip(*waits, strict=True))
                    figure = f"{wait_ms:,.0f} ms, processor {busy_ms:,.0f} ms"
                    self.add(f"{row}: longest pause", server, figure)

    def table(self) -> str:
        """Return all figures in Markdown."""
        names = list(dict.fromkeys(name for row in self._rows.values() for name in row))
        rows = [
            [row, *(cells.get(name, "–") for name in names)] for row, cells in self._rows.items()
        ]
        return report.table([self.part, *names], rows)


def _probe(supervisor: int, port: int, is_over: threading.Event) -> list[tuple[float, float]]:
    """Ask for ``/health/live`` until *is_over*. Return how long each reply took, and how much
    processor time the reactor's thread used meanwhile. A lost connection counts as endless."""
    waits: list[tuple[float, float]] = []
    try:
        node = next(
            Path(f"/proc/{pid}")
            for pid in machine.family(supervisor)
            if b"dns_node.processes.node" in Path(f"/proc/{pid}/cmdline").read_bytes()
        )
        with contextlib.closing(HTTPConnection("127.0.0.1", port, 120)) as connection:
            while not waits or not is_over.wait(PROBE_S):
                began_s, before_s = time.monotonic(), _main_thread_s(node)
                connection.request("GET", "/health/live")
                connection.getresponse().read()
                waits.append((time.monotonic() - began_s, _main_thread_s(node) - before_s))
    except OSError, HTTPException, StopIteration:
        waits.append((float("inf"), 0.0))
    return waits


def _main_thread_s(process: Path) -> float:
    return int((process / "schedstat").read_text().split()[0]) / 1e9
