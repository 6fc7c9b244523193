"""``dns-node resolver --scenario FILE``: a standalone resolver in the foreground, for scripted
tests.

It runs without a cluster, zones or a saved cache. It uses the native core's iterator and
validator if they are available. FILE is a JSON object::

    {"listen": "127.0.0.1", "port": 53,
     "root_hints": [["k.root-servers.net.", "193.0.14.129"]],
     "stubs": [{"name": "example.com.", "addrs": ["192.0.2.1"]}],
     "forwards": [{"name": ".", "addrs": ["192.0.2.2"]}],
     "trust_anchors": ["example.com. 3600 IN DS 1444 13 2 …"], "domain_insecure": ["b.example."],
     "qmin": null, "do_ip6": true, "dir": "/tmp/scratch"}

Other keys are ignored. Missing lists are empty, and the default port is 53. Only the root servers
in *root_hints* are used. Without *trust_anchors*, nothing is validated; a *qmin* of null turns
QNAME minimisation off. The resolver uses the real-time clock. Features that a scripted server can't
predict are off: case randomization, cookies, prefetching, stale answers, and local answers for
special-use names (`test.`).
"""

import json
import os
import signal
import sys
import traceback
from collections.abc import Iterable, Iterator
from typing import Any, Final

import dns.dnssectypes
import dns.exception
import dns.rdatatype
import dns.zonefile

from dns_node.config.private_zones import Privacy
from dns_node.config.recursion import QuestionLimitsSection
from dns_node.config.upstream import DNS_PORT, parse_upstream
from dns_node.diagnostics.errors import InputError, Problem
from dns_node.diagnostics.metrics import Counters
from dns_node.diagnostics.printable import say
from dns_node.diagnostics.utf8 import decode_text_file
from dns_node.dns.answer.access import ANYONE
from dns_node.dns.answer.settings import AnswerSettings
from dns_node.dns.zone.snapshot import SourceHeader, SourceKey, ZoneHeader
from dns_node.native_module import find_module
from dns_node.resolver.from_config import wire_name
from dns_node.resolver.pipeline.worker_resolver import DRAIN_S, Resolving
from dns_node.resolver.policy.policy import Policy, PolicySettings
from dns_node.resolver.question import Server
from dns_node.resolver.settings import CacheSettings, ResolverSettings, Route
from dns_node.system.local_addresses import location
from dns_node.system.privileges import confine
from dns_node.system.sockets import bind_worker
from dns_node.system.world import World
from dns_node.transports.answering import Answering
from dns_node.transports.tcp import TcpFactory
from dns_node.transports.udp import UdpReader
from dns_node.wire.rrset import Node, WireName

TCP_BACKLOG: Final = 256

_NOWHERE: Final = (b"\x07nowhere\x00", "192.0.2.0")
"""Used as the root server when a scenario names none: the built-in ones must not be queried."""


class NoZones:
    """An empty store (implements `transports.answering.StoreReader`)."""

    def renew(self) -> None:
        """Do nothing: an empty store has no snapshot to renew."""

    def reset(self) -> None:
        """Do nothing: an empty store has no snapshot to release."""

    def revision(self) -> int:
        """Return 0, because the store never changes."""
        return 0

    def zone(self, apex: WireName) -> ZoneHeader | None:
        """Return None: the store has no zones."""
        return None

    def enclosing_zone(self, owner: WireName) -> tuple[WireName, ZoneHeader] | None:
        """Return None: the store has no zones."""
        return None

    def node(self, zone_id: int, owner: WireName) -> Node | None:
        """Return None: the store has no records."""
        return None

    def successor(self, zone_id: int, owner: WireName) -> WireName | None:
        """Return None: the store has no names."""
        return None

    def predecessor(self, zone_id: int, owner: WireName) -> WireName | None:
        """Return None: the store has no names."""
        return None

    def walk(self, zone_id: int) -> Iterator[tuple[WireName, Node]]:
        """Yield nothing: the store has no records."""
        return iter(())

    def zones(self) -> Iterator[tuple[WireName, ZoneHeader]]:
        """Yield nothing: the store has no zones."""
        return iter(())

    def source(self, key: SourceKey) -> SourceHeader | None:
        """Return None: the store has no managed zone files."""
        return None

    def sources(self) -> Iterator[tuple[SourceKey, SourceHeader]]:
        """Yield nothing: the store has no managed zone files."""
        return iter(())

    def rows_of(self, table: str, start: bytes = b"") -> Iterator[tuple[bytes, bytes]]:
        """Yield nothing: every table is empty."""
        return iter(())

    def setting(self, name: str) -> str | None:
        """Return None: the store has no cluster settings."""
        return None

    def privacy(self) -> Privacy:
        """Return no names: the store has no zones."""
        return Privacy()

    def value(self, key: str) -> str | None:
        """Return None: the key-value store is empty."""
        return None


