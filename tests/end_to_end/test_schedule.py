"""Under faults and wrong clocks, scheduled and expiring changes happen once or are reported."""

from collections import Counter

import pytest

from dns_node.config.schedules import compose_instant
from tests.end_to_end.waiting import eventually
from tests.simulator.running import simulation, world

pytestmark = [pytest.mark.simulated, pytest.mark.long]

OLD, NEW = "192.0.2.1", "192.0.2.2"
WWW, DAY_S, SOON_S = "www.a.example", 86_400, 60.0


def start(cluster_of, nodes=3):
    cluster = cluster_of(nodes=nodes).start_all(zones=False)
    cluster.done(0, f"ADD: {WWW} 300 A {OLD}")
    return cluster


def now_s():
    return world().clock.time_ns() / 1e9


def leader_of(cluster):
    return int(cluster.status(0)["leader"])


def states(cluster, n=0):
    return [each["state"] for each in cluster.document(n, "SCHEDULE list")["changes"]]


def has_alarm(cluster, n, word="scheduled"):
    return word in cluster.say(n, "STATUS").out.lower()


def crash(cluster, n, turns):
    """Kill node *n* after some *turns*, in the middle of whatever it does then."""
    killed = []
    simulation().after_turns(turns, lambda: killed.append(cluster.kill(n, which="all")))
    eventually(lambda: killed, SOON_S, "the crash")


def address_changes(cluster):
    """Return sign, name, address and time for each address that was added or removed."""
    found = []
    for row in cluster.document(0, "HISTORY 500")["revisions"]:
        lines = [line.split() for line in row["text"] if " IN A " in line]
        signs = Counter((words[1], words[-1]) for words in lines)
        once = (words for words in lines if signs[words[1], words[-1]] == 1)
        found += [(words[0], words[1], words[-1], row["at_ms"] / 1000) for words in once]
    return found[::-1]


def test_each_change_begins_and_ends_once_while_leaders_crash(cluster_of):
    cluster = start(cluster_of)
    times = {f"h{n}.a.example.": int(now_s()) + 20 + 8 * n for n in range(3)}
    for name, at_s in times.items():
        cluster.done(1, f"ADD: {name} 300 A {NEW} at {compose_instant(at_s)} for 40s")
    for turns, at_s in zip((5, 25, 60), times.values(), strict=True):
        leader = leader_of(cluster)
        world().clock.sleep(max(0, at_s - now_s()))
        if turns == 25:
            cluster.cut(leader, *({0, 1, 2} - {leader}))
            world().clock.sleep(5)
            cluster.heal()
            continue
        crash(cluster, leader, turns)
        cluster.restart(leader)
    eventually(lambda: not states(cluster), 2 * SOON_S, "all changes to end")
    cluster.wait_equal()
    for name, at_s in times.items():
        steps = [
            (sign, when_s) for sign, owner, _, when_s in address_changes(cluster) if owner == name
        ]
        assert [sign for sign, _ in steps] == ["+", "-"]
        assert steps[0][1] >= at_s and steps[1][1] >= at_s + 40


@pytest.mark.parametrize("nodes", [1, 2, 3])
def test_the_leaders_wrong_clock_begins_and_ends_nothing_early(cluster_of, nodes):
    cluster = start(cluster_of, nodes)
    leader, at_s = leader_of(cluster), int(now_s()) + 600
    cluster.done(0, f"REPLACE: {WWW} A {NEW} at {compose_instant(at_s)}")
    cluster.done(0, f"ADD: new.a.example A {NEW} for 10m")
    world().clock.sleep(5)
    cluster.machines[leader].ahead_s = 3 * DAY_S
    world().clock.sleep(40)
    assert cluster.values(leader, WWW, "A") == [OLD]
    assert cluster.values(leader, "new.a.example", "A") == [NEW]
    cluster.machines[leader].ahead_s = 3 * DAY_S if nodes == 3 else 0
    simulation().skip(600)
    cluster.wait_answer(leader, WWW, "A", [NEW], SOON_S)
    eventually(lambda: not states(cluster), SOON_S, "the record to expire")


def test_after_an_outage_what_is_due_is_done_and_a_missed_period_is_reported(cluster_of):
    cluster = start(cluster_of)
    at = compose_instant(now_s() + 120)
    cluster.done(0, f"REPLACE: {WWW} A {NEW} at {at} for 1h")
    cluster.done(1, f"ADD: late.a.example A {NEW} at {at}")
    cluster.done(2, f"ADD: brief.a.example A {NEW} for 1h")
    for n in range(3):
        cluster.down(n)
    simulation().skip(DAY_S)
    cluster.start_all(zones=False)
    eventually(lambda: states(cluster) == ["failed"], SOON_S, "all steps to be taken")
    for n in range(3):
        eventually(lambda n=n: has_alarm(cluster, n), SOON_S, f"an alarm on node {n}")
    assert cluster.ask(0, WWW).answer[0].ttl == 300
    names = WWW, "late.a.example", "brief.a.example"
    assert [cluster.values(0, name, "A") for name in names] == [[OLD], [NEW], []]
    cluster.done(1, "SCHEDULE cancel", cluster.document(1, "SCHEDULE")["changes"][0]["id"])
    eventually(lambda: not has_alarm(cluster, 2), SOON_S, "the alarm to end")
