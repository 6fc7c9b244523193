"""Express entries: a follower writes and confirms them first, and its core sees them later.

In a steady stream, most of the time of a change went into the follower's way from the socket
through guard and core to the journal's thread, and back.  An express entry comes on a connection of
its own, and one thread reads, writes and confirms it.  To the leader's core, that is an ordinary
ack.  To the follower's core, it is as if the entry had come just before the next message.

It is only a shortcut: what is lost or declined here goes the usual way.  The rules:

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

from dns_node.cluster.operations.codec import NOT_MSGPACK, REGULAR_TYPE, CodecError
from dns_node.cluster.replication.journal import Journal
from dns_node.cluster.replication.raft_messages import LogEntry, Number

FRAME_OCTETS_MAX = 64 << 10
"""For larger entries, the usual way adds little."""
TAKEN_MAX = 256
"""So many entries may wait for a reactor that is busy."""
PATIENCE_S = 0.01
"""For so long an entry waits while the reactor works on the log."""

_REGULAR = bytes((REGULAR_TYPE,))


class Entries(msgspec.Struct, frozen=True, array_like=True):
    """The *commands* of the entries of *term* from *first_index* on."""

    term: Number
    first_index: Number
    commands: tuple[bytes, ...]


class Receipt(msgspec.Struct, frozen=True, array_like=True):
    """The sender has the log of the leader of *term* on its disk up to *index*; 0: it declines."""

    term: Number
    index: Number


_encode = msgspec.msgpack.Encoder().encode
_entries, _receipts = msgspec.msgpack.Decoder(Entries), msgspec.msgpack.Decoder(Receipt)


def parse_receipt(octets: bytes) -> Receipt:
    """Return the receipt; raises CodecError when it is malformed."""
    try:
        return _receipts.decode(octets)
    except NOT_MSGPACK as error:
        raise CodecError(f"a malformed receipt: {error}") from error


def _are_regular(commands: tuple[bytes, ...]) -> bool:
    """Return whether none of *commands* is one that the core has to see at once."""
    return {each[:1] for each in commands} == {_REGULAR}


class ExpressSender:
    """The leader's side.  *send(node, octets)* returns False when it has no connection for that."""

    def __init__(self, journal: Journal, send: Callable[[str, bytes], bool]):
        self._journal, self._send = journal, send
        self._sent: dict[str, int] = {}
        """The last entry that each follower was sent, unless it has declined one since."""

    def send(self, node: str, term: int, previous_index: int, match_index: int) -> bool:
        """Send *node*, which has confirmed the log up to *match_index*, the entries after
        *previous_index*.  Return False if they have to go the usual way."""
        journal = self._journal
        if match_index < previous_index != self._sent.get(node):
            return False  # They would overtake others, and be declined.
        if journal.term_at(previous_index) != term:
            return False
        entries = journal[previous_index + 1 - journal.first_index :]
        commands = tuple([command for command, _, _ in entries])
        if sum(map(len, commands)) > FRAME_OCTETS_MAX or not _are_regular(commands):
            return False
        if not self._send(node, _encode(Entries(term, previous_index + 1, commands))):
            return False
        self._sent[node] = previous_index + len(commands)
        return True

    def forget(self, node: str) -> None:
        """Note that *node* may not have what it was sent."""
        self._sent.pop(node, None)


class ExpressReceiver:
    """The follower's side.  The reactor works on the log only in a ``with`` block of this (E3).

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
            if leader is not None and journal.term_at(journal.durable_index) == leader[1]:  # E1
                self._leader = leader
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
        """Write the entries that the peer with this key has sent, and return the receipt.  Safe in
        any thread; waits for the disk.  Raises CodecError when they are malformed."""
        try:
            sent = _entries.decode(octets)
        except NOT_MSGPACK as error:
            raise CodecError(f"malformed entries: {error}") from error
        journal = self._journal
        # First the disk: whatever the reactor makes of these entries is written after them.
        with journal.disk_lock:
            entries = self._take(fingerprint, sent)
            is_written = entries is not None and journal.write(entries)  # E4
        last_index = sent.first_index + len(sent.commands) - 1
        return _encode(Receipt(sent.term, last_index if is_written else 0))

    def _take(self, fingerprint: str, sent: Entries) -> list[LogEntry] | None:
        if not _are_regular(sent.commands) or not self._lock.acquire(timeout=PATIENCE_S):
            return None
        try:
            if self._leader != (fingerprint, sent.term) or len(self._taken) >= TAKEN_MAX:  # E1
                return None
            if sent.first_index > self._journal.written_index + 1:  # E2
                return None
            numbered = enumerate(sent.commands, sent.first_index)
            entries = [(command, index, sent.term) for index, command in numbered]
            self._taken += entries
            return entries
        finally:
            self._lock.release()
