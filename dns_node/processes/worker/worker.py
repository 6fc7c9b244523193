"""A worker process: answers DNS on its own sockets from the store, even while the node process or
other workers are down.

Its start description (JSON in the environment, see `system.launch`)::

    {"worker": 0, "node": "0", "store": "/…/store", "control": FD, "counters": FD, "limits": FD,
     "udp": [{"fd": FD, "address": "0.0.0.0", "port": 53, "wildcard": true}], "tcp": [the same],
     "tls": [the same], "https": [the same], "quic": [the same], "http3": [the same],
     "settings": {"access": {"query": ["any"], …}, …, "ports": {"tls": [["192.0.2.1", 853]], …}}}

The settings are `config.worker_settings.WorkerSettings`; missing ones have their defaults.

The messages on its control channel are defined in `control.worker_control`.
"""

import gc
import logging
import mmap
import os
import signal
import socket
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any, Final

import msgspec

from dns_node.cluster.replication.ticker import until_next
from dns_node.config.budget import FILES_WANTED
from dns_node.config.live_changes import with_changes
from dns_node.config.local_names import with_renamed_views
from dns_node.config.typed_values import for_node
from dns_node.config.worker_settings import Logging, WorkerSettings
from dns_node.control import worker_control
from dns_node.control.control_channel import Channel
from dns_node.control.worker_requests import (
    CheckLogs,
    SampleQueries,
    TakeRefused,
    TakeTop,
    WorkerRequest,
)
from dns_node.diagnostics import logs
from dns_node.diagnostics.errors import StoreError
from dns_node.diagnostics.metrics import BLOCK_SIZE_OCTETS, INDEX, Counters
from dns_node.dns.answer.designation import OWNER
from dns_node.dns.answer.settings import answer_settings
from dns_node.dns.answer.shared_block import SharedBlock
from dns_node.features.transfers.processes.expired_zones import ExpiredZones
from dns_node.features.transfers.processes.link import ExchangeLink
from dns_node.native_module import find_module, why_not_built
from dns_node.processes.worker.query_sample import QuerySample
from dns_node.query_log.events import EventRing, Writer
from dns_node.query_log.kept_queries import DIRECTORY, KeptLog
from dns_node.query_log.lines import QueryLog, allowed_lines
from dns_node.query_log.privacy import LogPrivacy
from dns_node.resolver.pipeline.control_requests import answer_request
from dns_node.resolver.pipeline.worker_resolver import DRAIN_S, Resolving
from dns_node.resolver.question import UrlServer
from dns_node.store.domain_sets import SetIndexer
from dns_node.store.generation import current_generation, generation_path
from dns_node.store.geo_copy import GeoCopy
from dns_node.store.lmdb_snapshot import DamageReport, LmdbSnapshot
from dns_node.store.reader import LmdbReader
from dns_node.system.process import allow_descriptors
from dns_node.system.running_nodes import REMOVED_FILE
from dns_node.system.typed_messages import parse_message
from dns_node.system.unused_memory import MemoryReclaimer
from dns_node.system.world import World
from dns_node.transports.answering import Answering
from dns_node.transports.lan_watcher import LanWatcher
from dns_node.transports.native import NativeReader
from dns_node.transports.native_core import (
    BUILT,
    NATIVE,
    PYTHON,
    NoNativeError,
    NotBuiltError,
    load_core,
    make_core,
)
from dns_node.transports.stream_ports import StreamPorts
from dns_node.transports.timers import UnixClock
from dns_node.transports.udp import UdpReader
lazy from dns_node.processes.worker.upstream_keys import read_path
lazy from dns_node.query_log.dnstap import Dnstap, allowed_events
lazy from dns_node.query_log.syslog import Syslog

FINISH_S: Final = 3.0
"""How long a stopping worker waits for clients to read their replies."""

STORE_CHECK_S: Final = 1.0
"""Interval between checks for changed files in the data directory, such as the store's CURRENT
file. The checks cover for a lost notification from the node process."""

FILES_S: Final = 10.0
"""Interval at which the node's files are reread even if their directories seem unchanged."""

