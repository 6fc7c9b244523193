"""Servers that all else depends on are lost when none of them replies, whatever one domain does."""

import pytest

from dns_node.resolver.iterator.root_probe import probe_lost_servers, probe_root_servers
from dns_node.resolver.question import Server
from dns_node.resolver.settings import Route
from dns_node.resolver.upstreams.server_sets import EVERY_S, FORGOTTEN_S, IDLE_EVERY_S
from dns_node.wire.names import parse_name
from tests.resolver.test_forwarding import UPSTREAMS, a_resolver_host, forwarded_world, forwarder
from tests.resolver.test_outage import Looking
from tests.resolver.test_resolution import small_world
from tests.resolver.world import question

pytestmark = pytest.mark.usefixtures("both_paths")

ROOT = "192.0.2.1"


class Probe:
    """Stands for a resolver whose one resolution is *made* already."""

    def __init__(self, made):
        self.made = made

    def resolve(self, _question, now_s):
        return self.made


def look(world, resolver):
    """Do what a worker does several times a second; return the sets that are lost."""
    if resolver.outage.is_due(world.now_s):
        world.play(Looking(resolver), question("."))
    for probe in list(probe_lost_servers(resolver, world.now_s)):
        world.play(Probe(probe), question("."))
    lost = (found.report(world.now_s) for found in resolver.server_sets if found.is_lost)
    return {(one.route, one.are_forwarders): one for one in lost}


def set_dead(world, addresses, *, is_dead=True):
    for address in addresses:
        world.hosts[address].is_dead = is_dead


def test_root_servers_that_nobody_can_reach_are_lost_until_one_replies():
    world = small_world()
    resolver = world.resolver(ROOT)
    set_dead(world, world.hosts)
    assert not look(world, resolver), "nobody has asked for anything"
    for name in "abc":
        assert world.play(resolver, question(f"{name}.example.")).rcode == "SERVFAIL"
        (lost,) = look(world, resolver).values()
    assert lost.unanswered == 3 and lost.servers == (ROOT,) and ROOT in str(lost)

    world.now_s += IDLE_EVERY_S * 4
    assert look(world, resolver), "that nobody asks is no sign that they are back"
    set_dead(world, world.hosts, is_dead=False)
    world.now_s += IDLE_EVERY_S
    assert not look(world, resolver)


@pytest.mark.parametrize("falls_back", [True, False])
def test_forwarders_are_lost_even_if_names_are_resolved_without_them(falls_back):
    world = forwarded_world()
    resolver = forwarder(world, falls_back=falls_back)
    set_dead(world, UPSTREAMS)
    played = world.play(resolver, question("www.example."))
    assert played.rcode == ("NOERROR" if falls_back else "SERVFAIL")
    assert set(look(world, resolver)) == {("", True)}
    set_dead(world, UPSTREAMS[:1], is_dead=False)
    world.now_s += EVERY_S
    assert not look(world, resolver)


def test_the_servers_of_a_route_are_lost_by_themselves():
    world = small_world()
    world.hosts["198.51.100.9"] = a_resolver_host(is_dead=True)
    route = Route(parse_name("corp."), (Server("198.51.100.9"),))
    resolver = world.resolver(ROOT, routes=(route,))
    assert world.play(resolver, question("www.corp.")).rcode == "SERVFAIL"
    assert set(look(world, resolver)) == {("corp", True)}
    assert world.play(resolver, question("www.example.")).rcode == "NOERROR"


def test_a_broken_domain_loses_no_servers():
    world = small_world()
    resolver = world.resolver(ROOT)
    set_dead(world, ("192.0.2.4", "192.0.2.5"))
    for number in range(5):
        assert world.play(resolver, question(f"x{number}.wild.zone.test.")).rcode == "SERVFAIL"
        assert not look(world, resolver)
        world.now_s += EVERY_S


def test_servers_that_nobody_misses_are_forgotten():
    world = small_world()
    resolver = world.resolver(ROOT)
    set_dead(world, world.hosts)
    world.play(resolver, question("www.example."))
    assert look(world, resolver)
    world.now_s += FORGOTTEN_S + 1
    assert not look(world, resolver)
    assert probe_root_servers(resolver, world.now_s) is None
