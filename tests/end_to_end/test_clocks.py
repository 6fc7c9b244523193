"""No clock can stop the cluster, however wrong it is."""

import pytest

from tests.end_to_end.conftest import ClusterOf
from tests.end_to_end.waiting import eventually

pytestmark = [pytest.mark.simulated, pytest.mark.long]

DAY_S = 86_400
SOON_S = 20.0


@pytest.fixture()
def cluster(cluster_of: ClusterOf):
    """Three nodes whose clocks begin right."""
    return cluster_of().start_all(zones=False)


def test_changes_go_on_while_a_clock_jumps_by_days_and_years(cluster):
    leader = int(cluster.status(0)["leader"])
    cluster.done(leader, "ADD: first.clock.example A 192.0.2.1")
    for number, days in enumerate((3, 0, 4000, 0, -4000, 0)):
        cluster.machines[leader].ahead_s = days * DAY_S
        for n in range(3):
            name = f"n{n}-{number}.clock.example"
            eventually(
                lambda n=n, name=name: cluster.say(n, f"ADD: {name} A 192.0.2.1").status == 0,
                SOON_S,
                f"node {n} to take a change, {days} days off",
            )
            cluster.wait_answer((n + 1) % 3, name, "A", ["192.0.2.1"], SOON_S)
    cluster.wait_equal()


def test_a_wrong_clock_is_named_and_dates_nothing(cluster):
    cluster.machines[1].ahead_s = 900 * DAY_S
    what = "the clock of node 1 is 900 days ahead"
    for n in range(3):
        eventually(
            lambda n=n: what in cluster.say(n, "STATUS").out, 2 * SOON_S, f"an alarm on node {n}"
        )
    cluster.done(0, "ADD: www.clock.example A 192.0.2.1")
    serial = cluster.values(0, "clock.example", "SOA")[0].split()[2]
    cluster.done(1, "ADD: mail.clock.example A 192.0.2.1")
    cluster.wait_equal()
    assert int(cluster.values(1, "clock.example", "SOA")[0].split()[2]) == int(serial) + 1
    cluster.machines[1].ahead_s = 0
    eventually(lambda: what not in cluster.say(0, "STATUS").out, 3 * SOON_S, "the alarm to end")
