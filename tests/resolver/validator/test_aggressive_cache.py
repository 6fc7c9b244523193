"""Answers from proofs that were seen (RFC 8198)."""

from base64 import b32hexdecode

import pytest
from hypothesis import given
from hypothesis import strategies as st
from msgspec.structs import replace

from dns_node.resolver.question import OwnedRRset, Security
from dns_node.resolver.settings import CacheSettings
from dns_node.resolver.validator.aggressive_cache import RECORDS_OF_ZONE_MAX
from dns_node.resolver.validator.claim import Claim
from dns_node.wire.names import ROOT, parse_name
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import DS, NS, NSEC, TXT, A
from tests.examples import examples
from tests.resolver.flushing import flush
from tests.resolver.signed_zone import SignedZone, UnsignedZone
from tests.resolver.signing import NOW_S, bitmap, question
from tests.resolver.validator.compared import PATHS, aggressive_cache
from tests.resolver.validator.forgeries import signed_by
from tests.resolver.validator.test_denial import OWNER, truth, zones
from tests.resolver.validator.world import World

LINES = """
alfa A 192.0.2.1
*.w A 192.0.2.2
victor A 192.0.2.3
a.b.c TXT x
d DNAME t
"""


@pytest.fixture(params=["nsec", "nsec3"])
def world(request) -> World:
    child, unsigned = SignedZone("sub.example.", "www A 192.0.2.1"), UnsignedZone("un.example.")
    example = SignedZone("example.", LINES, denial=request.param, children=(child, unsigned))
    return World(example, child, unsigned)


def synthesis(world: World, qname: str, qtype: str = "A"):
    return world.validator.synthesize(question(qname, qtype), world.now_s)


def test_a_name_in_a_gap_that_was_seen_does_not_exist(world):
    assert synthesis(world, "nx.example.") is None
    assert world.ask("nx.example.").rcode == 3
    found = synthesis(world, "nx.example.")
    assert found is not None and found.rcode == 3
    assert [owned.security for owned in found.authority] == [Security.SECURE] * len(found.authority)
    assert found.authority[0].rrset.rrtype == 6


def test_another_name_in_the_same_gap_does_not_exist_either():
    world = World(SignedZone("example.", "alfa A 192.0.2.1\nvictor A 192.0.2.3"))
    world.ask("golf.example.")
    assert synthesis(world, "hotel.example.").rcode == 3
    assert synthesis(world, "a.b.hotel.example.").rcode == 3
    assert synthesis(world, "alfa.example.", "TXT").rcode == 0
    assert synthesis(world, "alfa.example.") is None
    assert synthesis(world, "victor.example.") is None
    assert synthesis(world, "zulu.example.") is None
    assert synthesis(world, "hotel.other.") is None


def test_what_was_synthesized_stands_up_to_validation(world):
    for qname in ("nx.example.", "y.nx.example.", "b.c.example."):
        world.ask(qname)
        found = synthesis(world, qname)
        claim = world.said(question(qname, "A"))
        assert found is not None
        assert found.rcode == world.validate(claim).rcode


def test_a_type_that_a_name_does_not_have_is_known_from_its_record(world):
    world.ask("alfa.example.", "TXT")
    found = synthesis(world, "alfa.example.", "AAAA")
    assert found is not None and found.rcode == 0 and not found.answer
    assert synthesis(world, "alfa.example.", "A") is None


def test_nothing_is_said_about_what_is_delegated(world):
    world.ask("un.example.", "DS")
    world.ask("nx.example.")
    for qname in ("un.example.", "www.un.example.", "sub.example.", "www.sub.example."):
        assert synthesis(world, qname) is None
    assert synthesis(world, "un.example.", "DS").rcode == 0


def test_proofs_are_over_with_their_time(world):
    world.ask("nx.example.")
    found = synthesis(world, "nx.example.")
    assert found.ttl_s == 300
    world.now_s += 200.5
    found = synthesis(world, "nx.example.")
    assert found.ttl_s == 99
    assert all(owned.rrset.ttl_s <= 99 for owned in found.authority)
    world.now_s += 100
    assert synthesis(world, "nx.example.") is None
    assert world.validator.sweep(world.now_s, 100) >= 0


def test_a_wildcard_that_was_seen_answers_for_other_names():
    world = World(SignedZone("example.", "*.w A 192.0.2.2"))
    world.ask("nx.example.")
    world.ask("one.w.example.")
    found = synthesis(world, "two.w.example.")
    assert found.answer[0].owner == parse_name("two.w.example.")
    assert found.answer[0].security is Security.SECURE
    assert found.authority[0].rrset.rrtype == 47
    assert synthesis(world, "two.w.example.", "TXT").rcode == 0
    assert synthesis(world, "w.example.") is not None  # an empty non-terminal


def test_an_alias_of_a_wildcard_that_was_seen_is_one_for_other_names():
    world = World(SignedZone("example.", "*.w CNAME www\nwww A 192.0.2.2"))
    world.ask("nx.example.")
    world.ask("one.w.example.")
    found = synthesis(world, "two.w.example.", "TXT")
    [alias] = found.answer
    assert (alias.owner, alias.rrset.rrtype) == (parse_name("two.w.example."), 5)
    assert alias.security is Security.SECURE and found.authority[0].rrset.rrtype == 47
    assert found.target == parse_name("www.example.")
    assert synthesis(world, "two.w.example.", "CNAME").target is None
    assert synthesis(world, "two.w.example.", "DS") is None


