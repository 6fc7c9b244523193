"""HTTP/1.1 by itself: requests in any pieces, and what clients must not do."""

import time
from types import SimpleNamespace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.transports.doh import HttpRequest
from dns_node.transports.http.http1 import Http1
from dns_node.transports.http.messages import HEAD_OCTETS_MAX, HttpResponse
from dns_node.wire.transport import MESSAGE_SIZE_OCTETS_MAX
from tests.worlds import WORLD


def exchange(octets, size):
    """Return the statuses of the responses to *octets*, sent in pieces of *size*."""
    server, found = Http1(HttpRequest, WORLD.clock), []
    for at in range(0, len(octets), size):
        server.receive(octets[at : at + size])
        while requests := server.take_requests():
            for request in requests:
                server.respond(request.stream, HttpResponse(200, (), request.body))
        found += server.take_output()
    return [int(response.split()[1]) for response in found], server.is_over


POST = b"POST /dns-query HTTP/1.1\r\nHost: a\r\n"


@given(st.integers(1, 200))
def test_requests_that_follow_each_other_at_once_are_answered_in_order(size):
    octets = (POST + b"Content-Length: 3\r\n\r\nabc\r\nGET / HTTP/1.1\r\nHost:\r\n\r\n") * 5
    assert exchange(octets, size) == ([200] * 10, False)


def test_a_body_in_tiny_pieces_costs_no_more_than_its_octets():
    server = Http1(HttpRequest, WORLD.clock)
    server.receive(POST + b"Content-Length: 60000\r\n" + b"a:\r\n" * 4000 + b"\r\n")
    assert not server.take_requests()
    begun_s = time.process_time()
    for _ in range(5000):
        server.receive(b"x")
        assert not server.take_requests()
    assert time.process_time() - begun_s < 5  # 20 s if the head is read each time


SMUGGLED = {
    POST + b"Transfer-Encoding: chunked\r\nContent-Length: 5\r\n\r\n0\r\n\r\n": 400,
    POST + b"Transfer-Encoding: gzip, chunked\r\n\r\n0\r\n\r\n": 400,
    POST + b"Transfer-Encoding: chunked\r\n\r\n+1\r\na\r\n0\r\n\r\n": 400,
    POST + b"Transfer-Encoding: chunked\r\n\r\n1\r\nab\r\n0\r\n\r\n": 400,
    POST + b"Content-Length: 3\r\nContent-Length: 5\r\n\r\nabcde": 400,
    POST + b"Content-Length: +3\r\n\r\nabc": 400,
    POST + b"Content-Length : 3\r\n\r\nabc": 400,
    POST + b" folded\r\n\r\n": 400,
    POST + b"a: b\nContent-Length: 3\r\n\r\nabc": 400,
    POST + b"a: b\rContent-Length: 3\r\n\r\nabc": 400,
    POST + b"Content-Length: %d\r\n\r\n" % (MESSAGE_SIZE_OCTETS_MAX + 1): 413,
    b"GET / HTTP/1.1 x\r\n\r\n": 400,
    b"x" * HEAD_OCTETS_MAX: 431,
    POST + b"a: " + b"x" * HEAD_OCTETS_MAX + b"\r\n\r\n": 431,
    POST + b"Host: b\r\n\r\n": 400,
    b"GET / HTTP/1.1\r\n\r\n": 400,
    b"GET / HTTP/1.1\r\nHost: a/b\r\n\r\n": 400,
    b"GET * HTTP/1.1\r\nHost: a\r\n\r\n": 400,
    b"GET ftp://a/ HTTP/1.1\r\nHost: a\r\n\r\n": 400,
    b"GET http://user@a/ HTTP/1.1\r\nHost: a\r\n\r\n": 400,
    b"POST / HTTP/1.0\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n": 400,
    b"GET / HTTP/3.0\r\nHost: a\r\n\r\n": 505,
}


