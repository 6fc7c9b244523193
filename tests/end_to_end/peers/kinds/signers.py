"""Signed zones of all kinds, and signers whose output is unusual but not altered."""

import base64
import time
from collections.abc import Callable
from functools import partial

import dns.dnssec
import dns.edns
import dns.flags
import dns.name
import dns.rdata
import dns.rrset
from dns.rcode import NOERROR, NXDOMAIN
from dns.rdatatype import (
    AAAA,
    HTTPS,
    NSEC,
    NSEC3,
    RRSIG,
    SOA,
    TXT,
    A,
)

from tests.end_to_end.peers.kinds.registry import kind, misbehaviour, register
from tests.end_to_end.peers.servers import Exchange, rrset
from tests.end_to_end.peers.sites import (
    COMMON_RECORDS,
    NSEC3_SIGNED,
    NSEC_SIGNED,
    OPT_OUT,
    SIGNED,
    STRICTLY_SIGNED,
    UNSIGNED,
    Site,
    add,
    new_zone,
)
from tests.resolver import signing
from tests.resolver.scenario import signed
from tests.resolver.scenario.zones import Zone

ZONE_OPTIONS = {
    "nsec": "",
    "nsec3": "nsec3",
    "opt-out": "nsec3 opt-out",
    "50-iterations": "nsec3 iterations=50 salt=" + "ab" * 32,
    "100-iterations": "nsec3 iterations=100",
    "200-iterations": "nsec3 iterations=200",
    "rsasha1": "alg=5",
    "rsasha256": "alg=8 nsec3",
    "rsasha512": "alg=10",
    "p384": "alg=14",
    "ed25519": "alg=15",
    "ed448": "alg=16",
    "three-algorithms": "alg=13,14,15 nsec3",
    "island": "no-ds",
    "expired-island": "no-ds expired",
    "key-tag-collision": "collision",
    "wrong-digest-first": "ds=1",
}


def _build_signed(options: str, site: Site) -> None:
    site.common_zone((f"signed {options}",))
    site.ask_common()


for _name, _options in ZONE_OPTIONS.items():
    register(
        f"signed-{_name}",
        f"A zone has the options 'signed {_options}'.",
        partial(_build_signed, _options),
    )


def sign(
    zone: Zone, records: dns.rrset.RRset, from_s: int = -3600, until_s: int = 86_400
) -> list[dns.rrset.RRset]:
    """Return *records* and their signature by *zone*, whose validity is relative to now."""
    key = signing.key(13, f"{zone.apex} zsk", 256)
    now_s = time.time()
    octets = signing.sign(records, key, zone.apex, now_s + from_s, now_s + until_s)
    rdata = dns.rdata.from_wire(1, RRSIG, octets, 0, len(octets))
    return [records, dns.rrset.from_rdata(records.name, records.ttl, rdata)]


def _sign_again(exchange: Exchange, from_s: int, until_s: int) -> None:
    if exchange.is_about("mail") and exchange.reply.answer:
        exchange.reply.answer = sign(exchange.zone, exchange.reply.answer[0], from_s, until_s)


def _prepend_signatures(exchange: Exchange, change: Callable, count: int) -> None:
    """Put *count* variants, made by ``change(rdata, number)``, before each answer's signature."""
    for position, each in enumerate(exchange.reply.answer):
        if each.rdtype == RRSIG:
            variants = [change(each[0], number) for number in range(1, count + 1)]
            exchange.reply.answer[position] = dns.rrset.from_rdata(
                each.name, each.ttl, *variants, *each
            )


def _deny_with(exchange: Exchange, *proofs: dns.rrset.RRset) -> None:
    exchange.remove(NSEC, NSEC3)
    for proof in proofs:
        exchange.reply.authority += sign(exchange.zone, proof)


def _narrow_nsec3(zone: Zone, name: dns.name.Name, types: str | None) -> dns.rrset.RRset:
    """Return an NSEC3 that matches *name* and lists *types*; for None, it covers only *name*."""

    def text(number: int) -> str:
        return base64.b32hexencode(number.to_bytes(20, "big")).decode()

    digest = int.from_bytes(signing.nsec3_hash(name.to_digestable(), b"", 0), "big")
    owner = digest - 1 if types is None else digest
    return rrset(f"{text(owner)}.{zone.apex}", NSEC3, f"1 0 0 - {text(digest + 1)} {types or ''}")


def _with_ds(site: Site, options: tuple[str, ...], *values: str) -> None:
    zone = site.common_zone(options)
    site.delegations[zone.apex] += [f"{site.apex} DS {value}" for value in values]
    site.ask_in_turn("www A", "missing A", "@ DS")


def _ds(site: Site, digest: str) -> str:
    key = signing.key(13, f"{site.apex} ksk", 257).dnskey
    return str(dns.dnssec.make_ds(site.apex, key, digest, policy=dns.dnssec.allow_all_policy))


@misbehaviour(SIGNED)
def clock_ahead(exchange: Exchange) -> None:
    """An online signer's clock is five seconds ahead."""
    _sign_again(exchange, 5, 86_400)


