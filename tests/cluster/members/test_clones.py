"""Two processes with the same key: a clone is refused, and a restarted node is not."""

import shutil

from twisted.internet.error import ConnectionDone
from twisted.internet.task import Clock
from twisted.internet.testing import StringTransport
from twisted.python.failure import Failure

from dns_node.cluster.members.clones import SEEN_S, TAKEOVER_S
from dns_node.cluster.members.frames import PING, compose_frame
from dns_node.cluster.members.peer_connection import OVERDUE_TICKS
from dns_node.cluster.members.peer_links import PeerLinks
from dns_node.features.members.clone_alarms import CloneAlarms
from tests.cluster.members.links import Link, coroutine, free_locations, new_key, until
from tests.cluster.members.members import MemberCase
from tests.worlds import WORLD


class Network:
    """Links that are connected in memory. Machines in `dead` neither send nor receive."""

    def __init__(self):
        self.clock, self.keys, self.pairs, self.dead = Clock(), {}, [], []

    def machine(self, node, host):
        link = Link(node, self.keys.setdefault(node, new_key()))
        return PeerLinks(
            self.clock, f"{host}:1", lambda: link.hello, link.key, link.callbacks, WORLD.rng
        )

    def dial(self, source, target, kind="raft"):
        """Make one attempt to connect, and return the target's end."""
        ends = source.make_connection("", kind), target.make_connection(None)
        for end, other in zip(ends, (target, source), strict=True):
            end.makeConnection(StringTransport())
            end.fingerprint = other.key.fingerprint
        self.pairs += [ends, ends[::-1]]
        ends[0].send_hello()
        self.deliver()
        return ends[1]

    def keep_dialing(self, source, target):
        for _ in range(3):
            if kept(target) != source.location:
                self.clock.advance(0.1)
                self.dial(source, target)

    def deliver(self):
        for sender, receiver in self.pairs * 3:
            if sender.owner in self.dead or receiver.owner in self.dead:
                continue
            if octets := sender.transport.value():
                sender.transport.clear()
                receiver.dataReceived(octets)
            if sender.is_closed:
                receiver.connectionLost(Failure(ConnectionDone()))


def kept(links):
    peer = links.peers().get("2")
    return peer and peer.raft_loc


class TestSameKey:
    def setup_method(self):
        self.net = net = Network()
        self.member = net.machine("0", "member")
        self.original, self.second = net.machine("2", "original"), net.machine("2", "second")
        self.link = net.dial(self.original, self.member)
        net.clock.advance(60)

    def test_a_clone_is_refused_and_reported_with_both_addresses_until_it_stops(self):
        self.net.keep_dialing(self.second, self.member)
        assert kept(self.member) == "original:1"
        text = self.member.clones.refused_others()["2"]
        assert "original:1" in text
        assert "second:1" in text
        self.net.clock.advance(SEEN_S + 1)
        assert not self.member.clones.refused_others()

    def test_a_member_that_meets_the_clone_first_changes_to_the_original(self):
        restarted = self.net.machine("1", "restarted")
        for machine in (self.second, self.original, self.second):
            self.net.keep_dialing(machine, restarted)
        assert kept(restarted) == "original:1"

    def test_a_restart_after_a_power_loss_is_no_clone_even_if_old_frames_still_arrive(self):
        self.net.dead.append(self.original)
        self.net.keep_dialing(self.second, self.member)
        self.link.dataReceived(compose_frame(PING, b""))
        for _ in range(OVERDUE_TICKS):
            self.link.tick()
            self.net.keep_dialing(self.second, self.member)
        assert kept(self.member) == "second:1"
        assert not self.member.counts["refused_clone"]

    def test_another_connection_of_the_same_process_is_accepted_at_once(self):
        assert self.net.dial(self.original, self.member).peer

    def test_a_second_process_may_fetch_a_snapshot(self):
        assert self.net.dial(self.second, self.member, "snapshot").peer
        assert kept(self.member) == "original:1"

    def test_a_standby_takes_over_only_after_it_has_found_the_place_free_for_a_while(self):
        self.second.stand_by()
        self.original.stop()
        self.net.deliver()
        self.net.clock.advance(10 * TAKEOVER_S)
        self.net.keep_dialing(self.second, self.member)
        self.net.dial(self.member, self.second)
        assert self.member.counts["connected"] == 1
        self.net.clock.advance(TAKEOVER_S)
        self.net.dial(self.second, self.member)
        assert kept(self.member) == "second:1"


class TestCluster(MemberCase):
    @coroutine
    async def test_a_clone_stays_out_while_the_original_restarts(self):
        members, configured = await self.form(3)
        await self.stop(members[2])
        home, copy = self.place, self.place / "copy"
        shutil.copytree(home / "2", copy / "2")
        members[2] = await self.start("2", configured)
        await self.settled(members)
        self.place = copy
        clone = await self.start("2", configured, *free_locations(1))
        await until(lambda: clone.links.clones.is_on_standby)
        assert list(CloneAlarms(clone).problems()) == ["clone"]
        why, hint = clone.replica.proposer.explain("")
        assert clone.links.clones.own_refusal() in why and "recover" not in hint
        await until(lambda: "clone of 2" in CloneAlarms(members[0]).problems())
        await self.stop(members[2])
        dials = clone.links.counts["dials"]
        await until(lambda: clone.links.counts["dials"] > dials + 2)
        self.place = home
        members[2] = await self.start("2", configured)
        await self.settled(members)
        assert not clone.links.counts["connected"]
