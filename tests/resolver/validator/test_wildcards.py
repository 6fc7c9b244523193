"""What is made from a wildcard: it needs its proof, and is not put in another's place."""

import msgspec
import pytest

from dns_node.resolver.question import OwnedRRset, Security
from dns_node.resolver.validator.claim import Claim
from dns_node.resolver.validator.proofs import collect
from dns_node.wire.edns_codes import NSEC_MISSING, UNSUPPORTED_NSEC3_ITERATIONS_VALUE
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import CNAME, DS, NSEC3, A
from tests.resolver.signed_zone import SignedZone, UnsignedZone
from tests.resolver.signing import question
from tests.resolver.validator.world import World


def test_cve_2017_15105_a_proof_that_was_made_from_a_wildcard_proves_nothing():
    """A wildcard's NSEC could else be put at a name that exists, and deny what the name has."""
    zone = SignedZone("example.", "*.w A 192.0.2.1\nx.w A 192.0.2.2\nx.w TXT x")
    world = World(zone)
    soa = zone.owned("example.", 6)
    moved = OwnedRRset(parse_name("x.w.example."), zone.nodes[parse_name("*.w.example.")][47])
    claim = Claim(question("x.w.example.", "TXT"), 0, (), (soa, moved), zone.zone_name)
    assert world.validate(claim).security is Security.BOGUS


@pytest.mark.parametrize("denial", ["nsec", "nsec3"])
@pytest.mark.parametrize("qname", ["x.w.example.", "to.example."])
def test_cve_2026_52686_an_rrset_from_a_wildcard_needs_the_proof_aliases_too(denial, qname):
    """Else ``*.w`` could be played back in place of ``x.w``."""
    lines = "*.w CNAME target\n*.v A 192.0.2.9\ntarget A 192.0.2.1\nto CNAME a.v"
    zone = SignedZone("example.", lines, denial=denial)
    world = World(zone)
    claim = world.said(question(qname, "A"))
    assert world.validate(claim).security is Security.SECURE
    assert world.validate(claim).authority
    bare = msgspec.structs.replace(claim, authority=())
    validated = world.validate(bare)
    assert validated.security is Security.BOGUS
    assert validated.errors[0].code == NSEC_MISSING


@pytest.mark.parametrize("denial", ["nsec", "nsec3"])
def test_a_wildcard_is_not_put_in_the_place_of_a_name_that_exists(denial):
    zone = SignedZone(
        "example.", "*.w A 192.0.2.9\nx.w A 192.0.2.1\na.x.w A 192.0.2.2", denial=denial
    )
    world = World(zone)
    expanded = zone.owned("*.w.example.", A, "x.w.example.")
    everything = tuple(
        OwnedRRset(owner, node[kind])
        for owner, node in zone.nodes.items()
        for kind in (47, NSEC3)
        if kind in node
    )
    claim = Claim(question("x.w.example.", "A"), 0, (expanded,), everything, zone.zone_name)
    assert world.validate(claim).security is Security.BOGUS


def test_a_dname_from_a_wildcard_redirects_nothing():
    example = SignedZone("example.", "*.w DNAME t\nwww.t A 192.0.2.1")
    world = World(example)
    dname = example.owned("*.w.example.", 39, "d.w.example.")
    target = example.owned("www.t.example.", A)
    cname = OwnedRRset(parse_name("www.d.w.example."), RRset(CNAME, 60, (target.owner,)))
    proof = example.nsec_for("d.w.example.")
    claim = Claim(
        question("www.d.w.example.", "A"), 0, (dname, cname, target), (proof,), example.zone_name
    )
    assert world.validate(claim).security is Security.BOGUS


def test_a_ds_from_a_wildcard_is_none():
    child = UnsignedZone("sub.example.", "www A 192.0.2.1")
    example = SignedZone("example.", "* DS 1 253 2 " + "00" * 32)
    world = World(example, child)
    moved = example.owned("*.example.", DS, "sub.example.")
    asked = question("sub.example.", DS)
    world.lies[asked] = Claim(asked, 0, (moved,), (), example.zone_name)
    assert world.security("www.sub.example.") is Security.BOGUS


def test_the_closest_encloser_of_an_expansion_is_the_parent_of_the_wildcard():
    zone = SignedZone("example.", "*.w A 192.0.2.1")
    qname = parse_name("a.b.w.example.")
    proofs = collect(zone.zone_name, zone.claim(qname, A).authority)
    proof = proofs.wildcard(qname, parse_name("*.w.example."), World(zone).budget)
    assert proof.encloser == parse_name("w.example.")


def test_rfc9276_3_2_an_expansion_with_too_many_iterations_is_insecure_and_says_why():
    zone = SignedZone("example.", "*.w A 192.0.2.1", denial="nsec3", iterations=151)
    validated = World(zone).ask("x.w.example.")
    assert validated.security is Security.INSECURE
    assert [each.code for each in validated.errors] == [UNSUPPORTED_NSEC3_ITERATIONS_VALUE]
