"""One node and its peers with the same zones, and the ways to give them work."""

import contextlib
import itertools
import json
import random
import shutil
import socket
import sqlite3
import subprocess
from collections.abc import Callable, Iterable
from http.client import HTTPConnection
from pathlib import Path
from typing import Any, Self

import dns.message

from scripts.benchmarks.hosting.servers import SQLITE_SCHEMA
from scripts.benchmarks.real_cluster import BenchCluster, answers, checkout_python, done, until
from scripts.benchmarks.server import make_directory, write_file

Work = Callable[[], object]

KNOT_PORT, PDNS_PORT, PDNS_HTTP_PORT = 5301, 5302, 5380
TIMEOUT_S = 120
_QUERIES_AT_ONCE = 50


def installed_peers() -> list[str]:
    """Return the peers that this machine has."""
    has_peer = {"knot": shutil.which("knotd"), "pdns": SQLITE_SCHEMA.exists()}
    return [peer for peer, is_there in has_peer.items() if is_there]


class Site(contextlib.ExitStack):
    """A node that runs from *checkout*, and its *peers*. Their data is *scale* times the usual
    size. As a context manager, it starts the node, and stops all servers at the end."""

    def __init__(self, directory: Path, checkout: Path, scale: float, peers: list[str], seed: int):
        super().__init__()
        self.directory, self.peers = make_directory(directory), peers
        self.rng, self._scale, self._numbers = random.Random(seed), scale, itertools.count()
        hints = self.write("hints", ". 3600 NS root.\nroot. 3600 A 127.0.0.9\n")
        settings = {"workers": 1, "recursion": {"root_hints": hints}}
        self.cluster = BenchCluster(directory, {}, settings, ["0"])
        self.cluster.python = checkout_python(str(checkout))
        self.cluster.variables = {"DNS_NODE_TRANSFERS_NOTIFY_NS": "false"}
        self.port, self.http_port = self.cluster.query_ports["0"], self.cluster.http_ports["0"]
        self.config = directory / "dns-config.json"
        self.program = checkout / "dns-node"
        self.node = f"-n 0 -c {self.config} --data-dir {self.cluster.data_dir('0')}"
        """The options that select the node."""
        self.knotc = f"knotc -s {directory}/knot.sock -t 0"
        self.pdnsutil = f"pdnsutil --config-dir={directory}"
        self._token = ""

    def __enter__(self) -> Self:
        with contextlib.ExitStack() as stack:
            self.cluster.start("0")
            stack.callback(self.cluster.stop)
            self._token = self.cluster.make_token("0")
            self.run("SETTINGS transfers.rules add allow transfer from 127.0.0.1")
            self.push(stack.pop_all())
        return self

    def scaled(self, usual_count: int) -> range:
        """Return the numbers of as many items as this site has in place of *usual_count*."""
        return range(max(1, round(usual_count * self._scale)))

    def write(self, name: str, text: str) -> str:
        """Write the file *name* in the site's directory, and return its path."""
        (self.directory / name).parent.mkdir(exist_ok=True)
        return write_file(self.directory / name, text)

    def write_zone(self, folder: str, zone: str, numbers: range) -> str:
        """Write a zone file with a random record for each of *numbers*, and return its path."""
        text = f"$ORIGIN {zone}.\n$TTL 300\n@ SOA ns1 admin 1 7200 900 1209600 300\n"
        text += "@ NS ns1\nns1 A 127.0.0.1\n"
        for number in numbers:
            bits = self.rng.getrandbits(96)
            others = f"AAAA 2001:db8::{bits >> 80:x}", f'TXT "token={bits:x}"', "CNAME ns1"
            data = self.rng.choice([f"A 192.0.2.{bits % 254 + 1}"] * 4 + [*others, "MX 10 ns1"])
            text += f"h{number} {data}\n"
        return self.write(f"{folder}/{zone}.zone", text)

    def write_zones(self, folder: str, usual_count: int) -> str:
        """Write small zones to *folder*, and return the path of a `named.conf` that lists them."""
        text = ""
        for zone in (f"{folder}{number}.example" for number in self.scaled(usual_count)):
            path = self.write_zone(folder, zone, range(30))
            text += f'zone "{zone}" {{ type master; file "{path}"; }};\n'
        return self.write(f"{folder}/named.conf", text)

    def configure_peers(self) -> None:
        """Write the configuration of the peers, and the empty database of PowerDNS."""
        paths = self.directory.glob("*/*.zone")
        zones = "".join(f"  - domain: {path.stem}\n    file: {path}\n" for path in paths)
        self.write("knot.conf", f"""server:
  listen: 127.0.0.1@{KNOT_PORT}
  rundir: {self.directory}
database:
  storage: {self.directory}
acl:
  - id: local
    address: 127.0.0.1
    action: transfer
template:
  - id: default
    zonefile-sync: -1
    acl: local
zone:
{zones}""")  # fmt: skip
        self.write("pdns.conf", f"""launch=gsqlite3
gsqlite3-database={self.directory}/pdns.db
gsqlite3-dnssec=yes
local-address=127.0.0.1:{PDNS_PORT}
socket-dir={self.directory}
api=yes
api-key={self._token}
webserver-port={PDNS_HTTP_PORT}
security-poll-suffix=
""")  # fmt: skip
        if "pdns" in self.peers:
            with contextlib.closing(sqlite3.connect(self.directory / "pdns.db")) as database:
                database.executescript(SQLITE_SCHEMA.read_text())

    def start_peers(self) -> None:
        """Start the peers, and wait until they answer for the large zone."""
        commands = {
            "knot": (KNOT_PORT, ["knotd", "-c", f"{self.directory}/knot.conf"]),
            "pdns": (PDNS_PORT, ["pdns_server", f"--config-dir={self.directory}"]),
        }
        for port, words in map(commands.__getitem__, self.peers):
            process = subprocess.Popen(words, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
            self.callback(process.wait)
            self.callback(process.kill)
            until(lambda port=port: answers(port, b"\3ns1\3big\7example\0\0\1\0\1"))

    def run(self, line: str) -> str:
        """Return the reply to a console command. Raises ValueError unless it succeeds."""
        with contextlib.closing(self.cluster.control("0")) as talk:
            talk.timeout(TIMEOUT_S)
            done(reply := talk.run(line))
        return reply[1]

    def revision(self) -> int:
        """Return the revision of the last change."""
        return int(self.cluster.status("0")["revision"])

    def shell(self, command: str, statuses: tuple[int, ...] = (0,)) -> Work:
        """Return work that runs *command*, in which `{n}` is a new number each time. The work
        raises ValueError unless the command ends with one of the *statuses*."""

        def work() -> None:
            line = command.replace("{n}", str(next(self._numbers)))
            ended = subprocess.run(
                line, shell=True, stdin=subprocess.DEVNULL, capture_output=True, timeout=TIMEOUT_S
            )
            if ended.returncode not in statuses:
                raise ValueError(f"{line[:200]}: {(ended.stdout + ended.stderr)[-400:]!r}")

        return work

    def ctl(self, words: str, statuses: tuple[int, ...] = (0,)) -> Work:
        """Like `shell`, for a console command."""
        return self.shell(f"{self.program} ctl {self.node} {words}", statuses)

    def script(self, lines: Iterable[str], statuses: tuple[int, ...] = (0,)) -> Work:
        """Like `ctl`, for a script of *lines*."""
        path = self.write(f"script-{next(self._numbers)}", "\n".join([*lines, ""]))
        return self.ctl(f"- <{path}", statuses)

    def http(self, target: str, method: str = "GET", body: Any = None, port: int = 0) -> Work:
        """Like `shell`, for a request to the node or to *port*. The reply is not parsed."""
        headers = {"X-API-Key": self._token, "Authorization": f"Bearer {self._token}"}

        def work() -> None:
            number = str(next(self._numbers))
            text = None if body is None else json.dumps(body).replace("{n}", number)
            connection = HTTPConnection("127.0.0.1", port or self.http_port, TIMEOUT_S)
            with contextlib.closing(connection):
                connection.request(method, target.replace("{n}", number), text, headers)
                reply = connection.getresponse()
                octets = reply.read()
            if reply.status >= 300:
                raise ValueError(f"{method} {target}: {octets[:400]!r}")

        return work

    def send_queries(self, names: list[str], count: int) -> None:
        """Send *count* queries for random ones of *names*, and wait for the replies."""
        queries = [dns.message.make_query(name, "A").to_wire() for name in names]
        with socket.socket(type=socket.SOCK_DGRAM) as client:
            client.settimeout(TIMEOUT_S)
            client.connect(("127.0.0.1", self.port))
            for _ in range(0, count, _QUERIES_AT_ONCE):
                for query in self.rng.choices(queries, k=_QUERIES_AT_ONCE):
                    client.send(query)
                for _ in range(_QUERIES_AT_ONCE):
                    client.recv(4096)
