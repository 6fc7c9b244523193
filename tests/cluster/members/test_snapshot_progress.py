"""The progress reports of a snapshot transfer."""

import pytest
from twisted.internet.task import Clock
from twisted.logger import capturedLogs

from dns_node.cluster.members.snapshot_progress import REPORT_EVERY_S, SnapshotProgress
from dns_node.service.status import describe_copying


def test_progress_is_logged_periodically_until_the_transfer_ends():
    clock = Clock()
    progress = SnapshotProgress(clock, "0")
    expected = []
    with capturedLogs() as events:
        for size_octets, done_octets in ((None, 0), (100, 37), (100, 37), (100, 100)):
            progress.size_octets = size_octets
            progress.done_octets = done_octets
            expected.append(progress.describe())
            clock.advance(REPORT_EVERY_S)
        progress.stop()
        clock.advance(10 * REPORT_EVERY_S)
    assert [event["progress"] for event in events] == expected
    assert len(set(expected)) == 3


@pytest.mark.parametrize(("done_octets", "percent"), [(370, "37"), (999, "99")])
def test_the_status_of_a_waiting_node_has_the_percentage(done_octets, percent):
    progress = SnapshotProgress(Clock(), "0")
    progress.size_octets = 1000
    progress.done_octets = done_octets
    assert percent in describe_copying(progress.describe())
