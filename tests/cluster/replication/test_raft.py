"""The raft core alone, with a clock that the test controls."""

import pytest

from dns_node.cluster.replication.raft import ELECTION_MAX_S, RaftCore
from tests.cluster.replication.test_journal import open_journal


@pytest.mark.parametrize(("voters", "leads"), [("a", True), ("ab", False)])
def test_only_a_node_alone_leads_without_waiting_for_an_election_timeout(tmp_path, voters, leads):
    journal = open_journal(tmp_path / "journal")
    journal.set_base_voters(frozenset(voters))
    now_s = 100.0
    core = RaftCore("a", True, journal, tmp_path, lambda *_: True, lambda: now_s, lambda: 0.5)
    core.tick()
    assert core.facts().is_leader == leads
    core.destroy()


def test_who_reaches_only_a_learner_does_not_stand_for_election(tmp_path):
    journal = open_journal(tmp_path / "journal")
    journal.set_base_voters(frozenset("ab"))
    now_s = 100.0
    core = RaftCore("a", True, journal, tmp_path, lambda *_: True, lambda: now_s, lambda: 0.5)
    core.set_up("learner", is_readonly=True)
    for _ in range(5):
        now_s += ELECTION_MAX_S
        assert not core.take_election_timeout()
    core.set_up("b", is_readonly=False)
    now_s += ELECTION_MAX_S
    core.tick()
    assert core.term == 0, "a timeout alone starts no election"
    assert core.take_election_timeout()
    core.campaign()
    core.tick()
    assert core.term == 1
    core.destroy()
