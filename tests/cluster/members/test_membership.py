"""Decisions on membership, without a network."""

from contextlib import suppress
from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st
from msgspec.structs import replace as replace_struct

from dns_node.cluster.members.hello import Peer
from dns_node.cluster.members.join_reply import (
    JoinRefused,
    Redirect,
    TryLater,
    Welcome,
    compose_join_reply,
    parse_join_reply,
)
from dns_node.cluster.members.membership import (
    LEAVING,
    AddVoter,
    BeginCluster,
    DropRow,
    HandOver,
    MembershipState,
    PutRow,
    RemoveVoter,
    check_removal,
    find_founder,
    find_locations,
    find_step,
    find_unwelcomed,
    may_form,
)
from dns_node.diagnostics.errors import WireError
from dns_node.store.rows import Member

CONFIGURED = {"0": "h:0", "1": "h:1", "2": "h:2"}


def peer(node, fingerprint=None, cluster="c", virgin=False, raft_loc=None):
    """Return a connected peer."""
    return Peer(
        node,
        fingerprint or f"u{node}",
        cluster_uuid=cluster,
        virgin=virgin,
        raft_loc=raft_loc or f"h:{node}",
    )


def fresh(node, fingerprint=None):
    """Return a founder that is connected and has an empty data directory."""
    return replace(peer(node, fingerprint, cluster="", virgin=True), is_founder=True)


def member(node, fingerprint=None, role="voter"):
    """Return a row of the member table."""
    return Member(node, f"u{node}" if fingerprint is None else fingerprint, role, f"h:{node}")


def situation(members="012", voters=None, peers=(), caught_up=(), configured=None, roles=None):
    """Return the situation that leader 0 sees; *members* are ids or rows."""
    rows = [each if isinstance(each, Member) else member(each) for each in members]
    return MembershipState(
        "0",
        "c",
        CONFIGURED if configured is None else configured,
        {row.node: row for row in rows},
        frozenset({row.node for row in rows if row.role == "voter"} if voters is None else voters),
        {each.node: each for each in peers},
        frozenset(caught_up),
        roles or {},
    )


def test_virgin_nodes_form_when_a_majority_is_connected_and_knows_no_cluster():
    assert not may_form("0", CONFIGURED, {})
    assert may_form("0", CONFIGURED, {"1": fresh("1")})
    assert may_form("2", CONFIGURED, {"0": fresh("0"), "1": fresh("1")})


def test_a_single_configured_node_forms_at_once():
    assert may_form("0", {"0": "h:0"}, {})


def test_a_node_that_reaches_a_cluster_forms_none():
    assert not may_form("0", CONFIGURED, {"1": fresh("1"), "2": peer("2")})


def test_who_does_not_know_the_founding_secret_does_not_count_for_forming():
    assert not may_form("0", CONFIGURED, {"1": replace(fresh("1"), is_founder=False)})


def test_strangers_do_not_count_for_forming():
    assert not may_form("0", CONFIGURED, {"8": fresh("8"), "9": fresh("9")})
    assert not may_form("9", CONFIGURED, {"0": fresh("0"), "1": fresh("1")})


def test_first_command_names_every_voter_and_the_keys_that_were_heard():
    change = find_step(situation(members="", voters="012", peers=[fresh("1")]))
    assert change.members == (member("0", ""), member("1"), member("2", ""))


@pytest.mark.parametrize(("theirs", "schema"), [(1, 1), (2, 2), (3, 2)])
def test_a_cluster_begins_with_the_newest_schema_that_its_founders_read(theirs, schema):
    founders = situation(members="", voters="012", peers=[replace(fresh("1"), reads=theirs)])
    change = find_step(replace(founders, reads=2))
    assert isinstance(change, BeginCluster) and change.schema == schema


