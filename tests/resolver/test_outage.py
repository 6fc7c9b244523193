"""Without the Internet questions fail at once; with it, nobody can make that happen."""

import pytest

from dns_node.resolver.iterator.root_probe import probe_root_servers
from dns_node.resolver.settings import Mode
from dns_node.resolver.upstreams.outage import EVERY_S, HOLD_S
from dns_node.wire.edns_codes import NO_REACHABLE_AUTHORITY
from tests.resolver.test_resolution import small_world
from tests.resolver.world import question

pytestmark = pytest.mark.usefixtures("both_paths")

ROOT, EXAMPLE_SERVER, ZONE_SERVERS = "192.0.2.1", "192.0.2.2", ("192.0.2.4", "192.0.2.5")


class Looking:
    """Stands for a resolver: its one resolution is the look at the root servers."""

    def __init__(self, resolver):
        self.resolver = resolver

    def resolve(self, _question, now_s):
        resolution = probe_root_servers(self.resolver, now_s)
        assert resolution is not None, "a look is due"
        return resolution


@pytest.fixture
def world():
    return small_world()


def has_outage(world, resolver):
    """Look at the root servers, and say what came of it."""
    world.play(Looking(resolver), question("."))
    return resolver.outage.is_on(world.now_s)


def cut_off(world):
    """Return a resolver that has found out that nobody can be reached."""
    resolver = world.resolver(ROOT)
    for host in world.hosts.values():
        host.is_dead = True
    assert probe_root_servers(resolver, world.now_s) is None, "who was asked nothing asks nobody"
    assert world.play(resolver, question("www.example.")).rcode == "SERVFAIL"
    assert has_outage(world, resolver)
    return resolver


def test_when_no_root_server_replies_the_next_questions_fail_at_once(world):
    resolver = cut_off(world)
    for name in ("www.zone.test.", "alias.example."):
        played = world.play(resolver, question(name))
        assert (played.rcode, played.asked, played.seconds) == ("SERVFAIL", [], 0)
        assert NO_REACHABLE_AUTHORITY in played.codes


def test_names_are_resolved_again_once_a_root_server_has_replied(world):
    resolver = cut_off(world)
    for host in world.hosts.values():
        host.is_dead = False
    world.now_s += EVERY_S
    assert not has_outage(world, resolver)
    assert resolver.outage.take_change(world.now_s) is None, "it began and ended unseen"
    resolver.forget_failures()
    assert world.play(resolver, question("www.zone.test.")).rcode == "NOERROR"


def test_an_outage_ends_by_itself_when_nobody_looks(world):
    resolver = cut_off(world)
    world.now_s += HOLD_S
    assert not resolver.outage.is_on(world.now_s)


def test_dead_servers_of_a_domain_cause_a_look_and_no_outage(world):
    resolver = world.resolver(ROOT)
    for address in ZONE_SERVERS:
        world.hosts[address].is_dead = True
    for number in range(5):
        assert world.play(resolver, question(f"x{number}.wild.zone.test.")).rcode == "SERVFAIL"
    assert not has_outage(world, resolver)
    assert probe_root_servers(resolver, world.now_s) is None, "the next one has time"
    assert world.play(resolver, question("www.example.")).rcode == "NOERROR"


def test_servers_nearby_are_still_asked_in_an_outage(world):
    resolver = world.resolver(ROOT)
    world.play(resolver, question("www.example."))
    for address, host in world.hosts.items():
        host.is_dead = address != EXAMPLE_SERVER
    assert world.play(resolver, question("www.nowhere.")).rcode == "SERVFAIL"
    assert has_outage(world, resolver)
    assert world.play(resolver, question("a.b.c.example.")).rcode == "NOERROR"


def test_what_one_worker_finds_out_holds_for_the_others(world):
    found = cut_off(world)
    other = world.resolver(ROOT)
    other.outage.shared = found.outage.shared
    played = world.play(other, question("www.example."))
    assert (played.rcode, played.asked) == ("SERVFAIL", [])
    assert probe_root_servers(other, world.now_s) is None, "one of them looks"


def test_who_only_forwards_does_not_ask_the_root_servers(world):
    upstreams = (world.resolver(ROOT).hints.servers[0].server,)
    resolver = world.resolver(ROOT, upstreams=upstreams, falls_back=False, mode=Mode.FORWARDING)
    world.hosts[ROOT].is_dead = True
    world.play(resolver, question("www.example."))
    assert probe_root_servers(resolver, world.now_s) is None
