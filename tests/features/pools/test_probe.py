"""Single checks, against servers on loopback."""

import socket
import ssl
import threading
import time
from contextlib import contextmanager, suppress
from datetime import datetime
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat
from hypothesis import given
from hypothesis import strategies as st
from twisted.internet.epollreactor import EPollReactor

from dns_node.config.address import Address
from dns_node.dns.zone.pool_checks import REPLY_OCTETS_MAX, HttpCheck, PoolCheck
from dns_node.features.pools.own_ports import listens_at
from dns_node.features.pools.probe import run_check
from dns_node.system.local_addresses import is_local_address
from tests.end_to_end.ports import free_ports

HERE = "127.0.0.1"
OK = b"HTTP/1.1 200 OK\r\n"
CHUNKED = OK + b"Transfer-Encoding: chunked\r\n\r\n2\r\nwe\r\n2;x=y\r\nll\r\n0\r\n\r\n"
WITH_TEXT = HttpCheck("http://a.example/", text="well")
PATIENT = {"interval_s": 9, "timeout_s": 9}


@pytest.fixture
def reactor():
    made = EPollReactor()
    yield made
    made.waker.connectionLost(None)


@pytest.fixture
def certificate(tmp_path):
    """A file with a key and a certificate that it has signed itself."""
    key, name = ec.generate_private_key(ec.SECP256R1()), x509.Name.from_rfc4514_string("CN=other")
    times = datetime(2020, 1, 1), datetime(2021, 1, 1)
    made = x509.CertificateBuilder(name, name, key.public_key(), 1, *times).sign(key, SHA256())
    private = key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
    (tmp_path / "server.pem").write_bytes(private + made.public_bytes(Encoding.PEM))
    return tmp_path / "server.pem"


def result_of(reactor, check):
    found = []
    run_check(reactor, HERE, check).addBoth(found.append)
    while not found or reactor.getDelayedCalls() or reactor.getWriters():
        reactor.iterate(0.01)
    return found[0]


@contextmanager
def serving(reply, context=None):
    """Yield the port of a server that sends *reply* once and keeps the connection open, and a list
    for its request."""
    (port,), requests = free_ports(1), []

    def serve():
        with suppress(OSError):
            peer, _ = listener.accept()
            peer.settimeout(20)
            with context.wrap_socket(peer, server_side=True) if context else peer as stream:
                requests.append(stream.recv(4096))
                stream.sendall(reply)
                while stream.recv(4096):
                    pass

    with socket.create_server((HERE, port)) as listener:
        listener.settimeout(20)
        thread = threading.Thread(target=serve)
        thread.start()
        yield port, requests
        thread.join()


def test_a_tcp_check_needs_a_listener(reactor):
    with serving(b"") as (port, _):
        assert result_of(reactor, PoolCheck(port=port, **PATIENT)).state == "up"
    assert result_of(reactor, PoolCheck(port=port, **PATIENT)).state == "down"


@pytest.mark.parametrize(
    ("reply", "state"),
    [
        (OK + b"\r\nall is well", "up"),
        (CHUNKED, "up"),
        (b"HTTP/1.1 103 Early Hints\r\n\r\n" + CHUNKED, "up"),
        (OK + b"X: well\r\nContent-Length: 3\r\n\r\nbadwell", "down"),
        (b"HTTP/1.1 302 Found\r\nLocation: /other\r\n\r\nwell", "down"),
        (OK + b"\r\n" + b"x" * REPLY_OCTETS_MAX + b"well", "down"),
        (OK + b"Content-Length: 4\r\nContent-Length: 5\r\n\r\nwell", "down"),
        (b"HTTP/1.0 200\nServer: small\n\nwell", "up"),
        (b"SSH-2.0-OpenSSH well\r\n", "down"),
    ],
    ids=range(9),
)
def test_an_http_check_reads_status_and_text(reactor, reply, state):
    with serving(reply) as (port, requests):
        check = PoolCheck(url=f"http://a.invalid:{port}/b?c", text="well", **PATIENT)
        assert result_of(reactor, check).state == state
    assert requests[0].startswith(f"GET /b?c HTTP/1.1\r\nHost: a.invalid:{port}\r\n".encode())


