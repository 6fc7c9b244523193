"""Upstreams given as URLs, against real servers: Unbound, and another worker for QUIC."""

import contextlib
import socket
import ssl
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from types import SimpleNamespace

import dns.message
import dns.rcode
import pytest

from dns_node.resolver.failure_causes import Cause
from dns_node.transports.server_certificate import FILE_NAME
from tests.dns.answer.dict_view import zone_from_text
from tests.end_to_end.ports import free_ports
from tests.resolver.pipeline.certificates import write_certificate
from tests.resolver.pipeline.clients import addresses, ask, until
from tests.resolver.pipeline.test_control_requests import run
from tests.resolver.pipeline.upstream import Upstream, section
from tests.transports.worker_process import WorkerProcess, fill

NAME = "dns.provider.example"
ANSWER = ["192.0.2.1"]

UNBOUND = """
server:
  username: ""
  chroot: ""
  directory: "{folder}"
  pidfile: ""
  use-syslog: no
  do-daemonize: no
  module-config: "iterator"
  interface: 127.0.0.1@{plain}
  interface: 127.0.0.1@{tls}
  interface: 127.0.0.1@{https}
  tls-port: {tls}
  https-port: {https}
  tls-service-key: "{pem}"
  tls-service-pem: "{pem}"
  http-max-streams: 4
  local-zone: "." static
  local-zone: "example." redirect
  local-data: "example. 60 A 192.0.2.1"
"""


@pytest.fixture(scope="module")
def pem(tmp_path_factory):
    """The file with a certificate for NAME and its key, which workers trust."""
    path = tmp_path_factory.mktemp("provider") / FILE_NAME
    write_certificate(path, NAME)
    with pytest.MonkeyPatch.context() as environment:
        environment.setenv("SSL_CERT_FILE", str(path))
        yield path


@pytest.fixture(scope="module")
def bootstrap():
    """A resolver that gives every name the address 127.0.0.1."""
    with Upstream() as server:
        server.address = "127.0.0.1"
        yield server


@pytest.fixture(scope="module")
def unbound(pem):
    """The ports of an Unbound that answers from its own data alone, by scheme."""
    plain, tls, https = free_ports(3)
    path = pem.with_name("unbound.conf")
    path.write_text(UNBOUND.format(folder=pem.parent, pem=pem, plain=plain, tls=tls, https=https))

    def is_up():
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", https)):
            return True

    with subprocess.Popen(["unbound", "-c", path]) as process:
        try:
            until(is_up, "Unbound does not start")
            yield {"udp": plain, "tcp": plain, "tls": tls, "https": https}
        finally:
            process.kill()


@pytest.fixture(scope="module")
def provider(pem):
    """A worker that answers for example. over all transports, and soon closes idle connections."""
    fill(pem.parent, zone_from_text("example.", "@ SOA . . 1 2 3 4 60\n@ NS .\n* A 192.0.2.1", 1))
    with WorkerProcess(pem.parent, encrypted=True, quic=True, tcp_idle_s=2) as worker:
        yield worker


def url_of(provider, scheme, host=NAME):
    return f"{scheme}://{host}:{provider.sockets.encrypted[scheme][0].port}"


def forwarder(own_zones, bootstrap, *urls):
    keys = {
        "mode": "forwarding",
        "upstreams": list(urls),
        "bootstrap": [f"127.0.0.1:{bootstrap.port}"],
    }
    return WorkerProcess(own_zones, **section(**keys))


def ask_many(worker, number=30):
    with ThreadPoolExecutor(number) as pool:
        return list(pool.map(lambda n: addresses(ask(worker, f"n{n}.a.example.")), range(number)))


def cause(worker):
    """Return why the upstreams of *worker* give no answers."""
    assert ask(worker, "www.a.example.").rcode() == dns.rcode.SERVFAIL
    until(lambda: run(worker, "lost servers")["lost"], "the upstreams are not reported")
    return Cause(run(worker, "lost servers")["lost"][0]["cause"])


@pytest.mark.needs("unbound")
@pytest.mark.parametrize("scheme", ["udp", "tcp", "tls", "https"])
def test_unbound_is_asked_by_its_name(own_zones, bootstrap, unbound, scheme):
    url = f"{scheme}://{NAME}:{unbound[scheme]}" + "/dns-query" * (scheme == "https")
    with forwarder(own_zones, bootstrap, url) as worker:
        assert ask_many(worker) == [ANSWER] * 30
        assert [row["url"] for row in run(worker, "upstreams")["servers"]] == [url]
    assert {name for name, _ in bootstrap.asked} == {f"{NAME}."}


