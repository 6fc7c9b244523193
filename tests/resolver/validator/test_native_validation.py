"""Which responses the core validates itself. `World` compares every result with Python's."""

from functools import cache

import msgspec
import pytest
from msgspec.structs import replace

from dns_node.dns.dnssec.records import REVOKED, key_tag
from dns_node.resolver.question import OwnedRRset, Security
from dns_node.resolver.settings import Limits
from dns_node.resolver.validator.anchors import KeyState, Row
from dns_node.resolver.validator.claim import Claim
from dns_node.wire.names import ROOT
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import DNSKEY, DS, NSEC, NXNAME, RRSIG, SOA, A
from tests.resolver.flushing import flush
from tests.resolver.signed_zone import SignedZone, UnsignedZone
from tests.resolver.signing import DAY_S, NOW_S, bitmap, key, question, wire
from tests.resolver.validator.forgeries import colliding, signed_by, with_rrset
from tests.resolver.validator.world import LINES, World, world_of

pytestmark = pytest.mark.needs("native")

KINDS = {
    "P-256": {},
    "P-384 and NSEC3": {
        "algorithms": (14,),
        "denial": "nsec3",
        "iterations": 2,
        "salt": b"ab",
        "digest": "SHA384",
    },
    "Ed25519 and opt-out": {"algorithms": (15,), "denial": "nsec3", "is_opt_out": True},
    "RSA": {"algorithms": (8,), "digest": "SHA1"},
    "RSA with SHA-512": {"algorithms": (10,), "denial": "nsec3"},
    "RSA with 1,024 bits": {"ksks": (key(13, "a", 257),), "zsks": (key(8, bits=1024),)},
    "algorithm rollover": {"algorithms": (13, 15)},
    "key rollover": {
        "ksks": (key(13, "a", 257), key(13, "b", 257)),
        "zsks": (key(13, "c"), key(13, "d")),
    },
}
PREFIXES = """www. nx. x.y.nx. b.c. x.w. *.w. alias. wild. away.
    sub. www.sub. un. www.un. nx.un. www.un.deep."""


@cache
def zones_of(kind: str = "P-256") -> tuple[SignedZone, ...]:
    children = (
        SignedZone("sub.example.", "www A 192.0.2.3"),
        UnsignedZone("un.example.", "www A 192.0.2.5"),
        UnsignedZone("un.deep.example.", "www A 192.0.2.5"),
    )
    example = SignedZone("example.", LINES + "www A 192.0.2.2", children=children, **KINDS[kind])
    return SignedZone(".", children=(example,)), example, *children


def core_security(world: World, qname: str, qtype: str | int = "A") -> Security | None:
    """Return the status that the core finds, or None for a fallback."""
    security = world.security(qname, qtype)
    return None if world.validator.has_fallen_back else security


def run_core_only(world: World, qname: str):
    claim, limits = world.said(question(qname, A)), msgspec.json.encode(Limits())
    core = world.validator.twin.native
    return core.validate(claim, limits, world.now_s, lambda asked, _: world.said(asked))[0]


@pytest.mark.parametrize("is_forwarded", [False, True])
@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.long
def test_everyday_responses_do_not_fall_back(kind, is_forwarded):
    world = World(*zones_of(kind))
    world.hides_zones = is_forwarded
    for prefix in ["", *PREFIXES.split()]:
        if prefix == "away." and is_forwarded:
            continue  # A forwarder would have followed the alias.
        for qtype in ("A", "TXT", "CNAME", "DS", "DNSKEY"):
            assert core_security(world, f"{prefix}example.", qtype) is not None, (prefix, qtype)


def resigned(**options):
    return lambda zone, owned, by: signed_by(zone, owned, **{"by": by, **options})


def edited(edit):
    return lambda _, owned, __: with_rrset(owned, signatures=edit(owned.rrset.signatures[0]))


def signed_as_root_wildcard(zone, owned, by):
    return replace(signed_by(zone, replace(owned, owner=wire("*.")), by=by), owner=owned.owner)


