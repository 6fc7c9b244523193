"""A node for the doors' tests: the real store, write path and judging, without a cluster."""

import asyncio
import re
import shutil
from collections.abc import Sequence
from dataclasses import replace
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory
from types import SimpleNamespace
from typing import Any
from unittest.mock import patch

import lmdb
from msgspec import to_builtins
from twisted.internet.defer import ensureDeferred

from dns_node.cluster.event import Event
from dns_node.cluster.members.clones import Clones
from dns_node.cluster.members.membership import check_removal
from dns_node.cluster.members.side_channel import ChannelClosedError
from dns_node.cluster.operations.command import Command, Outcome, Unknown, compose_entry
from dns_node.cluster.operations.join_tokens import NONCE_OCTETS, make_token, token_key
from dns_node.cluster.operations.members import DropMember, FormCluster, PutMember
from dns_node.cluster.operations.sealing import seal
from dns_node.cluster.operations.secrets import PutSecret
from dns_node.cluster.replication.status import MemberProgress, MemberRelease, ReplicaStatus
from dns_node.cluster.replication.store_machine import StoreMachine
from dns_node.config.budget import Budget
from dns_node.config.launch import Arguments, Launch
from dns_node.config.load import parse_settings
from dns_node.config.schema import Settings
from dns_node.control.worker_requests import CheckExistence, WorkerRequest
from dns_node.diagnostics.metrics import NAMES
from dns_node.dns.dnssec.validity import SigningTime
from dns_node.dns.zone.sent_files import NOT_SENT, SentFiles
from dns_node.features.accounts.logins import Logins
from dns_node.features.accounts.openid.flow import ProviderLogins
from dns_node.features.alarms.refused_changes import RefusedChanges
from dns_node.features.pools.state import PoolStates
from dns_node.features.resolver.orders import ResolverOrders
from dns_node.features.serving.cookie_secrets import NAME
from dns_node.features.zone_files.report import LoadReport
from dns_node.interfaces.console.conversation import Conversation
from dns_node.interfaces.console.session import Session
from dns_node.interfaces.console.verb_table import verb_table
from dns_node.interfaces.http.router import Router, endpoints_of
from dns_node.processes.node.features import FEATURES
from dns_node.resolver.pipeline.server_trial import Verdict
from dns_node.service.changes.leader_messages import CHANGE, LOCK, Delegated, encode
from dns_node.service.changes.validation import Validation
from dns_node.service.features import Features
from dns_node.service.jobs import ProgressCallback, ignore_progress
from dns_node.service.node import NodeApi
from dns_node.service.reports.answer import Answer
from dns_node.service.requests.host import Host
from dns_node.service.requests.request import NO_OPTIONS, Actor, Edits, Options
from dns_node.service.status import NodeStatus, ReportedFields, WorkerStatus
from dns_node.store.generation import store_directory
from dns_node.store.layout import STORE_SCHEMA
from dns_node.store.private_files import make_directory
from dns_node.store.rows import Member
from dns_node.store.writer import StoreWriter
from dns_node.system.world import World
from tests.cluster.operations.keyrings import first_keyring, first_keys
from tests.worlds import WORLD, InlineReactor

NOW_MS = 1_795_219_200_000  # 2026-11-21 00:00 UTC
ME = Actor("test")
VALIDATION = Validation(FEATURES)

VERBS = verb_table(FEATURES)


class FakeAccess:
    """Lets the write path of *replica* be its own leader, which decides each request at once."""

    def __init__(self, replica):
        self._replica, self._handlers = replica, {}
        self.calls = self.reads = self.sequencer = self
        self.outage = None
        """A `NotServedError` for all calls, if a test sets one."""
        self.loses_locks = False
        """Whether the leader hands back every change, and loses each lock that it grants."""

    def register(self, method, handler):
        self._handlers.setdefault(method, []).append(handler)  # The last one leads.

    async def call(self, method, arguments, timeout_s, on_result=lambda result: None, **_):
        await self.catch_up(timeout_s)
        if self.loses_locks:
            result = encode({CHANGE: Delegated(), LOCK: True}[method])
        else:
            result = await self._handlers[method][-1](self._replica.node, arguments)
        on_result(result)
        return result

    def call_soon(self, function):
        function()

    def notify(self, method, arguments):
        # Former leaders must release their locks too, because no reactor runs to expire them.
        for handler in self._handlers[method]:
            ensureDeferred(handler(self._replica.node, arguments))

    async def catch_up(self, timeout_s):
        if self.outage is not None:
            raise self.outage

    async def decide(self, node, actor, size_octets, decide, timeout_s):
        decision = self._replica.machine.run_and_roll_back(decide)
        return await self._replica.propose(decision) if isinstance(decision, Command) else decision

    async def decide_steps(self, node, actor, size_octets, steps, timeout_s, is_last):
        decisions = []
        for step in steps:
            decisions.append(await self.decide(node, actor, size_octets, step, timeout_s))
            if is_last(decisions[-1]):
                break
        return decisions