def test_first_command_keeps_places_for_configured_edges_and_learners():
    configured = {"0": "h:0", "e": "h:e"}
    change = find_step(situation("", "0", configured=configured, roles={"e": "edge"}))
    assert change.members == (member("0", ""), member("e", "", "edge"))


def test_nothing_is_to_be_done_when_all_is_well():
    well = situation(peers=[peer("1"), peer("2")])
    assert find_step(well) is None
    assert find_unwelcomed(well.members, well.peers) == ()


def test_a_founder_that_comes_late_is_bound_and_welcomed():
    rows = [member("0"), member("1"), member("2", "")]
    late = situation(rows, peers=[peer("1"), fresh("2")])
    assert find_step(late) == PutRow(member("2"))
    bound = situation(peers=[fresh("2")])
    assert find_unwelcomed(bound.members, bound.peers) == ("2",)


def test_a_founders_place_is_for_who_knows_the_founding_secret_alone():
    rows = {"2": member("2", "")}
    assert find_founder(rows, {"2": fresh("2")}) == member("2")
    assert find_founder(rows, {"2": replace(fresh("2"), is_founder=False)}) is None


def test_the_founding_secret_takes_no_place_that_is_taken_or_kept_for_a_token():
    for row in (member("2"), replace_struct(member("2", ""), token=b"t" * 32)):
        assert find_founder({"2": row}, {"2": fresh("2", "new")}) is None
        assert find_step(situation([member("0"), row], "0", [fresh("2", "new")])) != PutRow(
            member("2", "new")
        )


def test_a_learner_that_got_its_vote_is_recorded_as_a_voter():
    rows = [member("0"), member("1"), member("2", role="learner")]
    assert find_step(situation(rows, "012", [peer("2")])) == PutRow(member("2"))


def test_learner_waits_until_it_is_close_and_every_voter_is_here():
    rows = [member("0"), member("1"), member("2"), member("3", role="learner")]
    here = [peer("1"), peer("2"), peer("3")]
    assert find_step(situation(rows, peers=here)) is None
    assert find_step(situation(rows, peers=here[1:], caught_up="3")) is None
    assert find_step(situation(rows, peers=here, caught_up="3")) == AddVoter("3")


def test_an_edge_never_becomes_a_voter():
    rows = [member("0"), member("9", role="edge")]
    assert find_step(situation(rows, peers=[peer("9")], caught_up="9")) is None


def test_a_learner_by_configuration_stays_one_wherever_that_is_said():
    rows = [member("0"), member("1", role="learner")]
    follows = replace(peer("1"), role="learner")
    for change in (
        find_step(situation(rows, peers=[peer("1")], caught_up="1", roles={"1": "learner"})),
        find_step(situation(rows, peers=[follows], caught_up="1")),
    ):
        assert change is None
    wants = replace(peer("1"), role="joiner")
    assert find_step(situation(rows, peers=[wants], caught_up="1")) == AddVoter("1")


def test_a_learner_that_is_to_be_an_edge_becomes_one():
    for roles, said in (({"e": "edge"}, ""), ({}, "edge")):
        rows = [member("0"), member("e", role="learner")]
        here = replace(peer("e"), role=said)
        change = find_step(situation(rows, peers=[here], caught_up="e", roles=roles))
        assert change == PutRow(member("e", role="edge"))


def test_a_leader_corrects_its_own_address_in_the_table():
    known = situation("012", peers=[peer("1"), peer("2")])
    assert find_step(replace(known, raft_loc="h:0")) is None
    moved = replace_struct(member("0"), raft_loc="new:0")
    assert find_step(replace(known, raft_loc="new:0")) == PutRow(moved)


def test_members_are_looked_for_where_the_table_says_then_where_the_configuration_does():
    table = {"0": member("0"), "1": member("1"), "5": member("5")}
    configured = {"0": "h:0", "1": "new:1", "7": "new:7"}
    assert find_locations(table, configured) == {
        "0": ("h:0",), "1": ("h:1", "new:1"), "5": ("h:5",),
    }  # fmt: skip
    assert find_locations({}, configured)["7"] == ("new:7",)


