"""What one worker has to do with the shared cache: it asks, tells, and follows its resolver."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any, Final

from dns_node.config.shared_cache_section import SharedCacheSection
from dns_node.diagnostics.metrics import INDEX, Counters
from dns_node.resolver.recall import take_learnt
from dns_node.resolver.resolver import Resolver
from dns_node.resolver.service.native_miss import NativeMiss
from dns_node.resolver.service.pipeline import Pipeline
from dns_node.resolver.service.shared_cache_link import SharedCacheLink

BUSY_QUESTIONS_S: Final = 500
"""A worker that resolves more per second leaves this to the native core.  That is ten times as fast
as Python, but can't ask the shared cache.  It goes back at half of that."""

_QUESTIONS: Final = INDEX["recursion_questions"]
_HITS: Final = INDEX["shared_cache_hits"]
_MISSES: Final = INDEX["shared_cache_misses"]
_LATE: Final = INDEX["shared_cache_late"]


class Sharing:
    """The share of the worker whose *pipeline* it is; call `look` several times a second."""

    def __init__(self, pipeline: Pipeline, reactor: Any, directory: Path, counters: Counters):
        self._pipeline = pipeline
        self._counters = counters
        self.is_wanted = False
        self._counted = 0, 0.0
        """The questions of this worker at the last look, and when that was."""

        def count(is_hit: bool | None) -> None:
            counters.add(_LATE if is_hit is None else _HITS if is_hit else _MISSES)

        self.link = SharedCacheLink(reactor, directory, count)
        pipeline.questions.look_up = self.link.look_up

    def apply(self, section: SharedCacheSection) -> None:
        """Share by *section* from now on."""
        self.is_wanted = bool(section.servers)
        self.link.wait_s = section.wait_ms / 1000

    def look(self, now_s: float, native: NativeMiss | None, more: Sequence[Resolver] = ()) -> None:
        """Tell the others what was learnt, and find out whether they can be asked.  Views have
        *more* resolvers, for which the core never asks."""
        resolver, link = self._pipeline.resolver, self.link
        link.look(self.is_wanted)
        for each in (resolver, *more):
            if link.is_connected:
                link.tell(each.group, take_learnt(each, now_s))
            else:
                each.learnt = None
        for each in more:
            each.has_others = link.is_on
        is_busy = self._is_busy(now_s) and native is not None
        if resolver.has_others != (link.is_on and not is_busy):
            resolver.has_others = not resolver.has_others
            if resolver.has_others and native is not None:
                # The core can't ask the others, so from now on it asks nobody.
                native.forget_cuts()

    def _is_busy(self, now_s: float) -> bool:
        """Return whether there are too many questions since the last call to do without the
        core."""
        before, before_s = self._counted
        self._counted = number, _ = self._counters.numbers[_QUESTIONS], now_s
        limit = BUSY_QUESTIONS_S if self._pipeline.resolver.has_others else BUSY_QUESTIONS_S // 2
        return number - before > limit * (now_s - before_s)
