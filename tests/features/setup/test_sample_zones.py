"""The sample zones stay on loopback, unless the user has changed or named them."""

import asyncio
import shutil
from pathlib import Path

import pytest

from dns_node.config.sample_files import is_sample
from dns_node.features.setup.sample_zones import SampleZones
from dns_node.features.zone_files.managed_files import ManagedFiles
from dns_node.wire.names import parse_name
from tests.features.setup.conftest import DEPLOY, start_with
from tests.worlds import WORLD

SHIPPED = DEPLOY.parent / "zone-files"
PUBLIC = {"query_loc": ("192.0.2.1:53",)}


@pytest.fixture
def sample(node):
    return Path(shutil.copytree(SHIPPED, Path(node.launch.node.data_dir, "zone-files")), "zf0.txt")


def start(node, **arguments):
    """Start without a configuration file; return whether the node then has the sample zone."""
    start_with(node, **arguments)
    listed = node.features.get(SampleZones).files_to_load()
    files = ManagedFiles(
        "0", node.store, lambda: node.settings, node.alarms, listed,
        world=WORLD, reactor=node.reactor,
    )  # fmt: skip
    asyncio.run(node.features.get(SampleZones).withdraw())
    asyncio.run(files.load_listed())
    with node.store.snapshot() as snapshot:
        return snapshot.has_zone(parse_name("example.com"))


def test_the_shipped_files_are_recognized():
    assert [is_sample(str(each)) for each in SHIPPED.glob("zf*.txt")] == [True] * 3


@pytest.mark.parametrize("arguments", [
    PUBLIC,
    {"environment": {"DNS_NODE_QUERY_LOC": "127.0.0.1:53,[::]:53"}},
    {"raft_loc": "192.0.2.1:4321"},
])  # fmt: skip
def test_a_node_that_others_can_reach_gets_no_sample(node, sample, arguments):
    assert not start(node, **arguments)


def test_the_sample_goes_when_the_node_gets_a_public_address_and_returns_on_loopback(node, sample):
    assert [start(node), start(node, **PUBLIC), start(node)] == [True, False, True]


def test_a_sample_of_the_cluster_script_goes_too(node, sample):
    assert start(node, zone_files=(str(sample),)) and not start(node, **PUBLIC)


def test_a_sample_with_a_record_of_the_user_stays(node, sample, run):
    start(node)
    run("ADD: www.example.com A 192.0.2.7")
    assert start(node, **PUBLIC) and start(node)
    assert "192.0.2.7" in run("SEARCH www.example.com") and not node.alarms.texts()


def test_an_edited_file_is_served(node, sample):
    sample.write_text(sample.read_text() + "www.example.com A 192.0.2.7\n")
    assert start(node, **PUBLIC)


def test_a_named_sample_is_served_but_new_zones_do_not_get_its_name_servers(node, sample, run):
    assert start(node, zone_files=(str(sample),), **PUBLIC)
    run("ADD: www.shop.org A 192.0.2.7")
    assert "ns1.example.com" not in run("SEARCH shop.org")
