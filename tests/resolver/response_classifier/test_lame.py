"""Responses that are of no use: lame, an error, or to another question."""

import pytest

from dns_node.resolver.upstreams.response_classifier import classify_response
from dns_node.resolver.upstreams.response_kinds import (
    ErrorResponse,
    NoDataResponse,
    UnusableResponse,
)
from tests.resolver.response_classifier.told import EXAMPLE, SIGNATURE, SOA, WWW, told
from tests.resolver.wire import question, response


def test_a_server_that_knows_nothing_is_lame():
    assert told("www.example.com A", flags="").last_resort
    assert told("www.example.com AAAA", WWW, flags="").last_resort
    for elsewhere in ("net", "com"):
        refers = f"authority {elsewhere} 900 NS ns.net"
        assert not told("www.example.com AAAA", WWW, refers, flags="").last_resort
    assert isinstance(
        told("www.example.com A", "authority example.com 900 NS .", flags="", zone="com"),
        UnusableResponse,
    )


def test_a_server_that_refers_upwards_speaks_for_nothing_whatever_it_says_of_itself():
    upwards = "authority com 900 NS ns.com"
    sideways = "authority net 900 NS ns.net"
    assert isinstance(told("www.example.com A", upwards, flags="AA"), UnusableResponse)
    assert isinstance(told("www.example.com A", upwards, SOA, flags="AA"), NoDataResponse)
    assert isinstance(told("www.example.com A", sideways, flags="AA"), NoDataResponse)


def test_the_denial_of_a_resolver_may_do_when_it_is_whole():
    for rcode in ("NOERROR", "NXDOMAIN"):
        whole = told("www.example.com A", SOA, flags="RA", rcode=rcode)
        assert isinstance(whole, UnusableResponse) and whole.last_resort
    bare = told("www.example.com A", flags="RA", rcode="NXDOMAIN")
    assert isinstance(bare, UnusableResponse) and not bare.last_resort


@pytest.mark.parametrize("rcode", ["SERVFAIL", "REFUSED", "FORMERR", "NOTIMP", "NOTAUTH"])
def test_an_error_is_a_failure(rcode):
    found = told("www.example.com A", WWW, rcode=rcode)
    assert isinstance(found, ErrorResponse) and found.rcode > 0


def test_a_response_to_another_question_is_of_no_use():
    made = response("www.example.com A", WWW)
    for asked in ("www.example.com AAAA", "www2.example.com A"):
        assert isinstance(classify_response(made, question(asked), EXAMPLE), UnusableResponse)


def test_the_parents_referral_with_its_proof_is_not_a_denial():
    found = told(
        "www.example.com A",
        "authority example.com 900 NS ns.example.com",
        "authority example.com 900 NSEC f.com. NS",
        "authority example.com 900 " + SIGNATURE.format("NSEC"),
        flags="",
    )
    assert isinstance(found, UnusableResponse) and not found.last_resort
