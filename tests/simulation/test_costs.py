"""What a change costs the cluster, in log entries and in messages."""

from collections import Counter

from dns_node.cluster.replication.raft_messages import Ack, parse_envelope, parse_message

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
