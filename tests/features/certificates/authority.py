"""Pebble, the test authority of Let's Encrypt, behind a proxy that tests watch and disturb."""

import base64
import http.client
import json
import os
import ssl
import subprocess
import threading
from collections.abc import Callable
from contextlib import suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

from dns_node.config.http_section import Http
from dns_node.transports.server_certificate import FILE_NAME, ServerCertificate
from tests.end_to_end.ports import free_ports
from tests.end_to_end.waiting import eventually
from tests.worlds import WORLD

KEY_ID, MAC_KEY = "customer-1", "zWNDZM6eQGHWpSRTPal5eIUYFTu7EajVIoguysqZ9wG44nMEtx3MUAsUDkMTQ12W"
ACCOUNT, ORDER, CHALLENGE = "/sign-me-up", "/order-plz", "/chalZ/"
FINALIZE, DOWNLOAD, WINDOW = "/finalize-order/", "/certZ/", "/renewal-info/"
KEY_CHANGE = "/rollover-account-key"

Reply = tuple[int, dict[str, str], bytes]


def problem(status: int, kind: str, **headers: str) -> Reply:
    """Return an ACME error of the type *kind*."""
    body = {"type": f"urn:ietf:params:acme:error:{kind}", "detail": "a test says so"}
    fields = {name.replace("_", "-"): value for name, value in headers.items()}
    return status, {"Content-Type": "application/problem+json", **fields}, json.dumps(body).encode()


class Authority:
    """Issues certificates that last *lifetime_s*. It looks for challenges only at the loopback port
    *dns_port*; without one, it accepts them all. Clients must trust the file `trusted`."""

    def __init__(
        self, folder: Path, lifetime_s: int, dns_port: int | None = None, *, binds: bool = False
    ):
        ServerCertificate(str(folder), ["127.0.0.1"], Http, rng=WORLD.rng)
        self.trusted = str(folder / FILE_NAME)
        self._port, self._management, front, unused = free_ports(4)
        self.url = f"https://127.0.0.1:{front}/dir"
        self.requests: list[tuple[str, dict]] = []
        """The path and the payload of each request."""
        self.hooks: dict[str, Callable[[], Reply | None]] = {}
        """Called for paths that begin with their key; a result replaces Pebble's reply."""
        self.rewrites: list[Callable[[dict, dict[str, str]], None]] = []
        """Called with each JSON object that Pebble sends, and its header fields, to edit them."""
        self._client = ssl.create_default_context(cafile=self.trusted)
        settings = {
            "listenAddress": f"127.0.0.1:{self._port}",
            "managementListenAddress": f"127.0.0.1:{self._management}",
            "certificate": self.trusted,
            "privateKey": self.trusted,
            "certificateValidityPeriod": lifetime_s,
            "profiles": {"default": {"validityPeriod": lifetime_s, "promoteCommonName": True}},
            "externalAccountBindingRequired": binds,
            "externalAccountMACKeys": {KEY_ID: MAC_KEY},
        }
        (folder / "pebble.json").write_text(json.dumps({"pebble": settings}))
        variables = {"PEBBLE_VA_NOSLEEP": "1", "PEBBLE_AUTHZREUSE": "0"}
        variables |= {} if dns_port else {"PEBBLE_VA_ALWAYS_VALID": "1"}
        command = [
            "pebble",
            "-config",
            "pebble.json",
            "-dnsserver",
            f"127.0.0.1:{dns_port or unused}",
        ]
        with open(folder / "pebble.log", "wb") as log:
            self._process = subprocess.Popen(
                command, cwd=folder, env=os.environ | variables, stdout=log, stderr=log
            )
        self._server = self._start_proxy(front)
        try:
            for port in (self._port, self._management):
                eventually(lambda port=port: self._ask(port, "GET", "/"), 120, ignore=(OSError,))
        except BaseException:
            self.stop()
            raise

    def stop(self) -> None:
        """End Pebble and the proxy."""
        self._process.kill()
        self._process.wait()
        self._server.shutdown()
        self._server.server_close()

    def root(self) -> bytes:
        """Return the root of the certificates that it issues, as PEM."""
        return self._ask(self._management, "GET", "/roots/0")[2]

    def payloads(self, beginning: str) -> list[dict]:
        """Return the payloads of the requests to paths with this *beginning*."""
        return [payload for path, payload in self.requests if path.startswith(beginning)]

    def _ask(self, port: int, method: str, path: str, body=None, headers=None) -> Reply:
        link = http.client.HTTPSConnection("127.0.0.1", port, context=self._client, timeout=30)
        try:
            link.request(method, path, body, headers or {})
            reply = link.getresponse()
            return reply.status, dict(reply.getheaders()), reply.read()
        finally:
            link.close()

    def _answer(self, method: str, path: str, body: bytes, headers: dict[str, str]) -> Reply:
        payload = base64.urlsafe_b64decode(json.loads(body)["payload"] + "==") if body else b""
        self.requests.append(request := (path, json.loads(payload or "{}")))
        for beginning, hook in list(self.hooks.items()):
            if path.startswith(beginning) and (reply := hook()):
                return reply
        status, fields, octets = self._ask(self._port, method, path, body or None, headers)
        if b"error:badNonce" in octets and request in self.requests:
            self.requests.remove(request)  # Pebble rejects some at random, and they are repeated.
        if path == "/dir" and WINDOW in self.hooks:
            url = self.url.replace("/dir", WINDOW)
            octets = json.dumps(json.loads(octets) | {"renewalInfo": url}).encode()
        for rewrite in self.rewrites if octets.startswith(b"{") else ():
            rewrite(document := json.loads(octets), fields)
            octets = json.dumps(document).encode()
        return status, fields, octets

    def _start_proxy(self, port: int) -> ThreadingHTTPServer:
        answer = self._answer

        class Handler(BaseHTTPRequestHandler):
            disable_nagle_algorithm = True

            def do_GET(self) -> None:
                body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
                status, fields, octets = answer(self.command, self.path, body, dict(self.headers))
                self.send_response_only(status)
                for name, value in (fields | {"Content-Length": str(len(octets))}).items():
                    if name != "Transfer-Encoding":
                        self.send_header(name, value)
                with suppress(OSError):  # A test may have killed the client.
                    self.end_headers()
                    self.wfile.write(octets)

            do_POST = do_HEAD = do_GET  # noqa: N815

        server = ThreadingHTTPServer(("127.0.0.1", port), Handler)
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(self.trusted)
        server.socket = context.wrap_socket(server.socket, server_side=True)
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        return server
