"""The links to the other nodes: one live connection per peer, ordered frames, side connections.

Every connection uses mutual TLS 1.3; `LinkCallbacks.admit` decides which keys to accept. Everything
runs in the reactor's thread and nothing blocks. Callbacks are never made from within `send`. Frames
are opaque octets here. An unauthenticated peer can only occupy a bounded amount of memory,
increment counters and cause log messages.
"""

import random
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from msgspec.structs import replace
from OpenSSL import SSL
from twisted.internet.defer import Deferred, DeferredList, maybeDeferred, succeed
from twisted.internet.protocol import Factory
from twisted.python.failure import Failure

from dns_node.cluster.members.clones import Clones, is_other_instance
from dns_node.cluster.members.hello import (
    TOO_OLD,
    Hello,
    Peer,
    PeerRefusal,
    evaluate_hello,
    is_newer_kept,
)
from dns_node.cluster.members.hello_exchange import HelloExchange
from dns_node.cluster.members.link_sockets import LinkCredentials, listen
from dns_node.cluster.members.location import join_location, split_location
from dns_node.cluster.members.peer_connection import PeerConnection
from dns_node.cluster.members.peer_dialers import Locations, PeerDialers
from dns_node.cluster.members.side_channel import ChannelClosedError, SideChannel
from dns_node.cluster.members.side_connections import SideConnections
from dns_node.cluster.members.unauthenticated_peers import (
    UnauthenticatedPeers,
    address_of,
    network_of,
)
from dns_node.cluster.replication.peer_faults import PeerFaults
from dns_node.cluster.replication.ticker import Ticker

PEERS_MAX = 256
TICK_S = 1.0
INSTANCE_OCTETS = 16


class _ConnectionFactory(Factory):
    noisy = False

    def __init__(
        self, owner: PeerLinks, node: str | None = None, kind: str = "raft", token: str = ""
    ) -> None:
        self._make = lambda: owner.make_connection(node, kind, token)

    def buildProtocol(self, addr: Any) -> PeerConnection:
        """Return the protocol of one new connection."""
        return self._make()


@dataclass(frozen=True, slots=True, kw_only=True)
class LinkCallbacks:
    """Callbacks through which `PeerLinks` reports events to its owner and asks for decisions."""

    on_connected: Callable[[Peer], None]
    on_disconnected: Callable[[Peer], None]
    """`on_connected` and `on_disconnected` alternate for each node id. When a connection is
    replaced, the older one is reported as disconnected first."""
    on_hello: Callable[[Peer], None]
    """A connected peer has sent a new hello."""
    on_frame: Callable[[Peer, bytes], None]
    """Frames come in the order of sending, and never after `on_disconnected`."""
    on_partial_frame: Callable[[Peer], None]
    """A part of a frame has arrived. On a slow link, the rest may take seconds."""
    on_request: Callable[[str, SideChannel], Any]
    """Called with the kind and the channel when a peer has opened a side connection, such as one
    for a snapshot. May be a coroutine function."""
    on_refused: Callable[[str, PeerRefusal], None]
    """The peer with the given fingerprint has refused this node."""
    admit: Callable[[Peer, str], PeerRefusal | None]
    """Returns why the peer may not open a connection of the given kind, or None."""
    is_needed: Callable[[Peer], bool]
    """Returns whether the peer is exempt from the limit on the total number of connections."""


