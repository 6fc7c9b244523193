"""The reading half of a write transaction, which caches the rows that it has decoded."""

from collections.abc import Callable
from functools import wraps
from operator import attrgetter
from typing import Any, Final, cast

from dns_node.dns.zone.snapshot import ZoneHeader
from dns_node.store.lmdb_snapshot import LmdbSnapshot
from dns_node.store.write_buffer import WriteBuffer
from dns_node.wire.rrset import Node, WireName

RESULTS_MAX: Final = 64
"""Maximum number of cached results for each table."""


def _cached[Read: Callable[..., Any]](read: Read, table: str) -> Read:
    """Return the method *read*, with its results cached until *table* is written."""
    handle_of, name = attrgetter(table), read.__name__

    @wraps(read)
    def cached(self: BufferedSnapshot, *arguments: Any) -> Any:
        results, key = self.buffer.decoded[handle_of(self._tables)], (name, arguments)
        if key in results:
            return results[key]
        if len(results) >= RESULTS_MAX:
            results.clear()
        result = results[key] = getattr(LmdbSnapshot, name)(self, *arguments)
        return result

    return cast(Read, cached)


class BufferedSnapshot(LmdbSnapshot):
    """Reads through *buffer*. Callers share the results, and must not change them."""

    buffer: WriteBuffer

    zone = _cached(LmdbSnapshot.zone, "zones")
    enclosing_zone = _cached(LmdbSnapshot.enclosing_zone, "zones")
    node = _cached(LmdbSnapshot.node, "names")
    setting = _cached(LmdbSnapshot.setting, "kv")
    value = _cached(LmdbSnapshot.value, "kv")
    member = _cached(LmdbSnapshot.member, "members")
    secret = _cached(LmdbSnapshot.secret, "secrets")
    account = _cached(LmdbSnapshot.account, "secrets")

    def _remember_zone(self, apex: WireName, header: ZoneHeader | None) -> None:
        """Cache the *header* that was just written, because the next change needs it."""
        self.buffer.decoded[self._tables.zones]["zone", (apex,)] = header

    def _remember_node(self, zone_id: int, owner: WireName, node: Node) -> None:
        """Cache the *node* that was just written, in the order in which it would be decoded."""
        results = self.buffer.decoded[self._tables.names]
        results["node", (zone_id, owner)] = dict(sorted(node.items()))
