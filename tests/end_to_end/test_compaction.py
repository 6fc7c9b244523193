"""A running node returns the room of deleted data to the disk."""

from itertools import count

import pytest

from dns_node.features.storage.compaction import compaction_reserve_octets
from dns_node.store.generation import current_generation, generation_path
from dns_node.store.space import Space
from tests.end_to_end.waiting import eventually

pytestmark = pytest.mark.simulated

MIB = 1 << 20


@pytest.mark.parametrize(("free_mib", "fits"), [(900, True), (300, False), (150, False)])
def test_a_copy_neither_fills_the_disk_nor_stops_changes(free_mib, fits):
    space = Space(free_mib * MIB, 9000 * MIB, 500 * MIB)
    assert (space.free - 200 * MIB >= compaction_reserve_octets(space, 256)) == fits


def test_the_store_shrinks_while_changes_go_on(cluster_of):
    cluster = cluster_of(nodes=1, settings={"history": {"size_max_mib": 1}})
    cluster.start_all(zones=False)
    data, numbers = cluster.data_dir(0), count()
    (obstacle := data / "store" / "compacted").touch()
    text = " ".join(["x" * 250] * 12)
    lines = ["$ORIGIN big.example.", "$TTL 9", "@ SOA ns.test. h 1 9 9 9 9", "@ NS ns.test."]
    lines += (f"host{number} TXT {text}" for number in range(1200))
    (file := cluster.folder / "big").write_text("\n".join([*lines, ""]))
    cluster.done_with_keys(0, f"LOAD {file} force")
    file.write_text("\n".join([*lines[:4], ""]))
    cluster.done(0, "ZONE remove big.example force")
    cluster.done(0, f"LOAD {file} force")

    def change():
        """Make a change, and return the size of the store's file."""
        name = f"host{next(numbers)}.example.org"
        cluster.done(0, f"ADD: {name} A 192.0.2.1")
        assert cluster.values(0, name) == ["192.0.2.1"]
        return (generation_path(data, current_generation(data)) / "data.mdb").stat().st_size

    def has_alarm():
        return "compacting" in str(cluster.say(0, "STATUS").lines)

    eventually(lambda: change() and has_alarm(), 60, "an alarm about the copy")
    obstacle.unlink()
    eventually(lambda: change() < 2 * MIB, 60, "a small store")
    change()
    eventually(lambda: not has_alarm(), 20, "the end of the alarm")
    cluster.restart_hard(0)
    for number in range(next(numbers)):
        assert cluster.values(0, f"host{number}.example.org") == ["192.0.2.1"]
    eventually(lambda: not generation_path(data, 1).exists(), 60, "the old store to go", 1)
