"""Servers that reject some queries (RFC 4074 section 4, RFC 8906 section 3, RFC 9156 section 3).

Each kind combines a class of queries with a reaction, for example ``aaaa-refused``.
"""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial

import dns.flags
from dns.rcode import BADVERS, FORMERR, NOERROR, NOTAUTH, NOTIMP, NXDOMAIN, REFUSED, SERVFAIL
from dns.rdatatype import AAAA, DNSKEY, DS, HTTPS, NS, SOA, A

from tests.end_to_end.peers.kinds.registry import register
from tests.end_to_end.peers.servers import Behaviour, Exchange, rrset
from tests.end_to_end.peers.sites import ANY_SIGNING, UNSIGNED, Site, add


def _error(rcode: int, has_opt: bool = True, has_question: bool = True) -> Behaviour:
    def react(exchange: Exchange) -> None:
        exchange.clear(rcode)
        if not has_opt:
            exchange.reply.use_edns(False)
        if not has_question:
            exchange.reply.question = []

    return react


def _deny_name(exchange: Exchange) -> None:
    exchange.clear(NXDOMAIN)
    exchange.reply.authority.append(exchange.zone.soa())


def _echo(exchange: Exchange) -> None:
    exchange.clear()
    exchange.reply.flags &= ~dns.flags.AA


def _refer_to_self(exchange: Exchange) -> None:
    _echo(exchange)
    exchange.reply.authority.append(exchange.zone.find(exchange.zone.apex, NS))


def _refer_to_root(exchange: Exchange) -> None:
    _echo(exchange)
    exchange.reply.authority.append(rrset(".", NS, "ns1."))


def _answer_with_a(exchange: Exchange) -> None:
    exchange.clear()
    exchange.reply.answer.append(rrset(exchange.name, A, "192.0.2.1"))


def _cut_off(exchange: Exchange) -> None:
    exchange.packets = [exchange.compose()[:-15]]


REACTIONS: dict[str, tuple[str, Behaviour]] = {
    "dropped": ("no reply", Exchange.drop),
    "refused": ("REFUSED", _error(REFUSED)),
    "servfail": ("SERVFAIL", _error(SERVFAIL)),
    "notimp": ("NOTIMP", _error(NOTIMP)),
    "notauth": ("NOTAUTH", _error(NOTAUTH)),
    "formerr": ("FORMERR with OPT", _error(FORMERR)),
    "badvers": ("BADVERS", _error(BADVERS)),
    "old-formerr": ("FORMERR without OPT", _error(FORMERR, has_opt=False)),
    "old-notimp": ("NOTIMP without OPT", _error(NOTIMP, has_opt=False)),
    "old-servfail": ("SERVFAIL without OPT", _error(SERVFAIL, has_opt=False)),
    "bare-formerr": ("only a header with FORMERR", _error(FORMERR, False, False)),
    "bare-refused": ("only a header with REFUSED", _error(REFUSED, False, False)),
    "bare-badvers": ("BADVERS without the question", _error(BADVERS, has_question=False)),
    "nxdomain": ("NXDOMAIN", _deny_name),
    "echoed": ("NOERROR without AA and records", _echo),
    "self-referral": ("a referral to the same zone", _refer_to_self),
    "root-referral": ("a referral to the root", _refer_to_root),
    "gets-a": ("an A record", _answer_with_a),
    "malformed": ("a reply that ends too early", _cut_off),
}


@dataclass(frozen=True)
class Trigger:
    """A class of queries, and the names of the reactions that it is combined with."""

    description: str
    matches: Callable[[Exchange], bool]
    reactions: str
    signing: tuple[str, ...] = UNSIGNED
    server_count: int | None = None


def _is_empty_non_terminal(exchange: Exchange) -> bool:
    return exchange.name not in exchange.zone.nodes and exchange.zone.exists(exchange.name)


TRIGGERS = {
    "aaaa": Trigger(
        "Queries for a missing AAAA record",
        lambda each: each.rrtype == AAAA and each.is_denial,
        "dropped refused servfail notimp formerr nxdomain echoed self-referral root-referral"
        " gets-a malformed",
    ),
    "https": Trigger(
        "Queries for HTTPS",
        lambda each: each.rrtype == HTTPS,
        "dropped refused servfail notimp old-formerr old-notimp bare-formerr nxdomain",
        ANY_SIGNING,
    ),
    "infrastructure": Trigger(
        "Queries for NS, SOA, DS and DNSKEY",
        lambda each: each.rrtype in (NS, SOA, DS, DNSKEY),
        "dropped refused nxdomain",
    ),
    "edns": Trigger(
        "Queries with EDNS",
        lambda each: each.query.edns >= 0,
        "dropped formerr old-formerr old-notimp old-servfail bare-formerr badvers",
    ),
    "cookie": Trigger(
        "Queries with an EDNS option",
        lambda each: bool(each.query.options),
        "dropped refused servfail notimp formerr old-formerr bare-formerr badvers bare-badvers"
        " malformed",
        ANY_SIGNING,
    ),
    "capitals": Trigger(
        "Queries with capitals",
        lambda each: not each.name.to_text().islower(),
        "dropped refused servfail formerr nxdomain root-referral",
        ANY_SIGNING,
    ),
    "non-terminal": Trigger(
        "Queries for empty non-terminals",
        _is_empty_non_terminal,
        "dropped refused servfail nxdomain self-referral",
    ),
    "missing-name": Trigger(
        "Queries for names that don't exist",
        lambda each: each.is_denial and each.reply.rcode() != NOERROR,
        "dropped refused servfail",
    ),
    "tcp": Trigger("Queries over TCP", lambda each: each.is_tcp, "dropped refused"),
    "one-server": Trigger(
        "All queries to one server",
        lambda each: True,
        "dropped refused servfail notauth formerr bare-refused echoed self-referral root-referral"
        " malformed",
        ANY_SIGNING,
        server_count=1,
    ),
}


def _build(trigger: Trigger, react: Behaviour, site: Site) -> None:
    def behaviour(exchange: Exchange) -> None:
        if trigger.matches(exchange):
            react(exchange)

    zone = site.common_zone(trigger.signing)
    # Without this record, a proof for AAAA that happens to arrive first would also answer HTTPS.
    add(zone, "www HTTPS 1 .")
    is_credible = react in (_deny_name, _answer_with_a) and trigger is not TRIGGERS["capitals"]
    site.misbehave(zone, behaviour, 2 if is_credible else trigger.server_count)
    site.ask_common()


def _register_all() -> None:
    for name, trigger in TRIGGERS.items():
        for reaction in trigger.reactions.split():
            reply, react = REACTIONS[reaction]
            description = f"{trigger.description} get {reply}."
            register(f"{name}-{reaction}", description, partial(_build, trigger, react))


_register_all()
