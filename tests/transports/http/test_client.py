"""Outgoing requests keep their limits, whether they block or run on a reactor."""

import socket
import ssl
import threading
from concurrent.futures import Future
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, HTTPServer

import pytest
from twisted.internet.defer import ensureDeferred
from twisted.internet.selectreactor import SelectReactor
from twisted.python.failure import Failure

from dns_node.transports.http import client
from dns_node.transports.http.client import FetchError
from tests.resolver.pipeline.certificates import write_certificate
from tests.worlds import WORLD

LARGE_OCTETS = 1 << 20


class Handler(BaseHTTPRequestHandler):
    timeout = 10

    def do_GET(self):  # noqa: N802
        body = bytes(LARGE_OCTETS) if self.path == "/large" else self.path.encode()
        target = self.path.partition("?to=")[2]
        self.send_response(302 if target else {"/moved": 302, "/missing": 404}.get(self.path, 200))
        self.send_header("Location", target or "/target")
        self.send_header("Set-Cookie", "a=1")
        self.send_header("Set-Cookie", "b=2")
        self.send_header("Content-Length", str(len(body) + (self.path == "/cut")))
        self.end_headers()
        self.wfile.write(body)

    def do_POST(self):  # noqa: N802
        body = self.rfile.read(int(self.headers["Content-Length"]))
        self.send_response(201)
        self.end_headers()
        self.wfile.write(self.headers["X-Key"].encode() + b" " + body)

    def log_message(self, *_):
        """Log nothing."""


@contextmanager
def serving(context=None, address=("127.0.0.1", 0)):
    with HTTPServer(address, Handler) as server:
        if context is not None:
            server.socket = context.wrap_socket(server.socket, server_side=True)
        thread = threading.Thread(target=server.serve_forever, args=(0.05,))
        thread.start()
        try:
            yield server.server_port
        finally:
            server.shutdown()
            thread.join()


@pytest.fixture(scope="module")
def url():
    with serving() as port:
        yield f"http://127.0.0.1:{port}"


def blocking(url, body=None, **options):
    options = {"timeout_s": 10, "size_octets_max": 1000} | options
    return client.fetch(url, {"X-Key": "key"}, body, world=WORLD, **options)


def on_reactor(url, body=None, **options):
    options = {"timeout_s": 10, "size_octets_max": 1000, "total_s": 10} | options
    reactor, results = SelectReactor(), []

    def send():
        sent = ensureDeferred(
            client.fetch_in_thread(reactor, url, {"X-Key": "key"}, body, world=WORLD, **options)
        )
        sent.addBoth(results.append).addBoth(lambda _: reactor.stop())

    reactor.callLater(0, send)
    reactor.run(installSignalHandlers=False)
    if isinstance(results[0], Failure):
        results[0].raiseException()
    return results[0]


both = pytest.mark.parametrize("fetch", [blocking, on_reactor])


@both
def test_a_response_of_any_status_is_returned_with_its_fields_and_body(fetch, url):
    response = fetch(f"{url}/missing")
    assert (response.status, response.body, response.is_cut) == (404, b"/missing", False)
    assert response.headers.get_all("set-cookie") == ["a=1", "b=2"]


@both
def test_a_body_is_posted_with_the_given_fields(fetch, url):
    response = fetch(url, b"text")
    assert (response.status, response.body) == (201, b"key text")


@both
def test_redirects_are_not_followed_by_default(fetch, url):
    assert fetch(f"{url}/moved").status == 302


@both
def test_reading_stops_soon_after_the_size_limit(fetch, url):
    assert 1000 < len(fetch(f"{url}/large").body) < LARGE_OCTETS


@both
def test_a_silent_server_is_given_up_on(fetch):
    with socket.create_server(("127.0.0.1", 0)) as silent, pytest.raises(FetchError):
        fetch(f"http://127.0.0.1:{silent.getsockname()[1]}", timeout_s=0.1)


def test_on_the_reactor_a_limit_of_zero_skips_the_body(url):
    response = on_reactor(f"{url}/large", size_octets_max=0)
    assert (response.status, response.body) == (200, b"")


def test_a_body_that_ends_early_is_not_taken_for_complete(url):
    assert blocking(f"{url}/cut").is_cut


@both
def test_the_total_time_is_limited_even_before_the_head_arrives(fetch):
    with socket.create_server(("127.0.0.1", 0)) as silent, pytest.raises(FetchError) as raised:
        fetch(f"http://127.0.0.1:{silent.getsockname()[1]}", timeout_s=3600, total_s=0.1)
    assert isinstance(raised.value.cause, TimeoutError)


def test_a_waiting_request_does_not_keep_the_process_alive():
    with socket.create_server(("127.0.0.1", 0)) as silent:
        url, before = f"http://127.0.0.1:{silent.getsockname()[1]}", set(threading.enumerate())
        limits = {"timeout_s": 60, "total_s": 60, "size_octets_max": 0}
        ensureDeferred(client.fetch_in_thread(SelectReactor(), url, {}, world=WORLD, **limits))
        with silent.accept()[0]:
            assert {thread.daemon for thread in set(threading.enumerate()) - before} == {True}


PUBLIC, PRIVATE = "127.0.0.2", "127.0.0.1"