FAULTS = {
    "wildcard above the zone": signed_as_root_wildcard,
    "unsigned": edited(lambda _: ()),
    "truncated": edited(lambda rdata: (rdata[:-1],)),
    "flipped bit": edited(lambda rdata: (rdata[:-1] + bytes([rdata[-1] ^ 1]),)),
    "other data": lambda _, owned, __: with_rrset(owned, rdatas=owned.rrset.rdatas * 2),
    "foreign key": resigned(by=key(13, "foreign")),
    "expired": resigned(expiration_s=NOW_S - 301),
    "not yet valid": resigned(inception_s=NOW_S + 3601),
    "reversed times": resigned(
        inception_s=NOW_S - 50 * 365 * DAY_S, expiration_s=NOW_S + 50 * 365 * DAY_S
    ),
    "too few labels": resigned(labels=0),
    "too many labels": resigned(labels=9),
    "signer above": resigned(signer="."),
    "signer elsewhere": resigned(signer="other."),
}
VARIATIONS = {
    "expires soon": resigned(expiration_s=NOW_S + 20),
    "expires now": resigned(expiration_s=NOW_S, inception_s=NOW_S),
    "smaller TTL": lambda _, owned, __: with_rrset(owned, ttl_s=20),
    "larger TTL": lambda _, owned, __: with_rrset(owned, ttl_s=90_000),
    "signed twice": edited(lambda rdata: (rdata, rdata)),
    "signer in capitals": edited(lambda rdata: (rdata.replace(b"example", b"ExAmple"),)),
}
PLACES = {
    # The name to validate, then the response, section and index of the RRset to change.
    "answer": ("www.example.", ("www.example.", A), "answer", 0),
    "SOA": ("b.c.example.", ("b.c.example.", A), "authority", 0),
    "denial": ("b.c.example.", ("b.c.example.", A), "authority", 1),
    "DNSKEY": ("www.example.", ("example.", DNSKEY), "answer", 0),
    "DS": ("www.sub.example.", ("sub.example.", DS), "answer", 0),
    "denial of a DS": ("www.un.example.", ("un.example.", DS), "authority", -1),
}


def security_after(change, place: str, kind: str = "P-256") -> Security | None:
    """Validate the honest response, so that its signatures are remembered, then the changed one."""
    world = World(*zones_of(kind))
    zone, (qname, asked, section, index) = world.zones[1], PLACES[place]
    assert core_security(world, qname) is not None
    flush(world.invalidations)
    claim = world.said(question(*asked))
    rrsets = list(getattr(claim, section))
    rrsets[index] = change(zone, rrsets[index], (zone.ksks if place == "DNSKEY" else zone.zsks)[0])
    world.lies[claim.question] = replace(claim, **{section: tuple(rrsets)})
    run_core_only(world, qname)  # A failed verification must not be remembered.
    flush(world.invalidations)
    return core_security(world, qname)


@pytest.mark.parametrize("fault", FAULTS)
def test_a_bad_signature_falls_back(fault):
    for place in PLACES:
        assert security_after(FAULTS[fault], place) is None, place


@pytest.mark.parametrize("kind", KINDS)
def test_every_algorithm_detects_a_flipped_bit(kind):
    assert security_after(FAULTS["flipped bit"], "answer", kind) is None


@pytest.mark.parametrize("variation", VARIATIONS)
def test_a_harmless_variation_does_not_fall_back(variation):
    for place in PLACES:
        assert security_after(VARIATIONS[variation], place) is not None, place


def test_a_remembered_signature_is_charged_and_expires():
    zone = SignedZone("example.", LINES)
    world, claim = World(zone), zone.claim("www.example.", A)
    answer = (signed_by(zone, claim.answer[0], expiration_s=NOW_S - 299),)
    world.lies[claim.question] = replace(claim, answer=answer)
    for expected in ((Security.SECURE, 2), (Security.SECURE, 1), (None, 0)):
        assert (core_security(world, "www.example."), world.validator.core_checks) == expected
        world.now_s += 1


