"""Signed zones whose replies are altered, or whose chain of trust is broken."""

import time
from functools import partial

import dns.dnssec
import dns.edns
import dns.flags
import dns.name
import dns.rdata
import dns.rrset
from dns.rcode import NOERROR, NXDOMAIN
from dns.rdatatype import (
    CNAME,
    DNAME,
    DS,
    NS,
    NSEC,
    NSEC3,
    SOA,
    TXT,
    A,
)

from tests.end_to_end.peers.kinds.registry import kind, register
from tests.end_to_end.peers.kinds.signers import sign
from tests.end_to_end.peers.servers import Behaviour, Exchange, correct_reply, rrset
from tests.end_to_end.peers.sites import (
    DEEP_NAME,
    NSEC_SIGNED,
    SIGNED,
    STRICTLY_SIGNED,
    UNSIGNED,
    Site,
    add,
    new_zone,
)
from tests.resolver.scenario import signed

WRONG_ADDRESS = "192.0.2.66"
_ZONE_OPTIONS = (
    "signed",
    "signed nsec3",
    "signed nsec3 iterations=10",
    "signed nsec3 iterations=30",
)
_TARGETS = ("www", "www.a.b", "www.wild", DEEP_NAME)


def _alteration(behaviour: Behaviour) -> Behaviour:
    """Register a behaviour that alters the addresses of names at several depths, and return it."""

    def alter(exchange: Exchange) -> None:
        if exchange.is_about("www") and exchange.rrtype == A:
            behaviour(exchange)

    def build(site: Site) -> None:
        site.is_altered = True
        zone = site.common_zone(_ZONE_OPTIONS)
        add(zone, *(f"{name} A 192.0.2.1" for name in _TARGETS))
        site.misbehave(zone, alter)
        site.ask(*(f"{name} A" for name in _TARGETS), gap_s=0.1)
        site.ask("mail A")

    register(f"altered-{behaviour.__name__}", behaviour.__doc__, build)
    return behaviour


def _wrong_address(exchange: Exchange) -> dns.rrset.RRset:
    return rrset(exchange.name, A, WRONG_ADDRESS)


def _replay(exchange: Exchange, name: str, rrtype: int = A) -> None:
    """Send the genuine reply to another question, with the answer moved to the query name."""
    exchange.answer_from(
        correct_reply([exchange.zone], dns.name.from_text(name, exchange.zone.apex), rrtype)
    )
    exchange.reply.answer = [
        dns.rrset.from_rdata_list(exchange.name, each.ttl, list(each))
        for each in exchange.reply.answer
    ]


def _change_signature(exchange: Exchange, **fields: object) -> None:
    records, signatures = sign(exchange.zone, _wrong_address(exchange))
    changed = signatures[0].replace(**fields)
    exchange.reply.answer = [records, dns.rrset.from_rdata(exchange.name, records.ttl, changed)]


@_alteration
def address(exchange: Exchange) -> None:
    """The address is replaced, and the signature stays."""
    exchange.reply.answer[0] = _wrong_address(exchange)


@_alteration
def extra_address(exchange: Exchange) -> None:
    """An address is added after the signature."""
    exchange.reply.answer.append(_wrong_address(exchange))


@_alteration
def unsigned(exchange: Exchange) -> None:
    """A wrong address has no signature."""
    exchange.reply.answer = [_wrong_address(exchange)]


@_alteration
def without_edns(exchange: Exchange) -> None:
    """A wrong address has no signature, and the reply has no OPT record."""
    unsigned(exchange)
    exchange.reply.use_edns(False)


@_alteration
def alias(exchange: Exchange) -> None:
    """An unsigned alias replaces the address."""
    exchange.reply.answer = [rrset(exchange.name, CNAME, "edge.cdn.beta.")]


@_alteration
def dname(exchange: Exchange) -> None:
    """An unsigned DNAME replaces the address."""
    exchange.reply.answer = [
        rrset(exchange.name.parent(), DNAME, "pool.cdn.beta."),
        rrset(exchange.name, CNAME, "www.pool.cdn.beta."),
    ]


@_alteration
def expired(exchange: Exchange) -> None:
    """An old address is replayed with its expired signature."""
    exchange.reply.answer = sign(exchange.zone, _wrong_address(exchange), -900_000, -300_000)


@_alteration
def algorithm(exchange: Exchange) -> None:
    """The signature of a wrong address has an unknown algorithm."""
    _change_signature(exchange, algorithm=100)