def follow_redirect(monkeypatch, first, later):
    """Fetch a moved page from a name that resolves to *first* once, and then to *later*."""
    answers, resolve = iter([first]), socket.getaddrinfo

    def getaddrinfo(host, *rest, **named):
        return resolve(next(answers, later) if host == "list.test" else host, *rest, **named)

    monkeypatch.setattr(socket, "getaddrinfo", getaddrinfo)
    with serving() as port, serving(address=(PUBLIC, port)):
        url = f"http://list.test:{port}/moved"
        return blocking(url, follows_redirects=True, is_public=lambda address: address == PUBLIC)


@pytest.mark.parametrize("addresses", [(PUBLIC, PUBLIC), (PRIVATE, PRIVATE), (PRIVATE, PUBLIC)])
def test_a_redirect_is_followed_on_request(monkeypatch, addresses):
    assert follow_redirect(monkeypatch, *addresses).body == b"/target"


def test_a_public_server_can_not_redirect_to_a_private_address_of_the_same_name(monkeypatch):
    with pytest.raises(FetchError) as raised:
        follow_redirect(monkeypatch, PUBLIC, PRIVATE)
    assert isinstance(raised.value.cause, PermissionError)


def test_loopback_private_and_link_local_addresses_are_not_public():
    assert client.is_global("9.9.9.9")
    assert not any(map(client.is_global, ("127.0.0.1", "::1", "10.1.2.3", "169.254.0.1")))


def test_a_proxy_in_the_environment_is_used_only_on_request(url, monkeypatch):
    monkeypatch.setenv("http_proxy", url)
    monkeypatch.setenv("no_proxy", "")
    page = url.replace("127.0.0.1", "0.0.0.0") + "/page"  # The same server, not as loopback.
    assert blocking(page).body == b"/page"
    assert blocking(page, uses_proxy=True).body == page.encode()
    assert blocking(f"{url}/page", uses_proxy=True).body == b"/page"
    monkeypatch.setenv("no_proxy", "0.0.0.0")
    assert blocking(page, uses_proxy=True).body == b"/page"


@both
def test_an_untrusted_certificate_is_accepted_only_on_request(fetch, tmp_path):
    write_certificate(tmp_path / "server.pem", "server.example")
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tmp_path / "server.pem")
    with serving(context) as port:
        with pytest.raises(FetchError) as raised:
            fetch(f"https://127.0.0.1:{port}")
        assert isinstance(raised.value.cause, ssl.SSLCertVerificationError)
        assert fetch(f"https://127.0.0.1:{port}", verifies_certificate=False).status == 200


def test_redirects_are_followed_if_only_the_proxy_resolves_names(url, monkeypatch):
    resolve = socket.getaddrinfo

    def resolve_addresses_only(host, port, *_, **__):
        return resolve(host, port, type=socket.SOCK_STREAM, flags=socket.AI_NUMERICHOST)

    monkeypatch.setattr(socket, "getaddrinfo", resolve_addresses_only)
    monkeypatch.setenv("http_proxy", url)
    monkeypatch.setenv("no_proxy", "")
    start, options = "http://lists.example/?to=", {"uses_proxy": True, "follows_redirects": True}
    assert blocking(f"{start}http://cdn.example/a", **options).body == b"http://cdn.example/a"
    for private in url, "http://nas/", "http://nas.lan./":
        with pytest.raises(FetchError) as raised:
            blocking(start + private, **options)
        assert isinstance(raised.value.cause, PermissionError)


@pytest.fixture(params=["refuses", "knows no name", "hangs"])
def failing_system_resolver(request, monkeypatch):
    resolve, test_ended = socket.getaddrinfo, threading.Event()

    def getaddrinfo(host, *rest, **named):
        if not host.endswith(".test"):
            return resolve(host, *rest, **named)
        if request.param == "hangs":
            test_ended.wait()
        code = socket.EAI_NONAME if request.param == "knows no name" else socket.EAI_AGAIN
        raise socket.gaierror(code, "failed")

    monkeypatch.setattr(socket, "getaddrinfo", getaddrinfo)
    yield
    test_ended.set()


def resolver_of(addresses):
    def look_up(host):
        result = Future()
        result.set_result(addresses.get(host, []))
        return result

    return look_up


def test_the_fallback_finds_servers_and_redirects_keep_their_guard(failing_system_resolver):
    fallback = resolver_of({"list.test": [PUBLIC], "nas.test": [PRIVATE]})
    options = {"follows_redirects": True, "is_public": PUBLIC.__eq__, "fallback": fallback}
    with serving() as port, serving(address=(PUBLIC, port)):
        assert blocking(f"http://list.test:{port}/a", **options).body == b"/a"
        with pytest.raises(FetchError) as raised:
            blocking(f"http://list.test:{port}/?to=http://nas.test:{port}/", **options)
    assert isinstance(raised.value.cause, PermissionError)


@pytest.mark.parametrize("failing_system_resolver", ["refuses"], indirect=True)
def test_a_name_that_neither_resolver_finds_fails_as_a_lookup(failing_system_resolver):
    with pytest.raises(FetchError) as raised:
        blocking("http://list.test/", fallback=resolver_of({}))
    assert isinstance(raised.value.cause, socket.gaierror)


def test_the_fallback_is_not_asked_for_what_the_machine_resolves(url):
    assert blocking(url, fallback=pytest.fail).status == 200
