"""UNDO of one entry of a list, after other entries have changed."""

import asyncio
import json
from contextlib import closing

import pytest

from dns_node.cluster.operations.command import Command
from dns_node.cluster.operations.members import RaiseSchema
from dns_node.cluster.operations.undo import can_undo, is_undone
from dns_node.store.layout import STORE_SCHEMA
from tests.features.local_names.test_actions import do
from tests.interfaces.fake_node import FakeNode, ask, session_at

HOME = "VIEW add kids 10.1.0.0/16", "DEVICE add Tablet 10.0.0.1", "DEVICE add TV 10.0.0.2 view=kids"
LISTS = "https://lists.example"


def revision(node):
    return node.store.shared_snapshot().revision()


def settings(node):
    """Return the stored settings. At older schemas, an exception spells out today's default."""
    stored = node.store.shared_snapshot().settings()
    return {name: json.loads(text.replace(" keep-own-rules", "")) for name, text in stored}


def state_of(node, number):
    snapshot = node.store.shared_snapshot()
    return can_undo(snapshot, snapshot.history(number)), is_undone(snapshot, number)


def upgrade(node):
    command = Command(node.store.new_id(), 0, "cluster", "0", (RaiseSchema(STORE_SCHEMA),))
    asyncio.run(node.replica.propose(command, 5))
    node.replica.schema = STORE_SCHEMA
    assert node.store.shared_snapshot().meta().schema == STORE_SCHEMA


def in_layers(*layers):
    for layer in layers:
        yield [], f"BLOCK add a.example {layer}", f"BLOCK add b.example {layer}"
        yield [], f"BLOCKING pause for 1h {layer}", f"ALLOW add b.example {layer}"
        yield [], f"LIST add {LISTS}/a {layer}", f"LIST add {LISTS}/b {layer}"
        yield (
            [f"ALLOW add a.example {layer}"],
            f"ALLOW remove a.example {layer}",
            f"ALLOW add b.example {layer}",
        )
        if layer:
            add = "BLOCKING schedule add"
            yield [], f"{add} 21:00-07:00 all {layer}", f"{add} 13:00-14:00 all {layer}"


RELEASED = [
    *in_layers("", "view=kids"),
    ([], "DEVICE remove TV", "DEVICE add PC 10.0.0.3 view=kids"),
    ([], "DEVICE add PC 10.0.0.3 view=kids", "DEVICE set Tablet view=kids"),
    ([], "DEVICE rename TV Screen", "DEVICE add PC 10.0.0.3 view=kids"),
    ([], "DEVICE set TV no-view", "DEVICE rename TV Screen"),
    (["LOCAL add a.lan ::2 view=kids"], "LOCAL remove a.lan view=kids", "VIEW rename kids teens"),
    (["LOCAL add a.lan ::2"], "LOCAL add a.lan ::3", "LOCAL add a.lan ::4"),
]
OWN_RULE = "BLOCK add a.example device=Tablet"
OF_DEVICES = [
    *in_layers("device=Tablet"),
    ([OWN_RULE], "DEVICE remove Tablet", "BLOCK add b.example device=10.0.0.9"),
    ([OWN_RULE], "DEVICE rename Tablet Pad", "BLOCK add b.example device=10.0.0.1"),
    ([OWN_RULE], "BLOCK add b.example device=Tablet", "DEVICE rename Tablet Pad"),
    ([OWN_RULE], "BLOCK remove a.example device=Tablet", "DEVICE rename Tablet Pad"),
    ([], "BLOCK add b.example view=kids", "VIEW rename kids teens"),
]


@pytest.mark.long
@pytest.mark.parametrize(
    ("schema", "first", "mistake", "later"),
    [(10, *each) for each in RELEASED] + [(11, *each) for each in RELEASED + OF_DEVICES],
)
def test_undo_leaves_the_settings_as_if_the_change_had_not_been_made(
    node, tmp_path_factory, schema, first, mistake, later
):
    do(node, *HOME, *first, later)
    with closing(FakeNode(tmp_path_factory.mktemp("mistaken"), schema)) as mistaken:
        do(mistaken, *HOME, *first, mistake)
        number = revision(mistaken)
        upgrade(mistaken)
        do(mistaken, later)
        assert state_of(mistaken, number) == (True, False)
        do(mistaken, f"UNDO {number}")
        assert settings(mistaken) == settings(node)
        assert state_of(mistaken, number) == (False, True)


@pytest.mark.parametrize(
    ("mistake", "later"),
    [
        ("DEVICE remove TV", "DEVICE add PC 10.0.0.2"),
        ("DEVICE remove TV", "DEVICE add tv 10.0.0.3"),
        ("DEVICE set TV no-view", "DEVICE remove TV"),
        ("DEVICE set TV 10.0.0.3", "DEVICE set TV 10.0.0.4"),
        ("BLOCKING pause for 1h view=kids", "BLOCKING pause for 2h view=kids"),
        ("BLOCK add b.example", "ALLOW add b.example"),
        ("VIEW add guests 10.2.0.0/16", "BLOCK add b.example view=guests"),
        ("BLOCK remove a.example device=Tablet", "DEVICE remove Tablet"),
    ],
)
def test_undo_is_refused_if_it_conflicts_with_a_later_change(node, mistake, later):
    do(node, *HOME, OWN_RULE, mistake, later)
    before, number = settings(node), revision(node) - 1
    assert not state_of(node, number)[0]
    assert ask(session_at(node), f"UNDO {number}").exit_status == 1
    assert settings(node) == before


def test_undo_restores_the_order_of_views(node):
    do(node, *HOME, "VIEW add guests 10.2.0.0/16", "BLOCK add a.example view=kids")
    before = settings(node)
    do(node, f"SETTINGS views {json.dumps(before['views'][::-1])}")
    do(node, f"UNDO {revision(node)}")
    assert settings(node) == before
