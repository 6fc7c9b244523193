"""Express entries: a follower writes and confirms them first, and its core sees them later.

An ordinary entry passes a follower's guard and core, and changes threads twice, before it is
confirmed.  An express entry comes on a connection of its own, and one thread reads, writes and
confirms it.  To the leader's core, that is an ordinary ack.  To the follower's core, it is as if
the entry had come just before the next message.

It is only a shortcut: the leader sends a lost or declined entry again, the usual way.  The rules:

* E1: A follower takes entries only from the leader and in the term that its core follows, and only
  once it has an entry of that term on its disk.  Its log is then a prefix of the leader's.
* E2: It leaves no gap on its disk.
* E3: Before it looks at a frame or at the time, it adds what it has taken to its log, and it takes
  nothing meanwhile.  So it never votes or stands without an entry that it has confirmed.
* E4: It confirms an entry once that is durable.
"""

import threading
from collections.abc import Callable

import msgspec

from dns_node.cluster.operations.codec import NOT_MSGPACK, REGULAR, CodecError
from dns_node.cluster.replication.journal import Journal
from dns_node.cluster.replication.raft_messages import LogEntry, Number

COMMAND_OCTETS_MAX = 64 << 10
"""For larger entries, the usual way adds little."""
TAKEN_MAX = 256
"""So many entries may wait for a reactor that is busy."""
PATIENCE_S = 0.01
"""For so long an entry waits while the reactor works on the log."""


class Receipt(msgspec.Struct, frozen=True, array_like=True):
    """The sender has the log of the leader of *term* on its disk up to *index*; 0: it declines."""

    term: Number
    index: Number


_encode = msgspec.msgpack.Encoder().encode
_entries, _receipts = msgspec.msgpack.Decoder(LogEntry), msgspec.msgpack.Decoder(Receipt)


def parse_receipt(octets: bytes) -> Receipt:
    """Return the receipt; raises CodecError when it is malformed."""
    try:
        return _receipts.decode(octets)
    except NOT_MSGPACK as error:
        raise CodecError(f"a malformed receipt: {error}") from error


class ExpressSender:
    """The leader's side.  *send(node, octets)* returns False when it has no connection for that."""

    def __init__(self, send: Callable[[str, bytes], bool]):
        self._send = send
        self._sent: dict[str, int] = {}
        """The last entry that each follower was sent, unless it has declined one since."""

    def send(self, node: str, entry: LogEntry, match_index: int) -> bool:
        """Send *entry*, the next of the log, to *node*, which has confirmed the log up to
        *match_index*.  Return False if it has to go the usual way."""
        command, index, _ = entry
        if index - 1 not in (match_index, self._sent.get(node)):
            return False  # It would overtake others, and be declined.
        if len(command) > COMMAND_OCTETS_MAX or not self._send(node, _encode(entry)):
            return False
        self._sent[node] = index
        return True

    def forget(self, node: str) -> None:
        """Note that *node* may not have what it was sent."""
        self._sent.pop(node, None)


class ExpressReceiver:
    """The follower's side.  The reactor works on the log only in a ``with`` block of this (E3),
    and never in two at once.

    *find_leader()* returns the fingerprint and the term of the leader that the core follows."""

    def __init__(self, journal: Journal, find_leader: Callable[[], tuple[str, int] | None]):
        self._journal, self._find_leader = journal, find_leader
        self._lock = threading.RLock()
        self._leader: tuple[str, int] | None = None
        self._taken: list[LogEntry] = []

    def __enter__(self) -> None:
        self._lock.acquire()
        if self._leader is not None:
            try:
                self.close()
            except BaseException:
                self._lock.release()
                raise

    def __exit__(self, kind: object, *_: object) -> None:
        try:
            journal = self._journal
            leader = self._find_leader() if kind is None else None
            is_prefix = leader is not None and journal.term_at(journal.durable_index) == leader[1]
            self._leader = leader if is_prefix else None  # E1
        finally:
            self._lock.release()

    def close(self) -> None:
        """Add what was taken to the log, and take nothing until the next block has ended."""
        with self._lock:
            taken, self._taken, self._leader = self._taken, [], None
            for entry in taken:
                if entry[1] > self._journal.last_index:
                    self._journal.add(*entry)

    def answer(self, fingerprint: str, octets: bytes) -> bytes:
        """Write the entry that the peer with this key has sent, and return the receipt.  Safe in
        any thread; waits for the disk.  Raises CodecError when it is malformed."""
        try:
            entry: LogEntry = _entries.decode(octets)
        except NOT_MSGPACK as error:
            raise CodecError(f"a malformed entry: {error}") from error
        command, index, term = entry
        if command[:1] != REGULAR or len(command) > COMMAND_OCTETS_MAX:
            raise CodecError("an entry that has to go the usual way")
        # Lock the disk first, so that this write precedes any truncation that removes the entry.
        with self._journal.disk_lock:
            is_written = self._take(fingerprint, entry) and self._journal.write((entry,))  # E4
        return _encode(Receipt(term, index if is_written else 0))

    def _take(self, fingerprint: str, entry: LogEntry) -> bool:
        _, index, term = entry
        if not self._lock.acquire(timeout=PATIENCE_S):
            return False
        try:
            if self._leader != (fingerprint, term) or len(self._taken) >= TAKEN_MAX:  # E1
                return False
            if index > self._journal.written_index + 1:  # E2
                return False
            self._taken.append(entry)
            return True
        finally:
            self._lock.release()
