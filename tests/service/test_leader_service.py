"""No answer comes from a store that may be behind, and a slow change holds up only its zone."""

import asyncio
import itertools

import pytest
from twisted.internet.defer import Deferred, ensureDeferred

from dns_node.cluster.operations.command import Applied
from dns_node.cluster.operations.conditions import KeyIs
from dns_node.cluster.operations.key_values import PutKey
from dns_node.cluster.operations.members import PutMember
from dns_node.cluster.operations.records import Add
from dns_node.cluster.operations.zones import PutSigned
from dns_node.cluster.replication.leader_calls import NotServedError
from dns_node.service.changes import leader_messages as messages
from dns_node.service.reports.answer import Done
from dns_node.service.requests.request import NO_OPTIONS, Edits
from dns_node.service.requests.resources import Resource
from dns_node.store.rows import Member
from dns_node.wire.names import parse_name
from tests.interfaces.fake_node import ME
from tests.service.signed_node import SignedNode


@pytest.fixture
def node(tmp_path, monkeypatch):
    node = SignedNode(tmp_path, monkeypatch)
    node.do(
        "ADD: www.plain.test 60 A 192.0.2.1",
        "ADD: www.signed.test 60 A 192.0.2.1",
        "DNSSEC signed.test on",
    )
    yield node
    node.close()


def add(name, last=9):
    return Edits((Add(parse_name(name), 1, 60, (bytes((192, 0, 2, last)),)),))


def start(awaitable):
    results = []
    ensureDeferred(awaitable).addBoth(results.append)
    return results


@pytest.mark.parametrize("zone", ["plain.test", "signed.test"])
@pytest.mark.parametrize(
    "line",
    [
        "ADD: www.{} 60 A 192.0.2.1",
        "REPLACE: www.{} 60 A 192.0.2.1",
        "REMOVE: missing.{} A",
        "REMOVE: missing.{} A dry-run",
        "REMOVE: www.elsewhere-{} A",
    ],
)
def test_nothing_to_change_is_not_said_without_a_leader(node, zone, line):
    assert node.say(line.format(zone)).exit_status == 0
    node.replica.access.outage = NotServedError("NO QUORUM.")
    reply = node.say(line.format(zone))
    assert reply.exit_status != 0
    assert any("NO QUORUM" in each for each in reply.lines)


@pytest.mark.parametrize(
    "line",
    [
        "ACCOUNT remove missing",
        "ACCOUNT set missing tsig",
        "ACCOUNT add known viewer",
        "VIEW remove missing",
        "POOL remove missing.plain.test",
        "DEVICE remove missing",
        "DNSSEC missing.test on",
    ],
)
def test_a_change_is_not_refused_for_the_contents_of_a_store_that_may_be_behind(node, line):
    node.do("ACCOUNT add known viewer")
    node.replica.access.outage = NotServedError("NO QUORUM.")
    assert any("NO QUORUM" in each for each in node.say(line).lines)


def test_the_console_reads_without_a_leader_and_says_that_it_may_be_behind(node):
    current = node.say("EXPORT plain.test")
    node.replica.access.outage = NotServedError("NO QUORUM.")
    stale = node.say("EXPORT plain.test")
    assert (stale.lines, stale.exit_status) == (current.lines, 0)
    assert (current.is_stale, stale.is_stale) == (False, True)


def test_a_slow_change_holds_up_its_own_zone_only(node):
    prepared = Deferred()

    async def plan():
        return await prepared

    zone = Resource.zone(parse_name("plain.test"))
    slow = start(node.store.change_as_planned(ME, [zone], plan))
    same, other = (start(node.store.change(ME, add(f"a.{z}.test"))) for z in ("plain", "signed"))
    assert (slow, same, [type(each) for each in other]) == ([], [], [Done])
    prepared.callback(add("slow.plain.test"))
    assert other[0].revision < slow[0].revision < same[0].revision


def test_a_plan_that_fails_gives_up_its_lock(node):
    async def plan():
        raise ZeroDivisionError

    zone = Resource.zone(parse_name("plain.test"))
    (failure,) = start(node.store.change_as_planned(ME, [zone], plan))
    assert failure.check(ZeroDivisionError)
    assert [type(each) for each in start(node.store.change(ME, add("a.plain.test")))] == [Done]


@pytest.mark.parametrize(("role", "is_signed"), [("voter", True), ("edge", False)])
def test_the_leader_signs_for_voters_only(node, role, is_signed):
    if role == "edge":
        asyncio.run(node.apply(PutMember(Member("asker", "key", role, ""))))
    before, access = len(node.replica.commands), node.replica.access
    submission = messages.Submission.of(node.store.new_id(), ME, add("a.signed.test"), NO_OPTIONS)
    node.replica.node = "asker" if role == "edge" else "1"
    reply = asyncio.run(access.call(messages.CHANGE, messages.encode(submission), 5))
    assert isinstance(messages.parse_decisions(reply)[0], Applied) == is_signed
    operations = [each for c in node.replica.commands[before:] for each in c.operations]
    assert any(isinstance(each, PutSigned) for each in operations) == is_signed


def let_others_go_first(node, times):
    """Change the pool before each proposal and back after it, as nodes without locks may."""
    propose = node.replica.propose
    node.do("POOL pool.plain.test 192.0.2.1")
    node.do("POOL pool.plain.test 192.0.2.2")
    away, back = (each.operations for each in node.replica.commands[-2:])

    async def overtaken(command, *arguments, **options):
        if next(times, None) is None:
            return await propose(command)
        node.replica.propose = propose
        await node.apply(*away)
        outcome = await propose(command)
        await node.apply(*back)
        node.replica.propose = overtaken
        return outcome

    node.replica.propose = overtaken


def test_a_change_that_was_overtaken_is_prepared_again_even_if_all_is_as_it_was(node):
    let_others_go_first(node, iter(range(3)))
    node.do("POOL set pool.plain.test 192.0.2.3")
    assert len(node.rdatas("pool.plain.test", "A")) == 2


def test_an_overtaken_plan_that_then_finds_no_leader_is_refused_only_temporarily(node):
    async def plan():
        await node.apply(PutKey("k", "other"))  # The lock was lost with the leader.
        node.replica.access.outage = NotServedError("NO QUORUM.")
        return Edits((PutKey("k", "mine"),), (KeyIs("k", None),))

    answer = asyncio.run(node.store.change_as_planned(ME, [Resource("key", b"k")], plan))
    assert answer.is_temporary
    assert node.store.shared_snapshot().value("k") == "other"


@pytest.mark.parametrize("zone", ["plain.test", "signed.test"])
def test_a_plan_that_is_out_of_date_before_it_is_prepared_is_made_again(node, zone):
    seen = []

    async def plan():
        seen.append(value := node.store.shared_snapshot().value("k"))
        if len(seen) < 4:  # As if its lock had ended.
            await node.store.change(ME, Edits((PutKey("k", str(len(seen))),)))
        return Edits(add(f"a.{zone}").operations, (KeyIs("k", value),))

    assert isinstance(asyncio.run(node.store.change_as_planned(ME, [], plan)), Done)
    assert seen == [None, "1", "2", "3"]


def test_a_plan_that_fails_by_itself_is_refused_for_good_however_busy_the_store_is(node):
    values = map(str, itertools.count())

    async def plan():
        await node.store.change(ME, Edits((PutKey("other", next(values)),)))
        return Edits(add("a.plain.test").operations, (KeyIs("k", "never"),))

    assert not asyncio.run(node.store.change_as_planned(ME, [], plan)).is_temporary
