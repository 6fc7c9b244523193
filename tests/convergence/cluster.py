"""Two nodes in this process, with the real actions, write path, store, scheduler and tasks.

The nodes share one store in place of Raft, but each has its own memory. Time is simulated, and so
is all that lies beyond a socket: the Internet, and the servers that pools check.
"""

import copy
import io
import json
import socket
import time
from pathlib import Path
from types import SimpleNamespace

import dns.message
import dns.rdatatype
import dns.rrset
import msgspec
from twisted.internet import threads
from twisted.internet.defer import ensureDeferred, maybeDeferred, succeed
from twisted.internet.task import Clock
from twisted.python.failure import Failure

from dns_node.cluster.event import Event
from dns_node.cluster.members.key_exchange import read_keys, write_keys
from dns_node.cluster.operations.command import Command
from dns_node.cluster.operations.members import FormCluster, PutMember
from dns_node.cluster.replication.status import MemberProgress, MemberRelease, ReplicaStatus
from dns_node.cluster.replication.store_machine import StoreMachine
from dns_node.config.launch import Arguments, Launch, with_shared
from dns_node.config.load import parse_settings
from dns_node.config.shared_settings import LIVE
from dns_node.config.worker_settings import WorkerSettings
from dns_node.dns.answer.respond import answer_settings
from dns_node.dns.zone.pool_checks import Result
from dns_node.features.accounts.logins import Logins
from dns_node.features.backups.backup import back_up
from dns_node.features.backups.restore import FirstNode, restore
from dns_node.features.dnssec import commands
from dns_node.features.pools import probe
from dns_node.features.zone_files.managed_files import ManagedFiles
from dns_node.interfaces.http.router import HttpRequest, Router, endpoints_of
from dns_node.processes.node.features import FEATURES
from dns_node.resolver.pipeline.control_requests import answer_request
from dns_node.service.changes.host import Host
from dns_node.service.features import Features
from dns_node.service.node import NodeApi
from dns_node.service.scheduler import BackgroundTasks, Scheduler
from dns_node.service.signing.parent_ds import ParentDs
from dns_node.store.layout import STORE_SCHEMA
from dns_node.store.rows import Member
from dns_node.transports.worker_requests import AnswerQuery, Explain
from dns_node.wire.names import parent, parse_name
from dns_node.wire.rrtypes import CDS, DS
from tests.cluster.operations.keyrings import first_keyring, first_keys
from tests.convergence.oracle import Outside, address_type
from tests.interfaces.fake_node import NOW_MS, VALIDATION, FakeMember, FakeReplica, FakeWorkers

MEMBERS = tuple(Member(n, f"key{n}", "voter", f"127.0.0.1:432{n}") for n in "01")
NAME_SERVER = "ns1.example.net."
WITH_TASKS = ("aliases", "delegations", "dnssec", "pools", "records", "reverse")
"""The features whose background tasks run."""
OUTSIDE_TTL_S = 3600
REST_S = 10
"""The cluster is at rest when it has changed nothing for this long."""


class Replica(FakeReplica):
    """Applies each command at once, and tells all nodes."""

    def __init__(self, cluster, node):
        super().__init__(cluster.machine)
        self._cluster, self.node, self.followers = cluster, node, []
        self.progress.now_ms = lambda: int(cluster.now_s() * 1000)

    async def propose(self, command, *arguments, **options):
        outcome = await super().propose(command, *arguments, **options)
        self._cluster.applied.emit(command)
        for node in self._cluster.nodes:
            node.follow_store()
        return outcome

    def status(self):
        leader, release = self._cluster.leader, MemberRelease("1.0.0", STORE_SCHEMA)
        members = tuple(MemberProgress(m.node, "voter", 9, 0.0, True, release) for m in MEMBERS)
        role = "leader" if leader == self.node else "follower"
        return ReplicaStatus(self.node, role, leader=leader, commit_index=9, members=members)


class Reader:
    """A snapshot with the interface of a worker's reader."""

    def __init__(self, snapshot):
        self._snapshot = snapshot
        self.renew = self.reset = lambda: None

    def __getattr__(self, name):
        return getattr(self._snapshot, name)


