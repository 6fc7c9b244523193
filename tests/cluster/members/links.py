"""Links on the loopback interface, and waiting for their callbacks."""

from collections.abc import Callable
from typing import Any

from cryptography.hazmat.primitives.asymmetric import ec
from twisted.internet import reactor
from twisted.internet.defer import Deferred
from twisted.internet.task import LoopingCall
from twisted.trial.unittest import TestCase

from dns_node.cluster.members.hello import Peer
from dns_node.cluster.members.node_key import NodeKey
from dns_node.cluster.members.peer_links import LinkCallbacks, PeerLinks
from dns_node.store.layout import STORE_SCHEMA
from tests.end_to_end.ports import free_ports
from tests.worlds import WORLD

DEADLINE_S = 60.0


async def until(is_so: Callable[[], Any], what: str = "") -> None:
    """Return when *is_so()* is true; raises AssertionError after `DEADLINE_S`."""
    if is_so():
        return
    looking = LoopingCall(lambda: looking.stop() if is_so() else None)
    ended = looking.start(0.005)
    timer = reactor.callLater(DEADLINE_S, looking.stop)
    await ended
    if timer.active():
        timer.cancel()
        return  # A thread or the clock may have made it false again.
    assert is_so(), what or "it did not become so in time"


def new_key() -> NodeKey:
    """Return a new key."""
    return NodeKey(ec.generate_private_key(ec.SECP256R1()))


class Link:
    """Links that record their callbacks in `events`.  Tests may set `admit` and `on_request`."""

    def __init__(self, node: str, key: Any = None, listen: str = "127.0.0.1:0", **hello: Any):
        self.node = node
        self.hello = {"node": node, "role": "voter", "reads": STORE_SCHEMA, **hello}
        self.key = key or new_key()
        self.events: list[tuple[str, str]] = []
        self.frames: list[tuple[str, bytes]] = []
        self.arriving: list[str] = []
        self.refusals: list[tuple[str, str]] = []
        self.admit = lambda peer, kind: None
        self.on_request = lambda kind, channel: channel.close()
        self.callbacks = LinkCallbacks(
            on_connected=self._note("up"),
            on_disconnected=self._note("down"),
            on_hello=lambda peer: None,
            on_frame=lambda peer, octets: self.frames.append((peer.node, octets)),
            on_partial_frame=lambda peer: self.arriving.append(peer.node),
            on_request=lambda kind, channel: self.on_request(kind, channel),
            on_refused=lambda who, refusal: self.refusals.append((who, refusal.code)),
            admit=lambda peer, kind: self.admit(peer, kind),
            is_needed=lambda peer: False,
        )
        self.transport = PeerLinks(
            reactor, listen, lambda: self.hello, self.key, self.callbacks, WORLD.rng
        )

    def _note(self, event: str) -> Callable[[Peer], None]:
        return lambda peer: self.events.append((event, peer.node))

    @property
    def connected(self) -> set[str]:
        """Return the ids of the connected peers."""
        return set(self.transport.peers())


class LinkCase(TestCase):
    """A test with some links, which are stopped at its end."""

    timeout = 120

    async def link(self, node: str, **settings: Any) -> Link:
        """Return a started link."""
        link = Link(node, **settings)
        await link.transport.start()
        self.addCleanup(link.transport.stop)
        return link

    async def connected_pair(self, **settings: Any) -> tuple[Link, Link]:
        """Return two links that are connected to each other."""
        low, high = await self.link("0", **settings), await self.link("1", **settings)
        introduce(low, high)
        await until(lambda: low.connected and high.connected)
        return low, high


def introduce(*links: Link) -> None:
    """Tell each of *links* the addresses of the others."""
    where = {link.node: (link.transport.location,) for link in links}
    for link in links:
        link.transport.set_peers(where)


def free_locations(count: int) -> list[str]:
    """Return *count* free loopback addresses."""
    return [f"127.0.0.1:{port}" for port in free_ports(count)]


def coroutine(method: Any) -> Any:
    """Turn a coroutine method into a test method."""

    def run(self: Any, *arguments: Any) -> Deferred[None]:
        return Deferred.fromCoroutine(method(self, *arguments))

    run.__name__ = method.__name__
    run.__doc__ = method.__doc__
    return run
