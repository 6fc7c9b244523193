"""Servers whose replies have missing, superfluous or misplaced records."""

import dns.dnssec
import dns.edns
import dns.flags
import dns.name
import dns.rdata
import dns.rrset
from dns.rcode import NXDOMAIN, REFUSED
from dns.rdatatype import (
    AAAA,
    CNAME,
    NS,
    SOA,
    TXT,
    A,
)

from tests.end_to_end.peers.kinds.registry import kind, misbehaviour
from tests.end_to_end.peers.servers import Exchange, correct_reply, rrset
from tests.end_to_end.peers.sites import (
    SIGNED,
    UNSIGNED,
    Site,
    add,
)


def _move_soa(exchange: Exchange, owner: dns.name.Name | str) -> None:
    if exchange.is_denial:
        exchange.reply.authority = [rrset(owner, SOA, "ns. hostmaster. 1 3600 600 86400 60")]


def _has_alias(exchange: Exchange) -> bool:
    return bool(exchange.reply.answer) and exchange.reply.answer[0].rdtype == CNAME


def _set_ttls(exchange: Exchange, ttl_s: int) -> None:
    for section in exchange.reply.sections[1:]:
        section[:] = [dns.rrset.from_rdata_list(each.name, ttl_s, list(each)) for each in section]


@misbehaviour(UNSIGNED)
def soa_of_parent(exchange: Exchange) -> None:
    """Denials have the SOA of the parent zone."""
    _move_soa(exchange, exchange.zone.apex.parent())


@misbehaviour(UNSIGNED)
def soa_of_root(exchange: Exchange) -> None:
    """Denials have an SOA of the root."""
    _move_soa(exchange, ".")


@misbehaviour(UNSIGNED)
def soa_of_other_zone(exchange: Exchange) -> None:
    """Denials have the SOA of an unrelated zone."""
    _move_soa(exchange, "balancer.invalid.")


@misbehaviour(UNSIGNED)
def soa_at_query_name(exchange: Exchange) -> None:
    """Denials have an SOA at the query name."""
    _move_soa(exchange, exchange.name)


@misbehaviour(UNSIGNED)
def soa_at_sibling(exchange: Exchange) -> None:
    """Denials have an SOA at another name of the zone."""
    _move_soa(exchange, f"other.{exchange.zone.apex}")


@misbehaviour(UNSIGNED)
def soa_in_answer(exchange: Exchange) -> None:
    """Denials have their SOA in the answer section."""
    if exchange.is_denial:
        exchange.reply.answer = exchange.reply.authority
        exchange.reply.authority = []


@misbehaviour(UNSIGNED)
def two_soas(exchange: Exchange) -> None:
    """Denials have two different SOA records."""
    if exchange.is_denial:
        exchange.reply.authority.append(
            rrset(exchange.zone.apex, SOA, "ns. hostmaster. 2 1 1 1 60")
        )


@misbehaviour()
def denial_without_soa(exchange: Exchange) -> None:
    """Denials have no SOA (RFC 2308 section 2, type 3)."""
    if exchange.is_denial:
        exchange.remove(SOA)


@misbehaviour(UNSIGNED)
def denial_with_only_ns(exchange: Exchange) -> None:
    """Denials have AA, and NS records instead of the SOA."""
    if exchange.is_denial:
        exchange.reply.authority = [exchange.zone.find(exchange.zone.apex, NS)]


@misbehaviour()
def ns_in_every_reply(exchange: Exchange) -> None:
    """Answers and denials have the zone's NS records, with any signatures."""
    exchange.reply.authority[:0] = correct_reply([exchange.zone], exchange.zone.apex, NS).answer


@misbehaviour(SIGNED)
def unsigned_ns_in_answers(exchange: Exchange) -> None:
    """Signed answers have NS records without signatures."""
    if exchange.reply.answer:
        exchange.reply.authority.append(exchange.zone.find(exchange.zone.apex, NS))


