"""Three nodes with many zones and some traffic, and a browser that shows their web page."""

import itertools
import random
import select
import shutil
import socket
import subprocess
import tempfile
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from ipaddress import ip_address
from pathlib import Path
from typing import Any

import dns.flags
import dns.message
import dns.name
import dns.rcode
import dns.rrset

from scripts.benchmarks.machine import HOME
from scripts.benchmarks.real_cluster import Api, BenchCluster, until
from scripts.lib.simulated_week import write_week

CHROMIUM = "/usr/bin/chromium"
FLAGS = (
    "--no-sandbox", "--disable-background-networking", "--disable-component-update",
    "--disable-sync",
)  # fmt: skip
"""It runs as root too, and asks for nothing by itself."""
BIG = "customers.example"
"""The zone with the most records."""
SOA = "ns1.example.net. hostmaster.example.net. 2026122101 3600 600 1209600 300"
TRADES = (
    "bakery", "garage", "dentist", "hotel", "school", "bikes", "flowers", "law", "books", "music",
    "coffee", "garden",
)  # fmt: skip
PLACES = (
    "north", "south", "harbour", "old-town", "lake", "hill", "station", "market", "river", "valley",
)  # fmt: skip
OTHERS_DOMAIN = dns.name.from_text("example.org")
_BLOCKED = ("ads.shop.example.org", "tracker.news.example.org")
_OTHERS = (*_BLOCKED, "www.news.example.org", "no-such-name.example.org", "cdn.shop.example.org")
PAUSE_S = 0.008
LOAD_S = 600.0
WHOLE = 500
"""So many zones have all records; the others have one, which is faster."""
AT_ONCE = 350
"""Edits in a request."""


def zone_names(count: int) -> list[str]:
    """Return the names of so many zones."""
    names = [f"{trade}-{place}" for trade in TRADES for place in PLACES]
    numbered = (f"{name}{n}.example" for n in ("", *range(2, 10**6)) for name in names)
    return list(itertools.islice(numbered, count))


def records_of(zone: str, host: int) -> Iterator[dict[str, Any]]:
    """Yield the edits that make a zone as small companies have it."""
    for name, rrtype, *records in (
        (zone, "SOA", SOA),
        (zone, "NS", "ns1.example.net.", "ns2.example.net."),
        (zone, "A", f"192.0.2.{host % 250 + 1}"),
        (zone, "MX", f"10 mail.{zone}."),
        (zone, "TXT", '"v=spf1 mx include:_spf.example.net -all"'),
        (f"mail.{zone}", "A", f"198.51.100.{host % 250 + 1}"),
        (f"www.{zone}", "CNAME", f"{zone}."),
    ):
        yield {"do": "replace", "name": name, "type": rrtype, "records": records, "ttl": 3600}


class Upstream(threading.Thread):
    """A resolver that knows an address for every name of example.org that does not begin with
    `no`."""

    def __init__(self) -> None:
        super().__init__(daemon=True)
        self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.bind(("127.0.0.1", 0))
        self.place = f"127.0.0.1:{self.socket.getsockname()[1]}"

    def run(self) -> None:
        """Answer until the process ends."""
        while True:
            octets, client = self.socket.recvfrom(4096)
            query = dns.message.from_wire(octets)
            reply = dns.message.make_response(query, recursion_available=True)
            name = query.question[0].name
            if name.labels[0].lower().startswith(b"no") or not name.is_subdomain(OTHERS_DOMAIN):
                reply.set_rcode(dns.rcode.NXDOMAIN)
            elif query.question[0].rdtype == 1:
                reply.answer = [dns.rrset.from_text(name, 60, "IN", "A", "203.0.113.80")]
            self.socket.sendto(reply.to_wire(), client)


class Traffic(threading.Thread):
    """Clients that ask the nodes for *names* until `stop`."""

    def __init__(self, ports: list[int], names: list[str]):
        super().__init__(daemon=True)
        self._ports, self._names, self._is_over = ports, names, threading.Event()

    def run(self) -> None:
        """Ask, and take the replies."""
        rng = random.Random(7)
        with socket.socket(type=socket.SOCK_DGRAM) as sock:
            while not self._is_over.wait(PAUSE_S * rng.random() * 2):
                host = rng.choice(("", "www.", "mail.", "old."))
                name = f"{host}{rng.choice(self._names)}"
                if rng.random() < 0.3:
                    name = rng.choice(_OTHERS)
                query = dns.message.make_query(name, rng.choice(("A", "A", "AAAA")))
                sock.sendto(query.to_wire(), ("127.0.0.1", rng.choice(self._ports)))
                while select.select([sock], [], [], 0)[0]:
                    sock.recv(4096)

    def stop(self) -> None:
        """End soon."""
        self._is_over.set()


