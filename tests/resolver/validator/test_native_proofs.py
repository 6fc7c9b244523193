"""The core and Python draw the same conclusions from any selection of a zone's genuine proofs."""

import random

import pytest

from dns_node.resolver.question import Security
from dns_node.resolver.validator.claim import Claim
from dns_node.wire.names import is_subdomain, is_wildcard
from dns_node.wire.rrtypes import CNAME, DS, NSEC, NSEC3, SOA, TXT, A
from tests.resolver.signed_zone import SignedZone
from tests.resolver.signing import question
from tests.resolver.validator.world import World

pytestmark = [
    pytest.mark.needs("native"),
    pytest.mark.parametrize("denial", ["nsec", "nsec3", "opt-out"]),
]

ZONES = 12
LABELS = ["a", "a", "b", "*", "*", r"a\000", r"\001"]
RECORDS = ["A 192.0.2.1", "A 192.0.2.1", "TXT x", "CNAME other.", "DNAME other.", "NS other."]


def random_name(rng: random.Random, labels_min: int) -> str:
    return ".".join([*rng.choices(LABELS, k=rng.randint(labels_min, labels_min + 2)), "zone."])


def random_zone(rng: random.Random, denial: str) -> SignedZone:
    records = {random_name(rng, 1): rng.choice(RECORDS) for _ in range(6)}
    lines = "\n".join(f"{owner} {record}" for owner, record in records.items())
    kind = "nsec" if denial == "nsec" else "nsec3"
    return SignedZone("zone.", lines, denial=kind, is_opt_out=denial == "opt-out")


def random_question(rng: random.Random):
    return question(random_name(rng, rng.randint(0, 1)), rng.choice([A, TXT, CNAME, DS]))


def random_claim(rng: random.Random, zone: SignedZone) -> Claim:
    """Return a denial or a wildcard answer, true or not, with most of the proofs of *zone*."""
    asked, rrtype = random_question(rng), NSEC if zone.denial == "nsec" else NSEC3
    chain = [zone.owned(owner, rrtype) for owner, node in zone.nodes.items() if rrtype in node]
    proofs = tuple(rng.sample(chain, min(8, len(chain) - rng.randint(0, 1))))
    wildcards = [
        zone.owned(owner, asked.qtype, at=asked.qname)
        for owner, node in zone.nodes.items()
        if is_wildcard(owner) and asked.qtype in node and is_subdomain(asked.qname, owner[2:])
    ]
    if wildcards and rng.random() < 0.7:
        return Claim(asked, 0, (rng.choice(wildcards),), proofs)
    return Claim(asked, rng.choice([0, 3]), (), (zone.owned("zone.", SOA), *proofs))


def test_the_core_falls_back_exactly_if_the_proofs_are_insufficient(denial):
    for rng in map(random.Random, range(ZONES)):
        zone = random_zone(rng, denial)
        world = World(zone)
        for _ in range(60):
            claim = random_claim(rng, zone)
            is_bogus = world.validate(claim).security is Security.BOGUS
            assert world.validator.has_fallen_back == is_bogus, claim


def test_the_core_synthesizes_the_same_answers(denial):
    synthesized = 0
    for rng in map(random.Random, range(ZONES)):
        zone = random_zone(rng, denial)
        world = World(zone)
        for _ in range(120):
            asked = random_question(rng)
            world.now_s += rng.random() * 10
            route = rng.choice([b"\0", b"\0", zone.zone_name, asked.qname])
            if world.validator.synthesize(asked, world.now_s, route):
                synthesized += 1
            else:
                world.validate(zone.claim(asked.qname, asked.qtype))
    assert synthesized == 0 if denial == "opt-out" else synthesized > 10 * ZONES
