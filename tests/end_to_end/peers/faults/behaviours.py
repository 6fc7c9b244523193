"""What faulty servers and lines do to an exchange."""

import random
import time
from collections import defaultdict

import dns.flags
import dns.rrset
from dns.rdatatype import DNSKEY, DS, NSEC, NSEC3, RRSIG

from tests.end_to_end.peers.kinds.signers import sign
from tests.end_to_end.peers.servers import Behaviour, Exchange
from tests.resolver import signing


def expire_signatures(exchange: Exchange) -> None:
    """Replace each signature with one that expired days ago."""
    for section in exchange.reply.sections[1:]:
        for position, each in enumerate(section):
            if each.rdtype == RRSIG:
                zone = next(zone for zone in exchange.server.zones if zone.apex == each[0].signer)
                _, section[position] = sign(zone, section[position - 1], -900_000, -300_000)


def remove_signatures(exchange: Exchange) -> None:
    """Reply as if no zone were signed."""
    exchange.remove(RRSIG, NSEC, NSEC3, DNSKEY, DS)


def remove_proofs(exchange: Exchange) -> None:
    """Leave the proofs out of denials."""
    exchange.remove(NSEC, NSEC3)


def use_wrong_keys(exchange: Exchange) -> None:
    """Publish a key that the parent does not know, and name it in all signatures."""
    key = signing.key(13, "wrong", 257)
    _replace_fields(exchange, DNSKEY, key=key.dnskey.key)
    _replace_fields(exchange, RRSIG, key_tag=key.tag)


def damage_ds(exchange: Exchange) -> None:
    """Change the digests of DS records, so that their signatures don't verify."""
    _replace_fields(exchange, DS, digest=bytes(32))


def _replace_fields(exchange: Exchange, rrtype: int, **fields: object) -> None:
    for section in exchange.reply.sections[1:]:
        for position, each in enumerate(section):
            if each.rdtype == rrtype:
                changed = [rdata.replace(**fields) for rdata in each]
                section[position] = dns.rrset.from_rdata_list(each.name, each.ttl, changed)


def ignore_edns(exchange: Exchange) -> None:
    """Reply without an OPT record and without signatures."""
    exchange.remove(RRSIG, NSEC, NSEC3)
    exchange.reply.use_edns(False)


def if_edns(behaviour: Behaviour) -> Behaviour:
    """Return a behaviour that applies *behaviour* only to queries with EDNS."""

    def react(exchange: Exchange) -> None:
        if exchange.query.edns >= 0:
            behaviour(exchange)

    return react


def truncate_and_ignore_tcp(exchange: Exchange) -> None:
    """Truncate all datagrams, and stay silent over TCP."""
    if exchange.is_tcp:
        exchange.drop()
    else:
        exchange.clear()
        exchange.reply.flags |= dns.flags.TC


def close_connection(exchange: Exchange) -> None:
    """Close the connection instead of replying."""
    exchange.drop()
    exchange.closes_connection = True


def cut_line(exchange: Exchange) -> None:
    """Lose the query, and its connection for good, as when a router gets a new address."""
    exchange.drop()
    exchange.stalls_connection = True


def lose_some(exchange: Exchange) -> None:
    """Lose one datagram in five."""
    if not exchange.is_tcp and random.random() < 0.2:
        exchange.drop()


def go_by_satellite(exchange: Exchange) -> None:
    """Add 650 ms to the round trip, and another 600 ms for denials."""
    exchange.delay_s += 1.25 if exchange.is_denial else 0.65


def congestion() -> Behaviour:
    """Return a line that adds 1.2 s, and queues each resolver's queries beyond ten a second."""
    free_at_s: dict[str, float] = defaultdict(float)

    def delay(exchange: Exchange) -> None:
        now_s = time.monotonic()
        wait_s = max(0.0, free_at_s[exchange.resolver] - now_s)
        if wait_s > 1 and not exchange.is_tcp:
            exchange.drop()
        else:
            free_at_s[exchange.resolver] = now_s + wait_s + 0.1
            exchange.delay_s += 1.2 + wait_s

    return delay
