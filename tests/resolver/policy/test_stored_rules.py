"""Rules that are read from the rows of the store, many at a time."""

from hypothesis import given
from hypothesis import strategies as st

from dns_node.dns.zone.node_row import compose_node, owner_key
from dns_node.resolver.policy.rpz_rules import SkippedRules, read_rules
from dns_node.resolver.policy.stored_rules import read_stored_rules
from tests.resolver.policy.policy_zones import APEX, nodes_of

OWNERS = (
    "@", "com", "a.com", "*.a.com", "b.a.com", "a.b.c.d.e.f.g.h.i.j.k.l.m.n.o.p", "x" * 63,
    r"a\000b", r"a\001", r"\196\255", r"a\.b", "32.1.2.0.192.rpz-ip", "a.rpz-nothing",
)  # fmt: skip
DATA = ("60 CNAME .", "30 CNAME .", "60 CNAME rpz-passthru.", "60 CNAME a.com.", "60 A 192.0.2.1")


@given(st.dictionaries(st.sampled_from(OWNERS), st.sampled_from(DATA)), st.integers(1, 4))
def test_rows_give_the_rules_of_their_records(records, at_once):
    nodes = nodes_of(*map(" ".join, records.items()))
    nodes.sort(key=lambda each: owner_key(each[0]))
    rows = [(b"\0\0\0\1" + owner_key(owner), compose_node(owner, node)) for owner, node in nodes]
    parts = [rows[at : at + at_once] for at in range(0, len(rows) + 1, at_once)]
    found, expected = SkippedRules(), SkippedRules()
    assert [*read_stored_rules(APEX, parts, found)] == [*read_rules(APEX, nodes, expected)]
    assert found.reasons == expected.reasons
