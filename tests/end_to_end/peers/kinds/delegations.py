"""Delegations that are hard to follow: without glue, partly lame, or unlike the child zone."""

import dns.dnssec
import dns.edns
import dns.flags
import dns.name
import dns.rdata
import dns.rrset
from dns.rcode import NXDOMAIN, REFUSED
from dns.rdatatype import (
    AAAA,
    DS,
    NS,
    NSEC,
    NSEC3,
    SOA,
    A,
)

from tests.end_to_end.peers.kinds.registry import kind, register
from tests.end_to_end.peers.servers import Behaviour, Exchange, correct_reply, rrset
from tests.end_to_end.peers.sites import (
    ANY_SIGNING,
    DEEP_NAME,
    SIGNED,
    UNSIGNED,
    Site,
    add,
    new_zone,
)
from tests.resolver.scenario.zones import Zone


def _hosts(zone: Zone) -> list[dns.name.Name]:
    return [rdata.target for rdata in zone.find(zone.apex, NS)]


def _ask_few(site: Site) -> None:
    site.ask("www A", "www AAAA")
    site.ask_in_turn("alias A", "missing A")


def _descend(site: Site, labels: str = "child", signing: tuple[str, ...] = ANY_SIGNING) -> Zone:
    """Return a new zone at the apex of *site*, and move that apex down by *labels*."""
    parent = site.zone(site.apex, signing=signing)
    site.apex = f"{labels}.{site.apex}"
    return parent


def _in_referrals(behaviour: Behaviour) -> Behaviour:
    """Register a behaviour that changes the referrals of a parent zone, and return it."""

    def change(exchange: Exchange) -> None:
        if exchange.is_referral:
            behaviour(exchange)

    def build(site: Site) -> None:
        site.misbehave(_descend(site), change, 2)
        site.common_zone(hoster=None)
        # All these names have data: a referral that is taken for a denial must not count as right.
        site.ask_in_turn("www A", "alias AAAA", "@ MX")

    register(behaviour.__name__, behaviour.__doc__, build)
    return behaviour


@_in_referrals
def referral_with_aa(exchange: Exchange) -> None:
    """Referrals have AA."""
    exchange.reply.flags |= dns.flags.AA


@_in_referrals
def referral_with_ra(exchange: Exchange) -> None:
    """Referrals have RA."""
    exchange.reply.flags |= dns.flags.RA


@_in_referrals
def referral_with_nxdomain(exchange: Exchange) -> None:
    """Referrals have NXDOMAIN."""
    exchange.reply.set_rcode(NXDOMAIN)


@_in_referrals
def referral_in_answer(exchange: Exchange) -> None:
    """Referrals have their NS records in the answer section."""
    exchange.reply.answer.append(exchange.reply.authority.pop(0))


@_in_referrals
def referral_with_parent_ns(exchange: Exchange) -> None:
    """Referrals also have the NS records of the parent."""
    exchange.reply.authority.append(exchange.zone.find(exchange.zone.apex, NS))


@_in_referrals
def referral_without_ds(exchange: Exchange) -> None:
    """Referrals have neither DS records nor a proof, but queries for DS work."""
    exchange.remove(DS, NSEC, NSEC3)


@_in_referrals
def referral_truncated(exchange: Exchange) -> None:
    """Referrals over UDP have TC and no glue (RFC 9471)."""
    if not exchange.is_tcp:
        exchange.reply.additional = []
        exchange.reply.flags |= dns.flags.TC


@kind
def glueless_chain(site: Site) -> None:
    """The name servers of three zones in a row have no glue."""
    hoster = site.hoster()
    for number in range(2):
        hoster = site.zone(site.domain(f"z{number}-"), hoster=hoster)
    site.common_zone(hoster=hoster)
    _ask_few(site)


@kind
def glueless_burst(site: Site) -> None:
    """Twelve questions arrive while a slow hoster is asked for the name servers."""
    hoster = site.hoster()
    for server in site.servers_of(hoster):
        server.delay_s = 0.6
    site.common_zone(hoster=hoster)
    site.ask(*(f"n{number}.wild A" for number in range(12)), gap_s=0.08)