def test_who_leaves_loses_its_vote_then_its_row():
    peers = [peer("1"), peer("2")]
    rows = [member("0"), member("1"), member("2", role=LEAVING)]
    assert find_step(situation(rows, "012", peers)) == RemoveVoter("2")
    assert find_step(situation(rows, "01", peers)) == DropRow("2")


def test_a_voter_without_a_row_loses_its_vote():
    assert find_step(situation("01", voters="012")) == RemoveVoter("2")


def test_a_leader_that_leaves_lets_another_lead():
    rows = [member("0", role=LEAVING), member("1"), member("2")]
    assert find_step(situation(rows, "012", [peer("1")])) == HandOver()


def test_the_last_voter_stays():
    assert find_step(situation([member("0", role=LEAVING)], "0")) is None


def test_a_configured_node_without_a_row_is_not_let_in():
    for newcomer in (peer("2"), fresh("2", "new")):
        assert find_step(situation("01", peers=[peer("1"), newcomer])) is None


def test_a_moved_node_gets_its_new_address():
    change = find_step(situation(peers=[peer("1", raft_loc="h:9")]))
    assert change == PutRow(Member("1", "u1", "voter", "h:9"))


def test_removal_is_refused_when_it_would_end_the_cluster():
    rows = {each: member(each) for each in "012"}
    assert check_removal("2", rows, frozenset("012")) == ""
    assert check_removal("2", rows, frozenset("01")) == ""
    assert "majority" in check_removal("2", rows, frozenset("02"))
    assert "only voter" in check_removal("0", {"0": member("0")}, frozenset("0"))
    assert "no member 7" in check_removal("7", rows, frozenset("012"))
    rows["3"] = member("3", role="learner")
    assert check_removal("3", rows, frozenset("0")) == ""


nodes = st.sampled_from("01234")
fingerprints = st.sampled_from(["", "a", "b"])
roles = st.sampled_from(["voter", "learner", "edge", LEAVING])
tables = st.dictionaries(nodes, st.tuples(fingerprints, roles))
link_peers = st.dictionaries(
    nodes, st.tuples(fingerprints.filter(bool), st.sampled_from(["", "c"]), st.booleans())
)


@given(tables, st.frozensets(nodes), link_peers, st.frozensets(nodes))
def test_no_change_ever_gives_a_vote_to_a_key_that_was_not_a_learner(
    table, voters, connected, caught_up
):
    rows = {n: Member(n, fingerprint, role, "") for n, (fingerprint, role) in table.items()}
    peers = {
        n: Peer(n, fingerprint, cluster_uuid=cluster, virgin=virgin, is_founder=virgin)
        for n, (fingerprint, cluster, virgin) in connected.items()
        if n != "0"
    }
    change = find_step(MembershipState("0", "c", CONFIGURED, rows, voters, peers, caught_up))
    match change:
        case AddVoter(node):
            assert rows[node].role == "learner"
            assert rows[node].fingerprint == peers[node].fingerprint
        case PutRow(row):
            assert rows[row.node].fingerprint in ("", row.fingerprint)
        case RemoveVoter(node):
            assert node != "0"
            assert node in voters
        case BeginCluster():
            assert not rows


answers = st.one_of(
    st.builds(Welcome, st.text(), st.just(("0",)), st.just((member("0"),))),
    st.builds(Redirect, st.text(), st.text()),
    st.builds(TryLater, st.text()),
    st.builds(JoinRefused, st.tuples(st.text())),
)


@given(answers)
def test_parse_undoes_compose(answer):
    assert parse_join_reply(compose_join_reply(answer)) == answer


@given(st.binary(max_size=100))
def test_any_octets_are_an_answer_or_a_wire_error(octets):
    with suppress(WireError):
        parse_join_reply(octets)
