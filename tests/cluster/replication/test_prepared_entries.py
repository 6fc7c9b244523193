"""An entry that was prepared counts only once that very entry is committed."""

import pytest
from msgspec import Raw

from dns_node.cluster.operations.codec import compose_regular
from dns_node.cluster.operations.command import (
    Command,
    compose_command,
    compose_entry,
    new_operation_id,
)
from dns_node.cluster.operations.key_values import PutKey
from dns_node.cluster.operations.members import FormCluster
from dns_node.cluster.replication.applier import Applier
from dns_node.cluster.replication.executor import SynchronousExecutor
from dns_node.cluster.replication.journal import Journal
from dns_node.cluster.replication.store_machine import StoreMachine
from dns_node.store.layout import STORE_SCHEMA
from dns_node.store.rows import Member


def call_now(function, *arguments):
    function(*arguments)


def entry(index, term, operation):
    operation_id = new_operation_id(0, bytes((index, term)) * 5)
    command = Command(operation_id, 1, "test", "test", (operation,), node="0")
    payload = compose_entry((Raw(compose_command(command)),), STORE_SCHEMA)
    return compose_regular(payload), index, term


FIRST = entry(1, 1, FormCluster("cluster", (Member("0", "key", "voter", ""),)))
OLD, NEW, NEXT = (
    entry(2, 1, PutKey("old", "1")),
    entry(2, 2, PutKey("new", "2")),
    entry(3, 2, PutKey("next", "3")),
)
UNREADABLE = (compose_regular(b"\xfa of a newer release"), 2, 1), (b"\0\xc1", 2, 1)


class Node:
    def __init__(self, path):
        self.machine, self.outcomes, self.failures = StoreMachine(path), [], []
        self.journal = Journal(path / "journal", SynchronousExecutor(), call_now)
        self.applier = Applier(
            self.machine, self.journal, SynchronousExecutor(), call_now,
            lambda applied: self.outcomes.extend(applied.outcomes), self.failures.append,
        )  # fmt: skip

    def commit(self, *entries):
        for each in entries:
            self.journal.add(*each)
        self.applier.advance(self.journal.last_index)

    def state(self):
        with self.machine.writer.reader() as view:
            return view.meta(), list(view.histories()), self.outcomes, self.failures


@pytest.fixture
def new_node(tmp_path_factory):
    def make():
        node = Node(tmp_path_factory.mktemp("node"))
        node.commit(FIRST)
        return node

    return make


def test_nobody_sees_what_is_prepared(new_node):
    node = new_node()
    node.applier.prepare(NEW)
    assert node.state() == new_node().state()


@pytest.mark.parametrize("between", ["nothing", "sync", "collect_garbage"])
@pytest.mark.parametrize("committed", [[NEW], [NEW, NEXT]])
@pytest.mark.parametrize("prepared", [NEW, OLD, NEXT, *UNREADABLE])
def test_the_result_is_that_of_the_committed_entries(new_node, prepared, committed, between):
    node, plain = new_node(), new_node()
    node.applier.prepare(prepared)
    getattr(node.applier, between, list)()
    node.commit(*committed)
    plain.commit(*committed)
    assert node.state() == plain.state()
    assert node.applier.revision == len(committed) + new_node().applier.revision


def test_a_node_that_stops_forgets_what_it_has_prepared(tmp_path):
    node = Node(tmp_path)
    node.applier.prepare(FIRST)
    node.applier.close()
    assert StoreMachine(tmp_path).applied() == (0, 0)