def test_opt_out_proofs_and_insecure_answers_are_not_taken():
    example = SignedZone("example.", LINES, denial="nsec3", is_opt_out=True)
    world = World(example)
    assert world.security("nx.example.") is Security.INSECURE
    assert synthesis(world, "nx.example.") is None


def test_bogus_answers_are_not_taken():
    example = SignedZone("example.", LINES, expiration_s=NOW_S - 301)
    world = World(example)
    assert world.security("nx.example.") is Security.BOGUS
    assert synthesis(world, "nx.example.") is None


def test_a_negative_anchor_and_a_flush_end_it(world):
    world.ask("nx.example.")
    world.validator.negative_anchors.add(parse_name("example."))
    assert synthesis(world, "nx.example.") is None
    world.validator.negative_anchors.remove(parse_name("example."))
    assert synthesis(world, "nx.example.") is not None
    flush(world.invalidations, "subtree", parse_name("other.example."))
    assert synthesis(world, "nx.example.") is None


def test_it_can_be_switched_off():
    world = World(SignedZone("example.", LINES), synthesizes=False)
    world.ask("nx.example.")
    assert synthesis(world, "nx.example.") is None


@pytest.mark.parametrize("is_native", PATHS)
def test_what_is_kept_is_bounded(is_native):
    absences = aggressive_cache(is_native, 20_000)
    for number in range(40):
        zone = SignedZone(f"z{number}.", "b A 192.0.2.1", has_signatures=False)
        claim = zone.claim(f"nx.z{number}.", A)
        absences.learn(zone.zone_name, claim.authority, (), NOW_S)
        assert len(absences) <= 50
    assert absences.synthesize(question("nx.z39.", "A"), NOW_S, ROOT) is not None
    assert absences.synthesize(question("nx.z0.", "A"), NOW_S, ROOT) is None
    absences.sweep(NOW_S + 10**6, 50)
    assert len(absences) == 0
    assert RECORDS_OF_ZONE_MAX < 10_000


@pytest.mark.parametrize("kind", ["nsec", "nsec3"])
@given(data=st.data())
@examples(150)
def test_nothing_that_exists_is_ever_denied(kind, data):
    """Whatever was asked before, what is synthesized is what the zone says."""
    zone = data.draw(zones(kind))
    absences = aggressive_cache(False, 1 << 20)
    asked = st.tuples(OWNER, st.sampled_from([A, TXT, DS, NS]))
    for owner, qtype in data.draw(st.lists(asked, min_size=1, max_size=5)):
        claim = zone.claim(f"{owner}.zone.", qtype)
        if truth(zone, claim.question.qname, qtype) in ("name", "type"):
            absences.learn(zone.zone_name, claim.authority, (), NOW_S)
    owner, qtype = data.draw(asked)
    qname = parse_name(f"{owner}.zone.")
    found = absences.synthesize(question(qname, qtype), NOW_S)
    if found is not None:
        said = truth(zone, qname, qtype)
        assert said == ("name" if found.rcode == 3 else "type")


def test_the_proofs_of_a_child_zone_deny_nothing_in_its_parent():
    """A forwarder's answer has proofs from every zone in the alias chain."""
    child = SignedZone("sub.example.", "* CNAME b.example.")
    example = SignedZone("example.", LINES, children=(child,))
    world = World(example, child)
    alias, denial = child.claim("x.sub.example.", A), example.claim("b.example.", A)
    rrset = RRset(NSEC, 300, (parse_name("zz.example.") + bitmap([A]),))
    forged = signed_by(child, OwnedRRset(parse_name("z.sub.example."), rrset))
    claim = Claim(alias.question, 3, alias.answer, (*denial.authority, *alias.authority, forged))
    assert world.validate(claim).security is Security.SECURE
    assert synthesis(world, "victor.example.") is None
    assert synthesis(world, "b.example.") is not None


@pytest.mark.parametrize("limit", ["negative_ttl_max_s", "ttl_max_s"])
def test_proofs_obey_the_configured_ttl_limits(limit):
    world = World(SignedZone("example.", LINES), cache=CacheSettings(**{limit: 10}))
    world.ask("nx.example.")
    assert {owned.rrset.ttl_s for owned in synthesis(world, "nx.example.").authority} == {10}
    world.now_s += 10
    assert synthesis(world, "nx.example.") is None


@pytest.mark.parametrize("denial", ["nsec", "nsec3"])
def test_the_types_in_a_proof_that_an_online_signer_made_up_deny_nothing_else(denial):
    zone = SignedZone("example.", LINES, denial=denial)
    world, claim = World(zone), zone.claim("alfa.example.", TXT)
    soa, proof = claim.authority
    start = b"\1\0" + proof.owner
    if denial == "nsec3":
        rdata, own_hash = proof.rrset.rdatas[0], b32hexdecode(proof.owner[1:33].upper())
        start = rdata[: 6 + rdata[4]] + (int.from_bytes(own_hash) + 1).to_bytes(20)
    rrset = RRset(proof.rrset.rrtype, 300, (start + bitmap([NSEC]),))
    made_up = signed_by(zone, OwnedRRset(proof.owner, rrset))
    assert world.validate(replace(claim, authority=(soa, made_up))).security is Security.SECURE
    assert synthesis(world, "alfa.example.", "A") is None