@_alteration
def to_sha1(exchange: Exchange) -> None:
    """The signature of a wrong address claims to use SHA-1."""
    _change_signature(exchange, algorithm=5)


@_alteration
def signer(exchange: Exchange) -> None:
    """The signature of a wrong address names the query name as its signer."""
    _change_signature(exchange, signer=exchange.name)


@_alteration
def foreign_signer(exchange: Exchange) -> None:
    """A wrong address is signed by an unrelated zone."""
    exchange.reply.answer = sign(new_zone("cdn.beta.", ""), _wrong_address(exchange))


@_alteration
def wildcard(exchange: Exchange) -> None:
    """A genuine wildcard answer is replayed for a name that exists."""
    _replay(exchange, "other.wild")


@_alteration
def bare_nxdomain(exchange: Exchange) -> None:
    """The reply is NXDOMAIN without records."""
    exchange.clear(NXDOMAIN)


@_alteration
def bare_nodata(exchange: Exchange) -> None:
    """The reply is NODATA without records."""
    exchange.clear()


@_alteration
def replayed_nxdomain(exchange: Exchange) -> None:
    """The reply is the genuine denial of another name."""
    _replay(exchange, "missing")


@_alteration
def replayed_nodata(exchange: Exchange) -> None:
    """The reply is the genuine denial of another type."""
    _replay(exchange, exchange.name.to_text(), TXT)


@_alteration
def iterations(exchange: Exchange) -> None:
    """A denial has an NSEC3 record with 500 iterations, whose signature does not verify."""
    _replay(exchange, "missing")
    exchange.remove(NSEC, NSEC3)
    owner = f"{'0' * 32}.{exchange.zone.apex}"
    _, signature = sign(exchange.zone, rrset(owner, NSEC3, f"1 0 0 - {'v' * 32} A"))
    exchange.reply.authority += [rrset(owner, NSEC3, f"1 0 500 - {'v' * 32} A"), signature]


@kind
def altered_delegation(site: Site) -> None:
    """A name is referred to an unsigned zone, with the genuine proof that it has no DS."""
    site.is_altered = True
    zone = site.zone(site.apex, "www A 192.0.2.1", signing=STRICTLY_SIGNED)
    false = new_zone(f"www.{site.apex}", "", f"@ A {WRONG_ADDRESS}", "@ NS ns")
    add(false, *site.server(false).address_lines("ns"))

    def refer(exchange: Exchange) -> None:
        if exchange.name.is_subdomain(false.apex) and exchange.rrtype != DS:
            _replay(exchange, "www", DS)
            exchange.remove(SOA)
            servers = correct_reply([false], false.apex, NS)
            exchange.reply.flags &= ~dns.flags.AA
            exchange.reply.authority[:0] = servers.answer
            exchange.reply.additional = servers.additional

    site.misbehave(zone, refer, 2)
    site.ask("www A")


@kind
def altered_ds_removed(site: Site) -> None:
    """The DS records of a child are removed, and an unsigned version of it is served."""
    site.is_altered = True
    parent = site.zone(site.apex, signing=SIGNED)
    site.misbehave(parent, lambda exchange: exchange.remove(DS), 2)
    child = site.zone(f"child.{site.apex}", "www A 192.0.2.1", signing=SIGNED)
    false = new_zone(str(child.apex), "", f"www A {WRONG_ADDRESS}", *site.delegations[child.apex])
    for server in site.servers_of(child):
        server.zones = [false]
    site.ask_in_turn("www.child A", "child DS")


@kind
def altered_denial_by_parent(site: Site) -> None:
    """The parent's NSEC record at a delegation is used to deny names in the child."""

    def deny(exchange: Exchange) -> None:
        if exchange.is_referral:
            _replay(exchange, "child0")

    site.is_altered = True
    site.misbehave(site.zone(site.apex, signing=NSEC_SIGNED), deny, 2)
    site.zone(f"child.{site.apex}", "www A 192.0.2.1", signing=SIGNED)
    site.ask_in_turn("child0 A", "www.child A")


