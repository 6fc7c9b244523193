"""Servers with host names: who looks them up, which address is asked, and when it is renewed."""

import errno
from types import SimpleNamespace

import dns.flags
import dns.message
import dns.rrset
import pytest
from twisted.internet.task import Clock

from dns_node.diagnostics.metrics import Counters
from dns_node.resolver.from_config import bootstrap_settings, read, resolver_settings
from dns_node.resolver.pipeline.bootstrap import Bootstrap
from dns_node.resolver.question import Ask, Failed, Fault, Question, Replied
from dns_node.resolver.upstreams.datagrams import DatagramQuery
from dns_node.resolver.upstreams.message import compose_query
from dns_node.resolver.upstreams.named_servers import NEXT_ADDRESS_S, RETRY_S
from dns_node.resolver.upstreams.outgoing_queries import OutgoingQueries
from dns_node.resolver.upstreams.own_addresses import OwnAddresses
from dns_node.resolver.upstreams.root_hints import ROOT_HINTS
from dns_node.wire.transport import UDP
from tests.worlds import WORLD

OWN, ROUTER, GIVEN = "192.0.2.53", "192.0.2.254", "198.51.100.1"
FIRST, SECOND, SIX = "203.0.113.1", "203.0.113.2", "2001:db8::1"
ROOTS = {address for _, address in ROOT_HINTS}
TTL_S = 300


class Network:
    """A worker's outgoing queries, over a network in memory. *records* are the addresses of the
    upstream; servers that are *silent* don't reply, and those *unreachable* can't be sent to."""

    def __init__(self, resolv_conf, **keys):
        self.clock, self.asked, self.timers = Clock(), [], {}
        self.records, self.silent, self.unreachable = [FIRST], set(), set()
        section = read({"upstreams": ["udp://dns.provider.example"], **keys})
        [self.server] = resolver_settings(section).upstreams
        own = OwnAddresses([(OWN, 53)], WORLD.clock)
        bootstrap = Bootstrap(
            self, None, self.clock, WORLD.rng, own, Counters(), pytest.fail, resolv_conf
        )
        bootstrap.configure(bootstrap_settings(section))
        self.asks = OutgoingQueries(self, None, self.clock, bootstrap.named_servers)

    def send(self, server, query, on_reply, on_failure):
        if server.address in self.unreachable:
            raise OSError(errno.ENETUNREACH, "Network is unreachable")
        self.asked.append(server.address)
        inquiry = DatagramQuery(query, on_reply, on_failure)
        if server.address not in self.silent:
            self.timers[inquiry] = self.clock.callLater(0.01, on_reply, self._reply(query))
        return inquiry

    def forget(self, inquiry):
        if inquiry in self.timers and self.timers[inquiry].active():
            self.timers[inquiry].cancel()

    def _reply(self, query):
        reply = dns.message.make_response(dns.message.from_wire(query), recursion_available=True)
        reply.flags |= dns.flags.AA
        [asked] = reply.question
        found = [each for each in self.records if asked.rdtype == (28 if ":" in each else 1)]
        if found:
            reply.answer.append(dns.rrset.from_text(asked.name, TTL_S, "IN", asked.rdtype, *found))
        else:
            reply.authority.append(dns.rrset.from_text(".", 60, "IN", "SOA", ". . 1 2 3 4 60"))
        return reply.to_wire()

    def ask(self):
        """Ask the upstream; return the event, and who got queries until all was quiet."""
        events, query = [], compose_query(Question(b"\3www\0", 1), 7)
        self.asked = []
        self.asks.put(Ask(0, self.server, UDP, query, 10), events.append)
        assert not events
        self.clock.pump([0.05] * 200)
        [event] = events
        return SimpleNamespace(event=event, is_answered=isinstance(event, Replied), of=self.asked)


@pytest.fixture()
def resolv_conf(tmp_path):
    path = tmp_path / "resolv.conf"
    path.write_text(
        f"# a comment\r\nnameserver {OWN}\r\nnameserver x\nnameserver\t{ROUTER} # too\n"
    )
    return path


@pytest.fixture()
def network(resolv_conf):
    return Network(resolv_conf, bootstrap=[GIVEN])


def test_by_default_the_other_resolvers_of_the_machine_look_up_the_name(resolv_conf):
    found = Network(resolv_conf).ask()
    assert found.is_answered and set(found.of) == {ROUTER, FIRST}


@pytest.mark.parametrize("text", [f"nameserver {OWN}", f"nameserver {ROUTER}", None])
def test_the_root_servers_are_asked_if_the_machine_depends_on_this_node(resolv_conf, text):
    resolv_conf.write_text(text) if text else resolv_conf.unlink()
    network = Network(resolv_conf)
    network.silent = {ROUTER}  # It forwards to this node.
    found = network.ask()
    assert found.is_answered and OWN not in found.of and ROOTS & set(found.of)


def test_by_default_a_route_serves_for_a_name_below_it(resolv_conf):
    route = {"suffix": "provider.example", "servers": [GIVEN, "udp://a.provider.example"]}
    assert set(Network(resolv_conf, routes=[route]).ask().of) == {GIVEN, FIRST}


def test_nobody_else_is_asked_if_the_given_resolvers_fail(network):
    network.silent = {GIVEN}
    found = network.ask()
    assert found.event.fault is Fault.NO_ADDRESS and set(found.of) == {GIVEN}
    network.silent = set()
    network.clock.advance(RETRY_S)
    assert network.ask().is_answered


def test_an_address_is_kept_for_its_ttl_and_renewed_in_the_background(network):
    network.ask()
    network.records = [SECOND]
    assert network.ask().of == [FIRST]
    network.clock.advance(TTL_S)
    assert set(network.ask().of) == {GIVEN, FIRST}
    assert network.ask().of == [SECOND]


def test_the_old_address_serves_while_lookups_fail(network):
    network.ask()
    network.silent = {GIVEN}
    for _ in range(3):
        network.clock.advance(TTL_S)
        assert network.ask().is_answered


@pytest.mark.parametrize("fault", ["silent", "unreachable"])
def test_the_address_that_works_is_found_and_kept(network, fault):
    network.records = [FIRST, SECOND, SIX]
    setattr(network, fault, {FIRST, SECOND})
    found = network.ask()
    assert found.is_answered and found.event.rtt_s < 2 * NEXT_ADDRESS_S + 0.5
    assert network.ask().of == [SIX]


def test_an_address_family_that_is_switched_off_is_not_used(resolv_conf):
    network = Network(resolv_conf, ipv6=False)
    network.records, network.unreachable = [FIRST, SIX], {FIRST}
    assert network.ask().event.fault is Fault.NETWORK_UNREACHABLE


@pytest.mark.parametrize("address", [OWN, "0.0.0.0"])
def test_a_name_that_leads_to_this_node_is_not_asked(network, address):
    network.records = [address]
    found = network.ask()
    assert isinstance(found.event, Failed) and set(found.of) == {GIVEN}
