"""A question costs no round trip that the cache or a concurrent query can save."""

import pytest

from tests.resolver.test_resolution import small_world
from tests.resolver.world import asked_for, question

pytestmark = pytest.mark.usefixtures("both_paths")


def names_asked(world, resolver, name, rrtype="A", **options):
    played = world.play(resolver, question(name, rrtype), **options)
    return {asked_for(ask).split()[0] for ask in played.asks}


def test_minimised_queries_are_repeated_only_after_their_ttl():
    world = small_world()
    world.hosts["192.0.2.2"].zones[0].add("*.b.c.example. A 203.0.113.7")
    resolver = world.resolver("192.0.2.1")
    assert "b.c.example." in names_asked(world, resolver, "a.b.c.example.")
    assert names_asked(world, resolver, "x.b.c.example.") == {"x.b.c.example."}
    world.now_s += 301
    assert len(names_asked(world, resolver, "y.b.c.example.")) == 3


def test_no_client_gets_the_entry_for_a_minimised_name():
    world = small_world()
    resolver = world.resolver("192.0.2.1")
    names_asked(world, resolver, "a.b.c.example.")
    assert names_asked(world, resolver, "c.example.", "NS") == {"c.example."}


@pytest.mark.parametrize(
    ("alias_ttl_s", "address_ttl_s", "renewed"),
    [
        (3000, 100, {"edge.zone.test."}),
        (100, 3000, {"cdn.example."}),
        (100, 100, {"cdn.example.", "edge.zone.test."}),
    ],
)
def test_a_prefetch_renews_the_parts_of_a_chain_that_expire(alias_ttl_s, address_ttl_s, renewed):
    world = small_world()
    world.hosts["192.0.2.2"].zones[0].add(f"cdn.example. {alias_ttl_s} CNAME edge.zone.test.")
    world.hosts["192.0.2.4"].zones[0].add(f"edge.zone.test. {address_ttl_s} A 203.0.113.2")
    resolver = world.resolver("192.0.2.1")
    names_asked(world, resolver, "cdn.example.")
    world.now_s += 92
    assert names_asked(world, resolver, "cdn.example.", is_prefetch=True) == renewed
    assert not names_asked(world, resolver, "cdn.example.", is_prefetch=True)
    world.now_s += 20
    assert not names_asked(world, resolver, "cdn.example.")