class FakeReplica:
    """Applies every command at once; *visible* and *is_lost* are what the tests set."""

    node, failure = "0", ""

    def __init__(self, machine: StoreMachine, schema: int = STORE_SCHEMA, voters: int = 2):
        self.machine, self.schema, self.voters = machine, schema, voters
        self.applied: Event[[]] = Event()
        self.progress = SimpleNamespace(own_applied=0, now_ms=lambda: NOW_MS)
        self.progress.find_entry = lambda revision: machine.applied()[0]
        self.progress.read_time = lambda: SigningTime.at(self.progress.now_ms())
        self.storage = SimpleNamespace(unfit_nodes=dict)
        self.visible: tuple[tuple[str, ...], ...] = (("0", "1", "2"), (), ())
        self.is_lost = False
        self.commands: list[Command] = []
        self.access, self.proposer = FakeAccess(self), SimpleNamespace(reserve="", is_cut_off=False)

    async def propose(
        self, command: Command, deadline_s: float = 5.0, *, is_new: bool = False
    ) -> Outcome | Unknown:
        """Judge and apply the command."""
        self.commands.append(command)
        if self.is_lost:
            return Unknown(command.operation_id, "no leader for 5 s")
        index, _ = self.machine.applied()
        outcomes = self.machine.apply([(index + 1, 1, compose_entry((command,), self.schema))])
        self.applied.emit()
        return outcomes[0][1]

    async def wait_visible(
        self, revision: int, mode: str, deadline_s: float
    ) -> tuple[tuple[str, ...], ...]:
        """Return what the test says."""
        return self.visible

    def status(self) -> ReplicaStatus:
        """Return the status of a leader."""
        members = (
            MemberProgress("0", "voter", 9, 0.0, True, MemberRelease("1.0.0", STORE_SCHEMA)),
            MemberProgress("1", "voter", 6, 0.0, True),
        )[: self.voters]
        return ReplicaStatus("0", "leader", leader="0", commit_index=9, members=members)


class FakeMembers:
    """Changes the member table of *node* without asking anybody."""

    def __init__(self, node: FakeNode):
        self._node = node

    async def open_port(self) -> str:
        """Do nothing."""
        return ""

    async def new_token(self) -> str:
        """Return a token that is the same each time."""
        return TOKEN

    async def reserve(self, node: str, raft_loc: str, token: str, actor: str) -> Any:
        """Record a learner."""
        return await self._node.apply(
            PutMember(Member(node, "", "learner", raft_loc, token_key(token)))
        )

    async def release(self, node: str, token: str, actor: str) -> Any:
        """Forget a member."""
        return await self._node.apply(DropMember(node))

    def check_removal(self, node: str) -> str:
        """Return why a member can't be removed, although all are connected."""
        with self._node.store.snapshot() as snapshot:
            members = {each.node: each for each in snapshot.members()}
        return check_removal(node, members, frozenset(members))

    async def remove(self, node: str, actor: str) -> Any:
        """Forget a member."""
        return await self._node.apply(DropMember(node))


class FakeMember:
    """The part of *node* in a cluster whose other member never answers."""

    def __init__(self, node: FakeNode):
        self._node, self.replica, self.changes = node, node.replica, FakeMembers(node)
        self.keys, self.leading = SimpleNamespace(keys={}), SimpleNamespace(move=self._move)
        self.serve_statistics = lambda *_: SimpleNamespace(ask=self._ask)
        self.kept_out = self.keys_of_peers = dict
        self.announce_own_keys = lambda keys: None
        self.links = SimpleNamespace(clones=Clones(lambda: 0.0))
        self.log = SimpleNamespace(is_leading=lambda: True, leader=lambda: "0")
        self.log.voters, self.log.members = lambda: ["0"], dict
        self.progress = ""

    @property
    def machine(self) -> StoreMachine:
        """The store that the node has now."""
        return self._node.machine

    def serve_questions(self, topic: str, handler: Any) -> Any:
        """Keep *handler*, so that a test can ask as another member."""
        self._node.handlers[topic] = handler
        return SimpleNamespace(ask=self._ask)

    def snapshot_progress(self):
        """Return *progress*, which a test may set."""
        return self.progress

    def find_differing(self, key: str) -> list[str]:
        """Return no node: the other member is not connected."""
        return []

    def is_mute(self, node: str) -> bool:
        """Return False: all members answer DNS."""
        return False

    async def _move(self, node: str) -> str:
        return "the node is starting; try again"

    async def _ask(self, node: str, *question: bytes) -> bytes:
        raise ChannelClosedError("it does not answer")


TOKEN = make_token(b"k" * 32, b"n" * NONCE_OCTETS)


