"""What one node fails to do for all is an alarm on every node."""

from types import SimpleNamespace

import pytest
from msgspec.structs import replace
from twisted.internet.task import Clock

from dns_node.cluster.members.hello import Peer
from dns_node.features.alarms.shared_alarms import EVERY_S, SHARED_MAX, SharedAlarms, merge
from dns_node.features.certificates.tasks import ORDER
from dns_node.features.statistics.readings import (
    AlarmDetails,
    add_readings,
    compose_readings,
    parse_readings,
)
from dns_node.features.transfers.secondary_zones import NOT_REFRESHED
from dns_node.service.alarms import DISK, Place
from tests.interfaces.fake_node import FakeNode
from tests.service.background import run_tasks

COPY = NOT_REFRESHED.about("example.com.")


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
    for subject, text in (DISK, "DISK LOW"), (COPY, "its ZONEMD is wrong"), (COPY, ""):
        node.alarms.note(subject, text)
        run_tasks(node, shared)
    assert member.said == [True, False, True] and not asked


def test_a_node_shows_what_another_one_says_until_that_is_over(node):
    clock, theirs = Clock(), {COPY: "its ZONEMD is wrong"}

    async def ask(nodes):
        assert list(nodes) == ["1"]
        sent = replace(
            add_readings(()), alarms={str(s): text for s, text in (theirs or {}).items()}
        )
        return {"1": parse_readings(compose_readings(sent)) if theirs is not None else "silent"}

    member = member_with(Peer("1", "key"))
    shared = SharedAlarms(clock, node, member, SimpleNamespace(ask=ask))

    def look():
        run_tasks(node, shared)
        clock.advance(EVERY_S)
        return list(shared.problems().values())

    (text,) = look()
    assert "node 1" in text and "ZONEMD" in text
    node.alarms.note(COPY, "this node knows it too")
    assert not look()
    node.alarms.note(COPY, "")
    theirs = None
    assert look(), "a node that is silent has not ended its alarms"
    theirs = {}
    assert not look()
    theirs = {COPY: "its ZONEMD is wrong"}
    run_tasks(node, shared)
    assert shared.problems()
    member.links.peers = lambda: {"1": Peer("1", "key", is_calm=True)}
    run_tasks(node, shared)
    assert not shared.problems(), "it needs no question to end them"


def test_an_alarm_that_its_node_has_lost_track_of_is_no_recovery_on_another(node):
    node.alarms.remembered, withdrawn = {str(COPY): ""}, []
    member = member_with(Peer("1", "key"))

    async def ask(nodes):
        sent = replace(add_readings(()), lost_alarms=shared.lost_subjects())
        return {"1": parse_readings(compose_readings(sent))}

    shared = SharedAlarms(Clock(), node, member, SimpleNamespace(ask=ask))
    (relayed,) = merge({}, {"1": replace(add_readings(()), alarms={COPY: "wrong"})})
    node.alarms.withdrawn.add_listener(lambda alarm, _: withdrawn.append(alarm.subject))
    node.alarms.note(relayed, "wrong")
    run_tasks(node, shared)
    node.alarms.note(relayed, "")
    assert withdrawn == [relayed] and member.said == [False]


def test_more_alarms_than_a_report_holds_are_counted_and_displace_none(node):
    shared, reported = SharedAlarms(Clock(), node, None, None), set()
    for number in range(99, 0, -1):
        node.alarms.note(NOT_REFRESHED.about(f"{number:02}."), "wrong")
        assert reported <= shared.shared_texts().keys()
        reported = set(shared.shared_texts())
    assert len(reported) == SHARED_MAX + 1
    assert shared.shared_texts()["more alarms"].startswith(str(99 - SHARED_MAX))


def test_alarms_for_the_cluster_reach_others_with_their_places(node):
    for subject in (COPY, ORDER, DISK):
        node.alarms.note(subject, "wrong")
    shared = SharedAlarms(Clock(), node, None, None)
    sent = replace(
        add_readings(()),
        alarms=shared.shared_texts() | {"new": "of a later release"},
        alarm_details=shared.shared_details() | {"new": AlarmDetails("UNKNOWN", "unknown")},
    )
    heard = merge({}, {"0": parse_readings(compose_readings(sent))})
    assert {subject: subject.place for subject in heard} == {
        "node 0, copy example.com.": Place("secondary_zone", "example.com."),
        "node 0, acme order": Place("cluster"),
        "node 0, new": None,
    }
