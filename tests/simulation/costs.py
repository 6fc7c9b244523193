"""Counts what one change costs each replica: python -m tests.simulation.costs [EDGES]

A client sends one small change at a time, and waits until all members have applied it.
"""

import sys
from collections import Counter, defaultdict
from functools import partial
from itertools import combinations
from pathlib import Path

import pysyncobj

import dns_node
from dns_node.cluster.operations.command import Applied
from dns_node.cluster.replication.raft_messages import parse_envelope, parse_message
from tests.simulation.cluster import Cluster, make_command
from tests.simulation.seeds import world
from tests.simulation.test_members import add_learner, put_member
from tests.simulation.through_leader import submit

CHANGES = 40
INTERVAL_S = 0.115
"""The schedule of ``scripts/bench updates calls``."""
TURN_S = 0.001
_PRODUCT = tuple(str(Path(each.__file__).parent) for each in (dns_node, pysyncobj))
_ENTRY_POINTS = ("advance", "frame_received", "wait_visible")
_CHECKS = ("check_node", "check_frame", "count_frame")


def form(new_cluster, edges: int):
    """Return three voters and *edges* edges at rest. Edges are not connected to each other."""
    cluster = new_cluster(3, spare=edges)
    cluster.replicas[cluster.elect()].pin("edges", 0)  # They need no snapshot.
    cluster.form()
    for node in cluster.nodes[3:]:
        add_learner(cluster, node)
        put_member(cluster, node, "edge")
    for pair in combinations(cluster.nodes[3:], 2):
        cluster.cut(*pair)
    cluster.run(2)
    cluster.replicas[cluster.elect()].pin("edges", None)
    cluster.run(5)
    cluster.turn_s = TURN_S
    return cluster


def change_everywhere(cluster, node: str, number: int):
    """Make a change at *node*, and return when that node knows that all members have it."""
    answers, visible = [], []
    submit(cluster.replicas[node], make_command(number)).addCallback(answers.append)
    cluster.run_until(lambda: answers)
    assert isinstance(answers[0], Applied), answers
    cluster.replicas[node].wait_visible(answers[0].revision, "all", 5.0).addCallback(visible.append)
    cluster.run_until(lambda: visible)
    assert len(visible[0][0]) == len(cluster.replicas), visible


def measure(cluster, *, with_calls: bool = False) -> dict[str, Counter]:
    """Return the costs of a change at the leader, for one node of each role."""
    leader, counts = cluster.elect(), defaultdict(Counter)

    def count_frame(source, target, octets):
        envelope = parse_envelope(octets)
        is_raft = envelope.kind == "raft"
        kind = type(parse_message(envelope.body)).__name__ if is_raft else envelope.kind
        counts[source].update(["sent", f"sent {kind}"])
        counts[target]["received"] += 1

    for node, host in cluster.hosts.items():
        _count_timers(host.reactor, counts[node])
        _count_writes(host.replica.journal, counts[node])
    cluster.on_sent, began_s = count_frame, cluster.now_s
    calls = _Calls(cluster, counts)
    sys.setprofile(calls.count if with_calls else None)
    try:
        for number in range(1, CHANGES + 1):
            calls.node = leader
            change_everywhere(cluster, leader, number)
            cluster.run(began_s + number * INTERVAL_S - cluster.now_s)
    finally:
        sys.setprofile(None)
    roles = {"leader": leader, "follower": min(cluster.voters - {leader})}
    if cluster.nodes[3:]:
        roles["edge"] = cluster.nodes[3]
    return {
        role: Counter({what: count / CHANGES for what, count in counts[node].items()})
        for role, node in roles.items()
    }


def _count_timers(reactor, counts: Counter):
    call_later = reactor.callLater

    def timer(*arguments):
        counts["timers"] += 1
        return call_later(*arguments)

    def result(*arguments):
        counts["results from threads"] += 1
        call_later(0, *arguments)

    reactor.callLater, reactor.callFromThread = timer, result


def _count_writes(journal, counts: Counter):
    on_durable = journal.on_durable

    def written():
        counts["journal writes"] += 1
        on_durable()

    journal.on_durable = written


class _Calls:
    """Counts the calls that the product makes, for the *node* that is running."""

    def __init__(self, cluster, counts):
        self.node, self._counts = None, counts
        self._owners = {id(host.reactor): node for node, host in cluster.hosts.items()}
        self._owners |= {id(replica): node for node, replica in cluster.replicas.items()}

    def count(self, frame, event, argument):
        if event == "call" and frame.f_code.co_name in _ENTRY_POINTS:
            self.node = self._owners.get(id(frame.f_locals.get("self")), self.node)
        caller = {"call": frame.f_back, "c_call": frame}.get(event)
        if caller is None or not caller.f_code.co_filename.startswith(_PRODUCT):
            return
        while caller := caller.f_back:
            if caller.f_code.co_name in _CHECKS:
                return
        self._counts[self.node]["calls"] += 1


def main(edges: int):
    with world() as directory:
        costs = measure(form(partial(Cluster, directory), edges), with_calls=True)
    print(f"{'':22}" + "".join(f"{role:>10}" for role in costs))
    for what in sorted({what for each in costs.values() for what in each}):
        print(f"{what:22}" + "".join(f"{each[what]:10.2f}" for each in costs.values()))


if __name__ == "__main__":
    main(int(sys.argv[1]) if sys.argv[1:] else 0)
