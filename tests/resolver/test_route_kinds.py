"""Routes for domain sets and for short names, and routes that bypass the upstreams."""

from zlib import crc32

import pytest

from dns_node.config.route_names import SHORT_NAMES_KEY, set_key
from dns_node.dns.answer.domain_sets import DomainSets, compose_entries
from dns_node.features.resolver.alarms import cannot_resolve
from dns_node.resolver.failure_causes import Cause
from dns_node.resolver.question import Question, Server
from dns_node.resolver.settings import Route
from dns_node.resolver.upstreams.server_sets import Finding
from dns_node.wire.names import ROOT, parse_name
from dns_node.wire.rrtypes import A
from tests.resolver.test_forwarding import (
    UPSTREAMS,
    a_resolver_host,
    forwarded_world,
    forwarder,
    refuse,
)
from tests.resolver.world import Zone, question

pytestmark = pytest.mark.usefixtures("both_paths")

ROUTER = "10.0.0.53"
SET, UNUSED = set_key("@regional"), set_key("@unused")
MEMBERS = {"corp": 0, "zone.test": 0, "www.example": 1}
SETS = DomainSets(
    b"1", compose_entries((parse_name(each), MEMBERS[each]) for each in MEMBERS), (SET, UNUSED)
)


@pytest.fixture
def world():
    made = forwarded_world()
    made.hosts[ROUTER] = a_resolver_host()
    made.hosts[ROUTER].zones[:] = [Zone(".", "laptop. A 10.0.0.7\nwww.corp. A 10.0.0.8\n")]
    return made


def asked_for(world, resolver, name, rrtype="A"):
    played = world.play(resolver, question(name, rrtype))
    return {line.split()[0] for line in played.asked if line.split()[1] == name}


def test_a_set_routes_its_domains_and_no_others(world):
    routes = Route(SET, (Server(ROUTER),)), Route(parse_name("zone.test"), (Server(UPSTREAMS[2]),))
    resolver = forwarder(world, routes=routes, sets=SETS)
    assert world.play(resolver, question("www.corp.")).addresses == ["10.0.0.8"]
    assert asked_for(world, resolver, "www.zone.test.") == {UPSTREAMS[2]}
    for name in ("www.example.", "xcorp.", "corp.example."):
        assert set() < asked_for(world, resolver, name) <= set(UPSTREAMS)


def test_a_large_set_has_exactly_its_domains_even_if_checksums_collide(world):
    names = [parse_name(f"d{number}.example") for number in range(2000)]
    names += map(parse_name, ("plumless.net", "buckeroo.net"))
    assert crc32(names[-1]) == crc32(names[-2])
    sets = DomainSets(b"1", compose_entries((each, 0) for each in names[::2]), (SET,))
    resolver = forwarder(world, routes=(Route(SET, (Server(ROUTER),)),), sets=sets)
    found = [resolver.delegations.route(Question(b"\3www" + each, A)) for each in names]
    assert found[::2] == names[::2] and set(found[1::2]) == {ROOT}


def test_a_negative_anchor_for_a_set_covers_only_its_domains(world):
    routes = (Route(SET, (Server(ROUTER),)),)
    resolver = forwarder(world, routes=routes, sets=SETS, validates=True, negative_anchors=(SET,))
    assert world.play(resolver, question("www.corp.")).addresses == ["10.0.0.8"]
    assert world.play(resolver, question("www.example.")).rcode == "SERVFAIL"


@pytest.mark.parametrize(
    ("route", "names"), [("@regional", ("a.corp.", "a.zone.test.")), ("@short-names", ("a.", "b."))]
)
def test_failures_count_for_the_whole_route_and_do_not_fall_back(world, route, names):
    world.hosts[ROUTER].behave = refuse
    routes = (Route(set_key(route), (Server(ROUTER),)),)
    resolver = forwarder(world, routes=routes, sets=SETS, falls_back=True)
    for name in names:
        assert asked_for(world, resolver, name) == {ROUTER}
    reports = (each.report(world.now_s) for each in resolver.server_sets)
    assert {each.route: each.unanswered for each in reports if each.unanswered} == {route: 2}


def test_short_names_and_top_level_domains_do_not_hide_each_other(world):
    resolver = forwarder(world, routes=(Route(SHORT_NAMES_KEY, (Server(ROUTER),)),))
    assert world.play(resolver, question("laptop.", "SOA")).rcode == "NXDOMAIN"
    assert world.play(resolver, question("laptop.")).addresses == ["10.0.0.7"]
    assert world.play(resolver, question("example.")).rcode == "NXDOMAIN"
    assert world.play(resolver, question("www.example.")).addresses == ["203.0.113.1"]
    for rrtype in ("DS", "DNSKEY", "NS"):
        assert ROUTER not in asked_for(world, resolver, "example.", rrtype)


@pytest.mark.parametrize("falls_back", [False, True])
@pytest.mark.parametrize("key", [parse_name("zone.test"), SET])
def test_a_recursive_route_bypasses_the_upstreams_only_for_its_names(world, key, falls_back):
    routes = Route(key, ()), Route(parse_name("other.example"), ())
    resolver = forwarder(world, routes=routes, sets=SETS, falls_back=falls_back)
    played = world.play(resolver, question("www.zone.test."))
    assert played.addresses == ["203.0.113.2"]
    assert not [line for line in played.asked if line.startswith(UPSTREAMS)]
    for name in ("www.example.", "other.test."):
        assert set() < asked_for(world, resolver, name) <= set(UPSTREAMS)
    for address in ("192.0.2.4", "192.0.2.5"):
        world.hosts[address].behave = refuse
    assert asked_for(world, resolver, "new.zone.test.") == {"192.0.2.4", "192.0.2.5"}


def test_the_root_servers_of_a_route_do_not_stand_in_for_lost_upstreams(world):
    resolver = forwarder(world, routes=(Route(parse_name("zone.test"), ()),))
    upstreams = resolver.server_sets.of_route(ROOT)
    for number in range(9):
        upstreams.note_failure(question(f"{number}.example."), 0, world.now_s)
    upstreams.conclude(world.now_s, Finding(Cause.SILENT))
    assert cannot_resolve(each.report(world.now_s) for each in resolver.server_sets)