@kind
def shared_hoster_burst(site: Site) -> None:
    """Eight new zones of one hoster are asked at once."""
    hoster = site.hoster()
    zones = [
        site.zone(site.domain(f"z{number}-"), "@ A 192.0.2.1", hoster=hoster) for number in range(8)
    ]
    site.ask(*(f"{zone.apex} {rrtype}" for zone in zones for rrtype in ("A", "AAAA")))


@kind
def cycle_with_exit(site: Site) -> None:
    """Two zones hold each other's name servers, and only one server has glue."""
    other = site.zone(site.domain("other-"), "www A 192.0.2.1", count=1)
    zone = site.common_zone(hoster=other)
    for host in f"back1.{site.apex}", f"back2.{site.apex}":
        add(zone, *site.server(other).address_lines(host))
        add(other, f"@ NS {host}")
        site.delegations[other.apex].append(f"{other.apex} NS {host}")
    site.ask("www A", f"www.{other.apex} A", "mail A")


@kind
def sibling_glue_cycle(site: Site) -> None:
    """Two zones hold each other's name servers, and their parent has all glue."""
    other = site.zone(f"other-{site.apex}", count=0)
    zone = site.common_zone(hoster=None, count=0)
    for served, holder in (zone, other), (other, zone):
        addresses = site.server(served).address_lines(f"ns.{holder.apex}")
        ns = f"{served.apex} NS ns.{holder.apex}"
        add(holder, *addresses)
        add(served, ns)
        site.delegations[served.apex] += [ns, *addresses]
    _ask_few(site)


@kind
def name_servers_are_aliases(site: Site) -> None:
    """The names of the name servers are aliases."""
    hoster = site.hoster()
    zone = site.common_zone(hoster=hoster)
    for host, server in zip(_hosts(zone), site.servers_of(zone), strict=True):
        del hoster.nodes[host]
        add(hoster, f"{host} CNAME new-{host}", *server.address_lines(f"new-{host}"))
    _ask_few(site)


@kind
def name_servers_do_not_exist(site: Site) -> None:
    """The names of three of four name servers don't exist."""
    hoster = site.hoster()
    for host in site.rng.sample(_hosts(site.common_zone(hoster=hoster, count=4)), 3):
        del hoster.nodes[host]
    _ask_few(site)


@kind
def one_family_per_server(site: Site) -> None:
    """Five name servers without glue have only IPv4, and one has only IPv6."""
    hoster = site.hoster()
    *others, last = _hosts(site.common_zone(hoster=hoster, count=6))
    del hoster.nodes[last][A]
    for host in others:
        del hoster.nodes[host][AAAA]
    _ask_few(site)


@kind
def only_ipv6_works(site: Site) -> None:
    """The IPv4 addresses of the name servers, which have no glue, have closed ports."""
    hoster = site.hoster()
    for host in _hosts(site.common_zone(hoster=hoster)):
        unused = site.server()
        unused.has_udp = unused.has_tcp = False
        hoster.nodes[host][A] = rrset(host, A, unused.ipv4)
    _ask_few(site)


@kind
def hoster_drops_aaaa(site: Site) -> None:
    """The zone with the names of the name servers ignores queries for AAAA."""

    def drop_aaaa(exchange: Exchange) -> None:
        if exchange.rrtype == AAAA:
            exchange.drop()

    hoster = site.hoster()
    site.misbehave(hoster, drop_aaaa)
    site.common_zone(hoster=hoster)
    _ask_few(site)


@kind
def one_hoster_is_dead(site: Site) -> None:
    """Half of the name servers have names in a zone whose servers are silent."""
    dead = site.hoster()
    site.misbehave(dead, Exchange.drop, 2)
    zone = site.common_zone(hoster=site.hoster())
    lines = [f"{site.apex} NS {label}.{dead.apex}" for label in "ab"]
    add(zone, *lines)
    site.delegations[zone.apex] += lines
    _ask_few(site)


@kind
def hoster_is_bogus(site: Site) -> None:
    """The addresses of the name servers have expired signatures."""
    site.common_zone(hoster=site.zone(site.domain("h-"), signing=("signed expired",)))
    _ask_few(site)


@kind
def most_servers_refuse(site: Site) -> None:
    """Seven of eight servers with glue refuse all queries."""
    zone = site.common_zone(count=8, hoster=None)
    site.misbehave(zone, lambda exchange: exchange.clear(REFUSED), 7)
    _ask_few(site)


