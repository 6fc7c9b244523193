"""HTTP/2 as dialogs with the library h2 in the client's part, and what clients must not do."""

import h2.config
import h2.connection
import h2.events
import h2.settings
import hpack
import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.transports.doh import HttpRequest
from dns_node.transports.http import http2
from dns_node.transports.http.header_decoder import FIELDS_OCTETS_MAX, HeaderDecoder, HeaderError
from dns_node.transports.http.http2 import PREFACE, STREAMS_MAX, Http2
from dns_node.transports.http.messages import HttpResponse
from tests.worlds import WORLD

POST = [
    (":method", "POST"), (":scheme", "https"), (":authority", "dns.example"),
    (":path", "/dns-query"), ("content-type", "application/dns-message"),
]  # fmt: skip


class Dialog:
    """A client and the server; `turn` carries octets until both are silent."""

    def __init__(self):
        config = h2.config.H2Configuration(client_side=True, header_encoding=None)
        self.client = h2.connection.H2Connection(config)
        self.client.initiate_connection()
        self.server = Http2(HttpRequest, WORLD.clock)
        self.requests, self.events = [], []
        self.turn()

    def turn(self):
        """Return what the client learnt."""
        events = []
        while True:
            self.server.receive(self.client.data_to_send())
            self.requests += self.server.take_requests()
            output = b"".join(self.server.take_output())
            if not output:
                return events
            events += self.client.receive_data(output)

    def ask(self, body=b"", fields=POST):
        """Begin a request; return its stream."""
        stream = self.client.get_next_available_stream_id()
        self.client.send_headers(stream, fields, end_stream=not body)
        if body:
            self.client.send_data(stream, body, end_stream=True)
        return stream

    def reply(self, stream, body):
        self.server.respond(stream, HttpResponse(200, ((b"cache-control", b"max-age=5"),), body))


def ended(events):
    return {event.stream_id for event in events if isinstance(event, h2.events.StreamEnded)}


def received(events, stream):
    return b"".join(
        event.data
        for event in events
        if isinstance(event, h2.events.DataReceived) and event.stream_id == stream
    )


@given(st.lists(st.binary(max_size=300), min_size=1, max_size=20))
def test_requests_arrive_as_they_were_sent_and_are_answered_in_any_order(bodies):
    dialog = Dialog()
    streams = [dialog.ask(body) for body in bodies]
    dialog.turn()
    found = {request.stream: request for request in dialog.requests}
    assert [found[stream].body for stream in streams] == bodies
    assert {request.target for request in found.values()} == {b"/dns-query"}
    for stream in reversed(streams):
        dialog.reply(stream, b"%d" % stream)
    events = dialog.turn()
    assert ended(events) == {*streams}
    assert all(received(events, stream) == b"%d" % stream for stream in streams)


def test_a_large_reply_waits_for_the_clients_windows():
    dialog = Dialog()
    first, second = dialog.ask(), dialog.ask()
    dialog.turn()
    for stream in (first, second):
        dialog.reply(stream, bytes([stream]) * 60_000)
    events = dialog.turn()
    assert ended(events) == {first} and len(received(events, second)) == 5535
    dialog.client.increment_flow_control_window(100_000)
    events = dialog.turn()
    assert ended(events) == {second} and len(received(events, second)) == 60_000 - 5535


def test_a_first_window_of_nothing_can_be_opened_later():
    dialog = Dialog()
    dialog.client.update_settings({h2.settings.SettingCodes.INITIAL_WINDOW_SIZE: 0})
    stream = dialog.ask()
    dialog.turn()
    dialog.reply(stream, b"reply")
    assert not ended(dialog.turn())
    dialog.client.update_settings({h2.settings.SettingCodes.INITIAL_WINDOW_SIZE: 100})
    assert ended(dialog.turn()) == {stream}


def test_more_streams_than_allowed_are_refused():
    dialog = Dialog()
    block = hpack.Encoder().encode(POST)
    frames = b"".join(frame(1, 5, 2 * number + 1, block) for number in range(STREAMS_MAX + 5))
    dialog.server.receive(frames)
    assert len(dialog.server.take_requests()) == STREAMS_MAX
    refused = b"".join(dialog.server.take_output())
    assert refused.count(b"\0\0\4\3") == 5


