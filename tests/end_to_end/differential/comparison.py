"""Runs a sequence of requests on PowerDNS and on a node, and collects the differences."""

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

from tests.end_to_end.cluster import Cluster
from tests.end_to_end.differential.observations import Observer
from tests.end_to_end.differential.sequences import (
    APEX,
    COPIED,
    OTHER_ZONES,
    PREPARATIONS,
    SERVER,
    Request,
    new_zone,
)
from tests.end_to_end.differential.tolerated import Difference, find_tolerance
from tests.end_to_end.ports import free_ports
from tests.end_to_end.powerdns_server import KEY, ZONES, PowerDns, ask
from tests.end_to_end.waiting import eventually
from tests.interfaces.programs import rrset

OPTIONS = (
    "--cache-ttl=0", "--query-cache-ttl=0", "--negquery-cache-ttl=0", "--dnssec-key-cache-ttl=0",
    "--zone-metadata-cache-ttl=0", "--zone-cache-refresh-interval=0", "--distributor-threads=1",
    "--dnsupdate=yes", "--forward-dnsupdate=no", "--allow-axfr-ips=",
    "--secondary=yes", "--only-notify=", "--signing-threads=1", "--allow-dnsupdate-from=",
)  # fmt: skip
"""Like a node, PowerDNS serves changes at once, and allows no transfers or updates by default."""


class Comparison:
    """PowerDNS (*theirs*) and a node (*ours*). *counts* has the numbers of sequences, requests and
    observations, and of the tolerated differences for each row of the table."""

    def __init__(self, theirs: Observer, ours: Observer):
        self.theirs, self.ours = self._both = theirs, ours
        self.counts: Counter[str] = Counter()
        self._history: list[Request] = []
        self._zone: dict[str, Any] = {}

    def run(self, topic: str, requests: Sequence[Request]) -> Iterator[Difference]:
        """Yield the differences that the table does not explain. When the states of the servers
        have diverged, both are reset, and the sequence continues."""
        self.counts["sequences"] += 1
        self._reset(topic)
        for request in requests:
            self.counts["requests"] += 1
            self._history.append(request)
            for difference in self._step(topic, request):
                tolerance = find_tolerance(difference)
                if tolerance is None:
                    yield difference
                else:
                    self.counts[f"tolerated: {tolerance.row}"] += 1
                if request.method != "GET" and (tolerance is None or tolerance.diverges):
                    self._reset(topic)
                    break

    def _reset(self, topic: str) -> None:
        self._history.clear()
        for server in self._both:
            for path in ZONES, f"{SERVER}/tsigkeys":
                listed = server.request(Request("GET", path))["body"].values()
                for name in sorted({each["id"] for each in listed}):
                    reply = server.request(Request("DELETE", f"{path}/{name}"))
                    assert reply["status"] == 204, server.error
            assert server.request(new_zone(APEX))["status"] == 201, server.error
            server.delete_keys()  # A node keeps the keys of a deleted zone.
            for request in PREPARATIONS.get(topic, ()):
                assert server.request(request)["status"] == 201, server.error

    def _step(self, topic: str, request: Request) -> Iterator[Difference]:
        apex = _zone_of(request)
        path = f"{ZONES}/{OTHER_ZONES.get(apex, apex)}"
        before = self.theirs.request(Request("GET", path))
        self._zone = before["body"] if before["status"] == 200 else {"kind": "", "rrsets": {}}
        yield from self._compare("reply", Observer.request, request)
        if request.method == "GET":
            return
        is_refused = bool(self.theirs.error)
        if topic == "secondaries" and request.method == "POST" and not is_refused:
            self._await_transfer()
        yield from self._compare("zone", Observer.request, Request("GET", path))
        if topic == "access" and not is_refused:
            yield from self._compare("access", Observer.access, apex)
        elif topic == "signing":
            yield from self._compare("keys", Observer.request, Request("GET", f"{path}/cryptokeys"))
            yield from self._compare("signing", Observer.signing, apex)
        for question in () if is_refused or topic == "access" else _questions(apex, request):
            yield from self._compare("dns", Observer.answer, *question)

    def _await_transfer(self) -> None:
        for server in self._both:
            server.request(Request("PUT", f"{ZONES}/{COPIED}/axfr-retrieve"))
        eventually(
            lambda: all(server.answer(f"x.{COPIED}", "A")["answer"] for server in self._both),
            30, "both servers to transfer the zone",
        )  # fmt: skip

    def _compare(
        self, aspect: str, observe: Callable[..., Any], *about: Any
    ) -> Iterator[Difference]:
        self.counts[f"compared: {aspect}"] += 1
        theirs, ours = (observe(server, *about) for server in self._both)
        errors = self.theirs.error, self.ours.error
        for path, *values in _differences((aspect,), theirs, ours):
            yield Difference(
                tuple(self._history), about, path, *values, *errors, self._zone, theirs, ours
            )


def _differences(path: tuple[str, ...], theirs: Any, ours: Any) -> Iterator[tuple[Any, Any, Any]]:
    if not isinstance(theirs, dict) or not isinstance(ours, dict):
        if theirs != ours:
            yield path, theirs, ours
        return
    has_other_status = theirs.get("status") != ours.get("status")
    for name in ["status"] if has_other_status else theirs | ours:
        yield from _differences((*path, name), theirs.get(name), ours.get(name))


def _zone_of(request: Request) -> str:
    """Return the name of the zone that *request* may have changed."""
    for name, zone_id in (*OTHER_ZONES.items(), (COPIED, COPIED)):
        if request.target.startswith(f"{ZONES}/{zone_id}") or request.fields.get("name") == name:
            return name
    return APEX


def _questions(apex: str, request: Request) -> list[tuple[str, str]]:
    changed = [(each["name"], each["type"]) for each in request.rrsets]
    return list(dict.fromkeys([*changed, (f"x.{apex}", "A"), (f"other.{apex}", "TXT")]))


@contextmanager
def start(folder: Path) -> Iterator[Comparison]:
    """Run PowerDNS, a node, and a primary for their secondary zones. All stay on loopback."""
    with ExitStack() as stack:
        primary = PowerDns(folder / "primary")
        stack.callback(primary.stop)
        ask(primary.port, KEY, *new_zone(COPIED, rrset(f"x.{COPIED}", "A", "192.0.2.1")))
        address = f"127.0.0.1:{primary.dns_port}"
        server = PowerDns(folder / "powerdns", *OPTIONS)
        stack.callback(server.stop)
        (port,) = free_ports(1)
        settings = {
            "recursion": {"mode": "forwarding", "upstreams": [address]},
            "transfers": {"notify_ns": False},
        }
        cluster = Cluster(folder, 1, 1, settings, {0: {"http_loc": f"127.0.0.1:{port}"}})
        stack.callback(cluster.stop)
        cluster.start_all(zones=False)
        token = cluster.done(0, "ACCOUNT", "add", "panel", "allow all").lines[0]
        yield Comparison(
            Observer(server.port, KEY, server.dns_port, address),
            Observer(port, token, cluster.ports[0], address),
        )
