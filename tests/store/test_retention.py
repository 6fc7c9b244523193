"""The most advanced store is used, and a store is deleted only if a sound one supersedes it."""

import shutil
from contextlib import closing

import pytest

from dns_node.store.damaged_files import kept_versions
from dns_node.store.generation import current_generation, numbers
from dns_node.store.retention import UNUSED
from dns_node.store.writer import StoreWriter


def make_generation(directory, number, index, cluster="one"):
    with closing(StoreWriter(directory / "scratch")) as writer, writer.begin() as transaction:
        if index:
            transaction.put_cluster_uuid(cluster)
            transaction.put_applied(index, 1)
    (directory / "store").mkdir(exist_ok=True)
    (directory / "scratch/store/1").rename(directory / f"store/{number}")
    shutil.rmtree(directory / "scratch")


@pytest.mark.parametrize("pointer", [None, "", "1\n", "7\n", "\x12"])
@pytest.mark.parametrize("old_index", [None, 0, 5, 9])
def test_a_wrong_pointer_leads_to_the_most_advanced_store(tmp_path, pointer, old_index):
    if old_index is not None:
        make_generation(tmp_path, 1, old_index)
    make_generation(tmp_path, 2, 9)
    if pointer is not None:
        (tmp_path / "store/CURRENT").write_text(pointer)
    with closing(StoreWriter(tmp_path)) as writer:
        writer.remove_old_generations()
    assert numbers(tmp_path) == [current_generation(tmp_path)] == [2]
    assert not kept_versions(tmp_path, UNUSED)


def test_a_copy_that_was_never_put_to_use_does_not_replace_the_store(tmp_path):
    make_generation(tmp_path, 1, 9)
    make_generation(tmp_path, 2, 5)
    with closing(StoreWriter(tmp_path)) as writer:
        writer.remove_old_generations()
    assert numbers(tmp_path) == [current_generation(tmp_path)] == [1]


def test_the_store_in_use_stays_if_its_pointer_vanishes(tmp_path):
    with closing(StoreWriter(tmp_path)) as writer:
        (tmp_path / "store/CURRENT").unlink()
        writer.remove_old_generations()
    assert numbers(tmp_path) == [current_generation(tmp_path)] == [1]


@pytest.mark.parametrize("why", ["ahead", "of another cluster", "unreadable"])
def test_a_store_that_may_have_other_changes_is_set_aside(tmp_path, why):
    make_generation(tmp_path, 1, 12 if why == "ahead" else 5, "two" if "cluster" in why else "one")
    make_generation(tmp_path, 2, 9)
    (tmp_path / "store/CURRENT").write_text("2\n")
    file = tmp_path / "store/1/data.mdb"
    if why == "unreadable":
        file.write_bytes(bytes(1 << 16) + file.read_bytes())
    octets = file.read_bytes()
    with closing(StoreWriter(tmp_path)) as writer:
        writer.remove_old_generations()
    (kept,) = kept_versions(tmp_path, UNUSED)
    assert (kept / "data.mdb").read_bytes() == octets and numbers(tmp_path) == [2]


def test_a_damaged_store_supersedes_nothing(tmp_path):
    make_generation(tmp_path, 1, 5)
    make_generation(tmp_path, 2, 9)
    with closing(StoreWriter(tmp_path)) as writer:
        writer.tables.damage.report("a row is wrong")
        writer.remove_old_generations()
    assert numbers(tmp_path) == [1, 2]
