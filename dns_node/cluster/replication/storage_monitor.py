"""Decides whether this node's storage is fit, and keeps an unfit node from harming the cluster.

An unfit node gives up the lead if the others can do without it. It keeps its vote and its log. If
its store is damaged, it asks a sound voter for a snapshot. Without such a voter it goes on as well
as it can, which is safe because a damaged row can't be read (`store.checksums`).
"""

from collections.abc import Callable
from typing import Final

from twisted.internet.defer import ensureDeferred

from dns_node.cluster.replication.deadline_clock import DeadlineClock
from dns_node.cluster.replication.disk_watch import DiskWatch
from dns_node.cluster.replication.journal_repair import corrected_voters
from dns_node.cluster.replication.leader_access import LeaderAccess
from dns_node.cluster.replication.leader_calls import NotServedError
from dns_node.cluster.replication.log_compaction import LIVE_S
from dns_node.cluster.replication.memory import find_end
from dns_node.cluster.replication.parts import Parts
from dns_node.cluster.replication.proposer import DEADLINE_S, Proposer
from dns_node.cluster.replication.storage_health import FIT, Cause, StorageReport

LAST_RESORT_S: Final = 6.0
"""An unfit node stands for election after this long without a leader. Its log may be the only one
that can win."""
HAND_OVER_EVERY_S: Final = 3.0
RETRY_S_FIRST, RETRY_S_MAX = 2.0, 60.0
"""Limits of the pause before a voter whose snapshot has failed is asked again."""


