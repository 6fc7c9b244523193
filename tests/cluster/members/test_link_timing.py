"""Timeouts on the links between nodes, with a clock that the test controls."""

import random

from hypothesis import given
from hypothesis import strategies as st
from twisted.internet.task import Clock
from twisted.internet.testing import StringTransport
from twisted.logger import Logger

from dns_node.cluster.members.frames import HELLO, PING, compose_frame
from dns_node.cluster.members.hello import Hello, compose_hello
from dns_node.cluster.members.peer_dialers import TIMEOUT_S, Dialer, back_off_s
from dns_node.cluster.members.peer_links import PeerLinks
from dns_node.cluster.replication.peer_faults import PeerFaults
from dns_node.diagnostics.logs import LineLimit
from tests.cluster.members.links import Link
from tests.worlds import WORLD


class TestTime:
    """Timeouts, with a clock that the test controls."""

    def connection(self, dialed=None):
        """Return (clock, transport, connection, wire): one connection without a network."""
        clock = Clock()
        link = Link("0")
        link.transport.reactor = clock
        transport = PeerLinks(
            clock, "127.0.0.1:1", lambda: link.hello, link.key, link.callbacks, WORLD.rng
        )
        connection = transport.make_connection(dialed)
        wire = StringTransport()
        wire.setTcpNoDelay = wire.setTcpKeepAlive = lambda enabled: None
        connection.makeConnection(wire)
        return clock, transport, connection, wire

    def test_a_connection_without_a_hello_ends_after_five_seconds(self):
        clock, transport, _, wire = self.connection()
        clock.advance(4.9)
        assert not wire.disconnected
        clock.advance(0.2)
        assert wire.disconnected
        assert transport.counts["no_hello"] == 1

    def test_a_silent_peer_is_pinged_and_dropped_after_six_seconds(self):
        _, transport, connection, wire = self.connection()
        connection.dataReceived(compose_frame(HELLO, compose_hello(Hello(node="5"))))
        wire.clear()
        for _ in range(6):
            connection.tick()
        assert wire.value() == compose_frame(PING, b"") * 6
        assert not wire.disconnected
        connection.tick()
        assert wire.disconnected
        assert transport.counts["silent"] == 1

    def test_data_replaces_a_ping(self):
        _, _, connection, wire = self.connection()
        connection.dataReceived(compose_frame(HELLO, compose_hello(Hello(node="5"))))
        connection.send(b"data")
        wire.clear()
        connection.tick()
        assert wire.value() == b""
        connection.tick()
        assert wire.value() == compose_frame(PING, b"")

    def test_a_peer_that_pings_stays(self):
        _, _, connection, wire = self.connection()
        connection.dataReceived(compose_frame(HELLO, compose_hello(Hello(node="5"))))
        for _ in range(30):
            connection.tick()
            connection.dataReceived(compose_frame(PING, b""))
        assert not wire.disconnected

    def test_complaints_about_one_peer_are_logged_once_a_minute_and_counted_always(self):
        clock = Clock()
        faults = PeerFaults(clock)
        said = []
        faults.log = Logger(observer=said.append)
        for _ in range(60):
            faults.report("bad_octets", "192.0.2.1:999", "sent garbage")
            clock.advance(1.001)
        faults.report("bad_octets", "192.0.2.1:1000", "sent garbage")
        faults.report("bad_octets", "192.0.2.2:1000", "sent garbage")
        assert faults.counts["bad_octets"] == 62
        assert len(said) == 3

    def test_complaints_about_ever_new_strangers_are_summed_up(self):
        clock = Clock()
        faults = PeerFaults(clock)
        said = []
        faults.log = Logger(observer=said.append)
        for second in range(180):
            for host in range(100):
                faults.report("bad_octets", f"10.0.{second}.{host}:999", "sent garbage")
            clock.advance(1.0)
        assert len(said) < 20
        assert any(f"{6000 - LineLimit.LINES_MAX} more" in event["line"] for event in said)
        faults.report("bad_frames", "node 3", "sent garbage" * 1000)
        assert "node 3" in said[-1]["line"]
        assert len(said[-1]["line"]) < 1000

    @given(st.integers(0, 10_000), st.randoms(use_true_random=False))
    def test_back_off_grows_from_a_twentieth_to_two_seconds(self, attempt, rng):
        delay_s = back_off_s(attempt, rng)
        assert 0.05 <= delay_s <= 2.0
        assert attempt < 5 or delay_s >= 1.0

    def test_the_smaller_id_dials_only_when_the_greater_does_not_come(self):
        clock = Clock()
        dials = []
        dialer = Dialer(clock, random.Random(1), ("x:1",), dials.append, TIMEOUT_S)
        clock.advance(TIMEOUT_S - 0.1)
        assert not dials
        clock.advance(0.2)
        assert dials == ["x:1"]
        dialer.failed()
        clock.advance(2.0)
        assert dials == ["x:1", "x:1"]
        dialer.connected()
        clock.advance(100)
        assert dials == ["x:1", "x:1"]

    def test_the_addresses_of_a_peer_are_dialed_in_turn_and_the_first_one_first_again(self):
        clock = Clock()
        dials = []
        dialer = Dialer(clock, random.Random(1), ("old:1", "new:1"), dials.append, 0.0)
        for _ in range(3):
            clock.advance(2.0)
            dialer.failed()
        assert dials == ["old:1", "new:1", "old:1"]
        dialer.connected()
        dialer.disconnected()
        clock.advance(2.0)
        assert dials[-1] == "old:1"