class PageCluster:
    """The nodes, their data and the traffic; with no *zones*, as they are after an installation.
    With *has_past*, they remember a week of traffic.  `link` logs in, as the administrator."""

    def __init__(self, zones: int, records: int, *, has_past: bool = False):
        subprocess.run([HOME / "scripts" / "build-page"], check=True)
        self.folder = Path(tempfile.mkdtemp(prefix="dns-node-page-"))
        names = zone_names(zones)
        upstream = Upstream()
        upstream.start()
        self.nodes = BenchCluster(
            self.folder,
            {},
            {"recursion": {"upstreams": [upstream.place], "mode": "forwarding", "fallback": False,
                           "validation": False},
             "access": {"recursion": ["127.0.0.1"]}},
        )  # fmt: skip
        self.traffic = Traffic(list(self.nodes.query_ports.values()), names[:400])
        try:
            if has_past:
                write_week([Path(self.nodes.data_dir(node)) for node in self.nodes.query_ports])
            self._start(names, records)
        except BaseException:
            self.stop()
            raise

    def _start(self, names: list[str], records: int) -> None:
        for node in self.nodes.query_ports:
            self.nodes.start(node)
        self.nodes.leader()
        self.console = self.nodes.control("0")
        if not names:
            return
        self._fill(names, records)
        self.run(
            'SETTINGS recursion.policy.allowed_names ["shop.example.com"]',
            'SETTINGS zone_templates {"parked": ["{zone} 300 A 192.0.2.80"]}',
            'ACCOUNT anna "allow read, update, create"',
            "ACCOUNT cert-manager certificates bakery-north.example",
            "ADD: ads.shop.example.org.blocked.rpz CNAME .",
            "ADD: tracker.news.example.org.blocked.rpz CNAME .",
            'SETTINGS recursion.policy.block_lists ["blocked.rpz"]',
            "REPLACE: shop.bakery-north.example 300 A 192.0.2.44",
            'REPLACE: shop.bakery-north.example 300 A 192.0.2.45 reason="new web server"',
            "ADD: a-long-host-name-that-somebody-has-given-to-a-machine.in-the-second-"
            "data-centre.bakery-north.example 300 TXT "
            + '"v=DKIM1; k=rsa; p='
            + "MIIBIjANBg" * 20
            + '"',
        )
        self.traffic.start()

    def _fill(self, names: list[str], records: int) -> None:
        """Make the zones, many with each request."""
        token = until(lambda: _first(self.console.run("ACCOUNT loader administrator")))
        api = Api(self.nodes.http_ports["0"], token)
        edits = itertools.chain(
            (edit for n, name in enumerate(names[:WHOLE]) for edit in records_of(name, n)),
            ({"do": "replace", "name": f"www.{name}", "type": "A", "records": ["192.0.2.1"]}
             for name in names[WHOLE:]),
        )  # fmt: skip
        began_s = time.monotonic()
        while part := list(itertools.islice(edits, AT_ONCE)):
            # On a busy machine, a leader may be lost; making a part again changes nothing.
            until(lambda body={"changes": part}: api.ask("POST", "/v1/changes", body), LOAD_S)
        file = self.folder / f"{BIG}.zone"
        lines = (f"c{n:06} A {ip_address(10 << 24 | n)}\n" for n in range(records))
        file.write_text("".join([f"$TTL 300\n@ SOA {SOA}\n@ NS ns1.example.net.\n", *lines]))
        self.console.timeout(LOAD_S)
        until(lambda: self.run(f"LOAD {file}"), LOAD_S)
        print(f"the zones are there after {time.monotonic() - began_s:.1f} s", flush=True)

    def add_views_and_pool(self) -> None:
        """Add two views, and a pool without a check: its members don't exist."""
        self.run(
            'SETTINGS views [{"name": "lab", "networks": ["10.9.0.0/16"]},'
            ' {"name": "office", "networks": ["10.0.0.0/8", "fd00::/8"]}]',
            "ADD: mail.bakery-north.example A 10.0.0.7 view=office",
            "POOL api.bakery-north.example 192.0.2.101 192.0.2.102",
        )

    def sign(self, zone: str) -> None:
        """Sign *zone*, once the cluster has its keys: seconds after the first start."""
        until(lambda: _first(self.console.run(f"DNSSEC {zone} on")))

    def run(self, *lines: str) -> None:
        """Run lines of the console; AssertionError unless each succeeds."""
        for line in lines:
            status, text = self.console.run(line)
            assert status == 0, (line, text[:500])

    def link(self, node: str = "0") -> str:
        """Return a link that logs in at *node*."""
        talk = self.nodes.control(node)
        text: str = until(lambda: _first(talk.run("LOGIN")))
        talk.close()
        return text

    def stop(self) -> None:
        """End everything, and remove it."""
        self.traffic.stop()
        self.nodes.stop()
        with suppress(OSError):
            shutil.rmtree(self.folder)


def _first(reply: tuple[int, str]) -> str:
    if reply[0] != 0:
        raise ValueError(reply[1])
    return reply[1].split()[0]


@contextmanager
def browser() -> Iterator[Any]:
    """Yield the system's Chromium."""
    from playwright.sync_api import sync_playwright

    with sync_playwright() as running:
        started = running.chromium.launch(
            executable_path=CHROMIUM, args=list(FLAGS), ignore_default_args=["--hide-scrollbars"]
        )
        yield started
        started.close()
