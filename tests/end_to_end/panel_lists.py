"""The other side of a DirectAdmin server: the pages of its list of domains."""

import base64
import json
import ssl
from http.server import BaseHTTPRequestHandler
from pathlib import Path
from urllib.parse import parse_qs, urlsplit

from tests.end_to_end.web_servers import Listener

USER, PASSWORD = "admin", "a password"
ENDLESS_OCTETS = 10 << 20
PAGE_ROWS = 2
"""A server may give fewer rows than it was asked for."""


class PanelLists:
    """Tells *domains* to the administrator, over `url`; *state* is ``well``, ``broken``,
    ``endless`` or ``login`` (it wants a session first).  *looks* counts the lists that it gave."""

    def __init__(self) -> None:
        self.domains: list[str] = []
        self.state = "well"
        self.looks = 0
        self.tls: ssl.SSLContext | None = None
        self._server = Listener(_handler(self))
        self.url = f"http://127.0.0.1:{self._server.server_port}"

    def use_tls(self, certificate: Path) -> None:
        """Take only HTTPS from now on, with a *certificate* that is followed by its key. This
        works only in real time."""
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        self.tls.load_cert_chain(certificate)
        self.url = self.url.replace("http:", "https:")

    def stop(self) -> None:
        """Answer no more."""
        self._server.server_close()

    def page(self, number: int) -> bytes:
        """Return a page as DirectAdmin sends it: rows under their numbers, and `info`."""
        pages = max(1, -(-len(self.domains) // PAGE_ROWS))
        start = (number - 1) * PAGE_ROWS
        rows = {
            str(n): {"domain": domain, "user": "alice"}
            for n, domain in enumerate(self.domains[start : start + PAGE_ROWS])
        }
        self.looks += number == pages
        info = {"current_page": number, "rows": len(self.domains), "total_pages": pages}
        return json.dumps({**rows, "info": info}).encode()


def _handler(panel: PanelLists) -> type[BaseHTTPRequestHandler]:
    basic = "Basic " + base64.b64encode(f"{USER}:{PASSWORD}".encode()).decode()

    class Handler(BaseHTTPRequestHandler):
        def setup(self) -> None:
            if panel.tls:
                self.request = panel.tls.wrap_socket(self.request, server_side=True)
            super().setup()

        def do_GET(self) -> None:  # noqa: N802
            fields = parse_qs(urlsplit(self.path).query)
            is_in = self.headers["Cookie"] == "session=s3cret"
            if panel.state == "login" and not is_in:
                self._reply(302, b"", Location="/")
            elif not is_in and self.headers["Authorization"] != basic:
                self._reply(401, b"error=1")
            elif panel.state == "broken":
                self._reply(200, b"<html>Internal error</html>")
            elif panel.state == "endless":
                self._reply(200, b" " * ENDLESS_OCTETS)
            else:
                self._reply(200, panel.page(int(fields["page"][0])))

        def do_POST(self) -> None:  # noqa: N802
            form = parse_qs(self.rfile.read(int(self.headers["Content-Length"])).decode())
            is_right = (form["username"], form["password"]) == ([USER], [PASSWORD])
            cookie = {"Set-Cookie": "session=s3cret; Path=/; HttpOnly"} if is_right else {}
            self._reply(302, b"", Location="/", **cookie)

        def _reply(self, status: int, body: bytes, **headers: str) -> None:
            self.send_response(status)
            for name, value in {"Content-Length": str(len(body)), **headers}.items():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(body)

        def log_message(self, format: str, *arguments: object) -> None:
            pass

    return Handler
