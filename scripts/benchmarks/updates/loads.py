"""Sends changes to a server, and measures what each of them costs."""

import re
import socket
import subprocess
import sys
import tempfile
import time
import uuid
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass
from functools import cache

import dns.rcode
import dns.update

from scripts.benchmarks.updates.lines import make_lines
from scripts.benchmarks.updates.servers import ZONE, Target

RATE_MAX = 20_000
"""The number of names that dnsperf gets for each second, so that it adds none twice."""
TIMEOUT_S = 30.0
BURST_S = 0.1
CHANGE_S = 0.015
"""While calls are counted, a burst gets `BURST_S`, and `CHANGE_S` for each of its changes."""
LATE_FACTOR = 1.25
COUNTED_LINES_MAX = 300
_PLACEHOLDER = b"placeholder"


@dataclass(frozen=True)
class Figures:
    """The result of one load. *cost* is the processor time in ms or the number of calls, for one
    change and by place. *mean_ms* is the mean time until a reply, if that is known."""

    cost: dict[str, float]
    rate: float = 0.0
    mean_ms: float = 0.0
    is_late: bool = False
    """Whether the nodes fell behind the schedule, which adds calls of timers to the count."""

    @property
    def total(self) -> float:
        """The cost of all places together."""
        return sum(self.cost.values())


def warm_up(target: Target) -> None:
    """Have *target* start the processes and import the code that it needs for changes."""
    for count in (1, 8, 1):
        _send_burst(target, count)
        target.pipe(make_lines(ZONE, count))


def time_updates(target: Target, clients: int, seconds: int) -> Figures:
    """Have *clients* send updates as fast as they are answered."""
    if clients == 1:
        return _time_one_client(target, seconds)
    prefix = uuid.uuid4().hex[:8]
    with tempfile.NamedTemporaryFile("w") as file:
        for number in range(RATE_MAX * seconds):
            address = f"10.{number >> 16 & 255}.{number >> 8 & 255}.{number & 255}"
            file.write(f"{ZONE}\nadd h{prefix}-{number} 300 A {address}\nsend\n")
        file.flush()
        options = f"-u -s 127.0.0.1 -p {target.port} -n 1 -c {clients} -q {clients} -l {seconds}"
        before = target.spent_ns()
        text = subprocess.check_output(["dnsperf", *options.split(), "-d", file.name], text=True)
        spent_ns = target.spent_ns() - before
    count, rate, mean_s = (
        float(match[1]) if (match := re.search(rf"{what}:\s+([\d.]+)", text)) else 0.0
        for what in ("Updates completed", "Updates per second", r"Average Latency \(s\)")
    )
    if not re.search(rf"Response codes:\s+NOERROR {count:.0f} ", text):
        sys.exit(f"bench updates: {target.name} did not accept every update:\n{text}")
    return Figures(_divide(spent_ns, count * 1e6), rate, mean_s * 1000)


def _time_one_client(target: Target, seconds: int) -> Figures:
    # With one update in flight, dnsperf often pauses between a reply and the next update.
    before, began_s, count = target.spent_ns(), time.perf_counter(), 0
    while (elapsed_s := time.perf_counter() - began_s) < seconds:
        _send_burst(target, 1)
        count += 1
    cost = _divide(target.spent_ns() - before, count * 1e6)
    return Figures(cost, count / elapsed_s, elapsed_s * 1000 / count)


def time_lines(target: Target, count: int) -> Figures:
    """Pipe *count* lines, and wait for the last reply."""
    lines = make_lines(ZONE, count)
    before, began_s = target.spent_ns(), time.perf_counter()
    target.pipe(lines)
    rate = count / (time.perf_counter() - began_s)
    return Figures(_divide(target.spent_ns() - before, count * 1e6), rate)


def count_updates(target: Target, clients: int, seconds: int) -> Figures:
    """Count the calls while *clients* send their updates together, for about *seconds*."""
    bursts = max(1, round(seconds / (BURST_S + clients * CHANGE_S)))
    return _count(target, lambda: _send_burst(target, clients), clients, bursts)


def count_lines(target: Target, count: int) -> Figures:
    """Count the calls for up to *count* piped lines."""
    lines = make_lines(ZONE, min(count, COUNTED_LINES_MAX))
    return _count(target, lambda: target.pipe(lines), len(lines), 1)


def _count(target: Target, send: Callable[[], None], size: int, bursts: int) -> Figures:
    """Count the calls while *send* makes *bursts* of *size* changes, on a fixed schedule.

    At full speed, a slower machine would add more heartbeats and background tasks to each change.
    The schedule leaves time to spare, so that their share stays nearly the same.
    """
    interval_s = BURST_S + size * CHANGE_S
    before, began_s = target.calls(), time.perf_counter()
    for number in range(1, bursts + 1):
        send()
        time.sleep(max(0.0, began_s + number * interval_s - time.perf_counter()))
    is_late = time.perf_counter() - began_s > LATE_FACTOR * bursts * interval_s
    return Figures(_divide(target.calls() - before, bursts * size), is_late=is_late)


@cache
def _template() -> bytes:
    update = dns.update.UpdateMessage(ZONE)
    update.add(_PLACEHOLDER.decode(), 300, "A", "192.0.2.1")
    return update.to_wire()


def _compose_update(message_id: int) -> bytes:
    """Return an update that adds a new name. dnspython would take as long as BIND's reply."""
    label = uuid.uuid4().hex[: len(_PLACEHOLDER)].encode()
    return message_id.to_bytes(2) + _template()[2:].replace(_PLACEHOLDER, label)


def _send_burst(target: Target, count: int) -> None:
    messages = [_compose_update(number) for number in range(count)]
    with socket.socket(type=socket.SOCK_DGRAM) as client:
        client.settimeout(TIMEOUT_S)
        client.connect(("127.0.0.1", target.port))
        for message in messages:
            client.send(message)
        for _ in messages:
            if rcode := dns.rcode.from_flags(int.from_bytes(client.recv(4096)[2:4]), 0):
                sys.exit(f"bench updates: {target.name} answered {dns.rcode.to_text(rcode)}.")


def _divide(amounts: Counter[str], divisor: float) -> dict[str, float]:
    return {place: amount / divisor for place, amount in amounts.items()}
