"""A leadership transfer is refused only if none was started, and the refusal names the cause."""

from types import SimpleNamespace

from twisted.internet.defer import ensureDeferred
from twisted.internet.task import Clock

from dns_node.cluster.members.leader_exchange import LeaderExchange, UnconfirmedTransferError
from dns_node.cluster.members.side_channel import ChannelClosedError


async def unreachable(node):
    raise ChannelClosedError("no route")


def move(to, paused="", unfit=None, winner=None, can_transfer=True):
    """Return the outcome of a request at the leader, node 0, and the targets of its transfers."""
    clock, targets, outcomes = Clock(), [], []

    def transfer(node):
        if can_transfer:
            targets.append(node)
        return can_transfer

    links = SimpleNamespace(peers=lambda: {"1", "2"}, probe=lambda node: lambda: node != paused)
    log = SimpleNamespace(
        leader=lambda: (winner or targets[0]) if targets else "0",
        voters=lambda: {"0", "1", "2"},
        lag=lambda node: 0,
    )
    exchange = LeaderExchange(
        clock, "0", unreachable, None, links, log, transfer, lambda: unfit or {}
    )
    ensureDeferred(exchange.move(to)).addBoth(outcomes.append)
    clock.pump([0.1] * 200)
    return outcomes[0], targets


def test_a_paused_node_is_not_asked_to_lead():
    why, targets = move("1", paused="1")
    assert why
    assert not targets


def test_any_other_voter_is_one_that_responds_and_is_fit():
    assert move("", paused="1") == move("", unfit={"1": "CAUSE"}) == ("", ["2"])


def test_an_unfit_node_is_refused_with_the_cause():
    why, targets = move("1", unfit={"1": "CAUSE"})
    assert "CAUSE" in why
    assert not targets


def test_an_unfit_leader_does_not_blame_the_target():
    why, _ = move("1", unfit={"0": "CAUSE"}, can_transfer=False)
    assert "CAUSE" in why
    assert "1" not in why


def test_a_transfer_that_ends_with_another_leader_is_not_reported_as_refused():
    for winner in "02":
        failure, _ = move("1", winner=winner)
        assert failure.check(UnconfirmedTransferError)
