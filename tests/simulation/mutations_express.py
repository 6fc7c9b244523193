"""The rules of express entries switched off, one at a time."""

from unittest.mock import patch

from dns_node.cluster.replication.express import ExpressReceiver
from dns_node.cluster.replication.journal import Journal
from dns_node.cluster.replication.journal_disk import DropFrom
from tests.simulation.unsynced import Mutation, method

_take, _answer, _write = ExpressReceiver._take, ExpressReceiver.answer, Journal.write
_exit = ExpressReceiver.__exit__


def _from_anybody(self, fingerprint, entry):
    with patch.object(self, "_leader", self._leader and (fingerprint, entry[2])):
        return _take(self, fingerprint, entry)


def _after_any_entry(self, kind, *details):
    _exit(self, kind, *details)
    self._leader = self._find_leader()


def _with_gaps(self, fingerprint, entry):
    with patch.object(self._journal, "written_index", entry[1]):
        return _take(self, fingerprint, entry)


def _unseen(self, fingerprint, entry):
    """Leave it to the leader's next message to bring the entries to the core."""
    is_taken = _take(self, fingerprint, entry)
    self._taken.clear()
    return is_taken


def _unwritten(self, fingerprint, octets):
    """Leave the writing to the journal's executor."""
    with patch.object(self._journal, "write", lambda entries: True):
        return _answer(self, fingerprint, octets)


def _write_again(self, operations):
    known_index, self.written_index = self.written_index, 0
    is_written = _write(self, operations)
    if not any(isinstance(each, DropFrom) for each in operations):
        self.written_index = max(self.written_index, known_index)
    return is_written


EXPRESS = (
    Mutation("E1 leader", "express entries come from the leader and the term that the core follows",
             method(ExpressReceiver, "_take", _from_anybody)),
    Mutation("E1 prefix", "express entries follow an entry of their term on the disk",
             method(ExpressReceiver, "__exit__", _after_any_entry)),
    Mutation("E2", "express entries leave no gap", method(ExpressReceiver, "_take", _with_gaps)),
    Mutation("E3", "express entries are in the log before the node votes or stands",
             method(ExpressReceiver, "_take", _unseen)),
    Mutation("E4", "a receipt leaves when its entries are durable",
             method(ExpressReceiver, "answer", _unwritten)),
    Mutation("written once", "the journal leaves out entries that the disk has",
             method(Journal, "write", _write_again)),
)  # fmt: skip
