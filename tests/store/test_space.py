"""Copies of a store that share a disk."""

import shutil

import pytest

from dns_node.store.space import PART_OCTETS, NoRoomError, write_part
from tests.simulator.namespace import FOLDER, mount_disk, run_isolated

SIZE_OCTETS, RESERVE_OCTETS = 10 * PART_OCTETS, 8 * PART_OCTETS


def copy_twice_at_once():
    """Return the number of copies that succeed, and the least free space meanwhile."""
    mount_disk(disk := FOLDER / "disk", 24 * PART_OCTETS)
    files, free_octets = [open(disk / name, "wb") for name in "ab"], []  # noqa: SIM115
    for _ in range(SIZE_OCTETS // PART_OCTETS):
        for file in list(files):
            try:
                write_part(file, bytes(PART_OCTETS), SIZE_OCTETS, RESERVE_OCTETS)
            except NoRoomError:
                file.truncate(0)
                files.remove(file)
            free_octets.append(shutil.disk_usage(disk).free)
    return len(files), min(free_octets)


@pytest.mark.needs("namespaces")
def test_of_two_copies_that_fit_only_alone_one_gives_way_before_the_reserve_is_touched():
    copies, free_octets = run_isolated(copy_twice_at_once)
    assert copies == 1 and free_octets >= RESERVE_OCTETS
