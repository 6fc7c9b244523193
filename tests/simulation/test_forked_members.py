"""A node whose history is lost finds back, whatever that history did to the members."""

import random

from dns_node.cluster.operations.members import PutMember, PutToken
from dns_node.store.rows import Member
from tests.simulation.transfers import Transfers
from tests.simulation.writing import lead, write


def test_m6_a_forked_node_follows_a_leader_that_only_its_lost_history_demoted(new_cluster):
    cluster = new_cluster(3)
    cluster.form()
    Transfers(cluster, random.Random(1), 0.5)
    old, forgetful, heir = lead(cluster)
    cluster.run(1.0)
    saved = cluster.hosts[forgetful].disk.save()
    cluster.crash(heir)
    ended = []
    cluster.replicas[old].change_voter(heir, False).addCallback(ended.append)
    cluster.run_until(lambda: ended == [""])
    token = bytes(32)
    cluster.do(old, PutToken(token, 1 << 62))
    cluster.do(old, PutMember(Member(heir, cluster.hosts[heir].fingerprint, "learner", ""), token))
    assert cluster.replicas[old].members[heir][1] == "learner"
    for number in range(10):
        write(cluster, old, f"lost {number}")
    cluster.run(2.0)
    cluster.crash(old)
    cluster.crash(forgetful)
    cluster.go_back(forgetful, saved)
    cluster.boot(forgetful)
    cluster.boot(heir)
    if cluster.elect() != heir:
        cluster.run_until(lambda: cluster.replicas[forgetful].transfer_leadership(heir))
    cluster.run_until(lambda: cluster.leader() == heir)
    write(cluster, heir, "kept")
    cluster.boot(old)
    cluster.run_until(cluster.is_equal, 60.0)
