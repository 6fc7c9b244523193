"""Web servers on loopback addresses, which also work in simulated time."""

import socket
from contextlib import suppress
from functools import partial
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from tests.simulator.running import world


class Listener(ThreadingHTTPServer):
    """Serves requests with *handler* until it is closed."""

    def __init__(self, handler, address: str = "127.0.0.1", port: int = 0):
        self._thread = None
        super().__init__((address, port), handler)
        self.socket = world().new_socket(fileno=self.socket.detach())
        self._thread = world().start_thread("web", self._accept)

    def _accept(self) -> None:
        with suppress(OSError):
            while True:
                serve = partial(self.process_request_thread, *self.get_request())
                world().start_thread("web", serve)

    def server_close(self) -> None:
        """Refuse connections."""
        if self._thread and self._thread.is_alive():
            self.socket.shutdown(socket.SHUT_RDWR)
            self._thread.join()
        super().server_close()


class WebServer:
    """Answers ``ok`` at *address* and *port* between `start` and `stop`.  *requests* keeps
    the Host and the path of each."""

    def __init__(self, address: str, port: int):
        self.address, self.port = address, port
        self.requests: list[tuple[str, str]] = []
        self._server: Listener | None = None

    def start(self) -> WebServer:
        """Listen."""
        outer = self

        class Replies(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                outer.requests.append((self.headers["Host"], self.path))
                self.send_response(200)
                self.end_headers()
                self.wfile.write(b"ok")

            def log_message(self, *_: object) -> None:
                pass

        self._server = Listener(Replies, self.address, self.port)
        return self

    def stop(self) -> None:
        """Refuse connections."""
        if self._server is not None:
            self._server.server_close()
            self._server = None