def test_a_remembered_signature_does_not_count_for_another_key_with_the_same_tag():
    zone = SignedZone("example.", LINES)
    world = World(zone)
    assert core_security(world, "www.example.") is Security.SECURE
    flush(world.invalidations)
    claim = SignedZone("example.", ksks=zone.ksks, zsks=colliding(zone, 1)).claim(
        "example.", DNSKEY
    )
    world.lies[claim.question] = claim
    assert core_security(world, "www.example.") is None


def test_a_key_with_the_tag_of_the_ds_but_another_digest_falls_back():
    zone = SignedZone("example.", LINES)
    [(owner, rrtype, rdata)] = zone.anchors()
    world = World(zone, trust_anchors=((owner, rrtype, rdata[:4] + bytes(32)),))
    assert core_security(world, "www.example.") is None


def test_keys_that_are_signed_only_by_a_key_without_a_ds_fall_back():
    assert security_after(lambda zone, owned, _: signed_by(zone, owned), "DNSKEY") is None


def test_a_bad_second_signature_of_the_keys_falls_back():
    def truncate_second(_zone, owned, _by):
        first, second = owned.rrset.signatures
        return with_rrset(owned, signatures=(first, second[:-1]))

    assert security_after(truncate_second, "DNSKEY", "key rollover") is None


@pytest.mark.parametrize("flags", [0, 256 | REVOKED])
def test_a_signature_by_a_revoked_key_or_one_without_the_zone_flag_falls_back(flags):
    zone = SignedZone("example.", LINES, ksks=(key(13, "a", 257),), zsks=(key(13, "b", flags),))
    assert core_security(world_of(zone), "www.example.") is None


def test_rfc4509_a_sha1_digest_does_not_count_beside_a_stronger_one():
    zone, other = SignedZone("example.", LINES), SignedZone("example.", algorithms=(15,))
    weak = (zone.zone_name, DS, zone.ds("SHA1")[0].to_wire())
    world = World(zone, trust_anchors=(weak, *other.anchors()))
    assert core_security(world, "www.example.") is None


def test_an_nsec_that_points_outside_its_zone_falls_back():
    world, asked = World(*zones_of()), question("www.example.", A)
    nsec = OwnedRRset(wire("example."), RRset(NSEC, 300, (wire("other.") + bitmap([SOA]),)))
    world.lies[asked] = Claim(asked, 3, (), (signed_by(world.zones[1], nsec),))
    assert core_security(world, "www.example.") is None


def test_rfc6840_4_4_the_denial_of_a_ds_by_an_nsec_with_the_soa_bit_falls_back():
    world, asked = World(*zones_of()), question("sub.example.", DS)
    nsec = signed_by(world.zones[1], world.zones[2].nsec_for(asked.qname))
    world.lies[asked] = Claim(asked, 0, (), (nsec,))
    assert core_security(world, "www.sub.example.") is None


def test_rfc4034_6_2_capitals_in_signed_data_are_valid_and_kept():
    world = World(*zones_of())
    claim = world.said(question("alias.example.", "CNAME"))
    alias = with_rrset(claim.answer[0], spelled_rdatas=(b"\3WwW\7example\0",))
    assert world.validate(replace(claim, answer=(alias,))).answer[0].rrset == alias.rrset
    assert not world.validator.has_fallen_back


@pytest.mark.parametrize("rcode", [0, 3])
def test_rfc9824_compact_denial_does_not_fall_back(rcode):
    world, asked = World(*zones_of()), question("nx.example.", A)
    zone, rdata = world.zones[1], b"\1\0" + asked.qname + bitmap([RRSIG, NSEC, NXNAME])
    nsec = signed_by(zone, OwnedRRset(asked.qname, RRset(NSEC, 300, (rdata,))))
    world.lies[asked] = Claim(asked, rcode, (), (zone.owned("example.", SOA), nsec))
    assert core_security(world, "nx.example.") is Security.SECURE


