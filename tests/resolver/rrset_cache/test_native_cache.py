"""After any sequence of operations, the native cache equals the Python one."""

import math
from operator import methodcaller as call
from random import Random
from types import SimpleNamespace

import pytest
from msgspec.structs import replace

from dns_node.resolver.cache.cache_file import compose_blocks, parse_blocks
from dns_node.resolver.cache.credibility import Credibility
from dns_node.resolver.cache.invalidations import Invalidations
from dns_node.resolver.cache.negative_answers import WHOLE_NAME, NegativeAnswer
from dns_node.resolver.cache.rrset_entry import USED, key_of
from dns_node.resolver.cache.shared_entries import answer_keys
from dns_node.resolver.iterator.lookup_result import from_cache
from dns_node.resolver.iterator.stale_answers import find_cached
from dns_node.resolver.question import ExtendedError, OwnedRRset, Question, Security
from dns_node.wire.codes import YXDOMAIN
from dns_node.wire.names import ROOT, ancestors
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import CAA, CNAME, DNAME, A
from tests.examples import first_is_quick
from tests.resolver.flushing import change_randomly
from tests.resolver.rrset_cache.caches import (
    SOA,
    native_cache,
    needs_native,
    new_shared,
    python_cache,
    secure,
)
from tests.resolver.wire import name

pytestmark = needs_native

OWNERS = [*ancestors(name("a.www.example.com")), name("b.com")]
TARGETS = [name("example.net"), name(".".join(["x" * 61] * 4))]


def random_rrset(rng, rrtype, ttl_s):
    signatures = (rng.randbytes(30),) * rng.randrange(2)
    if rrtype in (CNAME, DNAME):
        target = rng.choice(TARGETS)
        return RRset(rrtype, ttl_s, (target,), signatures, b"", rng.choice([(), (target.upper(),)]))
    size, count = rng.choice([4, 4, 4, 300]), rng.choice([0, 1, 1, 1, 2, 17])
    return RRset(rrtype, ttl_s, tuple(bytes([n]) * size for n in range(count)), signatures)


def random_operation(rng, question, route, now_s):
    """Return a function that calls one method of a cache."""
    owner, rrtype, flag = question.qname, question.qtype, rng.random() < 0.7
    credibility, security = rng.choice(list(Credibility)), rng.choice(list(Security))
    ttl_s, errors = rng.choice([0, 1, 2, 5, 20, 200, 70_000]), (ExtendedError(22, "silent"),)
    owned = OwnedRRset(owner, random_rrset(rng, rrtype or A, ttl_s), security)
    negative = NegativeAnswer(owner, rrtype, (secure(SOA), owned)[: rng.randrange(3)], security)
    until_s = math.inf if flag else now_s + rng.uniform(-2, 9)
    search = {"allows_stale": flag, "boundary": route}
    weights = {
        call("put", owned, credibility, now_s, until_s): 40,
        call("put_negative", negative, ttl_s, credibility, now_s): 20,
        call("put_tombstone", key_of(owner, rrtype), credibility, security, now_s): 4,
        call("put_failure", question, ttl_s, now_s, errors, is_cd=flag): 2,
        call("put_refresh_failure", question, now_s, errors, is_cd=flag): 8,
        call("find", owner, rrtype, now_s, credibility_min=credibility, **search): 20,
        call("find_alias", owner, now_s, rrtype=rrtype, **search): 10,
        call("find_refresh_failure", question, now_s, is_cd=flag, boundary=route): 8,
        call("read_shared", answer_keys(question), now_s): 5,
        call("sweep", now_s, rng.randrange(40)): 3,
        call("take_learnt"): 2,
        call("stop_publishing"): 1,
        call("has_no_data", owner, rrtype, now_s): 3,
    }
    return rng.choices(list(weights), list(weights.values()))[0]


