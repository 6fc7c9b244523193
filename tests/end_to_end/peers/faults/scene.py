"""The zones, servers and questions of one kind of fault."""

import math
import ssl
from pathlib import Path

import dns.flags
import dns.name
from dns.rdatatype import A

from tests.end_to_end.peers.faults.fault import Fault, Place, Probe, Setup
from tests.end_to_end.peers.faults.timeline import GAP_DURING_S, QUESTIONS_AFTER_MAX, Check
from tests.end_to_end.peers.kinds.altered import WRONG_ADDRESS
from tests.end_to_end.peers.questions import Client, Question, Result
from tests.end_to_end.peers.resolvers import UPSTREAM_NAME, Forwarding
from tests.end_to_end.peers.servers import Exchange, Server, rrset
from tests.end_to_end.peers.sites import NSEC_SIGNED, UNSIGNED, Site, add
from tests.resolver.pipeline.certificates import write_certificate
from tests.resolver.scenario.zones import Zone

ADDRESS = "192.0.2.1"
NEAR_S = 0.005
FAR_S = 0.12
ROUNDS_PER_OTHER_ZONE = 3


class Scene:
    """Fills *site* for *fault*. Its servers are faulty while `is_faulty` is set."""

    def __init__(self, fault: Fault, site: Site):
        self.fault = fault
        self.site = site
        self.is_faulty = False
        site.losses_per_step = 0
        self._parent = site.zone(site.apex, signing=NSEC_SIGNED, count=4)
        self._servers = [site.server() for _ in range(fault.server_count)]
        for server in self._servers:
            server.replies = self._servers[0].replies
        self._hosters: list[Zone] = []
        self._hosts = [self._name_server(each) for each in self._servers]
        self._upstreams: list[Server] = []
        self._reserves: list[Server] = []
        self._known = self._zone("known")
        self._same = self._zone("same")
        self.before = [self._check(Probe.NEW_NAME, self._known, f"b{at}") for at in range(4)]
        during_count = int(fault.duration_s / GAP_DURING_S)
        checks = self._rounds(math.ceil((during_count + QUESTIONS_AFTER_MAX) / len(Probe)))
        self.during = checks[:during_count]
        self.after = checks[during_count:][:QUESTIONS_AFTER_MAX]

    def _name_server(self, server: Server) -> str:
        """Publish the addresses of *server*, and return its name. Nearer servers sort first."""
        label = f"ns{self._servers.index(server)}"
        zone = self._parent
        if self.fault.place is Place.PROVIDER:
            zone = self.site.zone(f"{label}-{self.site.kind}.beta.", signing=UNSIGNED)
            self._hosters.append(zone)
        host = f"host-{label}.{zone.apex}"
        add(zone, *server.address_lines(host))
        return host

    def _zone(self, label: str) -> Zone:
        # A fault that reaches the top-level domains shows only in zones directly below them.
        separator = "-" if self.fault.needs_own_resolvers else "."
        apex = f"{label}{separator}{self.site.apex}"
        lines = [f"{apex} NS {host}" for host in self._hosts]
        signing = NSEC_SIGNED if self.fault.is_signed else UNSIGNED
        zone = self.site.zone(apex, *lines, signing=signing, count=0)
        self.site.delegations[zone.apex] = lines
        for server in self._servers:
            server.zones.append(zone)
        return zone

    def _rounds(self, count: int) -> list[Check]:
        checks = []
        for number in range(count):
            if number % ROUNDS_PER_OTHER_ZONE == 0:
                other = self._zone(f"other{number}")
            checks += [
                self._check(Probe.NEW_NAME, self._known, f"n{number}"),
                self._check(Probe.SAME_NAME, self._same, "www", ttl_s=1),
                self._check(Probe.MISSING_NAME, self._known, f"n{number}-missing"),
                self._check(Probe.OTHER_ZONE, other, f"n{number}"),
            ]
        return checks

    def _check(self, probe: Probe, zone: Zone, label: str, ttl_s: int = 3600) -> Check:
        question = Question(dns.name.from_text(label, zone.apex), A, Client.PLAIN)
        if probe is Probe.MISSING_NAME:
            return Check(probe, question, Result("NXDOMAIN", (), self.fault.is_signed))
        add(zone, f"{label} {ttl_s} A {ADDRESS}")
        return Check(probe, question, Result("NOERROR", (ADDRESS,), self.fault.is_signed))

    def add_upstreams(self, backbone: Site, folder: Path) -> Forwarding:
        """Add the upstreams of the fault's setup. They answer directly from all zones."""
        setup = self.fault.setup
        zones = self.site.zones + backbone.zones
        count = {Setup.RECURSIVE: 0, Setup.TWO_UPSTREAMS: 2}.get(setup, 1)
        self._upstreams += [self.site.server(*zones) for _ in range(count)]
        if setup is Setup.RESERVE:
            self._reserves.append(self.site.server(*zones))
        certificate = None
        if setup is Setup.TLS:
            certificate = folder / "upstream.pem"
            write_certificate(certificate, UPSTREAM_NAME)
            context = self._upstreams[0].tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(certificate)
        return Forwarding(
            tuple(each.ipv4 for each in self._upstreams),
            tuple(each.ipv4 for each in self._reserves),
            setup is Setup.ROUTER,
            certificate,
        )

    def install_fault(self, backbone: Site) -> None:
        """Give the servers their distances and behaviours."""
        fault = self.fault
        servers = {
            Place.ZONE: self._servers,
            Place.PROVIDER: self._servers,
            Place.PARENT: self.site.servers_of(self._parent),
            Place.ROOT: backbone.servers,
            Place.UPSTREAM: self._upstreams,
            Place.LINE: self.site.servers + backbone.servers,
        }[fault.place]
        if fault.faulty_count:
            for position, server in enumerate(servers):
                server.delay_s = NEAR_S if position < fault.faulty_count else FAR_S
        faulty = servers[: fault.faulty_count]
        for hoster in self._hosters[: fault.faulty_count]:
            faulty += self.site.servers_of(hoster)
        for server in self._upstreams + self._reserves:
            server.behaviour = self._answer_as_upstream
        for server in faulty:
            self._make_faulty(server)

    def _make_faulty(self, server: Server) -> None:
        def behave(exchange: Exchange) -> None:
            if self.is_faulty and not self._is_spared(exchange.name):
                self.fault.behaviour(exchange)
            if healthy_behaviour:
                healthy_behaviour(exchange)

        healthy_behaviour = server.behaviour
        server.behaviour = behave

    def _is_spared(self, name: dns.name.Name) -> bool:
        is_other = not any(name.is_subdomain(zone.apex) for zone in (self._known, self._same))
        return is_other and self.fault.spares_other_zones

    def _answer_as_upstream(self, exchange: Exchange) -> None:
        reply = exchange.reply
        reply.flags = reply.flags & ~dns.flags.AA | dns.flags.RA
        reply.flags |= exchange.query.flags & dns.flags.CD
        if exchange.server in self._reserves and exchange.rrtype == A and reply.answer:
            reply.answer = [rrset(exchange.name, A, WRONG_ADDRESS)]
