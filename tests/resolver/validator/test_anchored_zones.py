"""Zones below trust anchors, below negative ones (RFC 7646), on islands and outside."""

import pytest
from msgspec.structs import replace

from dns_node.resolver.question import Security
from dns_node.wire.edns_codes import NEGATIVE_TRUST_ANCHOR
from dns_node.wire.rrtypes import DS, A
from tests.resolver.signed_zone import SignedZone, UnsignedZone
from tests.resolver.signing import NOW_S, question
from tests.resolver.validator.forgeries import signed_by
from tests.resolver.validator.world import World, tree


def test_negative_trust_anchors_make_insecure_with_the_error_that_says_so():
    world = tree(negative_anchors=(b"\3sub\7example\0",))
    validated = world.ask("www.sub.example.")
    assert validated.security is Security.INSECURE
    assert [error.code for error in validated.errors] == [NEGATIVE_TRUST_ANCHOR]
    assert world.security("www.example.") is Security.SECURE
    world.validator.negative_anchors.remove(b"\3sub\7example\0")
    assert world.security("www.sub.example.") is Security.SECURE


@pytest.mark.parametrize("is_expired", [False, True])
def test_a_negative_anchor_within_a_signed_zone_holds_for_its_own_names_only(is_expired):
    world = tree(negative_anchors=(b"\3www\7example\0",))
    if is_expired:
        world.now_s += 10 * 365 * 86400
    assert world.security("www.example.") is Security.INSECURE
    assert world.security("missing.www.example.") is Security.INSECURE
    assert world.security("nx.example.") is (Security.BOGUS if is_expired else Security.SECURE)


def test_below_a_negative_anchor_nothing_is_asked_of_the_zones_above():
    """Else a private suffix would fail wherever the root servers can't be reached."""
    world = tree(negative_anchors=(b"\2un\7example\0",))
    world.hides_zones = True  # as forwarders do
    assert world.security("www.un.example.") is Security.INSECURE
    assert world.asked == []


def test_a_negative_anchor_that_is_added_later_holds_at_once_and_ends():
    world = tree()
    assert world.security("www.sub.example.") is Security.SECURE
    world.validator.negative_anchors.add(b"\3sub\7example\0", NOW_S + 100)
    assert world.security("www.sub.example.") is Security.INSECURE
    world.now_s += 100
    assert world.security("www.sub.example.") is Security.SECURE


def test_rfc7646_an_anchor_below_a_negative_one_holds():
    child = SignedZone("sub.example.", "www A 192.0.2.1")
    example = SignedZone("example.", "www A 192.0.2.1", children=(child,))
    anchors = example.anchors() + child.anchors()
    negative = (b"\7example\0",)
    world = World(example, child, trust_anchors=anchors, negative_anchors=negative)
    assert world.security("www.sub.example.") is Security.SECURE
    assert world.security("www.example.") is Security.INSECURE


def test_an_island_of_security_below_an_unsigned_zone_is_secure_by_its_own_anchor():
    island = SignedZone("island.un.example.", "www A 192.0.2.8")
    parent = UnsignedZone("un.example.", children=())
    example = SignedZone("example.", children=(parent,))
    root = SignedZone(".", children=(example,))
    anchors = root.anchors() + island.anchors()
    world = World(root, example, parent, island, trust_anchors=anchors)
    assert world.security("www.island.un.example.") is Security.SECURE
    assert world.security("www.un.example.") is Security.INSECURE


def test_outside_all_anchors_everything_is_insecure():
    child = SignedZone("example.", "www A 192.0.2.1")
    other = SignedZone("other.", "www A 192.0.2.1")
    world = World(child, other)
    assert world.security("www.other.") is Security.INSECURE
    assert world.security("www.example.") is Security.SECURE


def test_without_validation_nothing_is_asked_and_all_is_indeterminate():
    world = tree(validates=False)
    assert world.security("www.example.") is Security.INDETERMINATE
    assert world.asked == []


@pytest.mark.parametrize("forged_type", [A, DS])
@pytest.mark.parametrize("has_root_anchor", [False, True])
def test_an_insecure_signer_above_a_trust_anchor_does_not_bypass_it(has_root_anchor, forged_type):
    child = SignedZone("sub.island.un.", "www A 192.0.2.8")
    island, above = SignedZone("island.un.", children=(child,)), UnsignedZone("un.")
    root = SignedZone(".", children=(above,))
    anchors = island.anchors() + (root.anchors() if has_root_anchor else ())
    world = World(root, above, island, child, trust_anchors=anchors)
    asked = question("www.sub.island.un." if forged_type == A else "sub.island.un.", forged_type)
    world.lies[asked] = lambda claim: replace(claim, answer=(signed_by(above, claim.answer[0]),))
    assert world.security("www.sub.island.un.") is Security.BOGUS


def island_below_opt_out() -> World:
    island = SignedZone("island.example.", "www A 192.0.2.8")
    lines = "island NS ns.island\nalias CNAME www.island"
    example = SignedZone("example.", lines, denial="nsec3", is_opt_out=True)
    return World(example, island, trust_anchors=example.anchors() + island.anchors())


def test_an_opt_out_proof_from_above_a_trust_anchor_denies_nothing_below_it():
    world = island_below_opt_out()
    referral = world.zones[0].claim("www.island.example.", A)
    denial = replace(referral, question=question("www.island.example.", A))
    assert world.validate(denial).security is Security.BOGUS


def test_a_proof_beside_an_alias_does_not_make_an_anchored_zone_insecure():
    world = island_below_opt_out()
    referral, alias = (world.zones[0].claim(f"{name}.example.", A) for name in ("island", "alias"))
    world.validate(replace(alias, authority=referral.authority))
    assert world.security("www.island.example.") is Security.SECURE
