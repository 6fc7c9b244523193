"""Workers that share a Redis, and how to wait for what they share."""

import contextlib
import itertools

import dns.rcode
import msgspec

from dns_node.config.recursion import RecursionSection
from dns_node.integrations.shared_cache.seal import Seal
from dns_node.resolver.cache.negative_answers import WHOLE_NAME
from dns_node.resolver.cache.rrset_entry import key_of
from dns_node.resolver.from_config import resolver_settings
from dns_node.resolver.iterator.recall import group_of
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import A
from tests.integrations.shared_cache.cache_process import KEY, CacheProcess, section_of
from tests.resolver.pipeline.clients import addresses, ask, until
from tests.resolver.pipeline.upstream import stub
from tests.transports.worker_process import WorkerProcess

WAIT_MS = 100
"""More than usual: the machine of a test may be busy."""


@contextlib.contextmanager
def worker_at(place, server, port, key=KEY, **keys):
    """Yield a worker that asks *server*, and the process that asks the Redis at *port* for it by
    *keys*, with the *key* of the cluster."""
    redis = {"servers": [f"127.0.0.1:{port}"], "wait_ms": WAIT_MS, **keys}
    settings = stub(server)
    settings["recursion"]["shared_cache"] = section_of(**redis)
    with CacheProcess(place, key, **redis) as cache, WorkerProcess(place, **settings) as worker:
        cache.await_problem("")
        worker.cache = cache
        worker.group = group_of(
            resolver_settings(msgspec.convert(settings["recursion"], RecursionSection))
        )
        yield worker


def await_use(worker):
    """Wait until the worker looks names up in the shared cache."""
    numbers = iter(range(1000))

    def is_used():
        ask(worker, f"first{next(numbers)}.example.")
        counts = worker.count()
        return counts["shared_cache_hits"] + counts["shared_cache_misses"]

    until(is_used, "the shared cache is asked")


def share(worker, redis, name, rrtype=A):
    """Have *worker* resolve a name, and wait until Redis has the answer."""
    reply = ask(worker, name, rrtype)
    kept = rrtype if reply.rcode() == dns.rcode.NOERROR else WHOLE_NAME
    await_shared(worker, redis, name, kept)
    return reply


def await_shared(worker, redis, name, rrtype=A, key=KEY):
    """Wait until Redis has what *worker* knows of a name, by the *key* of the cluster."""
    place = Seal(key).place(worker.group, key_of(parse_name(name), rrtype))
    until(lambda: redis.client.exists(place), f"{name} to be shared")


def lookups(worker):
    counts = worker.count()
    return sum(counts[f"shared_cache_{result}"] for result in ("hits", "misses", "late"))


def await_more_use(worker):
    """Wait until the worker uses the shared cache again."""
    before, numbers = lookups(worker), iter(range(1000))

    def is_used():
        ask(worker, f"again{next(numbers)}.example.")
        return lookups(worker) > before

    until(is_used, "the shared cache is asked again")


def await_writes(worker, redis):
    """Wait until new answers of the worker reach *redis*. Lookups don't show that, because a failed
    one counts as a miss."""
    before, numbers = redis.client.dbsize(), itertools.count()

    def has_grown():
        ask(worker, f"written{next(numbers)}.example.")
        return redis.client.dbsize() > before

    until(has_grown, "the shared cache is written again")


def resolve_new_names(worker, head):
    """Assert that twenty new names are answered."""
    for number in range(20):
        assert addresses(ask(worker, f"{head}{number}.example.")) == ["192.0.2.1"]
