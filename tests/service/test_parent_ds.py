"""What the servers of the parent zone say about the DS records of a zone."""

import socket
import threading
from contextlib import ExitStack

import dns.flags
import dns.message
import dns.rcode
import dns.rdatatype
import dns.rrset
import pytest

from dns_node.service.keys.parent_ds import ParentDs, ask_parent, join_replies
from tests.end_to_end.hierarchy.namespace import Namespace
from tests.worlds import WORLD

DS_TEXT, DS = "1 13 99 abcd", bytes.fromhex("00010d63abcd")
HAS = ParentDs(frozenset({DS}), frozenset({DS}), 60)
LACKS, SILENT = ParentDs(), ParentDs(problem="timeout")


@pytest.mark.parametrize(
    ("replies", "expected"),
    [
        ({"a": [HAS, SILENT], "b": [HAS]}, HAS),
        ({"a": [HAS], "out of reach": []}, HAS),
        ({"a": [HAS, LACKS]}, ParentDs(frozenset({DS}), frozenset(), 60)),
        ({"a": [LACKS], "b": [SILENT, SILENT]}, None),
        ({"out of reach": []}, None),
        ({}, None),
    ],
)
def test_each_server_within_reach_has_to_answer_at_some_address(replies, expected):
    found = join_replies(replies)
    assert found == expected if expected else found.problem


class Network:
    """A network of its own with a server of the zone example at port
    53 of 127.0.0.1 and ::1.  It answers from *records*: a list of texts, or an rcode."""

    def __init__(self, stack):
        self.records = {"z.example. DS": [DS_TEXT]}
        self.is_authoritative = True
        self._space = stack.enter_context(Namespace())
        for place in (("::1", 53), ("127.0.0.1", 53)):
            listener = stack.enter_context(self._space.socket(place[0]))
            listener.bind(place)
            thread = threading.Thread(target=self._serve, args=(listener,))
            thread.start()
            stack.callback(thread.join)
            stack.callback(listener.sendto, b"", place)

    def _serve(self, listener: socket.socket):
        while (packet := listener.recvfrom(512))[0]:
            reply = dns.message.make_response(dns.message.from_wire(packet[0]))
            name, rrtype = reply.question[0].name, dns.rdatatype.to_text(reply.question[0].rdtype)
            found = self.records.get(f"{name} {rrtype}", [])
            if not isinstance(found, list):
                reply.set_rcode(found)
            elif found:
                reply.answer.append(dns.rrset.from_text_list(name, 60, "IN", rrtype, found))
            reply.flags |= dns.flags.AA if self.is_authoritative else 0
            listener.sendto(reply.to_wire(), packet[1])

    def ask(self, *addresses):
        return self._space.inside(
            lambda: ask_parent(WORLD, "z.example.", {"ns.example.": addresses})
        )


@pytest.fixture
def network():
    with ExitStack() as stack:
        yield Network(stack)


needs_network = pytest.mark.needs("root", "netns", "ipv6")


@needs_network
@pytest.mark.parametrize(
    "addresses",
    [["127.0.0.1"], ["::1"], ["192.0.2.1", "::1"]],
    ids=["IPv4", "IPv6", "no route for IPv4"],
)
def test_the_parent_is_asked_over_ipv4_and_ipv6(network, addresses):
    assert network.ask(*addresses) == HAS


@needs_network
@pytest.mark.parametrize(("reply", "may_be_cached"), [([], True), (dns.rcode.NXDOMAIN, False)])
def test_only_a_zone_that_is_delegated_may_have_had_a_ds_record(network, reply, may_be_cached):
    network.records["z.example. DS"] = reply
    assert bool(network.ask("::1").cached_s) == may_be_cached


@needs_network
def test_a_lame_server_does_not_prove_that_there_is_no_ds_record(network):
    network.records["z.example. DS"] = []
    assert network.ask("::1") == LACKS
    network.is_authoritative = False
    assert network.ask("::1").problem