@misbehaviour(SIGNED)
def short_lived_signatures(exchange: Exchange) -> None:
    """Signatures expire long before the TTL ends."""
    _sign_again(exchange, -60, 120)


@misbehaviour(SIGNED)
def long_lived_signatures(exchange: Exchange) -> None:
    """Signatures are valid for forty years."""
    _sign_again(exchange, -60, 40 * 365 * 86_400)


@misbehaviour(SIGNED)
def signatures_of_retired_keys(exchange: Exchange) -> None:
    """Three signatures by unpublished keys precede the valid one."""
    _prepend_signatures(exchange, lambda rdata, number: rdata.replace(key_tag=number), 3)


@misbehaviour(SIGNED)
def expired_signatures_first(exchange: Exchange) -> None:
    """Two expired signatures precede the valid one."""
    _prepend_signatures(
        exchange, lambda rdata, number: rdata.replace(expiration=rdata.inception + number), 2
    )


@misbehaviour(SIGNED)
def broken_signatures_first(exchange: Exchange) -> None:
    """Two signatures that don't verify precede the valid one."""
    _prepend_signatures(
        exchange, lambda rdata, number: rdata.replace(signature=number.to_bytes(64, "big")), 2
    )


@misbehaviour(SIGNED)
def unknown_algorithm_first(exchange: Exchange) -> None:
    """A signature of an unknown algorithm precedes the valid one."""
    _prepend_signatures(exchange, lambda rdata, _: rdata.replace(algorithm=100), 1)


@misbehaviour(SIGNED)
def other_signer_first(exchange: Exchange) -> None:
    """A signature in the name of another zone precedes the valid one."""
    signer = dns.name.from_text("a.")
    _prepend_signatures(exchange, lambda rdata, _: rdata.replace(signer=signer), 1)


@misbehaviour(SIGNED, count=1)
def one_server_lacks_dnssec(exchange: Exchange) -> None:
    """One server sends no signatures and no proofs."""
    exchange.remove(RRSIG, NSEC, NSEC3)


@misbehaviour(SIGNED, count=1)
def one_server_lacks_proofs(exchange: Exchange) -> None:
    """One server sends signatures, but no proofs."""
    exchange.remove(NSEC, NSEC3)


@misbehaviour(SIGNED, count=1)
def one_server_has_expired(exchange: Exchange) -> None:
    """One server has expired signatures for one name."""
    _sign_again(exchange, -900_000, -300_000)


@misbehaviour(SIGNED)
def superfluous_proofs(exchange: Exchange) -> None:
    """Denials have up to ten records of the zone's chain that they don't need."""
    if exchange.is_denial:
        for proof in exchange.zone.denial.rrsets()[:10]:
            if proof not in exchange.reply.authority:
                exchange.reply.authority += [
                    proof,
                    exchange.zone.signatures[proof.name, proof.rdtype],
                ]


@misbehaviour(STRICTLY_SIGNED)
def signed_non_terminal_nxdomain(exchange: Exchange) -> None:
    """Empty non-terminals get NXDOMAIN with the proof for NODATA."""
    if exchange.is_about("empty") or exchange.is_about("wild"):
        exchange.reply.set_rcode(NXDOMAIN)


@misbehaviour(NSEC_SIGNED, count=2)
def compact_denial(exchange: Exchange) -> None:
    """Every denial is NODATA, with an NSEC record at the query name (RFC 9824)."""
    if exchange.is_denial and exchange.name != exchange.zone.apex:
        types = [f"TYPE{each:d}" for each in (A, AAAA, TXT, HTTPS) if each != exchange.rrtype]
        if exchange.reply.rcode() == NXDOMAIN:
            types = ["TYPE128"]
        name = exchange.name.canonicalize()
        exchange.reply.set_rcode(NOERROR)
        _deny_with(exchange, rrset(name, NSEC, rf"\000.{name} RRSIG NSEC {' '.join(types)}"))


@misbehaviour(("signed nsec3",))
def narrow_nsec3(exchange: Exchange) -> None:
    """NSEC3 records cover a single hash (RFC 7129 appendix B)."""
    if exchange.is_about("missing"):
        zone = exchange.zone
        _deny_with(
            exchange,
            _narrow_nsec3(zone, zone.apex, "NS SOA MX DNSKEY RRSIG"),
            _narrow_nsec3(zone, exchange.name, None),
            _narrow_nsec3(zone, dns.name.from_text("*", zone.apex), None),
        )


@kind
def nsec3_lists_wrong_types(site: Site) -> None:
    """An online signer's NSEC3 record omits types that the name has."""

    def deny(exchange: Exchange) -> None:
        if exchange.is_denial and exchange.is_about("www"):
            _deny_with(exchange, _narrow_nsec3(exchange.zone, exchange.name, "TXT"))

    site.misbehave(site.common_zone(("signed nsec3",)), deny, 2)
    site.ask_in_turn("www AAAA", "www A")


