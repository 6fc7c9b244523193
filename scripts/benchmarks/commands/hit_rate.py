"""The hit rate of the cache, with and without prefetching, beside Unbound and an ideal cache."""

import argparse
import contextlib
import itertools
import os
import socket
import sys
import time

from scripts.benchmarks import machine, peers, report, resolvers, zipf_trace
from scripts.benchmarks.server import Server
from scripts.benchmarks.zipf_trace import (
    NAMES,
    ORIGIN,
    PREFETCH_SHARE,
    SPEED,
    Trace,
    steady_hit_rate,
)
from tests import needs

DURATION_S = 600
"""Of the trace, in its own time.  The first half fills the caches, the second is counted."""

_TIMEOUT_S = 1.0
_TURN_S = 0.004
_BURST_MAX = 100
"""Questions of one turn; more could overflow a resolver's socket after a stall."""

_SUFFIX = b"".join(bytes([len(label)]) + label.encode() for label in ORIGIN.split("."))


def main(parser: argparse.ArgumentParser, arguments: list[str]) -> None:
    """Run the command line."""
    parser.add_argument("--rate", type=int, default=1000, help="questions per second of the trace")
    parser.add_argument("--names", type=int, default=NAMES, help="number of names to draw from")
    options = parser.parse_args(arguments)
    if missing := needs.missing("nsd", "unbound"):
        sys.exit(f"bench hit-rate: programs are missing. On Debian: {needs.how_to_get(*missing)}")
    processors = sorted(os.sched_getaffinity(0))
    os.sched_setaffinity(0, {processors[-1]})
    trace = zipf_trace.make(options.rate, options.names, DURATION_S)
    with machine.workplace() as directory, contextlib.ExitStack() as stack:
        zone = trace.write_zone(directory)
        upstream = peers.start("nsd", zone, directory, str(processors[-1]))
        stack.callback(upstream.stop)
        servers = {}
        for name, prefetch in itertools.product(["unbound", "dns-node"], [False, True]):
            server = resolvers.start(name, zone, upstream, directory, str(processors[0]), prefetch)
            stack.callback(server.stop)
            servers[server] = prefetch
        print(f"{machine.describe()}\n\n{measure(trace, servers)}")


def measure(trace: Trace, servers: dict[Server, bool]) -> str:
    """Return the tables; *servers* says of each whether it prefetches."""
    half = len(trace.questions) // 2
    play(trace.questions[:half], trace.rate * SPEED, list(servers))
    before = [resolvers.count(server) for server in servers]
    answered, late_s = play(trace.questions[half:], trace.rate * SPEED, list(servers))
    after = [resolvers.count(server) for server in servers]
    asked, rows = len(trace.questions) - half, []
    ideal = {is_on: trace.ideal_hit_rate(half, PREFETCH_SHARE * is_on) for is_on in (False, True)}
    for (server, is_on), old, new, count in zip(
        servers.items(), before, after, answered, strict=True
    ):
        rows.append([
            server.name, "on" if is_on else "off", f"{(new.hits - old.hits) / asked:.1%}",
            f"{ideal[is_on]:.1%}", f"{(new.fetches - old.fetches) / asked:.1%}", str(asked - count),
        ])  # fmt: skip
    head = ["resolver", "prefetching", "hits", "ideal cache", "fetches per question", "unanswered"]
    return (
        f"{trace.rate:,} questions per second for {len(trace.ttls_s):,} names, from "
        f"{DURATION_S // 2} to {DURATION_S} s after a start with an empty cache.\n"
        f"Played {SPEED} times as fast, with TTLs divided by {SPEED}; at most {late_s:.2f} s "
        "behind schedule.\n"
        f"{report.table(head, rows)}\n\n"
        "Computed, not measured: hits of the ideal cache after days, without / with prefetching.\n"
        f"{_steady_table()}"
    )


def play(questions: list[int], rate: int, servers: list[Server]) -> tuple[list[int], float]:
    """Ask all *servers* the *questions*, *rate* per second.  Return how many answers each gave, and
    by how much a question was late at most."""
    with contextlib.ExitStack() as stack:
        links = [stack.enter_context(_connect(server)) for server in servers]
        answered, late_s, sent, began_s = [0] * len(links), 0.0, 0, time.monotonic()
        while min(answered, default=len(questions)) < len(questions):
            now_s = time.monotonic() - began_s
            if sent == len(questions) and now_s > sent / rate + late_s + _TIMEOUT_S:
                break
            due = min(int(now_s * rate), sent + _BURST_MAX, len(questions))
            queries = [_query(place, questions[place]) for place in range(sent, due)]
            late_s = max(late_s, now_s - sent / rate) if queries else late_s
            sent = due
            for place, link in enumerate(links):
                for query in queries:
                    link.send(query)
                answered[place] += _take_answers(link)
            time.sleep(_TURN_S)
    return answered, late_s


def _connect(server: Server) -> socket.socket:
    link = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    link.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4 << 20)
    link.connect(("127.0.0.1", server.port))
    return link


def _query(place: int, name: int) -> bytes:
    header = (place & 0xFFFF).to_bytes(2) + b"\1\0\0\1\0\0\0\0\0\0"
    return header + b"\x08n%07d%b\0\0\1\0\1" % (name, _SUFFIX)


def _take_answers(link: socket.socket) -> int:
    count = 0
    with contextlib.suppress(BlockingIOError):
        while True:
            count += link.recv(512, socket.MSG_DONTWAIT)[7] > 0
    return count


def _steady_table() -> str:
    counts = (30_000, NAMES, 3_000_000)
    rows = [
        [f"{rate:,}"] + [
            f"{steady_hit_rate(rate, names, 0):.1%} / "
            f"{steady_hit_rate(rate, names, PREFETCH_SHARE):.1%}" for names in counts
        ]
        for rate in (7, 100, 1000, 3000, 10_000, 100_000)
    ]  # fmt: skip
    return report.table(["questions/s", *(f"{names:,} names" for names in counts)], rows)
