"""One node in the test's own process: the product's features, store, answers and resolver, without
Raft, TLS or other processes. Its background tasks run when the test lets them."""

import asyncio
import io
import logging
from concurrent.futures import Executor, Future
from inspect import isasyncgen
from itertools import compress
from pathlib import Path
from types import SimpleNamespace

import msgspec
from twisted.internet.defer import Deferred, ensureDeferred, gatherResults
from twisted.internet.task import deferLater

from dns_node.config.child_arguments import settings_for_workers
from dns_node.config.launch import with_shared
from dns_node.config.shared_settings import LIVE
from dns_node.diagnostics.metrics import Counters
from dns_node.dns.answer.client import Client
from dns_node.dns.answer.settings import answer_settings
from dns_node.features.accounts.tsig_keys import open_key, tsig_accounts
from dns_node.features.kerberos.negotiation import Negotiator
from dns_node.features.transfers.forwarded_updates import ForwardedUpdates
from dns_node.features.transfers.processes.clients import KeysAndRules
from dns_node.features.transfers.processes.current_views import CurrentViews
from dns_node.features.transfers.processes.exchange_control import UpdateBatch, UpdateResult
from dns_node.features.transfers.processes.expired_zones import ExpiredZones
from dns_node.features.transfers.processes.messages import FramedPart, RelayedRequest
from dns_node.features.transfers.processes.node_requests import NodeRequests
from dns_node.features.transfers.processes.outgoing import OutgoingTransfers
from dns_node.features.transfers.processes.responder import Responder
from dns_node.features.transfers.processes.updates import UpdateResponder
from dns_node.features.transfers.secondary_serials import SecondarySerials
from dns_node.features.zone_files.managed_files import ManagedFiles
from dns_node.interfaces.http.router import HttpRequest
from dns_node.processes.node.interfaces import Interfaces
from dns_node.resolver.pipeline.control_requests import answer_request
from dns_node.resolver.pipeline.worker_resolver import Resolving
from dns_node.service.features import declarations
from dns_node.service.scheduler import Task
from dns_node.store.domain_sets import SetIndexer
from dns_node.transports.answering import Answering
from dns_node.transports.timers import UnixClock
from dns_node.wire.transport import TCP
from tests.cluster.operations.keyrings import first_keyring
from tests.driver.names import ADMIN
from tests.driver.site import SETTINGS, Site, encode_request
from tests.driver.verdicts import check
from tests.end_to_end.cluster import CtlAnswer
from tests.interfaces.fake_node import FakeNode, session_at
from tests.service.background import runners_of
from tests.simulator.namespace import FOLDER
from tests.simulator.running import simulation, world
from tests.worlds import InlineReactor

TASKS = {
    "AliasRefresher", "CatalogUpdater", "DsUpdater", "FileAlarms", "PoolMonitor", "PrivacyRecorder",
    "Redactor", "ReverseRepair", "RolloverSteps", "SignalPublisher", "SignatureRenewer",
    "ValidityCheck", "ViewIndexer", "ViewSerials", "ZoneTimes",
}  # fmt: skip
"""The parts whose tasks derive data. The others look after processes and members."""
ROUNDS_MAX, TICK_S, TASKS_EVERY_S = 50, 3, 5
HERE = "127.0.0.1", 53


class _InlinePool(Executor):
    def submit(self, work, *arguments):
        (done := Future()).set_result(work(*arguments))
        return done


