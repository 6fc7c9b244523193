"""Features take part in every change through the guards and warnings that they declare."""

import asyncio
import re
import sys
from pathlib import Path

import pytest

import dns_node
from dns_node.cluster.operations.conditions import KeyIs
from dns_node.cluster.operations.key_values import PutKey
from dns_node.diagnostics.refusal_codes import Code
from dns_node.processes.node.features import FEATURES
from dns_node.service.changes.replicated_store import ReplicatedStore
from dns_node.service.changes.validation import Stage, Validation, guard
from dns_node.service.features import Feature
from dns_node.service.reports.answer import Done, Refused
from dns_node.service.requests.request import Actor, Edits
from tests.interfaces.fake_node import ME, FakeNode

FROZEN = Refused.because(Code.CONFLICT, "the key is frozen.")
RESERVED = Refused.because(Code.CONFLICT, "the key is reserved.")


@guard(Stage.EVERY_CHANGE)
def refuse_reserved_keys(change):
    return RESERVED if "reserved" in change.edits.operations[0].key else None


@guard(Stage.EVERY_CHANGE, order=1)
def refuse_frozen_keys(change):
    return FROZEN if "frozen" in change.edits.operations[0].key else KeyIs("switch", None)


@pytest.fixture
def put(tmp_path):
    node = FakeNode(tmp_path)
    validation = Validation([Feature("test", (sys.modules[__name__],))])
    store = ReplicatedStore(
        node.replica,
        lambda: node.machine,
        lambda: node.settings,
        validation,
        world=node.world,
        reactor=node.reactor,
    )
    yield lambda key, actor=ME: asyncio.run(store.change(actor, Edits((PutKey(key, "1"),))))
    node.close()


def test_a_declared_guard_refuses_a_change(put):
    assert isinstance(put("free"), Done)
    assert put("reserved") == RESERVED


def test_the_guard_with_the_lowest_order_refuses_first(put):
    assert put("reserved and frozen") == FROZEN


def test_an_actor_without_the_right_learns_nothing_from_guards(put):
    assert put("reserved", Actor("test", rules=())).code is Code.FORBIDDEN


def test_the_precondition_of_a_guard_must_hold_when_the_change_is_applied(put):
    assert isinstance(put("switch"), Done)
    assert isinstance(put("free"), Refused)


def test_features_without_any_validation_are_rejected():
    with pytest.raises(ValueError, match="validation"):
        Validation([Feature("empty", ())])


def test_every_module_that_declares_validation_is_a_part_of_a_feature():
    declares = re.compile(r"^@(guard|command_guard|rewrite|warning)\b", re.MULTILINE)
    sources = Path(dns_node.__file__).parent.rglob("*.py")
    declaring = {str(path) for path in sources if declares.search(path.read_text())}
    listed = {getattr(part, "__file__", "") for feature in FEATURES for part in feature.parts}
    assert declaring and not declaring - listed, "add them to the parts in their feature.py"
