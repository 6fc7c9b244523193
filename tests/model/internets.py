"""Generates small Internets from a seed: zones, servers, resolver settings, and a list of events.

A reply depends only on the query and the current faults, so two resolvers that send the same
queries receive the same replies.
"""

import random
from dataclasses import dataclass, replace
from functools import cache, lru_cache, partial

import dns.message
import msgspec

from dns_node.resolver.own_zones import find_own_data
from dns_node.resolver.question import Question, Server
from dns_node.resolver.settings import CacheSettings, Mode, ResolverSettings, Route
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import DS
from dns_node.wire.transport import UDP
from tests.dns.answer.dict_view import DictView, zone_from_text
from tests.model.forgeries import FORGERIES, Forger
from tests.resolver.scenario import authority
from tests.resolver.scenario.player import Player
from tests.resolver.scenario.script import parse
from tests.resolver.world import question

SEEDS_PER_TREE = 20
"""Signing is slow, so consecutive seeds share their zones. Settings, faults and events differ."""

LEAVES = ("host.org.", "shop.org.", "cdn.com.", "site.com.", "sub.site.com.", "far.empty.cdn.com.")
APEXES = (".", "com.", "org.", *LEAVES)
FORWARDERS = ("198.51.100.1", "198.51.100.2", "198.51.100.3")
LABELS = (
    "", "www.", "www.", "near.", "away.", "away.", "chain.", "dangling.", "none.", "x.none.",
    "zz.", "a.b.c.", "b.c.", "x.wild.", "y.z.wild.", "real.wild.", "x.aliases.", "ns.",
)  # fmt: skip
RARE_LABELS = ("www.moved.", "none.moved.", "moved.", "loop.", "home.", "*.wild.")
TYPES = ("A", "A", "A", "A", "A", "AAAA", "AAAA", "HTTPS", "MX")
RARE_TYPES = ("NS", "DS", "DNSKEY", "SOA", "CNAME", "ANY")
ZONE_FAULTS = ("expired", "future", "ds=1 wrong-ds", "ds=2", "nsec3 iterations=60")
NETWORK_FAULTS = ("dead", "dead", "dead", "slow", "truncated", "malformed", "wrong_id")
WAITS_S = (1, 6, 31, 61, 301, 3601, 90_000)

_OWN_ZONE = "@ SOA ns host 1 3600 600 86400 300\nwww A 10.0.0.1\naway CNAME www.cdn.com.\n"


class ZoneTree:
    """The signed and delegated zones of an Internet, and the replies of honest servers."""

    def __init__(self, seed: int, is_healthy: bool):
        rng = random.Random(f"zones {seed}")
        self.addresses = {apex: _addresses(rng, at) for at, apex in enumerate(APEXES)}
        if rng.random() < 0.3:
            self.addresses["sub.site.com."] = self.addresses["site.com."]
        self.text = "# Zones.\n" + "".join(self._zone(rng, apex, is_healthy) for apex in APEXES)
        player = Player(parse("zones", self.text))
        player.play()
        player.build_zones()
        self.zones, self.settings = player.zones, player.resolver_settings()
        self.served = player.servers.zones | dict.fromkeys(FORWARDERS, self.zones)
        self.honest_reply = cache(self._honest_reply)
        self.forged_reply = cache(self._forged_reply)

    def _zone(self, rng, apex, is_healthy):
        words = [f"ns-ttl={rng.choice((300, 3600, 172800))}", f"negative={rng.choice((5, 300))}"]
        if rng.random() < 0.3:
            words.append("cookies")
        if apex == "." or rng.random() < (0.8 if apex in LEAVES else 0.95):
            words += ["signed", f"alg={rng.choice(('8', '13', '13', '15', '13,15'))}"]
            words.append(
                rng.choice(("", "", "nsec3", "nsec3 opt-out", "nsec3 iterations=2 salt=ab"))
            )
            if apex in LEAVES and rng.random() < 0.15:
                words.append("no-ds" if is_healthy else rng.choice(("no-ds", *ZONE_FAULTS)))
        lines = _records(rng, is_healthy) if apex in LEAVES else []
        if apex == "host.org.":
            lines += [
                f"dns{at}.{leaf}servers 600 {'AAAA' if ':' in address else 'A'} {address}"
                for leaf in LEAVES[1:]
                for at, address in enumerate(self.addresses[leaf])
            ]
        elif apex in LEAVES and rng.random() < 0.4:
            count = len(self.addresses[apex])
            lines += [f"@ NS dns{at}.{apex}servers.host.org." for at in range(count)]
        head = f"zone {apex} at {','.join(self.addresses[apex])} {' '.join(words)}"
        return "\n  ".join((head, *lines)) + "\n"

    def _honest_reply(self, address, query):
        reply = bytearray(authority.answer(query, self.served[address], is_udp=False))
        if address in FORWARDERS:
            reply[2] &= ~0x04  # AA
            reply[3] |= 0x80  # RA
        return bytes(reply)

    def _forged_reply(self, address, query, fault):
        honest = self.honest_reply(address, query)
        reply = dns.message.from_wire(honest)
        name, rrtype = reply.question[0].name, reply.question[0].rdtype
        zones = [
            zone
            for zone in self.served[address]
            if name.is_subdomain(zone.apex) and (rrtype != DS or name != zone.apex)
        ]
        if not zones:
            return honest
        zone = max(zones, key=lambda zone: len(zone.apex))
        rng = random.Random(f"{fault.seed} {name.canonicalize()} {rrtype}")
        getattr(Forger(reply, zone, self.zones, rng), fault.kind)()
        return reply.to_wire(max_size=65535, want_shuffle=False)