@misbehaviour()
def root_ns_in_answers(exchange: Exchange) -> None:
    """Answers have NS records of the root."""
    if exchange.reply.answer:
        exchange.reply.authority.append(rrset(".", NS, "ns.balancer.invalid."))


@misbehaviour(UNSIGNED)
def ns_at_query_name(exchange: Exchange) -> None:
    """Answers have an NS record at the query name, for a server that does not exist."""
    if exchange.reply.answer and exchange.name != exchange.zone.apex:
        exchange.reply.authority.append(rrset(exchange.name, NS, f"gone.{exchange.zone.apex}"))


@misbehaviour(UNSIGNED)
def soa_in_every_reply(exchange: Exchange) -> None:
    """Answers have an SOA in the authority section."""
    exchange.reply.authority = [exchange.zone.soa()]


@misbehaviour()
def alias_not_followed(exchange: Exchange) -> None:
    """A reply with an alias says nothing about its target."""
    if _has_alias(exchange):
        records = [each for each in exchange.reply.answer if each.name == exchange.name]
        exchange.clear()
        exchange.reply.answer = records


@misbehaviour(UNSIGNED)
def alias_with_soa(exchange: Exchange) -> None:
    """A reply with an alias has an SOA instead of the target."""
    alias_not_followed(exchange)
    if _has_alias(exchange):
        exchange.reply.authority = [exchange.zone.soa()]


@misbehaviour()
def alias_with_nxdomain(exchange: Exchange) -> None:
    """An alias into another zone comes with NXDOMAIN."""
    if exchange.is_about("outside"):
        exchange.reply.set_rcode(NXDOMAIN)
        exchange.reply.authority = correct_reply([exchange.zone], exchange.zone.apex, SOA).answer


@misbehaviour()
def alias_with_refused(exchange: Exchange) -> None:
    """An alias into another zone comes with REFUSED."""
    if exchange.is_about("outside"):
        exchange.reply.set_rcode(REFUSED)


@misbehaviour()
def alias_with_foreign_target(exchange: Exchange) -> None:
    """An alias into another zone comes with a wrong address for its target."""
    if exchange.is_about("outside"):
        exchange.reply.answer.append(rrset("edge.cdn.beta.", A, "192.0.2.66"))


@misbehaviour(UNSIGNED)
def two_aliases(exchange: Exchange) -> None:
    """A name has two CNAME records, which lead to the same address."""
    if exchange.is_about("outside"):
        exchange.reply.answer.append(rrset(exchange.name, CNAME, "two.pool.cdn.beta."))


@misbehaviour(UNSIGNED)
def alias_beside_address(exchange: Exchange) -> None:
    """A name has a CNAME record, and also the address of its target."""
    if exchange.is_about("outside") and exchange.rrtype == A:
        exchange.reply.answer.append(rrset(exchange.name, A, "192.0.2.9"))


@misbehaviour(UNSIGNED, count=2)
def answer_with_nxdomain(exchange: Exchange) -> None:
    """An address comes with NXDOMAIN."""
    if exchange.is_about("host"):
        exchange.reply.set_rcode(NXDOMAIN)


@misbehaviour()
def reversed_records(exchange: Exchange) -> None:
    """Sections are reversed: signatures precede their data, and targets their aliases."""
    exchange.reply.answer.reverse()
    exchange.reply.authority.reverse()


@misbehaviour()
def duplicate_records(exchange: Exchange) -> None:
    """Every record appears twice."""
    exchange.reply.answer *= 2
    exchange.reply.authority *= 2


@misbehaviour()
def scattered_rrsets(exchange: Exchange) -> None:
    """The records of an RRset have different TTLs, and are not adjacent."""
    records = [
        dns.rrset.from_rdata(each.name, 300 + position, rdata)
        for each in exchange.reply.answer
        for position, rdata in enumerate(each)
    ]
    exchange.reply.answer = sorted(records, key=lambda each: each.ttl)