class PeerLinks:
    """Accepts connections, dials peers and carries frames.

    *location* is the address at which other nodes reach this node ('host:port', port 0 for any). It
    is also the address to listen on, unless *listen_at* is given. *hello* returns this node's
    values for the fields of `Hello`, at least ``node``. *key* authenticates this node. ``counts``
    counts events by name, for the metrics.
    """

    def __init__(
        self,
        reactor: Any,
        location: str,
        hello: Callable[[], dict[str, Any]],
        key: LinkCredentials,
        callbacks: LinkCallbacks,
        rng: random.Random,
        listen_at: str = "",
    ) -> None:
        self.reactor = reactor
        self.key = key
        self.hello_exchange = HelloExchange(hello, key.fingerprint)
        self.faults = PeerFaults(reactor)
        self.counts = self.faults.counts
        self.clones = Clones(reactor.seconds)
        self.too_old: dict[str, str] = {}
        """The refusal of each member whose release was too old at its latest connection."""
        self._instance = rng.randbytes(INSTANCE_OCTETS)
        self._linked_since_s = 0.0
        self._callbacks = callbacks
        self._listen, self._is_here = listen_at or location, listen_at in ("", location)
        self._port: Any = None
        self._location = location
        self._unauthenticated = UnauthenticatedPeers(rng.randrange)
        self._hosts: dict[str, str] = {}
        """The host from which each member last connected."""
        self._numbers = 0
        self._is_stopped = False
        self._connections: dict[int, PeerConnection] = {}
        self._live: dict[str, PeerConnection] = {}
        self._sides = SideConnections(self.faults)
        self._dialing = PeerDialers(
            reactor,
            key,
            lambda node: _ConnectionFactory(self, node),
            lambda: self.counts.update(dials=1),
            rng,
        )
        self._ended: Deferred[None] | None = None
        self._ticking = Ticker.every(TICK_S, reactor, self._tick)

    # Starting and stopping

    def start(self) -> Deferred[None]:
        """Listen, and start the timers.  The Deferred fails with InputError when the address is not
        available."""
        self._ticking.start()
        if self._port is not None:
            return succeed(None)
        port = listen(self.reactor, self._listen, _ConnectionFactory(self), self.key)
        return port.addCallback(self._listening)

    def start_timers(self) -> None:
        """Start only the timers, for a node that dials but does not listen."""
        self._ticking.start()

    @property
    def is_listening(self) -> bool:
        """Whether the port is open."""
        return self._port is not None

    def close_port(self) -> None:
        """Stop listening until `start`; existing connections stay."""
        port, self._port = self._port, None
        if port is not None:
            port.stopListening()

    @property
    def location(self) -> str:
        """The 'host:port' where others reach this node, with the real port if 0 was given."""
        return self._location

    def stop(self) -> Deferred[None]:
        """Close everything.  The Deferred fires when the last connection has ended.  Callbacks for
        connected peers are made before this returns, and none afterwards."""
        if self._is_stopped:
            return succeed(None)
        self._is_stopped = True
        self._ticking.stop()
        self._dialing.stop()
        waits = [maybeDeferred(self._port.stopListening)] if self._port is not None else []
        for connection in list(self._live.values()):
            self._leave(connection)
        for connection in list(self._connections.values()):
            connection.abort()
        if self._connections:
            self._ended = Deferred()
            waits.append(self._ended)
        return DeferredList(waits).addCallback(lambda _: None)

    # Called by the users of the links

    def set_peers(self, peers: Locations) -> None:
        """From now on, dial exactly these *peers*; an entry for this node is ignored.  Existing
        connections stay."""
        if not self._is_stopped:
            ours = self.hello_exchange.hello_fields()
            self._dialing.set_peers(
                peers, ours["node"], ours.get("role", ""), self._live.__contains__
            )

    def send(self, node: str, octets: bytes) -> bool:
        """Send one frame of at most 8 MiB to *node*.  Return False when it was dropped, because
        *node* is not connected or more than 8 MiB are queued for it."""
        connection = self._live.get(node)
        if connection is None:
            return False
        if not connection.send(octets):
            self.counts["frames_dropped"] += 1
            return False
        self.counts["frames_sent"] += 1
        self.counts["octets_sent"] += len(octets)
        return True

    def peers(self) -> dict[str, Peer]:
        """Return the connected peers by node id."""
        return {node: connection.peer for node, connection in self._live.items() if connection.peer}

    def probe(self, node: str) -> Callable[[], bool]:
        """Ask the connected peer *node* for a sign of life. Return a function that tells whether
        one has arrived."""
        connection = self._live[node]
        before = connection.received_octets
        connection.request_echo(b"probe")
        return lambda: connection.received_octets > before

    def channels(self) -> list[SideChannel]:
        """Return the open side connections: the short-lived ones for snapshots, joins and other
        requests outside Raft."""
        return self._sides.channels()

    def send_hello(self) -> None:
        """Send a new hello on each link, after this node's state has changed. That includes the
        links whose first hello is still unanswered."""
        dialed = (each for each in self._connections.values() if each.dialed_node is not None)
        waiting = [each for each in dialed if each.fingerprint and each.peer is None]
        for connection in (*self._live.values(), *waiting):
            if connection.kind == "raft":
                connection.send_hello()

    def refuse(self, node: str, code: str, text: str) -> None:
        """Send *node* a refusal and disconnect it. `admit` must reject its later connections."""
        connection = self._live.get(node)
        if connection is not None:
            self._leave(connection)
            connection.refuse(PeerRefusal(code, text))

    def stand_by(self) -> None:
        """Disconnect all peers and stay away from them, because this machine is a clone."""
        self.clones.stand_by()
        for connection in list(self._live.values()):
            self._leave(connection)
            connection.abort()

    async def request(
        self, kind: str, location: str, node: str | None = None, token: str = ""
    ) -> SideChannel:
        """Open a side connection of *kind* to *location*, and return its channel once both sides
        have accepted.  *node* is the expected node (None: any), *token* the join token.

        Raises ChannelClosedError with the peer's refusal, or when the peer can't be reached.
        """
        factory = _ConnectionFactory(self, node or "", kind, token)
        try:
            connection: PeerConnection = await self._dialing.connect(location, factory)
        except Exception as error:
            raise ChannelClosedError(f"{location} can't be reached: {error}") from error
        return await self._sides.dialed(connection)

    def our_hello(self, connection: PeerConnection) -> Hello:
        """Return the message with which this node introduces itself on *connection*."""
        kind = connection.kind
        if kind == "raft" and self.clones.is_on_standby:
            self.clones.note_contact()
            kind = "standby"
        hello = self.hello_exchange.hello_to(
            connection.fingerprint, kind, connection.token, self._location
        )
        linked_s = self.reactor.seconds() - self._linked_since_s if self._live else 0.0
        return replace(hello, instance=self._instance, linked_ms=max(0, int(linked_s * 1000)))

    # Called by the connections (`ConnectionOwner`)

    def make_connection(
        self, node: str | None, kind: str = "raft", token: str = ""
    ) -> PeerConnection:
        """Return the protocol for a new connection."""
        self._numbers += 1
        return PeerConnection(self, self._numbers, node, kind, token)

    def connection_made(self, connection: PeerConnection) -> None:
        """Register the connection; a new unknown peer may displace another one."""
        if self._is_stopped:
            connection.abort()
        self._connections[connection.number] = connection
        if connection.dialed_node is None:
            evicted = self._unauthenticated.add(connection.number, connection.host)
            if evicted is not None and evicted in self._connections:
                self.counts["strangers_pushed_out"] += 1
                self._connections[evicted].abort()

    def may_start_handshake(self, connection: PeerConnection) -> bool:
        """Return whether to begin the TLS handshake of an unknown peer; if not, end its
        connection."""
        if self._unauthenticated.may_start_handshake(connection.number):
            return True
        self.report(connection, "handshakes_refused", "started too many handshakes")
        connection.abort()
        return False

    def connection_lost(self, connection: PeerConnection, reason: Failure) -> None:
        """Forget the connection, notify its users, and dial again."""
        self._connections.pop(connection.number, None)
        self._unauthenticated.remove(connection.number)
        if reason.check(SSL.Error):
            what = f"failed the handshake (mutual TLS 1.3): {reason.value}"
            self.report(connection, "tls_failed", what)
        self._leave(connection)
        self._sides.ended(connection, f"the connection has ended: {reason.getErrorMessage()}")
        if connection.kind == "raft":
            self._dialing.failed(connection.dialed_node)
        if self._ended is not None and not self._connections:
            ended, self._ended = self._ended, None
            ended.callback(None)

    def hello_received(self, connection: PeerConnection, theirs: Hello) -> None:
        """Accept or refuse the peer.  A later hello from an accepted peer updates its
        description."""
        # The dialing side determines the purpose of the connection.
        is_dialed = connection.dialed_node is not None
        kind = connection.kind if is_dialed else theirs.kind
        if kind == "standby":
            kind = "raft"
        peer = self.hello_exchange.peer(theirs, connection.fingerprint, connection.address)
        refusal = self._evaluate_key(peer, kind, is_dialed) or evaluate_hello(
            self.our_hello(connection), theirs, connection.dialed_node or None
        )
        if connection.peer is not None and refusal is None:
            self._on_later_hello(connection, peer)
            return
        refusal = refusal or self._check_capacity(peer, kind)
        if refusal is not None:
            if refusal.code == TOO_OLD and kind == "raft":
                self.too_old[peer.node] = refusal.text
            self._refuse(connection, theirs, refusal)
            return
        self._unauthenticated.remove(connection.number)
        if kind == "raft" and not self._resolve_instances(connection, peer, theirs):
            connection.close()
            return
        if not is_dialed:
            connection.send_hello()
        if kind == "raft":
            self._join(connection, peer)
        else:
            connection.accept(peer)
            self._sides.accepted(connection, kind, self._callbacks.on_request)

    def data_received(self, connection: PeerConnection, octets: bytes) -> None:
        """Pass on one frame; frames on a connection that has been replaced are ignored."""
        peer = connection.peer
        if (channel := self._sides.channel(connection)) is not None:
            channel.frame_received(octets)
        elif peer is not None and self._live.get(peer.node) is connection:
            self.counts["frames_received"] += 1
            self.counts["octets_received"] += len(octets)
            self._callbacks.on_frame(peer, octets)

    def data_arriving(self, connection: PeerConnection) -> None:
        """Report that a part of a frame has arrived on the live connection to a peer."""
        peer = connection.peer
        if peer is not None and self._live.get(peer.node) is connection:
            self._callbacks.on_partial_frame(peer)

    def refused(self, connection: PeerConnection, refusal: PeerRefusal) -> None:
        """Log that the peer has refused this node, end any side channel on *connection*, and call
        the `on_refused` callback."""
        who = self._name_of(connection)
        # The advice to a removed node is wrong for an edge that can rejoin by itself.
        text = refusal.text.partition(";")[0] if refusal.code == "removed" else refusal.text
        self.faults.report("refused_us", who, f"refused this node: {text!r}")
        self._sides.ended(connection, refusal.text)
        self._callbacks.on_refused(connection.fingerprint, refusal)

    def report(self, connection: PeerConnection, name: str, what: str) -> None:
        """Increment the fault counter *name*, and log *what* the peer did to get disconnected."""
        what = f"{what}; the connection is closed"
        self.faults.report(name, self._name_of(connection), what)

    # Listening and dialing

    def _listening(self, port: Any) -> None:
        self._port = port
        if self._is_stopped:
            port.stopListening()
            return
        if self._is_here:
            self._location = join_location(split_location(self._listen)[0], port.getHost().port)

    def _tick(self) -> None:
        hosts = [location.rpartition(":")[0].strip("[]") for location in self._dialing.locations()]
        self._hosts |= {node: connection.host for node, connection in self._live.items()}
        hosts += self._hosts.values()
        self._unauthenticated.homes = frozenset([*map(address_of, hosts), *map(network_of, hosts)])
        self._unauthenticated.tick()
        for connection in list(self._connections.values()):
            connection.tick()

    # Accepting and disconnecting

    def _evaluate_key(self, peer: Peer, kind: str, is_dialed: bool) -> PeerRefusal | None:
        if peer.fingerprint == self.key.fingerprint:
            return PeerRefusal("self", f"node {peer.node} has reached itself; check its raft_loc")
        if kind == "join" and is_dialed:
            # The peer is authenticated later: its welcome must prove that its cluster issued the
            # token.
            return None
        return self._callbacks.admit(peer, kind)

    def _resolve_instances(self, connection: PeerConnection, peer: Peer, theirs: Hello) -> bool:
        """Return whether *connection* may become the link to *peer*. If another process with the
        same key is connected and still runs, refuse one of the two (see `clones`)."""
        if self.clones.is_on_standby:
            return False
        wants_link = theirs.kind != "standby"
        connection.linked_since_s = self.reactor.seconds() - theirs.linked_ms / 1000
        older = self._live.get(peer.node)
        if older is None or older.peer is None or older.is_overdue:
            return wants_link
        if not is_other_instance(peer, older.peer):
            return wants_link
        if peer.instance not in older.echoes:
            # Other traffic proves nothing: a process may have sent it just before it ended.
            older.request_echo(peer.instance)
            return False
        if wants_link and connection.linked_since_s < older.linked_since_s:
            self._refuse(older, theirs, self.clones.refuse(older.peer, kept=peer))
            return True
        self._refuse(connection, theirs, self.clones.refuse(peer, kept=older.peer))
        return False

    def _join(self, connection: PeerConnection, peer: Peer) -> None:
        if not self._live:
            self._linked_since_s = self.reactor.seconds()
        older = self._live.get(peer.node)
        if older is not None:
            assert older.peer is not None
            is_same_key = older.peer.fingerprint == peer.fingerprint
            if (
                is_same_key
                and older.peer.instance == peer.instance
                and not is_newer_kept(
                    self.hello_exchange.hello_fields()["node"],
                    peer.node,
                    newer=(connection.number, connection.dialed_node is not None),
                    older=(older.number, older.dialed_node is not None),
                )
            ):
                self.counts["duplicates"] += 1
                connection.abort()
                return
            self._leave(older)
            older.abort()
        connection.accept(peer)
        self._live[peer.node] = connection
        self.too_old.pop(peer.node, None)
        self._dialing.connected(peer.node)
        self.counts["connected"] += 1
        self._callbacks.on_connected(peer)

    def _leave(self, connection: PeerConnection) -> None:
        peer = connection.peer
        if peer is None or self._live.get(peer.node) is not connection:
            return
        del self._live[peer.node]
        self.clones.forget(peer.node)
        self._dialing.disconnected(peer.node)
        self._callbacks.on_disconnected(peer)

    def _on_later_hello(self, connection: PeerConnection, peer: Peer) -> None:
        assert connection.peer is not None
        if self._live.get(peer.node) is connection:
            connection.peer = peer
            self._callbacks.on_hello(peer)
        elif self._sides.channel(connection) is None:
            connection.abort()

    def _check_capacity(self, peer: Peer, kind: str) -> PeerRefusal | None:
        if kind == "raft":
            is_full = len(self._live) >= PEERS_MAX and peer.node not in self._live
            is_full = is_full and not self._callbacks.is_needed(peer)
        else:
            is_full = not self._sides.has_capacity_for(peer, self._callbacks.is_needed(peer))
        return PeerRefusal("busy", "too many connections; try again later") if is_full else None

    def _refuse(self, connection: PeerConnection, theirs: Hello, refusal: PeerRefusal) -> None:
        who = f"node {theirs.node} at {connection.address}"
        what = refusal.text.partition(";")[0]  # the rest is advice for the peer
        self.faults.report(f"refused_{refusal.code}", who, f"is refused: {what}")
        self._sides.ended(connection, refusal.text)
        self._leave(connection)
        connection.refuse(refusal)

    # Texts

    def _name_of(self, connection: PeerConnection) -> str:
        node = connection.peer.node if connection.peer else connection.dialed_node
        return f"node {node} at {connection.address}" if node else connection.address
