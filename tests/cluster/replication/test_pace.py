"""Few entries while the cluster is busy, none that waits for long."""

import pytest

from dns_node.cluster.replication.pace import ENTRIES_IN_FLIGHT, PATIENCE_S, Pace, Stream


@pytest.mark.parametrize(
    ("in_flight", "waiting", "may"),
    [(0, 0, False), (0, 1, True), (1, 3, False), (1, 4, True), (2, 15, False), (2, 16, True)],
)
def test_an_entry_needs_more_commands_the_more_entries_are_in_flight(in_flight, waiting, may):
    pace = Pace()
    pace.may_append(0, 1, 5.0)
    assert pace.may_append(in_flight, waiting, 5.0) == may


def test_a_command_waits_for_a_moment_only():
    pace = Pace()
    assert pace.may_append(0, 1, 5.0) and not pace.may_append(1, 1, 5.0)
    assert pace.may_append(1, 1, 5.0 + 2 * PATIENCE_S)
    assert not pace.may_append(2, 1, 5.0 + 2 * PATIENCE_S)
    assert not pace.may_append(ENTRIES_IN_FLIGHT, 4000, 9.0)


def test_an_entry_is_as_large_as_those_in_flight_together():
    pace = Pace()
    assert pace.may_append(0, 20, 5.0)
    assert not pace.may_append(1, 19, 5.0) and pace.may_append(1, 20, 5.0)
    assert not pace.may_append(2, 39, 5.0) and pace.may_append(2, 40, 5.0)


def flow(stream, entries, gap_s, index=0, now_s=0.0):
    """Return whether *stream* is steady with each of so many further *entries*."""
    return [stream.is_steady(index + n, now_s + n * gap_s) for n in range(1, entries + 1)]


@pytest.mark.parametrize(("entries", "gap_s"), [(10, 0.001), (1000, 0.02)])
def test_few_or_slow_entries_are_no_steady_stream(entries, gap_s):
    assert not any(flow(Stream(), entries, gap_s))


def test_a_stream_outlasts_a_hitch_and_ends_with_a_pause():
    stream = Stream()
    assert flow(stream, 100, 0.01)[-1]
    assert not stream.is_steady(100, 1.03)
    assert flow(stream, 2, 0.01, 100, 1.03) == [False, True]
    assert not any(flow(stream, 10, 0.01, 102, 2.0))