def test_unread_responses_are_few_so_that_no_frame_concerns_many():
    server = begin()
    server.receive(frame(4, 0, 0, b"\0\4\0\0\0\0"))  # no window for any response
    streams = set()
    for stream in range(1, 1000, 2):
        server.receive(frame(1, 5, stream, BLOCK))
        for request in server.take_requests():
            streams.add(request.stream)
            server.respond(request.stream, HttpResponse(200, (), b"reply"))
    assert len(streams) == STREAMS_MAX
    # Only the last of many sizes counts.
    server.take_output()
    server.receive(frame(4, 0, 0, b"\0\4\0\0\0\0" * 2000 + b"\0\4\0\0\0\5"))
    assert b"".join(server.take_output()).count(b"reply") == STREAMS_MAX


def frame(kind, flags, stream, payload=b""):
    head = len(payload) << 48 | kind << 40 | flags << 32 | stream
    return head.to_bytes(9, "big") + payload


def begin():
    server = Http2(HttpRequest, WORLD.clock)
    server.receive(PREFACE + frame(4, 0, 0))
    return server


BLOCK = hpack.Encoder().encode(POST)
SIZED = hpack.Encoder().encode([*POST, ("content-length", "3")])
ATTACKS = {
    "rapid reset": b"".join(
        frame(1, 5, number, BLOCK) + frame(3, 0, number, bytes(4)) for number in range(1, 4001, 2)
    ),
    "endless headers": frame(1, 0, 1, BLOCK) + frame(9, 0, 1, b"x" * 16_000) * 3,
    "empty continuations": frame(1, 0, 1, BLOCK) + frame(9, 0, 1) * 2000,
    "pings": frame(6, 0, 0, bytes(8)) * 2000,
    "settings": frame(4, 0, 0) * 2000,
    "empty data": frame(1, 4, 1, BLOCK) + frame(0, 0, 1) * 2000,
    "too much data": b"".join(
        frame(1, 4, number, BLOCK) + frame(0, 0, number, bytes(16_000)) * 4
        for number in range(1, 9, 2)
    ),
    "more than its size": frame(1, 4, 1, SIZED) + frame(0, 1, 1, bytes(4)),
    "less than its size": frame(1, 4, 1, SIZED) + frame(0, 1, 1, bytes(2)),
    "less, and trailers": frame(1, 4, 1, SIZED) + frame(1, 5, 1),
    "a large frame": frame(0, 0, 1, bytes(20_000)),
    "a header bomb": frame(1, 5, 1, b"\x40\1a\x7f\xe0\x1e" + b"x" * 4063 + b"\xbe" * 5000),
    "an interrupted block": frame(1, 0, 1, BLOCK) + frame(6, 0, 0, bytes(8)),
    "a push": frame(5, 4, 1, bytes(8)),
    "an even stream": frame(1, 5, 2, BLOCK),
    "a window that overflows": frame(8, 0, 0, b"\x7f\xff\xff\xff"),
    "no preface": b"",
    "settings of a stream": frame(4, 0, 1),
    "a ping of a stream": frame(6, 0, 1, bytes(8)),
    "goaway of a stream": frame(7, 0, 1, bytes(8)),
    "priority of the connection": frame(2, 0, 0, bytes(5)),
    "a short reset": frame(1, 4, 1, BLOCK) + frame(3, 0, 1, bytes(3)),
    "a window of an idle stream": frame(8, 0, 1, b"\0\0\0\1"),
    "push is 2": frame(4, 0, 0, b"\0\2\0\0\0\2"),
    "tiny frames": frame(4, 0, 0, b"\0\5\0\0\0\1"),
    "a lower stream": frame(1, 5, 5, BLOCK) + frame(1, 5, 3, BLOCK),
    "provoked resets": b"".join(
        frame(1, 5, number, BLOCK) + frame(0, 1, number) for number in range(1, 4001, 2)
    ),
}


@pytest.mark.parametrize("attack", ATTACKS)
def test_a_client_that_only_keeps_the_server_busy_is_sent_away(attack):
    server = begin()
    if attack == "no preface":
        server = Http2(HttpRequest, WORLD.clock)
        server.receive(b"PRI * HTTP/1.0\r\n\r\n")
    server.receive(ATTACKS[attack])
    assert server.is_over
    assert len(server.take_requests()) <= http2.RESETS_MAX + 1
    assert server.take_output()[-1][3] == 7  # GOAWAY


@pytest.mark.parametrize("field", [
    ("a", "b\r\nc: d"), ("a", "b\nc: d"), ("a", "\0"), ("transfer-encoding", "chunked"),
    ("connection", "close"), ("content-length", "x"), (":path", ""), (":method", ""),
    ("a b", "c"), ("a", "b "), ("te", "gzip"), (":status", "200"), (":scheme", "https"),
    ("A", "b"),
])  # fmt: skip
def test_a_malformed_request_is_not_answered(field):
    server = begin()
    server.receive(frame(1, 5, 1, hpack.Encoder().encode([*POST, field])))
    server.receive(frame(1, 5, 3, BLOCK))
    assert [request.stream for request in server.take_requests()] == [3]
    assert frame(3, 0, 1, b"\0\0\0\1") in server.take_output()