def read_scenario(path: str) -> dict[str, Any]:
    """Return the JSON object in the file *path*. Raises InputError if the file is unreadable or
    holds anything else."""
    try:
        with open(path, "rb") as file:
            scenario = json.loads(decode_text_file(file.read(), path))
    except (OSError, ValueError) as error:
        raise InputError([Problem(path, f"can't be read: {error}.", "")]) from None
    if not isinstance(scenario, dict):
        raise InputError([Problem(path, "expected a JSON object.", "")])
    return scenario


def settings_of(scenario: dict[str, Any]) -> ResolverSettings:
    """Return the resolver settings in *scenario*. Raises InputError if a value is invalid."""
    try:
        anchors = tuple(_anchors(scenario.get("trust_anchors") or ()))
        return ResolverSettings(
            hints=tuple(
                (wire_name(name), str(address))
                for name, address in scenario.get("root_hints") or ()
            )
            or (_NOWHERE,),
            routes=(
                *(_route(one, True) for one in scenario.get("stubs") or ()),
                *(_route(one, False) for one in scenario.get("forwards") or ()),
            ),
            local_name_servers=("any",),
            does_ipv6=bool(scenario.get("do_ip6", True)),
            minimises_qname=bool(scenario.get("qmin")),
            # A scenario expects NS or A queries, depending on the resolver it was written for.
            minimised_types=(dns.rdatatype.NS, dns.rdatatype.A),
            mixes_case=False,
            has_cookies=False,
            validates=bool(anchors),
            # Many scenarios were signed when SHA-1 was still in use.
            accepts_sha1=True,
            trust_anchors=anchors,
            negative_anchors=tuple(map(wire_name, scenario.get("domain_insecure") or ())),
            # Scenarios expect negative answers without an SOA to be cached briefly.
            cache=CacheSettings(prefetch=False, stale_max_s=0, bare_negative_ttl_s=5),
        )
    except (KeyError, TypeError, ValueError, dns.exception.DNSException) as error:
        raise InputError([Problem("the scenario", f"{_why(error)}.", "")]) from None


def _why(error: Exception) -> str:
    return f"a key {error} is missing" if isinstance(error, KeyError) else str(error).rstrip(".")


def _route(plain: dict[str, Any], is_stub: bool) -> Route:
    servers = []
    for text in plain["addrs"]:
        host, _, port = str(text).partition("@")  # the form that other resolvers use for a port
        upstream = parse_upstream(host)
        servers.append(Server(upstream.host, int(port) if port else upstream.port or DNS_PORT))
    return Route(wire_name(plain["name"]), tuple(servers), is_stub)