class FakeWorkers:
    """One worker; *asked* keeps what it was asked, *replies* are what the tests set, and *domains*
    what its resolver finds (``zone`` or ``name``)."""

    data_path = ""

    def __init__(self) -> None:
        self.asked: list[dict[str, Any]] = []
        self.replies: dict[int, dict[str, Any]] = {}
        self.domains: dict[str, str] = {}
        self.counted: dict[str, int] = {}
        self.ready: Event[[int]] = Event()

    def __len__(self) -> int:
        return 1

    async def ask(
        self, clock: Any, request: WorkerRequest, timeout_s: float, only: int | None
    ) -> dict[int, dict[str, Any]]:
        """Keep the request in its JSON form, and return what the test says."""
        if isinstance(request, CheckExistence):
            return {0: {"found": self.domains.get(request.name, "")}}
        self.asked.append(to_builtins(request))
        return self.replies

    def order(self, request: WorkerRequest) -> None:
        """Take an order: they follow it."""

    def is_any_answering(self) -> bool:
        """Return that the one worker does."""
        return True

    def pids(self) -> list[int]:
        """Return no process."""
        return []

    def totals(self, names: Sequence[str] = NAMES) -> dict[str, int]:
        """Return what a test has put into *counted*, and otherwise zero."""
        return {name: self.counted.get(name, 0) for name in names}

    def status(self) -> tuple[WorkerStatus, ...]:
        """Return the one worker."""
        return (WorkerStatus(0, 7, self.totals() | {"queries_udp": 5}),)


class FakePoolMonitor:
    """The pool monitor of a cluster whose members report nothing."""

    async def ask_voters(self) -> dict[str, Any]:
        """Return no reports."""
        return {}

    async def find_owners(self, targets: Sequence[str]) -> dict[str, str]:
        """Return that no target is a port of the cluster."""
        return {}


class CurrentFiles:
    """Stands for the zone files of *node*, which a test may replace after parts are built."""

    def __init__(self, node: FakeNode):
        self._node = node

    def __getattr__(self, name: str) -> Any:
        return getattr(self._node.files, name)


@cache
def _empty_data_directory() -> TemporaryDirectory[str]:
    made = TemporaryDirectory(prefix="dns-node-empty-")
    StoreWriter(made.name).close()
    return made


def _open_store(folder: Path) -> StoreMachine:
    """Open the store in *folder*, or a copy of an empty one. Commits don't wait for the disk."""
    if not store_directory(folder).exists():
        make_directory(folder)
        empty = store_directory(Path(_empty_data_directory().name))
        shutil.copytree(empty, store_directory(folder))
    real = lmdb.open
    with patch.object(lmdb, "open", lambda path, **given: real(path, **given | {"sync": False})):
        return StoreMachine(folder)


