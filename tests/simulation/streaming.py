"""Steady streams of changes, for scripts and tests."""

from dns_node.cluster.operations.command import Applied

TURN_S = 0.0005
SOON_S = 0.006


def change(cluster, node, number):
    """Make a change at *node*; return how long that took."""
    began_s, answers = cluster.now_s, cluster.propose(node, number)
    while not answers:
        cluster.turn(TURN_S)
    assert isinstance(answers[0], Applied), answers[0]
    return cluster.now_s - began_s


def changes_at(cluster, node, first, count):
    return [change(cluster, node, number) for number in range(first, first + count)]


def streaming(new_cluster, changes, size=3):
    """Return a cluster that has just made *changes* one after the other, its leader and another."""
    cluster = new_cluster(size)
    leader = cluster.elect()
    cluster.run(1)
    changes_at(cluster, leader, 0, changes)
    return cluster, leader, next(node for node in cluster.replicas if node != leader)


def streaming_express(new_cluster):
    """Return three nodes in a stream: the cluster, its leader, the follower that gets express
    entries, and the other one."""
    cluster, leader, _ = streaming(new_cluster, 30)
    ((follower, _),) = cluster.express.sent.most_common(1)
    (other,) = set(cluster.nodes) - {leader, follower}
    return cluster, leader, follower, other


def intercept(cluster, leader, follower, number):
    """Propose changes from *number* on until one goes out as an express entry, and take that off
    the line.  Return the frame, and the list that gets the answer to the change."""
    for each in range(number, number + 10):
        answers = cluster.propose(leader, each)
        while not answers:
            cluster.turn(TURN_S)
            if entries := cluster.express.lines[leader, follower].entries:
                return entries.pop()[1], answers
    raise AssertionError("no change goes out as an express entry")
