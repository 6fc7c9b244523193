"""The message cache in the native core, with the interface `Messages`."""

from typing import TYPE_CHECKING

from dns_node.dns.answer.access import Networks
from dns_node.native_module import loaded_module
from dns_node.resolver.cache.invalidations import Invalidations
from dns_node.resolver.cache.message_cache import PREFETCH, MessageKey, Prefetch
from dns_node.transports.native_core import plain
from dns_node.wire.rrset import WireName

if TYPE_CHECKING:
    from dns_node._native import Core


class NativeMessageCache:
    """The message cache of the native core. The core answers from it directly for clients in
    *recursion*, and keeps expired replies for *stale_s* to give stale answers (RFC 8767)."""

    def __init__(
        self,
        core: Core,
        recursion: Networks,
        size_octets_max: int,
        stale_s: int = 0,
        prefetch: Prefetch = PREFETCH,
        invalidations: Invalidations | None = None,
    ):
        self._cache = core.cache()
        self.size_octets_max = size_octets_max
        self.prefetch = prefetch
        rule = prefetch.uses, prefetch.percent
        core.configure_recursion(plain(recursion.texts), size_octets_max, stale_s, rule)
        checked = (invalidations or Invalidations()).for_module(loaded_module())
        self._cache.set_invalidations(checked)

    def __len__(self) -> int:
        return self._cache.size()[0]

    @property
    def size_octets(self) -> int:
        """The size of all entries together."""
        return self._cache.size()[1]

    def put(
        self,
        key: MessageKey,
        message: bytes,
        ttl_s: int,
        now_s: float,
        error: int | None = None,
        tag: int = 0,
        has_fixed_ttls: bool = False,
    ) -> bool:
        """Store a reply; see `Messages.put`."""
        parts = (key.qname, key.qtype, key.qclass, key.is_do, key.is_cd, key.scope)
        return self._cache.put(parts, message, ttl_s, now_s, error, tag, has_fixed_ttls)

    def flush_name(self, qname: WireName) -> int:
        """Remove all replies about *qname*; return their number."""
        return self._cache.flush_name(qname)

    def flush_all(self) -> int:
        """Remove all replies; return their number."""
        return self._cache.flush_all()

    def sweep(self, now_s: float, slots_max: int) -> int:
        """Remove expired entries from the next *slots_max* slots; return their number."""
        return self._cache.sweep(now_s, slots_max)

    def take_uses(self) -> list[int]:
        """Return how often the native core has sent cached replies since the last call, indexed by
        their tag."""
        return self._cache.take_uses()

    def take_due(self) -> list[MessageKey]:
        """Return the keys of the entries that have become due for prefetch since the last call."""
        return [
            MessageKey(
                due[:-7],
                int.from_bytes(due[-7:-5], "big"),
                int.from_bytes(due[-5:-3], "big"),
                bool(due[-1] & 1),
                bool(due[-1] & 2),
                int.from_bytes(due[-3:-1], "big"),
            )
            for due in self._cache.take_due()
        ]
