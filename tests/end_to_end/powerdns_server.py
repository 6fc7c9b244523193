"""A real PowerDNS server on 127.0.0.1, and requests to its API or to one that is like it."""

import json
import sqlite3
from pathlib import Path
from typing import Any

from tests.end_to_end.http_client import connect
from tests.end_to_end.ports import free_ports
from tests.integrations.backends.servers import Server

KEY = "secret"
ZONES = "/api/v1/servers/localhost/zones"
SCHEMA = """
CREATE TABLE domains (
    id INTEGER PRIMARY KEY, name TEXT UNIQUE COLLATE NOCASE, master TEXT, last_check INTEGER,
    type TEXT, notified_serial INTEGER, account TEXT, options TEXT, catalog TEXT);
CREATE TABLE records (
    id INTEGER PRIMARY KEY, domain_id INTEGER, name TEXT, type TEXT, content TEXT, ttl INTEGER,
    prio INTEGER, disabled BOOLEAN DEFAULT 0, ordername TEXT, auth BOOL DEFAULT 1);
CREATE TABLE comments (
    id INTEGER PRIMARY KEY, domain_id INTEGER, name TEXT, type TEXT, modified_at INTEGER,
    account TEXT, comment TEXT);
CREATE TABLE domainmetadata (
    id INTEGER PRIMARY KEY, domain_id INTEGER, kind TEXT COLLATE NOCASE, content TEXT);
CREATE TABLE cryptokeys (
    id INTEGER PRIMARY KEY, domain_id INTEGER, flags INTEGER, active BOOL, published BOOL,
    content TEXT);
CREATE TABLE tsigkeys (
    id INTEGER PRIMARY KEY, name TEXT, algorithm TEXT, secret TEXT, UNIQUE (name, algorithm));
CREATE TABLE supermasters (ip TEXT, nameserver TEXT, account TEXT);
"""


class PowerDns(Server):
    """PowerDNS with an empty database, and further command line *options*."""

    def __init__(self, folder: Path, *options: str):
        super().__init__(folder)
        self._options = options
        self.port, self.dns_port = free_ports(2)
        database = sqlite3.connect(folder / "pdns.db")
        database.executescript(SCHEMA)
        database.close()
        self.start()

    def command(self) -> list[str]:
        return [
            "pdns_server", "--no-config", "--daemon=no", "--guardian=no", "--launch=gsqlite3",
            f"--gsqlite3-database={self.folder}/pdns.db", f"--socket-dir={self.folder}",
            "--gsqlite3-pragma-synchronous=0", "--gsqlite3-dnssec=yes",
            "--local-address=127.0.0.1", f"--local-port={self.dns_port}", "--api=yes",
            f"--api-key={KEY}", "--webserver=yes", "--webserver-address=127.0.0.1",
            f"--webserver-port={self.port}", "--loglevel=3", "--security-poll-suffix=",
            *self._options,
        ]  # fmt: skip

    def is_up(self) -> bool:
        try:
            return ask(self.port, KEY, "GET", "/api")[0] == 200
        except OSError:
            return False


def ask(
    port: int, key: str, method: str, target: str, body: Any = None, **headers: str
) -> tuple[int, str | None, Any]:
    """Return the status, the type and the JSON or text of a reply.  A *body* that is a text is sent
    as it is."""
    connection = connect(port, timeout_s=30)
    octets = body if body is None or isinstance(body, str) else json.dumps(body)
    try:
        connection.request(method, target, octets, {"X-API-Key": key, **headers})
        reply = connection.getresponse()
        kind, found = reply.headers["Content-Type"], reply.read()
        is_json = kind == "application/json"
        return reply.status, kind, json.loads(found) if is_json else found.decode()
    finally:
        connection.close()