@kind
def most_glueless_servers_refuse(site: Site) -> None:
    """Five of six servers without glue refuse all queries."""
    zone = site.common_zone(count=6, hoster=site.hoster())
    site.misbehave(zone, lambda exchange: exchange.clear(REFUSED), 5)
    _ask_few(site)


@kind
def most_servers_are_silent(site: Site) -> None:
    """Two of three servers are silent."""
    site.misbehave(site.common_zone(count=3), Exchange.drop, 2)
    _ask_few(site)


@kind
def many_name_servers(site: Site) -> None:
    """A zone has twenty name servers."""
    site.common_zone(count=20)
    _ask_few(site)


@kind
def glued_servers_are_lame(site: Site) -> None:
    """The servers with glue refuse all queries, and one without glue works."""
    zone = site.common_zone(hoster=None)
    site.misbehave(zone, lambda exchange: exchange.clear(REFUSED), 2)
    hoster = site.hoster()
    add(hoster, *site.server(zone).address_lines("good"))
    add(zone, f"@ NS good.{hoster.apex}")
    site.delegations[zone.apex].append(f"{site.apex} NS good.{hoster.apex}")
    _ask_few(site)


@kind
def outdated_sibling_glue(site: Site) -> None:
    """The parent has old addresses for name servers in a sibling zone."""
    zone = site.common_zone(hoster=site.zone(f"h-{site.apex}"))
    for host in _hosts(zone):
        site.delegations[zone.apex] += site.server().address_lines(host)
    _ask_few(site)


@kind
def child_lists_wrong_servers(site: Site) -> None:
    """The NS records in the zone itself name a server that does not exist."""
    zone = site.common_zone()
    zone.nodes[zone.apex][NS] = rrset(zone.apex, NS, f"gone.{site.apex}")
    site.ask("@ NS")
    _ask_few(site)


@kind
def addresses_only_in_glue(site: Site) -> None:
    """The zone denies the names of its own name servers."""
    zone = site.common_zone(hoster=None)
    for host in _hosts(zone):
        del zone.nodes[host]
        site.ask(f"{host} A", f"{host} AAAA")
    _ask_few(site)


@kind
def child_has_wrong_addresses(site: Site) -> None:
    """The glue is right, but the zone has wrong addresses for its name servers."""
    zone = site.common_zone(hoster=None)
    for host in _hosts(zone):
        del zone.nodes[host]
        add(zone, *site.server().address_lines(host))
    site.ask(*(f"{host} {rrtype}" for host in _hosts(zone) for rrtype in ("A", "AAAA")))
    _ask_few(site)


@kind
def delegation_ttl_zero(site: Site) -> None:
    """The NS records and the addresses of the name servers have a TTL of 0."""
    site.common_zone(hoster=site.rng.choice((None, site.hoster())), ns_ttl_s=0, address_ttl_s=0)
    _ask_few(site)


@kind
def nested_zones(site: Site) -> None:
    """Eight signed zones are delegated one below the other."""
    for _ in range(7):
        _descend(site, "z", SIGNED)
    site.common_zone(SIGNED)
    _ask_few(site)


@kind
def deep_unsigned_child(site: Site) -> None:
    """An unsigned zone is delegated twelve labels below a signed apex."""
    _descend(site, DEEP_NAME, (*SIGNED, "signed nsec3 iterations=30"))
    site.common_zone(UNSIGNED)
    _ask_few(site)


@kind
def nxdomain_above_delegation(site: Site) -> None:
    """The empty non-terminals above a delegation get NXDOMAIN."""

    def deny_name(exchange: Exchange) -> None:
        if exchange.is_denial and exchange.name not in exchange.zone.nodes:
            exchange.reply.set_rcode(NXDOMAIN)

    site.misbehave(_descend(site, "a.b.c", UNSIGNED), deny_name)
    site.common_zone()
    _ask_few(site)


@kind
def child_on_parent_servers(site: Site) -> None:
    """The servers of a signed parent also have the child, so there is no referral."""
    parent = _descend(site, site.rng.choice(("child", "a.b.c")), SIGNED)
    child = site.common_zone()
    for server in site.servers_of(parent):
        server.zones.append(child)
    site.ask_common()


