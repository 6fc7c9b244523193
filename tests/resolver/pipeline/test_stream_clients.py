"""Clients on connections are served by the native pipeline, like those over UDP."""

import contextlib
import signal
import socket
import ssl
import struct

import dns.edns
import dns.message
import dns.rcode
import dns.rrset
import h2.connection
import h2.events
import pytest

from dns_node.diagnostics.metrics import LATENCIES, without_uncounted
from dns_node.system import pipe
from dns_node.transports.framing import frame, take_message
from dns_node.transports.tcp import BATCHES_BEFORE_FAST_PATH, PENDING_MAX
from dns_node.wire.edns_codes import TCP_KEEPALIVE
from dns_node.wire.transport import TCP
from tests.resolver.pipeline.clients import addresses, ask, until
from tests.resolver.pipeline.test_native_pipeline import fallbacks
from tests.resolver.pipeline.test_views import LAB, with_lab
from tests.resolver.pipeline.upstream import Upstream, forward
from tests.transports.proxy_header import compose_header
from tests.transports.quic_client import QuicClient
from tests.transports.secure_client import connect, make_certificate, secure, trusting
from tests.transports.test_devices import over_http3
from tests.transports.test_https import ask_by_http2, encoded
from tests.transports.test_logs import Collector, fields
from tests.transports.worker_process import WorkerProcess, settings_of

pytestmark = pytest.mark.needs("native")
on_each_transport = pytest.mark.parametrize("kind", ["tcp", "tls", "https"])
ADDRESS = ["192.0.2.1"]


class FramingClient:
    """A client over TCP or TLS."""

    def __init__(self, connection):
        self.socket = connection
        self._buffer = bytearray()

    def send(self, *names, **options):
        queries = [dns.message.make_query(name, "A", **options) for name in names]
        self.socket.sendall(b"".join(self._encode(query) for query in queries))

    def receive(self):
        while (reply := take_message(self._buffer)) is None:
            octets = self.socket.recv(65_536)
            assert octets, "the connection was closed"
            self._buffer += self._decode(octets)
        return dns.message.from_wire(reply)

    def ask(self, name, **options):
        self.send(name, **options)
        return self.receive()

    def _encode(self, query):
        return frame(query.to_wire())

    def _decode(self, octets):
        return octets


class Http2Client(FramingClient):
    """A client over HTTP/2, which checks that each reply arrives on the stream of its query."""

    def __init__(self, connection):
        super().__init__(connection)
        self.path = "/dns-query"
        self._http = h2.connection.H2Connection()
        self._http.initiate_connection()

    def _encode(self, query):
        query.id = self._http.get_next_available_stream_id()
        ask_by_http2(self._http, query.id, query.to_wire(), is_post=False, path=self.path)
        return self._http.data_to_send()

    def _decode(self, octets):
        events = self._http.receive_data(octets)
        bodies = [each for each in events if isinstance(each, h2.events.DataReceived)]
        assert all(int.from_bytes(each.data[:2]) == each.stream_id for each in bodies)
        return b"".join(frame(each.data) for each in bodies)


@pytest.fixture(scope="module")
def certificate(own_zones):
    return make_certificate(own_zones)


@pytest.fixture
def server():
    with Upstream() as upstream:
        yield upstream


@pytest.fixture
def start(own_zones, certificate, kind):
    """Yield a function that starts a worker, and returns it with a client on the fast path."""

    def start_worker(settings, proxy_header=b""):
        worker = stack.enter_context(WorkerProcess(own_zones, encrypted=True, **settings))
        connection = worker.connect() if kind == "tcp" else connect(worker, kind)
        connection.sendall(proxy_header)
        if kind != "tcp":
            connection = secure(worker, trusting(certificate, protocols=("dot", "h2")), connection)
        stack.enter_context(connection)
        client = Http2Client(connection) if kind == "https" else FramingClient(connection)
        for _ in range(BATCHES_BEFORE_FAST_PATH):
            client.ask("www.ours.")
        return worker, client

    with contextlib.ExitStack() as stack:
        yield start_worker


