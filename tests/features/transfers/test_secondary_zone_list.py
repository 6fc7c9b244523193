"""What the leader does with copied zones that nobody lists any more."""

import asyncio

import pytest

from dns_node.cluster.operations.zone_files import Import
from dns_node.config.secondary_section import secondaries
from dns_node.config.typed_values import ParseContext
from dns_node.dns.zone.node_row import rows_digest
from dns_node.dns.zone.owner import RELEASED, Secondary, compose_owner
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.features.transfers.secondary_zone_changes import SecondaryZoneWriter
from dns_node.features.transfers.secondary_zone_list import SecondaryZoneReconciler
from dns_node.integrations.importing.model.configuration import ConfiguredZone, OtherServer
from dns_node.integrations.importing.secondaries import ENTRIES_MAX, list_secondaries
from dns_node.wire.names import parse_name
from tests.cluster.operations.test_zone_files import whole, zone_file
from tests.interfaces.fake_node import FakeNode

APEX = parse_name("example.com.")


@pytest.mark.parametrize("origin", [compose_owner(Secondary()), "/secondary/example.com.zone"])
def test_only_a_copied_zone_becomes_the_clusters_own(tmp_path, origin):
    node = FakeNode(tmp_path)
    is_copy = origin == compose_owner(Secondary())
    key = SourceKey("" if is_copy else "0", origin, APEX)
    change = whole(zone_file(9, "www A 192.0.2.1"), "copy" if is_copy else "new", key)
    asyncio.run(node.apply(change))
    lists = SecondaryZoneReconciler(node, SecondaryZoneWriter(node))
    asyncio.run(lists._review((), 50, is_leading=True))
    with node.store.snapshot() as snapshot:
        assert snapshot.zone(APEX).origin == (compose_owner(RELEASED) if is_copy else origin)
    assert lists.listed == ()
    node.close()


def test_the_zones_in_a_catalog_of_the_cluster_itself_are_copied(tmp_path):
    zones = [
        ConfiguredZone(parse_name(f"c{n}.example."), "", primaries=(OtherServer("192.0.2.1"),))
        for n in range(ENTRIES_MAX + 1)
    ]
    entries, (catalog,) = list_secondaries(zones)
    node = FakeNode(tmp_path)
    reading = ParseContext("/")
    section = secondaries().read(entries, "", reading)
    assert not reading.problems and len(section) == 1
    rows = tuple(
        (owner, rrset) for owner, each in catalog.nodes.items() for rrset in each.values()
    )  # fmt: skip
    key = SourceKey("0", "/catalog", catalog.origin)
    asyncio.run(node.apply(Import(key, "new", rows, (), rows_digest(catalog.nodes))))
    lists = SecondaryZoneReconciler(node, SecondaryZoneWriter(node))
    asyncio.run(lists._review(section, 50, is_leading=True))
    assert {parse_name(one.zone) for one in lists.listed} == {zone.apex for zone in zones}
    assert {one.primaries for one in lists.listed} == {(("192.0.2.1", 53, None),)}
    assert not lists.problems
    node.close()
