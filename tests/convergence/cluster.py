"""Two nodes in this process, which share one store in place of Raft, but each has its own memory.

Time is simulated: the cluster knows the true time, and each node's clock may differ from it. All
that lies beyond a socket is simulated too: the Internet, and the servers that pools check.
"""

import io
import json
import os
import shutil
import socket
import time
import uuid
from itertools import permutations
from pathlib import Path

import msgspec
from twisted.internet.defer import ensureDeferred, succeed
from twisted.python.failure import Failure

from dns_node.cluster.event import Event
from dns_node.cluster.members.identity import NodeIdentity, replace_identity
from dns_node.cluster.members.key_exchange import read_keys, write_keys
from dns_node.cluster.operations.command import Command
from dns_node.cluster.operations.members import FormCluster, PutMember
from dns_node.cluster.replication.leader_calls import NotServedError
from dns_node.cluster.replication.recovery_journal import JOURNAL, begin_journal
from dns_node.cluster.replication.store_machine import StoreMachine
from dns_node.dns.zone.pool_checks import Result
from dns_node.features.backups.backup import back_up
from dns_node.features.backups.restore import FirstNode, recover, restore
from dns_node.features.dnssec import commands
from dns_node.features.pools import probe
from dns_node.interfaces.http.router import HttpRequest
from dns_node.service.known_views import find_visibility
from dns_node.wire.names import parse_name
from tests.cluster.operations.keyrings import first_keyring, first_keys
from tests.convergence.node import MEMBERS, Node
from tests.convergence.oracle import PUBLIC, Outside
from tests.convergence.other_servers import Registry, Secondary
from tests.interfaces.fake_node import NOW_MS
from tests.worlds import WORLD, InlineReactor

REST_S = 10
"""The cluster is at rest when it has changed nothing for this long."""


class HeartbeatClock(InlineReactor):
    """Calls *beat* whenever time has passed, before any timer fires."""

    def __init__(self, beat):
        super().__init__()
        self._beat = beat

    def advance(self, amount):
        self.rightNow += amount
        self._beat()
        super().advance(0)


def first_node(data_dir, serial_gap=None):
    """Return the node that a restore or a recovery makes in *data_dir*."""
    return FirstNode("0", str(data_dir), MEMBERS[0].raft_loc, serial_gap=serial_gap)


