"""The catalog zone of the cluster lists its zones, at a cost that follows the changes."""

from contextlib import closing

import pytest

from dns_node.features.transfers.catalog_zone import ZONES_AT_ONCE, CatalogUpdater
from dns_node.transfers.catalog import read_members
from dns_node.wire.names import name_text, parse_name
from tests.service.background import run_tasks
from tests.service.signed_node import SignedNode
from tests.work import count_calls

CATALOG = parse_name("catalog.example")


@pytest.fixture
def node(tmp_path, monkeypatch):
    transfers = {"catalog": "catalog.example"}
    with closing(SignedNode(tmp_path, monkeypatch, transfers=transfers)) as made:
        yield made


def add_zones(node, numbers):
    node.do("BEGIN", *(f"ADD: z{n}.example NS ns.example.net." for n in numbers), "COMMIT")


def listed(node):
    with node.store.snapshot() as snapshot:
        members = read_members(CATALOG, snapshot.walk(snapshot.zone(CATALOG).zone_id))
    return {int(name_text(apex).split(".")[0][1:]) for apex in members}


@pytest.mark.parametrize("is_new_leader", [False, True])
def test_the_catalog_lists_exactly_the_served_zones(node, is_new_leader):
    task, numbers = CatalogUpdater(node), set(range(ZONES_AT_ONCE + 9))
    add_zones(node, numbers)
    run_tasks(node, task)
    assert listed(node) == numbers
    node.do("ZONE remove z1.example", "ZONE suspend z2.example")
    add_zones(node, [9999])
    run_tasks(node, CatalogUpdater(node) if is_new_leader else task)
    assert listed(node) == numbers - {1, 2} | {9999}


def test_a_deleted_catalog_is_made_again(node):
    add_zones(node, range(3))
    run_tasks(node, task := CatalogUpdater(node))
    node.do("ZONE remove catalog.example force")
    run_tasks(node, task)
    assert listed(node) == {0, 1, 2}


def test_a_new_zone_costs_the_same_in_a_large_catalog(node):
    task, costs = CatalogUpdater(node), []
    for first, end in ((0, 50), (100, 600)):
        add_zones(node, range(first, end))
        run_tasks(node, task)
        add_zones(node, [end])
        costs.append(count_calls(lambda: run_tasks(node, task)))
        assert end in listed(node)
    assert costs[1] < 1.5 * costs[0]
