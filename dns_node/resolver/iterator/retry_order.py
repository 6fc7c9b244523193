"""Chooses the server for a retry, and ranks servers by the final results of their responses.

Servers of one host or one provider tend to fail together. The DNS does not name providers, but
their servers have similar names, such as ``ns-1.cloud-7.com`` and ``ns-2.cloud-9.net``.
"""

import re
from collections.abc import Collection, Iterable
from functools import cache, partial
from typing import Final

from dns_node.resolver.iterator.resolution_state import ResolutionState
from dns_node.resolver.upstreams.delegation import Delegation
from dns_node.resolver.upstreams.ignored_queries import ADDRESS_QUERIES
from dns_node.resolver.upstreams.name_servers import NameServer
from dns_node.wire.rrset import WireName

SAME_HOST: Final = 2.0
_WORD: Final = re.compile(rb"[a-z]{3,}")


def similarity(name: WireName, others: Collection[WireName]) -> float:
    """Return the largest share of words that the name of a server has in common with one of
    *others*, or `SAME_HOST` if it is among them."""
    if name in others:
        return SAME_HOST
    own = set(_WORD.findall(name))
    theirs = (set(_WORD.findall(other)) for other in others)
    return max((len(own & each) / (len(own | each) or 1) for each in theirs), default=0.0)


class RetryOrder:
    """The order of the servers of *delegation*, after those in *failed* were of no use."""

    def __init__(
        self, state: ResolutionState, delegation: Delegation, failed: Iterable[NameServer]
    ):
        self._state = state
        self._delegation = delegation
        addresses = state.resolver.addresses_of(delegation, state.now_s)
        servers = state.resolver.servers_at(addresses)
        self._names = dict(zip(servers, addresses.values(), strict=True))
        self._hosts: dict[WireName, list[NameServer]] = {}
        for server, name in self._names.items():
            self._hosts.setdefault(name, []).append(server)
        self._history = cache(partial(state.resolver.history.rank, delegation.apex))
        self._failed_names = {self._names[each] for each in failed if each in self._names}

    def best(self, servers: list[NameServer], *, prefers_far: bool) -> NameServer:
        """Return the most promising of *servers*. Among equals, that is the nearest one, or with
        *prefers_far* the farthest."""

        def key(server: NameServer) -> tuple[float, ...]:
            # An address that was never asked is as far away as its host.
            distance_s = (
                min(each.expected_s for each in self._host_of(server)) if prefers_far else 0.0
            )
            return *self._rank(server), -distance_s, server.expected_s

        return min(servers, key=key)

    def needs_lookup(self, best: NameServer) -> bool:
        """Return whether a name server without a known address is more promising than *best*."""
        names = self._state.resolver.unresolved_names(self._delegation, self._state.now_s)
        rank = self._rank(best)
        return any((0, 0.0, similarity(name, self._failed_names)) < rank for name in names)

    def _host_of(self, server: NameServer) -> list[NameServer]:
        """Return the servers with the same name as *server*, including itself."""
        return self._hosts[self._names[server]] if server in self._names else [server]

    def _rank(self, server: NameServer) -> tuple[int, float, float]:
        history = self._history(server) or max(map(self._history, self._host_of(server)))
        name = self._names.get(server)
        return server.timeouts, history, similarity(name, self._failed_names) if name else 0.0


def note_better_server(
    state: ResolutionState,
    delegation: Delegation,
    winner: NameServer,
    losers: Collection[NameServer],
    kind: int = ADDRESS_QUERIES,
) -> None:
    """Record that *winner* has given a good result where the responses of *losers* were useless.
    So the fault is in those servers, and not in the name."""
    for loser in set(losers) - {winner} if losers else ():
        state.resolver.history.note_success(delegation.apex, winner)
        if delegation.is_forwarder:  # It serves all zones, so it must stay at hand.
            loser.read_shared()
            loser.demote()
            loser.write_shared()
        else:
            loser.note_lame(delegation.apex, state.now_s, kind)