class Cluster:
    """The nodes and their surroundings. Clients talk to `node`, whether or not it leads."""

    def __init__(self, folder: Path, outside: Outside, monkeypatch):
        self.folder, self.data_dir, self.outside = folder, folder / "data", outside
        self.clock, self._started_s, self.leader = HeartbeatClock(self._beat), NOW_MS / 1000, "0"
        self.clock_errors_s = {each.node: 0 for each in MEMBERS}
        """How far each node's clock is ahead of the true time."""
        self.registry, self.secondary = Registry(self.now_s), Secondary(self.zones_for)
        self.sent_outside = set()
        """The names that other servers were asked about."""
        self.raised = set()
        """The subjects of all alarms so far."""
        self.applied = Event()
        """Emitted with each command that has been applied."""
        self._simulate_surroundings(monkeypatch)
        self.data_dir.mkdir()
        write_keys(self.data_dir, first_keyring()[1])
        replace_identity(self.data_dir, NodeIdentity("cluster", "0"))
        self.start(FormCluster("cluster", MEMBERS), first_keys())

    def _simulate_surroundings(self, monkeypatch):
        def check(reactor, address, *_):
            return succeed(Result("down" if address in self.outside.down else "up"))

        def refuse(*_):
            raise AssertionError("The model test must not use the network.")

        monkeypatch.setattr(commands, "ask_parent", self._ask_parent)
        monkeypatch.setattr(time, "time", lambda: self.clock_ms("0") / 1000)
        monkeypatch.setattr(time, "time_ns", lambda: self.clock_ms("0") * 1_000_000)
        monkeypatch.setattr(probe, "run_check", check)
        for method in ("connect", "connect_ex", "sendto"):
            monkeypatch.setattr(socket.socket, method, refuse)

    def _ask_parent(self, world, zone, *_):
        """Answer as a public parent zone in the cluster, or else as the registry."""
        self.sent_outside.add(zone.removesuffix("."))
        apex, zones = parse_name(zone), self.zones_for(PUBLIC)
        self.registry.poll(zones)
        return self.registry.look_up(apex, zones)

    def zones_for(self, view):
        """Return the nodes of all zones, read as answers and transfers for *view* read them."""
        with self.node.store.snapshot() as snapshot:
            seen = find_visibility(snapshot, self.node.settings).zones_for(snapshot, view)
            return {
                apex: {owner: dict(rrsets) for owner, rrsets in seen.walk(header.zone_id) if rrsets}
                for apex, header in list(seen.zones())
            }

    def now_s(self):
        """Return the true Unix time."""
        return self._started_s + self.clock.seconds()

    def clock_ms(self, node):
        """Return the Unix time that the clock of *node* shows."""
        return int((self.now_s() + self.clock_errors_s[node]) * 1000)

    def running(self):
        """Return the nodes that run."""
        return [each for each in self.nodes if each.is_running]

    def alarms(self):
        """Return the alarms of the running nodes as (subject, text)."""
        return [alarm for each in self.running() for alarm in each.alarms.by_subject().items()]

    def _beat(self):
        """Let the running nodes hear each other's clocks."""
        for sender, receiver in permutations(self.running(), 2):
            receiver.replica.progress.clocks.hear(sender.node_id, self.clock_ms(sender.node_id))

    def start(self, *operations):
        """Start new nodes on the data directory, and apply *operations* before their tasks run."""
        self.machine = StoreMachine(self.data_dir)
        self.machine.sync()
        self.nodes = [Node(self, each.node) for each in MEMBERS]
        self._connect()
        if operations:
            now_ms = self.node.store.now_ms()
            command = Command(uuid.uuid4().bytes, now_ms, "test", "", operations)
            self.finish(self.node.replica.propose(command))
        for each in self.nodes:
            self._start_tasks(each)

    def _connect(self):
        """Adapt the leader and the clients to the nodes that run now."""
        outage = None
        if len(self.running()) < len(MEMBERS):
            self.leader, outage = None, NotServedError("there is no majority.")
        elif self.leader is None:
            self.leader = "0"
        for each in self.running():
            each.replica.access.outage = outage
            each.scheduler.ticker.wake()
        self.node = self.nodes[0]
        self._beat()

    def _start_tasks(self, node):
        node.follow_store()
        self.clock.callLater(0, node.scheduler.start)

    def stop(self, downtime_s=0):
        """Stop all nodes without warning, so that they lose their memory and their timers."""
        self._started_s, self.clock = self.now_s() + downtime_s, HeartbeatClock(self._beat)
        self.node.files.stop()
        self.machine.close()

    def stop_node(self, name):
        """Stop one node, so that the other has no majority."""
        self.clock.advance(0)  # It may have yet to start.
        self.nodes[int(name)].stop()
        self._connect()

    def start_node(self, name):
        """Start a node that was stopped."""
        node = self.nodes[int(name)] = Node(self, name)
        self._connect()
        self._start_tasks(node)

    def move_leader(self):
        """Let the other node lead."""
        self.leader = "1" if self.leader == "0" else "0"
        for each in self.nodes:
            each.follow_store()

    def back_up(self, name):
        """Write a backup; return its file and the cluster's keys."""
        file = str(self.folder / name)
        self.stop()  # LMDB lets a process open a store only once.
        back_up(str(self.data_dir), "0", file, world=WORLD)
        self.start()
        return file, read_keys(self.data_dir)

    def restore(self, file, keys, as_of):
        """Replace the cluster with one that is restored from a backup."""
        self.stop(60)
        self.data_dir = Path(f"{file}.data")
        restore(file, first_node(self.data_dir), as_of, keys, world=WORLD)
        self.start(PutMember(MEMBERS[1]))

    def recover(self, idle_s):
        """Make a new cluster from node 0, which has changed nothing for *idle_s*, and let a new
        node 1 join it."""
        index, term = self.machine.applied()
        self.stop(60)
        shutil.rmtree(self.data_dir / JOURNAL, ignore_errors=True)
        begin_journal(
            self.data_dir, "0", index, term, rng=WORLD.rng
        )  # The simulated replica keeps none.
        written_s = time.time() - idle_s
        for path in self.data_dir.rglob("*"):
            os.utime(path, (written_s, written_s))
        recover(first_node(self.data_dir), is_agreed=True, world=WORLD)
        self.start(PutMember(MEMBERS[1]))

    def revision(self):
        """Return the revision of the store."""
        with self.node.store.snapshot() as snapshot:
            return snapshot.revision()

    def settle(self):
        """Let time pass until the cluster is at rest; return False if that never happens."""
        for _ in range(20):
            before = self.revision()
            self.clock.pump([1] * REST_S)
            if self.revision() == before:
                return True
        return False

    def finish(self, coroutine):
        """Return the result of *coroutine*. Time passes only while it waits."""
        results, end_s = [], self.now_s() + 60
        ensureDeferred(coroutine).addBoth(results.append)
        while not results:
            assert self.now_s() < end_s, "The request got no reply."
            self.clock.advance(0.25)
        if isinstance(results[0], Failure):
            results[0].raiseException()
        return results[0]

    def request(self, token, route, body=None):
        """Return the status and the text of the reply to an HTTP request. A *body* that is text is
        sent as a file."""
        octets = json.dumps(body).encode() if isinstance(body, dict) else b""
        headers = {"authorization": f"Bearer {token}"}
        request = HttpRequest(*route.split(), headers, octets, "127.0.0.1")
        if isinstance(body, str):
            request = msgspec.structs.replace(request, file=io.BytesIO(body.encode()))
        reply = self.finish(self.node.router.answer(request))
        return reply.status, reply.octets.decode()
