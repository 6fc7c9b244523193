"""Resolves the host names of upstreams, with a resolver of its own that needs no host names.

It asks the servers in `recursion.bootstrap`. Without any, it asks the machine's resolvers other
than this node, and falls back to the root servers. If one of those resolvers forwards to this node,
its question waits for the lookup that is under way, so it ends with the fallback and can't loop.
"""

import ipaddress
import re
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pathlib import Path
from random import Random
from typing import Any, Final

from msgspec.structs import replace

from dns_node.diagnostics.metrics import Counters
from dns_node.resolver.iterator.resolver import Resolver
from dns_node.resolver.pipeline.shared_questions import Questions
from dns_node.resolver.question import Outcome, Question, Server
from dns_node.resolver.settings import Mode, ResolverSettings
from dns_node.resolver.upstreams.datagrams import Datagrams
from dns_node.resolver.upstreams.named_servers import TTL_MAX_S, Found, NamedServers
from dns_node.resolver.upstreams.outgoing_queries import OutgoingQueries
from dns_node.resolver.upstreams.own_addresses import OwnAddresses
from dns_node.resolver.upstreams.random_numbers import RandomBits
from dns_node.resolver.upstreams.streams import Streams
from dns_node.wire.codes import NOERROR, NXDOMAIN, SERVFAIL
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import AAAA, A

RESOLV_CONF: Final = Path("/etc/resolv.conf")

_TYPES: Final = {4: A, 6: AAAA}
_LOOPBACK: Final = {4: "127.0.0.1", 6: "::1"}


class Bootstrap:
    """Looks up the addresses for its `named_servers`. *own* are the addresses of this node, which
    are neither asked nor returned. *report* is called for unexpected exceptions."""

    def __init__(
        self,
        datagrams: Datagrams,
        streams: Streams,
        clock: Any,
        rng: Random,
        own: OwnAddresses,
        counters: Counters,
        report: Callable[[str, BaseException], None],
        resolv_conf: Path = RESOLV_CONF,
    ):
        asks = OutgoingQueries(datagrams, streams, clock)
        self._questions = Questions(asks, clock, counters, report, Outcome(SERVFAIL), None)
        self._clock, self._own, self._resolv_conf = clock, own, resolv_conf
        self._rng = rng
        self._settings = ResolverSettings(Mode.FORWARDING, falls_back=True, validates=False)
        self.named_servers = NamedServers(self._look_up, clock)

    def configure(self, settings: ResolverSettings) -> None:
        """Use *settings* from `bootstrap_settings`. If they differ, look up all names again."""
        if settings != self._settings:
            self._settings = settings
            self.named_servers.clear()

    def stop(self) -> None:
        """Abort all lookups."""
        self._questions.stop()

    def _look_up(self, server: Server, take: Callable[[Found], None]) -> None:
        settings = self._settings
        if not settings.upstreams:
            listed = read_resolv_conf(self._resolv_conf)
            servers = (Server(address, settings.server_port) for address in listed)
            settings = replace(settings, upstreams=tuple(filter(self._may_ask, servers)))
        resolver = Resolver(settings, RandomBits(self._rng), self._is_own)
        for family, rrtype in _TYPES.items():
            if not (settings.does_ipv4 if family == 4 else settings.does_ipv6):
                take(Found(family, ()))
            elif f".{server.address}".endswith(".localhost"):  # RFC 6761 section 6.3
                take(self._usable(server, family, [_LOOPBACK[family]], TTL_MAX_S))
            else:
                question = Question(parse_name(server.address), rrtype)
                on_outcome = partial(self._on_outcome, server, family, take)
                shared = self._questions.open(question, False, on_outcome)
                self._questions.begin(shared, resolver.resolve(question, self._clock.seconds()))

    def _on_outcome(
        self, server: Server, family: int, take: Callable[[Found], None], outcome: Outcome, _: Any
    ) -> None:
        if outcome.rcode != NOERROR:
            is_denied = outcome.rcode == NXDOMAIN
            take(Found(family, None, reason="does not exist" if is_denied else "can't be resolved"))
            return
        addresses = [
            str(ipaddress.ip_address(rdata))
            for owned in outcome.answer
            if owned.rrset.rrtype == _TYPES[family]
            for rdata in owned.rrset.rdatas
        ]
        take(self._usable(server, family, addresses, outcome.ttl_s))

    def _usable(self, server: Server, family: int, addresses: list[str], ttl_s: float) -> Found:
        if any(ipaddress.ip_address(each).is_unspecified for each in addresses):
            return Found(family, None, reason="is blocked by the resolver that looks it up")
        others = tuple(each for each in addresses if (each, server.port) not in self._own)
        is_own = addresses and not others
        return Found(family, others, ttl_s, "is this node itself" if is_own else "")

    def _may_ask(self, server: Server) -> bool:
        settings = self._settings
        is_allowed = settings.does_ipv6 if ":" in server.address else settings.does_ipv4
        return is_allowed and not self._is_own(server)

    def _is_own(self, server: Server) -> bool:
        return (server.address, server.port) in self._own


def read_resolv_conf(path: Path) -> list[str]:
    """Return the addresses of the name servers in the file at *path*; [] if it can't be read."""
    found = []
    with suppress(OSError):
        text = path.read_text("utf-8", "replace")
        for word in re.findall(r"^nameserver[ \t]+([^\s#;]+)", text, re.MULTILINE):
            with suppress(ValueError):
                found.append(str(ipaddress.ip_address(word)))
    return found
