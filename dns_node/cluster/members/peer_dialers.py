"""The peers that this node dials: one `Dialer` each, and the attempts in progress."""

import random
from collections.abc import Callable
from functools import partial
from typing import Any

from twisted.internet.defer import Deferred
from twisted.internet.protocol import Factory
from twisted.logger import Logger

from dns_node.cluster.members.hello import id_order
from dns_node.cluster.members.link_sockets import LinkCredentials, connect
from dns_node.diagnostics.backoff import backoff_s

BACK_OFF_MIN_S = 0.1
BACK_OFF_MAX_S = 2.0
TIMEOUT_S = 3.0
Locations = dict[str, tuple[str, ...]]
"""Maps each node id to its possible addresses ('host:port'), the likeliest first. An address is
only a hint: the node that answers there must still authenticate with its key."""

DIALS_ALL = ("learner", "edge", "joiner")
"""Nodes with these roles dial every peer at once: the others may not know their addresses yet."""

log = Logger(namespace="dns_node.cluster")


def back_off_s(attempt: int, rng: random.Random) -> float:
    """Return how long to wait before dial number *attempt* + 1 (0 is the first).  The delay doubles
    from 0.1 s to 2 s and is shortened by a random amount of up to half, so that nodes don't dial in
    step."""
    return backoff_s(attempt, BACK_OFF_MIN_S, BACK_OFF_MAX_S) * (1 - rng.random() / 2)


class Dialer:
    """Keeps dialing one peer, trying its *locations* in turn, until it is connected.

    *dial(location)* starts one attempt, and the owner reports the result by calling `failed` or
    `connected`. After a disconnection, the first location is tried first again.

    *timeout_s* delays the first attempt. Of two nodes, the one with the smaller id waits this long,
    so it dials only if the other node can't get through (because of an outdated address, or a
    firewall that is open in one direction only).
    """

    def __init__(
        self,
        reactor: Any,
        rng: random.Random,
        locations: tuple[str, ...],
        dial: Callable[[str], None],
        timeout_s: float,
    ) -> None:
        self.locations = locations
        self.timeout_s = timeout_s
        self._reactor = reactor
        self._rng = rng
        self._dial = dial
        self._attempt = 0
        self._call: Any = None
        self._is_stopped = False
        self._is_dialing = False
        self._is_connected = False
        self._schedule(timeout_s)

    def connected(self) -> None:
        """Stop dialing: the peer is connected, no matter which side dialed."""
        self._is_dialing = False
        self._is_connected = True
        self._attempt = 0
        self._cancel()

    def disconnected(self) -> None:
        """Schedule a new attempt, because the peer has disconnected."""
        self._is_connected = False
        self._schedule(max(self.timeout_s, back_off_s(0, self._rng)))

    def failed(self) -> None:
        """Back off and retry, because an attempt ended before the peer was accepted."""
        if not self._is_dialing:
            return
        self._is_dialing = False
        if not self._is_connected:
            self._attempt += 1
            self._schedule(back_off_s(self._attempt, self._rng))

    def stop(self) -> None:
        """Stop dialing for good."""
        self._is_stopped = True
        self._cancel()

    def _schedule(self, delay_s: float) -> None:
        self._cancel()
        if not self._is_stopped and not self._is_connected and not self._is_dialing:
            self._call = self._reactor.callLater(delay_s, self._fire)

    def _fire(self) -> None:
        self._call = None
        self._is_dialing = True
        self._dial(self.locations[self._attempt % len(self.locations)])

    def _cancel(self) -> None:
        if self._call is not None and self._call.active():
            self._call.cancel()
        self._call = None


class PeerDialers:
    """Manages the outbound connection attempts to all peers.

    *make_factory(node)* returns the factory for a connection to *node*; *on_dial* is called for
    every attempt.
    """

    def __init__(
        self,
        reactor: Any,
        key: LinkCredentials,
        make_factory: Callable[[str], Factory],
        on_dial: Callable[[], None],
        rng: random.Random,
    ) -> None:
        self._reactor, self._key = reactor, key
        self._make_factory, self._on_dial = make_factory, on_dial
        self._rng = rng
        self._dialers: dict[str, Dialer] = {}
        self._dials: set[Deferred[Any]] = set()
        self._said: set[tuple[str, str]] = set()

    def locations(self) -> list[str]:
        """Return the addresses of the peers that this node dials."""
        return [at for dialer in self._dialers.values() for at in dialer.locations]

    def set_peers(
        self, peers: Locations, node: str, role: str, is_connected: Callable[[str], bool]
    ) -> None:
        """Replace the set of peers to dial with *peers*. *node* and *role* are this node's id and
        role, which decide whether it dials first."""
        wanted = {peer: locations for peer, locations in peers.items() if peer != node}
        for peer in list(self._dialers):
            if wanted.get(peer) != self._dialers[peer].locations:
                self._dialers.pop(peer).stop()
        for peer, locations in wanted.items():
            if peer in self._dialers:
                continue
            is_first = role in DIALS_ALL or id_order(node) > id_order(peer)
            self._dialers[peer] = Dialer(
                self._reactor,
                self._rng,
                locations,
                partial(self._dial, peer),
                0.0 if is_first else TIMEOUT_S,
            )
            if is_connected(peer):
                self._dialers[peer].connected()

    def connected(self, peer: str) -> None:
        """Stop dialing *peer*: it is connected."""
        if peer in self._dialers:
            self._dialers[peer].connected()

    def disconnected(self, peer: str) -> None:
        """Dial *peer* again soon."""
        if peer in self._dialers:
            self._dialers[peer].disconnected()

    def failed(self, peer: str | None) -> None:
        """Note that an attempt to reach *peer* ended before it was accepted."""
        if peer in self._dialers:
            self._dialers[peer].failed()

    def connect(self, location: str, factory: Factory) -> Deferred[Any]:
        """Return a Deferred of the protocol that connects to *location*."""
        dial = connect(self._reactor, location, factory, self._key)
        self._dials.add(dial)

        def ended(result: Any) -> Any:
            self._dials.discard(dial)
            return result

        return dial.addBoth(ended)

    def stop(self) -> None:
        """Stop dialing, and cancel attempts in progress."""
        for dialer in self._dialers.values():
            dialer.stop()
        self._dialers.clear()
        for dial in list(self._dials):
            dial.cancel()

    def _dial(self, peer: str, location: str) -> None:
        self._on_dial()
        self._log_fallback_address(peer, location)
        dial = self.connect(location, self._make_factory(peer))
        dial.addErrback(lambda _: self.failed(peer))

    def _log_fallback_address(self, peer: str, location: str) -> None:
        """Log, once per address, that a peer is being dialed at an address other than the one in
        the member table."""
        first = self._dialers[peer].locations[0]
        if location == first or (peer, location) in self._said:
            return
        self._said.add((peer, location))
        log.info(
            "node {peer} is not reachable at {first}; also trying its configured "
            "address {location}",
            peer=peer,
            first=first,
            location=location,
        )
