"""The examples in docs/development/simulation.md."""

import pytest

from tests.simulator.running import simulation, world

pytestmark = pytest.mark.simulated


def test_a_record_is_still_served_after_a_month(cluster_of):
    cluster = cluster_of(nodes=1).start_all()
    cluster.done(0, "ADD: new.example.com A 192.0.2.1")
    simulation().skip(30 * 86_400)
    cluster.wait_answer(0, "new.example.com", "A", ["192.0.2.1"])


def test_a_node_that_was_cut_off_catches_up(cluster_of):
    cluster = cluster_of(nodes=3).start_all()
    cluster.cut(0, 1, 2)
    world().clock.sleep(10)
    cluster.done(1, "ADD: new.example.com A 192.0.2.1")
    world().clock.sleep(2)
    assert cluster.values(0, "new.example.com") == []
    cluster.heal()
    cluster.wait_answer(0, "new.example.com", "A", ["192.0.2.1"])
