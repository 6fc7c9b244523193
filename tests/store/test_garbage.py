"""A store that had no garbage at the last look notices new garbage of every kind."""

from contextlib import closing

import pytest

from dns_node.store.history import HistoryRow, KeyDiff
from dns_node.store.rows import DeadZone, Recorded
from dns_node.store.writer import StoreWriter

CAUSES = {
    "history": lambda writer, transaction: transaction.put_history_horizon(2),
    "outcomes": lambda writer, transaction: transaction.put_operations_horizon(1),
    "dead zone": lambda writer, transaction: transaction.put_dead(7, DeadZone(1)),
    "keys": lambda writer, transaction: setattr(writer, "key_history_max", (0, 0)),
}


@pytest.mark.parametrize("cause", CAUSES)
def test_garbage_is_found_after_a_look_that_found_none(tmp_path, cause):
    with closing(StoreWriter(tmp_path)) as writer:
        with writer.begin() as transaction:
            for revision in range(1, 21):
                change = KeyDiff("k", None, "v")
                transaction.put_history(HistoryRow(revision, 0, "", "", "", (), (change,)))
            transaction.put_revision(20, 1)
            transaction.put_recorded(1, Recorded(0, ()))
        assert not writer.collect_garbage(100)
        with writer.begin() as transaction:
            CAUSES[cause](writer, transaction)
        assert writer.collect_garbage(100)
        assert not writer.collect_garbage(100)
