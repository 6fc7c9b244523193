"""The example in docs/development/simulation.md."""

import pytest

from tests.simulator.running import simulation

pytestmark = pytest.mark.simulated


def test_a_record_is_still_served_after_a_month(cluster_of):
    cluster = cluster_of(nodes=1).start_all()
    cluster.done(0, "ADD: new.example.com A 192.0.2.1")
    simulation().skip(30 * 86_400)
    cluster.wait_answer(0, "new.example.com", "A", ["192.0.2.1"])
