"""What is believed of a referral: its zone, its servers, their glue and the DS."""

import pytest

from dns_node.resolver.upstreams.response_classifier import NAME_SERVERS_MAX
from dns_node.resolver.upstreams.response_kinds import ReferralResponse, UnusableResponse
from tests.resolver.response_classifier.told import EXAMPLE, SIGNATURE, told
from tests.resolver.wire import name, owned

REFERRAL = (
    "authority example.com 900 NS ns1.example.com",
    "authority example.com 900 NS ns2.example.net",
    "additional ns1.example.com 800 A 192.0.2.53",
    "additional ns1.example.com 800 AAAA 2001:db8::53",
)


def test_a_referral_gives_the_cut_its_servers_and_their_glue():
    found = told("www.example.com A", *REFERRAL, zone="com", flags="")
    assert found == ReferralResponse(
        EXAMPLE,
        owned("example.com", "NS", "ns1.example.com", "ns2.example.net", ttl_s=900),
        (),
        (
            owned("ns1.example.com", "A", "192.0.2.53", ttl_s=800),
            owned("ns1.example.com", "AAAA", "2001:db8::53", ttl_s=800),
        ),
    )


def test_glue_is_of_names_that_are_asked_for_and_within_the_zone():
    found = told(
        "www.example.com A", *REFERRAL, "additional ns2.example.net 900 A 192.0.2.66",
        "additional www.example.com 900 A 192.0.2.66", "additional ns1.example.com 900 TXT x",
        zone="com", flags="",
    )  # fmt: skip
    assert {(each.owner, each.rrset.rrtype) for each in found.glue} == {
        (name("ns1.example.com"), 1), (name("ns1.example.com"), 28),
    }  # fmt: skip


@pytest.mark.parametrize(
    "address",
    ["A 0.0.0.0", "A 0.1.2.3", "A 224.0.0.1", "A 255.255.255.255", "AAAA ::", "AAAA ff02::1"],
)
def test_glue_that_is_no_host_is_dropped(address):
    found = told(
        "www.example.com A", REFERRAL[0], f"additional ns1.example.com 900 {address}", zone="com",
        flags="",
    )  # fmt: skip
    assert found.glue == ()


def test_a_referral_has_a_bounded_number_of_servers_and_addresses():
    servers = [f"authority example.com 900 NS ns{at}.example.com" for at in range(40)]
    glue = [f"additional ns39.example.com 900 A 192.0.2.{at}" for at in range(40)]
    found = told("www.example.com A", *servers, *glue, zone="com", flags="")
    assert len(found.name_servers.rrset.rdatas) == NAME_SERVERS_MAX
    assert name("ns39.example.com") in found.name_servers.rrset.rdatas, "it has glue"
    [only] = found.glue
    assert len(only.rrset.rdatas) == 12


def test_a_referral_comes_with_the_ds_or_the_proof_that_there_is_none():
    ds = "authority example.com 900 DS 1 8 2 " + "ab" * 32
    signed = "authority example.com 900 " + SIGNATURE.format("DS")
    found = told("www.example.com A", *REFERRAL, ds, signed, zone="com", flags="")
    [only] = found.authority
    assert only.rrset.rrtype == 43 and only.rrset.signatures
    proof = "authority example.com 900 NSEC f.com NS RRSIG NSEC"
    signed = "authority example.com 900 " + SIGNATURE.format("NSEC")
    found = told("www.example.com A", *REFERRAL, proof, signed, zone="com", flags="")
    assert [each.rrset.rrtype for each in found.authority] == [47]


@pytest.mark.parametrize(
    "owner", [".", "com", "example.net", "www2.example.com", "a.www.example.com"]
)
def test_a_referral_goes_down_the_way_to_the_name(owner):
    line = f"authority {owner} 900 NS ns1.example.com"
    assert isinstance(told("www.example.com A", line, zone="com", flags=""), UnusableResponse)


def test_of_two_cuts_the_higher_one_is_this_servers_to_tell():
    found = told(
        "a.www.example.com A", "authority www.example.com 900 NS ns.evil.net", *REFERRAL,
        zone="com",
        flags="",
    )  # fmt: skip
    assert found.zone == EXAMPLE


def test_a_referral_from_a_forwarder_is_no_answer():
    found = told("www.example.com A", *REFERRAL, flags="RA", zone=".", is_forwarder=True)
    assert isinstance(found, UnusableResponse)