class _Worker:
    """What a worker process does with queries, and with the requests of its *node*."""

    def __init__(self, node):
        self._node, self._sets = node, SetIndexer()
        self._answering = Answering(Counters(), self._report, clock=node.clock)
        self._answering.reader = node.store.snapshot()
        clock = UnixClock(node.reactor, node.clock)
        self._resolving = Resolving(self._answering, clock, world=node.world)

    def _report(self, what, error):
        logging.getLogger().error(what, exc_info=error)

    def configure(self, snapshot):
        settings = settings_for_workers(self._node.launch)
        self._sets.update(snapshot.setting)
        answers = msgspec.structs.replace(answer_settings(settings), domain_sets=self._sets.index)
        self._answering.configure(answers)
        self._resolving.apply(answers.recursion, settings.recursion)

    def answer(self, client, octets):
        self._answering.begin()
        reply = self._answering.answer(octets, Client(client, 5353, TCP), HERE)
        if not isinstance(later := reply, bytes):
            self._answering.reply_later(later, octets, HERE, (reply := Deferred()).callback)
        self._answering.end()
        return reply

    def order(self, request):
        answer_request(self._resolving, request, (done := Deferred()).callback)
        return done

    async def ask(self, _clock, request, *_):
        return {0: await self.order(request)}


class _Exchange:
    """What the exchange process does with transfers and updates."""

    def __init__(self, node, folder):
        self._node, self._loop = node, asyncio.new_event_loop()
        store, views, negotiator = node.store, CurrentViews(folder), Negotiator(folder)
        inline = SimpleNamespace(clock=node.clock, new_pool=lambda *_: _InlinePool())
        outgoing = OutgoingTransfers(store, str(folder), views, world=inline)
        expired, clock = ExpiredZones(folder), node.clock
        self._responder = Responder(store, outgoing, None, expired, views, negotiator, clock=clock)
        self._link = NodeRequests(self._to_node, lambda f: node.reactor.callLater(0, f), clock)
        self._updates = UpdateResponder(store, views, negotiator, self._link, node.world)
        self._applier = ForwardedUpdates(node.reactor, node, self._from_node)

    def _to_node(self, message):
        if isinstance(message, UpdateBatch):
            self._applier.take(message.updates)
        else:
            self._node.reactor.callLater(0, self._link.take, UpdateResult(message.number, 0))
        return True

    def _from_node(self, message):
        for result in message.results:
            self._link.take(result)

    def configure(self, snapshot):
        sealed = dict(tsig_accounts(snapshot))
        keys = [open_key(snapshot, *each, self._node.store.keys()) for each in sealed.items()]
        sources = {name: (snapshot.account(name).identity, sealed[name]) for name in sealed}
        rules = tuple(self._node.settings.transfers.rules)
        self._responder.access = KeysAndRules({k.name: k for k in keys}, rules, False, sources)
        self._updates.configure(self._responder.access)

    def update(self, client, octets):
        request, done = RelayedRequest(client, 5353, TCP.name, octets), Deferred()
        self._updates.answer(request, done.callback)
        return done

    def transfer(self, client, octets):
        request = RelayedRequest(client, 5353, TCP.name, octets)
        parts = self._loop.run_until_complete(_collect(self._responder.answer(request)))
        if not isinstance(parts[0], FramedPart):
            return parts
        stream = io.BytesIO(b"".join(parts))
        return iter(lambda: stream.read(int.from_bytes(stream.read(2))), b"")


async def _collect(parts):
    return [each async for each in parts]