def contents(cache):
    rows = [(each.key, each.packed, each.expires_s, each.state & ~USED) for each in cache.entries()]
    return rows, len(cache), cache.size_octets, cache.hits, cache.misses, cache.evictions


def compare_lookups(reference, core, question, route, now_s, needs_validated):
    """Check the lookups of the native resolver; return the kind of the cached result."""
    options = {"needs_validated": needs_validated, "boundary": route}
    fresh = from_cache(reference, question, now_s, **options)
    expected = replace(fresh, is_due=False) if fresh and fresh.rcode != YXDOMAIN else None
    assert core.look_up(question, now_s, needs_validated, route) == expected
    state = SimpleNamespace(
        resolver=SimpleNamespace(cache=reference),
        responsible=lambda _: SimpleNamespace(boundary=route),
        now_s=now_s,
        validates=needs_validated,
    )
    cached = find_cached(state, question)
    expected = cached is not None and (cached.is_stale or cached.rcode == YXDOMAIN or cached)
    assert core.find_cached(question, now_s, needs_validated, route) == expected
    return cached and ("stale" if cached.is_stale else "alias" if cached.target else "fresh")


def compare_failures(reference, cache, question, now_s, is_cd):
    failure = reference.find_failure(question, now_s, is_cd=is_cd)
    assert cache.find_failure(question, now_s, is_cd=is_cd) == failure
    holds = [
        reference.find_refresh_failure(question, now_s, is_cd=is_cd, boundary=route)
        for route in ancestors(question.qname)
    ]
    assert cache.native.has_failure(question, now_s, is_cd) == any([failure, *holds])


def new_workers(seed, invalidations):
    """Return two pairs of a Python and a native cache. Each cache shares a table with the other
    pair's cache of the other implementation."""
    size_octets, validates = (6000, 20_000, 1 << 20)[seed % 3], seed % 2 == 0
    settings = {
        "ttl_min_s": 3 * (seed % 4 == 1),
        "ttl_max_s": 66_000 if seed % 5 == 0 else 30,
        "negative_ttl_max_s": 25,
        "stale_max_s": 60,
    }
    blocks, workers = [new_shared(), new_shared()], []
    for order in (blocks, blocks[::-1]):
        pair = [
            cache_of(
                size_octets,
                trusts=not validates,
                shared=shared,
                invalidations=invalidations,
                **settings,
            )
            for cache_of, shared in zip((python_cache, native_cache), order, strict=True)
        ]
        workers.append(pair)
    return workers


@pytest.mark.parametrize("seed", first_is_quick(range(6)))
def test_random_operations_have_the_same_results(seed):
    workers = new_workers(seed, invalidations := Invalidations())
    rng, now_s, saved, kinds = Random(seed), 1.7e9, b"", set()
    for step in range(1500):
        reference, cache = rng.choice(workers)
        now_s += rng.choice([0, 0, 0, 0, 0.1, 0.5, 1, 2, -1.5])
        question = Question(rng.choice(OWNERS), rng.choice([A, A, CAA, CNAME, DNAME, WHOLE_NAME]))
        route = rng.choice([ROOT, ROOT, *ancestors(question.qname)])
        if rng.random() < 0.02:
            change_randomly(invalidations, rng, question.qname)
        operation = random_operation(rng, question, route, now_s)
        assert operation(cache) == operation(reference), operation
        for each in (reference, cache):
            each.note_learnt(key_of(question.qname, question.qtype))
        if rng.random() < 0.5:
            kinds.add(
                compare_lookups(reference, cache.native, question, route, now_s, step % 3 == 0)
            )
            compare_failures(reference, cache, question, now_s, step % 2 == 0)
        if step % 50 == 0:
            assert cache.load(parse_blocks(saved), now_s) == reference.load(
                parse_blocks(saved), now_s
            )
            saved = b"".join(compose_blocks(cache.dump(now_s)))
        assert contents(cache) == contents(reference), operation
    assert kinds == {None, "fresh", "stale", "alias"}
