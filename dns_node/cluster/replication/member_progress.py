"""Tracks how far each member has applied the log, and lets callers wait for members to catch up."""

from bisect import bisect_left, bisect_right, insort
from collections import deque
from collections.abc import Callable, Iterable
from math import inf
from operator import itemgetter

from msgspec.structs import replace

from dns_node.cluster.replication.cluster_time import Clocks
from dns_node.cluster.replication.log_compaction import (
    LIVE_S,
    Progress,
    ProgressTable,
    evaluate_visible,
    find_checkpoint,
    find_visible,
)
from dns_node.cluster.replication.storage_health import StorageHealth
from dns_node.dns.dnssec.validity import SigningTime

TABLE_AGES_EVERY_S = 1.0
REVISIONS_REMEMBERED = 4096

Visible = tuple[tuple[str, ...], tuple[str, ...], tuple[str, ...]]

_Wait = tuple[float, Callable[[Visible], None]]
"""(deadline in reactor seconds, callback)."""
_deadline_of = itemgetter(0)


class ProgressTracker:
    """Tracks the applied index of every member. The leader learns it from the members' frames and
    broadcasts it to the followers."""

    def __init__(
        self, node: str, seconds: Callable[[], float], clock_ms: Callable[[], int] = lambda: 0
    ):
        self.node = node
        self.clocks = Clocks(node, seconds, clock_ms)
        self._seconds = seconds
        self.members: dict[str, str] = {}
        """The role of every member, this node included."""
        self.own_applied = self.own_durable = 0
        self.revisions: deque[tuple[int, int]] = deque(maxlen=REVISIONS_REMEMBERED)
        """The last revisions of this node's store, each with the entry that made it."""
        self.checkpoint = 0
        self.pins: dict[str, int] = {}
        """For each snapshot that is being sent, by name, the index from which the log must be
        kept."""
        self.disk_alarm = ""
        """The alarm text while this node's disk is nearly full (`node.disk_reserve`), otherwise
        ''."""
        self.low_on_disk: set[str] = set()
        """Other members whose disk is nearly full."""
        self.storage = StorageHealth()
        self._known: dict[str, Progress] = {}
        self._began_s = seconds()
        self._told: tuple[int, tuple[tuple[str, int], ...]] = (0, ())
        self._told_s = -inf
        self._waits: dict[tuple[int, str], list[_Wait]] = {}
        """The waits for each (entry index, mode), ordered by deadline. The changes of a batch share
        an entry, so there are few groups however many clients wait."""

    def now_ms(self) -> int:
        """Return cluster time (Unix, milliseconds)."""
        return self.clocks.now_ms(self.members)

    def read_time(self) -> SigningTime:
        """Return cluster time, and how far it can be trusted."""
        return self.clocks.read(self.members)

    def take_members(self, roles: dict[str, str]) -> None:
        """Set the members and their *roles*. A newly added member counts as just heard from."""
        before, self.members = self.members, dict(sorted(roles.items()))
        now_s = self._seconds()
        for node in roles.keys() - before.keys() if before else ():
            known = self._known.get(node)
            if known is None or now_s - known.heard_s > LIVE_S:
                self._put(node, 0, 0, now_s)
        for node, known in self._known.items():
            self._known[node] = replace(known, role=roles.get(node, ""))

    def begin_leading(self) -> None:
        """On becoming leader, restart the inactivity timeout of members not heard from yet."""
        self._began_s = self._seconds()

    def hear(self, node: str, applied_index: int, durable_applied_index: int) -> None:
        """Record the applied indexes that *node* has just reported."""
        self._put(node, applied_index, durable_applied_index, self._seconds())

    def hear_part(self, node: str) -> None:
        """Record that a part of a frame from *node* has just arrived."""
        if (known := self._known.get(node)) is not None:
            self.hear(node, known.applied_index, known.durable_applied_index)

    def learn(self, leader: str, table: ProgressTable) -> None:
        """Update the members' progress and the index up to which the log may be compacted, from the
        *table* that *leader* has broadcast."""
        self.checkpoint = max(self.checkpoint, table[0])
        now_s = self._seconds()
        for node, applied_index, age_ms in table[1]:
            if node not in (self.node, leader):
                # A member that has just reconnected may have reached this node before the leader.
                known = self._known.get(node)
                heard_s = now_s - age_ms / 1000
                heard_s = heard_s if known is None else max(heard_s, known.heard_s)
                self._put(node, applied_index, 0, heard_s)
        self.check_waits()

    def find_checkpoint(self, log_octets: int, log_octets_max: int, absent_s_max: float) -> int:
        """On the leader, update and return the checkpoint: the index up to which members may
        compact the log."""
        others = [member for member in self.all() if member.node != self.node]
        found = find_checkpoint(
            self.own_durable, others, log_octets, self._seconds(), log_octets_max, absent_s_max
        )
        self.checkpoint = max(self.checkpoint, found)
        return self.checkpoint

    def retained_from(self) -> int:
        """Return the index up to which this node may drop its log.  An edge never leads, so it
        keeps nothing for others."""
        if self.members.get(self.node) == "edge":
            return min([self.own_durable, *self.pins.values()])
        return min([self.checkpoint, self.own_durable, *self.pins.values()])

    def table(self) -> ProgressTable:
        """Return the progress table that the leader broadcasts: the index up to which the log may
        be compacted, and each member's applied index and time since its last frame."""
        now_s = self._seconds()
        return self.checkpoint, tuple(
            (member.node, member.applied_index, int((now_s - member.heard_s) * 1000))
            for member in self.all()
        )

    def is_table_new(self) -> bool:
        """Return whether the progress table is due to be broadcast. If so, it is recorded as sent,
        so the caller must broadcast it."""
        now_s = self._seconds()
        facts = (self.checkpoint, tuple((s.node, s.applied_index) for s in self.all()))
        is_fresh = now_s // TABLE_AGES_EVERY_S == self._told_s // TABLE_AGES_EVERY_S
        if is_fresh and facts == self._told:
            return False
        self._told, self._told_s = facts, now_s
        return True

    def note_revision(self, revision: int, index: int) -> None:
        """Note that entry *index* has brought this node's store to *revision*."""
        if not self.revisions or self.revisions[-1][0] < revision:
            self.revisions.append((revision, index))

    def find_entry(self, revision: int) -> int:
        """Return the index of the log entry that produced the store's *revision*, or a later index
        if the exact one is not remembered."""
        at = bisect_left(self.revisions, (revision, 0))
        index = self.revisions[at][1] if at < len(self.revisions) else 0
        return index or self.own_applied

    def wait(
        self, index: int, mode: str, deadline_s: float, on_end: Callable[[Visible], None]
    ) -> None:
        """Call *on_end* once enough members have applied entry *index*, or after *deadline_s* at
        the latest.

        *mode* says how many are enough: ``all`` live members, or a ``quorum``. *on_end* receives
        the members that have applied the entry, those that have not yet, and the unreachable ones.
        """
        waits = self._waits.setdefault((index, mode), [])
        insort(waits, (self._seconds() + deadline_s, on_end), key=_deadline_of)
        self.check_waits()

    @property
    def has_waits(self) -> bool:
        """Whether a caller of `wait` is still waiting."""
        return bool(self._waits)

    def is_any_behind(self, nodes: Iterable[str]) -> bool:
        """Return whether any of *nodes* lags behind this node's applied index or has unknown
        progress."""
        known = (self._known.get(node) for node in nodes if not self.storage.of(node).is_stuck)
        return any(each is None or each.applied_index < self.own_applied for each in known)

    def check_waits(self) -> None:
        """End the waits that are satisfied or have timed out."""
        if not self._waits:
            return
        now_s, progress = self._seconds(), self._worth_waiting_for()
        ended: list[tuple[Visible, list[_Wait]]] = []
        for (index, mode), waits in list(self._waits.items()):
            count = len(waits)
            if index > find_visible(mode, progress, now_s):
                count = bisect_right(waits, now_s, key=_deadline_of)
            if count:
                ended.append((evaluate_visible(index, progress, now_s), waits[:count]))
                del waits[:count]
            if not waits:
                del self._waits[index, mode]
        for visible, waits in ended:  # A callback may begin another wait.
            for _, on_end in waits:
                on_end(visible)

    def awaited(self) -> tuple[int, list[str]]:
        """Return the highest index that any caller waits for, and the live members not known to
        have applied it; (0, []) when no caller waits."""
        if not self._waits:
            return 0, []
        index, now_s = max(index for index, _ in self._waits), self._seconds()
        return index, [
            member.node
            for member in self._worth_waiting_for()
            if member.node != self.node
            and member.applied_index < index
            and now_s - member.heard_s <= LIVE_S
        ]

    def applied_by(self, node: str | None) -> int:
        """Return the applied index last reported for *node*, 0 if unknown."""
        known = self._known.get(node or "")
        return 0 if known is None else known.applied_index

    def voters_applied(self) -> list[int]:
        """Return the applied indexes of the live voters."""
        now_s = self._seconds()
        live = (each for each in self._worth_waiting_for() if now_s - each.heard_s <= LIVE_S)
        return [member.applied_index for member in live if member.role == "voter"]

    def is_heard(self, node: str, within_s: float) -> bool:
        """Return whether the member *node* has sent a frame within the last *within_s* seconds."""
        known = self._known.get(node)
        heard_s = self._began_s if known is None else known.heard_s
        return self._seconds() - heard_s <= within_s

    def find_successors(self) -> list[str]:
        """Return the other voters that could take over as leader, the most up-to-date first. They
        must be live, and have a reliable disk with enough space."""
        now_s = self._seconds()
        fit = [
            member
            for member in self.all()
            if member.role == "voter"
            and member.node != self.node
            and member.node not in self.low_on_disk
            and self.storage.is_reliable(member.node, now_s)
            and now_s - member.heard_s <= LIVE_S
        ]
        return [each.node for each in sorted(fit, key=lambda s: -s.applied_index)]

    def _worth_waiting_for(self) -> list[Progress]:
        """Like `all`, but other members whose storage is stuck count as unreachable."""
        stuck = self.storage.stuck_nodes() - {self.node}
        return [replace(each, heard_s=-inf) if each.node in stuck else each for each in self.all()]

    def _put(self, node: str, applied: int, durable: int, heard_s: float) -> None:
        role = self.members.get(node, "")
        self._known[node] = Progress(node, role, applied, durable, heard_s)

    def all(self) -> list[Progress]:
        """Return the progress of every member, by node id."""
        self._put(self.node, self.own_applied, self.own_durable, self._seconds())
        known = self._known
        return [
            known[node] if node in known else Progress(node, role, 0, 0, self._began_s)
            for node, role in self.members.items()
        ]
