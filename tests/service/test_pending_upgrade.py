"""Which members a ``NOT YET`` names."""

import re

from dns_node.cluster.replication.status import MemberProgress, MemberRelease, ReplicaStatus
from dns_node.diagnostics.errors import Problem
from dns_node.diagnostics.stored_messages import Reason
from dns_node.service.reports.pending_upgrade import NAMED_MAX, name_members

NOT_YET = Problem("", Reason.TOO_NEW.message(5, 3))


def member(node, reads=None, *, version="1.0.0", silence_s=0.0, is_connected=True):
    release = None if reads is None else MemberRelease(version, reads)
    return MemberProgress(node, "voter", 0, silence_s, is_connected, release)


def hint(*others, leader="0", schema=3):
    status = ReplicaStatus("0", "", leader=leader, members=(member("0", 8), *others))
    (problem,) = name_members([NOT_YET], schema, status)
    assert problem.what == NOT_YET.what
    return str(problem.hint)


def named(text):
    return re.findall(r"node (\d+)", text)


def test_members_are_named_by_the_schema_that_they_read_and_not_by_their_version():
    text = hint(member("1", 5, version="0.1.0"), member("2", 4, version="9.0.0"))
    assert named(text) == ["2"] and "9.0.0" in text


def test_a_member_that_is_down_is_named_whatever_it_ran():
    text = hint(member("1", 8, is_connected=False), member("2", is_connected=False))
    assert named(text) == ["1", "2"]


def test_a_member_that_only_the_leader_hears_is_not_called_absent():
    heard, silent = (member("2", silence_s=s, is_connected=False) for s in (0.5, 60.0))
    assert hint(silent, leader="1") == hint(heard, leader="0") != hint(heard, leader="1")


def test_nobody_is_named_once_the_cluster_has_the_schema():
    assert named(hint(member("1", is_connected=False), schema=5)) == []


def test_a_long_list_is_cut_and_counted():
    text = hint(*(member(str(n), 3) for n in range(1, NAMED_MAX + 78)))
    assert len(named(text)) == NAMED_MAX and "77" in text


def test_other_problems_stay_as_they_are():
    other = Problem("a.test.", "has a CNAME.", "Remove it.")
    assert name_members([other], 3, ReplicaStatus("0", "leader")) == (other,)