@pytest.mark.parametrize("octets", SMUGGLED, ids=range(len(SMUGGLED)))
def test_an_unclear_request_ends_the_connection(octets):
    assert exchange(octets + b"GET / HTTP/1.1\r\n\r\n", 100_000) == ([SMUGGLED[octets]], True)


class Request:
    """Keeps all that the server has read."""

    def __init__(self, stream, method, target, fields, size_octets):
        self.target, self.fields, self.body = target, fields, b""

    def take(self, octets):
        self.body += octets


def ask(octets):
    """Return a server that has read *octets*, and its requests.  Its clock stands at 0."""
    server = Http1(Request, SimpleNamespace(time=lambda: 0))
    server.receive(octets)
    return server, server.take_requests()


@pytest.mark.parametrize(
    ("url", "target"), [(b"https://b:8/c?d", b"/c?d"), (b"HTTP://b:8?d", b"/?d")]
)
def test_rfc9112_3_2_2_the_absolute_form_replaces_the_host(url, target):
    _, [request] = ask(b"GET %b HTTP/1.1\r\nHost: a\r\n\r\n" % url)
    assert (request.target, request.fields[b"host"]) == (target, b"b:8")


def test_repeated_fields_are_one_list():
    _, [request] = ask(POST + b"Via: a\r\nvia: b\r\n\r\n")
    assert request.fields[b"via"] == b"a, b"


@pytest.mark.parametrize("more", [b"", b"Content-Length: x\r\n"], ids=["answered", "refused"])
def test_a_response_to_head_has_a_date_a_size_and_no_body(more):
    server, requests = ask(b"HEAD / HTTP/1.1\r\nHost: a\r\n%b\r\n" % more)
    if requests:
        server.respond(0, HttpResponse(404, (), b"body"))
    head, _, body = b"".join(server.take_output()).partition(b"\r\n\r\n")
    assert b"Date: Thu, 01 Jan 1970 00:00:00 GMT" in head and b"Content-Length: " in head
    assert (body, server.is_over) == (b"", bool(more))


@pytest.mark.parametrize(("version", "statuses"), [(b"1.1", [b"100"]), (b"1.0", [])])
def test_rfc9110_10_1_1_only_http_1_1_gets_100(version, statuses):
    head = b"POST / HTTP/%b\r\nHost: a\r\nExpect: 100-Continue\r\nContent-Length: 1\r\n\r\n"
    server, _ = ask(head % version)
    assert [each.split()[1] for each in server.take_output()] == statuses
    server.receive(b"x")
    assert [request.body for request in server.take_requests()] == [b"x"]


@given(st.integers(1, 100))
def test_chunks_may_have_extensions_and_trailers(size):
    octets = POST + b"Transfer-Encoding: Chunked\r\n\r\n1;a=b\r\nx\r\n0\r\nA: b\r\n\r\n"
    assert exchange(octets * 2, size) == ([200, 200], False)


@pytest.mark.parametrize(
    ("version", "body", "is_over"), [(b"1.1", b"1\r\nx\r\n0\r\n\r\n", False), (b"1.0", b"x", True)]
)
def test_a_body_of_unknown_size_has_chunks_or_ends_with_the_connection(version, body, is_over):
    server, _ = ask(b"GET / HTTP/%b\r\nHost: a\r\n\r\n" % version)
    server.start(0, HttpResponse(200, ()), None)
    server.send(0, b"x", is_last=True)
    assert (b"".join(server.take_output()[1:]), server.is_over) == (body, is_over)


@pytest.mark.parametrize("field", [b"Connection: a, Close", b"Upgrade: h2c\r\nConnection: upgrade"])
def test_a_connection_ends_only_if_the_client_asks_for_that(field):
    statuses, is_over = exchange((POST + field + b"\r\n\r\n") * 2, 1000)
    assert (statuses, is_over) == (([200], True) if b"Close" in field else ([200, 200], False))
