"""A site: the zones, servers and questions that one kind adds to an Internet."""

import random
from dataclasses import dataclass

import dns.name
import dns.rdatatype

from tests.end_to_end.peers.questions import Client, Question
from tests.end_to_end.peers.servers import Behaviour, Server
from tests.resolver.scenario.script import Statement
from tests.resolver.scenario.zones import Zone, record_of

NSEC_SIGNED = ("signed",)
NSEC3_SIGNED = ("signed nsec3", "signed nsec3 iterations=5 salt=c0de")
STRICTLY_SIGNED = NSEC_SIGNED * 2 + NSEC3_SIGNED
OPT_OUT = ("signed nsec3 opt-out",)
SIGNED = STRICTLY_SIGNED + OPT_OUT
UNSIGNED = ("",)
ANY_SIGNING = SIGNED + UNSIGNED * 5
"""Choices of zone options, in the words of `tests.resolver.scenario.signed`."""

TOP_LEVEL_DOMAINS = {"alpha.": OPT_OUT, "beta.": NSEC_SIGNED, "gamma.": NSEC3_SIGNED}
DEEP_NAME = "www" + ".d" * 11
COMMON_RECORDS = (
    "@ MX 10 mail",
    "www A 192.0.2.1",
    "mail A 192.0.2.2",
    "mail A 192.0.2.3",
    "mail AAAA 2001:db8:aaaa::2",
    "alias CNAME mail",
    "dangling CNAME gone",
    "outside CNAME edge.cdn.beta.",
    "*.wild A 192.0.2.4",
    "host.in.empty A 192.0.2.5",
    *(f"large TXT {letter * 250}" for letter in "abcdef"),
)
COMMON_QUESTIONS = (
    "@ MX", "mail A", "mail AAAA", "alias A", "dangling A", "outside A", "one.wild A",
    "two.wild TXT", "host.in.empty A", "in.empty A", "missing A", "large TXT",
)  # fmt: skip


@dataclass(frozen=True)
class Step:
    """Questions that are asked concurrently, each *gap_s* after the one before."""

    questions: tuple[Question, ...]
    gap_s: float = 0.0
    is_after_change: bool = False
    """The site changes before this step, and clients ask until they see the change."""


def add(zone: Zone, *lines: str) -> None:
    """Add records of the form ``owner [ttl] TYPE rdata`` to *zone*."""
    for line in lines:
        zone.put(*record_of(line, zone.apex))


def new_zone(apex: str, options: str, *lines: str) -> Zone:
    """Return a zone with an SOA record and *lines*, and without name servers."""
    values = {word.partition("=")[0]: word.partition("=")[2] for word in options.split()}
    zone = Zone(dns.name.from_text(apex), (), values, Statement(0, "zone", ()))
    add(zone, f"@ SOA ns hostmaster 1 3600 600 86400 {values.get('negative', 300)}", *lines)
    return zone


