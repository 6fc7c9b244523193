"""Sites that change while the resolvers have them cached.

The zones hold the state after the change. Until then, servers answer from an older version.
"""

from dns.rcode import REFUSED, SERVFAIL
from dns.rdatatype import (
    NS,
)

from tests.end_to_end.peers.kinds.registry import kind
from tests.end_to_end.peers.servers import Behaviour, Exchange, correct_reply
from tests.end_to_end.peers.sites import (
    UNSIGNED,
    Site,
    add,
    new_zone,
)
from tests.resolver.scenario.zones import Zone


def _serve_until_change(site: Site, zone: Zone, old: Zone) -> None:
    def answer(exchange: Exchange) -> None:
        if exchange.resolver not in site.changed_for:
            exchange.answer_from(correct_reply([old], exchange.name, exchange.rrtype))

    site.misbehave(zone, answer, 2)


def _old_version(site: Site, zone: Zone, *lines: str) -> Zone:
    return new_zone(str(zone.apex), "negative=2", *site.delegations[zone.apex], *lines)


def _ask_across_change(site: Site, question: str = "www A") -> None:
    site.ask(question)
    site.ask(question, is_after_change=True)


def _move_addresses(site: Site, afterwards: Behaviour | None) -> None:
    def retire(exchange: Exchange) -> None:
        if afterwards and exchange.resolver in site.changed_for:
            afterwards(exchange)

    hoster = site.zone(site.domain("h-"), signing=UNSIGNED)
    zone = site.zone(
        site.apex, "www 1 A 192.0.2.2", signing=UNSIGNED, hoster=hoster, address_ttl_s=2
    )
    old_server = site.server(_old_version(site, zone, "www 1 A 192.0.2.1"))
    old_server.behaviour = retire
    old_hoster = _old_version(site, hoster)
    for rdata in zone.find(zone.apex, NS):
        add(old_hoster, *old_server.address_lines(rdata.target, 2))
    _serve_until_change(site, hoster, old_hoster)
    _ask_across_change(site)


def _move_delegation(site: Site, old_label: str, ns_ttl_s: int) -> None:
    parent = site.zone(site.apex, signing=UNSIGNED)
    apex = f"child.{site.apex}"
    site.zone(apex, "www 1 A 192.0.2.2", signing=UNSIGNED, count=1)
    old = new_zone(apex, "", "www 1 A 192.0.2.1")
    host = f"{old_label}.{apex}"
    lines = [f"{apex} {ns_ttl_s} NS {host}", *site.server(old).address_lines(host, 2)]
    add(old, *lines)
    _serve_until_change(site, parent, _old_version(site, parent, *lines))
    _ask_across_change(site, "www.child A")


@kind
def move_old_server_answers(site: Site) -> None:
    """Name servers without glue get new addresses, and the old server still answers."""
    _move_addresses(site, None)


@kind
def move_old_server_refuses(site: Site) -> None:
    """Name servers without glue get new addresses, and the old server refuses."""
    _move_addresses(site, lambda exchange: exchange.clear(REFUSED))


@kind
def move_old_server_is_silent(site: Site) -> None:
    """Name servers without glue get new addresses, and the old server is silent."""
    _move_addresses(site, Exchange.drop)


@kind
def move_delegation(site: Site) -> None:
    """A zone is delegated to a new server, and the old one still answers."""
    _move_delegation(site, "old", ns_ttl_s=2)


@kind
def move_glue(site: Site) -> None:
    """Glue with a short TTL changes, while the NS record has a long TTL."""
    _move_delegation(site, "ns3", ns_ttl_s=3600)


@kind
def name_appears(site: Site) -> None:
    """A name is added after it was denied."""
    zone = site.zone(site.apex, "www A 192.0.2.1", signing=UNSIGNED)
    _serve_until_change(site, zone, _old_version(site, zone))
    _ask_across_change(site)


@kind
def alias_disappears(site: Site) -> None:
    """An alias is removed."""
    zone = site.zone(site.apex, signing=UNSIGNED)
    _serve_until_change(site, zone, _old_version(site, zone, "www 1 CNAME edge.cdn.beta."))
    _ask_across_change(site)


@kind
def servers_recover(site: Site) -> None:
    """All servers reply with SERVFAIL during one question, and then work again."""

    def fail(exchange: Exchange) -> None:
        if exchange.resolver not in site.changed_for:
            exchange.clear(SERVFAIL)

    site.misbehave(site.common_zone(UNSIGNED), fail, 2)
    _ask_across_change(site)
