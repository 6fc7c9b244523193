"""Lets a worker wait for the reply to a query that another worker has already sent.

Each query hashes to a slot of two words in shared memory. The sender puts its *claim* into the
first word: part of the hash, and the time. Each worker that waits sets its bit in the second. The
sender then stores the reply and wakes them with an empty datagram. If it fails or dies instead, one
of them sends the query itself. Collisions cost at most a query or a short wait.

The native core does the same for its own queries, with its own sockets.
"""

import contextlib
import socket
import struct
from collections.abc import Callable
from typing import Any, Final, NamedTuple

from twisted.internet.interfaces import IReadDescriptor
from zope.interface import implementer

from dns_node.resolver.cache.shared_memory import SharedMemory
from dns_node.resolver.cache.shared_store import Kind

CLAIM_MS: Final = 1000
"""Time after which a claim is void, because its worker may have died."""
_TIME: Final = (1 << 32) - 1
_BITS: Final = 64
_RTT: Final = struct.Struct("<d")

OnResult = Callable[[bytes, float], None]
"""Takes the reply and its round-trip time. The reply is empty if the other worker got none."""


class Claim(NamedTuple):
    """The *word* in the *slot* of the query with the hash *digest*."""

    slot: int
    word: int
    digest: bytes

    @property
    def key(self) -> bytes:
        """The key of the reply."""
        return self.digest + self.word.to_bytes(8, "little")


class JoinedQuery(NamedTuple):
    """A query of another worker that this one waits for."""

    claim: Claim
    on_result: OnResult
    near_misses: int = 0


@implementer(IReadDescriptor)
class SharedQueries:
    """The access of *worker*, one of at most *workers*, to the claims in *memory*. It must be added
    as a reader to the reactor *clock*, and calls *on_wake* when a worker wakes this one. Raises
    OSError."""

    def __init__(
        self,
        memory: SharedMemory,
        worker: int,
        workers: int,
        clock: Any,
        on_wake: Callable[[], None] = lambda: None,
    ):
        self._on_wake = on_wake
        self._claims = memory.claims
        self._replies = memory.table(Kind.REPLY)
        self._bit = 1 << worker % _BITS
        self._clock = clock
        self._timers: dict[JoinedQuery, Any] = {}
        names = (self._replies.hash(b"python %d" % number) for number in range(workers))
        self._addresses = [f"\0dns-node-{name.hex()}" for name in names]
        self._socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM | socket.SOCK_NONBLOCK)
        self._socket.bind(self._addresses[worker])

    def begin(self, key: bytes, on_result: OnResult) -> Claim | JoinedQuery | None:
        """Join the query *key* if another worker has claimed it; *on_result* is called later.
        Otherwise the caller sends it, and calls `finish` if it has got a claim."""
        digest, claims = self._replies.hash(key), self._claims
        number, now_ms = int.from_bytes(digest, "little"), int(self._clock.seconds() * 1000)
        slot, own = number % (len(claims) // 2) * 2, number & ~_TIME | now_ms & _TIME
        word = claims[slot]
        left_ms = (word + CLAIM_MS - now_ms) & _TIME
        if not word or not 0 < left_ms <= 2 * CLAIM_MS:
            claims[slot] = own
            return Claim(slot, own, digest)
        if (word ^ own) & ~_TIME:
            return None
        claims[slot + 1] |= self._bit
        if claims[slot] != word:
            return None
        joined = JoinedQuery(Claim(slot, word, digest), on_result)
        self._timers[joined] = self._clock.callLater(left_ms / 1000, self._deliver, joined, b"")
        return joined

    def finish(self, claim: Claim, reply: bytes = b"", rtt_s: float = 0.0) -> None:
        """Give up *claim*, and pass the *reply*, if there is one, to the workers that wait."""
        claims = self._claims
        if claims[claim.slot] != claim.word:
            return
        claims[claim.slot] = 0
        if waiting := claims[claim.slot + 1]:
            claims[claim.slot + 1] = 0
            self._replies.put(claim.key, _RTT.pack(rtt_s) + reply)
            self.wake(waiting)

    def wake(self, workers: int = -1) -> None:
        """Wake the *workers* in a bit mask; all by default."""
        for worker, address in enumerate(self._addresses):
            if workers >> worker % _BITS & 1:
                with contextlib.suppress(OSError):  # It is gone, or has been woken already.
                    self._socket.sendto(b"", address)

    def forget(self, joined: JoinedQuery) -> None:
        """Stop waiting for *joined*."""
        if (timer := self._timers.pop(joined, None)) and timer.active():
            timer.cancel()

    def fileno(self) -> int:
        """Return the descriptor that is readable when replies have been stored."""
        return self._socket.fileno()

    def logPrefix(self) -> str:  # noqa: N802
        """Return the prefix for Twisted's log messages."""
        return "shared-queries"

    def connectionLost(self, reason: object) -> None:  # noqa: N802
        """Close the socket when the reactor stops."""
        self._socket.close()

    def doRead(self) -> None:  # noqa: N802
        """Deliver the replies that other workers have stored; called by the reactor."""
        with contextlib.suppress(OSError):
            self._socket.recv(1)
        self._on_wake()
        for joined in list(self._timers):
            claim = joined.claim
            is_finished = joined in self._timers and self._claims[claim.slot] != claim.word
            if is_finished and (value := self._replies.get(claim.key)):
                self._deliver(joined, value[_RTT.size :], *_RTT.unpack_from(value))

    def _deliver(self, joined: JoinedQuery, reply: bytes, rtt_s: float = 0.0) -> None:
        self.forget(joined)
        joined.on_result(reply, rtt_s)
