"""Check that members that have applied the same entries hold the same data.

Every member remembers the digest of its store after each recent entry, and receives the newest
digest of each other member. A digest for an entry that this store has not applied yet is compared
later.
"""

from collections.abc import Iterable

from cachetools import FIFOCache

from dns_node.diagnostics.alarm_text import AlarmText

REMEMBERED = 4096

Digest = tuple[int, bytes]
"""(applied index, digest of the store after it)."""


class Digests:
    """Compares this store's digests with those of the other members; `alarms` lists the members
    that differ."""

    def __init__(self) -> None:
        self.alarms: dict[str, str] = {}
        """Member -> description of the difference."""
        self.newest: Digest = (0, b"")
        self._own: FIFOCache[int, bytes] = FIFOCache(REMEMBERED)
        self._ahead: dict[str, Digest] = {}

    def restart(self, own: Iterable[Digest]) -> None:
        """Forget all digests and mismatch alarms, and start again from the local digests *own*.
        Call this after a snapshot was installed or the store was reopened."""
        self.alarms.clear()
        self._own.clear()
        self._ahead.clear()
        self.newest = (0, b"")
        self.note(own)

    def note(self, own: Iterable[Digest]) -> None:
        """Record this store's latest digests, and compare those that have waited for them."""
        for index, digest in own:
            self._own[index] = digest
            self.newest = index, digest
        for node in [node for node, (index, _) in self._ahead.items() if index <= self.newest[0]]:
            self._compare(node, *self._ahead.pop(node))

    def hear(self, node: str, index: int, digest: bytes) -> None:
        """Compare a digest received from *node*, as soon as this store has applied *index*."""
        if index > self.newest[0]:
            self._ahead[node] = index, digest
        else:
            self._compare(node, index, digest)

    def forget(self, node: str) -> None:
        """Forget the digests of *node*."""
        self.alarms.pop(node, None)
        self._ahead.pop(node, None)

    def _compare(self, node: str, index: int, digest: bytes) -> None:
        own = self._own.get(index)
        if own is None:
            return
        if own == digest:
            self.alarms.pop(node, None)
            return
        self.alarms[node] = AlarmText(
            f"the store of node {node} differs from this one: after entry {index} its digest is "
            f"{digest.hex()[:16]}, here it is {own.hex()[:16]}. One of them is damaged: compare "
            "STATUS on all nodes, move the damaged node's data directory away and let it rejoin.",
            f"Node {node} and this node hold different data after the same changes (entry {index}),"
            " so one of them is damaged. Find the node that differs from all others, move its data "
            "directory away, and let it join again.",
        )