@kind
def altered_synthesized_alias(site: Site) -> None:
    """The CNAME that comes with a signed DNAME has another target."""

    def redirect(exchange: Exchange) -> None:
        if exchange.is_about("www") and exchange.name.parent()[0].lower() == b"old":
            exchange.remove(CNAME, A)
            exchange.reply.answer.append(rrset(exchange.name, CNAME, "edge.cdn.beta."))

    site.is_altered = True
    zone = site.zone(site.apex, "old DNAME new", "www.new A 192.0.2.1", signing=SIGNED)
    site.misbehave(zone, redirect, 2)
    site.ask("www.old A")


@kind
def altered_behind_unsigned_alias(site: Site) -> None:
    """An unsigned zone has an alias for a signed name whose address is altered."""

    def alter(exchange: Exchange) -> None:
        if exchange.is_about("www") and exchange.rrtype == A:
            unsigned(exchange)

    site.is_altered = True
    site.misbehave(site.common_zone(SIGNED), alter, 2)
    other = site.zone(site.domain("o-"), f"www CNAME www.{site.apex}", signing=UNSIGNED)
    site.ask_in_turn(f"www.{other.apex} A", "www A")


def _build_bogus(option: str, site: Site) -> None:
    site.is_bogus = True
    site.common_zone(tuple(f"{options} {option}" for options in SIGNED))
    site.ask("www A", "www AAAA", "missing A", "one.wild A", "outside A")


register("bogus-expired", "All signatures have expired.", partial(_build_bogus, "expired"))
register("bogus-ds", "The DS record matches no key.", partial(_build_bogus, "ds=1 wrong-ds"))


@kind
def altered_denials(site: Site) -> None:
    """Genuine proofs are used to deny an alias, a wildcard match and a name below a DNAME."""

    def deny(exchange: Exchange) -> None:
        for label, rcode in ("alias", NOERROR), ("one", NXDOMAIN), ("edge", NXDOMAIN):
            if exchange.is_about(label):
                _replay(exchange, "@", TXT)
                exchange.remove(NSEC, NSEC3)
                exchange.reply.set_rcode(rcode)
                for proof in zone.denial.rrsets():
                    exchange.reply.authority += [proof, zone.signatures[proof.name, proof.rdtype]]

    site.is_altered = True
    lines = ("alias CNAME edge.cdn.beta.", "*.wild A 192.0.2.1", "old DNAME cdn.beta.")
    zone = site.zone(site.apex, *lines, signing=STRICTLY_SIGNED)
    site.misbehave(zone, deny, 2)
    site.ask_in_turn("alias A", "one.wild A", "edge.old A", "two.wild A")


@kind
def altered_expanded_nsec(site: Site) -> None:
    """The NSEC record of a wildcard is moved to another name, to deny its address."""

    def deny(exchange: Exchange) -> None:
        if exchange.is_about("www"):
            _replay(exchange, "*")
            exchange.reply.authority[2:] = [
                dns.rrset.from_rdata_list(exchange.name, each.ttl, list(each))
                for each in exchange.reply.authority[2:]
            ]

    site.is_altered = True
    site.misbehave(site.zone(site.apex, "* TXT a", "www A 192.0.2.1", signing=NSEC_SIGNED), deny, 2)
    site.ask("www A")


@kind
def altered_keys(site: Site) -> None:
    """The servers have a version of the zone that is signed with other keys."""
    site.is_altered = True
    zone = site.zone(site.apex, "www A 192.0.2.1", signing=SIGNED)
    false = new_zone(site.apex, "alg=15", f"www A {WRONG_ADDRESS}", *site.delegations[zone.apex])
    signed.sign(false, time.time())
    for server in site.servers_of(zone):
        server.zones = [false]
    site.ask_in_turn("@ DNSKEY", "www A")


@_alteration
def alias_to_nothing(exchange: Exchange) -> None:
    """An unsigned alias leads to a name whose denial is genuine."""
    _replay(exchange, "missing")
    exchange.reply.answer = [rrset(exchange.name, CNAME, f"missing.{exchange.zone.apex}")]


@_alteration
def foreign_soa(exchange: Exchange) -> None:
    """An unsigned denial has the SOA of an unrelated zone."""
    exchange.clear(NXDOMAIN)
    exchange.reply.authority = [new_zone("cdn.beta.", "").soa()]


@_alteration
def as_resolver(exchange: Exchange) -> None:
    """A wrong address has no signature, and the reply has RA, AD and trailing octets."""
    unsigned(exchange)
    exchange.reply.flags = dns.flags.QR | dns.flags.RA | dns.flags.AD
    exchange.packets = [exchange.compose() + bytes(8)]
