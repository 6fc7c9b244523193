"""Servers with defects in the header, EDNS, truncation, TCP or timing (RFC 8906 section 3)."""

from collections import Counter

import dns.dnssec
import dns.edns
import dns.flags
import dns.name
import dns.rdata
import dns.rrset
from dns.rcode import BADCOOKIE

from tests.end_to_end.peers.kinds.registry import kind, misbehaviour
from tests.end_to_end.peers.servers import Exchange
from tests.end_to_end.peers.sites import (
    SIGNED,
    UNSIGNED,
    Site,
)


def _set_options(exchange: Exchange, *options: dns.edns.Option) -> None:
    if exchange.query.edns >= 0:
        exchange.reply.use_edns(0, exchange.reply.ednsflags, 1232, options=list(options))


def _cookie(exchange: Exchange) -> bytes:
    return b"".join(each.to_wire() for each in exchange.query.get_options(dns.edns.COOKIE))


def _set_cookie(exchange: Exchange, octets: bytes) -> None:
    if _cookie(exchange):
        _set_options(exchange, dns.edns.GenericOption(dns.edns.COOKIE, octets))


def _is_truncated(exchange: Exchange) -> bool:
    return bool(int.from_bytes(exchange.compose()[2:4], "big") & dns.flags.TC)


@misbehaviour()
def no_aa(exchange: Exchange) -> None:
    """Replies lack AA."""
    exchange.reply.flags &= ~dns.flags.AA


@misbehaviour()
def ra_without_aa(exchange: Exchange) -> None:
    """Replies have RA and lack AA, like those of a resolver."""
    exchange.reply.flags = exchange.reply.flags & ~dns.flags.AA | dns.flags.RA


@misbehaviour()
def extra_flags(exchange: Exchange) -> None:
    """Replies have RA, RD, AD, CD and the reserved bit."""
    exchange.reply.flags |= dns.flags.RA | dns.flags.RD | dns.flags.AD | dns.flags.CD | 0x40


@misbehaviour()
def lower_case(exchange: Exchange) -> None:
    """Replies spell the question in lower case."""
    exchange.reply.question = [dns.rrset.RRset(exchange.name.canonicalize(), 1, exchange.rrtype)]


@misbehaviour()
def upper_case(exchange: Exchange) -> None:
    """Replies spell the question in capitals."""
    name = dns.name.Name(label.upper() for label in exchange.name)
    exchange.reply.question = [dns.rrset.RRset(name, 1, exchange.rrtype)]


@misbehaviour(UNSIGNED)
def lower_case_silent_tcp(exchange: Exchange) -> None:
    """Replies are in lower case, and queries over TCP get none."""
    lower_case(exchange)
    if exchange.is_tcp:
        exchange.drop()


@misbehaviour()
def trailing_octets(exchange: Exchange) -> None:
    """Eight octets follow the last record."""
    exchange.packets = [exchange.compose() + bytes(8)]


@misbehaviour(UNSIGNED)
def ignores_edns(exchange: Exchange) -> None:
    """Replies have no OPT record, and at most 512 octets over UDP."""
    exchange.reply.use_edns(False)
    exchange.packets = [exchange.compose(512)]


@misbehaviour(UNSIGNED)
def counts_missing_opt(exchange: Exchange) -> None:
    """The header counts an OPT record that the reply does not have."""
    if exchange.query.edns >= 0:
        exchange.packets = [exchange.compose()[:-11]]


@misbehaviour(SIGNED)
def signatures_without_opt(exchange: Exchange) -> None:
    """Replies have signatures, but no OPT record."""
    exchange.reply.use_edns(False)


@misbehaviour(SIGNED)
def do_not_copied(exchange: Exchange) -> None:
    """Replies have signatures, but lack DO."""
    exchange.reply.want_dnssec(False)


@misbehaviour()
def odd_opt(exchange: Exchange) -> None:
    """The OPT record has unknown flags, an unknown option and a payload size of 0."""
    options = [dns.edns.GenericOption(65001, b"odd")]
    exchange.reply.use_edns(0, exchange.reply.ednsflags | 0x81, 0, options=options)


@misbehaviour()
def edns_version_one(exchange: Exchange) -> None:
    """The OPT record has version 1."""
    exchange.reply.use_edns(1, exchange.reply.ednsflags, 1232)


@misbehaviour()
def unrequested_options(exchange: Exchange) -> None:
    """Replies have a client subnet, an extended error and padding."""
    padding = dns.edns.GenericOption(dns.edns.PADDING, bytes(20))
    _set_options(exchange, dns.edns.ECSOption("192.0.2.0", 24), dns.edns.EDEOption(0), padding)


@misbehaviour()
def opt_is_not_last(exchange: Exchange) -> None:
    """An address follows the OPT record."""
    octets = bytearray(exchange.compose())
    octets[11] += 1
    exchange.packets = [
        bytes(octets) + b"\5extra\0" + bytes.fromhex("00010001 0000003c 0004 c0000242")
    ]


@misbehaviour()
def echoes_options(exchange: Exchange) -> None:
    """Replies repeat the options of the query, so the cookie has no server part."""
    _set_options(exchange, *exchange.query.options)


@misbehaviour()
def wrong_client_cookie(exchange: Exchange) -> None:
    """Replies have a cookie with a different client part."""
    _set_cookie(exchange, bytes(16))


@misbehaviour()
def short_cookie(exchange: Exchange) -> None:
    """Replies have a cookie of an illegal length."""
    _set_cookie(exchange, _cookie(exchange)[:8] + b"odd")


@misbehaviour()
def cookies_at_times(exchange: Exchange) -> None:
    """Only some replies have a cookie, as from different servers at one address."""
    if exchange.is_about("www"):
        _set_cookie(exchange, _cookie(exchange)[:8] + b"12345678")


