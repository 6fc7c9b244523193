"""The comment marks of schema 8 become the field `derived`."""

import asyncio
import json

import pytest

from dns_node.cluster.operations.comments import PutComments
from dns_node.cluster.operations.derived import Derived
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.members import RaiseSchema
from dns_node.cluster.operations.records import Add, Remove, Replace
from dns_node.cluster.operations.settings import PutSetting
from dns_node.service.requests.request import Edits
from dns_node.store.layout import STORE_SCHEMA
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import PTR, A
from tests.features.reverse.test_following import APP, ONE, REVERSE, WWW, Node
from tests.interfaces.fake_node import ME

KEY, MARK = f"powerdns {REVERSE}. {ONE}. PTR", f"follows {WWW} (automatic)"
TWO = parse_name(f"2.{REVERSE}")
POINTER = Add(parse_name(ONE), PTR, 300, (parse_name(WWW),))


@pytest.fixture
def node(tmp_path, monkeypatch):
    made = Node(tmp_path, monkeypatch, schema=8)
    made.create("example.com", REVERSE)
    made.do(f"ADD: {WWW} 300 A 192.0.2.1")
    yield made
    made.close()


def change(node, *operations):
    asyncio.run(node.store.change(ME, Edits(operations)))


def apply(node, *operations):
    """Apply *operations*, as a release of schema 8 has logged them."""
    asyncio.run(node.apply(*operations))


def upgrade(node):
    apply(node, RaiseSchema(STORE_SCHEMA))
    node.replica.schema = STORE_SCHEMA


def note(node):
    return json.loads(node.store.shared_snapshot().value(KEY))


def comment(text, **options):
    return PutComments(((parse_name(ONE), PTR, text),), **options)


def turn_on(node):
    switch = PutSetting("reverse_records", '[{"zone":"example.com"}]')
    apply(node, switch, Derived(), POINTER, comment(MARK))


def test_the_mark_leaves_the_comment_and_the_record_still_follows(node):
    turn_on(node)
    apply(node, Add(TWO, PTR, 300, POINTER.rdatas), comment(f"{MARK}\nrack 4"))
    assert "derived" not in note(node)
    upgrade(node)
    assert note(node)["derived"] == WWW
    assert [each["content"] for each in note(node)["comments"]] == ["rack 4"]
    change(node, PutKey(KEY, '{"ttl_s":5}'), DeleteKey(KEY))
    node.do(f"REPLACE: {WWW} A 192.0.2.3")
    assert node.pointers() == {"2": WWW, "3": WWW}


MOVE = (
    Replace(parse_name(WWW), A, 300, (bytes((192, 0, 2, 2)),)), Derived(),
    Remove(POINTER.owner, PTR), Add(TWO, PTR, 300, POINTER.rdatas),
    PutComments(((POINTER.owner, PTR, ""), (TWO, PTR, MARK))),
)  # fmt: skip
OVERRIDE = Replace(POINTER.owner, PTR, 300, (parse_name(APP),)), Derived(), comment("")
OFF_KEEP = PutSetting("reverse_records", None), comment("")


@pytest.mark.parametrize("operations", [MOVE, OVERRIDE, OFF_KEEP])
def test_undo_of_an_older_revision_restores_the_field(node, operations):
    turn_on(node)
    apply(node, *operations)
    revision = node.revision()
    upgrade(node)
    node.do(f"UNDO {revision}")
    assert (node.pointers(), note(node)) == ({"1": WWW}, {"derived": WWW})


def test_an_export_keeps_its_records_until_reverse_records_are_turned_on(node):
    upgrade(node)
    change(node, POINTER, comment(MARK, is_of_file=True))
    node.repair()
    assert (node.pointers(), note(node)) == ({"1": WWW}, {"derived": WWW})
    node.do("REVERSE example.com on", f"REMOVE: {WWW} A")
    assert node.pointers() == {}


def test_a_mark_that_was_prepared_before_the_upgrade_is_not_lost(node):
    turn_on(node)
    apply(node, comment(""))
    upgrade(node)
    apply(node, Derived(), comment(MARK))
    assert note(node) == {"derived": WWW}