@kind
def grandchild_on_same_servers(site: Site) -> None:
    """Servers have a zone and its grandchild, but not the zone between them."""
    top = _descend(site, signing=SIGNED)
    _descend(site)
    grandchild = site.common_zone()
    for server in site.servers_of(top):
        server.zones.append(grandchild)
    _ask_few(site)
    site.ask("@ DS")


@kind
def balancer_claims_parent(site: Site) -> None:
    """One name is delegated to servers that believe they have the parent zone."""
    claimed = new_zone(site.apex, "", "@ NS balancer.invalid.", "www A 192.0.2.1")
    site.zone(site.apex, "mail A 192.0.2.2")
    zone = site.zone(f"www.{site.apex}", "@ A 192.0.2.1", signing=UNSIGNED, hoster=site.hoster())
    for server in site.servers_of(zone):
        server.zones = [claimed]
    site.ask_in_turn("www AAAA", "www A", "www HTTPS", "mail A")


@kind
def servers_have_only_subzone(site: Site) -> None:
    """The servers of a delegation refuse all names except those of a zone below it."""
    middle = site.zone(site.apex, signing=UNSIGNED, hoster=site.hoster())
    site.apex = f"a.b.{site.apex}"
    zone = site.common_zone(("", "signed no-ds"))
    for server in site.servers_of(middle):
        server.zones = [zone]
    _ask_few(site)


@_in_referrals
def referral_with_soa(exchange: Exchange) -> None:
    """Referrals also have the SOA of the parent."""
    exchange.reply.authority += correct_reply([exchange.zone], exchange.zone.apex, SOA).answer


@_in_referrals
def referral_with_partial_glue(exchange: Exchange) -> None:
    """Referrals have the glue of only one name server."""
    del exchange.reply.additional[2:]


@kind
def parent_refers_ds(site: Site) -> None:
    """An unsigned parent answers queries for DS with a referral."""

    def refer(exchange: Exchange) -> None:
        if exchange.rrtype == DS:
            exchange.answer_from(correct_reply([exchange.zone], exchange.name, A))

    site.misbehave(_descend(site, signing=UNSIGNED), refer)
    site.common_zone()
    _ask_few(site)


@kind
def undelegated_child(site: Site) -> None:
    """The servers of an unsigned zone also have a child zone without a delegation."""
    parent = _descend(site, signing=UNSIGNED)
    child = site.common_zone(("", "signed no-ds"))
    site.delegations[child.apex] = []
    for server in site.servers_of(parent):
        server.zones.append(child)
    _ask_few(site)


@kind
def name_server_at_apex(site: Site) -> None:
    """The only name server has the name of its zone."""
    zone = site.common_zone(count=0, hoster=None)
    lines = [f"{site.apex} NS {site.apex}", *site.server(zone).address_lines(site.apex)]
    add(zone, *lines)
    site.delegations[zone.apex] += lines
    site.ask("@ A")
    _ask_few(site)


@kind
def nonsense_name_servers(site: Site) -> None:
    """Three of four NS records hold the root, an address, and a name that lacks glue."""
    zone = site.common_zone(count=1, hoster=site.hoster())
    lines = [f"{site.apex} NS {host}" for host in (".", "192.0.2.1.", f"gone.{site.apex}")]
    add(zone, *lines)
    site.delegations[zone.apex] += lines
    _ask_few(site)


@kind
def one_name_many_addresses(site: Site) -> None:
    """The only name server has eight addresses in each family, and only the last has the zone."""
    zone = site.common_zone(count=0, hoster=None)
    lines = [f"{site.apex} NS ns.{site.apex}"]
    for server in *(site.server() for _ in range(7)), site.server(zone):
        lines += server.address_lines(f"ns.{site.apex}")
    add(zone, *lines)
    site.delegations[zone.apex] += lines
    _ask_few(site)


@kind
def parent_server_is_listed(site: Site) -> None:
    """Two of an unsigned child's three name servers have only its signed parent."""
    parent = _descend(site, signing=SIGNED)
    for server in site.servers_of(site.common_zone(UNSIGNED, count=3))[:2]:
        server.zones = [parent]
    site.ask_common()
