"""Which edges the leader forgets."""

from hypothesis import given
from hypothesis import strategies as st

from dns_node.cluster.members.edge_names import is_generated_edge_name, make_edge_name
from dns_node.features.members.absent_edges import find_absent_edges
from dns_node.service.status import MemberStatus

names = st.builds(
    lambda octets, site: make_edge_name(lambda n: octets[:n], site),
    st.binary(min_size=6, max_size=6),
    st.sampled_from(["", "paris", "ap-southeast-1"]),
)
members = st.builds(
    MemberStatus,
    node=names | st.sampled_from(["0", "paris", "edge-1", "edge-paris"]),
    role=st.sampled_from(["voter", "learner", "edge"]),
    applied_index=st.just(0),
    lag=st.just(0),
    silence_s=st.floats(0, 1000),
    is_connected=st.booleans(),
)


@given(st.lists(members), st.floats(0, 1000))
def test_only_an_edge_that_made_up_its_name_is_forgotten_and_only_after_its_absence(found, most_s):
    forgotten = find_absent_edges(found, most_s)
    for member in found:
        is_away = not member.is_connected and member.silence_s > most_s
        if member.role == "edge" and is_generated_edge_name(member.node) and is_away:
            assert member.node in forgotten
    assert all(map(is_generated_edge_name, forgotten))
    assert find_absent_edges(found, 1000) == []
