"""The native shortcut through HTTP/2 sends what the definition sends, octet for octet."""

import base64
from types import SimpleNamespace

import dns.message
import dns.rrset
import hpack
import pytest
from hypothesis import event, given
from hypothesis import strategies as st

from dns_node.native_module import find_module
from dns_node.transports.doh import HttpRequest, read_query, respond_with
from dns_node.transports.doh_fast_path import FastPathDoh
from dns_node.transports.framing import frame as with_length
from dns_node.transports.framing import take_message
from dns_node.transports.http.http2 import PREFACE, STREAMS_MAX, Http2
from dns_node.transports.http.messages import HttpResponse
from tests.transports.http.test_http2 import ATTACKS, POST, frame

pytestmark = pytest.mark.needs("native")

CLOCK = SimpleNamespace(time=lambda: 1_700_000_000.5)


def make_reply(rcode=0, flags=0, answer=(), authority=()):
    message = dns.message.make_response(dns.message.make_query("a.example.", "A", id=0))
    message.set_rcode(rcode)
    message.flags |= flags
    for section, records in ((message.answer, answer), (message.authority, authority)):
        section += [dns.rrset.from_text("a.example.", ttl, "IN", *rest) for ttl, *rest in records]
    return message.to_wire(max_size=65_535)


SOA = (300, "SOA", ". . 1 2 3 4 60")
REPLIES = [
    make_reply(answer=[(60, "A", "192.0.2.1"), (20, "MX", "1 b.example."), (90, "TXT", "a")]),
    make_reply(answer=[(2**31 - 1, "A", "192.0.2.1")], authority=[SOA]),
    make_reply(3, authority=[(5, "NS", "b.example."), SOA]),
    make_reply(authority=[(5, "NS", "b.example.")]),
    make_reply(2, authority=[SOA]),
    make_reply(flags=0x200, authority=[SOA]),
    bytes(12),
    make_reply(answer=[(7, "TYPE65280", r"\# 16000 " + "00" * 16_000)]),
    make_reply(answer=[(7, "TYPE65280", r"\# 17000 " + "00" * 17_000)]),
    None,  # it takes its time
]


def reply_to(query):
    return REPLIES[query[0] % len(REPLIES)]


def answer(server, asked):
    for request, query in asked:
        if isinstance(query, HttpResponse):
            server.respond(request.stream, query)
        elif reply := reply_to(query):
            is_sent = isinstance(server, FastPathDoh) and server.respond_late(request.stream, reply)
            if not is_sent:
                server.respond(request.stream, respond_with(reply))


def receive(server, octets):
    server.receive(octets)
    asked = [(request, read_query(request)) for request in server.take_requests()]
    answer(server, asked)
    return [(request.stream, query) for request, query in asked]


def state(server):
    found = {key: getattr(server, key) for key in vars(Http2(HttpRequest, CLOCK))}
    return found | {"_decoder": server._decoder.entries, "_incoming": [*server._incoming]}


def compare(reads):
    """Give both the *reads*; return how many requests took the shortcut."""
    server, definition, count = (
        FastPathDoh(find_module(), CLOCK),
        Http2(HttpRequest, CLOCK),
        0,
    )
    for octets in [PREFACE + frame(4, 0, 0), *reads]:
        consumed, streams, queries = server.read_fast_path(octets)
        left = bytearray(queries)
        taken = [(stream, take_message(left)) for stream in streams]
        assert taken == receive(definition, octets[:consumed])
        if streams:
            replies = [*(reply_to(query) for _, query in taken), None]
            ready = b"".join(map(with_length, replies[: replies.index(None)]))
            sent, sent_octets = server.respond_fast_path(streams, ready)
            assert ready[:sent_octets] == b"".join(map(with_length, replies[:sent]))
            answer(server, server.fall_back(streams, queries, streams[sent:]))
            count += sent
        assert state(server) == state(definition)
        assert receive(server, octets[consumed:]) == receive(definition, octets[consumed:])
        assert server.take_output() == definition.take_output()
    return count


class Client:
    """Composes requests; as real clients do, it keeps changing values out of the table."""

    def __init__(self):
        self.encoder, self.stream = hpack.Encoder(), -1

    def ask(self, query, is_post=False, more=(), is_coded=True, has_priority=False, step=2):
        self.stream += step
        path = b"/dns-query?dns=" + base64.urlsafe_b64encode(query).rstrip(b"=")
        get = [(":method", "GET"), *POST[1:3], (":path", path, True), ("accept", "*/*")]
        post = [*POST, ("content-length", str(len(query)), True)]
        block = self.encoder.encode([*(post if is_post else get), *more], huffman=is_coded)
        flags = (4 if is_post else 5) | (0x20 if has_priority else 0)
        head = frame(1, flags, abs(self.stream), bytes(5 * has_priority) + block)
        return head + (frame(0, 1, abs(self.stream), query) if is_post else b"")


def rarely(usual, unusual):
    return st.integers(0, 9).flatmap(lambda number: unusual if number == 9 else st.just(usual))