@misbehaviour()
def requires_server_cookie(exchange: Exchange) -> None:
    """A query over UDP with only a client cookie gets BADCOOKIE."""
    _set_cookie(exchange, _cookie(exchange)[:8] + b"12345678")
    if len(_cookie(exchange)) == 8 and not exchange.is_tcp:
        exchange.clear(BADCOOKIE)


@misbehaviour()
def always_badcookie(exchange: Exchange) -> None:
    """Every query over UDP with a cookie gets BADCOOKIE."""
    _set_cookie(exchange, _cookie(exchange)[:8] + exchange.query.id.to_bytes(8, "big"))
    if _cookie(exchange) and not exchange.is_tcp:
        exchange.clear(BADCOOKIE)


@misbehaviour()
def always_truncates(exchange: Exchange) -> None:
    """Every query over UDP gets an empty reply with TC."""
    if not exchange.is_tcp:
        exchange.clear()
        exchange.reply.flags |= dns.flags.TC


@misbehaviour()
def truncates_within_record(exchange: Exchange) -> None:
    """Datagrams are cut after 512 octets. They have TC and the original counts."""
    if not exchange.is_tcp and len(exchange.compose(4096)) > 512:
        exchange.reply.flags |= dns.flags.TC
        exchange.packets = [exchange.compose(4096)[:512]]


@misbehaviour()
def truncates_to_header(exchange: Exchange) -> None:
    """Truncated replies consist of a header."""
    if _is_truncated(exchange):
        exchange.packets = [exchange.compose()[:4] + bytes(8)]


@misbehaviour()
def tc_over_tcp(exchange: Exchange) -> None:
    """Complete replies over TCP have TC."""
    if exchange.is_tcp:
        exchange.reply.flags |= dns.flags.TC


@misbehaviour()
def oversized_datagrams(exchange: Exchange) -> None:
    """Datagrams are larger than the query allows."""
    exchange.packets = [exchange.compose(4096)]


@misbehaviour()
def one_query_per_connection(exchange: Exchange) -> None:
    """Datagrams have at most 512 octets, and connections close after one reply."""
    exchange.packets = [exchange.compose(512)]
    exchange.closes_connection = True


@misbehaviour(count=1)
def closes_connections(exchange: Exchange) -> None:
    """One server truncates every datagram, and closes connections without a reply."""
    always_truncates(exchange)
    if exchange.is_tcp:
        exchange.drop()
        exchange.closes_connection = True


@misbehaviour()
def duplicate_replies(exchange: Exchange) -> None:
    """Every reply is sent twice."""
    exchange.packets = [exchange.compose()] * 2


@misbehaviour()
def wrong_id_first(exchange: Exchange) -> None:
    """A datagram with a wrong ID precedes each reply."""
    if not exchange.is_tcp:
        octets = exchange.compose()
        exchange.packets = [bytes([octets[0] ^ 1]) + octets[1:], octets]


@misbehaviour()
def slow_servers(exchange: Exchange) -> None:
    """Replies take 0.6 seconds."""
    exchange.delay_s = 0.6


@misbehaviour()
def slow_for_one_name(exchange: Exchange) -> None:
    """Replies about one name take a second, while the others are quick."""
    if exchange.is_about("mail"):
        exchange.delay_s = 1.0


@kind
def closed_ports(site: Site) -> None:
    """Two of three servers have closed ports."""
    for server in site.servers_of(site.common_zone(count=3))[:2]:
        server.has_udp = server.has_tcp = False
    site.ask_common()


@kind
def one_server_has_tcp(site: Site) -> None:
    """Only one of three servers accepts connections."""
    for server in site.servers_of(site.common_zone(count=3))[:2]:
        server.has_tcp = False
    site.ask_common()


@kind
def lower_case_closed_tcp(site: Site) -> None:
    """Replies are in lower case, and the TCP ports are closed."""
    for server in site.servers_of(site.common_zone(UNSIGNED)):
        server.behaviour = lower_case
        server.has_tcp = False
    site.ask_common()


@kind
def lossy_single_server(site: Site) -> None:
    """The zone has one server, and two datagrams are lost in each step."""
    site.losses_per_step = 2
    site.common_zone(count=1)
    site.ask_common()


@misbehaviour()
def answers_without_question(exchange: Exchange) -> None:
    """Replies about one name have records, but no question."""
    if exchange.is_about("mail"):
        exchange.reply.question = []


@misbehaviour()
def needless_tc(exchange: Exchange) -> None:
    """Complete replies over UDP have TC."""
    if not exchange.is_tcp:
        exchange.reply.flags |= dns.flags.TC


@misbehaviour()
def two_opts(exchange: Exchange) -> None:
    """Replies have two OPT records."""
    if exchange.query.edns >= 0:
        octets = bytearray(exchange.compose())
        octets[11] += 1
        exchange.packets = [bytes(octets + octets[-11:])]


@misbehaviour(SIGNED)
def large_datagrams_are_lost(exchange: Exchange) -> None:
    """A firewall drops datagrams of more than 512 octets."""
    if not exchange.is_tcp and len(exchange.compose()) > 512:
        exchange.drop()


@kind
def rate_limit(site: Site) -> None:
    """Of the first twelve datagrams to a resolver, three are dropped and three truncated."""
    counts: Counter[str] = Counter()

    def limit(exchange: Exchange) -> None:
        if exchange.is_tcp:
            return
        counts[exchange.resolver] += 1
        if counts[exchange.resolver] in (3, 7, 11):
            exchange.drop()
        elif counts[exchange.resolver] in (4, 8, 12):
            always_truncates(exchange)

    site.misbehave(site.common_zone(), limit)
    site.ask_common()
