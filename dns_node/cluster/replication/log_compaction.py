"""How far each member has applied the log, and which entries can therefore be dropped.

The leader keeps one `Progress` per member, from the envelopes that it receives. From these it
computes the checkpoint, the index up to which the log may be compacted. It broadcasts both to the
followers as a `ProgressTable`.
"""

from collections.abc import Iterable

import msgspec

LIVE_S = 3.0
REACH_S = 2.0
"""A member that has been silent for this long counts as unreachable, since every member sends a
frame each second. The connection itself may time out much later."""
ABSENT_S_MAX = 24 * 3600.0
LOG_OCTETS_MAX = 256 << 20

ProgressTable = tuple[int, tuple[tuple[str, int, int], ...]]
"""The leader's broadcast: (checkpoint, ((node, applied index, ms since its last frame), …))."""


class Progress(msgspec.Struct, frozen=True):
    """The last known state of one member: its applied index, its durably applied index, and the
    time of its last frame (reactor seconds). *role* is ``voter``, ``learner`` or ``edge``."""

    node: str
    role: str
    applied_index: int
    durable_applied_index: int
    heard_s: float


def find_checkpoint(
    own_durable_applied: int,
    others: Iterable[Progress],
    log_octets: int,
    now_s: float,
    log_octets_max: int = LOG_OCTETS_MAX,
    absent_s_max: float = ABSENT_S_MAX,
) -> int:
    """Return the index up to which the log may be compacted: the lowest index that this node and
    the *others* have durably applied.

    These members are ignored, and may need a snapshot later:

    - edges;
    - members that have been silent for more than *absent_s_max*;
    - members that have been silent for more than `LIVE_S`, if the log exceeds *log_octets_max*;
    - all other members, if the log exceeds twice that size.
    """
    checkpoint = own_durable_applied
    for member in others:
        silence_s = now_s - member.heard_s
        if member.role == "edge" or silence_s > absent_s_max:
            continue
        if log_octets > 2 * log_octets_max or (log_octets > log_octets_max and silence_s > LIVE_S):
            continue
        checkpoint = min(checkpoint, member.durable_applied_index)
    return checkpoint


def evaluate_visible(
    index: int, progress: Iterable[Progress], now_s: float
) -> tuple[tuple[str, ...], tuple[str, ...], tuple[str, ...]]:
    """Classify the members by whether they have applied entry *index*. Return three sorted tuples:
    members that have, live members that have not yet, and members that have been silent for 3 s."""
    visible, not_yet, unreachable = [], [], []
    for member in progress:
        if member.applied_index >= index:
            visible.append(member.node)
        elif now_s - member.heard_s <= LIVE_S:
            not_yet.append(member.node)
        else:
            unreachable.append(member.node)
    return tuple(sorted(visible)), tuple(sorted(not_yet)), tuple(sorted(unreachable))


def find_visible(mode: str, progress: Iterable[Progress], now_s: float) -> int:
    """Return the highest index that enough members have applied: every live member for *mode*
    ``all``, or a majority of all voters, live or not, for ``quorum``."""
    if mode == "all":
        live = [each.applied_index for each in progress if now_s - each.heard_s <= LIVE_S]
        return min(live, default=0)
    voters = [each.applied_index for each in progress if each.role not in ("learner", "edge")]
    return sorted(voters, reverse=True)[len(voters) // 2] if voters else 0
