"""RRset caches, and what is put into them."""

import os
import weakref

import msgspec
import pytest

from dns_node.resolver.cache.credibility import Credibility
from dns_node.resolver.cache.native_rrset_cache import NativeRRsetCache
from dns_node.resolver.cache.negative_answers import WHOLE_NAME, NegativeAnswer
from dns_node.resolver.cache.rrset_cache import RRsetCache
from dns_node.resolver.cache.shared_memory import SharedMemory, SharedState
from dns_node.resolver.cache.shared_store import Kind
from dns_node.resolver.question import OwnedRRset, Question, Security
from dns_node.resolver.settings import CacheSettings
from dns_node.system.memory_file import create_memory_file
from tests.model.native import native
from tests.resolver.wire import name, owned

WWW, EXAMPLE, COM = name("www.example.com"), name("example.com"), name("com")
SECURE, BOGUS = Security.SECURE, Security.BOGUS
SOA = owned("example.com", "SOA", "ns1.example.com. h.example.com. 1 2 3 4 60", ttl_s=60)
ADDRESS = owned("www.example.com", "A", "192.0.2.1")
OTHER = owned("www.example.com", "A", "192.0.2.2")


needs_native = pytest.mark.skipif(native is None, reason="the native core is not built")


def python_cache(
    size_octets_max=1 << 20, *, trusts=True, shared=None, invalidations=None, **settings
) -> RRsetCache:
    return RRsetCache(
        size_octets_max,
        CacheSettings(**settings),
        trusts_unproven_nxdomain=trusts,
        shared=shared and shared.table(Kind.RRSET, invalidations=invalidations),
        invalidations=invalidations,
    )


def native_cache(
    size_octets_max=1 << 20, *, trusts=True, shared=None, invalidations=None, **settings
) -> NativeRRsetCache:
    return NativeRRsetCache(
        native,
        size_octets_max,
        CacheSettings(**settings),
        trusts_unproven_nxdomain=trusts,
        shared=shared and shared.table(Kind.RRSET, native, invalidations=invalidations),
        invalidations=invalidations,
    )


def new_shared(store_octets=1 << 20) -> SharedState:
    """Return the shared state of a node with two workers."""
    descriptor = create_memory_file("resolver")
    memory = SharedMemory(descriptor, bytes(range(16)), store_octets)
    weakref.finalize(memory, os.close, descriptor)
    return SharedState(memory, 2, b"")


def negative(
    owner: str, rrtype: int = WHOLE_NAME, security=Security.INDETERMINATE
) -> NegativeAnswer:
    return NegativeAnswer(name(owner), rrtype, (SOA,), security)


def secure(kept: OwnedRRset) -> OwnedRRset:
    return msgspec.structs.replace(kept, security=SECURE)


def owners_found(cache: RRsetCache, *owners: str, now_s: float = 1) -> list[str]:
    return [owner for owner in owners if cache.find(name(owner), 1, now_s) is not None]


def filled(cache: RRsetCache) -> RRsetCache:
    for owner in ("com", "example.com", "www.example.com", "a.www.example.com", "notexample.com"):
        cache.put(owned(owner, "A", "192.0.2.1"), Credibility.AUTHORITATIVE, 0)
        cache.put(owned(owner, "TXT", "text"), Credibility.AUTHORITATIVE, 0)
        cache.put_failure(Question(name(owner), 28), 60, 0)
    return cache
