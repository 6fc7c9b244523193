"""Draws own zones, routes, views and secondary zones from a seed, with questions about them."""

import random
import time
from collections.abc import Sequence
from dataclasses import dataclass, field, replace

import dns.flags
import dns.name
import dns.rdatatype
from dns.name import Name
from dns.rdatatype import DNSKEY, DS, A

from tests.end_to_end.peers.internet import LINES, Internet, delegate_and_sign
from tests.end_to_end.peers.questions import Client, Question
from tests.end_to_end.peers.servers import Exchange, Server, rrset
from tests.end_to_end.peers.sites import ANY_SIGNING, SIGNED, UNSIGNED, Site, add
from tests.resolver.scenario import signed
from tests.resolver.scenario.zones import Zone

FORGED = "203.0.113.66"
OFFICE, OUTSIDE = "127.1.0.1", "127.2.0.1"
"""The addresses of a client in the view, and of another client."""
PRIVATE_DOMAINS = {
    "internal": "s{}.internal.",
    "lan": "s{}.lan.",
    "home": "s{}.home.arpa.",
    "top": "s{}.",
    "reverse": "{}.10.in-addr.arpa.",
}
KINDS = (
    *(f"own-{each}" for each in (*PRIVATE_DOMAINS, "public", "split")),
    *(f"route-{each}" for each in ("private", "private", "missing", "public", "public")),
)
CHILDREN = {
    "secure": SIGNED,
    "island": ("signed no-ds",),
    "unsigned": UNSIGNED,
    "wrong": ("signed wrong-ds ds=1",),
}
COPIES = (None, "sound", "wrong signatures", "no DS", "another DS", "another key", "no signatures")
ZONE_QUESTIONS = (
    "www A", "www TXT", "missing A", "one.wild A", "out A", "top A", "forged A", "stripped A",
    "denied A", "@ DS", "@ SOA", "@ DNSKEY", "www DS",
)  # fmt: skip
QUESTIONS_PER_SETUP = 30
CLIENTS = (Client.PLAIN, Client.DO) * 4 + (Client.CD_DO,)
"""A client with CD accepts any data, and only serves to fill the cache."""


@dataclass(frozen=True)
class Route:
    """A route. *is_private*: the zone above denies that its domain exists."""

    domain: Name
    kind: str
    address: str
    is_private: bool
    is_for_all: bool


@dataclass
class Setup:
    """An own zone, a route, or both. *is_public*: the own zone is the one on the Internet."""

    kind: str
    apex: Name
    zone: Zone | None = None
    is_public: bool = False
    is_for_all: bool = True
    route: Route | None = None
    notes: list[str] = field(default_factory=list)


@dataclass(frozen=True)
class Ask:
    """A question about *setup* from the address *source*."""

    setup: Setup
    question: Question
    source: str


class _PrivateSite(Site):
    """A site whose servers have private addresses, and whose top zone is not delegated."""

    def server(self, *zones: Zone) -> Server:
        server = super().server(*zones)
        server.ipv4 = f"10.0.{self.number}.{len(self.servers)}"
        server.ipv6 = f"fd00:{self.number}::{len(self.servers)}"
        return server


