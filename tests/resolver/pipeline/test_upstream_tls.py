"""Asking upstreams over TLS: connections that are used again, and certificates that count."""

import os
import ssl
import threading

import dns.rcode
import pytest

from tests.needs import need
from tests.resolver.pipeline.certificates import write_certificate
from tests.resolver.pipeline.clients import addresses, ask, replies_of, send_many, until
from tests.resolver.pipeline.test_native_pipeline import fallbacks
from tests.resolver.pipeline.test_views import LAB, with_lab
from tests.resolver.pipeline.upstream import Upstream, forward
from tests.transports.worker_process import WorkerProcess

NAME = "dns.upstream.test-zone"
HELD = "held.example."


@pytest.fixture(scope="module")
def certificate(tmp_path_factory):
    """Return the file of a certificate for NAME, and its key, that SSL_CERT_FILE trusts."""
    path = tmp_path_factory.mktemp("tls") / "both.pem"
    write_certificate(path, NAME)
    before = os.environ.get("SSL_CERT_FILE")
    os.environ["SSL_CERT_FILE"] = str(path)
    yield path
    if before is None:
        del os.environ["SSL_CERT_FILE"]
    else:
        os.environ["SSL_CERT_FILE"] = before


class TlsUpstream(Upstream):
    """The same over TLS; *alpn* is what was agreed on, *connections* how many there were."""

    def __init__(self, certificate, **options):
        super().__init__(**options)
        self._context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self._context.load_cert_chain(certificate)
        self._context.set_alpn_protocols(["dot"])
        self.alpn = []
        self.connections = 0

    def _talk(self, connection, peer):
        try:
            with self._context.wrap_socket(connection, server_side=True) as secure:
                self.alpn.append(secure.selected_alpn_protocol())
                self.connections += 1
                super()._talk(secure, peer)
        except OSError, ssl.SSLError:
            return


def over_tls(server, name=""):
    settings = forward(server, upstream_tls=True)
    if name:
        settings["recursion"]["upstreams"][0]["tls_name"] = name
    return settings


def test_questions_go_over_one_connection_and_never_in_clear(own_zones, certificate):
    with TlsUpstream(certificate) as server:
        with WorkerProcess(own_zones, **over_tls(server, NAME)) as worker:
            for number in range(20):
                reply = ask(worker, f"n{number}.elsewhere.test-zone.")
                assert addresses(reply) == ["192.0.2.1"]
        assert server.connections == 1 and server.alpn == ["dot"]
        assert server.over_tcp == len(server.asked)


def test_a_certificate_for_another_name_is_not_good_enough(own_zones, certificate):
    with TlsUpstream(certificate) as server:
        with WorkerProcess(own_zones, **over_tls(server, "other.test-zone")) as worker:
            reply = ask(worker, "n.elsewhere.test-zone.")
            assert reply.rcode() == dns.rcode.SERVFAIL
        assert server.asked == []


def test_without_a_name_any_certificate_will_do(own_zones, certificate, monkeypatch):
    monkeypatch.delenv("SSL_CERT_FILE")
    settings = over_tls(server := TlsUpstream(certificate))
    with server, WorkerProcess(own_zones, **settings) as worker:
        assert addresses(ask(worker, "n.elsewhere.test-zone.")) == ["192.0.2.1"]


def test_a_connection_that_the_server_has_closed_is_opened_again(own_zones, certificate):
    class Impatient(TlsUpstream):
        def _take(self, octets, port, is_tcp):
            found = super()._take(octets, port, is_tcp)
            if len(self.asked) % 3 == 2:
                raise ConnectionError("one question is left unanswered")
            return found

    with Impatient(certificate) as server:
        with WorkerProcess(own_zones, **over_tls(server)) as worker:
            for number in range(8):
                reply = ask(worker, f"n{number}.elsewhere.test-zone.")
                assert addresses(reply) == ["192.0.2.1"]
        assert server.connections >= 3


class HoldingUpstream(TlsUpstream):
    """Holds the replies about HELD until *released* is set."""

    def __init__(self, certificate):
        super().__init__(certificate)
        self.released = threading.Event()

    def reply_to(self, query, is_tcp=False):
        if query.question[0].name.to_text() == HELD:
            self.released.wait(20)
        return super().reply_to(query, is_tcp)


def test_a_view_gets_no_reply_from_a_connection_with_weaker_checks(own_zones, certificate):
    with HoldingUpstream(certificate) as server:
        settings = with_lab(server, server) | over_tls(server)
        settings["views"][0]["upstreams"][0]["tls_name"] = "other.test-zone"
        with WorkerProcess(own_zones, **settings) as worker:
            ask(worker, "first.example.")
            waiting = send_many(worker, [HELD])
            until(lambda: (HELD, 1) in server.asked, "the query is sent")
            assert ask(worker, HELD, source=LAB).rcode() == dns.rcode.SERVFAIL
            server.released.set()
            assert addresses(replies_of(waiting)[0]) == ["192.0.2.1"]


@pytest.mark.slow
def test_a_query_of_the_core_stays_on_its_connection_after_a_fallback(
    own_zones, certificate, data_path
):
    need("native")
    with HoldingUpstream(certificate) as server:
        with WorkerProcess(own_zones, **over_tls(server)) as worker:
            ask(worker, "first.example.")
            waiting = send_many(worker, [HELD])
            until(lambda: fallbacks(worker) == {"timeout": 1}, "Python takes over")
            server.released.set()
            assert addresses(replies_of(waiting)[0]) == ["192.0.2.1"]
            ask(worker, "last.example.")
        # The second one is due to the silence of the first connection.
        assert server.asked.count((HELD, 1)) <= 2