_zone_tree = lru_cache(maxsize=1)(ZoneTree)


def _addresses(rng, number):
    found = [f"192.0.2.{10 * number + 1}", f"192.0.2.{10 * number + 2}", f"2001:db8::{number + 1}"]
    return found[: rng.randint(1, 3)]


def _records(rng, is_healthy):
    records = [
        ("@", "MX 10 Www"),
        ("www", "A 203.0.113.2"),
        ("www", "A 203.0.113.1"),
        ("www", "AAAA 2001:db8:1::1"),
        ("a.b.c", "A 203.0.113.3"),
        ("*.wild", "A 203.0.113.4"),
        ("real.wild", "A 203.0.113.5"),
        ("near", "CNAME www"),
        ("away", f"CNAME {rng.choice(('www', 'Near', 'x.wild'))}.{rng.choice(LEAVES)}"),
        ("chain", f"CNAME away.{rng.choice(LEAVES)}"),
        ("dangling", f"CNAME none.{rng.choice(LEAVES)}"),
        ("*.aliases", f"CNAME www.{rng.choice(LEAVES)}"),
        ("loop", f"CNAME loop.{rng.choice(LEAVES)}"),
        ("home", "CNAME www.own.com."),
        ("moved", f"DNAME {rng.choice(LEAVES)}"),
    ]
    ttls_s = (5, 30, 60, 300, 3600, 200_000) + (() if is_healthy else (0,))
    return [f"{owner} {rng.choice(ttls_s)} {data}" for owner, data in records]


@dataclass(frozen=True)
class ServerFault:
    """The servers at *addresses* misbehave for a *share* of the questions, picked by *seed*."""

    kind: str
    addresses: tuple[str, ...]
    share: float
    seed: int

    def affects(self, address: str, query: bytes) -> bool:
        """Return whether the server at *address* misbehaves for *query*."""
        if address not in self.addresses:
            return False
        asked = query[12 : query.index(0, 12) + 3].lower()
        return random.Random(b"%d %b" % (self.seed, asked)).random() < self.share


class GeneratedHost:
    """A server for `World` that answers from *tree*, unless one of *faults* affects the query."""

    def __init__(self, tree: ZoneTree, address: str, faults: tuple[ServerFault, ...]):
        self._tree, self._address, self._faults = tree, address, faults
        self.delay_s = 0.0

    def answer(self, query, transport):
        """Return the reply to *query*, or None, and set `delay_s` to its round-trip time."""
        fault = next((each for each in self._faults if each.affects(self._address, query)), None)
        kind = fault and fault.kind
        self.delay_s = 0.3125 if kind == "slow" else int(self._address[-1]) / 512
        if kind == "dead":
            return None
        if kind in FORGERIES:
            return self._tree.forged_reply(self._address, query, fault)
        reply = self._tree.honest_reply(self._address, query)
        if kind == "truncated" and transport is UDP:
            return reply[:2] + bytes([reply[2] | 0x02]) + reply[3:]
        if kind == "wrong_id" and transport is UDP:
            return bytes([reply[0] ^ 1]) + reply[1:]
        return reply[:-3] if kind == "malformed" else reply


@dataclass(frozen=True)
class Round:
    """After *wait_s*, clients ask *questions* at the same time, while servers have *faults*."""

    wait_s: int
    questions: tuple[Question, ...]
    faults: tuple[ServerFault, ...]
    is_cd: bool
    is_refresh: bool