@pytest.mark.parametrize("scheme", ["http", "https"])
def test_a_silent_server_is_down_after_the_timeout(reactor, scheme):
    with serving(b"") as (port, _):
        check = PoolCheck(url=f"{scheme}://a.invalid:{port}/", timeout_s=0.5)
        assert result_of(reactor, check).state == "down"


def test_a_pause_of_the_node_is_no_failure_of_the_member(reactor):
    with serving(OK + b"\r\n") as (port, _):
        found = []
        check = PoolCheck(url=f"http://a.invalid:{port}/", **PATIENT)
        run_check(reactor, HERE, check).addBoth(found.append)
        reactor.seconds = lambda: time.time() + 60
        while not found or reactor.getWriters():
            reactor.iterate(0.01)
    assert found[0].state == "up"


def test_an_https_check_names_the_host_of_the_url(reactor, certificate):
    context, names = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), []
    context.load_cert_chain(certificate)
    context.sni_callback = lambda _, name, __: names.append(name)
    with serving(b"HTTP/1.1 301 Moved\r\n\r\n", context) as (port, _):
        check = PoolCheck(url=f"https://a.invalid:{port}", status=(301,), **PATIENT)
        assert result_of(reactor, check).state == "up"
    assert names == ["a.invalid"]


@given(
    st.sampled_from([b"", OK, CHUNKED[:47], CHUNKED]), st.binary(max_size=80), st.integers(0, 99)
)
def test_a_result_does_not_depend_on_how_the_reply_is_split(head, rest, at):
    whole = WITH_TEXT.evaluate_end(head + rest, "closed")
    early = WITH_TEXT.evaluate_reply((head + rest)[:at])
    assert early is None or early.state == whole.state


@pytest.mark.parametrize(
    ("place", "target", "is_own"),
    [
        ("0.0.0.0", "127.0.0.9", True), ("::", "::1", True), ("0.0.0.0", "192.0.2.1", True),
        ("node.example", "192.0.2.1", True), ("192.0.2.2", "192.0.2.2", True),
        ("0.0.0.0", "192.0.2.2", False), ("192.0.2.1", "127.0.0.1", False),
    ],
)  # fmt: skip
def test_a_wildcard_stands_for_loopback_and_the_addresses_of_the_machine(place, target, is_own):
    is_its = {"192.0.2.1"}.__contains__
    assert listens_at([Address(place, 53)], Address(target, 53), is_its) == is_own
    assert not listens_at([Address(place, 53)], Address(target, 80), is_its)


def test_loopback_is_an_address_of_this_machine():
    assert is_local_address(HERE)


@pytest.mark.parametrize(("path", "state", "paths"), [
    ("/moved#follow-redirects", "up", ["/moved", "/en/"]),
    ("/broken#follow-redirects", "down", ["/broken", "/error"]),
    ("/loop#follow-redirects", "down", ["/loop"] * 6),
    ("/moved", "down", ["/moved"]),
])  # fmt: skip
def test_redirects_are_followed_only_on_request(reactor, path, state, paths):
    targets, seen = {"/moved": "en/", "/broken": "/error#top", "/loop": "/loop"}, []

    class Site(BaseHTTPRequestHandler):
        def do_GET(self):
            seen.append(self.path)
            body = b"well" if self.path == "/en/" else b""
            self.send_response(302 if self.path in targets else 200 if body else 503)
            self.send_header("Location", targets.get(self.path, "/"))
            self.send_header("Content-Length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    with HTTPServer((HERE, 0), Site) as server:
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        url = f"http://a.example:{server.server_port}{path}"
        result = result_of(reactor, PoolCheck(url=url, text="well", **PATIENT))
        server.shutdown()
    assert (result.state, seen) == (state, paths)


@pytest.mark.parametrize(
    "location",
    ["http://b.example/", "//b.example/", "http://a.example:81/", "https://a.example:80/",
     "http://user@a.example/", "http://[", "/a b", "file:///x"],
)  # fmt: skip
def test_a_redirect_never_leads_to_another_scheme_host_or_port(location):
    check = PoolCheck(url="http://a.example/#follow-redirects")
    assert check.after_redirect(b"HTTP/1.1 301 X\r\nLocation: //A.example:80/x\r\n\r\n")
    assert not check.after_redirect(f"HTTP/1.1 301 X\r\nLocation: {location}\r\n\r\n".encode())
    assert not check.after_redirect(b"")