@pytest.mark.parametrize("apex", ["example.", r"a\.\@\032\200+b."])
def test_unsupported_algorithms_and_negative_anchors_do_not_fall_back(apex):
    unsupported = SignedZone(apex, ksks=(key(5, "old", 257, 1024),))
    for world in (
        world_of(unsupported),
        world_of(SignedZone(apex), negative_anchors=(wire(apex),)),
    ):
        assert core_security(world, apex, SOA) is Security.INSECURE


@pytest.mark.parametrize(
    "options",
    [
        {"algorithms": (16,)},
        {"denial": "nsec3", "iterations": 51},
        {"denial": "nsec3", "iterations": 500},
    ],
)
def test_the_core_spends_nothing_on_a_response_that_only_python_validates(options):
    world = World(SignedZone("example.", LINES, **options))
    assert world.security("www.example.") is Security.SECURE
    assert core_security(world, "nx.example.") is None
    assert (world.validator.core_checks, world.validator.core_hashes) == (0, 0)


def test_the_core_leaves_python_enough_checks_to_repeat_its_work():
    world = World(*zones_of())
    claim = world.said(question("www.example.", A))
    assert world.validate(replace(claim, answer=claim.answer * 70)).security is Security.SECURE
    assert world.validator.core_checks == Limits().checks_max // 2


def test_a_fallback_caches_the_good_part_of_the_chain_and_nothing_else():
    world = world_of(SignedZone("example.", LINES, expiration_s=NOW_S - 301))
    assert run_core_only(world, "www.example.") is None
    assert world.validator.twin.cached_status(ROOT, NOW_S).security is Security.SECURE
    assert world.validator.twin.cached_status(wire("example."), NOW_S) is None


@pytest.mark.parametrize("age_s", [0.5, 100, 3600])
def test_the_ds_of_an_old_referral_is_aged_or_fetched_again(age_s):
    world = World(*zones_of())
    world.lies[question("example.", DS)] = lambda claim: replace(claim, said_s=NOW_S - age_s)
    assert core_security(world, "www.example.") is Security.SECURE


def test_rfc5011_a_key_that_only_the_core_has_seen_becomes_its_trust_anchor():
    old, new = key(13, "a", 257), key(13, "b", 257)
    before, during, after = (
        SignedZone(".", ksks=ksks, expiration_s=NOW_S + 99 * DAY_S)
        for ksks in ((old,), (old, new), (new,))
    )
    world = World(before)
    for days, zone in ((0, during), (31, during), (32, after)):
        world.now_s, world.zones = NOW_S + days * DAY_S, [zone]
        assert run_core_only(world, ".").security is Security.SECURE
        assert world.validator.twin.has_changed_anchors
        rows = world.validator.twin.anchor_rows()
    states = {key_tag(row.dnskey): row.state for row in rows}
    assert states == {old.tag: KeyState.MISSING, new.tag: KeyState.VALID}


def test_rfc5011_a_revocation_falls_back_and_then_applies_to_the_core():
    old, revoked, new = key(13, "a", 257), key(13, "a", 385), key(13, "b", 257)
    world = World(SignedZone(".", ksks=(old, new)))
    for ksks in ((revoked, new), (old,)):
        world.zones = [SignedZone(".", ksks=ksks)]
        flush(world.invalidations)
        assert core_security(world, ".") is None


def test_rfc5011_a_revocation_from_an_earlier_run_applies_to_the_core():
    old, new = key(13, "a", 257), key(13, "b", 257)
    anchors = SignedZone(".", ksks=(old, new)).anchors()
    world = World(SignedZone(".", ksks=(old,)), trust_anchors=anchors)
    world.validator.load_anchor_rows([Row(ROOT, old.dnskey.to_wire(), KeyState.REVOKED, NOW_S)])
    assert core_security(world, ".") is None
