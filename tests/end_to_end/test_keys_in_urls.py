"""Servers get the keys in their URLs, although the node keeps them only encrypted."""

import ssl
from http.server import BaseHTTPRequestHandler

import dns.message
import dns.rrset

from tests.end_to_end import dns_client
from tests.end_to_end.cluster import Cluster
from tests.end_to_end.waiting import eventually
from tests.end_to_end.web_servers import Listener
from tests.transports.secure_client import make_certificate

KEY = "Zk81xQ2mPv77"


class Services(BaseHTTPRequestHandler):
    """Is an upstream, a webhook and a pool's member. It keeps the targets of all requests."""

    protocol_version = "HTTP/1.1"

    def setup(self) -> None:
        if self.server.tls:
            self.request = self.server.tls.wrap_socket(self.request, server_side=True)
        super().setup()

    def finish(self) -> None:
        super().finish()
        self.request.close()

    def do_POST(self) -> None:
        self.server.targets.add(self.path)
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.path.startswith("/dns-query"):
            reply = dns.message.make_response(query := dns.message.from_wire(body), True)
            reply.answer = [dns.rrset.from_text(query.question[0].name, 60, "IN", "A", "192.0.2.7")]
            body = reply.to_wire()
        self.send_response(200)
        self.send_header("Content-Type", "application/dns-message")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_POST

    def log_message(self, *_: object) -> None:
        pass


def test_an_upstream_a_webhook_and_a_check_get_their_keys(tmp_path):
    certificate = make_certificate(tmp_path)
    cluster = Cluster(tmp_path / "node", 1, settings={"access": {"recursion": ["127.0.0.1"]}})
    cluster.variables[0] = {"SSL_CERT_FILE": str(certificate)}
    with Listener(Services) as secure, Listener(Services) as plain:
        secure.tls, plain.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), None
        secure.tls.load_cert_chain(certificate)
        secure.targets = plain.targets = targets = set()
        web = f"http://127.0.0.1:{plain.server_port}"
        try:
            cluster.start(0, zones=[])
            cluster.wait_ready(0)
            cluster.done_with_keys(0, f"SETTINGS alarms.webhook {web}/hook/{KEY}{KEY}")
            for line in (
                f"SETTINGS recursion.upstreams https://127.0.0.1:{secure.server_port}"
                f"/dns-query?key={KEY}",
                "SETTINGS recursion.validation false",
                "SETTINGS recursion.fallback false",
                "SETTINGS recursion.mode forwarding",
                "SETTINGS logging.keep_queries true",
                "ADD: example.com. 60 TXT zone",
                f"POOL add www.example.com 127.0.0.1 check={web}/health?token={KEY}",
                "WEBHOOK test",
            ):
                cluster.done(0, line)

            def is_resolved() -> bool:
                query = dns.message.make_query("far.example.net", "A")
                reply = dns_client.exchange(cluster.ports[0], query, timeout_s=10)
                return dns_client.values(reply) == ["192.0.2.7"]

            eventually(is_resolved, 30, "an answer from the upstream")
            wanted = {f"/hook/{KEY}{KEY}", f"/dns-query?key={KEY}", f"/health?token={KEY}"}
            eventually(lambda: targets == wanted, 30, "a request to each server")
            for line in ("UPSTREAMS", "STATUS full", "WHY far.example.net", "HISTORY", "POOL list"):
                assert KEY not in cluster.done(0, line).out, line
            assert KEY not in "".join(cluster.processes[0].err.since())
        finally:
            cluster.stop()
    files = [each for each in cluster.folder.rglob("*") if each.is_file()]
    assert files and not [each for each in files if KEY.encode() in each.read_bytes()]