class FakeNode(NodeApi):
    """A node whose cluster, members and workers are faked; the tests may change its *settings*.
    Without a *reactor*, it has an `InlineReactor`."""

    def __init__(
        self,
        folder: Path,
        schema: int = STORE_SCHEMA,
        *,
        world: World = WORLD,
        reactor: Any = None,
        voters: int = 2,
        **settings: Any,
    ):
        node = {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:10053"}
        found = parse_settings({"nodes": {"0": node}, **settings}, base_dir=str(folder))
        self.machine = _open_store(Path(folder))
        self.replica, self.workers = FakeReplica(self.machine, schema, voters), FakeWorkers()
        self.handlers: dict[str, Any] = {}
        """The functions that answer the questions of other members, by topic."""
        self.member = member = FakeMember(self)
        super().__init__(
            Launch(found, found.node("0"), None, Arguments(), Budget(1, 1, 1 << 30, 65_536, True)),
            member,
            self.workers,
            VALIDATION,
            world=world,
            reactor=reactor or InlineReactor(),
            host=Host(),
            waiting=str,
            reported=lambda: self._fields.read(),
        )
        self.store.is_upgraded = lambda: True  # Tests of migrations fill old stores with changes.
        self.files, self.pool_monitor = FakeFiles(), FakePoolMonitor()
        self.networks: list[Any] = []
        """The networks that the machine is connected to."""
        self.failing_upstreams: dict[str, str] = {}
        """The reason why a trial fails, by the server's address. No query is sent."""
        self.tried: list[str] = []
        self.features = Features(
            FEATURES,
            world=self.world,
            clock=self.clock,
            rng=self.rng,
            reactor=self.reactor,
            seconds=self.reactor.seconds,
            member=member,
            api=self,
            alarms=self.alarms,
            workers=self.workers,
            read_networks=lambda: self.networks,
            try_servers=self._try_servers,
            files=CurrentFiles(self),
            pool_monitor=self.pool_monitor,
            protection=SimpleNamespace(roll_cookies=self.roll_cookies),
        )
        """Their parts are built when a test first uses them."""
        self.logins, self.openid = self.features.get(Logins), self.features.get(ProviderLogins)
        self.orders, self.pools = self.features.get(ResolverOrders), self.features.get(PoolStates)
        self.refused = self.features.get(RefusedChanges)
        self._fields = ReportedFields(self.features, NodeStatus)
        members = tuple(Member(str(n), f"key{n}", "voter", f"127.0.0.1:432{n + 1}") for n in (0, 1))
        asyncio.run(self.apply(FormCluster("cluster", members[:voters]), first_keys()))

    @property
    def settings(self) -> Settings:
        """The settings in force."""
        return self.launch.settings

    @settings.setter
    def settings(self, settings: Settings) -> None:
        self.launch = replace(self.launch, settings=settings)

    async def _try_servers(self, world: World, reactor: Any, asked: Any, *_: Any) -> list[Verdict]:
        addresses = [each.server.address for each in asked]
        self.tried += addresses
        failing = self.failing_upstreams
        return [
            Verdict(each not in failing, failing.get(each, "It answers.")) for each in addresses
        ]

    def awaits_keys(self) -> bool:
        """Return False: the node has the keys that a test gives it, and no others will come."""
        return False

    async def apply(self, *operations: Any) -> Outcome | Unknown:
        """Carry out *operations* past the write path."""
        command = Command(b"%016d" % len(self.replica.commands), NOW_MS, "test", "", operations)
        return await self.replica.propose(command)

    async def roll_cookies(self, is_at_once: bool, options: Options) -> Answer:
        """Put something in place of the secrets."""
        ring, keys = first_keyring()
        sealed = seal(b"now" if is_at_once else b"staged", NAME, keys[ring.members], bytes(12))
        return await self.store.change(ME, Edits((PutSecret(NAME, sealed),)), options)

    def close(self) -> None:
        """Close the store."""
        self.machine.close()


class FakeFiles:
    """No zone files: loading returns the *report* that a test sets."""

    def __init__(self) -> None:
        self.report = LoadReport()
        self.loaded: list[tuple[str | None, str | None]] = []

    async def reload(
        self, path: str | None, options: Options = NO_OPTIONS, actor: Actor | None = None,
        note_progress: ProgressCallback = ignore_progress, sent: SentFiles = NOT_SENT,
    ) -> LoadReport:  # fmt: skip
        """Return what the test said."""
        self.loaded.append((path, None))
        return self.report

    async def load(
        self, path: str, mode: str | None, options: Options = NO_OPTIONS,
        actor: Actor | None = None, note_progress: ProgressCallback = ignore_progress,
        sent: SentFiles = NOT_SENT, **_: object,
    ) -> LoadReport:  # fmt: skip
        """Return what the test said."""
        self.loaded.append((path, mode))
        return self.report


def features_of(node: FakeNode, files=None) -> Features:
    """Return the features of *node*; from now on they use *files*, if these are given."""
    node.files = files or node.files
    return node.features


def router_of(node: FakeNode, files=None, *more) -> Router:
    """Return the HTTP interface of *node*, perhaps with *more* endpoints."""
    return Router(node, node.logins, [*endpoints_of(features_of(node, files)), *more])


def session_at(
    node: FakeNode, interface: str = "console", name: str = "", files=None, **talk: Any
) -> Session:
    """Return a session at a door of *node*."""
    return Session(Conversation(node, features_of(node, files), Actor(interface, name), **talk))


def ask(session: Session, line: str) -> Any:
    """Return the session's reply to one line (nothing in it needs a reactor)."""
    return asyncio.run(session.handle(line))


def dialog(session: Session, script: str) -> None:
    """Play *script*: ``> line`` is typed, ``< line`` must be printed, in order and nothing else;
    ``#`` in an expected line stands for a number, ``…`` for anything."""
    expected: list[str] = []
    printed: list[str] = []
    typed = ""

    def check() -> None:
        patterns = [re.escape(text).replace(r"\#", r"\d+").replace("…", ".*") for text in expected]
        same = len(patterns) == len(printed) and all(
            re.fullmatch(pattern, line) for pattern, line in zip(patterns, printed, strict=True)
        )
        assert same, f"> {typed}\nexpected:\n  {expected}\nprinted:\n  {printed}"

    for raw in script.strip().splitlines():
        line = raw.strip()
        if line.startswith("<"):
            expected.append(line[2:])
            continue
        check()
        assert line.startswith(">"), f"a dialog's lines begin with > or <: {line}"
        typed, expected = line[2:], []
        printed = list(ask(session, typed).lines)
    check()


ZONE = "> ADD: www.example.com 60 A 192.0.2.1"


def made(console: Session) -> None:
    """Let example.com be there."""
    assert ask(console, ZONE[2:]).exit_status == 0