@pytest.mark.needs("unbound")
def test_a_wrong_path_is_named_as_the_cause(own_zones, bootstrap, unbound):
    with forwarder(own_zones, bootstrap, f"https://{NAME}:{unbound['https']}/other") as worker:
        assert cause(worker) is Cause.NO_HTTPS


@pytest.mark.parametrize("scheme", ["https", "quic"])
def test_one_connection_serves_until_the_server_closes_it(own_zones, bootstrap, provider, scheme):
    def handshakes():
        counts = provider.count()
        return counts["tls_handshakes"] + counts["quic_handshakes"]

    before = handshakes()
    with forwarder(
        own_zones, bootstrap, f"{url_of(provider, scheme, '127.0.0.1')}#{NAME}"
    ) as worker:
        assert addresses(ask(worker, "first.example.")) == ANSWER
        assert ask_many(worker) == [ANSWER] * 30
        opened = handshakes()
        assert opened - before <= 2  # On a busy machine, the first one may be taken for dead.
        until(lambda: not provider.count()["tcp_open"], "the connection stays open")
        assert addresses(ask(worker, "later.example.")) == ANSWER
        assert handshakes() > opened


@pytest.mark.parametrize("scheme", ["tls", "https", "quic"])
@pytest.mark.parametrize("fault", ["another name", "an address", "unknown issuer"])
def test_a_server_with_a_wrong_certificate_gets_no_query(
    own_zones, bootstrap, provider, monkeypatch, scheme, fault
):
    def queries():
        counts = provider.count()
        return [counts[f"queries_{each}"] for each in ("udp", "tcp", "tls", "https", "quic")]

    if fault == "unknown issuer":
        monkeypatch.delenv("SSL_CERT_FILE")
    host = {"another name": "other.provider.example", "an address": "127.0.0.1"}.get(fault, NAME)
    before = queries()
    with forwarder(own_zones, bootstrap, url_of(provider, scheme, host)) as worker:
        assert cause(worker) is Cause.CERTIFICATE
    assert queries() == before


def test_a_name_that_does_not_exist_is_named_as_the_cause(own_zones, bootstrap):
    with forwarder(own_zones, bootstrap, "tls://no.provider.example") as worker:
        assert cause(worker) is Cause.NO_ADDRESS


def test_a_route_can_have_a_url(own_zones, bootstrap, provider):
    route = {"suffix": "example", "servers": [url_of(provider, "quic")], "kind": "stub"}
    settings = section(routes=[route], bootstrap=[f"127.0.0.1:{bootstrap.port}"])
    with WorkerProcess(own_zones, **settings) as worker:
        assert addresses(ask(worker, "www.example.")) == ANSWER


@pytest.mark.parametrize("version", ["HTTP/1.1", "HTTP/1.0"], ids=["kept open", "closed"])
def test_a_server_without_http2_is_asked_too(own_zones, bootstrap, pem, version):
    seen = SimpleNamespace(requests=set(), sizes=set())

    class Handler(BaseHTTPRequestHandler):
        protocol_version = version

        def do_POST(self):
            query = self.rfile.read(int(self.headers["Content-Length"]))
            seen.requests.add((self.headers["Host"], self.path, query[:2]))
            seen.sizes.add(len(query))
            reply = bootstrap.reply_to(dns.message.from_wire(query)).to_wire()
            self.send_response_only(200)
            self.send_header("Content-Type", "application/dns-message")
            if version == "HTTP/1.1":
                self.send_header("Content-Length", str(len(reply)))
            self.end_headers()
            self.wfile.write(reply)

    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(pem)
    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        host = f"{NAME}:{server.server_port}"
        try:
            with forwarder(own_zones, bootstrap, f"https://{host}/abc?x=1") as worker:
                for name in ("a", "a-much-longer-name", "c"):
                    assert addresses(ask(worker, f"{name}.a.example.")) == ["127.0.0.1"]
        finally:
            server.shutdown()
    assert seen.requests == {(host, "/abc?x=1", b"\0\0")} and seen.sizes == {128}