@kind
def nsec_lists_wrong_types(site: Site) -> None:
    """An online signer's NSEC record omits types that the name has."""

    def deny(exchange: Exchange) -> None:
        if exchange.is_denial and exchange.is_about("www"):
            name = exchange.name.canonicalize()
            _deny_with(exchange, rrset(name, NSEC, rf"\000.{name} TXT RRSIG NSEC"))

    site.misbehave(site.common_zone(NSEC_SIGNED), deny, 2)
    site.ask_in_turn("www AAAA", "www A")


@kind
def ds_of_unknown_algorithm(site: Site) -> None:
    """The only DS record has an unknown algorithm, so the zone is insecure."""
    _with_ds(site, ("", "signed no-ds"), f"1 100 2 {1:064}")


@kind
def ds_of_unknown_digest(site: Site) -> None:
    """The only DS record has an unknown digest type, so the zone is insecure."""
    _with_ds(site, ("", "signed no-ds"), f"1 13 100 {1:064}")


@kind
def ds_of_retired_keys(site: Site) -> None:
    """The parent still has the DS records of ten retired keys."""
    _with_ds(site, SIGNED, *(f"{tag} 13 2 {tag:064}" for tag in range(10)))


@kind
def ds_of_retired_algorithm(site: Site) -> None:
    """The parent has a second DS record, of an algorithm that the zone does not use."""
    _with_ds(site, SIGNED, f"1 8 2 {1:064}")


@kind
def ds_with_sha1(site: Site) -> None:
    """The only DS record has a SHA-1 digest."""
    _with_ds(site, ("signed no-ds",), _ds(site, "SHA1"))


@kind
def ds_with_sha384(site: Site) -> None:
    """The only DS record has a SHA-384 digest."""
    _with_ds(site, ("signed no-ds",), _ds(site, "SHA384"))


@kind
def many_keys(site: Site) -> None:
    """The zone publishes twenty idle keys, some revoked, and keys that can't be used."""
    zone = site.common_zone(SIGNED)
    for number, flags in enumerate((256, 257, 385, 0) * 5):
        add(zone, f"@ DNSKEY {signing.key(13, str(number), flags).dnskey}")
    add(zone, "@ DNSKEY 256 3 100 AAAA", "@ DNSKEY 256 3 13 AAAA")
    site.ask_in_turn("www A", "missing A", "@ DNSKEY")


@misbehaviour(NSEC3_SIGNED + OPT_OUT)
def minimal_wildcard_proof(exchange: Exchange) -> None:
    """A wildcard answer has only the NSEC3 record that covers the next closer name."""
    if exchange.reply.answer and exchange.is_about("one"):
        del exchange.reply.authority[:-2]


@misbehaviour(NSEC_SIGNED)
def capitals_in_nsec(exchange: Exchange) -> None:
    """The next name of an NSEC record is in capitals, and signed so (RFC 6840 section 5.1)."""
    proofs = [each for each in exchange.reply.authority if each.rdtype == NSEC]
    _deny_with(exchange, *(rrset(each.name, NSEC, each[0].to_text().upper()) for each in proofs))


@misbehaviour(SIGNED)
def capitals_in_signer(exchange: Exchange) -> None:
    """The signer's name in signatures is in capitals."""
    signer = dns.name.from_text(exchange.zone.apex.to_text().upper())
    for position, each in enumerate(exchange.reply.answer):
        if each.rdtype == RRSIG:
            exchange.reply.answer[position] = dns.rrset.from_rdata(
                each.name, each.ttl, each[0].replace(signer=signer)
            )


@misbehaviour(SIGNED)
def soa_without_signature(exchange: Exchange) -> None:
    """Denials have valid proofs, but their SOA has no signature."""
    exchange.reply.authority = [each for each in exchange.reply.authority if each.covers != SOA]


@misbehaviour(SIGNED)
def stray_proof_in_answers(exchange: Exchange) -> None:
    """Answers have an unsigned NSEC record that they don't need."""
    if exchange.is_about("mail") and exchange.reply.answer:
        exchange.reply.authority.append(
            rrset(exchange.name, NSEC, f"z.{exchange.zone.apex} A AAAA")
        )


@misbehaviour(UNSIGNED)
def leftover_signatures(exchange: Exchange) -> None:
    """An unsigned zone still has expired signatures."""
    _sign_again(exchange, -900_000, -300_000)


@kind
def servers_differ_in_proofs(site: Site) -> None:
    """One server has NSEC, and two have NSEC3 with different parameters."""
    zone = site.common_zone(NSEC_SIGNED, count=3)
    for number, server in enumerate(site.servers_of(zone)[1:]):
        options = f"nsec3 iterations={number} salt=0{number}"
        server.zones = [new_zone(site.apex, options, *COMMON_RECORDS, *site.delegations[zone.apex])]
        signed.sign(server.zones[0], time.time())
    site.ask_common()


@kind
def one_server_has_old_keys(site: Site) -> None:
    """One server still has the zone with keys that the parent no longer lists."""
    zone = site.common_zone(SIGNED)
    old = new_zone(site.apex, "alg=15", *COMMON_RECORDS, *site.delegations[zone.apex])
    signed.sign(old, time.time())
    site.servers_of(zone)[0].zones = [old]
    site.ask_common()
