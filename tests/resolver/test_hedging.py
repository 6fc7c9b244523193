"""The nearest server is asked, and a lost packet or a dead server costs clients little time."""

import itertools

import pytest

from dns_node.resolver.question import Replied, Server
from dns_node.resolver.settings import Limits, Mode
from tests.resolver.test_forwarding import UPSTREAMS, forwarded_world, forwarder, refuse
from tests.resolver.test_resolution import small_world
from tests.resolver.world import Host, Zone, question

pytestmark = pytest.mark.usefixtures("both_paths")


class Site:
    """A zone whose servers are at these distances, and a resolver that knows the root."""

    def __init__(self, *delays_s, **settings):
        self.world, self.numbers = small_world(), itertools.count()
        root, zone = self.world.hosts["192.0.2.1"].zones[0], Zone("site.", "* A 203.0.113.9")
        self.hosts = [Host([zone], delay_s) for delay_s in delays_s]
        for number, host in enumerate(self.hosts):
            root.add(f"site. NS ns{number}.site.")
            root.add(f"ns{number}.site. A 198.18.0.{number}")
            self.world.hosts[f"198.18.0.{number}"] = host
        self.resolver = self.world.resolver("192.0.2.1", **settings)
        self.world.play(self.resolver, question("www.example."))

    def ask(self, times=1):
        """Ask for new names, one each second; return the result of the last question."""
        for _ in range(times):
            self.world.now_s += 1
            played = self.world.play(self.resolver, question(f"n{next(self.numbers)}.site."))
            assert played.addresses == ["203.0.113.9"]
        return played


def lose_one(host):
    def behave(query, reply):
        host.behave = None

    host.behave = behave


def took(played, seconds):
    return played.seconds == pytest.approx(seconds, abs=0.001)


def is_in_core(played):
    return getattr(played.resolution, "fallback", None) is None


def test_the_first_question_to_a_zone_gets_the_quicker_of_two_servers():
    assert took(Site(0.15, 0.02).ask(), 0.01 + 0.02)


def test_distances_are_learnt_without_a_client_waiting_for_a_far_server():
    site = Site(0.03, 0.15, 0.22, 0.012, 0.09, 0.02)
    site.ask()
    assert all(site.ask().seconds < 0.031 for _ in range(4))
    later = [site.ask() for _ in range(200)]
    assert all(took(played, 0.012) for played in later)
    assert sum(len(played.asks) for played in later) < 220


def test_a_server_that_has_come_nearer_is_found():
    site = Site(0.05, 0.2)
    site.ask(5)
    site.hosts[1].delay_s = 0.01
    assert took(site.ask(200), 0.01)


def test_a_server_that_has_become_slow_is_left():
    site = Site(0.01, 0.03)
    site.ask(5)
    site.hosts[0].delay_s = 0.2
    assert site.ask().seconds < 0.07
    assert took(site.ask(), 0.03)


@pytest.mark.parametrize("others_s", [(), (0.02,), (0.3,)])
def test_a_lost_packet_costs_a_few_round_trips(others_s):
    site = Site(0.01, *others_s)
    site.ask(10)
    lose_one(site.hosts[0])
    played = site.ask()
    assert played.seconds < 0.05 and len(played.asks) == 2 and is_in_core(played)
    assert took(site.ask(), 0.01)


def test_a_dead_server_is_counted_avoided_and_used_again_when_it_is_back():
    site = Site(0.01, 0.03)
    site.ask(10)
    site.hosts[0].is_dead = True
    assert site.ask().seconds < 0.06
    later = [site.ask() for _ in range(50)]
    assert all(took(played, 0.03) and is_in_core(played) for played in later)
    assert sum(len(played.asks) for played in later) < 55
    assert site.resolver.name_servers.of(Server("198.18.0.0")).timeouts
    site.hosts[0].is_dead = False
    site.world.now_s += 16
    assert took(site.ask(2), 0.01)


def test_the_nearest_server_is_avoided_if_only_it_fails():
    site = Site(0.01, 0.03)
    site.ask(5)
    site.hosts[0].behave = refuse
    assert sum(took(site.ask(), 0.03) for _ in range(20)) >= 16


@pytest.mark.parametrize("questions_before", [0, 20])
def test_a_late_reply_is_used(questions_before):
    site = Site(*[0.02] * 8)
    for _ in range(questions_before):
        site.ask()
    for host in site.hosts:
        host.delay_s = 0.9
    played = site.ask()
    assert played.seconds < 0.92 and len(played.asks) <= 5 and is_in_core(played)


def test_a_small_budget_is_not_spent_on_probes():
    assert len(Site(0.3, 0.3, limits=Limits(queries_max=3)).ask().asks) == 2


def test_a_server_that_is_slow_under_load_gets_few_repeats():
    site = Site(0.01)
    site.ask(5)
    site.hosts[0].delay_s = 0.5
    played = site.world.play_all(site.resolver, [question(f"x{n}.site.") for n in range(80)])
    assert sum(len(each.asks) for each in played) == 80


def test_a_lost_query_to_a_forwarder_goes_to_the_next_one():
    world = forwarded_world()
    resolver = forwarder(world, Mode.FORWARDING)
    for _ in range(5):
        world.play(resolver, question("www.example."), is_refresh=True)
    lose_one(world.hosts[UPSTREAMS[0]])
    played = world.play(resolver, question("www.corp."))
    assert played.addresses and played.seconds < 0.12 and is_in_core(played)


def hosted_world(*names):
    """Return a world with the zone site., whose first server is far and whose second is near."""
    world = small_world()
    root, zone = world.hosts["192.0.2.1"].zones[0], Zone("site.", "* A 203.0.113.9")
    for name, address, delay_s in zip(names, ("192.0.2.4", "192.0.2.5"), (0.15, 0.01), strict=True):
        root.add(f"site. NS {name}")
        world.hosts[address].zones.append(zone)
        world.hosts[address].delay_s = delay_s
        if name.endswith("example."):
            world.hosts["192.0.2.2"].zones[0].add(f"{name} A {address}")
    return world, world.resolver("192.0.2.1")


def test_one_lookup_finds_all_servers_that_the_hoster_has_glue_for():
    world, resolver = hosted_world("ns1.zone.test.", "ns2.zone.test.")
    assert world.play(resolver, question("a.site.")).seconds < 0.15


def test_more_servers_of_a_zone_in_use_are_looked_up_in_the_background():
    world, resolver = hosted_world("a.example.", "b.example.")
    world.play(resolver, question("a.site."))
    assert not list(resolver.look_up_more_servers(world.now_s)), "it was asked only once"
    assert took(world.play(resolver, question("b.site.")), 0.15)
    [lookup] = resolver.look_up_more_servers(world.now_s)
    [ask] = lookup.begin(world.now_s)
    reply = world.hosts[ask.server.address].answer(ask.query, ask.transport)
    lookup.feed(Replied(ask.number, reply, 0.01), world.now_s)
    assert lookup.is_over
    assert took(world.play(resolver, question("c.site.")), 0.01)
