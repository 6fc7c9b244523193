"""Remembers which servers have failed for a zone, and which one has then succeeded.

One question can try only a few servers. The history makes the next question try others, in any
worker and however much later it comes. It only orders retries, so its entries need not expire.
"""

import struct
from typing import Final

from dns_node.resolver.cache.shared_store import SharedTable
from dns_node.resolver.upstreams.name_servers import NameServer
from dns_node.wire.rrset import WireName

ENTRIES_MAX: Final = 2048
_RANK: Final = struct.Struct("<d")

Subject = NameServer | WireName
"""A server, or the name of a server whose address is looked up."""


class ResultHistory:
    """The history of one resolver. With *shared*, the table of all workers, it is kept there."""

    def __init__(self, shared: SharedTable | None):
        self._shared = shared
        self._own: dict[bytes, bytes] = {}

    def rank(self, apex: WireName, subject: Subject) -> float:
        """Return a sort key for the zone at *apex*: negative after a success, 0 if nothing is
        known, and otherwise the time of the last failure."""
        packed = (self._shared or self._own).get(_key(apex, subject))
        return float(_RANK.unpack(packed)[0]) if packed else 0.0

    def note_failure(self, apex: WireName, subject: Subject, now_s: float) -> None:
        """Record that *subject* was of no use for the zone at *apex*."""
        self._put(_key(apex, subject), now_s)

    def note_success(self, apex: WireName, subject: Subject) -> None:
        """Record that *subject* has succeeded where others had failed."""
        self._put(_key(apex, subject), -1.0)

    def clear(self) -> None:
        """Forget the entries that are not in shared memory."""
        self._own.clear()

    def _put(self, key: bytes, rank: float) -> None:
        if self._shared is not None:
            self._shared.put(key, _RANK.pack(rank))
            return
        self._own.pop(key, None)
        self._own[key] = _RANK.pack(rank)
        if len(self._own) > ENTRIES_MAX:
            del self._own[next(iter(self._own))]


def _key(apex: WireName, subject: Subject) -> bytes:
    return apex + (subject if isinstance(subject, bytes) else subject.server.endpoint.encode())
