"""Reads and changes wait differently for a node that is behind."""

from types import SimpleNamespace

from twisted.internet.defer import Deferred, ensureDeferred
from twisted.internet.task import Clock

from dns_node.service.changes.leader_client import LeaderClient
from tests.worlds import WORLD


def test_a_read_stops_waiting_for_a_slow_link_while_a_change_goes_on_waiting():
    clock, waits, read, change = Clock(), [], [], []

    def catch_up(timeout_s):
        waits.append(Deferred())
        return waits[-1]

    access = SimpleNamespace(reads=SimpleNamespace(catch_up=catch_up))
    client = LeaderClient(access, lambda: 5.0, clock, WORLD.rng)
    ensureDeferred(client.is_current()).addBoth(read.append)
    ensureDeferred(client.catch_up()).addBoth(change.append)
    clock.advance(10)
    assert (read, change) == ([False], [])
    for each in waits:
        each.callback(None)
    assert (read, change) == ([False], [None])
