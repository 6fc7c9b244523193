"""The store thread gets each committed entry once and in order, from memory or from the journal."""

from unittest.mock import patch

import pytest
from hypothesis import given
from hypothesis import strategies as st

import dns_node.cluster.replication.raft  # noqa: F401
from dns_node.cluster.replication.applier import HANDED_MAX, HANDED_OCTETS_MAX, Applier
from dns_node.cluster.replication.executor import SynchronousExecutor
from dns_node.cluster.replication.journal import Journal
from tests.cluster.replication.manual_executor import ManualExecutor
from tests.examples import examples
from tests.worlds import WORLD


class Machine:
    """Remembers what it was told to apply."""

    concerns_cluster = False

    def __init__(self):
        self.seen = []

    def applied(self):
        return 0, 0

    def revision(self):
        return len(self.seen)

    def digests(self):
        return []

    def apply(self, entries):
        self.seen += entries
        return []


def call_now(function, *arguments):
    function(*arguments)


def open_applier(path):
    """Return an applier, its machine, its executor and its journal."""
    journal = Journal(path, WORLD.rng, SynchronousExecutor(), call_now)
    machine, executor = Machine(), ManualExecutor()
    applier = Applier(machine, journal, executor, call_now, lambda applied: None, pytest.fail)
    return applier, machine, executor, journal


def add(journal, count, size=1):
    for index in range(journal.last_index + 1, journal.last_index + 1 + count):
        journal.add(b"\1" * size, index, 1)


def test_small_new_entries_are_not_read_from_the_disk(tmp_path):
    applier, machine, executor, journal = open_applier(tmp_path)
    with patch.object(journal, "read", side_effect=AssertionError):
        for _ in range(3):
            add(journal, 2)
            applier.advance(journal.last_index)
        executor.run()
    assert [index for index, *_ in machine.seen] == [1, 2, 3, 4, 5, 6]


steps = st.tuples(
    st.sampled_from([1, 2, HANDED_MAX - 1, HANDED_MAX, HANDED_MAX + 1]),
    st.sampled_from([1, HANDED_OCTETS_MAX // 2, HANDED_OCTETS_MAX + 1]),
    st.integers(0, 2),
)


@examples(50)
@given(st.lists(steps, max_size=8))
def test_every_entry_is_applied_once_and_in_order(tmp_path_factory, script):
    applier, machine, executor, journal = open_applier(tmp_path_factory.mktemp("journal"))
    for count, size, jobs in script:
        add(journal, count, size)
        applier.advance(journal.last_index)
        executor.run(jobs)
    executor.run()
    assert [index for index, *_ in machine.seen] == list(range(1, journal.last_index + 1))
    assert applier.applied_index == journal.last_index


def test_what_a_snapshot_replaces_is_not_applied_to_it(tmp_path):
    journal = Journal(tmp_path, WORLD.rng, SynchronousExecutor(), call_now)
    machine, executor, waiting = Machine(), ManualExecutor(), []
    applier = Applier(
        machine, journal, executor, lambda *call: waiting.append(call), print, pytest.fail
    )
    add(journal, 5)
    applier.install(lambda: (3, 1), lambda: journal.reset(3, 1, frozenset("0")))
    executor.run()
    applier.advance(5)  # The log that is given up has these entries.
    executor.run()
    assert not machine.seen
    for function, *arguments in waiting:
        function(*arguments)
    add(journal, 1)
    applier.advance(4)
    executor.run()
    assert [index for index, *_ in machine.seen] == [4]
