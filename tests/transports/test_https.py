"""A real worker over HTTPS (RFC 8484), by HTTP/1.1 and HTTP/2, and the form of requests."""

import base64
import contextlib
import http.client

import dns.message
import dns.query
import dns.rcode
import h2.connection
import h2.events
import hpack
import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.transports.doh import HttpRequest, least_ttl_s, read_query
from tests.end_to_end.waiting import eventually
from tests.transports.secure_client import connect, secure, trusting
from tests.transports.worker_process import WorkerProcess

TYPE = {"Content-Type": "application/dns-message"}
QUERY = dns.message.make_query("web.example.", "A", flags=0, id=0).to_wire()


def encoded(octets):
    return base64.urlsafe_b64encode(octets).rstrip(b"=").decode()


@contextlib.contextmanager
def http1(worker, certificate):
    """Yield a connection with HTTP/1.1."""
    port = worker.sockets.encrypted["https"][0].port
    context = trusting(certificate, protocols=("http/1.1",))
    connection = http.client.HTTPSConnection("127.0.0.1", port, context=context, timeout=20)
    with contextlib.closing(connection):
        yield connection


@pytest.mark.parametrize("is_post", [True, False])
def test_rfc8484_a_query_is_answered_by_http2(secure_worker, certificate, is_post):
    port = secure_worker.sockets.encrypted["https"][0].port
    for qname, rcode in (("web.example.", dns.rcode.NOERROR), ("no.example.", dns.rcode.NXDOMAIN)):
        reply = dns.query.https(
            dns.message.make_query(qname, "A", flags=0), f"https://127.0.0.1:{port}/dns-query",
            verify=str(certificate), post=is_post, http_version=dns.query.HTTPVersion.H2,
        )  # fmt: skip
        assert reply.rcode() == rcode


def test_many_requests_are_answered_on_one_connection(secure_worker, certificate):
    before = secure_worker.count()["queries_https"]
    with http1(secure_worker, certificate) as connection:
        for number in range(50):
            if number % 2:
                connection.request("POST", "/dns-query", QUERY, TYPE)
            else:
                connection.request("GET", f"/dns-query?dns={encoded(QUERY)}")
            response = connection.getresponse()
            assert response.headers["Cache-Control"] == "max-age=60"
            assert "Alt-Svc" not in response.headers
            assert response.headers["Content-Type"] == TYPE["Content-Type"]
            assert dns.message.from_wire(response.read()).answer
    assert secure_worker.count()["queries_https"] == before + 50


def test_requests_that_come_together_each_get_their_own_response(secure_worker, certificate):
    # Zone transfers and NOTIFY are not for the native core, and a response is no query.
    kinds = ["A", "A", "AXFR", "A", "response", "A", "NOTIFY", "A"]
    context = trusting(certificate, protocols=("h2",))
    before = secure_worker.count()["queries_https"]
    client = h2.connection.H2Connection()
    client.initiate_connection()
    with secure(secure_worker, context, connect(secure_worker, "https")) as connection:
        for first in range(3):  # The first turn fills the header table.
            expected, statuses, bodies = {}, {}, {}
            for number, kind in enumerate(kinds[first:]):
                stream = client.get_next_available_stream_id()
                query = dns.message.make_query(
                    "web.example.", "AXFR" if kind == "AXFR" else "A", id=stream,
                    flags={"response": 0x8000, "NOTIFY": 0x2000}.get(kind, 0),
                ).to_wire()  # fmt: skip
                ask_by_http2(client, stream, query, is_post=bool(number % 2))
                expected[stream] = kind
            connection.sendall(client.data_to_send())
            while len(bodies) < len(expected):
                octets = connection.recv(65_536)
                assert octets
                for event in client.receive_data(octets):
                    if isinstance(event, h2.events.ResponseReceived):
                        statuses[event.stream_id] = dict(event.headers)[b":status"]
                    elif isinstance(event, h2.events.DataReceived):
                        bodies[event.stream_id] = event.data
            for stream, kind in expected.items():
                assert statuses[stream] == (b"400" if kind == "response" else b"200")
                if kind != "response":
                    reply = dns.message.from_wire(bodies[stream])
                    assert (reply.id, bool(reply.answer)) == (stream, kind == "A")
    assert secure_worker.count()["queries_https"] == before + 3 * len(kinds) - 3


