"""Changes share calls to the leader. Those of a pipeline keep their order, whatever is lost."""

from collections import deque

import pytest
from twisted.internet.defer import Deferred

from dns_node.cluster.replication.leader_calls import NotServedError
from dns_node.service.changes import leader_messages as messages
from dns_node.service.reports.answer import Done
from dns_node.service.requests.request import Actor, Options
from dns_node.service.requests.resources import Resource
from dns_node.wire.names import parse_name
from tests.interfaces.fake_node import ME, session_at
from tests.service.signed_node import SignedNode
from tests.service.test_leader_service import add, start

NAME = "a.signed.test"
NOTHING_THEN_ADD = [f"REMOVE: {NAME} A", f"ADD: {NAME} A 192.0.2.1"]
"""The first line leaves no outcome in the log, and would undo the second if it ran again."""


class Node(SignedNode):
    """*sizes* lists the sizes of its batches. Each of the *faults* stands in for one call. After
    a reply, the store catches up when the next of the *lags* fires."""

    def connect(self):
        access = self.replica.access
        self.sizes, self.faults, self._soon = [], deque(), deque()
        self._serve, access.call, access.call_soon = access.call, self._call, self._soon.append
        self.lags = deque()
        self.session = session_at(self)

    async def _call(self, method, arguments, timeout_s, on_result=lambda result: None, **options):
        on_result(result := await self._ask(method, arguments, timeout_s, **options))
        if self.lags:
            await self.lags.popleft()
        return result

    async def _ask(self, method, arguments, timeout_s, **options):
        if method == messages.CHANGE:
            self.sizes.append(len(messages.parse_batch(arguments).submissions))
            if self.faults:
                return await self.faults.popleft()(
                    lambda: self._serve(method, arguments, timeout_s), options["on_lost"]
                )
        return await self._serve(method, arguments, timeout_s)

    def settle(self):
        while self._soon:
            self._soon.popleft()()

    def pipe(self, lines):
        """Return the list that gets the exit status of each line."""
        statuses = []

        async def run():
            while rest := lines[len(statuses) :]:
                for line in rest[: await self.session.start(rest)]:
                    reply = await self.session.handle(line)
                    statuses.append(reply.exit_status)

        start(run())
        self.settle()
        return statuses

    def lock(self, zone):
        """Lock *zone*, and return the function that ends the lock."""
        ended = Deferred()
        start(self.store.change_as_planned(ME, [Resource.zone(parse_name(zone))], lambda: ended))
        return lambda: (ended.callback(Done(0, has_changed=False)), self.settle())

    def changed_names(self, count):
        """Return the names that the last *count* revisions gave addresses, oldest first."""
        rows = list(self.store.shared_snapshot().histories())[:count]
        diffs = (each for row in reversed(rows) for zone in row.zones for each in zone.diff)
        return [each.owner[1:2].decode() for each in diffs if each.rrtype == 1]


@pytest.fixture
def node(tmp_path, monkeypatch):
    node = Node(tmp_path, monkeypatch)
    node.do(*additions("www.plain", "www.signed"), "DNSSEC signed.test on")
    node.connect()
    yield node
    node.close()


def additions(*names):
    return [f"ADD: {name}.test A 192.0.2.1" for name in names]


async def no_leader(serve, on_lost):
    raise NotServedError("NO QUORUM.")


async def unparsed(serve, on_lost):
    return messages.encode(["delegated"])


def reply_lost(then=lambda serve, on_lost: serve()):
    async def fault(serve, on_lost):
        await serve()
        on_lost()
        return await then(serve, on_lost)

    return fault


def test_waiting_lines_share_calls_of_a_limited_size(node):
    lines = additions(*(f"h{n}.plain" for n in range(messages.BATCH_MAX + 2)))
    assert not any(node.pipe(["# hosts", lines[0], "", *lines[1:]]))
    assert node.sizes == [messages.BATCH_MAX, 2]