def begun_natively(worker):
    """Return the number of questions that the core has answered, or passed on only because the
    machine or the upstream was slow."""
    return worker.count()["recursion_native"] + fallbacks(worker).get("timeout", 0)


def await_in_flight(worker, number):
    until(lambda: worker.count()["recursion_in_flight"] == number, f"{number} questions wait")


def receive_names(client, number):
    return sorted(client.receive().question[0].name.to_text() for _ in range(number))


@on_each_transport
def test_ready_replies_overtake_those_that_the_core_resolves(start, server):
    worker, client = start(forward(server))
    server.holds = True
    client.send("a.example.", "www.ours.", "b.example.", "away.ours.", "a.example.", "ns.ours.")
    assert receive_names(client, 2) == ["ns.ours.", "www.ours."]
    server.holds = False
    assert receive_names(client, 4) == ["a.example.", "a.example.", "away.ours.", "b.example."]
    count = worker.count()
    assert begun_natively(worker) == 3 and count["recursion_in_flight"] == 0
    total = BATCHES_BEFORE_FAST_PATH + 6
    assert count["queries_tcp"] == count["replies_tcp"] == count["noerror"] == total


@on_each_transport
def test_a_reply_from_cached_rrsets_keeps_its_place_among_the_ready_ones(start, server):
    worker, client = start(forward(server))
    client.ask("web.example.")
    server.holds = True
    # The message cache has no reply for a query with DO.
    client.send("ns.ours.", "new.example.", "web.example.", "www.ours.", want_dnssec=True)
    replies = [client.receive() for _ in range(3)]
    names = [each.question[0].name.to_text() for each in replies]
    assert names == ["ns.ours.", "web.example.", "www.ours."] and addresses(replies[1]) == ADDRESS
    server.holds = False
    assert receive_names(client, 1) == ["new.example."]
    assert worker.count()["rrset_cache_hits"] == 1


@on_each_transport
@pytest.mark.parametrize("uncounted", [[], ["127.0.0.1"]])
def test_each_of_many_replies_from_cached_rrsets_is_counted_once(start, server, uncounted):
    worker, client = start(forward(server) | {"logging": {"uncounted_clients": uncounted}})
    names = [f"n{number}.example." for number in range(8)]
    for want_dnssec in (False, True):
        client.send(*names, want_dnssec=want_dnssec)
        assert receive_names(client, len(names)) == names
    count, total = worker.count(), BATCHES_BEFORE_FAST_PATH + 2 * len(names)
    assert (count["rrset_cache_hits"], count["recursion_in_flight"]) == (len(names), 0)
    assert count["queries_tcp"] == count["replies_tcp"] == count["noerror"] == total
    assert sum(count[name] for name in LATENCIES) == total
    counted = without_uncounted(count)
    assert sum(counted[name] for name in LATENCIES) == (0 if uncounted else total)


@on_each_transport
def test_all_replies_that_become_ready_together_are_sent(start, server):
    # Closing an idle connection would send them too.
    worker, client = start(forward(server) | {"limits": {"tcp_idle_s": 600}})
    server.holds = True
    client.send(*["web.example."] * 3)
    await_in_flight(worker, 3)
    server.holds = False
    assert [addresses(client.receive()) for _ in range(3)] == [ADDRESS] * 3


class LongReplies(Upstream):
    def reply_to(self, query, is_tcp=False):
        reply = super().reply_to(query, is_tcp)
        many = [f"192.0.2.{number}" for number in range(60)]
        reply.answer = [dns.rrset.from_text_list(query.question[0].name, 60, "IN", "A", many)]
        return reply


@on_each_transport
def test_a_resolved_reply_has_the_size_padding_and_keepalive_of_its_transport(start, kind):
    with LongReplies() as server:
        worker, client = start(forward(server))
        options = [dns.edns.GenericOption(TCP_KEEPALIVE, b"")]
        reply = client.ask("web.example.", payload=512, pad=128, options=options)
    assert len(addresses(reply)) == 60 and begun_natively(worker) == 1
    assert (len(reply.wire) % 468 == 0) == (kind != "tcp")
    assert any(each.otype == TCP_KEEPALIVE for each in reply.options) == (kind != "https")


