"""Confirmed groups survive crashes at any step, torn writes and full disks."""

import random
import signal
import subprocess
import sys
from contextlib import suppress
from itertools import product

import pytest
from hypothesis import given
from hypothesis import strategies as st

from dns_node.cluster.replication.journal_disk import DropBefore, DropFrom, JournalDisk, PutMeta
from dns_node.diagnostics.errors import StoreError
from tests.examples import examples
from tests.simulation.disk import Crashed, mount
from tests.simulation.seeds import world
from tests.worlds import WORLD


def contents(disk):
    """Return the entries and the term."""
    indexes, entries = [index for index, *_ in disk.scan()], []
    while len(entries) < len(indexes):
        entries += disk.read(indexes[len(entries)], indexes[-1], 5000)
    assert [entry[1] for entry in entries] == indexes
    return entries, disk.get(b"term")


def group(kind, number, state, rng):
    """Return the operations of a step, and the state after them."""
    entries, term = state
    operations = []
    if kind == "vote":
        term = rng.randrange(1 << 30)
        return [PutMeta(b"term", term)], (entries, term)
    if kind == "trim" and len(entries) > 1:
        return [DropBefore(entries[1][1])], (entries[1:], term)
    if kind == "reset":
        operations, entries = [DropFrom(0)], []
    if kind == "cut" and len(entries) > 1:
        operations, entries = [DropFrom(entries[-1][1])], entries[:-1]
    first = entries[-1][1] + 1 if entries else 0
    new = [(b"\0" + rng.randbytes(number), index, 1) for index in (first, first + 1)]
    return operations + new, (entries + new, term)


KINDS = ["add"] * 6 + ["vote", "trim", "trim", "cut", "reset", "stop"]
steps = st.tuples(
    st.sampled_from(KINDS),
    st.sampled_from([10, 300, 2000, 5000, 20_000]),
    st.sampled_from(["none"] * 4 + ["kill", "kill", "power", "power", "full"]),
    st.lists(st.one_of(st.integers(0, 2), st.integers(0, 7)), min_size=1, max_size=3),
)


@examples(150)
@given(st.lists(steps, min_size=5, max_size=40), st.integers())
def test_a_group_is_whole_or_missing_and_what_was_seen_once_stays(script, seed):
    play(script, seed)


@pytest.mark.parametrize("fault", ["kill", "power"])
@pytest.mark.parametrize("before", [0, 1, 9], ids=["no file", "room in it", "full"])
@pytest.mark.long
def test_every_step_of_every_kind_of_group_may_be_the_last(before, fault):
    add = ("add", 300, "none", [0])
    for seed, (kind, point, _) in enumerate(product(sorted(set(KINDS)), range(8), range(2))):
        play([*[add] * before, (kind, 300, fault, [point]), add], seed)


def play(script, seed):
    """Do the `steps` of *script* on a simulated disk, and compare it with what they promised."""
    rng = random.Random(seed)
    with world() as directory:
        machine, path = mount(directory / "0", rng), directory / "0" / "journal"
        disk, state = JournalDisk(path, WORLD.rng), ([], None)
        for kind, number, fault, points in script:
            operations, after = ([], state) if kind == "stop" else group(kind, number, state, rng)
            machine.crash_in = points[0] if fault in ("kill", "power") else None
            machine.is_full = fault == "full"
            with suppress(Crashed, StoreError):
                disk.settle() if kind == "stop" else disk.write(operations)
                state = after
            machine.free()
            if fault != "none" or kind == "stop":
                for point in [*points[1:], None]:  # The next starts die too.
                    if fault == "power" or (fault == "none" and rng.random() < 0.5):
                        machine.lose_power()
                    machine.crash_in = point
                    with suppress(Crashed):
                        disk = JournalDisk(path, WORLD.rng)
                assert contents(disk) in (state, after)
                state = contents(disk)
                if rng.random() < 0.5:
                    machine.lose_power()
                    disk = JournalDisk(path, WORLD.rng)
            assert contents(disk) == state
        machine.lose_power()
        assert contents(JournalDisk(path, WORLD.rng)) == state


WRITER = """
import os, sys
from pathlib import Path
from random import SystemRandom
from dns_node.cluster.replication.journal_disk import JournalDisk
disk = JournalDisk(Path(sys.argv[1]), SystemRandom())
for index in range(sum(1 for _ in disk.scan()) + 1, 20_000):
    disk.write([(b"\\0" + b"%d" % index * (index % 7 * 500), index, 1)])
    os.write(1, b"%d\\n" % index)
"""


@pytest.mark.long
def test_a_process_that_is_killed_loses_nothing_that_it_has_confirmed(tmp_path):
    for count in (1, 40, 300, 7):
        command = [sys.executable, "-c", WRITER, str(tmp_path)]
        with subprocess.Popen(command, stdout=subprocess.PIPE) as writer:
            lines = [writer.stdout.readline() for _ in range(count)]
            writer.kill()
            confirmed = int([*lines, *writer.stdout][-1])
        assert writer.returncode == -signal.SIGKILL
        disk = JournalDisk(tmp_path, WORLD.rng)
        entries, _ = contents(disk)
        disk.close()
        assert len(entries) in (confirmed, confirmed + 1)
        for expected, (command, index, _) in enumerate(entries, 1):
            assert (index, command) == (expected, b"\0" + b"%d" % index * (index % 7 * 500))
