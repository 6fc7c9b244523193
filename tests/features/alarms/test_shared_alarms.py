"""What one node fails to do for all is an alarm on every node."""

from types import SimpleNamespace

import pytest
from msgspec.structs import replace
from twisted.internet.task import Clock

from dns_node.cluster.members.hello import Peer
from dns_node.features.alarms.shared_alarms import EVERY_S, SharedAlarms, find_shared
from dns_node.features.statistics.readings import add_readings, compose_readings, parse_readings
from tests.interfaces.fake_node import FakeNode

COPY = "copy example.com."


@pytest.fixture
def node(tmp_path):
    found = FakeNode(tmp_path)
    yield found
    found.close()


def member_with(peer):
    """Return a member that is connected to *peer*; `said` is whether it called itself calm."""
    member = SimpleNamespace(links=SimpleNamespace(peers=lambda: {peer.node: peer}), said=[])
    member.announce_calm = lambda is_calm: member.said.append(is_calm)
    return member


def test_a_node_says_whether_it_is_calm_and_asks_no_node_that_is(node):
    member, asked = member_with(Peer("1", "key", is_calm=True)), []

    async def ask(nodes):
        asked.extend(nodes)
        return {}

    shared = SharedAlarms(Clock(), node, member, SimpleNamespace(ask=ask))
    for subject, text in ("disk", "DISK LOW"), (COPY, "its ZONEMD is wrong"), (COPY, ""):
        node.alarms.note(subject, text)
        shared.look()
    assert member.said == [True, False, True] and not asked


def test_a_node_shows_what_another_one_says_until_that_is_over(node):
    clock, theirs = Clock(), {COPY: "its ZONEMD is wrong", "disk": "DISK LOW"}

    async def ask(nodes):
        assert list(nodes) == ["1"]
        sent = replace(add_readings(()), alarms=find_shared(theirs))
        return {"1": parse_readings(compose_readings(sent)) if theirs is not None else "silent"}

    member = member_with(Peer("1", "key"))
    shared = SharedAlarms(clock, node, member, SimpleNamespace(ask=ask))

    def look():
        shared.look()
        clock.advance(EVERY_S)
        return list(shared.problems().values())

    (text,) = look()
    assert "node 1" in text and "ZONEMD" in text and "DISK" not in text
    node.alarms.note(COPY, "this node knows it too")
    assert not look()
    node.alarms.note(COPY, "")
    theirs = None
    assert look(), "a node that is silent has not ended its alarms"
    theirs = {}
    assert not look()
    theirs = {COPY: "its ZONEMD is wrong"}
    shared.look()
    assert shared.problems()
    member.links.peers = lambda: {"1": Peer("1", "key", is_calm=True)}
    shared.look()
    assert not shared.problems(), "it needs no question to end them"
