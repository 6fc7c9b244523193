"""What replaces what in the cache, by rank (RFC 2181 section 5.4.1) and by security."""

import msgspec

from dns_node.resolver.cache.credibility import Credibility
from tests.resolver.rrset_cache.caches import (
    ADDRESS,
    BOGUS,
    OTHER,
    SECURE,
    WWW,
    negative,
    secure,
)
from tests.resolver.wire import owned


def test_bogus_data_is_never_kept(cache_of):
    cache = cache_of()
    assert not cache.put(
        msgspec.structs.replace(ADDRESS, security=BOGUS), Credibility.AUTHORITATIVE, 0
    )
    assert not cache.put_negative(
        negative("www.example.com", security=BOGUS), 60, Credibility.AUTHORITY, 0
    )
    assert len(cache) == 0


def test_rfc2181_5_4_1_data_replaces_what_is_not_more_to_be_believed(cache_of):
    cache = cache_of()
    cache.put(ADDRESS, Credibility.ANSWER, 0)
    assert not cache.put(OTHER, Credibility.ADDITIONAL, 1)
    assert cache.put(OTHER, Credibility.ANSWER, 1)
    assert cache.put(ADDRESS, Credibility.AUTHORITATIVE, 2)
    assert not cache.put_negative(negative("www.example.com", 1), 60, Credibility.AUTHORITY, 3)
    assert cache.find(WWW, 1, 3).kept.rrset.rdatas == ADDRESS.rrset.rdatas
    assert cache.put(OTHER, Credibility.ADDITIONAL, 302), "what was more to be believed is over"


def test_secure_data_is_replaced_by_secure_data_only(cache_of):
    cache = cache_of()
    cache.put(secure(ADDRESS), Credibility.ANSWER, 0)
    assert not cache.put(OTHER, Credibility.AUTHORITATIVE, 1)
    assert cache.put(secure(OTHER), Credibility.ANSWER, 1)


def test_glue_finds_servers_and_is_told_to_nobody(cache_of):
    cache = cache_of()
    cache.put(ADDRESS, Credibility.ADDITIONAL, 0)
    assert cache.find(WWW, 1, 0) is None
    assert (
        cache.find(WWW, 1, 0, credibility_min=Credibility.ADDITIONAL).credibility
        is Credibility.ADDITIONAL
    )


def test_glue_does_not_show_that_a_name_exists(cache_of):
    cache = cache_of()
    cache.put_negative(negative("example.com"), 60, Credibility.AUTHORITY, 0)
    cache.put(ADDRESS, Credibility.ADDITIONAL, 1)
    assert cache.find(WWW, 1, 1).kept.is_nxdomain


def test_a_proven_absence_is_not_lifted_by_what_is_not_secure(cache_of):
    cache = cache_of()
    cache.put_negative(negative("example.com", security=SECURE), 60, Credibility.AUTHORITY, 0)
    cache.put(owned("www.example.com", "TXT", "here"), Credibility.AUTHORITATIVE, 1)
    assert cache.find(WWW, 28, 1).kept.is_nxdomain
    cache.put_negative(negative("www.example.com", security=SECURE), 60, Credibility.AUTHORITY, 1)
    cache.put(ADDRESS, Credibility.AUTHORITATIVE, 2)
    assert cache.find(WWW, 1, 2).kept.is_nxdomain
    cache.put(secure(ADDRESS), Credibility.AUTHORITATIVE, 3)
    assert cache.find(WWW, 1, 3).kept == secure(ADDRESS)
