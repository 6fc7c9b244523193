"""A bad value of a command is refused by every node. Damage stops only the node that has it."""

import lmdb
import pytest

from dns_node.cluster.operations import evaluate
from dns_node.cluster.operations.command import Rejected
from dns_node.cluster.operations.evaluate import BAD_VALUES
from dns_node.cluster.operations.guarded_snapshot import UnreadableRowError
from dns_node.cluster.operations.records import Add
from dns_node.cluster.replication.reports import Digests
from dns_node.diagnostics.errors import StoreError
from dns_node.dns.zone.snapshot import SourceKey
from dns_node.wire.names import parse_name
from tests.cluster.operations.commands import Store, add, command

APEX = parse_name("example.com")
ADD = add("x.example.com A 192.0.2.1")
CUT_NAME = b"\x3f"


def fail_with(monkeypatch, error):
    """Make the evaluation of `ADD` raise *error*."""

    def fail(*_):
        raise error("unforeseen")

    monkeypatch.setattr(Add, "execute", fail)


def truncate_first_row(store, table):
    """Damage a row in a way that its checksum does not reveal."""
    with store.writer.begin() as transaction:
        (key, value), *_ = transaction.rows_of(table)
        transaction._put(key, value[:3], getattr(transaction._tables, table))


@pytest.mark.parametrize("error", [IndexError, AssertionError, TypeError, OverflowError])
def test_every_unforeseen_value_gets_the_same_refusal(example, monkeypatch, error):
    fail_with(monkeypatch, error)
    assert example.do(ADD) == BAD_VALUES


@pytest.mark.parametrize(
    ("read", "arguments"),
    [
        ("zone", [CUT_NAME]),
        ("enclosing_zone", [CUT_NAME]),
        ("retired_serial", [CUT_NAME]),
        ("node", [1, CUT_NAME]),
        ("node", [1 << 32, APEX]),
        ("node_row_octets", [1, CUT_NAME]),
        ("successor", [1, CUT_NAME]),
        ("predecessor", [1, CUT_NAME]),
        ("walk", [-1]),
        ("dead_zone", [1 << 32]),
        ("history", [1 << 64]),
        ("stage", [b""]),
        ("stage_slice", [b"s", -1]),
        ("source", [SourceKey("0", "\udcff", APEX)]),
        ("value", ["\udcff"]),
        ("setting", ["\udcff"]),
    ],
)
def test_a_key_that_cant_be_composed_is_the_fault_of_the_command(
    example, monkeypatch, read, arguments
):
    def execute(_, draft):
        list(getattr(draft.snapshot, read)(*arguments) or ())

    monkeypatch.setattr(Add, "execute", execute)
    assert example.do(ADD) == BAD_VALUES


@pytest.mark.parametrize("error", [MemoryError, OSError, lmdb.MapFullError, StoreError])
def test_what_this_machine_lacks_becomes_no_outcome(example, monkeypatch, error):
    fail_with(monkeypatch, error)
    with pytest.raises(error):
        example.do(ADD)


@pytest.mark.parametrize("table", ["names", "zones"])
def test_a_damaged_row_stops_this_node_and_becomes_no_outcome(example, table):
    truncate_first_row(example, table)
    with pytest.raises(UnreadableRowError):
        example.do(ADD)


def test_damage_is_recognized_during_an_iteration_and_under_any_function_name(example, monkeypatch):
    def compose_names(_, draft):
        list(draft.snapshot.walk(draft.snapshot.zone(APEX).zone_id))

    monkeypatch.setattr(Add, "execute", compose_names)
    truncate_first_row(example, "names")
    with pytest.raises(UnreadableRowError):
        example.do(ADD)


def test_members_that_word_the_refusal_differently_stay_equal(example, tmp_path, monkeypatch):
    older = Store(tmp_path / "older")
    older.replay(example.log)
    refused = command(ADD)
    old_wording = Rejected(("the command has values that can't be judged (IndexError in fail)",))
    with monkeypatch.context() as patch:
        fail_with(patch, IndexError)
        assert example.apply(refused) == BAD_VALUES
        patch.setattr(evaluate, "BAD_VALUES", old_wording)
        assert older.apply(refused) == old_wording
    for store in example, older:
        assert isinstance(store.apply(refused), Rejected), "a retry gets the recorded outcome"
        assert store.do(ADD).changed
    digests = Digests()
    digests.note([(len(example.log), example.reader.meta().digest)])
    digests.hear("older", len(older.log), older.reader.meta().digest)
    assert not digests.alarms
    assert older.reader.meta() == example.reader.meta()
    older.close()
