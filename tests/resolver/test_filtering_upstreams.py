"""The filter of an upstream is not bypassed, and neither is its encryption."""

import dns.edns
import dns.flags
import dns.message
import dns.rcode
import dns.rrset
import pytest

from dns_node.resolver.from_config import read, resolver_settings
from dns_node.resolver.question import Server
from dns_node.resolver.settings import Mode, Route
from dns_node.wire.names import parse_name
from dns_node.wire.transport import TLS, UDP
from tests.resolver.test_forwarding import UPSTREAMS, a_resolver_host, forwarded_world
from tests.resolver.world import question

pytestmark = pytest.mark.usefixtures("both_paths")

FILTER, OTHER, _ = UPSTREAMS
ROOT_SERVER = "192.0.2.1"
NAME = question("www.example.")


def asked_servers(played):
    return {ask.server.address for ask in played.asks}


def as_configured(world, **section):
    settings = resolver_settings(read({"mode": "forwarding", **section}))
    keys = ("mode", "upstreams", "upstream_transport", "falls_back", "routes", "does_ipv6")
    return world.resolver(ROOT_SERVER, **{key: getattr(settings, key) for key in keys})


def blocking(rcode, code=None, *, answer="", authority="", names=("www.example.",)):
    """Return an upstream that answers *names*, or with None all names, like a filter."""
    host = a_resolver_host()
    usual = host.behave

    def behave(query, reply):
        name = query.question[0].name
        if names is not None and name.to_text().lower() not in names:
            return usual(query, reply)
        reply = dns.message.make_response(query, recursion_available=True)
        if code is not None:
            reply.use_edns(options=[dns.edns.EDEOption(code)])
        reply.set_rcode(dns.rcode.from_text(rcode))
        if answer:
            reply.answer.append(dns.rrset.from_text(name, 60, "IN", "A", answer))
        if authority:
            reply.authority.append(dns.rrset.from_text(authority, 60, "IN", "SOA", ". . 1 1 1 1 9"))
        return reply

    host.behave = behave
    return host


def with_filter_first(world, mode=Mode.FORWARDING):
    """Return a resolver that could turn to another upstream or the root, but asks FILTER first."""
    world.hosts[OTHER].delay_s = 0.3
    servers = Server(FILTER), Server(OTHER)
    resolver = world.resolver(ROOT_SERVER, mode=mode, upstreams=servers, falls_back=True)
    resolver.rng = lambda bits: 1
    for server, rtt_s in zip(servers, (0.01, 0.3), strict=True):
        resolver.name_servers.of(server).note_reply(rtt_s)
    return resolver


@pytest.mark.parametrize("mode", ["forwarding", "parallel"])
@pytest.mark.parametrize("is_tls", [False, True])
def test_a_slow_upstream_is_awaited_and_nobody_else_is_asked(mode, is_tls):
    world = forwarded_world()
    world.hosts[FILTER] = blocking("NOERROR", answer="0.0.0.0")
    world.hosts[FILTER].delay_s = 1.7
    resolver = as_configured(world, mode=mode, upstreams=[FILTER], upstream_tls=is_tls)
    played = world.play(resolver, NAME)
    assert asked_servers(played) == {FILTER}
    assert played.addresses == ["0.0.0.0"]


@pytest.mark.parametrize("mode", [Mode.FORWARDING, Mode.PARALLEL])
@pytest.mark.parametrize(
    ("reply", "rcode", "codes"),
    [
        (blocking("REFUSED"), "REFUSED", [15]),
        (blocking("REFUSED", 17), "REFUSED", [17]),
        (blocking("SERVFAIL", 16), "REFUSED", [16]),
        (blocking("NXDOMAIN", 15), "NXDOMAIN", [15]),
        (blocking("NXDOMAIN", authority="rpz.local."), "NXDOMAIN", []),
        (blocking("NOERROR", 15, answer="0.0.0.0"), "NOERROR", [15]),
    ],
)
def test_a_blocked_name_is_not_resolved_elsewhere(mode, reply, rcode, codes):
    world = forwarded_world()
    world.hosts[FILTER] = reply
    played = world.play(with_filter_first(world, mode), NAME)
    assert played.rcode == rcode and "203.0.113.1" not in played.addresses
    assert [error.code for error in played.outcome.errors] == codes


@pytest.mark.parametrize("mode", [Mode.FORWARDING, Mode.PARALLEL])
@pytest.mark.parametrize("broken", [blocking("REFUSED", names=None), blocking("REFUSED", 14)])
def test_an_upstream_that_refuses_without_filtering_is_passed_over(mode, broken):
    world = forwarded_world()
    world.hosts[FILTER] = broken
    played = world.play(with_filter_first(world, mode), NAME)
    assert played.addresses == ["203.0.113.1"] and ROOT_SERVER not in asked_servers(played)


def test_a_block_ends_the_expired_answer():
    world = forwarded_world()
    resolver = as_configured(world, upstreams=[FILTER])
    assert world.play(resolver, NAME).addresses == ["203.0.113.1"]
    world.now_s += 7200
    world.hosts[FILTER] = blocking("REFUSED")
    assert world.play(resolver, NAME).rcode == "REFUSED"
    world.hosts[FILTER].is_dead = True
    assert world.play(resolver, NAME).addresses == []


def test_a_slow_route_does_not_send_the_target_of_its_alias_to_the_root():
    world = forwarded_world()
    world.hosts[OTHER].zones[0].add("shop.corp. CNAME www.example.")
    world.hosts[OTHER].delay_s = 1.7
    route = Route(parse_name("corp."), (Server(OTHER),), transport=TLS)
    resolver = world.resolver(
        ROOT_SERVER, mode=Mode.FORWARDING, upstreams=(Server(FILTER),), routes=(route,),
        falls_back=True,
    )  # fmt: skip
    played = world.play(resolver, question("shop.corp."))
    assert played.addresses == ["203.0.113.1"] and asked_servers(played) == {FILTER, OTHER}


@pytest.mark.parametrize(
    ("suffix", "transport", "port"),
    [
        ("#a.b", TLS, 853),
        (":853", TLS, 853),
        (":8853#a.b", TLS, 8853),
        ("#5335", UDP, 5335),
    ],
)
def test_a_certificate_name_or_port_853_means_tls_for_upstreams_and_routes(suffix, transport, port):
    world = forwarded_world()
    routes = [{"suffix": "corp", "servers": [OTHER + suffix]}]
    resolver = as_configured(world, upstreams=[FILTER + suffix], routes=routes)
    for name in ("www.example.", "www.corp."):
        asks = world.play(resolver, question(name)).asks
        assert [(ask.transport, ask.server.port) for ask in asks] == [(transport, port)]


def test_upstreams_of_a_disabled_address_family_are_not_asked():
    world = forwarded_world()
    world.hosts["2001:db8::1"] = a_resolver_host()
    resolver = as_configured(world, mode="parallel", upstreams=["2001:db8::1", OTHER], ipv6=False)
    assert asked_servers(world.play(resolver, NAME)) == {OTHER}