class Workers(FakeWorkers):
    """Answers the node's lookups and WHY with a worker's code. Only its resolver is simulated."""

    def __init__(self, cluster, node):
        super().__init__()
        self._cluster, self._node = cluster, node

    async def ask(self, clock, request, timeout_s, only):
        if not isinstance(request, AnswerQuery | Explain):
            return await super().ask(clock, request, timeout_s, only)
        settings, replies = self._node.settings, []
        config = WorkerSettings(access=settings.access, views=settings.views)
        with self._node.store.snapshot() as snapshot:
            answering = SimpleNamespace(
                settings=answer_settings(config), reader=Reader(snapshot), recursion=None
            )
            resolving = SimpleNamespace(
                answering=answering,
                pipelines=None,
                start_for_own_lookups=lambda: SimpleNamespace(by_view={"": self}),
                check_zone_changes=lambda: None,
            )
            answer_request(resolving, request, replies.append)
        return dict(enumerate(replies))

    def take_unfiltered(self, decision, octets, place, send):
        """Resolve the query *octets* in the simulated Internet."""
        reply = dns.message.make_response(dns.message.from_wire(octets))
        name, rrtype = reply.question[0].name, dns.rdatatype.to_text(reply.question[0].rdtype)
        self._cluster.sent_outside.add(text := name.to_text(omit_final_dot=True))
        addresses = self._cluster.outside.addresses.get(text, ())
        if values := [each for each in addresses if address_type(each) == rrtype]:
            reply.answer.append(dns.rrset.from_text(name, OUTSIDE_TTL_S, "IN", rrtype, *values))
        send(reply.to_wire())


class Node(NodeApi):
    """One node, put together as the node process does it."""

    def __init__(self, cluster, name):
        self._cluster, self._shared, self.handlers = cluster, {}, {}
        self.machine, self.replica = cluster.machine, Replica(cluster, name)
        member, workers = self._make_member(name), Workers(cluster, self)
        places = {"raft_loc": MEMBERS[int(name)].raft_loc, "query_loc": "127.0.0.1:10053"}
        config = {"nodes": {name: places}, "auto_zones": {"name_servers": [NAME_SERVER]}}
        settings = parse_settings(config | {"data_dir": str(cluster.data_dir)}, base_dir="/")
        launch = Launch(settings, settings.node(name), None, Arguments())
        super().__init__(
            launch, member, workers, VALIDATION, host=Host(), waiting=str, reported=dict
        )
        self.files = ManagedFiles(name, self.store, lambda: self.settings, self.alarms)
        self.scheduler = Scheduler(cluster.clock)
        self.features = Features(
            FEATURES, reactor=cluster.clock, seconds=cluster.clock.seconds, api=self,
            scheduler=self.scheduler, alarms=self.alarms, member=member, replica=self.replica,
            is_leading=member.log.is_leading, workers=workers, files=self.files,
        )  # fmt: skip
        running = copy.copy(self.features)
        running.listed = [each for each in FEATURES if each.name in WITH_TASKS]
        self._tasks = BackgroundTasks(
            self.scheduler, self, self.replica, running, member.log.is_leading
        )

    def _make_member(self, name):
        cluster, member = self._cluster, FakeMember(self)
        member.keys.keys = read_keys(cluster.data_dir)
        member.serve_questions = self._serve_questions
        member.log = self.replica.log = SimpleNamespace(
            is_leading=lambda: cluster.leader == name,
            leader=lambda: cluster.leader,
            voters=lambda: [each.node for each in MEMBERS],
            members=lambda: {each.node: each for each in MEMBERS},
        )
        return member

    def _serve_questions(self, topic, handler):
        async def ask(node, octets):
            return self._cluster.nodes[int(node)].handlers[topic](self.node_id, octets)

        self.handlers[topic] = handler
        return SimpleNamespace(ask=ask)

    def follow_store(self):
        """Put the stored settings in force, and wake the tasks."""
        with self.store.snapshot() as snapshot:
            shared = {name: value for name, value in snapshot.settings() if name in LIVE}
        if shared != self._shared:
            self._shared, self.launch = shared, with_shared(self.launch, shared)
            self._tasks.follow_settings()
        self.scheduler.ticker.wake()