class LocalSite(Site):
    """The site of the fast tier."""

    def __init__(self):
        super().__init__(1)
        self._reactor, self._log, self._followed = world().install_reactor(), io.StringIO(), None
        self._reactor.getThreadPool = InlineReactor().getThreadPool
        logging.basicConfig(stream=self._log, force=True)

    def begin(self, zone_files=()):
        folder, reactor, keys = FOLDER / "node", self._reactor, first_keyring()[1]
        places = {"raft_loc": "127.0.0.1:4321", "query_loc": "127.0.0.1:53"}
        places |= {"data_dir": str(folder), "zone_files": list(zone_files)}
        self._node = node = FakeNode(
            folder, world=world(), reactor=reactor, voters=1, nodes={"0": places}, **SETTINGS
        )
        node.member.keys.keys = keys
        node.replica.progress.now_ms = lambda: int(self.now_s() * 1000)
        node.files = ManagedFiles(
            "0", node.store, lambda: node.settings, node.alarms, node.launch.node.zone_files,
            world=world(), reactor=reactor,
        )  # fmt: skip
        self._worker, self._exchange = _Worker(node), _Exchange(node, Path(folder))
        node.workers.ask, node.workers.order = self._worker.ask, self._worker.order
        node.replica.applied.add_listener(self._follow)
        self._session, self._http = (
            session_at(node, "ctl"),
            Interfaces(node, node.files, node.features),
        )
        parts = dict.fromkeys(part for _, _, part in declarations(node.features.listed, Task))
        self._tasks = runners_of(node, *(each for each in parts if each.__name__ in TASKS))
        node.features.get(SecondarySerials).is_in_use = False
        self.token = self.say(f"ACCOUNT add {ADMIN} allow all").lines[0]
        self.say("RELOAD")

    def _follow(self):
        with self.snapshot() as snapshot:
            rows = dict(snapshot.settings())
            if self._followed != (
                state := (rows, list(snapshot.accounts()), list(snapshot.secrets()))
            ):
                if not self._followed or rows != self._followed[0]:
                    shared = {name: value for name, value in rows.items() if name in LIVE}
                    self._node.launch = with_shared(self._node.launch, shared)
                    self._node.orders.follow(rows.items())
                    self._worker.configure(snapshot)
                self._exchange.configure(snapshot)
                self._followed = state
            self._note_store(snapshot)

    def _wait(self, work):
        results, reactor = [], self._reactor
        (done := ensureDeferred(work)).addBoth(results.append)
        while not results:
            reactor.runUntilCurrent()
            if not results:
                reactor.doIteration(reactor.timeout())
        if hasattr(done := results[0], "raiseException"):
            done.raiseException()
        return done

    def say(self, line, n=0):
        reply = self._wait(self._session.handle(line))
        return CtlAnswer(reply.exit_status, "\n".join(reply.lines), "")

    def request(self, token, route, body=None, *, n=0):
        headers, octets = encode_request(token, body)
        file = io.BytesIO(octets) if isinstance(body, str) else None
        request = HttpRequest(*route.split(), headers, b"" if file else octets, HERE[0], file=file)
        reply = self._wait(self._http.answer(request))
        parts = self._wait(_collect(reply.octets)) if isasyncgen(reply.octets) else [reply.octets]
        return reply.status, b"".join(parts).decode(errors="replace")

    def exchange(self, client, octets, n=0):
        if octets[2] >> 3 & 15:
            return [self._wait(self._exchange.update(client, octets))]
        end = octets.index(0, 12)
        if octets[end + 1 : end + 3] in (b"\0\xfb", b"\0\xfc"):
            return self._exchange.transfer(client, octets)
        reply = self._worker.answer(client, octets)
        return [reply if isinstance(reply, bytes) else self._wait(reply)]

    def snapshot(self):
        return self._node.store.snapshot()

    def keys(self):
        return self._node.store.keys()

    def log(self):
        return self._log.getvalue()

    def alarms(self):
        return list(self._node.alarms.by_subject().items())

    def run_for(self, seconds):
        while seconds > 0:
            self._wait(deferLater(self._reactor, min(seconds, TICK_S)))
            self.run_tasks()
            seconds -= TICK_S
        self.pool_members.follow()

    def tick(self):
        """Let the second pass that a step takes. The tasks run only every few steps."""
        self._wait(deferLater(self._reactor, 1))
        if int(self.now_s()) % TASKS_EVERY_S == 0:
            self.run_tasks()

    def skip(self, seconds):
        simulation().skip(seconds)

    def run_tasks(self):
        """Run the tasks until none has work left and the store no longer changes."""
        for _ in range(ROUNDS_MAX):
            before = self._revision
            runs = gatherResults([ensureDeferred(each.run_once()) for each in self._tasks])
            if not any(busy := self._wait(runs)) and self._revision == before:
                return
        tasks = [each.declared.alarm for each in compress(self._tasks, busy)]
        check(False, "the cluster comes to rest", tasks)
