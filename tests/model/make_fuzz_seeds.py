"""Make the inputs that the resolver's fuzzers in `native/fuzz` mutate.

Run ``python -m tests.model.make_fuzz_seeds`` when the format of the resolver's settings, policies
or rule tables changes. ``native/fuzz/src/resolver/seeds.rs`` describes the fields.
"""

from itertools import product
from types import SimpleNamespace

import msgspec

from dns_node.resolver.pipeline.native_policy import native_policy
from dns_node.resolver.pipeline.policy_counts import PolicyCounts
from dns_node.resolver.policy.policy import Policy, PolicySettings
from dns_node.resolver.policy.rebinding import PRIVATE
from dns_node.resolver.settings import ResolverSettings
from dns_node.wire.codes import AA, IN, QR
from dns_node.wire.messages import Message, Record, compose
from dns_node.wire.names import labels
from dns_node.wire.rrtypes import HTTPS, RRSIG
from tests.model.make_fuzz_store import FUZZ
from tests.model.upstream_responses import EVERYDAY, LARGE, QNAME, RawRecord, RawResponse
from tests.resolver.policy.policy_zones import list_zone, zone_of
from tests.resolver.signed_zone import SignedZone, UnsignedZone

LINES = "www A 192.0.2.1\nwww A 192.0.2.2\nalias CNAME www\n*.w A 192.0.2.3\nown.w MX 1 www"
PREFIXES = "", "www.", "alias.", "w.", "any.w.", "own.w.", "missing."
RULES = (
    "a.example 60 CNAME .", "*.b.example 60 CNAME *.garden.", "c.example 60 A 192.0.2.9",
    "d.example 60 CNAME rpz-passthru.", "24.0.2.0.192.rpz-ip 60 CNAME *.",
    "32.zz.db8.2001.rpz-client-ip 60 CNAME .",
)  # fmt: skip
FILTERS = (
    "||a.example^$important", "@@||a.example^", "||b.example^$dnstype=A,denyallow=y.b.example",
    "|c.example^$dnsrewrite=192.0.2.9", "|d.example^$dnsrewrite=garden.example",
)  # fmt: skip


def responses():
    """Yield unsigned responses, each after the octet that describes its server."""
    hints = b"\0\1\0", b"\0\4\0\4\x0a\0\0\1", b"\0\6\0\x10\xfd" + bytes(15)
    private = RawResponse((RawRecord(QNAME, HTTPS, hints),), qtype=HTTPS)
    for each in *EVERYDAY.values(), *LARGE.values(), private:
        yield bytes([len(labels(each.zone)) << 1 | each.is_forwarder]) + each.compose()


def records_of(rrsets):
    """Return the records and signatures of *rrsets*, with TTLs that the validator must lower."""
    return tuple(
        Record(each.owner, rrtype, IN, 2 * each.rrset.ttl_s, rdata)
        for each in rrsets
        for rrtype, rdatas in (
            (each.rrset.rrtype, each.rrset.rdatas),
            (RRSIG, each.rrset.signatures),
        )
        for rdata in rdatas
    )


def response_of(claim):
    """Return the wire form of *claim*."""
    sections = records_of(claim.answer), records_of(claim.authority)
    return compose(Message(0, 0, QR | AA, claim.rcode, claim.question, *sections))


def signed_zones():
    """Return a root zone and its children: their true contents, and their servers' responses."""
    children = (
        SignedZone("nsec.", LINES),
        SignedZone("nsec3.", LINES, "nsec3", (15,), iterations=1, salt=b"salt"),
        SignedZone("opt-out.", LINES, "nsec3", is_opt_out=True),
        UnsignedZone("unsigned.", LINES),
    )
    root = SignedZone(".", algorithms=(8,), children=children)
    zones = root, *children
    claims = [zone.claim(zone.apex, "DNSKEY") for zone in zones]
    for zone, prefix, qtype in product(children, PREFIXES, ("A", "MX", "DS")):
        claims.append((zone if prefix or qtype != "DS" else root).claim(prefix + zone.apex, qtype))
    return {
        "anchor": root.anchors()[0][2],
        "names": sorted(name for zone in zones for name in zone.existing),
        "insecure": [zone.zone_name for zone in zones if zone.is_opt_out or not zone.is_signed],
        "rrsets": [
            (owner, rrset.rrtype, rrset.ttl_s, rrset.rdatas)
            for zone in zones
            for owner, node in zone.nodes.items()
            for rrset in node.values()
            if rrset.signatures
        ],
        "responses": list(map(response_of, claims)),
    }


def encoded_policy(zone):
    """Return the settings that the core gets for a policy with the one *zone*."""
    settings = PolicySettings(
        has_special_names=False, private_networks=PRIVATE, dns64_prefixes=("2001:db8::/96",)
    )
    recorder = SimpleNamespace(RuleTable=lambda *_: None, Policy=lambda encoded, *_: encoded)
    return native_policy(recorder, Policy(settings, (zone,)), PolicyCounts())


def main():
    """Write the seeds."""
    zones = zone_of(*RULES), list_zone(*FILTERS)
    seeds = {
        "settings": msgspec.json.decode(msgspec.json.encode(ResolverSettings())),
        "responses": list(responses()),
        "signed": signed_zones(),
        "policy": encoded_policy(zones[0]),
        "tables": [zone.table.source for zone in zones],
    }
    (FUZZ / "resolver.msgpack").write_bytes(msgspec.msgpack.encode(seeds))


if __name__ == "__main__":
    main()