class Cluster:
    """The nodes and their surroundings. Clients talk to `node`, whether or not it leads."""

    def __init__(self, folder: Path, outside: Outside, monkeypatch):
        self.folder, self.data_dir, self.outside = folder, folder / "data", outside
        self.clock, self._started_s, self.leader = Clock(), NOW_MS / 1000, "0"
        self.sent_outside = set()
        """The names that other servers were asked about."""
        self.applied = Event()
        """Emitted with each command that has been applied."""
        self._simulate_surroundings(monkeypatch)
        self.data_dir.mkdir()
        write_keys(self.data_dir, first_keyring()[1])
        self.start(FormCluster("cluster", MEMBERS), first_keys())

    def _simulate_surroundings(self, monkeypatch):
        def check(reactor, address, *_):
            return succeed(Result("down" if address in self.outside.down else "up"))

        def run_at_once(reactor, pool, work, *arguments, **named):
            return maybeDeferred(work, *arguments, **named)

        def refuse(*_):
            raise AssertionError("The model test must not use the network.")

        monkeypatch.setattr(commands, "ask_parent", self._ask_parent)
        monkeypatch.setattr(time, "time", self.now_s)
        monkeypatch.setattr(time, "time_ns", lambda: int(self.now_s() * 1000) * 1_000_000)
        monkeypatch.setattr(threads, "deferToThreadPool", run_at_once)
        monkeypatch.setattr(probe, "run_check", check)
        for method in ("connect", "connect_ex", "sendto"):
            monkeypatch.setattr(socket.socket, method, refuse)

    def _ask_parent(self, zone, *_):
        """Answer as a parent zone in the cluster, or else as a registry that follows CDS."""
        self.sent_outside.add(zone.removesuffix("."))
        apex = parse_name(zone)
        with self.node.store.snapshot() as snapshot:
            above = snapshot.enclosing_zone(parent(apex))
            header, rrtype = (above[1], DS) if above else (snapshot.zone(apex), CDS)
            rrset = ((header and snapshot.node(header.zone_id, apex)) or {}).get(rrtype)
        found = frozenset(each for each in (rrset.rdatas if rrset else ()) if any(each))
        return ParentDs(found, found, OUTSIDE_TTL_S)

    def now_s(self):
        """Return the simulated Unix time."""
        return self._started_s + self.clock.seconds()

    def start(self, *operations):
        """Start new nodes on the data directory, and apply *operations* before their tasks run."""
        self.machine = StoreMachine(self.data_dir)
        self.machine.sync()
        self.nodes = [Node(self, each.node) for each in MEMBERS]
        self.node = node = self.nodes[0]
        self._router = Router(node, node.features.get(Logins), endpoints_of(node.features))
        if operations:
            now_ms = node.store.now_ms()
            command = Command(b"%016d" % now_ms, now_ms, "test", "", operations)
            self.finish(node.replica.propose(command))
        for each in self.nodes:
            each.follow_store()
            self.clock.callLater(0, each.scheduler.start)

    def stop(self, downtime_s=0):
        """Stop all nodes without warning, so that they lose their memory and their timers."""
        self._started_s, self.clock = self.now_s() + downtime_s, Clock()
        self.node.files.stop()
        self.machine.close()

    def move_leader(self):
        """Let the other node lead."""
        self.leader = "1" if self.leader == "0" else "0"
        for each in self.nodes:
            each.follow_store()

    def back_up(self, name):
        """Write a backup; return its file and the cluster's keys."""
        file = str(self.folder / name)
        self.stop()  # LMDB lets a process open a store only once.
        back_up(str(self.data_dir), "0", file)
        self.start()
        return file, read_keys(self.data_dir)

    def restore(self, file, keys):
        """Replace the cluster with one that is restored from a backup."""
        self.stop(60)
        self.data_dir = Path(f"{file}.data")
        restore(file, FirstNode("0", str(self.data_dir), MEMBERS[0].raft_loc), None, keys)
        self.start(PutMember(MEMBERS[1]))

    def revision(self):
        """Return the revision of the store."""
        with self.node.store.snapshot() as snapshot:
            return snapshot.revision()

    def settle(self):
        """Let time pass until the cluster is at rest; return False if that never happens."""
        for _ in range(20):
            before = self.revision()
            self.clock.pump([0.5] * 2 * REST_S)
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
        reply = self.finish(self._router.answer(request))
        return reply.status, reply.octets.decode()
