"""What is believed of a negative response (RFC 2308)."""

import pytest

from dns_node.resolver.cache.credibility import Credibility
from dns_node.resolver.upstreams.response_kinds import (
    NoDataResponse,
    NxDomainResponse,
    UnusableResponse,
)
from tests.resolver.response_classifier.told import EXAMPLE, SIGNATURE, SOA, told
from tests.resolver.wire import name


def test_rfc2308_5_an_absence_lives_for_the_lesser_of_ttl_and_minimum_of_its_soa():
    for found in (told("x.example.com A", SOA), told("x.example.com A", SOA, rcode="NXDOMAIN")):
        assert isinstance(found, NoDataResponse | NxDomainResponse)
        assert found.ttl_s == 60 and found.credibility is Credibility.AUTHORITY
        assert found.soa.owner == EXAMPLE and found.authority == (found.soa,)
    assert told("x.example.com A", SOA.replace("900", "30")).ttl_s == 30


def test_an_absence_without_a_soa_is_told_and_not_kept():
    found = told("x.example.com A", rcode="NXDOMAIN")
    assert isinstance(found, NxDomainResponse) and (found.ttl_s, found.soa, found.authority) == (
        0,
        None,
        (),
    )
    found = told("x.example.com A", "authority example.com 300 NS ns1.example.com")
    assert isinstance(found, NoDataResponse) and found.ttl_s == 0


@pytest.mark.parametrize("owner", ["com", ".", "example.net", "y.example.com"])
def test_a_soa_that_is_not_of_a_zone_of_the_name_denies_nothing(owner):
    soa = SOA.replace("example.com 900", f"{owner} 900")
    assert isinstance(told("x.example.com A", soa, rcode="NXDOMAIN"), UnusableResponse)
    assert isinstance(told("x.example.com A", soa), UnusableResponse)


def test_the_soa_may_be_of_a_zone_below_the_one_that_was_asked():
    found = told("x.example.com A", SOA, zone="com")
    assert isinstance(found, NoDataResponse) and found.soa.owner == EXAMPLE


def test_proofs_of_an_absence_come_with_it():
    found = told(
        "x.example.com A", SOA, "authority example.com 300 NSEC z.example.com NS SOA RRSIG NSEC",
        "authority example.com 300 " + SIGNATURE.format("NSEC"),
        "authority com 300 NSEC d.com NS", "authority com 300 " + SIGNATURE.format("NSEC"),
        rcode="NXDOMAIN",
    )  # fmt: skip
    assert [proof.owner for proof in found.proofs] == [EXAMPLE]
    assert found.authority == (found.soa, *found.proofs)


def test_an_absence_by_a_resolver_is_of_no_use():
    assert isinstance(told("x.example.com A", SOA, flags="RA"), UnusableResponse)
    assert told("x.example.com A", SOA, flags="").credibility is Credibility.ANSWER
    assert (
        told("x.example.com A", SOA, flags="RA", is_forwarder=True).credibility
        is Credibility.ANSWER
    )


def test_what_proves_an_absence_above_a_forwarded_suffix_is_told_when_it_is_signed():
    signature = SIGNATURE.format("NSEC")
    proofs = [
        "authority a.example.com 300 NSEC z.example.com A RRSIG NSEC",
        f"authority a.example.com 300 {signature}",
        # What another zone has signed has no bearing on the name.
        "authority com 300 NSEC d.com NS",
        f"authority com 300 {signature.replace('example.com.', 'com.example.')}",
    ]
    for signed in ((), (f"authority example.com 900 {SIGNATURE.format('SOA')}",)):
        found = told(
            "x.lab.example.com A", SOA, *signed, *proofs, zone="lab.example.com",
            rcode="NXDOMAIN", flags="RA", is_forwarder=True,
        )  # fmt: skip
        assert isinstance(found, NxDomainResponse) and found.ttl_s == 60
        assert (found.soa is not None) == bool(signed)
        assert [proof.owner for proof in found.proofs] == [name("a.example.com")]
