"""Piped lines take effect in their order, also when the leader fails while they are under way."""

import re

import pytest

from tests.end_to_end.test_unknown import leader_of
from tests.end_to_end.waiting import eventually

pytestmark = [pytest.mark.simulated, pytest.mark.long]

NAMES = 400


def test_piped_lines_keep_their_order_across_a_change_of_leader(cluster_of):
    cluster = cluster_of()
    cluster.start_all()
    leader = leader_of(cluster)
    node = (leader + 1) % 3
    process = cluster.processes[node]
    start = process.out.position()
    steps = ("ADD: {} A 192.0.2.1", "ADD: {} A 192.0.2.2", "REMOVE: {} A 192.0.2.1")
    lines = [step.format(f"h{n}.example.com") for n in range(NAMES) for step in steps]

    def replies():
        return re.findall(r"^(?:OK|REFUSED|UNKNOWN).*", "\n".join(process.out.since(start)), re.M)

    process.write("\n".join(lines) + "\n")
    process.out.wait_for("^OK", start)
    cluster.down(leader)
    eventually(lambda: len(replies()) == len(lines), 120, "a reply to each line")
    cluster.wait_equal()
    done = {at: each for at, each in enumerate(replies()) if each.startswith("OK")}
    revisions = [int(re.findall(r"revision (\d+)", each)[0]) for each in done.values()]
    assert revisions == sorted(revisions)
    # If the election is slow, some lines are refused.
    whole = [n for n in range(NAMES) if done.keys() >= {3 * n, 3 * n + 1, 3 * n + 2}]
    assert {tuple(cluster.values(node, f"h{n}.example.com")) for n in whole} == {("192.0.2.2",)}
