"""Periodic work of a replica: flush the store, compact the log, and send progress reports."""

from dataclasses import dataclass

from dns_node.cluster.replication.applier import SYNC_EVERY_S
from dns_node.cluster.replication.log_compaction import ABSENT_S_MAX, LOG_OCTETS_MAX
from dns_node.cluster.replication.parts import Parts


@dataclass(frozen=True, slots=True)
class ReplicaSettings:
    """Limits on how much of the Raft log is kept for members that lag behind.

    Entries that a member still lacks may be dropped when the log exceeds *log_octets_max*, or when
    the member has been silent for *absent_s_max*. The member then needs a snapshot.
    """

    log_octets_max: int = LOG_OCTETS_MAX
    absent_s_max: float = ABSENT_S_MAX


class Housekeeping:
    """Periodically flushes the store, compacts the log within *limits*, and sends reports."""

    def __init__(self, parts: Parts, limits: ReplicaSettings):
        self._parts, self._limits = parts, limits
        self._next_sync_s = 0.0

    def run(self, now_s: float, *, is_resting: bool) -> None:
        """Run the periodic work that is due at *now_s*. *is_resting* means that the replica is
        not busy, so fewer reports are sent."""
        parts = self._parts
        if now_s >= self._next_sync_s:
            self._next_sync_s = (now_s // SYNC_EVERY_S + 1) * SYNC_EVERY_S
            parts.applier.sync()
            parts.applier.collect_garbage()
        parts.consensus.measure_distance()
        parts.progress.own_applied = parts.applier.applied_index
        parts.progress.own_durable = parts.applier.durable_index
        self._remember()
        if not self._compact_log():  # Otherwise that write has the positions too.
            parts.journal.save_positions()
        parts.memory.look(parts.journal, now_s)
        parts.reports.broadcast_progress()
        parts.reports.repeat(is_resting)
        parts.progress.check_waits()
        parts.reports.ask()

    def _remember(self) -> None:
        """Record how far each voter has acknowledged the log, for the journal to persist."""
        core, journal, memory = self._parts.consensus.core, self._parts.journal, self._parts.memory
        if core is not None and core.is_leader:
            for node in core.facts().voters:
                index = core.confirmed_index(node)
                if term := journal.term_at(index):
                    memory.confirm(node, (term, index))
        journal.marks = memory.table()

    def _compact_log(self) -> bool:
        """Drop the entries that no member needs; return whether there were any."""
        parts, limits = self._parts, self._limits
        progress, journal = parts.progress, parts.journal
        if parts.leadership.is_leading:
            progress.find_checkpoint(journal.octets, limits.log_octets_max, limits.absent_s_max)
        journal.retain_from = progress.retained_from()
        return journal.trim(journal.retain_from)