class StorageMonitor:
    """Watches the storage of an open replica, whose disks are *log_disk* and *store_disk*.

    *transfer_leadership(node)* is that of the replica. *fetch_snapshot(node)* starts a
    transfer, unless one is running.
    """

    def __init__(
        self,
        parts: Parts,
        log_disk: DiskWatch,
        store_disk: DiskWatch,
        proposer: Proposer,
        access: LeaderAccess,
        deadlines: DeadlineClock,
        seconds: Callable[[], float],
        transfer_leadership: Callable[[str], bool],
        fetch_snapshot: Callable[[str], None],
    ):
        self._parts, self._disks = parts, (log_disk, store_disk)
        self._log_disk, self._proposer, self._access = log_disk, proposer, access
        self._deadlines, self._seconds = deadlines, seconds
        self._transfer_leadership, self._fetch_snapshot = transfer_leadership, fetch_snapshot
        self._node, self._health = parts.leadership.node, parts.progress.storage
        self._had_leader_s = self._hand_over_s = seconds()
        self._retries: dict[str, tuple[float, float]] = {}
        """For each voter whose snapshot has failed: when to ask again, and the last pause."""
        self._is_closing_gap = False
        self.source: str | None = None
        """The voter from which this node is repairing its store."""

    @property
    def has_work(self) -> bool:
        """Whether `look` has to be called often."""
        return any(disk.is_busy for disk in self._disks) or self.source is not None

    def look(self) -> None:
        """Update the state of the storage, and act on it."""
        parts, now_s = self._parts, self._seconds()
        for disk in self._disks:
            disk.look(now_s)
        # `leadership.leader` would not do: only an election makes the core forget a leader.
        heard_s = now_s if parts.leadership.is_leading else parts.consensus.guard.leader_heard_s
        self._had_leader_s = max(self._had_leader_s, heard_s)
        self._repair_store(now_s)
        self._repair_log()
        report = self._report()
        self._health.note(self._node, report, now_s)
        parts.reports.tell_storage()
        parts.consensus.is_log_stalled = self._log_disk.is_stalled
        self._proposer.paused = (
            f"STORAGE UNFIT: this node accepts no changes, because {report.phrase}."
            if report.is_stuck
            else ""
        )
        if self._is_waiting_for_disks():
            self._deadlines.note_progress()
        if report.cause and parts.leadership.is_leading and now_s >= self._hand_over_s:
            self._give_up_lead(now_s)

    def may_campaign(self) -> bool:
        """Return whether the storage allows this node to stand for election."""
        if self._parts.journal.gap is not None:
            return False  # R1
        if not self._health.of(self._node).cause:
            return True
        is_needed = self._seconds() - self._had_leader_s >= LAST_RESORT_S
        return is_needed and not self._log_disk.is_stalled

    def has_sound_peer(self) -> bool:
        """Return whether a connected voter vouches for its store."""
        causes = (self._health.of(node).cause for node in self._live_voters())
        return any(cause != Cause.DAMAGED_STORE for cause in causes)

    def note_failed_snapshot(self, node: str) -> None:
        """Stop waiting for *node* to repair this node's store, for a while."""
        _, pause_s = self._retries.get(node, (0.0, RETRY_S_FIRST / 2))
        pause_s = min(2 * pause_s, RETRY_S_MAX)
        self._retries[node] = self._seconds() + pause_s, pause_s

    def _report(self) -> StorageReport:
        parts = self._parts
        if any(disk.is_stalled for disk in self._disks):
            return StorageReport(Cause.STALLED, is_stuck=True)
        is_slow = any(disk.is_slow for disk in self._disks)
        if parts.machine.damage():
            is_stuck = parts.applier.is_paused or parts.applier.has_met_damage
            return StorageReport(Cause.DAMAGED_STORE, is_stuck, is_slow)
        cause = "" if parts.journal.gap is None else Cause.DAMAGED_LOG
        return StorageReport(cause, is_slow=is_slow)

    def _live_voters(self) -> list[str]:
        """Return the other voters that are connected and responsive, the most up-to-date first."""
        parts = self._parts
        connected = sorted(parts.journal.voters() & parts.permissions.up.keys())
        live = [node for node in connected if parts.progress.is_heard(node, LIVE_S)]
        return sorted(live, key=parts.progress.applied_by, reverse=True)

    def _is_waiting_for_disks(self) -> bool:
        """Return whether changes at this node depend on a disk that is slow, but working."""
        of, parts = self._health.of, self._parts
        if of(self._node).is_stuck:
            return False
        if of(self._node).is_slow or of(parts.leadership.leader).is_slow:
            return True
        voters = parts.journal.voters()
        if not any(of(node).is_slow for node in voters):
            return False
        quick = sum(of(node) == FIT for node in self._live_voters()) + (self._node in voters)
        return quick * 2 <= len(voters)

    def _give_up_lead(self, now_s: float) -> None:
        # A voter that is waiting for its own disk would be no better.
        fit = [node for node in self._live_voters() if self._health.of(node) == FIT]
        if self._log_disk.is_stalled:
            # An orderly transfer would wait for this node's log.
            if len(fit) * 2 > len(self._parts.journal.voters()):
                self._parts.consensus.step_down(fit[0])
        elif fit and self._transfer_leadership(fit[0]):
            self._hand_over_s = now_s + HAND_OVER_EVERY_S

    def _repair_store(self, now_s: float) -> None:
        parts = self._parts
        if parts.machine.damage():
            self.source = self._find_source(now_s)
        else:
            self.source = None
            self._retries.clear()
            parts.applier.retry_after_damage()
        # Otherwise the store would overtake the snapshot, and could not be replaced by it.
        parts.applier.is_paused = self.source is not None
        if self.source is not None and not parts.applier.is_applying:
            self._fetch_snapshot(self.source)

    def _find_source(self, now_s: float) -> str | None:
        parts = self._parts
        if parts.leadership.is_leading and not parts.applier.has_met_damage:
            return None  # It hands over the lead first.
        for node in sorted(self._live_voters(), key=lambda node: node != self.source):
            is_current = parts.progress.applied_by(node) >= parts.applier.applied_index
            is_due = now_s >= self._retries.get(node, (now_s, 0.0))[0]
            is_fit = self._health.of(node).cause in ("", Cause.DAMAGED_LOG)
            if is_fit and is_due and (is_current or node == parts.leadership.leader):
                return node
        return None

    def _repair_log(self) -> None:
        parts, journal = self._parts, self._parts.journal
        if journal.are_voters_guessed:
            members = parts.permissions.members
            is_certain = all(role in ("voter", "edge") for _, role in members.values())
            voters = corrected_voters(journal.base_voters, members)
            if is_certain or voters != journal.base_voters:
                journal.correct_base_voters(voters, is_certain=is_certain)
                if parts.consensus.core is not None:
                    parts.consensus.core.wake()  # Its next tick adopts the voters.
        if journal.gap is None:
            return
        if journal.gap.end is not None:
            if find_end(journal) >= journal.gap.end:
                journal.close_gap()
        elif parts.leadership.other is not None and not self._is_closing_gap:
            self._is_closing_gap = True
            ensureDeferred(self._close_gap())

    async def _close_gap(self) -> None:
        """Once a new command has come through the log, so has every entry before it."""
        try:
            await self._access.pass_through_log(DEADLINE_S)
        except NotServedError:
            return
        finally:
            self._is_closing_gap = False
        self._parts.journal.close_gap()
