"""The blocking DNS client returns only the replies to its own queries."""

import time

import dns.message
import pytest

from dns_node.transports.dns_client import ClosedError, DeadlineError, Stream, ask_udp
from tests.cli.query.servers import reply_to, serve
from tests.worlds import WORLD

FIRST, SECOND = (dns.message.make_query(name, "A", id=7).to_wire() for name in ("a.", "b."))


def with_strays(octets, _):
    """Send the query itself and a reply with another id before the real reply."""
    return [octets, b"\0\0" + reply_to(octets)[2:], reply_to(octets)]


def test_datagrams_are_matched_by_id_and_question():
    with serve(with_strays) as port:
        replies = ask_udp(("127.0.0.1", port), [FIRST, SECOND], 20, world=WORLD)
    assert replies == {0: reply_to(FIRST), 1: reply_to(SECOND)}


def test_a_query_without_a_reply_is_left_out():
    with serve(lambda *_: []) as port:
        assert ask_udp(("127.0.0.1", port), [FIRST], 0.05, tries=2, world=WORLD) == {}


def test_a_stream_skips_other_messages_and_can_be_used_again():
    with serve(with_strays) as port, Stream(("127.0.0.1", port), 20, world=WORLD) as stream:
        for query in FIRST, SECOND:
            assert stream.ask(query, time.monotonic() + 20) == reply_to(query)


def test_a_passed_deadline_and_a_closed_connection_are_told_apart():
    with (
        serve(lambda *_: [], closes_at_once=True) as port,
        Stream(("127.0.0.1", port), 20, world=WORLD) as stream,
    ):
        with pytest.raises(DeadlineError):
            stream.receive(time.monotonic())
        with pytest.raises(ClosedError):
            stream.ask(FIRST, time.monotonic() + 20)
