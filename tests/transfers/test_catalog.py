"""Catalog zones (RFC 9432): what they list, and who has a zone that several list."""

import pytest

from dns_node.dns.zone.owner import Secondary
from dns_node.features.transfers.secondary_zone_list import plan
from dns_node.transfers.catalog import (
    COO,
    CatalogError,
    Member,
    assign_catalogs,
    member_owner,
    read_members,
)
from dns_node.wire.names import parse_name
from dns_node.wire.rrset import RRset
from dns_node.wire.rrtypes import PTR, TXT

CATALOG, OTHER = parse_name("catalog."), parse_name("other.")
A, B, C, D = (parse_name(f"{letter}.example.") for letter in "abcd")
VERSION = parse_name("version.catalog."), {TXT: RRset(TXT, 0, (b"\x012",))}


def lists(member, owner=None):
    return owner or member_owner(CATALOG, member), {PTR: RRset(PTR, 0, (member,))}


def members(*zones, label=b"x", coo=None):
    return dict.fromkeys(zones, Member(label, coo))


def test_the_members_are_the_ptr_records_two_labels_below_the_catalog():
    group = parse_name("group.x.zones.catalog."), {TXT: RRset(TXT, 0, (b"\x01g",))}
    deeper = lists(C, parse_name("coo.x.zones.catalog."))
    elsewhere = lists(C, parse_name("x.other.catalog."))
    nodes = [VERSION, lists(A), lists(B), group, deeper, elsewhere, lists(CATALOG)]
    assert read_members(CATALOG, nodes).keys() == {A, B}


@pytest.mark.parametrize(
    "nodes",
    [
        [lists(A)],
        [(VERSION[0], {TXT: RRset(TXT, 0, (b"\x011",))}), lists(A)],
        [(VERSION[0], {TXT: RRset(TXT, 0, (b"\x011", b"\x012"))}), lists(A)],
        [VERSION, lists(A), lists(A, parse_name("x.zones.catalog."))],
        [VERSION, (member_owner(CATALOG, A), {PTR: RRset(PTR, 0, (A, B))})],
        [VERSION, lists(A), (COO + member_owner(CATALOG, A), {PTR: RRset(PTR, 0, (B, C))})],
    ],
    ids=[
        "no version",
        "another version",
        "two versions",
        "a zone twice",
        "two zones in one",
        "two coo",
    ],
)
def test_rfc9432_5_1_a_broken_catalog_is_not_used(nodes):
    with pytest.raises(CatalogError):
        read_members(CATALOG, nodes)


def test_a_zone_stays_with_the_catalog_that_has_it():
    catalogs = {CATALOG: members(A, B), OTHER: members(A, B, C)}
    assert dict(assign_catalogs([], catalogs, {})) == {A: CATALOG, B: CATALOG, C: OTHER}
    assert dict(assign_catalogs([B], catalogs, {A: OTHER})) == {A: OTHER, C: OTHER}
    assert dict(assign_catalogs([], {CATALOG: members(A)}, {A: OTHER})) == {A: CATALOG}


def test_the_zones_of_a_catalog_go_with_their_entries():
    names, mine = frozenset([CATALOG]), Secondary(CATALOG, b"x")
    owned = {CATALOG: Secondary(), A: mine, B: mine, C: mine, D: mine}
    found = plan(names, {CATALOG: members(A, B, C)}, owned)
    assert (list(found.remove), found.give) == ([D], {})
    assert found.listed == {CATALOG: Secondary()} | dict.fromkeys([A, B, C], mine)


def test_a_zone_that_is_signed_here_keeps_the_serial_of_its_primary_with_another_listing():
    signed = {A: Secondary(primary_serial=7), B: Secondary(primary_serial=8)}
    found = plan(frozenset([A, CATALOG]), {CATALOG: members(B)}, signed)
    assert found.give == {B: (signed[B], Secondary(CATALOG, b"x", 8))}


def test_zones_that_are_listed_nowhere_keep_their_owners():
    owned = {A: Secondary(), B: Secondary(CATALOG), C: Secondary(CATALOG)}
    found = plan(frozenset([C]), {}, owned)
    assert not found.remove
    assert found.unlisted == {A: Secondary(), B: Secondary(CATALOG)}
    assert found.give == {C: (Secondary(CATALOG), Secondary())}


def test_a_member_has_its_label_and_its_coo():
    owner = parse_name("x.zones.catalog.")
    nodes = [VERSION, lists(A, owner), lists(OTHER, COO + owner)]
    assert read_members(CATALOG, nodes) == {A: Member(b"x", OTHER)}


def outcome(catalogs, origin=Secondary(CATALOG, b"x")):  # noqa: B008 (frozen)
    """Return whether the zone A with *origin* loses its contents, and its origin afterwards."""
    found = plan(frozenset(), catalogs, {A: origin})
    if A not in found.remove:
        assert found.give.get(A, (origin, origin))[1] == found.listed[A]
    return A in found.remove, found.listed[A]


def test_rfc9432_5_4_a_member_with_another_label_is_a_new_zone():
    assert outcome({CATALOG: members(A)}) == (False, Secondary(CATALOG, b"x"))
    assert outcome({CATALOG: members(A, label=b"y")}) == (True, Secondary(CATALOG, b"y"))


def test_a_member_that_an_earlier_release_copied_stays_and_gets_its_label():
    catalogs, origin = {CATALOG: members(A)}, Secondary(CATALOG)
    assert outcome(catalogs, origin) == (False, Secondary(CATALOG, b"x"))


@pytest.mark.parametrize(
    ("old", "new", "is_reset", "owner", "label"),
    [
        (members(A, coo=OTHER), members(A), False, OTHER, b"x"),
        (members(A, coo=OTHER), members(A, label=b"y"), True, OTHER, b"y"),
        (members(A, coo=OTHER), members(B), False, CATALOG, b"x"),
        (members(A, coo=D), members(A), False, CATALOG, b"x"),
        (members(A), members(A, label=b"y"), False, CATALOG, b"x"),
        (members(A, coo=OTHER), members(A, label=b"y", coo=CATALOG), False, CATALOG, b"x"),
        (members(B), members(A), True, OTHER, b"x"),
    ],
    ids=["same label", "other label", "not there yet", "unknown", "no coo", "circle", "removed"],
)
def test_rfc9432_4_3_1_and_5_5_a_zone_moves_to_another_catalog(old, new, is_reset, owner, label):
    for catalogs in ({CATALOG: old, OTHER: new}, {OTHER: new, CATALOG: old}):
        origin = Secondary(owner, label)
        assert outcome(catalogs) == (is_reset, origin)
        assert outcome(catalogs, origin) == (False, origin), "it stays there"


def test_a_zone_that_is_not_copied_yet_comes_from_the_catalog_that_it_was_handed_to():
    catalogs = {CATALOG: members(A, coo=OTHER), OTHER: members(A)}
    assert dict(assign_catalogs([], catalogs, {})) == {A: OTHER}


def test_rfc9432_5_2_a_clash_is_reported():
    catalogs = {CATALOG: members(A, B) | members(C, coo=OTHER), OTHER: members(A, C)}
    assert plan(frozenset([B]), catalogs, {}).ignored == {(A, OTHER), (B, CATALOG)}
