"""A node whose machine has no working resolver still reaches its lists, webhook and authority."""

import queue
import socket
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

from tests.end_to_end.cluster import Cluster

pytestmark = pytest.mark.needs("root", "mounts")

SILENT_RESOLVER = "127.53.0.3"


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):  # noqa: N802
        self.server.requests.put(self.path)
        self.wfile.write(b"HTTP/1.0 200 OK\r\n\r\nads.example.net\n")

    def do_POST(self):  # noqa: N802
        self.rfile.read(int(self.headers["Content-Length"]))
        self.server.requests.put(self.path)
        self.wfile.write(b"HTTP/1.0 204 No Content\r\n\r\n")


@pytest.fixture(scope="module")
def cluster(tmp_path_factory):
    folder = tmp_path_factory.mktemp("resolver")
    (folder / "resolv.conf").write_text(f"nameserver {SILENT_RESOLVER}\n")
    made = Cluster(folder, nodes=1)
    script = 'mount --bind "$0" /etc/resolv.conf && exec "$@"'
    made.wrapper = ["unshare", "--mount", "sh", "-c", script, str(folder / "resolv.conf")]
    with socket.socket(type=socket.SOCK_DGRAM) as silent:
        silent.bind((SILENT_RESOLVER, 53))
        try:
            made.start_all()
            made.done(0, "ADD:", "web.example.com", "A", "127.0.0.1")
            yield made
        finally:
            made.stop()


def test_a_list_is_downloaded_and_an_alarm_is_sent(cluster):
    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.requests = queue.Queue()
        threading.Thread(target=server.serve_forever).start()
        try:
            origin = f"http://web.example.com:{server.server_port}"
            cluster.done(0, "LIST", "add", f"{origin}/list")
            assert server.requests.get(timeout=60) == "/list"
            cluster.done(0, "SETTINGS", "alarms.webhook", f"{origin}/alarms")
            cluster.done(0, "LIST", "add", "file:///no/such/list")
            while server.requests.get(timeout=60) != "/alarms":
                pass
        finally:
            server.shutdown()


def test_the_certificate_authority_is_contacted(cluster):
    with socket.create_server(("127.0.0.1", 0)) as authority:
        authority.settimeout(60)
        directory = f"directory=https://web.example.com:{authority.getsockname()[1]}/"
        words = "CERTIFICATE", "set", "dns.example.com", directory
        request = threading.Thread(target=cluster.ctl, args=(0, *words))
        request.start()
        try:
            with authority.accept()[0] as connection:
                assert b"web.example.com" in connection.recv(4096), "the name is in the TLS hello"
        finally:
            request.join()
