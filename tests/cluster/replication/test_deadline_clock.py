"""Deadlines follow the progress of transfers."""

import pytest
from twisted.internet.task import Clock

from dns_node.cluster.replication.deadline_clock import DeadlineClock


def test_five_seconds_last_two_minutes_during_a_transfer_and_no_longer_afterwards():
    clock = Clock()
    deadlines = DeadlineClock(clock.seconds)
    for _ in range(480):
        deadlines.note_progress()
        clock.advance(0.25)
    assert deadlines.seconds() == pytest.approx(5)
    clock.advance(1)
    before_s = deadlines.seconds()
    clock.advance(5)
    assert deadlines.seconds() - before_s == pytest.approx(5)
