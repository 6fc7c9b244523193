"""Few entries while the cluster is busy, none that waits for long."""

import pytest

from dns_node.cluster.replication.steps import BATCH_TIMEOUT_S, ENTRIES_IN_FLIGHT, BatchPolicy


@pytest.mark.parametrize(
    ("in_flight", "waiting", "may"),
    [(0, 0, False), (0, 1, True), (1, 3, False), (1, 4, True), (2, 15, False), (2, 16, True)],
)
def test_an_entry_needs_more_commands_the_more_entries_are_in_flight(in_flight, waiting, may):
    pace = BatchPolicy()
    pace.may_append(0, 1, 5.0)
    assert pace.may_append(in_flight, waiting, 5.0) == may


def test_a_command_waits_for_a_moment_only():
    pace = BatchPolicy()
    assert pace.may_append(0, 1, 5.0) and not pace.may_append(1, 1, 5.0)
    assert pace.may_append(1, 1, 5.0 + 2 * BATCH_TIMEOUT_S)
    assert not pace.may_append(2, 1, 5.0 + 2 * BATCH_TIMEOUT_S)
    assert not pace.may_append(ENTRIES_IN_FLIGHT, 4000, 9.0)


def test_an_entry_is_as_large_as_those_in_flight_together():
    pace = BatchPolicy()
    assert pace.may_append(0, 20, 5.0)
    assert not pace.may_append(1, 19, 5.0) and pace.may_append(1, 20, 5.0)
    assert not pace.may_append(2, 39, 5.0) and pace.may_append(2, 40, 5.0)