class Site:
    """Collects what a kind builds. Apart from its addresses, a site depends only on the seed and
    the kind, so it can be run again without the other sites."""

    def __init__(self, kind: str, seed: int, number: int):
        self.kind = kind
        self.number = number
        self.client_address = "127.{}.{}.1".format(*divmod(number, 256))
        self.rng = random.Random(f"{seed} {kind}")
        self._partial_share = 0.3 if seed % 5 else 0.0
        self.apex = self.domain("")
        self.zones: list[Zone] = []
        self.servers: list[Server] = []
        self.steps: list[Step] = []
        self.delegations: dict[dns.name.Name, list[str]] = {}
        """The records that each zone has in its parent, except for the generated DS records."""
        self.changed_for: set[str] = set()
        """The resolvers that have reached a step with `is_after_change`."""
        self.is_altered = False
        """Whether servers send data that resolvers must refuse."""
        self.is_bogus = False
        """Whether SERVFAIL is the right answer to all questions."""
        self.losses_per_step = self.rng.choice((0, 0, 0, 0, 1))
        self.notes: list[str] = []
        """The random choices, for reports."""

    def domain(self, prefix: str) -> str:
        """Return a second-level domain that belongs to this site."""
        return f"{prefix}{self.kind}.{self.rng.choice(list(TOP_LEVEL_DOMAINS))}"

    def server(self, *zones: Zone) -> Server:
        """Return a new server that has *zones*."""
        high, low = divmod(self.number, 256)
        host = len(self.servers) + 1
        server = Server(
            f"198.{18 + high}.{low}.{host}",
            f"2001:db8:{self.number}::{host}",
            self.rng.choice((0.002, 0.01, 0.02, 0.05)),
            list(zones),
        )
        self.servers.append(server)
        return server

    def servers_of(self, zone: Zone) -> list[Server]:
        """Return the servers that have *zone*."""
        return [each for each in self.servers if any(zone is other for other in each.zones)]

    def zone(
        self,
        apex: str,
        *lines: str,
        signing: tuple[str, ...] = ANY_SIGNING,
        hoster: Zone | None = None,
        count: int = 2,
        address_ttl_s: int = 3600,
        ns_ttl_s: int = 3600,
    ) -> Zone:
        """Return a new, delegated zone with *count* new servers.

        With *hoster*, the names of the servers are in that zone, and there is no glue.
        """
        options = self.rng.choice(signing)
        zone = new_zone(apex, options, *lines)
        delegation = self.delegations[zone.apex] = []
        for _ in range(count):
            server = self.server(zone)
            host = dns.name.from_text(f"ns{len(self.servers)}", (hoster or zone).apex)
            delegation.append(f"{apex} {ns_ttl_s} NS {host}")
            if hoster:
                add(hoster, *server.address_lines(host, address_ttl_s))
            else:
                delegation += server.address_lines(host, address_ttl_s)
        add(zone, *delegation)
        self.zones.append(zone)
        self.notes.append(f"{apex} {options or 'unsigned'}{', no glue' if hoster else ''}")
        return zone

    def hoster(self) -> Zone:
        """Return a new zone for the names of name servers."""
        return self.zone(self.domain(f"h{len(self.zones)}-"))

    def common_zone(self, signing: tuple[str, ...] = ANY_SIGNING, **options) -> Zone:
        """Return a new zone at `apex` with the common records. One in four has no glue, unless
        *options* (those of `zone`) decide that."""
        if "hoster" not in options and self.rng.random() < 0.25:
            options["hoster"] = self.hoster()
        return self.zone(self.apex, *COMMON_RECORDS, signing=signing, **options)

    def misbehave(self, zone: Zone, behaviour: Behaviour, count: int | None = None) -> None:
        """Give *behaviour* to *count* servers of *zone*.

        The default is a random choice between one and all. Seeds divisible by 5 always choose all.
        Put a false reply that all resolvers believe on all servers, or luck decides who is right.
        """
        servers = self.servers_of(zone)
        if count is None:
            count = 1 if self.rng.random() < self._partial_share else len(servers)
        for server in servers[:count]:
            server.behaviour = behaviour
        self.notes.append(f"on {count} of {len(servers)} servers")

    def ask(self, *texts: str, gap_s: float = 0.0, is_after_change: bool = False) -> None:
        """Add a step with questions of the form ``name TYPE``. Names are relative to `apex`."""
        questions = []
        for text in texts:
            name, rrtype = text.split()
            questions.append(
                Question(
                    dns.name.from_text(name, dns.name.from_text(self.apex)),
                    dns.rdatatype.from_text(rrtype),
                    self.rng.choice([Client.PLAIN, Client.DO, *Client]),
                )
            )
        self.steps.append(Step(tuple(questions), gap_s, is_after_change))

    def ask_in_turn(self, *texts: str) -> None:
        """Add a step for each question."""
        for text in texts:
            self.ask(text)

    def ask_common(self) -> None:
        """Add the three questions of a browser, and then the other common questions."""
        self.ask(*self.rng.sample(("www A", "www AAAA", "www HTTPS"), 3))
        self.ask(*self.rng.sample(COMMON_QUESTIONS, len(COMMON_QUESTIONS)), gap_s=0.06)