@pytest.mark.parametrize("fields", [POST[1:], [POST[0], *POST[2:]], POST[::-1], []])
def test_rfc9113_8_3_pseudo_fields_are_complete_and_first(fields):
    server = begin()
    server.receive(frame(1, 5, 1, hpack.Encoder().encode(fields)))
    assert not server.take_requests()
    assert frame(3, 0, 1, b"\0\0\0\1") in server.take_output()


def heads(events):
    return [dict(one.headers) for one in events if isinstance(one, h2.events.ResponseReceived)]


def test_rfc9113_4_3_1_a_smaller_table_is_confirmed_once():
    server = begin()
    server.receive(frame(4, 0, 0, b"\0\1\0\0\0\0") + frame(1, 5, 1, BLOCK) + frame(1, 5, 3, BLOCK))
    server.take_output()
    server.start(1, HttpResponse(200, ()), None)
    server.respond(3, HttpResponse(200, ()))
    assert [head[9] for head in server.take_output()] == [0x20, 0x88]


@pytest.mark.parametrize("status", [200, 404])
def test_a_response_to_head_has_a_date_a_size_and_no_body(status):
    dialog = Dialog()
    stream = dialog.ask(fields=[(":method", "HEAD"), *POST[1:]])
    dialog.turn()
    dialog.server.respond(stream, HttpResponse(status, (), b"body"))
    events = dialog.turn()
    (head,) = heads(events)
    assert head[b"content-length"] == b"4" and head[b"date"].endswith(b" GMT")
    assert ended(events) == {stream} and not received(events, stream)


def test_a_client_that_expects_100_gets_it():
    dialog = Dialog()
    dialog.client.send_headers(1, [*POST, ("expect", "100-continue")])
    assert [type(one) for one in dialog.turn()] == [h2.events.InformationalResponseReceived]


def test_repeated_fields_are_one_list():
    found = []
    server = Http2(lambda stream, method, target, fields, size: found.append(fields), WORLD.clock)
    more = [("via", "a"), ("cookie", "b"), ("via", "c"), ("cookie", "d")]
    server.receive(PREFACE + frame(4, 0, 0) + frame(1, 5, 1, hpack.Encoder().encode(POST + more)))
    assert (found[0][b"via"], found[0][b"cookie"]) == (b"a, c", b"b; d")


def test_rfc9113_8_7_goaway_lets_the_client_repeat_an_incomplete_request():
    server = begin()
    server.receive(frame(1, 5, 1, BLOCK) + frame(1, 4, 3, BLOCK))
    server.take_output()
    server.end()
    refused, goaway = frame(3, 0, 3, b"\0\0\0\7"), frame(7, 0, 0, b"\0\0\0\3" + bytes(4))
    assert server.take_output() == [refused, goaway]


def test_a_body_that_is_too_large_is_refused_before_it_has_come():
    dialog = Dialog()
    stream = dialog.client.get_next_available_stream_id()
    dialog.client.send_headers(stream, [*POST, ("content-length", "65536")])
    events = dialog.turn()
    (response,) = [one for one in events if isinstance(one, h2.events.ResponseReceived)]
    assert dict(response.headers)[b":status"] == b"413"


@given(st.binary(max_size=2000), st.integers(1, 50))
def test_any_octets_are_taken_without_a_fault_in_any_pieces(octets, size):
    server = begin()
    for at in range(0, len(octets), size):
        server.receive(octets[at : at + size])
    server.take_requests()


NAMES = st.sampled_from([b":path", b"accept", b"x-a", b"cookie"])
BLOCKS = st.lists(st.lists(st.tuples(NAMES, st.binary(max_size=90)), max_size=8), max_size=12)


@given(BLOCKS, st.booleans(), st.sampled_from([4096, 100, 0]))
def test_rfc7541_blocks_mean_what_the_library_meant(lists, is_coded, size):
    encoder, decoder = hpack.Encoder(), HeaderDecoder()
    encoder.header_table_size = size
    for fields in lists:
        assert list(decoder.decode(encoder.encode(fields, huffman=is_coded))) == fields


@given(st.lists(st.binary(max_size=60), max_size=5))
def test_any_block_is_decoded_or_refused(blocks):
    decoder = HeaderDecoder()
    for block in blocks:
        try:
            found = decoder.decode(block)
        except HeaderError:
            return
        assert sum(len(name) + len(value) for name, value in found) <= FIELDS_OCTETS_MAX
