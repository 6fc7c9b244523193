"""A node into which resolvers are imported, and the servers around it."""

import json
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from http.server import HTTPServer, SimpleHTTPRequestHandler
from pathlib import Path
from typing import Any

import dns.message
import dns.query
import dns.rcode

from tests.end_to_end.newcomer import Newcomer
from tests.end_to_end.other_servers import OldServer
from tests.end_to_end.waiting import eventually
from tests.resolver.pipeline.upstream import Upstream


def ask(port: int, name: str, rrtype: str = "A", source: str = "127.0.0.1") -> tuple[str, Any]:
    """Return the response code, and the data of the answer's records of type *rrtype*."""
    query = dns.message.make_query(name, rrtype)
    reply = dns.query.udp(query, "127.0.0.1", 10, port, source)
    found = (rrset for rrset in reply.answer if rrset.rdtype == query.question[0].rdtype)
    data = sorted(each.to_text().lower() for rrset in found for each in rrset)
    return dns.rcode.to_text(reply.rcode()), data


class OldResolver(OldServer):
    """dnsmasq, AdGuard Home or Unbound."""

    def command(self) -> list[str]:
        if self.file.name == "dnsmasq.conf":
            return ["dnsmasq", "--keep-in-foreground", f"--conf-file={self.file}"]
        if self.file.name == "AdGuardHome.yaml":
            return ["AdGuardHome", "--no-check-update", "--work-dir", str(self.folder)]
        return ["unbound", "-d", "-c", str(self.file)]

    def is_up(self) -> bool:
        try:
            dns.query.tcp(dns.message.make_query(self.awaited, "A"), "127.0.0.1", 5, self.port)
        except OSError:
            return False
        return True


class Home(Newcomer):
    """A node that knows only a root server on this machine, and has no access list in its file."""

    def __init__(self, folder: Path, upstream: Upstream):
        super().__init__(folder, recursion={"root_hints": str(folder / "hints")})
        (folder / "hints").write_text(". 60 NS root.\nroot. 60 A 127.0.0.254\n")
        del self.cluster.config["access"]
        self.cluster.write_config()
        self.upstream, self.port = upstream, self.cluster.ports[0]

    def take(self, name: str, content: str | bytes, *words: str, status: int = 0) -> str:
        """Import a file with *content*, and return the report."""
        path = self.cluster.folder / name
        path.write_bytes(content.encode() if isinstance(content, str) else content)
        done = self.bring(str(path), *words)
        assert done.returncode == status, done.stdout + done.stderr
        return done.stdout

    def contents(self) -> list[str]:
        """Return the settings, and the zones with their serials.  The revision would also count
        the secrets that a new cluster makes for itself."""
        return [self.cluster.done(0, verb).out for verb in ("SETTINGS", "ZONES")]

    def wait_for(self, expected: dict[tuple[str, str], Any]) -> None:
        """Wait until each pair of a name and a client gets the *expected* answer."""

        def check() -> bool:
            assert {key: ask(self.port, key[0], "A", key[1]) for key in expected} == expected
            return True

        eventually(check, 40, "the answers", ignore=(AssertionError,))


class _QuietHandler(SimpleHTTPRequestHandler):
    def log_message(self, format: str, *args: object) -> None:
        pass


@contextmanager
def serve_folder(folder: Path) -> Iterator[str]:
    """Serve the files in *folder* over HTTP, and yield its URL."""
    with HTTPServer(("127.0.0.1", 0), partial(_QuietHandler, directory=str(folder))) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


def define_services(home: Home, folder: Path, url: str, domains: dict[str, str]) -> None:
    """Give *home* a service for each id in *domains*, from *folder*, which is served at *url*."""
    services = [{"id": key, "name": key, "rules": [f"||{name}^"]} for key, name in domains.items()]
    (folder / "services").write_text(json.dumps({"blocked_services": services}))
    home.cluster.done(0, "SERVICE", "subscribe", f"{url}/services")
