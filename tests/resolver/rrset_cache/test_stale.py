"""Stale data (RFC 8767), and what is due to be refreshed before it is stale."""

from dns_node.resolver.cache.credibility import Credibility
from tests.resolver.rrset_cache.caches import ADDRESS, WWW, negative


def test_rfc8767_what_is_over_is_told_for_a_while_where_it_is_asked_for(cache_of):
    cache = cache_of(stale_max_s=1000, stale_ttl_s=30)
    cache.put(ADDRESS, Credibility.AUTHORITATIVE, 0)
    assert not cache.find(WWW, 1, 299, allows_stale=True).is_stale
    found = cache.find(WWW, 1, 300, allows_stale=True)
    assert (found.is_stale, found.ttl_s, found.kept.rrset.ttl_s) == (True, 30, 30)
    assert cache.find(WWW, 1, 1299, allows_stale=True)
    assert cache.find(WWW, 1, 1300, allows_stale=True) is None


def test_a_newer_absence_comes_before_stale_data_also_when_it_has_expired(cache_of):
    cache = cache_of()
    cache.put(ADDRESS, Credibility.AUTHORITATIVE, 0)
    cache.put_negative(negative("example.com"), 60, Credibility.AUTHORITY, 301)
    found = cache.find(WWW, 1, 302, allows_stale=True)
    assert found.kept.is_nxdomain and not found.is_stale
    assert cache.find(WWW, 1, 400, allows_stale=True).kept.is_nxdomain


def test_a_stale_absence_is_told_too(cache_of):
    cache = cache_of()
    cache.put_negative(negative("example.com"), 60, Credibility.AUTHORITY, 0)
    found = cache.find(WWW, 1, 100, allows_stale=True)
    assert found.is_stale and found.kept.is_nxdomain


def test_an_entry_is_due_in_the_configured_part_of_its_life(cache_of):
    cache = cache_of()
    cache.set_prefetch_percent(20)
    cache.put(ADDRESS, Credibility.AUTHORITATIVE, 0)
    assert not cache.find(WWW, 1, 0).is_due
    assert not cache.find(WWW, 1, 238).is_due
    assert cache.find(WWW, 1, 240).is_due
    assert cache.find(WWW, 1, 299).is_due
