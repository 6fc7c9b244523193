"""Lets the leader evaluate each of its commands only once.

The sequencer applies commands in a transaction that is rolled back, the *trial*. Applying is
deterministic, so the trial has written exactly what the entry will write, provided that the same
payload is applied at the same index to the same store. In any other case the writes are discarded,
and the entry is evaluated as on a follower.
"""

from collections import deque
from dataclasses import dataclass

from dns_node.cluster.operations.apply_entry import OperationOutcome, apply_once
from dns_node.cluster.operations.command import Command, parse_entry
from dns_node.store.outcomes import record
from dns_node.store.transaction import Writes, WriteTransaction


@dataclass(frozen=True, slots=True)
class EvaluatedEntry:
    """The result of applying the log entry with *payload* at *index*."""

    index: int
    payload: bytes
    outcomes: list[OperationOutcome]
    writes: Writes


def take_evaluated(
    expected: deque[EvaluatedEntry], index: int, payload: bytes | None
) -> EvaluatedEntry | None:
    """Remove and return the first of the *expected* entries, if it has this *index* and *payload*.
    Otherwise discard them all, because each builds on the one before."""
    if expected and (expected[0].index, expected[0].payload) == (index, payload):
        return expected.popleft()
    expected.clear()
    return None


class Trial:
    """Applies future log entries in *transaction*, which the caller rolls back. *expected* are the
    entries that earlier trials have evaluated, beginning with the present store."""

    def __init__(self, transaction: WriteTransaction, expected: deque[EvaluatedEntry]):
        self.transaction, self._expected = transaction, expected
        self.entries: deque[EvaluatedEntry] = deque()
        """The complete entries of this trial."""
        self._begin_entry()

    def _begin_entry(self) -> None:
        self._before = self.transaction.meta()
        self._index = self._before.applied_index + 1
        self._outcomes: list[OperationOutcome] = []
        self._recorded: list[bytes] = []
        self.transaction.buffer.start_capture()

    def apply_earlier(self, payload: bytes) -> None:
        """Apply the entry with *payload*, which is in the log, unless the store has it already."""
        commands = parse_entry(payload)
        if all(self.transaction.operation(each.operation_id) for each in commands):
            return
        if entry := take_evaluated(self._expected, self._index, payload):
            self.transaction.repeat(entry.writes)
            self.entries.append(entry)
            self._begin_entry()
            return
        for command in commands:
            self.apply_command(command)
        self.end_entry(payload)

    def apply_command(self, command: Command) -> None:
        """Apply *command* as part of the next entry. It must have been decoded from its octets in
        that entry, so that it is exactly what the followers see."""
        self._outcomes += apply_once(self.transaction, self._index, command, self._recorded)

    def end_entry(self, payload: bytes) -> None:
        """Complete the entry with *payload*, whose commands have all been applied."""
        transaction = self.transaction
        record(transaction, self._index, self._recorded)
        transaction.put_applied(self._index, self._before.applied_term)
        # The entry that forms the cluster does more than apply its commands.
        if self._before.cluster_uuid and (writes := transaction.captured_writes()):
            self.entries.append(EvaluatedEntry(self._index, payload, self._outcomes, writes))
        self._begin_entry()