@misbehaviour()
def unrelated_answers(exchange: Exchange) -> None:
    """Answers also have an unsigned, wrong address for another name of the zone."""
    if exchange.is_about("www") and exchange.reply.answer:
        exchange.reply.answer.insert(0, rrset(f"mail.{exchange.zone.apex}", A, "192.0.2.66"))


@misbehaviour()
def other_type_in_answers(exchange: Exchange) -> None:
    """Addresses come with an unsigned TXT record of the same name."""
    if exchange.reply.answer and exchange.reply.answer[0].rdtype == A:
        exchange.reply.answer.append(rrset(exchange.name, TXT, "extra"))


@misbehaviour()
def wrong_additional_records(exchange: Exchange) -> None:
    """The additional section has wrong addresses, inside and outside the zone."""
    for name in f"host.in.empty.{exchange.zone.apex}", "edge.cdn.beta.":
        exchange.reply.additional.append(rrset(name, A, "192.0.2.66"))


@misbehaviour()
def other_class_in_additional(exchange: Exchange) -> None:
    """The additional section has a record of class CH."""
    exchange.reply.additional.append(dns.rrset.from_text("version.bind.", 0, "CH", TXT, "1"))


@misbehaviour(UNSIGNED)
def short_aaaa_in_additional(exchange: Exchange) -> None:
    """The additional section has an AAAA record of four octets (RFC 4074 section 4.4)."""
    rdata = dns.rdata.GenericRdata(1, AAAA, bytes(4))
    exchange.reply.additional.append(dns.rrset.from_rdata(f"odd.{exchange.zone.apex}", 60, rdata))


@misbehaviour()
def ttl_zero(exchange: Exchange) -> None:
    """All records have a TTL of 0."""
    _set_ttls(exchange, 0)


@misbehaviour()
def ttl_with_top_bit(exchange: Exchange) -> None:
    """All TTLs have their highest bit set (RFC 2181 section 8)."""
    _set_ttls(exchange, 2**31 + 300)


@kind
def alias_with_old_target(site: Site) -> None:
    """An alias into a child zone comes with a record from before the delegation."""

    def add_old_record(exchange: Exchange) -> None:
        if exchange.is_about("www") and exchange.rrtype == A:
            exchange.reply.answer.append(rrset(f"app.cloud.{site.apex}", A, "192.0.2.66"))
            exchange.reply.authority = []
            exchange.reply.additional = []

    site.misbehave(site.zone(site.apex, "www CNAME app.cloud", signing=UNSIGNED), add_old_record)
    site.zone(f"cloud.{site.apex}", "* A 192.0.2.1", signing=UNSIGNED)
    site.ask_in_turn("other.cloud A", "www A", "app.cloud A")


@kind
def dname_without_cname(site: Site) -> None:
    """A DNAME comes without the synthesized CNAME."""
    zone = site.zone(site.apex, "old DNAME cdn.beta.")
    site.misbehave(zone, lambda exchange: exchange.remove(CNAME))
    site.ask_in_turn("edge.old A", "missing.old A")


@kind
def alias_only_for_a(site: Site) -> None:
    """A name is an alias in replies for A, and has no data in the others."""

    def deny_other_types(exchange: Exchange) -> None:
        if _has_alias(exchange) and exchange.rrtype != A:
            exchange.clear()
            exchange.reply.authority = [exchange.zone.soa()]

    site.misbehave(site.common_zone(UNSIGNED), deny_other_types, 2)
    site.ask_in_turn("outside AAAA", "outside A", "outside HTTPS")


@kind
def nxdomain_for_other_types(site: Site) -> None:
    """A name gets NXDOMAIN for each type that it lacks, also in minimised queries."""

    def deny_name(exchange: Exchange) -> None:
        if exchange.is_denial:
            exchange.reply.set_rcode(NXDOMAIN)

    zone = site.common_zone(UNSIGNED)
    add(zone, "key._domainkey TXT key", "below.www A 192.0.2.7")
    site.misbehave(zone, deny_name, 2)
    site.ask_in_turn("key._domainkey TXT", "www A", "www AAAA", "below.www A", "@ A", "mail A")
