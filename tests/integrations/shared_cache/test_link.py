"""Whatever happens to Redis, a worker waits for it no longer than its setting says."""

import socket

import pytest
from twisted.internet.testing import MemoryReactorClock

from dns_node.resolver.cache.rrset_entry import key_of
from dns_node.resolver.cache.shared_cache_link import UNANSWERED_MAX, SharedCacheLink
from dns_node.resolver.cache.shared_cache_messages import SOCKET, Availability, compose_message
from dns_node.system.unix_socket import bind_privately
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import A

WAIT_S = 0.25


@pytest.fixture
def reactor():
    return MemoryReactorClock()


@pytest.fixture
def link(reactor, tmp_path):
    """A link to a shared cache process that says that it is available, and then hangs."""
    made = SharedCacheLink(reactor, tmp_path, lambda is_hit: None)
    made.wait_s = WAIT_S
    with bind_privately(str(tmp_path), SOCKET, socket.SOCK_SEQPACKET) as listener:
        listener.listen()
        made.look(True)
        with listener.accept()[0] as process:
            process.send(compose_message(Availability(True)))
            made.doRead()
            yield made
            made.look(False)


def waited_s(reactor, link):
    began_s, ends = reactor.seconds(), []
    keys = (key_of(parse_name("web.example."), A),)
    link.look_up(b"group", keys, lambda entries: ends.append((reactor.seconds(), list(entries))))
    reactor.pump([0] + [WAIT_S / 2] * 10)
    [(ended_s, entries)] = ends
    assert not entries
    return ended_s - began_s


def test_a_hanging_shared_cache_delays_a_few_lookups_briefly_and_then_none(reactor, link):
    waits_s = [waited_s(reactor, link) for _ in range(UNANSWERED_MAX + 3)]
    assert waits_s == [WAIT_S] * UNANSWERED_MAX + [0] * 3