@on_each_transport
def test_a_fallback_is_answered_on_its_connection_and_repeats_no_query(start, server):
    worker, client = start(forward(server))
    client.ask("first.example.")  # After an error, an unknown server is asked again.
    server.rcode = dns.rcode.SERVFAIL
    assert client.ask("broken.example.").rcode() == dns.rcode.SERVFAIL
    assert server.asked.count(("broken.example.", 1)) == 1 and fallbacks(worker) == {"server": 1}
    assert worker.count()["queries_tcp"] == worker.count()["replies_tcp"]


@on_each_transport
def test_a_connection_has_the_limit_of_a_known_client_and_is_refused_above_it(start, server):
    limits = {"questions_per_client": 2, "questions_per_known_client": 4}
    worker, client = start(forward(server, limits=limits))
    server.holds = True
    client.send(*(f"n{number}.example." for number in range(5)))
    assert client.receive().rcode() == dns.rcode.REFUSED
    server.holds = False
    assert [addresses(client.receive()) for _ in range(4)] == [ADDRESS] * 4
    assert begun_natively(worker) == 4 and worker.count()["recursion_over_client"] == 1


@pytest.mark.parametrize("kind", ["tcp", "tls"])
def test_reading_pauses_while_too_many_queries_of_a_connection_wait(start, server):
    worker, client = start(forward(server))
    server.holds = True
    names = [f"n{number}.example." for number in range(PENDING_MAX + 40)]
    client.send(*names[: PENDING_MAX - 1])
    await_in_flight(worker, PENDING_MAX - 1)
    client.send(*names[PENDING_MAX - 1 :])
    await_in_flight(worker, PENDING_MAX)
    assert worker.count()["queries_tcp"] == BATCHES_BEFORE_FAST_PATH + PENDING_MAX
    server.holds = False
    assert receive_names(client, len(names)) == sorted(names)


@on_each_transport
def test_the_reply_for_a_lost_connection_is_cached_and_reaches_no_other(start, server):
    worker, client = start(forward(server))
    server.holds = True
    client.send("web.example.")
    await_in_flight(worker, 1)
    client.socket.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
    client.socket.close()
    with worker.connect() as connection:
        successor = FramingClient(connection)
        successor.ask("www.ours.")
        server.holds = False
        await_in_flight(worker, 0)
        assert addresses(successor.ask("www.ours.")) == ["192.0.2.80"]
        assert addresses(successor.ask("web.example.")) == ADDRESS
    until(lambda: worker.count()["tcp_open"] == 0, "both connections are released")
    assert worker.count()["message_cache_hits"] == 1


@pytest.mark.parametrize("kind", ["tcp", "tls"])
def test_a_client_that_has_half_closed_still_gets_its_reply(start, server):
    worker, client = start(forward(server))
    server.holds = True
    client.send("web.example.")
    socket.socket.shutdown(client.socket, socket.SHUT_WR)  # `SSLSocket` would stop decrypting.
    await_in_flight(worker, 1)
    server.holds = False
    assert addresses(client.receive()) == ADDRESS and client.socket.recv(1) == b""


@on_each_transport
def test_a_stopping_worker_answers_the_waiting_queries(start, server):
    worker, client = start(forward(server))
    server.holds = True
    client.send("web.example.")
    await_in_flight(worker, 1)
    worker.child.send_signal(signal.SIGTERM)
    worker.ping()
    server.holds = False
    assert addresses(client.receive()) == ADDRESS


