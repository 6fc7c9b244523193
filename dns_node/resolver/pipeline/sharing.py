"""Connects a worker's resolvers to the shared cache, for lookups and to publish new entries."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any, Final

from dns_node.config.shared_cache_section import SharedCacheSection
from dns_node.diagnostics.metrics import INDEX, Counters
from dns_node.resolver.cache.shared_cache_link import SharedCacheLink
from dns_node.resolver.iterator.recall import take_learnt
from dns_node.resolver.iterator.resolver import Resolver

BUSY_QUESTIONS_S: Final = 500
"""Questions per second above which a worker bypasses the shared cache and lets the native core
resolve misses. The native core is ten times as fast as Python, but can't query the shared cache.
The worker switches back at half this rate."""

_QUESTIONS: Final = INDEX["recursion_questions"]
_HITS: Final = INDEX["shared_cache_hits"]
_MISSES: Final = INDEX["shared_cache_misses"]
_LATE: Final = INDEX["shared_cache_late"]


def counting_link(reactor: Any, directory: Path, counters: Counters) -> SharedCacheLink:
    """Return a link to the shared cache that records the result of each lookup in *counters*."""

    def count(is_hit: bool | None) -> None:
        counters.add(_LATE if is_hit is None else _HITS if is_hit else _MISSES)

    return SharedCacheLink(reactor, directory, count)


class Sharing:
    """Manages the use of the shared cache by one worker; call `look` several times a
    second."""

    def __init__(self, link: SharedCacheLink, counters: Counters):
        self._counters = counters
        self.is_wanted = False
        self._counted = 0, 0.0
        """The worker's question count at the last check and the time of that check, from which the
        query rate is computed."""
        self.link = link

    def apply(self, section: SharedCacheSection) -> None:
        """Apply the shared cache settings in *section*."""
        self.is_wanted = bool(section.servers)
        self.link.wait_s = section.wait_ms / 1000

    def look(self, now_s: float, resolvers: Sequence[Resolver]) -> None:
        """Publish the new entries of *resolvers* to the shared cache, and turn lookups in it on or
        off. Lookups are off while the shared cache is unavailable, or while the worker is so busy
        that it needs the native core."""
        link = self.link
        link.look(self.is_wanted)
        is_busy = self._is_busy(now_s, has_lookups=resolvers[0].has_others)
        for each in resolvers:
            # Other nodes would not notice when the answers of our reserve upstreams are withdrawn.
            if link.is_connected and not each.uses_reserve:
                link.tell(each.group, take_learnt(each, now_s))
            else:
                each.cache.stop_publishing()
            each.has_others = link.is_on and not (is_busy and each.core is not None)

    def _is_busy(self, now_s: float, *, has_lookups: bool) -> bool:
        """Return whether the question rate since the last call is high enough to need the native
        core."""
        before, before_s = self._counted
        self._counted = number, _ = self._counters.numbers[_QUESTIONS], now_s
        limit = BUSY_QUESTIONS_S if has_lookups else BUSY_QUESTIONS_S // 2
        return number - before > limit * (now_s - before_s)