FIELDS = st.sampled_from([
    (":method", "HEAD"), (":method", "POST"), (":method", "GET"), (":path", "/dns-query"),
    (":path", "/dns-query?dns=AAAAAAAAAAAAAAAAA"), (":path", "/dns-query?dns=AAAAAAAAAAAAAAAAAB=="),
    (":path", "/dns-query?dns=AAAAAAAAAAAAAAAA&dns=A"), (":path", "/other?dns=AAAAAAAAAAAAAAAA"),
    ("content-length", "0"), ("content-length", "12"), ("content-length", "x"), ("upgrade", "a"),
    ("content-type", "text/plain"), ("connection", "close"), ("cookie", "a\nb"), ("a", "\0"),
    ("te", "trailers"), ("te", "gzip"), ("expect", "100-continue"), ("A", "a"), ("a", " a"),
    ("a", "a\x0b"), (":scheme", "http"), ("content-type", "application/dns-message"),
    ("a", "a" * 300), ("a", "a" * 16_200),
]) | st.tuples(st.binary(max_size=3), st.binary(max_size=9))  # fmt: skip
REQUESTS = st.fixed_dictionaries({
    "query": st.binary(min_size=11, max_size=40) | st.sampled_from([b"\7" * 12, bytes(9000)]),
    "is_post": st.booleans(),
    "more": rarely((), st.lists(FIELDS.map(lambda field: (*field, True)) | FIELDS, max_size=2)),
    "is_coded": st.booleans(),
    "has_priority": st.booleans(),
    "step": rarely(2, st.sampled_from([-2, 0, 1, 4])),
})  # fmt: skip
OTHER_FRAMES = st.sampled_from([
    frame(4, 0, 0, b"\0\4\0\0\0\x28"), frame(4, 0, 0, b"\0\4\0\1\0\0"), frame(3, 0, 1, bytes(4)),
    frame(8, 0, 0, b"\0\1\0\0"), frame(8, 0, 3, b"\0\1\0\0"), frame(6, 0, 0, bytes(8)),
    frame(4, 0, 0, b"\0\1\0\0\0\0"), frame(1, 0, 99), frame(2, 0, 1, bytes(5)) * 999,
])  # fmt: skip


@given(st.lists(st.lists(REQUESTS, min_size=1, max_size=3), min_size=1, max_size=6), st.data())
def test_the_shortcut_changes_nothing_whatever_a_client_sends(batches, data):
    client = Client()
    reads = [client.ask(bytes(12)) + client.ask(b"\x09" * 12, True)]
    for batch in batches:
        octets = bytearray(b"".join(client.ask(**request) for request in batch))
        places = st.integers(0, min(len(octets) - 1, 120))
        for place, bit in data.draw(rarely((), st.lists(st.tuples(places, st.integers(0, 7))))):
            octets[place] ^= 1 << bit
        cut = data.draw(rarely(0, places))
        reads += [bytes(octets[:cut]), bytes(octets[cut:]) + data.draw(rarely(b"", OTHER_FRAMES))]
    event("shortcut" if compare(reads) else "all handed up")


@pytest.mark.parametrize("is_post", [False, True])
def test_no_single_wrong_bit_makes_a_difference(is_post):
    client = Client()
    first, second = (client.ask(bytes(range(13)), is_post) for _ in range(2))
    for bit in range(8 * len(second)):
        wrong = int.from_bytes(second) ^ 1 << bit
        compare([first, wrong.to_bytes(len(second))])


def test_every_letter_is_read_as_the_definition_reads_it():
    for letter in range(256):
        client = Client()
        more = [("a", b"a%ba" % (bytes([letter]) * (1 + letter % 8)), True)]
        compare([client.ask(bytes(12)), client.ask(bytes([0, letter] * 6), more=more)])
        for field in ((bytes([letter]), b"a", True), (b"a", bytes([letter]), True)):
            client = Client()
            compare([client.ask(bytes(12)), client.ask(bytes(12), more=[field])])


@pytest.mark.parametrize("is_post", [False, True])
@pytest.mark.parametrize("is_coded", [False, True])
@pytest.mark.parametrize("has_priority", [False, True])
def test_everyday_requests_take_the_shortcut(is_post, is_coded, has_priority):
    client = Client()
    first, *others = (
        client.ask(
            bytes([kind, *range(256)]), is_post, [("te", "trailers")], is_coded, has_priority
        )
        for kind in range(8)
    )
    assert compare([first, b"".join(others)]) == len(others)


@pytest.mark.parametrize("path", ["/dns-query/tab", "/dns-query/tablet", "/dns-query"])
def test_only_requests_for_the_path_of_the_connection_take_the_shortcut(path):
    server = FastPathDoh(find_module(), CLOCK)
    server.receive(PREFACE + frame(4, 0, 0))
    server.path = b"/dns-query/tab"
    fields = [(":method", "GET"), (":scheme", "https"), (":path", f"{path}?dns={'A' * 16}", True)]
    _, streams, _ = server.read_fast_path(frame(1, 5, 1, hpack.Encoder().encode(fields)))
    assert bool(streams) == (path == "/dns-query/tab")


def test_the_shortcut_waits_until_the_size_of_the_table_is_confirmed():
    client = Client()
    first, second, third = (client.ask(bytes(12)) for _ in range(3))
    assert compare([first, frame(4, 0, 0, b"\0\1\0\0\0\0"), second, third]) == 1


@pytest.mark.parametrize("kind", [0, 7, 9])
def test_the_limits_of_streams_and_windows_hold(kind):
    client = Client()
    requests = [client.ask(bytes([kind]) * 500, True) for _ in range(3 * STREAMS_MAX)]
    compare([requests[0], b"".join(requests[1:50]), *requests[50:90], b"".join(requests[90:])])
    client = Client()
    requests = [client.ask(bytes([kind]) * 12) for _ in range(3 * STREAMS_MAX)]
    compare([requests[0], b"".join(requests[1:])])


@pytest.mark.parametrize("attack", ATTACKS)
def test_attacks_end_as_they_do_without_the_shortcut(attack):
    compare([ATTACKS[attack][at : at + 1000] for at in range(0, len(ATTACKS[attack]), 1000)])
