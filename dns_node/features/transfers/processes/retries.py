"""What the exchange process remembers in order to recognize the retry of an update."""

from concurrent.futures import Future
from hashlib import sha256
from typing import Final

from cachetools import FIFOCache

from dns_node.features.transfers.processes.messages import RelayedRequest
from dns_node.system.world import World
from dns_node.wire.transport import TCP, TLS

RETRY_S: Final = 60
UPDATES_MAX: Final = 1000


class SignedOriginals:
    """The rcodes of the last `UPDATES_MAX` admitted updates with a signature, for `RETRY_S`. An
    update is identified by its sender's *address*, and by its *octets* without the signature.

    Go's DNS library takes the TSIG record out of a message when it sends it, so Terraform's retry
    after a timeout is unsigned. REFUSED would be the wrong reply, because the signed original is
    applied. The retry itself never changes anything.
    """

    def __init__(self, world: World):
        self._world = world
        self._rcodes: FIFOCache[tuple[str, bytes], tuple[int, Future[int]]] = FIFOCache(UPDATES_MAX)

    def add(self, address: str, octets: bytes, now_s: int) -> Future[int]:
        """Note an update. The caller must set its rcode as the result of the returned future."""
        rcode: Future[int] = self._world.new_future()
        self._rcodes[address, sha256(octets).digest()] = now_s, rcode
        return rcode

    def find(self, address: str, octets: bytes, now_s: int) -> Future[int] | None:
        """Return the rcode of the update that an unsigned one repeats, or None if there is none."""
        added_s, rcode = self._rcodes.get((address, sha256(octets).digest()), (now_s, None))
        return rcode if abs(now_s - added_s) <= RETRY_S else None


class ReceivedReplies:
    """The last `UPDATES_MAX` updates that were answered on an open TCP connection. Their clients
    have the reply, so they have no reason to retry."""

    def __init__(self) -> None:
        self._is_received: FIFOCache[tuple[str, bytes], bool] = FIFOCache(UPDATES_MAX)

    def begin(self, request: RelayedRequest) -> bool:
        """Note that *request* has arrived, and return whether it may be a retry."""
        key = _key_of(request)
        is_received = self._is_received.pop(key, False)
        if request.transport in (TCP.name, TLS.name):
            self._is_received[key] = False
        return not is_received

    def on_reply(self, request: RelayedRequest) -> None:
        """Note that the outcome of *request* is sent."""
        if (key := _key_of(request)) in self._is_received:
            self._is_received[key] = True

    def on_client_gone(self, request: RelayedRequest) -> None:
        """Note that the client has closed its connection before it had the reply to *request*."""
        self._is_received.pop(_key_of(request), None)


def _key_of(request: RelayedRequest) -> tuple[str, bytes]:
    return request.address, sha256(request.octets).digest()
