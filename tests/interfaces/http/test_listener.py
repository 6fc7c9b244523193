"""Clients that are slow, silent or greedy don't keep the node from serving the others."""

from datetime import UTC, datetime
from types import SimpleNamespace

import pytest
from twisted.internet.defer import Deferred
from twisted.internet.protocol import connectionDone

from dns_node.interfaces.http import client_request
from dns_node.interfaces.http.client_request import (
    ARRIVAL_OCTETS_MIN,
    ARRIVAL_S,
    BODIES,
    REPLIES,
    REQUESTS,
    SharedLimit,
)
from dns_node.interfaces.http.connections import CONNECTIONS_MAX, IDLE_S
from dns_node.interfaces.http.listener import LATE_S, HttpListener
from dns_node.interfaces.http.searches import AT_ONCE, WAITING_MAX
from tests.interfaces.http.wire import Http2Client, Wire, due, octets_in

DOCUMENT = "/v1/openapi.json"
STRANGER, OWN = "192.0.2.1", "127.0.0.1"


@pytest.fixture
def clock(node):
    """The time of the node."""
    return node.reactor


@pytest.fixture
def served(client, clock):
    """The door of a node."""
    made = HttpListener(client.node, client.router, SimpleNamespace())
    yield made
    for connection in list(made._factory.protocols):
        connection.connectionLost(connectionDone)
    assert REQUESTS.total == BODIES.total == REPLIES.total == 0


def upload(client, size_octets):
    """Return the beginning of a zone file's upload."""
    return (
        f"PUT /v1/zones/a.test/file HTTP/1.1\r\nHost: localhost\r\nContent-Type: text/dns\r\n"
        f"Authorization: Bearer {client.token}\r\nContent-Length: {size_octets}\r\n\r\n"
    ).encode()


def test_a_client_with_closed_windows_costs_no_work_and_is_cut_off(served, clock):
    silent = Http2Client(served, clock, STRANGER, window=1)
    for stream in range(1, 20, 2):
        silent.ask(stream, DOCUMENT)
    assert due(clock) == []
    assert REQUESTS.total == 10, "their replies still wait"
    for _ in range(8):
        clock.advance(IDLE_S / 9)
        silent.state.ping(b"12345678")
        silent.flush()
        assert not silent.is_cut
    clock.advance(IDLE_S / 4)
    assert silent.is_cut


def test_a_reply_goes_on_when_the_client_opens_the_window(served, clock):
    slow, whole = Http2Client(served, clock, STRANGER, 1), 0
    size_octets = octets_in(Http2Client(served, clock, STRANGER, 1 << 24).ask(1, "/health/live"))
    assert octets_in(slow.ask(1, "/health/live")) == 1
    slow.state.increment_flow_control_window(1, 1)
    whole = 1 + octets_in(slow.flush())
    assert whole == 2
    slow.state.update_settings({4: 1000})
    assert whole + octets_in(slow.flush()) == size_octets
    assert REQUESTS.total == 0


def test_a_large_reply_arrives_in_parts(served, clock, client):
    reply = client.raw("GET", DOCUMENT).octets
    reader, found = Http2Client(served, clock, STRANGER, 20_000), b""
    events = reader.ask(1, DOCUMENT)
    while part := b"".join(event.data for event in events if hasattr(event, "data")):
        found += part
        reader.state.acknowledge_received_data(len(part), 1)
        events = reader.flush()
        assert REPLIES.total in (0, len(reply))
    assert found == reply and REPLIES.total == 0


def test_replies_that_nobody_takes_are_given_up_when_there_are_too_many(
    served, clock, client, monkeypatch
):
    size_octets = len(client.raw("GET", DOCUMENT).octets)
    replies = SharedLimit(size_octets * 10)
    monkeypatch.setattr(client_request, "REPLIES", replies)
    modest = Http2Client(served, clock, "192.0.2.2", 1)
    modest.ask(1, DOCUMENT)
    greedy = [Http2Client(served, clock, STRANGER, 1) for _ in range(3)]
    for each in greedy:
        for stream in range(1, 20, 2):
            each.ask(stream, DOCUMENT)
    assert replies.total <= size_octets * 10
    assert len(modest.protocol.requests) == 1


def test_a_stream_of_requests_without_reading_keeps_no_replies(served, clock, client):
    wire = Wire(served, clock, STRANGER)
    write = wire.transport.write

    def write_and_be_full(octets):
        write(octets)
        wire.transport.producer.pauseProducing()

    wire.transport.write = write_and_be_full
    wire.send(b"GET /v1/openapi.json HTTP/1.1\r\nHost: localhost\r\n\r\n" * 50)
    assert len(wire.received()) < 2 * len(client.raw("GET", DOCUMENT).octets)