class Scene:
    """An Internet and the set-ups of one seed. Every third seed forwards to an upstream."""

    def __init__(self, seed: int, kinds: Sequence[str] = KINDS):
        self._seed = seed
        self._rng = random.Random(seed)
        self.workers = 1 + seed % 2
        self.setups: list[Setup] = []
        self.asks: list[Ask] = []
        self.copies: list[Zone] = []
        self.sites: list[Site] = []
        self.internet = Internet(seed, ("arpa", *kinds, "victim"), self._build, LINES[0])
        self.sites += [self.internet.backbone, *self.internet.sites]
        public = [
            zone for site in (self.internet.backbone, *self.internet.sites) for zone in site.zones
        ]
        victim = self.setups[-1].apex
        for cut, state in (victim, COPIES[seed % 7]), (victim.parent(), COPIES[seed // 2 % 7]):
            if state:
                original = next(zone for zone in public if zone.apex == cut.parent())
                self.copies.append(self._copy(original, cut, state))
                self.setups[-1].notes.append(f"copy of {original.apex}: {state}")
        self.upstreams = (_resolver(self.internet.backbone, public),) if seed % 3 == 2 else ()
        for site in self.sites:
            for zone in site.zones:
                _forge(zone, self.setups)
            for server in site.servers:
                server.delay_s = 0.0
        again = [
            self._ask(each.setup, each.question.name, each.question.rrtype) for each in self.asks
        ]
        self.asks += again
        self._rng.shuffle(self.asks)

    def _build(self, site: Site) -> None:
        if site.kind == "arpa":
            site.zone("arpa.", signing=("signed",))
            for apex in "home.arpa.", "10.in-addr.arpa.":
                site.zone(apex, signing=UNSIGNED)
            return
        rng = site.rng = random.Random(f"{self._seed} {site.number}")
        role, _, place = site.kind.partition("-")
        place = rng.choice(list(PRIVATE_DOMAINS)) if place == "private" else place
        apex = PRIVATE_DOMAINS.get(place, site.domain("s{}-")).format(site.number)
        setup = Setup(site.kind, dns.name.from_text(apex), is_public=place == "public")
        self.setups.append(setup)
        zones = []
        if role == "victim" or place in ("public", "split"):
            zones += _tree(site, setup, setup.apex, rng.choice(SIGNED), 2 * (place == "public"))
        if role == "own":
            own = zones
            if not setup.is_public:
                options = "" if place == "split" else rng.choice(ANY_SIGNING)
                own = self._private_tree(setup, setup.apex, options, 2)
                self.sites[-1].servers[0].zones.clear()
            zones = own
            setup.zone, setup.is_for_all = own[0], rng.random() < 0.6
            draw, child = rng.random(), rng.choice(own[1:])
            if draw < 0.5:
                zones = own + self._route(setup, child.apex, _options(child), rng)
            elif draw < 0.75:
                above = rng.choice([each for each in own if b"wrong" not in each.apex.labels])
                domain = dns.name.from_text("routed", above.apex)
                zones = own + self._route(setup, domain, rng.choice(ANY_SIGNING), rng)
        elif role == "route":
            options = rng.choice(("", "signed", "signed", "signed alg=15"))
            zones += self._route(setup, setup.apex, options, rng)
        self._add_questions(site, setup, zones)

    def _private_tree(self, setup: Setup, apex: Name, options: str, depth: int) -> list[Zone]:
        site = _PrivateSite(f"private{len(self.sites)}", self._seed, 100 + len(self.sites))
        self.sites.append(site)
        zones = _tree(site, setup, apex, options, depth)
        delegate_and_sign(site, [])
        return zones

    def _route(self, setup: Setup, domain: Name, options: str, rng: random.Random) -> list[Zone]:
        """Add a route to servers with their own version of *domain*, and return their zones."""
        zones = self._private_tree(setup, domain, options, 1)
        kind, site = rng.choice(("forward", "stub")), self.sites[-1]
        address = _resolver(site, zones) if kind == "forward" else site.servers[0].ipv4
        is_private = domain[0] == b"routed" or not (setup.zone or setup.is_public)
        is_for_all = setup.is_for_all and rng.random() < 0.6
        setup.route = Route(domain, kind, address, is_private, is_for_all)
        return zones

    def _add_questions(self, site: Site, setup: Setup, zones: list[Zone]) -> None:
        """Add questions about *zones*, about aliases on the Internet, and about nearby names."""
        rng, apex = site.rng, setup.apex
        texts = [
            text.replace(" ", f".{zone.apex} ").removeprefix("@.")
            for zone in zones
            for text in ZONE_QUESTIONS
        ]
        texts = rng.sample(texts, min(len(texts), QUESTIONS_PER_SETUP))
        aliases = site.zone(site.domain(f"to{site.number}-"), count=1)
        setup.notes.append(site.notes[-1])
        for number, label in enumerate(("www", "www", "missing", "out", "forged", "stripped")):
            add(aliases, f"{label}-{number} CNAME {label}.{rng.choice(zones).apex}")
            texts.append(f"{label}-{number}.{aliases.apex} A")
        label, parent = apex[0].decode(), apex.parent()
        strays = label[:-1] + "-0", label + "-0", "stray"
        texts += [f"{dns.name.from_text(each, parent)} A" for each in strays]
        texts += [f"{parent} A", f"{parent} DS", f"{apex} DS", f"stray.{apex[-2].decode()}0. A"]
        texts += [f"to-{zone.apex[0].decode()}.{apex} A" for zone in zones[1:4]]
        for name, rrtype in map(str.split, texts):
            self.asks.append(
                self._ask(setup, dns.name.from_text(name), dns.rdatatype.from_text(rrtype))
            )

    def _ask(self, setup: Setup, name: Name, rrtype: int) -> Ask:
        question = Question(name, rrtype, self._rng.choice(CLIENTS))
        return Ask(setup, question, self._rng.choice((OFFICE, OFFICE, OUTSIDE)))

    def _copy(self, original: Zone, cut: Name, state: str) -> Zone:
        """Return a copy of *original*. Unless it is sound, it delegates *cut* to a forger."""
        nodes = {
            owner: {rrtype: each.copy() for rrtype, each in node.items() if rrtype != DNSKEY}
            for owner, node in original.nodes.items()
        }
        copy = replace(original, nodes=nodes, signatures={}, options=dict(original.options))
        _add_nsec3param(copy)
        if state != "another key":
            signed.sign(copy, time.time())
        if state == "sound":
            return copy
        site = Site("forger", self._seed, 100 + len(self.sites))
        self.sites.append(site)
        lines = (f"{label}.{self.setups[-1].apex} A {FORGED}" for label in ("www", "forged"))
        options = "" if state == "no DS" else "signed alg=15"
        site.zone(cut.to_text(), *lines, signing=(options,), count=1)
        for owner in [owner for owner in nodes if owner.is_subdomain(cut)]:
            del nodes[owner]
        delegate_and_sign(site, [copy])
        if state == "another key":
            copy.options["alg"] = "15"
            signed.sign(copy, time.time())
        elif state == "no DS":
            del copy.signatures[cut, DS]
        elif state == "no signatures":
            copy.signatures.clear()
        elif state == "wrong signatures":
            for each in copy.signatures.values():
                wrong = each[0].replace(signature=each[0].signature[::-1])
                each.clear()
                each.add(wrong)
        return copy


def _tree(site: Site, setup: Setup, apex: Name, options: str, depth: int) -> list[Zone]:
    """Return a new zone at *apex*, followed by its descendants for *depth* generations."""
    address = f"192.0.2.{site.number}"
    zone = site.zone(
        apex.to_text(),
        *(f"{label} A {address}" for label in ("www", "*.wild", "forged", "stripped", "denied")),
        "out CNAME edge.cdn.beta.",
        f"top CNAME www.{setup.apex}",
        signing=(options,),
        count=1,
    )
    _add_nsec3param(zone)
    setup.notes.append(f"{site.notes[-1]} ({address})")
    zones = [zone]
    for label in site.rng.sample(list(CHILDREN), (0, 1, 3)[depth]):
        child = dns.name.from_text(label, apex)
        add(zone, f"to-{label} CNAME {site.rng.choice(('www', 'forged'))}.{child}")
        zones += _tree(site, setup, child, site.rng.choice(CHILDREN[label]), depth - 1)
    return zones


def _options(zone: Zone) -> str:
    return " ".join(f"{key}={value}".rstrip("=") for key, value in zone.options.items())


def _add_nsec3param(zone: Zone) -> None:
    if "nsec3" in zone.options:
        options = zone.options
        add(zone, f"@ NSEC3PARAM 1 0 {options.get('iterations', 0)} {options.get('salt', '-')}")


def _forge(zone: Zone, setups: list[Setup]) -> None:
    """Change two names of *zone* and remove one after signing, unless it is an own zone."""
    forged, stripped, denied = (
        dns.name.from_text(label, zone.apex) for label in ("forged", "stripped", "denied")
    )
    if denied in zone.nodes and not any(zone is each.zone for each in setups):
        for name in forged, stripped:
            zone.nodes[name][A] = rrset(name, A, FORGED)
        zone.signatures.pop((stripped, A), None)
        del zone.nodes[denied]


def _resolver(site: Site, zones: list[Zone]) -> str:
    """Return the address of a new resolver that answers from *zones* without validation."""

    def answer(exchange: Exchange) -> None:
        exchange.reply.flags = exchange.reply.flags & ~dns.flags.AA | dns.flags.RA
        exchange.reply.flags |= exchange.query.flags & dns.flags.CD

    server = site.server(*zones)
    server.behaviour = answer
    return server.ipv4
