"""One node of the model's cluster, with the real actions, write path, scheduler, tasks and alarms.

Its replica, its workers and its connection to the other node are simulated.
"""

import copy
from functools import cached_property
from types import SimpleNamespace

import dns.message
import dns.rdatatype
import dns.rrset

from dns_node.cluster.event import Event
from dns_node.cluster.members.key_exchange import read_keys
from dns_node.cluster.members.side_channel import ChannelClosedError
from dns_node.cluster.replication.activity import Activity
from dns_node.cluster.replication.member_progress import ProgressTracker
from dns_node.cluster.replication.status import MemberProgress, MemberRelease, ReplicaStatus
from dns_node.config.launch import Arguments, Launch, with_shared
from dns_node.config.load import parse_settings
from dns_node.config.shared_settings import LIVE
from dns_node.config.worker_settings import WorkerSettings
from dns_node.control.worker_requests import AnswerQuery, Explain
from dns_node.dns.answer.respond import answer_settings
from dns_node.features.accounts.logins import Logins
from dns_node.features.members.clocks import MemberClocks
from dns_node.features.members.health import HealthMonitor
from dns_node.features.zone_files.managed_files import ManagedFiles
from dns_node.integrations.powerdns import metadata
from dns_node.interfaces.http.router import Router, endpoints_of
from dns_node.processes.node.features import FEATURES
from dns_node.resolver.pipeline.control_requests import answer_request
from dns_node.service.features import Feature, Features
from dns_node.service.node import NodeApi
from dns_node.service.requests.host import Host
from dns_node.service.scheduler import BackgroundTasks, Scheduler
from dns_node.store.layout import STORE_SCHEMA
from dns_node.store.rows import Member
from tests.convergence.oracle import address_type
from tests.interfaces.fake_node import VALIDATION, FakeMember, FakeReplica, FakeWorkers
from tests.worlds import WORLD

MEMBERS = tuple(Member(n, f"key{n}", "voter", f"127.0.0.1:432{n}") for n in "01")
NAME_SERVER = "ns1.example.net."
WITH_TASKS = ("aliases", "delegations", "dnssec", "pools", "records", "reverse")
"""The features whose background tasks run."""
WATCHING = Feature("members", (MemberClocks, HealthMonitor))
"""The other parts whose tasks run."""
OUTSIDE_TTL_S = 3600
ROLES = {each.node: each.role for each in MEMBERS}


class Replica(FakeReplica):
    """Applies each command at once, and tells all nodes. Cluster time is the real one."""

    is_forked = False

    def __init__(self, cluster, node):
        super().__init__(cluster.machine)
        self._cluster, self.node, self.followers = cluster, node, []
        self.activity = Activity(cluster.clock.seconds, self.followers)
        self.members = {each.node: (each.raft_loc, each.role) for each in MEMBERS}
        self.failure_changed = Event()
        self.permissions = SimpleNamespace(last_seen=lambda node: True)
        self.progress = ProgressTracker(node, cluster.clock.seconds, lambda: cluster.clock_ms(node))
        self.progress.take_members(ROLES)
        self.progress.own_applied = 9
        self.progress.clocks.start_from(cluster.machine.changed_at_ms())

    async def propose(self, command, *arguments, **options):
        await self.access.catch_up(0)
        outcome = await super().propose(command, *arguments, **options)
        self._cluster.applied.emit(command)
        for node in self._cluster.running():
            node.follow_store()
        return outcome

    def status(self):
        leader, release = self._cluster.leader, MemberRelease("1.0.0", STORE_SCHEMA)
        running = [each.node_id for each in self._cluster.running()]
        members = tuple(
            MemberProgress(node, role, 9, 0.0, node in running, release)
            for node, role in ROLES.items()
        )
        return ReplicaStatus(
            self.node, "leader" if leader == self.node else "follower", leader=leader,
            voters=len(MEMBERS), reachable=len(running), commit_index=9, applied_index=9,
            members=members,
        )  # fmt: skip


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
                world=WORLD,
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
            launch,
            member,
            workers,
            VALIDATION,
            world=WORLD,
            reactor=cluster.clock,
            host=Host(),
            waiting=str,
            reported=dict,
        )
        self.files = ManagedFiles(
            name, self.store, lambda: self.settings, self.alarms, world=WORLD, reactor=self.reactor
        )
        self.alarms.raised.add_listener(lambda alarm: cluster.raised.add(alarm.subject))
        self.scheduler = Scheduler(cluster.clock)
        self.features = Features(
            FEATURES, reactor=cluster.clock, seconds=cluster.clock.seconds, api=self,
            world=self.world, clock=self.clock, rng=self.rng,
            scheduler=self.scheduler, alarms=self.alarms, member=member, replica=self.replica,
            is_leading=member.log.is_leading, workers=workers, files=self.files,
            secondary_serials=cluster.secondary, disk=SimpleNamespace(alarm=""),
        )  # fmt: skip
        running = copy.copy(self.features)
        running.listed = [*(each for each in FEATURES if each.name in WITH_TASKS), WATCHING]
        # The alarm checks of the other features need a real machine.
        running._services = running._services | {"features": running}
        self.is_running = True
        self._tasks = BackgroundTasks(
            self.scheduler, self, self.replica, running, member.log.is_leading
        )

    def _make_member(self, name):
        cluster, member = self._cluster, FakeMember(self)
        member.keys.keys = read_keys(cluster.data_dir)
        member.serve_questions = self._serve_questions
        member.members = SimpleNamespace(is_removed=False, port_problem="")
        member.missing = lambda: {
            each.node_id: (str(each.launch.node.raft_loc),)
            for each in cluster.nodes
            if not each.is_running
        }
        member.log = self.replica.log = SimpleNamespace(
            is_leading=lambda: cluster.leader == name,
            leader=lambda: cluster.leader,
            voters=lambda: [each.node for each in MEMBERS],
            members=lambda: {each.node: each for each in MEMBERS},
        )
        return member

    def _serve_questions(self, topic, handler):
        async def ask(node, octets):
            if not self._cluster.nodes[int(node)].is_running:
                raise ChannelClosedError("it does not answer")
            return self._cluster.nodes[int(node)].handlers[topic](self.node_id, octets)

        self.handlers[topic] = handler
        return SimpleNamespace(ask=ask)

    @cached_property
    def router(self):
        """The node's HTTP interface, with the zone metadata of the PowerDNS API."""
        endpoints = [*endpoints_of(self.features), *metadata.ENDPOINTS]
        return Router(self, self.features.get(Logins), endpoints)

    def follow_store(self):
        """Put the stored settings in force, and wake the tasks."""
        with self.store.snapshot() as snapshot:
            shared = {name: value for name, value in snapshot.settings() if name in LIVE}
            structure = snapshot.last_change()
        if shared != self._shared:
            self._shared, self.launch = shared, with_shared(self.launch, shared)
            self._tasks.follow_settings()
        self.replica.activity.note_applied(structure)

    def stop(self):
        """Run no more tasks."""
        self.is_running = False
        self._tasks.stop()
        self.files.stop()
