"""The catalog zone of the cluster lists its zones."""

from hypothesis import given
from hypothesis import strategies as st

from dns_node.cluster.operations.records import Add, Remove
from dns_node.features.transfers.catalog_zone import find_edits
from dns_node.transfers.catalog import VERSION, VERSION_2, read_members
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import PTR, TXT

CATALOG = parse_name("catalog.")
zones = st.frozensets(st.integers(0, 20).map(lambda n: parse_name(f"z{n}.example.")))


def execute(listed, edits):
    for edit in edits:
        match edit:
            case Add(owner, rdatas=(member,)):
                listed[owner] = member
            case Remove(owner):
                del listed[owner]
    return listed


@given(zones, zones)
def test_the_edits_make_a_catalog_that_lists_exactly_the_zones(before, after):
    listed = execute({}, find_edits(CATALOG, before, ()))
    listed = execute(listed, find_edits(CATALOG, after, listed.items()))
    nodes = [(owner, {PTR: RRset(PTR, 0, (member,))}) for owner, member in listed.items()]
    nodes.append((VERSION + CATALOG, {TXT: RRset(TXT, 0, (VERSION_2,))}))
    assert read_members(CATALOG, nodes).keys() == after
    assert not find_edits(CATALOG, after, listed.items())