class Internet:
    """The Internet of *seed*. A healthy one has no faults, and only everyday questions."""

    def __init__(self, seed: int, *, is_healthy: bool = False):
        self._rng = rng = random.Random(seed)
        self._is_healthy = is_healthy
        self._popular = rng.sample(LEAVES, 2)
        self.tree = _zone_tree(seed // SEEDS_PER_TREE, is_healthy)
        self.settings = self._settings()
        self.own_apex = None
        if rng.random() < 0.25:
            self.own_apex = "own.com." if is_healthy else rng.choice(("own.com.", *LEAVES))
        self.rounds = list(self._rounds())
        together = tuple(self._question() for _ in range(3))
        self.burst = replace(rng.choice(self.rounds), questions=together)
        """A last round with concurrent questions."""

    def hosts(self, faults: tuple[ServerFault, ...]) -> dict[str, GeneratedHost]:
        """Return the servers by address."""
        return {address: GeneratedHost(self.tree, address, faults) for address in self.tree.served}

    def local_data(self):
        """Return the function that answers from the node's own zone, or None if it has none."""
        if self.own_apex is None:
            return None
        cut = f"sub NS ns.sub\nns.sub A {self.tree.addresses['sub.site.com.'][0]}\n"
        view = DictView(zone_from_text(self.own_apex, _OWN_ZONE + cut, 1))
        return partial(find_own_data, view)

    def _settings(self) -> ResolverSettings:
        rng = self._rng
        mode = rng.choice((Mode.RECURSIVE,) * 4 + (Mode.FORWARDING, Mode.FORWARDING, Mode.PARALLEL))
        upstreams = tuple(map(Server, FORWARDERS[: rng.randint(1, 3)]))
        return msgspec.structs.replace(
            self.tree.settings,
            mode=mode,
            upstreams=() if mode is Mode.RECURSIVE else upstreams,
            in_parallel=rng.randint(2, 3),
            falls_back=rng.random() < 0.3,
            routes=(self._route(),) if self._is_rare(0.2) else (),
            negative_anchors=(parse_name(rng.choice(APEXES[1:])),) if self._is_rare(0.1) else (),
            does_ipv6=rng.random() < 0.7,
            minimises_qname=rng.random() < 0.8,
            validates=rng.random() < 0.9,
            synthesizes=rng.random() < 0.7,
            cache=CacheSettings(
                ttl_min_s=rng.choice((0, 0, 120)),
                ttl_max_s=rng.choice((600, 86400)),
                stale_max_s=rng.choice((0, 86400, 86400)),
            ),
        )

    def _is_rare(self, share):
        return not self._is_healthy and self._rng.random() < share

    def _route(self):
        apex, is_stub = self._rng.choice((*self._popular, "com.")), self._rng.random() < 0.5
        addresses = self.tree.addresses[apex] if is_stub else FORWARDERS[-1:]
        return Route(parse_name(apex), tuple(map(Server, addresses)), is_stub)

    def _rounds(self):
        rng, faults = self._rng, ()
        pool = [self._question() for _ in range(8)]
        for number in range(12):
            if self._is_rare(0.3 if number else 0.7):
                faults = tuple(self._fault() for _ in range(rng.randint(0, 3)))
            yield Round(
                wait_s=rng.choice(WAITS_S) if rng.random() < 0.4 else 0,
                questions=(rng.choice(pool),),
                faults=faults,
                is_cd=rng.random() < 0.1,
                is_refresh=rng.random() < 0.15,
            )
        if self._is_rare(0.4):
            yield from self._outage(pool)

    def _outage(self, pool):
        """Yield rounds in which data expires while its servers fail, and then they recover."""
        rng = self._rng
        addresses = (*FORWARDERS, *self.tree.addresses[self._popular[0]])
        faults = (ServerFault(rng.choice(("dead", "lame")), addresses, 1.0, 0),)
        asked = (rng.choice(pool),)
        for wait_s, now in ((61, ()), (rng.choice((301, 3601)), faults), (1, faults), (31, ())):
            yield Round(wait_s, asked, now, is_cd=False, is_refresh=False)

    def _question(self):
        rng = self._rng
        name = rng.choice(RARE_LABELS if self._is_rare(0.15) else LABELS)
        name += rng.choice(self._popular if rng.random() < 0.9 else ("com.", "nowhere."))
        return question(name, rng.choice(RARE_TYPES if self._is_rare(0.15) else TYPES))

    def _fault(self):
        rng = self._rng
        addresses = self.tree.addresses[rng.choice((*APEXES[:4], *self._popular * 2))]
        share = rng.choice((0.4, 1.0))
        if self.settings.upstreams and rng.random() < 0.8:
            addresses, share = FORWARDERS, rng.choice((0.15, 0.4, 1.0))
        affected = tuple(addresses[:1] if rng.random() < 0.4 else addresses)
        kind = rng.choice(FORGERIES + NETWORK_FAULTS)
        return ServerFault(kind, affected, share, rng.getrandbits(16))
