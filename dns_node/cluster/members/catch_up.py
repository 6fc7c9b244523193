"""Decides when a learner follows the leader's log closely enough to become a voter. No I/O."""

from collections.abc import Mapping
from dataclasses import dataclass

LAG_ENTRIES_MAX = 64
ROUND_S_MAX = 1.0
CAUGHT_UP_S = 1.0
"""Time for which a learner must stay close to the leader."""


@dataclass(slots=True)
class _Learner:
    """A round ends when the learner has *round_index*, which was the leader's last index at
    *round_began_s* (section 4.2.1 of Ongaro's thesis)."""

    round_index: int
    round_began_s: float
    was_round_short: bool = False
    close_since_s: float | None = None


class CatchUp:
    """Tracks the learners of one leader.

    A learner is close to the leader if it lacks only a few entries, or if it gets new entries
    within `ROUND_S_MAX`. The number of entries is not enough: in a busy cluster, many entries are
    always in flight to a distant learner.
    """

    def __init__(self) -> None:
        self._learners: dict[str, _Learner] = {}

    @property
    def is_any_close(self) -> bool:
        """Whether a learner was close to the leader at the last observation."""
        return any(each.close_since_s is not None for each in self._learners.values())

    def clear(self) -> None:
        """Forget all learners, because this node is not the leader."""
        self._learners.clear()

    def observe(self, lags: Mapping[str, int], last_index: int, now_s: float) -> frozenset[str]:
        """Return the learners that have caught up. *lags* maps each learner whose position is known
        to the number of entries by which its log is behind *last_index*."""
        self._learners = {
            node: self._learners.get(node) or _Learner(last_index, now_s) for node in lags
        }
        caught_up = set()
        for node, learner in self._learners.items():
            is_short = now_s - learner.round_began_s <= ROUND_S_MAX
            if last_index - lags[node] >= learner.round_index:
                learner.was_round_short = is_short
                learner.round_index = last_index
                learner.round_began_s = now_s
            elif not is_short:
                learner.was_round_short = False
            if lags[node] > LAG_ENTRIES_MAX and not learner.was_round_short:
                learner.close_since_s = None
            elif learner.close_since_s is None:
                learner.close_since_s = now_s
            elif now_s - learner.close_since_s >= CAUGHT_UP_S:
                caught_up.add(node)
        return frozenset(caught_up)
