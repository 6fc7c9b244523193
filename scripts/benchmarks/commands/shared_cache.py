"""A worker with empty caches, with and without a shared cache.

One client asks one question after the other.  All other names come from a server that takes 20 ms,
as if it were on the Internet.  First the questions follow Zipf's law, and another worker has
resolved all names before.  Then every name is new, so the shared cache can only cost time: while
Redis is well, killed, slow and full.
"""

import argparse
import contextlib
import itertools
import os
import random
import statistics
import time
from collections.abc import Iterable, Iterator
from pathlib import Path

from dns_node.diagnostics.printable import say
from scripts.benchmarks import machine
from tests.dns.answer.dict_view import zone_from_text
from tests.integrations.shared_cache.servers import RedisServer, SlowWay
from tests.integrations.shared_cache.workers import await_use, worker_at
from tests.resolver.pipeline.clients import ask
from tests.resolver.pipeline.upstream import Upstream, stub
from tests.transports.worker_process import WorkerProcess, fill

SERVER_S = 0.02
WAIT_MS = 5
_places = itertools.count()


def make_place(folder: Path) -> Path:
    """Return a new data directory."""
    place = folder / f"node-{next(_places)}"
    place.mkdir()
    fill(place, zone_from_text("ours.", "@ SOA . . 1 2 3 4 60\n@ NS ns\nns A 192.0.2.53\n", 1))
    return place


def measure(what: str, worker: WorkerProcess, server: Upstream, names: Iterable[str]) -> None:
    """Ask for *names*, and print how long that took and how many the server had to answer."""
    names, server.asked[:], took_ms, before = list(names), [], [], worker.count()
    for name in names:
        began_s = time.perf_counter()
        ask(worker, name)
        took_ms.append((time.perf_counter() - began_s) * 1000)
    parts = statistics.quantiles(took_ms, n=100)
    asked, counts = len({name for name, _ in server.asked} & set(names)), worker.count()
    found, late = (
        counts[name] - before[name] for name in ("shared_cache_hits", "shared_cache_late")
    )
    say(
        f"{what:<36} p50 {parts[49]:6.1f} ms  p90 {parts[89]:6.1f} ms  p99 {parts[98]:6.1f} ms  "
        f"without the server {1 - asked / len(names):4.0%}  lookups: {found} found, {late} late"
    )


def fresh_names(head: str, count: int) -> Iterator[str]:
    """Yield names that were never asked for."""
    return (f"{head}{number}.example." for number in range(count))


def run(folder: Path, count: int) -> None:
    """Measure everything."""
    names = [f"popular{number}.example." for number in range(count)]
    weights = [1 / rank for rank in range(1, count + 1)]
    popular = random.Random(1).choices(names, weights, k=count)
    with contextlib.ExitStack() as stack:
        redis = RedisServer(folder / "redis", "maxmemory-policy noeviction")
        stack.callback(redis.stop)
        way = SlowWay(redis.port)
        stack.callback(way.stop)
        server = stack.enter_context(Upstream(ttl_s=3600))
        with worker_at(make_place(folder), server, redis.port, wait_ms=WAIT_MS) as other:
            await_use(other)
            for name in names:
                ask(other, name)
            server.delay_s = SERVER_S
            with WorkerProcess(make_place(folder), **stub(server)) as alone:
                measure("popular names, no shared cache", alone, server, popular)
                measure("new names, no shared cache", alone, server, fresh_names("a", count))
        with worker_at(make_place(folder), server, way.port, wait_ms=WAIT_MS) as one:
            await_use(one)
            way.delay_s = 0.5
            measure("new names, Redis takes 500 ms", one, server, fresh_names("b", count))
        one = stack.enter_context(
            worker_at(make_place(folder), server, redis.port, wait_ms=WAIT_MS)
        )
        await_use(one)
        measure("popular names, shared cache", one, server, popular)
        measure("new names, shared cache", one, server, fresh_names("c", count))
        redis.client.config_set("maxmemory", 1)
        measure("new names, Redis is full", one, server, fresh_names("d", count))
        redis.stop()
        measure("new names, Redis is killed", one, server, fresh_names("e", count))


def main(parser: argparse.ArgumentParser, arguments: list[str]) -> None:
    """Run the command line."""
    parser.add_argument("--names", type=int, default=1000)
    names = parser.parse_args(arguments).names
    say(f"{names} questions each; load average before: {os.getloadavg()[0]:.1f}")
    with machine.workplace() as folder:
        run(folder, names)
    say(f"load average after: {os.getloadavg()[0]:.1f}")