CORE_STEP_S: Final = 1.0
"""Delay between successive workers when they switch to a newly built native core."""

LOG_PROBE_S: Final = 0.5
"""Time that the threads of the logs get for a trial write."""
LOG_LINGER_S: Final = 0.05
"""How long the lines of a query log gather before they are written. Waking the log's thread for
every query would cost more than answering it."""

REPORT_S: Final = 60.0
"""The same problem is logged at most this often."""


class Worker:
    """A worker process that answers DNS queries; *start* has the supervisor's parameters."""

    def __init__(self, world: World, reactor: Any, start: dict[str, Any]):
        self._world, self._reactor = world, reactor
        self._number = int(start["worker"])
        self._log = logging.getLogger(f"worker {self._number}")
        settings = msgspec.convert(start.get("settings", {}), WorkerSettings)
        self._begin_logging(settings.logging)
        self._node = str(start.get("node", ""))
        self._data_directory = Path(start["store"]).parent
        self._directories = str(self._data_directory), start["store"]
        self._stamps: tuple[float, list[int]] | None = None
        self._is_changed = False
        self._reported: dict[str, float] = {}
        self._memory = MemoryReclaimer(world.clock)
        counters = Counters(mmap.mmap(start["counters"], BLOCK_SIZE_OCTETS))
        counters.clear_gauges()
        shared = mmap.mmap(start["limits"], 0)
        block = SharedBlock(shared, self._number)
        self._received: WorkerSettings | None = None
        """The settings that the node has sent last. Before that, changes are for a predecessor."""
        self._shared = start["counters"], start["limits"], self._number
        self._exchange = ExchangeLink(reactor, self._data_directory)
        self._answering = Answering(
            counters,
            self._report,
            block,
            clock=world.clock,
            link=self._exchange,
            rename_views=self._rename_views,
        )
        self._expired = ExpiredZones(self._data_directory)
        self._withheld: frozenset[bytes] = frozenset()
        self._is_removed = False
        self._sets = SetIndexer()
        self._geo = GeoCopy(self._data_directory)
        self._awaits_core = False
        self._data_path = self._take_core()
        self._resolving = Resolving(
            self._answering, UnixClock(reactor, world.clock), self._data_directory, self._number,
            [(item["address"], item["port"]) for item in start["udp"]],
            lambda: sum(udp.waiting() for udp in self._udp),
            memory_file=start.get("resolver_memory"), world=world, read_path=self._read_path,
        )  # fmt: skip
        self._streams = StreamPorts(start, self._answering, reactor, world.rng, self._report)
        self._udp = [
            UdpReader(
                socket.socket(fileno=item["fd"]), self._answering, is_wildcard=item["wildcard"]
            )
            for item in start["udp"]
        ]
        self._logs: dict[tuple[str, str, int], EventRing[Any]] = {}
        self._privacy = LogPrivacy()
        self._control = Channel(start["control"], self._take)
        self._has_reported = self._is_stopping = False
        self._unapplied: tuple[str, ...] = ()
        self._settings = settings
        self._lan = LanWatcher(reactor, self._answering, self._reapply)
        self.apply(settings)

    def _take_core(self) -> str:
        """Switch to the native core if possible. Return the text that STATUS
        shows for the data path: native, or Python with the reason."""
        try:
            module = find_module()  # Usually the supervisor has loaded and checked it.
            core = make_core(module.Core if module else load_core(), *self._shared)
        except NoNativeError as error:
            self._awaits_core = isinstance(error, NotBuiltError)
            return f"{PYTHON} ({error})"
        except Exception as error:
            self._report("the native data path can't be used", error)
            return f"{PYTHON} ({error})"
        self._answering.native = core
        return NATIVE

    def run(self) -> None:
        """Answer until SIGTERM or a stop message."""
        signal.signal(signal.SIGTERM, lambda *_: self._reactor.callFromThread(self.stop))
        for ignored in (signal.SIGINT, signal.SIGHUP, signal.SIGPIPE):
            signal.signal(ignored, signal.SIG_IGN)
        self._schedule_check()
        self._follow_files()
        self._look_for_core()
        self._streams.start()
        for udp in self._udp:
            udp.start(self._reactor)
        self._reactor.addReader(self._control)
        self._reactor.callWhenRunning(self.report_ready)
        self._reactor.callWhenRunning(self._send, worker_control.Loaded(loaded=True))
        # The current objects live as long as the process, so exclude them from garbage collection.
        gc.freeze()
        self._reactor.run(installSignalHandlers=False)
        for ring in self._logs.values():
            ring.close()

    def _send(self, message: worker_control.FromWorker) -> None:
        # A reply may contain subclasses of str, which msgspec leaves to the hook.
        self._control.send(msgspec.to_builtins(message, enc_hook=str))

    def report_ready(self) -> None:
        """Report to the node process that this worker is ready to answer queries."""
        self._has_reported = True
        self._send(
            worker_control.Ready(
                ready=True,
                pid=os.getpid(),
                worker=self._number,
                data_path=self._data_path,
                unapplied=self._unapplied,
            )
        )

    def _schedule_check(self) -> None:
        if not self._is_stopping:
            self._reactor.callLater(until_next(self._reactor.seconds(), STORE_CHECK_S), self._check)

    def _check(self) -> None:
        """Look for changes of the store, the certificate and the native core, every second."""
        self._schedule_check()
        self._follow_files()
        self._streams.refresh()
        self._look_for_core()
        self._memory.replace_collector()
        if self._data_path == NATIVE and self._answering.native is None:
            self._data_path = f"{PYTHON} (the native one failed; see the log)"
            self._resolving.core_changed()
            self.report_ready()

    def _follow_files(self) -> None:
        """Open the store, or its newest generation, if there is one, and the files beside it."""
        if self._may_files_have_changed() or self._answering.reader is None:
            self.follow_generation()
            self._follow_exchange()
            self._follow_geo()
            self._follow_sets()

    def _may_files_have_changed(self) -> bool:
        """Return whether one of the node's files may have been created, removed or replaced since
        the last call. These files are never modified in place, so checking the directories is
        enough."""
        try:
            stamps = [os.stat(directory).st_mtime_ns for directory in self._directories]
        except OSError:
            return True
        before, self._stamps = self._stamps, (self._reactor.seconds() // FILES_S, stamps)
        # Two changes can have the same timestamp, so check once more after each.
        was_changed, self._is_changed = self._is_changed, not before or before[1] != stamps
        return was_changed or before != self._stamps

    def _follow_exchange(self) -> None:
        has_relay, expired = self._exchange.is_there(), self._expired.read() | self._withheld
        self._answering.follow(has_relay=has_relay, expired=expired)
        if self._is_removed != self._finds_removal():
            self._reapply()

    def _finds_removal(self) -> bool:
        return os.path.exists(self._data_directory / REMOVED_FILE)

    def _follow_geo(self) -> None:
        is_wanted = self._answering.settings.config.geo_database is not None
        try:
            if self._geo.follow(is_wanted=is_wanted):
                self._answering.use_geo(self._geo.path)
        except (OSError, ValueError) as error:
            self._report("the copy of the geo database can't be read", error)

    def _follow_sets(self) -> None:
        self._read_sets()
        if self._sets.index != self._answering.settings.domain_sets:
            self._reapply()

    def _read_sets(self) -> None:
        if (reader := self._answering.reader) is None:
            return
        try:
            reader.renew()
            try:
                self._sets.update(reader.setting)
            finally:
                reader.reset()
        except Exception as error:  # The audit of the store raises the alarm.
            self._report("the domain sets can't be read", error)

    def _read_path(self, server: UrlServer) -> str | None:
        if not isinstance(reader := self._answering.reader, LmdbSnapshot):
            return None
        reader.renew()
        try:
            return read_path(server, reader, self._data_directory)
        finally:
            reader.reset()

    def _look_for_core(self) -> None:
        """Schedule the switch to the native core if it has been built by now. Otherwise report the
        reason to the node process, if the reason has changed."""
        if not self._awaits_core:
            return
        if BUILT.exists():
            self._awaits_core = False
            # One worker after the other, so that the node never pauses as a whole.
            self._reactor.callLater(self._number * CORE_STEP_S, self._change_to_core)
        elif (data_path := f"{PYTHON} ({why_not_built()})") != self._data_path:
            self._data_path = data_path
            self.report_ready()

    def _change_to_core(self) -> None:
        """Use the native core from the next batch of queries on. Open sockets, connections and
        pending queries are kept."""
        answering = self._answering
        self._data_path = self._take_core()
        if answering.native is not None:
            reader, answering.reader = answering.reader, None
            if isinstance(reader, LmdbReader):
                # Two LMDB libraries must not open the same environment in one process.
                reader.close()
            answering.configure(answering.settings)
            answering.use_geo(self._geo.path)
            self.follow_generation()
            self._resolving.core_changed()
        self.report_ready()

    def follow_generation(self) -> None:
        """Open the store, or reopen it if a Raft snapshot has replaced it."""
        reader = self._answering.reader
        try:
            if reader is None:
                core = self._answering.native
                fresh = (
                    LmdbReader(self._data_directory, verifies=False)
                    if core is None
                    else NativeReader(core, self._data_directory)
                )
                fresh.reset()
                self._answering.reader = fresh
            elif isinstance(reader, LmdbReader | NativeReader):
                reader.reopen()
                reader.reset()
            self._resolving.check_zone_changes()
        except StoreError as error:
            self._report("no store to answer from", error)

    def _reapply(self) -> None:
        if not self._is_stopping:
            self.apply(self._settings)

    def apply(self, settings: WorkerSettings) -> None:
        """Use *settings* from now on."""
        self._begin_logging(settings.logging)
        self._settings = settings
        settings, self._is_removed = self._lan.prepare(settings), self._finds_removal()
        if self._is_removed:
            settings = replace(settings, access=replace(settings.access, query=()))
        if self._answering.reader is None:
            self.follow_generation()  # The resolver depends on the zones and the domain sets.
        self._read_sets()
        answers = msgspec.structs.replace(
            answer_settings(settings, self._geo.find_place),
            has_relay=self._exchange.is_there(),
            expired=self._expired.read() | self._withheld,
            domain_sets=self._sets.index,
        )
        pipeline = self._resolving.pipeline
        if pipeline is not None and answers.designated != self._answering.settings.designated:
            pipeline.messages.flush_name(OWNER)
        self._answering.configure(answers)
        self._follow_geo()
        # The settings above are essential. Each of the parts below may fail independently.
        parts: dict[str, Callable[[], None]] = {
            worker_control.LAN_SETTINGS: self._lan.activate,
            "recursion": lambda: self._resolving.apply(answers.recursion, settings.recursion),
            "limits, access.proxy, encrypted_dns": lambda: self._apply_streams(settings),
            "logging": lambda: self._apply_logs(settings.logging),
        }
        self._note_unapplied(
            tuple(name for name, apply in parts.items() if not self._try(name, apply))
        )

    def _rename_views(self, names: dict[str, str]) -> None:
        """Rename the views in the current settings according to *names* ({old name: new name}).

        The store already uses the new names, and the updated settings from the node process would
        arrive too late.
        """
        settings = self._settings
        views = tuple(replace(one, name=names.get(one.name, one.name)) for one in settings.views)
        if views != settings.views and len({one.name for one in views}) == len(views):
            local_names = with_renamed_views(settings.local_names, names)
            self.apply(replace(settings, views=views, local_names=local_names))

    def _note_unapplied(self, names: tuple[str, ...]) -> None:
        """Report to the node which settings could not be applied."""
        if names != self._unapplied:
            self._unapplied = names
            if self._has_reported:
                self.report_ready()

    def _try(self, name: str, apply: Callable[[], object]) -> bool:
        """Call *apply* for the settings called *name*; log any error, and return whether it
        succeeded."""
        try:
            apply()
        except Exception as error:
            self._report(f"settings ({name}) can't be applied", error)
            return False
        return True

    def _apply_streams(self, settings: WorkerSettings) -> None:
        self._streams.apply(settings)
        for udp in self._udp:
            udp.proxies = self._streams.connections.proxies

    def _take(self, message: dict[str, Any]) -> None:
        match parse_message(message, worker_control.ToWorker):
            case worker_control.OpenGeneration(token):
                self.follow_generation()
                self._follow_sets()
                if token:
                    self._send(worker_control.Response(token, {}))
            case worker_control.FollowExchange():
                self._follow_exchange()
            case worker_control.WithholdZones(apexes):
                self._withheld = frozenset(apexes)
                self._follow_exchange()
            case worker_control.ApplySettings(settings):
                self._receive_settings(settings)
            case worker_control.ChangeSettings(changes) if self._received is not None:
                self._receive_settings(with_changes(self._received, changes))
            case worker_control.RunRequest(token):
                self._answer_request(
                    message, lambda reply: self._send(worker_control.Response(token, reply))
                )
            case worker_control.Ping(echo):
                self._send(worker_control.Pong(echo))
            case worker_control.Stop():
                self._retire()
            case worker_control.SaveCache() if self._resolving.is_persistent:
                self._resolving.dump()
            case worker_control.NodeStarted():
                self.report_ready()

    def _receive_settings(self, values: object) -> None:
        self._received = msgspec.convert(values, WorkerSettings)
        self.apply(self._received)

    def _answer_request(
        self, message: dict[str, Any], answer: Callable[[dict[str, Any]], None]
    ) -> None:
        """Carry out a control request from the node process, such as sampling queries. Call
        *answer* once with the reply, now or later."""
        try:
            request: WorkerRequest = msgspec.convert(message, WorkerRequest)
        except msgspec.ValidationError as error:  # The node may be of another release.
            answer({"error": f"{type(error).__name__}: {error}"})
            return
        match request:
            case TakeTop():
                answer(self._answering.take_top())
            case TakeRefused():
                answer({"clients": self._answering.take_refused()})
            case CheckLogs():
                for ring in self._logs.values():
                    ring.probe()
                self._reactor.callLater(LOG_PROBE_S, lambda: answer(self._log_failures()))
            case SampleQueries(seconds=seconds):
                QuerySample(
                    self._reactor,
                    self._answering,
                    seconds,
                    lambda rows: answer({"queries": rows}),
                    request,
                )
            case _:
                answer_request(self._resolving, request, answer)

    def _retire(self) -> None:
        """Stop for good, without a successor: accept no new connections, and exit once the clients
        have closed theirs or the idle timeout has passed."""
        self._streams.retire()
        self._stop_when_drained(
            self._reactor.seconds() + self._streams.connections.limits.tcp_idle_s
        )

    def _stop_when_drained(self, deadline_s: float) -> None:
        if self._streams.connections and self._reactor.seconds() < deadline_s:
            self._reactor.callLater(0.1, self._stop_when_drained, deadline_s)
        else:
            self.stop()

    def stop(self) -> None:
        """Answer the queries that have arrived, accept no more, and end."""
        if self._is_stopping:
            return
        self._is_stopping = True
        self._resolving.begin_stop()
        for udp in self._udp:
            udp.stop(self._reactor)
        self._streams.stop()
        self._end_when_resolved(self._reactor.seconds() + DRAIN_S)

    def _end_when_resolved(self, deadline_s: float) -> None:
        is_busy = not self._resolving.is_idle or self._streams.is_handing_over
        if is_busy and self._reactor.seconds() < deadline_s:
            self._reactor.callLater(0.02, self._end_when_resolved, deadline_s)
            return
        self._resolving.give_up()
        self._streams.finish_all()
        self._end_when_finished(self._reactor.seconds() + FINISH_S)

    def _end_when_finished(self, deadline_s: float) -> None:
        if self._streams.connections and self._reactor.seconds() < deadline_s:
            self._reactor.callLater(0.02, self._end_when_finished, deadline_s)
        else:
            self._reactor.stop()

    def _begin_logging(self, settings: Logging) -> None:
        logs.set_time_zone(settings.time_zone)
        logs.begin_logging(settings.level, settings.format, self._log.name)

    def _apply_logs(self, settings: Logging) -> None:
        wanted: dict[tuple[str, str, int], Writer[Any]] = {}
        size, privacy = settings.query_log_mib << 20, LogPrivacy.of(settings)
        if settings.keep_queries:
            directory = self._data_directory / DIRECTORY
            wanted["queries", "", size] = KeptLog(directory, self._node, self._number, size)
        if path := settings.query_log:
            path = for_node(path, self._node)
            wanted["query_log", path, size] = QueryLog(path, self._node, self._number, size)
        if receiver := settings.syslog:
            wanted["syslog", receiver, 0] = Syslog(self._world, receiver)
        if path := settings.dnstap:
            answers = self._answering.settings
            wanted["dnstap", path, 0] = Dnstap(self._world, path, answers.identity, answers.version)
        # A ring keeps its privacy choices, so those in force at a query apply to it.
        for key in [key for key in self._logs if key not in wanted or privacy != self._privacy]:
            # Answers must not wait for a receiver that hangs.
            self._logs.pop(key).close(timeout_s=0 if key[0] == "syslog" else 1)
        self._privacy = privacy
        for key, writer in wanted.items():
            if key not in self._logs:
                self._logs[key] = self._start_ring(key[0], writer)
        rings = self._logs.items()
        self._answering.sinks = [ring for key, ring in rings if key[0] == "dnstap"]
        query_logs = [ring for key, ring in rings if key[0] != "dnstap"]
        self._answering.use_logs(query_logs, self._node, self._number)

    def _start_ring(self, kind: str, writer: Writer[Any]) -> EventRing[Any]:
        title = f"{kind.replace('_', '-')}-{self._number}"
        start = partial(EventRing, self._world, writer, title, self._on_lost)
        if kind == "dnstap":
            return start(0, partial(allowed_events, self._privacy))
        if self._privacy or kind == "syslog":
            prepare = partial(allowed_lines, self._privacy, self._node, self._number)
            return start(LOG_LINGER_S, prepare)
        return start(LOG_LINGER_S)

    def _log_failures(self) -> dict[str, Any]:
        """Return the reply to `CheckLogs`: a reason for each failing log, by configuration key."""
        failures = {}
        for (kind, path, _), ring in self._logs.items():
            key = "logging.keep_queries" if kind == "queries" else f"logging.{kind}"
            if kind == "syslog" and ring.take_overflow():
                failures[key] = f"queries arrive faster than they can be sent to {path}"
            if error := ring.error:
                where = path or self._data_directory / DIRECTORY
                failures[key] = f"can't write to {where}: {error.strerror or error}"
        return {"failures": failures}

    def _on_lost(self, number: int, error: OSError) -> None:
        # The block allows only one writing thread, so hand the call over to it.
        self._reactor.callFromThread(self._answering.counters.add, INDEX["log_dropped"], number)
        self._reactor.callFromThread(self._report, "queries are not logged", error)

    def _report(self, what: str, error: BaseException) -> None:
        """Log a problem on standard error, with a traceback if it is a bug. Repeats are suppressed
        for `REPORT_S`."""
        now_s = self._reactor.seconds()
        key = f"{what.split(' of ')[0]} {type(error).__name__}"
        if now_s < self._reported.get(key, float("-inf")) + REPORT_S:
            return
        self._reported[key] = now_s
        if isinstance(error, StoreError) and self._answering.reader is not None:
            self._request_audit(error)
        is_expected = isinstance(error, (StoreError, OSError))
        self._log.error("%s: %s", what, error, exc_info=None if is_expected else error)

    def _request_audit(self, error: StoreError) -> None:
        with suppress(StoreError):
            if (current := current_generation(self._data_directory)) is not None:
                DamageReport(generation_path(self._data_directory, current)).report(str(error))


def run_worker(world: World, reactor: Any, start: dict[str, Any]) -> None:
    """Run a worker until it stops."""
    allow_descriptors(FILES_WANTED)
    logs.redirect_twisted()
    Worker(world, reactor, start).run()