@on_each_transport
def test_a_client_behind_a_proxy_is_resolved_in_its_own_view(start, server):
    with Upstream() as own:
        own.address = "192.0.2.2"
        settings = with_lab(server, own) | {"proxy": ["127.0.0.1"]}
        worker, client = start(settings, compose_header((LAB, 4711), ("127.0.0.1", 53), TCP))
        assert addresses(client.ask("web.example.")) == ["192.0.2.2"]
        assert addresses(ask(worker, "web.example.", tcp=True, source="127.0.0.9")) == ADDRESS
        assert begun_natively(worker) == 2


@pytest.mark.parametrize(("kind", "protocol"), [("tcp", 2), ("tls", 3), ("https", 4)])
def test_dnstap_has_the_transport_and_ports_of_a_resolved_query(start, server, tmp_path, protocol):
    collector = Collector(tmp_path / "tap")
    _, client = start(forward(server) | {"dnstap": str(tmp_path / "tap")})
    reply = client.ask("web.example.")
    until(lambda: len(collector.frames) == 2 * BATCHES_BEFORE_FAST_PATH + 2, "all are logged")
    message = dict(fields(dict(fields(collector.frames[-1]))[14]))
    ports = client.socket.getsockname()[1], client.socket.getpeername()[1]
    assert (message[3], message[6], message[7], message[14]) == (protocol, *ports, reply.wire)


def test_the_core_resolves_for_a_client_over_quic(own_zones, certificate, server):
    with (
        WorkerProcess(own_zones, quic=True, **forward(server)) as worker,
        QuicClient(worker.sockets.encrypted["quic"][0].port) as client,
    ):
        query = dns.message.make_query("web.example.", "A", id=0).to_wire()
        assert addresses(client.ask(query)) == ADDRESS and begun_natively(worker) == 1


def test_the_core_resolves_for_a_client_over_http3(own_zones, certificate, server):
    with WorkerProcess(own_zones, quic=True, **forward(server)) as worker:
        query = dns.message.make_query("web.example.", "A", id=0).to_wire()
        reply = dns.message.from_wire(over_http3(worker, "localhost", query=query))
        assert addresses(reply) == ADDRESS and begun_natively(worker) == 1


@on_each_transport
def test_waiting_queries_are_answered_after_the_core_is_disabled(start, server):
    worker, client = start(forward(server))
    server.holds = True
    client.send("a.example.", "b.example.")
    await_in_flight(worker, 2)
    too_large_for_the_core = settings_of(**forward(server), limits={"zone_file_s": 1 << 32})
    pipe.send(worker.pair.far, {"do": "settings", "settings": too_large_for_the_core})
    until(lambda: worker.counters.snapshot()["answer_faults"] == 1, "the core is disabled")
    server.holds = False
    assert [addresses(client.receive()) for _ in range(2)] == [ADDRESS] * 2
    assert addresses(client.ask("c.example.")) == ADDRESS
    socket.socket.shutdown(client.socket, socket.SHUT_WR)
    until(lambda: worker.counters.snapshot()["tcp_open"] == 0, "the connection is released")


def http1_request(name, padding_octets=0):
    query = encoded(dns.message.make_query(name, "A").to_wire())
    fields = f"Host: a\r\nPadding: {'a' * padding_octets}\r\n"
    return f"GET /dns-query?dns={query} HTTP/1.1\r\n{fields}\r\n".encode()


def test_reading_pauses_while_http1_requests_queue_behind_a_query(own_zones, certificate, server):
    context = trusting(certificate, protocols=("http/1.1",))
    with (
        WorkerProcess(own_zones, encrypted=True, **forward(server)) as worker,
        secure(worker, context, connect(worker, "https")) as connection,
    ):
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 1 << 18)
        server.holds = True
        connection.sendall(http1_request("web.example."))
        await_in_flight(worker, 1)
        request, sent = http1_request("www.ours.", 8000), 1
        connection.setblocking(False)
        with pytest.raises(ssl.SSLWantWriteError):
            while sent < 1000:
                connection.send(request)
                sent += 1
                worker.ping()  # A worker that reads keeps up.
        server.holds = False
        until(lambda: worker.count()["replies_tcp"] == sent, "all requests are answered")
