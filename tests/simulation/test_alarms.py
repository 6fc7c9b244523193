"""What a node shows about a peer lasts as long as its cause, on every node."""

import pytest

from dns_node.cluster.operations.members import DropMember, PutMember
from dns_node.cluster.replication.memory import SHOWN_S, LostRevisions
from dns_node.store.rows import Member
from tests.simulation.test_members import add_learner, change_voter, propose, put_member

LOSSES = (LostRevisions(3, 5, "revisions-3-to-5.backup"),)
SOON_S = 5.0


@pytest.fixture
def cluster(new_cluster):
    """Voters 0 to 2 and edge 3 at rest. Node 0 leads."""
    cluster = new_cluster(3, spare=1)
    cluster.form()
    add_learner(cluster, "3")
    put_member(cluster, "3", "edge")
    hand_over(cluster, "0")
    return cluster


def hand_over(cluster, node):
    cluster.run(2)
    cluster.replicas[cluster.elect()].transfer_leadership(node)
    cluster.run(3)
    assert cluster.elect() == node


def showing(cluster, subject):
    """Return the ids of the nodes that show the alarm *subject*, as one string."""
    return "".join(n for n, each in cluster.replicas.items() if subject in each.status().alarms)


def wait_showing(cluster, subject, nodes):
    cluster.run_until(lambda: showing(cluster, subject) == nodes, SOON_S)


def roll_back(cluster, node):
    """Start *node* from an older disk, and let it catch up."""
    saved = cluster.hosts[node].disk.save()
    propose(cluster, "0", cluster.hosts[node].lives)
    cluster.run(2)
    cluster.crash(node)
    cluster.go_back(node, saved)
    cluster.boot(node)
    cluster.run(SOON_S)
    assert cluster.is_equal() and showing(cluster, f"disk of {node}") == "0123"


def pass_time(cluster, seconds):
    cluster.turn(seconds)
    cluster.run(SOON_S)


def stop_replication(cluster, node):
    cluster.may_fail = cluster.hosts[node].disk.is_full = True
    cluster.replicas[node].set_disk_full(True)
    propose(cluster, "0", 100)
    cluster.run_until(lambda: not cluster.replicas[node].is_open)


def resume_replication(cluster, node):
    cluster.hosts[node].disk.is_full = False
    cluster.replicas[node].set_disk_full(False)
    cluster.run_until(cluster.is_equal)


@pytest.mark.parametrize("is_connected", [True, False])
def test_a_rollback_is_shown_for_an_hour_on_every_node(cluster, is_connected):
    roll_back(cluster, "2")
    if not is_connected:
        cluster.isolate("2")
    pass_time(cluster, SHOWN_S - 60)
    assert showing(cluster, "disk of 2") == "0123"
    pass_time(cluster, 60)
    assert showing(cluster, "disk of 2") == ""


def test_a_node_that_has_heard_of_a_rollback_late_ends_the_alarm_with_the_others(cluster):
    roll_back(cluster, "2")
    pass_time(cluster, SHOWN_S / 2)
    cluster.crash("3")
    cluster.boot("3")
    wait_showing(cluster, "disk of 2", "0123")
    pass_time(cluster, SHOWN_S / 2)
    assert showing(cluster, "disk of 2") == ""


def test_lost_changes_are_shown_while_their_node_is_away_and_end_when_it_says_so(cluster):
    cluster.replicas["2"].set_losses(LOSSES)
    wait_showing(cluster, "changes of 2", "0123")
    cluster.isolate("2")
    pass_time(cluster, 2 * SHOWN_S)
    assert showing(cluster, "changes of 2") == "0123"
    cluster.replicas["2"].set_losses(())
    cluster.heal()
    wait_showing(cluster, "changes of 2", "")


def test_what_a_voter_has_reported_ends_with_its_membership(cluster):
    roll_back(cluster, "2")
    cluster.replicas["2"].set_losses(LOSSES)
    wait_showing(cluster, "changes of 2", "0123")
    cluster.crash("2")
    change_voter(cluster, "0", "2", False)
    cluster.do("0", DropMember("2"))
    wait_showing(cluster, "changes of 2", "")
    assert showing(cluster, "disk of 2") == ""


@pytest.mark.parametrize("observer", ["1", "3"])
def test_a_node_that_resumes_replication_learns_the_state_of_its_peers_again(cluster, observer):
    reporter = cluster.replicas["2"]
    reporter.set_losses(LOSSES)
    wait_showing(cluster, "changes of 2", "0123")
    stop_replication(cluster, observer)
    reporter.progress.disk_alarm = "DISK LOW"
    cluster.run(SOON_S)
    resume_replication(cluster, observer)
    wait_showing(cluster, "changes of 2", "0123")
    assert cluster.replicas[observer].progress.low_on_disk == {"2"}


def test_a_report_about_free_space_that_a_connection_has_lost_is_sent_again(cluster):
    leader, follower = (cluster.replicas[node].progress for node in "02")
    follower.disk_alarm = "DISK LOW"
    cluster.run_until(lambda: "2" not in leader.find_successors(), SOON_S)
    cluster.cut("0", "2", known_to="0")
    follower.disk_alarm = ""
    cluster.run(1.1)
    cluster.heal()
    cluster.run_until(lambda: "2" in leader.find_successors(), SOON_S)


def test_a_node_that_learns_of_a_promotion_late_gets_the_reports_of_the_new_voter(new_cluster):
    cluster = new_cluster(3, spare=1)
    cluster.form()
    add_learner(cluster, "3")
    hand_over(cluster, "0")
    cluster.replicas["3"].set_losses(LOSSES)
    cluster.cut("0", "1")
    change_voter(cluster, "0", "3", True)
    cluster.do("0", PutMember(Member("3", cluster.hosts["3"].fingerprint, "voter", "")))
    wait_showing(cluster, "changes of 3", "023")
    cluster.heal()
    wait_showing(cluster, "changes of 3", "0123")
    assert not cluster.replicas["1"].faults.counts["unbound_frames"]


def hear_wrong_digest(cluster, observer, node):
    digests = cluster.replicas[observer].reports.digests
    digests.hear(node, digests.newest[0], b"wrong")
    assert showing(cluster, f"store of {node}") == observer


@pytest.mark.parametrize("observer", ["0", "1", "3"])
def test_a_difference_between_stores_ends_without_any_change(cluster, observer):
    hear_wrong_digest(cluster, observer, "2")
    wait_showing(cluster, "store of 2", "")


def test_a_difference_lasts_while_the_node_is_away_and_ends_with_its_key(cluster):
    cluster.crash("3")
    hear_wrong_digest(cluster, "1", "3")
    hand_over(cluster, "2")
    assert showing(cluster, "store of 3") == "1"
    cluster.isolate("1")
    cluster.do("2", DropMember("3"))
    cluster.wipe("3")
    fingerprint = cluster.hosts["3"].fingerprint
    cluster.do("2", PutMember(Member("3", fingerprint, "learner", "")))
    cluster.heal()
    wait_showing(cluster, "store of 3", "")
