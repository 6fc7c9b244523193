"""Changes wait until the store has the schema of the previous release."""

from contextlib import closing

import pytest

from dns_node.cluster.operations.members import RaiseSchema
from dns_node.service.changes.replicated_store import POLL_S, STARTUP_WAIT_S
from dns_node.service.reports.answer import Done
from dns_node.store.layout import PREVIOUS_SCHEMA
from tests.interfaces.fake_node import ME, FakeNode
from tests.service.signed_node import other_node
from tests.service.test_leader_service import add, start


@pytest.fixture
def node(tmp_path):
    with closing(FakeNode(tmp_path, PREVIOUS_SCHEMA - 1)) as made:
        made.store = other_node(made)
        yield made


def test_a_change_waits_for_the_upgrade(node):
    answers = start(node.store.change(ME, add("www.example.com")))
    node.reactor.advance(STARTUP_WAIT_S / 2)
    assert not answers
    start(node.apply(RaiseSchema(PREVIOUS_SCHEMA)))
    node.reactor.advance(POLL_S)
    assert isinstance(answers[0], Done)


def test_a_change_is_refused_if_the_upgrade_does_not_come(node):
    before = len(node.replica.commands)
    answers = start(node.store.change(ME, add("www.example.com")))
    node.reactor.advance(STARTUP_WAIT_S)
    assert answers[0].is_temporary
    assert len(node.replica.commands) == before
