"""The comment marks of schema 8 become the field `derived`."""

import asyncio
import json

import pytest

from dns_node.cluster.operations.comments import PutComments
from dns_node.cluster.operations.derived import Derived
from dns_node.cluster.operations.key_values import DeleteKey, PutKey
from dns_node.cluster.operations.members import RaiseSchema
from dns_node.cluster.operations.records import Add
from dns_node.service.requests.request import Edits
from dns_node.wire.names import parse_name
from dns_node.wire.rrtypes import PTR
from tests.features.reverse.test_following import APP, ONE, REVERSE, WWW, Node
from tests.interfaces.fake_node import ME

KEY, MARK = f"powerdns {REVERSE}. {ONE}. PTR", f"follows {WWW} (automatic)"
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


def upgrade(node):
    change(node, RaiseSchema(9))
    node.replica.schema = 9


def note(node):
    return json.loads(node.store.shared_snapshot().value(KEY))


def comment(text, **options):
    return PutComments(((parse_name(ONE), PTR, text),), **options)


def test_the_mark_leaves_the_comment_and_the_record_still_follows(node):
    node.do("REVERSE example.com on", f"ADD: 2.{REVERSE} PTR {WWW}")
    change(node, comment(f"{MARK}\nrack 4"))
    assert "derived" not in note(node)
    upgrade(node)
    assert note(node)["derived"] == WWW
    assert [each["content"] for each in note(node)["comments"]] == ["rack 4"]
    change(node, PutKey(KEY, '{"ttl_s":5}'), DeleteKey(KEY))
    node.do(f"REPLACE: {WWW} A 192.0.2.3")
    assert node.pointers() == {"2": WWW, "3": WWW}


@pytest.mark.parametrize(
    "line",
    [f"REPLACE: {WWW} A 192.0.2.2", f"REPLACE: {ONE} PTR {APP}", "REVERSE example.com off keep"],
)
def test_undo_of_an_older_revision_restores_the_field(node, line):
    node.do("REVERSE example.com on", line)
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
    node.do("REVERSE example.com on", "REVERSE example.com off keep", "REVERSE example.com on")
    upgrade(node)
    change(node, Derived(), comment(MARK))
    assert note(node) == {"derived": WWW}
