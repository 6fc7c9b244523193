"""The one write path: what goes in and comes out are values."""

import asyncio

import pytest

from dns_node.cluster.operations.command import NotTaken
from dns_node.cluster.operations.key_values import PutKey
from dns_node.cluster.operations.records import Add
from dns_node.cluster.operations.zones import DropZone
from dns_node.diagnostics.refusal_codes import Code
from dns_node.service.changes.preparation import EDITS_MAX
from dns_node.service.reports.answer import Done, Refused, Unknown, Visibility
from dns_node.service.requests.request import Actor, Edits, Options, Undo
from dns_node.wire.names import name_text, parse_name
from dns_node.wire.rrtypes import CNAME, A
from tests.interfaces.fake_node import FakeNode

ZONE, WWW = parse_name("example.com."), parse_name("www.example.com.")
ADD_WWW = Add(WWW, A, 60, (bytes((192, 0, 2, 1)),))


@pytest.fixture
def node(tmp_path):
    """A node with an empty store."""
    made = FakeNode(tmp_path)
    yield made
    made.close()


def change(node, *operations, **options):
    """Return the answer to one change."""
    return ask(node, Edits(operations), **options)


def ask(node, request, **options):
    """Return the answer to *request*."""
    return asyncio.run(node.store.change(Actor("api", "alice"), request, Options(**options)))


def revision(node):
    with node.store.snapshot() as snapshot:
        return snapshot.revision()


def test_done_says_revision_and_zones_and_what_to_know(node):
    answer = change(node, ADD_WWW, reason="moved")
    assert isinstance(answer, Done) and answer.has_changed
    assert answer.revision == revision(node)
    assert [apex for apex, _ in answer.zones] == [ZONE]
    assert answer.consequences == ()
    (note,) = change(node, DropZone(ZONE)).consequences
    assert note.values == {"zones": (name_text(ZONE),), "how": "resolved"}
    with node.store.snapshot() as snapshot:
        row = snapshot.history(answer.revision)
    assert (row.interface, row.actor, row.reason) == ("api", "alice", "moved")


def test_refused_names_the_place_of_every_problem(node):
    before = revision(node)
    cname = Add(WWW, CNAME, 60, (parse_name("elsewhere.net."),))
    answer = change(node, PutKey("k", "v"), ADD_WWW, cname, PutKey("", "v"))
    assert isinstance(answer, Refused) and answer.code is not Code.NEEDS_FORCE
    assert {problem.change for problem in answer.problems} >= {4}
    assert revision(node) == before


def test_a_dry_run_is_judged_and_proposes_nothing(node):
    before, proposed = revision(node), len(node.replica.commands)
    answer = change(node, ADD_WWW, is_dry_run=True)
    assert isinstance(answer, Done) and answer.has_changed
    assert (revision(node), len(node.replica.commands)) == (before, proposed)


def test_keys_take_no_more_room_than_the_limit_and_may_always_shrink(tmp_path):
    node = FakeNode(tmp_path / "small", kv={"size_max_mib": 1})
    answers = [change(node, PutKey(f"k{number}", "v" * 60_000)) for number in range(20)]
    assert isinstance(answers[9], Done) and isinstance(answers[-1], Refused)
    assert "1 MiB" in answers[-1].reasons[0] and "kv.size_max_mib" in answers[-1].reasons[0]
    assert isinstance(change(node, PutKey("k0", "v")), Done)
    assert isinstance(change(node, ADD_WWW), Done)
    node.close()


def test_waiting_for_others_says_who_serves_it(node):
    node.replica.visible = (("0",), ("1",), ("2",))
    assert change(node, ADD_WWW).visibility is None
    answer = change(node, PutKey("k", "v"), wait="all")
    assert answer.visibility == Visibility(("0",), ("1",), ("2",))


def test_an_undo_is_a_change_like_others(node):
    done = change(node, ADD_WWW)
    assert isinstance(ask(node, Undo(done.revision)), Done)
    with node.store.snapshot() as snapshot:
        assert snapshot.zone(ZONE) is None
    assert "999" in ask(node, Undo(999)).reasons[0]


def test_an_unknown_outcome_is_asked_for_again_by_its_operation(node):
    node.replica.is_lost = True
    lost = change(node, ADD_WWW)
    assert isinstance(lost, Unknown)
    node.replica.is_lost = False
    first, second = (change(node, ADD_WWW, operation=lost.operation_id) for _ in range(2))
    assert isinstance(first, Done) and first.revision == second.revision == revision(node)


def test_a_store_that_is_closed_refuses_and_does_not_unsay_what_is_done(node):
    propose = node.replica.propose

    async def propose_and_fail(command, deadline_s, **options):
        outcome = await propose(command, deadline_s, **options)
        node.replica.failure = "no space left on device."
        return outcome

    node.replica.propose = propose_and_fail
    assert isinstance(change(node, ADD_WWW), Done)
    refused = change(node, DropZone(ZONE))
    assert isinstance(refused, Refused) and "no space left" in refused.reasons[0]
    assert refused.is_temporary


def test_a_change_that_nobody_has_judged_may_be_taken_later(node):
    async def take_nothing(command, deadline_s, **options):
        return NotTaken(("no leader for 3 s",))

    assert not change(node, PutKey("", "v")).is_temporary
    node.replica.propose = take_nothing
    assert change(node, ADD_WWW) == Refused.because(Code.UNAVAILABLE, "no leader for 3 s")


def test_a_change_is_not_so_large_that_all_others_wait(node):
    edits = [Add(WWW, A, 60, (number.to_bytes(4, "big"),)) for number in range(EDITS_MAX + 1)]
    before, answer = revision(node), change(node, *edits)
    assert isinstance(answer, Refused) and f"{EDITS_MAX:,} edits" in answer.reasons[0]
    assert revision(node) == before