def ask_by_http2(client, stream, query, *, is_post, path="/dns-query"):
    path = path if is_post else f"{path}?dns={encoded(query)}"
    fields = [
        (":method", "POST" if is_post else "GET"), (":scheme", "https"), (":authority", "a"),
        hpack.NeverIndexedHeaderTuple(":path", path), ("content-type", TYPE["Content-Type"]),
    ]  # fmt: skip
    client.send_headers(stream, fields, end_stream=not is_post)
    if is_post:
        client.send_data(stream, query, end_stream=True)


REFUSED = {
    ("GET", "/", None, ""): 404,
    ("GET", "/dns-query", None, ""): 400,
    ("GET", "/dns-query?dns=*", None, ""): 400,
    ("GET", f"/dns-query?dns={encoded(QUERY[:11])}", None, ""): 400,
    ("PUT", "/dns-query", QUERY, TYPE["Content-Type"]): 405,
    ("POST", "/dns-query", QUERY, "text/plain"): 415,
    ("POST", "/dns-query", b"", TYPE["Content-Type"]): 400,
    ("POST", "/dns-query", b"\0\0\x80\0" + bytes(8), TYPE["Content-Type"]): 400,  # a response
    ("GET", "/" + "x" * 20_000, None, ""): 431,
}


@pytest.mark.parametrize("wrong", REFUSED, ids=lambda wrong: f"{wrong[0]}-{REFUSED[wrong]}")
def test_a_request_that_has_no_answer_is_told_why(secure_worker, certificate, wrong):
    method, target, body, kind = wrong
    with http1(secure_worker, certificate) as connection:
        connection.request(method, target, body, {"Content-Type": kind} if kind else {})
        response = connection.getresponse()
        assert response.status == REFUSED[wrong] and response.read()


@pytest.mark.slow
def test_an_idle_connection_is_closed_even_if_a_request_trickles(data_directory, certificate):
    context = trusting(certificate, protocols=("http/1.1",))
    with WorkerProcess(data_directory, encrypted=True, tcp_idle_s=1) as worker:
        plain = connect(worker, "https")
        with secure(worker, context, plain) as connection:
            with contextlib.suppress(OSError):
                connection.settimeout(0.2)
                for octet in b"GET /dns-query?dns=" + b"A" * 200:
                    connection.sendall(bytes((octet,)))
                    with contextlib.suppress(TimeoutError):
                        if not connection.recv(1):
                            break
                else:
                    pytest.fail("the whole request was accepted, an octet at a time")
            eventually(lambda: worker.count()["tcp_open"] == 0, what="no open connection")


# Requests and responses


@given(st.binary(min_size=12, max_size=600), st.booleans())
def test_rfc8484_6_a_query_in_a_url_is_read_with_and_without_padding(query, is_padded):
    text = base64.urlsafe_b64encode(query)
    text = text if is_padded else text.rstrip(b"=")
    assert read_query(HttpRequest(1, b"GET", b"/dns-query?dns=" + text, {})) == query


HEAD = "id 0\nopcode QUERY\nflags QR\nrcode {}\n;QUESTION\na.example. IN A\n"
SOA = "example. 300 IN SOA . . 1 2 3 4 60"


@pytest.mark.parametrize(
    ("rcode", "answer", "authority", "ttl_s"),
    [
        ("NOERROR", "a.example. 60 IN CNAME b.example.\nb.example. 20 IN A 192.0.2.1", SOA, 20),
        ("NXDOMAIN", "", f"{SOA}\nexample. 5 IN NSEC b. A", 300),
        ("NOERROR", "", "b.example. 5 IN NS ns.example.", 0),
        ("SERVFAIL", "", SOA, 0),
        ("NOERROR", "", "", 0),
    ],
)
def test_rfc8484_5_1_responses_are_cached_as_long_as_their_records(rcode, answer, authority, ttl_s):
    text = HEAD.format(rcode)
    for section, records in ((";ANSWER", answer), (";AUTHORITY", authority)):
        text += f"{section}\n{records}\n" if records else ""
    message = dns.message.from_text(text)
    assert least_ttl_s(message.to_wire()) == ttl_s