def _anchors(lines: Iterable[str]) -> Iterator[tuple[WireName, int, bytes]]:
    for line in lines:
        words = line.partition(";")[0].split()
        types = [word.upper() for word in words[1:]]
        if "DS" in types:
            # Parse it by hand: a digest of the wrong length has to be skipped, not refused.
            tag, algorithm, kind, *digest = words[types.index("DS") + 2 :]
            number = dns.dnssectypes.Algorithm.make(algorithm)
            head = int(tag).to_bytes(2, "big") + bytes((number, int(kind)))
            rdata = head + bytes.fromhex("".join(digest))
            yield wire_name(words[0]), int(dns.rdatatype.DS), rdata
        elif "DNSKEY" in types:
            for rrset in dns.zonefile.read_rrsets(f"{line}\n", rdclass=None, default_ttl=3600):
                rdatas = [each.to_wire() for each in rrset]
                yield wire_name(words[0]), int(dns.rdatatype.DNSKEY), rdatas[0]
        else:
            raise ValueError(f"{line}: a trust anchor is a DS or DNSKEY record")


class ResolverProcess:
    """A standalone resolver that answers any client on the address *listen* and *port*."""

    def __init__(
        self, world: World, listen: str, port: int, settings: ResolverSettings, reactor: Any
    ):
        self._reactor = reactor
        sockets = bind_worker(((listen, port),))
        self._where = location(listen, port)
        self._answering = Answering(Counters(), _report, clock=world.clock)
        self._answering.settings = AnswerSettings(recursion=ANYONE)
        self._answering.reader = NoZones()
        self._resolving = Resolving(
            self._answering, reactor, listening=((listen, port),), native=find_module(), world=world
        )
        self._resolving.configure(ANYONE, settings, QuestionLimitsSection())
        assert self._resolving.pipeline is not None, "there are clients"
        self._resolving.pipeline.policy = Policy(PolicySettings(has_special_names=False))
        [udp], [self._tcp], self._guards = sockets.udp, sockets.tcp, sockets.guards
        is_wildcard = bool(udp.description()["wildcard"])
        self._udp = UdpReader(udp.socket, self._answering, is_wildcard=is_wildcard)
        self._factory = TcpFactory(self._answering, reactor)
        self._port: Any = None
        self._is_stopping = False

    def run(self) -> None:
        """Resolve until SIGTERM or SIGINT."""
        reactor = self._reactor
        for number in (signal.SIGTERM, signal.SIGINT):
            signal.signal(number, lambda *_: reactor.callFromThread(self.stop))
        self._udp.start(reactor)
        tcp = self._tcp.socket
        tcp.listen(TCP_BACKLOG)
        self._port = reactor.adoptStreamPort(tcp.fileno(), tcp.family, self._factory)
        tcp.close()
        reactor.callWhenRunning(say, f"resolving at {self._where}")
        reactor.run(installSignalHandlers=False)

    def stop(self) -> None:
        """Finish the queries in progress, then stop the reactor."""
        if self._is_stopping:
            return
        self._is_stopping = True
        self._resolving.begin_stop()
        self._udp.stop(self._reactor)
        self._port.stopListening()
        self._end_when_resolved(self._reactor.seconds() + DRAIN_S)

    def _end_when_resolved(self, deadline_s: float) -> None:
        reactor = self._reactor
        if not self._resolving.is_idle and reactor.seconds() < deadline_s:
            reactor.callLater(0.02, self._end_when_resolved, deadline_s)
            return
        self._resolving.give_up()
        self._factory.finish_all()
        reactor.callLater(0, reactor.stop)


def _report(what: str, error: BaseException) -> None:
    text = "".join(traceback.format_exception(error)).rstrip()
    say(f"resolver: error: {what}: {text}", sys.stderr)


def run(world: World, path: str) -> int:
    """Run a resolver with the scenario file *path* until SIGTERM; return the exit status."""
    scenario = read_scenario(path)
    settings = settings_of(scenario)
    # Scenarios let time pass by setting the clock, and the timers must follow.
    reactor = world.install_reactor(is_monotonic=False)
    listen, port = scenario.get("listen") or "127.0.0.1", scenario.get("port") or DNS_PORT
    # The program writes no files, but if it leaves a core dump, it should be here.
    if os.path.isdir(scratch := str(scenario.get("dir") or "")):
        os.chdir(scratch)
    resolver = ResolverProcess(world, str(listen), int(port), settings, reactor)
    confine(is_root_too=True)
    resolver.run()
    return 0