def test_strangers_can_not_displace_an_upload(served, clock, client):
    uploading, idle = Wire(served, clock, OWN), Wire(served, clock, OWN)
    uploading.send(upload(client, 1000) + b"x")
    strangers = [Wire(served, clock, OWN) for _ in range(CONNECTIONS_MAX + 100)]
    assert not uploading.is_cut and idle.is_cut
    assert not strangers[-1].is_cut


def test_the_greediest_account_gives_way_when_bodies_fill_the_disk(
    served, clock, client, monkeypatch
):
    bodies = SharedLimit(1 << 20)
    monkeypatch.setattr(client_request, "BODIES", bodies)
    greedy = type(client)(client.node, "allow read", name="viewer")
    held = [Wire(served, clock, OWN) for _ in range(3)]
    for wire in held:
        wire.send(upload(greedy, 1 << 20) + bytes(340_000))
    own = Wire(served, clock, OWN)
    own.send(upload(client, 200_000) + bytes(100_000))
    assert [wire.is_cut for wire in held] == [True, False, False]
    assert not own.is_cut


def test_an_upload_must_get_on(served, clock, client):
    slow, steady = Wire(served, clock, OWN), Wire(served, clock, OWN)
    for wire in (slow, steady):
        wire.send(upload(client, 1 << 24) + bytes(ARRIVAL_OCTETS_MIN))
    for _ in range(8):
        clock.advance(ARRIVAL_S / 4)
        slow.send(b"x")
        steady.send(bytes(ARRIVAL_OCTETS_MIN // 2))
    assert slow.is_cut and b" 408 " in slow.received()
    assert not steady.is_cut


@pytest.mark.parametrize("head", [b"", b"GET / HTTP/1.1\r\n"], ids=["first line", "headers"])
def test_the_head_of_a_request_must_arrive_in_time(served, clock, head):
    slow, steady = Wire(served, clock, STRANGER), Wire(served, clock, STRANGER)
    slow.send(head + b"A")
    steady.send(b"GET / HT")
    for _ in range(4):
        clock.advance(IDLE_S / 3)
        slow.send(b"A")
        steady.send(b"TP/1.1\r\nHost: a\r\n\r\nGET / HT")
    assert slow.is_cut and not steady.is_cut


def follow(served, clock, client):
    """Return a connection that follows the events with the token of *client*."""
    wire = Wire(served, clock, OWN)
    asked = f"GET /v1/events HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {client.token}"
    wire.send(f"{asked}\r\n\r\n".encode())
    assert b"event: stats" in wire.received()
    return wire


def test_the_events_end_with_the_time_of_the_rule_that_allows_them(served, clock, client):
    guest = type(client)(client.node, "allow read until 2027-01-31", name="guest")
    following, other = follow(served, clock, guest), follow(served, clock, client)
    clock.advance(1)
    assert b"event: stats" in following.received()
    later = datetime(2027, 2, 1, tzinfo=UTC).timestamp() * 1000
    client.node.replica.progress.now_ms = lambda: int(later)
    clock.advance(1)
    assert following.received() == b"0\r\n\r\n"
    clock.advance(1)
    assert following.received() == b"" and b"event: stats" in other.received()


def test_the_reader_of_one_zone_gets_neither_alarms_nor_statistics(served, clock, client):
    tenant = type(client)(client.node, "allow read on a.test", name="tenant")
    wire = Wire(served, clock, OWN)
    asked = f"GET /v1/events HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer {tenant.token}"
    wire.send(f"{asked}\r\n\r\n".encode())
    events = [line for line in wire.received().splitlines() if line.startswith(b"event:")]
    assert events == [b"event: alive"]


def test_who_is_busy_with_a_large_event_hears_the_next_ones_too(served, clock, client):
    following, silent = follow(served, clock, client), follow(served, clock, client)
    for wire in (following, silent):
        wire.transport.producer.pauseProducing()
    clock.advance(1)
    following.transport.producer.resumeProducing()
    clock.advance(1)
    assert b"event: stats" in following.received()
    clock.advance(LATE_S)
    assert b"event: stats" not in silent.received()


def test_an_account_can_not_have_all_workers_busy_with_its_questions(served, clock, client):
    asked = []

    async def ask_workers(message, *_):
        asked.append(message)
        await Deferred()

    client.node.ask_workers = ask_workers
    request = f"GET /v1/queries HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer {client.token}\r\n\r\n"
    wires = [Wire(served, clock, OWN) for _ in range(AT_ONCE + WAITING_MAX + 1)]
    for wire in wires:
        wire.send(request.encode())
    assert len(asked) == AT_ONCE
    assert b" 429 " in wires[-1].received()