@pytest.mark.parametrize("error", [None, NotServedError("CATCHING UP.", may_have_effect=True)])
def test_the_next_batch_does_not_wait_for_the_local_store_but_the_replies_do(node, error):
    node.lags.append(applied := Deferred())
    statuses = node.pipe(additions(*(f"h{n}.plain" for n in range(messages.BATCH_MAX + 2))))
    assert (node.sizes, statuses) == ([messages.BATCH_MAX, 2], [])
    (applied.errback if error else applied.callback)(error)
    node.settle()
    assert (node.sizes, statuses) == ([messages.BATCH_MAX, 2], [0] * (messages.BATCH_MAX + 2))


def test_a_line_that_the_leader_hands_back_keeps_its_place(node):
    assert node.pipe(additions("a.plain", "b.new", "c.plain", "d.new")) == [0] * 4
    assert [each for each in node.changed_names(4) if each in "abcd"] == [*"abcd"]


def test_lines_wait_behind_one_whose_zone_is_locked(node):
    unlock = node.lock("plain.test")
    statuses = node.pipe(additions("a.signed", "b.plain", "c.signed"))
    assert (statuses, node.changed_names(1)) == ([0], ["a"])
    unlock()
    assert (statuses, node.changed_names(3)) == ([0, 0, 0], [*"abc"])


def test_an_interruption_stops_the_lines_that_the_leader_has_not_decided(node):
    unlock = node.lock("plain.test")
    statuses = node.pipe(additions("a.plain", "b.new", "c.plain"))
    node.session.talk.interrupt()
    unlock()
    assert (statuses, node.changed_names(1)) == ([0, 1, 1], ["a"])


def test_a_batch_that_is_sent_again_has_the_same_replies(node):
    node.faults.append(reply_lost())
    lines = [*additions("a.signed", "a.signed"), f"ADD: {NAME} CNAME x.", *additions("b.plain")]
    assert node.pipe(lines) == [0, 0, 1, 0]
    assert node.changed_names(2) == [*"ab"]


@pytest.mark.parametrize("fault", [reply_lost(), reply_lost(unparsed), unparsed])
def test_a_line_never_takes_effect_after_a_later_one(node, fault):
    node.faults.append(fault)
    assert node.pipe(NOTHING_THEN_ADD)[1] == 0
    assert node.rdatas(NAME, "A")


def test_a_retried_line_does_not_stop_the_lines_before_it(node):
    retry = f"ADD: a.plain.test A 192.0.2.1 operation={node.store.new_id().hex()}"
    assert node.pipe([retry, *additions("b.plain"), retry]) == [0, 0, 0]
    assert node.changed_names(2) == [*"ab"]


def test_each_line_gets_its_own_wait_for_a_leader(node):
    node.faults.append(no_leader)
    assert node.pipe(additions("a.plain", "b.plain", "c.plain")) == [1, 0, 0]


def test_only_the_changes_of_one_actor_share_a_call(node):
    for at, name in enumerate("xyx"):
        start(node.store.change(Actor("test", name), add(f"h{at}.plain.test")))
    node.settle()
    assert node.sizes == [2, 1]


def test_a_locked_zone_delays_no_independent_change(node):
    unlock = node.lock("plain.test")
    same, other = (start(node.store.change(ME, add(f"a.{z}.test"))) for z in ("plain", "signed"))
    node.settle()
    assert (node.sizes[0], same, other[0].has_changed) == (2, [], True)
    unlock()
    assert same[0].has_changed


def test_a_retry_in_the_same_batch_is_applied_once(node):
    options = Options(operation=node.store.new_id())
    first, retry = (start(node.store.change(ME, add(NAME), options)) for _ in range(2))
    other = start(node.store.change(ME, add("b.plain.test")))
    node.settle()
    assert first[0].revision == retry[0].revision == other[0].revision - 1


def test_a_change_stays_unknown_after_a_lost_call_even_if_a_later_call_has_no_effect(node):
    async def lost_on_its_way(serve, on_lost):
        on_lost()
        return await unparsed(serve, on_lost)

    node.faults += [lost_on_its_way, no_leader, no_leader]
    answers = [start(node.store.change(ME, add(f"{name}.plain.test"))) for name in "ab"]
    node.settle()
    assert [type(each[0]) for each in answers] == [messages.Unknown] * 2
