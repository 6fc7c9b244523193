"""When a node calls itself healthy."""

from dataclasses import replace

import pytest

from dns_node.features.members.health_rules import LAG
from dns_node.service.status import LAG_MAX, describe_lag
from tests.interfaces.fake_node import FakeNode


@pytest.mark.parametrize(
    ("start_index", "lag", "is_healthy"),
    [(9, 0, True), (9, LAG_MAX, True), (9, LAG_MAX + 1, False), (10, 1, False), (10, 0, True)],
)
def test_a_node_is_not_healthy_far_behind_or_without_what_it_missed_before_its_start(
    tmp_path, start_index, lag, is_healthy
):
    node = FakeNode(tmp_path)
    state = replace(node.replica.status(), applied_index=9, leader_applied_index=9 + lag)
    node.replica.status = lambda: state
    node.start_index = start_index
    assert node.status().alarms == (() if is_healthy else (describe_lag(lag),))
    node.close()


def test_status_shows_the_progress_of_a_snapshot_even_beside_an_alarm(tmp_path):
    node = FakeNode(tmp_path)
    node.alarms.note(LAG, "behind")
    node._member.progress = "37%"
    alarm, copying = node.status().alarms
    assert alarm == "behind" and "37%" in copying
    node.close()
