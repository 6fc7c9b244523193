"""Reading the rows of a zone in batches, when other zones follow it in the table."""

import asyncio
import tracemalloc

import pytest

from dns_node.cluster.operations.records import Add
from dns_node.service.requests.request import Edits
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import A
from tests.interfaces.fake_node import ME, FakeNode

SIZES = (*range(1, 26), 1000)


@pytest.fixture(scope="module")
def snapshot(tmp_path_factory):
    node = FakeNode(tmp_path_factory.mktemp("store"))
    for size in SIZES:
        names = (parse_name(f"h{number}.z{size}.example") for number in range(size))
        edits = Edits(tuple(Add(name, A, 60, (bytes(4),)) for name in names))
        assert asyncio.run(node.store.change(ME, edits)).has_changed
    with node.store.snapshot() as snapshot:
        yield snapshot
    node.close()


def zone_id(snapshot, size):
    return snapshot.zone(parse_name(f"z{size}.example")).zone_id


@pytest.mark.parametrize("at_once", [1, 3, 20, 1000])
def test_the_batches_have_exactly_the_rows_of_the_zone_and_none_is_empty(snapshot, at_once):
    for size in SIZES:
        batches = list(snapshot.stored_rows(zone_id(snapshot, size), at_once))
        rows = [(key[4:], value) for batch in batches for key, value in batch]
        assert rows == list(snapshot.rows_after(zone_id(snapshot, size), None))
        assert all(0 < len(batch) <= at_once for batch in batches)


def test_reading_a_small_zone_does_not_load_a_whole_batch_of_other_zones(snapshot):
    def peak_octets(size):
        tracemalloc.start()
        try:
            list(snapshot.stored_rows(zone_id(snapshot, size), 1000))
            return tracemalloc.get_traced_memory()[1]
        finally:
            tracemalloc.stop()

    assert peak_octets(3) < peak_octets(1000) / 5
