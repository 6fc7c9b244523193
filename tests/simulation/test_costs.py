"""What a change costs the cluster, in log entries, messages, timers and writes."""

from collections import Counter

from dns_node.cluster.replication.raft_messages import Ack, parse_envelope, parse_message
from tests.simulation import costs

CHANGES = 60


def test_commands_that_come_one_after_the_other_share_entries(new_cluster):
    cluster = new_cluster(3)
    leader = cluster.elect()
    journal = cluster.replicas[leader].journal
    before, answers = journal.last_index, []
    for number in range(CHANGES):
        answers.append(cluster.propose(leader, number))
        cluster.hosts[leader].reactor.advance(0)  # The others have heard of none yet.
    cluster.run_until(lambda: all(answers))
    assert journal.last_index - before <= 5


def watched(cluster, monkeypatch, note):
    """Return the leader of *cluster*; from now on, *note(target, envelope)* sees each message."""
    leader = cluster.elect()
    cluster.run_until(cluster.is_log_empty)
    send = cluster.network.send

    def noted(source, target, octets):
        note(target, parse_envelope(octets))
        return send(source, target, octets)

    monkeypatch.setattr(cluster.network, "send", noted)
    return leader


def test_a_single_change_needs_few_messages(new_cluster, monkeypatch):
    cluster, kinds = new_cluster(3), Counter()

    def count(_, envelope):
        if envelope.kind == "raft" and isinstance(message := parse_message(envelope.body), Ack):
            kinds["acks"] += message.success

    leader = watched(cluster, monkeypatch, count)
    for number in range(CHANGES):
        answers = cluster.propose(leader, number)
        cluster.run_until(lambda answers=answers: answers)
    # One of each follower when it has the entry on disk, and some that answer heartbeats.
    assert kinds["acks"] <= CHANGES * 3


def test_followers_report_now_and_then_and_not_after_each_change(new_cluster, monkeypatch):
    cluster, kinds = new_cluster(3), Counter()

    def count(target, envelope):
        kinds[envelope.kind, target] += 1

    leader = watched(cluster, monkeypatch, count)
    for number in range(CHANGES):
        answers = cluster.propose(leader, number)
        while not answers:
            cluster.turn(0.001)
    assert 0 < kinds["status", leader] <= CHANGES  # each of the two has applied all of them


def test_a_change_takes_two_messages_each_way_one_write_and_few_timers(new_cluster):
    found = costs.measure(costs.form(new_cluster, edges=0))
    # The fractions are heartbeats and housekeeping.
    assert found["follower"]["received"] < 2.8 and found["follower"]["sent"] < 2.5
    assert found["follower"]["timers"] < 1 and found["leader"]["timers"] < 3
    assert all(1 <= each["journal writes"] < 1.25 for each in found.values())


def test_an_edge_gets_two_messages_for_a_change_and_sends_less_than_two(new_cluster):
    edge = costs.measure(costs.form(new_cluster, edges=2))["edge"]
    assert edge["received"] < 3 and edge["sent"] < 2


def test_an_edge_soon_learns_that_the_other_edges_have_its_change(new_cluster):
    cluster = costs.form(new_cluster, edges=2)
    for number in range(1, 9):
        began_s = cluster.now_s
        costs.change_everywhere(cluster, "3", number)
        assert cluster.now_s - began_s < 0.25
        cluster.run(0.17 * (number % 4) ** 2)
